#include "transport/protocol/protocol_subtree.h"

#include "transport/protocol/msgpack_codec.h"

static void s_departure (msgpack_codec_t codec, protocol_departure_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 10, 0);
    msgpack_codec_u64 (codec, &self->token);
    msgpack_codec_u32 (codec, &self->phase);
    msgpack_codec_bin (codec, &self->path);
    msgpack_codec_u32 (codec, &self->target);
    msgpack_codec_u32 (codec, &self->holder);
    msgpack_codec_u64 (codec, &self->attempt);
    msgpack_codec_u64 (codec, &self->keys);
    msgpack_codec_u64 (codec, &self->bytes);
    msgpack_codec_str (codec, &self->note);
    msgpack_codec_u64 (codec, &self->disk_bytes);
    msgpack_codec_skip (codec, rest, MSGPACK_REQUEST_DEPTH_MAX);
}

static void s_arrival (msgpack_codec_t codec, protocol_arrival_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 5, 0);
    msgpack_codec_u32 (codec, &self->source);
    msgpack_codec_bin (codec, &self->path);
    msgpack_codec_u64 (codec, &self->keys);
    msgpack_codec_u64 (codec, &self->bytes);
    msgpack_codec_u64 (codec, &self->disk_bytes);
    msgpack_codec_skip (codec, rest, MSGPACK_REQUEST_DEPTH_MAX);
}

static void s_status (msgpack_codec_t codec, protocol_subtree_status_t *self)
{
    const bool has_more = self->clients.bytes + self->line.bytes > 0 || self->is_blank;
    uint32_t rest = msgpack_codec_enter (codec, 6, has_more ? 3 : 0);
    s_departure (codec, &self->departure);
    s_arrival (codec, &self->arrival);
    msgpack_codec_u64 (codec, &self->leftover_keys);
    msgpack_codec_u64 (codec, &self->switch_index);
    msgpack_codec_u64 (codec, &self->index_offset);
    msgpack_codec_bin (codec, &self->ended);
    if (msgpack_codec_take (&rest, 3)) {
        msgpack_codec_bin (codec, &self->clients);
        msgpack_codec_bin (codec, &self->line);
        msgpack_codec_bool (codec, &self->is_blank);
    }
    msgpack_codec_skip (codec, rest, MSGPACK_REQUEST_DEPTH_MAX);
}

void protocol_subtree_status_write (const protocol_subtree_status_t *self, dt_buffer_t *out)
{
    s_status (msgpack_writing (out), (protocol_subtree_status_t *) self);
}

bool protocol_subtree_status_read (protocol_subtree_status_t *self, msgpack_slice_t body)
{
    const msgpack_codec_t codec = MSGPACK_READING (body.data, body.bytes);
    *self = (protocol_subtree_status_t){0};
    s_status (codec, self);
    return msgpack_cursor_finished (codec.in);
}

static void s_waiting (msgpack_codec_t codec, protocol_waiting_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 4, 0);
    msgpack_codec_u64 (codec, &self->token);
    msgpack_codec_bin (codec, &self->path);
    msgpack_codec_require (codec, self->path.bytes <= PROTOCOL_LINE_PATH_BYTES_MAX);
    msgpack_codec_u32 (codec, &self->target);
    msgpack_codec_bin (codec, &self->note);
    msgpack_codec_skip (codec, rest, MSGPACK_REQUEST_DEPTH_MAX);
}

void protocol_waiting_write (const protocol_waiting_t *self, dt_buffer_t *out)
{
    s_waiting (msgpack_writing (out), (protocol_waiting_t *) self);
}

bool protocol_waiting_next (protocol_waiting_t *self, msgpack_slice_t *run)
{
    if (run->bytes == 0) {
        return false;
    }
    const msgpack_codec_t codec = MSGPACK_READING (run->data, run->bytes);
    *self = (protocol_waiting_t){0};
    s_waiting (codec, self);
    if (codec.in->rc != 0) {
        return false;
    }
    const size_t left = msgpack_cursor_left (codec.in);
    *run = (msgpack_slice_t){run->data + run->bytes - left, left};
    return true;
}

static void s_check (msgpack_codec_t codec, protocol_subtree_check_t *self)
{
    uint32_t rest = msgpack_codec_enter (codec, 10, self->enclaves.bytes > 0);
    msgpack_codec_u64 (codec, &self->keys);
    msgpack_codec_u64 (codec, &self->bytes);
    msgpack_codec_u32 (codec, &self->key_bytes_max);
    msgpack_codec_u32 (codec, &self->value_bytes_max);
    msgpack_codec_u32 (codec, &self->depth_max);
    msgpack_codec_u64 (codec, &self->leased_keys);
    msgpack_codec_u64 (codec, &self->keys_free);
    msgpack_codec_u64 (codec, &self->bytes_free);
    msgpack_codec_u64 (codec, &self->disk_bytes);
    msgpack_codec_u64 (codec, &self->disk_free);
    if (msgpack_codec_take (&rest, 1)) {
        msgpack_codec_bin (codec, &self->enclaves);
    }
    msgpack_codec_skip (codec, rest, MSGPACK_REQUEST_DEPTH_MAX);
}

void protocol_subtree_check_write (const protocol_subtree_check_t *self, dt_buffer_t *out)
{
    s_check (msgpack_writing (out), (protocol_subtree_check_t *) self);
}

bool protocol_subtree_check_read (protocol_subtree_check_t *self, msgpack_slice_t body)
{
    const msgpack_codec_t codec = MSGPACK_READING (body.data, body.bytes);
    self->enclaves = (msgpack_slice_t){0};
    s_check (codec, self);
    return msgpack_cursor_finished (codec.in);
}

const char *protocol_subtree_lower_limit (const protocol_subtree_check_t *source,
                                          const protocol_subtree_check_t *target)
{
    if (target->key_bytes_max < source->key_bytes_max) {
        return "key-bytes-max";
    }
    if (target->value_bytes_max < source->value_bytes_max) {
        return "value-bytes-max";
    }
    return target->depth_max < source->depth_max ? "depth-max" : NULL;
}
