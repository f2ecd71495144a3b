// One epoll has the listeners, a timer and all connections. What receive hands out is read from the
// connections in turn, and parsed where it was read.

#include "transport/zmtp/port_zmtp.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/protocol/protocol.h"
#include "transport/security/failed_handshakes.h"
#include "transport/zmtp/zmtp_budget.h"
#include "transport/zmtp/zmtp_listener.h"
#include "transport/zmtp/zmtp_stream.h"

enum {
    TICK_S = 1,
    EVENTS = 128,  // taken from epoll at once
    ACCEPTED = 16, // connections in a row, so that a storm of them holds up nobody
    SCRATCH_BYTES = 32 * 1024,
    SMALL_BYTES = 4 * 1024, // tried whatever waits for others: the kernel takes it whole
    CLOSE_LINGER_MS = 1000, // how long clients may take the last replies
    PAGE_CELLS = 1024,
    PAGES = 1024,                   // Clients at higher places have no presence.
    TIMER = PORT_ZMQ_LISTENERS_MAX, // its place beside the listeners'
};

enum {
    // An unfinished frame up to this size, as every command is, needs no claim on the budget.
    UNCLAIMED_BYTES_MAX = ZMTP_COMMAND_BYTES_MAX + ZMTP_HEADER_BYTES_MAX,
    ADMINISTRATORS_MORE = 256, // Connections that the admin socket gets when all others are in use.
    REFUSAL_BYTES = 255,       // Replies this short may exceed the total for replies,
    REFUSALS_PART = 64,        // by this part of it.
    BUDGET_FRAMES_MIN = 4,     // of the largest size, however little memory the port has
};

#define GREETING_NS (INT64_C (5000000000)) // for a client to say that it is one

#define LOG_GAP_NS (INT64_C (10000000000)) // Between two log lines about the same limit.

// What epoll tells and a route holds. incarnation 0: a listener or the timer.
typedef struct {
    uint32_t place;
    uint32_t incarnation;
} s_key_t;

typedef struct {
    zmtp_stream_t stream;
    s_key_t key;
    uint32_t listener; // it came by
    uint64_t who;
    int64_t deadline_ns;       // without a word it ends then; 0: never
    bool greeted;              // it has said in time that it is a client
    uint32_t events;           // that epoll tells of
    size_t held;               // its part of the port's `held`
    zmtp_claim_t claim;        // for its unfinished frame; while that waits, the client is not read
    size_t granted;            // The bytes of `claim` that are counted in the accounts.
    client_account_t *account; // The principal that it had when it connected; may be NULL.
} s_client_t;

typedef struct {
    transport_port_t base;
    const dt_env_t *env;
    port_zmq_options_t options; // its listeners are not used after the start
    const void *owner;          // mark of the thread that uses the port; NULL until first use
    int epoll;                  //
    int timer;                  // ticks while `timed` is not 0
    size_t timed;               // deadlines, clients that are held up, listeners that rest
    zmtp_listener_t listeners[PORT_ZMQ_LISTENERS_MAX];
    bool judges[PORT_ZMQ_LISTENERS_MAX]; // whose users are told apart
    bool shares[PORT_ZMQ_LISTENERS_MAX]; // with other ports: one connection at a time is taken
    bool rests[PORT_ZMQ_LISTENERS_MAX];  // no descriptors were left
    s_client_t **clients;                // owned, by place; NULL: free
    uint32_t places;                     // of them
    uint32_t free_place;                 // the lowest that may be free
    uint32_t incarnations;               // of clients so far
    struct epoll_event events[EVENTS];   // told, some of them not looked at yet
    int events_count, events_at;         //
    s_client_t *reading;                 // whose bytes are being parsed; NULL: nobody's
    zmtp_chunk_t *chunk;                 // them, borrowed
    size_t at, end;                      // in it
    zmtp_chunk_t *scratch;               // owned
    dt_buffer_t answer;                  // of the protocol, to `reading`
    failed_handshakes_t failed;          //
    size_t held;                         // bytes in buffers of replies that clients have not taken
    zmtp_budget_t budget;                // for unfinished frames
    int64_t log_ns;                      // No refused connection is logged before this time.
    int64_t waits_log_ns;                // The same for a frame that waits for memory.
    atomic_uint *cells[PAGES];           // Owned: the clients' presence, by place. It never moves.
    transport_counters_t counters;
} s_port_t;

