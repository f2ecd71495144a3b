#include <stdio.h>
#include <string.h>
#include <zmq.h>

#include "tests/bench/floor_bench.h"

enum { KEY_TEXT_BYTES = 41, WAIT_MS = 30000 };

static void *s_context;
static char s_outgoing[FLOOR_IN_FLIGHT_MAX * FLOOR_VALUE_BYTES];

static void s_set (floor_link_t *self, int option, const void *value, size_t bytes)
{
    floor_require (zmq_setsockopt (self->socket, option, value, bytes) == 0,
                   "libzmq refuses a socket option");
}

// Only the cost of encryption matters here, so all processes have the same fixed key.
static void s_encrypt (floor_link_t *self)
{
    const uint8_t bytes[32] = {1, 2, 3};
    char secret_key[KEY_TEXT_BYTES], public_key[KEY_TEXT_BYTES];
    zmq_z85_encode (secret_key, bytes, sizeof bytes);
    floor_require (zmq_curve_public (public_key, secret_key) == 0, "libzmq has no CURVE");
    s_set (self, ZMQ_CURVE_SECRETKEY, secret_key, sizeof secret_key);
    if (self->is_router) {
        s_set (self, ZMQ_CURVE_SERVER, &(int){1}, sizeof (int));
    } else {
        s_set (self, ZMQ_CURVE_PUBLICKEY, public_key, sizeof public_key);
        s_set (self, ZMQ_CURVE_SERVERKEY, public_key, sizeof public_key);
    }
}

floor_link_t floor_link_open (int type, const char *port, floor_thread_t thread)
{
    if (!s_context) {
        s_context = zmq_ctx_new ();
        zmq_ctx_set (s_context, ZMQ_IO_THREADS, 2);
    }
    floor_link_t self = {
        .socket = zmq_socket (s_context, type),
        .may_have_input = true,
        .is_router = type == ZMQ_ROUTER,
    };
    s_set (&self, ZMQ_AFFINITY, &(uint64_t){thread}, sizeof (uint64_t));
    s_set (&self, ZMQ_RCVTIMEO, &(int){WAIT_MS}, sizeof (int));
    s_set (&self, ZMQ_SNDHWM, &(int){2 * FLOOR_IN_FLIGHT_MAX}, sizeof (int));
    s_encrypt (&self);
    char endpoint[32];
    snprintf (endpoint, sizeof endpoint, "tcp://127.0.0.1:%s", port);
    int rc =
        self.is_router ? zmq_bind (self.socket, endpoint) : zmq_connect (self.socket, endpoint);
    floor_require (rc == 0, "cannot use the port");
    rc = zmq_getsockopt (self.socket, ZMQ_FD, &self.signal_fd, &(size_t){sizeof (int)});
    floor_require (rc == 0, "the socket has no descriptor");
    return self;
}

void floor_link_send (floor_link_t *self, floor_head_t head, size_t bytes)
{
    floor_require (bytes <= sizeof s_outgoing, "a message is too long");
    if (self->is_router) {
        floor_require (zmq_send (self->socket, self->sender, self->sender_bytes, ZMQ_SNDMORE) > 0,
                       "cannot address a reply");
    }
    memcpy (s_outgoing, &head, sizeof head);
    floor_require (zmq_send (self->socket, s_outgoing, bytes, 0) > 0, "cannot send");
    self->may_have_input = true; // Sending can consume the socket's signal.
}

size_t floor_link_receive (floor_link_t *self, floor_head_t *head, int flags)
{
    if (self->is_router && self->may_have_input) {
        const int bytes = zmq_recv (self->socket, self->sender, sizeof self->sender, flags);
        floor_require (bytes <= (int) sizeof self->sender, "a sender's name is too long");
        self->may_have_input = bytes > 0;
        self->sender_bytes = bytes > 0 ? (size_t) bytes : self->sender_bytes;
    }
    const int bytes = self->may_have_input ? zmq_recv (self->socket, head, sizeof *head, flags) : 0;
    return bytes > 0 ? (size_t) bytes : 0;
}
