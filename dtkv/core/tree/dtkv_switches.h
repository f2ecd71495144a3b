// dtkv_switches - the points in a store's history at which a subtree left or arrived.
//
// A move produces no event for each key, so the history alone would give wrong answers about the time
// before a switch. Like the history, this list belongs to one node.

#ifndef DTKV_SWITCHES_H
#define DTKV_SWITCHES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

typedef struct {
    uint64_t index;        // The entry that made the switch.
    uint64_t frozen_index; // The subtree did not change between this index and `index`.
    uint64_t source_index; // Of an arrival: the source's `index`.
    uint64_t wall_ms;      // The time of the entry.
    uint8_t *path;         // Owned.
    uint32_t path_bytes;
    uint32_t group; // Where a subtree that has left continues; 0 if clients must resolve the path.
    uint32_t peer;  // The source of an arrival, or the target of a departure.
    bool is_arrival;
    msgpack_slice_t enclaves; // Owned: the parts that were here before (dtkv_borders_write).
    msgpack_slice_t mounts;   // Owned: the mount points that left with it, without an event.
} dtkv_switch_t;

typedef struct {
    msgpack_slice_t path;
    uint32_t group;
    uint64_t modify_index;
} dtkv_switch_mount_t;

struct dtkv_tree;

// The mount point at a position of a tree's index.
dtkv_switch_mount_t dtkv_switch_mount_at (const struct dtkv_tree *tree, size_t at);

// Write the `mounts` of a subtree that is about to leave, and read one of them. False at their end.
void dtkv_switch_write_mounts (const struct dtkv_tree *tree, msgpack_slice_t top, dt_buffer_t *run);
bool dtkv_switch_next_mount (msgpack_cursor_t *run, dtkv_switch_mount_t *mount);

// The group has never given out the indexes between these two.
typedef struct {
    uint64_t last, next;
} dtkv_skip_t;

typedef struct dtkv_switches {
    dtkv_switch_t *items; // Owned, oldest first.
    uint32_t count;
    dt_buffer_t skips; // A dtkv_skip_t for each far jump of the group's index, oldest first.
} dtkv_switches_t;

void dtkv_switches_deinit (dtkv_switches_t *self);

// Drop the switches before `floor`, which the history no longer has.
void dtkv_switches_trim (dtkv_switches_t *self, uint64_t floor);

// The same, and append a copy of `added`.
void dtkv_switches_add (dtkv_switches_t *self, const dtkv_switch_t *added, uint64_t floor);

// Note a jump of the group's index. It is dropped like a switch.
void dtkv_switches_skip (dtkv_switches_t *self, dtkv_skip_t skip);

// The first switch after an index that covers a path; or NULL.
const dtkv_switch_t *dtkv_switches_next (const dtkv_switches_t *self, const uint8_t *path,
                                         size_t bytes, uint64_t index);

// The last arrival up to an index that covers a path; or NULL.
const dtkv_switch_t *dtkv_switches_last_arrival (const dtkv_switches_t *self, const uint8_t *path,
                                                 size_t bytes, uint64_t until);

// Whether an index is known to come from a group that did not have a path then (docs/design/sharding.md). `arrival` is
// the path's last one, or NULL.
bool dtkv_switches_is_foreign (const dtkv_switches_t *self, const dtkv_switch_t *arrival,
                               uint64_t index);

// Whether an index before an arrival stands for the state that arrived. Clients get the state before an
// entry by subtracting 1, so that index counts too.
static inline bool dtkv_switch_translates (const dtkv_switch_t *self, uint64_t index)
{
    return self->is_arrival && index >= self->frozen_index &&
           (index <= self->source_index || index + 1 == self->index);
}

// The position of the arrival that translates an index for a path; 0 if there is none. The switches before
// it may have higher indexes, but the path was in another group then.
uint32_t dtkv_switches_start (const dtkv_switches_t *self, const uint8_t *path, size_t bytes,
                              uint64_t index);

// Whether a path is in the subtree that was switched, and not in one of its enclaves.
bool dtkv_switch_covers (const dtkv_switch_t *self, const uint8_t *path, size_t bytes);

// Whether a path has gained data by the switch, because an enclave is strictly below it.
bool dtkv_switch_joins (const dtkv_switch_t *self, const uint8_t *path, size_t bytes);

// Whether the subtree that was switched is strictly below a path.
bool dtkv_switch_is_below (const dtkv_switch_t *self, const uint8_t *path, size_t bytes);

// Translate an index for a read of the past at a path, or with `is_recursive` of all that is below it.
// Returns false if the store did not have that data at the index.
bool dtkv_switches_look_back (const dtkv_switches_t *self, const uint8_t *path, size_t bytes,
                              bool is_recursive, uint64_t *index);

#endif // DTKV_SWITCHES_H
