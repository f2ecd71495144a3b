// dtkv_sweep - values that have been removed from the tree, but are not freed yet (ADR 0039).
//
// Removing a range takes its values out of their directory, the digest and the counts at once. What is
// slow is left for later, in slices: taking them out of the hash table, copying them for a snapshot that
// is being read, and freeing them. No lookup finds them meanwhile. None of this is replicated state.

#ifndef DTKV_SWEEP_H
#define DTKV_SWEEP_H

#include "dtkv/core/tree/dtkv_node.h"
#include "dtkv/core/tree/dtkv_path.h"

struct dtkv_tree;

// The values of one removal.
typedef struct dtkv_remains dtkv_remains_t;

// Take over an array of values, allocated by malloc, that were the children of `directory`. Returns the
// parent that the caller has to give each of them. No path leads through that parent.
dtkv_directory_t *dtkv_sweep_add (struct dtkv_tree *tree, const dtkv_directory_t *directory,
                                  const dtkv_path_t *path, dtkv_node_t **nodes, uint64_t count);

// Free at most `budget` values, those removed last first. Returns whether any are left.
bool dtkv_sweep (struct dtkv_tree *tree, uint64_t budget);

// The same, but only for values that the snapshot has yet to see. The snapshot must wait until none
// are left.
bool dtkv_sweep_for_snapshot (struct dtkv_tree *tree, uint64_t budget);

// The snapshot has ended. A later one does not contain the values that were removed before it.
void dtkv_sweep_forget_snapshot (struct dtkv_tree *tree);

#endif // DTKV_SWEEP_H
