// dtkv_reach - the mount points that an operation meets below its own path (docs/design/sharding.md).
//
// A remove, a move, a patch or a recursive list in a transaction may *reach* other groups from the group of
// its path. The coordinator sends along the *routes* by which it has divided it, and each group compares
// those with its own mount points. FROZEN: all of this decides the results of entries from level 11 on.

#ifndef DTKV_REACH_H
#define DTKV_REACH_H

#include "dtkv/core/ops/dtkv_compare.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "transport/protocol/protocol_operation.h"

enum { DTKV_ROUTES_MAX = 4096 };

// Told of a path that an operation changes or relies on, and whether that includes all below it.
typedef void (dtkv_reach_fn) (void *context, msgpack_slice_t path, bool is_subtree);

static inline bool dtkv_reach_lists_subtree (uint16_t operation, uint32_t flags)
{
    return operation == PROTOCOL_LIST &&
           (flags & (PROTOCOL_FLAG_RECURSIVE | PROTOCOL_FLAG_MOUNTS_ONLY)) ==
               PROTOCOL_FLAG_RECURSIVE;
}

// Whether the arguments of a place keep an operation with the trait DTKV_UPROOTS from removing a
// directory or making it temporary.
bool dtkv_reach_spares_directory (const dtkv_place_t *place);

#define DTKV_TTL_SPANS_GROUPS                                                                      \
    "a directory that is mounted, or has a mount point below it, cannot get a time to live, "      \
    "because groups expire keys separately; give its keys a time to live, or bring the mounted "   \
    "directories back with dtctl move-subtree PATH --to parent"

void dtkv_reach (const dtkv_place_t *place, dtkv_reach_fn *fn, void *context);

// A mount point through which a place of this group reaches another group; or NULL.
const dtkv_mount_t *dtkv_reach_mount (const dtkv_mounts_t *mounts, const dtkv_place_t *place);

typedef struct dtkv_hop {
    msgpack_slice_t path;
    uint32_t group;
    const struct dtkv_hop *above; // The next mount point above it; or NULL.
} dtkv_hop_t;

// Mount points of several groups, so they may be nested. All zero is an empty table.
typedef struct dtkv_routes {
    dtkv_hop_t *hops; // Owned, in the order of paths.
    size_t count;
} dtkv_routes_t;

// Read a run of paths and groups, which the table borrows. They may be repeated, and in any order. False
// if they are malformed or too many. Call dtkv_routes_deinit whatever this returns.
bool dtkv_routes_init (dtkv_routes_t *self, msgpack_slice_t run);
void dtkv_routes_deinit (dtkv_routes_t *self);

// The lowest mount point at or above a path; or NULL.
const dtkv_hop_t *dtkv_routes_above (const dtkv_routes_t *self, msgpack_slice_t path);

// The position of the first mount point at a path, or also below it. *end is the one after the last.
size_t dtkv_routes_within (const dtkv_routes_t *self, msgpack_slice_t path, bool is_subtree,
                           size_t *end);

bool dtkv_routes_have (const dtkv_routes_t *self, const dtkv_mount_t *mount);

// Append the path and group of each mount point that a place reaches and the routes lack. For a route
// that this group does not have, append its path and group 0.
void dtkv_routes_correct (const dtkv_routes_t *self, const dtkv_mounts_t *mounts,
                          const dtkv_place_t *place, dt_buffer_t *list);

// 0, or DTKV_MOUNT_POINT if a condition on a range needs the indexes of a mounted directory. Clears *holds
// if it is false because of one.
int dtkv_reach_judge_range (const dtkv_tree_t *tree, const dtkv_compare_t *condition, bool *holds,
                            dt_buffer_t *why);

#endif // DTKV_REACH_H
