// dtkv_helpers - small functions on numbers, bytes, bodies and replies that all parts of the store use.

#ifndef DTKV_HELPERS_H
#define DTKV_HELPERS_H

#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

static inline uint64_t dtkv_least (uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static inline uint64_t dtkv_left (uint64_t limit, uint64_t used)
{
    return limit > used ? limit - used : 0;
}

static inline uint64_t dtkv_most (uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

static inline int dtkv_slice_compare (msgpack_slice_t one, msgpack_slice_t other)
{
    return dtkv_bytes_compare (one.data, one.bytes, other.data, other.bytes);
}

// The name that follows the first `top_bytes` of a longer path, which are a path themselves.
static inline msgpack_slice_t dtkv_child_name (size_t top_bytes, msgpack_slice_t path)
{
    const size_t skip = top_bytes ? top_bytes + 1 : 0;
    const uint8_t *name = path.data + skip;
    const uint8_t *dot = memchr (name, '.', path.bytes - skip);
    return (msgpack_slice_t) {name, dot ? (size_t) (dot - name) : path.bytes - skip};
}

// Replace a buffer's content. The data must not lie in the buffer.
static inline void dtkv_buffer_set (dt_buffer_t *buffer, const void *data, size_t bytes)
{
    dt_buffer_clear (buffer);
    dt_buffer_append (buffer, data, bytes);
}

static inline msgpack_cursor_t dtkv_cursor_of (const void *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    return cursor;
}

// Fail the cursor unless a condition holds.
static inline void dtkv_require (msgpack_cursor_t *cursor, bool holds)
{
    if (!holds) {
        msgpack_cursor_fail (cursor);
    }
}

// Open an array that must have exactly so many elements.
static inline void dtkv_require_array (msgpack_cursor_t *cursor, uint32_t elements)
{
    dtkv_require (cursor, msgpack_cursor_array (cursor) == elements);
}

// Read over elements that are not known. True if they may say something.
static inline bool dtkv_skip_unknown (msgpack_cursor_t *cursor, uint32_t elements, unsigned depth)
{
    bool unknown = false;
    for (; elements && cursor->rc == 0; elements--) {
        unknown |= msgpack_cursor_take_unknown (cursor, depth);
    }
    return unknown;
}

// Append nil and return the code.
static inline int dtkv_answer_nil (dt_buffer_t *reply, int code)
{
    msgpack_write_nil (reply);
    return code;
}

// Set the text of a refusal, unless `why` is NULL. `code` may be a reason. Returns the code.
int dtkv_refuse (dt_buffer_t *why, int code, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

static inline msgpack_slice_t dtkv_slice_of (const dt_buffer_t *buffer)
{
    return (msgpack_slice_t) {buffer->data, buffer->bytes};
}

#endif // DTKV_HELPERS_H
