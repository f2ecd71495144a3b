#include "dtkv/core/ops/dtkv_level.h"

#include "dtkv/core/ops/dtkv_request.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "transport/protocol/protocol_operation.h"

uint32_t dtkv_operation_level (uint16_t operation, const uint8_t *body, size_t bytes)
{
    msgpack_slice_t write = {body, bytes};
    dtkv_request_unguard (&operation, &write);
    if (operation == PROTOCOL_TRANSACTION) {
        return dtkv_transaction_level (write.data, write.bytes);
    }
    return session_ops_level (operation, write.data, write.bytes);
}
