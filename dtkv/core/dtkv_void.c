#include "dtkv/core/dtkv_void.h"

#include "dtkv/core/dtkv_store_private.h"

// A void session has this `ack`, which no client counts up to. So snapshots need no new format.
#define VOID_ACK (UINT64_MAX - UINT32_MAX)

void dtkv_void_sessions (dtkv_store_t *store, uint64_t index)
{
    for (dtkv_session_t *session = store->sessions.first; session; session = session->behind) {
        if (!session->dead && !dtkv_session_is_client_chosen (session)) {
            dtkv_sessions_ack (&store->sessions, session, index, VOID_ACK);
        }
    }
}

bool dtkv_void_refuses (dtkv_store_t *store, dtkv_session_t *session)
{
    if (session->ack != VOID_ACK || !store->agreed.voids_sessions) {
        return false;
    }
    dtkv_sessions_set_deadline (&store->sessions, session, store->cluster_time_ms);
    return true;
}
