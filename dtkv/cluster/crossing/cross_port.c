#include "dtkv/cluster/crossing/cross_port.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "raft/session/dtkv_result.h"

bool cross_heard_is_unsupported (const cross_heard_t *heard)
{
    const int rc = -(int) heard->reply->code;
    return !heard->verdict && (rc == DT_ERR_MALFORMED || rc == DT_ERR_UNKNOWN_OPERATION ||
                               rc == -DTKV_CLIENT_REQ_ERROR);
}

bool cross_is_refusal (int rc)
{
    return rc == DT_ERR_BUSY || rc == DT_ERR_NO_SPACE || rc == DT_ERR_NO_MEMORY ||
           rc == DT_ERR_READ_ONLY || rc == DT_ERR_TOO_BIG || rc == DT_ERR_DENIED;
}

net_answer_t cross_explain (uint32_t group, const protocol_reply_t *reply,
                            char text[CROSS_TEXT_BYTES])
{
    const int rc = -(int) reply->code;
    const bool is_refusal = cross_is_refusal (rc);
    const msgpack_slice_t cause = reply->message;
    snprintf (text, CROSS_TEXT_BYTES, "the request needs group %" PRIu32 "%s: %.*s", group,
              is_refusal || rc == DT_ERR_AGAIN ? "" : ", which is unavailable",
              cause.bytes ? (int) cause.bytes : 200,
              cause.bytes ? (const char *) cause.data : dt_error_text (rc));
    return (net_answer_t){.code = is_refusal ? rc : DT_ERR_BUSY,
                          .reason = is_refusal ? reply->reason : 0,
                          .text = text};
}

net_answer_t cross_explain_timeout (uint32_t group, bool is_queued, char text[CROSS_TEXT_BYTES])
{
    snprintf (text, CROSS_TEXT_BYTES, "the request timed out waiting for %s %" PRIu32 "; try again",
              is_queued ? "other transactions in group" : "group", group);
    return (net_answer_t){.code = DT_ERR_BUSY, .text = text};
}

bool cross_heard_is_unknown (const cross_heard_t *heard)
{
    const int rc = -(int) heard->reply->code;
    return !heard->verdict && (rc == DT_ERR_OUTCOME_UNKNOWN || rc == DT_ERR_DISK_FAILED);
}
