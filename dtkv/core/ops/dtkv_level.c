#include "dtkv/core/ops/dtkv_level.h"

#include "base/dt_level.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "dtkv/core/ops/dtkv_rules.h"
#include "dtkv/core/ops/dtkv_step.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "dtkv/core/topic/dtkv_job_copy.h"
#include "dtkv/core/tree/dtkv_access.h"
#include "dtkv/core/tree/dtkv_remote.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_quota.h"

enum { INNER_DEPTH = MSGPACK_REQUEST_DEPTH_MAX - 2 };

// By number of operation, whatever its body is.
static const uint8_t s_levels[] = {
#define LEVEL(NAME, number, name, kind, right, entry, level, ...) [number] = DT_LEVEL_##level,
    PROTOCOL_OPERATION_TABLE (LEVEL)
#undef LEVEL
};

// The flags of a body in which they follow `before` other elements.
static uint64_t s_flags (msgpack_cursor_t *cursor, uint32_t before)
{
    if (msgpack_cursor_array (cursor) <= before) {
        return 0;
    }
    for (; before > 0; before--) {
        msgpack_cursor_skip (cursor, INNER_DEPTH);
    }
    return msgpack_cursor_take_nil (cursor) ? 0 : msgpack_cursor_uint (cursor);
}

// Does the next element of a body name a place below `@quota`?
static bool s_sets_quota (msgpack_cursor_t *cursor)
{
    const size_t bytes = sizeof PROTOCOL_QUOTA_PATH - 1;
    const bool is_path = msgpack_cursor_has_bytes (cursor);
    const msgpack_slice_t path =
        is_path ? msgpack_cursor_bytes (cursor) : (msgpack_slice_t){NULL, 0};
    return path.bytes > bytes && *path.data == '@' &&
           dtkv_path_is_below (path.data, path.bytes, (const uint8_t *) PROTOCOL_QUOTA_PATH, bytes);
}

// A quota holds once it is told apart from other values: what makes one waits for that.
static uint32_t s_level_by_path (uint16_t operation, msgpack_cursor_t *cursor)
{
    bool quota = false;
    (void) msgpack_cursor_array (cursor);
    if (operation == PROTOCOL_MOVE) {
        msgpack_cursor_skip (cursor, INNER_DEPTH);
    }
    uint32_t count = operation == PROTOCOL_BATCH_PUT ? msgpack_cursor_array (cursor) : 0;
    if (operation != PROTOCOL_BATCH_PUT) {
        quota = s_sets_quota (cursor);
    }
    for (; count > 0 && !quota && cursor->rc == 0; count--) {
        uint32_t elements = msgpack_cursor_array (cursor);
        quota = s_sets_quota (cursor);
        for (; elements > 1 && cursor->rc == 0; elements--) {
            msgpack_cursor_skip (cursor, INNER_DEPTH);
        }
    }
    return quota ? DT_LEVEL_QUOTA : DT_LEVEL_FIRST;
}

// The write that a guarded one carries.
static uint32_t s_level_of_guarded (msgpack_cursor_t *cursor)
{
    (void) msgpack_cursor_array (cursor);
    msgpack_cursor_skip (cursor, INNER_DEPTH);
    uint16_t operation = (uint16_t) msgpack_cursor_uint (cursor);
    msgpack_slice_t body = msgpack_cursor_object (cursor, INNER_DEPTH);
    // This nests twice at most: a guarded write may be a transaction, and that is not looked into.
    return operation == PROTOCOL_GUARDED ? DT_LEVEL_FIRST
                                         : dtkv_operation_level (operation, body.data, body.bytes);
}

