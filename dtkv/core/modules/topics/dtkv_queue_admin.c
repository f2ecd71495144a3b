// queue_set, queue_remove, dead_settle and job_cancel. No transaction can contain, and so undo, them.

#include <inttypes.h>

#include "dtkv/core/modules/topics/dtkv_consumer.h"
#include "dtkv/core/modules/topics/dtkv_message.h"
#include "dtkv/core/modules/topics/dtkv_topic_lookup.h"
#include "dtkv/core/ops/dtkv_definition.h"

// Replace the settings that the request gives. Returns 0, or a refusal if one is out of its range.
static int s_read_settings (msgpack_cursor_t *cursor,
                            uint64_t settings[static PROTOCOL_QUEUE_SETTINGS], dt_buffer_t *why)
{
    const uint32_t count = msgpack_cursor_array (cursor);
    if (count > PROTOCOL_QUEUE_SETTINGS) {
        msgpack_cursor_fail (cursor);
        return DTKV_CLIENT_REQ_ERROR;
    }
    int code = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (msgpack_cursor_take_nil (cursor)) {
            continue;
        }
        const protocol_queue_range_t range = protocol_queue_range (i);
        settings[i] = msgpack_cursor_uint (cursor);
        if (i == PROTOCOL_QUEUE_RATE || i == PROTOCOL_QUEUE_KEY_RATE) { // Unless a period follows.
            settings[i + 1] = protocol_queue_range (i + 1).usual;
        }
        if (settings[i] < range.min || settings[i] > range.max) {
            code = dtkv_refuse (why, DTKV_CLIENT_REQ_ERROR,
                                "%s must be from %" PRIu64 " to %" PRIu64 ", but is %" PRIu64,
                                range.name, range.min, range.max, settings[i]);
        }
    }
    return code;
}

// The ranges are checked when the request is applied, where the refusal can name the setting.
static void s_decode_queue_set (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    uint64_t settings[PROTOCOL_QUEUE_SETTINGS];
    request->queue.mode =
        (uint32_t) msgpack_cursor_uint_max (&decoder->cursor, PROTOCOL_TOPIC_DECLARE);
    request->queue.settings = decoder->cursor;
    (void) s_read_settings (&decoder->cursor, settings, NULL);
    request->queue.has_start = dtkv_decoder_more (decoder);
    request->queue.start = request->queue.has_start ? msgpack_cursor_uint (&decoder->cursor) : 0;
}

static bool s_turns_order_on (const dtkv_queue_t *queue, msgpack_cursor_t cursor)
{
    uint64_t settings[PROTOCOL_QUEUE_SETTINGS] = {0};
    (void) s_read_settings (&cursor, settings, NULL);
    return settings[PROTOCOL_QUEUE_ORDER_BY_KEY] > queue->settings[PROTOCOL_QUEUE_ORDER_BY_KEY];
}

// Success would let the caller rely on an order that the queue does not have.
static int s_judge_keeping (const dtkv_queue_t *queue, msgpack_cursor_t cursor, dt_buffer_t *why)
{
    if (s_turns_order_on (queue, cursor)) {
        return dtkv_refuse (why, DTKV_CLIENT_REQ_ERROR,
                            "the queue already exists without order by key, perhaps because "
                            "a worker created it; turn the setting on while the queue has no "
                            "unfinished jobs and no dead letters (see dtctl queue set)");
    }
    return DTKV_SUCCESS_OVERWRITE;
}

