// take, take_extend, take_end and settle: the writes of a worker. Transactions can contain only settle.

#include <inttypes.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_consumer.h"
#include "dtkv/core/modules/topics/dtkv_queues.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_behalf.h"

static dtkv_queue_context_t s_context (const dtkv_context_t *self, const dtkv_found_queue_t *found)
{
    dt_assert (found->topic->is_open);
    return dtkv_topics_context (self->tree->topics, found->topic,
                                (dtkv_topic_now_t){self->change.wall_ms, self->now_ms});
}

// What a take or a job records if it has no session.
static uint64_t s_holder (const dtkv_context_t *self, uint64_t session)
{
    return session || !dtkv_behalf_rules (self->tree) ? session
                                                      : DTKV_HOLDER_PRINCIPAL | self->change.writer;
}

static uint64_t s_decode_lease (dtkv_decoder_t *decoder)
{
    const uint64_t lease_ms = dtkv_decoder_optional (decoder, PROTOCOL_QUEUE_MS_MAX);
    dtkv_require (&decoder->cursor, lease_ms == 0 || lease_ms >= PROTOCOL_LEASE_MS_MIN);
    return lease_ms;
}

// Older versions skip further elements of a log entry, whatever they are. So one that is not a number stays
// unknown, and is not an error.
static bool s_decode_added (dtkv_decoder_t *decoder, uint64_t *number)
{
    const bool is_there =
        decoder->left > 0 && msgpack_cursor_kind (&decoder->cursor) == MSGPACK_KIND_UINT;
    *number = is_there ? dtkv_decoder_optional (decoder, UINT64_MAX) : 0;
    return is_there;
}

static void s_decode_take (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->queue.count = msgpack_cursor_uint_max (&decoder->cursor, PROTOCOL_TAKE_MAX);
    dtkv_require (&decoder->cursor, request->queue.count > 0);
    request->queue.wait_ms = dtkv_decoder_optional (decoder, UINT64_MAX);
    request->queue.lease_ms = s_decode_lease (decoder);
    request->queue.id = dtkv_decoder_optional (decoder, UINT64_MAX);
    if (dtkv_decoder_more (decoder)) { // read-from is for the host of the machine.
        dtkv_decoder_skip (decoder, 1, DTKV_INNER_DEPTH);
    }
    (void) s_decode_added (decoder, &request->queue.name);
}

static int s_let_wait (dtkv_context_t *self, dtkv_queue_t *queue, const dtkv_take_t *take,
                       bool is_crowded)
{
    const size_t limit = is_crowded ? PROTOCOL_QUEUE_JOBS_ASSURED : PROTOCOL_WAITING_TAKES_MAX;
    if (queue->take_count >= limit) {
        return dtkv_refuse (
            self->why, PROTOCOL_REASON_TOO_MANY_WORKERS,
            "at most %zu workers can wait at a queue%s", limit,
            is_crowded ? " while its group is at its limit of jobs, or its directory at its share"
                       : "");
    }
    dtkv_queue_add_take (queue, take);
    return 0;
}

// A take waits no longer than its lease. So when a job comes back from a dead worker, that worker's
// other takes are gone, and cannot use up the job's attempts.
int dtkv_take (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_found_queue_t found;
    int code = dtkv_consumer_find_queue (self->tree, request, self->why, &found);
    if (code == DTKV_NOT_FOUND && found.topic && request->queue.id == 0) {
        code = dtkv_consumer_judge_removed (self, &request->path, found.topic);
        code = code ? code : dtkv_consumer_add_queue (self, &request->path, &found);
    }
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    dtkv_queue_t *queue = dtkv_consumer_open_queue (self, &found);
    const dtkv_queue_context_t context = s_context (self, &found);
    const uint64_t lease_ms = request->queue.lease_ms ? request->queue.lease_ms
                                                      : queue->settings[PROTOCOL_QUEUE_LEASE_MS];
    const uint64_t wait_ms = request->queue.wait_ms < lease_ms ? request->queue.wait_ms : lease_ms;
    const dtkv_take_t take = {
        .token = self->change.index,
        .session = s_holder (self, self->session),
        .due_ms = self->now_ms + wait_ms,
        .count = (uint32_t) request->queue.count,
        .lease_ms = (uint32_t) lease_ms,
        .name = self->tree->has_level_13 ? request->queue.name & ~DTKV_NAME_REPEATED : 0};
    uint32_t count = 0;
    uint64_t token = take.name ? dtkv_queue_repeat_take (queue, &take, self->now_ms, &count) : 0;
    if (token == 0) {
        count = dtkv_queue_hand_out (queue, &take, &context);
        token = count > 0 || wait_ms > 0 ? take.token : 0;
        code = count == 0 && wait_ms > 0
                   ? s_let_wait (self, queue, &take, dtkv_queue_jobs_left (&context) == 0)
                   : 0;
    }
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    const protocol_blocked_t blocked =
        dtkv_queue_explain (queue, context.end, self->now_ms, dtkv_queue_space (&context), false);
    msgpack_write_array (self->body, 7);
    msgpack_write_uint (self->body, queue->id);
    msgpack_write_uint (self->body, token);
    msgpack_write_uint (self->body, count);
    msgpack_write_uint (self->body, lease_ms);
    msgpack_write_uint (self->body, queue->missed);
    msgpack_write_uint (self->body,
                        blocked == PROTOCOL_BLOCKED_RATE ? PROTOCOL_BLOCKED_NOT : blocked);
    msgpack_write_uint (self->body, dtkv_queue_open_jobs (queue) + queue->flow.parked.total +
                                        context.end - dtkv_queue_reported_next (queue));
    return DTKV_SUCCESS;
}

