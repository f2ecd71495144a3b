// dtkv_session - sessions: each write of a client carried out exactly once (docs/internals/PROTOCOL.md
// section 5) [RAFT-32].
//
// A session's id is the index of the entry that opened it, or one that the client chose, which is
// higher than any index. Its replies are kept from its acknowledged sequence number on. It expires
// when cluster time reaches its deadline, whether or not it has been removed yet (dtkv_expire.h).
//
// From DT_LEVEL_REPLY_SHARES on, the space for kept replies is shared. Three quarters of it are for
// writes of any kind, and a principal may hold as much of that part as remains unused. Beyond these
// shares, only writes with small replies are applied, and only a few for each session.

#ifndef DTKV_SESSION_H
#define DTKV_SESSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "base/dt_hash.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_limits.h"
#include "raft/session/dtkv_session_owners.h"

// Client-chosen ids begin here: no log has so many entries.
#define DTKV_SESSION_CLIENT_CHOSEN (1ull << 63)

// Nodes and sessions removed by one entry, about: part of the state machine. Whole owners and
// subtrees make it more.
enum { DTKV_EXPIRE_MAX = 512 };

// The kept code of a write whose result only another group knows (dtkv_cross.h).
enum { DTKV_OUTCOME_UNKNOWN = 77 };

typedef struct {
    uint64_t seq;
    uint64_t index; // entry that carried it out
    uint32_t code;  // dtkv_result_t
    uint32_t bytes; // of body; 0: nil
    uint8_t *body;  // owned; NULL: nil
    uint64_t digest;
} dtkv_kept_reply_t;

// Smaller client ids were probably chosen by a person, and are not taken to be unique.
#define DTKV_CLIENT_ID_MIN (UINT64_C (1) << 32)

// Whose a session is, beyond its principal. It is recorded only where guests need it (docs/design/sharding.md).
typedef struct {
    uint64_t client_id;   // 0 if it is not known yet; 1 if the client sends none.
    uint64_t home_id;     // In a guest, the id of the session that it represents,
    uint64_t home_opened; // the index at which that session was opened,
    uint32_t home_group;  // and its group. All three are 0 in other sessions.
} dtkv_identity_t;

typedef struct dtkv_session dtkv_session_t;

struct dtkv_session {
    uint64_t id;             // `opened`, or what the client chose
    uint64_t opened;         // index of the entry that did
    uint64_t principal;      // whose it is; 0: of all who proved nothing (dtkv_access.h)
    uint64_t ttl_ms;         // cluster time it lives without being used
    uint64_t deadline_ms;    // cluster time at which it expires
    uint64_t ack;            // lowest seq whose reply is kept, from 1
    uint64_t changed_index;  // entry that last changed it
    uint64_t digest;         // what it adds to the sessions' digest; owes: its place in `owing`
    uint64_t replies_digest; // sum over the replies, a part of what it is worth
    uint64_t bytes;          // of the kept replies, overhead counted
    dtkv_kept_reply_t *ring; // owned: the kept replies, with rising seqs
    uint32_t ring_capacity;  // power of 2, or 0
    uint32_t ring_first;     // The slot of the first reply.
    uint32_t replies;        // kept
    uint32_t heap_slot;      // where it stands in dtkv_sessions_t.heap
    bool dead;               // closed or expired; kept for the snapshot only
    bool owes;               // its digest, until somebody asks
    dtkv_session_t *before;  // in the order in which they were opened
    dtkv_session_t *behind;
    dtkv_session_t *image; // Owned: a copy for the snapshot, from before it changed; or NULL.
    dtkv_identity_t *identity; // Owned; or NULL.
    uint64_t sender; // The client id that this node last saw it used with, or 0. Not replicated.
    char *label;     // Owned; or NULL. It names the client, and is in no digest or snapshot.
};

