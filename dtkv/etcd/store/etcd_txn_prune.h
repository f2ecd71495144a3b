// etcd_txn_prune - removes the branches that a transaction would not take now.
//
// The gateway prepares both branches, and the store checks both. Either can fail because of a branch that
// would not be taken, which in etcd cannot happen. Such a transaction is pruned and tried again.
//
// A removed branch is replaced by one empty operation, which no client can send. If the conditions change
// and the transaction reaches that operation, it fails as a whole (etcd_txn_plan.h).

#ifndef ETCD_TXN_PRUNE_H
#define ETCD_TXN_PRUNE_H

#include "dtkv/etcd/store/etcd_store.h"

// `failure` is NULL, or the result of the read that has failed.
typedef void (etcd_txn_pruned_t) (void *user, const dt_result_t *failure);

// Evaluate the conditions level by level, and change the request in place. It must have been unpacked with
// the default allocator, and must stay until `done` is called, which may be before this returns.
void etcd_txn_prune (etcd_store_t *store, Etcdserverpb__TxnRequest *request,
                     etcd_txn_pruned_t *done, void *user);

#endif // ETCD_TXN_PRUNE_H
