// client_cursor - reading arrays to which later versions of a node may add elements.

#ifndef CLIENT_CURSOR_H
#define CLIENT_CURSOR_H

#include "dtkv/client/wire/client_body.h"

static inline msgpack_cursor_t client_cursor_of (const dt_result_t *result)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    return cursor;
}

// Enter an array of at least `known` elements. Returns how many more it has, to be skipped.
static inline uint32_t client_cursor_enter (msgpack_cursor_t *cursor, uint32_t known)
{
    const uint32_t elements = msgpack_cursor_array (cursor);
    if (elements < known) {
        msgpack_cursor_fail (cursor);
        return 0;
    }
    return elements - known;
}

static inline void client_cursor_skip (msgpack_cursor_t *cursor, uint32_t elements)
{
    for (; elements && !cursor->rc; elements--) {
        msgpack_cursor_skip (cursor, MSGPACK_DEPTH_MAX);
    }
}

static inline dt_bytes_t client_cursor_bytes (msgpack_cursor_t *cursor)
{
    const msgpack_slice_t slice = msgpack_cursor_bytes (cursor);
    return dt_bytes (slice.data, slice.bytes);
}

// The data is NULL for nil.
static inline dt_bytes_t client_cursor_value (msgpack_cursor_t *cursor)
{
    return msgpack_cursor_take_nil (cursor) ? dt_bytes (NULL, 0) : client_cursor_bytes (cursor);
}

static inline dt_iterator_t client_cursor_items (msgpack_cursor_t *cursor)
{
    const uint32_t count = msgpack_cursor_array (cursor);
    return (dt_iterator_t) {.place = cursor->place, .end = cursor->end, .left = count};
}

static inline bool client_cursor_resume (const dt_iterator_t *iterator, msgpack_cursor_t *cursor)
{
    if (iterator->left == 0) {
        return false;
    }
    msgpack_cursor_init (cursor, iterator->place, (size_t) (iterator->end - iterator->place));
    return true;
}

static inline bool client_cursor_suspend (dt_iterator_t *iterator, const msgpack_cursor_t *cursor)
{
    iterator->place = cursor->place;
    iterator->malformed = cursor->rc != 0;
    iterator->left = iterator->malformed ? 0 : iterator->left - 1;
    return !iterator->malformed;
}

#endif // CLIENT_CURSOR_H
