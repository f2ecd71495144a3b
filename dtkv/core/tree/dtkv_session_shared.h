// dtkv_session_shared - sessions that belong to no principal, like etcd's leases (ADR 0058).
//
// They exist only under access rules, and have client-chosen ids. Every principal that has some permission
// may renew one, describe it and attach keys to it. No write runs under a shared session, so it keeps no
// replies and holds no locks. Shared sessions have a `sessions_max` of their own, so they cannot use up
// the sessions that writes need.

#ifndef DTKV_SESSION_SHARED_H
#define DTKV_SESSION_SHARED_H

#include "dtkv/core/tree/dtkv_session.h"

// The `principal` of a shared session. A real principal's number is a log index.
#define DTKV_SESSION_SHARED UINT64_MAX

// Like dtkv_session_for, but also finds a shared session.
dtkv_session_t *dtkv_session_or_shared_for (const dtkv_sessions_t *self, uint64_t id,
                                            uint64_t now_ms, const dtkv_principal_t *who);

// Like dtkv_sessions_open, for a shared session.
int dtkv_sessions_open_shared (dtkv_sessions_t *self, uint64_t id, uint64_t index, uint64_t ttl_ms,
                               uint64_t now_ms);

#endif // DTKV_SESSION_SHARED_H
