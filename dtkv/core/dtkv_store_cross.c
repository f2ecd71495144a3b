// Applies the steps of transactions across groups (dtkv_cross.h).
//
// A step that writes is applied as an entry of the client's own, so sessions, the audit file and kept
// versions treat it like any other. dtkv_store_write then hands the work back to this file.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_store_closing.h"
#include "dtkv/core/dtkv_store_read.h"
#include "dtkv/core/dtkv_store_sessions.h"
#include "dtkv/core/ops/dtkv_audit.h"
#include "dtkv/core/ops/dtkv_claims.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_meters.h"
#include "dtkv/core/ops/dtkv_return.h"
#include "dtkv/core/ops/dtkv_route.h"
#include "dtkv/core/ops/dtkv_spread.h"
#include "dtkv/core/ops/dtkv_transact.h"
#include "dtkv/core/tree/dtkv_history_moments.h"
#include "dtkv/core/tree/dtkv_stamps.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "transport/protocol/protocol_index.h"

enum { SPARES_MAX = 12, SPARE_BYTES_MAX = 256 };

struct dtkv_crossing {
    dtkv_store_t *store;
    dtkv_holds_t *holds;
    dtkv_cross_step_t step;
    const dt_entry_t *entry; // As it is being applied.
    dtkv_hold_t *taken;      // Owned: the hold that the step has released; or NULL.
    dtkv_verdict_t verdict;
    dt_buffer_t freed, list, vote; // For the verdict.
    dt_buffer_t findings, tie;     // Likewise.
    dt_buffer_t part;              // The body of the home's part. Staged messages point into it.
    dtkv_meters_t meters;          // Of the latest run of a part,
    dt_buffer_t readings;          // and what they have shown after it.
    dtkv_caller_t caller;          // Of a trial outside the home, or of a commit.
};

typedef struct dtkv_crossing s_self_t;

static msgpack_slice_t s_slice (const dt_buffer_t *buffer)
{
    return (msgpack_slice_t){buffer->data, buffer->bytes};
}

// A step needs about a dozen short buffers. It takes them from those that earlier steps have given back.
static inline dt_buffer_t s_take_spare (dtkv_store_t *store)
{
    dt_buffer_t spare = {0};
    if (store->spares.bytes > 0) {
        store->spares.bytes -= sizeof spare;
        memcpy (&spare, store->spares.data + store->spares.bytes, sizeof spare);
    }
    return spare;
}

// It replaces dt_buffer_deinit.
static void s_give_back (dtkv_store_t *store, dt_buffer_t *buffer)
{
    if (buffer->data && buffer->capacity <= SPARE_BYTES_MAX &&
        store->spares.bytes < SPARES_MAX * sizeof *buffer) {
        dt_buffer_clear (buffer);
        dt_buffer_append (&store->spares, buffer, sizeof *buffer);
        *buffer = (dt_buffer_t){0};
    } else {
        dt_buffer_deinit (buffer);
    }
}

void dtkv_store_drop_spares (dtkv_store_t *self)
{
    while (self->spares.bytes > 0) {
        free (s_take_spare (self).data);
    }
    dt_buffer_deinit (&self->spares);
}

// Nothing has changed, and a session does not keep the reply.
static int s_postpone (s_self_t *self, dtkv_verdict_kind_t kind, dt_buffer_t *reply)
{
    self->verdict.kind = kind;
    self->store->obstacle = RAFT_OBSTACLE_SPANS;
    return dtkv_answer_nil (reply, DTKV_BUSY);
}

static void s_release (s_self_t *self)
{
    const dtkv_hold_t *hold = dtkv_holds_find (self->holds, self->step.id);
    if (hold && hold->state != DTKV_HOLD_DECIDED) {
        dt_assert (!self->taken);
        self->taken = dtkv_holds_take (self->holds, hold->id, &self->freed);
        self->store->releases++;
    }
}

// Backups rely on this (dtkv/backup/backup_cut.h).
static void s_note_written (s_self_t *self)
{
    self->holds->written_position = dtkv_store_log_index (self->store);
    self->holds->written_ms = self->entry->wall_ms;
}

// Kept versions file all parts of a transaction under one stamp, and show the index of its decision.
static void s_agree_on (const s_self_t *self, dtkv_stamped_t agreed)
{
    if (self->store->tree.versions) {
        self->store->tree.versions->agreed = agreed;
    }
}

static uint64_t s_propose_stamp (const s_self_t *self)
{
    return dtkv_stamps_next (self->store->tree.versions, self->entry->wall_ms, true);
}

static int s_decode (const s_self_t *self, dtkv_request_t *request, uint16_t operation,
                     msgpack_slice_t body)
{
    const dtkv_store_t *store = self->store;
    const int code =
        dtkv_request_decode (request, operation, body.data, body.bytes, &store->limits);
    if (code || !store->who) {
        return code;
    }
    const dtkv_permit_t permit = dtkv_store_permit (store, &store->access, store->who);
    return dtkv_permit (&permit, operation, request);
}

// --- running a part --------------------------------------------------------------------------------

// The caller ends the undo log, unless it is NULL.
static int s_run (dtkv_context_t *context, uint16_t operation, const dtkv_request_t *request,
                  dtkv_undo_t *undo)
{
    const dtkv_view_t view = {.tree = context->tree, .limits = context->limits};
    context->tree->undo = undo;
    const int code = dtkv_definition (operation)->write
                         ? dtkv_run_write (context, operation, request)
                         : dtkv_run_read (&view, operation, request, context->body);
    context->tree->undo = NULL;
    if (code == DTKV_BATCH_TOO_LARGE) {
        dtkv_explain_full_reply (context);
    }
    return code;
}

// The same for a part that is not promised yet. `others`: as for dtkv_meters_start.
static int s_run_metered (s_self_t *self, dtkv_context_t *context, uint16_t operation,
                          const dtkv_request_t *request, dtkv_undo_t *undo, msgpack_slice_t others)
{
    if (undo) {
        dtkv_meters_start (&self->meters, operation, request, others);
    }
    context->part->meters = &self->meters;
    const int code = s_run (context, operation, request, undo);
    dt_buffer_clear (&self->readings);
    dtkv_meters_read (&self->meters, context->part->margin, &self->readings);
    return code;
}

