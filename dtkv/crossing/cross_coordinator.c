// An attempt goes through these phases:
//
//     PREPARING --> DECIDING --> COMMITTING
//
// The first attempt prepares all other groups at once, and lets the home decide without a hold. It waits for
// its turn only if it needs no other hold meanwhile. If a hold is in its way, it releases all, and the next
// attempt is *ordered*: it queues in one group after the other, by their ids, and also in the home. So there is
// no deadlock, and nobody is overtaken twice. A read takes this way only if cross_read.c has failed.
//
// Only the home's log knows whether the client's request has been applied before. So every answer comes from
// there, except those that say that this attempt did nothing.

#include "dtkv/crossing/cross_coordinator.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_by_id.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_meters.h"
#include "dtkv/core/ops/dtkv_piece.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "dtkv/core/ops/dtkv_spread.h"
#include "dtkv/core/tree/dtkv_helpers.h"
#include "dtkv/core/tree/dtkv_result.h"
#include "dtkv/core/tree/dtkv_session.h"
#include "dtkv/crossing/cross_return.h"
#include "dtkv/crossing/cross_transaction.h"
#include "storage/log/log_entry.h"
#include "transport/protocol/protocol_index.h"

enum {
    ATTEMPTS_MAX = 12, // Mount points that are nested deeper are learnt over the client's retries.
    STEP_BYTES_MAX = LOG_ENTRY_PAYLOAD_BYTES_MAX - 64 * 1024,
    FORGOTTEN_BYTES_MAX = 16 * 1024, // In one step.
};

static void s_on_heard (void *argument, const cross_heard_t *heard);

// --- tables ----------------------------------------------------------------------------------------

static cross_home_t *s_home (cross_coordinator_t *self, uint32_t group)
{
    cross_home_t *home = dt_by_id_find (&self->homes, group);
    if (!home) {
        home = dt_zalloc (1, sizeof *home);
        home->group = group;
        dt_by_id_add (&self->homes, group, home);
    }
    return home;
}

size_t cross_transaction_part_in (const cross_transaction_t *transaction, uint32_t group)
{
    size_t at = 0;
    while (at < transaction->count && transaction->parts[at].group != group) {
        at++;
    }
    return at;
}

static void s_drop_parts (cross_transaction_t *transaction, size_t kept)
{
    while (transaction->count > kept) {
        cross_part_t *part = &transaction->parts[--transaction->count];
        dt_buffer_deinit (&part->text);
        dt_buffer_deinit (&part->outcome);
        dt_buffer_deinit (&part->vote);
        dt_buffer_deinit (&part->findings);
        dt_buffer_deinit (&part->seen);
    }
}

static void s_free (void *argument)
{
    cross_transaction_t *transaction = argument;
    s_drop_parts (transaction, 0);
    dtkv_split_deinit (&transaction->split);
    dtkv_spread_deinit (&transaction->spread);
    dt_buffer_deinit (&transaction->outcome);
    dt_buffer_deinit (&transaction->kept_body);
    dt_buffer_deinit (&transaction->sessions);
    dt_buffer_deinit (&transaction->mounted);
    dtkv_rows_deinit (&transaction->secret_sources);
    if (transaction->request) {
        net_requests_free (transaction->request);
    }
    free (transaction->parts);
    free (transaction->votes);
    free (transaction);
}

static void s_unlist (cross_coordinator_t *self, const cross_transaction_t *transaction)
{
    const void *removed = dt_by_id_take (&self->transactions, transaction->id);
    dt_assert (removed == transaction);
}

// --- ending an attempt -----------------------------------------------------------------------------

static void s_send_short (cross_coordinator_t *self, uint32_t group, dtkv_cross_step_t step)
{
    const bool is_heard = step.kind == DTKV_CROSS_COMMIT || step.kind == DTKV_CROSS_TOUCH;
    step.needs = RAFT_ROOM_NONE;
    self->port.send (self->port.argument, group, &step, is_heard ? s_on_heard : NULL, self);
}

static bool s_has_hold (const cross_transaction_t *transaction, size_t at)
{
    const cross_state_t state = transaction->parts[at].state;
    return state == QUEUED || (state == VOTED && transaction->votes[at].ticket != 0);
}

// A part that has not answered yet is released when it does.
static void s_release (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    for (size_t at = 0; at < transaction->count; at++) {
        if (s_has_hold (transaction, at)) {
            s_send_short (self, transaction->parts[at].group,
                          (dtkv_cross_step_t){.kind = DTKV_CROSS_RELEASE, .id = transaction->id});
        }
    }
}

static void s_answer (cross_coordinator_t *self, cross_transaction_t *transaction,
                      const net_answer_t *answer)
{
    if (!transaction->only_makes_way && !transaction->is_answered) {
        self->port.answer (self->port.argument, transaction->request, answer);
    }
    transaction->is_answered = true;
}

void cross_transaction_end (cross_coordinator_t *self, cross_transaction_t *transaction,
                            const net_answer_t *answer)
{
    s_answer (self, transaction, answer);
    s_unlist (self, transaction);
    s_free (transaction);
}

static void s_refuse (cross_coordinator_t *self, cross_transaction_t *transaction,
                      net_answer_t answer)
{
    s_release (self, transaction);
    cross_transaction_end (self, transaction, &answer);
}

void cross_transaction_postpone (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    net_requests_t *request = transaction->request;
    transaction->request = NULL;
    s_release (self, transaction);
    s_unlist (self, transaction);
    s_free (transaction);
    self->port.postpone (self->port.argument, request);
}

