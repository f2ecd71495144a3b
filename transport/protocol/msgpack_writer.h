// msgpack_writer - pack msgpack straight into a dt_buffer_t.
//
// msgpack-c packs (docs/design/network.md): its template is compiled for our memory, so that nothing is
// copied on the way and no library is linked. Every function appends one object, or the header of
// one whose content the caller appends next, in its smallest encoding. Nothing here can fail:
// lengths and counts are below 2^32 by the limits of the protocol, which the callers keep.

#ifndef MSGPACK_WRITER_H
#define MSGPACK_WRITER_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include <msgpack/pack_define.h>
#include <msgpack/timestamp.h>

#include "base/dt_buffer.h"

// The most bytes a number or header takes.
#define MSGPACK_HEADER_BYTES_MAX 9

// The msgpack_put functions write at `place`, where MSGPACK_HEADER_BYTES_MAX bytes must be free,
// and return the place behind what they wrote. These are made by the template:
//
//     msgpack_put_nil, _true, _false (place)
//     msgpack_put_uint64, _int64 (place, value)
//     msgpack_put_array, _map (place, count)        the header
//     msgpack_put_str, _bin (place, bytes)          the header
//     msgpack_put_fix_uint32, _fix_uint64, _fix_int32 (place, value)
//                                                   at full width, to be changed in its place later
#define msgpack_pack_inline_func(name)        static inline uint8_t *msgpack_put##name
#define msgpack_pack_inline_func_fixint(name) static inline uint8_t *msgpack_put_fix##name
#define msgpack_pack_user                     uint8_t *
#define msgpack_pack_append_buffer(place, data, bytes)                                             \
    return ((uint8_t *) memcpy (place, data, bytes) + (bytes))
// The template calls this one by its full name.
#define msgpack_pack_ext(place, bytes, type) ((place) = msgpack_put_ext (place, bytes, type))
#include <msgpack/pack_template.h>
#undef msgpack_pack_ext

// An integer that is not negative, as nearly all are.
static inline uint8_t *msgpack_put_uint (uint8_t *place, uint64_t value)
{
    return msgpack_put_uint64 (place, value);
}

// The header of a bin at full width, which the template has not.
static inline uint8_t *msgpack_put_fix_bin (uint8_t *place, uint32_t bytes)
{
    uint8_t *end = msgpack_put_fix_uint32 (place, bytes);
    *place = 0xc6;
    return end;
}

static inline void msgpack_write_nil (dt_buffer_t *buffer)
{
    msgpack_put_nil (dt_buffer_reserve (buffer, 1));
    buffer->bytes++;
}

static inline void msgpack_write_bool (dt_buffer_t *buffer, bool value)
{
    uint8_t *place = dt_buffer_reserve (buffer, 1);
    value ? msgpack_put_true (place) : msgpack_put_false (place);
    buffer->bytes++;
}

static inline void msgpack_write_uint (dt_buffer_t *buffer, uint64_t value)
{
    uint8_t *place = dt_buffer_reserve (buffer, MSGPACK_HEADER_BYTES_MAX);
    buffer->bytes += (size_t) (msgpack_put_uint64 (place, value) - place);
}

// An integer of either sign.
static inline void msgpack_write_int (dt_buffer_t *buffer, int64_t value)
{
    uint8_t *place = dt_buffer_reserve (buffer, MSGPACK_HEADER_BYTES_MAX);
    buffer->bytes += (size_t) (msgpack_put_int64 (place, value) - place);
}

// The header of an array: `count` objects follow.
static inline void msgpack_write_array (dt_buffer_t *buffer, uint32_t count)
{
    uint8_t *place = dt_buffer_reserve (buffer, MSGPACK_HEADER_BYTES_MAX);
    buffer->bytes += (size_t) (msgpack_put_array (place, count) - place);
}

// The header of a map: `count` pairs follow.
static inline void msgpack_write_map (dt_buffer_t *buffer, uint32_t count)
{
    uint8_t *place = dt_buffer_reserve (buffer, MSGPACK_HEADER_BYTES_MAX);
    buffer->bytes += (size_t) (msgpack_put_map (place, count) - place);
}

// A bin. data may be NULL when bytes is 0.
static inline void msgpack_write_bin (dt_buffer_t *buffer, const void *data, uint32_t bytes)
{
    uint8_t *start = dt_buffer_reserve (buffer, MSGPACK_HEADER_BYTES_MAX + (size_t) bytes);
    uint8_t *place = msgpack_put_bin (start, bytes);
    if (bytes) {
        memcpy (place, data, bytes);
    }
    buffer->bytes += (size_t) (place - start) + bytes;
}

// A str. data may be NULL when bytes is 0.
static inline void msgpack_write_str (dt_buffer_t *buffer, const void *data, uint32_t bytes)
{
    uint8_t *start = dt_buffer_reserve (buffer, MSGPACK_HEADER_BYTES_MAX + (size_t) bytes);
    uint8_t *place = msgpack_put_str (start, bytes);
    if (bytes) {
        memcpy (place, data, bytes);
    }
    buffer->bytes += (size_t) (place - start) + bytes;
}

// A str from a zero-terminated string.
static inline void msgpack_write_text (dt_buffer_t *buffer, const char *text)
{
    msgpack_write_str (buffer, text, (uint32_t) strlen (text));
}

#endif // MSGPACK_WRITER_H
