// peer_port_zmq - a peer_port on ZeroMQ: one ROUTER bound to the replicate endpoint, two DEALERs
// for each node [ZMQ-1].
//
// What is bounded:
// - sockets: 1 + 2 * links_max, made by connect and by nothing else [ZMQ-10].
// - receiving: receive_messages_max unread frames for each connection; libzmq then stops reading
//   it.
// - sending: per DEALER send_messages_max frames, and link_bytes_max bytes in frames of 256 bytes
//   and more (one frame over the limit is let through when nothing is waiting). Beyond them send
//   refuses with DT_ERR_AGAIN. A node that never reads so costs about 2 * link_bytes_max.
// - with a judge, unfinished handshakes over TCP: see security/pending_handshakes.h.
// - a frame over frame_bytes_max makes libzmq close that connection; the port goes on.
//
// A DEALER to which its peer sends what breaks the protocol never connects again: who owns the port
// notices that sends are refused for long and calls connect anew [ZMQ-8].
//
// With keys all connections are encrypted: it shows the first pair, and takes whom the context's
// zap_server lets in as a node. While the cluster's key is changed other nodes may still show
// another one of the pairs: a link that does not come about is tried with each in turn.
//
// While `plain` allows it, such a link is also tried without encryption, after all the pairs.
//
// Hosts are looked up by resolver.h: a name server that does not answer delays no link whose
// address was found before.

#ifndef PEER_PORT_ZMQ_H
#define PEER_PORT_ZMQ_H

#include "base/dt_env.h"
#include "transport/peer/peer_port.h"
#include "transport/security/zap_server_zmq.h"

// 0 everywhere takes the default named beside it.
typedef struct {
    const char *endpoint;        // to bind: "tcp://127.0.0.1:9331", "tcp://*:*"; must be given
    size_t frame_bytes_max;      // largest frame taken; PEER_FRAME_BYTES_MAX
    int receive_messages_max;    // unread, per connection; 64
    int send_messages_max;       // unsent, per DEALER; 1000
    size_t link_bytes_max;       // unsent in frames of 256 bytes and more, per DEALER; 16 MiB
    int links_max;               // nodes connected to at once; 192
    const curve_keyring_t *keys; // of the cluster, copied; none: connections are plain
    const curve_keyring_t *own;  // of this node, the newest first, copied; NULL: it has none
    zap_server_t *judge;         // told of connections that end early; NULL: nobody is
    uint64_t io_threads;         // of the context that serve it, a bit for each; all

    // For a port behind a zmtp_relay, which needs keys and a judge; otherwise both are NULL.
    const char *plain_endpoint;    // The inner endpoint for plain connections.
    const plain_endpoint_t *plain; // Borrowed; see peer_port_t.
    struct zmq_census_meter *meter; // Told of each frame, if there is a judge; may be NULL.
} peer_port_zmq_options_t;

// Bind a port. zmq_context and env outlive it; the context has room for the sockets. Failures are
// logged; results as port_zmq_new.
int peer_port_zmq_new (peer_port_t **self_p, void *zmq_context, const dt_env_t *env,
                       const peer_port_zmq_options_t *options);

// The endpoint bound to, wildcards resolved; the port's own string.
const char *peer_port_zmq_endpoint (const peer_port_t *self);

// Let a thread that this one starts afterwards use the port in its place.
void peer_port_zmq_hand_over (peer_port_t *self);

#endif // PEER_PORT_ZMQ_H
