#include "dtkv/core/ops/dtkv_reply_size.h"

#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_transaction.h"

enum {
    RESULT_BYTES = 64, // The result of an operation, without paths and values.
    ITEM_BYTES = 8,    // The same for an item of a batch.
    NODE_BYTES = 128,  // The metadata of a key.
};

typedef struct {
    const dtkv_limits_t *limits;
    dtkv_value_bytes_fn *value_bytes; // May be NULL.
    const void *context;              // Of value_bytes.
    dtkv_reply_size_t all;            // Of the operations seen so far.
} s_estimate_t;

// Both branches of a transaction count. This nests no deeper than decoding allows.
static void s_add (void *context, uint16_t operation, msgpack_slice_t body)
{
    s_estimate_t *self = context;
    dtkv_request_t request;
    self->all.bytes += RESULT_BYTES;
    if (dtkv_request_decode (&request, operation, body.data, body.bytes, self->limits) != 0) {
        return;
    }
    if (operation == PROTOCOL_GUARDED) {
        s_add (self, request.guarded.operation, request.guarded.body);
        return;
    }
    if (operation == PROTOCOL_TRANSACTION) {
        dtkv_transaction_visit (request.items, NULL, s_add, self);
        return;
    }
    const dtkv_definition_t *definition = dtkv_definition (operation);
    dtkv_reply_size_t size = {(uint64_t) request.item_count * ITEM_BYTES, body.bytes, false};
    size.bytes += request.flags & PROTOCOL_FLAG_SEQUENTIAL ? request.path.bytes : 0;
    if (request.flags & PROTOCOL_FLAG_PREVIOUS || !protocol_is (operation, PROTOCOL_KIND_WRITE)) {
        if (!self->value_bytes || !(definition->traits & DTKV_RETURNS_KEY)) {
            self->all.is_unbounded = true;
            return;
        }
        size.bytes += NODE_BYTES + self->all.written_bytes +
                      self->value_bytes (self->context, request.path.data, request.path.bytes);
    }
    if (definition->size_reply) {
        definition->size_reply (&request, &size);
    }
    self->all.bytes += size.bytes;
    self->all.is_unbounded |= size.is_unbounded;
    if (size.written_bytes > self->all.written_bytes) {
        self->all.written_bytes = size.written_bytes;
    }
}

bool dtkv_reply_is_small (uint16_t operation, msgpack_slice_t body, const dtkv_limits_t *limits,
                          dtkv_value_bytes_fn *value_bytes, const void *context)
{
    s_estimate_t estimate = {.limits = limits, .value_bytes = value_bytes, .context = context};
    s_add (&estimate, operation, body);
    return !estimate.all.is_unbounded &&
           estimate.all.bytes <= dtkv_limits_small_reply_bytes (limits);
}
