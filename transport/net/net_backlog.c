#include "transport/net/net_backlog.h"

#include "base/dt_assert.h"

enum { MS_NS = 1000000, OVERDUE_MS = 2 * NET_BACKLOG_MS };

bool net_backlog_has_room (const net_backlog_t *self, uint64_t own_bytes)
{
    const uint64_t limit = net_backlog_limit (self);
    return self->bytes < limit || own_bytes * self->owners < limit;
}

void net_backlog_time (net_backlog_t *self, int64_t now_ns)
{
    if (self->timed_bytes > 0 || self->bytes == 0) {
        return;
    }
    if ((now_ns - self->timed_ns) / MS_NS >= NET_BACKLOG_FORGET_MS) {
        self->limit = 0;
    }
    self->timed_bytes = self->bytes;
    self->done_bytes = 0;
    self->timed_ns = now_ns;
}

void net_backlog_answered (net_backlog_t *self, uint64_t bytes, int64_t now_ns)
{
    dt_assert (self->bytes >= bytes);
    self->bytes -= bytes;
    self->done_bytes += bytes;
    const uint64_t taken_ms = 1 + (uint64_t) (now_ns - self->timed_ns) / MS_NS;
    // If the link has become slower, each answer would let in another write until the measurement ends.
    const bool is_overdue = taken_ms > OVERDUE_MS;
    if (self->timed_bytes == 0 || (self->done_bytes < self->timed_bytes && !is_overdue)) {
        return;
    }
    const uint64_t carried = self->done_bytes * NET_BACKLOG_MS / taken_ms;
    const uint64_t before = net_backlog_limit (self);
    if (taken_ms > NET_BACKLOG_MS) {
        self->limit = carried > NET_BACKLOG_BYTES_MIN ? carried : NET_BACKLOG_BYTES_MIN;
    } else {
        // A throttle lets a short burst pass at full speed, so one measurement proves only so much.
        const uint64_t proven = carried < 4 * self->done_bytes ? carried : 4 * self->done_bytes;
        self->limit = proven > before ? proven : before;
    }
    self->timed_bytes = 0;
    self->timed_ns = now_ns;
}
