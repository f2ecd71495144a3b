// raft_origin - tells apart logs that have the same group id but different beginnings.
//
// A log begins either empty, when a group is founded, or with a backup. A restore raises the index by
// at least RAFT_RESTORE_STEP, in every release. So the indexes alone show that one log was restored and
// another was not, whichever version the other node runs (docs/design/backups.md).

#ifndef RAFT_ORIGIN_H
#define RAFT_ORIGIN_H

#include <stdbool.h>
#include <stdint.h>

#define RAFT_RESTORE_STEP UINT64_C (1000000000000)

struct raft_core;

// Whether one index is in a log that was founded, and the other in a log that was restored. An empty
// log, with the index 0, can still become either. The margin is for a founded log that reaches the
// step by itself.
static inline bool raft_origin_are_apart (uint64_t one, uint64_t other)
{
    const uint64_t low = one < other ? one : other;
    const uint64_t high = one < other ? other : one;
    return low > 0 && low < RAFT_RESTORE_STEP && high >= RAFT_RESTORE_STEP &&
           high - low >= RAFT_RESTORE_STEP / 2;
}

// The node that this replica has lately refused, or has failed because of, since their logs do not
// continue each other. 0 if there is none.
uint32_t raft_origin_conflict (const struct raft_core *self, int64_t now_ns);

#endif // RAFT_ORIGIN_H
