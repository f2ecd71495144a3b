// session_usage - the reply to group_usage: what all clients and each principal use of a group. Pure.

#ifndef SESSION_USAGE_H
#define SESSION_USAGE_H

#include "raft/session/session_ops.h"

typedef struct session_usage session_usage_t;

struct session_usage {
    const dtkv_sessions_t *sessions;
    const dtkv_access_t *own;    // The rules in the group's state.
    const dtkv_permit_t *permit; // Of whoever asks; NULL without rules.
    bool has_shares;             // The group has feature level 11.
    // These add the rows of a store, and are otherwise NULL. The first comes between the two rows for all
    // clients. The second comes last, for all clients and for each principal.
    void (*add_between) (session_usage_t *self);
    void (*add_last) (session_usage_t *self, const dtkv_principal_t *who);
    dt_buffer_t rows; // It starts empty, as does the count.
    uint32_t count;
};

// Add a row, unless nothing is used. `who` is NULL for all clients.
void session_usage_add (session_usage_t *self, const dtkv_principal_t *who, protocol_pool_t pool,
                        session_share_t share);

// Append the page that begins with a principal's number, or with DTKV_OWN_USAGE that of whoever asks.
void session_usage_write (session_usage_t *self, uint64_t first, dt_buffer_t *reply);

#endif // SESSION_USAGE_H
