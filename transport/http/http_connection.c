// Sockets, timers and handlers only change a connection's state and make it due. s_advance does the rest
// at the end of the turn, and it alone calls the handler or frees the connection.

#include "transport/http/http_connection.h"

#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

enum {
    WEIGHT_BYTES = 8192,      // A stranger counts as one more connection for so much that it holds.
    TLS_PIECE_BYTES = 4096,   // OpenSSL keeps buffers as large as the largest piece it has seen.
    SEALED_BYTES = 16 * 1024, // Encrypted ahead of the socket.
    GONE_MS = 60000,          // A client that acknowledges nothing for so long is gone.
};

static void s_advance (void *argument);
static const http_carrier_t s_carrier;

static tcp_loop_t *s_loop (const http_connection_t *self)
{
    return http_loop_events (self->server->loop);
}

static void s_make_due (http_connection_t *self)
{
    if (!self->is_due) {
        self->is_due = true;
        tcp_loop_finish (s_loop (self), s_advance, self);
    }
}

static bool s_is_held (const http_connection_t *self)
{
    return self->stage >= HTTP_AT_HELD && self->stage <= HTTP_AT_STREAM;
}

static bool s_has_unsent (const http_connection_t *self)
{
    return self->out.bytes > 0 || self->sealed.bytes > 0;
}

static void s_drop_front (dt_buffer_t *buffer, size_t bytes)
{
    if (bytes == buffer->bytes) {
        dt_buffer_deinit (buffer);
    } else if (bytes > 0) {
        buffer->bytes -= bytes;
        memmove (buffer->data, buffer->data + bytes, buffer->bytes);
    }
}

// Make a buffer exactly as large as what it is counted as.
static void s_resize (dt_buffer_t *buffer, size_t bytes)
{
    buffer->capacity = bytes + 1;
    buffer->data = dt_realloc (buffer->data, buffer->capacity);
}

// --- who pays ------------------------------------------------------------------------------------

static void s_disown (http_connection_t *self)
{
    if (self->owner.accounts) {
        http_share_set (self->owner, PROTOCOL_POOL_HTTP_ANSWER_BYTES, &self->unsent, 0);
        http_share_add (self->owner, PROTOCOL_POOL_HTTP_CONNECTIONS, -1);
        self->owner = (http_owner_t){0};
    }
}

// A connection whose unsent bytes do not fit into its owner's share is closed.
static void s_count (http_connection_t *self)
{
    const size_t bytes = self->out.capacity + self->sealed.capacity;
    const uint64_t unsent = bytes > HTTP_FREE_BYTES ? bytes : 0;
    if (!self->owner.accounts) {
        const size_t held = bytes + self->in.capacity + self->head_bytes + self->handshake_bytes;
        http_server_weigh (self->server, self, 1 + held / WEIGHT_BYTES);
    } else if (unsent > self->unsent &&
               !http_share_stretches (self->owner, PROTOCOL_POOL_HTTP_ANSWER_BYTES,
                                      unsent - self->unsent)) {
        http_connection_close (self);
    } else {
        http_share_set (self->owner, PROTOCOL_POOL_HTTP_ANSWER_BYTES, &self->unsent, unsent);
    }
}

static bool s_admit (http_request_t *request, bool stretches)
{
    http_connection_t *self = (http_connection_t *) request;
    if (self->owner.accounts && self->owner.account == request->owner.account) {
        return true;
    }
    s_disown (self);
    if (!http_share_fits (request->owner, PROTOCOL_POOL_HTTP_CONNECTIONS, 1)) {
        self->closes = true;
        s_make_due (self);
        if (!stretches ||
            !http_share_stretches (request->owner, PROTOCOL_POOL_HTTP_CONNECTIONS, 1)) {
            return false;
        }
    }
    self->owner = request->owner;
    http_share_add (self->owner, PROTOCOL_POOL_HTTP_CONNECTIONS, 1);
    http_server_weigh (self->server, self, 0);
    return true;
}

// --- the socket ----------------------------------------------------------------------------------

