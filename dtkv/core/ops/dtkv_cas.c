// compare_and_set: a put or a removal under a condition.

#include "dtkv/core/ops/dtkv_decoder.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "transport/protocol/protocol.h"

int dtkv_decode_compare_and_set (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    dtkv_decoder_open (decoder, 4);
    dtkv_decoder_path (decoder, &request->path);
    request->condition = (uint32_t) msgpack_cursor_uint_max (cursor, DTKV_CONDITION_MODIFY_INDEX);
    if (request->condition != DTKV_CONDITION_VALUE) {
        request->number = msgpack_cursor_uint (cursor);
        request->expect_absent = request->number == 0;
    } else if (msgpack_cursor_take_nil (cursor)) {
        request->expect_absent = true;
    } else {
        request->expected = msgpack_cursor_bytes (cursor);
    }
    request->value_nil = msgpack_cursor_take_nil (cursor);
    if (!request->value_nil) {
        dtkv_decoder_value (decoder, &request->value);
    } else if (request->expect_absent) {
        dtkv_decoder_refuse (decoder, DTKV_INVALID_VALUE);
    }
    request->flags = dtkv_decoder_flags (decoder);
    if (request->flags & PROTOCOL_FLAG_SEQUENTIAL) {
        msgpack_cursor_fail (cursor); // the condition is about a path, this about one yet to come
    }
    return dtkv_decoder_close (decoder);
}

static bool s_holds (const dtkv_request_t *request, const dtkv_node_t *node)
{
    if (!node || request->expect_absent) {
        return !node && request->expect_absent;
    }
    switch (request->condition) {
    case DTKV_CONDITION_VERSION:
        return node->version == request->number;
    case DTKV_CONDITION_MODIFY_INDEX:
        return node->modify_index == request->number;
    default:
        return !dtkv_node_is_directory (node) &&
               dtkv_bytes_compare (dtkv_node_value (node), node->value_bytes,
                                   request->expected.data, request->expected.bytes) == 0;
    }
}

int dtkv_compare_and_set (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    if (!s_holds (request, dtkv_tree_find (self->tree, path->data, path->bytes))) {
        return dtkv_reply_nil (self, DTKV_CAS_MISMATCH);
    }
    // A condition is about one node: what is below it does not go with it.
    int code =
        request->value_nil
            ? dtkv_remove_node (self, path, request->flags & ~(uint32_t) PROTOCOL_FLAG_RECURSIVE)
            : dtkv_put_value (self, path, request->value, request->flags);
    return code == DTKV_SUCCESS_OVERWRITE ? DTKV_SUCCESS : code;
}
