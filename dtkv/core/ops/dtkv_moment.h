// dtkv_moment - lets a later page of a list show the state in which its first page was read.
//
// A moment is a run of msgpack numbers: a group and its index, for each group that the list reaches. To clients
// it is opaque. What has changed since then comes from the history, so a moment is local to no node.

#ifndef DTKV_MOMENT_H
#define DTKV_MOMENT_H

#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/tree/dtkv_event_order.h"

// The changes since a moment, to the paths that a list has yet to show. A zeroed struct has none.
typedef struct {
    dtkv_sorted_t *events; // Owned, in path order.
    size_t count;
    size_t at;                  // The first event of the next path.
    const dtkv_event_t *itself; // The first change of the list's own path; or NULL.
} dtkv_moment_t;

// Raise a group's index in a moment, or add the group.
void dtkv_moment_add (dt_buffer_t *moment, uint32_t group, uint64_t index);

// Collect the changes since the moment of a list. Returns 0, or COMPACTED if they are not known.
int dtkv_moment_init (dtkv_moment_t *self, const dtkv_view_t *view, const dtkv_request_t *list);
void dtkv_moment_deinit (dtkv_moment_t *self);

#endif // DTKV_MOMENT_H
