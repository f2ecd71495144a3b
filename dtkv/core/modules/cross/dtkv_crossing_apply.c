// Applies the steps of transactions across groups (dtkv_cross.h).
//
// A step that writes is applied as an entry of the client's own, so sessions, the audit file and kept
// versions treat it like any other. dtkv_store_write then hands the work back to this file.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/dtkv_store_closing.h"
#include "dtkv/core/modules/cross/dtkv_claims.h"
#include "dtkv/core/modules/cross/dtkv_crossing.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_history_moments.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "transport/protocol/protocol_index.h"

// --- the steps after the decision, and those for recovery --------------------------------------------

// Whether the rules no longer allow a part for which the group has voted.
static bool s_is_revoked (const dtkv_crossing_t *self, uint16_t operation,
                          const dtkv_request_t *request)
{
    const dtkv_store_t *store = self->store;
    if (!store->access.in_force) {
        return false;
    }
    const dtkv_permit_t permit = dtkv_store_permit (store, &store->access, store->who);
    const bool is_revoked =
        store->who->number != self->taken->writer || dtkv_permit (&permit, operation, request) != 0;
    dtkv_store_forget_why (store);
    return is_revoked;
}

// Limits that have been lowered since the trial do not apply.
static int s_commit (dtkv_crossing_t *self, dt_buffer_t *reply)
{
    dtkv_store_t *store = self->store;
    const dtkv_hold_t *hold = self->taken;
    dt_assert (hold->id == self->step.id);
    dt_assert (hold->state != DTKV_HOLD_DECIDED);
    dtkv_limits_t limits = store->limits;
    dtkv_part_t part = {.is_promised = hold->tried_index != 0,
                        .tried_index = hold->tried_index,
                        .caller = &self->caller,
                        .answers = dtkv_crossing_take_spare (store),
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
        store->tree.needs_review = s_is_revoked (self, operation, &request);
        dtkv_store_resume_caller (store, &self->caller, hold, operation, &request);
        context.session = self->caller.session;
    }
    code = code ? dtkv_answer_nil (reply, code)
                : dtkv_crossing_run (&context, operation, &request, NULL);
    if (code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE && store->types.work > 0) {
        dtkv_types_discard (&store->types);
    }
    if (part.is_promised && code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE &&
        code != dtkv_definition (operation)->harmless_code) {
        store->tree.cross->broken_promises++;
    }
    dtkv_crossing_note_written (self);
    dtkv_crossing_agree_on (self, (dtkv_stamped_t){self->step.stamp, self->step.decided_index});
    dtkv_departure_t *departure = &store->tree.migration->departure;
    if (dtkv_migration_is_frozen (store->tree.migration)) {
        departure->frozen_index = self->entry->index; // The switch needs another page.
    }
    self->verdict.kind = DTKV_VERDICT_COMMITTED;
    dtkv_crossing_part_deinit (store, &part);
    dt_assert (!dtkv_holds_find (self->holds, hold->id)); // A repeated COMMIT writes nothing.
    return code;
}

static void s_ask (dtkv_crossing_t *self)
{
    const dtkv_hold_t *record = dtkv_holds_find (self->holds, self->step.id);
    if (record && record->state == DTKV_HOLD_DECIDED) {
        dt_buffer_append (&self->list, record->body.data, record->body.bytes);
        dt_buffer_append (&self->tie, record->tie.data, record->tie.bytes);
        self->verdict.stamp = record->stamp;
        self->verdict.decided_index = record->decided_index;
        self->verdict.kind = DTKV_VERDICT_COMMITTED;
        return;
    }
    const uint64_t fence = dtkv_least (self->step.since, self->entry->index - 1) + 1;
    self->holds->fence = dtkv_most (self->holds->fence, fence);
    self->verdict.kind = DTKV_VERDICT_FENCED;
    // A transaction that has begun can no longer be decided.
    dt_assert (self->step.since < self->holds->fence || self->step.since >= self->entry->index);
}

