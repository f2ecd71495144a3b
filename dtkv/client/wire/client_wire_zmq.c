// The wire of libzmq: a DEALER, and its monitor.
//
// libzmq does not reconnect here. A connection that ended, for whatever reason, takes its socket
// with it: replies of an old connection can never follow those of a new one, a DEALER that libzmq
// gave up after a protocol error is gone as well, and what was in flight is known to be lost.
//
// A socket's descriptor signals commands, not messages, and any call on the socket may consume the
// commands. So the loop sleeps only if its last call on each socket was a check for a message.

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/wire/client_wire.h"
#include "transport/security/curve_zmq.h"

#define MONITORED                                                                                  \
    (ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |                        \
     ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH |                       \
     ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CLOSED | ZMQ_EVENT_CONNECTED)

typedef struct {
    client_wire_t base;
    int epoll;
    uint64_t mark; // of the dealer; the monitor has the next
    void *dealer;
    void *monitor;
    bool open;
    bool touched; // the dealer, since it said that it has nothing
} s_wire_t;

static void s_set (void *socket, int option, int value)
{
    int rc = zmq_setsockopt (socket, option, &value, sizeof value);
    dt_assert (rc == 0);
}

// A signal may interrupt it on the thread of a program.
static int s_get (void *socket, int option)
{
    int value = 0;
    size_t bytes = sizeof value;
    while (zmq_getsockopt (socket, option, &value, &bytes) != 0 && errno == EINTR) {
    }
    return value;
}

static bool s_take (void *socket, zmq_msg_t *part)
{
    int rc;
    do {
        rc = zmq_msg_recv (part, socket, ZMQ_DONTWAIT);
    } while (rc < 0 && errno == EINTR);
    return rc >= 0;
}

// --- what the monitor says -----------------------------------------------------------------------

// Read one event; 0: there is none.
static int s_event (void *monitor, uint32_t *value)
{
    zmq_msg_t part;
    zmq_msg_init (&part);
    uint16_t event = 0;
    if (s_take (monitor, &part) && zmq_msg_size (&part) >= sizeof event + sizeof *value) {
        const uint8_t *data = zmq_msg_data (&part);
        memcpy (&event, data, sizeof event);
        memcpy (value, data + sizeof event, sizeof *value);
    }
    while (event && zmq_msg_more (&part) && s_take (monitor, &part)) { // the address
    }
    zmq_msg_close (&part);
    return event;
}

static client_end_t s_end (int event, uint32_t value)
{
    switch (event) {
    case ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL:
        return CLIENT_END_KEY;
    case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH:
        return value == 400 ? CLIENT_END_REFUSED : CLIENT_END_ELSE; // 500: the node cannot say
    case ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL:
        return value == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH ? CLIENT_END_MECHANISM
                                                                   : CLIENT_END_ELSE;
    default:
        return CLIENT_END_ELSE;
    }
}

static client_wire_status_t s_look (client_wire_t *base, const struct epoll_event *event,
                                    client_end_t *end)
{
    s_wire_t *self = (s_wire_t *) base;
    uint32_t value = 0;
    int said = event->data.u64 == self->mark ? 0 : s_event (self->monitor, &value);
    if (said == ZMQ_EVENT_CONNECTED) {
        base->socket = (int) value;
        said = s_event (self->monitor, &value);
    }
    if (!self->open) { // nobody receives yet; and before the first send it must know of its connection
        (void) s_get (self->dealer, ZMQ_EVENTS);
    }
    if (said == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
        self->open = true;
        return CLIENT_WIRE_OPENED;
    }
    *end = s_end (said, value);
    return said ? CLIENT_WIRE_ENDED : CLIENT_WIRE_QUIET;
}

// --- messages ------------------------------------------------------------------------------------

static client_wire_status_t s_receive (client_wire_t *base, client_message_t *message)
{
    s_wire_t *self = (s_wire_t *) base;
    zmq_msg_init (&message->part);
    self->touched = s_take (self->dealer, &message->part);
    if (!self->touched || zmq_msg_more (&message->part)) {
        zmq_msg_close (&message->part);
        return self->touched ? CLIENT_WIRE_MALFORMED : CLIENT_WIRE_QUIET;
    }
    message->data = zmq_msg_data (&message->part);
    message->bytes = zmq_msg_size (&message->part);
    message->chunk = NULL;
    return CLIENT_WIRE_MESSAGE;
}

static void s_sent (void *data, void *arena)
{
    (void) data;
    client_arena_unref (arena);
}

static bool s_send (client_wire_t *base, const uint8_t *data, size_t bytes, client_arena_t *arena)
{
    s_wire_t *self = (s_wire_t *) base;
    zmq_msg_t part;
    if (arena) {
        client_arena_ref (arena);
        zmq_msg_init_data (&part, (void *) data, bytes, s_sent, arena);
    } else {
        zmq_msg_init_size (&part, bytes);
        memcpy (zmq_msg_data (&part), data, bytes);
    }
    self->touched = true;
    int rc;
    do {
        rc = zmq_msg_send (&part, self->dealer, ZMQ_DONTWAIT);
    } while (rc < 0 && errno == EINTR);
    if (rc < 0) {
        zmq_msg_close (&part);
    }
    return rc >= 0;
}

