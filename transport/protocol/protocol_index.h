// protocol_index - gives each group that holds a part of a tree a range of indexes of its own (docs/design/sharding.md).
//
// The indexes are divided into rounds. Each group has one starting point in a round, which is its id
// with the bits reversed, so that consecutive ids are as far apart as possible. These numbers decide
// results, so they are a part of the state machine.

#ifndef PROTOCOL_INDEX_H
#define PROTOCOL_INDEX_H

#include <stdbool.h>
#include <stdint.h>

enum {
    PROTOCOL_INDEX_ROUND = 1 << 28,
    PROTOCOL_INDEX_DISTANCE = 1 << 24, // Indexes that are so far apart belong to different groups.
};

// JavaScript counts exactly up to 2^53. The other half is left for writes and restores.
#define PROTOCOL_INDEX_MAX (UINT64_C (1) << 52)

// A revival or a restore raises the index to the microseconds since 2020. No count of writes comes near.
#define PROTOCOL_INDEX_LEAPT UINT64_C (100000000000000)

#define PROTOCOL_INDEX_LEAP     UINT64_C (1000000000000) // A million writes a second need 11 days.
#define PROTOCOL_INDEX_EPOCH_MS UINT64_C (1577836800000) // The beginning of 2020.

// The microseconds since the epoch. This orders two revivals that know nothing of each other, and
// exceeds what an unseen raise_index or the arrival of a subtree is likely to have reached. With all
// leaps, JavaScript still counts exactly.
static inline uint64_t protocol_index_of_time (uint64_t wall_ms)
{
    const uint64_t since_ms = wall_ms - PROTOCOL_INDEX_EPOCH_MS;
    const bool is_plausible =
        wall_ms > PROTOCOL_INDEX_EPOCH_MS && since_ms < PROTOCOL_INDEX_MAX / 2 / 1000;
    return is_plausible ? since_ms * 1000 : 0;
}

// The index at which a group continues when it takes over a path from a group that is at `other`. That
// is `own`, its present index, if it is far enough ahead already, or if the indexes are used up.
static inline uint64_t protocol_index_apart (uint32_t group, uint64_t own, uint64_t other)
{
    if (other >= PROTOCOL_INDEX_MAX / 2 || own >= other + PROTOCOL_INDEX_DISTANCE) {
        return own;
    }
    const uint64_t least = other + PROTOCOL_INDEX_DISTANCE;
    uint64_t start = least - least % PROTOCOL_INDEX_ROUND;
    for (uint32_t step = PROTOCOL_INDEX_ROUND / 2; group > 0; group /= 2, step /= 2) {
        start += group % 2 ? step : 0;
    }
    return start < least ? start + PROTOCOL_INDEX_ROUND : start;
}

// Whether an index is so far from a group's present one that it is probably another group's.
static inline bool protocol_index_is_far (uint64_t index, uint64_t present)
{
    return (index > present ? index - present : present - index) >= PROTOCOL_INDEX_DISTANCE / 2;
}

// Whether a restore or a revival lies between an index and a group's present one. Nobody knows then
// whether the write has survived. Half of the leap is left for the lost entries.
static inline bool protocol_index_may_be_lost (uint64_t index, uint64_t present)
{
    return index != 0 && index < present && present - index >= PROTOCOL_INDEX_LEAP / 2;
}

#define PROTOCOL_INDEX_LOST_TEXT                                                                   \
    "the index is from before a restore, a revival or raise-index, which may have undone its "     \
    "write, or belongs to another group; use the index of a later write at this path"

#endif // PROTOCOL_INDEX_H
