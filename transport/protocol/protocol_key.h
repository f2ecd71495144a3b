// protocol_key - the keys of the maps in a request: the frame header, options and watch options.
//
// A key is a small number. A client may also write it as text: its digits ("1"), because the maps
// of some languages have only text keys, or its name ("session-seq" or "session_seq").

#ifndef PROTOCOL_KEY_H
#define PROTOCOL_KEY_H

#include <stdint.h>

#include "transport/protocol/msgpack_cursor.h"

typedef enum {
    PROTOCOL_MAP_HEADER,
    PROTOCOL_MAP_OPTIONS,
    PROTOCOL_MAP_WATCH_OPTIONS,
} protocol_map_t;

// The slow path of protocol_key_read.
uint64_t protocol_key_read_wide (msgpack_cursor_t *cursor, protocol_map_t map, uint64_t *seen);

// Read the key of the next pair of a map and return its number, which the caller may not know.
// Returns MSGPACK_KEY_NO_NUMBER for a key that is neither a number nor the name of one.
//
// *seen is 0 before the first pair and gets one bit for each key. A known key that comes twice, in
// whatever spelling, fails the cursor, so that two readers can never take different values.
static inline uint64_t protocol_key_read (msgpack_cursor_t *cursor, protocol_map_t map,
                                          uint64_t *seen)
{
    if (cursor->place < cursor->end && *cursor->place < 64 && !(*seen >> *cursor->place & 1)) {
        *seen |= UINT64_C (1) << *cursor->place;
        return *cursor->place++;
    }
    return protocol_key_read_wide (cursor, map, seen);
}

#endif // PROTOCOL_KEY_H
