#include "dtkv/etcd/etcd_connection.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/etcd_gateway.h"

enum {
    OUT_BYTES = 256 * 1024, // gathered for one write
    ROUNDS_MAX = 8,         // of reads or writes, until others have their turn
    ALIVE_AFTER_S = 30,     // of silence the kernel asks whether the other side is there
    ALIVE_EVERY_S = 10,
    GONE_AFTER_MS = 60000, // who has not taken a byte for so long is gone
};

// --- writing -------------------------------------------------------------------------------------

static void s_watch (etcd_connection_t *self)
{
    tcp_loop_change (self->service->loop, &self->source,
                     (self->input_ended ? 0 : EPOLLIN | EPOLLRDHUP) |
                         (self->waits_for_room ? EPOLLOUT : 0));
}

static void s_wait_for_room (etcd_connection_t *self, bool waits)
{
    if (self->waits_for_room != waits) {
        self->waits_for_room = waits;
        s_watch (self);
    }
}

// Write as much as the socket takes. -1: the connection is gone.
static ssize_t s_write (etcd_connection_t *self, const uint8_t *data, size_t bytes)
{
    ssize_t written = send (self->source.fd, data, bytes, MSG_NOSIGNAL);
    if (written < 0 && (errno == EAGAIN || errno == EINTR)) {
        return 0;
    }
    return written;
}

// False: the connection is gone, or the socket is full.
static bool s_write_unsent (etcd_connection_t *self)
{
    dt_buffer_t *unsent = &self->unsent;
    if (unsent->bytes == 0) {
        return true;
    }
    ssize_t written = s_write (self, unsent->data, unsent->bytes);
    if (written < 0) {
        etcd_connection_close (self);
        return false;
    }
    unsent->bytes -= (size_t) written;
    if (unsent->bytes > 0) {
        memmove (unsent->data, unsent->data + written, unsent->bytes);
        s_wait_for_room (self, true);
        return false;
    }
    dt_buffer_deinit (unsent); // most connections never have any
    s_wait_for_room (self, false);
    return true;
}

static void s_flush (void *argument);

static void s_on_more (void *owner)
{
    etcd_connection_t *self = owner;
    if (!self->flushes) {
        self->flushes = true;
        tcp_loop_finish (self->service->loop, s_flush, self);
    }
}

// Take what the session has, as the socket is to carry it.
static dt_buffer_t *s_gather (etcd_connection_t *self)
{
    dt_buffer_t *out = &self->buffers->out;
    dt_buffer_clear (out);
    self->ends = !self->session->type->give (self->session, out, OUT_BYTES) || self->ends;
    if (!self->tls) {
        return out;
    }
    dt_buffer_t *sealed = &self->buffers->sealed;
    dt_buffer_clear (sealed);
    self->ends = !tcp_tls_seal (self->tls, out->data, out->bytes, sealed) || self->ends;
    if (self->ends) {
        tcp_tls_end (self->tls, sealed);
    }
    return sealed;
}

// Give the socket what the session has. False: there is more than it takes, or nothing any more.
static bool s_write_more (etcd_connection_t *self)
{
    const dt_buffer_t *out = s_gather (self);
    ssize_t written = out->bytes > 0 ? s_write (self, out->data, out->bytes) : 0;
    if (written < 0) {
        etcd_connection_close (self);
        return false;
    }
    if ((size_t) written < out->bytes) {
        dt_buffer_append (&self->unsent, out->data + written, out->bytes - (size_t) written);
        s_wait_for_room (self, true);
        return false;
    }
    return out->bytes >= OUT_BYTES;
}

static void s_flush (void *argument)
{
    etcd_connection_t *self = argument;
    self->flushes = false;
    if (self->source.fd < 0 || !s_write_unsent (self)) {
        return;
    }
    int round = 0;
    while (self->session && round < ROUNDS_MAX && s_write_more (self)) {
        round++;
    }
    if (self->source.fd < 0 || self->unsent.bytes > 0) {
        return;
    }
    if (round == ROUNDS_MAX) { // others have their turn
        s_on_more (self);
    } else if (self->ends) {
        etcd_connection_close (self);
    }
}

// --- reading -------------------------------------------------------------------------------------

// What the client speaks shows in its first bytes. False: they are too few to tell.
static bool s_begin (etcd_connection_t *self)
{
    const dt_buffer_t *begun = &self->begun;
    size_t preface = strlen (ETCD_HTTP2_PREFACE);
    size_t bytes = begun->bytes < preface ? begun->bytes : preface;
    bool http2 = memcmp (begun->data, ETCD_HTTP2_PREFACE, bytes) == 0;
    if (http2 && bytes < preface) {
        return false;
    }
    self->session = http2 ? etcd_http2_new (self->service, s_on_more, self)
                          : etcd_http1_new (self->service, s_on_more, self);
    self->common_name = self->tls ? tcp_tls_common_name (self->tls) : NULL;
    self->session->link.common_name = self->common_name;
    self->session->link.pages_only = self->pages_only;
    return true;
}

