#include "dtkv/core/ops/dtkv_diff_writes.h"

#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/tree/dtkv_focus.h"
#include "dtkv/core/tree/dtkv_tie.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_past.h"

enum { ITEM_BYTES = 96 }; // Beside its texts and values.

bool dtkv_diff_lists_writes (const dtkv_request_t *request)
{
    return request->scan.marked[0] != 0 && protocol_past_lists_writes (request->flags);
}

static void s_write_state (dt_buffer_t *out, const uint8_t *image, size_t bytes, bool with_value)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (image, bytes);
    (void) msgpack_cursor_array (&cursor);
    if (bytes == 0 || (msgpack_cursor_uint (&cursor) & DTKV_NODE_DIRECTORY)) {
        msgpack_write_uint (out, bytes == 0 ? DTKV_STATE_ABSENT : DTKV_STATE_DIRECTORY);
    } else if (with_value && msgpack_cursor_has_bytes (&cursor)) {
        const msgpack_slice_t value = msgpack_cursor_bytes (&cursor);
        msgpack_write_bin (out, value.data, (uint32_t) value.bytes);
    } else {
        msgpack_write_bin (out, "", 0);
    }
}

// What one write did to a path, in one event or several.
typedef struct {
    const dtkv_event_t *first, *last;
    const dtkv_event_t *creation; // The last one; or NULL.
} s_write_t;

// The path that a created node was renamed from. A dot stands for one that the caller may not read.
static void s_write_source (dt_buffer_t *out, const dtkv_view_t *view, const dtkv_event_t *event)
{
    const dtkv_permit_t *permit = view->permit;
    dt_buffer_t from = {};
    if (event &&
        dtkv_renames_find_source (
            &view->history->renames,
            (dtkv_renames_event_t){event->index, event->position, dtkv_event_path (event)},
            &from) &&
        permit &&
        !dtkv_access_may (permit->access, permit->who, PROTOCOL_RIGHT_READ, from.data,
                          from.bytes)) {
        dtkv_buffer_set (&from, ".", 1);
    }
    msgpack_write_bin (out, from.data, (uint32_t) from.bytes);
    dt_buffer_deinit (&from);
}

// What the shares of one transaction have in common, and when this group voted; the home has not.
static void s_write_tie (dt_buffer_t *out, msgpack_slice_t tie)
{
    msgpack_cursor_t members = dtkv_cursor_of (tie.data, tie.bytes);
    dtkv_tie_member_t home = {};
    uint64_t vote_ms = 0;
    (void) dtkv_tie_next (&members, &home);
    for (dtkv_tie_member_t member; dtkv_tie_next (&members, &member);) {
        vote_ms = member.group == 0 ? member.ticket : vote_ms;
    }
    msgpack_write_uint (out, home.ticket);
    msgpack_write_uint (out, home.group);
    msgpack_write_uint (out, vote_ms);
}

static void s_write_item (dt_buffer_t *out, const dtkv_view_t *view, s_write_t own, uint32_t flags,
                          bool is_gap)
{
    const dtkv_event_t *event = own.first;
    const dtkv_focus_write_t write = dtkv_focus_find (view->history->focus, event->index);
    const bool with_values = !(flags & PROTOCOL_FLAG_KEYS_ONLY);
    const msgpack_slice_t tie = dtkv_history_tie_of (view->history, event->index);
    msgpack_write_array (out, tie.bytes > 0 ? 13 : 10);
    msgpack_write_uint (out, write.index);
    msgpack_write_uint (out, write.wall_ms);
    msgpack_write_uint (out, write.writer);
    msgpack_write_bin (out, write.name.data, (uint32_t) write.name.bytes);
    msgpack_write_bin (out, write.message.data, (uint32_t) write.message.bytes);
    msgpack_write_bool (out, !is_gap);
    msgpack_write_bin (out, event->path, event->path_bytes);
    if (is_gap) {
        msgpack_write_uint (out, DTKV_STATE_UNKNOWN);
        msgpack_write_uint (out, DTKV_STATE_UNKNOWN);
    } else {
        s_write_state (out, dtkv_event_before (event), event->before_bytes, with_values);
        s_write_state (out, dtkv_event_after (own.last), own.last->after_bytes, with_values);
    }
    s_write_source (out, view, own.last->after_bytes > 0 ? own.creation : nullptr);
    if (tie.bytes > 0) {
        s_write_tie (out, tie);
    }
}

static size_t s_item_bytes (const dtkv_view_t *view, const dtkv_event_t *event, uint32_t flags)
{
    const dtkv_focus_write_t write = dtkv_focus_find (view->history->focus, event->index);
    const size_t values = (size_t) event->before_bytes + event->after_bytes;
    return ITEM_BYTES + write.name.bytes + write.message.bytes + event->path_bytes +
           (flags & PROTOCOL_FLAG_KEYS_ONLY ? 0 : values);
}

// Take the events of the next write. It has none if they are all of mount points.
static s_write_t s_take_write (const dtkv_view_t *view, dtkv_changes_t *changes)
{
    s_write_t own = {};
    for (const uint64_t index = changes->at->first->index;
         changes->at < changes->end && changes->at->first->index == index; changes->at++) {
        const dtkv_event_t *event = changes->at->first;
        if (!dtkv_event_is_of_mount (event)) {
            own = (s_write_t){own.first ? own.first : event, event,
                              event->before_bytes == 0 ? event : own.creation};
        }
        raft_pacer_charge (view->tree->pacer, DTKV_COST_ITEM_NS);
    }
    return own;
}

uint32_t dtkv_diff_write_each (const dtkv_view_t *view, const dtkv_request_t *request,
                               dtkv_changes_t changes, dt_buffer_t *out)
{
    const dtkv_changed_t *first = changes.end;
    for (size_t bytes = 0; first > changes.at && (bytes <= request->bytes_max ||
                                                  first[-1].first->index == first->first->index);) {
        bytes += s_item_bytes (view, (--first)->first, request->flags);
    }
    uint32_t count = first > changes.at;
    if (first > changes.at) {
        s_write_item (out, view, (s_write_t){.first = first[-1].first, .last = first[-1].first},
                      request->flags, true);
    }
    for (changes.at = first; changes.at < changes.end;) {
        const s_write_t own = s_take_write (view, &changes);
        if (own.first && (own.first->before_bytes > 0 || own.last->after_bytes > 0)) {
            s_write_item (out, view, own, request->flags, false);
            count++;
        }
    }
    return count;
}
