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

#endif // ETCD_METHODS_H
