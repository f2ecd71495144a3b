// get_at and diff: what was, out of the history.

#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_diff_marks.h"
#include "dtkv/core/ops/dtkv_diff_part.h"
#include "dtkv/core/ops/dtkv_diff_same.h"
#include "dtkv/core/ops/dtkv_diff_writes.h"
#include "raft/session/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_erasures.h"
#include "dtkv/core/tree/dtkv_past.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

enum { NEAR_EVENTS = 1024 }; // get_at looks through so many before it sorts the rest.

static bool s_is_at (const dtkv_event_t *event, msgpack_slice_t path)
{
    return event->path_bytes == path.bytes && memcmp (event->path, path.data, path.bytes) == 0;
}

// The first change of the path after the index; or NULL.
static const dtkv_event_t *s_next_change (const dtkv_view_t *view, const dtkv_request_t *request)
{
    const dtkv_history_t *history = view->history;
    const msgpack_slice_t path = {request->path.data, request->path.bytes};
    const uint64_t first = dtkv_history_find (history, request->scan.index);
    for (uint64_t position = first; position < history->next; position++) {
        if (position - first == NEAR_EVENTS) {
            const dtkv_changes_t changes =
                dtkv_pasts_get_subtree (view->pasts, history, &request->path, request->scan.index,
                                        history->next, view->tree->pacer);
            return changes.at < changes.end && s_is_at (changes.at->first, path) ? changes.at->first
                                                                                 : NULL;
        }
        const dtkv_event_t *event = dtkv_history_at (history, position);
        raft_pacer_charge (view->tree->pacer, DTKV_COST_VISIT_NS);
        if (s_is_at (event, path)) {
            return event;
        }
    }
    return NULL;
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
    // What was there before the first later change was there then.
    const dtkv_event_t *event = s_next_change (view, request);
    if (event && dtkv_erasures_hide (&view->tree->erasures, event)) {
        return dtkv_answer_nil (reply, dtkv_erasures_refuse (view->why));
    }
    const dtkv_since_t since = dtkv_view_past_since (view, request);
    if (event && dtkv_since_hides (dtkv_since_index (&since, event->index - 1), event)) {
        return dtkv_answer_nil (reply, dtkv_since_refuse (&since, view->why));
    }
    if (event) {
        dtkv_image_write (reply, dtkv_event_before (event), event->before_bytes,
                          !(request->flags & PROTOCOL_FLAG_NO_VALUES),
                          request->flags & PROTOCOL_FLAG_META);
        return event->before_bytes ? DTKV_SUCCESS : DTKV_NOT_FOUND;
    }
    return dtkv_get (&(dtkv_view_t){.tree = view->tree}, request, reply);
}

// --- diff ----------------------------------------------------------------------------------------

enum { ONLY_MARKS = PROTOCOL_FLAG_PREVIOUS | PROTOCOL_FLAG_NO_VALUES };

// The events that are left for this page and the later ones, and others among them.
typedef struct {
    dtkv_changes_t rest;
    uint64_t until;    // The events from this position on are not wanted.
    bool skips_mounts; // Nor are those of mount points.
} s_changes_t;

static s_changes_t s_collect (const dtkv_view_t *view, const dtkv_request_t *request,
                              const dtkv_diff_part_t *part)
{
    const dtkv_history_t *history = view->history;
    s_changes_t changes = {.until = dtkv_history_find (history, part->to),
                           .skips_mounts = request->scan.ticket.data != NULL};
    if (dtkv_history_find (history, part->from) < changes.until) {
        changes.rest = dtkv_pasts_get_subtree (view->pasts, history, &request->path, part->from,
                                               changes.until, view->tree->pacer);
        dtkv_changes_skip (&changes.rest, request->after);
    }
    return changes;
}

// The next event that is wanted, which stays the first of the rest; or NULL.
static const dtkv_event_t *s_peek (s_changes_t *self, raft_pacer_t *pacer)
{
    for (; self->rest.at < self->rest.end; self->rest.at++) {
        const dtkv_event_t *event = self->rest.at->first;
        raft_pacer_charge (pacer, DTKV_COST_VISIT_NS);
        if (event->position < self->until &&
            !(self->skips_mounts && dtkv_event_is_of_mount (event))) {
            return event;
        }
    }
    return NULL;
}

// `part` is NULL unless the client merges this item with those of other parts.
static void s_write_change (dt_buffer_t *out, const dtkv_event_t *first, const dtkv_event_t *last,
                            uint32_t flags, const dtkv_diff_part_t *part)
{
    bool values = !(flags & PROTOCOL_FLAG_KEYS_ONLY);
    bool meta = flags & PROTOCOL_FLAG_META;
    const bool hashes = part && !values && !meta;
    msgpack_write_array (out, hashes ? 8 : part ? 6 : 4);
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
    if (hashes) {
        dtkv_diff_write_hashes (out, first, last);
    }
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
    dtkv_decoder_after (decoder, &request->after);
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
    for (const dtkv_event_t *next = s_peek (&changes, view->tree->pacer); next && !more;) {
        const dtkv_event_t *first = next, *last;
        dtkv_changes_t own = {.at = changes.rest.at};
        do {
            last = next;
            own.end = ++changes.rest.at;
            next = s_peek (&changes, view->tree->pacer);
        } while (next && s_is_at (next, dtkv_event_path (first)));
        raft_pacer_charge (view->tree->pacer, dtkv_cost_of_item (last->after_bytes));
        if (request->flags == ONLY_MARKS) {
            count += dtkv_diff_write_marks (view, request, own, &items);
        } else if (dtkv_diff_lists_writes (request)) {
            count += dtkv_diff_write_each (view, request, own, &items);
        } else if (is_merged || !dtkv_diff_is_same (first, last, request->flags)) {
            s_write_change (&items, first, last, request->flags, is_merged ? part : NULL);
            count++;
        }
        if (next && (count >= request->items_max || items.bytes > request->bytes_max)) {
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
}

// Returns 0, or the code that refuses a diff which could show hidden values, or would lack renames.
static int s_judge_part (const dtkv_view_t *view, const dtkv_request_t *request,
                         const dtkv_diff_part_t *part)
{
    const msgpack_slice_t path = {request->path.data, request->path.bytes};
    const dtkv_since_t since = dtkv_view_past_since (view, request);
    if (part->from < part->to && dtkv_since_last (&since, path, part->from)) {
        return dtkv_since_refuse (&since, view->why);
    }
    if (request->flags == ONLY_MARKS) { // It shows no values.
        return dtkv_diff_lacks_renames (view, request, s_collect (view, request, part).rest) ? DTKV_COMPACTED : 0;
    }
    return part->from < part->to && dtkv_erasures_last (&view->tree->erasures, view->history, path,
                                                        part->from, view->tree->pacer)
               ? dtkv_erasures_refuse (view->why)
               : 0;
}

static int s_diff_part (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    dtkv_diff_part_t part;
    int code = dtkv_diff_part_find (&part, view, request);
    code = code ? code : s_judge_part (view, request, &part);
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
    const int code = s_judge_part (view, request, &part);
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    msgpack_write_array (reply, 2);
    s_write_page (view, request, &part, reply);
    return DTKV_SUCCESS;
}

DTKV_READ (get_at, 2, s_decode_get_at);
DTKV_READ (diff, 2, s_decode_diff);