static void s_take_back (dtkv_store_t *store, dtkv_undo_t *undo)
{
    dtkv_transact_take_back (&store->tree, undo);
    if (store->types.work > 0) {
        dtkv_types_discard (&store->types);
    }
    if (store->tree.audit) {
        dt_buffer_clear (&store->tree.audit->gone);
        dt_buffer_clear (&store->tree.audit->ranges);
    }
}

static void s_part_deinit (dtkv_part_t *part)
{
    dt_buffer_deinit (&part->answers);
    dt_buffer_deinit (&part->refusals);
    dt_buffer_deinit (&part->findings);
    dt_buffer_deinit (&part->returning);
}

// --- PREPARE ---------------------------------------------------------------------------------------

static int s_vote (s_self_t *self, dtkv_vote_t vote, dt_buffer_t *reply)
{
    vote.group = self->store->group_id;
    dtkv_vote_write (&vote, &self->vote);
    self->verdict.kind = DTKV_VERDICT_VOTED;
    return dtkv_answer_nil (reply, (int) vote.code);
}

// Whether a reply has the metadata of a key that the trial has written. A wrong yes costs only time.
static bool s_names_index (const dt_buffer_t *reply, uint64_t index)
{
    uint8_t bytes[MSGPACK_HEADER_BYTES_MAX];
    const size_t length = (size_t) (msgpack_put_uint (bytes, index) - bytes);
    return memmem (reply->data, reply->bytes, bytes, length) != NULL;
}

static int s_try (s_self_t *self, dtkv_hold_t *hold, const dtkv_request_t *request, bool wants_meta,
                  dt_buffer_t *reply)
{
    static const uint8_t nil = 0xc0;
    dtkv_store_t *store = self->store;
    const uint16_t operation = (uint16_t) self->step.operation;
    dt_buffer_t tried = s_take_spare (store), caller = s_take_spare (store);
    dt_buffer_t changed = s_take_spare (store);
    dtkv_undo_t undo = {0};
    dtkv_part_t part = {.is_trial = true, .margin = dtkv_holds_promised (self->holds, hold)};
    dtkv_context_t context = dtkv_store_context (store, self->entry, &tried);
    context.part = &part;
    part.caller = hold->home != store->group_id ? &self->caller : NULL;
    context.session =
        part.caller ? self->caller.session : dtkv_store_own_session (store, &self->step);
    part.is_untried = operation != PROTOCOL_GUARDED && !dtkv_part_can_try (operation);
    dtkv_recording_skip (&store->tree);
    int code = part.is_untried
                   ? dtkv_answer_nil (&tried, 0)
                   : s_run_metered (self, &context, operation, request, &undo, self->step.readings);
    dtkv_tie_write_paths (&undo, &changed);
    if (part.deferred.data) { // Watches need the tie to see that the path has gone.
        const bool fits =
            part.deferred.bytes < DTKV_TIE_PATHS_BYTES_MAX; // Else the root stands for it.
        msgpack_write_bin (&changed, part.deferred.data, fits ? (uint32_t) part.deferred.bytes : 0);
    }
    s_take_back (store, &undo);
    if (self->caller.unidentified) {
        s_release (self);
        self->verdict.kind = DTKV_VERDICT_ENDED;
        code = dtkv_answer_nil (reply, dtkv_store_identify_owner (store, &self->caller));
    } else if ((code == DTKV_OVER_QUOTA || part.is_over_quota) && part.margin.keys > 0) {
        s_release (self); // The answer depends on transactions that are not decided yet.
        self->verdict.kind = DTKV_VERDICT_ENDED;
        code = dtkv_answer_nil (reply, dtkv_refuse (store->why, DTKV_BUSY,
                                                    "unfinished transactions may use up a quota; "
                                                    "try again"));
    } else {
        const bool writes =
            dtkv_operation_writes (operation, self->step.body.data, self->step.body.bytes);
        hold->body = writes ? self->step.body : (msgpack_slice_t){0};
        hold->refusals = s_slice (&part.refusals);
        dt_buffer_append (&self->findings, part.findings.data, part.findings.bytes);
        hold->tried_index = part.is_untried ? 0 : self->entry->index;
        if (part.caller && writes) {
            dtkv_caller_write (part.caller, &caller);
            hold->caller = s_slice (&caller);
        }
        dtkv_holds_put (self->holds, hold);
        code = s_vote (
            self,
            (dtkv_vote_t){.code = (uint32_t) code,
                          .failed_item = part.failed_item,
                          .ticket = hold->ticket,
                          .stamp = writes ? s_propose_stamp (self) : 0,
                          .is_provisional =
                              part.is_untried ||
                              (writes && wants_meta && s_names_index (&tried, self->entry->index)),
                          .answers = s_slice (&part.answers),
                          .changed = s_slice (&changed),
                          .returning = s_slice (&part.returning),
                          .readings = s_slice (&self->readings),
                          .reply = part.is_untried ? (msgpack_slice_t){&nil, 1} : s_slice (&tried)},
            reply);
    }
    s_part_deinit (&part);
    s_give_back (store, &tried);
    s_give_back (store, &caller);
    s_give_back (store, &changed);
    return code;
}

// Outside the home, the part is tried with guests of the client's sessions.
static int s_try_as_caller (s_self_t *self, dtkv_hold_t *hold, const dtkv_request_t *request,
                            bool wants_meta, dt_buffer_t *reply)
{
    static const uint8_t nil = 0xc0;
    int code = hold->home != self->store->group_id
                   ? dtkv_store_receive_caller (self->store, &self->caller, &self->step, request)
                   : 0;
    if (code) {
        s_release (self);
        code = s_vote (self, (dtkv_vote_t){.code = (uint32_t) code, .reply = {&nil, 1}}, reply);
    } else {
        code = s_try (self, hold, request, wants_meta, reply);
    }
    if (!dtkv_holds_find (self->holds, self->step.id)) {
        dtkv_store_dismiss_caller (self->store, &self->caller);
    }
    return code;
}

// Returns DTKV_BUSY if a hold may neither be granted nor wait.
static int s_judge_hold (const s_self_t *self, const dtkv_hold_t *hold)
{
    const dtkv_hold_t *doubtful =
        hold->state == DTKV_HOLD_WAITING
            ? dtkv_holds_against_any (self->holds, hold->claims, DTKV_HOLD_DOUBTFUL)
            : NULL;
    if (doubtful) { // Others would have to wait behind this one, although their paths are free.
        return dtkv_claims_refuse (doubtful, self->store->why);
    }
    const uint64_t share = dtkv_holds_share (self->holds, hold->writer);
    return dtkv_holds_memory_of (self->holds, hold->writer) < share
               ? 0
               : dtkv_refuse (self->store->why, DTKV_BUSY,
                              "the client's unfinished transactions have used up its share of "
                              "hold-bytes in group %" PRIu32 ", %" PRIu64 " bytes; try again",
                              self->store->group_id, share);
}

