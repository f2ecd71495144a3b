#include "transport/protocol/protocol_slow.h"

#include <string.h>

#include "transport/protocol/msgpack_codec.h"
#include "transport/protocol/protocol_operation.h"

enum { DEPTH = 4 }; // Of what a later version adds.

static void s_stages (msgpack_codec_t codec, protocol_stages_t *self)
{
    uint32_t rest = msgpack_codec_enter (codec, 5, 3 + (codec.out && self->is_link_full));
    msgpack_codec_u64 (codec, &self->taken_us);
    msgpack_codec_u64 (codec, &self->durable_us);
    msgpack_codec_u64 (codec, &self->agreed_us);
    msgpack_codec_u32 (codec, &self->agreed_by);
    msgpack_codec_u64 (codec, &self->answered_us);
    if (msgpack_codec_take (&rest, 3)) {
        msgpack_codec_u64 (codec, &self->leaderless_us);
        msgpack_codec_u64 (codec, &self->abandoned_us);
        msgpack_codec_bool (codec, &self->is_unwritten);
    } else {
        // The short form does not say why a request waited. One that was never agreed on was not
        // being applied, though.
        self->leaderless_us = 0;
        self->abandoned_us = self->agreed_us == 0 ? self->answered_us : 0;
        self->is_unwritten = false;
    }
    if (msgpack_codec_take (&rest, 1)) {
        msgpack_codec_bool (codec, &self->is_link_full);
    } else if (codec.in) {
        self->is_link_full = false;
    }
    msgpack_codec_skip (codec, rest, DEPTH);
}

void protocol_stages_write (dt_buffer_t *buffer, const protocol_stages_t *stages)
{
    s_stages (msgpack_writing (buffer), (protocol_stages_t *) stages);
}

void protocol_stages_read (msgpack_cursor_t *cursor, protocol_stages_t *stages)
{
    s_stages ((msgpack_codec_t){.in = cursor}, stages);
}

static void s_set_path (protocol_slow_t *slow, msgpack_slice_t path)
{
    slow->path_bytes =
        path.bytes < PROTOCOL_SLOW_PATH_BYTES ? (uint32_t) path.bytes : PROTOCOL_SLOW_PATH_BYTES;
    if (path.bytes > 0) {
        memcpy (slow->path, path.data, slow->path_bytes);
    }
}

static void s_slow (msgpack_codec_t codec, protocol_slow_t *self)
{
    msgpack_slice_t path = {self->path, codec.out ? self->path_bytes : 0};
    const uint32_t rest = msgpack_codec_enter (codec, 8, 0);
    msgpack_codec_u64 (codec, &self->time_ms);
    msgpack_codec_u32 (codec, &self->operation);
    msgpack_codec_u32 (codec, &self->group);
    msgpack_codec_u32 (codec, &self->code);
    msgpack_codec_u32 (codec, &self->requests);
    msgpack_codec_u64 (codec, &self->principal);
    msgpack_codec_bin (codec, &path);
    s_stages (codec, &self->stages);
    msgpack_codec_skip (codec, rest, DEPTH);
    if (codec.in) {
        s_set_path (self, path);
    }
}

void protocol_slow_write (dt_buffer_t *buffer, const protocol_slow_t *slow)
{
    s_slow (msgpack_writing (buffer), (protocol_slow_t *) slow);
}

void protocol_slow_read (msgpack_cursor_t *cursor, protocol_slow_t *slow)
{
    s_slow ((msgpack_codec_t){.in = cursor}, slow);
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
