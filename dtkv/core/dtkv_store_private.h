// dtkv_store_private - the store's insides, for dtkv_store*.c, dtkv_session_apply.c,
// dtkv_snapshot.c, dtkv_restore.c and the modules.

#ifndef DTKV_STORE_PRIVATE_H
#define DTKV_STORE_PRIVATE_H

#include "dtkv/core/modules/dtkv_module.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "dtkv/core/dtkv_store.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "dtkv/core/tree/dtkv_access_tree.h"
#include "dtkv/core/tree/dtkv_history_dates.h"
#include "raft/session/dtkv_session.h"
#include "dtkv/core/tree/dtkv_setbacks.h"
#include "dtkv/core/tree/dtkv_teams.h"
#include "dtkv/core/tree/dtkv_tree.h"

struct dtkv_store {
    dtkv_limits_t limits; // in force
    dtkv_limits_t usual;  // where nothing was agreed on
    uint64_t restored_ms; // See dtkv_store_note_restore; 0 once the index has leapt.
    uint32_t node_sessions_max; // As in dtkv_store_options_t.
    dtkv_agreed_t agreed;
    dtkv_tree_t tree;
    dtkv_sessions_t sessions;
    dtkv_history_t history;
    dtkv_types_t types;
    dtkv_access_t access;        // derived from the tree
    uint64_t rules_index;        // No later entry has changed it.
    const dtkv_access_t *newer;  // borrowed: judges reads instead; NULL: that does
    const dtkv_principal_t *who; // asked for the entry being applied; NULL: it is not judged
    struct dtkv_pasts *pasts;    // owned: what reads of the past found in the history
    dt_buffer_t *why;            // owned: text of what was refused last; empty: nothing was
    bool history_may_rest;
    bool is_history_inherited; // Its limit is the node's, not the group's own.
    uint64_t history_saved_above; // As the options say.
    uint64_t history_start;       // The history's floor when the store had been loaded.
    uint64_t history_dated;       // The events before this position show their time,
    dtkv_history_dates_t dates;   // or have it here.
    dtkv_history_dates_t decisions; // Of transactions across groups, which may leave no event here.
    dtkv_setbacks_t setbacks;       // Which of those times cannot be trusted.
    uint64_t pace_from_ms; // cluster time since which
    uint64_t pace_bytes;   // so much was changed, in the history's measure
    uint64_t applied_index;
    uint64_t cluster_time_ms;
    uint64_t past_age_ms;      // As in dtkv_view_t. It is not replicated.
    uint64_t read_wall_ms;     // See dtkv_store_tell_wall_time. It is not replicated.
    dtkv_snapshot_t *snapshot; // borrowed: the one under way, or NULL
    dtkv_act_fn *on_act;       // as the options say
    void *act_argument;
    dtkv_closing_t closing; // by the last session_close

    uint64_t history_awake_ms; // The history does not rest before this cluster time.
    dtkv_switches_t switches;  // The moves in the history.
    uint64_t sender;           // See dtkv_store_tell_sender.

    // A module that wraps the entry carries out its write with this function; otherwise it is NULL.
    int (*wrapped_write) (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body);
    raft_obstacle_t obstacle;
    bool has_new_figures; // The coordinator has renewed them for the write that is being applied.
    bool reads_stale;
    bool is_past_known; // The last read was refused for a reason that a replay would not change.
};

// What keeps the types of keys right; NULL if the group's level is too low for that.
static inline dtkv_types_t *dtkv_store_types (dtkv_store_t *self)
{
    return self->agreed.has_level_11 ? &self->types : NULL;
}

// Record the changes after the applied index for at least this long, because a read depends on them.
void dtkv_store_keep_history_awake (dtkv_store_t *self, uint64_t duration_ms);

// Read the rules again if anything of them has changed.
void dtkv_store_renew_access (dtkv_store_t *self);

// Record changes from this entry on and for a while, because watches are about to continue here.
// Returns the oldest index that can be asked about.
uint64_t dtkv_store_wake_history (dtkv_store_t *self);

// Call these before and after each entry, in a store that keeps a history (dtkv_store_history.c).
void dtkv_store_pace_history (dtkv_store_t *self, const dt_entry_t *entry);
void dtkv_store_finish_history (dtkv_store_t *self, const dt_entry_t *entry);

// Make the index jump from `last` to `next`, past indexes of other groups.
void dtkv_store_skip (dtkv_store_t *self, uint64_t last, uint64_t next);

// Call this before the first entry after a restore.
void dtkv_store_leap (dtkv_store_t *self, const dt_entry_t *entry);

// Whether the entry that is being applied will end with dtkv_store_review, as far as it is known.
static inline bool dtkv_store_will_review (const dtkv_store_t *self)
{
    return (self->tree.needs_review || self->access.built_from != self->tree.access_changes) &&
           self->tree.rules;
}

// Does the state say who may do what, or whose sessions are? Older programs would not heed it.
bool dtkv_store_is_guarded (const dtkv_store_t *self);

// Is a node attached to a session, or has a session a client-chosen id? Older programs know of
// neither.
bool dtkv_store_attaches (const dtkv_store_t *self);

// May he for whom the entry is applied do anything at all? 0 or DTKV_DENIED.
int dtkv_store_permit_anything (const dtkv_store_t *self);

// Carry out a write. Appends the reply's body, returns its code.
int dtkv_store_write (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body);

// As dtkv_store_apply, but no module is asked whether it wraps the entry.
int dtkv_store_apply_entry (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body,
                            dtkv_outcome_t *outcome);

// Carry out a write on behalf of a session: with a seq at most once, and its reply is kept
// (dtkv_session_apply.c).
void dtkv_store_write_once (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body,
                            dtkv_outcome_t *outcome);

// Close a session or a guest. Its keys go at once, unless a freeze or a hold delays that.
void dtkv_store_end_session (dtkv_store_t *self, const dt_entry_t *entry, dtkv_session_t *session);

// Open, close or keep alive a session. As dtkv_store_write.
int dtkv_store_apply_session (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body);

// Report the entry that was just applied if it is an administrative act (dtkv_store_acts.c). Call it
// before the access index is renewed.
void dtkv_store_tell_act (const dtkv_store_t *self, const session_applied_t *applied);

// Renew the access index, and end what the rules no longer allow. With the tree's `needs_review` it
// looks at everything, even if the entry has revoked nothing.
void dtkv_store_review (dtkv_store_t *self, const dt_entry_t *entry);

// Call this before the entry that revives the group is applied.
void dtkv_store_revive (dtkv_store_t *self, const dt_entry_t *entry);

#endif // DTKV_STORE_PRIVATE_H
