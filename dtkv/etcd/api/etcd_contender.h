// etcd_contender - a place in the queue for a lock or an election, as clients of etcd keep it among themselves:
// the keys below NAME/ in the order in which they were created, each named after its owner's lease. Who is
// first has it. So whoever asks here and whoever uses the Go client's concurrency package meet in one queue.
//
//     begin --> queue: make the key, or find it --> wait for the key before it to go, again and again --> done
//
// Ends with `done`, once, or with etcd_contender_leave.

#ifndef ETCD_CONTENDER_H
#define ETCD_CONTENDER_H

#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_store.h"

typedef struct etcd_contender etcd_contender_t;

typedef struct {
    dt_bytes_t key;
    int64_t lease;
    int64_t created;  // the revision that made the key
    int64_t revision; // at which it was the first
} etcd_place_t;

// `place` NULL: it was not to be; `error` says why. The contender is no more when this is called.
typedef void (etcd_contender_done_t) (void *user, const etcd_place_t *place, etcd_error_t error);

// lease 0: a new one of 60 seconds that nobody keeps alive, as etcd's own servers take. `value` is put into the
// key, also if it was there.
etcd_contender_t *etcd_contender_new (etcd_store_t *store, dt_bytes_t name, int64_t lease,
                                      dt_bytes_t value, etcd_contender_done_t *done, void *user);

// Give up the place, and remove the key. `done` is not called. Frees the contender, in time.
void etcd_contender_leave (etcd_contender_t **self_p);

#endif // ETCD_CONTENDER_H
