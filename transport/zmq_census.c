#include "transport/zmq_census.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "transport/security/pending_handshakes_linux.h"
#include "transport/security/zap_rules.h"
#include "transport/work_alarm_linux.h"

enum {
    PAGE_COUNTERS = 1024,
    PAGES = 1024,         // Connections with higher descriptors are not followed.
    METER_SLOTS = 4096,   // Routes whose descriptor a meter remembers.
    ROUTE_BYTES = 5,      // libzmq names a connection by a zero byte and a number.
    FRAME_OVERHEAD = 256, // More than the header, the encryption and the envelope of a message.
    TRICKLE_BYTES = 256,  // So much between two measurements is taken for heartbeats.
    GROWTH_BYTES = 4 * 1024 * 1024,
    PEER_CONNECTIONS_BYTES_MIN = 1024 * ZMQ_CENSUS_CONNECTION_BYTES,
    PEER_BYTES_MIN = 128 * 1024 * 1024,
};

#define LOOK_NS    INT64_C (10000000)    // Between two looks at the size of the process.
#define WORK_NS    INT64_C (5000000)     // Of processor time, in which it cannot grow by much.
#define BUSY_NS    INT64_C (10000)       // For each connection: the shortest pause,
#define IDLE_NS    INT64_C (200000)      // and the pause, beyond a second, when nothing happens.
#define SECOND_NS  INT64_C (1000000000)  // Also how long a new connection is followed closely.
#define LOG_GAP_NS INT64_C (10000000000) // Between two log lines.

// What the ports report about a descriptor.
typedef struct {
    atomic_uint_least64_t delivered; // Bytes handed out. It only grows, across connections.
    atomic_uint_least64_t who;       // The sender of the last frame.
    atomic_uint number; // From that sender's route; 0 if the descriptor was closed since.
} s_counter_t;

struct zmq_census_meter {
    zmq_census_t *census;
    zmq_census_meter_t *next;
    struct {
        uint32_t number;      // From the route.
        int fd;               // Of that connection; it may be closed or reused at any time.
        s_counter_t *counter; // NULL if the slot is free.
    } slots[METER_SLOTS];
};

typedef struct {
    pending_handshake_t socket; // Its `read` is that of the last measurement.
    bool is_peer;               // It came to the endpoint for other nodes.
    bool has_spoken;            // A message has been handed out.
    bool is_stalled;            // None was handed out since the measurement before the last.
    bool is_closed;             // It is removed at the end of the sweep.
    uint64_t delivered;         // The counter's value at the last measurement.
    uint64_t held;              // Bytes inside libzmq.
    client_account_t *account;  // For which it is counted; may be NULL.
    uint64_t who;               // By which that account was found.
    bool is_revoked;            // Its key has lost its principal, so it counts for `anyone`.
    int64_t refused_ns;         // Since when it is known to be a surplus one; 0 if it is not.
} s_connection_t;

struct zmq_census {
    client_accounts_t *accounts; // Borrowed.
    const dt_env_t *env;         // Borrowed.
    zmq_census_meter_t *meters;  // Owned.
    _Atomic (s_counter_t *)
        pages[PAGES];            // Owned. The fields below belong to the zap_server's thread.
    uint64_t *seen;              // By descriptor: `delivered` of its last connection,
    uint32_t *places;            // and its place in `connections` plus 1, or 0.
    size_t descriptors;          // The length of both.
    s_connection_t *connections; // Owned, the oldest first.
    size_t count, capacity;      // Of `connections`.
    int statm;                   // /proc/self/statm, or -1.
    uint64_t low_pages[2];       // The least size and resident size since the last sweep.
    int64_t look_ns, swept_ns;   // When the next look is due, and the last sweep was.
    int64_t worked_ns;           // The processor time of the process at the last look.
    work_alarm_t *alarm;         // Owned; NULL until the process is first idle.
    int64_t changed_ns;          // When a connection last began or ended.
    int64_t log_ns[2];           // No log line before this time: about connections, about input.
    uint64_t unlogged[2];        // Connections closed or refused without a log line.
};