uint32_t dtkv_operation_level (uint16_t operation, const uint8_t *body, size_t bytes)
{
    msgpack_cursor_t cursor;
    switch (operation) {
    case PROTOCOL_PUT:
    case PROTOCOL_COMPARE_AND_SET:
    case PROTOCOL_BATCH_PUT:
    case PROTOCOL_MOVE:
        msgpack_cursor_init (&cursor, body, bytes);
        return s_level_by_path (operation, &cursor);
    case PROTOCOL_REMOVE:
    case PROTOCOL_BATCH_REMOVE:
        msgpack_cursor_init (&cursor, body, bytes);
        return s_flags (&cursor, 1) & PROTOCOL_FLAG_ABSENT_OK ? DT_LEVEL_ABSENT_OK : DT_LEVEL_FIRST;
    case PROTOCOL_PUT_TEMP:
    case PROTOCOL_MKDIR_TEMP:
        msgpack_cursor_init (&cursor, body, bytes);
        return s_flags (&cursor, operation == PROTOCOL_PUT_TEMP ? 3 : 2) & PROTOCOL_FLAG_TAKE_OVER
                   ? DT_LEVEL_TAKE_OVER
                   : DT_LEVEL_FIRST;
    case PROTOCOL_GET:
        msgpack_cursor_init (&cursor, body, bytes);
        return s_flags (&cursor, 1) & PROTOCOL_FLAG_NO_VALUES ? DT_LEVEL_NO_VALUES : DT_LEVEL_FIRST;
    case PROTOCOL_RANGE_LIST:
        msgpack_cursor_init (&cursor, body, bytes);
        return s_flags (&cursor, 3) & PROTOCOL_FLAG_NO_VALUES ? DT_LEVEL_NO_VALUES
                                                              : DT_LEVEL_RANGES;
    case PROTOCOL_GUARDED:
        msgpack_cursor_init (&cursor, body, bytes);
        return s_level_of_guarded (&cursor);
    case PROTOCOL_TRANSACTION:
        return dtkv_transaction_level (body, bytes);
    default:
        return operation < sizeof s_levels && s_levels[operation] ? s_levels[operation]
                                                                  : DT_LEVEL_FIRST;
    }
}

static void s_look (void *context, const dtkv_place_t *place)
{
    const size_t bytes = sizeof DTKV_ACCESS_PATH - 1;
    bool *rules = context;
    *rules |= dtkv_path_is_below (place->path.data, place->path.bytes,
                                  (const uint8_t *) DTKV_ACCESS_PATH, bytes);
}

// A put of a path in a short bin or str that does not begin with "@": most of what a leader is asked.
static bool s_is_usual_put (uint16_t operation, const uint8_t *body, size_t bytes)
{
    return operation == PROTOCOL_PUT && bytes > 3 && (body[0] & 0xf0) == 0x90 &&
           (body[1] == 0xc4 ? body[3] != '@' : (body[1] & 0xe0) == 0xa0 && body[2] != '@');
}

uint32_t dtkv_request_level (uint64_t who, uint16_t operation, const uint8_t *body, size_t bytes)
{
    if (s_is_usual_put (operation, body, bytes)) {
        return DT_LEVEL_FIRST;
    }
    if (operation == DTKV_RULES_COPY) {
        return DT_LEVEL_ACCESS;
    }
    if (operation == DTKV_REMOTE_SET) {
        return DT_LEVEL_REMOTE_USAGE;
    }
    if (operation == DTKV_JOB_COPY) {
        return DT_LEVEL_TOPICS;
    }
    if (operation == DTKV_STEP) {
        return DT_LEVEL_SUBTREES;
    }
    uint32_t level = dtkv_operation_level (operation, body, bytes);
    const dtkv_limits_t limits = DTKV_LIMITS_WIDEST;
    dtkv_request_t request;
    if (who != DTKV_ACCESS_LOCAL || level >= DT_LEVEL_ACCESS ||
        dtkv_request_decode (&request, operation, body, bytes, &limits) != 0) {
        return level;
    }
    bool rules = false;
    dtkv_visit (operation, &request, &limits, s_look, &rules);
    return rules ? DT_LEVEL_ACCESS : level;
}
