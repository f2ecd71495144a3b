// session_state_private - the state's insides, for session_state.c and session_stream.c.

#ifndef SESSION_STATE_PRIVATE_H
#define SESSION_STATE_PRIVATE_H

#include "raft/session/session_rules.h"
#include "raft/session/session_state.h"

struct session_state {
    session_options_t options;
    dtkv_limits_t limits; // Those in force.
    dtkv_agreed_t agreed;
    bool has_shares; // The group has feature level 11.
    dtkv_sessions_t sessions;
    session_rules_t rules;
    dtkv_access_t access;        // It follows `rules` once an entry has been applied.
    const dtkv_access_t *newer;  // Borrowed, or NULL: the node's rules, which judge reads.
    const dtkv_principal_t *who; // Of the entry that is being applied; NULL if it is not judged.
    dt_buffer_t *why;            // Owned. Reads change it too.
    dtkv_closing_t closing;
    uint64_t index;        // The position in the log, plus `index_offset`.
    uint64_t index_offset; // What revivals have added.
    uint64_t revivals;
    uint64_t revived_index; // The index after the last of them.
    uint64_t cluster_time_ms;
};

// Append the index offset as the stream and the digest have it. That is nothing before a revival.
void session_stream_write_offset (const session_state_t *state, dt_buffer_t *out);

#endif // SESSION_STATE_PRIVATE_H
