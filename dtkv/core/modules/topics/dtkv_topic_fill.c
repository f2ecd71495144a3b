// topic_fill: adds one page of messages, positions, jobs, producers or timers to an unfinished topic.
//
// The page comes from a client. So it is added as a whole or not at all, and the topic keeps all its
// invariants after each page, in whatever order the pages come.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "dtkv/core/modules/quotas/dtkv_quota.h"
#include "dtkv/core/modules/topics/dtkv_consumer.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "dtkv/core/modules/topics/dtkv_message.h"
#include "dtkv/core/modules/topics/dtkv_producer.h"
#include "dtkv/core/modules/topics/dtkv_timer.h"
#include "dtkv/core/modules/topics/dtkv_topic_admin.h"
#include "dtkv/core/modules/topics/dtkv_topic_member.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_share.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/protocol_fill.h"

// A quota does not see the padding of a file. So only a few files may be smaller than those that the
// lowest limit on a topic's size makes.
enum { SMALL_FILES_MAX = 64, SMALL_FILE_BYTES = PROTOCOL_TOPIC_BYTES_MIN / 8 };

typedef struct {
    dtkv_context_t *context;
    const dtkv_path_t *path;
    dtkv_topic_t *topic;     // It is open.
    msgpack_cursor_t fields; // At the array of fields.
    msgpack_cursor_t items;  // At the next item.
    uint32_t count;          // Of the items.
} s_page_t;

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    request->fill.restore_id = msgpack_cursor_uint (cursor);
    request->fill.kind = msgpack_cursor_uint_max (cursor, PROTOCOL_FILL_TIMERS);
    request->items = *cursor;
    msgpack_cursor_skip (cursor, DTKV_INNER_DEPTH);
    msgpack_cursor_t items = *cursor;
    dtkv_require (cursor,
                  msgpack_cursor_array (&items) <= PROTOCOL_FILL_ITEMS_MAX && items.rc == 0);
    msgpack_cursor_skip (cursor, DTKV_INNER_DEPTH);
    // With ADMIN in its row, its messages would be in the audit file.
    request->rights = PROTOCOL_RIGHT_ADMIN;
}

static int s_refuse (const s_page_t *self, const char *what)
{
    return dtkv_refuse (self->context->why, DTKV_CLIENT_REQ_ERROR,
                        "the page has %s that is malformed, or does not fit the topic", what);
}

static msgpack_slice_t s_bytes_or_nil (msgpack_cursor_t *cursor, size_t bytes_max)
{
    const msgpack_slice_t bytes =
        msgpack_cursor_take_nil (cursor) ? (msgpack_slice_t){0} : msgpack_cursor_bytes (cursor);
    dtkv_require (cursor, bytes.bytes <= bytes_max);
    return bytes;
}

// --- messages ------------------------------------------------------------------------------------

// Read a message that is to be stored as it is. Returns 0, or a refusal if it is over a limit.
static int s_judge_message (const s_page_t *self, msgpack_cursor_t *cursor)
{
    const dtkv_message_t message = dtkv_message_read (cursor);
    const uint32_t limit = self->context->limits->value_bytes_max;
    dtkv_require (cursor,
                  !message.has_text && message.other_bytes <= PROTOCOL_KEY_AND_HEADERS_BYTES_MAX);
    raft_pacer_charge (self->context->tree->pacer,
                       DTKV_COST_VISIT_NS + message.encoded.bytes / DTKV_COST_BYTES_PER_NS);
    return message.value_bytes <= limit
               ? 0
               : dtkv_refuse (self->context->why, DTKV_VALUE_TOO_LONG,
                              "a message has %zu bytes, but the group's value-bytes-max is "
                              "%" PRIu32,
                              message.value_bytes, limit);
}

// Read the beginning of [ time-ms, message ].
static uint64_t s_read_time (msgpack_cursor_t *cursor)
{
    dtkv_require_array (cursor, 2);
    return msgpack_cursor_uint_max (cursor, PROTOCOL_FILL_NUMBER_MAX);
}

