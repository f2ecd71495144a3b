// raft_memory - the memory that the states of a node's groups take together, and may take.
//
// State machines count, on whatever threads they are; groups look before they propose. What is
// counted is the state alone: logs, histories and requests have limits of their own.

#ifndef RAFT_MEMORY_H
#define RAFT_MEMORY_H

#include <stdatomic.h>
#include <stdint.h>

#include "raft/core/raft_room.h"

typedef struct {
    uint64_t bytes_max;          // 0: there is no limit
    atomic_uint_least64_t bytes; // of all states
    uint64_t ceiling_bytes; // For the states and the snapshots in memory together; 0: no limit.
} raft_memory_t;

// How far the limit is overdrawn by small writes, and undercut before all are taken again, as parts
// of it: neither may a thousand locks need a place that values took, nor the answer change with
// each write.
enum { RAFT_MEMORY_OVERDRAFT = 16, RAFT_MEMORY_RELIEF = 64 };

// What there is room for, given what there was room for before.
static inline raft_room_t raft_memory_room (const raft_memory_t *self, raft_room_t before)
{
    uint64_t bytes = atomic_load_explicit (&self->bytes, memory_order_relaxed);
    uint64_t bytes_max = self->bytes_max;
    uint64_t relief = bytes_max / RAFT_MEMORY_RELIEF;
    if (bytes_max == 0 || bytes < bytes_max - relief) {
        return RAFT_ROOM_ANY;
    }
    uint64_t most = bytes_max + bytes_max / RAFT_MEMORY_OVERDRAFT;
    if (bytes >= most || (before == RAFT_ROOM_REMOVALS && bytes >= most - relief)) {
        return RAFT_ROOM_REMOVALS;
    }
    return bytes >= bytes_max || before != RAFT_ROOM_ANY ? RAFT_ROOM_SMALL : RAFT_ROOM_ANY;
}

#endif // RAFT_MEMORY_H
