// etcd_metrics - what monitoring reads at /metrics, in Prometheus's text format 0.0.4.
//
// Calls are counted under the names that etcd has from go-grpc-prometheus, so that its dashboards and
// alarms find them.

#ifndef ETCD_METRICS_H
#define ETCD_METRICS_H

#include "dtkv/etcd/rpc/etcd_call_internal.h"

void etcd_metrics_write (dt_buffer_t *out, const etcd_service_t *service);

#endif // ETCD_METRICS_H
