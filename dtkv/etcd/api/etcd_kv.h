// etcd_kv - what the KV service is made of, beside its table of methods (etcd_kv.c).

#ifndef ETCD_KV_H
#define ETCD_KV_H

#include "dtkv/etcd/rpc/etcd_call.h"

// RangeStream (etcd_range_stream.c). Its on_gone and on_room are those of etcd_download.h.
void etcd_range_stream (etcd_call_t *call, const ProtobufCMessage *message);

// Txn (etcd_txn.c).
void etcd_txn (etcd_call_t *call, const ProtobufCMessage *message);

// A put that depends on what is there: the same as a transaction of nothing else, and answered as a put.
void etcd_txn_put (etcd_call_t *call, const ProtobufCMessage *message);

#endif // ETCD_KV_H
