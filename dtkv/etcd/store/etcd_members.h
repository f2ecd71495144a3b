// etcd_members - the cluster's members as etcd has them: nodes, with the URLs of the gateways beside them.
//
// Clients replace their endpoints by these URLs, which come from etcd_registry.h.

#ifndef ETCD_MEMBERS_H
#define ETCD_MEMBERS_H

#include "dtkv/client/dt_client_group.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_store.h"

typedef struct {
    Etcdserverpb__Member **members;
    size_t count;
    dt_group_t group; // what it was made of
} etcd_members_t;

typedef void (etcd_members_done_t) (void *user, const dt_result_t *result, etcd_members_t *members);

// Ask who the members are. Unless `linearizable` is set, that needs no quorum. `members` lives until `done`
// returns; NULL: the result says why.
void etcd_members_ask (etcd_store_t *store, bool linearizable, etcd_members_done_t *done,
                       void *user);

#endif // ETCD_MEMBERS_H