void cross_part_keep_text (cross_part_t *part, const protocol_reply_t *reply)
{
    dtkv_buffer_set (&part->text, reply->message.data, reply->message.bytes);
    dt_buffer_append (&part->text, "", reply->message.bytes > 0);
    part->reason = reply->reason;
}

static net_answer_t s_with_text (net_answer_t answer, const cross_part_t *part)
{
    answer.text = part->text.bytes > 0 ? (const char *) part->text.data : NULL;
    answer.reason = answer.text ? part->reason : 0;
    return answer;
}

// --- preparing -------------------------------------------------------------------------------------

dtkv_cross_step_t cross_transaction_step (const cross_coordinator_t *self,
                                          const cross_transaction_t *transaction,
                                          dtkv_cross_kind_t kind)
{
    const net_request_t *request = transaction->request->items;
    const bool writes = !transaction->is_read;
    return (dtkv_cross_step_t){.kind = kind,
                               .flags = (request->proven ? DTKV_CROSS_PROVEN : 0) |
                                        (transaction->is_strict ? DTKV_CROSS_STRICT : 0) |
                                        (transaction->is_long ? 0 : DTKV_CROSS_SHORT) |
                                        (request->names_sessions ? DTKV_CROSS_SESSIONS_HERE : 0) |
                                        (transaction->is_described ? DTKV_CROSS_DESCRIBED : 0),
                               .client_id = writes ? request->client_id : 0,
                               .session_id = writes ? request->session_id : 0,
                               .session_seq = writes ? request->session_seq : 0,
                               .sessions = dtkv_slice_of (&transaction->sessions),
                               .needs = RAFT_ROOM_NONE,
                               .id = transaction->id,
                               .home = transaction->home->group,
                               .node = self->node_id,
                               .since = transaction->since,
                               .principal = request->principal,
                               .operation = request->operation,
                               .body = {request->body, request->body_bytes}};
}

static void s_set_needs (dtkv_cross_step_t *step, uint16_t operation, msgpack_slice_t body)
{
    step->needs = dtkv_room_needed (operation, body.data, body.bytes);
    step->flags |=
        dtkv_room_publishes (operation, body.data, body.bytes) ? DTKV_CROSS_PUBLISHES : 0;
}

static uint16_t s_write_part (cross_coordinator_t *self, const cross_transaction_t *transaction,
                              size_t at)
{
    dt_buffer_clear (&self->body);
    return dtkv_split_write (&transaction->split, (uint8_t) at, transaction->outcome.data,
                             &self->body);
}

// The length of the shortest path that leads to a part's group.
static size_t s_depth (const cross_transaction_t *transaction, size_t at)
{
    const dtkv_routes_t *table = &transaction->spread.table;
    size_t bytes = at == 0 ? 0 : SIZE_MAX;
    for (size_t i = 0; i < table->count; i++) {
        if (table->hops[i].group == transaction->parts[at].group) {
            bytes = dtkv_least (bytes, table->hops[i].path.bytes);
        }
    }
    return bytes;
}

// The index that a part's group must exceed if it loses a mount point; otherwise 0. No other part has
// given out a higher one for its paths, because it has held them since its first vote. The margin
// also puts the others' commits below it, which a watch needs in order to continue in this group.
static uint64_t s_least_index (const cross_transaction_t *transaction, size_t at)
{
    const bool is_heir = dtkv_spread_is_heir (&transaction->spread, transaction->parts[at].group);
    uint64_t least = 0;
    for (size_t other = 1; is_heir && other < transaction->count; other++) {
        // An heir further down may have raised its index since its first vote.
        const cross_part_t *part = &transaction->parts[other];
        const bool is_inner = dtkv_spread_is_heir (&transaction->spread, part->group) &&
                              s_depth (transaction, other) > s_depth (transaction, at);
        least = dtkv_most (least, other == at ? 0 : is_inner ? part->index : part->first_index);
    }
    return least ? least + PROTOCOL_INDEX_DISTANCE / 16 : 0;
}

static void s_prepare (cross_coordinator_t *self, cross_transaction_t *transaction, size_t at)
{
    cross_part_t *part = &transaction->parts[at];
    dtkv_cross_step_t step = cross_transaction_step (self, transaction, DTKV_CROSS_PREPARE);
    step.round = ++part->round;
    step.flags |= transaction->is_ordered || transaction->count == 2 ? DTKV_CROSS_WAITS : 0;
    step.flags |= step.flags & DTKV_CROSS_SESSIONS_HERE ? DTKV_CROSS_UNIQUE : 0;
    if (transaction->is_whole) {
        step.flags |= DTKV_CROSS_ONLY_HOLDS;
    } else {
        step.operation = s_write_part (self, transaction, at);
        step.body = dtkv_slice_of (&self->body);
        step.routes = dtkv_slice_of (&transaction->spread.routes);
        step.least_index = at > 0 ? s_least_index (transaction, at) : 0;
        dtkv_buffer_set (&part->outcome, transaction->outcome.data, transaction->outcome.bytes);
        if (dtkv_split_role (&transaction->split, (uint8_t) at, transaction->outcome.data) ==
            DTKV_PART_WRITES) {
            s_set_needs (&step, (uint16_t) step.operation, step.body);
        }
    }
    if (transaction->is_strict && !transaction->is_whole) {
        dt_buffer_clear (&self->votes);
        dtkv_meters_collect (&transaction->split, transaction->votes, transaction->count,
                             transaction->outcome.data, at, &self->votes);
        step.readings = dtkv_slice_of (&self->votes);
    }
    part->state = ASKED;
    part->is_nudged = part->is_stale = false;
    self->port.send (self->port.argument, part->group, &step, s_on_heard, self);
}

