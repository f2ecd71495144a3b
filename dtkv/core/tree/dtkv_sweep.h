// dtkv_sweep - nodes that have been removed from the tree, but are not freed yet (docs/design/store.md).
//
// A large removal takes its nodes out of their directory, the digest and the counts at once
// (dtkv_removal.h). What is slow is left for later, in slices: taking them out of the hash table and
// the index of temporary nodes, copying them for a snapshot that is being read, and freeing them. No
// lookup finds them meanwhile. None of this is replicated state.

#ifndef DTKV_SWEEP_H
#define DTKV_SWEEP_H

#include "dtkv/core/tree/dtkv_node.h"

struct dtkv_tree;

// The nodes of one removal.
typedef struct dtkv_remains dtkv_remains_t;

// Take over a directory that is in no tree, and all below it. What is below it is still in the hash
// table under `path`, and is counted in the tree's `unswept`. If the directory only stands in for the
// parent of a removed range, `pinned` is that parent, whose pin the sweep takes over. Otherwise it is
// NULL.
void dtkv_sweep_add (struct dtkv_tree *tree, dtkv_directory_t *top, dtkv_directory_t *pinned,
                     const uint8_t *path, size_t path_bytes);

// Take over all nodes of another tree, which may then only be deinitialised.
void dtkv_sweep_adopt (struct dtkv_tree *tree, struct dtkv_tree *other);

// Free at most `budget` nodes, those removed last first. A large value counts as several nodes.
// Returns whether any are left.
bool dtkv_sweep (struct dtkv_tree *tree, uint64_t budget);

// The same, but only for nodes that the snapshot has yet to see. The snapshot must wait until none
// are left.
bool dtkv_sweep_for_snapshot (struct dtkv_tree *tree, uint64_t budget);

// The snapshot has ended. A later one does not contain the nodes that were removed before it.
void dtkv_sweep_forget_snapshot (struct dtkv_tree *tree);

// Free all that is left, without updating the hash table, which is being destroyed.
void dtkv_sweep_deinit (struct dtkv_tree *tree);

#endif // DTKV_SWEEP_H
