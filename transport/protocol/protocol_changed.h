// protocol_changed - what a reply says about a tracked path (docs/internals/PROTOCOL.md, "Tracked
// paths").
//
//     changed = [ index, quiet-after ?, quiet-until ? ]

#ifndef PROTOCOL_CHANGED_H
#define PROTOCOL_CHANGED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_hash.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

typedef struct {
    uint64_t
        index; // Nothing at or below the path has changed after this entry. 0: it is not tracked.
    // An earlier period without a change, in which the node's history begins: the subtree was the same
    // at all indexes from quiet_after to quiet_until. Both are 0 if there is no such period.
    uint64_t quiet_after;
    uint64_t quiet_until;
    bool
        is_told; // The reply has the extra, so its group can track paths at its present feature level.
} protocol_changed_t;

// The number by which requests name a tracked path. It is never 0.
static inline uint64_t protocol_changed_id (const void *path, size_t bytes)
{
    return dt_hash64 (path, bytes, 0) >> 12 | 1; // JavaScript's numbers hold it exactly.
}

// The latest index, up to `now`, at which the subtree is known to be as it was at `index`.
static inline uint64_t protocol_changed_same_until (const protocol_changed_t *self, uint64_t index,
                                                    uint64_t now)
{
    if (self->index > 0 && self->index <= index && index < now) {
        return now;
    }
    return self->quiet_after <= index && index < self->quiet_until ? self->quiet_until : index;
}

// Write the value of the extra, in at most 4 * MSGPACK_HEADER_BYTES_MAX bytes. Returns its end.
static inline uint8_t *protocol_changed_put (uint8_t *place, const protocol_changed_t *self)
{
    place = msgpack_put_uint (msgpack_put_array (place, self->quiet_until ? 3 : 1), self->index);
    if (self->quiet_until) {
        place = msgpack_put_uint (msgpack_put_uint (place, self->quiet_after), self->quiet_until);
    }
    return place;
}

// Read the value of the extra. A malformed value fails the cursor.
static inline protocol_changed_t protocol_changed_read (msgpack_cursor_t *cursor)
{
    uint64_t numbers[3] = {0};
    const uint32_t elements = msgpack_cursor_array (cursor);
    for (uint32_t i = 0; i < elements && !cursor->rc; i++) {
        if (i < 3) {
            numbers[i] = msgpack_cursor_uint (cursor);
        } else {
            msgpack_cursor_skip (cursor, MSGPACK_DEPTH_MAX - 3);
        }
    }
    return (protocol_changed_t) {numbers[0], numbers[1], numbers[2], !cursor->rc};
}

#endif // PROTOCOL_CHANGED_H