static void s_abandon (http_connection_t *self, bool is_doomed)
{
    self->request.is_doomed = self->request.is_doomed || is_doomed;
    atomic_store (&self->request.is_abandoned, true);
    self->owes_gone = true;
    s_make_due (self);
}

void http_connection_close (http_connection_t *self)
{
    if (self->source.fd < 0) {
        return;
    }
    tcp_loop_close (s_loop (self), &self->source);
    tcp_timer_stop (&self->timer);
    tcp_tls_link_destroy (&self->tls);
    dt_buffer_deinit (&self->in);
    dt_buffer_deinit (&self->out);
    dt_buffer_deinit (&self->sealed);
    self->sent = 0;
    http_server_weigh (self->server, self, 0);
    if (self->owner.accounts) { // The request counts until its handler has let go of it.
        http_share_set (self->owner, PROTOCOL_POOL_HTTP_ANSWER_BYTES, &self->unsent, 0);
    }
    s_abandon (self, true);
}

void http_connection_stop (http_connection_t *self)
{
    self->closes = true;
    s_abandon (self, true);
}

static void s_on_timer (void *argument)
{
    http_connection_close (argument);
}

static void s_start_timer (http_connection_t *self, int64_t delay_ms)
{
    tcp_timer_start (s_loop (self), &self->timer, delay_ms, s_on_timer, self);
}

// Returns how many bytes the socket has taken.
static size_t s_send (http_connection_t *self, const uint8_t *data, size_t bytes)
{
    const ssize_t sent = send (self->source.fd, data, bytes, MSG_NOSIGNAL);
    if (sent > 0) {
        tcp_timer_stop (&self->timer);
    } else if (errno != EAGAIN && errno != EINTR) {
        http_connection_close (self);
    }
    return sent > 0 ? (size_t) sent : 0;
}

static void s_seal (http_connection_t *self)
{
    while (self->sealed.bytes < SEALED_BYTES && self->sent < self->out.bytes) {
        const size_t left = self->out.bytes - self->sent;
        const size_t bytes = left < TLS_PIECE_BYTES ? left : TLS_PIECE_BYTES;
        if (!tcp_tls_seal (self->tls, self->out.data + self->sent, bytes, &self->sealed)) {
            http_connection_close (self);
            return;
        }
        self->sent += bytes;
    }
}

// Send what the socket takes.
static void s_flush (http_connection_t *self)
{
    for (size_t taken = 1; taken > 0 && s_has_unsent (self);) {
        if (self->tls) {
            s_seal (self);
            taken = self->tls ? s_send (self, self->sealed.data, self->sealed.bytes) : 0;
            s_drop_front (&self->sealed, taken);
        } else {
            taken = s_send (self, self->out.data + self->sent, self->out.bytes - self->sent);
            self->sent += taken;
        }
        if (self->sent == self->out.bytes) {
            dt_buffer_deinit (&self->out);
            self->sent = 0;
        }
    }
}

// False: the client has ended the connection, or does not speak TLS.
static bool s_decrypt (http_connection_t *self, size_t bytes)
{
    http_server_t *server = self->server;
    bool is_open = true;
    dt_buffer_clear (&server->plain);
    for (size_t at = 0; is_open && at < bytes; at += TLS_PIECE_BYTES) {
        is_open = tcp_tls_open (self->tls, server->raw + at,
                                bytes - at < TLS_PIECE_BYTES ? bytes - at : TLS_PIECE_BYTES,
                                &server->plain, &self->sealed);
    }
    dt_buffer_append (&self->in, server->plain.data, server->plain.bytes);
    return is_open;
}

// It reads little beyond the present request, because nobody pays for the next one yet.
static void s_receive (http_connection_t *self)
{
    http_server_t *server = self->server;
    const uint64_t left = self->stage == HTTP_AT_BODY ? self->request.reader.left : 0;
    const size_t most = self->stage == HTTP_AT_LINGER || left > sizeof server->raw
                            ? sizeof server->raw
                            : (left > HTTP_FREE_BYTES ? left : HTTP_FREE_BYTES);
    const ssize_t got = recv (self->source.fd, server->raw, most, 0);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    self->has_ended = got <= 0;
    if (got <= 0 || self->stage == HTTP_AT_LINGER) {
        return;
    }
    if (self->tls) {
        self->has_ended = !s_decrypt (self, (size_t) got);
    } else {
        dt_buffer_append (&self->in, server->raw, (size_t) got);
    }
    self->has_spoken = self->has_spoken || self->in.bytes > 0;
    self->handshake_bytes = self->has_spoken ? 0 : self->handshake_bytes + (size_t) got;
    tcp_timer_stop (&self->timer);
}