typedef struct dtkv_sessions {
    const dtkv_limits_t *limits; // borrowed
    dtkv_session_t **slots;      // owned: open addressing by id
    uint32_t slots_capacity;     // power of 2
    uint32_t count;              // sessions, the dead not counted
    dtkv_session_t **heap;       // owned: binary heap by (deadline, id)
    uint32_t heap_capacity;
    uint32_t client_chosen;       // of count: with a client-chosen id
    uint32_t shared; // Of `count`, the shared ones (dtkv_session_shared.h).
    uint32_t guests; // Of `count`, those that represent sessions of other groups.
    uint32_t renamed; // Of `guests`, those whose id is not the dtkv_guest_id of their original.
    dtkv_session_t *first; // opened first, the dead included
    dtkv_session_t *last;
    dtkv_session_owners_t owners;
    uint64_t bytes;           // of all kept replies
    uint64_t owned_bytes;     // Of `bytes`, those in sessions whose principal is not 0.
    uint64_t ring_bytes;      // The memory of large rings. It differs between replicas.
    uint64_t label_bytes;     // The memory of labels. It differs too.
    uint64_t digest;          // sum over the sessions that do not owe theirs
    dtkv_session_t **owing;   // owned: those who do; NULL: none ever did
    uint32_t owing_count;     //
    bool snapshot;            // a snapshot is under way
    uint64_t snapshot_index;  // of it: later sessions are not in it
    uint64_t snapshot_passed; // of it: when the last session written was opened
    dtkv_session_t *cursor;   // of it: session to write next; NULL at the end
} dtkv_sessions_t;

void dtkv_sessions_init (dtkv_sessions_t *self, const dtkv_limits_t *limits);
void dtkv_sessions_deinit (dtkv_sessions_t *self);

// Does the state say who may do what, or whose sessions are? Older programs would not heed it.
static inline bool dtkv_sessions_are_guarded (const dtkv_sessions_t *self, const dtkv_access_t *access)
{
    return access->in_force || dtkv_session_owners_count (&self->owners, 0) < self->count;
}

// The session that expires first, or has; NULL if there is none.
dtkv_session_t *dtkv_sessions_first (const dtkv_sessions_t *self);

// The live session of that id; NULL if it does not exist or has expired by now.
dtkv_session_t *dtkv_sessions_find (const dtkv_sessions_t *self, uint64_t id, uint64_t now_ms);

// The same if whoever asks may use it; `who` NULL: everybody may. Of somebody else's session nothing
// is told, not even that it lives.
dtkv_session_t *dtkv_session_for (const dtkv_sessions_t *self, uint64_t id, uint64_t now_ms,
                                  const dtkv_principal_t *who);

// The kept reply at a position, which is below `replies`.
static inline dtkv_kept_reply_t *dtkv_session_reply (const dtkv_session_t *self, uint32_t position)
{
    return &self->ring[(self->ring_first + position) & (self->ring_capacity - 1)];
}

static inline bool dtkv_session_is_client_chosen (const dtkv_session_t *self)
{
    return self->id != self->opened;
}

static inline bool dtkv_session_is_guest (const dtkv_session_t *self)
{
    return self->identity && self->identity->home_group != 0;
}

// The id under which a group keeps a session of another group.
static inline uint64_t dtkv_guest_id (uint32_t group, uint64_t session_id)
{
    return DTKV_SESSION_CLIENT_CHOSEN | dt_hash_mix (session_id ^ dt_hash_mix (group));
}

// A guest has no replies to acknowledge. It has this `ack` once it may hold jobs.
enum { DTKV_GUEST_HAS_TAKEN = 2 };

// The client id that is recorded for a session; 0 if none is.
static inline uint64_t dtkv_session_client_id (const dtkv_session_t *self)
{
    return self->identity ? self->identity->client_id : 0;
}

// The cluster time until which a session is known to live. A guest has no deadline of its own.
static inline uint64_t dtkv_session_end_ms (const dtkv_session_t *self, uint64_t now_ms)
{
    return self->deadline_ms == UINT64_MAX ? now_ms + self->ttl_ms : self->deadline_ms;
}

// The live or just expired session opened first behind an entry; NULL at the end. May take a walk.
const dtkv_session_t *dtkv_sessions_behind (const dtkv_sessions_t *self, uint64_t opened);

// The one opened next; NULL at the end.
const dtkv_session_t *dtkv_sessions_next (const dtkv_session_t *session);

