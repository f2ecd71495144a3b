// zmtp_relay - serves plain and encrypted connections on one endpoint, while encryption is being
// turned on (docs/design/network.md).
//
// A listener of libzmq has one security mechanism. So the relay listens at the endpoint in libzmq's
// place, reads which mechanism a new connection asks for, and copies its bytes to and from one of two
// inner listeners. These are abstract unix sockets, which a port binds. The relay has its own thread,
// keeps no buffer for a connection, and never sees a key.
//
// Once plain connections are no longer allowed, the relay closes them and passes every new connection
// to the encrypted listener, which refuses plain ones as it does without a relay.

#ifndef ZMTP_RELAY_H
#define ZMTP_RELAY_H

#include "base/dt_env.h"
#include "transport/security/plain_access.h"

typedef struct zmtp_relay zmtp_relay_t;

typedef struct {
    const char *endpoint;    // Where to listen: an address or a path, not an interface's name.
    const char *name;        // Static text for log lines: "client" or "peer".
    plain_endpoint_t *plain; // Borrowed. The relay obeys `is_allowed` and keeps the counts.
    size_t connections_max;  // Further connections wait. Each one takes three descriptors.
} zmtp_relay_options_t;

// Listen and start the thread. env outlives the relay. Failures are logged; results as port_zmq_new.
int zmtp_relay_start (zmtp_relay_t **self_p, const dt_env_t *env,
                      const zmtp_relay_options_t *options);

// The endpoint that the relay listens at, with wildcards resolved.
const char *zmtp_relay_endpoint (const zmtp_relay_t *self);

// The inner endpoint for plain or for encrypted connections. It must be bound in this process, and
// must admit no other process (zmq_edge_choose_callers).
const char *zmtp_relay_inner (const zmtp_relay_t *self, bool is_plain);

// Close all connections and end the thread. Accepts a NULL relay.
void zmtp_relay_stop (zmtp_relay_t **self_p);

#endif // ZMTP_RELAY_H
