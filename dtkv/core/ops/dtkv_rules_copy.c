#include "dtkv/core/ops/dtkv_rules_copy.h"

#include "base/dt_assert.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "transport/protocol/protocol.h"

static void s_put (void *argument, const dtkv_path_t *path, msgpack_slice_t value)
{
    dtkv_context_t *context = argument;
    const dtkv_node_t *node = dtkv_tree_find (context->tree, path->data, path->bytes);
    if (!node || dtkv_bytes_compare (dtkv_node_value (node), node->value_bytes, value.data,
                                     value.bytes) != 0) {
        const size_t before = context->body->bytes;
        (void) dtkv_put_value (context, path, value, PROTOCOL_FLAG_PARENTS);
        context->body->bytes = before;
    }
}

static void s_remove (void *argument, const dtkv_path_t *path)
{
    dtkv_context_t *context = argument;
    dtkv_node_t *node = dtkv_tree_find (context->tree, path->data, path->bytes);
    if (node) {
        dtkv_tree_remove (context->tree, &context->change, node, path);
    }
}

static void s_list (void *argument, dt_buffer_t *paths)
{
    const dtkv_context_t *context = argument;
    const size_t bytes = strlen (DTKV_ACCESS_PATH);
    const dtkv_node_t *top =
        dtkv_tree_find (context->tree, (const uint8_t *) DTKV_ACCESS_PATH, bytes);
    dt_assert (top);
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (top), DTKV_ACCESS_PATH, bytes);
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        if (!dtkv_node_is_directory (node)) {
            msgpack_write_bin (paths, walk.path.data, (uint32_t) walk.path.bytes);
        }
    }
    dtkv_walk_deinit (&walk);
}

int dtkv_rules_copy (dtkv_context_t *context, const dtkv_access_t *access, const void *rules,
                     size_t bytes)
{
    const dtkv_rules_target_t target = {s_put,   s_remove,        s_list,
                                        context, context->limits, context->tree->pacer};
    return dtkv_rules_take (&target, access, rules, bytes);
}