static int s_judge_messages (const s_page_t *self, uint64_t offset)
{
    msgpack_cursor_t items = self->items;
    int code = 0;
    for (uint32_t i = 0; code == 0 && i < self->count; i++) {
        (void) s_read_time (&items);
        code = s_judge_message (self, &items);
    }
    if (code == 0 && (self->fields.rc != 0 || items.rc != 0 || self->count == 0)) {
        code = s_refuse (self, "a message");
    }
    if (code == 0 && offset != self->topic->end) {
        code =
            dtkv_refuse (self->context->why, DTKV_OUT_OF_SEQUENCE,
                         "the next offset is %" PRIu64 ", not %" PRIu64, self->topic->end, offset);
    }
    return code ? code : dtkv_quota_judge_publish (self->context, self->path);
}

static int s_fill_messages (s_page_t *self)
{
    dtkv_topic_t *topic = self->topic;
    raft_topic_outbox_t *outbox = self->context->tree->topics->outbox;
    const uint64_t now_ms = self->context->now_ms;
    dtkv_require_array (&self->fields, 3);
    const uint64_t offset = msgpack_cursor_uint (&self->fields);
    const bool begins_file = !msgpack_cursor_take_nil (&self->fields);
    const uint64_t opened_ms =
        begins_file ? now_ms - msgpack_cursor_uint_max (&self->fields, DTKV_TTL_MS_MAX) : 0;
    const uint64_t last_ms = now_ms - msgpack_cursor_uint_max (&self->fields, DTKV_TTL_MS_MAX);
    const int code = s_judge_messages (self, offset);
    if (code) {
        return code;
    }
    if (begins_file && (topic->file_count < SMALL_FILES_MAX ||
                        topic->files[topic->file_count - 1].bytes >= SMALL_FILE_BYTES)) {
        dtkv_topic_begin_file (topic, opened_ms, outbox);
    }
    for (uint32_t i = 0; i < self->count; i++) {
        const dtkv_topic_now_t then = {s_read_time (&self->items), last_ms};
        const msgpack_slice_t message = dtkv_message_read (&self->items).encoded;
        dtkv_topic_append (topic, message.data, message.bytes, then, outbox);
    }
    dt_assert (topic->end == offset + self->count);
    return 0;
}

// --- queues --------------------------------------------------------------------------------------

// Make the path of a consumer, which points into `text`. Returns 0, or why there can be none.
static int s_consumer_path (const s_page_t *self, msgpack_slice_t name, dt_buffer_t *text,
                            dtkv_path_t *path)
{
    dt_buffer_append (text, self->path->data, self->path->bytes);
    dt_buffer_append (text, ".", 1);
    dt_buffer_append (text, name.data, name.bytes);
    const int code = dtkv_path_parse (path, text->data, text->bytes, self->context->limits);
    if (code) {
        return code;
    }
    return path->parent_bytes == self->path->bytes &&
                   dtkv_consumer_has_valid_name (path, self->context->why)
               ? 0
               : DTKV_INVALID_KEY;
}

enum {
    JOB_ELEMENTS = 9,  // The last is the copy of its message, or nil.
    FLOW_ELEMENTS = 8, // The fields of a queue that has a flow.
};

// A job of a page. It has no blobs yet.
typedef struct {
    dtkv_job_t job;
    msgpack_slice_t reason;
    msgpack_slice_t copy; // No bytes if there is none.
} s_job_t;

