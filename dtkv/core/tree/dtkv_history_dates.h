// dtkv_history_dates - when the entries in a history were written, for events that do not show it.
//
// The event of a put has its time, but that of a removal has none. Like the history, these dates are local
// to a node. They are not saved with it. There is at most one for each entry in the history,
// and one for the entry with which an empty history begins.

#ifndef DTKV_HISTORY_DATES_H
#define DTKV_HISTORY_DATES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"

// All zero is empty.
typedef struct dtkv_history_dates {
    dt_buffer_t dates; // Both their indexes and their times ascend.
    size_t dropped;    // So many at the start are no longer needed.
    bool is_cut;       // dtkv_history_dates_limit has dropped some.
    // In a replay: the state at this index, with which it began, was current at this time.
    uint64_t opening_index, opening_ms;
} dtkv_history_dates_t;

void dtkv_history_dates_deinit (dtkv_history_dates_t *self);

// An entry, and so all before it, had been written by `wall_ms`. Indexes must ascend.
void dtkv_history_dates_add (dtkv_history_dates_t *self, uint64_t index, uint64_t wall_ms);

// Drop the dates of the entries up to `floor`.
void dtkv_history_dates_trim (dtkv_history_dates_t *self, uint64_t floor);

// Drop the oldest dates until there are at most `count_max`.
void dtkv_history_dates_limit (dtkv_history_dates_t *self, size_t count_max);

// The time of the last entry up to an index that has a date, or 0.
uint64_t dtkv_history_dates_latest (const dtkv_history_dates_t *self, uint64_t index);

// The last index that is known to have been written by `wall_ms`, or 0.
uint64_t dtkv_history_dates_find (const dtkv_history_dates_t *self, uint64_t wall_ms);

// The time of an entry that was added; 0 if it has no date.
uint64_t dtkv_history_dates_time_of (const dtkv_history_dates_t *self, uint64_t index);

// The first index that has a date, or 0.
uint64_t dtkv_history_dates_first (const dtkv_history_dates_t *self);

#endif // DTKV_HISTORY_DATES_H
