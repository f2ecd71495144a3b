#include "transport/protocol/protocol_label.h"

#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

void protocol_label_append (dt_buffer_t *out, msgpack_slice_t body, msgpack_slice_t label)
{
    const size_t bytes =
        label.bytes < PROTOCOL_LABEL_BYTES_MAX ? label.bytes : PROTOCOL_LABEL_BYTES_MAX;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    msgpack_write_array (out, msgpack_cursor_array (&cursor) + 1);
    dt_buffer_append (out, cursor.place, msgpack_cursor_left (&cursor));
    msgpack_write_map (out, 1);
    msgpack_write_uint (out, PROTOCOL_OPTION_LABEL);
    msgpack_write_bin (out, label.data, (uint32_t) bytes);
}

msgpack_slice_t protocol_label_find (msgpack_slice_t body)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 1 && !cursor.rc; left--) {
        msgpack_cursor_skip (&cursor, MSGPACK_REQUEST_DEPTH_MAX);
    }
    if (msgpack_cursor_map (&cursor) != 1 ||
        msgpack_cursor_uint (&cursor) != PROTOCOL_OPTION_LABEL) {
        return (msgpack_slice_t){0};
    }
    const msgpack_slice_t label = msgpack_cursor_bytes (&cursor);
    return cursor.rc || label.bytes > PROTOCOL_LABEL_BYTES_MAX ? (msgpack_slice_t){0} : label;
}
