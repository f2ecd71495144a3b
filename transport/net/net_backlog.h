// net_backlog - limits the bytes in a group's log that are not answered yet, to what its disks and
// links carry in NET_BACKLOG_MS. A small write then never waits much longer than that.
//
// The speed is measured by noting the backlog, and timing until so many bytes have been answered.
// That includes a round trip, so the limit grows until a distant link is full. Pure.

#ifndef NET_BACKLOG_H
#define NET_BACKLOG_H

#include <stdbool.h>
#include <stdint.h>

enum {
    NET_BACKLOG_MS = 500,
    NET_BACKLOG_FORGET_MS = 10000, // After a rest of this length, the speed is measured again.
    NET_BACKLOG_BYTES_FIRST = 1024 * 1024,
    NET_BACKLOG_BYTES_MIN = 256 * 1024,
};

// All zero: the log is idle, and its speed is not known.
typedef struct {
    uint64_t bytes;       // Sent on and not answered yet.
    uint32_t owners;      // The number of windows that share the limit.
    uint64_t limit;       // 0: not measured.
    uint64_t timed_bytes; // The backlog when the measurement began; 0: none is running.
    uint64_t done_bytes;  // Answered since then.
    int64_t timed_ns;     // When it began, or when the last one ended.
} net_backlog_t;

static inline uint64_t net_backlog_limit (const net_backlog_t *self)
{
    return self->limit ? self->limit : NET_BACKLOG_BYTES_FIRST;
}

// Whether an owner that has so many bytes in the log may add a write. Each has an equal share.
bool net_backlog_has_room (const net_backlog_t *self, uint64_t own_bytes);

// Call this after adding to `bytes`. It begins a measurement unless one is running.
void net_backlog_time (net_backlog_t *self, int64_t now_ns);

void net_backlog_answered (net_backlog_t *self, uint64_t bytes, int64_t now_ns);

#endif // NET_BACKLOG_H
