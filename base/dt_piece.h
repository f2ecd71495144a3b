// dt_piece - how much a bulk transfer sends or asks for in one round trip (docs/design/network.md).
//
// A piece should take about half a second. That is long beside a round trip, and short beside the
// timeouts. Pure: the caller measures the time.

#ifndef DT_PIECE_H
#define DT_PIECE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { DT_PIECE_BYTES_MIN = 64 * 1024, DT_PIECE_BYTES_MAX = 4 * 1024 * 1024 };

typedef struct {
    uint32_t bytes;       // Of the next piece.
    uint32_t usual_bytes; // Of the first piece. Nodes of every version accept this size.
    bool is_fixed;        // The size no longer changes.
} dt_piece_t;

static inline dt_piece_t dt_piece (uint32_t usual_bytes)
{
    return (dt_piece_t) {usual_bytes, usual_bytes, false};
}

// Choose the next size, after a piece of `bytes` has taken so long.
void dt_piece_note (dt_piece_t *self, size_t bytes, int64_t elapsed_ns);

// Keep to the usual size from now on, because a piece has failed. Returns whether that piece had another
// size, so that it is worth asking again.
bool dt_piece_fall_back (dt_piece_t *self);

#endif // DT_PIECE_H