// NULL if the descriptor is out of range. Any thread.
static s_counter_t *s_counter (zmq_census_t *self, int fd)
{
    if (fd < 0 || fd >= PAGES * PAGE_COUNTERS) {
        return NULL;
    }
    _Atomic (s_counter_t *) *place = &self->pages[fd / PAGE_COUNTERS];
    s_counter_t *page = atomic_load (place);
    if (!page) {
        s_counter_t *fresh = dt_zalloc (PAGE_COUNTERS, sizeof *fresh);
        if (atomic_compare_exchange_strong (place, &page, fresh)) {
            page = fresh;
        } else {
            free (fresh);
        }
    }
    return &page[fd % PAGE_COUNTERS];
}

zmq_census_meter_t *zmq_census_meter (zmq_census_t *self)
{
    zmq_census_meter_t *meter = dt_zalloc (1, sizeof *meter);
    meter->census = self;
    meter->next = self->meters;
    self->meters = meter;
    return meter;
}

// libzmq's number for a connection; 0 if the client has chosen a name instead.
static uint32_t s_number (const transport_route_t *route)
{
    uint32_t number = 0;
    if (transport_route_connection_bytes (route) == ROUTE_BYTES && route->data[0] == 0) {
        memcpy (&number, route->data + 1, sizeof number);
    }
    return number;
}

// Note that the descriptor has this connection. But libzmq also hands out frames of a connection that
// has ended, and the census does not look at such a descriptor again.
static void s_occupy (s_counter_t *counter, int fd, unsigned number)
{
    struct stat status;
    if (atomic_exchange (&counter->number, number) != number &&
        (fstat (fd, &status) != 0 || !S_ISSOCK (status.st_mode))) {
        (void) atomic_compare_exchange_strong (&counter->number, &number, 0);
    }
}

transport_presence_t zmq_census_presence (zmq_census_meter_t *meter, const transport_route_t *route)
{
    const uint32_t number = s_number (route);
    const uint32_t at = __builtin_bswap32 (number) % METER_SLOTS;
    if (number == 0 || meter->slots[at].number != number) {
        return (transport_presence_t){0};
    }
    // A late frame of the descriptor's previous connection may have replaced the number.
    s_occupy (meter->slots[at].counter, meter->slots[at].fd, number);
    return (transport_presence_t){&meter->slots[at].counter->number, number};
}

void zmq_census_identify (const transport_presence_t *presence, uint64_t who)
{
    if (presence->cell && !transport_presence_is_gone (presence)) {
        s_counter_t *counter =
            (s_counter_t *) ((char *) presence->cell - offsetof (s_counter_t, number));
        atomic_store (&counter->who, who);
    }
}

// Asking libzmq for the descriptor is slow, so the answer is remembered by the route.
void zmq_census_report (zmq_census_meter_t *meter, const transport_route_t *route, zmq_msg_t *frame,
                        uint64_t who)
{
    const uint32_t number = s_number (route);
    const bool is_numbered = number != 0;
    const uint32_t at = __builtin_bswap32 (number) % METER_SLOTS;
    s_counter_t *counter = meter->slots[at].counter;
    if (!is_numbered || !counter || meter->slots[at].number != number) {
        const int fd = zmq_msg_get (frame, ZMQ_SRCFD);
        counter = s_counter (meter->census, fd);
        if (!counter) {
            return;
        }
        atomic_store (&counter->who, who);
        s_occupy (counter, fd, number);
        if (is_numbered) {
            meter->slots[at].number = number;
            meter->slots[at].fd = fd;
            meter->slots[at].counter = counter;
        }
    }
    const uint64_t before = atomic_load_explicit (&counter->delivered, memory_order_relaxed);
    atomic_store_explicit (&counter->delivered, before + zmq_msg_size (frame) + FRAME_OVERHEAD,
                           memory_order_release);
}

static const char s_unfinished[] =
    "unfinished messages have filled their part of memory-max (unfinished-bytes in dtctl usage)";

static void s_log (zmq_census_t *self, const char *verb, const client_account_t *account,
                   const char *why)
{
    const int64_t now_ns = self->env->now_ns (self->env);
    const bool kind = why == s_unfinished;
    if (now_ns < self->log_ns[kind]) {
        self->unlogged[kind]++;
        return;
    }
    dt_log_warn (self->env, "transport",
                 "%s a connection%s%.*s: %s; %" PRIu64 " more since the last such line", verb,
                 account ? " of " : "", account ? (int) account->name_bytes : 0,
                 account ? (const char *) account->name : "", why, self->unlogged[kind]);
    self->log_ns[kind] = now_ns + LOG_GAP_NS;
    self->unlogged[kind] = 0;
}

