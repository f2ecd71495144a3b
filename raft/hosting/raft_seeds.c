#include "raft/hosting/raft_seeds.h"

#include "base/dt_assert.h"
#include "transport/protocol/msgpack_codec.h"

enum { UNKNOWN_DEPTH_MAX = 2 }; // Of what a later version appends.

static void s_node (msgpack_codec_t codec, raft_node_info_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 4, 0);
    msgpack_codec_u32 (codec, &self->id);
    msgpack_codec_text (codec, self->peer, sizeof self->peer);
    msgpack_codec_text (codec, self->service, sizeof self->service);
    msgpack_codec_u64 (codec, &self->directory_id);
    msgpack_codec_skip (codec, rest, UNKNOWN_DEPTH_MAX);
}

static void s_seeds (msgpack_codec_t codec, raft_seeds_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 4, 0);
    msgpack_codec_u32 (codec, &self->group_id);
    msgpack_codec_u64 (codec, &self->index);
    msgpack_codec_bool (codec, &self->is_from_leader);
    msgpack_codec_count (codec, &self->count, RAFT_CONFIG_NODES_MAX);
    for (uint32_t i = 0; i < self->count; i++) {
        s_node (codec, &self->nodes[i]);
        msgpack_codec_require (codec, self->nodes[i].id != 0);
        for (uint32_t before = 0; before < i; before++) {
            msgpack_codec_require (codec, self->nodes[before].id != self->nodes[i].id);
        }
    }
    msgpack_codec_skip (codec, rest, UNKNOWN_DEPTH_MAX);
}

void raft_seeds_write (const raft_seeds_t *self, dt_buffer_t *out)
{
    s_seeds (msgpack_writing (out), (raft_seeds_t *) self);
}

bool raft_seeds_read (raft_seeds_t *self, const uint8_t *data, size_t bytes)
{
    const msgpack_codec_t codec = MSGPACK_READING (data, bytes);
    *self = (raft_seeds_t){0};
    s_seeds (codec, self);
    return msgpack_cursor_finished (codec.in);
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
