// raft_node_inspect - lets a fiber of a running node read the state of the node's replicas.
//
// No message reaches the groups, so sleeping ones stay asleep and nothing is written. The function
// is called on the thread that owns the state, for a limited number of replicas at a time.

#ifndef RAFT_NODE_INSPECT_H
#define RAFT_NODE_INSPECT_H

#include "raft/node/raft_node.h"

typedef enum {
    RAFT_INSPECT_CORES,    // Fill in all fields but `machine`.
    RAFT_INSPECT_MACHINES, // Fill in `group_id` and `machine`.
} raft_inspect_part_t;

typedef struct {
    uint32_t group_id;
    const raft_core_t *core; // NULL while the replica recovers.
    bool has_failed;
    const char *sickness; // See raft_group_sickness.
    uint64_t reads;       // Requests for reads since the replica was opened.
    dt_machine_t
        *machine; // An application's may be running on another thread: read only its `ops`.
} raft_inspected_t;

// It must not suspend, keep the pointers, or call the node.
typedef void (raft_inspect_fn) (void *argument, const raft_inspected_t *replica);

typedef struct {
    raft_inspect_part_t part;
    uint32_t group_id; // Only this group. 0: all, the hidden ones too.
    raft_inspect_fn *fn;
    void *argument;
} raft_inspection_t;

// Suspends the calling fiber, which must never be cancelled. If groups leave the node meanwhile,
// another group may be missed.
void raft_node_inspect (raft_node_t *self, const raft_inspection_t *inspection);

#endif // RAFT_NODE_INSPECT_H