// A lease or a session is over at its deadline, although a CLOCK entry removes it a little later.
// From feature level 11 on, which brings the tree's rules, a job outlives a session that expires.
static bool s_is_current (const dtkv_context_t *self, const dtkv_job_t *job)
{
    const uint64_t session = dtkv_holder_session (job->session);
    return job->due_ms > self->now_ms &&
           (session == 0 || self->tree->rules ||
            dtkv_sessions_find (self->sessions, session, self->now_ms));
}

static dtkv_job_t *s_first_held (const dtkv_context_t *self, const dtkv_queue_t *queue,
                                 uint64_t token)
{
    dtkv_job_t *job = dtkv_queue_first_held (queue, token, self->now_ms);
    return job && s_is_current (self, job) ? job : NULL;
}

static void s_decode_token (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->queue.token = msgpack_cursor_uint (&decoder->cursor);
}

static void s_decode_extend (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    s_decode_token (request, decoder);
    request->queue.lease_ms = s_decode_lease (decoder);
}

int dtkv_take_extend (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_found_queue_t found;
    const int code = dtkv_consumer_find_queue (self->tree, request, self->why, &found);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    dtkv_queue_t *queue = dtkv_consumer_open_queue (self, &found);
    uint64_t count = 0;
    for (dtkv_job_t *job = s_first_held (self, queue, request->queue.token); job;
         job = dtkv_queue_next_held (queue, job, request->queue.token), count++) {
        dtkv_jobs_edit (&queue->jobs, job);
        job->session = s_holder (self, job->session); // An older version has moved it here.
        job->due_ms =
            self->now_ms + (request->queue.lease_ms ? request->queue.lease_ms : job->lease_ms);
        dtkv_jobs_keep (&queue->jobs, job);
        dtkv_queue_note_due (queue, job->due_ms);
    }
    if (count == 0) {
        return dtkv_reply_nil (self, DTKV_NOT_HELD);
    }
    msgpack_write_uint (self->body, count);
    return DTKV_SUCCESS;
}

static void s_decode_end (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    uint64_t repeats;
    s_decode_token (request, decoder);
    request->queue.spares_repeated = s_decode_added (decoder, &repeats);
    decoder->unknown |= repeats != 0;
}

// A copy of a take that gives up must leave the jobs that another copy may have delivered.
int dtkv_take_end (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_found_queue_t found;
    const int code = dtkv_consumer_find_queue (self->tree, request, self->why, &found);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    dtkv_queue_t *queue = dtkv_consumer_open_queue (self, &found);
    const dtkv_queue_context_t context = s_context (self, &found);
    uint64_t count = 0;
    for (dtkv_job_t *job = s_first_held (self, queue, request->queue.token);
         job && !(request->queue.spares_repeated && (job->name & DTKV_NAME_REPEATED));
         job = dtkv_queue_next_held (queue, job, request->queue.token), count++) {
        dtkv_queue_take_back (queue, job, &context);
    }
    dtkv_queue_end_takes (queue, &(dtkv_take_t){.token = request->queue.token}, context.outbox);
    msgpack_write_uint (self->body, count);
    return DTKV_SUCCESS;
}

static void s_decode_settle (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    s_decode_token (request, decoder);
    const uint64_t action = request->queue.action =
        (uint32_t) msgpack_cursor_uint_max (cursor, PROTOCOL_SETTLE_RELEASE);
    request->queue.offset = msgpack_cursor_uint_max (cursor, INT64_MAX);
    request->queue.count =
        dtkv_decoder_more (decoder) ? msgpack_cursor_uint_max (cursor, PROTOCOL_TAKE_MAX) : 1;
    dtkv_require (cursor, request->queue.count > 0);
    request->queue.delay_ms = UINT64_MAX;
    if (dtkv_decoder_more (decoder)) {
        const bool retries = action == PROTOCOL_SETTLE_FAIL || action == PROTOCOL_SETTLE_RELEASE;
        request->queue.delay_ms =
            msgpack_cursor_uint_max (cursor, retries ? PROTOCOL_QUEUE_MS_MAX : 0);
    }
    if (dtkv_decoder_more (decoder)) {
        const bool fails = action == PROTOCOL_SETTLE_FAIL || action == PROTOCOL_SETTLE_REJECT;
        request->value = request->queue.reason = msgpack_cursor_bytes (cursor);
        dtkv_require (cursor,
                      request->queue.reason.bytes <= (fails ? PROTOCOL_REASON_BYTES_MAX : 0));
    }
}

