#include "dtkv/core/ops/dtkv_work.h"

#include <string.h>

#include "dtkv/core/ops/dtkv_compare.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_transaction.h"

static void s_add (dtkv_work_t *self, uint16_t operation, msgpack_slice_t body);

void dtkv_work_of_range (dtkv_work_t *work, msgpack_cursor_t arguments)
{
    dtkv_range_t range;
    dtkv_range_read (&range, &arguments);
    const size_t bytes = range.from.bytes;
    const bool is_one_name = !range.to_end && bytes > 0 && range.to.bytes == bytes + 1 &&
                             range.to.data[bytes] == 0 &&
                             memcmp (range.from.data, range.to.data, bytes) == 0;
    work->is_open_ended |= !is_one_name;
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
    return dots > DTKV_COST_FREE_PARENTS ? dots - DTKV_COST_FREE_PARENTS : 0;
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

static void s_add_batch (dtkv_work_t *self, uint16_t operation, msgpack_slice_t body,
                         msgpack_cursor_t items)
{
    const uint32_t count = msgpack_cursor_array (&items);
    self->items += count;
    if (!dtkv_operation_has (operation, DTKV_MAKES_PARENTS) ||
        !(dtkv_request_peek_flags (operation, body) & PROTOCOL_FLAG_PARENTS)) {
        return;
    }
    for (uint32_t i = 0; i < count && items.rc == 0; i++) {
        msgpack_cursor_t item = items;
        (void) msgpack_cursor_array (&item);
        self->items += s_parents (item);
        msgpack_cursor_skip (&items, DTKV_INNER_DEPTH);
    }
}

// This recurses only as deep as transactions may be nested.
static void s_add_transaction (dtkv_work_t *self, msgpack_cursor_t *cursor, uint32_t elements)
{
    for (uint32_t left = msgpack_cursor_array (cursor); left > 0 && cursor->rc == 0; left--) {
        self->items++;
        self->scans |= dtkv_compare_read (cursor).kind == DTKV_IF_ALL_COMPARE;
        self->is_open_ended |= self->scans;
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
    msgpack_cursor_t cursor = dtkv_cursor_of (body.data, body.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    const dtkv_definition_t *definition = dtkv_definition (operation);
    const uint32_t traits = definition->traits;
    self->is_open_ended |= (traits & DTKV_OPEN_ENDED) ||
                           ((traits & DTKV_RECURSES) &&
                            (dtkv_request_peek_flags (operation, body) & PROTOCOL_FLAG_RECURSIVE));
    self->scans |=
        operation == PROTOCOL_LIST || operation == PROTOCOL_MOVE || operation == PROTOCOL_PATCH;
    if (operation == PROTOCOL_TRANSACTION) {
        s_add_transaction (self, &cursor, elements);
    } else if (definition->weigh) {
        (void) msgpack_cursor_bytes (&cursor);
        definition->weigh (self, cursor);
    } else if (definition != &dtkv_undefined &&
               protocol_rows[operation].paths == PROTOCOL_PATHS_ITEMS) {
        s_add_batch (self, operation, body, cursor);
    } else if (traits & DTKV_MAKES_PARENTS) {
        s_add_parents (self, operation, body, s_parents (cursor));
    }
}

dtkv_work_t dtkv_work_of (uint16_t operation, const uint8_t *body, size_t bytes)
{
    dtkv_work_t work = {0};
    msgpack_slice_t write = {body, bytes};
    dtkv_request_unguard (&operation, &write);
    s_add (&work, operation, write);
    return work;
}
