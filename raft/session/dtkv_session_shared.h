// dtkv_session_shared - sessions that every principal may use, like etcd's leases (docs/design/etcd.md).
//
// They exist only under access rules, and have client-chosen ids. Every principal that has some
// permission may renew one, describe it and attach keys to it. No write runs under a shared session, so
// it keeps no replies and holds no locks. Shared sessions have a pool of their own, so they cannot use
// up the sessions that writes need. Each is charged to its holder (docs/design/access.md).

#ifndef DTKV_SESSION_SHARED_H
#define DTKV_SESSION_SHARED_H

#include "raft/session/dtkv_session.h"

// The `principal` of a shared session has this bit, and in the other bits the number of its holder.
#define DTKV_SESSION_SHARED (UINT64_C (1) << 63)

// That of one without a holder: it was opened below feature level 11, or it is a guest.
#define DTKV_SESSION_UNHELD UINT64_MAX

static inline bool dtkv_principal_is_shared (uint64_t principal)
{
    return principal & DTKV_SESSION_SHARED;
}

// Like dtkv_session_for, but also finds a shared session.
dtkv_session_t *dtkv_session_or_shared_for (const dtkv_sessions_t *self, uint64_t id,
                                            uint64_t now_ms, const dtkv_principal_t *who);

// Like dtkv_sessions_open, for a shared session. It has no holder yet, and no limit is checked.
dtkv_session_t *dtkv_sessions_open_shared (dtkv_sessions_t *self, uint64_t id, uint64_t index,
                                           uint64_t ttl_ms, uint64_t now_ms);

#endif // DTKV_SESSION_SHARED_H
