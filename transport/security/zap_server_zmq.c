#include "transport/security/zap_server_zmq.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zmq.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/security/failed_handshakes.h"
#include "transport/security/pending_handshakes_linux.h"
#include "transport/security/zap_refusals.h"

#define ENDPOINT "inproc://zeromq.zap.01"

enum {
    ENVELOPE = 2,     // the way back and an empty frame stand before the request
    WATCHED_MAX = 24, // sockets: one for each client network thread, and a few more
    EVENTS_MAX = 256, // taken from one socket before anything else gets its turn
};

// Unfinished handshakes are measured this often. Many are measured less often, so that it takes a
// small part of the thread's time.
#define ENFORCE_EVERY_NS   INT64_C (2000000)
#define ENFORCE_EACH_NS    INT64_C (10000)
#define OVERSIZED_QUIET_NS INT64_C (60000000000) // between two log lines

struct zap_server {
    void *context;                        // borrowed
    const dt_env_t *env;                  // borrowed
    void *socket;                         // ROUTER, the thread's
    void *bell;                           // DEALER that wakes the thread to end
    pthread_t thread;                     //
    atomic_bool ends;                     //
    atomic_int watched;                   // sockets whose handshakes it is told of
    bool encrypted[WATCHED_MAX];          // of each, set before it is counted
    size_t frame_bytes_max[WATCHED_MAX];  // of each, set before it is counted
    bool of_peers[WATCHED_MAX];           // of each, set before it is counted
    zap_observer_t observer;              // Read only after a socket is counted; may be all NULL.
    void *ears[WATCHED_MAX];              // PAIRs it is told by, the thread's
    failed_handshakes_t broken;           // by the network; the thread's
    failed_handshakes_t failures[2];      // at plain sockets, at encrypted ones; the thread's
    pending_handshakes_t pending[2];      // at plain sockets, at encrypted ones; the thread's
    int64_t enforce_ns;                   // when they are measured next; the thread's
    int64_t oversized_ns;                 // no log line about them before then; the thread's
    pthread_mutex_t lock;                 // of what follows
    zap_rules_t rules;                    // owned
    zap_counters_t counters;              //
    zap_refusals_t refusals[ZAP_DOMAINS]; // the thread's alone
};

static void *s_open (void *context, int type)
{
    int zero = 0;
    void *socket = zmq_socket (context, type);
    if (socket) {
        zmq_setsockopt (socket, ZMQ_LINGER, &zero, sizeof zero);
    }
    return socket;
}

// --- the thread ----------------------------------------------------------------------------------

static void s_log_refusal (zap_server_t *self, zap_domain_t domain, const zap_request_t *request)
{
    char text[CURVE_KEY_TEXT_BYTES];
    uint64_t untold;
    int64_t now_ns = self->env->now_ns (self->env);
    if (!zap_refusals_tell (&self->refusals[domain], &request->key, now_ns, &untold)) {
        return;
    }
    char others[64] = "";
    if (untold > 0) {
        snprintf (others, sizeof others, " (%" PRIu64 " more since the last such line)", untold);
    }
    dt_log_warn (self->env, "transport", "%s: refused a connection from %s with key %s: %s%s",
                 zap_domain_name (domain), request->address,
                 request->curve ? curve_key_text (&request->key, text) : "none",
                 domain == ZAP_NODES ? "the key is not a cluster key or node key of this cluster"
                                     : "the key is not registered to any principal (a client with "
                                       "a token needs the port of zmq-api)",
                 others);
}

static key_verdict_t s_judge (zap_server_t *self, const zap_request_t *request, uint64_t *number)
{
    zap_domain_t domain = zap_domain_find (&request->domain);
    pthread_mutex_lock (&self->lock);
    key_verdict_t verdict = zap_rules_judge (&self->rules, request, number);
    if (domain < ZAP_DOMAINS) {
        self->counters.let_in[domain] += verdict == KEY_LET_IN;
        self->counters.refused[domain] += verdict != KEY_LET_IN;
    }
    pthread_mutex_unlock (&self->lock);
    if (verdict == KEY_REFUSED && domain < ZAP_DOMAINS) {
        s_log_refusal (self, domain, request);
    }
    if (verdict == KEY_LET_IN && domain == ZAP_CLIENTS && atomic_load (&self->watched) > 0 &&
        self->observer.admits) {
        *number = self->observer.admits (self->observer.argument, *number);
    }
    return verdict;
}

