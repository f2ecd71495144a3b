// dtkv_enclaves - how moves change a group's borders (dtkv_mounts.h, docs/design/sharding.md).
//
// A mark is a mount point of group 0. None of these functions lets a group serve a path that it has
// redirected, except for the subtree that a move hands to it.

#ifndef DTKV_ENCLAVES_H
#define DTKV_ENCLAVES_H

#include "dtkv/core/tree/dtkv_tree.h"

// Call this before a mark is made for a subtree that may arrive. A mark above the path becomes a left
// area, and the enclaves at and below the path, which hold nothing, end.
void dtkv_enclaves_prepare (dtkv_tree_t *tree, const dtkv_change_t *change,
                            const dtkv_path_t *path);

// Begin a hidden subtree around the enclaves that a run lists. dtkv_subtree_may_arrive has allowed that.
void dtkv_enclaves_surround (dtkv_tree_t *tree, const dtkv_change_t *change,
                             const dtkv_path_t *path, msgpack_slice_t run);

// Undo that, but remove at most *budget nodes, which is reduced. Returns true if it is done.
bool dtkv_enclaves_release (dtkv_tree_t *tree, const dtkv_change_t *change, const dtkv_path_t *path,
                            uint64_t *budget);

// Make the group serve all of a subtree that has just been revealed.
void dtkv_enclaves_serve (dtkv_tree_t *tree, const dt_buffer_t *path);

// Call this when a subtree has left or will not arrive, and nothing is hidden. It removes what is left
// of the subtree in a left area. An area that has become empty is a mark again.
void dtkv_enclaves_tidy (dtkv_tree_t *tree, const dtkv_change_t *change, const dtkv_path_t *path);

#endif // DTKV_ENCLAVES_H
