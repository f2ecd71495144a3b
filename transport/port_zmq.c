#include "transport/port_zmq.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <zmq.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/port_zmq_ledger.h"
#include "transport/protocol/protocol.h"
#include "transport/security/curve_zmq.h"
#include "transport/zmq_census.h"
#include "transport/zmq_edge.h"

enum {
    CLOSE_LINGER_MS = 1000, // how long the end of the context waits for clients that do not read
    DOOR_MESSAGES = 64,     // taken at one door before there is a look at the other
};

// Listeners that ask who connects, and those that do not.
enum { OPEN, JUDGED, DOORS };

typedef struct {
    const char *domain;                         // NULL: nobody asks
    int fd;                                     // as port_zmq_listener_t
    bool is_inner;                              // as port_zmq_listener_t
    bool keyed;                                 // it shows a pair
    char endpoint[ZMQ_EDGE_ENDPOINT_BYTES_MAX]; // bound to; empty: it is not
} s_listener_t;

typedef struct {
    transport_port_t base;
    const dt_env_t *env;
    void *context;                  // borrowed
    port_zmq_options_t options;     // its listeners are not used after the start
    zmq_edge_reader_t doors[DOORS]; // their sockets are ROUTERs, owned; NULL: no such listeners
    unsigned door;                  // that messages are taken at
    int stay;                       // for so many more
    const void *owner;              // mark of the thread that uses the port; NULL until first use
    port_zmq_ledger_t *ledger;      // owned
    transport_counters_t counters;  //
    s_listener_t listeners[PORT_ZMQ_LISTENERS_MAX];
    curve_key_t shown; // public key of the encrypted ones
} s_port_t;

static inline s_port_t *s_self (transport_port_t *base)
{
    s_port_t *self = (s_port_t *) base;
    if (!self->owner) {
        self->owner = zmq_edge_thread ();
    }
    dt_assert (self->owner == zmq_edge_thread ()); // sockets are not thread safe [ZMQ-14]
    return self;
}

static int s_receive (transport_port_t *base, transport_message_t *message)
{
    s_port_t *self = s_self (base);
    for (int empty = 0; empty < DOORS;) {
        zmq_edge_reader_t *door = &self->doors[self->door];
        if (!door->socket) {
            empty++;
        } else if (self->stay-- > 0) {
            int rc = zmq_edge_receive_routed (door, true, message, &self->counters);
            if (rc != DT_ERR_AGAIN) {
                return rc;
            }
            empty++;
        }
        self->door = (self->door + 1) % DOORS;
        self->stay = DOOR_MESSAGES;
    }
    return DT_ERR_AGAIN;
}

static int s_refuse_send (s_port_t *self, int zmq_errno)
{
    switch (zmq_errno) {
    case EAGAIN:
        self->counters.busy++;
        return DT_ERR_BUSY;
    case EHOSTUNREACH:
        self->counters.gone++;
        return DT_ERR_NOT_FOUND;
    default:
        return zmq_edge_error (zmq_errno);
    }
}

// ROUTER decides at the first frame, the route: after it was accepted the others never block.
static int s_send (transport_port_t *base, const transport_route_t *route, bool delimiter,
                   dt_buffer_t *body)
{
    s_port_t *self = s_self (base);
    void *socket = self->doors[route->door].socket;
    const size_t bytes = body->bytes;
    port_zmq_account_t *account =
        port_zmq_ledger_admit_reply (self->ledger, route, bytes, self->options.accounts, base->who);
    if (!account) {
        return s_refuse_send (self, EAGAIN);
    }
    if (zmq_edge_send_route (socket, route) < 0) {
        return s_refuse_send (self, errno);
    }
    if (delimiter && zmq_edge_send (socket, "", 0, ZMQ_SNDMORE) < 0) {
        return zmq_edge_error (errno);
    }
    const int rc = zmq_edge_send_counted (socket, account, body);
    if (rc != 0) {
        return rc;
    }
    self->counters.sent++;
    self->counters.sent_bytes += bytes;
    return 0;
}

static void *s_poll_socket (transport_port_t *base, size_t at)
{
    const s_port_t *self = (const s_port_t *) base;
    for (int i = 0; i < DOORS; i++) {
        if (self->doors[i].socket && at-- == 0) {
            return self->doors[i].socket;
        }
    }
    return NULL;
}

