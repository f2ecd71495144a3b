// dtkv_migrate - how a store takes part in moves of subtrees, for the store's own files (ADR 0038).
//
//     dtkv_migrate.c          what a move means for every other entry
//     dtkv_migrate_source.c   the steps in the source and in the holder
//     dtkv_migrate_target.c   the steps in the target
//     dtkv_migrate_guests.c   the sessions that own keys which have arrived

#ifndef DTKV_MIGRATE_H
#define DTKV_MIGRATE_H

#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/ops/dtkv_step.h"

// Apply an entry with the operation DTKV_STEP. It may raise the store's applied index.
int dtkv_migrate_step (dtkv_store_t *self, const dt_entry_t *entry, dt_buffer_t *body);

// Judge a write that belongs to this group. Returns 0, or a code with which nothing may be changed.
int dtkv_migrate_admit (dtkv_store_t *self, const dt_entry_t *entry, const dtkv_request_t *request);

// Call this after each entry and after a restore (`entry` NULL), if the migration is used.
void dtkv_migrate_settle (dtkv_store_t *self, const dt_entry_t *entry);

static inline bool dtkv_migrate_is_frozen (const dtkv_store_t *self)
{
    return self->tree.migration.departure.phase == PROTOCOL_SUBTREE_FROZEN;
}

// A step that is being applied.
typedef struct {
    dtkv_store_t *store;
    dtkv_step_t step;
    dtkv_context_t context; // For the operations of the tree. Their replies are dropped.
} dtkv_stepping_t;

// Make the entry's index, and so all later ones, higher than `index`.
void dtkv_stepping_exceed (dtkv_stepping_t *self, uint64_t index);

// Parse a path with the widest limits. False if it is invalid or the root.
bool dtkv_stepping_path (dtkv_path_t *path, msgpack_slice_t bytes);

// Record a switch that this entry is about to make, for watches and reads of the past.
void dtkv_stepping_note_switch (dtkv_stepping_t *self, dtkv_switch_t made);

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

// The id under which the target keeps a session of the source.
uint64_t dtkv_guest_id (uint32_t source, uint64_t session_id);

// Open or update the guest sessions of a page. Returns 0 or the step's result code.
int dtkv_guests_receive (dtkv_stepping_t *self);

// Give a write's session the keys and lock contenders that the write concerns and that its client
// owned before they moved here. Returns 0, or DTKV_BUSY until the session's client id is recorded.
int dtkv_guests_hand_over (dtkv_store_t *self, const dt_entry_t *entry,
                           const dtkv_request_t *request);

// Whether a session is a guest that must not end yet, because the hidden subtree has nodes of it.
bool dtkv_guest_is_needed (const dtkv_store_t *self, const dtkv_session_t *session);

// The id of the session that a guest represents, if the subtree has come back to that session's group
// and the guest still has attached keys. Otherwise 0.
uint64_t dtkv_guest_heir_at_home (const dtkv_store_t *self, const dtkv_session_t *guest);

#endif // DTKV_MIGRATE_H