static void s_touch (dtkv_crossing_t *self)
{
    dtkv_hold_t *hold = dtkv_holds_find (self->holds, self->step.id);
    if (!hold) {
        return;
    }
    hold->quiet_rounds = 0;
    // Unlike older nodes, this one needs no further touches.
    msgpack_write_bool (&self->list, true);
    const bool waits = hold->state == DTKV_HOLD_WAITING &&
                       !dtkv_holds_is_turn (self->holds, hold->claims, hold->ticket) &&
                       !dtkv_holds_against_any (self->holds, hold->claims, DTKV_HOLD_DOUBTFUL);
    self->verdict.kind = waits ? DTKV_VERDICT_QUEUED : DTKV_VERDICT_VOTED;
}

static void s_doubt (dtkv_crossing_t *self)
{
    const dtkv_hold_t *known = dtkv_holds_find (self->holds, self->step.id);
    if (known && known->state == DTKV_HOLD_WAITING) {
        dtkv_crossing_release (self);
    } else if (known && known->state == DTKV_HOLD_GRANTED) {
        dtkv_hold_t hold = *known;
        hold.state = DTKV_HOLD_DOUBTFUL;
        dtkv_holds_put (self->holds, &hold);
        self->store->tree.cross->releases++; // The reads that wait for it are refused now.
    }
}

static void s_forget (dtkv_crossing_t *self)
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
static void s_describe (dtkv_crossing_t *self)
{
    dtkv_request_t request;
    if (dtkv_crossing_decode (self, &request, (uint16_t) self->step.operation, self->step.body) ==
        0) {
        dtkv_store_describe (self->store, &self->step, &request, &self->list);
    }
}

static int s_dispatch (dtkv_crossing_t *self, dt_buffer_t *reply)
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
        return dtkv_crossing_prepare (self, reply);
    case DTKV_CROSS_DECIDE:
        return dtkv_crossing_decide (self, reply);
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