// Only the settings that the request gives are compared.
static int s_judge_declared (const dtkv_queue_t *queue, msgpack_cursor_t cursor, dt_buffer_t *why)
{
    uint64_t declared[PROTOCOL_QUEUE_SETTINGS];
    memcpy (declared, queue->settings, sizeof declared);
    (void) s_read_settings (&cursor, declared, NULL);
    if (memcmp (declared, queue->settings, sizeof declared) == 0) {
        return DTKV_SUCCESS_OVERWRITE;
    }
    dt_buffer_clear (why);
    dt_buffer_printf (why, "the queue already exists with other settings: ");
    for (uint32_t i = 0; i < PROTOCOL_QUEUE_SETTINGS; i++) {
        if (declared[i] == queue->settings[i]) {
            continue;
        }
        // Write the setting as the libraries and HTTP do.
        const protocol_queue_range_t range = protocol_queue_range (i);
        for (const char *at = range.name; *at; at++) {
            dt_buffer_append (why, *at == '-' ? "_" : at, 1);
        }
        if (range.max == 1) {
            dt_buffer_printf (why, declared[i] ? " is false, not true; " : " is true, not false; ");
        } else {
            dt_buffer_printf (why, " is %" PRIu64 ", not %" PRIu64 "; ", queue->settings[i],
                              declared[i]);
        }
    }
    dt_buffer_printf (why, "change the declaration, or the queue (see dtctl queue set)");
    return protocol_why_end (why, DTKV_VALUE_EXISTS);
}

// The queue would not know the keys of the jobs that it has.
static int s_judge_order (const dtkv_queue_t *queue, msgpack_cursor_t cursor, dt_buffer_t *why)
{
    if (s_turns_order_on (queue, cursor) &&
        (dtkv_jobs_from (&queue->jobs, 0) || queue->flow.parked.count > 0)) {
        return dtkv_refuse (why, DTKV_CLIENT_REQ_ERROR,
                            "order by key can be turned on only while the queue has no "
                            "unfinished jobs and no dead letters");
    }
    return 0;
}

static int s_set (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_found_queue_t found;
    int code = dtkv_consumer_find_queue (self->tree, request, self->why, &found);
    const bool creates =
        code == DTKV_NOT_FOUND && found.topic && request->queue.mode != PROTOCOL_TOPIC_CHANGE;
    if (code && !creates) {
        return code;
    }
    if (!creates && request->queue.mode == PROTOCOL_TOPIC_CREATE) {
        return dtkv_refuse (self->why, DTKV_IS_TOPIC, "the queue already exists");
    }
    if (!creates && request->queue.mode == PROTOCOL_TOPIC_CREATE_OR_KEEP) {
        return s_judge_keeping (found.queue, request->queue.settings, self->why);
    }
    if (!creates && request->queue.mode == PROTOCOL_TOPIC_DECLARE) {
        return s_judge_declared (found.queue, request->queue.settings, self->why);
    }
    if (request->queue.mode == PROTOCOL_TOPIC_DECLARE &&
        dtkv_consumer_judge_removed (self, &request->path, found.topic)) {
        return DTKV_NOT_FOUND;
    }
    code = request->queue.has_start
               ? dtkv_topic_judge_start (found.topic, request->queue.start, self->why)
               : 0;
    if (code == 0) {
        code = creates ? dtkv_consumer_add_queue (self, &request->path, &found)
                       : s_judge_order (found.queue, request->queue.settings, self->why);
    }
    if (code) {
        return code;
    }
    dtkv_queue_t *queue = dtkv_consumer_open_queue (self, &found);
    msgpack_cursor_t settings = request->queue.settings;
    (void) s_read_settings (&settings, queue->settings, NULL);
    dtkv_queue_follow_settings (queue, self->now_ms);
    if (request->queue.has_start) {
        dtkv_queue_seek (queue, request->queue.start, request->queue.start > found.topic->first);
    }
    return creates ? DTKV_SUCCESS : DTKV_SUCCESS_OVERWRITE;
}

int dtkv_queue_set (dtkv_context_t *self, const dtkv_request_t *request)
{
    uint64_t settings[PROTOCOL_QUEUE_SETTINGS];
    msgpack_cursor_t cursor = request->queue.settings;
    msgpack_cursor_t head = cursor;
    const int code =
        !self->has_level_11 && msgpack_cursor_array (&head) > PROTOCOL_QUEUE_BASIC_SETTINGS
            ? dtkv_refuse (self->why, DTKV_CLIENT_REQ_ERROR, "these settings need feature level 11")
            : s_read_settings (&cursor, settings, self->why);
    return dtkv_reply_nil (self, code ? code : s_set (self, request));
}

