// dtkv_void - tells clients that a restore or a revival may have lost their writes.
//
// A *void* session keeps its keys and locks, because its client may still rely on them. It expires at
// its deadline, or as soon as the client uses it. That request gets SESSION_UNKNOWN, which the libraries
// of all releases report as a lost session. Sessions with chosen ids, such as etcd's leases, stay valid.

#ifndef DTKV_VOID_H
#define DTKV_VOID_H

#include "dtkv/core/dtkv_store.h"
#include "raft/session/dtkv_session.h"

// Make the sessions void. The group must have DT_LEVEL_VOID_SESSIONS.
void dtkv_void_sessions (dtkv_store_t *store, uint64_t index);

// An entry writes under this session, or renews it. If it is void, let it expire and return true.
bool dtkv_void_refuses (dtkv_store_t *store, dtkv_session_t *session);

#endif // DTKV_VOID_H
