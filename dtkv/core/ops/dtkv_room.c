#include "dtkv/core/ops/dtkv_room.h"

#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "dtkv/core/modules/migration/dtkv_step.h"
#include "dtkv/core/modules/quotas/dtkv_remote.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_transaction.h"

// A transaction that frees space must be able to write the marker of `once` too.
static bool s_may_be_marker (uint16_t operation, msgpack_slice_t body)
{
    enum { MARKER_BYTES_MAX = 80 };
    dtkv_request_t request;
    return operation == PROTOCOL_PUT_TEMP &&
           dtkv_request_decode (&request, operation, body.data, body.bytes, &DTKV_LIMITS_WIDEST) ==
               0 &&
           request.value.bytes <= MARKER_BYTES_MAX;
}

static void s_add_operation (void *context, uint16_t operation, msgpack_slice_t body)
{
    raft_room_t *most = context;
    raft_room_t needed = s_may_be_marker (operation, body)
                             ? RAFT_ROOM_SMALL
                             : dtkv_room_needed (operation, body.data, body.bytes);
    *most = needed < *most ? needed : *most;
}

// What the operation alone does not say: its content has to be read. Guards take a transaction, and
// transactions nest as deep as decoding lets them: this nests no deeper.
static raft_room_t s_by_content (uint16_t operation, const uint8_t *body, size_t bytes)
{
    const dtkv_limits_t limits = DTKV_LIMITS_WIDEST;
    dtkv_request_t request;
    if (dtkv_request_decode (&request, operation, body, bytes, &limits) != 0) {
        return RAFT_ROOM_ANY;
    }
    raft_room_t most = RAFT_ROOM_REMOVALS;
    if (operation == PROTOCOL_GUARDED) {
        s_add_operation (&most, request.guarded.operation, request.guarded.body);
    } else if (operation == PROTOCOL_TRANSACTION) {
        dtkv_transaction_visit (request.items, NULL, s_add_operation, &most);
    } else if (!request.only_removes) {
        most = RAFT_ROOM_ANY;
    }
    return most;
}

raft_room_t dtkv_room_needed (uint16_t operation, const uint8_t *body, size_t bytes)
{
    const protocol_row_t *row = protocol_row (operation);
    if (!row && operation == DTKV_REMOTE_SET) {
        return RAFT_ROOM_REMOVALS; // A full group must still be able to lift a quota.
    }
    dtkv_step_t step;
    if (operation == DTKV_STEP && dtkv_step_read (&step, (msgpack_slice_t){body, bytes})) {
        // A full group must be able to give a subtree away, and to serve one that it already stores.
        const bool adds = step.kind == DTKV_STEP_OPEN || step.kind == DTKV_STEP_PAGE;
        return adds ? RAFT_ROOM_ANY : RAFT_ROOM_REMOVALS;
    }
    dtkv_cross_step_t cross;
    if (operation == DTKV_CROSS && dtkv_cross_step_read (&cross, (msgpack_slice_t){body, bytes})) {
        return (raft_room_t) cross.needs;
    }
    return row && row->space == PROTOCOL_SPACE_CONTENT ? s_by_content (operation, body, bytes)
                                                       : session_ops_room (operation, body, bytes);
}

bool dtkv_room_publishes (uint16_t operation, const uint8_t *body, size_t bytes)
{
    if (operation == DTKV_STEP) {
        dtkv_step_t step;
        return dtkv_step_read (&step, (msgpack_slice_t){body, bytes}) && step.appendix.bytes > 0;
    }
    if (operation == DTKV_CROSS) {
        dtkv_cross_step_t step;
        return dtkv_cross_step_read (&step, (msgpack_slice_t){body, bytes}) &&
               (step.flags & DTKV_CROSS_PUBLISHES);
    }
    msgpack_slice_t write = {body, bytes};
    dtkv_request_unguard (&operation, &write);
    return operation == PROTOCOL_TRANSACTION ? dtkv_transaction_publishes (write.data, write.bytes)
                                             : dtkv_operation_has (operation, DTKV_PUBLISHES);
}

bool dtkv_room_adds_copies (uint16_t operation, const uint8_t *body, size_t bytes)
{
    msgpack_slice_t write = {body, bytes};
    dtkv_request_unguard (&operation, &write);
    const dtkv_definition_t *definition = dtkv_definition (operation);
    dtkv_request_t request;
    return definition->adds_copies &&
           dtkv_request_decode (&request, operation, write.data, write.bytes,
                                &DTKV_LIMITS_WIDEST) == 0 &&
           definition->adds_copies (&request);
}