static int s_read_job (const s_page_t *self, msgpack_cursor_t *cursor, s_job_t *read)
{
    dtkv_job_t *job = &read->job;
    *read = (s_job_t){.job.started_ms = self->context->now_ms};
    dtkv_require_array (cursor, JOB_ELEMENTS);
    job->offset = msgpack_cursor_uint (cursor);
    job->state = (uint8_t) msgpack_cursor_uint_max (cursor, PROTOCOL_JOB_DEAD);
    job->attempts = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    const uint64_t left_ms = msgpack_cursor_uint_max (cursor, PROTOCOL_QUEUE_MS_MAX);
    job->due_ms = left_ms ? self->context->now_ms + left_ms : 0;
    job->time_ms = msgpack_cursor_uint_max (cursor, PROTOCOL_FILL_NUMBER_MAX);
    job->cause = (uint8_t) msgpack_cursor_uint_max (cursor, PROTOCOL_CAUSE_SESSION);
    read->reason = s_bytes_or_nil (cursor, PROTOCOL_REASON_BYTES_MAX);
    job->key = msgpack_cursor_uint (cursor);
    dtkv_require (cursor, job->state != PROTOCOL_JOB_HELD && job->offset < self->topic->end &&
                              (left_ms > 0) == (job->state == PROTOCOL_JOB_DELAYED));
    if (msgpack_cursor_take_nil (cursor)) {
        dtkv_require (cursor, job->offset >= self->topic->first);
        return 0;
    }
    const uint8_t *start = cursor->place;
    (void) s_read_time (cursor);
    const int code = s_judge_message (self, cursor);
    read->copy = (msgpack_slice_t){start, cursor->rc ? 0 : (size_t) (cursor->place - start)};
    return code;
}

static bool s_has_copies (const dtkv_request_t *request)
{
    msgpack_cursor_t items = request->items;
    msgpack_cursor_skip (&items, DTKV_INNER_DEPTH);
    const uint32_t count =
        request->fill.kind == PROTOCOL_FILL_QUEUE ? msgpack_cursor_array (&items) : 0;
    for (uint32_t i = 0; i < count && items.rc == 0; i++) {
        dtkv_require_array (&items, JOB_ELEMENTS);
        for (int j = 0; j < JOB_ELEMENTS - 1; j++) {
            msgpack_cursor_skip (&items, DTKV_INNER_DEPTH);
        }
        if (!msgpack_cursor_take_nil (&items)) {
            return items.rc == 0;
        }
    }
    return false;
}

// The last copy that a leader makes may exceed the limits, and so may a restored one.
static int s_judge_space (const s_page_t *self, const dtkv_queue_t *queue, uint64_t copied_bytes)
{
    const dtkv_topic_sums_t *totals = dtkv_topics_totals (self->context->tree->topics);
    const uint64_t jobs = queue->jobs.end - queue->jobs.begin + self->count;
    if (self->count > 0 && totals->jobs_and_takes >= PROTOCOL_GROUP_JOBS_MAX &&
        jobs > PROTOCOL_QUEUE_JOBS_ASSURED) {
        return dtkv_refuse (self->context->why, PROTOCOL_REASON_FIXED_LIMIT,
                            "the group already has %d jobs, which is the limit",
                            PROTOCOL_GROUP_JOBS_MAX);
    }
    if (copied_bytes > 0 && (queue->jobs.sums.copied_bytes + copied_bytes >
                                 DTKV_QUEUE_COPIED_BYTES_MAX + TOPIC_MESSAGE_BYTES_MAX ||
                             totals->copied_bytes + copied_bytes >
                                 DTKV_GROUP_COPIED_BYTES_MAX + TOPIC_MESSAGE_BYTES_MAX)) {
        return dtkv_refuse (self->context->why, PROTOCOL_REASON_FIXED_LIMIT,
                            "copies of jobs would take more than 64 MiB in the queue or 256 "
                            "MiB in the group, which is the limit");
    }
    const dtkv_tree_t *tree = self->context->tree;
    if (dtkv_share_applies (self->context) &&
        ((jobs > PROTOCOL_QUEUE_JOBS_ASSURED &&
          self->count > dtkv_topic_jobs_left (self->topic, tree, totals->jobs_and_takes)) ||
         copied_bytes > dtkv_topic_copies_left (self->topic, tree, DTKV_GROUP_COPIED_BYTES_MAX))) {
        return dtkv_refuse (self->context->why, PROTOCOL_REASON_OVER_SHARE,
                            "the jobs or their copies would exceed the share of their directory; "
                            "raise its quota, or have an administrator restore the topic");
    }
    return 0;
}

