// etcd_health_check - whether the cluster has a leader, as far as this gateway can tell.
//
// A watch hears nothing while there is none, or while the gateway is cut off. Clients that would rather go
// elsewhere then say so (`hasleader`, Go's WithRequireLeader), and etcd ends their streams after three
// election times. Here the cluster is asked for a linearizable read once a second. That also keeps the
// monitor's has_leader up to date.

#ifndef ETCD_HEALTH_CHECK_H
#define ETCD_HEALTH_CHECK_H

#include "base/dt_env.h"
#include "dtkv/etcd/rpc/etcd_call_internal.h"

typedef struct etcd_health_check etcd_health_check_t;

// Keeps etcd_service_set_led up to date, and says in the log when that changes. The log also says
// when the access rules begin and cease to deny the gateway a session.
etcd_health_check_t *etcd_health_check_new (const dt_env_t *env, etcd_service_t *service);

// Accepts a NULL health check.
void etcd_health_check_destroy (etcd_health_check_t **self_p);

#endif // ETCD_HEALTH_CHECK_H
