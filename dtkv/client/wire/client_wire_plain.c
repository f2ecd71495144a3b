// The wire without libzmq. What is sent in a round leaves with one write; what comes is parsed where it was
// read.
//
// There is no state for a socket that is still connecting: it takes no bytes, like one that is full.

#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/client/wire/client_wire.h"
#include "transport/zmtp/zmtp_address.h"

enum {
    SCRATCH_BYTES = 64 * 1024,
    GATHERED_BYTES_MAX = 64 * 1024, // then the node has enough to begin with
    READS_MAX = 16,                 // for one message, until others have their turn
};

typedef struct {
    client_wire_t base;
    int epoll;
    uint64_t mark;
    zmtp_stream_t stream;
    zmtp_chunk_t *scratch; // owned
    zmtp_chunk_t *chunk;   // being parsed, borrowed; NULL: none
    size_t at, end;        // in it
    dt_buffer_t answer;    // of the protocol
    bool asks;             // how the port greets, and no more
    bool awaits_hang_up;   // see the option
    bool readable;         // the socket may have bytes
    bool ends;             // behind them
    bool full;             // it takes no more: epoll tells when it does
    bool is_muted;         // epoll does not tell of bytes to read
} s_wire_t;

// --- sending -------------------------------------------------------------------------------------

static int s_watch (const s_wire_t *self, int operation)
{
    struct epoll_event event = {.events = (self->is_muted ? 0 : EPOLLIN) | EPOLLRDHUP |
                                          (self->full ? EPOLLOUT : 0),
                                .data.u64 = self->mark};
    return epoll_ctl (self->epoll, operation, self->stream.fd, &event);
}

static void s_flush (s_wire_t *self)
{
    if (zmtp_stream_waiting (&self->stream) > 0) {
        zmtp_stream_flush (&self->stream);
    }
    if (self->full != (zmtp_stream_waiting (&self->stream) > 0)) {
        self->full = !self->full;
        (void) s_watch (self, EPOLL_CTL_MOD);
    }
}

static bool s_send (client_wire_t *base, const uint8_t *data, size_t bytes, client_arena_t *arena)
{
    (void) arena;
    s_wire_t *self = (s_wire_t *) base;
    zmtp_stream_t *stream = &self->stream;
    if (stream->broken || self->ends) {
        return false;
    }
    uint8_t header[ZMTP_HEADER_BYTES_MAX];
    zmtp_stream_add (stream, header, zmtp_put_header (&stream->zmtp, header, false, bytes));
    zmtp_stream_add (stream, data, bytes);
    if (!self->full && zmtp_stream_waiting (stream) >= GATHERED_BYTES_MAX) {
        s_flush (self);
    }
    return true;
}

static bool s_settle (client_wire_t *base)
{
    s_wire_t *self = (s_wire_t *) base;
    if (!self->full) {
        s_flush (self);
    }
    return self->chunk != NULL;
}

// --- receiving -----------------------------------------------------------------------------------

static void s_mute (client_wire_t *base, bool is_muted)
{
    s_wire_t *self = (s_wire_t *) base;
    self->is_muted = is_muted;
    (void) s_watch (self, EPOLL_CTL_MOD);
}

// False: nothing came. A read that leaves room has emptied the socket, which saves asking it again.
static bool s_read (s_wire_t *self)
{
    zmtp_chunk_t *chunk = NULL;
    ptrdiff_t bytes = self->readable ? zmtp_stream_read (&self->stream, &self->scratch, &chunk) : 0;
    self->readable = bytes > 0 && (self->ends || (size_t) bytes == chunk->capacity);
    if (bytes > 0) {
        self->chunk = chunk;
        self->at = 0;
        self->end = (size_t) bytes;
    }
    return bytes > 0;
}

// As zmtp_next, from the socket; 0: no more has come.
static int s_next (s_wire_t *self, zmtp_item_t *item, int *reads)
{
    while (self->chunk || ((self->ends || ++*reads <= READS_MAX) && s_read (self))) {
        dt_buffer_clear (&self->answer);
        int rc = zmtp_next (&self->stream.zmtp, self->chunk->data + self->at, self->end - self->at,
                            item, &self->answer);
        if (rc != 0) {
            self->at += item->taken;
            return rc;
        }
        zmtp_stream_keep (&self->stream, self->chunk, self->at, self->end, item->wanted);
        self->chunk = NULL;
    }
    return 0;
}

static client_wire_status_t s_receive (client_wire_t *base, client_message_t *message)
{
    s_wire_t *self = (s_wire_t *) base;
    zmtp_item_t item;
    int rc;
    int reads = 0;
    while ((rc = s_next (self, &item, &reads)) == 1 && item.kind == ZMTP_NOTHING) {
        if (!self->full) { // a peer that does not read its PONGs gets no more
            zmtp_stream_add (&self->stream, self->answer.data, self->answer.bytes);
        }
    }
    if (rc == 0) {
        return CLIENT_WIRE_QUIET;
    }
    if (rc < 0 || item.kind != ZMTP_MESSAGE || item.delimiter) {
        return CLIENT_WIRE_MALFORMED;
    }
    message->data = item.data;
    message->bytes = item.bytes;
    message->chunk = self->chunk;
    atomic_fetch_add_explicit (&self->chunk->users, 1, memory_order_relaxed);
    return CLIENT_WIRE_MESSAGE;
}

