#include "tests/dtkv/kv_model_internal.h"

#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

int kv_model_nil (dt_buffer_t *body, int code)
{
    msgpack_write_nil (body);
    return code;
}

void kv_model_write_node (const kv_model_node_t *node, uint64_t flags, dt_buffer_t *body)
{
    msgpack_write_array (body, flags & PROTOCOL_FLAG_META ? 3 : 2);
    msgpack_write_uint (body, (node->directory ? 1 : 0) + (node->lock ? 2 : 0) +
                                  (kv_model_temporary (node) ? 4 : 0) + (node->mount ? 8 : 0) +
                                  (node->attached ? 16 : 0));
    if (node->directory || (flags & PROTOCOL_FLAG_NO_VALUES)) {
        msgpack_write_nil (body);
    } else {
        msgpack_write_bin (body, node->value, (uint32_t) node->value_bytes);
    }
    if (flags & PROTOCOL_FLAG_META) {
        uint64_t meta[9] = {node->create_index,  node->modify_index, node->version,
                            node->child_version, node->create_ms,    node->modify_ms,
                            node->writer,        node->owner,        node->ttl_ms};
        msgpack_write_array (body, 9);
        for (int i = 0; i < 9; i++) {
            msgpack_write_uint (body, meta[i]);
        }
    }
}

bool kv_model_previous (const kv_model_t *self, const kv_model_node_t *node, uint64_t flags,
                        dt_buffer_t *body)
{
    if (!(flags & PROTOCOL_FLAG_PREVIOUS)) {
        msgpack_write_nil (body);
        return true;
    }
    if (self->reply_end && self->reply_before + node->value_bytes > self->reply_end) {
        return false;
    }
    kv_model_write_node (node, flags, body);
    return true;
}
