// etcd_methods - the tables of all methods, each in the file of its name. A row with a NULL path ends
// one. dtetcd.c serves those in ETCD_METHOD_TABLES.

#ifndef ETCD_METHODS_H
#define ETCD_METHODS_H

#include "dtkv/etcd/rpc/etcd_call.h"

extern const etcd_method_t etcd_auth_methods[];
extern const etcd_method_t etcd_cluster_methods[];
extern const etcd_method_t etcd_election_methods[];
extern const etcd_method_t etcd_health_methods[];
extern const etcd_method_t etcd_kv_methods[];
extern const etcd_method_t etcd_lease_methods[];
extern const etcd_method_t etcd_lock_methods[];
extern const etcd_method_t etcd_maintenance_methods[];
extern const etcd_method_t etcd_metrics_methods[];
extern const etcd_method_t etcd_move_methods[];
extern const etcd_method_t etcd_probe_methods[];
extern const etcd_method_t etcd_watch_methods[];

#define ETCD_METHOD_TABLES                                                                         \
    etcd_auth_methods, etcd_cluster_methods, etcd_election_methods, etcd_health_methods,           \
        etcd_kv_methods, etcd_lease_methods, etcd_lock_methods, etcd_maintenance_methods,          \
        etcd_metrics_methods, etcd_move_methods, etcd_probe_methods, etcd_watch_methods

// The usual fields of a row. `type` begins the names of both descriptors, as etcdserverpb__put does.
#define ETCD_METHOD(grpc, json, type, function)                                                    \
    .path = (grpc), .json_path = (json), .request = &type##_request__descriptor,                   \
    .answer = &type##_response__descriptor, .on_message = (function)

// The same for a method whose context is that of etcd_unary.h.
#define ETCD_UNARY(...) ETCD_METHOD (__VA_ARGS__), .on_gone = etcd_unary_gone

// The on_message of methods that have a file of their own. The first two are downloads (etcd_download.h).
void etcd_range_stream (etcd_call_t *call, const ProtobufCMessage *message);
void etcd_snapshot (etcd_call_t *call, const ProtobufCMessage *message);
void etcd_txn (etcd_call_t *call, const ProtobufCMessage *message);

// A put that depends on what is there, or a delete with a large response: the same as a transaction of
// nothing else, and answered as that request.
void etcd_txn_single (etcd_call_t *call, const ProtobufCMessage *message);

#endif // ETCD_METHODS_H
