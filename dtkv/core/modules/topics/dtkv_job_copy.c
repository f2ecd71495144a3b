#include "dtkv/core/modules/topics/dtkv_job_copy.h"

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_message.h"
#include "dtkv/core/modules/topics/dtkv_queues.h"
#include "dtkv/core/modules/topics/dtkv_words.h"
#include "raft/session/dtkv_helpers.h"

enum {
    STUCK_MS = 1000,
    PAGE_BYTES_MAX = 256 * 1024,
    KEYS_PAGE_BYTES_MAX = 1024 * 1024,
    GAP_MAX = 16, // One page covers jobs that are up to so many offsets apart.
};

// The bytes that copies may still begin to take. The last one may exceed them.
static uint64_t s_space (const dtkv_topics_t *topics, const dtkv_topic_t *topic,
                         const dtkv_queue_t *queue)
{
    return queue->jobs.sums.copied_bytes < DTKV_QUEUE_COPIED_BYTES_MAX &&
                   dtkv_topics_totals (topics)->copied_bytes < DTKV_GROUP_COPIED_BYTES_MAX
               ? dtkv_topic_copies_left (topic, topics->tree, DTKV_GROUP_COPIED_BYTES_MAX)
               : 0;
}

// Whether this node would propose a copy. Its memory may allow less than the fixed limit does.
static bool s_has_space (const dtkv_topics_t *topics, const dtkv_topic_t *topic,
                         const dtkv_queue_t *queue)
{
    return s_space (topics, topic, queue) > 0 &&
           (topics->copied_bytes_max == 0 ||
            dtkv_topic_copies_left (topic, topics->tree, topics->copied_bytes_max) > 0);
}

static bool s_has_retention (const dtkv_topic_t *topic)
{
    const uint64_t *settings = topic->settings;
    return settings[PROTOCOL_TOPIC_UNTIL_CONSUMED] || settings[PROTOCOL_TOPIC_KEEP_MS] ||
           settings[PROTOCOL_TOPIC_BYTES_MAX] || settings[PROTOCOL_TOPIC_MESSAGES_MAX];
}

// Slow workers alone cause no copies: at least half of the offsets from the job on must be finished.
static bool s_is_stuck (const dtkv_queue_t *queue, const dtkv_job_t *job, uint64_t cluster_ms)
{
    return job->started_ms + STUCK_MS <= cluster_ms &&
           queue->next - job->offset >=
               2 * (queue->jobs.sums.counts[DTKV_JOBS_UNCOPIED] + queue->flow.parked.total);
}

static dtkv_job_t *s_choose (const dtkv_topic_t *topic, const dtkv_queue_t *queue,
                             uint64_t cluster_ms)
{
    dtkv_job_t *job = dtkv_jobs_find (&queue->jobs, DTKV_JOBS_UNCOPIED, topic->first);
    return job && s_has_retention (topic) && s_is_stuck (queue, job, cluster_ms)
               ? job
               : dtkv_jobs_find (&queue->jobs, DTKV_JOBS_UNCOPIED_DEAD, topic->first);
}

static void s_plan (const dtkv_topic_t *topic, const dtkv_queue_t *queue, dtkv_job_t *first,
                    uint64_t cluster_ms, dt_buffer_t *plan)
{
    dt_assert (first);
    dtkv_job_t *last = first;
    for (dtkv_job_t *job = first;
         job && !job->copy && job->offset - last->offset <= GAP_MAX &&
         job->offset - first->offset < PROTOCOL_TAKE_MAX &&
         (job->state == PROTOCOL_JOB_DEAD || s_is_stuck (queue, job, cluster_ms));
         job = dtkv_jobs_next (&queue->jobs, job)) {
        last = job;
    }
    dtkv_topic_write_plan (
        topic,
        &(raft_topic_plan_t){.page = {.topic = queue->id, .offset = first->offset},
                             .items_max = last->offset - first->offset + 1,
                             .bytes_max = PAGE_BYTES_MAX},
        plan);
}

static uint64_t s_keys_wanted (const dtkv_topics_t *topics, const dtkv_topic_t *topic,
                               const dtkv_queue_t *queue)
{
    if (!dtkv_queue_is_keyed (queue) || queue->next == topic->end) {
        return 0;
    }
    return dtkv_least (dtkv_queue_keys_wanted (queue, dtkv_topics_space (topics, topic)),
                       topic->end - queue->next);
}

