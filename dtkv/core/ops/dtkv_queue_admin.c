// queue_set, queue_remove and dead_settle. Transactions cannot contain them, so they are never undone.

#include <inttypes.h>

#include "dtkv/core/ops/dtkv_consumer.h"
#include "dtkv/core/ops/dtkv_decoder.h"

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
        if (settings[i] < range.min || settings[i] > range.max) {
            code = dtkv_topic_refuse (why, DTKV_CLIENT_REQ_ERROR,
                                      "%s must be from %" PRIu64 " to %" PRIu64 ", but is %" PRIu64,
                                      range.name, range.min, range.max, settings[i]);
        }
    }
    return code;
}

// The ranges are checked when the request is applied, where the refusal can name the setting.
int dtkv_decode_queue_set (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    uint64_t settings[PROTOCOL_QUEUE_SETTINGS];
    dtkv_decoder_open (decoder, 3);
    dtkv_decoder_path (decoder, &request->path);
    request->mode = msgpack_cursor_uint_max (&decoder->cursor, PROTOCOL_TOPIC_CREATE_OR_KEEP);
    request->items = decoder->cursor;
    (void) s_read_settings (&decoder->cursor, settings, NULL);
    request->value_nil = !dtkv_decoder_more (decoder);
    request->number = request->value_nil ? 0 : msgpack_cursor_uint (&decoder->cursor);
    return dtkv_decoder_close (decoder);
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
        return dtkv_topic_refuse (why, DTKV_CLIENT_REQ_ERROR,
                                  "the queue already exists without order by key, perhaps because "
                                  "a worker created it; turn the setting on while the queue has no "
                                  "unfinished jobs and no dead letters (see dtctl queue set)");
    }
    return DTKV_SUCCESS_OVERWRITE;
}

// The queue would not know the keys of the jobs that it has.
static int s_judge_order (const dtkv_queue_t *queue, msgpack_cursor_t cursor, dt_buffer_t *why)
{
    if (s_turns_order_on (queue, cursor) && dtkv_jobs_from (&queue->jobs, 0)) {
        return dtkv_topic_refuse (why, DTKV_CLIENT_REQ_ERROR,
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
        code == DTKV_NOT_FOUND && found.topic && request->mode != PROTOCOL_TOPIC_CHANGE;
    if (code && !creates) {
        return code;
    }
    if (!creates && request->mode == PROTOCOL_TOPIC_CREATE) {
        return dtkv_topic_refuse (self->why, DTKV_IS_TOPIC, "the queue already exists");
    }
    if (!creates && request->mode == PROTOCOL_TOPIC_CREATE_OR_KEEP) {
        return s_judge_keeping (found.queue, request->items, self->why);
    }
    code =
        request->value_nil ? 0 : dtkv_topic_judge_start (found.topic, request->number, self->why);
    if (code == 0) {
        code = creates ? dtkv_consumer_add_queue (self, &request->path, &found)
                       : s_judge_order (found.queue, request->items, self->why);
    }
    if (code) {
        return code;
    }
    dtkv_queue_t *queue = dtkv_consumer_open_queue (self, &found);
    msgpack_cursor_t settings = request->items;
    (void) s_read_settings (&settings, queue->settings, NULL);
    if (!request->value_nil) {
        dtkv_queue_seek (queue, request->number, request->number > found.topic->first);
    }
    return creates ? DTKV_SUCCESS : DTKV_SUCCESS_OVERWRITE;
}

int dtkv_queue_set (dtkv_context_t *self, const dtkv_request_t *request)
{
    uint64_t settings[PROTOCOL_QUEUE_SETTINGS];
    msgpack_cursor_t cursor = request->items;
    const int code = s_read_settings (&cursor, settings, self->why);
    return dtkv_reply_nil (self, code ? code : s_set (self, request));
}

int dtkv_decode_queue_remove (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_decoder_open (decoder, 1);
    dtkv_decoder_path (decoder, &request->path);
    request->queue_id = dtkv_decoder_optional (decoder, UINT64_MAX);
    return dtkv_decoder_close (decoder);
}

int dtkv_queue_remove (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    dtkv_found_queue_t found;
    const int code = dtkv_consumer_find_queue (self->tree, request, self->why, &found);
    if (code == 0) {
        dtkv_topics_remove_queue (self->tree->topics, found.topic, found.at);
        dtkv_tree_remove (self->tree, &self->change,
                          dtkv_tree_find (self->tree, path->data, path->bytes), path);
    }
    return dtkv_reply_nil (self, code);
}

int dtkv_decode_dead_settle (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_decoder_open (decoder, 2);
    dtkv_decoder_path (decoder, &request->path);
    request->mode = msgpack_cursor_uint_max (&decoder->cursor, PROTOCOL_DEAD_REDRIVE);
    request->number = dtkv_decoder_optional (decoder, UINT64_MAX);
    request->items_max =
        dtkv_decoder_more (decoder) ? msgpack_cursor_uint (&decoder->cursor) : UINT64_MAX;
    return dtkv_decoder_close (decoder);
}

int dtkv_dead_settle (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_found_queue_t found;
    const int code = dtkv_consumer_find_queue (self->tree, request, self->why, &found);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    msgpack_write_uint (self->body, dtkv_queue_settle_dead (dtkv_consumer_open_queue (self, &found),
                                                            (protocol_dead_action_t) request->mode,
                                                            request->number, request->items_max));
    return DTKV_SUCCESS;
}