static bool s_settle (client_wire_t *base)
{
    s_wire_t *self = (s_wire_t *) base;
    self->touched = self->touched && s_get (self->dealer, ZMQ_EVENTS) & ZMQ_POLLIN;
    return self->touched;
}

static void s_mute (client_wire_t *base, bool is_muted)
{
    const s_wire_t *self = (s_wire_t *) base;
    struct epoll_event event = {.events = is_muted ? 0 : EPOLLIN, .data.u64 = self->mark};
    (void) epoll_ctl (self->epoll, EPOLL_CTL_MOD, base->fd, &event);
}

// --- opening and closing -------------------------------------------------------------------------

static void s_close_socket (const s_wire_t *self, void *socket, int linger_ms)
{
    (void) epoll_ctl (self->epoll, EPOLL_CTL_DEL, s_get (socket, ZMQ_FD), NULL);
    s_set (socket, ZMQ_LINGER, linger_ms);
    zmq_close (socket);
}

static void s_close (client_wire_t *base, int linger_ms)
{
    s_wire_t *self = (s_wire_t *) base;
    if (self->dealer) {
        zmq_socket_monitor (self->dealer, NULL, 0);
        s_close_socket (self, self->dealer, linger_ms);
    }
    if (self->monitor) {
        s_close_socket (self, self->monitor, 0);
    }
    free (self);
}

static void s_configure (void *dealer, const client_wire_options_t *options)
{
    s_set (dealer, ZMQ_LINGER, 0);
    s_set (dealer, ZMQ_IMMEDIATE, 1);
    s_set (dealer, ZMQ_SNDHWM, 0); // bounded by the requests in flight
    s_set (dealer, ZMQ_RCVHWM, 1000);
    s_set (dealer, ZMQ_RECONNECT_IVL, -1);
    s_set (dealer, ZMQ_HANDSHAKE_IVL, 0); // the link has the time limit
    s_set (dealer, ZMQ_TCP_KEEPALIVE, 1);
    s_set (dealer, ZMQ_TCP_KEEPALIVE_IDLE, CLIENT_WIRE_IDLE_S);
    s_set (dealer, ZMQ_TCP_KEEPALIVE_INTVL, CLIENT_WIRE_PROBE_S);
    s_set (dealer, ZMQ_TCP_KEEPALIVE_CNT, CLIENT_WIRE_PROBES);
    s_set (dealer, ZMQ_TCP_MAXRT, CLIENT_WIRE_UNTAKEN_MS);
    s_set (dealer, ZMQ_IPV6, strchr (options->endpoint, '[') != NULL);
    int64_t bytes_max = (int64_t) options->frame_bytes_max + CURVE_FRAME_BYTES_MORE;
    int rc = zmq_setsockopt (dealer, ZMQ_MAXMSGSIZE, &bytes_max, sizeof bytes_max);
    dt_assert (rc == 0);
}

// A socket tells of messages only once it has been found without one.
static bool s_watch (const s_wire_t *self, void *socket, uint64_t mark)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u64 = mark};
    (void) s_get (socket, ZMQ_EVENTS);
    return epoll_ctl (self->epoll, EPOLL_CTL_ADD, s_get (socket, ZMQ_FD), &event) == 0;
}

static bool s_monitor (s_wire_t *self, void *context)
{
    static atomic_uint s_monitors; // libzmq frees a name some time after its socket was closed
    char name[48];
    snprintf (name, sizeof name, "inproc://monitor-%u", atomic_fetch_add (&s_monitors, 1));
    if (zmq_socket_monitor (self->dealer, name, MONITORED) != 0) {
        return false;
    }
    self->monitor = zmq_socket (context, ZMQ_PAIR);
    return self->monitor && zmq_connect (self->monitor, name) == 0 &&
           s_watch (self, self->monitor, self->mark + 1);
}

client_wire_t *client_wire_zmq_new (const client_wire_options_t *options, void *context,
                                    const client_secret_t *secret, uint32_t cluster_key)
{
    s_wire_t *self = dt_zalloc (1, sizeof *self);
    self->base = (client_wire_t){s_look, s_receive, s_send, s_settle, s_mute, s_close, -1, -1};
    self->epoll = options->epoll;
    self->mark = options->mark;
    self->dealer = zmq_socket (context, ZMQ_DEALER);
    if (self->dealer) {
        s_configure (self->dealer, options);
        self->base.fd = s_get (self->dealer, ZMQ_FD);
    }
    if (self->dealer && secret->count > 0) {
        int rc = curve_zmq_connect (self->dealer, &secret->own, &secret->cluster_keys[cluster_key]);
        dt_assert (rc == 0);
    }
    if (!self->dealer || !s_monitor (self, context) || !s_watch (self, self->dealer, self->mark) ||
        zmq_connect (self->dealer, options->endpoint) != 0) {
        int why = errno;
        s_close (&self->base, 0);
        errno = why;
        return NULL;
    }
    return &self->base;
}