static uint64_t s_reread_wanted (const dtkv_topics_t *topics, const dtkv_topic_t *topic,
                                 const dtkv_queue_t *queue)
{
    return queue->flow.reread_count
               ? dtkv_queue_reread_wanted (queue, dtkv_topics_space (topics, topic))
               : 0;
}

static void s_reduce_to_keys (const uint8_t *page, size_t bytes, dt_buffer_t *payload)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (page, bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    dt_assert (elements == 5);
    msgpack_write_array (payload, 3);
    msgpack_write_uint (payload, msgpack_cursor_uint (&cursor));
    (void) msgpack_cursor_uint (&cursor);
    (void) msgpack_cursor_uint (&cursor);
    msgpack_write_uint (payload, msgpack_cursor_uint (&cursor));
    dt_buffer_t keys = {0};
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        (void) msgpack_cursor_array (&cursor);
        (void) msgpack_cursor_uint (&cursor);
        const dtkv_message_t message = dtkv_message_read (&cursor);
        dtkv_words_write (&(uint64_t){dtkv_message_key_hash (&message)}, 1, &keys);
    }
    msgpack_write_bin (payload, keys.data, (uint32_t) keys.bytes);
    dt_buffer_deinit (&keys);
}

static void s_plan_keys (const dtkv_topic_t *topic, const dtkv_queue_t *queue, dtkv_keys_t keys,
                         dt_buffer_t *plan)
{
    dtkv_topic_write_plan (topic,
                           &(raft_topic_plan_t){.page = {.topic = queue->id, .offset = keys.offset},
                                                .items_max = keys.count,
                                                .bytes_max = KEYS_PAGE_BYTES_MAX,
                                                .reduce = s_reduce_to_keys},
                           plan);
}

bool dtkv_job_copy_plan (dtkv_topics_t *topics, uint64_t cluster_ms, bool has_memory,
                         dt_buffer_t *plan, dt_buffer_t *payload)
{
    size_t count;
    dtkv_topic_t *const *busy = dtkv_topics_select (topics, DTKV_TOPIC_TO_COPY, 1, &count);
    for (size_t i = 0; i < count; i++) {
        const uint64_t turn = topics->copy_turn++;
        const dtkv_topic_t *topic = busy[turn % count];
        for (size_t j = 0; j < topic->queue_count; j++) {
            const dtkv_queue_t *queue = topic->queues[(turn / count + j) % topic->queue_count];
            dtkv_job_t *job = has_memory ? s_choose (topic, queue, cluster_ms) : NULL;
            job = job && s_has_space (topics, topic, queue) ? job : NULL;
            dtkv_keys_t keys = {queue->next, s_keys_wanted (topics, topic, queue), NULL};
            if (!has_memory) {
                keys.count = dtkv_least (keys.count, dtkv_queue_keys_needed (queue));
            }
            const uint64_t reread = s_reread_wanted (topics, topic, queue);
            if (reread > 0 && (keys.count == 0 || dt_hash_mix (turn) & 2)) {
                keys = (dtkv_keys_t){queue->flow.reread_from, reread, NULL};
            }
            if (keys.count > 0 && (!job || dt_hash_mix (turn) % 2 == 0)) {
                s_plan_keys (topic, queue, keys, plan);
            } else if (job) {
                s_plan (topic, queue, job, cluster_ms, plan);
            } else {
                continue;
            }
            msgpack_write_array (payload, 2);
            msgpack_write_bin (payload, topic->path, (uint32_t) topic->path_bytes);
            return true;
        }
    }
    return false;
}

void dtkv_job_copy_note_due (dtkv_topics_t *topics, const dtkv_topic_t *topic, uint64_t cluster_ms)
{
    const uint64_t due_ms = cluster_ms + STUCK_MS;
    for (size_t i = 0; i < topic->queue_count && due_ms < topics->queues_due_ms; i++) {
        const dtkv_queue_t *queue = topic->queues[i];
        if ((s_choose (topic, queue, UINT64_MAX) && s_has_space (topics, topic, queue)) ||
            s_keys_wanted (topics, topic, queue) > 0 ||
            s_reread_wanted (topics, topic, queue) > 0) {
            topics->queues_due_ms = due_ms;
        }
    }
}

