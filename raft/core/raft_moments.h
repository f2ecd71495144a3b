// raft_moments - when a log had reached an index, as far back as anybody still asks: until that was
// handed to the state machine. For those who want to know why something was slow; nothing is
// decided by it.

#ifndef RAFT_MOMENTS_H
#define RAFT_MOMENTS_H

#include "raft/core/raft_types.h"

typedef struct {
    raft_index_t index; // reached
    int64_t ns;         // then
    raft_node_id_t by;  // the node whose word was the last that it took
    bool is_link_full;  // Entries were queued on the link to that node.
} raft_moment_t;

typedef struct {
    raft_moment_t *items; // Owned. Ascending by index.
    uint32_t count, capacity;
} raft_moments_t; // all zero: empty

// Add a moment, in place of those at or above its index. Those up to `handed` may be forgotten.
void raft_moments_note (raft_moments_t *self, raft_moment_t moment, raft_index_t handed);

// When an index was reached. All zero: it was not.
raft_moment_t raft_moments_find (const raft_moments_t *self, raft_index_t index);

#endif // RAFT_MOMENTS_H