// Judge the page's jobs, and move draft->next past them.
static int s_judge_jobs (const s_page_t *self, dtkv_queue_t *draft)
{
    const dtkv_jobs_t *jobs = &draft->jobs;
    uint64_t lowest = jobs->end > jobs->begin ? jobs->items[jobs->end - 1].offset + 1 : 0;
    uint64_t copied_bytes = 0;
    msgpack_cursor_t items = self->items;
    for (uint32_t i = 0; i < self->count; i++) {
        s_job_t read;
        const int code = s_read_job (self, &items, &read);
        if (code || items.rc != 0 || read.job.offset < lowest) {
            return code ? code : s_refuse (self, "a job");
        }
        lowest = read.job.offset + 1;
        copied_bytes += read.copy.bytes;
    }
    draft->next = lowest > draft->next ? lowest : draft->next;
    return s_judge_space (self, draft, copied_bytes);
}

// Read the fields after the queue's name.
static void s_read_queue (s_page_t *self, dtkv_queue_t *draft, bool has_flow)
{
    msgpack_cursor_t *fields = &self->fields;
    const uint64_t next = msgpack_cursor_uint_max (fields, self->topic->end);
    dtkv_require (fields, next >= draft->next);
    draft->next = next;
    draft->acknowledged = msgpack_cursor_uint_max (fields, INT64_MAX);
    draft->failures = msgpack_cursor_uint_max (fields, INT64_MAX);
    draft->missed = msgpack_cursor_uint_max (fields, INT64_MAX);
    const int settings = has_flow ? PROTOCOL_QUEUE_SETTINGS : PROTOCOL_QUEUE_BASIC_SETTINGS;
    dtkv_require_array (fields, (uint32_t) settings);
    for (int i = 0; i < settings; i++) {
        const protocol_queue_range_t range = protocol_queue_range (i);
        draft->settings[i] = msgpack_cursor_uint_max (fields, range.max);
        dtkv_require (fields, draft->settings[i] >= range.min);
    }
}

// Read the two fields after the settings: the flow, and the cluster time that it refers to.
static void s_read_flow (s_page_t *self, uint64_t next, dtkv_flow_t *flow)
{
    msgpack_cursor_t *fields = &self->fields;
    const msgpack_slice_t record = msgpack_cursor_bytes (fields);
    const uint64_t then_ms = msgpack_cursor_uint (fields);
    dtkv_require (fields,
                  dtkv_flow_read (flow, record.data, record.bytes) > 0 &&
                      !dtkv_key_rates_is_large (&flow->limited) &&
                      dtkv_flow_is_sound (flow, self->topic->first, next, self->topic->end));
    dtkv_flow_shift (flow, self->context->now_ms - then_ms);
}

static void s_store_queue (s_page_t *self, dtkv_queue_t *queue, const dtkv_queue_t *draft)
{
    queue->next = draft->next;
    queue->acknowledged = draft->acknowledged;
    queue->failures = draft->failures;
    queue->missed = draft->missed;
    memcpy (queue->settings, draft->settings, sizeof queue->settings);
    for (uint32_t i = 0; i < self->count; i++) {
        s_job_t read;
        (void) s_read_job (self, &self->items, &read);
        read.job.reason = dtkv_job_blob (read.reason.data, read.reason.bytes);
        dtkv_job_set_copy (&read.job, read.copy.data, read.copy.bytes);
        dtkv_jobs_append (&queue->jobs, &read.job);
        dtkv_queue_note_due (queue, read.job.due_ms);
    }
    dt_assert (self->items.rc == 0);
}

