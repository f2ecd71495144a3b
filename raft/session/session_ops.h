// session_ops - what the requests about sessions do in every group, whatever its state machine. Pure.
//
// The store and session_state.h both build on this. What a session owns is left to them.

#ifndef SESSION_OPS_H
#define SESSION_OPS_H

#include "raft/core/raft_room.h"
#include "raft/machine/dt_machine.h"
#include "raft/session/access_permit.h"
#include "raft/session/body_decoder.h"
#include "raft/session/dtkv_session.h"

// How an entry ended.
typedef struct dtkv_outcome {
    int code; // A dtkv_result_t.
    uint64_t
        index; // The entry's, or that of the entry that first carried out this seq. 0: none did.
    bool repeated; // The seq was carried out before, so only the session's deadline has changed.
} dtkv_outcome_t;

// The session that an entry closed or tried to close. It is not a part of the state.
typedef struct {
    uint64_t index;      // Of the entry; 0 before the first.
    uint64_t session_id; // It was open then.
    uint64_t principal;  // Its owner.
} dtkv_closing_t;

// An entry that has just been applied, for the audit. Everything is borrowed.
typedef struct {
    const dt_entry_t *entry; // With the state's own index and principal.
    uint64_t key;            // What the sender's connection has proved.
    uint64_t index;          // The state's index after the entry,
    uint64_t log_index;      // and the entry's position in the log.
    uint32_t group_id;
    const dtkv_outcome_t *outcome;
    msgpack_slice_t reply;
    const dtkv_access_t *access; // The rules as they were before the entry.
    const dtkv_principal_t *who; // NULL if the entry was not judged.
    const dtkv_closing_t *closing;
    const dtkv_limits_t *limits;
} session_applied_t;

// --- requests --------------------------------------------------------------------------------------

typedef struct {
    uint64_t id, ttl_ms;
    uint64_t opened_after;         // The index behind which a page of sessions begins.
    uint64_t first_principal;      // The number with which a page of group_usage begins.
    uint64_t items_max, bytes_max; // Of a page.
    msgpack_slice_t after;         // The path behind which a page of a session's keys begins.
    bool is_shared;
} dtkv_session_request_t;

// A group_usage that begins after this number asks for the client's own rows.
#define DTKV_OWN_USAGE UINT64_MAX

// Read the arguments of an operation of PROTOCOL_SESSION_TABLE, whose body has been opened.
void session_ops_decode (uint16_t operation, dtkv_session_request_t *request,
                         dtkv_decoder_t *decoder);

// The feature level and the free space that an operation needs, as far as its row says.
uint32_t session_ops_level (uint16_t operation, const uint8_t *body, size_t bytes);
raft_room_t session_ops_room (uint16_t operation, const uint8_t *body, size_t bytes);

// --- writes ----------------------------------------------------------------------------------------

// A principal's part of a pool (protocol_ledger.h).
typedef struct {
    uint64_t used, limit;
} session_share_t;

// Returns 0 if the share has space. Otherwise it explains that in `why`, unless NULL, and returns `code`.
int session_share_judge (session_share_t share, protocol_pool_t pool, int code, dt_buffer_t *why);

// `has_shares`: the group has feature level 11.
session_share_t session_ops_share (const dtkv_sessions_t *sessions, const dtkv_principal_t *who,
                                   bool has_shares);

// May a principal get another session? Access rules are in force.
int session_ops_judge (const dtkv_sessions_t *sessions, const dtkv_principal_t *who,
                       bool has_shares, dt_buffer_t *why);

typedef struct {
    uint64_t id, index, ttl_ms, now_ms;
    bool has_shares;
} session_opening_t;

// Open a session for whoever asks, which is then the table's last. Returns 0 or the refusal.
int session_ops_open (dtkv_sessions_t *sessions, const dtkv_permit_t *permit,
                      const session_opening_t *opening);

// Answer the entry that has opened or renewed a session, and take the label that it carries.
int session_ops_answer (dtkv_sessions_t *sessions, const dt_entry_t *entry, dtkv_session_t *session,
                        dt_buffer_t *body);

// Note an entry that asks to close a session. The audit names the owner, who is unknown afterwards.
void session_ops_note_closing (const dtkv_sessions_t *sessions, const dt_entry_t *entry,
                               uint64_t id, uint64_t now_ms, dtkv_closing_t *closing);

// The session under which a write may run, or NULL. `who` is as for dtkv_session_for.
dtkv_session_t *session_ops_find_writer (const dtkv_sessions_t *sessions, const dt_entry_t *entry,
                                         uint64_t now_ms, const dtkv_principal_t *who);

// Answer a write that was carried out before.
dtkv_outcome_t session_ops_repeat (const dtkv_kept_reply_t *kept, dt_buffer_t *body);

// By how much the first entry of a revival raises the index. It also counts the revivals (dtkv_revival.c).
uint64_t session_ops_revive (const dt_entry_t *entry, uint64_t index_offset, uint64_t *revivals);

// --- reads -----------------------------------------------------------------------------------------

typedef struct {
    const dtkv_sessions_t *sessions;
    const dtkv_access_t *own; // The rules in the group's state.
    uint64_t now_ms;
    // How many keys a session owns, or may own in other groups. NULL in a group without keys.
    uint64_t (*count_keys) (const void *context, const dtkv_session_t *session);
    const void *context;
} session_view_t;

// Append [ session-id, ttl-ms, left-ms, owned ], with space for `more` elements.
void session_ops_describe (const session_view_t *view, const dtkv_session_t *session, uint32_t more,
                           dt_buffer_t *reply);

// Append the reply to session_list.
void session_ops_list (const session_view_t *view, const dtkv_session_request_t *request,
                       dt_buffer_t *reply);

// Whom session_get shows only the sessions that it may use. NULL for an operator, and without a permit.
const dtkv_principal_t *session_ops_confined (const dtkv_permit_t *permit);

// Find sessions whose principal was removed from the rules, and return how many there are. `heard` are the
// node's rules, or NULL. The group has had its own since the entry `since`.
uint32_t session_ops_orphans (const session_view_t *view, const dtkv_access_t *heard,
                              uint64_t since, uint64_t *session_ids, uint32_t count_max);

#endif // SESSION_OPS_H
