// etcd_txn_check - is this a transaction that etcd would let in? Pure.
//
// As in etcd, each branch has `operations_max` operations at most, less what the levels above it have. No key is written
// twice in what can happen together, neither by two puts nor by a put and a deletion.

#ifndef ETCD_TXN_CHECK_H
#define ETCD_TXN_CHECK_H

#include <stdbool.h>

#include "dtkv/etcd/proto/etcdserverpb.pb-c.h"
#include "dtkv/etcd/rpc/etcd_error.h"

// False: *error says what is wrong. The same for the requests that a transaction is made of.
bool etcd_txn_check (const Etcdserverpb__TxnRequest *request, size_t operations_max,
                     etcd_error_t *error);
bool etcd_range_check (const Etcdserverpb__RangeRequest *request, etcd_error_t *error);
bool etcd_put_check (const Etcdserverpb__PutRequest *request, etcd_error_t *error);

#endif // ETCD_TXN_CHECK_H
