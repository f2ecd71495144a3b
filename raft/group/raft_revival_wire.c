#include "raft/group/raft_revival_wire.h"

#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"

enum { STEP_ELEMENTS = 7, SURVIVOR_ELEMENTS = 13 };

void raft_revival_step_write (const raft_revival_step_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, STEP_ELEMENTS);
    msgpack_write_uint (out, self->kind);
    msgpack_write_uint (out, self->revival);
    msgpack_write_uint (out, self->source);
    msgpack_write_uint (out, self->commit);
    msgpack_write_uint (out, self->last);
    msgpack_write_uint (out, self->last_term);
    protocol_ids_write (out, self->invited.ids, self->invited.count);
}

static uint32_t s_read_32 (msgpack_cursor_t *cursor)
{
    return (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
}

bool raft_revival_step_read (raft_revival_step_t *self, msgpack_slice_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, bytes.data, bytes.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    *self = (raft_revival_step_t){0};
    self->kind = (raft_revival_kind_t) msgpack_cursor_uint_max (&cursor, RAFT_REVIVAL_SUPERSEDE);
    self->revival = msgpack_cursor_uint_max (&cursor, RAFT_REVIVALS_MAX);
    self->source = s_read_32 (&cursor);
    self->commit = msgpack_cursor_uint (&cursor);
    self->last = msgpack_cursor_uint (&cursor);
    self->last_term = msgpack_cursor_uint (&cursor);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        if (!raft_node_list_add (&self->invited, s_read_32 (&cursor))) {
            return false;
        }
    }
    return elements >= STEP_ELEMENTS && cursor.rc == 0;
}

void raft_survivor_write (const raft_survivor_t *self, dt_buffer_t *out)
{
    const uint64_t numbers[] = {self->node,      self->flags,        self->directory_id, self->term,
                                self->leader,    self->commit,       self->commit_term,  self->last,
                                self->last_term, self->last_wall_ms, self->index_offset};
    msgpack_write_array (out, SURVIVOR_ELEMENTS);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        msgpack_write_uint (out, numbers[i]);
    }
    msgpack_write_array (out, 2 * self->runs_count);
    for (uint32_t i = 0; i < self->runs_count; i++) {
        msgpack_write_uint (out, self->runs[i].first);
        msgpack_write_uint (out, self->runs[i].term);
    }
    dt_buffer_t config = {0};
    if (self->config.voters.count > 0) {
        raft_config_encode (&self->config, &config);
    }
    msgpack_write_bin (out, config.data, (uint32_t) config.bytes);
    dt_buffer_deinit (&config);
}

bool raft_survivor_read (raft_survivor_t *self, msgpack_slice_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, bytes.data, bytes.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    *self = (raft_survivor_t){0};
    self->node = s_read_32 (&cursor);
    self->flags = s_read_32 (&cursor);
    self->directory_id = msgpack_cursor_uint (&cursor);
    self->term = msgpack_cursor_uint (&cursor);
    self->leader = s_read_32 (&cursor);
    self->commit = msgpack_cursor_uint (&cursor);
    self->commit_term = msgpack_cursor_uint (&cursor);
    self->last = msgpack_cursor_uint (&cursor);
    self->last_term = msgpack_cursor_uint (&cursor);
    self->last_wall_ms = msgpack_cursor_uint (&cursor);
    self->index_offset = msgpack_cursor_uint (&cursor);
    const uint32_t numbers = msgpack_cursor_array (&cursor);
    if (elements < SURVIVOR_ELEMENTS || numbers % 2 != 0 || numbers / 2 > RAFT_TERM_RUNS_MAX) {
        return false;
    }
    self->runs_count = numbers / 2;
    for (uint32_t i = 0; i < self->runs_count; i++) {
        self->runs[i].first = msgpack_cursor_uint (&cursor);
        self->runs[i].term = msgpack_cursor_uint (&cursor);
    }
    const msgpack_slice_t config = msgpack_cursor_bytes (&cursor);
    return cursor.rc == 0 && (config.bytes == 0 ||
                              raft_config_decode (config.data, config.bytes, &self->config) == 0);
}
