// etcd_ping - decides when a client's HTTP/2 ping is acknowledged. It does no I/O.
//
// Go's gRPC client measures the connection's bandwidth with pings. It sends one whenever it receives
// data and has no ping outstanding. If every ping were acknowledged at once, each small response would
// cost the gateway another read and another write. So a ping waits if it closely follows the last
// acknowledgement. It stops waiting when much is sent, because the client's window must then grow.

#ifndef ETCD_PING_H
#define ETCD_PING_H

#include <stddef.h>
#include <stdint.h>

enum {
    ETCD_PING_PERIOD_MS = 100,
    ETCD_PING_BYTES = 32 * 1024, // half of HTTP/2's initial window
};

// Zeroed: no ping has been acknowledged yet.
typedef struct {
    int64_t due_ms;    // The next ping waits until this time.
    size_t sent_bytes; // since the last acknowledgement
} etcd_ping_t;

// How long a ping must still wait; 0: acknowledge it now.
static inline int64_t etcd_ping_delay_ms (const etcd_ping_t *self, int64_t now_ms)
{
    return self->sent_bytes < ETCD_PING_BYTES && now_ms < self->due_ms ? self->due_ms - now_ms : 0;
}

static inline void etcd_ping_note_acknowledged (etcd_ping_t *self, int64_t now_ms)
{
    *self = (etcd_ping_t){.due_ms = now_ms + ETCD_PING_PERIOD_MS};
}

#endif // ETCD_PING_H
