// dtkv_removal - takes a subtree or a range out of the tree without visiting its nodes (docs/design/store.md).
//
// Everything that others can observe is exact at once: lookups, listings, counts and the digest. The
// sums come from the directories and from the tallies of their leaves (dtkv_tally.h). The removal
// is then either committed, which gives its nodes to the sweep (dtkv_sweep.h), or taken back, which is
// as quick.
//
// This is for dtkv_tree and dtkv_undo. They record the events and update the parent's child version.

#ifndef DTKV_REMOVAL_H
#define DTKV_REMOVAL_H

#include "dtkv/core/tree/dtkv_node.h"
#include "dtkv/core/tree/dtkv_range.h"

struct dtkv_tree;

typedef struct dtkv_removal dtkv_removal_t;

// Take out a directory other than the root, which has no mount point below it.
dtkv_removal_t *dtkv_removal_of_subtree (struct dtkv_tree *tree, dtkv_directory_t *top,
                                         const dtkv_path_t *path);

// Take out the values in a span of a directory's children. There must be at least one, and no contender.
dtkv_removal_t *dtkv_removal_of_span (struct dtkv_tree *tree, dtkv_directory_t *directory,
                                      const dtkv_path_t *path, const dtkv_range_span_t *span);

// The values of a span. They stay at this address until they are put back, or the sweep frees them.
const dtkv_order_t *dtkv_removal_values (const dtkv_removal_t *self);

// Let the removal stand. Frees it and nulls the pointer.
void dtkv_removal_commit (dtkv_removal_t **self_p);

// Put the nodes back. All later changes of the tree must have been taken back. Frees the removal and
// nulls the pointer.
void dtkv_removal_take_back (dtkv_removal_t **self_p);

#endif // DTKV_REMOVAL_H
