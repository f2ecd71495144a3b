// zmq_edge - what the ports on ZeroMQ sockets share: frames in and out without blocking, messages
// of a ROUTER, options, binding.

#ifndef ZMQ_EDGE_H
#define ZMQ_EDGE_H

#include <stdbool.h>
#include <stddef.h>
#include <zmq.h>

#include "base/dt_buffer.h"
#include "base/dt_env.h"
#include "transport/port_zmq_ledger.h"
#include "transport/transport_port.h"

enum {
    ZMQ_EDGE_ENDPOINT_BYTES_MAX = 256, // with the NUL
    ZMQ_EDGE_COUNTED_BYTES_MIN = 256,  // smaller bodies are bounded by their number
};

// A socket that is read: it may be inside a message that is being dropped.
typedef struct {
    void *socket;
    uint8_t door;  // of the routes it hands out
    bool judged;   // all its listeners ask who connects (curve_zmq_ask), and messages say so
    bool draining; //
    struct zmq_census_meter *meter; // Told of each frame of a ROUTER; may be NULL.
} zmq_edge_reader_t;

typedef struct {
    int option;
    int value;
} zmq_edge_option_t;

// A mark of the calling thread, without asking the system: its address differs between threads.
const void *zmq_edge_thread (void);

// The DT_ERR_* for an errno of libzmq: AGAIN, CLOSED or IO.
int zmq_edge_error (int zmq_errno);

// Send one frame without waiting; -1 and errno as zmq_send.
int zmq_edge_send (void *socket, const void *data, size_t bytes, int flags);

// Begin a message of a ROUTER: send the route's connection and its envelope. -1 and errno as zmq_send.
int zmq_edge_send_route (void *socket, const transport_route_t *route);

// Send a body of which libzmq gives notice to the account when it is done with it. On success the
// body's bytes are taken, on error it is untouched.
int zmq_edge_send_counted (void *socket, port_zmq_account_t *account, dt_buffer_t *body);

// Take the next message of a ROUTER: a route, an envelope and an empty frame if `delimiter` permits them, a body.
// Counts it. Results as transport_port_t.receive.
int zmq_edge_receive_routed (zmq_edge_reader_t *reader, bool delimiter,
                             transport_message_t *message, transport_counters_t *counters);

// The IP address from which such a message came, or "". It lasts as long as the message.
const char *zmq_edge_sender (const transport_message_t *message);

// Whether the sender of such a message has closed its connection. libzmq notices that only afterwards.
bool zmq_edge_has_sender_gone (const transport_message_t *message);

// Take the next message of a DEALER: a body alone. message->route is not set. Counts only what is
// malformed.
int zmq_edge_receive_plain (zmq_edge_reader_t *reader, transport_message_t *message,
                            transport_counters_t *counters);

// The largest frame that is taken on what the socket binds and connects from here on. 0 or an errno.
int zmq_edge_limit (void *socket, size_t frame_bytes_max);

// Set options that are integers, and the largest frame to be taken. 0 or an errno.
int zmq_edge_configure (void *socket, const zmq_edge_option_t *options, size_t count,
                        size_t frame_bytes_max);

// Have only some of the context's I/O threads serve what the socket binds and connects from here on:
// a bit for each, 0: all of them. 0 or an errno.
int zmq_edge_choose_threads (void *socket, uint64_t threads);

// Choose who may connect to the unix sockets that are bound from here on: only this process, or any.
// 0 or an errno.
int zmq_edge_choose_callers (void *socket, bool only_this_process);

// Whether an endpoint to connect to is an IPv6 address, which libzmq takes only if told so.
bool zmq_edge_is_ipv6 (const char *endpoint);

// Whether somebody listens at the path of an ipc endpoint: libzmq would take the path away from them
// without a word. What a process that is gone has left there is free.
bool zmq_edge_is_taken (const char *endpoint);

// Tell in the log why an endpoint cannot be listened at. Result as port_zmq_new.
int zmq_edge_bind_failed (const dt_env_t *env, const char *endpoint, int zmq_errno);

// Bind, for IPv6 where the endpoint names such an address, for both where it is tcp://*; and store
// the endpoint bound to, wildcards resolved. zmq_errno: of an earlier step; if not 0, that is what
// failed. Failures are logged with the endpoint's name; results as port_zmq_new.
int zmq_edge_bind (void *socket, const dt_env_t *env, const char *endpoint, int zmq_errno,
                   char bound[ZMQ_EDGE_ENDPOINT_BYTES_MAX]);

// End what came by an endpoint that is bound, as zmq_edge_bind stored it, and bind it again, with the
// options that hold now. Takes a moment: libzmq lets go of it on a thread of its own. 0 or an errno.
int zmq_edge_rebind (void *socket, const char *bound);

#endif // ZMQ_EDGE_H