static inline s_port_t *s_self (transport_port_t *base)
{
    s_port_t *self = (s_port_t *) base;
    if (!self->owner) {
        self->owner = zmq_edge_thread ();
    }
    dt_assert (self->owner == zmq_edge_thread ());
    return self;
}

static int s_watch (const s_port_t *self, int operation, int fd, uint32_t events, s_key_t key)
{
    struct epoll_event event = {.events = events};
    memcpy (&event.data, &key, sizeof key);
    return epoll_ctl (self->epoll, operation, fd, &event);
}

// --- time ----------------------------------------------------------------------------------------

static void s_count_timed (s_port_t *self, int more)
{
    size_t before = self->timed;
    self->timed += (size_t) more;
    if ((before == 0) != (self->timed == 0)) {
        struct itimerspec every = {0};
        every.it_interval.tv_sec = self->timed ? TICK_S : 0;
        every.it_value = every.it_interval;
        (void) timerfd_settime (self->timer, 0, &every, NULL);
    }
}

static void s_set_deadline (s_port_t *self, s_client_t *client, int64_t deadline_ns)
{
    if ((client->deadline_ns == 0) != (deadline_ns == 0)) {
        s_count_timed (self, deadline_ns ? 1 : -1);
    }
    client->deadline_ns = deadline_ns;
}

// --- clients -------------------------------------------------------------------------------------

static s_client_t *s_find (const s_port_t *self, s_key_t key)
{
    s_client_t *client = key.place < self->places ? self->clients[key.place] : NULL;
    return client && client->key.incarnation == key.incarnation ? client : NULL;
}

static void s_stop_reading (s_port_t *self)
{
    self->reading = NULL;
    dt_buffer_clear (&self->answer);
}

static void s_count (const s_port_t *self, const s_client_t *client, protocol_pool_t pool,
                     size_t before, size_t after)
{
    if (self->options.accounts && before != after) {
        client_accounts_add (self->options.accounts, client->account, pool,
                             (int64_t) after - (int64_t) before);
    }
}

// Have epoll tell of a client that may be read, and of one that takes more while something waits for
// it. The timer runs for a client that is held up in either direction.
static void s_settle (s_port_t *self, s_client_t *client)
{
    const size_t granted = client->claim.waits ? 0 : client->claim.bytes;
    s_count (self, client, PROTOCOL_POOL_UNFINISHED_BYTES, client->granted, granted);
    s_count (self, client, PROTOCOL_POOL_REPLY_BYTES, client->held, client->stream.unsent.bytes);
    client->granted = granted;
    self->held += client->stream.unsent.bytes - client->held;
    client->held = client->stream.unsent.bytes;
    const uint32_t events = (client->claim.waits ? 0 : EPOLLIN) | (client->held > 0 ? EPOLLOUT : 0);
    if (events != client->events) {
        s_count_timed (self, (events != EPOLLIN) - (client->events != EPOLLIN));
        client->events = events;
        (void) s_watch (self, EPOLL_CTL_MOD, client->stream.fd, events, client->key);
    }
}

// Give memory to the unfinished frames whose turn it is.
static void s_grant (s_port_t *self)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    for (zmtp_claim_t *claim; (claim = zmtp_budget_grant (&self->budget, now_ns));) {
        s_client_t *client =
            (s_client_t *) (void *) ((char *) claim - offsetof (s_client_t, claim));
        zmtp_stream_t *stream = &client->stream;
        zmtp_stream_keep (stream, stream->partial, 0, stream->partial_bytes, claim->bytes);
        s_settle (self, client);
    }
}

static transport_presence_t s_presence (transport_port_t *base, const transport_route_t *route)
{
    s_port_t *self = s_self (base);
    s_key_t key;
    memcpy (&key, route->data, sizeof key);
    if (key.place >= PAGES * PAGE_CELLS) {
        return (transport_presence_t){0};
    }
    atomic_uint **page = &self->cells[key.place / PAGE_CELLS];
    *page = *page ? *page : dt_zalloc (PAGE_CELLS, sizeof **page);
    atomic_uint *cell = &(*page)[key.place % PAGE_CELLS];
    atomic_store (cell, s_find (self, key) ? key.incarnation : 0);
    return (transport_presence_t){cell, key.incarnation};
}

