#include "dtkv/core/modules/topics/dtkv_tap_step.h"

#include "transport/protocol/msgpack_codec.h"

static bool s_step (msgpack_codec_t codec, dtkv_tap_step_t *self)
{
    msgpack_codec_exactly (codec, 13);
    msgpack_codec_u32 (codec, &self->kind);
    msgpack_codec_u64 (codec, &self->name.id);
    msgpack_codec_u64 (codec, &self->stamp);
    msgpack_codec_u64 (codec, &self->writer);
    msgpack_codec_u64 (codec, &self->number);
    msgpack_codec_u32 (codec, &self->topic_group);
    msgpack_codec_u32 (codec, &self->group);
    msgpack_codec_u32 (codec, &self->above);
    msgpack_codec_u32 (codec, &self->code);
    msgpack_codec_require (codec, self->above <= DTKV_ABOVE_TAPPED && self->code <= UINT16_MAX);
    msgpack_codec_bin (codec, &self->name.topic);
    msgpack_codec_bin (codec, &self->name.source);
    msgpack_codec_bin (codec, &self->path);
    msgpack_codec_bin (codec, &self->data);
    return msgpack_codec_finish (codec, 0) == 0;
}

void dtkv_tap_step_write (const dtkv_tap_step_t *self, dt_buffer_t *out)
{
    (void) s_step (msgpack_writing (out), (dtkv_tap_step_t *) self);
}

bool dtkv_tap_step_read (dtkv_tap_step_t *self, msgpack_slice_t encoded)
{
    return s_step (MSGPACK_READING (encoded.data, encoded.bytes), self);
}

dtkv_tap_step_t dtkv_tap_describe (const dtkv_tap_t *tap)
{
    return (dtkv_tap_step_t){.name = dtkv_tap_name (tap),
                             .stamp = tap->stamp,
                             .writer = tap->writer,
                             .topic_group = tap->group};
}
