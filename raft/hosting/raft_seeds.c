#include "raft/hosting/raft_seeds.h"

#include <string.h>

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

enum { SEEDS_ELEMENTS = 4, NODE_ELEMENTS = 4, UNKNOWN_DEPTH_MAX = 2 };

void raft_seeds_write (const raft_seeds_t *self, dt_buffer_t *out)
{
    dt_assert (self->count <= RAFT_CONFIG_NODES_MAX);
    msgpack_write_array (out, SEEDS_ELEMENTS);
    msgpack_write_uint (out, self->group_id);
    msgpack_write_uint (out, self->index);
    msgpack_write_bool (out, self->is_from_leader);
    msgpack_write_array (out, self->count);
    for (uint32_t i = 0; i < self->count; i++) {
        msgpack_write_array (out, NODE_ELEMENTS);
        msgpack_write_uint (out, self->nodes[i].id);
        msgpack_write_text (out, self->nodes[i].peer);
        msgpack_write_text (out, self->nodes[i].service);
        msgpack_write_uint (out, self->nodes[i].directory_id);
    }
}

// A later version may append elements.
static void s_skip_rest (msgpack_cursor_t *cursor, uint32_t known, uint32_t elements)
{
    if (elements < known) {
        msgpack_cursor_fail (cursor);
    }
    for (uint32_t i = known; i < elements && cursor->rc == 0; i++) {
        msgpack_cursor_skip (cursor, UNKNOWN_DEPTH_MAX);
    }
}

static void s_read_endpoint (msgpack_cursor_t *cursor, char *endpoint)
{
    msgpack_slice_t text = msgpack_cursor_bytes (cursor);
    if (text.bytes == 0) {
        return;
    }
    if (text.bytes > RAFT_ENDPOINT_BYTES_MAX || memchr (text.data, 0, text.bytes)) {
        msgpack_cursor_fail (cursor);
        return;
    }
    memcpy (endpoint, text.data, text.bytes);
}

static void s_read_node (raft_seeds_t *self, msgpack_cursor_t *cursor)
{
    raft_node_info_t *node = &self->nodes[self->count];
    uint32_t elements = msgpack_cursor_array (cursor);
    node->id = (raft_node_id_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    s_read_endpoint (cursor, node->peer);
    s_read_endpoint (cursor, node->service);
    node->directory_id = msgpack_cursor_uint (cursor);
    s_skip_rest (cursor, NODE_ELEMENTS, elements);
    if (node->id == 0 || raft_seeds_have (self, node->id)) {
        msgpack_cursor_fail (cursor);
    }
    self->count++;
}

bool raft_seeds_read (raft_seeds_t *self, const uint8_t *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    *self = (raft_seeds_t){0};
    uint32_t elements = msgpack_cursor_array (&cursor);
    self->group_id = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    self->index = msgpack_cursor_uint (&cursor);
    self->is_from_leader = msgpack_cursor_bool (&cursor);
    uint32_t count = msgpack_cursor_array (&cursor);
    if (count > RAFT_CONFIG_NODES_MAX) {
        return false;
    }
    while (self->count < count && cursor.rc == 0) {
        s_read_node (self, &cursor);
    }
    s_skip_rest (&cursor, SEEDS_ELEMENTS, elements);
    return msgpack_cursor_finished (&cursor);
}

bool raft_seeds_take (raft_seeds_t *self, const raft_seeds_t *offered)
{
    dt_assert (offered->count <= RAFT_CONFIG_NODES_MAX);
    // A configuration is in force before it is committed, so a new leader may roll it back. The
    // index that is known here is then too high, and only the leader can say so.
    bool is_newer = offered->group_id != self->group_id || offered->index > self->index ||
                    (offered->index < self->index && offered->is_from_leader);
    if (!is_newer || offered->count == 0) {
        return false;
    }
    *self = *offered;
    self->is_from_leader = false;
    return true;
}

bool raft_seeds_have (const raft_seeds_t *self, raft_node_id_t id)
{
    for (uint32_t i = 0; i < self->count; i++) {
        if (self->nodes[i].id == id) {
            return true;
        }
    }
    return false;
}

bool raft_seeds_disown (const raft_seeds_t *self, raft_node_id_t id, uint64_t directory_id)
{
    for (uint32_t i = 0; i < self->count; i++) {
        const raft_node_info_t *node = &self->nodes[i];
        if (node->id == id) {
            return directory_id != 0 && node->directory_id != 0 &&
                   node->directory_id != directory_id;
        }
    }
    return false;
}
