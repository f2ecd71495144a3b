// dtkv_flow - what a queue has to remember for turns, rates, parked keys and cancellations (docs/design/topics.md).
//
// It is all zero in a queue that uses none of them. Such a queue is stored as in version 0.3.0.

#ifndef DTKV_FLOW_H
#define DTKV_FLOW_H

#include "dtkv/core/modules/topics/dtkv_key_rates.h"

// What the last review has found in the parked keys. It is not stored, and changes no result.
typedef struct {
    bool
        is_current; // Since then, neither `reread_end` nor the rows have changed, except that counts grew.
    uint64_t share;  // The most jobs of a parked key, when the choice was made.
    size_t chosen;   // The position of the row to read again, or the number of rows.
    uint64_t lowest; // The lowest `at`.
} dtkv_parked_review_t;

typedef struct {
    uint64_t turn;         // In a fair queue, the key that has had the last turn.
    uint64_t wake_ms;      // When a rate lets the last take that got nothing have a job; or 0.
    uint64_t is_stalled;   // 1 if that take found the look-ahead full of jobs that cannot start.
    uint64_t reread_from;  // The keys that the leader should read again next,
    uint64_t reread_count; // and how many; or 0.
    uint64_t reread_end;   // Where the last such read has ended.

    // For each key whose later messages are not jobs yet. They are `count` of those from `at` up to the
    // queue's `next`. All jobs of the key are before `at`.
    dtkv_facts_t parked;

    // With a rate, `at` is the last start by the even schedule, in ns. The lower half of `count` has the
    // recent starts, and the upper half what a refund needs. It is zero before the first.
    dtkv_fact_t starts;
    dtkv_key_rates_t limited; // The same for each key that has recently started a job.
    dtkv_facts_t cancelled;   // The offsets that must not become jobs.
    dtkv_parked_review_t review;
} dtkv_flow_t;

// Leaves it zeroed.
void dtkv_flow_clear (dtkv_flow_t *self);
dtkv_flow_t dtkv_flow_copy (const dtkv_flow_t *self);

static inline size_t dtkv_flow_rows (const dtkv_flow_t *self)
{
    return self->parked.count + self->limited.count + self->cancelled.count;
}

static inline bool dtkv_flow_is_empty (const dtkv_flow_t *self)
{
    return !(self->turn | self->starts.count | self->wake_ms | self->is_stalled |
             self->reread_from | self->reread_count | self->reread_end | dtkv_flow_rows (self));
}

uint64_t dtkv_flow_digest (const dtkv_flow_t *self);

// Add to the times of the last starts, for a group with another clock. They can become negative.
void dtkv_flow_shift (dtkv_flow_t *self, uint64_t shift_ms);

// Whether it keeps its invariants in a queue with these offsets.
bool dtkv_flow_is_sound (const dtkv_flow_t *self, uint64_t first, uint64_t next, uint64_t end);

// It is stored as u64 x 6: the numbers above; u64 x 2: `starts`; u64 x 3: the sizes of the tables; and
// their rows.
void dtkv_flow_write (const dtkv_flow_t *self, dt_buffer_t *out);

// Returns its length, 0 if it is not complete yet, or DT_ERR_CORRUPT. *self is set only on success.
int64_t dtkv_flow_read (dtkv_flow_t *self, const uint8_t *data, size_t bytes);

#endif // DTKV_FLOW_H
