#include "transport/protocol/protocol_revival.h"

#include "transport/protocol/msgpack_codec.h"

// Whether the next argument is neither left out nor nil.
static bool s_is_given (msgpack_codec_t codec, uint32_t *rest)
{
    return msgpack_codec_take (rest, 1) && !msgpack_codec_nil (codec, false);
}

static void s_revive (msgpack_codec_t codec, protocol_revive_t *self)
{
    uint32_t rest = msgpack_codec_enter (codec, 1, 3);
    msgpack_codec_u32 (codec, &self->group);
    if (s_is_given (codec, &rest)) {
        msgpack_codec_flag (codec, &self->is_dry_run);
    }
    if (s_is_given (codec, &rest)) {
        msgpack_codec_u32 (codec, &self->source);
    }
    if (s_is_given (codec, &rest)) {
        msgpack_codec_u64 (codec, &self->last_index);
    }
}

void protocol_revive_write (const protocol_revive_t *self, dt_buffer_t *out)
{
    s_revive (msgpack_writing (out), (protocol_revive_t *) self);
}

// An argument that is not known here could be one that restricts the revival, so it is refused.
bool protocol_revive_read (protocol_revive_t *self, msgpack_slice_t body)
{
    const msgpack_codec_t codec = MSGPACK_READING (body.data, body.bytes);
    *self = (protocol_revive_t){0};
    s_revive (codec, self);
    return msgpack_cursor_finished (codec.in) && self->group != 0;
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
