// etcd_txn_check - is this a transaction that etcd would let in? Pure.
//
// As in etcd, each branch has `operations_max` operations at most, less what the levels above it have. No key is written
// twice in what can happen together, neither by two puts nor by a put and a deletion.

#ifndef ETCD_TXN_CHECK_H
#define ETCD_TXN_CHECK_H

#include <stdbool.h>

#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

// The operations of both branches, those for success first. NULL: there are no more.
static inline const Etcdserverpb__RequestOp *
etcd_txn_operation (const Etcdserverpb__TxnRequest *request, size_t index)
{
    if (index < request->n_success) {
        return request->success[index];
    }
    index -= request->n_success;
    return index < request->n_failure ? request->failure[index] : NULL;
}

// False: *error says what is wrong. The same for the requests that a transaction is made of.
bool etcd_txn_check (const Etcdserverpb__TxnRequest *request, size_t operations_max,
                     etcd_error_t *error);
bool etcd_range_check (const Etcdserverpb__RangeRequest *request, etcd_error_t *error);
bool etcd_put_check (const Etcdserverpb__PutRequest *request, etcd_error_t *error);

#endif // ETCD_TXN_CHECK_H