static transport_presence_t s_presence (transport_port_t *base, const transport_route_t *route)
{
    zmq_census_meter_t *meter = s_self (base)->doors[route->door].meter;
    return meter ? zmq_census_presence (meter, route) : (transport_presence_t){0};
}

static const transport_counters_t *s_counters (transport_port_t *base)
{
    return &((s_port_t *) base)->counters;
}

// What is bound next is like this.
static int s_prepare (const s_port_t *self, void *socket, const curve_pair_t *pair,
                      const s_listener_t *listener)
{
    int fd = listener->fd ? fcntl (listener->fd, F_DUPFD_CLOEXEC, 0) : -1; // libzmq closes it
    if ((listener->fd && fd < 0) || zmq_setsockopt (socket, ZMQ_USE_FD, &fd, sizeof fd) != 0) {
        return errno;
    }
    const char *domain = listener->domain;
    size_t more = pair ? CURVE_FRAME_BYTES_MORE : 0;
    int zmq_errno = zmq_edge_limit (socket, self->options.frame_bytes_max + more);
    zmq_errno = zmq_errno ? zmq_errno : zmq_edge_choose_callers (socket, listener->is_inner);
    zmq_errno = zmq_errno ? zmq_errno : curve_zmq_listen (socket, pair);
    return zmq_errno || !domain ? zmq_errno : curve_zmq_ask (socket, domain);
}

static void s_show (transport_port_t *base, const curve_pair_t *pair)
{
    s_port_t *self = s_self (base);
    if (curve_key_compare (&self->shown, &pair->public_key) == 0) {
        return; // nobody has to connect again
    }
    self->shown = pair->public_key;
    for (int i = 0; i < PORT_ZMQ_LISTENERS_MAX; i++) {
        const s_listener_t *listener = &self->listeners[i];
        if (!listener->keyed || !*listener->endpoint) {
            continue;
        }
        void *socket = self->doors[listener->domain ? JUDGED : OPEN].socket;
        int zmq_errno = s_prepare (self, socket, pair, listener);
        zmq_errno = zmq_errno ? zmq_errno : zmq_edge_rebind (socket, listener->endpoint);
        if (zmq_errno != 0) {
            dt_log_error (self->env, "transport",
                          "cannot listen on %s with the new key: %s; restart the node",
                          listener->endpoint, zmq_strerror (zmq_errno));
        }
    }
}

static void s_close (transport_port_t **base_p)
{
    s_port_t *self = (s_port_t *) *base_p;
    if (!self) {
        return;
    }
    for (int i = 0; i < DOORS; i++) {
        if (self->doors[i].socket) {
            // The last replies may still be on their way to the I/O thread: whoever reads gets them.
            int linger_ms = CLOSE_LINGER_MS;
            (void) zmq_setsockopt (self->doors[i].socket, ZMQ_LINGER, &linger_ms, sizeof linger_ms);
            zap_server_unwatch (self->doors[i].socket);
            zmq_close (self->doors[i].socket);
        }
    }
    port_zmq_ledger_destroy (&self->ledger);
    free (self);
    *base_p = NULL;
}

// Options take effect at bind, so all are set before it [ZMQ-2, ZMQ-3, ZMQ-4]. No heartbeats: a
// dead client costs nothing but its unsent replies, and TCP finds out. No ZMQ_TCP_MAXRT either: it
// also ends the connection of a live client that does not read [tcp(7), TCP_USER_TIMEOUT].
static int s_configure (const s_port_t *self, void *socket)
{
    const port_zmq_options_t *options = &self->options;
    const zmq_edge_option_t integers[] = {
        {ZMQ_ROUTER_MANDATORY, 1}, // errors instead of silent loss
        {ZMQ_ROUTER_HANDOVER, 0},  // a route cannot be taken from the client that has it
        {ZMQ_LINGER, 0},           // until s_close knows better
        {ZMQ_SNDTIMEO, 0},         // nothing blocks, even by mistake
        {ZMQ_RCVTIMEO, 0},         //
        {ZMQ_SNDHWM, options->send_messages_max ? options->send_messages_max : 20000},
        {ZMQ_RCVHWM, options->receive_messages_max ? options->receive_messages_max : 1000},
        {ZMQ_HANDSHAKE_IVL, 10000},    // connections that say nothing; it takes four round trips
        {ZMQ_HEARTBEAT_IVL, 0},        // see above
        {ZMQ_TCP_KEEPALIVE, 1},        // clients that vanished without a word are found ...
        {ZMQ_TCP_KEEPALIVE_IDLE, 30},  // ... after 30 + 3 * 10 seconds
        {ZMQ_TCP_KEEPALIVE_INTVL, 10}, //
        {ZMQ_TCP_KEEPALIVE_CNT, 3},    //
        {ZMQ_BACKLOG, options->backlog ? options->backlog : 1024},
    };
    int zmq_errno = zmq_edge_choose_threads (socket, options->io_threads);
    return zmq_errno ? zmq_errno
                     : zmq_edge_configure (socket, integers, sizeof integers / sizeof *integers,
                                           options->frame_bytes_max);
}