static bool s_wants_input (const http_connection_t *self)
{
    return self->stage == HTTP_AT_LINGER ||
           (!self->has_ended && !s_has_unsent (self) &&
            (self->stage == HTTP_AT_HEAD || (self->stage == HTTP_AT_BODY && !self->claim.line)));
}

// A step of a handshake takes a millisecond or more, so a turn that is already long makes only one.
static bool s_must_yield (const http_connection_t *self)
{
    http_server_t *server = self->server;
    if (!self->tls || self->has_spoken) {
        return false;
    }
    const int64_t turn_ms = tcp_loop_now_ms (s_loop (self));
    const bool is_first = server->handshake_ms != turn_ms;
    server->handshake_ms = turn_ms;
    return !is_first && http_loop_is_late (server->loop);
}

static void s_set_events (http_connection_t *self, uint32_t events)
{
    if (events != self->events) {
        self->events = events;
        tcp_loop_change (s_loop (self), &self->source, events);
    }
}

static void s_on_ready (tcp_source_t *source, uint32_t events)
{
    http_connection_t *self =
        (http_connection_t *) ((char *) source - offsetof (http_connection_t, source));
    if (s_must_yield (self)) {
        return;
    }
    s_make_due (self);
    if ((events & EPOLLIN) && s_wants_input (self)) {
        s_receive (self);
    } else if (events & (EPOLLERR | EPOLLHUP)) {
        http_connection_close (self);
    } else if (events & EPOLLIN) {
        s_set_events (self, self->events & ~(uint32_t) EPOLLIN);
    }
    if (((events & EPOLLRDHUP) || self->has_ended) && !http_request_is_abandoned (&self->request)) {
        s_abandon (self, false);
    }
}

// Set what the loop waits for, and for how long.
static void s_await (http_connection_t *self)
{
    const bool reads = s_wants_input (self), writes = s_has_unsent (self);
    // EPOLLIN stays until unwanted input arrives, which saves two system calls for each request.
    s_set_events (self, (reads ? EPOLLIN : self->events & EPOLLIN) | (writes ? EPOLLOUT : 0U) |
                            (http_request_is_abandoned (&self->request) ? 0U : EPOLLRDHUP));
    if (self->tls && !self->has_spoken) {
        s_start_timer (self, self->since_ms + TCP_TLS_BEGIN_MS - tcp_loop_now_ms (s_loop (self)));
    } else if (!reads && !writes) {
        tcp_timer_stop (&self->timer);
    } else if (!tcp_timer_runs (&self->timer)) {
        const http_options_t *options = &self->server->options;
        const bool rests = options->idle_s && self->owner.accounts && self->stage == HTTP_AT_HEAD &&
                           self->in.bytes == 0 && !writes;
        s_start_timer (self, 1000 * (int64_t) (rests ? options->idle_s : options->silence_s));
    }
}

static void s_name_peer (http_request_t *request, int fd)
{
    struct sockaddr_storage address;
    socklen_t bytes = sizeof address;
    if (getpeername (fd, (struct sockaddr *) &address, &bytes) != 0 ||
        getnameinfo ((struct sockaddr *) &address, bytes, request->peer, sizeof request->peer, NULL,
                     0, NI_NUMERICHOST) != 0) {
        *request->peer = 0;
    }
}