// The home joins the replies of a write, because it has to keep the result. Those of a read stay here.
static void s_write_votes (cross_coordinator_t *self, const cross_transaction_t *transaction,
                           bool fits)
{
    static const uint8_t nil = 0xc0, empty = 0x90;
    dt_buffer_clear (&self->votes);
    for (size_t at = 1; at < transaction->count; at++) {
        dtkv_vote_t vote = transaction->votes[at];
        if (!fits) {
            vote.code = DTKV_BATCH_TOO_LARGE;
            vote.changed.bytes = vote.readings.bytes = 0;
            vote.reply = (msgpack_slice_t){&nil, 1};
        } else if (transaction->is_read && vote.reply.bytes > 1) {
            vote.reply = (msgpack_slice_t){&empty, 1};
        }
        dtkv_vote_write (&vote, &self->votes);
    }
}

static void s_decide (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    const net_request_t *request = transaction->request->items;
    dt_buffer_t *forgotten = &transaction->home->forgotten;
    dtkv_cross_step_t step = cross_transaction_step (self, transaction, DTKV_CROSS_DECIDE);
    step.mounts = transaction->mounts;
    if (transaction->is_whole) {
        step.flags |= DTKV_CROSS_WHOLE | (transaction->gives_up ? DTKV_CROSS_GIVES_UP : 0);
    } else {
        step.places = dtkv_slice_of (&transaction->split.places);
        step.routes = dtkv_slice_of (&transaction->spread.routes);
        step.findings = dtkv_slice_of (&transaction->spread.findings);
        step.vetoes = dtkv_slice_of (&transaction->spread.vetoes);
        step.least_index = s_least_index (transaction, 0);
        s_write_votes (self, transaction, true);
        if (step.body.bytes + step.places.bytes + step.routes.bytes + step.findings.bytes +
                step.vetoes.bytes + step.sessions.bytes + self->votes.bytes >
            STEP_BYTES_MAX) {
            step.findings.bytes = 0;
            s_write_votes (self, transaction, false);
        }
        step.votes = dtkv_slice_of (&self->votes);
    }
    if (!transaction->is_read) {
        const bool is_whole = transaction->is_whole;
        const uint16_t own = is_whole ? request->operation : s_write_part (self, transaction, 0);
        s_set_needs (&step, own, is_whole ? step.body : dtkv_slice_of (&self->body));
        step.session_ack = request->session_ack;
    }
    if (forgotten->bytes <= FORGOTTEN_BYTES_MAX) {
        step.forgotten = dtkv_slice_of (forgotten);
        forgotten->bytes = 0;
    }
    transaction->phase = DECIDING;
    self->port.send (self->port.argument, transaction->parts[0].group, &step, s_on_heard, self);
}

bool cross_transaction_has_tried_others (const cross_transaction_t *transaction, size_t at)
{
    const dtkv_split_t *split = &transaction->split;
    const uint8_t *outcome = transaction->outcome.data;
    return !dtkv_split_fits (split, (uint8_t) at, &transaction->votes[at], outcome) &&
           dtkv_split_role (split, (uint8_t) at, outcome) != DTKV_PART_IDLE &&
           dtkv_split_refusal (split, transaction->votes, transaction->count) == transaction->count;
}

static bool s_split (cross_coordinator_t *self, cross_transaction_t *transaction,
                     const dtkv_request_t *decoded);

// Rewrite the request with what the parts have found. If that changes it, all votes are out of date.
static void s_rewrite (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    dtkv_spread_t *spread = &transaction->spread;
    dt_buffer_t before = spread->body;
    spread->body = (dt_buffer_t){0};
    dt_buffer_clear (&spread->findings);
    for (size_t at = 0; at < transaction->count; at++) {
        const dt_buffer_t *findings = &transaction->parts[at].findings;
        // The home marks its own cargoes, and checks that they are unchanged.
        if (at > 0 && transaction->secret_sources.bytes > 0) {
            dtkv_piece_mark (dtkv_slice_of (findings), &transaction->secret_sources,
                             &spread->findings);
        } else {
            dt_buffer_append (&spread->findings, findings->data, findings->bytes);
        }
    }
    dtkv_split_deinit (&transaction->split);
    transaction->gives_up = !s_split (self, transaction, NULL);
    const bool has_changed =
        dtkv_slice_compare (dtkv_slice_of (&before), dtkv_slice_of (&spread->body)) != 0;
    for (size_t at = 0; at < transaction->count; at++) {
        cross_part_t *part = &transaction->parts[at];
        part->is_stale |=
            part->state == VOTED &&
            (has_changed || (at > 0 && part->index <= s_least_index (transaction, at)));
    }
    dt_buffer_deinit (&before);
}

