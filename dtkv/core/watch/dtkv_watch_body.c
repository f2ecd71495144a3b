#include "dtkv/core/watch/dtkv_watch_body.h"

#include "dtkv/core/watch/dtkv_watch_private.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_key.h"
#include "transport/protocol/protocol_operation.h"

enum { BODY_DEPTH = 6 }; // How deep arrays and maps may nest inside the elements of a body.

// After the options: [ ..., from ?, to ? ]. Version 0.1.0 ignored these two places, so they are a
// range only if both are names or nil; otherwise they are left to be read as unknown elements.
static void s_read_range (msgpack_cursor_t *cursor, uint32_t *left, watch_wanted_t *wanted)
{
    msgpack_cursor_t ahead = *cursor;
    dtkv_range_t range = {.to_end = true};
    bool ranged = false;
    wanted->range = range;
    if (*left > 0 && !msgpack_cursor_take_nil (&ahead)) {
        ranged = true;
        range.from = msgpack_cursor_bytes (&ahead);
    }
    if (*left > 1 && !msgpack_cursor_take_nil (&ahead)) {
        ranged = true;
        range.to_end = false;
        range.to = msgpack_cursor_bytes (&ahead);
    }
    if (ahead.rc != 0) {
        wanted->unknown = true;
        return;
    }
    *cursor = ahead;
    *left -= *left < 2 ? *left : 2;
    wanted->ranged = ranged;
    wanted->range = range;
    if (ranged && wanted->depth == 0) { // nothing would be watched
        msgpack_cursor_fail (cursor);
    }
}

// Read an option that older versions ignored, whatever its value was. False if it is not a bool.
static bool s_read_new_bool (msgpack_cursor_t *cursor, bool *value)
{
    if (msgpack_cursor_kind (cursor) != MSGPACK_KIND_BOOL) {
        msgpack_cursor_skip (cursor, BODY_DEPTH);
        return false;
    }
    *value = msgpack_cursor_bool (cursor);
    return true;
}

static void s_read_parts (msgpack_cursor_t *cursor, watch_wanted_t *wanted)
{
    const uint8_t *start = cursor->place;
    if (watch_parts_skip (cursor)) {
        wanted->parts = (msgpack_slice_t){start, (size_t) (cursor->place - start)};
    } else {
        msgpack_cursor_skip (cursor, BODY_DEPTH);
    }
}

static void s_read_options (msgpack_cursor_t *cursor, watch_wanted_t *wanted)
{
    uint64_t seen = 0;
    for (uint32_t pairs = msgpack_cursor_map (cursor); pairs && cursor->rc == 0; pairs--) {
        switch (protocol_key_read (cursor, PROTOCOL_MAP_WATCH_OPTIONS, &seen)) {
        case PROTOCOL_WATCH_OPTION_DEPTH:
            wanted->depth = (uint32_t) msgpack_cursor_uint_max (cursor, 2);
            break;
        case PROTOCOL_WATCH_OPTION_MODE:
            wanted->mode = (uint32_t) msgpack_cursor_uint_max (cursor, 1);
            break;
        case PROTOCOL_WATCH_OPTION_AFTER_INDEX:
            wanted->has_after = true;
            wanted->after = msgpack_cursor_uint (cursor);
            break;
        case PROTOCOL_WATCH_OPTION_INITIAL:
            wanted->initial = msgpack_cursor_bool (cursor);
            break;
        case PROTOCOL_WATCH_OPTION_FILTERS:
            wanted->filters = (uint32_t) msgpack_cursor_uint_max (cursor, WATCH_FILTERS_ALL);
            break;
        case PROTOCOL_WATCH_OPTION_OVERFLOW:
            wanted->overflow = (uint32_t) msgpack_cursor_uint_max (cursor, 1);
            break;
        case PROTOCOL_WATCH_OPTION_RESUMES:
            wanted->follows = s_read_new_bool (cursor, &wanted->resumes);
            break;
        case PROTOCOL_WATCH_OPTION_MOVES:
            s_read_new_bool (cursor, &wanted->reports_moves);
            break;
        case PROTOCOL_WATCH_OPTION_PIECES:
            s_read_new_bool (cursor, &wanted->pieces);
            break;
        case PROTOCOL_WATCH_OPTION_PARTS:
            s_read_parts (cursor, wanted);
            break;
        case MSGPACK_KEY_NO_NUMBER:
            wanted->unknown = true;
            // fallthrough
        default:
            msgpack_cursor_skip (cursor, BODY_DEPTH);
        }
    }
}

