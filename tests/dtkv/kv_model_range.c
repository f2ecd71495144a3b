// The children of a directory between two names, found by looking at every node.

#include <string.h>

#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_model_internal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

static int s_compare (msgpack_slice_t a, msgpack_slice_t b)
{
    size_t common = a.bytes < b.bytes ? a.bytes : b.bytes;
    int order = common ? memcmp (a.data, b.data, common) : 0;
    return order ? order : (a.bytes > b.bytes) - (a.bytes < b.bytes);
}

static msgpack_slice_t s_name (const kv_model_node_t *node)
{
    size_t parent = kv_model_parent_bytes (node->path, node->path_bytes);
    size_t skip = parent ? parent + 1 : 0;
    return (msgpack_slice_t){node->path + skip, node->path_bytes - skip};
}

static bool s_has (const kv_model_request_t *request, const kv_model_node_t *node)
{
    return kv_model_below (node, request->path.data, request->path.bytes) &&
           kv_model_parent_bytes (node->path, node->path_bytes) == request->path.bytes &&
           s_compare (s_name (node), request->from) >= 0 &&
           (request->to_end || s_compare (s_name (node), request->to) < 0);
}

static void s_write_next (msgpack_slice_t last, bool reverse, dt_buffer_t *reply)
{
    dt_buffer_t next = {0};
    dt_buffer_append (&next, last.data, last.bytes);
    dt_buffer_append (&next, "", reverse ? 0 : 1);
    msgpack_write_bin (reply, next.data, (uint32_t) next.bytes);
    dt_buffer_deinit (&next);
}

int kv_model_range_list (const kv_model_t *self, const kv_model_request_t *request,
                         dt_buffer_t *reply)
{
    const kv_model_node_t *parent = kv_model_find (self, request->path.data, request->path.bytes);
    if (request->number) { // the model has no past, and a transaction must not look at it
        return kv_model_nil (reply, DTKV_CLIENT_REQ_ERROR);
    }
    if (parent ? !parent->directory : !(request->flags & PROTOCOL_FLAG_ABSENT_OK)) {
        return kv_model_nil (reply, parent ? DTKV_PARENT_NOT_DIR : DTKV_NOT_FOUND);
    }
    bool reverse = request->flags & PROTOCOL_FLAG_REVERSE;
    bool keys_only = request->flags & PROTOCOL_FLAG_KEYS_ONLY;
    bool full = request->flags & PROTOCOL_FLAG_COUNT_ONLY;
    dt_buffer_t items = {0};
    msgpack_slice_t last = {0};
    uint32_t given = 0;
    uint64_t count = 0;
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[reverse ? self->count - 1 - i : i];
        if (!s_has (request, node)) {
            continue;
        }
        count++;
        size_t before = items.bytes;
        msgpack_slice_t name = s_name (node);
        msgpack_write_array (&items, keys_only ? 1 : 2);
        msgpack_write_bin (&items, name.data, (uint32_t) name.bytes);
        if (!keys_only) {
            kv_model_write_node (node, request->flags, &items);
        }
        full =
            full || given == request->items_max || (given > 0 && items.bytes > request->bytes_max);
        if (full) {
            items.bytes = before;
        } else {
            given++;
            last = name;
        }
    }
    msgpack_write_array (reply, 3);
    msgpack_write_array (reply, given);
    dt_buffer_append (reply, items.data, items.bytes);
    if (given < count && given > 0) {
        s_write_next (last, reverse, reply);
    } else {
        msgpack_write_nil (reply);
    }
    msgpack_write_uint (reply, count);
    dt_buffer_deinit (&items);
    return DTKV_SUCCESS;
}

// The first thing that keeps the range where it is; 0: nothing does.
static int s_may_remove (const kv_model_t *self, const kv_model_request_t *request, uint64_t *count,
                         uint64_t *cost)
{
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        if (!s_has (request, node) || node->directory || node->mount) {
            continue;
        }
        if (node->lock || !kv_model_may_change (self, node)) {
            return node->lock ? DTKV_IS_LOCK_NODE : DTKV_NOT_OWNER;
        }
        ++*count;
        *cost += !self->agreed.large_removals;
        if (*cost > self->ranged_left) {
            return DTKV_BATCH_TOO_LARGE;
        }
    }
    return 0;
}

int kv_model_range_remove (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body)
{
    const kv_model_node_t *parent = kv_model_find (self, request->path.data, request->path.bytes);
    if (parent ? !parent->directory : !(request->flags & PROTOCOL_FLAG_ABSENT_OK)) {
        return kv_model_nil (body, parent ? DTKV_PARENT_NOT_DIR : DTKV_NOT_FOUND);
    }
    uint64_t count = 0;
    uint64_t cost = 0;
    int code = s_may_remove (self, request, &count, &cost);
    if (code) {
        return kv_model_nil (body, code);
    }
    size_t start = body->bytes;
    bool shown = request->flags & PROTOCOL_FLAG_PREVIOUS;
    msgpack_write_array (body, 3);
    msgpack_write_array (body, shown ? (uint32_t) count : 0);
    for (size_t i = 0; i < self->count && shown; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        if (s_has (request, node) && !node->directory && !node->mount) {
            msgpack_slice_t name = s_name (node);
            msgpack_write_array (body, 2);
            msgpack_write_bin (body, name.data, (uint32_t) name.bytes);
            kv_model_write_node (node, request->flags, body);
        }
    }
    msgpack_write_nil (body);
    msgpack_write_uint (body, count);
    // Inside a transaction all replies are measured together.
    if (!self->transaction && body->bytes - start > self->limits.reply_bytes_max) {
        body->bytes = start;
        return kv_model_nil (body, DTKV_BATCH_TOO_LARGE);
    }
    for (size_t i = self->count; i-- > 0;) {
        const kv_model_node_t *node = &self->nodes[i];
        if (s_has (request, node) && !node->directory && !node->mount) {
            kv_model_cut_node (self, i);
        }
    }
    self->ranged_left -= cost;
    return DTKV_SUCCESS;
}
