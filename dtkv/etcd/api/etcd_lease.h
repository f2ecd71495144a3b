// etcd_lease - the Lease service. A lease is a session of the store whose id its client chose, or the gateway.

#ifndef ETCD_LEASE_H
#define ETCD_LEASE_H

#include <stdint.h>

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/etcd/rpc/etcd_call.h"

// The session of a lease. A negative id is nobody's, as 0 is: with its sign lost it would name another
// lease.
static inline uint64_t etcd_lease_session (int64_t lease)
{
    return DT_SESSION_WISHED | (uint64_t) (lease > 0 ? lease : 0);
}

// Open a lease within its owner's share; id 0: one that nobody has. `done` gets the store's answer and the id.
typedef void (etcd_lease_opened_t) (void *user, const dt_result_t *result, int64_t id);
void etcd_lease_open (etcd_store_t *store, struct etcd_account *owner, int64_t id, int64_t ttl,
                      etcd_lease_opened_t *done, void *user);

#endif // ETCD_LEASE_H
