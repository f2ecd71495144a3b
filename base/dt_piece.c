#include "base/dt_piece.h"

enum {
    NEAR_NS = 10 * 1000000,   // Below this, larger pieces would only make a node's steps longer.
    QUICK_NS = 400 * 1000000, // Between this and SLOW_NS, the size stays.
    WANTED_NS = 500 * 1000000,
    SLOW_NS = 900 * 1000000,
    GROWTH_MAX = 4,
};

static uint64_t s_least (uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

void dt_piece_note (dt_piece_t *self, size_t bytes, int64_t elapsed_ns)
{
    if (self->is_fixed) {
        return;
    }
    uint64_t next = self->usual_bytes;
    if (elapsed_ns >= NEAR_NS) {
        next = s_least ((uint64_t) bytes * WANTED_NS / (uint64_t) elapsed_ns,
                        s_least (GROWTH_MAX * (uint64_t) bytes, DT_PIECE_BYTES_MAX));
    }
    // A short piece, such as the end of a file, is no reason to shrink.
    if ((next > self->bytes && elapsed_ns < QUICK_NS) || elapsed_ns > SLOW_NS) {
        self->bytes = next > DT_PIECE_BYTES_MIN ? (uint32_t) next : DT_PIECE_BYTES_MIN;
    }
}

bool dt_piece_fall_back (dt_piece_t *self)
{
    const bool was_unusual = self->bytes != self->usual_bytes;
    self->bytes = self->usual_bytes;
    self->is_fixed |= was_unusual;
    return was_unusual;
}
