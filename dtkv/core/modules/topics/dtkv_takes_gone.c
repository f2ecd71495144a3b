#include "dtkv/core/modules/topics/dtkv_takes_gone.h"

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_codec.h"

enum { PAYLOAD_BYTES_MAX = 16 * 1024 }; // The other takes are left to a later entry.

typedef struct {
    raft_take_judge_fn *judge;
    void *argument;
    dt_buffer_t *payload;
} s_plan_t;

// A take that has ended. The payload is a run of these.
typedef struct {
    msgpack_slice_t topic;
    uint64_t queue_id, token;
    uint32_t verdict; // A raft_take_verdict_t.
} s_gone_t;

static void s_gone (msgpack_codec_t codec, s_gone_t *self)
{
    msgpack_codec_exactly (codec, 4);
    msgpack_codec_bin (codec, &self->topic);
    msgpack_codec_u64 (codec, &self->queue_id);
    msgpack_codec_u64 (codec, &self->token);
    msgpack_codec_u32 (codec, &self->verdict);
}

static void s_judge (const s_plan_t *plan, const dtkv_topic_t *topic, const dtkv_queue_t *queue,
                     uint64_t token, raft_take_state_t state)
{
    const raft_take_verdict_t verdict =
        plan->judge (plan->argument, token, state, queue->take_count > 0);
    if (verdict != RAFT_TAKE_STAYS && plan->payload->bytes < PAYLOAD_BYTES_MAX) {
        const msgpack_slice_t path = {topic->path, topic->path_bytes};
        s_gone (msgpack_writing (plan->payload), &(s_gone_t){path, queue->id, token, verdict});
    }
}

// Jobs come first, because the newest takes are served first, and a job must not wait for space in the entry.
static void s_plan_queue (const s_plan_t *plan, const dtkv_topic_t *topic,
                          const dtkv_queue_t *queue)
{
    const dtkv_job_t *job = dtkv_jobs_find (&queue->jobs, PROTOCOL_JOB_HELD, 0);
    for (uint64_t left = queue->jobs.sums.counts[PROTOCOL_JOB_HELD], last = 0; left > 0; job++) {
        left -= job->state == PROTOCOL_JOB_HELD;
        if (job->state == PROTOCOL_JOB_HELD && job->token != last) {
            last = job->token;
            s_judge (plan, topic, queue, last,
                     dtkv_holder_session (job->session) ? RAFT_TAKE_HOLDS_IN_SESSION
                                                        : RAFT_TAKE_HOLDS);
        }
    }
    for (size_t i = queue->take_count; i-- > 0;) {
        s_judge (plan, topic, queue, queue->takes[i].token, RAFT_TAKE_WAITS);
    }
}

void dtkv_takes_gone_plan (dtkv_topics_t *topics, raft_take_judge_fn *judge, void *argument,
                           dt_buffer_t *payload)
{
    size_t count;
    dtkv_topic_t *const *busy = dtkv_topics_select (topics, DTKV_TOPIC_IN_USE, 1, &count);
    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; !busy[i]->is_hidden && j < busy[i]->queue_count; j++) {
            s_plan_queue (&(s_plan_t){judge, argument, payload}, busy[i], busy[i]->queues[j]);
        }
    }
}

static void s_end (dtkv_queue_t *queue, uint64_t token, raft_take_verdict_t verdict,
                   const dtkv_queue_context_t *context)
{
    dtkv_queue_end_takes (queue, &(dtkv_take_t){.token = token}, context->outbox);
    dt_assert (!dtkv_queue_has_take (queue, token));
    if (verdict == RAFT_TAKE_STOPS_WAITING) {
        return;
    }
    for (dtkv_job_t *job = dtkv_queue_first_held (queue, token, context->cluster_ms); job;
         job = dtkv_queue_next_held (queue, job, token)) {
        if (verdict == RAFT_TAKE_UNRECEIVED) {
            dtkv_queue_take_back (queue, job, context);
        } else {
            dtkv_queue_lose (queue, job, context);
        }
    }
}

bool dtkv_takes_gone_apply (dtkv_topics_t *topics, const uint8_t *payload, size_t bytes,
                            dtkv_topic_now_t now)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, payload, bytes);
    while (cursor.place < payload + bytes) {
        s_gone_t gone;
        s_gone ((msgpack_codec_t){.in = &cursor}, &gone);
        if (cursor.rc != 0 || gone.verdict == RAFT_TAKE_STAYS || gone.verdict > RAFT_TAKE_CRASHED) {
            return false;
        }
        const dtkv_topic_t *topic = dtkv_topics_find (topics, gone.topic.data, gone.topic.bytes);
        const size_t at = topic ? dtkv_topic_find_queue (topic, gone.queue_id) : 0;
        if (topic && !topic->is_hidden && at < topic->queue_count) {
            dtkv_topic_t *open = dtkv_topics_open (topics, topic);
            dtkv_queue_t *queue = dtkv_topic_open_queue (open, at);
            const dtkv_queue_context_t context = dtkv_topics_context (topics, open, now);
            s_end (queue, gone.token, (raft_take_verdict_t) gone.verdict, &context);
        }
    }
    return true;
}
