// etcd_hash - HashKV: one number for all keys as the gateway's own node has them at a revision.
//
// Nodes that agree give the same, whatever was written since, so members can be compared under load.

#ifndef ETCD_HASH_H
#define ETCD_HASH_H

#include "dtkv/etcd/store/etcd_store.h"

// The method's on_message; its on_gone is etcd_unary_gone.
void etcd_hash_kv (etcd_call_t *call, const ProtobufCMessage *message);

// Hashes describe the gateway's own node. This is the timeout of a request to it; 0 is the default.
uint32_t etcd_hash_timeout_ms (const etcd_store_t *store);

// If such a request has failed and that node is down or removed, end the call with the reason, and
// return true. Accepts a NULL call.
bool etcd_hash_end_without_node (etcd_call_t *call, const etcd_store_t *store,
                                 const dt_result_t *result);

#endif // ETCD_HASH_H
