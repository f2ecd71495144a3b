// etcd_hash - HashKV: one number for all keys as the gateway's own node has them at a revision.
//
// Nodes that agree give the same, whatever was written since, so members can be compared under load.

#ifndef ETCD_HASH_H
#define ETCD_HASH_H

#include "dtkv/etcd/rpc/etcd_call.h"

// The method's on_message; its on_gone is etcd_unary_gone.
void etcd_hash_kv (etcd_call_t *call, const ProtobufCMessage *message);

#endif // ETCD_HASH_H
