// Reads a batch or a transaction without holds (docs/design/sharding.md):
//
//     READING --> CHECKING
//
// All parts are read. When the last has answered, each is checked: nothing that it has read has changed, and no
// write holds it. All parts were then true together, at the moment between the two rounds.
//
// A round is judged only when all groups have answered. So a read that needs a dead group never takes a hold.

#include "base/dt_assert.h"
#include "dtkv/cluster/crossing/cross_transaction.h"
#include "raft/session/dtkv_helpers.h"

static void s_on_heard (void *argument, const cross_heard_t *heard);

static void s_send (cross_coordinator_t *self, cross_transaction_t *read, size_t at)
{
    dt_assert (read->parts[at].state != ASKED);
    cross_part_t *part = &read->parts[at];
    const bool checks = read->phase == CHECKING;
    dtkv_cross_step_t step =
        cross_transaction_step (self, read, checks ? DTKV_CROSS_CHECK : DTKV_CROSS_READ);
    if (checks) {
        step.seen = dtkv_slice_of (&part->seen);
    } else {
        dtkv_buffer_set (&part->outcome, read->outcome.data, read->outcome.bytes);
    }
    if (at == 0) {
        step.mounts = read->mounts;
        step.places = dtkv_slice_of (&read->mounted);
    }
    dt_buffer_clear (&self->body);
    (void) dtkv_split_write (&read->split, (uint8_t) at, part->outcome.data, &self->body);
    step.body = dtkv_slice_of (&self->body);
    step.routes = dtkv_slice_of (&read->spread.routes);
    part->state = ASKED;
    read->unanswered++;
    self->port.send (self->port.argument, part->group, &step, s_on_heard, self);
}

static void s_begin_round (cross_coordinator_t *self, cross_transaction_t *read,
                           cross_phase_t phase)
{
    // No part is checked before all have been read.
    dt_assert (read->unanswered == 0);
    read->phase = phase;
    read->has_conflict = read->is_too_long = false;
    for (size_t at = 0; at < read->count; at++) {
        s_send (self, read, at);
    }
}

// Read the parts again for which the conditions have chosen other operations. Conditions that keep
// changing are a conflict.
static void s_read_other_branches (cross_coordinator_t *self, cross_transaction_t *read)
{
    dtkv_split_judge (&read->split, read->votes, read->count, &read->outcome);
    for (size_t at = 0; at < read->count; at++) {
        if (cross_transaction_has_tried_others (read, at)) {
            read->has_conflict |= read->parts[at].round++ > 0;
            s_send (self, read, at);
        }
    }
}

static void s_end_round (cross_coordinator_t *self, cross_transaction_t *read)
{
    if (read->is_too_long) {
        cross_transaction_postpone (self, read);
    } else if (read->has_conflict) {
        read->conflicts++;
        cross_transaction_begin_again (self, read);
    } else if (read->phase == CHECKING ||
               dtkv_split_refusal (&read->split, read->votes, read->count) < read->count) {
        cross_transaction_answer_joined (self, read, read->parts[0].index);
        cross_transaction_end (self, read, NULL);
    } else {
        s_read_other_branches (self, read);
        if (read->unanswered == 0) {
            s_begin_round (self, read, CHECKING);
        }
    }
}

static void s_take_part (cross_transaction_t *read, size_t at, const cross_heard_t *heard)
{
    cross_part_t *part = &read->parts[at];
    read->has_conflict |= !cross_transaction_take_vote (read, at, heard->verdict->vote);
    read->votes[at].outcome = dtkv_slice_of (&part->outcome);
    dtkv_buffer_set (&part->seen, heard->verdict->seen.data, heard->verdict->seen.bytes);
    cross_part_keep_text (part, heard->reply);
    part->index = heard->verdict->index;
}

static void s_on_heard (void *argument, const cross_heard_t *heard)
{
    cross_coordinator_t *self = argument;
    cross_transaction_t *read = dt_by_id_find (&self->transactions, heard->id);
    if (!read) {
        return;
    }
    const size_t at = cross_transaction_part_in (read, heard->group);
    const dtkv_verdict_t *verdict = heard->verdict;
    dt_assert (read->phase <= CHECKING);
    dt_assert (read->unanswered > 0);
    dt_assert (at < read->count);
    dt_assert (read->parts[at].state == ASKED);
    read->parts[at].state = VOTED;
    if (cross_heard_is_unsupported (heard)) {
        read->conflicts = CROSS_CONFLICTS_MAX;
        read->has_conflict = true;
    } else if (!verdict || verdict->kind == DTKV_VERDICT_ENDED) {
        cross_transaction_on_trouble (self, read, at, heard->reply);
        return;
    } else if (verdict->kind == DTKV_VERDICT_REDIRECTED) {
        (void) cross_transaction_follow (self, read, heard);
        return;
    } else if (verdict->kind != DTKV_VERDICT_VOTED) {
        read->is_too_long |= verdict->kind == DTKV_VERDICT_EXCEEDS;
        read->has_conflict = true;
    } else if (read->phase == READING) {
        s_take_part (read, at, heard);
    }
    if (--read->unanswered == 0) {
        s_end_round (self, read);
    }
}

void cross_read_begin (cross_coordinator_t *self, cross_transaction_t *read)
{
    dt_assert (read->is_read);
    dt_assert (!read->is_whole);
    dtkv_split_judge (&read->split, read->votes, read->count, &read->outcome);
    s_begin_round (self, read, READING);
}