// Add a connection to the accounts (sign 1), or take it out (-1).
static void s_count (zmq_census_t *self, const s_connection_t *connection, int64_t sign)
{
    if (!connection->is_peer) {
        client_accounts_add (self->accounts, connection->account, PROTOCOL_POOL_CONNECTIONS, sign);
        client_accounts_add (self->accounts, connection->account, PROTOCOL_POOL_UNFINISHED_BYTES,
                             sign * (int64_t) connection->held);
    }
}

static void s_forget (zmq_census_t *self, s_connection_t *connection)
{
    s_count (self, connection, -1);
    connection->is_closed = true;
    self->seen[connection->socket.fd] = connection->delivered;
    self->places[connection->socket.fd] = 0;
}

static void s_close (zmq_census_t *self, s_connection_t *connection, const char *why)
{
    pending_handshakes_linux.close (&connection->socket);
    s_log (self, "closed", connection->account, why);
    s_forget (self, connection);
}

static void s_measure (zmq_census_t *self, s_connection_t *connection)
{
    const uint64_t read_before = connection->socket.read;
    s_counter_t *counter = s_counter (self, connection->socket.fd);
    unsigned number = atomic_load (&counter->number);
    const bool is_open = pending_handshakes_linux.measure (&connection->socket);
    if (!is_open) { // Meanwhile, the next connection may have got the descriptor.
        (void) atomic_compare_exchange_strong (&counter->number, &number, 0);
    }
    if (!is_open || connection->socket.read < read_before / 2) { // It has another connection.
        s_forget (self, connection);
        return;
    }
    const uint64_t delivered = atomic_load (&counter->delivered);
    const uint64_t handed_out = delivered - connection->delivered;
    uint64_t held = connection->held;
    if (connection->socket.read > read_before + TRICKLE_BYTES) {
        held += connection->socket.read - read_before;
    }
    s_count (self, connection, -1);
    connection->held = held > handed_out ? held - handed_out : 0;
    connection->delivered = delivered;
    connection->is_stalled = handed_out == 0;
    connection->has_spoken = connection->has_spoken || handed_out > 0;
    if (connection->has_spoken && !connection->is_peer) {
        const uint64_t who = atomic_load (&counter->who);
        client_account_t *account = client_accounts_find (self->accounts, who);
        if (account != connection->account || who != connection->who) {
            connection->is_revoked = connection->account && account && who == connection->who &&
                                     account == client_accounts_find (self->accounts, 0);
        }
        connection->account = account;
        connection->who = who;
        if (!zap_is_surplus (who)) {
            connection->refused_ns = 0;
        } else if (connection->refused_ns == 0) {
            connection->refused_ns = self->env->now_ns (self->env);
        }
    }
    s_count (self, connection, 1);
}

static bool s_is_open_at (const s_connection_t *connection, bool is_peer)
{
    return !connection->is_closed && connection->is_peer == is_peer;
}

static uint64_t s_size (const zmq_census_t *self, protocol_pool_t pool, uint64_t least)
{
    const uint64_t size = client_accounts_size (self->accounts, pool);
    return size == 0 ? UINT64_MAX : size > least ? size : least;
}

uint64_t zmq_census_peer_bytes (uint64_t unfinished_bytes)
{
    const uint64_t bytes = unfinished_bytes;
    return (bytes > PEER_CONNECTIONS_BYTES_MIN ? bytes : PEER_CONNECTIONS_BYTES_MIN) +
           (bytes > PEER_BYTES_MIN ? bytes : PEER_BYTES_MIN);
}

// The refusal has had time to leave. It was logged when the connection was made.
static void s_close_surplus (zmq_census_t *self, int64_t now_ns)
{
    for (size_t i = 0; i < self->count; i++) {
        s_connection_t *connection = &self->connections[i];
        if (!connection->is_closed && connection->refused_ns != 0 &&
            now_ns - connection->refused_ns > SECOND_NS) {
            pending_handshakes_linux.close (&connection->socket);
            s_forget (self, connection);
        }
    }
}