static void s_send (void *socket, const void *data, size_t bytes, int flags)
{
    while (zmq_send (socket, data, bytes, flags | ZMQ_DONTWAIT) < 0 && errno == EINTR) {
    }
}

// Always with a user id: libzmq would else hand on what the client calls itself.
static void s_answer (zap_server_t *self, zmq_msg_t *route, const zap_frame_t *id,
                      key_verdict_t verdict, uint64_t number)
{
    static const char *const codes[] = {
        [KEY_REFUSED] = "400", [KEY_LATER] = "300", [KEY_LET_IN] = "200"};
    char user[24];
    snprintf (user, sizeof user, "%" PRIu64, number);
    s_send (self->socket, zmq_msg_data (route), zmq_msg_size (route), ZMQ_SNDMORE);
    s_send (self->socket, "", 0, ZMQ_SNDMORE);
    s_send (self->socket, "1.0", 3, ZMQ_SNDMORE);
    s_send (self->socket, id->data, id->bytes, ZMQ_SNDMORE);
    s_send (self->socket, codes[verdict], 3, ZMQ_SNDMORE);
    s_send (self->socket, "", 0, ZMQ_SNDMORE);
    s_send (self->socket, user, strlen (user), ZMQ_SNDMORE);
    s_send (self->socket, "", 0, 0);
}

// Take one message; frames too many for a request are dropped, and make it none. False: the socket
// is of no use any more.
static bool s_receive (void *socket, zmq_msg_t *frames, size_t *count)
{
    bool more = true;
    for (*count = 0; more; ++*count) {
        zmq_msg_t *frame = &frames[*count];
        if (*count > ENVELOPE + ZAP_FRAMES_MAX) {
            --*count;
            frame = &frames[*count];
            zmq_msg_close (frame);
        }
        zmq_msg_init (frame);
        while (zmq_msg_recv (frame, socket, 0) < 0) {
            if (errno != EINTR) {
                zmq_msg_close (frame);
                return false;
            }
        }
        more = zmq_msg_more (frame);
    }
    return true;
}

static void s_serve (zap_server_t *self, zmq_msg_t *frames, size_t count)
{
    zap_frame_t parts[ZAP_FRAMES_MAX + 1];
    zap_request_t request;
    for (size_t i = ENVELOPE; i < count; i++) {
        parts[i - ENVELOPE] = (zap_frame_t){zmq_msg_data (&frames[i]), zmq_msg_size (&frames[i])};
    }
    if (count > ENVELOPE && zap_request_read (&request, parts, count - ENVELOPE) == 0) {
        uint64_t number = 0;
        key_verdict_t verdict = s_judge (self, &request, &number);
        s_answer (self, &frames[0], &request.id, verdict, number);
    }
}

static void s_name_ear (const zap_server_t *self, int at, char endpoint[64])
{
    snprintf (endpoint, 64, "inproc://handshakes-%p-%d", (const void *) self, at);
}

// Listen for the sockets that came lately.
static int s_open_ears (zap_server_t *self)
{
    int watched = atomic_load (&self->watched);
    for (int i = 0; i < watched; i++) {
        char endpoint[64];
        s_name_ear (self, i, endpoint);
        if (!self->ears[i]) {
            self->ears[i] = s_open (self->context, ZMQ_PAIR);
            if (self->ears[i]) {
                (void) zmq_connect (self->ears[i], endpoint);
            }
        }
    }
    return watched;
}

static void s_tell_handshake (zap_server_t *self, const char *endpoint, bool encrypted)
{
    pthread_mutex_lock (&self->lock);
    self->counters.unencrypted += encrypted;
    pthread_mutex_unlock (&self->lock);
    failed_handshakes_add (&self->failures[encrypted], self->env, endpoint, encrypted);
}

