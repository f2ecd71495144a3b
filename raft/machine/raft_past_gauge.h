// raft_past_gauge - how much past a group and its node keep. Any thread may read these figures.

#ifndef RAFT_PAST_GAUGE_H
#define RAFT_PAST_GAUGE_H

#include <stdatomic.h>
#include <stdint.h>

typedef struct {
    uint64_t age_ms;            // For so long a group keeps its past,
    _Atomic uint64_t bytes_max; // and in so much space for all groups. It follows the free space.
    _Atomic uint64_t bytes;     // The sum over the groups.
    _Atomic int64_t
        giving_way_ns; // The disk was full, so the past is being deleted until this time.
} raft_past_budget_t;

// Only the group's snapshot actor changes it.
typedef struct {
    raft_past_budget_t *budget;  // Borrowed.
    _Atomic uint64_t bytes;      // Of the files that are kept only for the past.
    _Atomic uint64_t index;      // Of the oldest base. 0 stands for the empty state.
    _Atomic uint64_t wall_ms;    // When that state was current; 0 if it is not known.
    _Atomic uint64_t expires_ms; // From then on that base is too old to be needed; 0: never.
} raft_past_gauge_t;

// When a base was current, if the log lacks its own entry. That entry was written by `latest_ms`, and the
// next one at `next_ms`, which is 0 if there is none. Returns 0 if neither tells.
static inline uint64_t raft_past_base_ms (uint64_t latest_ms, uint64_t next_ms)
{
    return latest_ms == UINT64_MAX || (next_ms != 0 && next_ms < latest_ms) ? next_ms : latest_ms;
}

#endif // RAFT_PAST_GAUGE_H