static void s_take (etcd_connection_t *self, const uint8_t *data, size_t bytes)
{
    if (!self->session) {
        dt_buffer_append (&self->begun, data, bytes);
        if (!s_begin (self)) {
            return;
        }
        self->session->is_abandoned = self->is_abandoned;
        self->ends =
            !self->session->type->take (self->session, self->begun.data, self->begun.bytes);
        dt_buffer_deinit (&self->begun);
    } else if (!self->ends) {
        self->session->is_abandoned = self->is_abandoned;
        self->ends = !self->session->type->take (self->session, data, bytes);
    }
    s_on_more (self);
}

// Bytes of the socket, for whom they are meant.
static void s_open (etcd_connection_t *self, const uint8_t *data, size_t bytes)
{
    if (!self->tls) {
        s_take (self, data, bytes);
        return;
    }
    dt_buffer_t *plain = &self->buffers->plain;
    dt_buffer_clear (plain);
    bool lasts = tcp_tls_open (self->tls, data, bytes, plain, &self->unsent);
    if (plain->bytes > 0) {
        s_take (self, plain->data, plain->bytes);
    }
    if (!lasts && tcp_tls_why (self->tls)) {
        self->on_bad_tls (self->owner, self, tcp_tls_why (self->tls));
    }
    self->ends = self->ends || !lasts;
    if (self->unsent.bytes > 0 || self->ends) {
        s_on_more (self);
    }
}

// A probe like `echo ... | nc` closes its half and still waits for the answer. For any other call the
// end means that the client has gone, which must release the locks that it waits for.
static void s_on_input_end (etcd_connection_t *self)
{
    if (self->input_ended || !self->session || !self->session->outlasts_input) {
        etcd_connection_close (self);
        return;
    }
    self->input_ended = true;
    s_watch (self);
    etcd_connection_stop (self);
}

static void s_on_ready (tcp_source_t *source, uint32_t events)
{
    etcd_connection_t *self = (etcd_connection_t *) source;
    if (events & EPOLLOUT) {
        s_on_more (self);
    }
    if (!(events & (EPOLLIN | EPOLLHUP | EPOLLERR))) {
        return;
    }
    self->heard_ms = tcp_loop_now_ms (self->service->loop);
    self->is_abandoned = events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR);
    ssize_t bytes = ETCD_GATEWAY_IN_BYTES;
    for (int round = 0; round < ROUNDS_MAX && bytes == ETCD_GATEWAY_IN_BYTES; round++) {
        bytes = read (self->source.fd, self->buffers->in, ETCD_GATEWAY_IN_BYTES);
        if (bytes == 0) {
            s_on_input_end (self);
        } else if (bytes < 0 && errno != EAGAIN && errno != EINTR) {
            etcd_connection_close (self);
        } else if (bytes > 0) {
            s_open (self, self->buffers->in, (size_t) bytes);
        }
        if (self->source.fd < 0) {
            return;
        }
    }
}

// --- lifecycle -----------------------------------------------------------------------------------

static void s_set (int fd, int level, int name, int value)
{
    (void) setsockopt (fd, level, name, &value, sizeof value); // a unix socket has none of these
}

etcd_connection_t *etcd_connection_new (etcd_service_t *service, etcd_buffers_t *buffers,
                                        tcp_tls_t *tls, int fd)
{
    s_set (fd, IPPROTO_TCP, TCP_NODELAY, 1);
    s_set (fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    s_set (fd, IPPROTO_TCP, TCP_KEEPIDLE, ALIVE_AFTER_S);
    s_set (fd, IPPROTO_TCP, TCP_KEEPINTVL, ALIVE_EVERY_S);
    s_set (fd, IPPROTO_TCP, TCP_USER_TIMEOUT, GONE_AFTER_MS);
    etcd_connection_t *self = dt_zalloc (1, sizeof *self);
    self->source = (tcp_source_t){.fd = fd, .on_ready = s_on_ready};
    self->service = service;
    self->buffers = buffers;
    self->tls = tls ? tcp_tls_link_new (tls) : NULL;
    self->heard_ms = tcp_loop_now_ms (service->loop);
    if (tcp_loop_watch (service->loop, &self->source, EPOLLIN | EPOLLRDHUP) != 0) {
        tcp_tls_link_destroy (&self->tls);
        close (fd);
        free (self);
        return NULL;
    }
    return self;
}

void etcd_connection_close (etcd_connection_t *self)
{
    tcp_loop_close (self->service->loop, &self->source);
    if (self->session) {
        self->session->type->destroy (self->session);
        self->session = NULL;
    }
    tcp_tls_link_destroy (&self->tls);
    free (self->common_name);
    dt_buffer_deinit (&self->begun);
    dt_buffer_deinit (&self->unsent);
    self->on_closed (self->owner, self);
    tcp_loop_finish (self->service->loop, free, self);
}

void etcd_connection_look (etcd_connection_t *self)
{
    int64_t silent_ms = tcp_loop_now_ms (self->service->loop) - self->heard_ms;
    const etcd_session_t *session = self->session;
    if (session ? session->link.known > 0 || silent_ms <= session->type->idle_ms
                : silent_ms <= TCP_TLS_BEGIN_MS) {
        return;
    }
    if (session && session->link.calls == 0) {
        etcd_connection_stop (self);
    } else { // it has begun something, and does not go on
        etcd_connection_close (self);
    }
}

void etcd_connection_stop (etcd_connection_t *self)
{
    self->ends = !self->session || self->session->link.calls == 0;
    if (self->session) {
        self->session->type->stop (self->session);
    } else {
        etcd_connection_close (self);
    }
}
