// dtctl_mirror_lease - leases of one etcd, alive under their ids at another one.
//
// A lease lives there as long as it does where it comes from, and its whole time longer: whoever renews it
// has that time to come over.

#ifndef DTCTL_MIRROR_LEASE_H
#define DTCTL_MIRROR_LEASE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dtkv/cli/etcd/dtctl_etcd.h"
#include "dtkv/cli/etcd/dtctl_etcd_db.h"

typedef etcd_db_lease_t mirror_lease_t;

typedef struct {
    dtctl_etcd_t *from, *to; // borrowed
    const etcd_db_t *db;   // Borrowed. If the source is a snapshot, this is set and `from` is NULL.
    mirror_lease_t *items; // by id
    size_t count, capacity;
    uint64_t next_ms; // when they are to be renewed
    bool lost;        // one has ended over there before it did here, and took its keys along
} mirror_leases_t;

// Have a lease over there. *id becomes 0 if it is gone where it comes from: its keys go next. Returns gRPC's
// code.
int mirror_lease_need (mirror_leases_t *self, int64_t *id);

// List the leases of the source. The caller frees *ids. Returns gRPC's code.
int mirror_leases_of_source (const mirror_leases_t *self, int64_t **ids, size_t *count);

// Grant all leases of the snapshot at the destination. Call this before mirror_lease_need.
int mirror_leases_take_snapshot (mirror_leases_t *self);

// Renew all if it is time to, and take over what leases are new.
int mirror_leases_renew (mirror_leases_t *self);

void mirror_leases_deinit (mirror_leases_t *self);

#endif // DTCTL_MIRROR_LEASE_H
