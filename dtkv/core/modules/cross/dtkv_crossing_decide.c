// The step DECIDE: the home carries out its part, joins the votes, and records the result (docs/design/sharding.md).

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/cross/dtkv_crossing.h"
#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/modules/cross/dtkv_return.h"
#include "dtkv/core/modules/cross/dtkv_spread.h"
#include "dtkv/core/ops/dtkv_route.h"
#include "dtkv/core/tree/dtkv_tie.h"

typedef struct {
    const dtkv_request_t *request; // The client's.
    dtkv_spread_t spread;
    dtkv_split_t split;
    dt_buffer_t votes_memory;
    dtkv_vote_t *votes; // The first is the home's.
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

static bool s_divide (const dtkv_crossing_t *self, s_decision_t *decision)
{
    const dtkv_cross_step_t *step = &self->step;
    dtkv_spread_t *spread = &decision->spread;
    if (step->routes.bytes == 0) {
        return dtkv_split_init (&decision->split, (uint16_t) step->operation, step->body,
                                decision->request, s_next_place, decision);
    }
    spread->home = self->store->tree.group_id;
    dtkv_buffer_set (&spread->routes, step->routes.data, step->routes.bytes);
    dtkv_buffer_set (&spread->findings, step->findings.data, step->findings.bytes);
    dtkv_buffer_set (&spread->vetoes, step->vetoes.data, step->vetoes.bytes);
    return dtkv_spread_write (spread, (uint16_t) step->operation, step->body) &&
           dtkv_split_init (&decision->split, spread->operation, dtkv_slice_of (&spread->body),
                            NULL, s_next_place, decision);
}

static bool s_read_decision (const dtkv_crossing_t *self, s_decision_t *decision)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (self->step.votes.data, self->step.votes.bytes);
    dt_buffer_t *votes = &decision->votes_memory;
    dtkv_vote_t vote = {.group = self->store->tree.group_id};
    bool is_sound = true;
    do {
        msgpack_cursor_t reply = dtkv_cursor_of (vote.reply.data, vote.reply.bytes);
        msgpack_cursor_skip (&reply, MSGPACK_DEPTH_MAX);
        is_sound &=
            votes->bytes == 0 || (msgpack_cursor_finished (&reply) &&
                                  (vote.code < DTKV_RESULT_COUNT || vote.code == DTKV_DENIED));
        dt_buffer_append (votes, &vote, sizeof vote);
    } while (msgpack_cursor_left (&cursor) > 0 && dtkv_vote_read (&vote, &cursor));
    decision->parts = votes->bytes / sizeof vote;
    decision->votes = (dtkv_vote_t *) (void *) votes->data;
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
    return dtkv_slice_of (&decision->readings);
}

// Carry out the home's part for the outcome, and make that its vote. Returns false if the transaction
// cannot be decided now, with the verdict set and `code` in the vote.
static bool s_run_own (dtkv_crossing_t *self, s_decision_t *decision)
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
    code = code ? dtkv_answer_nil (&decision->reply, code)
                : dtkv_crossing_run_metered (
                      self, &context, operation, &request,
                      dtkv_part_can_try (decision->split.number) ? &decision->undo : NULL,
                      s_readings (decision, 0));
    *vote = (dtkv_vote_t){.group = store->tree.group_id,
                          .code = (uint32_t) code,
                          .failed_item = decision->part.failed_item,
                          .outcome = dtkv_slice_of (&decision->tried),
                          .answers = dtkv_slice_of (&decision->part.answers),
                          .returning = dtkv_slice_of (&decision->part.returning),
                          .readings = dtkv_slice_of (&self->readings),
                          .reply = dtkv_slice_of (&decision->reply)};
    dtkv_split_judge (&decision->split, decision->votes, decision->parts, &decision->outcome);
    return true;
}

static bool s_is_refused (const s_decision_t *decision)
{
    return dtkv_split_refusal (&decision->split, decision->votes, decision->parts) <
           decision->parts;
}

