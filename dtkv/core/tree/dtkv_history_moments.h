// dtkv_history_moments - translates between the indexes of a history and the wall clock.
//
// A write has the time of the node that led its group, in milliseconds. Only that relates it to the writes
// of other groups, unless it is a share of a transaction: those of one home have the order of its decisions.
// A transaction takes effect when its home decides it, at some time between a group's vote and its commit.

#ifndef DTKV_HISTORY_MOMENTS_H
#define DTKV_HISTORY_MOMENTS_H

#include "dtkv/core/tree/dtkv_history.h"
#include "dtkv/core/tree/dtkv_history_dates.h"
#include "dtkv/core/tree/dtkv_setbacks.h"
#include "raft/machine/raft_pacer.h"

enum { DTKV_MOMENTS_DECISIONS_MAX = 65536 }; // A group keeps so many of their dates.

// A walk back through the history that has met no obstacle. Each page of a diff asks the same questions,
// and need only look at the entries that have come since.
typedef struct {
    dt_buffer_t question;
    uint64_t from;    // The position at which it began; 0 if there was no walk.
    uint64_t to;      // The position at which it ended.
    uint64_t touched; // The first entry on its way that changed the subtree, or 0.
} dtkv_moments_walk_t;

enum { DTKV_MOMENTS_WALKS = 16 };

// The latest ones. All zero is empty.
typedef struct {
    dtkv_moments_walk_t items[DTKV_MOMENTS_WALKS];
    size_t next; // The one that is replaced next.
} dtkv_moments_walks_t;

void dtkv_moments_walks_deinit (dtkv_moments_walks_t *self);

// Everything is borrowed.
typedef struct {
    const dtkv_history_t *history;
    const dtkv_history_dates_t *dates;
    const dtkv_history_dates_t *decisions; // Of transactions whose home is this group.
    const dtkv_setbacks_t *setbacks;
    uint64_t now_ms; // This node's wall clock, or 0.
    uint32_t group;
    msgpack_slice_t path; // The subtree whose writes matter.
    uint64_t applied_index;
    dtkv_moments_walks_t *walks;
    raft_pacer_t *pacer; // May be NULL.
} dtkv_moments_t;

// A point in the log of a group that decides transactions.
typedef struct {
    uint64_t group; // 0: there is none.
    uint64_t index;
} dtkv_anchor_t;

// The start or the end of a period.
typedef struct {
    uint64_t time_ms;
    dtkv_anchor_t anchor; // The transactions that were decided up to here are before the moment.
    uint64_t margin_ms; // A write that is nearer than this to the time cannot be placed; 0 means 1.
    bool
        is_given; // A client has named the time. It is after the writes of its millisecond, and has no margin.
    bool
        needs_group; // A time before the group's first entry is lost, and does not find an empty tree.
    bool is_bounded; // The search stops at `since`, so the history need not reach back to the time.
    uint64_t since;
    uint64_t until; // Later entries are ignored; 0: none are.
} dtkv_moment_t;

typedef enum {
    DTKV_MOMENT_FOUND,
    DTKV_MOMENT_LOST,      // The history does not reach back to it.
    DTKV_MOMENT_UNCERTAIN, // A write in the subtree cannot be placed.
} dtkv_moment_outcome_t;

// Whether a moment is certain to come after a write with this time.
bool dtkv_moment_follows (dtkv_moment_t moment, uint64_t write_ms);

// The time of the last write or decision up to an index, at any path. 1 if there was none, and 0 if it is
// not known, or if the clock may have been wrong.
uint64_t dtkv_moments_time_of (const dtkv_moments_t *self, uint64_t index);

// The decision that the entry at an index carries out, or else the index itself.
dtkv_anchor_t dtkv_moments_anchor_of (const dtkv_moments_t *self, uint64_t index);

// Whether a transaction in the subtree may have been decided on one side of an index of this group, and was
// committed on the other. Unless `is_strict`, only those count that changed the subtree in other groups too.
bool dtkv_moments_straddle (const dtkv_moments_t *self, uint64_t index, bool is_strict);

// Find an index at which the subtree was as it was at a moment.
dtkv_moment_outcome_t dtkv_moments_find (const dtkv_moments_t *self, dtkv_moment_t moment,
                                         uint64_t *index);

#endif // DTKV_HISTORY_MOMENTS_H
