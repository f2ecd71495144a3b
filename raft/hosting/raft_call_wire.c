#include "raft/hosting/raft_call_wire.h"

#include "base/dt_error.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

enum { CALL_ELEMENTS = 9, REPLY_ELEMENTS = 6 };

int raft_wire_code (uint32_t number)
{
    return number < (uint32_t) -DT_ERR_MALFORMED ? (int) number : -(int) number;
}

void raft_wire_call_write (dt_buffer_t *head, const raft_wire_call_t *call)
{
    msgpack_write_array (head, CALL_ELEMENTS);
    msgpack_write_uint (head, call->id);
    msgpack_write_uint (head, call->directory_id);
    msgpack_write_uint (head, call->call.epoch.generation);
    msgpack_write_uint (head, call->call.epoch.term);
    msgpack_write_uint (head, call->timeout_ms);
    msgpack_write_bool (head, call->is_message);
    msgpack_write_uint (head, call->call.group_id);
    msgpack_write_uint (head, call->call.operation);
    msgpack_write_uint (head, call->call.read_mode);
}

void raft_wire_reply_write (dt_buffer_t *head, const raft_wire_reply_t *reply)
{
    msgpack_write_array (head, REPLY_ELEMENTS + (reply->reason != 0));
    msgpack_write_uint (head, reply->id);
    msgpack_write_uint (head, reply->outcome);
    msgpack_write_uint (head, (uint64_t) (reply->code < 0 ? -reply->code : reply->code));
    msgpack_write_uint (head, reply->index);
    msgpack_write_uint (head, reply->leader_id);
    msgpack_write_str (head, reply->text.data, (uint32_t) reply->text.bytes);
    if (reply->reason) {
        msgpack_write_uint (head, reply->reason);
    }
}

static uint32_t s_read_u32 (msgpack_cursor_t *cursor, uint32_t limit)
{
    return (uint32_t) msgpack_cursor_uint_max (cursor, limit);
}

// Skip the elements of a later version, and take the rest as the body.
static bool s_read_body (msgpack_cursor_t *cursor, uint32_t elements, uint32_t known,
                         const uint8_t *end, msgpack_slice_t *body)
{
    for (uint32_t i = known; i < elements && cursor->rc == 0; i++) {
        msgpack_cursor_skip (cursor, MSGPACK_DEPTH_MAX);
    }
    size_t bytes = msgpack_cursor_left (cursor);
    if (cursor->rc != 0 || elements < known || bytes > RAFT_CALL_BYTES_MAX) {
        return false;
    }
    *body = (msgpack_slice_t){end - bytes, bytes};
    return true;
}

bool raft_wire_call_read (raft_wire_call_t *call, const uint8_t *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    *call = (raft_wire_call_t){.id = msgpack_cursor_uint (&cursor)};
    call->directory_id = msgpack_cursor_uint (&cursor);
    call->call.epoch.generation = msgpack_cursor_uint (&cursor);
    call->call.epoch.term = msgpack_cursor_uint (&cursor);
    call->timeout_ms = s_read_u32 (&cursor, PROTOCOL_TIMEOUT_MS_MAX);
    call->is_message = msgpack_cursor_bool (&cursor);
    call->call.group_id = s_read_u32 (&cursor, UINT32_MAX);
    call->call.operation = s_read_u32 (&cursor, UINT32_MAX);
    call->call.read_mode = s_read_u32 (&cursor, UINT8_MAX);
    msgpack_slice_t body;
    if (cursor.rc != 0 || !s_read_body (&cursor, elements, CALL_ELEMENTS, data + bytes, &body)) {
        return false;
    }
    call->call.body = body.data;
    call->call.bytes = body.bytes;
    return true;
}

bool raft_wire_reply_read (raft_wire_reply_t *reply, const uint8_t *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    *reply = (raft_wire_reply_t){.id = msgpack_cursor_uint (&cursor)};
    reply->outcome = s_read_u32 (&cursor, RAFT_CALL_EARLY);
    reply->code = raft_wire_code (s_read_u32 (&cursor, UINT16_MAX));
    reply->index = msgpack_cursor_uint (&cursor);
    reply->leader_id = s_read_u32 (&cursor, UINT32_MAX);
    reply->text = msgpack_cursor_bytes (&cursor);
    if (elements > REPLY_ELEMENTS && msgpack_cursor_kind (&cursor) == MSGPACK_KIND_UINT) {
        reply->reason = (uint16_t) s_read_u32 (&cursor, UINT16_MAX);
        elements--;
    }
    return cursor.rc == 0 &&
           s_read_body (&cursor, elements, REPLY_ELEMENTS, data + bytes, &reply->body);
}
