// raft_held_budget - the memory for second copies of states: snapshots that are held for backups, and
// replays of the past. They may use what the states themselves leave. Any thread.

#ifndef RAFT_HELD_BUDGET_H
#define RAFT_HELD_BUDGET_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

typedef struct {
    uint64_t ceiling_bytes;                    // For them and the states together; 0: no limit.
    const atomic_uint_least64_t *states_bytes; // Borrowed. It may be NULL if there is no limit.
    uint64_t replay_ceiling_bytes;             // The same when a replay asks. It may be lower.
    atomic_uint_least64_t bytes;
    atomic_uint releases; // How often a replay has freed memory that the system should get back.
} raft_held_budget_t;

// Change a holder's charge from `*charged` to `bytes`. Returns whether everything still fits.
// `self` may be NULL.
static inline bool raft_held_budget_charge (raft_held_budget_t *self, uint64_t *charged,
                                            uint64_t bytes)
{
    const uint64_t added = bytes - *charged;
    *charged = bytes;
    if (!self) {
        return true;
    }
    const uint64_t held_bytes = atomic_fetch_add (&self->bytes, added) + added;
    return self->ceiling_bytes == 0 ||
           held_bytes + atomic_load (self->states_bytes) <= self->ceiling_bytes;
}

// The memory that a replay may take, including what it has been charged. `self` may be NULL.
static inline uint64_t raft_held_budget_replay_room (const raft_held_budget_t *self,
                                                     uint64_t charged)
{
    if (!self || self->replay_ceiling_bytes == 0) {
        return UINT64_MAX;
    }
    const uint64_t others = atomic_load (&self->bytes) - charged + atomic_load (self->states_bytes);
    return others < self->replay_ceiling_bytes ? self->replay_ceiling_bytes - others : 0;
}

#endif // RAFT_HELD_BUDGET_H
