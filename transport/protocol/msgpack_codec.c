#include "transport/protocol/msgpack_codec.h"

#include "transport/protocol/protocol_admin.h"

void msgpack_codec_bool (msgpack_codec_t codec, bool *value)
{
    if (codec.in) {
        *value = msgpack_cursor_bool (codec.in);
    } else {
        msgpack_write_bool (codec.out, *value);
    }
}

void msgpack_codec_u32 (msgpack_codec_t codec, uint32_t *value)
{
    if (codec.in) {
        *value = (uint32_t) msgpack_cursor_uint_max (codec.in, UINT32_MAX);
    } else {
        msgpack_write_uint (codec.out, *value);
    }
}

void msgpack_codec_u64 (msgpack_codec_t codec, uint64_t *value)
{
    if (codec.in) {
        *value = msgpack_cursor_uint (codec.in);
    } else {
        msgpack_write_uint (codec.out, *value);
    }
}

void msgpack_codec_flag (msgpack_codec_t codec, bool *value)
{
    if (codec.in) {
        *value = msgpack_cursor_uint_max (codec.in, 1);
    } else {
        msgpack_write_uint (codec.out, *value);
    }
}

void msgpack_codec_bin (msgpack_codec_t codec, msgpack_slice_t *value)
{
    if (codec.in) {
        *value = msgpack_cursor_bytes (codec.in);
    } else {
        msgpack_write_bin (codec.out, value->data, (uint32_t) value->bytes);
    }
}

void msgpack_codec_str (msgpack_codec_t codec, msgpack_slice_t *value)
{
    if (codec.in) {
        *value = msgpack_cursor_bytes (codec.in);
    } else {
        msgpack_write_str (codec.out, value->data, (uint32_t) value->bytes);
    }
}

void msgpack_codec_text (msgpack_codec_t codec, char *text, size_t room)
{
    if (codec.in) {
        memset (text, 0, room);
        protocol_text_read (codec.in, text, room);
    } else {
        // A text that fills its field is cut, so that whatever is written can be read again.
        msgpack_write_str (codec.out, text, (uint32_t) strnlen (text, room - 1));
    }
}

void msgpack_codec_count (msgpack_codec_t codec, uint32_t *count, uint32_t count_max)
{
    if (codec.in) {
        const uint32_t items = msgpack_cursor_array (codec.in);
        msgpack_codec_require (codec, items <= count_max);
        *count = items <= count_max ? items : 0;
    } else {
        dt_assert (*count <= count_max);
        msgpack_write_array (codec.out, *count);
    }
}

void msgpack_codec_u32s (msgpack_codec_t codec, uint32_t *values, uint32_t *count,
                         uint32_t count_max)
{
    msgpack_codec_count (codec, count, count_max);
    for (uint32_t i = 0; i < *count; i++) {
        msgpack_codec_u32 (codec, &values[i]);
    }
}