void http_connection_open (http_server_t *server, int fd)
{
    http_connection_t *self = dt_zalloc (1, sizeof *self);
    self->request.carrier = &s_carrier;
    s_name_peer (&self->request, fd);
    self->server = server;
    self->source = (tcp_source_t){fd, s_on_ready};
    self->events = EPOLLIN | EPOLLRDHUP;
    TAILQ_INSERT_TAIL (&server->connections, self, link);
    (void) setsockopt (fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof (int));
    (void) setsockopt (fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){GONE_MS}, sizeof (int));
    if (server->tls) {
        tcp_tls_renew (server->tls);
        self->tls = tcp_tls_link_new (server->tls);
    }
    http_server_weigh (server, self, 1);
    s_make_due (self);
    if (tcp_loop_watch (s_loop (self), &self->source, self->events) != 0) {
        http_connection_close (self);
    }
}

// --- answers -------------------------------------------------------------------------------------

static void s_release_request (http_connection_t *self)
{
    http_request_t *request = &self->request;
    http_line_keep (&self->server->bodies, &self->claim, 0);
    http_reader_deinit (&request->reader);
    dt_buffer_deinit (&request->body);
    request->refused = 0;
    request->on_event = NULL;
    self->head_bytes = 0;
    self->owes_drained = false;
    self->stage = HTTP_AT_SENDING;
    s_make_due (self);
}

static void s_explain (const http_connection_t *self, http_answer_t *answer, const char *text)
{
    if (self->server->options.explain) {
        self->server->options.explain (answer, text);
    } else {
        answer->type = "text/plain; charset=utf-8";
        dt_buffer_printf (&answer->body, "%s\n", text);
    }
}

static void s_replace (const http_connection_t *self, http_answer_t *answer)
{
    const protocol_pool_t pool = PROTOCOL_POOL_HTTP_ANSWER_BYTES;
    const http_owner_t owner = self->request.owner;
    http_answer_deinit (answer);
    *answer = (http_answer_t){.status = 503};
    http_answer_header (answer, "Retry-After", "1");
    dt_buffer_t text = {0};
    dt_buffer_printf (&text,
                      "answers that clients have not read have reached the limit of %" PRIu64
                      " MiB; try again; ",
                      client_accounts_size (owner.accounts, pool) >> 20);
    s_explain (self, answer, http_share_refuse (owner, pool, &text));
    dt_buffer_deinit (&text);
}

// Send at once, so that only what the client is slow to read is counted.
static void s_push (http_connection_t *self)
{
    if (self->source.fd < 0) {
        dt_buffer_deinit (&self->out);
        return;
    }
    s_flush (self);
    if (s_has_unsent (self)) {
        s_count (self);
        s_make_due (self);
    }
}

// Reserve exactly so much, because the capacity is what counts.
static void s_reserve_out (http_connection_t *self, size_t bytes)
{
    s_resize (&self->out, self->out.bytes + bytes);
}

static void s_answer (http_request_t *request, http_answer_t *answer)
{
    http_connection_t *self = (http_connection_t *) request;
    const http_reader_t *reader = &request->reader;
    dt_assert (self->stage == HTTP_AT_HELD);
    const bool is_head = strcmp (request->method, "HEAD") == 0;
    if (self->owner.accounts && strcmp (request->method, "GET") == 0 &&
        !http_request_has_space (request, answer->body.bytes)) {
        s_replace (self, answer);
    }
    // The rest of a body that has not been read would pass for the next request.
    self->closes = self->closes || answer->closes || reader->closes || !reader->is_done ||
                   (answer->is_stream && reader->is_old);
    answer->closes = self->closes;
    const dt_env_t *env = self->server->env;
    http_answer_write_head (answer, reader, env->wall_ms (env), &self->out);
    if (answer->is_stream) {
        self->stage = HTTP_AT_STREAM;
        (void) http_request_write (request, &answer->body);
    } else {
        if (!is_head) {
            s_reserve_out (self, answer->body.bytes);
            dt_buffer_append (&self->out, answer->body.data, answer->body.bytes);
        }
        s_release_request (self);
        s_push (self);
    }
    http_answer_deinit (answer);
}

static bool s_has_chunks (const http_request_t *request)
{
    return !request->reader.is_old && strcmp (request->method, "HEAD") != 0;
}

