// dtkv_past - which children of a directory were changed since an index, and what they were then.
//
// Who pages through the past asks for one index many times while others write. So what was found in
// the history is kept, for the last few who asked, and a page looks at what is new there only.
// Local to a node, like the history.

#ifndef DTKV_PAST_H
#define DTKV_PAST_H

#include "dtkv/core/tree/dtkv_history.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/core/tree/dtkv_range.h"
#include "raft/machine/raft_pacer.h"

// A child that was changed. What was there before the first change was there at the index; what is
// there after the last one is there now.
typedef struct {
    const dtkv_event_t *first;
    bool was_there; // Before the first change.
    bool is_there;  // After the last one.
} dtkv_changed_t;

typedef struct {
    uint64_t index;             // 0: nobody uses this one
    dt_buffer_t path;           // of the directory
    const dtkv_event_t *itself; // first change of the directory itself; NULL: there was none
    dtkv_changed_t *changed;    // owned, in byte order of names
    size_t count;               //
    size_t room;                //
    uint64_t seen;              // position of the first event that was not looked at
    uint64_t used;              // when it was asked for last, counted in questions
} dtkv_past_t;

enum { DTKV_PASTS = 8 };

// A zeroed struct has none.
typedef struct dtkv_pasts {
    dtkv_past_t pasts[DTKV_PASTS];
    uint64_t questions;
    uint64_t oldest; // no index kept is below it
} dtkv_pasts_t;

void dtkv_pasts_deinit (dtkv_pasts_t *self);

// The past of a directory at an index that the history reaches back to (not below its floor,
// asserted), above 0. Valid until the next call or entry. The work is charged to the pacer, which may be NULL.
const dtkv_past_t *dtkv_pasts_get (dtkv_pasts_t *self, const dtkv_history_t *history,
                                   const dtkv_path_t *path, uint64_t index, raft_pacer_t *pacer);

// The history has forgotten what comes before an index: forget what was found there.
void dtkv_pasts_forget (dtkv_pasts_t *self, uint64_t floor);

// The changed children that are in a range: from *first to before *end. Returns how many more
// children the range had then than it has now.
int64_t dtkv_past_find (const dtkv_past_t *self, const dtkv_range_t *range, size_t *first,
                        size_t *end);

// The name of a changed child.
msgpack_slice_t dtkv_past_name (const dtkv_past_t *self, const dtkv_changed_t *changed);

#endif // DTKV_PAST_H
