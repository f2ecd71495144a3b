// migrator_pace - how large the pages of a move are, and how long it rests between them.
//
// Pure: the caller measures the time.

#ifndef MIGRATOR_PACE_H
#define MIGRATOR_PACE_H

#include "base/dt_piece.h"

enum { MIGRATOR_PAGE_BYTES_MAX = 1024 * 1024 };

typedef struct {
    bool is_hurried;    // Large pages are wanted, although clients wait longer behind them.
    dt_piece_t piece;   // What the way to the target carries in good time.
    int64_t latency_ns; // Of a small step in the target; 0 if the target is near.
} migrator_pace_t;

// The pace at the start of an attempt. Note at least one step before the first page.
migrator_pace_t migrator_pace (void);

// The target has answered a small step, or stored a page, after so long.
void migrator_pace_note_step (migrator_pace_t *self, int64_t took_ns);
void migrator_pace_note_page (migrator_pace_t *self, size_t bytes, int64_t took_ns);

// The size of the next page.
size_t migrator_pace_page_bytes (const migrator_pace_t *self);

// The clients' turn in nanoseconds, after a page of the first pass took so long to make and store. They
// have had the latency already. If that was more than their share, it returns 0 and the pages grow.
int64_t migrator_pace_rest (migrator_pace_t *self, int64_t took_ns);

#endif // MIGRATOR_PACE_H
