#include "transport/protocol/protocol_admin.h"

#include <string.h>

#include "base/dt_error.h"
#include "transport/protocol/msgpack_writer.h"

enum { SKIP_DEPTH = MSGPACK_REQUEST_DEPTH_MAX - 2 };

void protocol_ids_write (dt_buffer_t *body, const uint32_t *ids, uint32_t count)
{
    msgpack_write_array (body, count);
    for (uint32_t i = 0; i < count; i++) {
        msgpack_write_uint (body, ids[i]);
    }
}

void protocol_place_write (dt_buffer_t *body, uint32_t id, const char *peer, const char *service,
                           uint32_t succeeds)
{
    msgpack_write_array (body, succeeds ? 4 : 3);
    msgpack_write_uint (body, id);
    msgpack_write_text (body, peer);
    msgpack_write_text (body, service);
    if (succeeds) {
        msgpack_write_uint (body, succeeds);
    }
}

void protocol_number_write (dt_buffer_t *body, uint64_t number)
{
    msgpack_write_array (body, 1);
    msgpack_write_uint (body, number);
}

void protocol_text_read (msgpack_cursor_t *cursor, char *text, size_t room)
{
    msgpack_slice_t slice = msgpack_cursor_bytes (cursor);
    if (cursor->rc != 0 || slice.bytes >= room ||
        (slice.bytes > 0 && memchr (slice.data, 0, slice.bytes))) {
        msgpack_cursor_fail (cursor);
        return;
    }
    if (slice.bytes > 0) {
        memcpy (text, slice.data, slice.bytes);
    }
    text[slice.bytes] = 0;
}

static void s_skip (msgpack_cursor_t *cursor, uint32_t count)
{
    while (count-- > 0 && cursor->rc == 0) {
        msgpack_cursor_skip (cursor, SKIP_DEPTH);
    }
}

int protocol_number_read (msgpack_slice_t body, uint64_t *number)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    *number = 0;
    if (body.bytes == 0 || msgpack_cursor_take_nil (&cursor)) {
        return msgpack_cursor_finished (&cursor) ? 0 : DT_ERR_MALFORMED;
    }
    uint32_t elements = msgpack_cursor_array (&cursor);
    if (elements > 0) {
        *number = msgpack_cursor_take_nil (&cursor) ? 0 : msgpack_cursor_uint (&cursor);
        s_skip (&cursor, elements - 1);
    }
    return msgpack_cursor_finished (&cursor) ? 0 : DT_ERR_MALFORMED;
}

void protocol_piece_write (dt_buffer_t *body, uint64_t index, uint64_t offset)
{
    protocol_piece_write_sized (body, index, offset, PROTOCOL_PIECE_BYTES);
}

void protocol_piece_write_sized (dt_buffer_t *body, uint64_t index, uint64_t offset, uint32_t bytes)
{
    msgpack_write_array (body, bytes == PROTOCOL_PIECE_BYTES ? 2 : 3);
    msgpack_write_uint (body, index);
    msgpack_write_uint (body, offset);
    if (bytes != PROTOCOL_PIECE_BYTES) {
        msgpack_write_uint (body, bytes);
    }
}

uint64_t protocol_piece_bytes (msgpack_slice_t body)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    (void) msgpack_cursor_array (&cursor);
    s_skip (&cursor, 2);
    const uint64_t bytes = msgpack_cursor_uint (&cursor);
    return cursor.rc == 0 && bytes > 0 ? bytes : PROTOCOL_PIECE_BYTES;
}

int protocol_piece_read (msgpack_slice_t body, uint64_t *index, uint64_t *offset)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    if (elements < 2) {
        return DT_ERR_MALFORMED;
    }
    *index = msgpack_cursor_uint (&cursor);
    *offset = msgpack_cursor_uint (&cursor);
    s_skip (&cursor, elements - 2);
    return msgpack_cursor_finished (&cursor) ? 0 : DT_ERR_MALFORMED;
}