// Take the next step, unless an answer is awaited.
static void s_advance (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    const cross_part_t *parts = transaction->parts;
    size_t next = SIZE_MAX; // The new part with the lowest group.
    for (size_t at = transaction->is_ordered ? 0 : 1; at < transaction->count; at++) {
        if (parts[at].state == ASKED || parts[at].state == QUEUED) {
            return;
        }
        if (parts[at].state == NEW && (next == SIZE_MAX || parts[at].group < parts[next].group)) {
            next = at;
        }
    }
    const bool is_spread = transaction->spread.operation != 0;
    if (is_spread) {
        s_rewrite (self, transaction);
    }
    if (is_spread && transaction->gives_up) {
        transaction->is_unsupported = true;
        cross_transaction_begin_again (self, transaction);
        return;
    }
    parts = transaction->parts;
    if (!transaction->is_whole) {
        dtkv_split_judge (&transaction->split, transaction->votes, transaction->count,
                          &transaction->outcome);
    }
    if (next != SIZE_MAX && transaction->is_ordered) {
        s_prepare (self, transaction, next);
        return;
    }
    // A group that seems to be dead goes first, so that no paths are held while the request waits for it.
    for (size_t at = 1; at < transaction->count; at++) {
        if (parts[at].state == NEW && self->port.is_silent (self->port.argument, parts[at].group)) {
            s_prepare (self, transaction, at);
            return;
        }
    }
    bool is_ready = true;
    const bool needs_home = is_spread && transaction->is_ordered; // For its findings and failures.
    for (size_t at = needs_home ? 0 : 1; at < transaction->count; at++) {
        if ((is_ready || !transaction->is_strict) &&
            (parts[at].state == NEW || parts[at].is_stale ||
             cross_transaction_has_tried_others (transaction, at))) {
            s_prepare (self, transaction, at);
            is_ready = false;
        }
    }
    if (transaction->only_makes_way) {
        s_refuse (self, transaction, (net_answer_t){0});
    } else if (is_ready && needs_home &&
               dtkv_spread_veto (&transaction->spread, &transaction->split, transaction->votes,
                                 transaction->count, transaction->outcome.data)) {
        s_advance (self, transaction);
    } else if (is_ready) {
        s_decide (self, transaction);
    }
}

typedef struct {
    const cross_routes_t *routes;
    cross_transaction_t *transaction;
} s_routing_t;

static uint8_t s_add_part (cross_transaction_t *transaction, uint32_t group)
{
    const size_t at = cross_transaction_part_in (transaction, group);
    if (at == transaction->count && at < DTKV_PARTS_MAX) {
        if (at % 2 == 0) { // Most transactions have two parts.
            transaction->parts = dt_realloc (transaction->parts, (at + 2) * sizeof (cross_part_t));
            transaction->votes = dt_realloc (transaction->votes, (at + 2) * sizeof (dtkv_vote_t));
        }
        transaction->parts[at] = (cross_part_t){.group = group};
        transaction->votes[at] = (dtkv_vote_t){0};
        transaction->count++;
    }
    return (uint8_t) at;
}

static uint8_t s_part_of (void *context, msgpack_slice_t path)
{
    const s_routing_t *routing = context;
    const uint32_t home = (uint32_t) routing->transaction->home->group;
    const dtkv_spread_t *spread = &routing->transaction->spread;
    const uint32_t group = spread->operation != 0 ? dtkv_spread_group (spread, path)
                                                  : cross_routes_find (routing->routes, home, path);
    if (routing->transaction->is_read && group != home) {
        msgpack_write_bin (&routing->transaction->mounted, path.data, (uint32_t) path.bytes);
    }
    return s_add_part (routing->transaction, group);
}

// False if the request cannot be divided. `decoded`: as for dtkv_split_init.
static bool s_split (cross_coordinator_t *self, cross_transaction_t *transaction,
                     const dtkv_request_t *decoded)
{
    const net_request_t *request = transaction->request->items;
    const msgpack_slice_t body = {request->body, request->body_bytes};
    dtkv_spread_t *spread = &transaction->spread;
    s_routing_t routing = {self->routes, transaction};
    dt_buffer_clear (&transaction->mounted);
    if (spread->routes.bytes == 0) {
        return dtkv_split_init (&transaction->split, request->operation, body, decoded, s_part_of,
                                &routing);
    }
    return dtkv_spread_write (spread, request->operation, body) &&
           dtkv_split_init (&transaction->split, spread->operation, dtkv_slice_of (&spread->body),
                            NULL, s_part_of, &routing);
}

// A write that seems to belong to one group goes to the home as it is, which may answer MOVED.
static void s_divide (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    const net_request_t *request = transaction->request->items;
    const dtkv_split_t *split = &transaction->split;
    (void) s_add_part (transaction, (uint32_t) transaction->home->group);
    dtkv_spread_t *spread = &transaction->spread;
    spread->home = (uint32_t) transaction->home->group;
    dtkv_request_t decoded;
    const bool is_sound = dtkv_request_decode (&decoded, request->operation, request->body,
                                               request->body_bytes, &DTKV_LIMITS_WIDEST) == 0;
    if (is_sound && (!transaction->is_read || request->operation == PROTOCOL_TRANSACTION)) {
        cross_routes_collect (self->routes, spread->home, request->operation,
                              transaction->is_spanning, &decoded, &spread->routes);
    }
    const bool divides = is_sound && !transaction->only_makes_way && !transaction->is_unsupported &&
                         s_split (self, transaction, &decoded);
    const bool is_elsewhere = divides && transaction->count == 2 && !transaction->is_spanning &&
                              !request->names_sessions &&
                              !memchr (split->places.data, 0, split->places.bytes);
    transaction->gives_up = !divides && (transaction->is_spanning || transaction->is_unsupported);
    transaction->is_whole = !divides || (!transaction->is_read && spread->operation == 0 &&
                                         (transaction->count == 1 || is_elsewhere));
    if (transaction->is_whole) {
        dtkv_spread_deinit (spread);
    }
    s_drop_parts (transaction, transaction->is_whole ? 1 : transaction->count);
}

// The other groups cannot open a guest, or recognize that of a chosen id, before the home has described it.
static bool s_needs_description (const cross_transaction_t *transaction)
{
    return !transaction->is_whole && !transaction->is_read && !transaction->is_described &&
           (transaction->split.needs_guests ||
            transaction->request->items->session_id >= DTKV_SESSION_CLIENT_CHOSEN);
}

