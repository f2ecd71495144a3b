// sim_pools - counts again, in the naive way, what a group's quotas and shares count.

#ifndef SIM_POOLS_H
#define SIM_POOLS_H

#include "dtkv/core/dtkv_store.h"
#include "transport/protocol/protocol_ledger.h"

// It has 0 for the pools that writes also fill indirectly: `bytes`, `jobs` and `topic-memory`.
typedef struct {
    uint64_t used[PROTOCOL_POOLS];
} sim_pools_t;

sim_pools_t sim_pools_count (const dtkv_store_t *store);

// After an entry: the name of a pool that has grown although the operation's row does not name it, or
// whose sum is wrong in a directory above a topic. NULL if there is none.
const char *sim_pools_judge (const dtkv_store_t *store, const dt_entry_t *entry,
                             const sim_pools_t *before);

#endif // SIM_POOLS_H