static int s_fill_queue_at (s_page_t *self, const dtkv_path_t *path, uint32_t elements)
{
    const dtkv_node_t *node = dtkv_tree_find (self->context->tree, path->data, path->bytes);
    if (node && !dtkv_consumer_is_queue (node)) {
        return DTKV_WRONG_CONSUMER;
    }
    dtkv_found_queue_t found = {.topic = self->topic};
    found.at = node ? dtkv_topic_find_queue (self->topic, node->create_index) : 0;
    dtkv_queue_t *empty = dtkv_queue_new (0, self->topic->first);
    dtkv_queue_t draft = node ? *self->topic->queues[found.at] : *empty; // It owns nothing.
    dtkv_queue_release (&empty);
    int code = s_judge_jobs (self, &draft);
    dtkv_flow_t flow = {0};
    if (elements > 1) {
        s_read_queue (self, &draft, elements == FLOW_ELEMENTS);
    }
    if (elements == FLOW_ELEMENTS) {
        s_read_flow (self, draft.next, &flow);
    }
    code = code || self->fields.rc == 0 ? code : s_refuse (self, "a queue");
    code = code || node ? code : dtkv_consumer_add_queue (self->context, path, &found);
    if (code == 0) {
        dtkv_queue_t *queue = dtkv_consumer_open_queue (self->context, &found);
        s_store_queue (self, queue, &draft);
        dtkv_flow_clear (&queue->flow);
        queue->flow = dtkv_flow_copy (&flow);
        dtkv_queue_follow_settings (queue, self->context->now_ms);
    }
    dtkv_flow_clear (&flow);
    return code;
}

static dtkv_fact_t s_read_rate (msgpack_cursor_t *items, uint64_t shift_ms)
{
    dtkv_require_array (items, 3);
    dtkv_fact_t row = {.id = msgpack_cursor_uint (items)};
    row.at = msgpack_cursor_uint (items) + shift_ms * 1000000;
    row.count = msgpack_cursor_uint (items);
    return row;
}

// The rows of a large table of rates follow the queue's settings.
static int s_fill_rates_at (s_page_t *self, const dtkv_path_t *path)
{
    dtkv_context_t *context = self->context;
    const dtkv_node_t *node = dtkv_tree_find (context->tree, path->data, path->bytes);
    if (!node || !dtkv_consumer_is_queue (node)) {
        return DTKV_WRONG_CONSUMER;
    }
    dtkv_found_queue_t found = {.topic = self->topic};
    found.at = dtkv_topic_find_queue (self->topic, node->create_index);
    const dtkv_queue_t *old = self->topic->queues[found.at];
    const uint64_t shift_ms = context->now_ms - msgpack_cursor_uint (&self->fields);
    msgpack_cursor_t trial = self->items;
    for (uint32_t i = 0; i < self->count && trial.rc == 0; i++) {
        (void) s_read_rate (&trial, 0);
    }
    if (self->fields.rc != 0 || trial.rc != 0 || !old->settings[PROTOCOL_QUEUE_KEY_RATE] ||
        old->flow.limited.count + self->count > DTKV_KEY_RATES_MAX) {
        return s_refuse (self, "a queue");
    }
    if (dtkv_share_applies (context) &&
        !dtkv_topics_jobs_left (context->tree->topics, self->topic)) {
        return dtkv_refuse (
            context->why, PROTOCOL_REASON_OVER_SHARE,
            "the rates of the queue's keys would exceed the share of their directory; "
            "raise its quota, or have an administrator restore the topic");
    }
    dtkv_queue_t *queue = dtkv_consumer_open_queue (context, &found);
    for (uint32_t i = 0; i < self->count; i++) {
        dtkv_key_rates_put (&queue->flow.limited, s_read_rate (&self->items, shift_ms));
    }
    return 0;
}

static int s_fill_queue (s_page_t *self)
{
    const uint32_t elements = msgpack_cursor_array (&self->fields);
    const msgpack_slice_t name = msgpack_cursor_bytes (&self->fields);
    const bool has_rates = elements == 2 && self->context->tree->has_many_rates;
    if (self->fields.rc != 0 ||
        (elements != 1 && !has_rates && elements != 6 && elements != FLOW_ELEMENTS)) {
        return s_refuse (self, "a queue");
    }
    dt_buffer_t text = {0};
    dtkv_path_t path;
    int code = s_consumer_path (self, name, &text, &path);
    if (code == 0) {
        code = has_rates ? s_fill_rates_at (self, &path) : s_fill_queue_at (self, &path, elements);
    }
    dt_buffer_deinit (&text);
    return code;
}

