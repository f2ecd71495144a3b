#include "dtkv/core/ops/dtkv_cross.h"

#include <stddef.h>

#include "dtkv/core/tree/dtkv_helpers.h"
#include "raft/core/raft_room.h"

// A step and a verdict each consist of numbers, followed by slices.
typedef struct {
    size_t numbers, slices;
} s_layout_t;

#define LAYOUT(type, first_slice)                                                                  \
    ((s_layout_t){offsetof (type, first_slice) / sizeof (uint64_t),                                \
                  (sizeof (type) - offsetof (type, first_slice)) / sizeof (msgpack_slice_t)})

static void s_write_bytes (dt_buffer_t *out, msgpack_slice_t bytes)
{
    msgpack_write_bin (out, bytes.data, (uint32_t) bytes.bytes);
}

static void s_write (const void *fields, s_layout_t layout, dt_buffer_t *out)
{
    const uint8_t *field = fields;
    msgpack_write_array (out, (uint32_t) (layout.numbers + layout.slices));
    for (size_t i = 0; i < layout.numbers; i++, field += sizeof (uint64_t)) {
        uint64_t number;
        memcpy (&number, field, sizeof number);
        msgpack_write_uint (out, number);
    }
    for (size_t i = 0; i < layout.slices; i++, field += sizeof (msgpack_slice_t)) {
        msgpack_slice_t slice;
        memcpy (&slice, field, sizeof slice);
        s_write_bytes (out, slice);
    }
}

static bool s_read (void *fields, s_layout_t layout, msgpack_slice_t encoded)
{
    uint8_t *field = fields;
    msgpack_cursor_t cursor = dtkv_cursor_of (encoded.data, encoded.bytes);
    dtkv_require_array (&cursor, (uint32_t) (layout.numbers + layout.slices));
    for (size_t i = 0; i < layout.numbers; i++, field += sizeof (uint64_t)) {
        const uint64_t number = msgpack_cursor_uint (&cursor);
        memcpy (field, &number, sizeof number);
    }
    for (size_t i = 0; i < layout.slices; i++, field += sizeof (msgpack_slice_t)) {
        const msgpack_slice_t slice = msgpack_cursor_bytes (&cursor);
        memcpy (field, &slice, sizeof slice);
    }
    return msgpack_cursor_finished (&cursor);
}

void dtkv_cross_step_write (const dtkv_cross_step_t *self, dt_buffer_t *out)
{
    s_write (self, LAYOUT (dtkv_cross_step_t, body), out);
}

bool dtkv_cross_step_read (dtkv_cross_step_t *self, msgpack_slice_t payload)
{
    return s_read (self, LAYOUT (dtkv_cross_step_t, body), payload) && self->kind > 0 &&
           self->kind < DTKV_CROSS_KINDS && self->needs <= RAFT_ROOM_NONE &&
           (self->home | self->node | self->round) <= UINT32_MAX && self->operation <= UINT8_MAX &&
           self->stamp <= INT64_MAX;
}

void dtkv_verdict_write (const dtkv_verdict_t *self, dt_buffer_t *out)
{
    s_write (self, LAYOUT (dtkv_verdict_t, freed), out);
}

bool dtkv_verdict_read (dtkv_verdict_t *self, msgpack_slice_t body)
{
    return s_read (self, LAYOUT (dtkv_verdict_t, freed), body) && self->kind < DTKV_VERDICT_KINDS;
}

void dtkv_vote_write (const dtkv_vote_t *self, dt_buffer_t *out)
{
    msgpack_write_uint (out, self->group);
    msgpack_write_uint (out, self->code);
    msgpack_write_uint (out, self->failed_item);
    msgpack_write_uint (out, self->ticket);
    msgpack_write_uint (out, self->stamp);
    msgpack_write_bool (out, self->is_provisional);
    s_write_bytes (out, self->outcome);
    s_write_bytes (out, self->answers);
    s_write_bytes (out, self->reply);
    s_write_bytes (out, self->changed);
    s_write_bytes (out, self->readings);
    s_write_bytes (out, self->returning);
}

bool dtkv_vote_read (dtkv_vote_t *self, msgpack_cursor_t *cursor)
{
    self->group = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    self->code = (uint32_t) msgpack_cursor_uint_max (cursor, INT8_MAX);
    self->failed_item = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    self->ticket = msgpack_cursor_uint (cursor);
    self->stamp = msgpack_cursor_uint_max (cursor, INT64_MAX);
    self->is_provisional = msgpack_cursor_bool (cursor);
    self->outcome = msgpack_cursor_bytes (cursor);
    self->answers = msgpack_cursor_bytes (cursor);
    self->reply = msgpack_cursor_bytes (cursor);
    self->changed = msgpack_cursor_bytes (cursor);
    self->readings = msgpack_cursor_bytes (cursor);
    self->returning = msgpack_cursor_bytes (cursor);
    return cursor->rc == 0;
}
