// dtkv_teams - gives each team in the access rules a history of its own (dtkv_team.h).
//
// A directory is a team's if a principal has `all` and `create` on it. A team that is suspended or removed
// goes on recording until its last changes as a team are too old. Nothing here decides a result of the state
// machine, but it is saved with snapshots (dtkv_teams_stream.h), so it begins at feature level 14.

#ifndef DTKV_TEAMS_H
#define DTKV_TEAMS_H

#include "dtkv/core/tree/dtkv_switches.h"
#include "dtkv/core/tree/dtkv_team.h"
#include "dtkv/core/tree/dtkv_tree.h"

typedef struct dtkv_teams {
    dtkv_tree_t *tree; // Borrowed.
    dtkv_team_space_t space;
    dt_ranked_t items;        // Owned: dtkv_team_t, by path.
    dtkv_access_map_t *rules; // A reference to the rules that `items` follows.
    dtkv_switches_t switches; // These two reach as far back as the teams' histories.
    dtkv_setbacks_t setbacks;
    uint64_t forgotten;  // The tree's dtkv_tree_past_floor, as it was last seen.
    uint64_t expired_ms; // When all teams were last looked at.
    dt_buffer_t found;   // Pointers to the teams that the event being recorded concerns,
    dt_buffer_t events;  // to the team of each event of the current entry,
    dt_buffer_t touched; // and to the teams that the last entry has changed.
} dtkv_teams_t;

// `memory` may be NULL. The tree gets a pointer to the result.
dtkv_teams_t *dtkv_teams_new (dtkv_tree_t *tree, dtkv_teams_budget_t *budget,
                              const raft_memory_t *memory);
void dtkv_teams_destroy (dtkv_teams_t **self_p);

// Whether there is a team. The functions that record accept only such a set.
static inline bool dtkv_teams_exist (const dtkv_teams_t *self)
{
    return __builtin_expect (self && self->items.root, 0);
}

// The team with exactly this directory, which is added if there is none.
dtkv_team_t *dtkv_teams_add (dtkv_teams_t *self, msgpack_slice_t path, dtkv_dated_t start);

// --- Recording, as in dtkv_recording.h.

// One node changes.
void dtkv_teams_begin (dtkv_teams_t *self, msgpack_slice_t path, const dtkv_node_t *before);
void dtkv_teams_end (dtkv_teams_t *self, uint64_t index, const dtkv_node_t *after);

// Nodes have come, or are about to go. Other notices are ignored.
void dtkv_teams_listen (dtkv_teams_t *self, const dtkv_notice_t *notice);

void dtkv_teams_note_rename (dtkv_teams_t *self, uint64_t index, msgpack_slice_t from,
                             msgpack_slice_t to);

// Drop the last events of the current entry. They are counted in the undo log's `team_events`.
void dtkv_teams_take_back (dtkv_teams_t *self, uint64_t events);

// Note who has made the events of the current entry so far.
void dtkv_teams_note_write (dtkv_teams_t *self, dtkv_focus_write_t write);

// Call this after each entry, also if there is no team. `switches` are the store's.
void dtkv_teams_finish (dtkv_teams_t *self, dtkv_dated_t entry, const dtkv_switches_t *switches);

// After that, as dtkv_history_tie. Accepts NULL.
void dtkv_teams_tie (dtkv_teams_t *self, uint64_t index, msgpack_slice_t tie);

// --- Reading.

// Drop all that is too old at this wall time. Only between entries. Returns the time at which all the rest will
// be too old; 0 if no event is left.
uint64_t dtkv_teams_expire (dtkv_teams_t *self, uint64_t now_ms);

// The team whose history has all changes at and below a path for the longest time; or NULL. What is too old
// is dropped from that history. Accepts NULL.
dtkv_team_t *dtkv_teams_find (dtkv_teams_t *self, msgpack_slice_t path, uint64_t now_ms);

// Assert the whole invariant. Accepts NULL.
void dtkv_teams_check (const dtkv_teams_t *self);

#endif // DTKV_TEAMS_H