// --- keys ----------------------------------------------------------------------------------------

static int s_add_position (s_page_t *self)
{
    dtkv_require_array (&self->items, 2);
    const msgpack_slice_t name = msgpack_cursor_bytes (&self->items);
    const uint64_t position = msgpack_cursor_uint_max (&self->items, self->topic->end);
    dt_buffer_t text = {0};
    dtkv_path_t path = {0};
    int code =
        self->items.rc ? s_refuse (self, "a position") : s_consumer_path (self, name, &text, &path);
    if (code == 0 && dtkv_tree_find (self->context->tree, path.data, path.bytes)) {
        code = DTKV_VALUE_EXISTS;
    }
    char digits[24];
    const int bytes = snprintf (digits, sizeof digits, "%" PRIu64, position);
    code = code ? code : dtkv_consumer_add (self->context, &path, digits, (size_t) bytes);
    dt_buffer_deinit (&text);
    return code;
}

static int s_add_member (const s_page_t *self, const char *directory, msgpack_slice_t name,
                         const dt_buffer_t *value, const dtkv_lifetime_t *lifetime)
{
    dtkv_context_t *context = self->context;
    dtkv_member_t member = {.topic = self->topic};
    int code = dtkv_member_locate (&member, context->tree, name, directory, context->why);
    code = code || !member.node ? code : DTKV_VALUE_EXISTS;
    code = code ? code : dtkv_member_store (&member, context, value, lifetime);
    dtkv_member_deinit (&member);
    return code;
}

// Nobody has been told this epoch, so a producer that is still running is fenced.
static int s_add_producer (s_page_t *self)
{
    msgpack_cursor_t *items = &self->items;
    dtkv_producer_t producer = {.epoch = self->context->change.index};
    dtkv_require_array (items, 4);
    const msgpack_slice_t name = msgpack_cursor_bytes (items);
    producer.sequence = msgpack_cursor_uint_max (items, INT64_MAX);
    producer.checkpoint = s_bytes_or_nil (items, PROTOCOL_CHECKPOINT_BYTES_MAX);
    producer.digest = s_bytes_or_nil (items, DTKV_PRODUCER_DIGEST_BYTES);
    dtkv_require (items,
                  !producer.digest.data || producer.digest.bytes == DTKV_PRODUCER_DIGEST_BYTES);
    if (items->rc != 0) {
        return s_refuse (self, "a producer");
    }
    dt_buffer_t value = {0};
    dtkv_producer_write (&producer, &value);
    const int code =
        s_add_member (self, PROTOCOL_TOPIC_PRODUCERS, name, &value, &(dtkv_lifetime_t){0});
    dt_buffer_deinit (&value);
    return code;
}

// The value is judged in a node, by the rule that the reader of a snapshot applies.
static int s_judge_timer (const s_page_t *self, const dt_buffer_t *value,
                          const dtkv_lifetime_t *lifetime)
{
    dtkv_node_t *timer = dtkv_node_new_value_for ("t", 1, value->data, value->bytes, lifetime);
    timer->flags |= DTKV_NODE_TOPIC;
    msgpack_cursor_t messages = {0};
    const uint32_t count = dtkv_timer_is_sound (timer) ? dtkv_timer_messages (timer, &messages) : 0;
    int code = count > self->context->limits->batch_items_max ? DTKV_BATCH_TOO_LARGE : 0;
    for (uint32_t i = 0; code == 0 && i < count; i++) {
        code = s_judge_message (self, &messages);
    }
    if (dtkv_node_is_schedule (timer) && !self->context->has_wall_timers) {
        // Members that run 0.3.0 cannot read the value, and refuse it with the same code.
        code = dtkv_refuse (self->context->why, DTKV_CLIENT_REQ_ERROR,
                            "the topic has a schedule, which needs feature level 11; upgrade all "
                            "nodes, and then run dtctl level raise");
    }
    dtkv_node_destroy (&timer);
    code = code || (count > 0 && messages.rc == 0) ? code : s_refuse (self, "a timer");
    return code ? code : dtkv_quota_judge_publish (self->context, self->path);
}