static void s_list_unmarked (void *context, const dtkv_place_t *place)
{
    dtkv_crossing_t *self = context;
    const dtkv_mounts_t *mounts = &self->store->tree.mounts;
    const dtkv_request_t *move = place->request;
    if (dtkv_piece_role (place->operation, move) == DTKV_PIECE_ARRIVAL &&
        dtkv_mounts_above (mounts, move->path.data, move->path.bytes) &&
        dtkv_mounts_above (mounts, move->to.data, move->to.bytes) &&
        dtkv_piece_is_unmarked (move) &&
        dtkv_types_leaves_secret (dtkv_store_types (self->store), move)) {
        msgpack_write_bin (&self->list, move->path.data, move->path.bytes);
    }
}

// Whether the coordinator must first mark some cargoes (dtkv_piece_mark). The verdict lists their sources.
static bool s_lacks_marks (dtkv_crossing_t *self, const dtkv_spread_t *spread)
{
    dtkv_request_t request;
    const size_t listed = self->list.bytes;
    if (self->store->agreed.carries_marks && spread->findings.bytes > 0 &&
        dtkv_request_decode (&request, spread->operation, spread->body.data, spread->body.bytes,
                             &DTKV_LIMITS_WIDEST) == 0) {
        dtkv_visit (spread->operation, &request, &DTKV_LIMITS_WIDEST, s_list_unmarked, self);
    }
    return self->list.bytes > listed;
}

