#include "dtkv/core/modules/topics/dtkv_topic_import.h"

#include "base/dt_assert.h"
#include "base/dt_level.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_message.h"
#include "dtkv/core/modules/topics/dtkv_queue_record.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"

typedef struct {
    dtkv_tree_t *tree;
    msgpack_cursor_t cursor;
    uint64_t index;      // The highest one that has been given out.
    dtkv_topic_t *topic; // It is being edited; or NULL.
    dtkv_queue_t *queue; // One of that topic; or NULL.
    uint64_t kind;       // Of the current record.
    int lacked_level;    // The feature level that a queue needs, if the group lacks it; or 0.
} s_import_t;

static void s_end_queue (s_import_t *self)
{
    if (self->queue) {
        dtkv_jobs_tidy (&self->queue->jobs);
        self->queue = NULL;
    }
}

static void s_end_topic (s_import_t *self)
{
    s_end_queue (self);
    if (self->topic) {
        dtkv_topics_keep (self->tree->topics, self->topic);
        self->topic = NULL;
    }
}

// Returns the topic at that path, if there is one.
static const dtkv_topic_t *s_read_path (s_import_t *self, msgpack_slice_t *path)
{
    const dt_buffer_t *top = &self->tree->hidden.path;
    s_end_topic (self);
    *path = msgpack_cursor_bytes (&self->cursor);
    if (path->bytes > DTKV_KEY_BYTES_CEILING ||
        !dtkv_path_is_below (path->data, path->bytes, top->data, top->bytes) ||
        dtkv_borders_above (&self->tree->hidden.mounts, DTKV_ENCLAVE, path->data, path->bytes)) {
        msgpack_cursor_fail (&self->cursor);
        return NULL;
    }
    return dtkv_topics_find (self->tree->topics, path->data, path->bytes);
}

// The source's name for the files may be in use here, or may have been before the topic moved away.
static const dtkv_topic_t *s_create (s_import_t *self, msgpack_slice_t path, uint64_t id)
{
    const uint64_t name = dt_planted (DT_PLANTED_SUBTREE_FILE_NAME_KEPT) ? id : ++self->index;
    dtkv_topic_t *topic = dtkv_topic_new (name, path.data, path.bytes);
    topic->is_hidden = true;
    dtkv_topics_add (self->tree->topics, topic);
    return topic;
}

static bool s_take_topic (s_import_t *self)
{
    msgpack_cursor_t *cursor = &self->cursor;
    dtkv_topics_t *topics = self->tree->topics;
    msgpack_slice_t path;
    const dtkv_topic_t *old = s_read_path (self, &path);
    const uint64_t id = msgpack_cursor_uint (cursor);
    const uint64_t first = msgpack_cursor_uint_max (cursor, INT64_MAX);
    const uint64_t time_ms = msgpack_cursor_uint (cursor);
    uint64_t settings[PROTOCOL_TOPIC_SETTINGS];
    for (int i = 0; i < PROTOCOL_TOPIC_SETTINGS; i++) {
        settings[i] = msgpack_cursor_uint (cursor);
        if (cursor->rc != 0 || !dtkv_topic_setting_is_valid (i, settings[i])) {
            return false;
        }
    }
    dtkv_topic_t *topic = dtkv_topics_edit (topics, old ? old : s_create (self, path, id));
    dt_assert (topic->is_hidden);
    self->topic = topic;
    topic->id = id;
    memcpy (topic->settings, settings, sizeof settings);
    dtkv_topic_delete_before (topic, first < topic->end ? first : topic->end, topics->outbox);
    if (first >= topic->end) {
        topic->first = topic->end = first;
        topic->time_ms = time_ms;
    }
    return true;
}

static bool s_remove_topic (s_import_t *self)
{
    msgpack_slice_t path;
    const dtkv_topic_t *topic = s_read_path (self, &path);
    if (topic) {
        dtkv_topics_remove (self->tree->topics, topic);
    }
    return topic != NULL;
}