static int s_write (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *reply)
{
    dtkv_crossing_t *self = store->tree.cross->crossing;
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

void dtkv_crossing_divert (dtkv_store_t *store, dtkv_crossing_t *self)
{
    store->tree.cross->crossing = self;
    store->wrapped_write = self ? s_write : NULL;
}

// --- the entry -------------------------------------------------------------------------------------

// Release the hold that the step ends, and make the entry that of the client.
static void s_unwrap (dtkv_crossing_t *self, dt_entry_t *entry)
{
    const dtkv_cross_step_t *step = &self->step;
    const bool ends = step->kind == DTKV_CROSS_COMMIT || step->kind == DTKV_CROSS_DECIDE ||
                      step->kind == DTKV_CROSS_RELEASE;
    const dtkv_hold_t *hold = ends ? dtkv_holds_find (self->holds, step->id) : NULL;
    const bool is_meant = hold && (step->ticket == 0 || hold->ticket == step->ticket ||
                                   dt_planted (DT_PLANTED_CROSS_ANY_TICKET));
    const bool commits = is_meant && step->kind == DTKV_CROSS_COMMIT;
    if (is_meant) {
        dtkv_crossing_release (self);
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
    const uint64_t index = entry->index + store->tree.index_offset;
    if (index <= least && least < 2 * PROTOCOL_INDEX_MAX) {
        const uint64_t next =
            dtkv_most (least + 1, protocol_index_apart (store->tree.group_id, index, least));
        dtkv_store_skip (store, index, next);
    }
}

static void s_keep_tie (dtkv_crossing_t *self)
{
    dtkv_store_t *store = self->store;
    if (self->step.kind == DTKV_CROSS_COMMIT && self->taken && self->step.tie.bytes > 0) {
        dtkv_buffer_set (&self->tie, self->step.tie.data, self->step.tie.bytes);
        dtkv_tie_add (&self->tie, (dtkv_tie_member_t){.ticket = self->taken->began_ms});
    }
    dtkv_teams_tie (store->tree.teams, store->applied_index, dtkv_slice_of (&self->tie));
    if (store->history.bytes_max > 0) {
        dtkv_history_tie (&store->history, store->applied_index, dtkv_slice_of (&self->tie));
        dtkv_history_trim (&store->history);
    }
}

bool dtkv_crossing_wrap (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *body,
                         dtkv_outcome_t *outcome)
{
    dtkv_crossing_t self = {.store = store, .holds = &store->tree.cross->holds};
    if (entry->operation != DTKV_CROSS || !store->agreed.has_level_11 ||
        !dtkv_cross_step_read (&self.step,
                               (msgpack_slice_t){entry->payload, entry->payload_bytes})) {
        return false;
    }
    self.meters = (dtkv_meters_t){.tree = &store->tree,
                                  .group = store->tree.group_id,
                                  .is_strict = self.step.flags & DTKV_CROSS_STRICT};
    dt_entry_t inner = *entry;
    s_exceed (store, entry, self.step.least_index);
    s_forget (&self);
    s_unwrap (&self, &inner);
    const uint64_t sender = store->sender;
    dt_buffer_t reply = dtkv_crossing_take_spare (store);
    self.list = dtkv_crossing_take_spare (store);
    self.vote = dtkv_crossing_take_spare (store);
    self.tie = dtkv_crossing_take_spare (store);
    self.part = dtkv_crossing_take_spare (store);
    store->sender = self.step.client_id;
    dtkv_crossing_divert (store, &self);
    (void) dtkv_store_apply_entry (store, &inner, &reply, outcome);
    dtkv_crossing_divert (store, NULL);
    dtkv_crossing_agree_on (&self, (dtkv_stamped_t){0});
    store->sender = sender;
    store->obstacle = RAFT_OBSTACLE_NONE;
    self.verdict.index = store->applied_index;
    self.verdict.mounts = store->tree.mounts.digest;
    self.verdict.freed = dtkv_slice_of (&self.freed);
    self.verdict.list = dtkv_slice_of (&self.list);
    self.verdict.tie = dtkv_slice_of (&self.tie);
    self.verdict.findings = dtkv_slice_of (&self.findings);
    self.verdict.vote = dtkv_slice_of (&self.vote);
    self.verdict.reply = dtkv_slice_of (&reply);
    if (self.step.kind == DTKV_CROSS_PREPARE && (self.step.flags & DTKV_CROSS_SHORT) &&
        self.vote.bytes + self.findings.bytes > self.step.body.bytes + DTKV_CROSS_SHORT_BYTES) {
        // Only the reply changes, so the state is that of a replica which does not know the flag.
        self.verdict.kind = DTKV_VERDICT_EXCEEDS;
        self.verdict.vote.bytes = self.verdict.findings.bytes = 0;
    }
    if ((self.step.flags & DTKV_CROSS_UNIQUE) && self.verdict.kind == DTKV_VERDICT_VOTED &&
        dtkv_store_is_ambiguous (store, &self.step)) {
        self.verdict.kind = DTKV_VERDICT_AMBIGUOUS; // The same holds here.
    }
    dtkv_verdict_write (&self.verdict, body);
    if (self.step.kind != DTKV_CROSS_ASK) {
        s_keep_tie (&self);
    }
    if (store->history.bytes_max > 0 && self.step.kind == DTKV_CROSS_DECIDE) {
        dtkv_history_dates_add (&store->decisions, store->applied_index, entry->wall_ms);
        dtkv_history_dates_limit (&store->decisions, DTKV_MOMENTS_DECISIONS_MAX);
    }
    dtkv_crossing_report_holds (store->tree.cross);
    free (self.taken);
    dtkv_crossing_give_back (store, &reply);
    dt_buffer_deinit (&self.freed);
    dtkv_crossing_give_back (store, &self.list);
    dtkv_crossing_give_back (store, &self.vote);
    dt_buffer_deinit (&self.findings);
    dtkv_crossing_give_back (store, &self.tie);
    dtkv_crossing_give_back (store, &self.part);
    dt_buffer_deinit (&self.readings);
    dtkv_meters_deinit (&self.meters);
    return true;
}
