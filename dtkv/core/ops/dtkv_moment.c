#include "dtkv/core/ops/dtkv_moment.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_erasures.h"
#include "dtkv/core/tree/dtkv_switches.h"
#include "raft/session/dtkv_cost.h"

void dtkv_moment_add (dt_buffer_t *moment, uint32_t group, uint64_t index)
{
    dt_buffer_t old = *moment;
    *moment = (dt_buffer_t){0};
    msgpack_cursor_t cursor = dtkv_cursor_of (old.data, old.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const uint64_t other = msgpack_cursor_uint (&cursor), at = msgpack_cursor_uint (&cursor);
        if (other == group) {
            index = dtkv_most (index, at);
        } else {
            msgpack_write_uint (moment, other);
            msgpack_write_uint (moment, at);
        }
    }
    msgpack_write_uint (moment, group);
    msgpack_write_uint (moment, index);
    dt_buffer_deinit (&old);
}

// UINT64_MAX if the moment lacks the group.
static uint64_t s_index_of (msgpack_slice_t moment, uint32_t group)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (moment.data, moment.bytes);
    while (msgpack_cursor_left (&cursor) > 0 && cursor.rc == 0) {
        const uint64_t other = msgpack_cursor_uint (&cursor), at = msgpack_cursor_uint (&cursor);
        if (other == group && cursor.rc == 0) {
            return at;
        }
    }
    return UINT64_MAX;
}

// Returns whether the history has all changes to the list's paths after *index.
static bool s_reaches (const dtkv_view_t *view, const dtkv_request_t *list, uint64_t *index)
{
    if (*index >= view->applied_index) {
        return *index == view->applied_index;
    }
    const msgpack_slice_t path = {list->path.data, list->path.bytes};
    const dtkv_since_t since = dtkv_view_since (view, list);
    return dtkv_switches_look_back (view->switches, list->path.data, list->path.bytes,
                                    list->flags & PROTOCOL_FLAG_RECURSIVE, index) &&
           view->tree->history && *index >= dtkv_history_oldest (view->history) &&
           !dtkv_erasures_last (&view->tree->erasures, view->history, path, *index,
                                view->tree->pacer) &&
           !dtkv_since_last (&since, path, *index);
}

// Returns false if the event has put some of the list's paths into another group, or taken them from one.
static bool s_take (dtkv_moment_t *self, const dtkv_request_t *list, const dtkv_event_t *event)
{
    const dtkv_path_t *top = &list->path;
    if (dtkv_path_is_below (top->data, top->bytes, event->path, event->path_bytes)) {
        self->itself = !self->itself && event->path_bytes == top->bytes ? event : self->itself;
        return !dtkv_event_is_of_mount (event);
    }
    if (!dtkv_path_is_below (event->path, event->path_bytes, top->data, top->bytes)) {
        return true;
    }
    const bool is_recursive = list->flags & PROTOCOL_FLAG_RECURSIVE;
    const size_t skip = top->bytes + (top->bytes > 0), bytes = event->path_bytes - skip;
    if ((is_recursive || !memchr (event->path + skip, '.', bytes)) &&
        dtkv_path_compare (event->path + skip, bytes, list->after.data, list->after.bytes) > 0) {
        self->events[self->count++].event = event;
    }
    return !is_recursive || !dtkv_event_is_of_mount (event);
}

int dtkv_moment_init (dtkv_moment_t *self, const dtkv_view_t *view, const dtkv_request_t *list)
{
    const dtkv_history_t *history = view->history;
    uint64_t index = s_index_of (list->list.moment, view->tree->group_id);
    bool is_known = s_reaches (view, list, &index);
    uint64_t position = is_known ? dtkv_history_find (history, index) : history->next;
    *self = (dtkv_moment_t){.events =
                                dt_malloc ((history->next - position + 1) * sizeof *self->events)};
    for (; is_known && position < history->next; position++) {
        raft_pacer_charge (view->tree->pacer, DTKV_COST_VISIT_NS);
        is_known = s_take (self, list, dtkv_history_at (history, position));
    }
    if (!is_known) {
        dtkv_moment_deinit (self);
        return dtkv_refuse (view->why, DTKV_COMPACTED,
                            "the listing cannot continue in the state of its first page, because "
                            "the history does not reach that far or a subtree has changed groups; "
                            "list again, or raise history-bytes-max");
    }
    dtkv_events_sort (self->events, self->count, view->tree->pacer);
    return 0;
}

void dtkv_moment_deinit (dtkv_moment_t *self)
{
    free (self->events);
    *self = (dtkv_moment_t){0};
}
