#include "transport/http/http_server.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "transport/http/http_connection.h"

enum {
    BACKLOG = 4096,
    ACCEPTS_PER_TURN = 32,
    GRACE_MS = 100, // A new connection has this long to identify itself, however many follow it.
    BODY_WAIT_MS = 5000,
};

static size_t s_strangers_max (const http_server_t *self)
{
    const client_accounts_t *accounts = self->options.accounts;
    const uint64_t size = client_accounts_size (accounts, PROTOCOL_POOL_HTTP_CONNECTIONS);
    const uint64_t total = client_accounts_total (accounts, PROTOCOL_POOL_HTTP_CONNECTIONS);
    const uint64_t half = size > total ? (size - total) / 2 : 0;
    return half > self->options.strangers_min ? half : self->options.strangers_min;
}

void http_server_weigh (http_server_t *self, http_connection_t *connection, size_t weight)
{
    const size_t before = connection->weight;
    if (before == 0 && weight > 0) {
        connection->since_ms = tcp_loop_now_ms (http_loop_events (self->loop));
        TAILQ_INSERT_TAIL (&self->strangers, connection, stranger);
    } else if (before > 0 && weight == 0) {
        TAILQ_REMOVE (&self->strangers, connection, stranger);
    }
    self->strangers_weight = self->strangers_weight - before + weight;
    connection->weight = weight;
    http_connection_t *next = weight > before ? TAILQ_FIRST (&self->strangers) : NULL;
    while (next && self->strangers_weight > s_strangers_max (self)) {
        http_connection_t *oldest = next;
        next = TAILQ_NEXT (oldest, stranger);
        if (oldest != connection) {
            http_connection_close (oldest);
        }
    }
}

static void s_resume (void *argument)
{
    http_server_t *self = argument;
    tcp_loop_change (http_loop_events (self->loop), &self->listener, EPOLLIN);
}

// New connections wait in the kernel's backlog meanwhile.
static void s_pause (http_server_t *self)
{
    tcp_loop_t *loop = http_loop_events (self->loop);
    tcp_loop_change (loop, &self->listener, 0);
    tcp_timer_start (loop, &self->pause, GRACE_MS / 4, s_resume, self);
}

static void s_on_listener (tcp_source_t *listener, uint32_t events)
{
    http_server_t *self = (http_server_t *) listener;
    const int64_t now_ms = tcp_loop_now_ms (http_loop_events (self->loop));
    (void) events;
    for (int i = 0; i < ACCEPTS_PER_TURN; i++) {
        if (self->strangers_weight >= s_strangers_max (self) &&
            now_ms - TAILQ_FIRST (&self->strangers)->since_ms < GRACE_MS) {
            s_pause (self);
            return;
        }
        const int fd = accept4 (listener->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0) {
            if (errno != EAGAIN && errno != ECONNABORTED) { // Probably no descriptor is left.
                s_pause (self);
            }
            return;
        }
        http_connection_open (self, fd);
    }
}

int http_server_new (http_server_t **self_p, const http_options_t *options, const dt_env_t *env)
{
    dt_assert (options->strangers_min > 0);
    http_server_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    self->env = env;
    self->listener = (tcp_source_t){-1, s_on_listener};
    TAILQ_INIT (&self->connections);
    TAILQ_INIT (&self->strangers);
    self->loop = http_loop_new (env);
    if (!self->loop) {
        dt_log_error (env, "http", "%s: the process has no file descriptor left (ulimit -n)",
                      options->what);
        http_server_destroy (&self);
        return DT_ERR_INVALID;
    }
    http_line_init (&self->bodies, http_loop_events (self->loop), PROTOCOL_POOL_HTTP_BODY_BYTES,
                    BODY_WAIT_MS);
    *self_p = self;
    return 0;
}

static void s_listen (void *argument)
{
    http_server_t *self = argument;
    if (tcp_loop_watch (http_loop_events (self->loop), &self->listener, EPOLLIN) != 0) {
        dt_log_error (self->env, "http", "%s: cannot wait for connections: %s", self->options.what,
                      strerror (errno));
        tcp_loop_close (NULL, &self->listener);
    }
}

int http_server_listen (http_server_t *self, const char *endpoint, tcp_tls_t *tls)
{
    dt_assert (self->listener.fd < 0);
    int fd;
    const int rc =
        tcp_listen (self->env, self->options.what, endpoint, BACKLOG, &fd, self->address);
    if (rc != 0) {
        return rc;
    }
    self->listener.fd = fd;
    self->tls = tls;
    http_loop_call (self->loop, s_listen, self);
    return self->listener.fd >= 0 ? 0 : DT_ERR_INVALID;
}

http_line_t *http_server_bodies (http_server_t *self)
{
    return &self->bodies;
}

http_loop_t *http_server_loop (const http_server_t *self)
{
    return self->loop;
}

const char *http_server_address (const http_server_t *self)
{
    return self->address;
}

static void s_stop (void *argument)
{
    http_server_t *self = argument;
    self->stops = true;
    tcp_timer_stop (&self->pause);
    if (self->listener.fd >= 0) {
        tcp_loop_close (http_loop_events (self->loop), &self->listener);
    }
    http_connection_t *connection = TAILQ_FIRST (&self->connections);
    if (!connection) { // Otherwise the last one does this.
        http_loop_quit (self->loop);
    }
    for (; connection; connection = TAILQ_NEXT (connection, link)) {
        http_connection_stop (connection);
    }
}

void http_server_stop (http_server_t *self)
{
    http_loop_call (self->loop, s_stop, self);
    http_loop_join (self->loop);
}

void http_server_destroy (http_server_t **self_p)
{
    http_server_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dt_assert (TAILQ_EMPTY (&self->connections));
        http_loop_destroy (&self->loop);
        dt_buffer_deinit (&self->plain);
        free (self);
    }
}
