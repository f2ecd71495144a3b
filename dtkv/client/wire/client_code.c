// The names, texts and kinds of result codes.

#include "dtkv/client/wire/client_code.h"

#include <string.h>

#include "dtkv/client/dt_client.h"
#include "dtkv/client/dt_client_queue.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_code.h"

const char *dt_code_name (int code)
{
    const char *name = protocol_code (code)->name;
    return name ? name : code == DT_NO_MESSAGE ? "NO_MESSAGE" : "UNKNOWN";
}

const char *dt_code_text (int code)
{
    const char *text = protocol_code (code)->text;
    return text ? text : code == DT_NO_MESSAGE ? "there is no message" : "unknown code";
}

const char *dt_code_hint (int code)
{
    switch (code) {
    case DT_NOT_OWNER:
        return "another session owns it: put_temp or mkdir_temp with DT_TAKE_OVER takes it from a "
               "session of the same principal; if you gave that flag, the owner is another "
               "principal";
    case DT_IS_TEMP_NODE:
        return "put with DT_KEEP_TTL replaces the value of a temporary key, put_temp renews the "
               "key, and DT_CONVERT makes it permanent";
    case DT_NOT_TEMP_NODE:
        return "put_temp or mkdir_temp with DT_CONVERT makes it temporary";
    case DT_UNDER_TEMP_DIR:
        return "use put or mkdir: everything in a temporary directory ends with the directory";
    case DT_INVALID_TTL:
        return "a time to live is from 1 ms to 100 years, or 0 with DT_OWNED";
    default:
        return "";
    }
}

// dt_result_t has no space for another field, so a reason is where a node puts it: in the extras,
// after the body.
void client_result_set_reason (dt_result_t *result, int reason)
{
#define S_REPLY_END(NAME, number, ...)                                                             \
    [(number) & 0xff] = {0xc0, 0x81, PROTOCOL_EXTRA_REASON, 0xcd, (number) >> 8, (number) & 0xff},
    static const uint8_t ends[][6] = {DT_REASON_TABLE (S_REPLY_END)}; // nil, {reason: number}
    const bool is_known = protocol_code (reason)->refines != 0;
    result->body = is_known ? dt_bytes (ends[reason & 0xff], 1) : dt_bytes (NULL, 0);
    result->tail_bytes = is_known ? sizeof *ends - 1 : 0;
}

bool client_code_is_transient (int code)
{
    return protocol_code (code)->retry & PROTOCOL_RETRY_OBJECTS;
}

// The message is the mark, because a reason would replace the body, which names the mount point.
static const char s_switching[] =
    "the subtree is switching groups; a move ends by itself, but if a "
    "mount or unmount was interrupted, run it again";

void client_result_set_switching (dt_result_t *result)
{
    result->message = dt_text (s_switching);
}

bool client_result_is_switching (const dt_result_t *result)
{
    return result && result->message.bytes == sizeof s_switching - 1 &&
           memcmp (result->message.data, s_switching, sizeof s_switching - 1) == 0;
}

dt_bytes_t client_result_cause (int code, const dt_result_t *result)
{
    return dt_text (client_result_is_switching (result) ? s_switching : dt_code_text (code));
}

bool client_result_is_hidden_outage (const dt_result_t *result)
{
    return client_result_is_switching (result) ||
           (result && result->code == DT_UNKNOWN_GROUP && result->leader_address.bytes > 0);
}