// A connection whose key was revoked stays open, so that its client learns why it is refused. But it must
// not keep others out. Until half of the pool is in use, no principal has reached its share.
static void s_close_revoked (zmq_census_t *self)
{
    const protocol_pool_t pool = PROTOCOL_POOL_CONNECTIONS;
    for (size_t i = 0; i < self->count; i++) {
        s_connection_t *connection = &self->connections[i];
        if (connection->is_closed || !connection->is_revoked) {
            continue;
        }
        const protocol_usage_t usage =
            client_accounts_usage (self->accounts, connection->account, pool);
        if (client_accounts_total (self->accounts, pool) > s_size (self, pool, 0) / 2 ||
            usage.used >= usage.limit) {
            s_close (self, connection,
                     "its client key was revoked, and the node is near its connection limit");
        }
    }
}

static void s_limit_principals (zmq_census_t *self)
{
    for (size_t i = self->count; i-- > 0;) {
        s_connection_t *connection = &self->connections[i];
        const client_account_t *account = connection->is_closed ? NULL : connection->account;
        if (!account || atomic_load (&account->used[PROTOCOL_POOL_CONNECTIONS]) <= 1) {
            continue;
        }
        // A share shrinks when others connect, and that must not end connections that are in use.
        const uint64_t used = atomic_load (&account->used[PROTOCOL_POOL_CONNECTIONS]);
        const uint64_t own = atomic_load (&account->limits[PROTOCOL_POOL_CONNECTIONS]);
        const uint64_t size = client_accounts_size (self->accounts, PROTOCOL_POOL_CONNECTIONS);
        if (own > 0 && used > own) {
            s_close (self, connection, client_verdict_of_connection (CLIENT_OVER_OWN_LIMIT));
        } else if (size > 0 &&
                   used > protocol_ledger_share (PROTOCOL_POOL_CONNECTIONS, size, 0, 0)) {
            s_close (self, connection, client_verdict_of_connection (CLIENT_OVER_SHARE));
        }
    }
}

static void s_limit_connections (zmq_census_t *self, bool is_peer)
{
    // The clients' pool may count the much smaller connections of a plain port.
    const uint64_t size =
        is_peer ? s_size (self, PROTOCOL_POOL_UNFINISHED_BYTES, PEER_CONNECTIONS_BYTES_MIN) /
                      ZMQ_CENSUS_CONNECTION_BYTES
                : s_size (self, PROTOCOL_POOL_CONNECTIONS, 0);
    const char *why = client_verdict_of_connection (CLIENT_OVER_POOL);
    uint64_t open = 0;
    for (size_t i = 0; i < self->count; i++) {
        open += s_is_open_at (&self->connections[i], is_peer);
    }
    for (size_t i = 0; i < self->count && open > size; i++) {
        if (s_is_open_at (&self->connections[i], is_peer) &&
            (!self->connections[i].has_spoken || self->connections[i].refused_ns != 0)) {
            s_close (self, &self->connections[i], why);
            open--;
        }
    }
    for (size_t i = self->count; i-- > 0 && open > size;) {
        if (s_is_open_at (&self->connections[i], is_peer)) {
            s_close (self, &self->connections[i], why);
            open--;
        }
    }
}

// What the connection's principal holds. Without one, the connection counts by itself.
static uint64_t s_held_by_owner (const s_connection_t *connection)
{
    return connection->account
               ? atomic_load (&connection->account->used[PROTOCOL_POOL_UNFINISHED_BYTES])
               : connection->held;
}

// The connection to close first comes first. Other nodes never stall for long, and strangers do.
static int s_compare_victims (const void *one, const void *other)
{
    const s_connection_t *a = *(s_connection_t *const *) one;
    const s_connection_t *b = *(s_connection_t *const *) other;
    if (a->is_peer && a->is_stalled != b->is_stalled) {
        return a->is_stalled ? -1 : 1;
    }
    if (s_held_by_owner (a) != s_held_by_owner (b)) {
        return s_held_by_owner (a) > s_held_by_owner (b) ? -1 : 1;
    }
    return (a->held < b->held) - (a->held > b->held);
}