static void s_end (s_port_t *self, s_client_t *client)
{
    const uint32_t place = client->key.place;
    if (place < PAGES * PAGE_CELLS && self->cells[place / PAGE_CELLS]) {
        atomic_store (&self->cells[place / PAGE_CELLS][place % PAGE_CELLS], 0);
    }
    if (self->reading == client) {
        s_stop_reading (self);
    }
    s_set_deadline (self, client, 0);
    s_count_timed (self, -(client->events != EPOLLIN));
    self->held -= client->held;
    s_count (self, client, PROTOCOL_POOL_CONNECTIONS, 1, 0);
    s_count (self, client, PROTOCOL_POOL_UNFINISHED_BYTES, client->granted, 0);
    s_count (self, client, PROTOCOL_POOL_REPLY_BYTES, client->held, 0);
    zmtp_budget_release (&self->budget, &client->claim);
    self->clients[client->key.place] = NULL;
    self->free_place = client->key.place < self->free_place ? client->key.place : self->free_place;
    zmtp_stream_deinit (&client->stream);
    free (client);
    s_grant (self);
}

// A client says what cannot be. Whoever only looks whether a port is open is none.
static void s_refuse (s_port_t *self, s_client_t *client, const char *why)
{
    if (!zmtp_is_open (&client->stream.zmtp)) {
        failed_handshakes_add (&self->failed, self->env, self->listeners[client->listener].endpoint,
                               false);
    }
    dt_log_debug (self->env, "transport", "closed a client's connection: %s", why);
    s_end (self, client);
}

static void s_write (s_port_t *self, s_client_t *client, const uint8_t *header, size_t header_bytes,
                     dt_buffer_t *body)
{
    zmtp_stream_send (&client->stream, header, header_bytes, body);
    if (client->stream.unsent.bytes != client->held) { // mostly the kernel has taken it all
        s_settle (self, client);
    }
}

static bool s_has_room (const s_port_t *self, const s_client_t *client, size_t bytes)
{
    const port_zmq_options_t *options = &self->options;
    const size_t waits = zmtp_stream_waiting (&client->stream);
    if (waits == 0) {
        return bytes <= SMALL_BYTES || self->held + bytes <= options->total_bytes_max;
    }
    // The refusal of a long reply must get through, or its client would wait until its timeout.
    const size_t held_max =
        bytes <= REFUSAL_BYTES
            ? options->total_bytes_max + options->total_bytes_max / REFUSALS_PART
            : transport_backlog_bytes_max (options->client_bytes_max, options->total_bytes_max);
    return waits + bytes <= options->client_bytes_max && self->held + bytes <= held_max;
}

static uint32_t s_take_place (s_port_t *self)
{
    uint32_t place = self->free_place;
    while (place < self->places && self->clients[place]) {
        place++;
    }
    if (place == self->places) {
        self->places = self->places ? 2 * self->places : 64;
        self->clients = dt_realloc (self->clients, self->places * sizeof (s_client_t *));
        memset (self->clients + place, 0, (self->places - place) * sizeof (s_client_t *));
    }
    self->free_place = place + 1;
    return place;
}

// Whether there is memory for one more connection. A refusal is logged now and then.
static bool s_admits (s_port_t *self, const client_account_t *account, uint64_t who)
{
    const client_accounts_t *accounts = self->options.accounts;
    const client_verdict_t verdict =
        client_accounts_judge (accounts, account, PROTOCOL_POOL_CONNECTIONS, 1);
    if (verdict == CLIENT_FITS ||
        (who == ZAP_ADMINISTRATOR &&
         client_accounts_total (accounts, PROTOCOL_POOL_CONNECTIONS) <
             client_accounts_size (accounts, PROTOCOL_POOL_CONNECTIONS) + ADMINISTRATORS_MORE)) {
        return true;
    }
    const int64_t now_ns = self->env->now_ns (self->env);
    if (now_ns >= self->log_ns) {
        self->log_ns = now_ns + LOG_GAP_NS;
        dt_log_warn (self->env, "transport",
                     "refused a connection: %s; this is logged at most every 10 seconds",
                     client_verdict_of_connection (verdict));
    }
    return false;
}

