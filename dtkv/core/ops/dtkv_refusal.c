// dtkv_refusal - why a request is not even proposed, for whoever wrote the client: what is wrong,
// the limit, and where it stands.

#include "dtkv/core/ops/dtkv_refusal.h"

#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_result.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

const char *dtkv_refusal_text (uint32_t operation, int code)
{
    const protocol_row_t *row = protocol_row (operation);
    const dtkv_definition_t *definition = dtkv_definition (operation);
    switch (code) {
    case PROTOCOL_HAS_UNKNOWN:
    case DTKV_CLIENT_REQ_ERROR:
        return row ? row->form : protocol_code (DTKV_CLIENT_REQ_ERROR)->text;
    case DTKV_INVALID_KEY:
        return "a path must consist of non-empty names separated by dots";
    case DTKV_KEY_TOO_LONG:
        return "the path is longer than key_bytes_max or has more names than depth_max (see "
               "dtctl info)";
    case DTKV_VALUE_TOO_LONG:
        return definition->too_long ? definition->too_long
                                    : "the value is longer than value_bytes_max (see dtctl info)";
    case DTKV_BATCH_TOO_LARGE:
        if (definition->too_many) {
            return definition->too_many;
        }
        return "the request has more than batch_items_max items (see dtctl info), or its ranges "
               "cover more than a million keys: split it into several requests";
    case DTKV_INVALID_TTL:
        return "a time to live must be between 1 ms and 100 years, or between 1 s and 24 h for a "
               "session";
    default:
        return protocol_code (code)->text;
    }
}
