// dtkv_migration - what a group's replicated state says about moves of subtrees (docs/design/sharding.md).
//
// A group is the source or the target of one move at a time. Its hidden subtree (dtkv_hidden.h) is
// then exactly one of three things: the departure after its switch, the arrival, or a leftover that
// CLOCK entries delete.
//
// The state is in the digest and in snapshots once `is_used` is set, as one msgpack array of its
// numbers followed by its byte strings, in the order of dtkv_migration_write. If the group has
// borders (dtkv_mounts.h), two more byte strings list them, and the snapshot has version 8.

#ifndef DTKV_MIGRATION_H
#define DTKV_MIGRATION_H

#include "base/dt_error.h"
#include "dtkv/core/tree/dtkv_mounts.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/protocol_subtree.h"

struct dtkv_tree;

enum { DTKV_MIGRATION_BYTES_MAX = 128 * 1024 + DTKV_BORDERS_BYTES_MAX }; // Of the encoding.

// The latest move out of the group. It stays after it has ended, so that clients can see how.
typedef struct {
    uint64_t token;        // The client chose it.
    uint64_t attempt;      // The leader that makes the copy chose it; 0 before the first copy.
    uint64_t frozen_index; // The entry that began the latest freeze.
    uint64_t switch_index; // The entry that hid the subtree; 0 before that.
    uint64_t thaw_ms;      // The cluster time at which that freeze ends by itself.
    dt_buffer_t path;
    dt_buffer_t note; // What the move waits for, or why it has failed.
    uint32_t phase;   // A protocol_subtree_phase_t.
    uint32_t target;
    uint32_t holder; // The group that mounts this one at the path; 0 if there is none.
} dtkv_departure_t;

// The copy that the group receives. Its path is that of the hidden subtree.
typedef struct {
    uint64_t attempt; // Of the source's departure; 0 if nothing is arriving.
    uint64_t pages;   // How many have been stored.
    dt_buffer_t top;  // The record of the top directory (dtkv_record.h); empty until it has come.
    uint32_t source;
    bool is_complete; // The latest page was a last one, so the source may have switched.
} dtkv_arrival_t;

typedef struct dtkv_migration {
    uint64_t switch_index; // The last entry by which a move changed who serves a path.
    uint64_t purge_ms;     // When the next slice of a leftover is deleted; 0 if there is none.
    dtkv_departure_t departure;
    dtkv_arrival_t arrival;
    dt_buffer_t line; // A run of protocol_waiting_t. It is left out of the encoding if it is empty.
    bool is_used;     // The group has taken part in a move, or its index has jumped. It stays set.
    bool made_mount;  // The arrival has made its mount point, which goes with its leftover.

    // These are not a part of the state.
    struct dtkv_mover *mover; // Owned.
    bool has_changed_frozen;  // A module sets it when the entry changes what is frozen.
} dtkv_migration_t;

static inline bool dtkv_migration_is_frozen (const dtkv_migration_t *self)
{
    return self->departure.phase == PROTOCOL_SUBTREE_FROZEN;
}

void dtkv_migration_deinit (dtkv_migration_t *self);

// Whether the source still serves a subtree that is being moved.
static inline bool dtkv_departure_is_copying (const dtkv_departure_t *self)
{
    return self->phase == PROTOCOL_SUBTREE_COPYING || self->phase == PROTOCOL_SUBTREE_FROZEN;
}

//     COPYING <--> FROZEN --> SWITCHED --> DONE
//        |           |           |
//        +-----------+-----------+-------> FAILED
//        +-----------+-------------------> CANCELLED
//
// Go to another phase. It asserts that the diagram allows that.
void dtkv_departure_enter (dtkv_departure_t *self, uint32_t phase);

// End the departure in the given phase. `note` may be empty.
void dtkv_departure_end (dtkv_departure_t *self, uint32_t phase, msgpack_slice_t note);

// Put a move at the end of the line, unless its token is there. False if the line is full.
bool dtkv_line_join (dtkv_migration_t *self, const protocol_waiting_t *move);

// Replace the note of a waiting move, or with NULL, take the move out. False if it is not in line.
bool dtkv_line_update (dtkv_migration_t *self, uint64_t token, const msgpack_slice_t *note);

// Append the encoding of a tree's migration, which is empty unless it is used.
void dtkv_migration_write (const struct dtkv_tree *tree, dt_buffer_t *out);

// Take the encoding into a tree whose migration is unused. It also has the tree's index offset, the path
// of its hidden subtree and its borders. False if it is malformed.
bool dtkv_migration_read (struct dtkv_tree *tree, msgpack_slice_t encoded);

// Assert that a hidden subtree is exactly one of the three things above. A restore refuses a snapshot
// in which it is not.
void dtkv_migration_check (const struct dtkv_tree *tree);

// Whether the migration agrees with the nodes of the tree.
bool dtkv_migration_is_sound (const struct dtkv_tree *tree);

// Whether a path is at, below or above a subtree that is being copied to another group.
bool dtkv_migration_overlaps (const struct dtkv_tree *tree, const dtkv_path_t *path);

#endif // DTKV_MIGRATION_H
