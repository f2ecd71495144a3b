// msgpack_codec - lets one function both write and read a record, so its fields are listed once.
//
// A record is an array to which later versions may append elements:
//
//     uint32_t rest = msgpack_codec_enter (codec, 2, self->has_size);
//     msgpack_codec_u32 (codec, &self->id);
//     msgpack_codec_bool (codec, &self->is_up);
//     if (msgpack_codec_take (&rest, 1)) {
//         msgpack_codec_u64 (codec, &self->size);
//     }
//     msgpack_codec_leave (codec, rest);
//
// Such a function must not change the record while it writes. While it reads, a refusal sticks to
// the cursor, and slices point into the input. If it looks at a field before reading it, as for
// `has_size` here, its callers must initialize the record.

#ifndef MSGPACK_CODEC_H
#define MSGPACK_CODEC_H

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

// Exactly one of the two is set.
typedef struct {
    msgpack_cursor_t *in;
    dt_buffer_t *out;
} msgpack_codec_t;

static inline msgpack_codec_t msgpack_writing (dt_buffer_t *out)
{
    return (msgpack_codec_t) {.out = out};
}

static inline msgpack_codec_t msgpack_reading (msgpack_cursor_t *cursor, const void *data,
                                               size_t bytes)
{
    msgpack_cursor_init (cursor, data, bytes);
    return (msgpack_codec_t) {.in = cursor};
}

// The same, with a cursor that lasts until the end of the enclosing block.
#define MSGPACK_READING(data, bytes) msgpack_reading (&(msgpack_cursor_t) {0}, data, bytes)

// Refuse what is being read unless it is valid.
static inline void msgpack_codec_require (msgpack_codec_t codec, bool is_valid)
{
    if (codec.in && !is_valid) {
        msgpack_cursor_fail (codec.in);
    }
}

// Begin an array that has at least `required` elements. A writer gives it `optional` more. Returns
// how many it has beyond the required ones.
static inline uint32_t msgpack_codec_enter (msgpack_codec_t codec, uint32_t required,
                                            uint32_t optional)
{
    if (codec.out) {
        msgpack_write_array (codec.out, required + optional);
        return optional;
    }
    dt_assert (codec.in);
    const uint32_t count = msgpack_cursor_array (codec.in);
    msgpack_codec_require (codec, count >= required);
    return count >= required ? count - required : 0;
}

// Begin an array that has exactly so many elements.
static inline void msgpack_codec_exactly (msgpack_codec_t codec, uint32_t count)
{
    msgpack_codec_require (codec, msgpack_codec_enter (codec, count, 0) == 0);
}

// Whether the array has `count` more elements. If so, `*rest` no longer counts them.
static inline bool msgpack_codec_take (uint32_t *rest, uint32_t count)
{
    const bool has = *rest >= count;
    *rest -= has ? count : 0;
    return has;
}

// Whether an object of this kind comes next. A writer says so itself, with `is_written`.
static inline bool msgpack_codec_is_next (msgpack_codec_t codec, msgpack_kind_t kind,
                                          bool is_written)
{
    return codec.in ? msgpack_cursor_kind (codec.in) == kind : is_written;
}

// End an array. The elements that are left come from a later version, and may nest `depth` deep.
static inline void msgpack_codec_skip (msgpack_codec_t codec, uint32_t rest, unsigned depth)
{
    dt_assert (codec.in || rest == 0);
    for (; rest > 0 && codec.in->rc == 0; rest--) {
        msgpack_cursor_skip (codec.in, depth);
    }
}

static inline void msgpack_codec_leave (msgpack_codec_t codec, uint32_t rest)
{
    msgpack_codec_skip (codec, rest, MSGPACK_DEPTH_MAX);
}

// End the outermost array. DT_ERR_MALFORMED if anything was refused, or if bytes are left.
static inline int msgpack_codec_finish (msgpack_codec_t codec, uint32_t rest)
{
    msgpack_codec_leave (codec, rest);
    return codec.out || msgpack_cursor_finished (codec.in) ? 0 : DT_ERR_MALFORMED;
}

// Write a nil if `is_written`, or read one if it comes next. Returns whether there was one.
static inline bool msgpack_codec_nil (msgpack_codec_t codec, bool is_written)
{
    if (codec.out && is_written) {
        msgpack_write_nil (codec.out);
    }
    return codec.in ? msgpack_cursor_take_nil (codec.in) : is_written;
}

void msgpack_codec_bool (msgpack_codec_t codec, bool *value);
void msgpack_codec_u32 (msgpack_codec_t codec, uint32_t *value);
void msgpack_codec_u64 (msgpack_codec_t codec, uint64_t *value);

// A boolean as the number 0 or 1.
void msgpack_codec_flag (msgpack_codec_t codec, bool *value);

// These differ only in what they write. Each reads both kinds.
void msgpack_codec_bin (msgpack_codec_t codec, msgpack_slice_t *value);
void msgpack_codec_str (msgpack_codec_t codec, msgpack_slice_t *value);

// A text in a field of `room` bytes. A reader refuses one that has a NUL or leaves no space for one.
void msgpack_codec_text (msgpack_codec_t codec, char *text, size_t room);

// The header of a list, whose items the caller passes next. A longer list is refused, and counts 0.
void msgpack_codec_count (msgpack_codec_t codec, uint32_t *count, uint32_t count_max);

// A whole list of numbers.
void msgpack_codec_u32s (msgpack_codec_t codec, uint32_t *values, uint32_t *count,
                         uint32_t count_max);

#endif // MSGPACK_CODEC_H