static void s_begin (s_port_t *self, uint32_t listener, int fd, uint64_t who)
{
    client_accounts_t *accounts = self->options.accounts;
    client_account_t *account = accounts ? client_accounts_find (accounts, who) : NULL;
    if (accounts && !s_admits (self, account, who)) {
        close (fd);
        return;
    }
    s_client_t *client = dt_zalloc (1, sizeof *client);
    client->account = account;
    s_count (self, client, PROTOCOL_POOL_CONNECTIONS, 0, 1);
    self->incarnations += self->incarnations == UINT32_MAX ? 2 : 1; // 0 is reserved
    client->stream.fd = fd;
    client->listener = listener;
    client->who = who;
    client->events = EPOLLIN;
    client->key = (s_key_t){s_take_place (self), self->incarnations};
    self->clients[client->key.place] = client;
    zmtp_init (&client->stream.zmtp, self->options.frame_bytes_max, &self->answer);
    s_set_deadline (self, client, self->env->now_ns (self->env) + GREETING_NS);
    bool watched = s_watch (self, EPOLL_CTL_ADD, fd, EPOLLIN, client->key) == 0;
    s_write (self, client, self->answer.data, self->answer.bytes, &(dt_buffer_t){0});
    dt_buffer_clear (&self->answer);
    if (!watched) {
        s_end (self, client);
    }
}

static void s_accept (s_port_t *self, uint32_t at)
{
    const zmtp_listener_t *listener = &self->listeners[at];
    for (int i = 0; i < (self->shares[at] ? 1 : ACCEPTED); i++) {
        uint32_t uid;
        int fd = zmtp_listener_accept (listener, &uid);
        if (fd < 0) {
            // Without a descriptor for it, a connection stays there, and epoll would tell of it for ever.
            if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
                self->rests[at] = true;
                s_count_timed (self, 1);
                (void) s_watch (self, EPOLL_CTL_DEL, listener->fd, 0, (s_key_t){0});
            }
            return;
        }
        bool trusted = self->judges[at] && (uid == 0 || uid == geteuid ());
        s_begin (self, at, fd, trusted ? ZAP_ADMINISTRATOR : 0);
    }
}

// Why a connection is to be closed now; NULL: it stays.
static const char *s_why_expired (const s_port_t *self, const s_client_t *client, int64_t now_ns)
{
    const zmtp_stream_t *stream = &client->stream;
    if (client->deadline_ns && client->deadline_ns <= now_ns) {
        return client->greeted ? "its heartbeats stopped" : "it did not finish its handshake";
    }
    if (zmtp_budget_is_overdue (&self->budget, &client->claim, stream->partial_bytes, now_ns)) {
        return "it was sending a large frame too slowly while other clients were waiting for "
               "buffer memory";
    }
    if (client->held > 0 && zmtp_stream_is_dead (stream, self->options.silence_ms)) {
        return "the client's machine no longer responds";
    }
    return NULL;
}

static void s_tick (s_port_t *self)
{
    uint64_t ticks;
    int64_t now_ns = self->env->now_ns (self->env);
    (void) !read (self->timer, &ticks, sizeof ticks);
    for (uint32_t i = 0; i < PORT_ZMQ_LISTENERS_MAX; i++) {
        if (self->rests[i]) {
            self->rests[i] = false;
            s_count_timed (self, -1);
            (void) s_watch (self, EPOLL_CTL_ADD, self->listeners[i].fd, EPOLLIN, (s_key_t){i, 0});
        }
    }
    for (uint32_t i = 0; i < self->places && self->timed > 0; i++) {
        s_client_t *client = self->clients[i];
        const char *why = client ? s_why_expired (self, client, now_ns) : NULL;
        if (why) {
            dt_log_debug (self->env, "transport", "closed a client's connection: %s", why);
            s_end (self, client);
        }
    }
}

// --- receiving -----------------------------------------------------------------------------------

static void s_on_readable (s_port_t *self, s_client_t *client)
{
    ptrdiff_t bytes = zmtp_stream_read (&client->stream, &self->scratch, &self->chunk);
    if (bytes < 0 && client->stream.zmtp.stage == ZMTP_GREETING) {
        // A libzmq that encrypts may read this port's mechanism, and go, before it has sent its own.
        s_refuse (self, client,
                  "it disconnected when it found that this endpoint is not encrypted");
    } else if (bytes < 0) {
        s_end (self, client);
    } else if (bytes > 0) {
        self->reading = client;
        self->at = 0;
        self->end = (size_t) bytes;
        if (client->greeted) {
            s_set_deadline (self, client, 0);
        }
    }
}