// Open a session at an entry, with an id that no other one has. DTKV_TOO_MANY_SESSIONS or 0.
int dtkv_sessions_open (dtkv_sessions_t *self, uint64_t id, uint64_t index, uint64_t ttl_ms,
                        uint64_t now_ms);

// Give a session that keeps no replies to a principal.
void dtkv_sessions_give (dtkv_sessions_t *self, dtkv_session_t *session, uint64_t principal);

// Set or replace a session's identity.
void dtkv_sessions_identify (dtkv_sessions_t *self, dtkv_session_t *session,
                             const dtkv_identity_t *identity);

// Replace a session's label, unless the new one is empty. It ends at its first NUL.
void dtkv_sessions_label (dtkv_sessions_t *self, dtkv_session_t *session, const void *label,
                          size_t bytes);

// Set a session's deadline to any time, also an earlier one.
void dtkv_sessions_set_deadline (dtkv_sessions_t *self, dtkv_session_t *session,
                                 uint64_t deadline_ms);

// Close a session.
void dtkv_sessions_close (dtkv_sessions_t *self, dtkv_session_t *session);

// Move the deadline of a live session on to now + ttl.
void dtkv_sessions_touch (dtkv_sessions_t *self, dtkv_session_t *session, uint64_t index,
                          uint64_t now_ms);

// Forget the replies below `ack`. A lower ack than before is nothing.
void dtkv_sessions_ack (dtkv_sessions_t *self, dtkv_session_t *session, uint64_t index,
                        uint64_t ack);

// May this seq be carried out? 0: yes. Otherwise DTKV_SESSION_SEQ_STALE or
// DTKV_SESSION_WINDOW_FULL. *kept is the first reply if it was carried out before, NULL if not.
// `ignored`: the bytes of the session that do not count against its own limit.
int dtkv_sessions_admit (const dtkv_sessions_t *self, const dtkv_session_t *session, uint64_t seq,
                         uint64_t ignored, const dtkv_kept_reply_t **kept);

// Whether so much is kept that a share may be used up. If not, dtkv_sessions_has_share is true.
static inline bool dtkv_sessions_are_crowded (const dtkv_sessions_t *self)
{
    return self->bytes >= self->limits->session_all_bytes_max / 4;
}

// The bytes that the sessions of a session's principal keep.
uint64_t dtkv_sessions_kept_by_owner (const dtkv_sessions_t *self, const dtkv_session_t *session);

// Whether a session may add a reply of any size. `by_principal`: access rules are in force.
// `ignored`: the bytes of the session that do not count.
bool dtkv_sessions_has_share (const dtkv_sessions_t *self, const dtkv_session_t *session,
                              bool by_principal, uint64_t ignored);

// Keep the reply of an admitted seq that was carried out now. A body that is nil takes no room.
void dtkv_sessions_keep (dtkv_sessions_t *self, dtkv_session_t *session, uint64_t seq,
                         uint64_t index, int code, const uint8_t *body, size_t bytes);

// Free a session's replies, but leave them in the digest. The table is then only fit for finding
// sessions and for its digest.
void dtkv_sessions_drop_replies (dtkv_sessions_t *self, dtkv_session_t *session);

// For snapshots. Begin: sessions as they are at `index`, in constant time. Next: append the next
// session's record as it was then; false at the end. End: in any state.
void dtkv_sessions_snapshot_begin (dtkv_sessions_t *self, uint64_t index);
bool dtkv_sessions_snapshot_next (dtkv_sessions_t *self, dt_buffer_t *out);
void dtkv_sessions_snapshot_end (dtkv_sessions_t *self);

// For restores: add a session out of a snapshot, opened later than all before, without replies.
dtkv_session_t *dtkv_sessions_add (dtkv_sessions_t *self, uint64_t id, uint64_t opened,
                                   uint64_t ttl_ms, uint64_t deadline_ms, uint64_t ack);

// The sum over all sessions; and the same, computed anew from every reply: for checks.
uint64_t dtkv_sessions_digest (dtkv_sessions_t *self);
uint64_t dtkv_sessions_digest_recompute (const dtkv_sessions_t *self);

// Assert the whole invariant.
void dtkv_sessions_check (const dtkv_sessions_t *self);

#endif // DTKV_SESSION_H
