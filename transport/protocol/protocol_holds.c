#include "transport/protocol/protocol_holds.h"

#include "transport/protocol/msgpack_codec.h"

static void s_holds (msgpack_codec_t codec, protocol_holds_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 8, 0);
    msgpack_codec_u64 (codec, &self->position);
    msgpack_codec_u64 (codec, &self->written_position);
    msgpack_codec_u64 (codec, &self->written_ms);
    msgpack_codec_u32 (codec, &self->count);
    msgpack_codec_u32 (codec, &self->promises);
    msgpack_codec_u32 (codec, &self->in_doubt);
    msgpack_codec_bin (codec, &self->items);
    msgpack_codec_u64 (codec, &self->next_id);
    msgpack_codec_leave (codec, rest);
}

void protocol_holds_write (const protocol_holds_t *self, dt_buffer_t *out)
{
    s_holds (msgpack_writing (out), (protocol_holds_t *) self);
}

bool protocol_holds_read (protocol_holds_t *self, msgpack_slice_t body)
{
    const msgpack_codec_t codec = MSGPACK_READING (body.data, body.bytes);
    *self = (protocol_holds_t){0};
    s_holds (codec, self);
    return msgpack_cursor_finished (codec.in);
}

static void s_hold (msgpack_codec_t codec, protocol_hold_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 8, 0);
    msgpack_codec_u64 (codec, &self->id);
    msgpack_codec_u32 (codec, &self->home);
    msgpack_codec_u32 (codec, &self->state);
    msgpack_codec_u64 (codec, &self->began_ms);
    msgpack_codec_str (codec, &self->principal);
    msgpack_codec_u32 (codec, &self->paths_count);
    msgpack_codec_bin (codec, &self->paths);
    msgpack_codec_bin (codec, &self->groups);
    msgpack_codec_leave (codec, rest);
}

void protocol_hold_write (const protocol_hold_t *self, dt_buffer_t *out)
{
    s_hold (msgpack_writing (out), (protocol_hold_t *) self);
}

bool protocol_hold_next (protocol_hold_t *self, msgpack_slice_t *run)
{
    const msgpack_codec_t codec = MSGPACK_READING (run->data, run->bytes);
    *self = (protocol_hold_t){0};
    s_hold (codec, self);
    if (codec.in->rc != 0) {
        return false;
    }
    *run = (msgpack_slice_t){codec.in->place, msgpack_cursor_left (codec.in)};
    return true;
}