_Static_assert (PROTOCOL_FILL_TIME_OF_DAY == DTKV_DEADLINE_WALL, "a time of day is stored as sent");

static dtkv_lifetime_t s_read_due (const dtkv_context_t *context, msgpack_cursor_t *cursor)
{
    const uint64_t due = msgpack_cursor_uint (cursor);
    if (due < PROTOCOL_FILL_TIME_OF_DAY) {
        dtkv_require (cursor, due > 0 && due <= DTKV_TTL_MS_MAX);
        return (dtkv_lifetime_t){.ttl_ms = due, .deadline_ms = context->now_ms + due};
    }
    const uint64_t time_ms = due - PROTOCOL_FILL_TIME_OF_DAY;
    const uint64_t left_ms =
        time_ms > context->change.wall_ms ? time_ms - context->change.wall_ms : 1;
    dtkv_require (cursor, time_ms > 0); // To raft, 0 means no deadline.
    // The timer may have been set for the latest possible time, by a clock that was ahead of this one.
    dtkv_require (cursor, left_ms <= DTKV_TTL_MS_MAX + DTKV_TTL_MS_MAX / 2);
    return (dtkv_lifetime_t){.ttl_ms = left_ms < DTKV_TTL_MS_MAX ? left_ms : DTKV_TTL_MS_MAX,
                             .deadline_ms = due};
}

static int s_add_timer (s_page_t *self)
{
    msgpack_cursor_t *items = &self->items;
    const uint32_t elements = msgpack_cursor_array (items);
    dtkv_require (items, elements == 3 || elements == 4);
    const msgpack_slice_t name = msgpack_cursor_bytes (items);
    const dtkv_lifetime_t lifetime = s_read_due (self->context, items);
    const msgpack_slice_t stored = s_bytes_or_nil (items, DTKV_VALUE_BYTES_CEILING);
    const uint64_t writer = self->context->change.writer;
    const uint64_t owner = elements == 4 ? dtkv_topic_read_owner (self->context, items) : writer;
    if (items->rc != 0 || stored.bytes == 0) {
        return s_refuse (self, "a timer");
    }
    if (stored.bytes >
        (size_t) self->context->limits->value_bytes_max + PROTOCOL_TIMER_EXTRA_BYTES) {
        return DTKV_VALUE_TOO_LONG;
    }
    const dt_buffer_t value = {.data = (uint8_t *) stored.data, .bytes = stored.bytes};
    int code = s_judge_timer (self, &value, &lifetime);
    self->context->change.writer = owner;
    code = code ? code : s_add_member (self, PROTOCOL_TOPIC_TIMERS, name, &value, &lifetime);
    self->context->change.writer = writer;
    return code;
}

// Add a key for each item, or none.
static int s_fill_keys (s_page_t *self, int (*add) (s_page_t *))
{
    dtkv_tree_t *tree = self->context->tree;
    dtkv_undo_t undo = {0};
    dt_assert (!tree->undo);
    tree->undo = &undo;
    int code = 0;
    for (uint32_t i = 0; code == 0 && i < self->count; i++) {
        code = add (self);
        raft_pacer_charge (tree->pacer, DTKV_COST_ITEM_NS);
    }
    tree->undo = NULL;
    if (code) {
        dtkv_undo_rollback (&undo, tree);
    } else {
        dtkv_undo_commit (&undo);
    }
    return code;
}

