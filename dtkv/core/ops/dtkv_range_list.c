// range_list: the children of a directory between two names, in order or from the last one back, as
// they are or as they were.

#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_page.h"
#include "dtkv/core/tree/dtkv_erasures.h"
#include "dtkv/core/tree/dtkv_past.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_range_read (&request->scan.range, &decoder->cursor);
    request->flags = dtkv_decoder_flags (decoder);
    request->items_max = dtkv_decoder_page (decoder, decoder->limits->list_items_max);
    request->bytes_max = dtkv_decoder_page (decoder, decoder->limits->list_bytes_max);
    request->scan.index = dtkv_decoder_optional (decoder, UINT64_MAX);
    if (request->flags & (PROTOCOL_FLAG_KEYS_ONLY | PROTOCOL_FLAG_COUNT_ONLY)) {
        request->rights = PROTOCOL_RIGHT_LIST;
    }
}

// What is left of a range: children that are there, and in a past one those that were changed
// since, which go before.
typedef struct {
    bool reverse;
    const dtkv_order_t *children;
    dtkv_position_t begin;
    dtkv_position_t end;
    uint64_t there;          // from begin to before end
    const dtkv_past_t *past; // NULL: it is the present
    size_t first_changed;    // from it
    size_t end_changed;      // to before it
} s_rest_t;

// A child: a node, or what was there before a change.
typedef struct {
    msgpack_slice_t name;
    const dtkv_node_t *node;
    const dtkv_event_t *before;
} s_child_t;

// How many children the range has, or had.
static uint64_t s_begin (s_rest_t *self, const dtkv_range_t *range)
{
    self->there = dtkv_range_find (range, self->children, &self->begin, &self->end);
    int64_t more =
        self->past ? dtkv_past_find (self->past, range, &self->first_changed, &self->end_changed)
                   : 0;
    return self->there + (uint64_t) more;
}

static const dtkv_node_t *s_next_node (const s_rest_t *self)
{
    dtkv_position_t position = self->reverse ? self->end : self->begin;
    if (self->there == 0) {
        return NULL;
    }
    if (self->reverse) {
        (void) dtkv_order_back (self->children, &position);
    }
    return dtkv_order_at (self->children, position);
}

static void s_pass_node (s_rest_t *self)
{
    self->there--;
    if (self->reverse) {
        (void) dtkv_order_back (self->children, &self->end);
    } else {
        self->begin = dtkv_order_next (self->children, self->begin);
    }
}

static const dtkv_changed_t *s_next_changed (const s_rest_t *self)
{
    if (self->first_changed == self->end_changed) {
        return NULL;
    }
    return &self->past->changed[self->reverse ? self->end_changed - 1 : self->first_changed];
}

static void s_pass_changed (s_rest_t *self)
{
    if (self->reverse) {
        self->end_changed--;
    } else {
        self->first_changed++;
    }
}

// The next child; there is one.
static s_child_t s_next (s_rest_t *self)
{
    for (;;) {
        const dtkv_node_t *node = s_next_node (self);
        const dtkv_changed_t *changed = s_next_changed (self);
        s_child_t child = {.node = node};
        if (node) {
            child.name = (msgpack_slice_t){dtkv_node_name (node), node->name_bytes};
        }
        if (!changed) {
            s_pass_node (self);
            return child;
        }
        msgpack_slice_t name = dtkv_past_name (self->past, changed);
        int order =
            node ? dtkv_bytes_compare (child.name.data, child.name.bytes, name.data, name.bytes)
                 : 0;
        if (node && (self->reverse ? order > 0 : order < 0)) {
            s_pass_node (self);
            return child;
        }
        if (node && order == 0) {
            s_pass_node (self); // it is not what it was
        }
        s_pass_changed (self);
        if (changed->was_there) {
            return (s_child_t){.name = name, .before = changed->first};
        }
    }
}

static void s_write_child (const dtkv_view_t *view, const s_child_t *child, uint32_t flags,
                           dt_buffer_t *reply)
{
    bool keys_only = flags & PROTOCOL_FLAG_KEYS_ONLY;
    msgpack_write_array (reply, keys_only ? 1 : 2);
    msgpack_write_bin (reply, child->name.data, (uint32_t) child->name.bytes);
    if (keys_only) {
        return;
    }
    if (child->node) {
        dtkv_show_node (view, child->node, flags, reply);
    } else {
        dtkv_image_write (reply, dtkv_event_before (child->before), child->before->before_bytes,
                          !(flags & PROTOCOL_FLAG_NO_VALUES), flags & PROTOCOL_FLAG_META);
    }
}

// What the next request gives in the place of the end it began at: nothing is given twice or left
// out, whatever comes and goes meanwhile. In order that is the name right behind the last one.
static void s_write_next (msgpack_slice_t last, bool reverse, dt_buffer_t *reply)
{
    dt_assert (last.data); // a page takes its first child, however large
    uint32_t bytes = (uint32_t) last.bytes + (reverse ? 0 : 1);
    uint8_t *start = dt_buffer_reserve (reply, MSGPACK_HEADER_BYTES_MAX + (size_t) bytes);
    uint8_t *place = msgpack_put_bin (start, bytes);
    place[bytes - 1] = 0;
    memcpy (place, last.data, last.bytes);
    reply->bytes += (size_t) (place - start) + bytes;
}