static int s_hold (s_self_t *self, const dtkv_hold_t *known, const dtkv_request_t *request,
                   dt_buffer_t *reply)
{
    const dtkv_cross_step_t *step = &self->step;
    dt_buffer_t claims = s_take_spare (self->store);
    const bool wants_meta =
        dtkv_claims_of ((uint16_t) step->operation, request, &self->store->limits, &claims);
    if (step->operation == PROTOCOL_LOCK_RENEW && !(step->flags & DTKV_CROSS_ONLY_HOLDS)) {
        // It waits for nobody in its own group, but here the lock must not move before the commit.
        dtkv_claim_write (&claims, (msgpack_slice_t){request->path.data, request->path.bytes},
                          false);
    }
    dtkv_hold_t hold = {
        .id = step->id,
        .ticket = known ? known->ticket : self->entry->index,
        .since = step->since,
        .began_ms = known ? known->began_ms : self->entry->wall_ms,
        .key = step->principal,
        .writer = self->entry->principal,
        .home = (uint32_t) step->home,
        .node = (uint32_t) step->node,
        .round = (uint32_t) step->round,
        .operation = (uint32_t) step->operation,
        .is_proven = step->flags & DTKV_CROSS_PROVEN,
        .claims = s_slice (&claims),
    };
    const bool is_turn = dtkv_holds_is_turn (self->holds, hold.claims, hold.ticket) ||
                         dt_planted (DT_PLANTED_CROSS_GRANTS_TWICE);
    hold.state = is_turn ? DTKV_HOLD_GRANTED : DTKV_HOLD_WAITING;
    int code = s_judge_hold (self, &hold);
    if (code || (!is_turn && !(step->flags & DTKV_CROSS_WAITS))) {
        s_release (self);
        self->verdict.kind = code ? DTKV_VERDICT_ENDED : DTKV_VERDICT_BLOCKED;
        msgpack_write_nil (reply);
    } else if (!is_turn) {
        dtkv_holds_put (self->holds, &hold);
        self->verdict.kind = DTKV_VERDICT_QUEUED;
        msgpack_write_nil (reply);
    } else if (step->flags & DTKV_CROSS_ONLY_HOLDS) {
        dtkv_holds_put (self->holds, &hold);
        code = s_vote (self, (dtkv_vote_t){.ticket = hold.ticket}, reply);
    } else {
        code = s_try_as_caller (self, &hold, request, wants_meta, reply);
    }
    s_give_back (self->store, &claims);
    return code;
}

static int s_prepare (s_self_t *self, dt_buffer_t *reply)
{
    static const uint8_t nil = 0xc0;
    dtkv_store_t *store = self->store;
    const uint16_t operation = (uint16_t) self->step.operation;
    const dtkv_hold_t *known = dtkv_holds_find (self->holds, self->step.id);
    // A step that comes late must not change or release what the home may have relied on.
    if (known && known->state != DTKV_HOLD_WAITING &&
        (known->round >= self->step.round || known->state != DTKV_HOLD_GRANTED)) {
        return dtkv_answer_nil (reply, 0);
    }
    dtkv_request_t request;
    int code = s_decode (self, &request, operation, self->step.body);
    if (code) {
        s_release (self);
        return s_vote (self, (dtkv_vote_t){.code = (uint32_t) code, .reply = {&nil, 1}}, reply);
    }
    dtkv_routes_t routes;
    (void) dtkv_routes_init (&routes, self->step.routes);
    const bool is_misrouted =
        dtkv_route_list (&store->tree, operation, &request, &store->limits, &routes, &self->list);
    dtkv_routes_deinit (&routes);
    if (is_misrouted) {
        s_release (self);
        return s_postpone (self, DTKV_VERDICT_REDIRECTED, reply);
    }
    if (store->tree.migration.is_used && !(self->step.flags & DTKV_CROSS_ONLY_HOLDS)) {
        dt_entry_t write = *self->entry;
        write.operation = operation;
        write.session_id = dtkv_store_own_session (store, &self->step);
        code = dtkv_migrate_admit (&store->mover, &write, &request);
    }
    if (code == 0) {
        return s_hold (self, known, &request, reply);
    }
    s_release (self);
    self->verdict.kind = DTKV_VERDICT_ENDED;
    return code == DTKV_BUSY
               ? dtkv_answer_nil (reply, code)
               : s_vote (self, (dtkv_vote_t){.code = (uint32_t) code, .reply = {&nil, 1}}, reply);
}

// --- DECIDE ----------------------------------------------------------------------------------------

typedef struct {
    const dtkv_request_t *request; // The client's.
    dtkv_spread_t spread;
    dtkv_split_t split;
    dtkv_vote_t *votes; // Owned. The first is the home's.
    size_t parts;
    const dtkv_mounts_t *mounts;
    msgpack_slice_t places; // Those that have not been used yet.
    bool is_misplaced;      // A path is given to the home although it is mounted, or the reverse.
    dt_buffer_t outcome, tried, reply;
    dt_buffer_t readings; // Scratch.
    dtkv_part_t part;
    dtkv_undo_t undo;
} s_decision_t;

static uint8_t s_next_place (void *context, msgpack_slice_t path)
{
    s_decision_t *decision = context;
    if (decision->places.bytes == 0 || *decision->places.data >= decision->parts) {
        return DTKV_PARTS_MAX;
    }
    const bool is_mounted = dtkv_mounts_above (decision->mounts, path.data, path.bytes);
    // An earlier operation may remove the mount point. s_run_own checks the routes then.
    decision->is_misplaced |=
        *decision->places.data == 0 ? is_mounted && decision->spread.operation == 0 : !is_mounted;
    decision->places.bytes--;
    return *decision->places.data++;
}

