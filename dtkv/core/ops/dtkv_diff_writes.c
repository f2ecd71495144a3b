#include "dtkv/core/ops/dtkv_diff_writes.h"

#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/tree/dtkv_focus.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_past.h"

enum { ITEM_BYTES = 64 }; // Beside its texts and values.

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

static void s_write_item (dt_buffer_t *out, const dtkv_view_t *view, const dtkv_event_t *event,
                          uint32_t flags, bool is_gap)
{
    const dtkv_focus_write_t write = dtkv_focus_find (view->history->focus, event->index);
    const bool with_values = !(flags & PROTOCOL_FLAG_KEYS_ONLY);
    msgpack_write_array (out, 10);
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
        s_write_state (out, dtkv_event_after (event), event->after_bytes, with_values);
    }
    msgpack_write_bin (out, "", 0);
}

static size_t s_item_bytes (const dtkv_view_t *view, const dtkv_event_t *event, uint32_t flags)
{
    const dtkv_focus_write_t write = dtkv_focus_find (view->history->focus, event->index);
    const size_t values = (size_t) event->before_bytes + event->after_bytes;
    return ITEM_BYTES + write.name.bytes + write.message.bytes + event->path_bytes +
           (flags & PROTOCOL_FLAG_KEYS_ONLY ? 0 : values);
}

uint32_t dtkv_diff_write_each (const dtkv_view_t *view, const dtkv_request_t *request,
                               dtkv_changes_t changes, dt_buffer_t *out)
{
    const dtkv_changed_t *first = changes.end;
    for (size_t bytes = 0; first > changes.at && bytes <= request->bytes_max;) {
        bytes += s_item_bytes (view, (--first)->first, request->flags);
    }
    uint32_t count = first > changes.at;
    if (first > changes.at) {
        s_write_item (out, view, first[-1].first, request->flags, true);
    }
    for (const dtkv_changed_t *each = first; each < changes.end; each++) {
        if (!dtkv_event_is_of_mount (each->first)) {
            s_write_item (out, view, each->first, request->flags, false);
            count++;
        }
        raft_pacer_charge (view->tree->pacer, DTKV_COST_ITEM_NS);
    }
    return count;
}
