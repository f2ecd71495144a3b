// get_at and diff: what was, out of the history.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_diff_part.h"
#include "dtkv/core/tree/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_event_order.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_types.h"

static bool s_is_at (const dtkv_event_t *event, const dtkv_path_t *path)
{
    return event->path_bytes == path->bytes && memcmp (event->path, path->data, path->bytes) == 0;
}

static void s_decode_get_at (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->scan.index = msgpack_cursor_uint (&decoder->cursor);
    request->flags = dtkv_decoder_flags (decoder);
}

int dtkv_get_at (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const dtkv_history_t *history = view->history;
    if (!view->tree->history || request->scan.index < dtkv_history_oldest (history)) {
        msgpack_write_nil (reply);
        return DTKV_COMPACTED;
    }
    bool meta = request->flags & PROTOCOL_FLAG_META;
    uint64_t position = dtkv_history_find (history, request->scan.index);
    for (; position < history->next; position++) {
        // What was there before the first later change was there then.
        const dtkv_event_t *event = dtkv_history_at (history, position);
        raft_pacer_charge (view->tree->pacer, DTKV_COST_VISIT_NS);
        if (s_is_at (event, &request->path)) {
            dtkv_image_write (reply, dtkv_event_before (event), event->before_bytes,
                              !(request->flags & PROTOCOL_FLAG_NO_VALUES), meta);
            return event->before_bytes ? DTKV_SUCCESS : DTKV_NOT_FOUND;
        }
    }
    return dtkv_get (&(dtkv_view_t){.tree = view->tree}, request, reply);
}

// --- diff ----------------------------------------------------------------------------------------

enum { ONLY_MARKS = PROTOCOL_FLAG_PREVIOUS | PROTOCOL_FLAG_NO_VALUES };

// Events of a subtree in order of path and time.
typedef struct {
    dtkv_sorted_t *events; // owned
    size_t count;
} s_changes_t;

static s_changes_t s_collect (const dtkv_view_t *view, const dtkv_request_t *request,
                              const dtkv_diff_part_t *part)
{
    const dtkv_history_t *history = view->history;
    uint64_t first = dtkv_history_find (history, part->from);
    uint64_t end = dtkv_history_find (history, part->to);
    end = end < first ? first : end; // nothing lies between indexes the wrong way round
    s_changes_t changes = {.events = dt_malloc ((end - first + 1) * sizeof *changes.events)};
    for (uint64_t i = first; i < end; i++) {
        const dtkv_event_t *event = dtkv_history_at (history, i);
        raft_pacer_charge (view->tree->pacer, DTKV_COST_VISIT_NS);
        if (dtkv_path_is_below (event->path, event->path_bytes, request->path.data,
                                request->path.bytes) &&
            dtkv_path_compare (event->path, event->path_bytes, request->after.data,
                               request->after.bytes) > 0 &&
            (!request->scan.ticket.data || !dtkv_event_is_of_mount (event))) {
            changes.events[changes.count++].event = event;
        }
    }
    dtkv_events_sort (changes.events, changes.count, view->tree->pacer);
    return changes;
}

