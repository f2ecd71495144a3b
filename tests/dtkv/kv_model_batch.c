#include "tests/dtkv/kv_model_internal.h"

#include <string.h>

#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

int kv_model_cas (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body)
{
    const kv_model_node_t *node = kv_model_find (self, request->path.data, request->path.bytes);
    bool holds;
    if (request->must_be_absent) {
        holds = node == NULL;
    } else if (!node) {
        holds = false;
    } else if (request->condition == 0) {
        holds = !node->directory && node->value_bytes == request->expected.bytes &&
                memcmp (node->value, request->expected.data, node->value_bytes) == 0;
    } else {
        holds = request->number == (request->condition == 1 ? node->version : node->modify_index);
    }
    if (!holds) {
        return kv_model_nil (body, DTKV_CAS_MISMATCH);
    }
    int code;
    if (request->value_nil) {
        code = kv_model_remove (self, request->path, request->flags & ~4ULL, body);
    } else {
        code = kv_model_put (self, request->path, request->value, request->flags, body);
    }
    return code == DTKV_SUCCESS_OVERWRITE ? DTKV_SUCCESS : code;
}

static int s_item (kv_model_t *self, bool values, const kv_object_t *item, uint64_t flags,
                   dt_buffer_t *body)
{
    msgpack_slice_t path;
    msgpack_slice_t value = {0};
    int code = kv_model_object_path (self, values ? &item->items[0] : item, &path);
    if (!code && values) {
        code = kv_model_object_value (self, &item->items[1], &value);
    }
    if (code) {
        return kv_model_nil (body, code);
    }
    const kv_model_request_t request = {.path = path, .value = value, .flags = flags};
    return kv_model_write_one (self, values ? PROTOCOL_PUT : PROTOCOL_REMOVE, &request, body);
}

void kv_model_swap (kv_model_t *a, kv_model_t *b)
{
    kv_model_t c = *a;
    *a = *b;
    *b = c;
    a->needs_figures |= c.needs_figures; // It outlasts a rollback.
}

int kv_model_batch (kv_model_t *self, bool values, const kv_model_request_t *request,
                    dt_buffer_t *body)
{
    bool atomic = request->flags & PROTOCOL_FLAG_ATOMIC;
    kv_model_t *before = atomic || self->quota_count > 0 ? kv_model_copy (self) : NULL;
    uint32_t count = request->items->count;
    size_t start = body->bytes;
    int failure = 0;
    if (!self->transaction) {
        self->reply_end = start + self->limits.reply_bytes_max;
    }
    msgpack_write_array (body, count);
    for (uint32_t i = 0; i < count && !failure; i++) {
        dt_buffer_t previous = {0};
        msgpack_write_array (body, 2);
        self->reply_before = self->transaction ? self->transaction_before : 0;
        self->reply_before += body->bytes + 1; // and the code
        int code = s_item (self, values, &request->items->items[i], request->flags, &previous);
        msgpack_write_uint (body, (uint64_t) code);
        dt_buffer_append (body, previous.data, previous.bytes);
        dt_buffer_deinit (&previous);
        if ((atomic || self->needs_figures) && code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE) {
            failure = code;
            body->bytes = start;
            msgpack_write_array (body, count);
            for (uint32_t k = 0; k < count; k++) {
                msgpack_write_array (body, 2);
                msgpack_write_uint (body, (uint64_t) (k == i ? code : DTKV_BATCH_ABORTED));
                msgpack_write_nil (body);
            }
        }
    }
    if (failure) {
        kv_model_swap (self, before);
    }
    kv_model_destroy (&before);
    return failure;
}
