// dtkv_store_memory - estimates how much memory a store takes.

#include "dtkv/core/dtkv_store_private.h"

// What the heap gives for each, beside names, values and replies, where tables are as full as they
// are on average. test_dtkv_memory compares it with the heap.
enum {
    NODE_MEMORY = 128,      // the node, its place in the table and among its siblings
    DIRECTORY_MEMORY = 232, // more than that, with few children
    TEMPORARY_MEMORY = 128, // the same
    SESSION_MEMORY = 208,
};

uint64_t dtkv_store_memory (const dtkv_store_t *self)
{
    const dtkv_tree_t *tree = &self->tree;
    return tree->root->below_bytes + (tree->hidden.top ? tree->hidden.top->below_bytes : 0) +
           dtkv_tree_nodes (tree) * NODE_MEMORY + tree->mounts.path_bytes +
           (uint64_t) tree->mounts.count * DTKV_MOUNT_MEMORY + tree->mounts.border_bytes +
           tree->directories * DIRECTORY_MEMORY + self->access.memory_bytes +
           (uint64_t) tree->temporaries.count * TEMPORARY_MEMORY + self->sessions.bytes +
           (uint64_t) self->sessions.count * SESSION_MEMORY + self->sessions.ring_bytes +
           self->sessions.label_bytes + DTKV_SUM_HOT (memory, self);
}