static void s_on_event (s_port_t *self, const struct epoll_event *event)
{
    s_key_t key;
    memcpy (&key, &event->data, sizeof key);
    if (key.incarnation == 0 && key.place == TIMER) {
        s_tick (self);
    } else if (key.incarnation == 0) {
        s_accept (self, key.place);
    } else {
        s_client_t *client = s_find (self, key); // it may have ended since
        if (client && event->events & EPOLLOUT) {
            zmtp_stream_flush (&client->stream);
            s_settle (self, client);
        }
        if (client && client->claim.waits) {
            if (event->events & (EPOLLHUP | EPOLLERR)) { // epoll tells of these in any case
                s_end (self, client);
            }
        } else if (client && event->events & ~(uint32_t) EPOLLOUT) {
            s_on_readable (self, client);
        }
    }
}

// What a client's bytes say to the port itself.
static void s_answer (s_port_t *self, s_client_t *client)
{
    zmtp_t *zmtp = &client->stream.zmtp;
    if (self->answer.bytes > 0) {
        if (s_has_room (self, client, self->answer.bytes)) {
            s_write (self, client, self->answer.data, self->answer.bytes, &(dt_buffer_t){0});
        }
        dt_buffer_clear (&self->answer);
    }
    if (zmtp->patience_ms > 0) {
        s_set_deadline (self, client,
                        self->env->now_ns (self->env) + zmtp->patience_ms * INT64_C (1000000));
        zmtp->patience_ms = 0;
    } else if (!client->greeted && zmtp_is_open (zmtp)) {
        client->greeted = true;
        s_set_deadline (self, client, 0);
    }
}

static void s_hand_out (s_port_t *self, const s_client_t *client, const zmtp_item_t *item,
                        transport_message_t *message)
{
    message->route.door = 0;
    message->route.bytes = sizeof client->key;
    message->route.envelope_bytes = 0;
    memcpy (message->route.data, &client->key, sizeof client->key);
    if (item->envelope_bytes > 0) {
        _Static_assert (sizeof client->key + PROTOCOL_ENVELOPE_BYTES_MAX <=
                            TRANSPORT_ROUTE_BYTES_MAX,
                        "every envelope fits");
        (void) transport_route_add_envelope (&message->route, client->stream.zmtp.envelope.data,
                                             item->envelope_bytes);
    }
    message->who = client->who;
    message->delimiter = item->delimiter;
    message->data = item->data;
    message->bytes = item->bytes;
    message->owner = self->chunk;
    message->release = zmtp_chunk_release;
    atomic_fetch_add_explicit (&self->chunk->users, 1, memory_order_relaxed);
    self->counters.received++;
    self->counters.received_bytes += item->bytes;
}

static void s_log_waiting (s_port_t *self)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    if (now_ns >= self->waits_log_ns) {
        self->waits_log_ns = now_ns + LOG_GAP_NS;
        dt_log_warn (self->env, "transport",
                     "large frames have to wait, because unfinished messages have filled their "
                     "part of memory-max (unfinished-bytes in dtctl usage); this is logged at most "
                     "every 10 seconds");
    }
}

// Keep the rest of what was read until `wanted` bytes of it have arrived.
static void s_keep (s_port_t *self, s_client_t *client, size_t wanted)
{
    const bool claimed = client->claim.bytes > 0;
    if (claimed ? self->at == 0 : wanted <= UNCLAIMED_BYTES_MAX) { // its claim, or none, still fits
        zmtp_stream_keep (&client->stream, self->chunk, self->at, self->end, wanted);
        return;
    }
    const bool large = wanted > UNCLAIMED_BYTES_MAX;
    zmtp_budget_release (&self->budget, &client->claim);
    // A frame that need not wait gets its whole buffer now, which saves a second copy.
    const bool waits = large && !zmtp_budget_has_room (&self->budget, wanted);
    zmtp_stream_keep (&client->stream, self->chunk, self->at, self->end,
                      waits ? self->end - self->at : wanted);
    if (waits) {
        s_log_waiting (self);
    }
    if (large) {
        zmtp_budget_claim (&self->budget, &client->claim, wanted);
        s_set_deadline (self, client, 0); // its heartbeats cannot be read while it waits
    }
    s_grant (self);
    s_settle (self, client);
}

