#include "transport/protocol/protocol_revival.h"

#include "transport/protocol/msgpack_codec.h"

enum { REVIVE_ELEMENTS = 4 };

void protocol_revive_write (const protocol_revive_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, REVIVE_ELEMENTS);
    msgpack_write_uint (out, self->group);
    msgpack_write_uint (out, self->is_dry_run);
    msgpack_write_uint (out, self->source);
    msgpack_write_uint (out, self->last_index);
}

// An argument that is not known here could be one that restricts the revival, so it is refused.
bool protocol_revive_read (protocol_revive_t *self, msgpack_slice_t body)
{
    static const uint64_t limits[REVIVE_ELEMENTS] = {UINT32_MAX, 1, UINT32_MAX, UINT64_MAX};
    uint64_t numbers[REVIVE_ELEMENTS] = {0};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    for (uint32_t i = 0; i < elements && i < REVIVE_ELEMENTS; i++) {
        if (!msgpack_cursor_take_nil (&cursor)) {
            numbers[i] = msgpack_cursor_uint_max (&cursor, limits[i]);
        }
    }
    *self = (protocol_revive_t){(uint32_t) numbers[0], numbers[1] != 0, (uint32_t) numbers[2],
                                numbers[3]};
    return msgpack_cursor_finished (&cursor) && self->group != 0;
}

// What follows the known elements is not looked at.
static void s_revived (msgpack_codec_t codec, protocol_revived_t *self)
{
    (void) msgpack_codec_enter (codec, 8, 0);
    msgpack_codec_u64 (codec, &self->revival);
    msgpack_codec_u32 (codec, &self->source);
    msgpack_codec_u64 (codec, &self->last_index);
    msgpack_codec_u64 (codec, &self->last_wall_ms);
    msgpack_codec_u64 (codec, &self->commit_index);
    msgpack_codec_bool (codec, &self->drops_commits);
    msgpack_codec_u32s (codec, self->invited.ids, &self->invited.count, PROTOCOL_MEMBERS_MAX);
    msgpack_codec_u32s (codec, self->left_out.ids, &self->left_out.count, PROTOCOL_MEMBERS_MAX);
}

void protocol_revived_write (const protocol_revived_t *self, dt_buffer_t *out)
{
    s_revived (msgpack_writing (out), (protocol_revived_t *) self);
}

bool protocol_revived_read (protocol_revived_t *self, msgpack_slice_t body)
{
    const msgpack_codec_t codec = MSGPACK_READING (body.data, body.bytes);
    *self = (protocol_revived_t){0};
    s_revived (codec, self);
    return codec.in->rc == 0;
}
