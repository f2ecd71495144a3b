// sim_rate - the limited bandwidth of a link or a disk, which carries one thing after the other.

#ifndef SIM_RATE_H
#define SIM_RATE_H

#include <stdint.h>

typedef struct {
    uint64_t bytes_per_second; // 0: no limit.
    int64_t free_ns;           // It is busy, or paused, until then.
} sim_rate_t;

// Queue some bytes. Returns how long it takes until they are through.
static inline int64_t sim_rate_take (sim_rate_t *self, uint64_t bytes, int64_t now_ns)
{
    self->free_ns = self->free_ns > now_ns ? self->free_ns : now_ns;
    if (self->bytes_per_second > 0) {
        self->free_ns += (int64_t) (bytes * 1000000000 / self->bytes_per_second);
    }
    return self->free_ns - now_ns;
}

#endif // SIM_RATE_H
