// dtkv_past - what was changed since an index among the children of a directory, or in a whole subtree.
//
// Who pages through the past asks for one index many times while others write. So what was found in
// the history is kept, for the last few who asked, and a page looks at what is new there only.
// Local to a node, like the history.

#ifndef DTKV_PAST_H
#define DTKV_PAST_H

#include "dtkv/core/tree/dtkv_history.h"
#include "dtkv/core/tree/dtkv_history_moments.h"
#include "dtkv/core/tree/dtkv_range.h"
#include "raft/machine/raft_pacer.h"
#include "raft/session/dtkv_path.h"

// A child that was changed. What was there before the first change was there at the index; what is
// there after the last one is there now. In the past of a subtree, each event has an item of its own.
typedef struct {
    const dtkv_event_t *first;
    bool was_there; // Before the first change.
    bool is_there;  // After the last one.
    int32_t lost;   // How many more of the children up to this one were there than are now.
} dtkv_changed_t;

typedef struct {
    uint64_t index;             //
    bool is_subtree;            // It has all events at and below the path.
    dt_buffer_t path;           // of the directory
    const dtkv_event_t *itself; // first change of the directory itself; NULL: there was none
    dtkv_changed_t *changed;    // owned, in order of path and time
    size_t count;               //
    size_t room;                //
    uint64_t seen;              // position of the first event that was not looked at
    uint64_t used;              // when it was asked for last, counted in questions; 0: it is empty
} dtkv_past_t;

enum { DTKV_PASTS = 8 }; // Of directories, and as many of subtrees.

// A zeroed struct has none.
typedef struct dtkv_pasts {
    dtkv_past_t pasts[2 * DTKV_PASTS];
    dtkv_moments_walks_t walks;
    uint64_t questions;
    uint64_t oldest; // no index kept is below it
} dtkv_pasts_t;

void dtkv_pasts_deinit (dtkv_pasts_t *self);

// The past of a directory at an index that the history reaches back to (not below its floor,
// asserted), above 0. Valid until the next call or entry. The work is charged to the pacer, which may be NULL.
const dtkv_past_t *dtkv_pasts_get (dtkv_pasts_t *self, const dtkv_history_t *history,
                                   const dtkv_path_t *path, uint64_t index, raft_pacer_t *pacer);

// Items from `at` to before `end`.
typedef struct {
    const dtkv_changed_t *at, *end;
} dtkv_changes_t;

// The events at and below a path that came after an index, in order of path and time. Those from `until`
// on, which is a position, may be missing. The index must be one that the history reaches back to, and
// not in the future. Valid and charged as above.
dtkv_changes_t dtkv_pasts_get_subtree (dtkv_pasts_t *self, const dtkv_history_t *history,
                                       const dtkv_path_t *path, uint64_t index, uint64_t until,
                                       raft_pacer_t *pacer);

// Drop the items up to and including those of a path.
void dtkv_changes_skip (dtkv_changes_t *self, msgpack_slice_t path);

// The history has forgotten what comes before an index: forget what was found there.
void dtkv_pasts_forget (dtkv_pasts_t *self, uint64_t floor);

// The changed children that are in a range: from *first to before *end. Returns how many more
// children the range had then than it has now.
int64_t dtkv_past_find (const dtkv_past_t *self, const dtkv_range_t *range, size_t *first,
                        size_t *end);

// The name of a changed child.
msgpack_slice_t dtkv_past_name (const dtkv_past_t *self, const dtkv_changed_t *changed);

#endif // DTKV_PAST_H
