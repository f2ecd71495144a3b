// protocol_holds - the reply of transaction_list, which describes a group's unfinished transactions
// across groups (docs/internals/PROTOCOL.md).
//
// Readers return false for a malformed reply. Their slices point into the input.

#ifndef PROTOCOL_HOLDS_H
#define PROTOCOL_HOLDS_H

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

enum {
    PROTOCOL_HOLDS_PAGE_MAX = 1000,
    PROTOCOL_HOLD_PATHS_MAX = 100, // So many of a transaction's paths are listed.
    PROTOCOL_PAUSE_MS_MAX = 5000,  // Of transaction_pause.
};

// The numbers of these two are sent.
typedef enum {
    PROTOCOL_HOLD_WAITING,
    PROTOCOL_HOLD_PREPARED,
    PROTOCOL_HOLD_IN_DOUBT,
    PROTOCOL_HOLD_COMMITTED, // In the home, until all other groups have carried out their parts.
} protocol_hold_state_t;

typedef enum {
    PROTOCOL_FORCED_NO,
    PROTOCOL_FORCED_ABORT,
    PROTOCOL_FORCED_COMMIT,
} protocol_forced_t;

typedef struct {
    uint64_t id;
    uint64_t began_ms; // Wall-clock time.
    uint32_t home;
    uint32_t state;            // A protocol_hold_state_t.
    uint32_t paths_count;      // Including those that are not listed.
    msgpack_slice_t principal; // Its name; empty without access rules.
    msgpack_slice_t paths;     // A run of paths, each followed by whether it is written.
    msgpack_slice_t groups;    // If it is committed: a run of the other groups that write.
} protocol_hold_t;

typedef struct {
    uint64_t position; // Of the last applied entry in the group's log.
    // No entry after this position has carried out a part of a transaction that writes in several
    // groups. A replica knows that only back to the snapshot that it has loaded.
    uint64_t written_position;
    uint64_t written_ms;   // The wall time of the last such entry; 0 if the replica knows of none.
    uint32_t count;        // Of all unfinished transactions.
    uint32_t promises;     // Those in the state PREPARED that will write here if they commit.
    uint32_t in_doubt;     // Those in the state IN_DOUBT.
    msgpack_slice_t items; // A run of protocol_hold_t, in the order of ids.
    uint64_t next_id;      // With which the next page begins; 0 if there is none.
} protocol_holds_t;

void protocol_holds_write (const protocol_holds_t *self, dt_buffer_t *out);
bool protocol_holds_read (protocol_holds_t *self, msgpack_slice_t body);

void protocol_hold_write (const protocol_hold_t *self, dt_buffer_t *out);

// Read the first item of a run, and move past it. False at the run's end, or if it is malformed.
bool protocol_hold_next (protocol_hold_t *self, msgpack_slice_t *run);

#endif // PROTOCOL_HOLDS_H
