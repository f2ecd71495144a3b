// dtkv_cross - the log entries of a transaction across groups, and the replies to them (docs/design/sharding.md).
//
// The *home* is the group to which the client has sent its request. Each other group prepares its part:
// it holds the part's paths, tries the part out, takes it back, and votes. One entry in the home then
// decides, carries out the home's part and keeps the whole reply. The other groups finish afterwards.
//
// The operation has no row in the protocol, so no client can send it. All steps but DECIDE are safe to
// repeat, and may arrive in any order.

#ifndef DTKV_CROSS_H
#define DTKV_CROSS_H

#include "base/dt_buffer.h"
#include "raft/session/dtkv_internal.h"
#include "transport/protocol/msgpack_cursor.h"

// The numbers are stored.
typedef enum {
    DTKV_CROSS_PREPARE = 1, // Hold the paths of `body`, and try it out. A higher round replaces it.
    DTKV_CROSS_TOUCH = 2,   // The coordinator is still at work.
    DTKV_CROSS_DECIDE = 3,  // In the home. `body` is the client's whole request.
    DTKV_CROSS_COMMIT = 4,  // Carry out the write of the hold with this ticket, and release it.
    DTKV_CROSS_RELEASE = 5, // Release the hold with this ticket, or with any if that is 0.
    DTKV_CROSS_ASK = 6,     // In the home: tell whether it has committed, and if not, prevent that.
    DTKV_CROSS_DOUBT = 7,   // The home does not answer. A hold that is still waiting is released.
    DTKV_CROSS_FORGET = 8,  // In the home: only `forgotten`.
    DTKV_CROSS_DESCRIBE = 9, // In the home: put the sessions that `body` names into `list`.
    DTKV_CROSS_SURVEY = 10,  // Follow a request about a session (dtkv_store_sessions.c).
    DTKV_CROSS_KINDS,

    // These two never enter a log (docs/design/sharding.md). Their verdict is BLOCKED if a write holds one of the paths.
    // READ carries out `body`, and votes. For a list, `findings` is its directory, and `list` has the
    // mount points from the start of its page on.
    DTKV_CROSS_READ = 64,
    DTKV_CROSS_CHECK = 65, // Also BLOCKED if that may have changed, unless `ticket` still holds it.
} dtkv_cross_kind_t;

static inline bool dtkv_cross_only_reads (uint64_t kind)
{
    return kind == DTKV_CROSS_READ || kind == DTKV_CROSS_CHECK;
}

enum {
    DTKV_CROSS_SHORT_BYTES = 16 * 1024,
    DTKV_CROSS_PAGE_MOUNTS_MAX = 1000, // In a page or a count. A verdict lists one more.
};

// The flags of a step.
enum {
    DTKV_CROSS_PROVEN = 1,           // As in dt_entry_t.
    DTKV_CROSS_WAITS = 2,            // PREPARE: if it is not the hold's turn, it joins the line.
    DTKV_CROSS_ONLY_HOLDS = 4,       // PREPARE: nothing is tried out.
    DTKV_CROSS_PUBLISHES = 8,        // This group's part may append messages.
    DTKV_CROSS_WHOLE = 16,           // DECIDE: the request is applied as if the client had sent it.
    DTKV_CROSS_GIVES_UP = 32,        // With the flag before: SPANS_GROUPS is the client's answer.
    DTKV_CROSS_STRICT = 64,          // A quota's refusal is final. See dtkv_meters.h.
    DTKV_CROSS_SESSIONS_HERE = 1024, // DECIDE: the request has the option sessions-here.
    DTKV_CROSS_DESCRIBED = 2048,     // `sessions` is what DESCRIBE has answered.
    DTKV_CROSS_SHORT = 1 << 16,      // READ, PREPARE: the verdict EXCEEDS replaces a long one.
    DTKV_CROSS_UNIQUE = 1 << 17,     // PREPARE: the verdict may be AMBIGUOUS.

    // For a SURVEY of session_close (dtkv_store_closing.h).
    DTKV_CROSS_CHECKS = 1 << 13, // Only check that the principal may write the keys of the guests.
    DTKV_CROSS_CLOSES = 1 << 14, // Apply `body`. `since`, `ticket` and `mounts` are the check's.
    DTKV_CROSS_DENIES = 1 << 15, // With the flag before: a check has found a key that forbids it.
};