// Send the first step of an attempt, unless a group is still renewing its figures.
static void s_start (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    for (size_t at = 0; at < transaction->count; at++) {
        if (transaction->parts[at].state == ASKED) {
            return;
        }
    }
    if (!s_needs_description (transaction)) {
        s_advance (self, transaction);
        return;
    }
    const dtkv_cross_step_t step = cross_transaction_step (self, transaction, DTKV_CROSS_DESCRIBE);
    transaction->parts[0].state = ASKED;
    self->port.send (self->port.argument, transaction->parts[0].group, &step, s_on_heard, self);
}

static void s_begin (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    transaction->id = self->next_id++;
    transaction->phase = PREPARING;
    transaction->since = transaction->home->index;
    transaction->mounts = transaction->home->mounts;
    dt_by_id_add (&self->transactions, transaction->id, transaction);
    s_divide (self, transaction);
    if (transaction->is_read && !transaction->is_whole &&
        transaction->conflicts < CROSS_CONFLICTS_MAX) {
        cross_read_begin (self, transaction);
        return;
    }
    transaction->is_ordered |= transaction->is_strict && !transaction->is_whole;
    for (size_t at = 0; transaction->needs_figures && at < transaction->count; at++) {
        cross_part_t *part = &transaction->parts[at];
        if (self->port.renew (self->port.argument, part->group, transaction->request->items,
                              transaction->id)) {
            part->state = ASKED;
        }
    }
    transaction->needs_figures = false;
    s_start (self, transaction);
}

void cross_transaction_begin_again (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    if (transaction->only_makes_way || ++transaction->attempts == ATTEMPTS_MAX) {
        s_refuse (self, transaction,
                  (net_answer_t){.code = DT_ERR_BUSY,
                                 .text = "a subtree is switching to another group; try again"});
        return;
    }
    s_release (self, transaction);
    s_unlist (self, transaction);
    s_drop_parts (transaction, 0);
    dtkv_split_deinit (&transaction->split);
    dtkv_spread_deinit (&transaction->spread);
    s_begin (self, transaction);
}

// --- what the groups say ---------------------------------------------------------------------------

static void s_learn (cross_coordinator_t *self, cross_transaction_t *transaction,
                     const cross_heard_t *heard)
{
    cross_home_t *home = transaction->home;
    const uint32_t group = (uint32_t) home->group;
    const bool is_home = heard->group == group;
    if (is_home && heard->verdict->mounts != home->mounts) {
        home->mounts = heard->verdict->mounts;
        cross_routes_forget (self->routes, group, 0);
    }
    // If this is no news, a route that was used is wrong, unless another request has just corrected it.
    if (!cross_routes_learn (self->routes, group, heard->verdict->list) &&
        transaction->attempts > 1) {
        cross_routes_forget (self->routes, group, is_home ? 0 : heard->group);
        (void) cross_routes_learn (self->routes, group,
                                   is_home ? heard->verdict->list : (msgpack_slice_t){0});
    }
    transaction->is_spanning |= is_home && heard->kind == DTKV_CROSS_DECIDE;
}

static void s_note_secret_sources (cross_transaction_t *transaction, msgpack_slice_t list)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (list.data, list.bytes);
    for (msgpack_slice_t path; (path = msgpack_cursor_bytes (&cursor)).bytes > 0 &&
                               path.bytes <= DTKV_KEY_BYTES_CEILING;) {
        dtkv_rows_put (&transaction->secret_sources, path, (dtkv_row_value_t){0});
    }
}

bool cross_transaction_follow (cross_coordinator_t *self, cross_transaction_t *transaction,
                               const cross_heard_t *heard)
{
    const uint64_t kind = heard->verdict->kind;
    if (kind == DTKV_VERDICT_REDIRECTED) {
        s_learn (self, transaction, heard);
        // Only the home's decision can say that the request belongs elsewhere.
        transaction->is_ordered &= heard->group != transaction->home->group;
        transaction->is_strict &= transaction->is_ordered;
    } else if (kind == DTKV_VERDICT_BLOCKED) {
        transaction->is_ordered = true;
        s_note_secret_sources (transaction, heard->verdict->list);
    } else if (kind == DTKV_VERDICT_EXCEEDS) {
        // Strict parts do not count what the others free, so the sum must first fail with new figures.
        transaction->is_ordered = true;
        transaction->is_strict = transaction->is_whole || transaction->has_exceeded;
        transaction->needs_figures = transaction->is_whole || !transaction->has_exceeded;
        transaction->has_exceeded |= !transaction->is_whole;
    } else if (kind == DTKV_VERDICT_FENCED) {
        transaction->is_described = false; // A session may have ended.
    } else {
        return false;
    }
    cross_transaction_begin_again (self, transaction);
    return true;
}

void cross_transaction_on_trouble (cross_coordinator_t *self, cross_transaction_t *transaction,
                                   size_t at, const protocol_reply_t *reply)
{
    const int rc = -(int) reply->code;
    const uint32_t group = transaction->parts[at].group;
    if (at > 0 && (rc == DT_ERR_UNKNOWN_OPERATION || rc == -DTKV_CLIENT_REQ_ERROR)) {
        transaction->is_unsupported = true; // It has an old node, or no tree.
        cross_transaction_begin_again (self, transaction);
        return;
    }
    const bool is_refusal = cross_is_refusal (rc);
    // The group has not looked at the paths, so the route to it may be out of date.
    if (rc != DT_ERR_BUSY && (at > 0 || !is_refusal)) {
        cross_routes_forget (self->routes, (uint32_t) transaction->home->group, group);
    }
    if (rc != DT_ERR_BUSY && is_refusal && at > 0 && !transaction->has_asked_again) {
        transaction->has_asked_again = true;
        cross_transaction_begin_again (self, transaction);
        return;
    }
    char text[CROSS_TEXT_BYTES];
    s_refuse (self, transaction, cross_explain (group, reply, text));
}

