// etcd_lease_permit - checks that a user has rights on all keys that are attached to some leases.

#ifndef ETCD_LEASE_PERMIT_H
#define ETCD_LEASE_PERMIT_H

#include "dtkv/etcd/auth/etcd_permit.h"
#include "dtkv/etcd/auth/etcd_users_cache.h"

typedef struct etcd_lease_permit etcd_lease_permit_t;

// `error` counts only if the check has not passed. The check is freed after this call.
typedef void (etcd_lease_permit_done_t) (void *user, bool passed, etcd_error_t error);

// Read the keys page by page. A lease that does not exist has none. `needs` must have some rights. Takes
// ownership of its ids, and copies `name`.
etcd_lease_permit_t *etcd_lease_permit_start (etcd_store_t *store, const etcd_users_cache_t *cache,
                                              const char *name, const etcd_lease_needs_t *needs,
                                              etcd_lease_permit_done_t *done, void *user);

// `done` will not be called.
void etcd_lease_permit_cancel (etcd_lease_permit_t *self);

#endif // ETCD_LEASE_PERMIT_H
