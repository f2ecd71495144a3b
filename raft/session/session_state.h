// session_state - the sessions and access rules of a group whose state machine is an application's. Pure.
//
// Its replies, digest and snapshot are those of a store that has no keys except a copy of the rules. That is
// how every release has written them, and replicas of two releases compare them.

#ifndef SESSION_STATE_H
#define SESSION_STATE_H

#include "raft/session/dtkv_rules.h"
#include "raft/session/session_ops.h"

typedef struct session_state session_state_t;
typedef struct session_saving session_saving_t;
typedef struct session_loading session_loading_t;

// Hears what the state does. All zero: nobody does.
typedef struct session_witness {
    void (*applied) (const struct session_witness *self, const session_applied_t *applied);
    void (*loaded) (const struct session_witness *self, uint64_t log_index);
    void *of_node, *of_group; // For those two.
} session_witness_t;

typedef struct {
    dtkv_limits_t limits; // The same on every replica.
    uint32_t
        node_sessions_max; // The limit below level 13, where each node sets it. 0: as in `limits`.
    uint32_t group_id;     // Rules name the group by it: `write group:103`.
    session_witness_t witness;
    // Carries out a write that the rules and its session admit. It appends the reply, and returns its code.
    int (*command) (void *argument, const dt_entry_t *entry, dt_buffer_t *body);
    void *argument;
} session_options_t;

session_state_t *session_state_new (const session_options_t *options);

// Accepts a NULL state. Its snapshot must have ended.
void session_state_destroy (session_state_t **self_p);

// Apply the next entry, and append the reply's body.
dtkv_outcome_t session_state_apply (session_state_t *self, const dt_entry_t *entry,
                                    dt_buffer_t *body);

// Judge the body of a request about sessions: 0, PROTOCOL_HAS_UNKNOWN, or the code of a refusal.
int session_state_check (const dtkv_limits_t *limits, uint16_t operation, msgpack_slice_t body);

// Answer a read about sessions. `who` is as for dtkv_access_who. `now_ms` is the group's time, or 0.
int session_state_read (const session_state_t *self, uint64_t who, uint16_t operation,
                        msgpack_slice_t body, uint64_t now_ms, dt_buffer_t *reply);

// May a client query the application's machine? 0 or DTKV_DENIED.
int session_state_may_query (const session_state_t *self, uint64_t who);

// Why the last request was refused, as protocol_why_end leaves it. It may be empty.
const dt_buffer_t *session_state_refusal (const session_state_t *self);

// Follow the group's feature level, which no snapshot has, and its setting `sessions-max`.
void session_state_tell_level (session_state_t *self, uint32_t level);
void session_state_tell_sessions_max (session_state_t *self, uint32_t sessions_max);

// The index that clients see, and the position in the log. Only a revival sets them apart.
uint64_t session_state_index (const session_state_t *self);
uint64_t session_state_log_index (const session_state_t *self);

uint32_t session_state_count (const session_state_t *self);
uint64_t session_state_digest (const session_state_t *self);

// The cluster time at which the first session expires, or UINT64_MAX.
uint64_t session_state_due_ms (const session_state_t *self);

// As session_ops_orphans.
uint32_t session_state_orphans (const session_state_t *self, uint64_t *session_ids,
                                uint32_t count_max);

dtkv_rules_state_t session_state_rules (session_state_t *self);

// --- snapshots (session_stream.c) --------------------------------------------------------------------

// Begin a stream that shows the state as it is now, whatever is applied meanwhile. NULL: one is under way.
session_saving_t *session_saving_new (session_state_t *state);

// Append whole records, until at least bytes_max have been added. Returns true after the last one.
bool session_saving_next (session_saving_t *self, size_t bytes_max, dt_buffer_t *out);

// Accepts a NULL stream, and one that is not complete.
void session_saving_destroy (session_saving_t **self_p);

// Begin to read a stream. Without options it is only checked, which takes less memory.
session_loading_t *session_loading_new (const session_options_t *options);

// Take the next bytes, in pieces of any size. DT_ERR_CORRUPT and DT_ERR_NEWER_FORMAT are final.
int session_loading_feed (session_loading_t *self, const void *data, size_t bytes);

// Returns 0 if the stream is complete and sound. *state_p is then the caller's, unless state_p is NULL.
int session_loading_finish (session_loading_t *self, session_state_t **state_p);

// Accepts a NULL reader.
void session_loading_destroy (session_loading_t **self_p);

#endif // SESSION_STATE_H
