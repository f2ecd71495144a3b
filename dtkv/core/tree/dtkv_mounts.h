// dtkv_mounts - the mount points of a tree: paths whose subtree lives in another group.
//
// A mount point is a node of its own kind (DTKV_NODE_MOUNT), a value that says the group's number
// in decimal; 0 in a group that the subtree has left says that it begins anew where the client
// began. This index finds the mount point a path goes through by one search. It is kept up by the
// tree and derived from it: no part of digests or snapshots.
//
// Nothing stands below a mount point, so none is below another: of all that come before a path in
// the order of paths only the last can be above it.
//
// The index also has the group's borders (docs/design/sharding.md), which are not nodes. A left area is a subtree that
// lives elsewhere, except for the enclaves in it, which the group serves. Each enclave is strictly
// inside a left area, and borders of one kind do not nest. Unlike mount points, borders are replicated
// state of their own, and are saved with the migration (dtkv_migration.h).

#ifndef DTKV_MOUNTS_H
#define DTKV_MOUNTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dtkv/core/tree/dtkv_by_path.h"
#include "transport/protocol/msgpack_cursor.h"

// From DT_LEVEL_CORRECTIONS on, a group can have more mount points than its batch-items-max.
enum {
    DTKV_MOUNTS_MAX = 150000,
    // A backup's manifest lists all paths. When they take so many bytes, only short ones are added.
    DTKV_MOUNTS_PATH_BYTES_MAX = 32 * 1024 * 1024,
    DTKV_MOUNT_SHORT_BYTES = 256,
    DTKV_MOUNT_MEMORY = 2 * DT_RANKED_ITEM_MEMORY + 32, // Without its path.
    DTKV_BORDERS_BYTES_MAX = 1024 * 1024,               // Of border_bytes.
};

typedef enum { DTKV_LEFT_AREA, DTKV_ENCLAVE, DTKV_BORDER_KINDS } dtkv_border_kind_t;

// The figures of `items`. Only the index of a tree has them (dtkv_quotas_note_mount).
enum {
    DTKV_MOUNT_KEYS, // This and the next two: what the other group is recorded to hold.
    DTKV_MOUNT_BYTES,
    DTKV_MOUNT_DISK,
    DTKV_MOUNT_LEADS,                       // 1 unless its group is 0.
    DTKV_MOUNT_UNRECORDED = DT_RANKED_SUMS, // 1 if it leads to a group and has no record.
    DTKV_MOUNT_LONGEST,                     // The bytes of its path.
};

typedef struct {
    uint8_t *path; // In an index, it is in the same allocation.
    uint32_t path_bytes;
    uint32_t group;
} dtkv_mount_t;

typedef struct {
    dt_ranked_t items;    // Owned, in the order of paths.
    dt_ranked_t by_group; // The same, by group, and then with the shortest path first.
    uint32_t count;
    uint64_t path_bytes; // Of all of them.
    uint64_t digest;     // Of their paths and groups.
    uint64_t changes;    // counts additions
    uint64_t version;    // It rises with each change, by the bytes that this adds to `journal`.
    dt_buffer_t journal; // The latest changes.

    dt_ranked_t borders[DTKV_BORDER_KINDS]; // Owned: dtkv_mount_t with group 0, in order.
    uint64_t border_bytes; // Their paths, and DTKV_MOUNT_MEMORY for each. 0 if there are none.
} dtkv_mounts_t;

void dtkv_mounts_deinit (dtkv_mounts_t *self);

// The mount point at a position in the order of paths; NULL beyond the end.
static inline const dtkv_mount_t *dtkv_mounts_at (const dtkv_mounts_t *self, size_t at)
{
    return dt_ranked_at (&self->items, at);
}

// The position in `by_group` of the first mount point that leads to a group above `group`.
size_t dtkv_mounts_after_group (const dtkv_mounts_t *self, uint32_t group);

// Keep a copy up to date, in this process: append what has changed since a version, which is 0 for an
// empty copy, and pass that to the second function.
void dtkv_mounts_write_since (const dtkv_mounts_t *self, uint64_t version, dt_buffer_t *changes);
void dtkv_mounts_replay (dtkv_mounts_t *self, const dt_buffer_t *changes);

// Enter a path at or below which there is none; take one out that is there (both asserted).
// Both ignore a mount point that has an enclave below it, because that one must not redirect them.
void dtkv_mounts_add (dtkv_mounts_t *self, const uint8_t *path, size_t bytes, uint32_t group);
void dtkv_mounts_remove (dtkv_mounts_t *self, const uint8_t *path, size_t bytes);

// The mount point or left area that redirects a path; NULL if the group serves the path.
const dtkv_mount_t *dtkv_mounts_above (const dtkv_mounts_t *self, const uint8_t *path,
                                       size_t bytes);

// The mount point at a path or above it, whatever the borders say; NULL if there is none.
const dtkv_mount_t *dtkv_mounts_node_above (const dtkv_mounts_t *self, const uint8_t *path,
                                            size_t bytes);

// How many come before a path in order. Those at it and below it follow one another from there on.
uint32_t dtkv_mounts_before (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes);

// Is there one, or a left area, at a path or below it?
bool dtkv_mounts_below (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes);

// The border at or above a path, and the first one at or below it; NULL if there is none.
const dtkv_mount_t *dtkv_borders_above (const dtkv_mounts_t *self, dtkv_border_kind_t kind,
                                        const uint8_t *path, size_t bytes);
const dtkv_mount_t *dtkv_borders_below (const dtkv_mounts_t *self, dtkv_border_kind_t kind,
                                        const uint8_t *path, size_t bytes);

// Whether there is an enclave strictly below a path.
bool dtkv_borders_enclose (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes);

// Add a border. None of its kind may be at, above or below the path (asserted).
void dtkv_borders_add (dtkv_mounts_t *self, dtkv_border_kind_t kind, const uint8_t *path,
                       size_t bytes);

// Remove the borders at and below a path, which must not point into one of them.
void dtkv_borders_drop (dtkv_mounts_t *self, dtkv_border_kind_t kind, const uint8_t *path,
                        size_t bytes);

// Append the paths of the borders as a run of msgpack bins.
void dtkv_borders_write (const dtkv_mounts_t *self, dtkv_border_kind_t kind, dt_buffer_t *run);

// Add the borders of such a run. False if it is malformed or too long, or if two paths overlap.
bool dtkv_borders_read (dtkv_mounts_t *self, dtkv_border_kind_t kind, msgpack_slice_t run);

// The value of a mount point's node, and back. False: it is none.
void dtkv_mount_write (uint32_t group, dt_buffer_t *value);
bool dtkv_mount_read (const uint8_t *value, size_t bytes, uint32_t *group);

#endif // DTKV_MOUNTS_H
