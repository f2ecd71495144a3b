#include "dtkv/etcd/etcd_gateway.h"

#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/etcd/etcd_connection.h"
#include "dtkv/etcd/etcd_health_check.h"
#include "dtkv/etcd/rpc/etcd_list.h"
#include "dtkv/etcd/store/etcd_store.h"

static const char s_part[] = "gateway"; // in log lines

enum {
    LISTENERS_MAX = 8,
    ACCEPTED_MAX = 64, // in one turn
    OTHER_FILES = 100, // descriptors that are not clients'
    LOOK_MS = 5000,    // between looks at connections without a use
    LOG_MS = 10000,    // between lines that say the same
    RETRY_MS = 100,    // until clients are taken again after descriptors were out
};

typedef struct {
    tcp_source_t source; // first
    struct etcd_gateway *gateway;
    bool secure;
    bool pages_only;
} s_listener_t;

struct etcd_gateway {
    const dt_env_t *env;
    etcd_service_t service;
    etcd_health_check_t *health_check;
    etcd_buffers_t buffers;
    tcp_tls_t *tls; // NULL: none
    s_listener_t listeners[LISTENERS_MAX];
    size_t listeners_count;
    etcd_connection_t *connections;
    size_t connections_max;
    tcp_timer_t look;
    tcp_timer_t retry;
    int64_t full_logged_ms; // when the log last said that there are too many clients; 0: never
    int64_t tls_logged_ms;  // when it last said why one speaks no TLS
};

// --- what the log says of clients ------------------------------------------------------------------

// Whether the log may say something that it last said at *logged_ms.
static bool s_is_due (const etcd_gateway_t *self, int64_t *logged_ms)
{
    int64_t now_ms = tcp_loop_now_ms (self->service.loop);
    if (*logged_ms != 0 && now_ms - *logged_ms < LOG_MS) {
        return false;
    }
    *logged_ms = now_ms;
    return true;
}

static void s_log_full (etcd_gateway_t *self, const char *why)
{
    if (s_is_due (self, &self->full_logged_ms)) {
        dt_log_warn (self->env, s_part, "cannot accept new clients: %s", why);
    }
}

static void s_on_bad_tls (void *owner, const etcd_connection_t *connection, const char *why)
{
    etcd_gateway_t *self = owner;
    if (s_is_due (self, &self->tls_logged_ms)) {
        struct sockaddr_storage address = {0};
        socklen_t bytes = sizeof address;
        char host[64] = "?";
        (void) getpeername (connection->source.fd, (struct sockaddr *) &address, &bytes);
        (void) getnameinfo ((struct sockaddr *) &address, bytes, host, sizeof host, NULL, 0,
                            NI_NUMERICHOST);
        dt_log_warn (self->env, s_part, "TLS handshake with the client at %s failed: %s", host,
                     why);
    }
}

// --- clients come and go -------------------------------------------------------------------------

static void s_on_closed (void *owner, etcd_connection_t *connection)
{
    etcd_gateway_t *self = owner;
    ETCD_LIST_REMOVE (connection);
    self->service.connections--;
}

static void s_add (etcd_gateway_t *self, int fd, const s_listener_t *listener)
{
    etcd_connection_t *connection = etcd_connection_new (&self->service, &self->buffers,
                                                         listener->secure ? self->tls : NULL, fd);
    if (!connection) {
        return;
    }
    connection->pages_only = listener->pages_only;
    connection->on_closed = s_on_closed;
    connection->on_bad_tls = s_on_bad_tls;
    connection->owner = self;
    ETCD_LIST_PUSH (&self->connections, connection);
    self->service.connections++;
}

static void s_watch_listeners (etcd_gateway_t *self, uint32_t events)
{
    for (size_t i = 0; i < self->listeners_count; i++) {
        tcp_loop_change (self->service.loop, &self->listeners[i].source, events);
    }
}

static void s_on_retry (void *argument)
{
    s_watch_listeners (argument, EPOLLIN);
}

// Close the connection that has been silent longest, among those without a required login.
static void s_close_stranger (etcd_gateway_t *self)
{
    etcd_connection_t *oldest = NULL;
    for (etcd_connection_t *each = self->connections; each; each = each->next) {
        const bool is_stranger = !each->session || !each->session->link.account;
        oldest = is_stranger && (!oldest || each->heard_ms <= oldest->heard_ms) ? each : oldest;
    }
    if (oldest) {
        etcd_connection_close (oldest);
    }
}

static void s_on_client (tcp_source_t *source, uint32_t events)
{
    (void) events;
    etcd_gateway_t *self = ((s_listener_t *) source)->gateway;
    if (((s_listener_t *) source)->secure) {
        tcp_tls_renew (self->tls);
    }
    for (int i = 0; i < ACCEPTED_MAX; i++) {
        int fd = accept4 (source->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS)) {
            s_log_full (self, strerror (errno));
            s_watch_listeners (self, 0); // else this would come again at once, and again
            tcp_timer_start (self->service.loop, &self->retry, RETRY_MS, s_on_retry, self);
            return;
        }
        if (fd < 0) {
            return;
        }
        if (self->service.connections >= self->connections_max &&
            self->service.shares->needs_login) {
            s_close_stranger (self);
        }
        if (self->service.connections >= self->connections_max) {
            s_log_full (self, "the limit on open files is reached; raise it (ulimit -n)");
            close (fd);
        } else {
            s_add (self, fd, (s_listener_t *) source);
        }
    }
}

