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
    atomic_uint_least64_t bytes;
} raft_held_budget_t;

// Change a holder's charge from `*charged` to `bytes`. Returns whether everything still fits.
// `self` may be NULL.
static inline bool raft_held_budget_charge (raft_held_budget_t *self, uint64_t *charged,
                                            uint64_t bytes)
{
    const uint64_t added = bytes - *charged;
    *charged = bytes;
    if (!self || self->ceiling_bytes == 0) {
        return true;
    }
    const uint64_t held_bytes = atomic_fetch_add (&self->bytes, added) + added;
    return held_bytes + atomic_load (self->states_bytes) <= self->ceiling_bytes;
}

#endif // RAFT_HELD_BUDGET_H
