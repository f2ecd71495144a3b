// zap_server_zmq - the thread that tells libzmq who is let in (ZeroMQ RFC 27).
//
// libzmq asks it once for each connection to a listener that was given a domain (zap_rules.h). It
// has nothing else to do, and waits for nothing but a lock that is held for an instant: newcomers
// are judged while the node is busy, and a node that hangs on a disk turns nobody away. What it
// answers becomes the property User-Id of every message of that connection.
//
// It also hears of connections that never came so far: of clients without a key or with a wrong one,
// and at plain listeners of those with a key. And it closes connections whose unfinished handshakes
// hold too much memory (pending_handshakes.h).
//
// One for a ZeroMQ context. Without it nobody new is let in at such listeners.

#ifndef ZAP_SERVER_ZMQ_H
#define ZAP_SERVER_ZMQ_H

#include "base/dt_env.h"
#include "transport/security/pending_handshakes.h"
#include "transport/security/zap_rules.h"

typedef struct zap_server zap_server_t;

typedef struct {
    uint64_t let_in[ZAP_DOMAINS];
    uint64_t refused[ZAP_DOMAINS];
    uint64_t unencrypted; // connections that ended before they were encrypted
} zap_counters_t;

// Start it. Until there are key tables, only the admin socket admits clients. context and env outlive
// it. DT_ERR_IO: no socket or thread, logged.
int zap_server_start (zap_server_t **self_p, void *context, const dt_env_t *env);

// Follows the connections beyond their handshakes. It is called on the server's thread.
typedef struct {
    void *argument;
    // A TCP connection was accepted, at the endpoint for other nodes or at the one for clients.
    void (*accepted) (void *argument, const pending_handshake_t *connection, bool is_peer);
    // Returns `who` if a client with a valid key may have one more connection, and otherwise
    // ZAP_OVER_OWN_LIMIT or ZAP_OVER_SHARE.
    uint64_t (*admits) (void *argument, uint64_t who);
    // Returns the milliseconds until the next call is due; -1: none is. It may set *fd, and is then also
    // called when that can be read.
    long (*tick) (void *argument, int *fd);
    // A TCP connection has ended. May be NULL.
    void (*closed) (void *argument);
} zap_observer_t;

// Set the observer, at most once and before any socket is watched. It outlives the server.
void zap_server_observe (zap_server_t *self, const zap_observer_t *observer);

// Judge by this table from now on; *table is taken and empty after that. Who is connected stays so,
// with the number he has. Any thread.
void zap_server_set (zap_server_t *self, zap_domain_t domain, key_table_t *table);

// Admit the connections of a plain listener for nodes, as ZAP_PLAIN_NODE. Any thread.
void zap_server_admit_plain_nodes (zap_server_t *self);

// Tell in the log if connections to a socket, encrypted or plain, end before they begin: there is
// nobody to judge then, and whoever tried learns nothing. From the thread that the socket belongs to, and so is
// unwatch, before the socket is closed and the server stops: libzmq's threads wait until they are
// heard. Watching also limits the memory of unfinished handshakes, for which it needs the socket's
// frame size limit.
void zap_server_watch (zap_server_t *self, void *socket, bool encrypted, size_t frame_bytes_max);
void zap_server_watch_peers (zap_server_t *self, void *socket, bool encrypted,
                             size_t frame_bytes_max);
void zap_server_unwatch (void *socket);

// Any thread.
void zap_server_counters (zap_server_t *self, zap_counters_t *counters);

// End it before the context. Accepts NULL.
void zap_server_stop (zap_server_t **self_p);

#endif // ZAP_SERVER_ZMQ_H