// Whether all votes are there for the outcome.
static bool s_complete_votes (dtkv_crossing_t *self, s_decision_t *decision)
{
    const dtkv_split_t *split = &decision->split;
    dtkv_split_judge (split, decision->votes, decision->parts, &decision->outcome);
    while (!s_is_refused (decision) &&
           (decision->votes[0].reply.bytes == 0 ||
            !dtkv_split_fits (split, 0, &decision->votes[0], decision->outcome.data))) {
        dtkv_crossing_take_back (self->store,
                                 &decision->undo); // The home's conditions do not all hold.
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
        (!dtkv_spread_confirm (&decision->spread, dtkv_slice_of (&decision->part.findings)) ||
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
static void s_write_tie (dtkv_crossing_t *self, const s_decision_t *decision)
{
    dt_buffer_t own = dtkv_crossing_take_spare (self->store);
    dtkv_tie_write_paths (&decision->undo, &own);
    size_t count = 0;
    for (size_t part = 0; part < decision->parts; part++) {
        const dtkv_vote_t *vote = &decision->votes[part];
        const dtkv_tie_member_t member = {vote->group,
                                          part == 0 ? self->entry->index : vote->ticket,
                                          part == 0 ? dtkv_slice_of (&own) : vote->changed};
        if (part == 0 || (member.paths.bytes > 0 && s_writes (decision, part))) {
            dtkv_tie_add (&self->tie, member);
            count++;
        }
    }
    if (count < 2) {
        dt_buffer_clear (&self->tie);
    }
    dtkv_crossing_give_back (self->store, &own);
}

// Record the decision until the other groups have written. Returns whether one of them has not tried.
static bool s_record (dtkv_crossing_t *self, const s_decision_t *decision)
{
    // No group has been told that the attempt is aborted, and it is decided only once.
    dt_assert (self->step.since >= self->holds->fence ||
               dt_planted (DT_PLANTED_CROSS_FENCE_IGNORED));
    dt_assert (!dtkv_holds_find (self->holds, self->step.id));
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
        dtkv_crossing_note_written (self);
        self->verdict.stamp = dtkv_most (self->verdict.stamp, dtkv_crossing_propose_stamp (self));
        self->verdict.decided_index = self->entry->index;
        dtkv_crossing_agree_on (self, (dtkv_stamped_t){self->verdict.stamp, self->entry->index});
    }
    if (self->list.bytes > 0 && !dt_planted (DT_PLANTED_CROSS_DECISION_UNRECORDED)) {
        dtkv_holds_put (self->holds, &(dtkv_hold_t){.id = self->step.id,
                                                    .decided_index = self->entry->index,
                                                    .began_ms = self->entry->wall_ms,
                                                    .writer = self->entry->principal,
                                                    .stamp = self->verdict.stamp,
                                                    .state = DTKV_HOLD_DECIDED,
                                                    .home = self->store->tree.group_id,
                                                    .node = (uint32_t) self->step.node,
                                                    .body = dtkv_slice_of (&self->list),
                                                    .tie = dtkv_slice_of (&self->tie)});
    }
    const bool is_unknown = is_provisional && !dtkv_part_can_try (decision->split.number);
    if (is_unknown) { // Snapshots keep such a reply only in the version that they have with a fence.
        self->holds->fence = dtkv_most (self->holds->fence, 1);
    }
    return is_unknown;
}

static int s_conclude (dtkv_crossing_t *self, s_decision_t *decision, dt_buffer_t *reply)
{
    dtkv_store_t *store = self->store;
    if (!s_complete_votes (self, decision)) {
        dtkv_crossing_take_back (store, &decision->undo);
        return dtkv_answer_nil (reply, DTKV_BUSY);
    }
    if (self->entry->operation ==
        DTKV_CROSS) { // It only reads, and the coordinator has the replies.
        dtkv_crossing_take_back (store, &decision->undo);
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
        dtkv_crossing_take_back (store, &decision->undo);
        return joined.code;
    }
    if (!self->meters.is_strict && !dtkv_meters_fit (s_readings (decision, SIZE_MAX))) {
        dtkv_crossing_take_back (store, &decision->undo);
        reply->bytes = start;
        return dtkv_crossing_postpone (self, DTKV_VERDICT_EXCEEDS, reply);
    }
    if (dtkv_return_plan (&decision->spread, &decision->split, decision->votes, decision->parts,
                          decision->outcome.data, self->step.id, &self->list)) {
        dtkv_crossing_take_back (store, &decision->undo);
        reply->bytes = start;
        return dtkv_crossing_postpone (self, DTKV_VERDICT_RETURNS, reply);
    }
    s_write_tie (self, decision);
    dtkv_undo_commit (&decision->undo);
    return s_record (self, decision) ? DTKV_OUTCOME_UNKNOWN : joined.code;
}

// Other groups commit exactly if the home has a record, which is how they find out after a crash.
static void s_check_conclusion (const dtkv_crossing_t *self, const s_decision_t *decision,
                                uint64_t nodes_before)
{
    const dtkv_hold_t *record = dtkv_holds_find (self->holds, self->step.id);
    if (self->verdict.kind != DTKV_VERDICT_COMMITTED) {
        dt_assert (!record);
        dt_assert (!dtkv_part_can_try (decision->split.number) ||
                   dtkv_store_nodes (self->store) == nodes_before);
    } else if (!dt_planted (DT_PLANTED_CROSS_DECISION_UNRECORDED)) {
        dt_assert ((record != NULL) == (self->list.bytes > 0));
        dt_assert (!record || record->state == DTKV_HOLD_DECIDED);
        dt_assert (!record || record->decided_index == self->verdict.decided_index);
    }
}

// Whether the request stays with the home although all its paths live in another group.
static bool s_stays (const dtkv_crossing_t *self, const dtkv_request_t *request)
{
    dt_entry_t write = *self->entry;
    write.operation = (uint16_t) self->step.operation;
    return (self->step.flags & DTKV_CROSS_SESSIONS_HERE) &&
           !(self->step.flags & DTKV_CROSS_GIVES_UP) &&
           dtkv_store_is_home_of (self->store, &write, request);
}

// The coordinator's routes are out of date, or it has none yet.
static int s_redirect (dtkv_crossing_t *self, const dtkv_request_t *request, dt_buffer_t *reply)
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
    return dtkv_crossing_postpone (self, DTKV_VERDICT_REDIRECTED, reply);
}

// A key may be meant for a session of the path's group. Only the home can tell.
static bool s_belongs_elsewhere (const dtkv_crossing_t *self, const s_decision_t *decision,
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

static int s_decide_whole (dtkv_crossing_t *self, dt_buffer_t *reply)
{
    dtkv_store_t *store = self->store;
    const size_t start = reply->bytes;
    dt_entry_t write = *self->entry;
    write.operation = (uint16_t) self->step.operation;
    write.payload = self->step.body.data;
    write.payload_bytes = (uint32_t) self->step.body.bytes;
    dtkv_crossing_divert (store, NULL);
    store->has_new_figures = self->meters.is_strict;
    const int code = dtkv_store_write (store, &write, reply);
    store->has_new_figures = false;
    dtkv_crossing_divert (store, self);
    if (store->obstacle == RAFT_OBSTACLE_HELD) {
        self->verdict.kind = DTKV_VERDICT_BLOCKED;
    } else if (store->obstacle == RAFT_OBSTACLE_FIGURES) {
        self->verdict.kind = DTKV_VERDICT_EXCEEDS;
    } else if (store->obstacle == RAFT_OBSTACLE_SPANS && (self->step.flags & DTKV_CROSS_GIVES_UP)) {
        store->obstacle = RAFT_OBSTACLE_NONE;
    } else if (store->obstacle == RAFT_OBSTACLE_SPANS || store->obstacle == RAFT_OBSTACLE_SESSION) {
        dtkv_request_t request;
        (void) dtkv_crossing_decode (self, &request, write.operation, self->step.body);
        reply->bytes = start;
        return s_redirect (self, &request, reply);
    } else if (protocol_is (write.operation, PROTOCOL_KIND_READ) && code == DTKV_CLIENT_REQ_ERROR) {
        reply->bytes = start; // It no longer spans groups.
        return dtkv_crossing_postpone (self, DTKV_VERDICT_FENCED, reply);
    }
    return code;
}

int dtkv_crossing_decide (dtkv_crossing_t *self, dt_buffer_t *reply)
{
    const dtkv_store_t *store = self->store;
    const dtkv_cross_step_t *step = &self->step;
    if (step->flags & DTKV_CROSS_WHOLE) {
        return s_decide_whole (self, reply);
    }
    dtkv_request_t request;
    int code = dtkv_crossing_decode (self, &request, (uint16_t) step->operation, step->body);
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
        return dtkv_crossing_postpone (self, DTKV_VERDICT_FENCED, reply);
    }
    s_decision_t decision = {.request = &request,
                             .mounts = &store->tree.mounts,
                             .votes_memory = dtkv_crossing_take_spare (self->store),
                             .part.answers = dtkv_crossing_take_spare (self->store),
                             .outcome = dtkv_crossing_take_spare (self->store),
                             .tried = dtkv_crossing_take_spare (self->store),
                             .reply = dtkv_crossing_take_spare (self->store)};
    if (!s_read_decision (self, &decision)) {
        code = dtkv_answer_nil (reply, DTKV_CLIENT_REQ_ERROR);
    } else if (decision.is_misplaced || s_belongs_elsewhere (self, &decision, &request)) {
        code = s_redirect (self, &request, reply);
    } else if (s_lacks_marks (self, &decision.spread)) {
        code = dtkv_crossing_postpone (self, DTKV_VERDICT_BLOCKED, reply);
    } else {
        const uint64_t nodes = dtkv_store_nodes (store);
        code = s_conclude (self, &decision, reply);
        s_check_conclusion (self, &decision, nodes);
    }
    dtkv_split_deinit (&decision.split);
    dtkv_spread_deinit (&decision.spread);
    dtkv_crossing_give_back (self->store, &decision.votes_memory);
    dtkv_crossing_give_back (self->store, &decision.outcome);
    dtkv_crossing_give_back (self->store, &decision.tried);
    dtkv_crossing_give_back (self->store, &decision.reply);
    dt_buffer_deinit (&decision.readings);
    dtkv_crossing_part_deinit (self->store, &decision.part);
    return code;
}
