// dtkv_subtree - the rules for moving a subtree that both a dry run and the move itself apply.

#ifndef DTKV_SUBTREE_H
#define DTKV_SUBTREE_H

#include "dtkv/core/tree/dtkv_tree.h"

// The groups of a move, as in protocol_departure_t.
typedef struct {
    uint32_t source;
    uint32_t target;
    uint32_t holder;
} dtkv_subtree_groups_t;

// Whether the target can begin to receive the subtree. Returns 0, DTKV_CHANGE_BUSY if it has to wait,
// or DTKV_BAD_CHANGE, and sets `why`.
int dtkv_subtree_may_arrive (const dtkv_tree_t *tree, const dtkv_path_t *path,
                             const dtkv_subtree_groups_t *groups, dt_buffer_t *why);

#endif // DTKV_SUBTREE_H
