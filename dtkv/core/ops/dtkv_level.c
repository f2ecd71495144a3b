#include "dtkv/core/ops/dtkv_level.h"

#include "dtkv/core/ops/dtkv_request.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "raft/session/dtkv_internal.h"
#include "transport/protocol/protocol_operation.h"

uint32_t dtkv_operation_level (uint16_t operation, const uint8_t *body, size_t bytes)
{
    msgpack_slice_t write = {body, bytes};
    dtkv_request_unguard (&operation, &write);
    if (operation == PROTOCOL_TRANSACTION) {
        return dtkv_transaction_level (write.data, write.bytes);
    }
    const protocol_row_t *row = protocol_row (operation);
    const dtkv_internal_row_t *internal = dtkv_internal_row (operation);
    return row ? row->level : internal ? internal->level : 0;
}
