// compare_and_set: a put or a removal under a condition.

#include "dtkv/core/ops/dtkv_definition.h"
#include "transport/protocol/protocol.h"

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    msgpack_cursor_t *cursor = &decoder->cursor;
    request->cas.condition =
        (uint32_t) msgpack_cursor_uint_max (cursor, DTKV_CONDITION_MODIFY_INDEX);
    if (request->cas.condition != DTKV_CONDITION_VALUE) {
        request->cas.expected_number = msgpack_cursor_uint (cursor);
        request->cas.expects_absent = request->cas.expected_number == 0;
    } else if (msgpack_cursor_take_nil (cursor)) {
        request->cas.expects_absent = true;
    } else {
        request->cas.expected_value = msgpack_cursor_bytes (cursor);
    }
    request->only_removes = msgpack_cursor_take_nil (cursor);
    if (!request->only_removes) {
        dtkv_decoder_value (decoder, &request->value);
    } else if (request->cas.expects_absent) {
        dtkv_decoder_refuse (decoder, DTKV_INVALID_VALUE);
    }
    request->flags = dtkv_decoder_flags (decoder);
    if (request->flags & PROTOCOL_FLAG_SEQUENTIAL) {
        msgpack_cursor_fail (cursor); // the condition is about a path, this about one yet to come
    }
    request->rights = PROTOCOL_RIGHT_WRITE | PROTOCOL_RIGHT_READ;
}

static bool s_holds (const dtkv_request_t *request, const dtkv_node_t *node)
{
    if (!node || request->cas.expects_absent) {
        return !node && request->cas.expects_absent;
    }
    switch (request->cas.condition) {
    case DTKV_CONDITION_VERSION:
        return node->version == request->cas.expected_number;
    case DTKV_CONDITION_MODIFY_INDEX:
        return node->modify_index == request->cas.expected_number;
    default:
        return !dtkv_node_is_directory (node) &&
               dtkv_bytes_compare (dtkv_node_value (node), node->value_bytes,
                                   request->cas.expected_value.data,
                                   request->cas.expected_value.bytes) == 0;
    }
}

int dtkv_compare_and_set (dtkv_context_t *self, const dtkv_request_t *request)
{
    const dtkv_path_t *path = &request->path;
    if (!s_holds (request, dtkv_tree_find (self->tree, path->data, path->bytes)) &&
        !dtkv_part_is_promised (self->part)) {
        return dtkv_reply_nil (self, DTKV_CAS_MISMATCH);
    }
    // A condition is about one node: what is below it does not go with it.
    int code =
        request->only_removes
            ? dtkv_remove_node (self, path, request->flags & ~(uint32_t) PROTOCOL_FLAG_RECURSIVE)
            : dtkv_put_value (self, path, request->value, request->flags);
    return code == DTKV_SUCCESS_OVERWRITE ? DTKV_SUCCESS : code;
}

DTKV_WRITE (compare_and_set, 4, s_decode,
            .traits = DTKV_MAKES_PARENTS | DTKV_EDITS_RULES | DTKV_RETURNS_KEY |
                      DTKV_UPROOTS);