static void s_write_page (const dtkv_view_t *view, const dtkv_request_t *request, s_rest_t *rest,
                          dt_buffer_t *reply)
{
    const uint64_t count = s_begin (rest, &request->scan.range);
    uint64_t left = request->flags & PROTOCOL_FLAG_COUNT_ONLY ? 0 : count;
    msgpack_slice_t last = {0};
    dtkv_page_t page;
    msgpack_write_array (reply, 3);
    dtkv_page_open (&page, reply, request->items_max, request->bytes_max);
    for (; left > 0 && dtkv_page_has_room (&page); left--) {
        const size_t before = reply->bytes;
        const s_child_t child = s_next (rest);
        if (child.node && !(request->flags & (PROTOCOL_FLAG_KEYS_ONLY | PROTOCOL_FLAG_NO_VALUES)) &&
            !dtkv_page_may_fit (&page, child.node->value_bytes)) {
            break;
        }
        s_write_child (view, &child, request->flags, reply);
        if (!dtkv_page_keep (&page, before)) {
            break;
        }
        last = child.name;
    }
    dtkv_page_close (&page);
    raft_pacer_charge (view->tree->pacer, page.count * DTKV_COST_VISIT_NS);
    if (left > 0) {
        s_write_next (last, rest->reverse, reply);
    } else {
        msgpack_write_nil (reply);
    }
    msgpack_write_uint (reply, count);
}

// Why an index cannot be looked back at; 0: it can.
static int s_check_index (const dtkv_view_t *view, uint64_t index)
{
    if (!view->pasts) { // in a transaction: replicas remember different pasts
        return DTKV_CLIENT_REQ_ERROR;
    }
    bool kept = view->history->bytes_max ? index >= dtkv_history_oldest (view->history)
                                         : index == view->applied_index;
    return kept ? 0 : DTKV_COMPACTED;
}

// Is there a directory at the path, or was there one? Sets the children that are there. 0, or what
// is the matter.
static int s_find_directory (const dtkv_view_t *view, const dtkv_request_t *request, s_rest_t *rest)
{
    static const dtkv_order_t none;
    const dtkv_node_t *node = dtkv_tree_find (view->tree, request->path.data, request->path.bytes);
    bool there = node;
    bool directory = node && dtkv_node_is_directory (node);
    rest->children = directory ? &dtkv_node_directory (node)->children : &none;
    if (rest->past && rest->past->itself) {
        const dtkv_event_t *event = rest->past->itself;
        there = event->before_bytes > 0;
        directory = there && (dtkv_image_flags (dtkv_event_before (event), event->before_bytes) &
                              DTKV_NODE_DIRECTORY);
    }
    if (there) {
        return directory ? 0 : DTKV_PARENT_NOT_DIR;
    }
    return request->flags & PROTOCOL_FLAG_ABSENT_OK ? 0 : DTKV_NOT_FOUND;
}

// Returns 0, or the code that refuses a list which could show hidden values.
static int s_judge_past (const dtkv_view_t *view, const dtkv_request_t *request,
                         const dtkv_past_t *past)
{
    const dt_buffer_t *erasures = &view->tree->erasures;
    const dtkv_since_t since = dtkv_view_past_since (view, request);
    const uint64_t hidden = dtkv_since_index (&since, past->index);
    if (past->itself && dtkv_since_hides (hidden, past->itself)) {
        return dtkv_since_refuse (&since, view->why);
    }
    for (size_t i = 0; (erasures->bytes > 0 || hidden > 0) && i < past->count; i++) {
        raft_pacer_charge (view->tree->pacer, 1 + erasures->bytes / DTKV_COST_BYTES_PER_NS);
        if (dtkv_erasures_hide (erasures, past->changed[i].first)) {
            return dtkv_erasures_refuse (view->why);
        }
        if (dtkv_since_hides (hidden, past->changed[i].first)) {
            return dtkv_since_refuse (&since, view->why);
        }
    }
    return 0;
}

int dtkv_range_list (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    s_rest_t rest = {.reverse = request->flags & PROTOCOL_FLAG_REVERSE};
    int code = request->scan.index ? s_check_index (view, request->scan.index) : 0;
    if (!code && request->scan.index && view->history->bytes_max) {
        rest.past = dtkv_pasts_get (view->pasts, view->history, &request->path, request->scan.index,
                                    view->tree->pacer);
        code = s_judge_past (view, request, rest.past);
    }
    code = code ? code : s_find_directory (view, request, &rest);
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    s_write_page (view, request, &rest, reply);
    return DTKV_SUCCESS;
}

static uint64_t s_estimate (const dtkv_context_t *context, const dtkv_request_t *request)
{
    const dtkv_directory_t *directory =
        dtkv_find_directory (context->tree, request->path.data, request->path.bytes);
    const uint64_t keys = dtkv_count_range (directory, &request->scan.range);
    const uint64_t listed =
        request->flags & PROTOCOL_FLAG_COUNT_ONLY ? 0 : dtkv_least (keys, request->items_max);
    return keys / DTKV_COST_COUNTED_PER_NS + listed * DTKV_COST_LISTED_NS;
}

static void s_weigh (dtkv_work_t *work, msgpack_cursor_t arguments)
{
    dtkv_work_t own = {0};
    dtkv_work_of_range (&own, arguments);
    work->is_open_ended |= own.is_open_ended;
    work->scans |= own.is_open_ended;
}

DTKV_READ (range_list, 3, s_decode, .weigh = s_weigh, .estimate = s_estimate);
