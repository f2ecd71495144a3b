#include "dtkv/core/tree/dtkv_since.h"

#include "base/dt_calendar.h"
#include "raft/machine/raft_pacer.h"
#include "raft/machine/raft_past_gauge.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_code.h"

typedef enum { EARLIER, UNDATED, LATER } s_order_t;

uint64_t dtkv_since_rules_index (const dtkv_access_t *own, const dtkv_access_t *judging,
                                 uint64_t index)
{
    return own == judging || dtkv_access_map_digest (own->rules, DTKV_NUMBERS_ALL) ==
                                 dtkv_access_map_digest (judging->rules, DTKV_NUMBERS_ALL)
               ? index
               : UINT64_MAX;
}

static s_order_t s_order (const dtkv_since_t *self, const dtkv_event_t *event)
{
    dtkv_dated_t entry = {event->index, dtkv_event_time_ms (event)};
    if (entry.wall_ms == 0 && self->dates) {
        entry.wall_ms = dtkv_history_dates_time_of (self->dates, event->index);
    }
    if (entry.wall_ms == 0) { // A key is not removed before it is written.
        return event->before_bytes > 0 &&
                       dtkv_image_modify_ms (dtkv_event_before (event), event->before_bytes) >
                           self->since_ms
                   ? LATER
                   : UNDATED;
    }
    if (self->setbacks) {
        entry.wall_ms = dtkv_setbacks_period (self->setbacks, entry, 0).earliest_ms;
    }
    return entry.wall_ms > self->since_ms ? LATER : EARLIER;
}

// The search goes backwards, because the times do not ascend if a clock was set back.
uint64_t dtkv_since_index (const dtkv_since_t *self, uint64_t after)
{
    if (self->since_ms == 0 || after >= self->rules_index) {
        return 0;
    }
    const dtkv_history_t *history = self->history;
    const uint64_t first = dtkv_history_find (history, after);
    uint64_t end = dtkv_history_find (history, self->rules_index);
    if (first == end) {
        return 0;
    }
    if (!(self->setbacks && self->setbacks->count > 0) &&
        s_order (self, dtkv_history_at (history, first)) == LATER) {
        return 0;
    }
    uint64_t doubted = 0; // The newest of the entries that no older one has shown to be later.
    for (; end > history->first && (end > first || doubted > after); end--) {
        const dtkv_event_t *event = dtkv_history_at (history, end - 1);
        const s_order_t order = s_order (self, event);
        raft_pacer_charge (self->pacer, DTKV_COST_VISIT_NS);
        doubted = order == LATER ? 0 : dtkv_most (doubted, event->index);
        if (order == EARLIER) {
            break;
        }
    }
    return doubted > after ? doubted : 0;
}

bool dtkv_since_hides (uint64_t index, const dtkv_event_t *event)
{
    return event->index <= index && event->before_bytes > 0 && !dtkv_event_is_of_mount (event);
}

uint64_t dtkv_since_last (const dtkv_since_t *self, msgpack_slice_t path, uint64_t after)
{
    const uint64_t index = dtkv_since_index (self, after);
    if (index == 0) {
        return 0;
    }
    const uint64_t first = dtkv_history_find (self->history, after);
    for (uint64_t end = dtkv_history_find (self->history, index); end > first; end--) {
        const dtkv_event_t *event = dtkv_history_at (self->history, end - 1);
        raft_pacer_charge (self->pacer, DTKV_COST_VISIT_NS);
        if (dtkv_path_is_below (event->path, event->path_bytes, path.data, path.bytes) &&
            dtkv_since_hides (index, event)) {
            return event->index;
        }
    }
    return 0;
}

int dtkv_since_refuse (const dtkv_since_t *self, dt_buffer_t *why)
{
    char time[DT_CALENDAR_BYTES];
    dt_calendar_write (self->since_ms + raft_past_margin_ms (self->age_ms), time);
    return dtkv_refuse (why, PROTOCOL_REASON_BEFORE_PAST,
                        "values there were replaced %s; the earliest time is %.*s",
                        self->age_ms
                            ? "longer ago than the node's past-age"
                            : "before you got your permission, which was not granted --with-past",
                        DT_CALENDAR_BYTES, time);
}
