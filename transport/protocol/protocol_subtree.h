// protocol_subtree - the replies of subtree_status and subtree_check, which describe the move of a
// subtree from one group to another (docs/internals/PROTOCOL.md, "Moving a subtree").
//
// Readers return false for a malformed reply. Their slices point into the input.

#ifndef PROTOCOL_SUBTREE_H
#define PROTOCOL_SUBTREE_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

enum {
    PROTOCOL_SUBTREE_NOTE_BYTES_MAX = 200,
    PROTOCOL_SUBTREE_SESSIONS_MAX = 4096, // That one subtree_status may ask about.
    // The client that follows a move has this long to remove an unused new target, and to say so.
    PROTOCOL_SUBTREE_UNUSED_MS = 10000,
    PROTOCOL_LINE_MOVES_MAX = 32, // That wait in the line of one group.
    PROTOCOL_LINE_PATH_BYTES_MAX = 1024,
};

// A subtree_move whose path has this prefix puts the move of the remaining path in the group's line.
#define PROTOCOL_LINE_PREFIX "@line."

//     COPYING <--> FROZEN --> SWITCHED --> DONE
//        |           |           |
//        +-----------+-----------+-------> FAILED
//        +-----------+-------------------> CANCELLED
//
// The numbers are stored and sent.
typedef enum {
    PROTOCOL_SUBTREE_NONE = 0,     // The group has never been asked to move a subtree away.
    PROTOCOL_SUBTREE_COPYING = 1,  // The source serves the subtree.
    PROTOCOL_SUBTREE_FROZEN = 2,   // The source serves reads, and answers writes with BUSY.
    PROTOCOL_SUBTREE_SWITCHED = 3, // The source has given the subtree up. There is no way back.
    PROTOCOL_SUBTREE_DONE = 4,
    PROTOCOL_SUBTREE_FAILED = 5,
    PROTOCOL_SUBTREE_CANCELLED = 6,
} protocol_subtree_phase_t;

// The latest move of a subtree out of the group.
typedef struct {
    uint64_t token;       // The client chose it. 0 in the phase NONE.
    uint64_t attempt;     // Identifies the copy that is being made; 0 before the first one.
    uint64_t keys;        // Below the path. 0 once the move has ended.
    uint64_t bytes;       // Of their names and values.
    uint64_t disk_bytes;  // Of the messages of its topics.
    msgpack_slice_t path; // Empty if the move was cancelled before it began.
    msgpack_slice_t note; // What the move waits for, or why it has failed. May be empty.
    uint32_t phase;       // A protocol_subtree_phase_t.
    uint32_t target;
    uint32_t holder; // The group that mounts the source at the path; 0 if there is none.
} protocol_departure_t;

// The subtree that is being copied into the group.
typedef struct {
    uint64_t keys;       // That have arrived so far.
    uint64_t bytes;      // Of their names and values.
    uint64_t disk_bytes; // Of the messages that have arrived.
    msgpack_slice_t path;
    uint32_t source; // 0 if nothing is arriving.
} protocol_arrival_t;

// A move that waits in the line of the group where its path begins (docs/design/sharding.md).
typedef struct {
    uint64_t token;
    msgpack_slice_t path;
    msgpack_slice_t note; // What it waits for; empty until the group's leader has looked.
    uint32_t target;      // 0: the group of the parent directory.
} protocol_waiting_t;

typedef struct {
    protocol_departure_t departure;
    protocol_arrival_t arrival;
    uint64_t leftover_keys;  // Of a copy that nobody needs. They are being deleted.
    uint64_t switch_index;   // Of the last entry by which a move changed who serves a path; or 0.
    uint64_t index_offset;   // What the group adds to the position of an entry in its log.
    msgpack_slice_t ended;   // A byte for each session in the request: 1 if it has ended, else 0.
    msgpack_slice_t clients; // A msgpack number for each of them: its recorded client id, or 0.
    msgpack_slice_t line;    // A run of protocol_waiting_t, the oldest first.
    // The group has no sessions, and no keys but its access rules. Only a request that has a list of
    // sessions is told so.
    bool is_blank;
} protocol_subtree_status_t;

// What subtree_check reports about a group.
typedef struct {
    uint64_t keys;  // Below the path; 0 in the target.
    uint64_t bytes; // Of their names and values.
    uint32_t key_bytes_max;
    uint32_t value_bytes_max;
    uint32_t depth_max;
    uint64_t leased_keys; // In the source: the keys below the path whose sessions are named by id.
    uint64_t keys_free;   // In the target: what its quotas at or above the path still allow,
    uint64_t bytes_free;  // or UINT64_MAX if they set no limit.
    uint64_t disk_bytes;  // Like `bytes`, for the messages of topics.
    uint64_t disk_free;   // Like `bytes_free`, for those messages.
    // In the source: its mount points that lead to the target, as bins. In the target: one of those that
    // keeps versions, and has to move back to the source first.
    msgpack_slice_t enclaves;
} protocol_subtree_check_t;

static inline bool protocol_subtree_is_running (uint32_t phase)
{
    return phase >= PROTOCOL_SUBTREE_COPYING && phase <= PROTOCOL_SUBTREE_SWITCHED;
}

// Whether a move's token says that the target was created for it. Plans and sources of every version
// keep a token, so its lower half is then the complement of the group's id.
static inline bool protocol_subtree_has_own_target (uint64_t token, uint32_t target)
{
    return (uint32_t) token == (uint32_t) ~target;
}

// Whether a group has a copy of a subtree that it still receives or deletes.
static inline bool protocol_subtree_has_copy (const protocol_subtree_status_t *self)
{
    return self->arrival.source != 0 || self->leftover_keys != 0;
}

// Whether a group is as it was created. The request must have had a list of sessions.
static inline bool protocol_subtree_is_unused (const protocol_subtree_status_t *self)
{
    return self->is_blank && self->switch_index == 0 && !protocol_subtree_has_copy (self);
}

// The work of a copy, counted in keys, for showing its progress.
static inline uint64_t protocol_subtree_work (uint64_t keys, uint64_t disk_bytes)
{
    return keys + disk_bytes / 1024;
}

void protocol_subtree_status_write (const protocol_subtree_status_t *self, dt_buffer_t *out);
bool protocol_subtree_status_read (protocol_subtree_status_t *self, msgpack_slice_t body);

void protocol_waiting_write (const protocol_waiting_t *self, dt_buffer_t *out);

// Read the first move of a run, and move past it. False at the run's end, or if it is malformed.
bool protocol_waiting_next (protocol_waiting_t *self, msgpack_slice_t *run);

void protocol_subtree_check_write (const protocol_subtree_check_t *self, dt_buffer_t *out);
bool protocol_subtree_check_read (protocol_subtree_check_t *self, msgpack_slice_t body);

// The name of a group setting that is lower in the target than in the source; NULL if there is none.
// Such a target is refused, because some keys could not be read or written there.
const char *protocol_subtree_lower_limit (const protocol_subtree_check_t *source,
                                          const protocol_subtree_check_t *target);

#endif // PROTOCOL_SUBTREE_H