static int s_fill (s_page_t *self, protocol_fill_t kind)
{
    switch (kind) {
    case PROTOCOL_FILL_MESSAGES:
        return s_fill_messages (self);
    case PROTOCOL_FILL_QUEUE:
        return s_fill_queue (self);
    case PROTOCOL_FILL_POSITIONS:
        return s_fill_keys (self, s_add_position);
    case PROTOCOL_FILL_PRODUCERS:
        return s_fill_keys (self, s_add_producer);
    default:
        return s_fill_keys (self, s_add_timer);
    }
}

// --- the question before a restore ---------------------------------------------------------------

static void s_write_used (dt_buffer_t *out, dtkv_used_t used)
{
    msgpack_write_array (out, 3);
    msgpack_write_uint (out, used.keys);
    msgpack_write_uint (out, used.bytes);
    msgpack_write_uint (out, used.disk);
}

static void s_write_quota (const dtkv_context_t *self, const dtkv_quota_t *quota)
{
    const msgpack_slice_t path =
        quota->bound ? quota->bound->quota_path : (msgpack_slice_t){quota->path, quota->path_bytes};
    const uint64_t limits[] = {quota->limits.keys_max, quota->limits.bytes_max,
                               quota->limits.disk_max};
    msgpack_write_array (self->body, 4);
    msgpack_write_bin (self->body, path.data, (uint32_t) path.bytes);
    msgpack_write_uint (self->body, quota->bound ? quota->bound->home : 0);
    s_write_used (self->body, dtkv_quota_used (quota, self->tree));
    msgpack_write_array (self->body, 3);
    for (size_t i = 0; i < 3; i++) {
        if (limits[i] == PROTOCOL_QUOTA_NONE) {
            msgpack_write_nil (self->body);
        } else {
            msgpack_write_uint (self->body, limits[i]);
        }
    }
}

// One restore can fill several topics in several groups, so only the client can add them up.
static int s_tell_quotas (const dtkv_context_t *self, const dtkv_path_t *path)
{
    const dtkv_tree_t *tree = self->tree;
    const dtkv_topic_t *topic = dtkv_topics_find (tree->topics, path->data, path->bytes);
    msgpack_write_array (self->body, 2);
    if (topic && !topic->is_hidden) {
        const dtkv_directory_t *top = dtkv_topic_directory (topic, tree);
        s_write_used (self->body,
                      (dtkv_used_t){top->descendants,
                                    top->below_bytes + dtkv_tree_copied (tree, top), topic->bytes});
    } else {
        msgpack_write_nil (self->body);
    }
    const dtkv_quota_t *lowest = dtkv_quotas_above (tree->quotas, path->data, path->bytes);
    uint32_t count = 0;
    for (const dtkv_quota_t *quota = lowest; quota; quota = quota->above) {
        count++;
    }
    msgpack_write_array (self->body, count);
    for (const dtkv_quota_t *quota = lowest; quota; quota = quota->above) {
        s_write_quota (self, quota);
    }
    return DTKV_SUCCESS;
}

int dtkv_topic_fill (dtkv_context_t *self, const dtkv_request_t *request)
{
    s_page_t page = {self, &request->path, .fields = request->items, .items = request->items};
    msgpack_cursor_skip (&page.items, DTKV_INNER_DEPTH);
    page.count = msgpack_cursor_array (&page.items);
    if (request->fill.kind == PROTOCOL_FILL_NOTHING) {
        const int code =
            page.count > 0 ? s_refuse (&page, "an item") : dtkv_topic_judge_restore (self, request);
        return code ? dtkv_reply_nil (self, code) : s_tell_quotas (self, &request->path);
    }
    int code =
        dtkv_topic_open_unfinished (self, &request->path, request->fill.restore_id, &page.topic);
    code = code ? code : s_fill (&page, (protocol_fill_t) request->fill.kind);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    msgpack_write_uint (self->body, page.topic->end);
    return DTKV_SUCCESS;
}

DTKV_WRITE (topic_fill, 5, s_decode,
            .traits = DTKV_OPEN_ENDED | DTKV_PUBLISHES | DTKV_BYPASSES_TREE,
            .adds_copies = s_has_copies);
