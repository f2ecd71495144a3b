#include "dtkv/core/ops/dtkv_reply_size.h"

#include "dtkv/core/ops/dtkv_request.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum {
    RESULT_BYTES = 64,    // The result of an operation, without paths and values.
    ITEM_BYTES = 8,       // The same for an item of a batch.
    NODE_BYTES = 128,     // The metadata of a key.
    PRODUCER_BYTES = 384, // The value of a named producer.
};

typedef struct {
    const dtkv_limits_t *limits;
    dtkv_value_bytes_fn *value_bytes; // May be NULL.
    const void *context;              // Of value_bytes.
    uint64_t bytes;                   // An upper bound for the operations seen so far.
    uint64_t written_bytes;           // The longest value that they may have put at any path.
    bool is_unbounded;                // One of them returns any number of values.
} s_estimate_t;

static void s_skip_condition (void *context, msgpack_slice_t path)
{
    (void) context;
    (void) path;
}

static bool s_returns_one_key (uint16_t operation)
{
    return operation == PROTOCOL_GET || operation == PROTOCOL_PUT ||
           operation == PROTOCOL_PUT_TEMP || operation == PROTOCOL_PUT_ATTACHED ||
           operation == PROTOCOL_PUT_IMPORTED || operation == PROTOCOL_REMOVE ||
           operation == PROTOCOL_COMPARE_AND_SET;
}

// Both branches of a transaction count. This nests no deeper than decoding allows.
static void s_add (void *context, uint16_t operation, msgpack_slice_t body)
{
    s_estimate_t *self = context;
    dtkv_request_t request;
    self->bytes += RESULT_BYTES;
    if (operation == PROTOCOL_PATCH ||
        dtkv_request_decode (&request, operation, body.data, body.bytes, self->limits) != 0) {
        return;
    }
    if (operation == PROTOCOL_GUARDED) {
        s_add (self, request.operation, request.body);
        return;
    }
    if (operation == PROTOCOL_TRANSACTION) {
        dtkv_transaction_visit (request.items, s_skip_condition, s_add, self);
        return;
    }
    // The reply has no part for each message. A later operation may read a timer's or a producer's key.
    if (operation == PROTOCOL_PUBLISH || operation == PROTOCOL_TIMER_SET ||
        operation == PROTOCOL_PRODUCER_OPEN) {
        const uint64_t key_bytes = operation == PROTOCOL_TIMER_SET ? request.bytes_max
                                   : request.name.data             ? PRODUCER_BYTES
                                                                   : 0;
        self->bytes +=
            request.name.bytes + (operation == PROTOCOL_PRODUCER_OPEN ? PRODUCER_BYTES : 0);
        self->written_bytes = key_bytes > self->written_bytes ? key_bytes : self->written_bytes;
        return;
    }
    self->bytes += (uint64_t) request.item_count * ITEM_BYTES;
    self->bytes += request.flags & PROTOCOL_FLAG_SEQUENTIAL ? request.path.bytes : 0;
    self->is_unbounded |= operation == PROTOCOL_VERSIONS_FORGET; // Its cursor may be any path.
    if (request.flags & PROTOCOL_FLAG_PREVIOUS || !protocol_is (operation, PROTOCOL_KIND_WRITE)) {
        if (!self->value_bytes || !s_returns_one_key (operation)) {
            self->is_unbounded = true;
            return;
        }
        self->bytes += NODE_BYTES + self->written_bytes +
                       self->value_bytes (self->context, request.path.data, request.path.bytes);
    }
    // A later operation of the same transaction may read what this one writes or moves.
    const uint64_t written = operation == PROTOCOL_MOVE ? DTKV_VALUE_BYTES_CEILING : body.bytes;
    self->written_bytes = written > self->written_bytes ? written : self->written_bytes;
}

bool dtkv_reply_is_small (uint16_t operation, msgpack_slice_t body, const dtkv_limits_t *limits,
                          dtkv_value_bytes_fn *value_bytes, const void *context)
{
    s_estimate_t estimate = {.limits = limits, .value_bytes = value_bytes, .context = context};
    s_add (&estimate, operation, body);
    return !estimate.is_unbounded && estimate.bytes <= dtkv_limits_small_reply_bytes (limits);
}
