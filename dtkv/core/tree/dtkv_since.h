// dtkv_since - hides from a reader the values that were replaced before it got its permission, or too long ago.
//
// Like dtkv_erasures.h, it is asked by each read of the past. The time of a permission is that of the rules'
// group, so an entry that is known to have followed the rules in this group's log needs no clock.

#ifndef DTKV_SINCE_H
#define DTKV_SINCE_H

#include "dtkv/core/tree/dtkv_history.h"
#include "dtkv/core/tree/dtkv_history_dates.h"
#include "dtkv/core/tree/dtkv_setbacks.h"
#include "raft/session/dtkv_access_since.h"

// The pointers are borrowed. `dates`, `setbacks` and `pacer` may be NULL.
typedef struct {
    uint64_t since_ms;    // When the permission began; 0 if it has no limit.
    uint64_t rules_index; // All later entries were applied under the reader's rules.
    const dtkv_history_t *history;
    const dtkv_history_dates_t *dates;
    const dtkv_setbacks_t *setbacks;
    struct raft_pacer *pacer;
    uint64_t age_ms; // Unless it is 0, `since_ms` is so long ago, and is no permission's.
} dtkv_since_t;

// The `rules_index` of a group whose own rules have last changed at an index. Reads may be judged by newer ones.
uint64_t dtkv_since_rules_index (const dtkv_access_t *own, const dtkv_access_t *judging,
                                 uint64_t index);

// Whether an entry may have come before the permission.
static inline bool dtkv_since_follows (const dtkv_since_t *self, dtkv_dated_t entry)
{
    return self->since_ms != 0 && entry.index <= self->rules_index &&
           entry.wall_ms <= self->since_ms;
}

// The last entry after an index that may have come before the permission; or 0.
uint64_t dtkv_since_index (const dtkv_since_t *self, uint64_t after);

// Whether an event has replaced or removed something, at or before the result of that function.
bool dtkv_since_hides (uint64_t index, const dtkv_event_t *event);

// The index of the last hidden event at or below a path that came after an index; or 0.
uint64_t dtkv_since_last (const dtkv_since_t *self, msgpack_slice_t path, uint64_t after);

// Refuse a read that would show a hidden event. Returns the code.
int dtkv_since_refuse (const dtkv_since_t *self, dt_buffer_t *why);

#endif // DTKV_SINCE_H
