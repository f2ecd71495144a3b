// The phases DECIDING and COMMITTING: has the home decide, and carries its decision to the other groups.
//
// Only the home's log knows whether the client's request has been applied before. So every answer comes from
// there, except those that say that this attempt did nothing.

#include "base/dt_assert.h"
#include "dtkv/cluster/crossing/cross_return.h"
#include "dtkv/cluster/crossing/cross_transaction.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"
#include "storage/log/log_entry.h"

enum {
    STEP_BYTES_MAX = LOG_ENTRY_PAYLOAD_BYTES_MAX - 64 * 1024,
    FORGOTTEN_BYTES_MAX = 16 * 1024, // In one step.
};

// The home joins the replies of a write, because it has to keep the result. Those of a read stay here.
static void s_write_votes (cross_coordinator_t *self, const cross_transaction_t *transaction,
                           bool fits)
{
    static const uint8_t nil = 0xc0, empty = 0x90;
    dt_buffer_clear (&self->votes);
    for (size_t at = 1; at < transaction->count; at++) {
        dtkv_vote_t vote = transaction->votes[at];
        if (vote.returning.bytes == 0) {
            vote.returning = cross_return_for_order (transaction, at);
        }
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

void cross_decide (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    dt_assert (transaction->phase == PREPARING);
    dt_assert (!transaction->is_answered);
    dt_assert (!transaction->only_makes_way);
    dt_assert (transaction->parts[0].state == (transaction->is_ordered ? VOTED : NEW));
    dt_assert (transaction->unanswered == 0);
    for (size_t at = 1; at < transaction->count; at++) {
        dt_assert (transaction->parts[at].state == VOTED);
        dt_assert (!transaction->parts[at].is_stale);
    }
    const net_request_t *request = transaction->request->items;
    dt_buffer_t *forgotten = &transaction->home->forgotten;
    dtkv_cross_step_t step = cross_transaction_step (self, transaction, DTKV_CROSS_DECIDE);
    step.flags &= ~(uint64_t) DTKV_CROSS_SHORT; // It means nothing here, and takes four bytes.
    step.mounts = transaction->mounts;
    if (transaction->is_whole) {
        step.flags |= DTKV_CROSS_WHOLE | (transaction->gives_up ? DTKV_CROSS_GIVES_UP : 0);
    } else {
        step.places = dtkv_slice_of (&transaction->split.places);
        step.routes = dtkv_slice_of (&transaction->spread.routes);
        step.findings = dtkv_slice_of (&transaction->spread.findings);
        step.vetoes = dtkv_slice_of (&transaction->spread.vetoes);
        step.least_index = cross_divide_least_index (transaction, 0);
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
        const uint16_t own =
            is_whole ? request->operation : cross_divide_write_part (self, transaction, 0);
        cross_step_set_needs (&step, own, is_whole ? step.body : dtkv_slice_of (&self->body));
        step.session_ack = request->session_ack;
    }
    transaction->home->is_deciding = forgotten->bytes <= FORGOTTEN_BYTES_MAX;
    if (transaction->home->is_deciding) {
        step.forgotten = dtkv_slice_of (forgotten);
        forgotten->bytes = 0;
    }
    transaction->phase = DECIDING;
    self->port.send (self->port.argument, transaction->parts[0].group, &step,
                     cross_coordinator_on_heard, self);
}

static void s_commit (cross_coordinator_t *self, cross_transaction_t *transaction,
                      const dtkv_verdict_t *verdict)
{
    dt_assert (transaction->phase == DECIDING);
    dt_assert (verdict->kind == DTKV_VERDICT_COMMITTED);
    dt_assert (transaction->unanswered == 0);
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
            cross_coordinator_send_short (self, group, step);
        }
    }
    transaction->phase = COMMITTING;
}

void cross_decide_on_heard (cross_coordinator_t *self, cross_transaction_t *transaction,
                            const cross_heard_t *heard)
{
    dt_assert (transaction->phase == DECIDING);
    const dtkv_verdict_t *verdict = heard->verdict;
    if (cross_heard_is_unknown (heard) && !transaction->is_read) { // The groups will ask the home.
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
        cross_transaction_refuse (self, transaction, cross_return_start (&self->port, heard));
        return;
    }
    cross_part_keep_text (&transaction->parts[0], heard->reply);
    if (verdict->kind == DTKV_VERDICT_COMMITTED) {
        s_commit (self, transaction, verdict);
    }
    cross_transaction_release (self, transaction);
    net_answer_t answer = {.code = (int) heard->reply->code,
                           .index = heard->reply->index,
                           .body = verdict->reply.data,
                           .body_bytes = verdict->reply.bytes};
    if (verdict->vote.bytes == 0 || !cross_transaction_take_vote (transaction, 0, verdict->vote)) {
        const size_t blamed = verdict->blamed < transaction->count ? verdict->blamed : 0;
        answer = cross_answer_with_text (answer, &transaction->parts[blamed]);
        if (answer.code == DTKV_SPANS_GROUPS && transaction->obstacle) {
            answer.text = transaction->obstacle;
        }
        cross_transaction_answer (self, transaction, &answer);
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

void cross_decide_on_committed (cross_coordinator_t *self, cross_transaction_t *transaction,
                                size_t at, const cross_heard_t *heard)
{
    dt_assert (transaction->phase == COMMITTING);
    dt_assert (transaction->parts[at].state == ASKED);
    dt_assert (transaction->unanswered > 0);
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
        cross_transaction_answer (self, transaction, &transaction->kept);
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
