// dtkv_migrate - how a store takes part in moves of subtrees (docs/design/sharding.md).

#ifndef DTKV_MIGRATE_H
#define DTKV_MIGRATE_H

#include "dtkv/core/modules/dtkv_module.h"
#include "dtkv/core/modules/migration/dtkv_step.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/tree/dtkv_switches.h"
#include "raft/machine/dt_machine.h"
#include "raft/session/dtkv_agreed.h"

typedef struct dtkv_export dtkv_export_t;

// The part of a store that moves subtrees. The replicated state of a move is in the tree.
typedef struct dtkv_mover {
    // The store lends these.
    dtkv_tree_t *tree;
    dtkv_sessions_t *sessions;
    const dtkv_limits_t *limits;
    const dtkv_agreed_t *agreed;
    const uint64_t *cluster_time_ms;
    uint64_t *applied_index;
    dt_buffer_t *why;
    dtkv_store_t *store;
    void (*on_migration) (void *argument, int change); // As the store's options say.
    void *migration_argument;

    dtkv_export_t *export;       // Owned; NULL unless this node is sending a subtree.
    uint64_t restored_index;     // Of the snapshot that the store was built from; or 0.
    dt_buffer_t unidentified;    // See dtkv_guests_take_unidentified.
    uint32_t unidentified_count; // The sessions in that.
    bool needs_leader;           // What on_migration was last told.
    bool was_frozen;             // When the current entry began.
} dtkv_mover_t;

void dtkv_mover_tell_migrator (const dtkv_mover_t *self, int change);

// Apply an entry with the operation DTKV_STEP. It may raise the store's applied index.
int dtkv_migrate_step (dtkv_mover_t *self, const dt_entry_t *entry, dt_buffer_t *body);

// Judge a write that belongs to this group. Returns 0, or a code with which nothing may be changed.
int dtkv_migrate_admit (dtkv_mover_t *self, const dt_entry_t *entry, const dtkv_request_t *request);

// Call this after each entry and after a restore (`entry` NULL), if the migration is used.
void dtkv_migrate_settle (dtkv_mover_t *self, const dt_entry_t *entry);

// A step that is being applied.
struct dtkv_stepping {
    dtkv_mover_t *mover;
    dtkv_step_t step;
    dtkv_context_t context; // For the operations of the tree. Their replies are dropped.
    bool has_reply;         // That reply is the step's instead.
};

// Make the entry's index, and so all later ones, higher than `index`.
void dtkv_stepping_exceed (dtkv_stepping_t *self, uint64_t index);

// Continue in a range of indexes that is this group's, and not the source's (docs/design/sharding.md).
void dtkv_stepping_move_apart (dtkv_stepping_t *self, uint32_t group);

// Parse a path with the widest limits. False if it is invalid or the root.
bool dtkv_stepping_path (dtkv_path_t *path, msgpack_slice_t bytes);

// Record a switch that this entry is about to make, for watches and reads of the past.
void dtkv_stepping_note_switch (dtkv_stepping_t *self, dtkv_switch_t made);

// Mark the node at a path, and the directories above it that this entry has created, as made by a move
// and not by a client. They are removed with the copy, if nothing else is in them then.
void dtkv_stepping_mark_made (dtkv_stepping_t *self, dtkv_path_t path);

// Have CLOCK entries delete the hidden subtree.
void dtkv_stepping_purge (dtkv_stepping_t *self);

// These return the step's result code.
int dtkv_step_in_source (dtkv_stepping_t *self);
int dtkv_step_repoint (dtkv_stepping_t *self);
int dtkv_step_in_target (dtkv_stepping_t *self);
int dtkv_step_for_guests (dtkv_stepping_t *self);

// A contender has version 1 when it is created, and 2 once it has been granted the lock after waiting.
// The source sends it as version 3 if its client has since been told of the grant. So in the target,
// this version means that the client has yet to ask for its token.
enum { DTKV_GRANT_UNTOLD_VERSION = 2 };

// Open or update the guest sessions of a page. Returns 0 or the step's result code.
int dtkv_guests_receive (dtkv_stepping_t *self);

// Give a write's session the keys and lock contenders that the write concerns and that its client
// owned before they moved here. Returns 0, or DTKV_BUSY until the session's client id is recorded.
int dtkv_guests_hand_over (dtkv_mover_t *self, const dt_entry_t *entry,
                           const dtkv_request_t *request);

// Have the leader record the client id that a session has just been used with, if its keys may have
// left the group without that id. Their new group asks for it.
void dtkv_guests_note_use (dtkv_mover_t *self, const dtkv_session_t *session);

// Have the leader record that a session is used with a client id. It does nothing if the id is 0.
void dtkv_guests_want_identified (dtkv_mover_t *self, const dtkv_session_t *session,
                                  uint64_t client_id);

// Close a guest if it owns nothing and cannot hold jobs.
void dtkv_guest_close_if_idle (dtkv_mover_t *self, dtkv_session_t *guest);

// Close the guests that own nothing, as those of a deleted copy do.
void dtkv_guests_close_idle (dtkv_mover_t *self);

// Move to `out` the sessions whose writes wait for a DTKV_STEP_IDENTIFY, as that step lists them.
void dtkv_guests_take_unidentified (dtkv_mover_t *self, dt_buffer_t *out);

// Whether a session is a guest that must not end yet, because the hidden subtree has nodes of it.
bool dtkv_guest_is_needed (const dtkv_mover_t *self, const dtkv_session_t *session);

// The id of the session that a guest represents, if the subtree has come back to that session's group
// and the guest still has attached keys. Otherwise 0.
uint64_t dtkv_guest_heir_at_home (const dtkv_mover_t *self, const dtkv_session_t *guest);

#endif // DTKV_MIGRATE_H