static bool s_divide (const s_self_t *self, s_decision_t *decision)
{
    const dtkv_cross_step_t *step = &self->step;
    dtkv_spread_t *spread = &decision->spread;
    if (step->routes.bytes == 0) {
        return dtkv_split_init (&decision->split, (uint16_t) step->operation, step->body,
                                decision->request, s_next_place, decision);
    }
    spread->home = self->store->group_id;
    dtkv_buffer_set (&spread->routes, step->routes.data, step->routes.bytes);
    dtkv_buffer_set (&spread->findings, step->findings.data, step->findings.bytes);
    dtkv_buffer_set (&spread->vetoes, step->vetoes.data, step->vetoes.bytes);
    return dtkv_spread_write (spread, (uint16_t) step->operation, step->body) &&
           dtkv_split_init (&decision->split, spread->operation, s_slice (&spread->body), NULL,
                            s_next_place, decision);
}

static bool s_read_decision (const s_self_t *self, s_decision_t *decision)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (self->step.votes.data, self->step.votes.bytes);
    dt_buffer_t votes = {0};
    (void) dt_buffer_reserve (&votes, 2 * sizeof (dtkv_vote_t));
    dtkv_vote_t vote = {.group = self->store->group_id};
    bool is_sound = true;
    do {
        msgpack_cursor_t reply = dtkv_cursor_of (vote.reply.data, vote.reply.bytes);
        msgpack_cursor_skip (&reply, MSGPACK_DEPTH_MAX);
        is_sound &=
            votes.bytes == 0 || (msgpack_cursor_finished (&reply) &&
                                 (vote.code < DTKV_RESULT_COUNT || vote.code == DTKV_DENIED));
        dt_buffer_append (&votes, &vote, sizeof vote);
    } while (msgpack_cursor_left (&cursor) > 0 && dtkv_vote_read (&vote, &cursor));
    decision->parts = votes.bytes / sizeof vote;
    decision->votes = (dtkv_vote_t *) (void *) votes.data;
    decision->places = self->step.places;
    return is_sound && cursor.rc == 0 && decision->parts <= DTKV_PARTS_MAX &&
           s_divide (self, decision);
}

// Of all parts but one, or of all if `except` is SIZE_MAX.
static msgpack_slice_t s_readings (s_decision_t *decision, size_t except)
{
    dt_buffer_clear (&decision->readings);
    dtkv_meters_collect (&decision->split, decision->votes, decision->parts, decision->outcome.data,
                         except, &decision->readings);
    return s_slice (&decision->readings);
}

// Carry out the home's part for the outcome, and make that its vote. Returns false if the transaction
// cannot be decided now, with the verdict set and `code` in the vote.
static bool s_run_own (s_self_t *self, s_decision_t *decision)
{
    dtkv_store_t *store = self->store;
    dtkv_vote_t *vote = &decision->votes[0];
    dt_buffer_clear (&self->part);
    dt_buffer_clear (&decision->reply);
    dt_buffer_clear (&decision->part.answers);
    dt_buffer_clear (&decision->part.findings);
    dt_buffer_clear (&decision->part.returning);
    dtkv_buffer_set (&decision->tried, decision->outcome.data, decision->outcome.bytes);
    const uint16_t operation =
        dtkv_split_write (&decision->split, 0, decision->tried.data, &self->part);
    dt_entry_t write = *self->entry;
    write.operation = operation;
    dtkv_request_t request;
    int code = dtkv_request_decode (&request, operation, self->part.data, self->part.bytes,
                                    &store->limits);
    if (code == 0 && dtkv_route_list (&store->tree, operation, &request, &store->limits,
                                      &decision->spread.table, &self->list)) {
        self->verdict.kind = DTKV_VERDICT_REDIRECTED;
        store->obstacle = RAFT_OBSTACLE_SPANS;
        return false;
    }
    code = code ? code : dtkv_store_admit (store, &write, &request);
    if (code == DTKV_BUSY) {
        self->verdict.kind =
            store->obstacle == RAFT_OBSTACLE_HELD ? DTKV_VERDICT_BLOCKED : DTKV_VERDICT_ENDED;
        return false;
    }
    dtkv_context_t context = dtkv_store_context (store, self->entry, &decision->reply);
    context.part = &decision->part;
    // A write that cannot be taken back is the only one in its request, and the votes allow it.
    code = code
               ? dtkv_answer_nil (&decision->reply, code)
               : s_run_metered (self, &context, operation, &request,
                                dtkv_part_can_try (decision->split.number) ? &decision->undo : NULL,
                                s_readings (decision, 0));
    *vote = (dtkv_vote_t){.group = store->group_id,
                          .code = (uint32_t) code,
                          .failed_item = decision->part.failed_item,
                          .outcome = s_slice (&decision->tried),
                          .answers = s_slice (&decision->part.answers),
                          .returning = s_slice (&decision->part.returning),
                          .readings = s_slice (&self->readings),
                          .reply = s_slice (&decision->reply)};
    dtkv_split_judge (&decision->split, decision->votes, decision->parts, &decision->outcome);
    return true;
}

static bool s_is_refused (const s_decision_t *decision)
{
    return dtkv_split_refusal (&decision->split, decision->votes, decision->parts) <
           decision->parts;
}

// Whether all votes are there for the outcome.
static bool s_complete_votes (s_self_t *self, s_decision_t *decision)
{
    const dtkv_split_t *split = &decision->split;
    dtkv_split_judge (split, decision->votes, decision->parts, &decision->outcome);
    while (!s_is_refused (decision) &&
           (decision->votes[0].reply.bytes == 0 ||
            !dtkv_split_fits (split, 0, &decision->votes[0], decision->outcome.data))) {
        s_take_back (self->store, &decision->undo); // The home's conditions do not all hold.
        if (!s_run_own (self, decision)) {
            return false;
        }
    }
    self->verdict.kind = DTKV_VERDICT_BLOCKED;
    for (size_t part = 1; part < decision->parts && !s_is_refused (decision); part++) {
        if (!dtkv_split_fits (split, (uint8_t) part, &decision->votes[part],
                              decision->outcome.data) &&
            dtkv_split_role (split, (uint8_t) part, decision->outcome.data) != DTKV_PART_IDLE) {
            self->store->obstacle = RAFT_OBSTACLE_HELD;
            return false;
        }
    }
    // The other parts must first hear what the home has found, or leave out an item that has failed.
    if (!s_is_refused (decision) &&
        (!dtkv_spread_confirm (&decision->spread, s_slice (&decision->part.findings)) ||
         dtkv_spread_veto (&decision->spread, split, decision->votes, decision->parts,
                           decision->outcome.data))) {
        self->store->obstacle = RAFT_OBSTACLE_HELD;
        return false;
    }
    return true;
}

