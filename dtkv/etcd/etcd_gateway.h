// etcd_gateway - clients' connections: who may come, and how all of it ends.

#ifndef ETCD_GATEWAY_H
#define ETCD_GATEWAY_H

#include "base/dt_env.h"
#include "dtkv/etcd/rpc/etcd_call_internal.h"
#include "transport/tcp/tcp_tls.h"

enum { ETCD_GATEWAY_IN_BYTES = 128 * 1024 }; // read at once

typedef struct etcd_gateway etcd_gateway_t;

// Serve the methods of these tables, which end with NULL and must stay. `service` has the loop, the store,
// the gate, the compactor, the version and the limits, and is otherwise zero. It is copied.
etcd_gateway_t *etcd_gateway_new (const dt_env_t *env, const etcd_service_t *service,
                                  const etcd_method_t *const *tables);

// Take clients from a socket that listens, which is the gateway's from then on. `secure`: they speak TLS.
// `pages_only`: they get probes and metrics, and cannot call any method.
int etcd_gateway_listen (etcd_gateway_t *self, int socket, bool secure, bool pages_only);

// The certificates for TLS from now on; *tls_p is the gateway's then.
void etcd_gateway_set_tls (etcd_gateway_t *self, tcp_tls_t **tls_p);

// Take no more clients and no more calls. Calls that could last for ever end; others may finish.
void etcd_gateway_stop (etcd_gateway_t *self);

// How many clients are connected.
size_t etcd_gateway_connections (const etcd_gateway_t *self);

// End what is left of it. Accepts a NULL gateway.
void etcd_gateway_destroy (etcd_gateway_t **self_p);

#endif // ETCD_GATEWAY_H
