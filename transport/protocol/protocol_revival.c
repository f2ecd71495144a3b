#include "transport/protocol/protocol_revival.h"

#include "transport/protocol/msgpack_writer.h"

enum { REVIVE_ELEMENTS = 4, REVIVED_ELEMENTS = 8 };

void protocol_revive_write (const protocol_revive_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, REVIVE_ELEMENTS);
    msgpack_write_uint (out, self->group);
    msgpack_write_uint (out, self->is_dry_run);
    msgpack_write_uint (out, self->source);
    msgpack_write_uint (out, self->last_index);
}

// An argument that is not known here could be one that restricts the revival, so it is refused.
bool protocol_revive_read (protocol_revive_t *self, msgpack_slice_t body)
{
    static const uint64_t limits[REVIVE_ELEMENTS] = {UINT32_MAX, 1, UINT32_MAX, UINT64_MAX};
    uint64_t numbers[REVIVE_ELEMENTS] = {0};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    for (uint32_t i = 0; i < elements && i < REVIVE_ELEMENTS; i++) {
        if (!msgpack_cursor_take_nil (&cursor)) {
            numbers[i] = msgpack_cursor_uint_max (&cursor, limits[i]);
        }
    }
    *self = (protocol_revive_t){(uint32_t) numbers[0], numbers[1] != 0, (uint32_t) numbers[2],
                                numbers[3]};
    return msgpack_cursor_finished (&cursor) && self->group != 0;
}

void protocol_revived_write (const protocol_revived_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, REVIVED_ELEMENTS);
    msgpack_write_uint (out, self->revival);
    msgpack_write_uint (out, self->source);
    msgpack_write_uint (out, self->last_index);
    msgpack_write_uint (out, self->last_wall_ms);
    msgpack_write_uint (out, self->commit_index);
    msgpack_write_bool (out, self->drops_commits);
    protocol_ids_write (out, self->invited.ids, self->invited.count);
    protocol_ids_write (out, self->left_out.ids, self->left_out.count);
}

static void s_read_nodes (protocol_revived_nodes_t *nodes, msgpack_cursor_t *cursor)
{
    const uint32_t count = msgpack_cursor_array (cursor);
    if (count > PROTOCOL_MEMBERS_MAX) {
        msgpack_cursor_fail (cursor);
        return;
    }
    for (nodes->count = 0; nodes->count < count; nodes->count++) {
        nodes->ids[nodes->count] = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    }
}

bool protocol_revived_read (protocol_revived_t *self, msgpack_slice_t body)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    *self = (protocol_revived_t){.revival = msgpack_cursor_uint (&cursor)};
    self->source = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    self->last_index = msgpack_cursor_uint (&cursor);
    self->last_wall_ms = msgpack_cursor_uint (&cursor);
    self->commit_index = msgpack_cursor_uint (&cursor);
    self->drops_commits = msgpack_cursor_bool (&cursor);
    s_read_nodes (&self->invited, &cursor);
    s_read_nodes (&self->left_out, &cursor);
    return elements >= REVIVED_ELEMENTS && cursor.rc == 0;
}