static bool s_writes (const s_decision_t *decision, size_t part)
{
    return dtkv_split_role (&decision->split, (uint8_t) part, decision->outcome.data) ==
           DTKV_PART_WRITES;
}

// The home's changes are still in the undo log.
static void s_write_tie (s_self_t *self, const s_decision_t *decision)
{
    dt_buffer_t own = s_take_spare (self->store);
    dtkv_tie_write_paths (&decision->undo, &own);
    size_t count = 0;
    for (size_t part = 0; part < decision->parts; part++) {
        const dtkv_vote_t *vote = &decision->votes[part];
        const dtkv_tie_member_t member = {vote->group,
                                          part == 0 ? self->entry->index : vote->ticket,
                                          part == 0 ? s_slice (&own) : vote->changed};
        if (part == 0 || (member.paths.bytes > 0 && s_writes (decision, part))) {
            dtkv_tie_add (&self->tie, member);
            count++;
        }
    }
    if (count < 2) {
        dt_buffer_clear (&self->tie);
    }
    s_give_back (self->store, &own);
}

// Record the decision until the other groups have written. Returns whether one of them has not tried.
static bool s_record (s_self_t *self, const s_decision_t *decision)
{
    bool is_provisional = false;
    for (size_t part = 1; part < decision->parts; part++) {
        const dtkv_vote_t *vote = &decision->votes[part];
        if (s_writes (decision, part)) {
            msgpack_write_uint (&self->list, vote->group);
            msgpack_write_uint (&self->list, vote->ticket);
            is_provisional |= vote->is_provisional;
            self->verdict.stamp = dtkv_most (self->verdict.stamp, vote->stamp);
        }
    }
    if (is_provisional) {
        dtkv_vote_write (&decision->votes[0], &self->vote);
    }
    if (self->list.bytes > 0) {
        s_note_written (self);
        self->verdict.stamp = dtkv_most (self->verdict.stamp, s_propose_stamp (self));
        self->verdict.decided_index = self->entry->index;
        s_agree_on (self, (dtkv_stamped_t){self->verdict.stamp, self->entry->index});
    }
    if (self->list.bytes > 0 && !dt_planted (DT_PLANTED_CROSS_DECISION_UNRECORDED)) {
        dtkv_holds_put (self->holds, &(dtkv_hold_t){.id = self->step.id,
                                                    .ticket = self->entry->index,
                                                    .began_ms = self->entry->wall_ms,
                                                    .writer = self->entry->principal,
                                                    .stamp = self->verdict.stamp,
                                                    .state = DTKV_HOLD_DECIDED,
                                                    .home = self->store->group_id,
                                                    .node = (uint32_t) self->step.node,
                                                    .body = s_slice (&self->list),
                                                    .tie = s_slice (&self->tie)});
    }
    const bool is_unknown = is_provisional && !dtkv_part_can_try (decision->split.number);
    if (is_unknown) { // Snapshots keep such a reply only in the version that they have with a fence.
        self->holds->fence = dtkv_most (self->holds->fence, 1);
    }
    return is_unknown;
}

static int s_conclude (s_self_t *self, s_decision_t *decision, dt_buffer_t *reply)
{
    dtkv_store_t *store = self->store;
    if (!s_complete_votes (self, decision)) {
        s_take_back (store, &decision->undo);
        return dtkv_answer_nil (reply, DTKV_BUSY);
    }
    if (self->entry->operation ==
        DTKV_CROSS) { // It only reads, and the coordinator has the replies.
        s_take_back (store, &decision->undo);
        dtkv_vote_write (&decision->votes[0], &self->vote);
        self->verdict.kind = DTKV_VERDICT_ENDED;
        return dtkv_answer_nil (reply, (int) decision->votes[0].code);
    }
    const size_t start = reply->bytes;
    const dtkv_joined_t joined =
        dtkv_spread_join (&decision->spread, &decision->split, decision->votes, decision->parts,
                          decision->outcome.data, true, reply);
    if (joined.blamed == SIZE_MAX) {
        (void) dtkv_refuse (store->why, PROTOCOL_REASON_REPLY_TOO_LARGE, DTKV_JOINED_TOO_LARGE);
    }
    self->verdict.kind = joined.is_done ? DTKV_VERDICT_COMMITTED : DTKV_VERDICT_ENDED;
    if (!joined.is_done) {
        self->verdict.blamed = joined.blamed;
        s_take_back (store, &decision->undo);
        return joined.code;
    }
    if (!self->meters.is_strict && !dtkv_meters_fit (s_readings (decision, SIZE_MAX))) {
        s_take_back (store, &decision->undo);
        reply->bytes = start;
        return s_postpone (self, DTKV_VERDICT_EXCEEDS, reply);
    }
    if (dtkv_return_plan (&decision->spread, &decision->split, decision->votes, decision->parts,
                          decision->outcome.data, self->step.id, &self->list)) {
        s_take_back (store, &decision->undo);
        reply->bytes = start;
        return s_postpone (self, DTKV_VERDICT_RETURNS, reply);
    }
    s_write_tie (self, decision);
    dtkv_undo_commit (&decision->undo);
    return s_record (self, decision) ? DTKV_OUTCOME_UNKNOWN : joined.code;
}

// Whether the request stays with the home although all its paths live in another group.
static bool s_stays (const s_self_t *self, const dtkv_request_t *request)
{
    dt_entry_t write = *self->entry;
    write.operation = (uint16_t) self->step.operation;
    return (self->step.flags & DTKV_CROSS_SESSIONS_HERE) &&
           !(self->step.flags & DTKV_CROSS_GIVES_UP) &&
           dtkv_store_is_home_of (self->store, &write, request);
}

// The coordinator's routes are out of date, or it has none yet.
static int s_redirect (s_self_t *self, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const dtkv_store_t *store = self->store;
    const uint16_t operation = (uint16_t) self->step.operation;
    const size_t start = reply->bytes;
    if (dtkv_store_route (self->store, operation, request, reply) == DTKV_MOVED &&
        !s_stays (self, request)) {
        self->verdict.kind = DTKV_VERDICT_ENDED;
        return DTKV_MOVED;
    }
    reply->bytes = start;
    (void) dtkv_route_list (&store->tree, operation, request, &store->limits, NULL, &self->list);
    return s_postpone (self, DTKV_VERDICT_REDIRECTED, reply);
}

