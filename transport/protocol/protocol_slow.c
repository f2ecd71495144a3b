#include "transport/protocol/protocol_slow.h"

#include <string.h>

#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { STAGES_MIN = 5, STAGES = 8, SLOW = 8, DEPTH = 4 };

void protocol_stages_write (dt_buffer_t *buffer, const protocol_stages_t *stages)
{
    msgpack_write_array (buffer, STAGES);
    msgpack_write_uint (buffer, stages->taken_us);
    msgpack_write_uint (buffer, stages->durable_us);
    msgpack_write_uint (buffer, stages->agreed_us);
    msgpack_write_uint (buffer, stages->agreed_by);
    msgpack_write_uint (buffer, stages->answered_us);
    msgpack_write_uint (buffer, stages->leaderless_us);
    msgpack_write_uint (buffer, stages->abandoned_us);
    msgpack_write_bool (buffer, stages->is_unwritten);
}

void protocol_slow_write (dt_buffer_t *buffer, const protocol_slow_t *slow)
{
    msgpack_write_array (buffer, SLOW);
    msgpack_write_uint (buffer, slow->time_ms);
    msgpack_write_uint (buffer, slow->operation);
    msgpack_write_uint (buffer, slow->group);
    msgpack_write_uint (buffer, slow->code);
    msgpack_write_uint (buffer, slow->requests);
    msgpack_write_uint (buffer, slow->principal);
    msgpack_write_bin (buffer, slow->path, slow->path_bytes);
    protocol_stages_write (buffer, &slow->stages);
}

// Open an array of so many elements at least; returns how many later versions have added.
static uint32_t s_open (msgpack_cursor_t *cursor, uint32_t expected)
{
    uint32_t elements = msgpack_cursor_array (cursor);
    if (elements < expected) {
        msgpack_cursor_fail (cursor);
        return 0;
    }
    return elements - expected;
}

static void s_close (msgpack_cursor_t *cursor, uint32_t added)
{
    for (; added > 0 && cursor->rc == 0; added--) {
        msgpack_cursor_skip (cursor, DEPTH);
    }
}

void protocol_stages_read (msgpack_cursor_t *cursor, protocol_stages_t *stages)
{
    uint32_t added = s_open (cursor, STAGES_MIN);
    stages->taken_us = msgpack_cursor_uint (cursor);
    stages->durable_us = msgpack_cursor_uint (cursor);
    stages->agreed_us = msgpack_cursor_uint (cursor);
    stages->agreed_by = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    stages->answered_us = msgpack_cursor_uint (cursor);
    if (added >= STAGES - STAGES_MIN) {
        added -= STAGES - STAGES_MIN;
        stages->leaderless_us = msgpack_cursor_uint (cursor);
        stages->abandoned_us = msgpack_cursor_uint (cursor);
        stages->is_unwritten = msgpack_cursor_bool (cursor);
    } else {
        // Version 0.2.0 does not say why a request waited. One that was never agreed on was not
        // being applied, though.
        stages->leaderless_us = 0;
        stages->abandoned_us = stages->agreed_us == 0 ? stages->answered_us : 0;
        stages->is_unwritten = false;
    }
    s_close (cursor, added);
}

static void s_set_path (protocol_slow_t *slow, msgpack_slice_t path)
{
    slow->path_bytes =
        path.bytes < PROTOCOL_SLOW_PATH_BYTES ? (uint32_t) path.bytes : PROTOCOL_SLOW_PATH_BYTES;
    if (path.bytes > 0) {
        memcpy (slow->path, path.data, slow->path_bytes);
    }
}

void protocol_slow_read (msgpack_cursor_t *cursor, protocol_slow_t *slow)
{
    uint32_t added = s_open (cursor, SLOW);
    slow->time_ms = msgpack_cursor_uint (cursor);
    slow->operation = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    slow->group = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    slow->code = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    slow->requests = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    slow->principal = msgpack_cursor_uint (cursor);
    s_set_path (slow, msgpack_cursor_bytes (cursor));
    protocol_stages_read (cursor, &slow->stages);
    s_close (cursor, added);
}

// In how many arrays the first path of a body stands, as the operation's form says it; 0: what
// comes first is no path.
static uint32_t s_path_depth (uint32_t operation)
{
    static const char *const names[] = {"path", "from", "lock-path"};
    const protocol_row_t *row = protocol_row (operation);
    const char *form = row ? strchr (row->form, '[') : NULL;
    uint32_t depth = 0;
    for (; form && strncmp (form, "[ ", 2) == 0; form += 2) {
        depth++;
    }
    size_t bytes = form ? strcspn (form, " ,") : 0;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strlen (names[i]) == bytes && memcmp (names[i], form, bytes) == 0) {
            return depth;
        }
    }
    return 0;
}

void protocol_slow_take_path (protocol_slow_t *slow, uint32_t operation, const uint8_t *body,
                              size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body, bytes);
    uint32_t depth = s_path_depth (operation);
    slow->path_bytes = 0;
    bool there = depth > 0;
    for (; depth > 0 && there; depth--) {
        there = msgpack_cursor_array (&cursor) > 0;
    }
    msgpack_slice_t path = there ? msgpack_cursor_bytes (&cursor) : (msgpack_slice_t){0};
    if (cursor.rc == 0) {
        s_set_path (slow, path);
    }
}