// Only TCP connections are followed: the kernel counts no bytes for a unix socket.
static void s_follow (zap_server_t *self, int at, uint16_t kind, uint32_t value,
                      const char *endpoint)
{
    pending_handshakes_t *pending = &self->pending[self->encrypted[at]];
    if (strncmp (endpoint, "tcp://", 6) != 0) {
        return;
    }
    if (kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
        pending_handshakes_succeeded (pending);
    } else if (kind == ZMQ_EVENT_DISCONNECTED && self->observer.closed) {
        self->observer.closed (self->observer.argument);
    } else if (kind == ZMQ_EVENT_ACCEPTED) {
        const pending_handshake_t connection = {
            .fd = (int) value,
            .port = (uint16_t) strtoul (strrchr (endpoint, ':') + 1, NULL, 10),
            .frame_bytes_max = self->frame_bytes_max[at],
            .accepted_ns = self->env->now_ns (self->env),
        };
        pending_handshakes_add (pending, &connection);
        if (self->observer.accepted) {
            self->observer.accepted (self->observer.argument, &connection, self->of_peers[at]);
        }
    }
}

// Close the connections whose handshakes are too large. Returns the timeout for the next poll.
static long s_enforce (zap_server_t *self)
{
    size_t count = self->pending[0].count + self->pending[1].count;
    if (count == 0) {
        return -1;
    }
    int64_t now_ns = self->env->now_ns (self->env);
    if (now_ns >= self->enforce_ns) {
        size_t closed = 0;
        for (int i = 0; i < 2; i++) {
            closed +=
                pending_handshakes_enforce (&self->pending[i], &pending_handshakes_linux, now_ns);
        }
        self->enforce_ns = now_ns + ENFORCE_EVERY_NS + (int64_t) count * ENFORCE_EACH_NS;
        if (closed > 0 && now_ns >= self->oversized_ns) {
            self->oversized_ns = now_ns + OVERSIZED_QUIET_NS;
            dt_log_warn (
                self->env, "transport",
                "closing connections that send too much data without finishing their handshake "
                "(%zu closed just now; this message is logged at most once a minute)",
                closed);
        }
    }
    return (long) ((self->enforce_ns - now_ns) / 1000000) + 1;
}

// An event is a kind and a value, and then the endpoint.
static void s_hear (zap_server_t *self, int at)
{
    void *ear = self->ears[at];
    uint8_t event[6];
    char endpoint[256] = "";
    for (int i = 0;
         i < EVENTS_MAX && zmq_recv (ear, event, sizeof event, ZMQ_DONTWAIT) == (int) sizeof event;
         i++) {
        int bytes = zmq_recv (ear, endpoint, sizeof endpoint - 1, 0);
        endpoint[bytes < 0                       ? 0
                 : bytes < (int) sizeof endpoint ? bytes
                                                 : (int) sizeof endpoint - 1] = 0;
        uint16_t kind;
        uint32_t value;
        memcpy (&kind, event, sizeof kind);
        memcpy (&value, event + sizeof kind, sizeof value);
        s_follow (self, at, kind, value, endpoint);
        // A wrong key is a failure of the protocol. But a client without one may hang up first.
        const bool may_lack_key = !self->of_peers[at] && (value == EPIPE || value == ECONNRESET);
        if (kind == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL && !may_lack_key) {
            failed_handshakes_add_broken (&self->broken, self->env, endpoint);
        } else if (kind &
                   (ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL | ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL)) {
            s_tell_handshake (self, endpoint, self->encrypted[at]);
        }
    }
}

// Take what libzmq asks. False: the socket is of no use any more.
static bool s_take_question (zap_server_t *self)
{
    zmq_msg_t frames[ENVELOPE + ZAP_FRAMES_MAX + 1];
    size_t count;
    bool works = s_receive (self->socket, frames, &count);
    if (works) {
        s_serve (self, frames, count);
    }
    for (size_t i = 0; i < count; i++) {
        zmq_msg_close (&frames[i]);
    }
    return works;
}

static void *s_run (void *argument)
{
    zap_server_t *self = argument;
    bool works = true;
    while (works && !atomic_load (&self->ends)) {
        zmq_pollitem_t items[2 + WATCHED_MAX] = {{.socket = self->socket, .events = ZMQ_POLLIN}};
        int ears = s_open_ears (self);
        for (int i = 0; i < ears; i++) {
            items[1 + i] = (zmq_pollitem_t){.socket = self->ears[i], .events = ZMQ_POLLIN};
        }
        zmq_pollitem_t *observed = &items[1 + ears];
        *observed = (zmq_pollitem_t){.fd = -1, .events = ZMQ_POLLIN};
        long wait_ms = s_enforce (self);
        if (ears > 0 && self->observer.tick) {
            const long tick_ms = self->observer.tick (self->observer.argument, &observed->fd);
            wait_ms = wait_ms < 0 || (tick_ms >= 0 && tick_ms < wait_ms) ? tick_ms : wait_ms;
        }
        if (zmq_poll (items, 1 + ears + (observed->fd >= 0), wait_ms) < 0) {
            works = errno == EINTR;
            continue;
        }
        for (int i = 0; i < ears; i++) {
            if (items[1 + i].revents) {
                s_hear (self, i);
            }
        }
        works = !items[0].revents || s_take_question (self);
    }
    for (int i = 0; i < WATCHED_MAX; i++) {
        if (self->ears[i]) {
            zmq_close (self->ears[i]);
        }
    }
    zmq_close (self->socket);
    return NULL;
}

