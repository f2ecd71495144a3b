// etcd_users_cache - the gateway's copy of the table of users, which is stored in the key ROOT-auth.
//
// The cache reads the key four times a second. A copy is fresh for ETCD_USERS_LEASE_MS from the moment at
// which its linearizable read was sent. So whoever changes the table and then waits for that long knows
// that no gateway has a fresh copy without the change. This needs no synchronized clocks.

#ifndef ETCD_USERS_CACHE_H
#define ETCD_USERS_CACHE_H

#include "dtkv/etcd/auth/etcd_users.h"
#include "dtkv/etcd/store/etcd_store.h"

enum { ETCD_USERS_LEASE_MS = 1000 };

typedef enum {
    ETCD_USERS_UNKNOWN, // no read has succeeded yet
    ETCD_USERS_KNOWN,
    ETCD_USERS_DAMAGED, // the key does not hold a table that this version can read
    ETCD_USERS_HIDDEN,  // The gateway's client key may not read the table.
    // Authentication was enabled, and is now disabled because the cluster has lost changes, as in a revival.
    // This lasts until it is enabled again.
    ETCD_USERS_REVERTED,
} etcd_users_state_t;

typedef struct etcd_users_cache etcd_users_cache_t;

// `env` and `store` are borrowed. `requires_auth` is as for etcd_guard_new.
etcd_users_cache_t *etcd_users_cache_new (const dt_env_t *env, etcd_store_t *store,
                                          bool requires_auth);

// Have a function called whenever the cache has taken a changed table.
void etcd_users_cache_listen (etcd_users_cache_t *self, void (*on_change) (void *user), void *user);

// Call this before the store is closed, and when nobody waits. Accepts NULL.
void etcd_users_cache_destroy (etcd_users_cache_t **self_p);

etcd_users_state_t etcd_users_cache_state (const etcd_users_cache_t *self);

// Why no user's request can be served in this state, as a static text without quotes. NULL: they can.
const char *etcd_users_cache_obstacle (const etcd_users_cache_t *self);

// Whether the last table that the cache has accepted enables authentication, whatever the state is now.
bool etcd_users_cache_was_enabled (const etcd_users_cache_t *self);

// Whether the state may be acted on without another read.
bool etcd_users_cache_is_fresh (const etcd_users_cache_t *self);

// The table, which is valid until the loop's next callback. NULL unless the state is ETCD_USERS_KNOWN.
const etcd_users_t *etcd_users_cache_table (const etcd_users_cache_t *self);

// Whether a user must be refused, because the cluster has lost a change that took something from it.
// This lasts until that is taken away again. The state must be ETCD_USERS_KNOWN.
bool etcd_users_cache_is_suspended (const etcd_users_cache_t *self, const char *name);

// NULL, or the explanation that the key holds another application's data. The table is then empty, and must
// not be replaced. The text is valid as long as the cache.
const char *etcd_users_cache_clash (const etcd_users_cache_t *self);

// Embedded in whatever waits for a read. Zeroed: it does not wait.
typedef struct etcd_users_waiter {
    struct etcd_users_waiter *next, **at;
    // `failure` is NULL if the state is now at least as new as the start of the wait.
    void (*done) (struct etcd_users_waiter *self, const dt_result_t *failure);
} etcd_users_waiter_t;

// Call waiter->done once, after a read that is sent later than this call. Waiters share reads.
void etcd_users_cache_wait (etcd_users_cache_t *self, etcd_users_waiter_t *waiter);

// The same, but the read needs no quorum: the state is then at least as new as that of the node that
// serves serializable reads.
void etcd_users_cache_wait_locally (etcd_users_cache_t *self, etcd_users_waiter_t *waiter);

// Does nothing if the waiter does not wait.
void etcd_users_waiter_cancel (etcd_users_waiter_t *waiter);

// Store a table if the key is still as the cache has it. The result is that of a transaction.
void etcd_users_cache_replace (etcd_users_cache_t *self, const etcd_users_t *table,
                               etcd_store_done_t *done, void *user);

#endif // ETCD_USERS_CACHE_H