static bool s_take_messages (s_import_t *self)
{
    msgpack_cursor_t *cursor = &self->cursor;
    dtkv_topic_t *topic = self->topic;
    raft_topic_outbox_t *outbox = self->tree->topics->outbox;
    const uint64_t offset = msgpack_cursor_uint_max (cursor, INT64_MAX - UINT32_MAX);
    const bool begins_file = msgpack_cursor_bool (cursor);
    const uint64_t opened_ms = msgpack_cursor_uint (cursor);
    dtkv_topic_now_t then = {.cluster_ms = msgpack_cursor_uint (cursor)};
    const uint32_t count = msgpack_cursor_array (cursor);
    if (!topic || offset != topic->end) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t elements = msgpack_cursor_array (cursor);
        then.wall_ms = msgpack_cursor_uint (cursor);
        const msgpack_slice_t message = dtkv_message_read (cursor).encoded;
        if (elements != 2 || cursor->rc != 0 || message.bytes > TOPIC_MESSAGE_BYTES_MAX) {
            return false;
        }
        if (topic->file_count == 0) {
            topic->time_ms = 0; // It was that of the source's newest message.
        }
        if (topic->file_count == 0 || (i == 0 && begins_file)) {
            dtkv_topic_begin_file (topic, opened_ms, outbox);
        }
        dtkv_topic_append_to_file (topic, message.data, message.bytes, then, outbox);
        raft_pacer_charge (self->tree->pacer,
                           DTKV_COST_VISIT_NS + message.bytes / DTKV_COST_BYTES_PER_NS);
    }
    return true;
}

static bool s_take_queue (s_import_t *self)
{
    dtkv_topic_t *topic = self->topic;
    const msgpack_slice_t record = msgpack_cursor_bytes (&self->cursor);
    dtkv_queue_t *queue;
    s_end_queue (self);
    if (!topic || dtkv_queue_record_read_queue (record.data, record.bytes, &queue) <= 0) {
        return false;
    }
    const size_t at = dtkv_topic_find_queue (topic, queue->id);
    self->lacked_level =
        dtkv_queue_has_flow (queue) && !self->tree->has_shares ? DT_LEVEL_CORRECTIONS : 0;
    if (self->lacked_level || queue->take_count > 0 || at == PROTOCOL_TOPIC_QUEUES_MAX ||
        dtkv_key_rates_is_large (&queue->flow.limited)) {
        dtkv_queue_release (&queue);
        return false;
    }
    if (at == topic->queue_count) {
        dtkv_topic_add_queue (topic, queue);
    } else {
        dtkv_queue_t *old = dtkv_topic_open_queue (topic, at);
        queue->jobs = old->jobs;
        old->jobs = (dtkv_jobs_t){0};
        if (self->kind == DTKV_IMPORT_LARGE_QUEUE) {
            dtkv_key_rates_clear (&queue->flow.limited);
            queue->flow.limited = old->flow.limited;
            old->flow.limited = (dtkv_key_rates_t){0};
        }
        dtkv_queue_release (&old);
        topic->queues[at] = queue;
    }
    queue->due_ms = 0; // It is found when the topic is revealed.
    self->queue = queue;
    return true;
}

static bool s_remove_queue (s_import_t *self)
{
    const uint64_t id = msgpack_cursor_uint (&self->cursor);
    s_end_queue (self);
    const size_t at = self->topic ? dtkv_topic_find_queue (self->topic, id) : 0;
    if (!self->topic || at == self->topic->queue_count) {
        return false;
    }
    dtkv_topic_remove_queue (self->topic, at);
    return true;
}

static void s_release_blobs (dtkv_job_t *job)
{
    dt_blob_unref (&job->copy);
    dt_blob_unref (&job->reason);
}

static bool s_take_job (s_import_t *self)
{
    const bool keeps_copy = msgpack_cursor_bool (&self->cursor);
    const msgpack_slice_t record = msgpack_cursor_bytes (&self->cursor);
    dtkv_job_t job;
    if (!self->queue || dtkv_queue_record_read_job (record.data, record.bytes, &job) <= 0) {
        return false;
    }
    if (job.name && !self->tree->has_level_13) {
        self->lacked_level = DT_LEVEL_SAFE_DEFAULTS;
        s_release_blobs (&job);
        return false;
    }
    dtkv_jobs_t *jobs = &self->queue->jobs;
    dtkv_job_t *old = dtkv_jobs_from (jobs, job.offset);
    if (old && old->state == DTKV_JOB_DROPPED) {
        dtkv_jobs_tidy (jobs);
        old = dtkv_jobs_from (jobs, job.offset);
    }
    if (!old) {
        dtkv_jobs_append (jobs, &job);
        return true;
    }
    if (old->offset != job.offset) {
        s_release_blobs (&job);
        return false;
    }
    dtkv_jobs_edit (jobs, old);
    if (keeps_copy && !job.copy) {
        job.copy = old->copy;
        job.copy_digest = old->copy_digest;
        old->copy = NULL;
    }
    s_release_blobs (old);
    *old = job;
    dtkv_jobs_keep (jobs, old);
    return true;
}