static bool s_has_key (const s_port_t *self)
{
    for (size_t i = 0; i < self->options.listeners_count; i++) {
        if (self->options.listeners[i].pair) {
            return true;
        }
    }
    return false;
}

// The socket for listeners of a kind, made for the first of them.
static int s_open_door (s_port_t *self, int at, const char *endpoint)
{
    zmq_edge_reader_t *door = &self->doors[at];
    if (door->socket) {
        return 0;
    }
    *door = (zmq_edge_reader_t){
        .socket = zmq_socket (self->context, ZMQ_ROUTER),
        .door = (uint8_t) at,
        .judged = at == JUDGED,
        .meter = self->options.census ? zmq_census_meter (self->options.census) : NULL,
    };
    int zmq_errno = door->socket ? s_configure (self, door->socket) : errno;
    if (zmq_errno != 0) {
        dt_log_error (self->env, "transport", "cannot create a socket for %s: %s", endpoint,
                      zmq_strerror (zmq_errno));
        return DT_ERR_IO;
    }
    if (self->options.judge) {
        zap_server_watch (self->options.judge, door->socket, door->judged && s_has_key (self),
                          self->options.frame_bytes_max);
    }
    return 0;
}

static int s_listen (s_port_t *self, const port_zmq_listener_t *wanted, s_listener_t *listener)
{
    int at = wanted->domain ? JUDGED : OPEN;
    int rc = s_open_door (self, at, wanted->endpoint);
    if (rc != 0) {
        return rc;
    }
    void *socket = self->doors[at].socket;
    listener->domain = wanted->domain;
    listener->keyed = wanted->pair != NULL;
    listener->fd = wanted->fd;
    listener->is_inner = wanted->is_inner;
    self->shown = wanted->pair ? wanted->pair->public_key : self->shown;
    rc = zmq_edge_bind (socket, self->env, wanted->endpoint,
                        s_prepare (self, socket, wanted->pair, listener), listener->endpoint);
    if (rc != 0) {
        *listener->endpoint = 0;
    }
    return rc;
}

int port_zmq_new (transport_port_t **self_p, void *zmq_context, const dt_env_t *env,
                  const port_zmq_options_t *options)
{
    dt_assert (zmq_context);
    dt_assert (options->listeners_count >= 1);
    dt_assert (options->listeners_count <= PORT_ZMQ_LISTENERS_MAX);
    s_port_t *self = dt_zalloc (1, sizeof *self);
    self->base = (transport_port_t){
        .receive = s_receive,
        .send = s_send,
        .poll_socket = s_poll_socket,
        .show = s_show,
        .presence = s_presence,
        .counters = s_counters,
        .close = s_close,
    };
    self->env = env;
    self->context = zmq_context;
    self->options = *options;
    if (options->frame_bytes_max == 0) {
        self->options.frame_bytes_max = PROTOCOL_FRAME_BYTES_MAX;
    }
    self->ledger = port_zmq_ledger_new (
        options->client_bytes_max ? options->client_bytes_max : (size_t) 8 << 20,
        options->total_bytes_max ? options->total_bytes_max : (size_t) 256 << 20,
        env->entropy (env));
    port_zmq_ledger_keep_reserve (self->ledger);
    transport_port_t *base = &self->base;
    int rc = 0;
    for (size_t i = 0; i < options->listeners_count && rc == 0; i++) {
        rc = s_listen (self, &options->listeners[i], &self->listeners[i]);
        rc = options->listeners[i].spare ? 0 : rc;
    }
    if (rc != 0) {
        s_close (&base);
        return rc;
    }
    *self_p = base;
    return 0;
}

const char *port_zmq_endpoint (const transport_port_t *self, size_t listener)
{
    dt_assert (listener < PORT_ZMQ_LISTENERS_MAX);
    return ((const s_port_t *) self)->listeners[listener].endpoint;
}
