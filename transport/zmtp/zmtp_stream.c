#include "transport/zmtp/zmtp_stream.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/dt_memory.h"

enum {
    PARTIAL_BYTES_MIN = 8 * 1024, // for a frame that is not whole, and some that follow it
    JOINED_BYTES = 1024,          // a body up to this is copied behind its header
    MOVED_BYTES_MIN = 16 * 1024,  // from here on moving memory is cheaper than copying it
    UNANSWERED_MIN = 3, // probes or retransmissions in a row before a peer may count as dead
};

zmtp_chunk_t *zmtp_chunk_new (size_t capacity)
{
    zmtp_chunk_t *self = dt_malloc (sizeof *self + capacity);
    atomic_init (&self->users, 1);
    self->capacity = capacity;
    return self;
}

void zmtp_chunk_release (void *chunk)
{
    zmtp_chunk_t *self = chunk;
    if (self && atomic_fetch_sub_explicit (&self->users, 1, memory_order_acq_rel) == 1) {
        free (self);
    }
}

void zmtp_stream_deinit (zmtp_stream_t *self)
{
    close (self->fd);
    zmtp_chunk_release (self->partial);
    dt_buffer_deinit (&self->unsent);
}

// --- receiving -----------------------------------------------------------------------------------

ptrdiff_t zmtp_stream_read (zmtp_stream_t *self, zmtp_chunk_t **scratch, zmtp_chunk_t **chunk)
{
    if (!self->partial && atomic_load_explicit (&(*scratch)->users, memory_order_acquire) > 1) {
        size_t capacity = (*scratch)->capacity;
        zmtp_chunk_release (*scratch);
        *scratch = zmtp_chunk_new (capacity);
    }
    *chunk = self->partial ? self->partial : *scratch;
    size_t before = self->partial ? self->partial_bytes : 0;
    ssize_t bytes;
    do {
        bytes = recv (self->fd, (*chunk)->data + before, (*chunk)->capacity - before, MSG_DONTWAIT);
    } while (bytes < 0 && errno == EINTR);
    if (bytes <= 0) {
        return bytes < 0 && errno == EAGAIN ? 0 : -1;
    }
    return (ptrdiff_t) before + bytes;
}

void zmtp_stream_keep (zmtp_stream_t *self, zmtp_chunk_t *chunk, size_t at, size_t end,
                       size_t wanted)
{
    self->partial_bytes = end - at;
    if (at == 0 && end > 0 && chunk == self->partial && wanted <= chunk->capacity) {
        return;
    }
    zmtp_chunk_t *before = self->partial;
    self->partial = NULL;
    if (end > at) {
        self->partial = zmtp_chunk_new (wanted > PARTIAL_BYTES_MIN ? wanted : PARTIAL_BYTES_MIN);
        memcpy (self->partial->data, chunk->data + at, end - at);
    }
    zmtp_chunk_release (before);
}

// --- sending -------------------------------------------------------------------------------------

// How many bytes the kernel took, from what it said.
static size_t s_taken (zmtp_stream_t *self, ssize_t result)
{
    if (result < 0 && errno != EAGAIN && errno != EINTR) {
        // Whoever reads learns of it, after what the other side still said. That one is told, too: after a
        // moment without memory the kernel would keep a connection that carries nothing any more.
        self->broken = true;
        (void) shutdown (self->fd, SHUT_WR);
    }
    return result < 0 ? 0 : (size_t) result;
}

static size_t s_write (zmtp_stream_t *self, const void *data, size_t bytes)
{
    return s_taken (self, send (self->fd, data, bytes, MSG_DONTWAIT | MSG_NOSIGNAL));
}

static size_t s_write_both (zmtp_stream_t *self, const uint8_t *header, size_t header_bytes,
                            const dt_buffer_t *body)
{
    uint8_t joined[ZMTP_PREFIX_BYTES_MAX + JOINED_BYTES];
    if (body->bytes == 0) {
        return s_write (self, header, header_bytes);
    }
    if (body->bytes <= JOINED_BYTES) {
        memcpy (joined, header, header_bytes);
        memcpy (joined + header_bytes, body->data, body->bytes);
        return s_write (self, joined, header_bytes + body->bytes);
    }
    struct iovec parts[] = {{(void *) header, header_bytes}, {body->data, body->bytes}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};
    return s_taken (self, sendmsg (self->fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL));
}

static void s_forget (zmtp_stream_t *self)
{
    dt_buffer_deinit (&self->unsent);
    self->sent = 0;
}

void zmtp_stream_add (zmtp_stream_t *self, const void *data, size_t bytes)
{
    if (self->sent > self->unsent.bytes / 2) {
        self->unsent.bytes -= self->sent;
        memmove (self->unsent.data, self->unsent.data + self->sent, self->unsent.bytes);
        self->sent = 0;
    }
    dt_buffer_append (&self->unsent, data, bytes);
}

void zmtp_stream_send (zmtp_stream_t *self, const uint8_t *header, size_t header_bytes,
                       dt_buffer_t *body)
{
    size_t taken =
        zmtp_stream_waiting (self) > 0 ? 0 : s_write_both (self, header, header_bytes, body);
    if (taken == header_bytes + body->bytes || self->broken) {
        dt_buffer_clear (body);
    } else if (taken >= header_bytes && body->bytes >= MOVED_BYTES_MIN) {
        self->unsent = *body;
        self->sent = taken - header_bytes;
        *body = (dt_buffer_t){0};
    } else {
        size_t of_header = taken < header_bytes ? taken : header_bytes;
        zmtp_stream_add (self, header + of_header, header_bytes - of_header);
        zmtp_stream_add (self, body->data + (taken - of_header), body->bytes - (taken - of_header));
        dt_buffer_clear (body);
    }
}

void zmtp_stream_flush (zmtp_stream_t *self)
{
    self->sent += s_write (self, self->unsent.data + self->sent, zmtp_stream_waiting (self));
    if (zmtp_stream_waiting (self) == 0 || self->broken) {
        s_forget (self);
    }
}

bool zmtp_stream_is_dead (const zmtp_stream_t *self, uint32_t silence_ms)
{
    struct tcp_info info = {0};
    socklen_t bytes = sizeof info;
    if (getsockopt (self->fd, IPPROTO_TCP, TCP_INFO, &info, &bytes) != 0 ||
        info.tcpi_last_ack_recv < silence_ms) {
        return false; // a unix socket has no such information, and its peer cannot vanish
    }
    // Probes of a closed window come up to two minutes apart, so silence alone proves nothing. Any
    // answer resets their count, but not that of retransmissions: a live peer that is short of memory
    // answers each one without taking the data. Its last answer is then at most one timeout old.
    const bool missed_one = info.tcpi_last_ack_recv > info.tcpi_rto / 1000 * 3 / 2;
    return info.tcpi_probes >= UNANSWERED_MIN ||
           (info.tcpi_retransmits >= UNANSWERED_MIN && missed_one);
}
