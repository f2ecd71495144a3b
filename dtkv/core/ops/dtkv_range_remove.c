// range_remove: the values among the children of a directory between two names, all or none.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/modules/dtkv_module.h"
#include "dtkv/core/ops/dtkv_audit.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_range_read (&request->scan.range, &decoder->cursor);
    request->flags = dtkv_decoder_flags (decoder);
}

static int s_may_remove (const dtkv_context_t *self, const dtkv_node_t *node)
{
    if (dtkv_node_refusal (node)) { // contenders leave by unlock
        return dtkv_node_refusal (node);
    }
    return dtkv_may_change (self, node) ? 0 : DTKV_NOT_OWNER;
}

// Find the values of a range, and add how many count against the request's limit. Returns 0, or the
// first reason in the order of names why they cannot go. Plain values can always go, so this does not
// look at them.
static int s_survey (const dtkv_context_t *self, const dtkv_range_t *range,
                     const dtkv_order_t *children, dtkv_range_span_t *span, uint64_t *cost)
{
    if (dtkv_range_find (range, children, &span->begin, &span->end) == 0) {
        return 0;
    }
    const uint64_t cost_before = *cost;
    uint64_t marked = 0;
    dtkv_marks_t marks = {children, span->begin, span->end, 0};
    for (;;) {
        const dtkv_node_t *node = dtkv_marks_next (&marks);
        *cost = self->removes_any_number ? 0 : cost_before + marked + marks.plain;
        if (*cost > self->ranged_left) {
            return DTKV_BATCH_TOO_LARGE;
        }
        if (!node) {
            break;
        }
        const int code = s_may_remove (self, node);
        if (code) {
            return code;
        }
        marked++;
        raft_pacer_charge (self->tree->pacer, DTKV_COST_VISIT_NS);
    }
    span->values = marks.plain + marked;
    span->bytes = dtkv_order_tally (children, span->begin, span->end).bytes;
    return 0;
}

// What goes: the range, in pieces around the `%types` keys that stay.
typedef struct {
    const dtkv_range_t *ranges;
    dtkv_range_span_t *spans; // One for each range.
    size_t count;
    uint64_t values; // In all spans.
} s_pieces_t;

// [ [ [ name, node ] ... ], nil, count ]: what goes, if that is asked for. False: it is too much.
static bool s_reply (dtkv_context_t *self, const dtkv_order_t *children, const s_pieces_t *pieces,
                     uint32_t flags)
{
    const uint64_t count = pieces->values;
    const dtkv_range_span_t *next = pieces->spans;
    dtkv_range_span_t span = {0};
    dt_buffer_t *reply = self->body;
    size_t start = reply->bytes;
    uint64_t shown = flags & PROTOCOL_FLAG_PREVIOUS ? count : 0;
    msgpack_write_array (reply, 3);
    msgpack_write_array (reply, (uint32_t) shown);
    for (uint64_t i = 0; i < shown && reply->bytes <= self->body_bytes_max; i++) {
        while (span.values == 0) {
            span = *next++;
        }
        const dtkv_node_t *node = dtkv_range_span_take (&span, children);
        msgpack_write_array (reply, 2);
        msgpack_write_bin (reply, dtkv_node_name (node), node->name_bytes);
        dtkv_reply_node (reply, node, flags);
    }
    msgpack_write_nil (reply);
    msgpack_write_uint (reply, count);
    if (reply->bytes > self->body_bytes_max) {
        reply->bytes = start;
        self->is_reply_full = true;
        return false;
    }
    return true;
}

static int s_remove (dtkv_context_t *self, const dtkv_request_t *request,
                     dtkv_directory_t *directory, s_pieces_t *pieces)
{
    static const dtkv_order_t none;
    const dtkv_path_t *path = &request->path;
    const dtkv_order_t *children = directory ? &directory->children : &none;
    uint64_t cost = 0;
    uint64_t bytes = 0;
    int code = 0;
    for (size_t i = 0; !code && i < pieces->count; i++) {
        code = s_survey (self, &pieces->ranges[i], children, &pieces->spans[i], &cost);
        pieces->values += pieces->spans[i].values;
        bytes += pieces->spans[i].bytes;
    }
    if (!code && pieces->values > 0) {
        const dtkv_range_span_t all = {.values = pieces->values, .bytes = bytes};
        code = DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->admit_removal, self, path, &directory->node,
                              &all);
    }
    dtkv_bound_reply (self);
    if (!code && (dtkv_types_is_exhausted (self->types) ||
                  !s_reply (self, children, pieces, request->flags))) {
        code = DTKV_BATCH_TOO_LARGE;
    }
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    self->ranged_left -= cost;
    if (self->tree->audit) {
        dtkv_audit_note_range (self->tree->audit, path, children, pieces->spans, pieces->count,
                               pieces->values <= self->limits->range_items_max);
    }
    dtkv_types_remove_range (pieces->values > 0 ? self->types : NULL, directory, path,
                             &request->scan.range);
    for (size_t i = 0; i < pieces->count; i++) {
        dtkv_range_span_t *span = &pieces->spans[i];
        if (i > 0) { // The removals so far have shifted the positions.
            (void) dtkv_range_find (&pieces->ranges[i], children, &span->begin, &span->end);
        }
        dtkv_tree_remove_span (self->tree, &self->change, directory, path, span);
    }
    return DTKV_SUCCESS;
}

int dtkv_range_remove (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    const dtkv_node_t *node = dtkv_tree_find (self->tree, path->data, path->bytes);
    if (node && !dtkv_node_is_directory (node)) {
        return dtkv_reply_nil (self, DTKV_PARENT_NOT_DIR);
    }
    if (!node && !(request->flags & PROTOCOL_FLAG_ABSENT_OK)) {
        return dtkv_reply_nil (self, DTKV_NOT_FOUND);
    }
    dtkv_directory_t *directory = node ? dtkv_node_directory (node) : NULL;
    dt_buffer_t ranges = {0};
    dtkv_types_split_range (self->types, directory, path, request->scan.range, &ranges);
    s_pieces_t pieces = {.ranges = (const dtkv_range_t *) ranges.data,
                         .count = ranges.bytes / sizeof (dtkv_range_t)};
    pieces.spans = dt_zalloc (pieces.count, sizeof *pieces.spans);
    const int code = s_remove (self, request, directory, &pieces);
    free (pieces.spans);
    dt_buffer_deinit (&ranges);
    return code;
}

// A large removal visits the leaves, and at worst the directories and temporary keys (docs/design/store.md).
static uint64_t s_estimate (const dtkv_context_t *context, const dtkv_request_t *request)
{
    const dtkv_directory_t *directory =
        dtkv_find_directory (context->tree, request->path.data, request->path.bytes);
    if (!directory) {
        return 0;
    }
    const uint64_t keys = dtkv_count_range (directory, &request->scan.range);
    const uint64_t marked = (uint64_t) directory->sums.directories + directory->sums.temporaries;
    return keys + dtkv_least (keys, DTKV_COST_CUT_ITEMS) * DTKV_COST_OPERATION_NS +
           dtkv_least (keys, marked) * DTKV_COST_LISTED_NS;
}

DTKV_WRITE (range_remove, 3, s_decode, .weigh = dtkv_work_of_range, .estimate = s_estimate);
