// dtkv_step - the log entries by which leaders carry out the move of a subtree (docs/design/sharding.md).
//
// Their operation has no row in the protocol, so no client can send it. The payload is one msgpack
// array with all fields of dtkv_step_t in their order; a step leaves those that it does not need zero.
// The last two are left out if both are zero.
// Every step is safe to repeat, and one that arrives late is refused with DTKV_NOT_FOUND.

#ifndef DTKV_STEP_H
#define DTKV_STEP_H

#include "dtkv/core/modules/migration/dtkv_subtree.h"
#include "raft/session/dtkv_internal.h"
#include "raft/session/dtkv_session.h"
#include "transport/protocol/msgpack_cursor.h"

enum { DTKV_FREEZE_MS = 2000 }; // A freeze ends by itself, in case its leader does not end it.

// The numbers are stored. Each comment begins with the fields that the step uses.
typedef enum {
    // In the source.
    DTKV_STEP_RESTART = 1, // token, attempt: begin a new copy, and end a freeze.
    DTKV_STEP_FREEZE = 2,  // attempt: refuse writes to the subtree.
    DTKV_STEP_THAW = 3,    // attempt: accept them again.
    DTKV_STEP_SWITCH = 4, // attempt, frozen_index: give the subtree up, if that freeze still holds.
    DTKV_STEP_FINISH = 5, // token, groups.holder if that group now mounts the target.
    DTKV_STEP_FAIL =
        6, // token, source_index of the switch or 0, data: end the move for this reason.
    DTKV_STEP_NOTE = 7, // token, data: say what the move waits for.

    // In the target.
    // attempt, groups, path, data: begin an empty hidden subtree. `data` lists its enclaves, and is
    // ignored below DT_LEVEL_CORRECTIONS. The store cannot tell that this step is late, so the leader
    // does, by checked_index, before it proposes the step.
    DTKV_STEP_OPEN = 8,
    // attempt, page, source_index, source_ms, guests, data, appendix. In a last page also is_last, size
    // and appendix_digest.
    // `data` holds node records (dtkv_record.h) that are named by their whole paths. Version 0 means
    // that there is no such node. DTKV_BUSY: a large removal is not finished; send the page again.
    DTKV_STEP_PAGE = 9,
    // attempt, source_index of the switch, frozen_index, source_ms of the freeze, data: serve the
    // subtree. `data` holds its quotas, each as a name and a value.
    DTKV_STEP_ATTACH = 10,
    DTKV_STEP_DISCARD =
        11, // attempt, page (the latest one): the hidden subtree is no longer needed.

    // In the holder.
    DTKV_STEP_REPOINT = 12, // groups, path: make the mount point lead to the target.

    // In a group that has guest sessions. `guests` lists the sessions.
    DTKV_STEP_IDENTIFY = 13, // Record the client ids of sessions of this group.
    DTKV_STEP_END = 14,      // End guests whose originals have ended, or return their keys.
    DTKV_STEP_STRAND = 15,   // Let guests expire, because their home group no longer exists.

    // From feature level 11 on. Below that, they are refused with DTKV_CLIENT_REQ_ERROR.
    DTKV_STEP_RECOGNIZE = 16, // guests: record the client ids of guests that arrived without one.
    DTKV_STEP_EXPLAIN = 17,   // token, data: say what a move in the group's line waits for.
    DTKV_STEP_DEQUEUE = 18,   // token: take a move out of that line.
    DTKV_STEP_FEED = 19,      // data: a step of a change feed (dtkv_tap_step.h).
} dtkv_step_kind_t;

typedef struct {
    uint64_t token;
    uint64_t attempt;
    uint64_t page;         // From 1.
    uint64_t source_index; // The source's index when the step was made.
    union {
        uint64_t frozen_index;
        uint64_t checked_index; // OPEN: the target's index at its check; 0 from nodes before 0.6.0.
    };
    uint64_t source_ms; // The source's cluster time, which is never ahead of the truth.
    dtkv_used_t size;   // What the source has below the path.
    dtkv_subtree_groups_t groups;
    uint32_t kind; // A dtkv_step_kind_t. It comes first in the payload.
    msgpack_slice_t path;
    msgpack_slice_t guests; // A run of dtkv_guest_t.
    msgpack_slice_t data;
    bool is_last;             // The source is frozen and has nothing more to send.
    msgpack_slice_t appendix; // A module's records that cannot be applied twice.
    uint64_t appendix_digest; // Of all that the appendixes describe, in the source.
} dtkv_step_t;

// A session in a step.
typedef struct {
    uint64_t id; // In a page, the id in the source. Otherwise the id in the step's own group.
    uint64_t principal;
    uint64_t ttl_ms;
    // In STRAND, the same client's session in this group. In END, the original session, if it is in
    // this group and gets its attached keys back. Otherwise 0.
    uint64_t heir;
    dtkv_identity_t identity;
} dtkv_guest_t;

void dtkv_step_write (const dtkv_step_t *self, dt_buffer_t *out);

// False if the payload is malformed. The slices point into it.
bool dtkv_step_read (dtkv_step_t *self, msgpack_slice_t payload);

void dtkv_guest_write (const dtkv_guest_t *self, dt_buffer_t *out);

// Read the next session of a run. False at its end, or if it is malformed, which fails the cursor.
bool dtkv_guest_next (dtkv_guest_t *self, msgpack_cursor_t *cursor);

#endif // DTKV_STEP_H