static bool s_remove_jobs (s_import_t *self)
{
    const uint64_t first = msgpack_cursor_uint (&self->cursor);
    const uint64_t last = msgpack_cursor_uint (&self->cursor);
    if (!self->queue) {
        return false;
    }
    dtkv_jobs_t *jobs = &self->queue->jobs;
    for (dtkv_job_t *job = dtkv_jobs_from (jobs, first); job && job->offset <= last;
         job = dtkv_jobs_next (jobs, job)) {
        if (job->state == DTKV_JOB_DROPPED) {
            return false;
        }
        dtkv_jobs_edit (jobs, job);
        dtkv_jobs_drop (jobs, job);
    }
    return true;
}

// While its changes arrive, a table can have the rows of both versions.
static bool s_take_rate (s_import_t *self)
{
    dtkv_fact_t row = {.id = msgpack_cursor_uint (&self->cursor)};
    row.at = msgpack_cursor_uint (&self->cursor);
    row.count = msgpack_cursor_uint (&self->cursor);
    if (!self->queue || self->queue->flow.limited.count / 2 >= DTKV_KEY_RATES_MAX) {
        return false;
    }
    dtkv_key_rates_put (&self->queue->flow.limited, row);
    return true;
}

static bool s_remove_rate (s_import_t *self)
{
    if (self->queue) {
        dtkv_key_rates_remove (&self->queue->flow.limited, msgpack_cursor_uint (&self->cursor));
    }
    return self->queue != NULL;
}

int dtkv_topic_import (dtkv_tree_t *tree, msgpack_slice_t records, size_t topics_max,
                       uint64_t *index, dt_buffer_t *why)
{
    static bool (*const handlers[]) (s_import_t *) = {
        [DTKV_IMPORT_TOPIC] = s_take_topic,        [DTKV_IMPORT_TOPIC_GONE] = s_remove_topic,
        [DTKV_IMPORT_MESSAGES] = s_take_messages,  [DTKV_IMPORT_QUEUE] = s_take_queue,
        [DTKV_IMPORT_QUEUE_GONE] = s_remove_queue, [DTKV_IMPORT_JOB] = s_take_job,
        [DTKV_IMPORT_JOBS_GONE] = s_remove_jobs,   [DTKV_IMPORT_LARGE_QUEUE] = s_take_queue,
        [DTKV_IMPORT_RATE] = s_take_rate,          [DTKV_IMPORT_RATE_GONE] = s_remove_rate,
    };
    dt_assert (tree->hidden.top);
    s_import_t self = {.tree = tree, .index = *index};
    msgpack_cursor_init (&self.cursor, records.data, records.bytes);
    while (self.cursor.rc == 0 && msgpack_cursor_left (&self.cursor) > 0) {
        self.kind = msgpack_cursor_uint (&self.cursor);
        if (self.kind > DTKV_IMPORT_JOBS_GONE && !tree->has_many_rates) {
            self.lacked_level = DT_LEVEL_MANY_RATES;
        }
        if (self.kind == 0 || self.kind > DTKV_IMPORT_RATE_GONE || self.lacked_level ||
            !handlers[self.kind](&self)) {
            msgpack_cursor_fail (&self.cursor);
        }
        raft_pacer_charge (tree->pacer, DTKV_COST_NODE_NS);
    }
    s_end_topic (&self);
    *index = self.index;
    if (tree->topics->count > topics_max || tree->topics->sums.queues > PROTOCOL_QUEUES_MAX) {
        return dtkv_refuse (why, DTKV_BAD_CHANGE,
                            "the target would have more than %zu topics or %d queues", topics_max,
                            PROTOCOL_QUEUES_MAX);
    }
    if (self.lacked_level) { // With the code that version 0.3.0 has for this record.
        return dtkv_refuse (why, DTKV_CLIENT_REQ_ERROR,
                            "a queue needs feature level %d in the target; run dtctl level raise",
                            self.lacked_level);
    }
    return self.cursor.rc == 0 ? 0 : DTKV_CLIENT_REQ_ERROR;
}