bool http_request_write (http_request_t *request, const dt_buffer_t *piece)
{
    enum { FRAME_BYTES = 24 };
    http_connection_t *self = (http_connection_t *) request;
    dt_assert (self->stage == HTTP_AT_STREAM);
    if (piece->bytes > 0 && strcmp (request->method, "HEAD") != 0) {
        char size[FRAME_BYTES];
        const size_t size_bytes = (size_t) snprintf (size, sizeof size, "%zx\r\n", piece->bytes);
        const bool has_chunks = s_has_chunks (request);
        s_reserve_out (self, piece->bytes + FRAME_BYTES);
        dt_buffer_append (&self->out, size, has_chunks ? size_bytes : 0);
        dt_buffer_append (&self->out, piece->data, piece->bytes);
        dt_buffer_append (&self->out, "\r\n", has_chunks ? 2 : 0);
    }
    s_push (self);
    self->owes_drained = self->owes_drained || s_has_unsent (self);
    return !s_has_unsent (self) && self->source.fd >= 0;
}

void http_request_end (http_request_t *request)
{
    static const char last[] = "0\r\n\r\n";
    http_connection_t *self = (http_connection_t *) request;
    dt_assert (self->stage == HTTP_AT_STREAM);
    if (s_has_chunks (request)) {
        s_reserve_out (self, sizeof last - 1);
        dt_buffer_append (&self->out, last, sizeof last - 1);
    }
    s_release_request (self);
    s_push (self);
}

// --- requests ------------------------------------------------------------------------------------

// Answer what cannot be given to a handler.
static void s_refuse (http_connection_t *self, int status)
{
    http_answer_t answer = {.status = status, .closes = true};
    s_explain (self, &answer, http_status_str ((enum http_status) status));
    self->request.method = "";
    self->stage = HTTP_AT_HELD;
    http_request_answer (&self->request, &answer);
}

static void s_read_head (http_connection_t *self)
{
    const http_options_t *options = &self->server->options;
    http_request_t *request = &self->request;
    dt_buffer_t *in = &self->in;
    size_t blank = 0; // Empty lines before a request are skipped [RFC 9112 2.2].
    while (blank < in->bytes && (in->data[blank] == '\r' || in->data[blank] == '\n')) {
        blank++;
    }
    s_drop_front (in, blank);
    const size_t bytes = http_reader_head_bytes (in->data, in->bytes, self->seen);
    self->seen = bytes ? 0 : in->bytes;
    if ((bytes ? bytes : in->bytes) > HTTP_FREE_BYTES) { // It may be another principal's.
        s_disown (self);
    }
    if ((bytes ? bytes : in->bytes) > options->head_bytes_max) {
        s_refuse (self, memchr (in->data, '\n', options->head_bytes_max) ? 431 : 414);
        return;
    }
    if (bytes == 0) {
        return;
    }
    const int status = http_reader_head (&request->reader, in->data, bytes);
    s_drop_front (in, bytes);
    if (status != 0) {
        s_refuse (self, status);
        return;
    }
    request->method = (const char *) request->reader.line.data;
    request->target = request->method + strlen (request->method) + 1;
    request->malformed = request->reader.malformed;
    request->refused = request->reader.left > options->body_bytes_max ? 413 : 0;
    request->owner = (http_owner_t){.accounts = options->accounts};
    self->head_bytes = bytes;
    self->stage = HTTP_AT_HELD;
    options->handler (options->argument, request);
}

static void s_on_claim (void *argument, bool is_granted)
{
    http_connection_t *self = argument;
    if (is_granted) {
        s_resize (&self->request.body, self->claim.held - self->head_bytes);
    } else {
        self->request.refused = 503;
    }
    s_make_due (self);
}

static void s_begin_body (http_request_t *request)
{
    http_connection_t *self = (http_connection_t *) request;
    dt_assert (self->stage == HTTP_AT_HELD);
    self->claim = (http_claim_t){.owner = request->owner, .on_end = s_on_claim, .argument = self};
    self->stage = HTTP_AT_BODY;
    s_make_due (self);
}

static const http_carrier_t s_carrier = {s_admit, s_begin_body, s_answer, .has_streams = true};