static bool s_is_unknown (const cross_heard_t *heard)
{
    const int rc = -(int) heard->reply->code;
    return !heard->verdict && (rc == DT_ERR_OUTCOME_UNKNOWN || rc == DT_ERR_DISK_FAILED);
}

static void s_on_described (cross_coordinator_t *self, cross_transaction_t *transaction,
                            const cross_heard_t *heard)
{
    transaction->parts[0].state = NEW;
    if (!heard->verdict) {
        cross_transaction_on_trouble (self, transaction, 0, heard->reply);
        return;
    }
    dtkv_buffer_set (&transaction->sessions, heard->verdict->list.data, heard->verdict->list.bytes);
    transaction->is_described = true;
    transaction->since = heard->verdict->index;
    s_advance (self, transaction);
}

bool cross_transaction_take_vote (cross_transaction_t *transaction, size_t at,
                                  msgpack_slice_t encoded)
{
    cross_part_t *part = &transaction->parts[at];
    dtkv_buffer_set (&part->vote, encoded.data, encoded.bytes);
    msgpack_cursor_t cursor = dtkv_cursor_of (part->vote.data, part->vote.bytes);
    return dtkv_vote_read (&transaction->votes[at], &cursor);
}

static void s_on_prepared (cross_coordinator_t *self, cross_transaction_t *transaction, size_t at,
                           const cross_heard_t *heard)
{
    cross_part_t *part = &transaction->parts[at];
    const dtkv_verdict_t *verdict = heard->verdict;
    // A step that was not applied leaves the hold of an earlier round.
    part->state = !verdict && (part->round > 1 || s_is_unknown (heard)) ? QUEUED : NEW;
    cross_part_keep_text (part, heard->reply);
    if (!verdict) {
        cross_transaction_on_trouble (self, transaction, at, heard->reply);
    } else if (verdict->kind == DTKV_VERDICT_QUEUED) {
        part->state = QUEUED;
        if (part->is_nudged) {
            s_prepare (self, transaction, at);
        }
    } else if (verdict->kind == DTKV_VERDICT_EXCEEDS) {
        part->state = QUEUED; // It has a hold.
        cross_transaction_postpone (self, transaction);
    } else if (verdict->kind == DTKV_VERDICT_AMBIGUOUS) {
        part->state = QUEUED;
        s_refuse (self, transaction,
                  (net_answer_t){.code = DTKV_SPANS_GROUPS,
                                 .text =
                                     "the session id is ambiguous, because the path's group has a "
                                     "session with that id too; to use that one, name its group "
                                     "(dtctl --group), and otherwise open a new session"});
    } else if (verdict->kind == DTKV_VERDICT_VOTED &&
               cross_transaction_take_vote (transaction, at, verdict->vote)) {
        transaction->votes[at].outcome = dtkv_slice_of (&part->outcome);
        dtkv_buffer_set (&part->findings, verdict->findings.data, verdict->findings.bytes);
        part->index = verdict->index;
        part->first_index = part->first_index ? part->first_index : verdict->index;
        part->state = VOTED;
        s_advance (self, transaction);
    } else if (!cross_transaction_follow (self, transaction, heard)) {
        part->state = verdict->kind == DTKV_VERDICT_DONE ? QUEUED : NEW;
        s_refuse (self, transaction, s_with_text ((net_answer_t){.code = DT_ERR_BUSY}, part));
    }
}

void cross_transaction_answer_joined (cross_coordinator_t *self, cross_transaction_t *transaction,
                                      uint64_t index)
{
    dtkv_split_judge (&transaction->split, transaction->votes, transaction->count,
                      &transaction->outcome);
    dt_buffer_t reply = {0};
    const dtkv_joined_t joined = dtkv_spread_join (
        &transaction->spread, &transaction->split, transaction->votes, transaction->count,
        transaction->outcome.data, transaction->is_read, &reply);
    net_answer_t answer = {
        .code = joined.code, .index = index, .body = reply.data, .body_bytes = reply.bytes};
    if (joined.blamed < transaction->count) {
        answer = s_with_text (answer, &transaction->parts[joined.blamed]);
    } else if (!joined.is_done) {
        answer.text = DTKV_JOINED_TOO_LARGE;
        answer.reason = PROTOCOL_REASON_REPLY_TOO_LARGE;
    }
    s_answer (self, transaction, &answer);
    dt_buffer_deinit (&reply);
}

static void s_commit (cross_coordinator_t *self, cross_transaction_t *transaction,
                      const dtkv_verdict_t *verdict)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (verdict->list.data, verdict->list.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const uint32_t group = (uint32_t) msgpack_cursor_uint (&cursor);
        const size_t at = cross_transaction_part_in (transaction, group);
        const dtkv_cross_step_t step = {.kind = DTKV_CROSS_COMMIT,
                                        .id = transaction->id,
                                        .ticket = msgpack_cursor_uint (&cursor),
                                        .tie = verdict->tie,
                                        .stamp = verdict->stamp,
                                        .decided_index = verdict->decided_index};
        if (at < transaction->count) {
            transaction->parts[at].state = ASKED;
            transaction->unanswered++;
            s_send_short (self, group, step);
        }
    }
    transaction->phase = COMMITTING;
}

