#include "transport/protocol/protocol_simple.h"

#include "transport/protocol/msgpack_writer.h"

enum { STATUS = 400, FIELDS = 4 };

static const char *const s_fields[FIELDS][2] = {
    {"error", "MALFORMED"},
    {"text", "wrong port"},
    {"detail",
     "this port speaks the native protocol; send requests with a method and a path to the "
     "port of the setting zmq-api, usually 9335"},
    {"outcome", "not done"},
};

static bool s_has (msgpack_slice_t frame, const char *text)
{
    const size_t bytes = strlen (text);
    for (size_t at = 0; at + bytes <= frame.bytes; at++) {
        if (frame.data[at] == (uint8_t) *text && memcmp (frame.data + at, text, bytes) == 0) {
            return true;
        }
    }
    return false;
}

static void s_write_json (dt_buffer_t *out)
{
    dt_buffer_printf (out, "{\"status\": %d, \"headers\": {}, \"body\": {\"code\": %d", STATUS,
                      -DT_ERR_MALFORMED);
    for (int i = 0; i < FIELDS; i++) {
        dt_buffer_printf (out, ", \"%s\": \"%s\"", s_fields[i][0], s_fields[i][1]);
    }
    dt_buffer_printf (out, "}}");
}

static void s_write_msgpack (dt_buffer_t *out)
{
    msgpack_write_map (out, 3);
    msgpack_write_text (out, "status");
    msgpack_write_uint (out, STATUS);
    msgpack_write_text (out, "headers");
    msgpack_write_map (out, 0);
    msgpack_write_text (out, "body");
    msgpack_write_map (out, 1 + FIELDS);
    msgpack_write_text (out, "code");
    msgpack_write_uint (out, -DT_ERR_MALFORMED);
    for (int i = 0; i < FIELDS; i++) {
        msgpack_write_text (out, s_fields[i][0]);
        msgpack_write_text (out, s_fields[i][1]);
    }
}

// A native frame may begin with a map too, but requests follow that.
bool protocol_simple_refuse (dt_buffer_t *out, msgpack_slice_t frame)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, frame.data, frame.bytes);
    const bool is_json = frame.bytes > 0 && frame.data[0] == '{';
    const bool is_map = msgpack_cursor_kind (&cursor) == MSGPACK_KIND_MAP;
    msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
    if (!(is_json || (is_map && msgpack_cursor_left (&cursor) == 0)) || !s_has (frame, "method")) {
        return false;
    }
    (is_json ? s_write_json : s_write_msgpack) (out);
    return true;
}