// Read [ time-ms, message ].
static msgpack_slice_t s_read_item (msgpack_cursor_t *cursor)
{
    const uint8_t *start = cursor->place;
    const uint32_t elements = msgpack_cursor_array (cursor);
    (void) msgpack_cursor_uint (cursor);
    dtkv_require (cursor, elements == 2 && !dtkv_message_read (cursor).has_text);
    return (msgpack_slice_t){start, (size_t) (cursor->place - start)};
}

static void s_attach (dtkv_jobs_t *jobs, uint64_t offset, msgpack_slice_t item)
{
    dtkv_job_t *job = dtkv_jobs_from (jobs, offset);
    if (!job || job->offset != offset) {
        return;
    }
    if (dt_planted (DT_PLANTED_QUEUE_COPY_MISPLACED) && dtkv_jobs_next (jobs, job) &&
        !job[1].copy) {
        job++;
    }
    if (!job->copy) {
        dtkv_jobs_edit (jobs, job);
        dtkv_job_set_copy (job, item.data, item.bytes);
        dtkv_jobs_keep (jobs, job);
    }
}

// `topic` is NULL if the queue is gone.
static bool s_apply_copies (dtkv_topics_t *topics, const dtkv_topic_t *topic, size_t at,
                            msgpack_cursor_t *cursor)
{
    (void) msgpack_cursor_uint (cursor);
    (void) msgpack_cursor_uint (cursor);
    const uint64_t offset = msgpack_cursor_uint_max (cursor, INT64_MAX);
    const uint32_t count = msgpack_cursor_array (cursor);
    msgpack_cursor_t items = *cursor;
    for (uint32_t i = 0; i < count && cursor->rc == 0; i++) {
        (void) s_read_item (cursor);
    }
    const uint64_t space = topic ? s_space (topics, topic, topic->queues[at]) : 0;
    if (msgpack_cursor_finished (cursor) && space > 0) {
        dtkv_queue_t *queue = dtkv_topic_open_queue (dtkv_topics_open (topics, topic), at);
        const uint64_t before = queue->jobs.sums.copied_bytes;
        for (uint32_t i = 0; i < count && queue->jobs.sums.copied_bytes - before < space; i++) {
            s_attach (&queue->jobs, offset + i, s_read_item (&items));
        }
    }
    return msgpack_cursor_finished (cursor);
}

// Retention or a seek may have moved the queue since the read.
static bool s_apply_keys (dtkv_topics_t *topics, const dtkv_topic_t *topic, size_t at,
                          msgpack_cursor_t *cursor, dtkv_topic_now_t now)
{
    const uint64_t offset = msgpack_cursor_uint_max (cursor, INT64_MAX);
    const msgpack_slice_t keys = msgpack_cursor_bytes (cursor);
    if (msgpack_cursor_finished (cursor) && topic) {
        dtkv_topic_t *open = dtkv_topics_open (topics, topic);
        dtkv_queue_t *queue = dtkv_topic_open_queue (open, at);
        const dtkv_queue_context_t context = dtkv_topics_context (topics, open, now);
        dtkv_queue_learn_keys (queue, &(dtkv_keys_t){offset, keys.bytes / 8, keys.data}, &context);
    }
    return msgpack_cursor_finished (cursor);
}

bool dtkv_job_copy_apply (dtkv_topics_t *topics, const uint8_t *payload, size_t bytes,
                          dtkv_topic_now_t now)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (payload, bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
    const uint32_t page_elements = msgpack_cursor_array (&cursor);
    const uint64_t id = msgpack_cursor_uint (&cursor);
    if (elements != 2 || cursor.rc != 0) {
        return false;
    }
    const dtkv_topic_t *topic = dtkv_topics_find (topics, path.data, path.bytes);
    const size_t at = topic ? dtkv_topic_find_queue (topic, id) : 0;
    topic = topic && !topic->is_hidden && at < topic->queue_count ? topic : NULL;
    return page_elements == 5
               ? s_apply_copies (topics, topic, at, &cursor)
               : page_elements == 3 && s_apply_keys (topics, topic, at, &cursor, now);
}
