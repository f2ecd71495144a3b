// dtkv_mounts - the mount points of a tree: paths whose subtree lives in another group.
//
// A mount point is a node of its own kind (DTKV_NODE_MOUNT), a value that says the group's number
// in decimal; 0 in a group that the subtree has left says that it begins anew where the client
// began. This index finds the mount point a path goes through by one search. It is kept up by the
// tree and derived from it: no part of digests or snapshots.
//
// Nothing stands below a mount point, so none is below another: of all that come before a path in
// the order of paths only the last can be above it.

#ifndef DTKV_MOUNTS_H
#define DTKV_MOUNTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

typedef struct {
    uint8_t *path; // owned
    uint32_t path_bytes;
    uint32_t group;
} dtkv_mount_t;

typedef struct {
    dtkv_mount_t *items; // owned, in the order of paths
    uint32_t count;
    uint32_t capacity;
    uint64_t changes; // counts additions
} dtkv_mounts_t;

void dtkv_mounts_deinit (dtkv_mounts_t *self);

// Enter a path at or below which there is none; take one out that is there (both asserted).
void dtkv_mounts_add (dtkv_mounts_t *self, const uint8_t *path, size_t bytes, uint32_t group);
void dtkv_mounts_remove (dtkv_mounts_t *self, const uint8_t *path, size_t bytes);

// The mount point at a path or above it; NULL: there is none.
const dtkv_mount_t *dtkv_mounts_above (const dtkv_mounts_t *self, const uint8_t *path,
                                       size_t bytes);

// How many come before a path in order. Those at it and below it follow one another from there on.
uint32_t dtkv_mounts_before (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes);

// Is there one at a path or below it?
bool dtkv_mounts_below (const dtkv_mounts_t *self, const uint8_t *path, size_t bytes);

// The value of a mount point's node, and back. False: it is none.
void dtkv_mount_write (uint32_t group, dt_buffer_t *value);
bool dtkv_mount_read (const uint8_t *value, size_t bytes, uint32_t *group);

#endif // DTKV_MOUNTS_H
