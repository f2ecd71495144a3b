// dtkv_cost - the one table of what the store's work costs in the ledger's pool `work-ms`.
//
// Three things read it. Operations charge the tree's pacer (raft_pacer.h), which decides when a node looks at
// the clock; the simulator lets exactly this much time pass. A write is weighed before it enters the log
// (dtkv_work.h). And a transaction's work is estimated for dtkv_work_limit. That estimate decides
// whether a log entry is refused, so changing a FROZEN figure needs a new feature level.

#ifndef DTKV_COST_H
#define DTKV_COST_H

#include "raft/machine/raft_pacer.h"

enum {
    DTKV_COST_OPERATION_NS =
        2000, // FROZEN. All work for a condition, operation, batch item or moved key.
    DTKV_COST_ITEM_NS = 500,  // The part of that which decodes it and carries it out.
    DTKV_COST_NODE_NS = 200,  // To enter one of many nodes in an index, or to take it out.
    DTKV_COST_LISTED_NS = 50, // FROZEN. A key that is listed or removed with a range, or a message.
    DTKV_COST_VISIT_NS = 20, // FROZEN. To look at the next child of a directory, or the next event.
    DTKV_COST_BYTES_PER_NS = 4,    // FROZEN. To copy or compare bytes.
    DTKV_COST_COUNTED_PER_NS = 64, // FROZEN. Keys of a range that is only counted.
    DTKV_COST_CUT_ITEMS =
        32, // FROZEN. Cutting a range out of its directory takes so many operations.
    DTKV_COST_MESSAGES_PER_ITEM = 16, // So many messages weigh as much as an operation.
    DTKV_COST_FREE_PARENTS = 3,       // The first directories of a path nearly always exist.
};

static inline uint64_t dtkv_cost_of_item (size_t bytes)
{
    return DTKV_COST_ITEM_NS + bytes / DTKV_COST_BYTES_PER_NS;
}

#endif // DTKV_COST_H
