// dtkv_cost - what operations charge to the tree's pacer (raft_pacer.h) for their work.
//
// These are rough times in nanoseconds. A node uses them only to decide when to look at the clock, so
// they change no result. The simulator lets exactly this much time pass.

#ifndef DTKV_COST_H
#define DTKV_COST_H

#include "raft/machine/raft_pacer.h"

enum {
    DTKV_COST_VISIT_NS = 20,    // To look at the next child of a directory, or the next event.
    DTKV_COST_ITEM_NS = 500,    // To decode and carry out one condition, operation or batch item.
    DTKV_COST_NODE_NS = 200,    // To enter one of many nodes in an index, or to take it out.
    DTKV_COST_BYTES_PER_NS = 4, // To copy or compare bytes.
};

static inline uint64_t dtkv_cost_of_item (size_t bytes)
{
    return DTKV_COST_ITEM_NS + bytes / DTKV_COST_BYTES_PER_NS;
}

#endif // DTKV_COST_H
