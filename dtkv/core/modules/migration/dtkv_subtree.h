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

// Append the paths of the source's mount points in a subtree that lead to the target, as a run of msgpack
// bins. In the target, they are the enclaves of the subtree (docs/design/sharding.md).
void dtkv_subtree_list_enclaves (const dtkv_tree_t *tree, msgpack_slice_t path, uint32_t target,
                                 dt_buffer_t *run);

// The first of these that the source has to fetch before the subtree can arrive (docs/design/sharding.md); or an empty
// path.
msgpack_slice_t dtkv_subtree_enclave_to_fetch (const dtkv_tree_t *tree, msgpack_slice_t enclaves);

// The size of the hidden subtree, with what the modules keep for it.
dtkv_used_t dtkv_subtree_hidden_size (const dtkv_tree_t *tree);

// Whether a group's feature level allows borders. They came with the same level as shares.
static inline bool dtkv_subtree_may_have_borders (const dtkv_tree_t *tree)
{
    return tree->has_shares;
}

// Whether the source can begin to move the subtree. It returns the same as the next function.
int dtkv_subtree_may_leave (const dtkv_tree_t *tree, const dtkv_path_t *path,
                            const dtkv_subtree_groups_t *groups, dt_buffer_t *why);

// Whether the target can begin to receive the subtree. Returns 0, DTKV_CHANGE_BUSY if it has to wait,
// or DTKV_BAD_CHANGE, and sets `why`.
int dtkv_subtree_may_arrive (const dtkv_tree_t *tree, const dtkv_path_t *path,
                             const dtkv_subtree_groups_t *groups, msgpack_slice_t enclaves,
                             dt_buffer_t *why);

#endif // DTKV_SUBTREE_H