// A key may be meant for a session of the path's group. Only the home can tell.
static bool s_belongs_elsewhere (const s_self_t *self, const s_decision_t *decision,
                                 const dtkv_request_t *request)
{
    const dtkv_store_t *store = self->store;
    if (!(self->step.flags & DTKV_CROSS_SESSIONS_HERE) || decision->parts != 2 ||
        decision->spread.number == PROTOCOL_TOPIC_REMOVE) {
        return false;
    }
    dt_buffer_t reply = {0};
    const int code =
        dtkv_route (&store->tree, (uint16_t) self->step.operation, request, &store->limits, &reply);
    dt_buffer_deinit (&reply);
    return code == DTKV_MOVED && !s_stays (self, request);
}

static int s_decide_whole (s_self_t *self, dt_buffer_t *reply)
{
    dtkv_store_t *store = self->store;
    const size_t start = reply->bytes;
    dt_entry_t write = *self->entry;
    write.operation = (uint16_t) self->step.operation;
    write.payload = self->step.body.data;
    write.payload_bytes = (uint32_t) self->step.body.bytes;
    store->crossing = NULL;
    store->has_new_figures = self->meters.is_strict;
    const int code = dtkv_store_write (store, &write, reply);
    store->has_new_figures = false;
    store->crossing = self;
    if (store->obstacle == RAFT_OBSTACLE_HELD) {
        self->verdict.kind = DTKV_VERDICT_BLOCKED;
    } else if (store->obstacle == RAFT_OBSTACLE_FIGURES) {
        self->verdict.kind = DTKV_VERDICT_EXCEEDS;
    } else if (store->obstacle == RAFT_OBSTACLE_SPANS && (self->step.flags & DTKV_CROSS_GIVES_UP)) {
        store->obstacle = RAFT_OBSTACLE_NONE;
    } else if (store->obstacle == RAFT_OBSTACLE_SPANS || store->obstacle == RAFT_OBSTACLE_SESSION) {
        dtkv_request_t request;
        (void) s_decode (self, &request, write.operation, self->step.body);
        reply->bytes = start;
        return s_redirect (self, &request, reply);
    } else if (protocol_is (write.operation, PROTOCOL_KIND_READ) && code == DTKV_CLIENT_REQ_ERROR) {
        reply->bytes = start; // It no longer spans groups.
        return s_postpone (self, DTKV_VERDICT_FENCED, reply);
    }
    return code;
}

static int s_decide (s_self_t *self, dt_buffer_t *reply)
{
    const dtkv_store_t *store = self->store;
    const dtkv_cross_step_t *step = &self->step;
    if (step->flags & DTKV_CROSS_WHOLE) {
        return s_decide_whole (self, reply);
    }
    dtkv_request_t request;
    int code = s_decode (self, &request, (uint16_t) step->operation, step->body);
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    if (step->mounts != store->tree.mounts.digest) {
        return s_redirect (self, &request, reply);
    }
    if ((step->since < self->holds->fence && !dt_planted (DT_PLANTED_CROSS_FENCE_IGNORED)) ||
        step->since >= self->entry->index || dtkv_holds_find (self->holds, step->id) ||
        ((step->flags & DTKV_CROSS_DESCRIBED) &&
         !dtkv_store_confirm (self->store, step, &request))) {
        return s_postpone (self, DTKV_VERDICT_FENCED, reply);
    }
    s_decision_t decision = {.request = &request,
                             .mounts = &store->tree.mounts,
                             .outcome = s_take_spare (self->store),
                             .tried = s_take_spare (self->store),
                             .reply = s_take_spare (self->store)};
    if (!s_read_decision (self, &decision)) {
        code = dtkv_answer_nil (reply, DTKV_CLIENT_REQ_ERROR);
    } else if (decision.is_misplaced || s_belongs_elsewhere (self, &decision, &request)) {
        code = s_redirect (self, &request, reply);
    } else {
        code = s_conclude (self, &decision, reply);
    }
    dtkv_split_deinit (&decision.split);
    dtkv_spread_deinit (&decision.spread);
    free (decision.votes);
    s_give_back (self->store, &decision.outcome);
    s_give_back (self->store, &decision.tried);
    s_give_back (self->store, &decision.reply);
    dt_buffer_deinit (&decision.readings);
    s_part_deinit (&decision.part);
    return code;
}

// --- the other steps -------------------------------------------------------------------------------

// Limits that have been lowered since the trial do not apply.
static int s_commit (s_self_t *self, dt_buffer_t *reply)
{
    dtkv_store_t *store = self->store;
    const dtkv_hold_t *hold = self->taken;
    dtkv_limits_t limits = store->limits;
    dtkv_part_t part = {.is_promised = hold->tried_index != 0,
                        .tried_index = hold->tried_index,
                        .caller = &self->caller,
                        .next = dtkv_cursor_of (hold->refusals.data, hold->refusals.bytes)};
    dtkv_context_t context = dtkv_store_context (store, self->entry, reply);
    context.part = &part;
    context.change.writer = hold->writer;
    if (part.is_promised) {
        limits.key_bytes_max = DTKV_KEY_BYTES_CEILING;
        limits.value_bytes_max = DTKV_VALUE_BYTES_CEILING;
        limits.depth_max = DTKV_DEPTH_CEILING;
        limits.batch_items_max = limits.session_nodes_max = limits.reply_bytes_max = UINT32_MAX;
        context.limits = &limits;
        context.parents_left = context.removals_left = context.ranged_left = UINT64_MAX;
        context.work_ms_max = 0;
        context.who = NULL;
    }
    uint16_t operation = (uint16_t) hold->operation;
    msgpack_slice_t body = hold->body;
    dtkv_request_unguard (&operation, &body);
    dtkv_request_t request;
    int code = dtkv_request_decode (&request, operation, body.data, body.bytes, &limits);
    if (code == 0) {
        dtkv_store_resume_caller (store, &self->caller, hold, operation, &request);
        context.session = self->caller.session;
    }
    code = code ? dtkv_answer_nil (reply, code) : s_run (&context, operation, &request, NULL);
    if (code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE && store->types.work > 0) {
        dtkv_types_discard (&store->types);
    }
    if (part.is_promised && code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE &&
        code != dtkv_definition (operation)->harmless_code) {
        store->broken_promises++;
    }
    s_note_written (self);
    s_agree_on (self, (dtkv_stamped_t){self->step.stamp, self->step.decided_index});
    dtkv_departure_t *departure = &store->tree.migration.departure;
    if (dtkv_migrate_is_frozen (&store->mover)) {
        departure->frozen_index = self->entry->index; // The switch needs another page.
    }
    self->verdict.kind = DTKV_VERDICT_COMMITTED;
    s_part_deinit (&part);
    return code;
}

