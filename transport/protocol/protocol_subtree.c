#include "transport/protocol/protocol_subtree.h"

#include "transport/protocol/msgpack_writer.h"

enum {
    STATUS_ELEMENTS = 6,
    DEPARTURE_ELEMENTS = 10,
    ARRIVAL_ELEMENTS = 5,
    CHECK_ELEMENTS = 10,
};

// Open an array. Returns how many elements a later version has appended to it.
static uint32_t s_open (msgpack_cursor_t *cursor, uint32_t known)
{
    const uint32_t elements = msgpack_cursor_array (cursor);
    if (elements < known) {
        msgpack_cursor_fail (cursor);
        return 0;
    }
    return elements - known;
}

static void s_close (msgpack_cursor_t *cursor, uint32_t unknown)
{
    for (; unknown > 0 && cursor->rc == 0; unknown--) {
        msgpack_cursor_skip (cursor, MSGPACK_REQUEST_DEPTH_MAX);
    }
}

static uint32_t s_read_32 (msgpack_cursor_t *cursor)
{
    return (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
}

void protocol_subtree_status_write (const protocol_subtree_status_t *self, dt_buffer_t *out)
{
    const protocol_departure_t *departure = &self->departure;
    const protocol_arrival_t *arrival = &self->arrival;
    msgpack_write_array (out, STATUS_ELEMENTS);
    msgpack_write_array (out, DEPARTURE_ELEMENTS);
    msgpack_write_uint (out, departure->token);
    msgpack_write_uint (out, departure->phase);
    msgpack_write_bin (out, departure->path.data, (uint32_t) departure->path.bytes);
    msgpack_write_uint (out, departure->target);
    msgpack_write_uint (out, departure->holder);
    msgpack_write_uint (out, departure->attempt);
    msgpack_write_uint (out, departure->keys);
    msgpack_write_uint (out, departure->bytes);
    msgpack_write_str (out, departure->note.data, (uint32_t) departure->note.bytes);
    msgpack_write_uint (out, departure->disk_bytes);
    msgpack_write_array (out, ARRIVAL_ELEMENTS);
    msgpack_write_uint (out, arrival->source);
    msgpack_write_bin (out, arrival->path.data, (uint32_t) arrival->path.bytes);
    msgpack_write_uint (out, arrival->keys);
    msgpack_write_uint (out, arrival->bytes);
    msgpack_write_uint (out, arrival->disk_bytes);
    msgpack_write_uint (out, self->leftover_keys);
    msgpack_write_uint (out, self->switch_index);
    msgpack_write_uint (out, self->index_offset);
    msgpack_write_bin (out, self->ended.data, (uint32_t) self->ended.bytes);
}

static void s_read_departure (protocol_departure_t *self, msgpack_cursor_t *cursor)
{
    const uint32_t unknown = s_open (cursor, DEPARTURE_ELEMENTS);
    self->token = msgpack_cursor_uint (cursor);
    self->phase = s_read_32 (cursor);
    self->path = msgpack_cursor_bytes (cursor);
    self->target = s_read_32 (cursor);
    self->holder = s_read_32 (cursor);
    self->attempt = msgpack_cursor_uint (cursor);
    self->keys = msgpack_cursor_uint (cursor);
    self->bytes = msgpack_cursor_uint (cursor);
    self->note = msgpack_cursor_bytes (cursor);
    self->disk_bytes = msgpack_cursor_uint (cursor);
    s_close (cursor, unknown);
}

static void s_read_arrival (protocol_arrival_t *self, msgpack_cursor_t *cursor)
{
    const uint32_t unknown = s_open (cursor, ARRIVAL_ELEMENTS);
    self->source = s_read_32 (cursor);
    self->path = msgpack_cursor_bytes (cursor);
    self->keys = msgpack_cursor_uint (cursor);
    self->bytes = msgpack_cursor_uint (cursor);
    self->disk_bytes = msgpack_cursor_uint (cursor);
    s_close (cursor, unknown);
}

bool protocol_subtree_status_read (protocol_subtree_status_t *self, msgpack_slice_t body)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    const uint32_t unknown = s_open (&cursor, STATUS_ELEMENTS);
    s_read_departure (&self->departure, &cursor);
    s_read_arrival (&self->arrival, &cursor);
    self->leftover_keys = msgpack_cursor_uint (&cursor);
    self->switch_index = msgpack_cursor_uint (&cursor);
    self->index_offset = msgpack_cursor_uint (&cursor);
    self->ended = msgpack_cursor_bytes (&cursor);
    s_close (&cursor, unknown);
    return msgpack_cursor_finished (&cursor);
}

void protocol_subtree_check_write (const protocol_subtree_check_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, CHECK_ELEMENTS);
    msgpack_write_uint (out, self->keys);
    msgpack_write_uint (out, self->bytes);
    msgpack_write_uint (out, self->key_bytes_max);
    msgpack_write_uint (out, self->value_bytes_max);
    msgpack_write_uint (out, self->depth_max);
    msgpack_write_uint (out, self->leased_keys);
    msgpack_write_uint (out, self->keys_free);
    msgpack_write_uint (out, self->bytes_free);
    msgpack_write_uint (out, self->disk_bytes);
    msgpack_write_uint (out, self->disk_free);
}

bool protocol_subtree_check_read (protocol_subtree_check_t *self, msgpack_slice_t body)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    const uint32_t unknown = s_open (&cursor, CHECK_ELEMENTS);
    self->keys = msgpack_cursor_uint (&cursor);
    self->bytes = msgpack_cursor_uint (&cursor);
    self->key_bytes_max = s_read_32 (&cursor);
    self->value_bytes_max = s_read_32 (&cursor);
    self->depth_max = s_read_32 (&cursor);
    self->leased_keys = msgpack_cursor_uint (&cursor);
    self->keys_free = msgpack_cursor_uint (&cursor);
    self->bytes_free = msgpack_cursor_uint (&cursor);
    self->disk_bytes = msgpack_cursor_uint (&cursor);
    self->disk_free = msgpack_cursor_uint (&cursor);
    s_close (&cursor, unknown);
    return msgpack_cursor_finished (&cursor);
}

const char *protocol_subtree_lower_limit (const protocol_subtree_check_t *source,
                                          const protocol_subtree_check_t *target)
{
    if (target->key_bytes_max < source->key_bytes_max) {
        return "key-bytes-max";
    }
    if (target->value_bytes_max < source->value_bytes_max) {
        return "value-bytes-max";
    }
    return target->depth_max < source->depth_max ? "depth-max" : NULL;
}