static client_wire_status_t s_shake_hands (s_wire_t *self, client_end_t *end)
{
    static const client_end_t ends[] = {[ZMTP_STRANGE] = CLIENT_END_MALFORMED,
                                        [ZMTP_ENCRYPTED] = CLIENT_END_MECHANISM,
                                        [ZMTP_REFUSED] = CLIENT_END_REFUSED,
                                        [ZMTP_FAILED] = CLIENT_END_ELSE};
    zmtp_item_t item;
    int rc;
    int reads = 0;
    while ((rc = s_next (self, &item, &reads)) == 1) {
        if (self->stream.zmtp.stage == (self->asks ? ZMTP_READY : ZMTP_TRAFFIC)) {
            return CLIENT_WIRE_OPENED;
        }
        zmtp_stream_add (&self->stream, self->answer.data, self->answer.bytes);
    }
    // A node that hangs up on our greeting may want a key. The link then asks how it greets.
    const bool is_snubbed = !self->asks && self->stream.zmtp.stage == ZMTP_GREETING;
    *end = rc < 0 ? ends[item.fault] : is_snubbed ? CLIENT_END_KEY : CLIENT_END_ELSE;
    return rc < 0 || self->ends ? CLIENT_WIRE_ENDED : CLIENT_WIRE_QUIET;
}

static client_wire_status_t s_look (client_wire_t *base, const struct epoll_event *event,
                                    client_end_t *end)
{
    s_wire_t *self = (s_wire_t *) base;
    if (event->events & EPOLLOUT) {
        s_flush (self);
    }
    self->readable = self->readable || event->events & ~(uint32_t) EPOLLOUT;
    self->ends = self->ends || event->events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR);
    if (!zmtp_is_open (&self->stream.zmtp)) {
        return s_shake_hands (self, end);
    }
    return self->ends ? CLIENT_WIRE_ENDED : CLIENT_WIRE_QUIET;
}

// --- opening and closing -------------------------------------------------------------------------

static int64_t s_now_ms (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC, &now);
    return (int64_t) now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

// Wait until the node has heard everything, and hangs up. A socket that is closed with unread replies is
// reset, and the kernel drops what it had yet to send: the end of the sessions stands last there.
static void s_linger (s_wire_t *self, int linger_ms)
{
    zmtp_stream_t *stream = &self->stream;
    int64_t until_ms = s_now_ms () + linger_ms;
    for (int left_ms = linger_ms; left_ms > 0; left_ms = (int) (until_ms - s_now_ms ())) {
        s_flush (self);
        if (!self->full) {
            (void) shutdown (stream->fd, SHUT_WR);
        }
        struct pollfd wait = {.fd = stream->fd, .events = POLLIN | (self->full ? POLLOUT : 0)};
        const bool waits = self->full || self->awaits_hang_up;
        (void) poll (&wait, 1, waits ? left_ms : 0);
        uint8_t dropped[16 * 1024];
        ssize_t bytes = recv (stream->fd, dropped, sizeof dropped, MSG_DONTWAIT);
        if (bytes == 0 || (bytes < 0 && (errno != EAGAIN || !waits) && errno != EINTR)) {
            return;
        }
    }
}

static void s_close (client_wire_t *base, int linger_ms)
{
    s_wire_t *self = (s_wire_t *) base;
    s_linger (self, linger_ms);
    (void) s_watch (self, EPOLL_CTL_DEL);
    zmtp_stream_deinit (&self->stream);
    zmtp_chunk_release (self->scratch);
    dt_buffer_deinit (&self->answer);
    free (self);
}

static void s_configure (int fd)
{
    static const struct {
        int level, name, value;
    } options[] = {
        {SOL_SOCKET, SO_KEEPALIVE, 1},
        {IPPROTO_TCP, TCP_NODELAY, 1},
        {IPPROTO_TCP, TCP_KEEPIDLE, CLIENT_WIRE_IDLE_S},
        {IPPROTO_TCP, TCP_KEEPINTVL, CLIENT_WIRE_PROBE_S},
        {IPPROTO_TCP, TCP_KEEPCNT, CLIENT_WIRE_PROBES},
        {IPPROTO_TCP, TCP_USER_TIMEOUT, CLIENT_WIRE_UNTAKEN_MS},
    };
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) { // a unix socket has few of them
        (void) setsockopt (fd, options[i].level, options[i].name, &options[i].value, sizeof (int));
    }
}

static client_wire_t *s_new (const client_wire_options_t *options, bool asks)
{
    zmtp_address_t address;
    socklen_t bytes = zmtp_address_read (&address, options->endpoint);
    if (bytes == 0 || strncmp (options->endpoint, "tcp://*", strlen ("tcp://*")) == 0) {
        errno = EINVAL;
        return NULL;
    }
    int fd = socket (address.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return NULL;
    }
    s_configure (fd);
    s_wire_t *self = dt_zalloc (1, sizeof *self);
    self->base = (client_wire_t){s_look, s_receive, s_send, s_settle, s_mute, s_close, fd, fd};
    self->epoll = options->epoll;
    self->mark = options->mark;
    self->asks = asks;
    self->awaits_hang_up = options->awaits_hang_up;
    self->full = true;
    self->scratch = zmtp_chunk_new (SCRATCH_BYTES);
    self->stream.fd = fd;
    zmtp_init_dealer (&self->stream.zmtp, options->frame_bytes_max, &self->stream.unsent);
    self->stream.zmtp.greets_at_once = !asks; // The relay of allow-plain waits for our mechanism.
    if ((connect (fd, &address.any, bytes) != 0 && errno != EINPROGRESS) ||
        s_watch (self, EPOLL_CTL_ADD) != 0) {
        int why = errno;
        s_close (&self->base, 0);
        errno = why;
        return NULL;
    }
    return &self->base;
}

client_wire_t *client_wire_plain_new (const client_wire_options_t *options)
{
    return s_new (options, false);
}

client_wire_t *client_wire_ask_new (const client_wire_options_t *options)
{
    return s_new (options, true);
}
