// machine_warnings - logs when a group's schedules go wrong, and when it loses jobs or a part of a
// transaction. The state does not depend on any of this.

#ifndef MACHINE_WARNINGS_H
#define MACHINE_WARNINGS_H

#include "base/dt_env.h"
#include "dtkv/core/dtkv_store.h"

typedef struct {
    const dt_env_t *env; // Borrowed.
    uint32_t group_id;
    uint64_t started_ms;        // By the wall clock.
    uint64_t quiet_ms;          // Further losses are added up until this wall time.
    uint64_t broken_promises;   // The store's count after the last entry.
    uint64_t schedule_quiet_ms; // No schedule is logged before this cluster time.
    uint64_t pause_quiet_ms;    // The same for pauses, which would drown out the other warnings.
} machine_warnings_t;

void machine_warnings_init (machine_warnings_t *self, const dt_env_t *env, uint32_t group_id);

// Call this after the store has applied an entry.
void machine_warnings_see (machine_warnings_t *self, dtkv_store_t *store, const dt_entry_t *entry);

// Log what this node, as leader, has found wrong with a schedule. `now_ms` is the cluster time.
void machine_warnings_of_schedule (machine_warnings_t *self, const dt_buffer_t *text,
                                   uint64_t now_ms);

// Log that this node, as leader, is about to propose these pauses (dtkv_schedule_limit.h).
void machine_warnings_of_pauses (machine_warnings_t *self, const dt_buffer_t *pauses,
                                 uint64_t now_ms);

#endif // MACHINE_WARNINGS_H
