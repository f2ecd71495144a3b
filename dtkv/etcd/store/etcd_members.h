// etcd_members - the cluster's members as etcd has them: nodes, with the URLs of the gateways beside them.
//
// Clients replace their endpoints by these URLs. So each gateway that all can reach writes its own one down,
// below "ROOT-members", under the number of its node: "etcd-members.1" says "http://db1:2379".

#ifndef ETCD_MEMBERS_H
#define ETCD_MEMBERS_H

#include "dtkv/client/dt_client_group.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/store/etcd_store.h"

// Write down where this gateway is, once its node has answered, unless that stands there already.
void etcd_members_announce (etcd_store_t *store);

typedef struct {
    Etcdserverpb__Member **members;
    size_t count;
    dt_group_t group; // what it was made of
} etcd_members_t;

typedef void (etcd_members_done_t) (void *user, const dt_result_t *result, etcd_members_t *members);

// Ask who the members are. `members` lives until `done` returns; NULL: the result says why.
void etcd_members_ask (etcd_store_t *store, etcd_members_done_t *done, void *user);

#endif // ETCD_MEMBERS_H