static void s_limit_input (zmq_census_t *self, bool is_peer)
{
    const uint64_t size =
        s_size (self, PROTOCOL_POOL_UNFINISHED_BYTES, is_peer ? PEER_BYTES_MIN : 0);
    s_connection_t **victims = dt_zalloc (self->count + 1, sizeof (s_connection_t *));
    size_t count = 0;
    uint64_t held = 0;
    for (size_t i = 0; i < self->count; i++) {
        s_connection_t *connection = &self->connections[i];
        // Less than that fits into the buffer that every connection has.
        if (s_is_open_at (connection, is_peer) && connection->held > TRANSPORT_SHARE_BYTES) {
            victims[count++] = connection;
            held += connection->held;
        }
    }
    if (held > size) {
        qsort (victims, count, sizeof (s_connection_t *), s_compare_victims);
        for (size_t i = 0; i < count && held > size - size / 4; i++) {
            held -= victims[i]->held;
            s_close (self, victims[i], s_unfinished);
        }
    }
    free (victims);
}

static void s_sweep (zmq_census_t *self, int64_t now_ns)
{
    for (size_t i = 0; i < self->count; i++) {
        if (!self->connections[i].is_closed) {
            s_measure (self, &self->connections[i]);
        }
    }
    s_close_surplus (self, now_ns);
    s_close_revoked (self);
    s_limit_principals (self);
    for (int is_peer = 0; is_peer < 2; is_peer++) {
        s_limit_connections (self, is_peer);
        s_limit_input (self, is_peer);
    }
    size_t kept = 0;
    for (size_t i = 0; i < self->count; i++) {
        if (!self->connections[i].is_closed) {
            self->connections[kept++] = self->connections[i];
            self->places[self->connections[i].socket.fd] = (uint32_t) kept;
        }
    }
    self->count = kept;
    self->swept_ns = now_ns;
    self->low_pages[0] = self->low_pages[1] = UINT64_MAX / 2;
}

// Whether the process has grown since the last sweep. Memory that is only reused does no harm.
static bool s_has_grown (zmq_census_t *self)
{
    char text[64] = "";
    if (pread (self->statm, text, sizeof text - 1, 0) <= 0) {
        return true;
    }
    const uint64_t growth = GROWTH_BYTES / (uint64_t) sysconf (_SC_PAGESIZE);
    bool has_grown = false;
    char *at = text;
    for (int i = 0; i < 2; i++) {
        const uint64_t pages = strtoull (at, &at, 10);
        has_grown = has_grown || pages > self->low_pages[i] + growth;
        self->low_pages[i] = pages < self->low_pages[i] ? pages : self->low_pages[i];
    }
    return has_grown;
}

static bool s_may_sweep (const zmq_census_t *self, int64_t now_ns)
{
    return now_ns - self->swept_ns >= (int64_t) self->count * BUSY_NS;
}

static bool s_is_limited (int resource)
{
    struct rlimit limit;
    return getrlimit (resource, &limit) != 0 || limit.rlim_cur != RLIM_INFINITY;
}

// It takes processor time to fill memory, but hardly any to reserve addresses.
static bool s_may_rest (zmq_census_t *self)
{
    struct timespec worked;
    clock_gettime (CLOCK_PROCESS_CPUTIME_ID, &worked);
    const int64_t before_ns = self->worked_ns;
    self->worked_ns = worked.tv_sec * SECOND_NS + worked.tv_nsec;
    if (self->worked_ns - before_ns >= WORK_NS || s_is_limited (RLIMIT_AS) ||
        s_is_limited (RLIMIT_DATA)) {
        return false;
    }
    self->alarm = self->alarm ? self->alarm : work_alarm_new ();
    return self->alarm != NULL;
}

static int64_t s_next_sweep_ns (const zmq_census_t *self)
{
    return self->swept_ns + SECOND_NS + (int64_t) self->count * IDLE_NS;
}

static long s_on_tick (void *argument, int *fd)
{
    zmq_census_t *self = argument;
    if (self->count == 0) {
        return -1;
    }
    const int64_t now_ns = self->env->now_ns (self->env);
    if (now_ns >= self->look_ns) {
        self->look_ns = now_ns + LOOK_NS;
        const bool is_changing = s_has_grown (self) || now_ns - self->changed_ns < SECOND_NS;
        if ((is_changing || now_ns > s_next_sweep_ns (self)) && s_may_sweep (self, now_ns)) {
            s_sweep (self, now_ns);
            (void) s_has_grown (self); // Growth counts from here.
        }
        if (!is_changing && s_may_rest (self)) {
            *fd = work_alarm_set (self->alarm, WORK_NS);
            return (long) ((s_next_sweep_ns (self) - now_ns) / 1000000) + 1;
        }
    }
    return (long) ((self->look_ns - now_ns) / 1000000) + 1;
}

