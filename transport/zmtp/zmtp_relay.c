// A connection has two stages. While it has no inner socket, the relay has sent the prompt and is
// reading the client's greeting. After that, bytes are copied in both directions. The inner listener
// sends the prompt's bytes again, and the relay drops them.

#include "transport/zmtp/zmtp_relay.h"

#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/transport_context.h"
#include "transport/zmtp/zmtp_listener.h"
#include "transport/zmtp/zmtp_opening.h"

#define GREETING_NS  INT64_C (3000000000)  // A client must name its mechanism within this time.
#define ASKING_NS    INT64_C (500000000)   // One that has named none by then waits for ours.
#define LOG_EVERY_NS INT64_C (60000000000) // The time between two log lines of one kind.
#define INNER_PREFIX "ipc://@"

enum { SWEEP_MS = 100, EVENTS_MAX = 64, ACCEPTS_MAX = 32, COPY_BYTES = 128 * 1024 };

enum { OUTER, INNER, SIDES };

typedef struct s_connection s_connection_t;

typedef struct {
    s_connection_t *connection; // The connection that this side belongs to.
    int fd;                     // Owned; -1 if it is not open.
    bool is_stalled;            // It is not read until the other side can be written to.
    uint32_t events;            // What epoll watches it for.
} s_side_t;

struct s_connection {
    s_connection_t *next;   // In the relay's list.
    s_side_t sides[SIDES];  // The client's socket, and the socket to the inner listener.
    zmtp_opening_t opening; // What the client has sent.
    uint64_t written;       // Bytes taken from the inner listener, including the dropped prompt.
    size_t prompt_left;     // Bytes that the client has from the relay, and must not get again.
    int64_t accepted_ns;    // When the client connected.
    bool is_plain;          // It leads to the plain listener, and is counted as open.
};

struct zmtp_relay {
    const dt_env_t *env;          // Borrowed.
    zmtp_relay_options_t options; // Its endpoint is not used after the start.
    zmtp_listener_t listener;     // The public endpoint.
    char inner[2][64];            // The inner endpoints: encrypted, then plain.
    int epoll;                    // Owned. The listener's events carry no pointer.
    bool is_accepting;            // Whether epoll watches the listener.
    pthread_t thread;             // Uses everything below but `ends`.
    atomic_bool ends;             // Tells the thread to end.
    s_connection_t *connections;  // Owned. Closed ones stay until the next sweep.
    size_t count;                 // Connections that are not closed.
    int64_t plain_log_ns;         // No plain connection is logged before this time.
    int64_t full_log_ns;          // The limit on connections is not logged before this time.
    uint8_t bytes[COPY_BYTES];    // Holds data only during one call of s_copy.
};

// --- one connection ------------------------------------------------------------------------------

static void s_close (zmtp_relay_t *self, s_connection_t *connection)
{
    dt_assert (connection->sides[OUTER].fd >= 0);
    for (int i = 0; i < SIDES; i++) {
        s_side_t *side = &connection->sides[i];
        if (side->fd >= 0) {
            // Closing is not enough if another thread holds a duplicate of the descriptor.
            (void) epoll_ctl (self->epoll, EPOLL_CTL_DEL, side->fd, NULL);
            close (side->fd);
            side->fd = -1;
        }
    }
    atomic_fetch_sub (&self->options.plain->open, connection->is_plain);
    self->count--;
}

static bool s_watch (zmtp_relay_t *self, s_side_t *side, int operation, uint32_t events)
{
    if (operation == EPOLL_CTL_MOD && side->events == events) {
        return true;
    }
    side->events = events;
    struct epoll_event event = {.events = events, .data.ptr = side};
    return epoll_ctl (self->epoll, operation, side->fd, &event) == 0;
}

// Only for the first few bytes on a socket, which always fit into its buffer.
static bool s_send_all (int fd, const uint8_t *data, size_t bytes)
{
    return send (fd, data, bytes, MSG_NOSIGNAL) == (ssize_t) bytes;
}

static bool s_is_due (const zmtp_relay_t *self, int64_t *log_ns)
{
    int64_t now_ns = self->env->now_ns (self->env);
    bool is_due = now_ns >= *log_ns;
    *log_ns = is_due ? now_ns + LOG_EVERY_NS : *log_ns;
    return is_due;
}

