#include "dtkv/core/modules/topics/dtkv_topic_member.h"

#include "base/dt_assert.h"
#include "dtkv/core/modules/quotas/dtkv_quota.h"
#include "dtkv/core/modules/topics/dtkv_topic_lookup.h"

enum { LISTED_MAX = 1000 };

static int s_refuse_path (dt_buffer_t *why)
{
    return dtkv_refuse (why, DTKV_KEY_TOO_LONG,
                        "the topic's path leaves no room for this name within key_bytes_max "
                        "and depth_max (see dtctl info)");
}

int dtkv_member_find (dtkv_member_t *self, const dtkv_tree_t *tree, const dtkv_request_t *request,
                      const char *directory, dt_buffer_t *why)
{
    *self = (dtkv_member_t){0};
    const int code = dtkv_topic_lookup (tree, &request->path, 0, why, &self->topic);
    return code ? code : dtkv_member_locate (self, tree, request->publish.name, directory, why);
}

int dtkv_member_locate (dtkv_member_t *self, const dtkv_tree_t *tree, msgpack_slice_t name,
                        const char *directory, dt_buffer_t *why)
{
    const bool is_long = name.bytes > PROTOCOL_TIMER_NAME_BYTES_MAX;
    if (is_long || name.bytes == 0 || memchr (name.data, '.', name.bytes)) {
        return dtkv_refuse (why, is_long ? DTKV_KEY_TOO_LONG : DTKV_INVALID_KEY,
                            "the name of a timer or producer must have 1 to %d bytes, and no dot",
                            PROTOCOL_TIMER_NAME_BYTES_MAX);
    }
    dt_buffer_append (&self->text, self->topic->path, self->topic->path_bytes);
    dt_buffer_printf (&self->text, ".%s.", directory);
    dt_buffer_append (&self->text, name.data, name.bytes);
    if (dtkv_path_parse (&self->path, self->text.data, self->text.bytes, &DTKV_LIMITS_WIDEST)) {
        return s_refuse_path (why);
    }
    self->node = dtkv_tree_find (tree, self->path.data, self->path.bytes);
    return 0;
}

int dtkv_member_judge_name (const dtkv_member_t *self, dt_buffer_t *why)
{
    return self->node || *dtkv_path_name (&self->path) != '@'
               ? 0
               : dtkv_refuse (why, DTKV_INVALID_KEY,
                              "the name of a new timer or producer must not begin with @");
}

static int s_create (const dtkv_member_t *self, dtkv_context_t *context, const dt_buffer_t *value,
                     const dtkv_lifetime_t *lifetime)
{
    const dtkv_path_t *path = &self->path;
    if (path->bytes > context->limits->key_bytes_max || path->depth > context->limits->depth_max) {
        return s_refuse_path (context->why);
    }
    const dtkv_path_t above = dtkv_path_parent (path);
    dtkv_node_t *parent = dtkv_tree_find (context->tree, above.data, above.bytes);
    dtkv_directory_t *lowest =
        parent ? dtkv_node_directory (parent) : dtkv_topic_directory (self->topic, context->tree);
    const int code =
        dtkv_quota_judge_new (context, lowest, parent ? above.bytes : above.parent_bytes, path,
                              &(dtkv_load_t){.nodes = 1, .bytes = value->bytes});
    if (code) {
        return code;
    }
    if (!parent) {
        parent = dtkv_node_new_directory (dtkv_path_name (&above), dtkv_path_name_bytes (&above));
        parent->flags |= DTKV_NODE_TOPIC;
        dtkv_tree_create (context->tree, &context->change, lowest, &above, parent);
    }
    dtkv_node_t *node = dtkv_node_new_value_for (dtkv_path_name (path), dtkv_path_name_bytes (path),
                                                 value->data, value->bytes, lifetime);
    node->flags |= DTKV_NODE_TOPIC;
    dtkv_tree_create (context->tree, &context->change, dtkv_node_directory (parent), path, node);
    return 0;
}

int dtkv_member_store (dtkv_member_t *self, dtkv_context_t *context, const dt_buffer_t *value,
                       const dtkv_lifetime_t *lifetime)
{
    dt_assert (value->bytes <= DTKV_VALUE_BYTES_CEILING);
    int code = 0;
    if (self->node) {
        dtkv_tree_overwrite_for (context->tree, &context->change, self->node, &self->path,
                                 value->data, value->bytes, lifetime);
    } else {
        code = s_create (self, context, value, lifetime);
    }
    self->node = dtkv_tree_find (context->tree, self->path.data, self->path.bytes);
    return code;
}

void dtkv_member_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->publish.name = msgpack_cursor_bytes (&decoder->cursor);
}

void dtkv_member_decode_list (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->items_max = dtkv_decoder_page (decoder, LISTED_MAX);
    dtkv_decoder_after (decoder, &request->after);
}

int dtkv_member_list (const dtkv_view_t *view, const dtkv_request_t *request, const char *directory,
                      dtkv_member_describe_fn *describe, dt_buffer_t *reply)
{
    const dtkv_topic_t *topic;
    const int code = dtkv_topic_lookup (view->tree, &request->path, 0, view->why, &topic);
    if (code) {
        return dtkv_answer_nil (reply, code);
    }
    const dtkv_order_t *members =
        dtkv_topic_members (dtkv_topic_directory (topic, view->tree), directory);
    dtkv_position_t at = {0};
    if (request->after.bytes > 0 &&
        dtkv_order_find (members, request->after.data, request->after.bytes, &at)) {
        at = dtkv_order_next (members, at);
    }
    dt_buffer_t items = {0};
    uint32_t count = 0;
    for (; count < request->items_max && dtkv_order_at (members, at); count++) {
        describe (view, dtkv_order_at (members, at), &items);
        at = dtkv_order_next (members, at);
    }
    msgpack_write_array (reply, 2);
    msgpack_write_array (reply, count);
    dt_buffer_append (reply, items.data, items.bytes);
    msgpack_write_bool (reply, dtkv_order_at (members, at) != NULL);
    dt_buffer_deinit (&items);
    return DTKV_SUCCESS;
}
