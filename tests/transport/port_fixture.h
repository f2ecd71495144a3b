// port_fixture - a port for clients on loopback, and real ZeroMQ clients to test it with.
//
// Compiled with PORT_ZMTP, the port is the one that speaks ZMTP itself; otherwise it uses libzmq.

#ifndef PORT_FIXTURE_H
#define PORT_FIXTURE_H

#include "transport/port_zmq.h"

#define WAIT_MS 20000

extern const bool port_fixture_own;         // Whether the port speaks ZMTP itself.
extern dt_env_t port_fixture_env;           // Logs into port_fixture_log.
extern void *port_fixture_context;          // The ZeroMQ context of the port and its clients.
extern transport_port_t *port_fixture_port; // Open after the setup; a test may close or replace it.
extern char port_fixture_log[4096];         // What was logged in this test.

int port_fixture_new (transport_port_t **port, const char *endpoint, port_zmq_options_t options);
const char *port_fixture_endpoint (void);
void port_fixture_open (const char *endpoint, port_zmq_options_t options);
void port_fixture_setup (void);
void port_fixture_teardown (void);
void *port_fixture_client_at (const char *endpoint, int type);
void *port_fixture_client (int type);

// Receive as the net actor does: until there is something other than "nothing yet".
int port_fixture_receive (transport_message_t *message);

// Receive at a client, while the port is used as the net actor does.
int port_fixture_client_receive (void *client, void *data, size_t bytes);

int port_fixture_send (const transport_route_t *route, bool delimiter, const void *data,
                       size_t bytes);

#endif // PORT_FIXTURE_H
