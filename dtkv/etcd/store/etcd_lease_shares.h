// etcd_lease_shares - gives each etcd user its share of the leases (etcd_shares_is_team).
//
// A lease counts for the user who got it from this gateway since its start. Nothing reports the end of a
// lease, so the gateway looks up all that it counts before it refuses one. Listing them would need the
// permission `operate`.

#ifndef ETCD_LEASE_SHARES_H
#define ETCD_LEASE_SHARES_H

#include "dtkv/etcd/store/etcd_store.h"

// A user's request for one more lease. It is embedded, and zeroed at first.
typedef struct etcd_lease_claim {
    void (*decided) (struct etcd_lease_claim *claim, bool is_allowed); // The caller sets it.
    struct etcd_lease_claim *next;                                     // Among those that wait.
    struct etcd_account *owner; // A reference; NULL if the lease is not counted.
    uint64_t share;             // The owner's, if the claim was refused.
} etcd_lease_claim_t;

// Have `decided` called once. That may be at once if the lease is allowed.
void etcd_lease_claim (etcd_store_t *store, etcd_lease_claim_t *claim, struct etcd_account *owner);

// End a claim that was decided, with the store's answer to opening the lease `id`.
void etcd_lease_settle (etcd_store_t *store, etcd_lease_claim_t *claim, int64_t id,
                        const dt_result_t *result);

// Forget whose the leases are, when a store closes and has no claims left.
void etcd_lease_shares_forget (etcd_store_t *store);

#endif // ETCD_LEASE_SHARES_H
