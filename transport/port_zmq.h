// port_zmq - a transport_port on ZeroMQ ROUTERs bound to TCP (or ipc) endpoints.
//
// Listeners that ask who connects have a ROUTER of their own. So a message of the others costs
// nothing for that, and whatever a client calls itself there, it is nobody.
//
// What is bounded, per client:
// - receiving: receive_messages_max unread messages of at most frame_bytes_max each; libzmq then
//   stops reading that connection. libzmq cannot count bytes; the owner drains the port all the
//   time and refuses work itself, so that little is ever unread.
// - sending: send_messages_max messages, client_bytes_max in long bodies (one body over the limit is let
//   through when no other is waiting), and as much in short ones; over all clients total_bytes_max. See
//   port_zmq_ledger.h. Beyond them send refuses with DT_ERR_BUSY. libzmq learns late what was read, so a
//   client that reads is sure of send_messages_max / 2 only: keep that above the requests one client may
//   have in flight.
// - a message of too many frames is drained frame by frame and none is kept. The first refusal has its route.
// - with a census, connections and unfinished messages over TCP: see zmq_census.h. At a unix socket
//   neither is bounded: libzmq keeps a multipart message whose last frame never comes.
// - with a judge, unfinished handshakes over TCP: see security/pending_handshakes.h.
// - a frame over frame_bytes_max makes libzmq close that client's connection.
//
// Clients must not set ZMQ_ROUTING_ID: of two clients that claim one id the second is not heard.

#ifndef PORT_ZMQ_H
#define PORT_ZMQ_H

#include "base/dt_env.h"
#include "transport/client_accounts.h"
#include "transport/security/zap_server_zmq.h"
#include "transport/transport_port.h"

enum { PORT_ZMQ_LISTENERS_MAX = 4 };

// One place to listen at.
typedef struct {
    const char *endpoint;     // "tcp://127.0.0.1:9332", "tcp://*:*"
    const curve_pair_t *pair; // that it shows: encrypted connections only; NULL: plain ones only
    const char *domain;       // by which a zap_server judges who connects; NULL: nobody asks
    bool spare;               // if it cannot be bound, the port does without it
    bool is_inner;            // It is behind a zmtp_relay, so only this process may connect.
    int fd; // listens there already, for several ports: whichever comes first takes a connection;
            // borrowed while the port lives. 0: none does
} port_zmq_listener_t;

// 0 everywhere takes the default named beside it.
typedef struct {
    const port_zmq_listener_t *listeners;
    size_t listeners_count;   // 1 .. PORT_ZMQ_LISTENERS_MAX
    size_t frame_bytes_max;   // largest frame taken; PROTOCOL_FRAME_BYTES_MAX
    int receive_messages_max; // unread, per client; 1000
    int send_messages_max;    // unsent, per client; 20 000
    size_t client_bytes_max;  // unsent, per client; 8 MiB
    size_t total_bytes_max;   // the same over all clients; 256 MiB
    int backlog;              // connections not accepted yet; 1024
    zap_server_t *judge;      // told of connections that end early; NULL: nobody is
    uint64_t io_threads;      // of the context that serve it, a bit for each; all
    uint32_t silence_ms; // port_zmtp only: a client with replies waiting is dead once its machine
                         // has not answered for this long; 30 000
    client_accounts_t *accounts; // Where connections and waiting bytes are counted; may be NULL.
    struct zmq_census *census;   // port_zmq only: told of each frame; may be NULL.
} port_zmq_options_t;

// Bind a port. zmq_context and env outlive it. Failures are logged with the endpoint's name.
// DT_ERR_IN_USE: somebody listens there. DT_ERR_INVALID: the endpoint is none, or is not an address
// of this machine. DT_ERR_PERMISSION. DT_ERR_IO: anything else, such as no sockets left, or a libzmq
// that cannot encrypt.
int port_zmq_new (transport_port_t **self_p, void *zmq_context, const dt_env_t *env,
                  const port_zmq_options_t *options);

// The endpoint a listener is bound to, wildcards resolved; the port's own string. Empty: it is not.
const char *port_zmq_endpoint (const transport_port_t *self, size_t listener);

#endif // PORT_ZMQ_H
