// What the move of a subtree to or from another group means for watches.
//
// A watch in a subtree that has left gets the changes before the switch, and is then sent on to the
// target. A watch above a subtree that has left or arrived gets no event for each key that it loses or
// gains. A copy that its client keeps would be wrong, so it is treated like a watch that has lagged,
// unless it has asked for moves to be reported. It then gets one event for the subtree, and continues.
//
// All this is for watches without parts. dtkv_watch_stop.c has the rules for the others.

#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/core/watch/dtkv_watch_private.h"
#include "raft/session/dtkv_helpers.h"

bool watch_spans_switch (const dtkv_switch_t *moved, msgpack_slice_t path, uint32_t depth,
                         const dtkv_range_t *range)
{
    if (depth < 2 || !dtkv_switch_is_below (moved, path.data, path.bytes)) {
        return false;
    }
    const msgpack_slice_t name =
        dtkv_child_name (path.bytes, (msgpack_slice_t){moved->path, moved->path_bytes});
    return !range || dtkv_range_has (range, name.data, name.bytes);
}

bool watch_is_switch (const dtkv_watches_t *self, const dtkv_event_t *event)
{
    const dtkv_switches_t *switches = &self->view.switches;
    for (uint32_t i = switches->count; i > 0 && switches->items[i - 1].index >= event->index; i--) {
        const dtkv_switch_t *moved = &switches->items[i - 1];
        if (moved->index == event->index) {
            return moved->path_bytes == event->path_bytes &&
                   dtkv_switch_covers (moved, event->path, event->path_bytes);
        }
    }
    return false;
}

void watch_stop_at_switch (dtkv_watches_t *self, watch_t *watch, const dtkv_switch_t *moved)
{
    dt_assert (watch->until == 0);
    dt_assert (moved->index > 1);
    const bool is_inside = dtkv_switch_covers (moved, watch->place->path, watch->place->path_bytes);
    watch->until = moved->index - 1;
    watch->until_group = moved->group;
    watch->until_bytes = is_inside ? moved->path_bytes : 0;
    watch_sweep_begin (self, watch->stream, WATCH_SWEEP_MOUNTS);
}

static bool s_concerns (const dtkv_switch_t *moved, const watch_t *watch)
{
    const watch_place_t *place = watch->place;
    const msgpack_slice_t path = {place->path, place->path_bytes};
    const bool has_left = !moved->is_arrival && dtkv_switch_covers (moved, path.data, path.bytes);
    // Initial state that is half sent has to begin again in any case.
    const bool misses =
        (!watch->reports_moves || watch->paging) &&
        watch_spans_switch (moved, path, watch->depth, place->range ? &place->range->names : NULL);
    // A sweep that begins again also visits the watches that were added after its first move.
    return moved->index > watch->after && (has_left || misses);
}

void watch_visit_for_switches (dtkv_watches_t *self, watch_t *watch)
{
    const dtkv_switches_t *switches = &self->view.switches;
    if (watch->stream->parts) {
        watch_judge_switches (self, watch, watch->stream->switch_index);
        return;
    }
    uint32_t i = switches->count;
    while (i > 0 && switches->items[i - 1].index > watch->stream->switch_index) {
        i--;
    }
    for (; i < switches->count && watch->until == 0; i++) {
        if (s_concerns (&switches->items[i], watch)) {
            watch_stop_at_switch (self, watch, &switches->items[i]);
        }
    }
}

bool watch_is_blind (dtkv_watches_t *self, const watch_t *watch)
{
    uint32_t position = 0;
    return !watch->stream->parts && !watch->reports_moves && watch->depth >= 2 &&
           watch_next_mount (self, watch, &position);
}

void watch_hear_switches (dtkv_watches_t *self)
{
    const dtkv_switches_t *switches = &self->view.switches;
    const uint64_t newest = switches->count > 0 ? switches->items[switches->count - 1].index : 0;
    if (newest <= self->switch_index) {
        return;
    }
    for (watch_stream_t *stream = self->registry.tick_first; stream; stream = stream->tick_next) {
        if (!stream->sweeps[WATCH_SWEEP_SWITCH]) {
            stream->switch_index = self->switch_index;
        }
        watch_sweep_begin (self, stream, WATCH_SWEEP_SWITCH);
    }
    self->switch_index = newest;
}