static void s_decode_queue_remove (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->queue.id = dtkv_decoder_optional (decoder, UINT64_MAX);
}

int dtkv_queue_remove (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    dtkv_found_queue_t found;
    const int code = dtkv_consumer_find_queue (self->tree, request, self->why, &found);
    if (code == 0) {
        if (self->tree->has_level_13) {
            dtkv_consumer_note_removed (self, path, found.topic);
        }
        dtkv_topics_remove_queue (self->tree->topics, found.topic, found.at);
        dtkv_tree_remove (self->tree, &self->change,
                          dtkv_tree_find (self->tree, path->data, path->bytes), path);
    }
    return dtkv_reply_nil (self, code);
}

static void s_decode_dead_settle (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->queue.action =
        (uint32_t) msgpack_cursor_uint_max (&decoder->cursor, PROTOCOL_DEAD_REDRIVE);
    request->queue.offset = dtkv_decoder_optional (decoder, UINT64_MAX);
    request->queue.count =
        dtkv_decoder_more (decoder) ? msgpack_cursor_uint (&decoder->cursor) : UINT64_MAX;
}

int dtkv_dead_settle (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_found_queue_t found;
    const int code = dtkv_consumer_find_queue (self->tree, request, self->why, &found);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    msgpack_write_uint (self->body,
                        dtkv_queue_settle_dead (dtkv_consumer_open_queue (self, &found),
                                                (protocol_dead_action_t) request->queue.action,
                                                request->queue.offset, request->queue.count));
    return DTKV_SUCCESS;
}

static void s_decode_job_cancel (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    request->queue.offset = msgpack_cursor_uint (cursor);
    request->queue.has_key = dtkv_decoder_more (decoder);
    request->queue.key = 0;
    if (request->queue.has_key && msgpack_cursor_has_bytes (cursor)) {
        request->queue.key = dtkv_key_hash (msgpack_cursor_bytes (cursor));
    } else if (request->queue.has_key) {
        dtkv_require (cursor, !msgpack_cursor_bool (cursor));
    }
}

int dtkv_job_cancel (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_found_queue_t found;
    const int code = dtkv_consumer_find_queue (self->tree, request, self->why, &found);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    dtkv_queue_t *queue = dtkv_consumer_open_queue (self, &found);
    const dtkv_queue_context_t context = dtkv_topics_context (
        self->tree->topics, found.topic, (dtkv_topic_now_t){self->change.wall_ms, self->now_ms});
    const dtkv_cancel_t result =
        dtkv_queue_cancel (queue, request->queue.offset,
                           request->queue.has_key ? &request->queue.key : NULL, &context);
    if (result == DTKV_CANCEL_FULL) {
        return dtkv_reply_nil (
            self, dtkv_refuse (self->why, PROTOCOL_REASON_FIXED_LIMIT,
                               "the queue already has %zu cancelled messages that it has not "
                               "reached, which is the limit; let it catch up, or use a seek",
                               queue->flow.cancelled.count));
    }
    if (result == DTKV_CANCEL_NEEDS_KEY) {
        return dtkv_reply_nil (self, DTKV_SUCCESS);
    }
    msgpack_write_uint (self->body, result == DTKV_CANCEL_DONE);
    return DTKV_SUCCESS;
}

static const char *s_name_setting (uint32_t position)
{
    return position < PROTOCOL_QUEUE_SETTINGS ? protocol_queue_range (position).name : NULL;
}

DTKV_WRITE (queue_set, 3, s_decode_queue_set, .traits = DTKV_OPEN_ENDED | DTKV_FOR_CREATORS,
            .name_setting = s_name_setting);
DTKV_WRITE (queue_remove, 1, s_decode_queue_remove, .traits = DTKV_OPEN_ENDED | DTKV_FOR_CREATORS);
DTKV_WRITE (job_cancel, 2, s_decode_job_cancel, .traits = DTKV_OPEN_ENDED | DTKV_FOR_CREATORS);
DTKV_WRITE (dead_settle, 2, s_decode_dead_settle, .traits = DTKV_OPEN_ENDED | DTKV_FOR_CREATORS);
