// transaction: conditions, then the operations of one of two branches, all or nothing.
//
// It is one request: the limits on what one request creates and removes hold for all its
// operations together, and all take effect at one index. What was done before an operation failed
// is taken back by the tree's undo.
//
// A transaction may hold others. All their conditions are judged first, by what is there before any
// of them does something: that is what those who write to the same store with etcd's API expect.

#include "base/dt_assert.h"
#include "dtkv/core/ops/dtkv_compare.h"
#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/ops/dtkv_transaction.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { BIN_BYTES = 5 }; // before the answer of a nested transaction

typedef struct {
    dtkv_context_t *context;
    dt_buffer_t hold; // of each transaction that is carried out a byte, in the order of their turns
    size_t turn;      // of the next
} s_run_t;

// Judge one and what is nested in the branch that applies. 0, or why that cannot be done.
static int s_judge (s_run_t *self, msgpack_cursor_t cursor, bool nests, uint64_t *looks_left)
{
    uint8_t hold = true;
    int code = 0;
    for (uint32_t count = msgpack_cursor_array (&cursor); count; count--) {
        const dtkv_compare_t condition = dtkv_compare_read (&cursor);
        bool holds = false;
        if (hold && !code) {
            code = dtkv_compare_judge (&condition, self->context->tree, looks_left, &holds);
            hold = holds;
        }
    }
    dt_buffer_append (&self->hold, &hold, 1);
    uint32_t count = nests ? dtkv_transaction_choose (&cursor, hold) : 0;
    for (; count && !code; count--) {
        const dtkv_transaction_item_t item = dtkv_transaction_item (&cursor);
        if (item.operation == PROTOCOL_TRANSACTION) {
            code = s_judge (self, dtkv_transaction_inside (&item), true, looks_left);
        }
    }
    return code;
}

// Does this code of an operation fail the transaction?
static bool s_failed (uint16_t operation, int code)
{
    switch (code) {
    case DTKV_SUCCESS:
    case DTKV_SUCCESS_OVERWRITE:
        return false;
    case DTKV_NOT_FOUND:
        return operation != PROTOCOL_GET;
    case DTKV_DIR_EXISTS:
        return operation != PROTOCOL_MKDIR && operation != PROTOCOL_MKDIR_TEMP;
    default:
        return true;
    }
}

static int s_run_branches (s_run_t *self, msgpack_cursor_t cursor, uint32_t *count,
                           uint32_t *failed);

static int s_run_nested (s_run_t *self, const dtkv_transaction_item_t *item)
{
    dt_buffer_t *body = self->context->body;
    uint32_t count;
    uint32_t failed;
    const size_t start = body->bytes;
    dt_buffer_reserve (body, BIN_BYTES);
    body->bytes += BIN_BYTES;
    int code = s_run_branches (self, dtkv_transaction_inside (item), &count, &failed);
    (void) msgpack_put_fix_bin (body->data + start, (uint32_t) (body->bytes - start - BIN_BYTES));
    return code;
}

static int s_run_operation (s_run_t *self, const dtkv_transaction_item_t *item)
{
    dtkv_context_t *context = self->context;
    dtkv_request_t request;
    const uint16_t number = item->operation;
    int code;
    if (number == PROTOCOL_TRANSACTION) {
        code = s_run_nested (self, item);
    } else {
        code = dtkv_request_decode (&request, number, item->body.data, item->body.bytes,
                                    context->limits);
        if (code) {
            return dtkv_reply_nil (context, code);
        }
        code =
            dtkv_operation_writes (number, NULL, 0)
                ? dtkv_run_write (context, number, &request)
                : dtkv_run_read (&(dtkv_view_t){.tree = context->tree, .limits = context->limits},
                                 number, &request, context->body);
    }
    return context->body->bytes > context->body_bytes_max ? DTKV_BATCH_TOO_LARGE : code;
}

// Carry out the branch that applies, up to its end or the first failure: of `count` operations
// number *failed. Appends [ succeeded, [ [ code, body ] ... ] ], not whole after a failure.
static int s_run_branches (s_run_t *self, msgpack_cursor_t cursor, uint32_t *count,
                           uint32_t *failed)
{
    dt_buffer_t *body = self->context->body;
    const bool hold = self->hold.data[self->turn++];
    msgpack_cursor_skip (&cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
    *count = dtkv_transaction_choose (&cursor, hold);
    msgpack_write_array (body, 2);
    msgpack_write_bool (body, hold);
    msgpack_write_array (body, *count);
    for (uint32_t i = 0; i < *count; i++) {
        const dtkv_transaction_item_t item = dtkv_transaction_item (&cursor);
        msgpack_write_array (body, 2);
        size_t place = body->bytes;
        msgpack_write_uint (body, 0); // the code, known afterwards
        int code = s_run_operation (self, &item);
        dt_assert (code >= 0 && code < DTKV_RESULT_COUNT);
        if (s_failed (item.operation, code)) {
            *failed = i;
            return code;
        }
        body->data[place] = (uint8_t) code;
    }
    return DTKV_SUCCESS;
}

static int s_run (s_run_t *self, const dtkv_request_t *request)
{
    dtkv_context_t *context = self->context;
    uint32_t count = 0;
    uint32_t failed = 0;
    dtkv_bound_reply (context);
    const size_t start = context->body->bytes;
    dtkv_undo_t undo = {0};
    if (request->writes) {
        context->tree->undo = &undo;
    }
    int code = s_run_branches (self, request->items, &count, &failed);
    if (request->writes) {
        context->tree->undo = NULL;
    }
    if (code == DTKV_SUCCESS) {
        dtkv_undo_commit (&undo);
        return code;
    }
    dtkv_undo_rollback (&undo, context->tree);
    context->body->bytes = start;
    msgpack_write_array (context->body, 2);
    msgpack_write_bool (context->body, self->hold.data[0]);
    dtkv_reply_aborted (context, count, failed, code);
    return code;
}

int dtkv_transaction (dtkv_context_t *self, const dtkv_request_t *request)
{
    s_run_t run = {.context = self};
    uint64_t looks_left = self->limits->range_items_max;
    int code = s_judge (&run, request->items, request->nests, &looks_left);
    code = code ? dtkv_reply_nil (self, code) : s_run (&run, request);
    dt_buffer_deinit (&run.hold);
    return code;
}