// `part` is NULL unless the client merges this item with those of other parts.
static void s_write_change (dt_buffer_t *out, const dtkv_event_t *first, const dtkv_event_t *last,
                            uint32_t flags, const dtkv_diff_part_t *part)
{
    bool values = !(flags & PROTOCOL_FLAG_KEYS_ONLY);
    bool meta = flags & PROTOCOL_FLAG_META;
    msgpack_write_array (out, part ? 6 : 4);
    msgpack_write_uint (out, !first->before_bytes ? DTKV_DIFF_CREATED
                             : !last->after_bytes ? DTKV_DIFF_REMOVED
                                                  : DTKV_DIFF_CHANGED);
    msgpack_write_bin (out, first->path, first->path_bytes);
    dtkv_image_write (out, dtkv_event_before (first), first->before_bytes, values, meta);
    dtkv_image_write (out, dtkv_event_after (last), last->after_bytes, values, meta);
    if (part) {
        msgpack_write_uint (out, dtkv_diff_part_order (part, first));
        msgpack_write_uint (out, dtkv_diff_part_order (part, last));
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
static bool s_write_marks (const dtkv_view_t *view, s_changes_t changes, dt_buffer_t *out)
{
    protocol_types_t table = {0};
    for (size_t i = 0; i < changes.count && table.names.bytes <= PROTOCOL_TYPES_PART_BYTES; i++) {
        const dtkv_event_t *event = changes.events[i].event;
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
        msgpack_write_array (out, 4);
        msgpack_write_uint (out, DTKV_DIFF_REMOVED);
        msgpack_write_bin (out, changes.events->event->path, changes.events->event->path_bytes);
        msgpack_write_array (out, 2);
        msgpack_write_uint (out, 0);
        msgpack_write_bin (out, json.data, (uint32_t) json.bytes);
        msgpack_write_nil (out);
    }
    dt_buffer_deinit (&json);
    protocol_types_deinit (&table);
    return has_marks;
}

static void s_decode_diff (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->scan.index = msgpack_cursor_uint (&decoder->cursor);
    request->scan.to_index = dtkv_decoder_optional (decoder, UINT64_MAX);
    request->flags = (uint32_t) dtkv_decoder_optional (decoder, ONLY_MARKS);
    dtkv_require (&decoder->cursor,
                  request->flags <= DTKV_FLAGS_ALL || request->flags == ONLY_MARKS);
    request->items_max = dtkv_decoder_page (decoder, decoder->limits->list_items_max);
    request->bytes_max = decoder->limits->list_bytes_max;
    dtkv_decoder_after (decoder, request);
    if (dtkv_decoder_more (decoder)) {
        request->scan.ticket = msgpack_cursor_bytes (&decoder->cursor);
    }
    request->scan.margin_ms = dtkv_decoder_optional (decoder, UINT64_MAX);
}

// Write the items and `next`.
static void s_write_page (const dtkv_view_t *view, const dtkv_request_t *request,
                          const dtkv_diff_part_t *part, dt_buffer_t *reply)
{
    // A key that came and went here may have been in another group in between.
    const bool is_merged = part->referral_count > 0 || request->scan.ticket.bytes > 0;
    s_changes_t changes = s_collect (view, request, part);
    dt_buffer_t items = {0};
    uint32_t count = 0;
    const dtkv_event_t *more = NULL; // the last one of the page, if there are others behind it
    for (size_t i = 0; i < changes.count && !more;) {
        size_t end = dtkv_events_path_end (changes.events, changes.count, i);
        const dtkv_event_t *first = changes.events[i].event;
        const dtkv_event_t *last = changes.events[end - 1].event;
        raft_pacer_charge (view->tree->pacer, DTKV_COST_ITEM_NS);
        if (request->flags == ONLY_MARKS) {
            count += protocol_types_is_path (first->path, first->path_bytes) &&
                     s_write_marks (view, (s_changes_t){changes.events + i, end - i}, &items);
        } else if (first->before_bytes || last->after_bytes || is_merged) {
            s_write_change (&items, first, last, request->flags, is_merged ? part : NULL);
            count++;
        }
        i = end;
        if (i < changes.count &&
            (count == request->items_max || items.bytes > request->bytes_max)) {
            more = last;
        }
    }
    msgpack_write_array (reply, count);
    dt_buffer_append (reply, items.data, items.bytes);
    if (more) {
        msgpack_write_bin (reply, more->path, more->path_bytes);
    } else {
        msgpack_write_nil (reply);
    }
    dt_buffer_deinit (&items);
    free (changes.events);
}

static int s_diff_part (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    dtkv_diff_part_t part;
    const int code = dtkv_diff_part_find (&part, view, request);
    if (code == 0) {
        msgpack_write_array (reply, 3);
        s_write_page (view, request, &part, reply);
        msgpack_write_array (reply, part.referral_count);
        dt_buffer_append (reply, part.referrals.data, part.referrals.bytes);
    }
    dtkv_diff_part_deinit (&part);
    return code ? dtkv_answer_nil (reply, code) : DTKV_SUCCESS;
}

int dtkv_diff (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    if (request->scan.ticket.data) {
        return s_diff_part (view, request, reply);
    }
    const dtkv_history_t *history = view->history;
    const dtkv_diff_part_t part = {.from = request->scan.index,
                                   .to = request->scan.to_index ? request->scan.to_index
                                                                : view->applied_index};
    if (!history->bytes_max || part.from < dtkv_history_oldest (history) ||
        part.to < dtkv_history_oldest (history)) {
        return dtkv_answer_nil (reply, DTKV_COMPACTED);
    }
    msgpack_write_array (reply, 2);
    s_write_page (view, request, &part, reply);
    return DTKV_SUCCESS;
}

DTKV_READ (get_at, 2, s_decode_get_at);
DTKV_READ (diff, 2, s_decode_diff);
