// range_remove: the values among the children of a directory between two names, all or none.

#include "dtkv/core/ops/dtkv_audit.h"
#include "dtkv/core/ops/dtkv_decoder.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

enum { AHEAD = 16 }; // This many values are on their way into the cache.

int dtkv_decode_range_remove (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_decoder_open (decoder, 3);
    dtkv_decoder_path (decoder, &request->path);
    dtkv_decoder_range (decoder, &request->range);
    request->flags = dtkv_decoder_flags (decoder);
    return dtkv_decoder_close (decoder);
}

static int s_may_remove (const dtkv_context_t *self, const dtkv_node_t *node)
{
    if (dtkv_node_is_lock (node)) { // contenders leave by unlock
        return DTKV_IS_LOCK_NODE;
    }
    return dtkv_may_change (self, node) ? 0 : DTKV_NOT_OWNER;
}

// Collect the values of a range. 0, or why they cannot go.
static int s_collect (const dtkv_context_t *self, const dtkv_request_t *request,
                      const dtkv_order_t *children, dt_buffer_t *values)
{
    dtkv_position_t begin = {0};
    dtkv_position_t end = {0};
    uint64_t left = dtkv_range_find (&request->range, children, &begin, &end);
    const uint64_t most = left < self->ranged_left ? left : self->ranged_left;
    dt_buffer_reserve (values, (most + 1) * sizeof (dtkv_node_t *));
    dtkv_position_t ahead = begin;
    for (uint64_t fetched = 0; left > 0; left--, fetched--) {
        for (; fetched < AHEAD && fetched < left; fetched++) {
            __builtin_prefetch (dtkv_node_name (dtkv_order_at (children, ahead)) - 1);
            ahead = dtkv_order_next (children, ahead);
        }
        dtkv_node_t *node = dtkv_order_at (children, begin);
        begin = dtkv_order_next (children, begin);
        if (dtkv_node_is_directory (node) || dtkv_node_is_mount (node)) {
            continue;
        }
        int code = s_may_remove (self, node);
        if (code) {
            return code;
        }
        if (values->bytes / sizeof node == self->ranged_left) {
            return DTKV_BATCH_TOO_LARGE;
        }
        dt_buffer_append (values, &node, sizeof node);
    }
    return 0;
}

// [ [ [ name, node ] ... ], nil, count ]: what goes, if that is asked for. False: it is too much.
static bool s_reply (dtkv_context_t *self, dtkv_node_t *const *nodes, uint64_t count,
                     uint32_t flags)
{
    dt_buffer_t *reply = self->body;
    size_t start = reply->bytes;
    uint64_t shown = flags & PROTOCOL_FLAG_PREVIOUS ? count : 0;
    msgpack_write_array (reply, 3);
    msgpack_write_array (reply, (uint32_t) shown);
    for (uint64_t i = 0; i < shown && reply->bytes <= self->body_bytes_max; i++) {
        msgpack_write_array (reply, 2);
        msgpack_write_bin (reply, dtkv_node_name (nodes[i]), nodes[i]->name_bytes);
        dtkv_reply_node (reply, nodes[i], flags);
    }
    msgpack_write_nil (reply);
    msgpack_write_uint (reply, count);
    if (reply->bytes > self->body_bytes_max) {
        reply->bytes = start;
        return false;
    }
    return true;
}

static void s_note_for_audit (dtkv_audit_t *audit, const dtkv_path_t *directory,
                              dtkv_node_t *const *nodes, uint64_t count)
{
    dt_buffer_t path = {0};
    dt_buffer_append (&path, directory->data, directory->bytes);
    dt_buffer_append (&path, ".", directory->bytes ? 1 : 0);
    size_t name_at = path.bytes;
    for (uint64_t i = 0; i < count; i++) {
        path.bytes = name_at;
        dt_buffer_append (&path, dtkv_node_name (nodes[i]), nodes[i]->name_bytes);
        dtkv_audit_note_in_range (audit, path.data, (uint32_t) path.bytes);
    }
    dtkv_audit_end_range (audit);
    dt_buffer_deinit (&path);
}

int dtkv_range_remove (dtkv_context_t *self, const dtkv_request_t *request)
{
    static const dtkv_order_t none;
    const dtkv_path_t *path = &request->path;
    const dtkv_node_t *node = dtkv_tree_find (self->tree, path->data, path->bytes);
    if (node && !dtkv_node_is_directory (node)) {
        return dtkv_reply_nil (self, DTKV_PARENT_NOT_DIR);
    }
    if (!node && !(request->flags & PROTOCOL_FLAG_ABSENT_OK)) {
        return dtkv_reply_nil (self, DTKV_NOT_FOUND);
    }
    dt_buffer_t values = {0};
    int code =
        s_collect (self, request, node ? &dtkv_node_directory (node)->children : &none, &values);
    uint64_t count = values.bytes / sizeof (dtkv_node_t *);
    dtkv_node_t *const *nodes = (dtkv_node_t *const *) (const void *) values.data;
    dtkv_bound_reply (self);
    if (!code && !s_reply (self, nodes, count, request->flags)) {
        code = DTKV_BATCH_TOO_LARGE;
    }
    if (code) {
        dtkv_reply_nil (self, code);
    } else {
        self->ranged_left -= count;
        if (self->tree->audit) {
            s_note_for_audit (self->tree->audit, path, nodes, count);
        }
        size_t bytes;
        dtkv_tree_remove_values (self->tree, &self->change, path,
                                 (dtkv_node_t **) (void *) dt_buffer_detach (&values, &bytes),
                                 count);
    }
    dt_buffer_deinit (&values);
    return code;
}
