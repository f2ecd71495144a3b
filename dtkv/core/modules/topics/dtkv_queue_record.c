#include "dtkv/core/modules/topics/dtkv_queue_record.h"

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "dtkv/core/modules/dtkv_module_table.h"
#include "dtkv/core/modules/topics/dtkv_words.h"

enum {
    QUEUE_WORDS = 6,
    TAKE_WORDS = 4,
    JOB_WORDS = 10,
    QUEUE_BYTES = 8 * (QUEUE_WORDS + PROTOCOL_QUEUE_BASIC_SETTINGS),
    FLOW_SETTINGS_BYTES = 8 * PROTOCOL_QUEUE_FLOW_SETTINGS,
    JOB_BYTES = 8 * JOB_WORDS,
};

#define HAS_FLOW (UINT64_C (1) << 63)

// With these flags, a queue's takes and a job have their name as a further word.
#define TAKES_HAVE_NAMES (UINT64_C (1) << 62)
enum { JOB_HAS_NAME = 1 << 15 };

static uint64_t s_pair (uint32_t low, uint64_t high)
{
    return low | high << 32;
}

void dtkv_queue_record_write_queue (const dtkv_queue_t *queue, dt_buffer_t *out)
{
    const uint64_t flag = dtkv_queue_has_flow (queue) ? HAS_FLOW : 0;
    const uint64_t names =
        queue->take_count > 0 && dtkv_queue_has_names (queue) ? TAKES_HAVE_NAMES : 0;
    const uint64_t head[QUEUE_WORDS] = {s_pair (DTKV_RECORD_QUEUE, queue->take_count) | flag |
                                            names,
                                        queue->id,
                                        queue->next,
                                        queue->acknowledged,
                                        queue->failures,
                                        queue->missed};
    dtkv_words_write (head, QUEUE_WORDS, out);
    dtkv_words_write (queue->settings, PROTOCOL_QUEUE_BASIC_SETTINGS, out);
    for (size_t i = 0; i < queue->take_count; i++) {
        const dtkv_take_t *take = &queue->takes[i];
        const uint64_t words[] = {take->token, take->session, take->due_ms,
                                  s_pair (take->count, take->lease_ms), take->name};
        dtkv_words_write (words, TAKE_WORDS + (names != 0), out);
    }
    if (flag) {
        dtkv_words_write (queue->settings + PROTOCOL_QUEUE_BASIC_SETTINGS,
                          PROTOCOL_QUEUE_FLOW_SETTINGS, out);
        dtkv_flow_write (&queue->flow, out);
    }
}

static msgpack_slice_t s_slice (const dt_blob_t *blob)
{
    return blob ? (msgpack_slice_t){dt_blob_data (blob), dt_blob_bytes (blob)}
                : (msgpack_slice_t){0};
}

void dtkv_queue_record_write_job (const dtkv_job_t *job, dt_buffer_t *out)
{
    dt_assert (job->state < PROTOCOL_JOB_STATES && !job->is_settling);
    const msgpack_slice_t reason = s_slice (job->reason);
    const msgpack_slice_t copy = s_slice (job->copy);
    const uint32_t flag = job->name ? JOB_HAS_NAME : 0;
    const uint64_t words[] = {
        s_pair (DTKV_RECORD_JOB, copy.bytes),
        s_pair (job->state | flag | (uint32_t) job->cause << 16, reason.bytes),
        s_pair (job->attempts, job->lease_ms),
        job->offset,
        job->token,
        job->session,
        job->due_ms,
        job->started_ms,
        job->time_ms,
        job->key,
        job->name};
    dtkv_words_write (words, JOB_WORDS + (flag != 0), out);
    dt_buffer_append (out, reason.data, reason.bytes);
    dt_buffer_append (out, copy.data, copy.bytes);
}

bool dtkv_queue_record_write (const dtkv_topic_t *topic, dtkv_queue_cursor_t *cursor,
                              dt_buffer_t *out)
{
    if (cursor->queue == topic->queue_count) {
        return false;
    }
    const dtkv_queue_t *queue = topic->queues[cursor->queue];
    const size_t end = queue->jobs.begin + cursor->records;
    if (cursor->records++ == 0) {
        dtkv_queue_record_write_queue (queue, out);
    } else {
        dtkv_queue_record_write_job (&queue->jobs.items[end - 1], out);
    }
    if (end == queue->jobs.end) {
        *cursor = (dtkv_queue_cursor_t){cursor->queue + 1, 0};
    }
    return true;
}