static void s_ask (s_self_t *self)
{
    const dtkv_hold_t *record = dtkv_holds_find (self->holds, self->step.id);
    if (record && record->state == DTKV_HOLD_DECIDED) {
        dt_buffer_append (&self->list, record->body.data, record->body.bytes);
        dt_buffer_append (&self->tie, record->tie.data, record->tie.bytes);
        self->verdict.stamp = record->stamp;
        self->verdict.decided_index = record->ticket;
        self->verdict.kind = DTKV_VERDICT_COMMITTED;
        return;
    }
    const uint64_t fence = dtkv_least (self->step.since, self->entry->index - 1) + 1;
    self->holds->fence = dtkv_most (self->holds->fence, fence);
    self->verdict.kind = DTKV_VERDICT_FENCED;
}

static void s_touch (s_self_t *self)
{
    dtkv_hold_t *hold = dtkv_holds_find (self->holds, self->step.id);
    if (!hold) {
        return;
    }
    hold->quiet_rounds = 0;
    const bool waits = hold->state == DTKV_HOLD_WAITING &&
                       !dtkv_holds_is_turn (self->holds, hold->claims, hold->ticket) &&
                       !dtkv_holds_against_any (self->holds, hold->claims, DTKV_HOLD_DOUBTFUL);
    self->verdict.kind = waits ? DTKV_VERDICT_QUEUED : DTKV_VERDICT_VOTED;
}

static void s_doubt (s_self_t *self)
{
    const dtkv_hold_t *known = dtkv_holds_find (self->holds, self->step.id);
    if (known && known->state == DTKV_HOLD_WAITING) {
        s_release (self);
    } else if (known && known->state == DTKV_HOLD_GRANTED) {
        dtkv_hold_t hold = *known;
        hold.state = DTKV_HOLD_DOUBTFUL;
        dtkv_holds_put (self->holds, &hold);
        self->store->releases++; // The reads that wait for it are refused now.
    }
}

static void s_forget (s_self_t *self)
{
    msgpack_cursor_t cursor =
        dtkv_cursor_of (self->step.forgotten.data, self->step.forgotten.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const dtkv_hold_t *record = dtkv_holds_find (self->holds, msgpack_cursor_uint (&cursor));
        if (record && record->state == DTKV_HOLD_DECIDED && cursor.rc == 0) {
            free (dtkv_holds_take (self->holds, record->id, &self->freed));
        }
    }
}

// A request that the decision will refuse needs no sessions.
static void s_describe (s_self_t *self)
{
    dtkv_request_t request;
    if (s_decode (self, &request, (uint16_t) self->step.operation, self->step.body) == 0) {
        dtkv_store_describe (self->store, &self->step, &request, &self->list);
    }
}

static int s_dispatch (s_self_t *self, dt_buffer_t *reply)
{
    switch (self->step.kind) {
    case DTKV_CROSS_DESCRIBE:
        s_describe (self);
        break;
    case DTKV_CROSS_SURVEY:
        if (self->step.flags & DTKV_CROSS_CHECKS) {
            return dtkv_answer_nil (
                reply, dtkv_store_check_closing (self->store, &self->step, &self->list));
        }
        return dtkv_store_survey (self->store, self->entry, &self->step, &self->list, reply);
    case DTKV_CROSS_PREPARE:
        return s_prepare (self, reply);
    case DTKV_CROSS_DECIDE:
        return s_decide (self, reply);
    case DTKV_CROSS_COMMIT:
        if (self->taken && self->taken->body.bytes > 0) {
            return s_commit (self, reply);
        }
        break;
    case DTKV_CROSS_ASK:
        s_ask (self);
        break;
    case DTKV_CROSS_TOUCH:
        s_touch (self);
        break;
    case DTKV_CROSS_DOUBT:
        s_doubt (self);
        break;
    default:
        break;
    }
    return dtkv_answer_nil (reply, 0);
}

int dtkv_store_write_crossing (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *reply)
{
    s_self_t *self = store->crossing;
    self->entry = entry;
    if (self->taken) {
        dtkv_caller_read (&self->caller, self->taken->caller);
    }
    const bool had_hold = self->taken != NULL;
    const int code = s_dispatch (self, reply);
    if (self->taken && !had_hold) { // A later round has given up the hold of an earlier one.
        dtkv_caller_deinit (&self->caller);
        dtkv_caller_read (&self->caller, self->taken->caller);
    }
    if (self->taken) {
        dtkv_store_dismiss_caller (store, &self->caller);
    }
    dtkv_caller_deinit (&self->caller);
    return code;
}

// --- the entry -------------------------------------------------------------------------------------

// Release the hold that the step ends, and make the entry that of the client.
static void s_unwrap (s_self_t *self, dt_entry_t *entry)
{
    const dtkv_cross_step_t *step = &self->step;
    const bool ends = step->kind == DTKV_CROSS_COMMIT || step->kind == DTKV_CROSS_DECIDE ||
                      step->kind == DTKV_CROSS_RELEASE;
    const dtkv_hold_t *hold = ends ? dtkv_holds_find (self->holds, step->id) : NULL;
    const bool is_meant = hold && (step->ticket == 0 || hold->ticket == step->ticket ||
                                   dt_planted (DT_PLANTED_CROSS_ANY_TICKET));
    const bool commits = is_meant && step->kind == DTKV_CROSS_COMMIT;
    if (is_meant) {
        s_release (self);
    }
    uint16_t operation = (uint16_t) step->operation;
    const bool closes = step->kind == DTKV_CROSS_SURVEY && (step->flags & DTKV_CROSS_CLOSES) &&
                        operation == PROTOCOL_SESSION_CLOSE;
    msgpack_slice_t body =
        step->kind == DTKV_CROSS_DECIDE || closes ? step->body : (msgpack_slice_t){0};
    entry->principal = step->principal;
    entry->proven = (step->flags & DTKV_CROSS_PROVEN) != 0;
    if (commits && self->taken) {
        entry->principal = self->taken->key;
        entry->proven = self->taken->is_proven;
        operation = (uint16_t) self->taken->operation;
        body = self->taken->body;
    }
    if (closes || (body.bytes > 0 && dtkv_definition (operation)->write &&
                   dtkv_operation_writes (operation, body.data, body.bytes))) {
        entry->operation = operation;
        entry->payload = body.data;
        entry->payload_bytes = (uint32_t) body.bytes;
    }
    if (step->kind == DTKV_CROSS_DECIDE) {
        self->verdict.kind = DTKV_VERDICT_ENDED;
        entry->session_id = step->session_id;
        entry->session_seq = step->session_seq;
        entry->session_ack = step->session_ack;
    }
}