// Whether there is memory for the bytes that the client has announced.
static bool s_has_memory (http_connection_t *self)
{
    http_request_t *request = &self->request;
    const http_reader_t *reader = &request->reader;
    const size_t most = self->server->options.body_bytes_max;
    if (reader->left > most - request->body.bytes) {
        request->refused = 413;
    } else if (self->claim.held == 0 && !self->claim.line &&
               self->head_bytes + request->body.bytes + reader->left > HTTP_FREE_BYTES) {
        const bool is_chunked = !reader->has_length && !reader->is_done;
        http_line_ask (&self->server->bodies, &self->claim,
                       self->head_bytes + (is_chunked ? most : reader->left));
    }
    return !request->refused && !self->claim.line;
}

static void s_read_body (http_connection_t *self)
{
    http_request_t *request = &self->request;
    http_reader_t *reader = &request->reader;
    size_t used = 0;
    for (size_t part = 1; part > 0 && !request->refused && s_has_memory (self); used += part) {
        part = reader->is_done || used == self->in.bytes
                   ? 0
                   : http_reader_body (reader, self->in.data + used, self->in.bytes - used,
                                       &request->body);
    }
    s_drop_front (&self->in, used);
    const bool is_whole = reader->is_done && !self->claim.line;
    request->malformed = reader->malformed;
    if (!is_whole && !request->refused &&
        (reader->malformed || request->is_doomed || (self->has_ended && !self->claim.line))) {
        request->refused = 400;
    }
    if (is_whole || request->refused) {
        if (self->claim.held > 0) {
            s_resize (&request->body, request->body.bytes);
        }
        http_line_keep (&self->server->bodies, &self->claim,
                        self->head_bytes + request->body.bytes);
        self->stage = HTTP_AT_HELD;
        request->on_event (request->user, HTTP_BODY);
    } else if (reader->expects && !self->claim.line) {
        reader->expects = false;
        dt_buffer_printf (&self->out, "HTTP/1.1 100 Continue\r\n\r\n");
    }
}

// --- the turn ------------------------------------------------------------------------------------

static void s_linger (http_connection_t *self)
{
    if (self->tls) {
        tcp_tls_end (self->tls, &self->sealed);
        s_flush (self);
    }
    tcp_tls_link_destroy (&self->tls);
    dt_buffer_deinit (&self->sealed);
    dt_buffer_deinit (&self->in);
    (void) shutdown (self->source.fd, SHUT_WR);
    s_disown (self);
    self->stage = HTTP_AT_LINGER;
}

static void s_tell (http_connection_t *self)
{
    http_request_t *request = &self->request;
    if (self->owes_gone && s_is_held (self) && request->on_event) {
        self->owes_gone = false;
        request->on_event (request->user, HTTP_GONE);
    }
    if (self->owes_drained && !s_has_unsent (self) && self->source.fd >= 0) {
        self->owes_drained = false;
        request->on_event (request->user, HTTP_DRAINED);
    }
}

static void s_free (http_connection_t *self)
{
    http_server_t *server = self->server;
    s_disown (self);
    TAILQ_REMOVE (&server->connections, self, link);
    free (self);
    if (server->stops && TAILQ_EMPTY (&server->connections)) {
        http_loop_quit (server->loop);
    }
}

static void s_advance (void *argument)
{
    http_connection_t *self = argument;
    self->is_due = false;
    s_flush (self);
    if (self->stage == HTTP_AT_SENDING && !s_has_unsent (self) && self->source.fd >= 0) {
        self->stage = HTTP_AT_HEAD;
        if (self->closes) {
            s_linger (self);
        }
    }
    if (self->stage == HTTP_AT_HEAD && !self->request.is_doomed) {
        s_read_head (self);
    }
    if (self->stage == HTTP_AT_BODY) {
        s_read_body (self);
    }
    s_tell (self);
    const bool is_idle = self->stage == HTTP_AT_HEAD || self->stage == HTTP_AT_LINGER;
    if ((is_idle && self->has_ended) || (self->server->stops && !s_is_held (self))) {
        http_connection_close (self);
    }
    if (self->source.fd >= 0) {
        s_count (self);
    }
    if (self->source.fd >= 0) {
        s_await (self);
    } else if (!s_is_held (self) && !self->is_due) {
        s_free (self);
    }
}
