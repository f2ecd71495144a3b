// zmtp_listener - a socket that clients connect to: TCP, or a unix socket.

#ifndef ZMTP_LISTENER_H
#define ZMTP_LISTENER_H

#include "base/dt_env.h"
#include "transport/zmq_edge.h"

typedef struct {
    int fd;                                     // owned; -1: none
    bool local;                                 // a unix socket
    char endpoint[ZMQ_EDGE_ENDPOINT_BYTES_MAX]; // listened at, wildcards resolved
} zmtp_listener_t;

// Whether this can be listened at here: an address or *, or a path. Names of interfaces are left to
// libzmq.
bool zmtp_listener_knows (const char *endpoint);

// Listen. Failures are logged with the endpoint's name; results as port_zmq_new.
int zmtp_listener_open (zmtp_listener_t *self, const dt_env_t *env, const char *endpoint,
                        int backlog);
// Listen with a descriptor that does so already at this endpoint: with a copy of it. Whoever comes
// first takes a connection.
int zmtp_listener_share (zmtp_listener_t *self, const dt_env_t *env, const char *endpoint, int fd);
// Does nothing to a listener that was never opened and is all zeros.
void zmtp_listener_close (zmtp_listener_t *self);

// Take the next connection. Its descriptor, or -1 and errno. *uid: the user at the other end of a unix
// socket.
int zmtp_listener_accept (const zmtp_listener_t *self, uint32_t *uid);

#endif // ZMTP_LISTENER_H