static void s_on_decided (cross_coordinator_t *self, cross_transaction_t *transaction,
                          const cross_heard_t *heard)
{
    const dtkv_verdict_t *verdict = heard->verdict;
    if (s_is_unknown (heard) && !transaction->is_read) { // The groups will ask the home.
        cross_transaction_end (self, transaction, &(net_answer_t){.code = DT_ERR_OUTCOME_UNKNOWN});
        return;
    }
    if (!verdict) {
        cross_transaction_on_trouble (self, transaction, 0, heard->reply);
        return;
    }
    transaction->parts[0].state = NEW; // The entry has released the home's hold.
    if (cross_transaction_follow (self, transaction, heard)) {
        return;
    }
    if (verdict->kind == DTKV_VERDICT_RETURNS) {
        s_refuse (self, transaction, cross_return_start (&self->port, heard));
        return;
    }
    cross_part_keep_text (&transaction->parts[0], heard->reply);
    if (verdict->kind == DTKV_VERDICT_COMMITTED) {
        s_commit (self, transaction, verdict);
    }
    s_release (self, transaction);
    net_answer_t answer = {.code = (int) heard->reply->code,
                           .index = heard->reply->index,
                           .body = verdict->reply.data,
                           .body_bytes = verdict->reply.bytes};
    if (verdict->vote.bytes == 0 || !cross_transaction_take_vote (transaction, 0, verdict->vote)) {
        const size_t blamed = verdict->blamed < transaction->count ? verdict->blamed : 0;
        answer = s_with_text (answer, &transaction->parts[blamed]);
        s_answer (self, transaction, &answer);
    } else if (transaction->unanswered == 0) {
        cross_transaction_answer_joined (self, transaction, answer.index);
    } else {
        dtkv_buffer_set (&transaction->kept_body, answer.body, answer.body_bytes);
        transaction->kept = answer;
        transaction->kept.body = transaction->kept_body.data;
    }
    if (transaction->unanswered == 0) {
        cross_transaction_end (self, transaction, &answer);
    }
}

static void s_on_committed (cross_coordinator_t *self, cross_transaction_t *transaction, size_t at,
                            const cross_heard_t *heard)
{
    cross_part_t *part = &transaction->parts[at];
    dtkv_vote_t *vote = &transaction->votes[at];
    transaction->has_lost_commit |= !heard->verdict; // The home's record sees to it.
    if (vote->is_provisional && heard->verdict && heard->verdict->kind == DTKV_VERDICT_COMMITTED) {
        const msgpack_slice_t reply = heard->verdict->reply;
        dtkv_vote_t true_vote = *vote;
        true_vote.code = heard->reply->code;
        true_vote.is_provisional = false;
        true_vote.reply = reply;
        dt_buffer_clear (&self->votes);
        dtkv_vote_write (&true_vote, &self->votes);
        (void) cross_transaction_take_vote (transaction, at, dtkv_slice_of (&self->votes));
        cross_part_keep_text (part, heard->reply);
    }
    // Only a part that writes is committed, and others have nothing provisional to say.
    if (vote->is_provisional) {
        s_answer (self, transaction, &transaction->kept);
    }
    if (--transaction->unanswered > 0) {
        return;
    }
    if (!transaction->is_answered) {
        cross_transaction_answer_joined (self, transaction, transaction->kept.index);
    }
    if (!transaction->has_lost_commit) {
        msgpack_write_uint (&transaction->home->forgotten, transaction->id);
        self->has_forgotten = true;
    }
    cross_transaction_end (self, transaction, NULL);
}

static void s_on_heard (void *argument, const cross_heard_t *heard)
{
    cross_coordinator_t *self = argument;
    cross_home_t *home = heard->verdict ? dt_by_id_find (&self->homes, heard->group) : NULL;
    if (home) {
        home->index = heard->verdict->index;
    }
    cross_transaction_t *transaction = dt_by_id_find (&self->transactions, heard->id);
    if (!transaction) {
        if (heard->kind == DTKV_CROSS_PREPARE) { // The attempt has been given up meanwhile.
            s_send_short (self, heard->group,
                          (dtkv_cross_step_t){.kind = DTKV_CROSS_RELEASE, .id = heard->id});
        }
        return;
    }
    const size_t at = cross_transaction_part_in (transaction, heard->group);
    dt_assert (at < transaction->count);
    if (heard->kind == DTKV_CROSS_PREPARE) {
        s_on_prepared (self, transaction, at, heard);
    } else if (heard->kind == DTKV_CROSS_DESCRIBE) {
        s_on_described (self, transaction, heard);
    } else if (heard->kind == DTKV_CROSS_DECIDE) {
        s_on_decided (self, transaction, heard);
    } else if (heard->kind == DTKV_CROSS_COMMIT) {
        s_on_committed (self, transaction, at, heard);
    } else if (transaction->parts[at].state == QUEUED &&
               (!heard->verdict || heard->verdict->kind != DTKV_VERDICT_QUEUED)) {
        cross_coordinator_nudge (self, heard->group, heard->id);
    }
}

// --- the whole -------------------------------------------------------------------------------------

void cross_coordinator_add (cross_coordinator_t *self, net_requests_t *request, cross_cause_t cause)
{
    dt_assert (request->count == 1);
    if (protocol_row (request->items->operation)->paths == PROTOCOL_PATHS_NONE &&
        (cause == CROSS_SESSION || request->items->operation == PROTOCOL_SESSION_CLOSE)) {
        cross_surveys_add (&self->surveys, request, cause == CROSS_SESSION);
        return;
    }
    if (request->items->operation == PROTOCOL_LIST && cause != CROSS_MAKE_WAY) {
        cross_listings_add (&self->listings, request, cause == CROSS_LONG_REPLY);
        return;
    }
    cross_transaction_t *transaction = dt_zalloc (1, sizeof *transaction);
    transaction->request = request;
    transaction->home = s_home (self, request->group_id);
    transaction->is_read = request->message.type == NET_READ;
    transaction->is_long = cause == CROSS_LONG_REPLY;
    transaction->only_makes_way = cause == CROSS_MAKE_WAY;
    transaction->is_ordered = cause == CROSS_IS_HELD || cause == CROSS_MAKE_WAY;
    transaction->is_strict = transaction->needs_figures = cause == CROSS_FIGURES;
    s_begin (self, transaction);
}

