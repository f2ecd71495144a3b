// get, batch_get, and how a node is shown in a reply.

#include "dtkv/core/ops/dtkv_definition.h"
#include "raft/session/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_owner.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

// A node ends when its own time has come, or its session's.
static uint64_t s_left_ms (const dtkv_view_t *view, const dtkv_node_t *node)
{
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    const dtkv_session_t *owner =
        lifetime.owner ? dtkv_sessions_find (view->sessions, lifetime.owner, 0) : NULL;
    const uint64_t owner_ms = owner ? dtkv_session_end_ms (owner, view->now_ms) : UINT64_MAX;
    const uint64_t owner_left_ms = owner_ms > view->now_ms ? owner_ms - view->now_ms : 0;
    const uint64_t left_ms = dtkv_view_left_ms (view, node);
    return owner_left_ms < left_ms ? owner_left_ms : left_ms;
}

void dtkv_show_node (const dtkv_view_t *view, const dtkv_node_t *node, uint32_t flags,
                     dt_buffer_t *reply)
{
    if ((flags & PROTOCOL_FLAG_META) && dtkv_node_is_temporary (node)) {
        const uint64_t left_ms = view->shows_left ? s_left_ms (view, node) : 0;
        dtkv_pack_node (reply, node, flags, dtkv_owner_shown (view->tree, node),
                        view->shows_left ? &left_ms : NULL);
    } else {
        dtkv_reply_node (reply, node, flags);
    }
}

bool dtkv_reply_previous (dtkv_context_t *self, const dtkv_node_t *node, uint32_t flags)
{
    if (!(flags & PROTOCOL_FLAG_PREVIOUS)) {
        msgpack_write_nil (self->body);
        return true;
    }
    if (self->body->bytes + node->value_bytes > self->body_bytes_max) {
        self->is_reply_full = true;
        return false;
    }
    dtkv_reply_node (self->body, node, flags);
    return true;
}

void dtkv_explain_full_reply (const dtkv_context_t *self)
{
    if (!self->is_reply_full || !self->why) {
        return;
    }
    dt_buffer_clear (self->why);
    dt_buffer_printf (self->why,
                      "the reply would exceed the limit of %g MiB, so nothing was changed; ask for "
                      "fewer values in one request",
                      (double) self->limits->reply_bytes_max / (1 << 20));
    (void) protocol_why_end (self->why, PROTOCOL_REASON_REPLY_TOO_LARGE);
}

int dtkv_reply_nil (dtkv_context_t *self, int code)
{
    msgpack_write_nil (self->body);
    return code;
}

int dtkv_get (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    const dtkv_node_t *node = dtkv_tree_find (view->tree, request->path.data, request->path.bytes);
    if (!node) {
        msgpack_write_nil (reply);
        return DTKV_NOT_FOUND;
    }
    dtkv_show_node (view, node, request->flags, reply);
    return DTKV_SUCCESS;
}

static void s_get_item (const dtkv_view_t *view, dtkv_request_t *request, size_t reply_bytes_max,
                        dt_buffer_t *reply)
{
    dtkv_path_t path = {0};
    const dtkv_node_t *node = NULL;
    int code = dtkv_request_item (request, &path, NULL, view->limits);
    if (!code) {
        node = dtkv_tree_find (view->tree, path.data, path.bytes);
        code = node ? DTKV_SUCCESS : DTKV_NOT_FOUND;
    }
    if (node && reply->bytes + node->value_bytes > reply_bytes_max) {
        node = NULL;
        code = DTKV_BATCH_TOO_LARGE;
    }
    msgpack_write_array (reply, 2);
    msgpack_write_uint (reply, (uint64_t) code);
    if (node) {
        dtkv_show_node (view, node, request->flags, reply);
    } else {
        msgpack_write_nil (reply);
    }
}

int dtkv_batch_get (const dtkv_view_t *view, const dtkv_request_t *request, dt_buffer_t *reply)
{
    dtkv_request_t items = *request;
    size_t reply_bytes_max = reply->bytes + view->limits->reply_bytes_max;
    msgpack_write_array (reply, request->item_count);
    for (uint32_t i = 0; i < request->item_count; i++) {
        const size_t before = reply->bytes;
        s_get_item (view, &items, reply_bytes_max, reply);
        raft_pacer_charge (view->tree->pacer, dtkv_cost_of_item (reply->bytes - before));
    }
    return DTKV_SUCCESS;
}

DTKV_READ (get, 1, dtkv_decode_flags, .traits = DTKV_RETURNS_KEY, .harmless_code = DTKV_NOT_FOUND);
DTKV_READ (batch_get, 1, dtkv_decode_batch);
