// dtkv_setbacks - where the wall clock has gone back in a group's log, and which times that puts in doubt.
//
// Either the clock was ahead before such a step, or it is behind afterwards. Like the history, this list is
// local to a node.

#ifndef DTKV_SETBACKS_H
#define DTKV_SETBACKS_H

#include "transport/protocol/protocol_stamp.h"

enum { DTKV_SETBACKS_MAX = 8 }; // Beyond that, the oldest two become one.

typedef struct {
    uint64_t first, last; // The index of the entry with the lower time; or of several such entries.
    uint64_t from_ms, to_ms;
} dtkv_setback_t;

// All zero is empty.
typedef struct dtkv_setbacks {
    uint64_t wall_ms; // Of the latest entry.
    uint32_t count;
    dtkv_setback_t items[DTKV_SETBACKS_MAX];
} dtkv_setbacks_t;

// Note the time of the next entry. 0 is ignored.
void dtkv_setbacks_observe (dtkv_setbacks_t *self, uint64_t index, uint64_t wall_ms);

typedef struct {
    uint64_t index;
    uint64_t wall_ms; // 0: not known.
} dtkv_dated_t;

// When an entry may really have been written. `now_ms` is this node's wall clock, or 0.
protocol_period_t dtkv_setbacks_period (const dtkv_setbacks_t *self, dtkv_dated_t entry,
                                        uint64_t now_ms);

#endif // DTKV_SETBACKS_H
