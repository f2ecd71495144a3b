#include "tests/sim/sim_wire.h"

void sim_wire_send (sim_port_t *port, uint32_t client, const protocol_request_t *request)
{
    dt_buffer_t frame = {0};
    if (request->client_id != 0) {
        protocol_header_write_strict (&frame, request->client_id);
    }
    protocol_request_write (&frame, request);
    sim_port_push (port, client, frame.data, frame.bytes);
    dt_buffer_deinit (&frame);
}

void sim_wire_write_plan (dt_buffer_t *body, const cluster_goal_t *goal, uint64_t token,
                          bool is_dry_run)
{
    msgpack_write_array (body, 3);
    cluster_wire_write_goal (goal, body);
    msgpack_write_uint (body, token);
    msgpack_write_uint (body, is_dry_run);
}

msgpack_cursor_t sim_wire_cursor (const void *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    return cursor;
}

msgpack_cursor_t sim_wire_fields (const protocol_reply_t *reply)
{
    msgpack_cursor_t cursor = sim_wire_cursor (reply->body.data, reply->body.bytes);
    msgpack_cursor_array (&cursor);
    return cursor;
}

uint64_t sim_wire_number (const protocol_reply_t *reply)
{
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    return msgpack_cursor_uint (&cursor);
}

sim_wire_moved_t sim_wire_read_moved (msgpack_cursor_t *cursor, uint32_t groups_count)
{
    sim_wire_moved_t moved = {.mount = msgpack_cursor_bytes (cursor)};
    moved.group = (uint32_t) msgpack_cursor_uint_max (cursor, groups_count);
    return moved;
}
