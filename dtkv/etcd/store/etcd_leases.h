// etcd_leases - lists the leases, which are the sessions whose ids their clients have chosen.

#ifndef ETCD_LEASES_H
#define ETCD_LEASES_H

#include "dtkv/etcd/store/etcd_store.h"

typedef struct {
    int64_t *ids;
    size_t count;
} etcd_leases_t;

// `leases` is NULL if `result` is a failure. Its ids are freed afterwards, unless this function takes them
// and sets the pointer to NULL.
typedef void (etcd_leases_done_t) (void *user, const dt_result_t *result, etcd_leases_t *leases);

void etcd_leases_list (etcd_store_t *store, etcd_leases_done_t *done, void *user);

#endif // ETCD_LEASES_H
