#include "transport/protocol/protocol_key.h"

#include <string.h>

#include "transport/protocol/protocol.h"

#define NAME_BY_NUMBER(NAME, number, name) [number] = (name),
static const char *const s_header[] = {PROTOCOL_HEADER_TABLE (NAME_BY_NUMBER)};
static const char *const s_options[] = {PROTOCOL_OPTION_TABLE (NAME_BY_NUMBER)};
static const char *const s_watch_options[] = {PROTOCOL_WATCH_OPTION_TABLE (NAME_BY_NUMBER)};
#undef NAME_BY_NUMBER

// The known keys of a map are 1 .. end - 1.
static const struct {
    const char *const *names;
    uint64_t end;
} s_maps[] = {
    [PROTOCOL_MAP_HEADER] = {s_header, sizeof s_header / sizeof *s_header},
    [PROTOCOL_MAP_OPTIONS] = {s_options, sizeof s_options / sizeof *s_options},
    [PROTOCOL_MAP_WATCH_OPTIONS] = {s_watch_options,
                                    sizeof s_watch_options / sizeof *s_watch_options},
};

static bool s_spells (msgpack_slice_t text, const char *name)
{
    if (text.bytes != strlen (name)) {
        return false;
    }
    for (size_t i = 0; i < text.bytes; i++) {
        if ((text.data[i] == '_' ? '-' : text.data[i]) != (uint8_t) name[i]) {
            return false;
        }
    }
    return true;
}

static uint64_t s_read (msgpack_cursor_t *cursor, protocol_map_t map)
{
    const msgpack_kind_t kind = msgpack_cursor_kind (cursor);
    if (kind == MSGPACK_KIND_ARRAY || kind == MSGPACK_KIND_MAP) {
        msgpack_cursor_skip (cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
        return MSGPACK_KEY_NO_NUMBER;
    }
    msgpack_cursor_t start = *cursor;
    const uint64_t key = msgpack_cursor_key (cursor, &(uint64_t){0});
    if (key != MSGPACK_KEY_NO_NUMBER || kind != MSGPACK_KIND_BYTES) {
        return key;
    }
    const msgpack_slice_t text = msgpack_cursor_bytes (&start);
    for (uint64_t number = 1; number < s_maps[map].end; number++) {
        if (s_spells (text, s_maps[map].names[number])) {
            return number;
        }
    }
    return MSGPACK_KEY_NO_NUMBER;
}

uint64_t protocol_key_read_wide (msgpack_cursor_t *cursor, protocol_map_t map, uint64_t *seen)
{
    const uint64_t key = s_read (cursor, map);
    if (key == 0 || key >= s_maps[map].end) {
        return key;
    }
    if (*seen >> key & 1) {
        msgpack_cursor_fail (cursor);
        return 0;
    }
    *seen |= UINT64_C (1) << key;
    return key;
}
