#include "dtkv/core/tree/dtkv_setbacks.h"

#include <string.h>

#include "raft/session/dtkv_helpers.h"

static void s_join_oldest (dtkv_setbacks_t *self)
{
    dtkv_setback_t *items = self->items;
    items[1].first = items[0].first;
    items[1].from_ms = dtkv_most (items[0].from_ms, items[1].from_ms);
    items[1].to_ms = dtkv_least (items[0].to_ms, items[1].to_ms);
    memmove (items, items + 1, --self->count * sizeof *items);
}

void dtkv_setbacks_observe (dtkv_setbacks_t *self, uint64_t index, uint64_t wall_ms)
{
    if (wall_ms == 0) {
        return;
    }
    if (wall_ms < self->wall_ms) {
        if (self->count == DTKV_SETBACKS_MAX) {
            s_join_oldest (self);
        }
        self->items[self->count++] = (dtkv_setback_t){index, index, self->wall_ms, wall_ms};
    }
    self->wall_ms = wall_ms;
}

protocol_period_t dtkv_setbacks_period (const dtkv_setbacks_t *self, dtkv_dated_t entry,
                                        uint64_t now_ms)
{
    const uint64_t wall_ms = entry.wall_ms;
    bool was_ahead = now_ms != 0 && wall_ms > now_ms + PROTOCOL_SKEW_MS;
    bool was_behind = wall_ms == 0;
    for (const dtkv_setback_t *step = self->items; step < self->items + self->count; step++) {
        if (wall_ms >= step->to_ms && wall_ms <= step->from_ms) {
            was_ahead |= entry.index < step->last;
            // A clock that has not returned to its former time has been corrected.
            was_behind |= entry.index >= step->first && (now_ms == 0 || now_ms >= step->from_ms);
        }
    }
    return (protocol_period_t){was_ahead ? 0 : wall_ms, was_behind ? PROTOCOL_NEVER_MS : wall_ms};
}