void cross_coordinator_renewed (cross_coordinator_t *self, uint32_t group, uint64_t id)
{
    cross_transaction_t *transaction = dt_by_id_find (&self->transactions, id);
    if (transaction) {
        const size_t at = cross_transaction_part_in (transaction, group);
        dt_assert (at < transaction->count);
        dt_assert (transaction->parts[at].state == ASKED);
        transaction->parts[at].state = NEW;
        s_start (self, transaction);
    }
}

void cross_coordinator_nudge (cross_coordinator_t *self, uint32_t group, uint64_t id)
{
    cross_listings_nudge (&self->listings, id);
    cross_transaction_t *transaction = dt_by_id_find (&self->transactions, id);
    const size_t at = transaction ? cross_transaction_part_in (transaction, group) : 0;
    if (!transaction || transaction->phase != PREPARING || at == transaction->count) {
        return;
    }
    transaction->parts[at].is_nudged = true;
    if (transaction->parts[at].state == QUEUED) {
        s_prepare (self, transaction, at);
    }
}

static void s_tick (cross_coordinator_t *self, cross_transaction_t *transaction, int64_t now_ns)
{
    if (transaction->phase <= PREPARING && now_ns >= transaction->request->deadline_ns) {
        size_t at = 0;
        while (transaction->parts[at].state != ASKED && transaction->parts[at].state != QUEUED) {
            at++;
        }
        const cross_part_t *part = &transaction->parts[at];
        char text[CROSS_TEXT_BYTES];
        s_refuse (self, transaction,
                  cross_explain_timeout (part->group, part->state == QUEUED, text));
        return;
    }
    if (transaction->phase == COMMITTING || ++transaction->ticks % CROSS_TOUCH_TICKS != 0) {
        return;
    }
    for (size_t at = 0; at < transaction->count; at++) {
        if (s_has_hold (transaction, at)) {
            s_send_short (self, transaction->parts[at].group,
                          (dtkv_cross_step_t){.kind = DTKV_CROSS_TOUCH, .id = transaction->id});
        }
    }
}

void cross_coordinator_tick (cross_coordinator_t *self, int64_t now_ns)
{
    for (size_t at = self->transactions.count; at-- > 0;) {
        s_tick (self, dt_by_id_at (&self->transactions, at), now_ns);
    }
    cross_listings_tick (&self->listings, now_ns);
    cross_surveys_tick (&self->surveys, now_ns);
    cross_home_t *home;
    for (size_t at = 0; self->has_forgotten && (home = dt_by_id_at (&self->homes, at)); at++) {
        if (home->forgotten.bytes > 0) {
            s_send_short (self, (uint32_t) home->group,
                          (dtkv_cross_step_t){.kind = DTKV_CROSS_FORGET,
                                              .forgotten = dtkv_slice_of (&home->forgotten)});
        }
        dt_buffer_deinit (&home->forgotten);
    }
    self->has_forgotten = false;
}

bool cross_coordinator_has_work (const cross_coordinator_t *self)
{
    return self->has_forgotten || self->surveys.first || self->listings.items.count > 0 ||
           self->transactions.count > 0;
}

bool cross_coordinator_is_writing (const cross_coordinator_t *self)
{
    const cross_transaction_t *transaction;
    for (size_t at = 0; (transaction = dt_by_id_at (&self->transactions, at)); at++) {
        if (!transaction->is_read && transaction->count > 1) {
            return true;
        }
    }
    return false;
}

void cross_coordinator_stop (cross_coordinator_t *self)
{
    cross_listings_stop (&self->listings);
    cross_surveys_stop (&self->surveys);
    for (cross_transaction_t *transaction; (transaction = dt_by_id_at (&self->transactions, 0));) {
        const bool may_commit = transaction->phase != PREPARING && !transaction->is_read;
        cross_transaction_end (
            self, transaction,
            &(net_answer_t){.code = may_commit ? DT_ERR_OUTCOME_UNKNOWN : DT_ERR_STOPPING,
                            .text = "this node is stopping"});
    }
}

cross_coordinator_t *cross_coordinator_new (const cross_port_t *port, cross_routes_t *routes,
                                            uint32_t node_id, uint64_t seed)
{
    cross_coordinator_t *self = dt_zalloc (1, sizeof *self);
    self->port = *port;
    self->routes = routes;
    self->surveys.port = &self->port;
    self->listings =
        (cross_listings_t){.port = &self->port, .next_id = &self->next_id, .node_id = node_id};
    self->node_id = node_id;
    self->next_id = seed >> 1 | 1;
    return self;
}

static void s_free_home (void *home)
{
    dt_buffer_deinit (&((cross_home_t *) home)->forgotten);
    free (home);
}

void cross_coordinator_destroy (cross_coordinator_t **self_p)
{
    cross_coordinator_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dt_by_id_deinit (&self->transactions, s_free);
        dt_by_id_deinit (&self->homes, s_free_home);
        cross_listings_deinit (&self->listings);
        cross_surveys_deinit (&self->surveys);
        dt_buffer_deinit (&self->body);
        dt_buffer_deinit (&self->votes);
        free (self);
    }
}
