// console - a cluster by HTTP: a page for the browser, and an interface for curl
// (docs/reference/HTTP.md). The same interface is served over ZeroMQ (docs/reference/ZEROMQ.md).
//
// It asks the cluster as any client does, on threads of its own, and has only the permissions of
// the caller.

#ifndef CONSOLE_H
#define CONSOLE_H

#include "base/dt_env.h"
#include "dtkv/server/console/api/console_options.h"
#include "transport/security/curve_key.h"
#include "transport/tcp/tcp_tls.h"
#include "transport/transport_port.h"

typedef struct console console_t;

// It has no port yet. Errors of http_server_new. env is borrowed.
int console_start (console_t **self_p, const console_options_t *options, const dt_env_t *env);

// Empty names in `tls` mean plain HTTP. Errors of tcp_listen and tcp_tls_new are logged, and it may then
// be called again.
int console_serve_http (console_t *self, const char *endpoint, const tcp_tls_files_t *tls);

// The port is borrowed until console_stop.
void console_serve_zmq (console_t *self, transport_port_t *port);

// Set the keys that open tokens and encrypt that port; they are copied. Until then, tokens are refused.
void console_set_cluster_keys (console_t *self, const curve_keyring_t *keys);

// Accepts NULL.
void console_stop (console_t **self_p);

#endif // CONSOLE_H
