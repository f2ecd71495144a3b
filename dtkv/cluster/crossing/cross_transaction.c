// What all phases do with a transaction: keep its parts, describe it in a step, answer it and end it.

#include "dtkv/cluster/crossing/cross_transaction.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_by_id.h"
#include "dtkv/core/modules/cross/dtkv_spread.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_code.h"

size_t cross_transaction_part_in (const cross_transaction_t *transaction, uint32_t group)
{
    size_t at = 0;
    while (at < transaction->count && transaction->parts[at].group != group) {
        at++;
    }
    return at;
}

void cross_transaction_drop_parts (cross_transaction_t *transaction, size_t kept)
{
    while (transaction->count > kept) {
        cross_part_t *part = &transaction->parts[--transaction->count];
        dt_buffer_deinit (&part->text);
        dt_buffer_deinit (&part->outcome);
        dt_buffer_deinit (&part->vote);
        dt_buffer_deinit (&part->findings);
        dt_buffer_deinit (&part->seen);
        dt_buffer_deinit (&part->renames);
    }
}

void cross_transaction_free (void *argument)
{
    cross_transaction_t *transaction = argument;
    cross_transaction_drop_parts (transaction, 0);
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

void cross_transaction_unlist (cross_coordinator_t *self, const cross_transaction_t *transaction)
{
    const void *removed = dt_by_id_take (&self->transactions, transaction->id);
    dt_assert (removed == transaction);
}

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

void cross_step_set_needs (dtkv_cross_step_t *step, uint16_t operation, msgpack_slice_t body)
{
    step->needs = dtkv_room_needed (operation, body.data, body.bytes);
    step->flags |=
        dtkv_room_publishes (operation, body.data, body.bytes) ? DTKV_CROSS_PUBLISHES : 0;
}

bool cross_transaction_take_vote (cross_transaction_t *transaction, size_t at,
                                  msgpack_slice_t encoded)
{
    cross_part_t *part = &transaction->parts[at];
    dtkv_buffer_set (&part->vote, encoded.data, encoded.bytes);
    msgpack_cursor_t cursor = dtkv_cursor_of (part->vote.data, part->vote.bytes);
    return dtkv_vote_read (&transaction->votes[at], &cursor);
}

bool cross_transaction_has_tried_others (const cross_transaction_t *transaction, size_t at)
{
    const dtkv_split_t *split = &transaction->split;
    const uint8_t *outcome = transaction->outcome.data;
    return !dtkv_split_fits (split, (uint8_t) at, &transaction->votes[at], outcome) &&
           dtkv_split_role (split, (uint8_t) at, outcome) != DTKV_PART_IDLE &&
           dtkv_split_refusal (split, transaction->votes, transaction->count) == transaction->count;
}

void cross_part_keep_text (cross_part_t *part, const protocol_reply_t *reply)
{
    dtkv_buffer_set (&part->text, reply->message.data, reply->message.bytes);
    dt_buffer_append (&part->text, "", reply->message.bytes > 0);
    part->reason = reply->reason;
}

net_answer_t cross_answer_with_text (net_answer_t answer, const cross_part_t *part)
{
    answer.text = part->text.bytes > 0 ? (const char *) part->text.data : NULL;
    answer.reason = answer.text ? part->reason : 0;
    return answer;
}

bool cross_transaction_has_hold (const cross_transaction_t *transaction, size_t at)
{
    const cross_state_t state = transaction->parts[at].state;
    return state == QUEUED || (state == VOTED && transaction->votes[at].ticket != 0);
}

// A part that has not answered yet is released when it does.
void cross_transaction_release (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    for (size_t at = 0; at < transaction->count; at++) {
        if (cross_transaction_has_hold (transaction, at)) {
            cross_coordinator_send_short (
                self, transaction->parts[at].group,
                (dtkv_cross_step_t){.kind = DTKV_CROSS_RELEASE, .id = transaction->id});
        }
    }
}

void cross_transaction_answer (cross_coordinator_t *self, cross_transaction_t *transaction,
                               const net_answer_t *answer)
{
    if (!transaction->only_makes_way && !transaction->is_answered) {
        self->port.answer (self->port.argument, transaction->request, answer);
    }
    transaction->is_answered = true;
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
        answer = cross_answer_with_text (answer, &transaction->parts[joined.blamed]);
    } else if (!joined.is_done) {
        answer.text = DTKV_JOINED_TOO_LARGE;
        answer.reason = PROTOCOL_REASON_REPLY_TOO_LARGE;
    }
    cross_transaction_answer (self, transaction, &answer);
    dt_buffer_deinit (&reply);
}

void cross_transaction_end (cross_coordinator_t *self, cross_transaction_t *transaction,
                            const net_answer_t *answer)
{
    cross_transaction_answer (self, transaction, answer);
    cross_transaction_unlist (self, transaction);
    cross_transaction_free (transaction);
}

void cross_transaction_refuse (cross_coordinator_t *self, cross_transaction_t *transaction,
                               net_answer_t answer)
{
    dt_assert (!transaction->is_answered);
    dt_assert (transaction->phase != COMMITTING);
    cross_transaction_release (self, transaction);
    cross_transaction_end (self, transaction, &answer);
}

void cross_transaction_postpone (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    dt_assert (transaction->phase < DECIDING); // The request will run again.
    dt_assert (!transaction->is_answered);
    net_requests_t *request = transaction->request;
    transaction->request = NULL;
    cross_transaction_release (self, transaction);
    cross_transaction_unlist (self, transaction);
    cross_transaction_free (transaction);
    self->port.postpone (self->port.argument, request);
}
