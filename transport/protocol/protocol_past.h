// protocol_past - how get_at, range_list and diff name a moment that may be older than the history.
//
// A mark in the high bits of an index lets the node answer from its retained log. A plain index never does,
// because watches, mirrors and etcd's clients expect a quick COMPACTED.
//
// A node that is still replaying answers BUSY with the reason REPLAYING after about a second, and goes on.
// If its past is too short, it answers COMPACTED with the reason BEFORE_PAST. Another replica may reach
// further back.

#ifndef PROTOCOL_PAST_H
#define PROTOCOL_PAST_H

#include <stdbool.h>
#include <stdint.h>

#include "transport/protocol/protocol.h"

// The other bits are milliseconds since 1970. The moment is after all writes of that millisecond.
#define PROTOCOL_PAST_TIME (UINT64_C (1) << 62)

// The other bits are an index.
#define PROTOCOL_PAST_INDEX (UINT64_C (1) << 61)

// The time that an index stands for, or 0 if it is not marked as one.
static inline uint64_t protocol_past_time_ms (uint64_t index)
{
    return index >> 62 == 1 ? index - PROTOCOL_PAST_TIME : 0;
}

// Whether an index has either mark.
static inline bool protocol_past_is_marked (uint64_t index)
{
    return index >> 62 == 1 || index >> 61 == 1;
}

// With the flag PREVIOUS and without NO_VALUES, a diff with a marked first index lists each write.
// Its items have the form of versions_log's, in the order of their paths, and the oldest first for each path.
// With KEYS_ONLY, the values are empty. If a path's writes are too many for a page, the oldest ones are left
// out, and an item whose two states are unknown stands in their place. If a write spans groups, three more
// numbers follow: the index of its decision, the group that made it, and the time of this group's vote, or 0.
static inline bool protocol_past_lists_writes (uint32_t flags)
{
    return (flags & (PROTOCOL_FLAG_PREVIOUS | PROTOCOL_FLAG_NO_VALUES)) == PROTOCOL_FLAG_PREVIOUS;
}

#endif // PROTOCOL_PAST_H
