// raft_wall_watch - notices that the node's wall clock has jumped or is behind another node's, and raises
// an alarm.
//
// The groups report both clocks with each of their events, so the watch needs no timer. A
// leader with deadlines has such an event within a second of a jump (raft_ttl_actor.h).
//
// After raft_wall_watch_init, any thread may use it.

#ifndef RAFT_WALL_WATCH_H
#define RAFT_WALL_WATCH_H

#include <stdatomic.h>

#include "base/dt_env.h"

enum {
    RAFT_WALL_JUMP_MS = 2000,            // Smaller steps, such as a leap second, raise no alarm.
    RAFT_WALL_ALARM_MS = 10 * 60 * 1000, // The alarm ends so long after the last jump.
};

typedef struct {
    const dt_env_t *env;           // Borrowed.
    _Atomic (int64_t) lead_ms;     // The wall clock minus the monotonic one, as it was seen last.
    _Atomic (int64_t) jump_ms;     // The size of the last jump, without its sign.
    _Atomic (int64_t) end_ns;      // Of the alarm.
    _Atomic (uint32_t) ahead_node; // Not 0: jump_ms is by how much that node's clock was ahead.
    _Atomic (int64_t) quiet_ns;    // No such difference is logged before this time.
} raft_wall_watch_t;

void raft_wall_watch_init (raft_wall_watch_t *self, const dt_env_t *env);

// Compare two readings that were just taken, and log a jump. `passed_ns` is the monotonic clock plus the
// time for which the machine was suspended.
void raft_wall_watch_see (raft_wall_watch_t *self, int64_t passed_ns, int64_t wall_ms);

// Another node's wall clock has shown `wall_ms`. If that is ahead, it raises the same alarm.
void raft_wall_watch_compare (raft_wall_watch_t *self, uint32_t node_id, int64_t wall_ms);

// The other node, while an alarm of that kind lasts. Otherwise 0.
uint32_t raft_wall_watch_ahead_node (raft_wall_watch_t *self);

// Look at the clocks, and return the size of the last jump while the alarm lasts. Otherwise 0.
uint64_t raft_wall_watch_alarm_ms (raft_wall_watch_t *self);

#endif // RAFT_WALL_WATCH_H