int64_t dtkv_queue_record_read_queue (const uint8_t *data, size_t bytes, dtkv_queue_t **queue_p)
{
    if (bytes < QUEUE_BYTES) {
        return 0;
    }
    const uint8_t *start = data;
    uint64_t words[QUEUE_WORDS];
    data = dtkv_words_read (data, words, QUEUE_WORDS);
    const bool has_flow = words[0] & HAS_FLOW;
    const bool has_names = words[0] & TAKES_HAVE_NAMES;
    const size_t takes = (words[0] & ~(HAS_FLOW | TAKES_HAVE_NAMES)) >> 32;
    if (takes > PROTOCOL_WAITING_TAKES_MAX) {
        return DT_ERR_CORRUPT;
    }
    const size_t fixed =
        QUEUE_BYTES + takes * 8 * (TAKE_WORDS + has_names) + (has_flow ? FLOW_SETTINGS_BYTES : 0);
    if (bytes < fixed) {
        return 0;
    }
    dtkv_flow_t flow = {0};
    const int64_t flow_bytes = has_flow ? dtkv_flow_read (&flow, start + fixed, bytes - fixed) : 0;
    if (has_flow && flow_bytes <= 0) {
        return flow_bytes;
    }
    dtkv_queue_t *queue = dtkv_queue_new (words[1], words[2]);
    queue->acknowledged = words[3];
    queue->failures = words[4];
    queue->missed = words[5];
    data = dtkv_words_read (data, queue->settings, PROTOCOL_QUEUE_BASIC_SETTINGS);
    for (size_t i = 0; i < takes; i++) {
        data = dtkv_words_read (data, words, TAKE_WORDS + has_names);
        dtkv_queue_add_take (queue,
                             &(dtkv_take_t){words[0], words[1], words[2], (uint32_t) words[3],
                                            (uint32_t) (words[3] >> 32), has_names ? words[4] : 0});
    }
    (void) dtkv_words_read (data, queue->settings + PROTOCOL_QUEUE_BASIC_SETTINGS,
                            has_flow ? PROTOCOL_QUEUE_FLOW_SETTINGS : 0);
    queue->flow = flow;
    dtkv_queue_note_due (queue, flow.wake_ms);
    *queue_p = queue;
    return (int64_t) fixed + flow_bytes;
}

int64_t dtkv_queue_record_read_job (const uint8_t *data, size_t bytes, dtkv_job_t *job)
{
    if (bytes < JOB_BYTES) {
        return 0;
    }
    uint64_t words[JOB_WORDS];
    data = dtkv_words_read (data, words, JOB_WORDS);
    const size_t copy_bytes = words[0] >> 32;
    const size_t reason_bytes = words[1] >> 32;
    const bool has_name = words[1] & JOB_HAS_NAME;
    const uint16_t state = words[1] % JOB_HAS_NAME;
    const uint16_t cause = (uint16_t) (words[1] >> 16);
    if (copy_bytes > TOPIC_MESSAGE_BYTES_MAX || reason_bytes > PROTOCOL_REASON_BYTES_MAX ||
        state >= PROTOCOL_JOB_STATES || cause > PROTOCOL_CAUSE_SESSION) {
        return DT_ERR_CORRUPT;
    }
    const size_t whole = JOB_BYTES + (has_name ? 8 : 0) + reason_bytes + copy_bytes;
    if (bytes < whole) {
        return 0;
    }
    uint64_t name = 0;
    data = dtkv_words_read (data, &name, has_name);
    *job = (dtkv_job_t){
        .offset = words[3],
        .token = words[4],
        .session = words[5],
        .name = name,
        .due_ms = words[6],
        .started_ms = words[7],
        .time_ms = words[8],
        .key = words[9],
        .reason = dtkv_job_blob (data, reason_bytes),
        .attempts = (uint32_t) words[2],
        .lease_ms = (uint32_t) (words[2] >> 32),
        .state = (uint8_t) state,
        .cause = (uint8_t) cause,
    };
    dtkv_job_set_copy (job, data + reason_bytes, copy_bytes);
    return (int64_t) whole;
}

int64_t dtkv_queue_record_read (dtkv_topic_t *topic, const uint8_t *data, size_t bytes)
{
    if (bytes < JOB_BYTES) {
        return 0;
    }
    if (bytes_get_u32 (data) == DTKV_RECORD_QUEUE &&
        topic->queue_count < PROTOCOL_TOPIC_QUEUES_MAX) {
        dtkv_queue_t *queue = NULL;
        const int64_t taken = dtkv_queue_record_read_queue (data, bytes, &queue);
        if (queue) {
            dtkv_topic_add_queue (topic, queue);
        }
        return taken;
    }
    if (bytes_get_u32 (data) != DTKV_RECORD_JOB || topic->queue_count == 0) {
        return DT_ERR_CORRUPT;
    }
    dtkv_job_t job = {0};
    const int64_t taken = dtkv_queue_record_read_job (data, bytes, &job);
    if (taken > 0) {
        dtkv_queue_t *queue = topic->queues[topic->queue_count - 1];
        dtkv_jobs_append (&queue->jobs, &job);
        dtkv_queue_note_due (queue, job.due_ms);
    }
    return taken;
}
