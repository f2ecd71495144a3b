// The phase PREPARING: has each group hold the paths of its part, and vote.
//
// The first attempt prepares all other groups at once, and lets the home decide without a hold. It waits for
// its turn only if it needs no other hold meanwhile. If a hold is in its way, it releases all, and the next
// attempt is *ordered*: it queues in one group after the other, by their ids, and also in the home. So there is
// no deadlock, and nobody is overtaken twice. A read takes this way only if cross_read.c has failed.

#include "base/dt_assert.h"
#include "dtkv/cluster/crossing/cross_transaction.h"
#include "dtkv/core/modules/cross/dtkv_meters.h"
#include "dtkv/core/modules/cross/dtkv_spread.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"

void cross_prepare_part (cross_coordinator_t *self, cross_transaction_t *transaction, size_t at)
{
    dt_assert (transaction->phase == PREPARING);
    dt_assert (transaction->parts[at].state != ASKED);
    dt_assert (at > 0 || transaction->is_ordered);
    cross_part_t *part = &transaction->parts[at];
    dtkv_cross_step_t step = cross_transaction_step (self, transaction, DTKV_CROSS_PREPARE);
    step.round = ++part->round;
    step.flags |= transaction->is_ordered || transaction->count == 2 ? DTKV_CROSS_WAITS : 0;
    step.flags |= step.flags & DTKV_CROSS_SESSIONS_HERE ? DTKV_CROSS_UNIQUE : 0;
    if (transaction->is_whole) {
        step.flags |= DTKV_CROSS_ONLY_HOLDS;
    } else {
        step.operation = cross_divide_write_part (self, transaction, at);
        step.body = dtkv_slice_of (&self->body);
        step.routes = dtkv_slice_of (&transaction->spread.routes);
        step.least_index = at > 0 ? cross_divide_least_index (transaction, at) : 0;
        dtkv_buffer_set (&part->outcome, transaction->outcome.data, transaction->outcome.bytes);
        if (dtkv_split_role (&transaction->split, (uint8_t) at, transaction->outcome.data) ==
            DTKV_PART_WRITES) {
            cross_step_set_needs (&step, (uint16_t) step.operation, step.body);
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
    self->port.send (self->port.argument, part->group, &step, cross_coordinator_on_heard, self);
}

void cross_prepare_advance (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    dt_assert (transaction->phase == PREPARING);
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
        cross_divide_again (self, transaction);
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
        // It waits only while it holds lower groups. A request that is rewritten can gain parts.
        for (size_t at = 0; !is_spread && at < transaction->count; at++) {
            dt_assert (parts[at].state == NEW || parts[at].group < parts[next].group);
        }
        cross_prepare_part (self, transaction, next);
        return;
    }
    // A group that seems to be dead goes first, so that no paths are held while the request waits for it.
    for (size_t at = 1; at < transaction->count; at++) {
        if (parts[at].state == NEW && self->port.is_silent (self->port.argument, parts[at].group)) {
            cross_prepare_part (self, transaction, at);
            return;
        }
    }
    bool is_ready = true;
    const bool needs_home = is_spread && transaction->is_ordered; // For its findings and failures.
    for (size_t at = needs_home ? 0 : 1; at < transaction->count; at++) {
        if ((is_ready || !transaction->is_strict) &&
            (parts[at].state == NEW || parts[at].is_stale ||
             cross_transaction_has_tried_others (transaction, at))) {
            cross_prepare_part (self, transaction, at);
            is_ready = false;
        }
    }
    if (transaction->only_makes_way) {
        cross_transaction_refuse (self, transaction, (net_answer_t){0});
    } else if (is_ready && needs_home &&
               dtkv_spread_veto (&transaction->spread, &transaction->split, transaction->votes,
                                 transaction->count, transaction->outcome.data)) {
        cross_prepare_advance (self, transaction);
    } else if (is_ready) {
        cross_decide (self, transaction);
    }
}

void cross_prepare_on_heard (cross_coordinator_t *self, cross_transaction_t *transaction, size_t at,
                             const cross_heard_t *heard)
{
    dt_assert (transaction->phase == PREPARING);
    dt_assert (transaction->parts[at].state == ASKED);
    cross_part_t *part = &transaction->parts[at];
    const dtkv_verdict_t *verdict = heard->verdict;
    // A step that was not applied leaves the hold of an earlier round.
    part->state = !verdict && (part->round > 1 || cross_heard_is_unknown (heard)) ? QUEUED : NEW;
    cross_part_keep_text (part, heard->reply);
    if (!verdict) {
        cross_transaction_on_trouble (self, transaction, at, heard->reply);
    } else if (verdict->kind == DTKV_VERDICT_QUEUED) {
        part->state = QUEUED;
        if (part->is_nudged) {
            cross_prepare_part (self, transaction, at);
        }
    } else if (verdict->kind == DTKV_VERDICT_EXCEEDS) {
        part->state = QUEUED; // It has a hold.
        cross_transaction_postpone (self, transaction);
    } else if (verdict->kind == DTKV_VERDICT_AMBIGUOUS) {
        part->state = QUEUED;
        cross_transaction_refuse (
            self, transaction,
            (net_answer_t){.code = DTKV_SPANS_GROUPS,
                           .text = "the session id is ambiguous, because the path's group has a "
                                   "session with that id too; to use that one, name its group "
                                   "(dtctl --group), and otherwise open a new session"});
    } else if (verdict->kind == DTKV_VERDICT_VOTED &&
               cross_transaction_take_vote (transaction, at, verdict->vote)) {
        transaction->votes[at].outcome = dtkv_slice_of (&part->outcome);
        dtkv_buffer_set (&part->findings, verdict->findings.data, verdict->findings.bytes);
        dtkv_buffer_set (&part->renames, verdict->list.data, verdict->list.bytes);
        part->index = verdict->index;
        part->first_index = part->first_index ? part->first_index : verdict->index;
        part->state = VOTED;
        cross_prepare_advance (self, transaction);
    } else if (!cross_transaction_follow (self, transaction, heard)) {
        part->state = verdict->kind == DTKV_VERDICT_DONE ? QUEUED : NEW;
        cross_transaction_refuse (
            self, transaction, cross_answer_with_text ((net_answer_t){.code = DT_ERR_BUSY}, part));
    }
}
