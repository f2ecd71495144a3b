#include "transport/net/net_class.h"

#include "transport/protocol/protocol_operation.h"

enum { TOPIC_READ_WAIT_AT = 5, TAKE_READ_WAIT_AT = 3, GUARDED_OPERATION_AT = 1, THEN_AT = 1 };

// Move from the start of a body to one of its arguments. The cursor fails if there is none.
static void s_seek (msgpack_cursor_t *cursor, uint32_t at)
{
    if (msgpack_cursor_array (cursor) <= at) {
        msgpack_cursor_fail (cursor);
    }
    for (; at > 0 && cursor->rc == 0; at--) {
        msgpack_cursor_skip (cursor, MSGPACK_REQUEST_DEPTH_MAX);
    }
}

static bool s_is_upkeep (uint64_t operation)
{
    return operation < PROTOCOL_ROWS && protocol_rows[operation].is_upkeep;
}

// Whether a transaction acknowledges or renews something if its conditions hold.
static bool s_acknowledges (msgpack_cursor_t *cursor)
{
    s_seek (cursor, THEN_AT);
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0 && cursor->rc == 0; left--) {
        msgpack_cursor_t item = *cursor;
        s_seek (&item, 0);
        const uint64_t operation = msgpack_cursor_uint (&item);
        if (s_is_upkeep (operation) || operation == PROTOCOL_UPDATE_TTL) {
            return true;
        }
        msgpack_cursor_skip (cursor, MSGPACK_REQUEST_DEPTH_MAX);
    }
    return false;
}

net_claim_t net_class_claim (const protocol_request_t *request)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, request->body.data, request->body.bytes);
    uint64_t operation = request->operation;
    if (operation == PROTOCOL_GUARDED) {
        s_seek (&cursor, GUARDED_OPERATION_AT);
        operation = msgpack_cursor_uint (&cursor);
    }
    net_claim_t claim = {.upkeep = NET_CLASS_WORK,
                         .has_turn = operation == PROTOCOL_TAKE || operation == PROTOCOL_LOCK ||
                                     operation == PROTOCOL_SESSION_OPEN};
    if (s_is_upkeep (operation)) {
        claim.upkeep = protocol_rows[operation].is_renewal ? NET_CLASS_RENEWAL : NET_CLASS_RELEASE;
    }
    if (operation == PROTOCOL_TOPIC_READ || operation == PROTOCOL_TAKE_READ) {
        s_seek (&cursor, operation == PROTOCOL_TOPIC_READ ? TOPIC_READ_WAIT_AT : TAKE_READ_WAIT_AT);
        claim.may_wait = msgpack_cursor_uint (&cursor) > 0;
    } else if (operation == PROTOCOL_BATCH_REMOVE) { // Without paths, it acknowledges kept replies.
        s_seek (&cursor, 0);
        claim.upkeep = msgpack_cursor_array (&cursor) == 0 ? NET_CLASS_RELEASE : NET_CLASS_WORK;
    } else if (operation == PROTOCOL_UPDATE_TTL ||
               (operation == PROTOCOL_TRANSACTION && s_acknowledges (&cursor))) {
        claim.upkeep = NET_CLASS_RELEASE;
        claim.is_on_credit = true;
    }
    return claim;
}
