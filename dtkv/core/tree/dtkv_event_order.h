// dtkv_event_order - sorts events of the history by their paths.
//
// A full history has over a hundred thousand events, spread over more memory than the cache holds. A
// sort that compares them would fetch each one many times. This one copies a few bytes of each path into
// an array, and sorts that by radix.

#ifndef DTKV_EVENT_ORDER_H
#define DTKV_EVENT_ORDER_H

#include "dtkv/core/tree/dtkv_history.h"
#include "raft/machine/raft_pacer.h"

typedef struct {
    const dtkv_event_t *event;
    uint64_t
        key; // After sorting: 0 if the event before this one has the same path, and otherwise 1.
} dtkv_sorted_t;

// Sort items, of which only `event` need be set, in path order (dtkv_path.h). Events of one path keep
// their order. The work is charged to the pacer, which may be NULL.
void dtkv_events_sort (dtkv_sorted_t *items, size_t count, raft_pacer_t *pacer);

// The end of the sorted items that have the same path as the one at `first`.
static inline size_t dtkv_events_path_end (const dtkv_sorted_t *items, size_t count, size_t first)
{
    size_t end = first + 1;
    while (end < count && items[end].key == 0) {
        end++;
    }
    return end;
}

#endif // DTKV_EVENT_ORDER_H
