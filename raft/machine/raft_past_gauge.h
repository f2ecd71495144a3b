// raft_past_gauge - how much past a group and its node keep. Any thread may read these figures.

#ifndef RAFT_PAST_GAUGE_H
#define RAFT_PAST_GAUGE_H

#include <stdatomic.h>
#include <stdint.h>

typedef struct {
    uint64_t age_ms;                 // For so long a group keeps its past,
    uint64_t bytes_max;              // and in so much space for all groups.
    uint64_t bytes_min;              // So much would not help a full disk, and stays.
    _Atomic uint64_t disk_bytes_max; // The limit on the node's own disk. It follows the free space.
    _Atomic uint64_t disk_bytes;     // The sum over the groups on that disk.
    _Atomic int64_t
        giving_way_ns; // That disk was full, so its past is being deleted until this time.
} raft_past_budget_t;

typedef struct {
    raft_past_budget_t *budget; // Borrowed.
    // The group's snapshot actor sets these.
    _Atomic uint64_t bytes;      // Of the files that are kept only for the past.
    _Atomic uint64_t index;      // Of the oldest base. 0 stands for the empty state.
    _Atomic uint64_t wall_ms;    // When that state was current; 0 if it is not known.
    _Atomic uint64_t expires_ms; // From then on some of the files are too old; 0: never.
    _Atomic uint64_t period_ms;  // A write waits so long for a snapshot; 0: as for an empty state.
    atomic_bool is_elsewhere;    // The group has a disk of its own.
    // The machine's actor sets these.
    _Atomic uint64_t applied; // The last entry.
    _Atomic uint64_t
        written_ms; // The time of the first one since the actor `past` has cleared this.
    _Atomic uint64_t
        stale_ms; // When all the earlier values in the last snapshot are too old; or 0.
    atomic_bool has_revisions; // Its saved history must stay, however old it is.
} raft_past_gauge_t;

// The most that the past of a group may take, apart from the free space on a disk of its own.
static inline uint64_t raft_past_bytes_max (const raft_past_gauge_t *self)
{
    return atomic_load (&self->is_elsewhere) ? self->budget->bytes_max
                                             : atomic_load (&self->budget->disk_bytes_max);
}

// A value can leave the files only after the next snapshot, so one follows each write within this time.
// However short the age is, these snapshots write no more than a MiB a second.
static inline uint64_t raft_past_period_ms (const raft_past_budget_t *budget, uint64_t state_bytes)
{
    const uint64_t least_ms = 1000 + state_bytes / 1024;
    return budget->age_ms / 4 > least_ms ? budget->age_ms / 4 : least_ms;
}

// The start of the past moves, so the earliest time that a client is told is later by this, and works for a while.
static inline uint64_t raft_past_margin_ms (uint64_t age_ms)
{
    enum { MARGIN_MS_MAX = 5 * 60000 };
    return age_ms / 8 < MARGIN_MS_MAX ? age_ms / 8 : MARGIN_MS_MAX;
}

// When a base was current, if the log lacks its own entry. That entry was written by `latest_ms`, and the
// next one at `next_ms`, which is 0 if there is none. Returns 0 if neither tells.
static inline uint64_t raft_past_base_ms (uint64_t latest_ms, uint64_t next_ms)
{
    return latest_ms == UINT64_MAX || (next_ms != 0 && next_ms < latest_ms) ? next_ms : latest_ms;
}

#endif // RAFT_PAST_GAUGE_H
