// What a stream with parts is told about transactions across groups, so that its client can give each of
// them as one write (docs/design/sharding.md).

#include "base/dt_planted.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "dtkv/core/watch/dtkv_watch_private.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    TIE_OPERATION = 3, // In the place of an event's kind.
    PATH_COST = 32,    // Of the budget, for a path that is compared with the watch.
};

// Whether a change at or below a path may be one that the watch covers.
static bool s_concerns (dtkv_watches_t *self, const watch_t *watch, msgpack_slice_t path)
{
    const watch_place_t *place = watch->place;
    self->budget -= PATH_COST;
    return watch_covers (watch, path.data, path.bytes) ||
           dtkv_path_is_below (place->path, place->path_bytes, path.data, path.bytes);
}

static bool s_concerns_any (dtkv_watches_t *self, const watch_t *watch, msgpack_slice_t paths)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (paths.data, paths.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        if (cursor.rc == 0 && s_concerns (self, watch, path)) {
            return true;
        }
    }
    return false;
}

void watch_add_tie (dtkv_watches_t *self, watch_t *watch, uint64_t index)
{
    const msgpack_slice_t tie = dtkv_history_tie_of (&self->view.mirror.history, index);
    msgpack_cursor_t cursor = dtkv_cursor_of (tie.data, tie.bytes);
    dt_buffer_t others = {0};
    uint32_t count = 0;
    uint64_t ticket = 0;
    for (dtkv_tie_member_t member; dtkv_tie_next (&cursor, &member);) {
        if (member.group == self->view.group) {
            ticket = member.ticket;
        } else if (s_concerns_any (self, watch, member.paths)) {
            msgpack_write_uint (&others, member.group);
            msgpack_write_uint (&others, member.ticket);
            count++;
        }
    }
    if (count > 0) {
        watch_add_head (self, watch, index, 4 + 2 * count);
        msgpack_write_uint (&self->items, TIE_OPERATION);
        msgpack_write_uint (&self->items, ticket);
        dt_buffer_append (&self->items, others.data, others.bytes);
    }
    dt_buffer_deinit (&others);
}

// The lowest ticket of a transaction in doubt that writes where the watch looks; UINT64_MAX if there is none.
static uint64_t s_first_doubt (dtkv_watches_t *self, const watch_t *watch)
{
    watch_parts_t *parts = watch->stream->parts;
    const watch_view_t *view = &self->view;
    if (view->doubts.bytes == 0) {
        return UINT64_MAX;
    }
    if (parts->doubts_index != view->doubts_index) {
        parts->doubts_index = view->doubts_index;
        parts->first_doubt = UINT64_MAX;
        msgpack_cursor_t cursor = dtkv_cursor_of (view->doubts.data, view->doubts.bytes);
        for (dtkv_tie_member_t doubt; dtkv_tie_next (&cursor, &doubt);) {
            if (doubt.ticket < parts->first_doubt && s_concerns_any (self, watch, doubt.paths)) {
                parts->first_doubt = doubt.ticket;
            }
        }
    }
    return parts->first_doubt;
}

watch_settled_t watch_settled (dtkv_watches_t *self, const watch_t *watch, uint64_t complete)
{
    // The view knows only the present holds, and not those at an earlier index.
    if (complete < self->view.applied || watch->until != 0) {
        return (watch_settled_t){0};
    }
    if (dt_planted (DT_PLANTED_WATCH_SETTLES_EARLY)) {
        return (watch_settled_t){complete, false};
    }
    const uint64_t doubt = s_first_doubt (self, watch);
    return (watch_settled_t){dtkv_least (self->view.settled, doubt - 1), doubt != UINT64_MAX};
}
