#include "transport/security/pending_handshakes.h"

#include <stdlib.h>

#include "base/dt_memory.h"

enum {
    // The greeting has 64 bytes and a ROUTER's READY 43. Anything more is a reply.
    PLAIN_WRITTEN_MAX = 110,
};

// Longer than ZMQ_HANDSHAKE_IVL of any listener: a connection that is still there has finished.
#define PLAIN_HANDSHAKE_NS INT64_C (6000000000)

void pending_handshakes_deinit (pending_handshakes_t *self)
{
    free (self->items);
    *self = (pending_handshakes_t){.encrypted = self->encrypted};
}

void pending_handshakes_add (pending_handshakes_t *self, const pending_handshake_t *connection)
{
    size_t at = 0;
    while (at < self->count && self->items[at].fd != connection->fd) {
        at++;
    }
    if (at == self->capacity) {
        self->capacity = 2 * self->capacity + 16;
        self->items = dt_realloc (self->items, self->capacity * sizeof *self->items);
    }
    self->items[at] = *connection;
    self->count += at == self->count;
}

static size_t s_unmatched (const pending_handshakes_t *self)
{
    size_t count = 0;
    for (size_t i = 0; i < self->count; i++) {
        count += !self->items[i].is_matched;
    }
    return count;
}

// The match leaves the table with its connection, so a wrong guess is forgotten within seconds.
void pending_handshakes_succeeded (pending_handshakes_t *self)
{
    pending_handshake_t *newest = NULL;
    for (size_t i = 0; i < self->count; i++) {
        pending_handshake_t *item = &self->items[i];
        if (!item->is_matched && (!newest || item->accepted_ns >= newest->accepted_ns)) {
            newest = item;
        }
    }
    if (newest) {
        newest->is_matched = true;
    }
    if (s_unmatched (self) == 0) {
        self->count = 0;
    }
}

static size_t s_enforce_encrypted (pending_handshakes_t *self, const pending_handshake_ops_t *ops)
{
    size_t closed = 0;
    for (size_t i = self->count; i-- > 0;) {
        pending_handshake_t *item = &self->items[i];
        bool is_pending =
            ops->measure (item) && item->written <= PENDING_HANDSHAKE_ENCRYPTED_WRITTEN_MAX;
        bool is_over = is_pending && item->received > PENDING_HANDSHAKE_BYTES_MAX;
        if (is_over) {
            ops->close (item);
            closed++;
        }
        if (is_over || !is_pending) {
            *item = self->items[--self->count];
        }
    }
    return closed;
}

// What a plain connection holds if its handshake is unfinished; 0 if that is little, or if it has
// certainly finished: it got a reply, or it sent more than one frame can have.
static uint64_t s_suspect_bytes (const pending_handshake_t *item)
{
    bool is_suspect = item->written <= PLAIN_WRITTEN_MAX &&
                      item->received > PENDING_HANDSHAKE_BYTES_MAX &&
                      item->received <= item->frame_bytes_max + PENDING_HANDSHAKE_BYTES_MAX;
    return is_suspect ? item->received : 0;
}

static int s_largest_first (const void *one, const void *other)
{
    uint64_t one_bytes = s_suspect_bytes (one);
    uint64_t other_bytes = s_suspect_bytes (other);
    return (one_bytes < other_bytes) - (one_bytes > other_bytes);
}

static size_t s_enforce_plain (pending_handshakes_t *self, const pending_handshake_ops_t *ops,
                               int64_t now_ns)
{
    for (size_t i = self->count; i-- > 0;) {
        pending_handshake_t *item = &self->items[i];
        if (now_ns - item->accepted_ns > PLAIN_HANDSHAKE_NS || !ops->measure (item)) {
            *item = self->items[--self->count];
        }
    }
    size_t unfinished = s_unmatched (self);
    if (unfinished == 0) {
        self->count = 0;
        return 0;
    }
    qsort (self->items, self->count, sizeof *self->items, s_largest_first);
    uint64_t held = 0;
    for (size_t i = 0; i < unfinished; i++) {
        held += s_suspect_bytes (&self->items[i]);
    }
    if (held <= PENDING_HANDSHAKES_PLAIN_BYTES_MAX) {
        return 0;
    }
    // Close them all. If some stayed they would fill the limit again and again, each time in new
    // pages, and malloc keeps freed pages resident.
    size_t closed = 0;
    while (closed < unfinished && s_suspect_bytes (&self->items[closed]) > 0) {
        ops->close (&self->items[closed++]);
    }
    for (size_t i = closed; i-- > 0;) {
        self->items[i] = self->items[--self->count];
    }
    return closed;
}

size_t pending_handshakes_enforce (pending_handshakes_t *self, const pending_handshake_ops_t *ops,
                                   int64_t now_ns)
{
    return self->encrypted ? s_enforce_encrypted (self, ops) : s_enforce_plain (self, ops, now_ns);
}
