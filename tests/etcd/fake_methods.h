// fake_methods - an API of a few methods that answer by themselves, for tests of what is below methods.
//
//     KV/Range, KV/Txn    answer at once, with what was asked
//     KV/Put              answers at the end of the loop's turn
//     Watch/Watch         answers each request, ends when the client does
//     Lease/LeaseGrant    never answers
//     Maintenance/Snapshot   sends fake_blob_bytes, as fast as they are taken

#ifndef FAKE_METHODS_H
#define FAKE_METHODS_H

#include "dtkv/etcd/rpc/etcd_call_internal.h"

#define ETCD_REQUEST_LIMITS_DEFAULT                                                                \
    ((etcd_request_limits_t) {ETCD_REQUEST_BYTES_DEFAULT, ETCD_REQUEST_BYTES_DEFAULT,              \
                              ETCD_REQUEST_BYTES_DEFAULT, ETCD_TXN_OPERATIONS_DEFAULT})

extern const etcd_method_t *const fake_tables[];

// Calls that methods have and that have neither ended nor gone. Those that were told that they are gone.
extern size_t fake_calls, fake_gone;

// What Snapshot sends, and the most that ever waited for its client.
extern size_t fake_blob_bytes, fake_waited;

#endif // FAKE_METHODS_H
