// zmq_census - bounds the TCP connections that libzmq serves, and the input that it holds for them.
//
// libzmq accepts any number of connections, buffers a frame or a multipart message until it is
// complete, and reports neither. So the census compares two counters for each connection: the bytes
// that libzmq has read from the kernel, and the bytes that it has handed to the port. The difference
// is held inside libzmq. libzmq cannot be told to stop reading, so the only remedy is to close
// connections:
//
// - Too much unfinished input: those of the principal that holds the most, the largest first.
// - A principal is over its share of connections: its newest. Its further handshakes are refused.
// - All connections are in use: the oldest of those that have never sent a message, then the newest.
//
// The census runs on the thread of a zap_server. It measures when the process has grown, after a
// connection was accepted, and otherwise about once a second. So a pool can be exceeded by what
// arrives in some tens of milliseconds. The connections of other nodes have pools of their own.
// While the process is idle, the census does not look at its size.

#ifndef ZMQ_CENSUS_H
#define ZMQ_CENSUS_H

#include <zmq.h>

#include "transport/client_accounts.h"
#include "transport/security/zap_server_zmq.h"
#include "transport/transport_port.h"

enum { ZMQ_CENSUS_CONNECTION_BYTES = 64 * 1024 }; // libzmq's buffers and queues for one connection.

typedef struct zmq_census zmq_census_t;
typedef struct zmq_census_meter zmq_census_meter_t;

// The most that the connections of other nodes may hold, if clients have this pool of unfinished bytes.
uint64_t zmq_census_peer_bytes (uint64_t unfinished_bytes);

// `accounts` and `env` outlive the census.
zmq_census_t *zmq_census_new (client_accounts_t *accounts, const dt_env_t *env);

// Destroy the census and its meters, after the zap_server and all ports. Accepts NULL.
void zmq_census_destroy (zmq_census_t **self_p);

// What the zap_server has to call.
zap_observer_t zmq_census_observer (zmq_census_t *self);

// Create a meter for one socket, on the thread that opens the ports. The census owns it.
zmq_census_meter_t *zmq_census_meter (zmq_census_t *self);

// Report a frame that the socket has handed out, on the socket's thread. `who`: 0 if not known.
void zmq_census_report (zmq_census_meter_t *meter, const transport_route_t *route, zmq_msg_t *frame,
                        uint64_t who);

// The presence of the connection that was reported last.
transport_presence_t zmq_census_presence (zmq_census_meter_t *meter,
                                          const transport_route_t *route);

// Count a connection for this client from now on, at a port where requests say who sends them. Nothing
// happens if the presence is unknown or gone.
void zmq_census_identify (const transport_presence_t *presence, uint64_t who);

#endif // ZMQ_CENSUS_H