static void s_count_plain (zmtp_relay_t *self, s_connection_t *connection)
{
    connection->is_plain = true;
    atomic_fetch_add (&self->options.plain->open, 1);
    uint64_t total = atomic_fetch_add (&self->options.plain->total, 1) + 1;
    if (!s_is_due (self, &self->plain_log_ns)) {
        return;
    }
    struct sockaddr_storage storage;
    struct sockaddr *address = (struct sockaddr *) &storage;
    socklen_t bytes = sizeof storage;
    char host[NI_MAXHOST];
    bool has_host = !self->listener.local &&
                    getpeername (connection->sides[OUTER].fd, address, &bytes) == 0 &&
                    getnameinfo (address, bytes, host, sizeof host, NULL, 0, NI_NUMERICHOST) == 0;
    dt_log_warn (self->env, "transport",
                 "allow-plain: accepted an unencrypted %s connection from %s (%" PRIu64
                 " since the start; this message is logged at most once a minute)",
                 self->options.name, has_host ? host : "an unknown address", total);
}

// Any process can bind an abstract name while the port does not hold it, so the owner is checked.
static bool s_connect_inner (zmtp_relay_t *self, s_connection_t *connection, bool is_plain)
{
    const char *name = self->inner[is_plain] + strlen (INNER_PREFIX);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    memcpy (address.sun_path + 1, name, strlen (name));
    socklen_t bytes = (socklen_t) (offsetof (struct sockaddr_un, sun_path) + 1 + strlen (name));
    struct ucred owner;
    socklen_t owner_bytes = sizeof owner;
    s_side_t *inner = &connection->sides[INNER];
    inner->fd = socket (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return inner->fd >= 0 && connect (inner->fd, (struct sockaddr *) &address, bytes) == 0 &&
           getsockopt (inner->fd, SOL_SOCKET, SO_PEERCRED, &owner, &owner_bytes) == 0 &&
           owner.pid == getpid () && s_watch (self, inner, EPOLL_CTL_ADD, EPOLLIN);
}

// These functions return false if the connection must be closed.
static bool s_read_greeting (zmtp_relay_t *self, s_connection_t *connection)
{
    zmtp_opening_t *opening = &connection->opening;
    size_t missing = ZMTP_OPENING_MECHANISM_BYTES - (size_t) opening->received;
    ssize_t got = recv (connection->sides[OUTER].fd, self->bytes, missing, 0);
    if (got <= 0) {
        return got < 0 && errno == EAGAIN;
    }
    zmtp_opening_add (opening, self->bytes, (size_t) got);
    if ((size_t) got < missing) {
        return true;
    }
    bool is_plain =
        zmtp_opening_is_plain (opening) && atomic_load (&self->options.plain->is_allowed);
    if (!s_connect_inner (self, connection, is_plain)) {
        return false;
    }
    if (is_plain) {
        s_count_plain (self, connection);
    }
    return s_send_all (connection->sides[INNER].fd, opening->head, ZMTP_OPENING_MECHANISM_BYTES);
}

// Bytes are only peeked at until the other side has taken them. So whatever a slow reader has not
// taken stays in the kernel, and holds the sender back.
static bool s_copy (zmtp_relay_t *self, s_connection_t *connection, int from)
{
    s_side_t *source = &connection->sides[from];
    bool is_prompt = from == INNER && connection->prompt_left > 0;
    size_t most = is_prompt ? connection->prompt_left : COPY_BYTES;
    source->is_stalled = false;
    ssize_t got = recv (source->fd, self->bytes, most, MSG_PEEK);
    if (got <= 0) {
        return got < 0 && errno == EAGAIN;
    }
    int target = connection->sides[from == OUTER ? INNER : OUTER].fd;
    ssize_t sent = is_prompt ? got : send (target, self->bytes, (size_t) got, MSG_NOSIGNAL);
    source->is_stalled = sent < got;
    if (sent < 0) {
        return errno == EAGAIN;
    }
    if (from == OUTER) {
        zmtp_opening_add (&connection->opening, self->bytes, (size_t) sent);
    } else {
        connection->written += (uint64_t) sent;
        connection->prompt_left -= is_prompt ? (size_t) sent : 0;
    }
    return recv (source->fd, self->bytes, (size_t) sent, 0) == sent &&
           !zmtp_opening_is_oversized (&connection->opening, connection->written);
}

static bool s_is_forbidden (const zmtp_relay_t *self, const s_connection_t *connection)
{
    return connection->is_plain && !atomic_load (&self->options.plain->is_allowed);
}

static bool s_serve (zmtp_relay_t *self, s_side_t *side, uint32_t events)
{
    s_connection_t *connection = side->connection;
    s_side_t *sides = connection->sides;
    if (sides[INNER].fd < 0) {
        return s_read_greeting (self, connection);
    }
    // A hang-up cannot be masked, so waiting for a slow reader after it would be a busy loop.
    bool has_hung_up = events & (EPOLLHUP | EPOLLERR);
    if (s_is_forbidden (self, connection) || (has_hung_up && side->is_stalled)) {
        return false;
    }
    int at = side == &sides[OUTER] ? OUTER : INNER;
    bool works = !(has_hung_up || (events & EPOLLIN)) || s_copy (self, connection, at);
    works = works && (!(events & EPOLLOUT) || s_copy (self, connection, SIDES - 1 - at));
    for (int i = 0; works && i < SIDES; i++) {
        uint32_t reads = sides[i].is_stalled ? 0 : EPOLLIN;
        uint32_t writes = sides[SIDES - 1 - i].is_stalled ? EPOLLOUT : 0;
        works = s_watch (self, &sides[i], EPOLL_CTL_MOD, reads | writes);
    }
    return works;
}

// --- the thread ----------------------------------------------------------------------------------

static void s_set_accepting (zmtp_relay_t *self, bool is_accepting)
{
    struct epoll_event event = {.events = EPOLLIN};
    if (self->is_accepting != is_accepting &&
        epoll_ctl (self->epoll, is_accepting ? EPOLL_CTL_ADD : EPOLL_CTL_DEL, self->listener.fd,
                   &event) == 0) {
        self->is_accepting = is_accepting;
    }
}

static void s_add (zmtp_relay_t *self, int fd)
{
    s_connection_t *connection = dt_zalloc (1, sizeof *connection);
    connection->next = self->connections;
    connection->sides[OUTER] = (s_side_t){.connection = connection, .fd = fd};
    connection->sides[INNER] = (s_side_t){.connection = connection, .fd = -1};
    connection->accepted_ns = self->env->now_ns (self->env);
    self->connections = connection;
    self->count++;
    // If there is no choice left, the client talks to the encrypted listener from its first byte. A
    // plain client then gets that listener's whole greeting, and can report that it needs a key.
    bool has_choice = atomic_load (&self->options.plain->is_allowed);
    connection->prompt_left = has_choice ? sizeof zmtp_opening_prompt : 0;
    bool works = has_choice ? s_send_all (fd, zmtp_opening_prompt, sizeof zmtp_opening_prompt)
                            : s_connect_inner (self, connection, false);
    if (!works || !s_watch (self, &connection->sides[OUTER], EPOLL_CTL_ADD, EPOLLIN)) {
        s_close (self, connection);
    }
}

// At a limit the listener is left alone until the next sweep.
static void s_accept (zmtp_relay_t *self)
{
    for (int i = 0; i < ACCEPTS_MAX && self->count < self->options.connections_max; i++) {
        uint32_t uid;
        int fd = zmtp_listener_accept (&self->listener, &uid);
        if (fd < 0) {
            s_set_accepting (self, errno == EAGAIN || errno == ECONNABORTED);
            return;
        }
        s_add (self, fd);
    }
    if (self->count < self->options.connections_max) {
        return;
    }
    s_set_accepting (self, false);
    if (s_is_due (self, &self->full_log_ns)) {
        dt_log_warn (self->env, "transport",
                     "allow-plain: %s has %zu connections, so new ones wait until others close. "
                     "Raise max-clients and the open file limit (ulimit -n, LimitNOFILE=)",
                     self->listener.endpoint, self->count);
    }
}

// A client whose handshake has failed asks which mechanism the node has, and names none itself. The
// encrypted listener answers it, so that it can report a wrong key. False: it must be closed.
static bool s_answer_asker (zmtp_relay_t *self, s_connection_t *connection, int64_t now_ns)
{
    const zmtp_opening_t *opening = &connection->opening;
    if (connection->sides[INNER].fd >= 0 || opening->received != ZMTP_OPENING_PROMPT_BYTES ||
        now_ns - connection->accepted_ns < ASKING_NS) {
        return true;
    }
    return s_connect_inner (self, connection, false) &&
           s_send_all (connection->sides[INNER].fd, opening->head, ZMTP_OPENING_PROMPT_BYTES);
}

// Connections are freed only here, because events that are still to be served may point to them.
static void s_sweep (zmtp_relay_t *self, int64_t now_ns, bool closes_all)
{
    for (s_connection_t **place = &self->connections; *place;) {
        s_connection_t *connection = *place;
        bool is_late =
            connection->sides[INNER].fd < 0 && now_ns - connection->accepted_ns > GREETING_NS;
        if (connection->sides[OUTER].fd >= 0 &&
            (closes_all || is_late || s_is_forbidden (self, connection) ||
             !s_answer_asker (self, connection, now_ns))) {
            s_close (self, connection);
        }
        if (connection->sides[OUTER].fd < 0) {
            *place = connection->next;
            free (connection);
        } else {
            place = &connection->next;
        }
    }
    s_set_accepting (self, true);
}

static void *s_run (void *argument)
{
    zmtp_relay_t *self = argument;
    int64_t sweep_ns = 0;
    while (!atomic_load (&self->ends)) {
        int64_t now_ns = self->env->now_ns (self->env);
        if (now_ns >= sweep_ns) {
            s_sweep (self, now_ns, false);
            sweep_ns = now_ns + SWEEP_MS * INT64_C (1000000);
        }
        struct epoll_event events[EVENTS_MAX];
        int count = epoll_wait (self->epoll, events, EVENTS_MAX, SWEEP_MS);
        for (int i = 0; i < count; i++) {
            s_side_t *side = events[i].data.ptr;
            if (!side) {
                s_accept (self);
            } else if (side->fd >= 0 && !s_serve (self, side, events[i].events)) {
                s_close (self, side->connection);
            }
        }
    }
    s_sweep (self, 0, true);
    dt_assert (self->count == 0);
    return NULL;
}

// --- the relay -----------------------------------------------------------------------------------

static void s_free (zmtp_relay_t *self)
{
    if (self->epoll >= 0) {
        close (self->epoll);
    }
    zmtp_listener_close (&self->listener);
    free (self);
}

int zmtp_relay_start (zmtp_relay_t **self_p, const dt_env_t *env,
                      const zmtp_relay_options_t *options)
{
    dt_assert (options->connections_max > 0);
    zmtp_relay_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->options = *options;
    self->epoll = -1;
    for (int i = 0; i < 2; i++) {
        snprintf (self->inner[i], sizeof self->inner[i], INNER_PREFIX "dongting-%s-%016" PRIx64,
                  options->name, env->entropy (env));
    }
    int rc = zmtp_listener_open (&self->listener, env, options->endpoint, transport_backlog ());
    if (rc == 0) {
        self->epoll = epoll_create1 (EPOLL_CLOEXEC);
        int error = self->epoll < 0 ? errno : pthread_create (&self->thread, NULL, s_run, self);
        rc = error ? zmq_edge_bind_failed (env, options->endpoint, error) : 0;
    }
    if (rc != 0) {
        s_free (self);
        return rc;
    }
    *self_p = self;
    return 0;
}

const char *zmtp_relay_endpoint (const zmtp_relay_t *self)
{
    return self->listener.endpoint;
}

const char *zmtp_relay_inner (const zmtp_relay_t *self, bool is_plain)
{
    return self->inner[is_plain];
}

void zmtp_relay_stop (zmtp_relay_t **self_p)
{
    zmtp_relay_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        atomic_store (&self->ends, true);
        pthread_join (self->thread, NULL);
        s_free (self);
    }
}
