#include "dtkv/core/ops/dtkv_work.h"

#include "dtkv/core/ops/dtkv_compare.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum { INNER_DEPTH = MSGPACK_REQUEST_DEPTH_MAX - 2 };

static void s_add (dtkv_work_t *self, uint16_t operation, msgpack_slice_t body);

// The cursor is at the element before the flags.
static bool s_is_recursive (msgpack_cursor_t *cursor, uint32_t elements)
{
    if (elements < 2) {
        return false;
    }
    msgpack_cursor_skip (cursor, INNER_DEPTH);
    return !msgpack_cursor_take_nil (cursor) &&
           (msgpack_cursor_uint (cursor) & PROTOCOL_FLAG_RECURSIVE);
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
    case PROTOCOL_LIST:
    case PROTOCOL_RANGE_LIST:
    case PROTOCOL_RANGE_REMOVE:
    case PROTOCOL_MOVE:
    case PROTOCOL_SESSION_CLOSE:
        self->is_open_ended = true;
        break;
    case PROTOCOL_REMOVE:
        self->is_open_ended |= s_is_recursive (&cursor, elements);
        break;
    case PROTOCOL_BATCH_REMOVE:
        self->is_open_ended |= s_is_recursive (&cursor, elements);
        self->items += msgpack_cursor_array (&items);
        break;
    case PROTOCOL_BATCH_GET:
    case PROTOCOL_BATCH_PUT:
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
