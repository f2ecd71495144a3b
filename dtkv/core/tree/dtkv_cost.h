// dtkv_cost - the figures by which the store estimates and counts the work of a request.

#ifndef DTKV_COST_H
#define DTKV_COST_H

#include "raft/machine/raft_pacer.h"

// What operations charge to the tree's pacer (raft_pacer.h). A node uses these rough times only to decide
// when to look at the clock, so they change no result. The simulator lets exactly this much time pass.
enum {
    DTKV_COST_VISIT_NS = 20,    // To look at the next child of a directory, or the next event.
    DTKV_COST_ITEM_NS = 500,    // To decode and carry out one condition, operation or batch item.
    DTKV_COST_NODE_NS = 200,    // To enter one of many nodes in an index, or to take it out.
    DTKV_COST_BYTES_PER_NS = 4, // To copy or compare bytes.
};

// What a write weighs while it waits for its turn in the log (dtkv_work.h). These change no result.
enum {
    DTKV_WEIGHT_ITEM_US = 2,
    DTKV_WEIGHT_MESSAGES_PER_ITEM = 16,
    DTKV_WEIGHT_FREE_PARENTS = 3, // The first directories of a path nearly always exist.
};

// What counts against transaction-work-max (docs/QUOTAS.md). FROZEN: these decide whether a log entry
// is refused, so changing one needs a new feature level.
enum {
    DTKV_ESTIMATE_ITEM_NS = 2000,      // A condition, an operation, a batch item or a moved key.
    DTKV_ESTIMATE_COMPARED_NS = 20,    // A key in the range of a condition.
    DTKV_ESTIMATE_LISTED_NS = 50,      // A key that a list or a range removal may look at.
    DTKV_ESTIMATE_BYTES_PER_NS = 4,    // Of values that are compared or copied.
    DTKV_ESTIMATE_COUNTED_PER_NS = 64, // Keys of a range that is only counted.
    DTKV_ESTIMATE_CUT_ITEMS = 32,      // Cutting a range out of its directory takes so many items.
};

static inline uint64_t dtkv_cost_of_item (size_t bytes)
{
    return DTKV_COST_ITEM_NS + bytes / DTKV_COST_BYTES_PER_NS;
}

#endif // DTKV_COST_H
