// mirror_lease - leases of one etcd, alive under their ids at another one.
//
// The mirror renews a lease at the destination for as long as the source has it. A lease that is revoked at
// the source is revoked at the destination too. A lease that expires at the source is only no longer renewed:
// its holder may have switched over, so it keeps its keys until it expires at the destination.
//
// etcd does not say why a lease has ended. It was revoked if it ended before it could have expired.

#ifndef MIRROR_LEASE_H
#define MIRROR_LEASE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dtkv/service/etcd/etcd_db.h"
#include "dtkv/service/etcd/etcd_remote.h"

typedef struct {
    int64_t id, ttl_s;
    uint64_t grant;         // The value of `grants` after this lease was granted.
    uint64_t safe_until_ms; // It cannot expire before this time at the side that was last asked.
    bool is_revoked;        // At the source.
    int64_t revoked_by; // A revision of the source after the revocation; 0 if none is known yet.
} mirror_lease_t;

typedef struct {
    mirror_lease_t *items; // by id
    size_t count, capacity;
} mirror_lease_set_t;

typedef struct {
    etcd_remote_t *from, *to; // borrowed
    const etcd_db_t *db; // Borrowed. If the source is a snapshot, this is set and `from` is NULL.
    mirror_lease_set_t kept; // The mirror renews these.
    mirror_lease_set_t left; // These have expired at the source, but maybe not at the destination.
    mirror_lease_t due[ETCD_REMOTE_CALLS_MAX]; // These are kept, but not granted yet.
    size_t due_count;
    uint64_t next_left_ms; // When the destination is next asked about those that are left.
    uint64_t grants;       // How many leases the mirror has granted.
    uint64_t next_ms;      // when they are to be renewed
    bool lost; // A lease has the wrong keys at the destination, so a new copy is needed.
} mirror_leases_t;

// Have a lease over there, from the next mirror_leases_grant on. *id becomes 0 if it is gone where it comes
// from: its keys go next. Both return gRPC's code.
int mirror_lease_need (mirror_leases_t *self, int64_t *id);
int mirror_leases_grant (mirror_leases_t *self);

// List the leases of the source. The caller frees *ids. Returns gRPC's code.
int mirror_leases_of_source (const mirror_leases_t *self, int64_t **ids, size_t *count);

// Grant all leases of the snapshot at the destination. Call this before mirror_lease_need.
int mirror_leases_take_snapshot (mirror_leases_t *self);

// Renew all if it is time to, and take over what leases are new.
int mirror_leases_renew (mirror_leases_t *self);

// Whether the mirror has kept a lease alive ever since `grants` had this value.
bool mirror_lease_is_kept_since (const mirror_leases_t *self, int64_t id, uint64_t grants);

// Find out whether a lease that the mirror has granted has expired at the source. Returns gRPC's code.
int mirror_lease_has_expired (mirror_leases_t *self, int64_t id, bool *has_expired);

// Revoke the leases that were revoked at the source, once all earlier changes have been applied. The source
// is at `revision`, and its changes up to `applied` are at the destination. Returns gRPC's code.
int mirror_leases_revoke (mirror_leases_t *self, int64_t revision, int64_t applied);

// Ask the destination about the leases that were left to it, if it is time to. *has_ended says whether one
// has ended there. Returns gRPC's code.
int mirror_leases_check_left (mirror_leases_t *self, bool *has_ended);

// Whether the destination may still have a lease that the mirror has granted.
bool mirror_lease_may_live (const mirror_leases_t *self, int64_t id);

// Compare two int64_t, for qsort.
int mirror_lease_compare_ids (const void *one, const void *other);

// Call LeaseTimeToLive. lease->ttl_s is 0 if the lease has ended. Returns gRPC's code.
int mirror_lease_ask (etcd_remote_t *etcd, int64_t id, mirror_lease_t *lease);

// Call LeaseGrant. Returns gRPC's code.
int mirror_lease_grant (etcd_remote_t *etcd, int64_t id, int64_t ttl_s);

// Call LeaseRevoke. Returns gRPC's code.
int mirror_lease_revoke (etcd_remote_t *etcd, int64_t id);

void mirror_leases_deinit (mirror_leases_t *self);

#endif // MIRROR_LEASE_H