// A path that comes back from another group must not get lower indexes or fencing tokens than it had.
static void s_exceed (dtkv_store_t *store, const dt_entry_t *entry, uint64_t least)
{
    dtkv_migration_t *migration = &store->tree.migration;
    const uint64_t index = entry->index + migration->index_offset;
    if (index <= least && least < 2 * PROTOCOL_INDEX_MAX) {
        const uint64_t next =
            dtkv_most (least + 1, protocol_index_apart (store->group_id, index, least));
        dtkv_switches_skip (&store->mover.switches, (dtkv_skip_t){index, next});
        dtkv_versions_skip (&store->tree, (msgpack_slice_t){0}, index, next);
        migration->index_offset += next - index;
        migration->is_used = true;
    }
}

int dtkv_store_apply_crossing (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *body,
                               dtkv_outcome_t *outcome)
{
    s_self_t self = {.store = store, .holds = &store->tree.holds};
    if (store->command || !store->agreed.has_corrections ||
        !dtkv_cross_step_read (&self.step,
                               (msgpack_slice_t){entry->payload, entry->payload_bytes})) {
        return dtkv_store_apply_entry (store, entry, body, outcome); // It refuses the operation.
    }
    self.meters = (dtkv_meters_t){.tree = &store->tree,
                                  .group = store->group_id,
                                  .is_strict = self.step.flags & DTKV_CROSS_STRICT};
    dt_entry_t inner = *entry;
    s_exceed (store, entry, self.step.least_index);
    s_forget (&self);
    s_unwrap (&self, &inner);
    const uint64_t sender = store->mover.sender;
    dt_buffer_t reply = s_take_spare (store);
    self.list = s_take_spare (store);
    self.vote = s_take_spare (store);
    self.tie = s_take_spare (store);
    self.part = s_take_spare (store);
    store->mover.sender = self.step.client_id;
    store->crossing = &self;
    const int code = dtkv_store_apply_entry (store, &inner, &reply, outcome);
    store->crossing = NULL;
    s_agree_on (&self, (dtkv_stamped_t){0});
    store->mover.sender = sender;
    store->obstacle = RAFT_OBSTACLE_NONE;
    self.verdict.index = store->applied_index;
    self.verdict.mounts = store->tree.mounts.digest;
    self.verdict.freed = s_slice (&self.freed);
    self.verdict.list = s_slice (&self.list);
    self.verdict.tie = s_slice (&self.tie);
    self.verdict.findings = s_slice (&self.findings);
    self.verdict.vote = s_slice (&self.vote);
    self.verdict.reply = s_slice (&reply);
    dtkv_verdict_write (&self.verdict, body);
    if (store->history.bytes_max > 0 && self.step.kind != DTKV_CROSS_ASK) {
        dtkv_history_tie (&store->history, store->applied_index,
                          self.step.kind == DTKV_CROSS_COMMIT ? self.step.tie : self.verdict.tie);
        dtkv_history_trim (&store->history);
    }
    if (store->history.bytes_max > 0 && self.step.kind == DTKV_CROSS_DECIDE) {
        dtkv_history_dates_add (&store->decisions, store->applied_index, entry->wall_ms);
        dtkv_history_dates_limit (&store->decisions, DTKV_MOMENTS_DECISIONS_MAX);
    }
    dtkv_store_report_holds (store);
    free (self.taken);
    s_give_back (store, &reply);
    dt_buffer_deinit (&self.freed);
    s_give_back (store, &self.list);
    s_give_back (store, &self.vote);
    dt_buffer_deinit (&self.findings);
    s_give_back (store, &self.tie);
    s_give_back (store, &self.part);
    dt_buffer_deinit (&self.readings);
    dtkv_meters_deinit (&self.meters);
    return code;
}

int dtkv_store_check_holds (dtkv_store_t *self, uint16_t operation, const dtkv_request_t *request)
{
    if (dt_planted (DT_PLANTED_CROSS_WRITES_PASS) && protocol_is (operation, PROTOCOL_KIND_WRITE)) {
        return 0;
    }
    const dtkv_hold_t *hold = dtkv_claims_obstacle (&self->tree, operation, request, &self->limits);
    self->obstacle =
        hold && hold->state == DTKV_HOLD_GRANTED ? RAFT_OBSTACLE_HELD : RAFT_OBSTACLE_NONE;
    return hold ? dtkv_claims_refuse (hold, self->why) : 0;
}

void dtkv_store_report_holds (dtkv_store_t *self)
{
    if (self->tree.holds.memory > 0 && !self->has_reported_holds && self->on_holds) {
        self->has_reported_holds = true;
        self->on_holds (self->holds_argument, 1);
    }
}

dtkv_holds_t *dtkv_store_visit_holds (dtkv_store_t *self)
{
    if (self->tree.holds.memory == 0 && self->has_reported_holds) {
        dtkv_store_drop_spares (self);
        self->has_reported_holds = false;
        self->on_holds (self->holds_argument, -1);
    }
    return &self->tree.holds;
}

const dtkv_cross_step_t *dtkv_store_step (const dtkv_store_t *self)
{
    return self->crossing ? &self->crossing->step : NULL;
}

raft_obstacle_t dtkv_store_obstacle (const dtkv_store_t *self)
{
    return self->obstacle;
}

uint64_t dtkv_store_releases (const dtkv_store_t *self)
{
    return self->releases;
}

uint64_t dtkv_store_broken_promises (const dtkv_store_t *self)
{
    return self->broken_promises;
}

void dtkv_store_tell_stale (dtkv_store_t *self, bool is_stale)
{
    self->reads_stale = is_stale;
}