static void s_make_room (zmq_census_t *self, size_t fd)
{
    if (fd >= self->descriptors) {
        const size_t more = 2 * fd + 1 - self->descriptors;
        self->seen = dt_realloc (self->seen, (2 * fd + 1) * sizeof *self->seen);
        self->places = dt_realloc (self->places, (2 * fd + 1) * sizeof *self->places);
        memset (self->seen + self->descriptors, 0, more * sizeof *self->seen);
        memset (self->places + self->descriptors, 0, more * sizeof *self->places);
        self->descriptors += more;
    }
    if (self->count == self->capacity) {
        self->capacity = 2 * self->capacity + 16;
        self->connections =
            dt_realloc (self->connections, self->capacity * sizeof *self->connections);
    }
}

// The port may have reported frames of the new connection already. So the count goes on from what was
// last seen of the previous connection, which errs in the new one's favour.
static void s_on_accepted (void *argument, const pending_handshake_t *socket, bool is_peer)
{
    zmq_census_t *self = argument;
    if (!s_counter (self, socket->fd)) {
        return;
    }
    s_make_room (self, (size_t) socket->fd);
    if (self->places[socket->fd] > 0) {
        s_forget (self, &self->connections[self->places[socket->fd] - 1]);
    }
    s_connection_t *connection = &self->connections[self->count++];
    *connection = (s_connection_t){
        .socket = *socket, .is_peer = is_peer, .delivered = self->seen[socket->fd]};
    self->places[socket->fd] = (uint32_t) self->count;
    self->changed_ns = socket->accepted_ns;
    s_count (self, connection, 1);
}

// The connection itself is in the total, but not yet in the account.
static bool s_is_over_share (zmq_census_t *self, const client_account_t *account,
                             client_verdict_t *verdict)
{
    *verdict = client_accounts_judge (self->accounts, account, PROTOCOL_POOL_CONNECTIONS, 1);
    return *verdict == CLIENT_OVER_OWN_LIMIT || *verdict == CLIENT_OVER_SHARE;
}

static uint64_t s_admits (void *argument, uint64_t who)
{
    zmq_census_t *self = argument;
    const client_account_t *account = client_accounts_find (self->accounts, who);
    const int64_t now_ns = self->env->now_ns (self->env);
    client_verdict_t verdict;
    if (s_is_over_share (self, account, &verdict) && s_may_sweep (self, now_ns)) {
        s_sweep (self, now_ns); // Some of its connections may have ended.
    }
    if (!s_is_over_share (self, account, &verdict)) {
        return who;
    }
    s_log (self, "refused", account, client_verdict_of_connection (verdict));
    return verdict == CLIENT_OVER_OWN_LIMIT ? ZAP_OVER_OWN_LIMIT : ZAP_OVER_SHARE;
}

// The descriptor may belong to another connection by now, so only a sweep can tell which one has ended.
static void s_on_closed (void *argument)
{
    zmq_census_t *self = argument;
    self->changed_ns = self->env->now_ns (self->env);
}

zap_observer_t zmq_census_observer (zmq_census_t *self)
{
    return (zap_observer_t){self, s_on_accepted, s_admits, s_on_tick, s_on_closed};
}

zmq_census_t *zmq_census_new (client_accounts_t *accounts, const dt_env_t *env)
{
    zmq_census_t *self = dt_zalloc (1, sizeof *self);
    self->accounts = accounts;
    self->env = env;
    self->statm = open ("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    return self;
}

void zmq_census_destroy (zmq_census_t **self_p)
{
    zmq_census_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    for (zmq_census_meter_t *meter; (meter = self->meters);) {
        self->meters = meter->next;
        free (meter);
    }
    for (int i = 0; i < PAGES; i++) {
        free (atomic_load (&self->pages[i]));
    }
    if (self->statm >= 0) {
        close (self->statm);
    }
    work_alarm_destroy (&self->alarm);
    free (self->seen);
    free (self->places);
    free (self->connections);
    free (self);
}
