// Nodes of release 0.3.0 and older send no reasons. This is the only file that searches a node's
// message for words. A reason that is new since then needs no row here.

#include <string.h>

#include "transport/protocol/protocol_code.h"

// The first row wins whose reason refines the code, and whose words are in the message.
static const struct {
    uint16_t reason;
    const char *words;
} s_rows[] = {
    {PROTOCOL_REASON_NO_READ_PERMISSION, "; needs read"},
    {PROTOCOL_REASON_NO_PERMISSION, "(dtctl access show "},
    {PROTOCOL_REASON_NO_PERMISSION, " has no permissions"},
    {PROTOCOL_REASON_GROUP_ID_USED, "never takes it again"},
    {PROTOCOL_REASON_UNTRUSTED_NODE, "does not trust"},
    {PROTOCOL_REASON_CONNECTION_LIMIT, "`connections`"},
    {PROTOCOL_REASON_TOO_MUCH_WORK, "transaction-work-max"},
    {PROTOCOL_REASON_REPLY_TOO_LARGE, "the reply would"},
    {PROTOCOL_REASON_VERSIONS_QUOTA, "kept versions"},
    {PROTOCOL_REASON_MESSAGE_QUOTA, "bytes for messages"},
    {PROTOCOL_REASON_KEY_QUOTA, "the quota of "},
    {PROTOCOL_REASON_FIXED_LIMIT, "which is the limit"},
    {PROTOCOL_REASON_TOO_MANY_WORKERS, "workers can wait"},
    {PROTOCOL_REASON_FEED_LIMIT, "change feed"},
    {PROTOCOL_REASON_CHANGE_FEED, "change feed"},
    {PROTOCOL_REASON_TOPIC_RESTORING, "being restored"},
    {PROTOCOL_REASON_BEING_MOVED, "is being moved"},
    {PROTOCOL_REASON_MUST_BE_ONE_GROUP, "change feed"},
    {PROTOCOL_REASON_MUST_BE_ONE_GROUP, "keeps versions"},
};

uint16_t protocol_old_reason (int code, msgpack_slice_t message)
{
    for (size_t i = 0; message.bytes > 0 && i < sizeof s_rows / sizeof *s_rows; i++) {
        if (protocol_code (s_rows[i].reason)->refines == code &&
            memmem (message.data, message.bytes, s_rows[i].words, strlen (s_rows[i].words))) {
            return s_rows[i].reason;
        }
    }
    return 0;
}