// Parse what was read from a client. 0: there is a message. DT_ERR_AGAIN: no more.
static int s_parse (s_port_t *self, transport_message_t *message)
{
    s_client_t *client = self->reading;
    for (;;) {
        zmtp_item_t item;
        int rc = zmtp_next (&client->stream.zmtp, self->chunk->data + self->at,
                            self->end - self->at, &item, &self->answer);
        if (rc < 0) {
            s_refuse (self, client, item.why);
            return DT_ERR_AGAIN;
        }
        if (rc == 0) {
            s_keep (self, client, item.wanted);
            s_stop_reading (self);
            return DT_ERR_AGAIN;
        }
        self->at += item.taken;
        if (item.kind == ZMTP_MESSAGE) {
            s_hand_out (self, client, &item, message);
            return 0;
        }
        if (item.kind == ZMTP_DROPPED) {
            self->counters.malformed++;
            return DT_ERR_MALFORMED;
        }
        s_answer (self, client);
    }
}

static int s_receive (transport_port_t *base, transport_message_t *message)
{
    s_port_t *self = s_self (base);
    for (;;) {
        int rc = self->reading ? s_parse (self, message) : DT_ERR_AGAIN;
        if (rc != DT_ERR_AGAIN) {
            return rc;
        }
        if (self->events_at < self->events_count) {
            s_on_event (self, &self->events[self->events_at++]);
            continue;
        }
        // Fewer than fit were all there were: the descriptor tells of those that come now.
        bool all = self->events_at > 0 && self->events_count < EVENTS;
        self->events_at = 0;
        self->events_count = all ? 0 : epoll_wait (self->epoll, self->events, EVENTS, 0);
        if (self->events_count <= 0) {
            self->events_count = 0;
            return DT_ERR_AGAIN;
        }
    }
}

// --- sending -------------------------------------------------------------------------------------

static int s_send (transport_port_t *base, const transport_route_t *route, bool delimiter,
                   dt_buffer_t *body)
{
    s_port_t *self = s_self (base);
    s_key_t key = {0};
    if (transport_route_connection_bytes (route) == sizeof key) {
        memcpy (&key, route->data, sizeof key);
    }
    s_client_t *client = key.incarnation ? s_find (self, key) : NULL;
    if (!client || client->stream.broken) {
        self->counters.gone++;
        return DT_ERR_NOT_FOUND;
    }
    size_t bytes = body->bytes;
    if (!s_has_room (self, client, bytes)) {
        self->counters.busy++;
        return DT_ERR_BUSY;
    }
    const zmtp_t *zmtp = &client->stream.zmtp;
    uint8_t prefix[ZMTP_PREFIX_BYTES_MAX];
    size_t at =
        route->envelope_bytes > 0
            ? zmtp_put_envelope (zmtp, prefix, route->data + sizeof key, route->envelope_bytes)
            : 0;
    at += zmtp_put_header (zmtp, prefix + at, delimiter, bytes);
    s_write (self, client, prefix, at, body);
    self->counters.sent++;
    self->counters.sent_bytes += bytes;
    return 0;
}

// --- the port ------------------------------------------------------------------------------------

static void *s_poll_socket (transport_port_t *base, size_t at)
{
    (void) base;
    (void) at;
    return NULL;
}

static int s_poll_fd (transport_port_t *base)
{
    return ((s_port_t *) base)->epoll;
}

static const transport_counters_t *s_counters (transport_port_t *base)
{
    return &((s_port_t *) base)->counters;
}

// Whoever reads gets the last replies.
static void s_linger (s_port_t *self)
{
    int64_t until_ns = self->env->now_ns (self->env) + CLOSE_LINGER_MS * INT64_C (1000000);
    for (uint32_t i = 0; i < self->places; i++) {
        s_client_t *client = self->clients[i];
        while (client && zmtp_stream_waiting (&client->stream) > 0) {
            int64_t left_ns = until_ns - self->env->now_ns (self->env);
            struct pollfd poll_out = {.fd = client->stream.fd, .events = POLLOUT};
            if (left_ns <= 0 || poll (&poll_out, 1, (int) (left_ns / 1000000) + 1) <= 0) {
                break;
            }
            zmtp_stream_flush (&client->stream);
        }
    }
}

