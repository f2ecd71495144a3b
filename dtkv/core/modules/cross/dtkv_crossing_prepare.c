// The step PREPARE: a group holds the paths of its part, tries the part out, and votes (docs/design/sharding.md).

#include <inttypes.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/cross/dtkv_claims.h"
#include "dtkv/core/modules/cross/dtkv_crossing.h"
#include "dtkv/core/modules/cross/dtkv_spread.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_route.h"
#include "dtkv/core/tree/dtkv_tie.h"

static int s_vote (dtkv_crossing_t *self, dtkv_vote_t vote, dt_buffer_t *reply)
{
    vote.group = self->store->tree.group_id;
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

static int s_try (dtkv_crossing_t *self, dtkv_hold_t *hold, const dtkv_request_t *request,
                  bool wants_meta, dt_buffer_t *reply)
{
    static const uint8_t nil = 0xc0;
    dtkv_store_t *store = self->store;
    const uint16_t operation = (uint16_t) self->step.operation;
    dt_buffer_t tried = dtkv_crossing_take_spare (store), caller = dtkv_crossing_take_spare (store);
    dt_buffer_t changed = dtkv_crossing_take_spare (store);
    dtkv_undo_t undo = {0};
    dtkv_part_t part = {.is_trial = true,
                        .renames = &self->list,
                        .answers = dtkv_crossing_take_spare (store),
                        .margin = dtkv_holds_promised (self->holds, hold)};
    dtkv_context_t context = dtkv_store_context (store, self->entry, &tried);
    context.part = &part;
    part.caller = hold->home != store->tree.group_id ? &self->caller : NULL;
    context.session =
        part.caller ? self->caller.session : dtkv_store_own_session (store, &self->step);
    part.is_untried = operation != PROTOCOL_GUARDED && !dtkv_part_can_try (operation);
    const uint64_t nodes = dtkv_store_nodes (store);
    dtkv_recording_skip (&store->tree);
    int code = part.is_untried ? dtkv_answer_nil (&tried, 0)
                               : dtkv_crossing_run_metered (self, &context, operation, request,
                                                            &undo, self->step.readings);
    dtkv_tie_write_paths (&undo, &changed);
    if (part.deferred.data) { // Watches need the tie to see that the path has gone.
        const bool fits =
            part.deferred.bytes < DTKV_TIE_PATHS_BYTES_MAX; // Else the root stands for it.
        msgpack_write_bin (&changed, part.deferred.data, fits ? (uint32_t) part.deferred.bytes : 0);
    }
    dtkv_crossing_take_back (store, &undo);
    dt_assert (dtkv_store_nodes (store) == nodes); // A trial leaves no trace.
    if (self->caller.unidentified) {
        dtkv_crossing_release (self);
        self->verdict.kind = DTKV_VERDICT_ENDED;
        code = dtkv_answer_nil (reply, dtkv_store_identify_owner (store, &self->caller));
    } else if ((code == DTKV_OVER_QUOTA || part.is_over_quota) && part.margin.keys > 0) {
        dtkv_crossing_release (
            self); // The answer depends on transactions that are not decided yet.
        self->verdict.kind = DTKV_VERDICT_ENDED;
        code = dtkv_answer_nil (reply, dtkv_refuse (store->why, DTKV_BUSY,
                                                    "unfinished transactions may use up a quota; "
                                                    "try again"));
    } else {
        const bool writes =
            dtkv_operation_writes (operation, self->step.body.data, self->step.body.bytes);
        hold->body = writes ? self->step.body : (msgpack_slice_t){0};
        hold->refusals = dtkv_slice_of (&part.refusals);
        dt_buffer_append (&self->findings, part.findings.data, part.findings.bytes);
        hold->tried_index = part.is_untried ? 0 : self->entry->index;
        if (part.caller && writes) {
            dtkv_caller_write (part.caller, &caller);
            hold->caller = dtkv_slice_of (&caller);
        }
        dtkv_holds_put (self->holds, hold);
        code = s_vote (self,
                       (dtkv_vote_t){.code = (uint32_t) code,
                                     .failed_item = part.failed_item,
                                     .ticket = hold->ticket,
                                     .stamp = writes ? dtkv_crossing_propose_stamp (self) : 0,
                                     .is_provisional = part.is_untried ||
                                                       (writes && wants_meta &&
                                                        s_names_index (&tried, self->entry->index)),
                                     .answers = dtkv_slice_of (&part.answers),
                                     .changed = dtkv_slice_of (&changed),
                                     .returning = dtkv_slice_of (&part.returning),
                                     .readings = dtkv_slice_of (&self->readings),
                                     .reply = part.is_untried ? (msgpack_slice_t){&nil, 1}
                                                              : dtkv_slice_of (&tried)},
                       reply);
    }
    dtkv_crossing_part_deinit (store, &part);
    dtkv_crossing_give_back (store, &tried);
    dtkv_crossing_give_back (store, &caller);
    dtkv_crossing_give_back (store, &changed);
    return code;
}

// Outside the home, the part is tried with guests of the client's sessions.
static int s_try_as_caller (dtkv_crossing_t *self, dtkv_hold_t *hold, const dtkv_request_t *request,
                            bool wants_meta, dt_buffer_t *reply)
{
    static const uint8_t nil = 0xc0;
    int code = hold->home != self->store->tree.group_id
                   ? dtkv_store_receive_caller (self->store, &self->caller, &self->step, request)
                   : 0;
    if (code) {
        dtkv_crossing_release (self);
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
static int s_judge_hold (const dtkv_crossing_t *self, const dtkv_hold_t *hold)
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
                              self->store->tree.group_id, share);
}

static int s_hold (dtkv_crossing_t *self, const dtkv_hold_t *known, const dtkv_request_t *request,
                   dt_buffer_t *reply)
{
    const dtkv_cross_step_t *step = &self->step;
    dt_buffer_t claims = dtkv_crossing_take_spare (self->store);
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
        .claims = dtkv_slice_of (&claims),
    };
    const bool is_turn = dtkv_holds_is_turn (self->holds, hold.claims, hold.ticket) ||
                         dt_planted (DT_PLANTED_CROSS_GRANTS_TWICE);
    hold.state = is_turn ? DTKV_HOLD_GRANTED : DTKV_HOLD_WAITING;
    int code = s_judge_hold (self, &hold);
    if (code || (!is_turn && !(step->flags & DTKV_CROSS_WAITS))) {
        dtkv_crossing_release (self);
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
    dtkv_crossing_give_back (self->store, &claims);
    return code;
}

static int s_prepare (dtkv_crossing_t *self, const dtkv_hold_t *known, dt_buffer_t *reply)
{
    static const uint8_t nil = 0xc0;
    dtkv_store_t *store = self->store;
    const uint16_t operation = (uint16_t) self->step.operation;
    dtkv_request_t request;
    int code = dtkv_crossing_decode (self, &request, operation, self->step.body);
    if (code) {
        dtkv_crossing_release (self);
        return s_vote (self, (dtkv_vote_t){.code = (uint32_t) code, .reply = {&nil, 1}}, reply);
    }
    dtkv_routes_t routes;
    (void) dtkv_routes_init (&routes, self->step.routes);
    const bool is_misrouted =
        dtkv_route_list (&store->tree, operation, &request, &store->limits, &routes, &self->list);
    dtkv_routes_deinit (&routes);
    if (is_misrouted) {
        dtkv_crossing_release (self);
        return dtkv_crossing_postpone (self, DTKV_VERDICT_REDIRECTED, reply);
    }
    if (store->tree.migration->is_used && !(self->step.flags & DTKV_CROSS_ONLY_HOLDS)) {
        dt_entry_t write = *self->entry;
        write.operation = operation;
        write.session_id = dtkv_store_own_session (store, &self->step);
        code = dtkv_migrate_admit (store->tree.migration->mover, &write, &request);
    }
    if (code == 0) {
        return s_hold (self, known, &request, reply);
    }
    dtkv_crossing_release (self);
    self->verdict.kind = DTKV_VERDICT_ENDED;
    return code == DTKV_BUSY
               ? dtkv_answer_nil (reply, code)
               : s_vote (self, (dtkv_vote_t){.code = (uint32_t) code, .reply = {&nil, 1}}, reply);
}

int dtkv_crossing_prepare (dtkv_crossing_t *self, dt_buffer_t *reply)
{
    const dtkv_hold_t *known = dtkv_holds_find (self->holds, self->step.id);
    // A step that comes late must not change or release what the home may have relied on.
    if (known && known->state != DTKV_HOLD_WAITING &&
        (known->round >= self->step.round || known->state != DTKV_HOLD_GRANTED)) {
        return dtkv_answer_nil (reply, 0);
    }
    const uint64_t ticket = known ? known->ticket : self->entry->index;
    const int code = s_prepare (self, known, reply);
    const dtkv_hold_t *hold = dtkv_holds_find (self->holds, self->step.id);
    const uint64_t verdict = self->verdict.kind;
    if (hold) { // The coordinator hears of it, and it keeps its place in line.
        dt_assert (verdict ==
                   (hold->state == DTKV_HOLD_GRANTED ? DTKV_VERDICT_VOTED : DTKV_VERDICT_QUEUED));
        dt_assert (hold->ticket == ticket);
        dt_assert (hold->round == (uint32_t) self->step.round);
    } else { // Nothing is promised without a hold.
        dt_assert (verdict != DTKV_VERDICT_QUEUED);
        dt_assert (verdict != DTKV_VERDICT_VOTED || code != DTKV_SUCCESS);
    }
    return code;
}
