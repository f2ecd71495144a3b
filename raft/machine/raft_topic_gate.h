// raft_topic_gate - figures about a group's message files that actors on other threads look at.
//
// Only raft/topic changes them. Publishes are held back in two steps. The leader refuses them before
// they reach the log, which leaves other writes alone. A replica that still falls far behind with its
// files stops applying entries, so that its memory stays bounded.

#ifndef RAFT_TOPIC_GATE_H
#define RAFT_TOPIC_GATE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "raft/core/raft_pace.h"

// How long a report of low disk space counts.
#define RAFT_TOPIC_LOW_NS INT64_C (2000000000)

// What all groups of a node share.
typedef struct {
    uint64_t bytes_max;              // For each of the next two.
    atomic_uint_least64_t unwritten; // Bytes of blocks that are not on disk yet.
    atomic_uint_least64_t cached;    // Bytes of written blocks that are kept for readers.
    raft_pace_t scrub;               // The speed at which old files are verified.
} raft_topic_budget_t;

typedef struct {
    raft_topic_budget_t *budget;     // Borrowed.
    atomic_uint_least64_t unwritten; // This group's part of the budget's.
    atomic_bool is_closed;           // Nothing more will be written.
    _Atomic int64_t low_until_ns;    // Until this time of its env, this node is low on disk space.
    atomic_uint_least64_t damaged_files;
    atomic_uint_least64_t repaired_blocks;
    atomic_uint_least64_t disk_reads; // Reads by clients that could not be served from memory.
} raft_topic_gate_t;

// A group with little to write passes, so that a disk that hangs does not stop groups on other disks.
static inline bool raft_topic_gate_exceeds (const raft_topic_gate_t *self, uint64_t budgets)
{
    enum { OWN_PART = 16 };
    const uint64_t bytes_max = budgets * self->budget->bytes_max;
    return atomic_load (&self->unwritten) > bytes_max / OWN_PART &&
           atomic_load (&self->budget->unwritten) > bytes_max && !atomic_load (&self->is_closed);
}

static inline bool raft_topic_gate_delays_publishes (const raft_topic_gate_t *self)
{
    return raft_topic_gate_exceeds (self, 1);
}

static inline bool raft_topic_gate_delays_entries (const raft_topic_gate_t *self)
{
    return raft_topic_gate_exceeds (self, 4);
}

#endif // RAFT_TOPIC_GATE_H