void watch_wanted_read (msgpack_cursor_t *cursor, watch_wanted_t *wanted)
{
    *wanted = (watch_wanted_t){.depth = 2};
    uint32_t elements = msgpack_cursor_array (cursor);
    if (elements < 2) {
        msgpack_cursor_fail (cursor);
        return;
    }
    wanted->id = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    wanted->path = msgpack_cursor_bytes (cursor);
    uint32_t left = elements - 2;
    // An empty map of PHP or Lua is an empty array.
    bool none = cursor->place < cursor->end && *cursor->place == 0x90;
    cursor->place += left && none;
    if (left && !none && !msgpack_cursor_take_nil (cursor)) {
        s_read_options (cursor, wanted);
    }
    left -= left > 0;
    s_read_range (cursor, &left, wanted);
    wanted->unknown |= dtkv_skip_unknown (cursor, left, BODY_DEPTH);
}

static void s_read_watches (watch_body_t *body, bool add)
{
    msgpack_cursor_t *cursor = &body->cursor;
    body->count = msgpack_cursor_array (cursor);
    body->watches = *cursor;
    dtkv_require (cursor, body->count <= DTKV_WATCH_ADD_MAX);
    for (uint32_t i = 0; i < body->count && cursor->rc == 0; i++) {
        watch_wanted_t wanted;
        if (add) {
            watch_wanted_read (cursor, &wanted);
            body->unknown |= wanted.unknown;
            body->may_rewind |= wanted.has_after || wanted.pieces;
        } else {
            msgpack_cursor_uint_max (cursor, UINT32_MAX);
        }
    }
}

int watch_body_read (watch_body_t *body, uint32_t operation, const void *data, size_t bytes)
{
    *body = (watch_body_t){0};
    msgpack_cursor_t *cursor = &body->cursor;
    msgpack_cursor_init (cursor, data, bytes);
    if ((operation == PROTOCOL_WATCH_OPEN || operation == PROTOCOL_WATCH_LIST) &&
        msgpack_cursor_take_nil (cursor)) {
        return msgpack_cursor_finished (cursor) ? 0 : DTKV_CLIENT_REQ_ERROR;
    }
    uint32_t elements = msgpack_cursor_array (cursor);
    uint32_t required =
        operation == PROTOCOL_WATCH_OPEN || operation == PROTOCOL_WATCH_LIST ? 0 : 2;
    dtkv_require (cursor, elements >= required);
    if (required) {
        body->number = msgpack_cursor_uint (cursor);
        if (operation == PROTOCOL_WATCH_ACK) {
            body->seq = msgpack_cursor_uint (cursor);
        } else if (operation == PROTOCOL_WATCH_REMOVE && msgpack_cursor_take_nil (cursor)) {
            body->all = true;
        } else {
            s_read_watches (body, operation == PROTOCOL_WATCH_ADD);
        }
        elements -= required;
    } else if (operation == PROTOCOL_WATCH_OPEN && elements) {
        elements--;
        body->number = msgpack_cursor_take_nil (cursor) ? 0 : msgpack_cursor_uint (cursor);
    }
    body->unknown |= dtkv_skip_unknown (cursor, elements, BODY_DEPTH);
    return msgpack_cursor_finished (cursor) ? 0 : DTKV_CLIENT_REQ_ERROR;
}

int dtkv_watch_validate (uint32_t operation, const void *body, size_t bytes)
{
    watch_body_t read;
    int code = watch_body_read (&read, operation, body, bytes);
    return code == 0 && read.unknown ? PROTOCOL_HAS_UNKNOWN : code;
}