// A step leaves the fields that it does not need zero.
typedef struct {
    uint64_t kind; // A dtkv_cross_kind_t.
    uint64_t flags;
    uint64_t needs;                                // The raft_room_t of this group's part.
    uint64_t id;                                   // Of the transaction. Each attempt has its own.
    uint64_t home, node, since, round, ticket;     // As in dtkv_hold_t.
    uint64_t mounts;                               // The digest of the home's.
    uint64_t principal, client_id;                 // Of the client's request,
    uint64_t session_id, session_seq, session_ack; // and its session in the home.
    uint64_t operation;
    uint64_t least_index; // The group's indexes continue above it, because it takes over paths.
    uint64_t stamp, decided_index; // COMMIT: as in the home's verdict.
    msgpack_slice_t body;
    msgpack_slice_t places;    // DECIDE: as in dtkv_split_t. A read in the home: the others' paths.
    msgpack_slice_t votes;     // DECIDE: those of the other groups, in the order of their parts.
    msgpack_slice_t routes;    // As in dtkv_spread_t, if that is used,
    msgpack_slice_t findings;  // and for DECIDE,
    msgpack_slice_t vetoes;    // these two as well.
    msgpack_slice_t sessions;  // A run of dtkv_guest_t, in the order of their ids in the home.
    msgpack_slice_t tie;       // COMMIT: as in the home's verdict.
    msgpack_slice_t readings;  // A strict PREPARE: those of the other parts.
    msgpack_slice_t forgotten; // A run of the ids of transactions that all groups have finished.
    msgpack_slice_t seen;      // CHECK: as in the verdict on READ.
} dtkv_cross_step_t;

// What a group has found when it tried its part out.
typedef struct {
    uint32_t group;
    uint32_t code;        // Of the part.
    uint32_t failed_item; // If an atomic batch has failed: at which of this group's items.
    uint64_t ticket;      // Of its hold; 0 if the part was refused without one.
    uint64_t stamp; // That the group proposes for kept versions (docs/design/sharding.md); or 0.
    bool is_provisional;     // The reply to COMMIT will differ from `reply`, and is the true one.
    msgpack_slice_t outcome; // For which the part was written (dtkv_split.h).
    msgpack_slice_t answers; // Whether the conditions of each transaction in the part hold.
    msgpack_slice_t reply;
    msgpack_slice_t changed;   // The paths that the trial has changed (dtkv_tie_write_paths).
    msgpack_slice_t readings;  // See dtkv_meters.h.
    msgpack_slice_t returning; // A mounted directory that has to move back first (dtkv_return.h).
} dtkv_vote_t;

typedef enum {
    DTKV_VERDICT_DONE,       // The step has no more to say, or no hold has its id.
    DTKV_VERDICT_VOTED,      // See `vote`. After TOUCH: it is the hold's turn.
    DTKV_VERDICT_QUEUED,     // The hold waits.
    DTKV_VERDICT_BLOCKED,    // A hold is in the way, or the home's conditions change another part.
    DTKV_VERDICT_REDIRECTED, // `list` is a run of the paths and groups of mount points.
    DTKV_VERDICT_FENCED,     // The transaction has been aborted, and may start again.
    DTKV_VERDICT_ENDED, // Nothing is to be committed. The entry's code and `reply` are the answer.
    DTKV_VERDICT_COMMITTED, // The same, but `list` is a run of the groups and tickets to commit.
    DTKV_VERDICT_EXCEEDS,   // The request seems to exceed a quota. Another attempt has to follow.
    DTKV_VERDICT_RETURNS,   // Nothing is done until the moves in `list` have ended (dtkv_return.h).
    DTKV_VERDICT_AMBIGUOUS, // Instead of VOTED: the id of a named session is in use here too.
    DTKV_VERDICT_KINDS,
} dtkv_verdict_kind_t;

// The reply to a step.
typedef struct {
    uint64_t kind;   // A dtkv_verdict_kind_t.
    uint64_t index;  // Of the entry.
    uint64_t mounts; // The digest of the group's mount points.
    uint64_t blamed; // The part whose failure is the answer.
    uint64_t stamp,
        decided_index;     // COMMITTED: the highest proposal, and the index of the decision.
    msgpack_slice_t freed; // See dtkv_holds_take.
    msgpack_slice_t list;
    msgpack_slice_t tie;      // COMMITTED: see dtkv_tie.h. Empty if only one group changes keys.
    msgpack_slice_t findings; // Of the trial (dtkv_piece.h).
    msgpack_slice_t
        vote; // After DECIDE, the home's own, if the coordinator has to join the replies.
    msgpack_slice_t reply;
    msgpack_slice_t seen; // After READ: the replica's dtkv_read_state_t.
} dtkv_verdict_t;

// Reading returns false if the bytes are malformed. The slices point into them.
void dtkv_cross_step_write (const dtkv_cross_step_t *self, dt_buffer_t *out);
bool dtkv_cross_step_read (dtkv_cross_step_t *self, msgpack_slice_t payload);
void dtkv_verdict_write (const dtkv_verdict_t *self, dt_buffer_t *out);
bool dtkv_verdict_read (dtkv_verdict_t *self, msgpack_slice_t body);
void dtkv_vote_write (const dtkv_vote_t *self, dt_buffer_t *out);
bool dtkv_vote_read (dtkv_vote_t *self, msgpack_cursor_t *cursor);

#endif // DTKV_CROSS_H
