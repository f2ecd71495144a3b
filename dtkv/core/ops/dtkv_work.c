#include "dtkv/core/ops/dtkv_work.h"

#include <string.h>

#include "dtkv/core/ops/dtkv_compare.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum {
    INNER_DEPTH = MSGPACK_REQUEST_DEPTH_MAX - 2,
    MESSAGES_PER_ITEM = 16,
    FREE_PARENTS = 3, // The first directories of a path nearly always exist, and are not counted.
};

static void s_add (dtkv_work_t *self, uint16_t operation, msgpack_slice_t body);

// The cursor is at the element before the flags.
static bool s_has_flag (msgpack_cursor_t *cursor, uint32_t elements, uint32_t flag)
{
    if (elements < 2) {
        return false;
    }
    msgpack_cursor_skip (cursor, INNER_DEPTH);
    return !msgpack_cursor_take_nil (cursor) && (msgpack_cursor_uint (cursor) & flag);
}

// Whether the range after the path at the cursor has room for only one name, as for a single key of etcd.
static bool s_is_one_name (msgpack_cursor_t *cursor)
{
    dtkv_range_t range;
    (void) msgpack_cursor_bytes (cursor);
    dtkv_range_read (&range, cursor);
    const size_t bytes = range.from.bytes;
    return !range.to_end && bytes > 0 && range.to.bytes == bytes + 1 && range.to.data[bytes] == 0 &&
           memcmp (range.from.data, range.to.data, bytes) == 0;
}

// How many directories count for the path at the cursor, if the write creates missing parents.
static uint32_t s_parents (msgpack_cursor_t cursor)
{
    const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
    uint32_t dots = 0;
    for (const uint8_t *at = path.data;
         at && (at = memchr (at, '.', path.bytes - (size_t) (at - path.data))); at++) {
        dots++;
    }
    return dots > FREE_PARENTS ? dots - FREE_PARENTS : 0;
}

// For a write whose body begins with its path.
static void s_add_parents (dtkv_work_t *self, uint16_t operation, msgpack_slice_t body,
                           uint32_t parents)
{
    dtkv_request_t request;
    if (parents > 0 &&
        dtkv_request_decode (&request, operation, body.data, body.bytes, &DTKV_LIMITS_WIDEST) ==
            0 &&
        (request.flags & PROTOCOL_FLAG_PARENTS)) {
        self->items += parents;
    }
}

static void s_add_batch_put (dtkv_work_t *self, msgpack_cursor_t *cursor, uint32_t elements)
{
    msgpack_cursor_t items = *cursor;
    const uint32_t count = msgpack_cursor_array (&items);
    self->items += count;
    if (!s_has_flag (cursor, elements, PROTOCOL_FLAG_PARENTS)) {
        return;
    }
    for (uint32_t i = 0; i < count && items.rc == 0; i++) {
        msgpack_cursor_t item = items;
        (void) msgpack_cursor_array (&item);
        self->items += s_parents (item);
        msgpack_cursor_skip (&items, INNER_DEPTH);
    }
}

// This recurses only as deep as transactions may be nested.
static void s_add_transaction (dtkv_work_t *self, msgpack_cursor_t *cursor, uint32_t elements)
{
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0 && cursor->rc == 0; left--) {
        self->items++;
        self->is_open_ended |= dtkv_compare_read (cursor).kind == DTKV_IF_ALL_COMPARE;
    }
    for (uint32_t branch = 1; branch < elements && branch <= 2; branch++) {
        uint32_t left = msgpack_cursor_take_nil (cursor) ? 0 : msgpack_cursor_array (cursor);
        for (; left > 0 && cursor->rc == 0; left--) {
            const dtkv_transaction_item_t item = dtkv_transaction_item (cursor);
            self->items++;
            s_add (self, item.operation, item.body);
        }
    }
}

static void s_add (dtkv_work_t *self, uint16_t operation, msgpack_slice_t body)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    msgpack_cursor_t items = cursor;
    switch (operation) {
    case PROTOCOL_RANGE_LIST:
    case PROTOCOL_RANGE_REMOVE:
        self->is_open_ended |= !s_is_one_name (&cursor);
        break;
    case PROTOCOL_LIST:
    case PROTOCOL_MOVE:
    case PROTOCOL_TOPIC_GET:
    case PROTOCOL_TOPIC_REMOVE:
    case PROTOCOL_TOPIC_BEGIN:
    case PROTOCOL_TOPIC_FILL:
    case PROTOCOL_QUEUE_SET:
    case PROTOCOL_QUEUE_REMOVE:
    case PROTOCOL_DEAD_SETTLE:
    case PROTOCOL_VERSIONS_SET:
    case PROTOCOL_VERSIONS_FORGET:
    case PROTOCOL_TAKE:
    case PROTOCOL_TAKE_EXTEND:
    case PROTOCOL_TAKE_END:
    case PROTOCOL_SETTLE:
    case PROTOCOL_SESSION_CLOSE:
        self->is_open_ended = true;
        break;
    case PROTOCOL_REMOVE:
        self->is_open_ended |= s_has_flag (&cursor, elements, PROTOCOL_FLAG_RECURSIVE);
        break;
    case PROTOCOL_BATCH_REMOVE:
        self->is_open_ended |= s_has_flag (&cursor, elements, PROTOCOL_FLAG_RECURSIVE);
        self->items += msgpack_cursor_array (&items);
        break;
    case PROTOCOL_PUT:
    case PROTOCOL_PUT_TEMP:
    case PROTOCOL_PUT_ATTACHED:
    case PROTOCOL_PUT_IMPORTED:
    case PROTOCOL_MKDIR:
    case PROTOCOL_MKDIR_TEMP:
    case PROTOCOL_COMPARE_AND_SET:
    case PROTOCOL_INCREMENT:
    case PROTOCOL_LOCK:
    case PROTOCOL_TOPIC_SET:
        s_add_parents (self, operation, body, s_parents (cursor));
        break;
    case PROTOCOL_PATCH:
        for (int i = 0; i < 3; i++) {
            msgpack_cursor_skip (&items, INNER_DEPTH);
        }
        self->items += msgpack_cursor_array (&items);
        self->is_open_ended = true;
        break;
    case PROTOCOL_BATCH_PUT:
        s_add_batch_put (self, &cursor, elements);
        break;
    case PROTOCOL_TIMER_SET:
        (void) msgpack_cursor_bytes (&items);
        msgpack_cursor_skip (&items, INNER_DEPTH);
        self->items += msgpack_cursor_take_nil (&items)
                           ? 0
                           : msgpack_cursor_array (&items) / MESSAGES_PER_ITEM;
        break;
    case PROTOCOL_PUBLISH:
        (void) msgpack_cursor_bytes (&items);
        self->items += 1 + msgpack_cursor_array (&items) / MESSAGES_PER_ITEM;
        break;
    case PROTOCOL_BATCH_GET:
        self->items += msgpack_cursor_array (&items);
        break;
    case PROTOCOL_TRANSACTION:
        s_add_transaction (self, &cursor, elements);
        break;
    case PROTOCOL_GUARDED: {
        msgpack_cursor_skip (&cursor, INNER_DEPTH);
        const uint16_t inner = (uint16_t) msgpack_cursor_uint (&cursor);
        s_add (self, inner, msgpack_cursor_object (&cursor, INNER_DEPTH));
        break;
    }
    default:
        break;
    }
}

dtkv_work_t dtkv_work_of (uint16_t operation, const uint8_t *body, size_t bytes)
{
    dtkv_work_t work = {0};
    s_add (&work, operation, (msgpack_slice_t){body, bytes});
    return work;
}
