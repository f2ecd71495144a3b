// dtkv_team - the history of one team's directory (docs/design/history.md).
//
// It has the events that a replay for that directory would record, so the same code reads it. Only the team's
// own writes, and their age, push its events out. Like the group's history, it belongs to one node.

#ifndef DTKV_TEAM_H
#define DTKV_TEAM_H

#include "dtkv/core/tree/dtkv_by_path.h"
#include "dtkv/core/tree/dtkv_focus.h"
#include "dtkv/core/tree/dtkv_past.h"
#include "raft/group/raft_memory.h"

// What the teams of all groups on a node share. Any thread may change the two counts.
typedef struct {
    uint64_t age_ms;             // Older events are dropped. It is not 0.
    atomic_uint_least64_t bytes; // Of all histories,
    atomic_uint count;           // and how many of them have events.
} dtkv_teams_budget_t;

// What decides how much a team may keep. Everything is borrowed.
typedef struct {
    const struct dtkv_tree *tree; // It has the quotas.
    dtkv_teams_budget_t *budget;
    const raft_memory_t *memory; // The histories take only what the data leaves of it. May be NULL.
} dtkv_team_space_t;

// Most teams have no events in most groups, and then they do without this.
typedef struct {
    dtkv_history_t events;
    dtkv_focus_t writes; // The writer and the time of each entry. It has no paths.
    dtkv_history_dates_t dates;
    dtkv_pasts_t pasts;
    uint64_t quota_bytes;   // What the team's quota allows it to keep.
    uint64_t counted_bytes; // In the budget.
    uint64_t noted_index;   // Of the last entry in `writes`.
    uint64_t read_ms;       // The wall time of the last read.
    uint64_t entry_bytes;   // Of the events of the current entry,
    uint64_t entry_index; // and their index. The events bypass the cache, so reading them is slow.
} dtkv_team_history_t;

typedef struct {
    const uint8_t *path; // Of the directory. It is in the same allocation.
    uint32_t path_bytes;
    uint32_t principals; // So many have the permissions of a team there,
    uint64_t ended_ms;   // and the last one lost them at this time.
    dtkv_dated_t start;  // All later changes are known. The state there was current at that time.
    bool is_touched;     // By the current entry.
    dtkv_team_history_t *history; // Owned; NULL if it has no events.
} dtkv_team_t;

DTKV_BY_PATH_ITEM (dtkv_team_t);

dtkv_team_t *dtkv_team_new (msgpack_slice_t path, dtkv_dated_t start);
void dtkv_team_destroy (dtkv_team_t **self_p, const dtkv_team_space_t *space);

// Its history, which is made if it has none.
dtkv_team_history_t *dtkv_team_history (dtkv_team_t *self, const dtkv_team_space_t *space);

// Whether the current entry has changed more than the team may keep. Its further events are left out.
static inline bool dtkv_team_has_overflowed (const dtkv_team_t *self)
{
    return self->history && self->history->entry_bytes > self->history->quota_bytes;
}

// Note who has made the last events, unless that is known.
void dtkv_team_note_write (dtkv_team_t *self, dtkv_focus_write_t write);

// Drop the events up to an index, whose state was current at the given time. An earlier start is ignored.
void dtkv_team_start_at (dtkv_team_t *self, dtkv_dated_t start);

// The clock by which events are dropped.
typedef struct {
    const dtkv_setbacks_t *setbacks;
    uint64_t now_ms;
} dtkv_team_clock_t;

// Drop the oldest events until the rest fits. Call it after each entry that has touched the team.
void dtkv_team_fit (dtkv_team_t *self, const dtkv_team_space_t *space, dtkv_team_clock_t clock);

// Drop the events that are too old, follow the quota, and free what is not needed. Only between entries.
void dtkv_team_expire (dtkv_team_t *self, const dtkv_team_space_t *space, dtkv_team_clock_t clock);

// Assert the whole invariant.
void dtkv_team_check (const dtkv_team_t *self);

#endif // DTKV_TEAM_H
