// console_zmq - carries the requests of the HTTP API over a ROUTER socket (docs/design/clients.md).
//
// It runs on the HTTP server's loop and shares its pools. A request that has not been answered counts as
// one HTTP connection. The sockets and the unread replies count as those of the client port do.

#ifndef CONSOLE_ZMQ_H
#define CONSOLE_ZMQ_H

#include "transport/http/http_server.h"
#include "transport/http/http_threads.h"
#include "transport/transport_port.h"

typedef struct console_zmq console_zmq_t;

// All of it is borrowed.
typedef struct {
    transport_port_t *port; // A port_zmq with one listener, which no thread has used yet.
    http_server_t *server;  // Its loop runs.
    http_threads_t *threads;
    client_accounts_t *accounts;
    http_handler_fn *handler;
    void *argument;
} console_zmq_options_t;

// None of these functions may be called on the loop.
console_zmq_t *console_zmq_start (const console_zmq_options_t *options);

// Use another cluster key from now on. Clients then connect again.
void console_zmq_show (console_zmq_t *self, const curve_pair_t *pair);

// Abandon all requests, and wait until they are answered. Accepts NULL.
void console_zmq_stop (console_zmq_t *self);

// After the loop's thread has ended. Accepts NULL.
void console_zmq_destroy (console_zmq_t **self_p);

#endif // CONSOLE_ZMQ_H