static void s_on_look (void *argument)
{
    etcd_gateway_t *self = argument;
    etcd_connection_t *next = NULL;
    for (etcd_connection_t *connection = self->connections; connection; connection = next) {
        next = connection->next;
        etcd_connection_look (connection);
    }
    if (self->tls) { // Report bad files and an expiry even if no client connects.
        tcp_tls_renew (self->tls);
    }
    tcp_timer_start (self->service.loop, &self->look, LOOK_MS, s_on_look, self);
}

// --- lifecycle -----------------------------------------------------------------------------------

// As many clients as the process may have descriptors.
static size_t s_connections_max (void)
{
    struct rlimit limit;
    if (getrlimit (RLIMIT_NOFILE, &limit) != 0) {
        return 1024 - OTHER_FILES;
    }
    limit.rlim_cur = limit.rlim_max;
    (void) setrlimit (RLIMIT_NOFILE, &limit);
    (void) getrlimit (RLIMIT_NOFILE, &limit);
    return limit.rlim_cur > 2 * OTHER_FILES ? limit.rlim_cur - OTHER_FILES : OTHER_FILES;
}

etcd_gateway_t *etcd_gateway_new (const dt_env_t *env, const etcd_service_t *service,
                                  const etcd_method_t *const *tables)
{
    etcd_gateway_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->service = *service;
    self->service.router = etcd_router_new (tables);
    self->service.start_ms = env->wall_ms (env);
    self->service.refusals = etcd_store_refusals (service->store);
    etcd_arena_init (&self->service.arena);
    self->buffers.in = dt_malloc (ETCD_GATEWAY_IN_BYTES);
    self->connections_max = s_connections_max ();
    self->service.shares = etcd_store_shares (service->store);
    self->service.shares->size[PROTOCOL_POOL_GATEWAY_CONNECTIONS - ETCD_POOL_FIRST] =
        self->connections_max;
    self->health_check = etcd_health_check_new (env, &self->service);
    tcp_timer_start (service->loop, &self->look, LOOK_MS, s_on_look, self);
    return self;
}

int etcd_gateway_listen (etcd_gateway_t *self, int socket, bool secure, bool pages_only)
{
    dt_assert (!secure || self->tls);
    dt_assert (self->listeners_count < LISTENERS_MAX);
    s_listener_t *listener = &self->listeners[self->listeners_count];
    *listener = (s_listener_t){.source = {.fd = socket, .on_ready = s_on_client},
                               .gateway = self,
                               .secure = secure,
                               .pages_only = pages_only};
    if (tcp_loop_watch (self->service.loop, &listener->source, EPOLLIN) != 0) {
        dt_log_error (self->env, s_part, "cannot wait for clients: %s", strerror (errno));
        close (socket);
        return DT_ERR_IO;
    }
    self->listeners_count++;
    return 0;
}

void etcd_gateway_set_tls (etcd_gateway_t *self, tcp_tls_t **tls_p)
{
    tcp_tls_destroy (&self->tls);
    self->tls = *tls_p;
    *tls_p = NULL;
}

static void s_close_listeners (etcd_gateway_t *self)
{
    while (self->listeners_count > 0) {
        tcp_loop_close (self->service.loop, &self->listeners[--self->listeners_count].source);
    }
}

void etcd_gateway_stop (etcd_gateway_t *self)
{
    self->service.stops = true;
    s_close_listeners (self);
    etcd_connection_t *next = NULL;
    for (etcd_connection_t *connection = self->connections; connection; connection = next) {
        next = connection->next;
        etcd_connection_stop (connection);
    }
}

size_t etcd_gateway_connections (const etcd_gateway_t *self)
{
    return self->service.connections;
}

void etcd_gateway_destroy (etcd_gateway_t **self_p)
{
    etcd_gateway_t *self = *self_p;
    if (!self) {
        return;
    }
    *self_p = NULL;
    s_close_listeners (self);
    while (self->connections) {
        etcd_connection_close (self->connections);
    }
    etcd_health_check_destroy (&self->health_check);
    tcp_timer_stop (&self->look);
    tcp_timer_stop (&self->retry);
    etcd_router_destroy ((etcd_router_t **) &self->service.router);
    etcd_arena_deinit (&self->service.arena);
    dt_buffer_deinit (&self->service.wire);
    free (self->buffers.in);
    dt_buffer_deinit (&self->buffers.out);
    dt_buffer_deinit (&self->buffers.plain);
    dt_buffer_deinit (&self->buffers.sealed);
    tcp_tls_destroy (&self->tls);
    free (self);
}