// --- the others ----------------------------------------------------------------------------------

int zap_server_start (zap_server_t **self_p, void *context, const dt_env_t *env)
{
    zap_server_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->context = context;
    self->pending[1].encrypted = true;
    self->rules.uid = (uint32_t) geteuid ();
    pthread_mutex_init (&self->lock, NULL);
    self->socket = s_open (context, ZMQ_ROUTER);
    self->bell = s_open (context, ZMQ_DEALER);
    if (self->socket && self->bell && zmq_bind (self->socket, ENDPOINT) == 0 &&
        zmq_connect (self->bell, ENDPOINT) == 0) {
        errno = pthread_create (&self->thread, NULL, s_run, self);
        if (errno == 0) {
            *self_p = self;
            return 0;
        }
    }
    dt_log_error (env, "transport", "cannot authenticate connections: %s", zmq_strerror (errno));
    if (self->socket) {
        zmq_close (self->socket);
    }
    if (self->bell) {
        zmq_close (self->bell);
    }
    pthread_mutex_destroy (&self->lock);
    free (self);
    return DT_ERR_IO;
}

void zap_server_observe (zap_server_t *self, const zap_observer_t *observer)
{
    self->observer = *observer;
}

void zap_server_set (zap_server_t *self, zap_domain_t domain, key_table_t *table)
{
    pthread_mutex_lock (&self->lock);
    key_table_t before = self->rules.tables[domain];
    self->rules.tables[domain] = *table;
    pthread_mutex_unlock (&self->lock);
    *table = (key_table_t){0};
    key_table_deinit (&before);
}

void zap_server_admit_plain_nodes (zap_server_t *self)
{
    pthread_mutex_lock (&self->lock);
    self->rules.plain_nodes = true;
    pthread_mutex_unlock (&self->lock);
}

void zap_server_watch (zap_server_t *self, void *socket, bool encrypted, size_t frame_bytes_max)
{
    char endpoint[64];
    int at = atomic_load (&self->watched);
    s_name_ear (self, at, endpoint);
    if (at < WATCHED_MAX) {
        self->encrypted[at] = encrypted;
        self->frame_bytes_max[at] = frame_bytes_max;
    }
    // Whoever only looks whether a port is open tells nothing to a plain one.
    int events = ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
                 (encrypted ? ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL : ZMQ_EVENT_HANDSHAKE_SUCCEEDED);
    if (at < WATCHED_MAX && zmq_socket_monitor (socket, endpoint, events) == 0) {
        atomic_store (&self->watched, at + 1);
        s_send (self->bell, "", 0, 0);
    }
}

void zap_server_watch_peers (zap_server_t *self, void *socket, bool encrypted,
                             size_t frame_bytes_max)
{
    int at = atomic_load (&self->watched);
    if (at < WATCHED_MAX) {
        self->of_peers[at] = true;
    }
    zap_server_watch (self, socket, encrypted, frame_bytes_max);
}

void zap_server_unwatch (void *socket)
{
    (void) zmq_socket_monitor (socket, NULL, 0);
}

void zap_server_counters (zap_server_t *self, zap_counters_t *counters)
{
    pthread_mutex_lock (&self->lock);
    *counters = self->counters;
    pthread_mutex_unlock (&self->lock);
}

void zap_server_stop (zap_server_t **self_p)
{
    zap_server_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    atomic_store (&self->ends, true);
    s_send (self->bell, "", 0, 0);
    pthread_join (self->thread, NULL);
    zmq_close (self->bell);
    pending_handshakes_deinit (&self->pending[0]);
    pending_handshakes_deinit (&self->pending[1]);
    zap_rules_deinit (&self->rules);
    pthread_mutex_destroy (&self->lock);
    free (self);
}