static void s_close (transport_port_t **base_p)
{
    s_port_t *self = (s_port_t *) *base_p;
    *base_p = NULL;
    if (!self) {
        return;
    }
    for (int i = 0; i < PORT_ZMQ_LISTENERS_MAX; i++) {
        zmtp_listener_close (&self->listeners[i]);
    }
    s_linger (self);
    for (uint32_t i = 0; i < self->places; i++) {
        if (self->clients[i]) {
            zmtp_stream_deinit (&self->clients[i]->stream);
            free (self->clients[i]);
        }
    }
    free (self->clients);
    for (int i = 0; i < PAGES; i++) {
        free (self->cells[i]);
    }
    close (self->epoll);
    close (self->timer);
    zmtp_chunk_release (self->scratch);
    dt_buffer_deinit (&self->answer);
    free (self);
}

bool port_zmtp_can (const port_zmq_options_t *options)
{
    for (size_t i = 0; i < options->listeners_count; i++) {
        const port_zmq_listener_t *listener = &options->listeners[i];
        bool local = strncmp (listener->endpoint, "ipc://", 6) == 0;
        if (listener->pair || (listener->domain && !local) ||
            !zmtp_listener_knows (listener->endpoint)) {
            return false;
        }
    }
    return true;
}

static int s_listen (s_port_t *self, uint32_t at, const port_zmq_listener_t *wanted)
{
    zmtp_listener_t *listener = &self->listeners[at];
    self->judges[at] = wanted->domain != NULL;
    self->shares[at] = wanted->fd > 0;
    int rc =
        wanted->fd > 0
            ? zmtp_listener_share (listener, self->env, wanted->endpoint, wanted->fd)
            : zmtp_listener_open (listener, self->env, wanted->endpoint, self->options.backlog);
    if (rc == 0 && s_watch (self, EPOLL_CTL_ADD, listener->fd, EPOLLIN, (s_key_t){at, 0}) != 0) {
        rc = zmq_edge_bind_failed (self->env, wanted->endpoint, errno);
    }
    return wanted->spare ? 0 : rc;
}

static void s_take_options (s_port_t *self, const port_zmq_options_t *options)
{
    port_zmq_options_t *own = &self->options;
    *own = *options;
    own->frame_bytes_max = own->frame_bytes_max ? own->frame_bytes_max : PROTOCOL_FRAME_BYTES_MAX;
    own->client_bytes_max = own->client_bytes_max ? own->client_bytes_max : (size_t) 8 << 20;
    own->total_bytes_max = own->total_bytes_max ? own->total_bytes_max : (size_t) 256 << 20;
    own->backlog = own->backlog ? own->backlog : 1024;
    own->silence_ms = own->silence_ms ? own->silence_ms : 30000;
    const size_t least = BUDGET_FRAMES_MIN * (own->frame_bytes_max + ZMTP_HEADER_BYTES_MAX);
    self->budget.bytes_max = own->total_bytes_max > least ? own->total_bytes_max : least;
}

int port_zmtp_new (transport_port_t **self_p, const dt_env_t *env,
                   const port_zmq_options_t *options)
{
    dt_assert (options->listeners_count >= 1);
    dt_assert (options->listeners_count <= PORT_ZMQ_LISTENERS_MAX);
    s_port_t *self = dt_zalloc (1, sizeof *self);
    self->base = (transport_port_t){
        .receive = s_receive,
        .send = s_send,
        .poll_socket = s_poll_socket,
        .poll_fd = s_poll_fd,
        .presence = s_presence,
        .counters = s_counters,
        .close = s_close,
    };
    self->env = env;
    s_take_options (self, options);
    self->epoll = epoll_create1 (EPOLL_CLOEXEC);
    self->timer = timerfd_create (CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    self->scratch = zmtp_chunk_new (SCRATCH_BYTES);
    for (int i = 0; i < PORT_ZMQ_LISTENERS_MAX; i++) {
        self->listeners[i].fd = -1;
    }
    int rc = s_watch (self, EPOLL_CTL_ADD, self->timer, EPOLLIN, (s_key_t){TIMER, 0});
    rc = rc ? zmq_edge_bind_failed (env, options->listeners[0].endpoint, errno) : 0;
    for (uint32_t i = 0; i < options->listeners_count && rc == 0; i++) {
        rc = s_listen (self, i, &options->listeners[i]);
    }
    transport_port_t *base = &self->base;
    if (rc != 0) {
        s_close (&base);
    }
    *self_p = base;
    return rc;
}

const char *port_zmtp_endpoint (const transport_port_t *self, size_t listener)
{
    return ((const s_port_t *) self)->listeners[listener].endpoint;
}
