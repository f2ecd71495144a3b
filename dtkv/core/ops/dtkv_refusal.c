// dtkv_refusal - why a request is not even proposed, for whoever wrote the client: what is wrong,
// the limit, and where it stands.

#include "dtkv/core/ops/dtkv_refusal.h"

#include <stdio.h>

#include "dtkv/core/ops/dtkv_definition.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

// A path has two limits. The one without which the request would pass is the cause.
static const char *s_path_text (dtkv_refused_t refused, char text[DTKV_REFUSAL_BYTES])
{
    const dtkv_limits_t *limits = refused.limits;
    dtkv_limits_t deeper = *limits, longer = *limits;
    deeper.depth_max = DTKV_LIMITS_WIDEST.depth_max;
    longer.key_bytes_max = DTKV_LIMITS_WIDEST.key_bytes_max;
    const uint16_t operation = (uint16_t) refused.operation;
    const msgpack_slice_t body = refused.body;
    dtkv_request_t request;
    if (dtkv_request_decode (&request, operation, body.data, body.bytes, &deeper) == 0) {
        snprintf (text, DTKV_REFUSAL_BYTES, "the path has more names than depth_max, which is %u",
                  limits->depth_max);
    } else if (dtkv_request_decode (&request, operation, body.data, body.bytes, &longer) == 0) {
        snprintf (text, DTKV_REFUSAL_BYTES,
                  "the path is longer than key_bytes_max, which is %u bytes", limits->key_bytes_max);
    } else {
        snprintf (text, DTKV_REFUSAL_BYTES,
                  "the path is longer than key_bytes_max (%u bytes) or has more names than "
                  "depth_max (%u)",
                  limits->key_bytes_max, limits->depth_max);
    }
    return text;
}

const char *dtkv_refusal_text (dtkv_refused_t refused, char text[DTKV_REFUSAL_BYTES])
{
    const protocol_row_t *row = protocol_row (refused.operation);
    const dtkv_definition_t *definition = dtkv_definition (refused.operation);
    switch (refused.code) {
    case PROTOCOL_HAS_UNKNOWN:
    case DTKV_CLIENT_REQ_ERROR:
        return row ? row->form : protocol_code (DTKV_CLIENT_REQ_ERROR)->text;
    case DTKV_INVALID_KEY:
        return "a path must consist of non-empty names separated by dots";
    case DTKV_KEY_TOO_LONG:
        return s_path_text (refused, text);
    case DTKV_VALUE_TOO_LONG:
        snprintf (text, DTKV_REFUSAL_BYTES,
                  "the value is longer than value_bytes_max, which is %u bytes",
                  refused.limits->value_bytes_max);
        return definition->too_long ? definition->too_long : text;
    case DTKV_BATCH_TOO_LARGE:
        snprintf (text, DTKV_REFUSAL_BYTES,
                  "the request has more items than batch_items_max, which is %u: split it into "
                  "several requests",
                  refused.limits->batch_items_max);
        return definition->too_many ? definition->too_many : text;
    case DTKV_INVALID_TTL:
        return "a time to live must be between 1 ms and 100 years, or between 1 s and 24 h for a "
               "session";
    default:
        return protocol_code (refused.code)->text;
    }
}