// Why a token cannot settle an offset, or NULL. `job` is the first one from that offset on.
static const char *s_objection (const dtkv_context_t *self, const dtkv_job_t *job, uint64_t offset,
                                uint64_t token)
{
    if (!job || job->offset != offset) {
        return "it has been finished, cancelled or skipped, or has not been handed out";
    }
    if (job->state == PROTOCOL_JOB_DEAD) {
        return "it is a dead letter";
    }
    if (job->state != PROTOCOL_JOB_HELD || !s_is_current (self, job)) {
        return "it was given back, or its lease or the worker's session has ended";
    }
    if (job->token != token && !dt_planted (DT_PLANTED_QUEUE_TOKEN_UNCHECKED)) {
        return "it has been handed out under another token";
    }
    return job->is_settling ? "the transaction settles it twice" : NULL;
}

// A job may have come back since the trial, because its lease or its session has ended. The transaction's
// other writes stand, so an acknowledgement finishes the job all the same, whoever holds it now.
static int s_settle_promised (dtkv_context_t *self, const dtkv_found_queue_t *found,
                              dtkv_settlement_t settlement, uint64_t token)
{
    dtkv_topic_t *topic = dtkv_topics_open (self->tree->topics, found->topic);
    dtkv_queue_t *queue = dtkv_topic_open_queue (topic, found->at);
    const uint64_t end = settlement.offset + settlement.count;
    uint64_t dead = 0;
    for (settlement.count = 1; settlement.offset < end; settlement.offset++) {
        const dtkv_job_t *job = dtkv_jobs_from (&queue->jobs, settlement.offset);
        if (job && job->offset == settlement.offset &&
            (settlement.action == PROTOCOL_SETTLE_ACK ||
             (job->state == PROTOCOL_JOB_HELD && job->token == token))) {
            dead += dtkv_queue_is_fatal (queue, job, settlement.action);
            dtkv_queues_stage (self->tree->topics, topic, queue, &settlement);
        }
    }
    msgpack_write_uint (self->body, dead);
    return DTKV_SUCCESS;
}

int dtkv_settle (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_found_queue_t found;
    const int code = dtkv_consumer_find_queue (self->tree, request, self->why, &found);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    const dtkv_settlement_t settlement = {request->queue.offset, request->queue.count,
                                          request->queue.delay_ms, request->queue.reason,
                                          (protocol_settle_t) request->queue.action};
    if (dtkv_part_is_promised (self->part)) {
        return s_settle_promised (self, &found, settlement, request->queue.token);
    }
    dtkv_job_t *job = dtkv_jobs_from (&found.queue->jobs, settlement.offset);
    uint64_t dead = 0;
    for (uint64_t offset = settlement.offset; offset < settlement.offset + settlement.count;
         offset++) {
        const char *objection = s_objection (self, job, offset, request->queue.token);
        if (objection) {
            return dtkv_reply_nil (
                self, dtkv_refuse (self->why, DTKV_NOT_HELD,
                                   "the worker does not hold the job at offset %" PRIu64 ": %s",
                                   offset, objection));
        }
        dead += dtkv_queue_is_fatal (found.queue, job, settlement.action);
        job = dtkv_jobs_next (&found.queue->jobs, job);
    }
    dtkv_topic_t *topic = dtkv_topics_open (self->tree->topics, found.topic);
    dtkv_queues_stage (self->tree->topics, topic, dtkv_topic_open_queue (topic, found.at),
                       &settlement);
    msgpack_write_uint (self->body, dead);
    return DTKV_SUCCESS;
}

static uint64_t s_estimate_settle (const dtkv_context_t *context, const dtkv_request_t *request)
{
    (void) context;
    return request->queue.count * DTKV_COST_LISTED_NS;
}

DTKV_WRITE (take, 2, s_decode_take, .traits = DTKV_OPEN_ENDED | DTKV_READS_PARENT);
DTKV_WRITE (take_extend, 2, s_decode_extend, .traits = DTKV_OPEN_ENDED | DTKV_CLAIMS_NOTHING);
DTKV_WRITE (take_end, 2, s_decode_end, .traits = DTKV_OPEN_ENDED | DTKV_CLAIMS_NOTHING);
DTKV_WRITE (settle, 4, s_decode_settle, .traits = DTKV_OPEN_ENDED, .estimate = s_estimate_settle);
