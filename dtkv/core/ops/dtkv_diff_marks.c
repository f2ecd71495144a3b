#include "dtkv/core/ops/dtkv_diff_marks.h"

#include "dtkv/core/ops/dtkv_definition.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_types.h"

// Of one path. If it had more, the last item has no new name.
enum { RENAMES_MAX = 64 };

static uint64_t s_flags_before (const dtkv_event_t *event)
{
    msgpack_cursor_t image = dtkv_cursor_of (dtkv_event_before (event), event->before_bytes);
    (void) msgpack_cursor_array (&image);
    return msgpack_cursor_uint (&image);
}

static void s_write_node (dt_buffer_t *out, uint64_t flags, const dt_buffer_t *value)
{
    msgpack_write_array (out, 2);
    msgpack_write_uint (out, flags);
    msgpack_write_bin (out, value->data, (uint32_t) value->bytes);
}

static void s_write_item (dt_buffer_t *out, const dtkv_event_t *event, const dt_buffer_t *before,
                          bool has_after)
{
    msgpack_write_array (out, 4);
    msgpack_write_uint (out, has_after ? DTKV_DIFF_CHANGED : DTKV_DIFF_REMOVED);
    msgpack_write_bin (out, event->path, event->path_bytes);
    s_write_node (out, s_flags_before (event) & DTKV_NODE_DIRECTORY, before);
    if (has_after) {
        s_write_node (out, 0, &(dt_buffer_t){0});
    } else {
        msgpack_write_nil (out);
    }
}

static void s_add_secret (void *table, protocol_type_t member, const void *name, size_t bytes)
{
    if (protocol_type_mark (member) == PROTOCOL_MARK_SECRET) {
        protocol_types_set_traits (table, name, bytes,
                                   protocol_traits (PROTOCOL_TYPE_TEXT, PROTOCOL_MARK_SECRET));
    }
}

// Write an item with all names that one `%types` key listed as secret before any of its changes. If there
// are too many, it marks the directory. False if there are none.
static bool s_write_marks (const dtkv_view_t *view, dtkv_changes_t changes, dt_buffer_t *out)
{
    protocol_types_t table = {0};
    for (const dtkv_changed_t *each = changes.at;
         each < changes.end && table.names.bytes <= PROTOCOL_TYPES_PART_BYTES; each++) {
        const dtkv_event_t *event = each->first;
        msgpack_cursor_t image = dtkv_cursor_of (dtkv_event_before (event), event->before_bytes);
        (void) msgpack_cursor_array (&image);
        (void) msgpack_cursor_uint (&image);
        const msgpack_slice_t json = msgpack_cursor_bytes (&image);
        if (json.bytes > 0) {
            (void) protocol_types_read (json.data, json.bytes, s_add_secret, &table);
        }
        raft_pacer_charge (view->tree->pacer, DTKV_COST_ITEM_NS + 4 * json.bytes);
    }
    dt_buffer_t json = {0};
    dt_buffer_printf (&json, "{\"secret\":[%s",
                      table.names.bytes > PROTOCOL_TYPES_PART_BYTES ? "\".\"" : "");
    for (size_t i = 0; i < table.count && table.names.bytes <= PROTOCOL_TYPES_PART_BYTES; i++) {
        dt_buffer_append (&json, ",", i > 0);
        protocol_types_quote (&json, protocol_types_name (&table, i), table.items[i].bytes);
    }
    dt_buffer_printf (&json, "]}");
    const bool has_marks = table.count > 0;
    if (has_marks) {
        s_write_item (out, changes.at->first, &json, false);
    }
    dt_buffer_deinit (&json);
    protocol_types_deinit (&table);
    return has_marks;
}

bool dtkv_diff_lacks_renames (const dtkv_view_t *view, const dtkv_request_t *request,
                              dtkv_changes_t changes)
{
    const uint64_t unknown_index =
        request->scan.marked[0] ? view->history->renames.unknown_index : 0;
    for (; unknown_index != 0 && changes.at < changes.end; changes.at++) {
        raft_pacer_charge (view->tree->pacer, DTKV_COST_VISIT_NS);
        if (changes.at->first->index <= unknown_index && changes.at->first->after_bytes == 0) {
            return true;
        }
    }
    return false;
}

// A path that the caller may not read is left empty.
static uint32_t s_write_renames (const dtkv_view_t *view, dtkv_changes_t changes, dt_buffer_t *out)
{
    const dtkv_permit_t *permit = view->permit;
    dt_buffer_t to = {0}, last = {0};
    uint32_t count = 0;
    for (; changes.at < changes.end && count < RENAMES_MAX; changes.at++) {
        const dtkv_event_t *event = changes.at->first;
        const dtkv_renames_event_t removal = {event->index, event->position,
                                              dtkv_event_path (event)};
        if (event->after_bytes > 0 || !dtkv_renames_find (&view->history->renames, removal, &to) ||
            dtkv_slice_compare (dtkv_slice_of (&to), dtkv_slice_of (&last)) == 0) {
            continue;
        }
        dtkv_buffer_set (&last, to.data, to.bytes);
        if (++count == RENAMES_MAX ||
            (permit && !dtkv_access_may (permit->access, permit->who, PROTOCOL_RIGHT_READ, to.data,
                                         to.bytes))) {
            dt_buffer_clear (&to);
        }
        s_write_item (out, event, &to,
                      to.bytes > 0 && dtkv_tree_find (view->tree, to.data, to.bytes));
        raft_pacer_charge (view->tree->pacer, DTKV_COST_ITEM_NS);
    }
    dt_buffer_deinit (&to);
    dt_buffer_deinit (&last);
    return count;
}

uint32_t dtkv_diff_write_marks (const dtkv_view_t *view, const dtkv_request_t *request,
                                dtkv_changes_t changes, dt_buffer_t *out)
{
    const dtkv_event_t *first = changes.at->first;
    if (protocol_types_is_path (first->path, first->path_bytes)) {
        return s_write_marks (view, changes, out);
    }
    return request->scan.marked[0] ? s_write_renames (view, changes, out) : 0;
}
