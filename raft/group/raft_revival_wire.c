#include "raft/group/raft_revival_wire.h"

#include "transport/protocol/msgpack_codec.h"

enum { STEP_ELEMENTS = 7, SURVIVOR_ELEMENTS = 13 };

// Neither reader looks at what follows the known elements.
static void s_step (msgpack_codec_t codec, raft_revival_step_t *self)
{
    (void) msgpack_codec_enter (codec, STEP_ELEMENTS, 0);
    msgpack_codec_u32 (codec, &self->kind);
    msgpack_codec_u64 (codec, &self->revival);
    msgpack_codec_u32 (codec, &self->source);
    msgpack_codec_u64 (codec, &self->commit);
    msgpack_codec_u64 (codec, &self->last);
    msgpack_codec_u64 (codec, &self->last_term);
    msgpack_codec_require (codec, self->kind <= RAFT_REVIVAL_SUPERSEDE &&
                                      self->revival <= RAFT_REVIVALS_MAX);
    raft_node_list_t listed = self->invited;
    msgpack_codec_u32s (codec, listed.ids, &listed.count, RAFT_CONFIG_NODES_MAX);
    for (uint32_t i = 0; codec.in && i < listed.count; i++) {
        msgpack_codec_require (codec, raft_node_list_add (&self->invited, listed.ids[i]));
    }
}

void raft_revival_step_write (const raft_revival_step_t *self, dt_buffer_t *out)
{
    s_step (msgpack_writing (out), (raft_revival_step_t *) self);
}

bool raft_revival_step_read (raft_revival_step_t *self, msgpack_slice_t bytes)
{
    const msgpack_codec_t codec = MSGPACK_READING (bytes.data, bytes.bytes);
    *self = (raft_revival_step_t){0};
    s_step (codec, self);
    return codec.in->rc == 0;
}

// All but the last element, which is the configuration.
static void s_survivor (msgpack_codec_t codec, raft_survivor_t *self)
{
    (void) msgpack_codec_enter (codec, SURVIVOR_ELEMENTS, 0);
    msgpack_codec_u32 (codec, &self->node);
    msgpack_codec_u32 (codec, &self->flags);
    msgpack_codec_u64 (codec, &self->directory_id);
    msgpack_codec_u64 (codec, &self->term);
    msgpack_codec_u32 (codec, &self->leader);
    msgpack_codec_u64 (codec, &self->commit);
    msgpack_codec_u64 (codec, &self->commit_term);
    msgpack_codec_u64 (codec, &self->last);
    msgpack_codec_u64 (codec, &self->last_term);
    msgpack_codec_u64 (codec, &self->last_wall_ms);
    msgpack_codec_u64 (codec, &self->index_offset);
    uint32_t numbers = 2 * self->runs_count;
    msgpack_codec_count (codec, &numbers, 2 * RAFT_TERM_RUNS_MAX);
    msgpack_codec_require (codec, numbers % 2 == 0);
    if (codec.in) {
        self->runs_count = numbers / 2;
    }
    for (uint32_t i = 0; i < self->runs_count; i++) {
        msgpack_codec_u64 (codec, &self->runs[i].first);
        msgpack_codec_u64 (codec, &self->runs[i].term);
    }
}

void raft_survivor_write (const raft_survivor_t *self, dt_buffer_t *out)
{
    s_survivor (msgpack_writing (out), (raft_survivor_t *) self);
    dt_buffer_t config = {0};
    if (self->config.voters.count > 0) {
        raft_config_encode (&self->config, &config);
    }
    msgpack_write_bin (out, config.data, (uint32_t) config.bytes);
    dt_buffer_deinit (&config);
}

bool raft_survivor_read (raft_survivor_t *self, msgpack_slice_t bytes)
{
    const msgpack_codec_t codec = MSGPACK_READING (bytes.data, bytes.bytes);
    *self = (raft_survivor_t){0};
    s_survivor (codec, self);
    const msgpack_slice_t config = msgpack_cursor_bytes (codec.in);
    return codec.in->rc == 0 && (config.bytes == 0 || raft_config_decode (config.data, config.bytes,
                                                                          &self->config) == 0);
}
