#include "raft/core/raft_moments.h"

#include <string.h>

#include "base/dt_memory.h"

enum { SPARE = 16 };

static uint32_t s_count_below (const raft_moments_t *self, raft_index_t index)
{
    uint32_t low = 0, high = self->count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (self->items[middle].index < index) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void raft_moments_note (raft_moments_t *self, raft_moment_t moment, raft_index_t handed)
{
    self->count = s_count_below (self, moment.index);
    if (self->count == self->capacity) {
        const uint32_t old = s_count_below (self, handed + 1);
        self->count -= old;
        if (old > 0) {
            memmove (self->items, self->items + old, self->count * sizeof *self->items);
        }
        self->capacity = 2 * self->count + SPARE;
        self->items = dt_realloc (self->items, self->capacity * sizeof *self->items);
    }
    self->items[self->count++] = moment;
}

raft_moment_t raft_moments_find (const raft_moments_t *self, raft_index_t index)
{
    const uint32_t at = s_count_below (self, index);
    return at < self->count ? self->items[at] : (raft_moment_t){0};
}
