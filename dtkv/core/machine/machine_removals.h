// machine_removals - guards against removals that are expensive because of `%types` (docs/design/store.md).
//
// Most removals are quick and free space, so a node neither weighs nor refuses them. The machine notes
// here where that is not true, for the threads that admit writes. Nothing here is replicated.

#ifndef MACHINE_REMOVALS_H
#define MACHINE_REMOVALS_H

#include <stdatomic.h>

#include "dtkv/core/modules/versions/dtkv_versions.h"

// A zeroed one knows of no such removals.
typedef struct machine_removals {
    atomic_bool may_be_slow; // The tree has had a large `%types` key.
    // For each costly scope (dtkv_versions.h): the hash of its path, with the lowest bit set if it is far
    // over a quota. A reader may miss a scope at the moment when another one comes or goes.
    _Atomic uint64_t scopes[DTKV_SCOPES_MAX];
    atomic_uint count;       // Of `scopes`.
    atomic_bool is_any_over; // One of them has that bit.
    uint64_t versions_seen;  // `costly_versions`, when they were listed.
} machine_removals_t;

// Call this on the machine's thread, after each entry and after loading a snapshot.
void machine_removals_follow (machine_removals_t *self, const dtkv_tree_t *tree);

// Whether the time of a write may depend on the size of a `%types` key. Any thread.
bool machine_removals_may_be_slow (const machine_removals_t *self, uint16_t operation,
                                   msgpack_slice_t body);

// As raft_judge_fn.
int machine_removals_judge (const machine_removals_t *self, uint16_t operation,
                            msgpack_slice_t body, bool is_memory_full, const char **text);

#endif // MACHINE_REMOVALS_H
