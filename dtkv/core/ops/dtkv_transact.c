// transaction: conditions, then the operations of one of two branches, all or nothing.
//
// It is one request: the limits on what one request creates and removes hold for all its
// operations together, and all take effect at one index. What was done before an operation failed
// is taken back by the tree's undo.
//
// A transaction may hold others. All their conditions are judged first, by what is there before any
// of them does something: that is what those who write to the same store with etcd's API expect.

#include "dtkv/core/ops/dtkv_transact.h"

#include <inttypes.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_queues.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_reach.h"
#include "dtkv/core/ops/dtkv_tested.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { BIN_BYTES = 5 }; // before the answer of a nested transaction

static dtkv_transact_level_t *s_push (dtkv_transact_t *self, msgpack_cursor_t cursor)
{
    dt_assert (self->depth <= DTKV_TRANSACTION_NESTED_MAX);
    dtkv_transact_level_t *level = &self->levels[self->depth++];
    *level = (dtkv_transact_level_t){.cursor = cursor, .holds = true};
    return level;
}

int dtkv_transact_refuse_work (const dtkv_context_t *context, const char *whose, const char *advice)
{
    const bool is_own = context->work_ms_max != context->limits->transaction_ms_max;
    return dtkv_refuse (context->why, PROTOCOL_REASON_TOO_MUCH_WORK,
                        "%s estimated work exceeds %s of %" PRIu64 " ms%s, or %s", whose,
                        is_own ? "this principal's limit `work-ms`"
                               : "the group's transaction-work-max",
                        context->work_ms_max, advice,
                        is_own ? "raise the limit with dtctl limit set" : "raise the setting");
}

// Count the work of the next step. 0, or DTKV_BATCH_TOO_LARGE if that exceeds the limit.
static int s_afford (dtkv_transact_t *self, const dtkv_context_t *context, uint64_t work_ns)
{
    self->work_ns = work_ns + (dt_planted (DT_PLANTED_WORK_NOT_SUMMED) ? 0 : self->work_ns);
    if (self->work_ns <= context->work_ms_max * 1000000) {
        return 0;
    }
    return dtkv_transact_refuse_work (context, "the transaction's",
                                      ", so nothing was changed; split the transaction");
}

// --- conditions ----------------------------------------------------------------------------------

static void s_begin_conditions (dtkv_transact_t *self, msgpack_cursor_t cursor)
{
    dtkv_transact_level_t *level = s_push (self, cursor);
    level->conditions = msgpack_cursor_array (&level->cursor);
}

static uint64_t s_estimate_condition (const dtkv_tree_t *tree, const dtkv_compare_t *condition)
{
    const msgpack_slice_t path = condition->path;
    const uint64_t keys = condition->kind == DTKV_IF_ALL_COMPARE
                              ? dtkv_count_range (dtkv_find_directory (tree, path.data, path.bytes),
                                                  &condition->range)
                              : 0;
    return DTKV_COST_OPERATION_NS +
           keys * (DTKV_COST_VISIT_NS + condition->value.bytes / DTKV_COST_BYTES_PER_NS);
}

// A condition that is suspended stays the next one.
static int s_judge_condition (dtkv_transact_t *self, dtkv_transact_level_t *level,
                              const dtkv_context_t *context)
{
    const dtkv_tree_t *tree = context->tree;
    msgpack_cursor_t cursor = level->cursor;
    const dtkv_compare_t condition = dtkv_compare_read (&cursor);
    self->reads_topics |= condition.kind == DTKV_IF_TOPIC_END;
    int code = 0;
    if (context->work_ms_max > 0 && level->holds && self->looks.left == 0) {
        code = s_afford (self, context, s_estimate_condition (tree, &condition));
    }
    if (code == 0 && level->holds && condition.kind == DTKV_IF_ALL_COMPARE &&
        self->looks.left == 0) {
        code = dtkv_reach_judge_range (tree, &condition, &level->holds, context->why);
    }
    if (code == 0 && level->holds) {
        code = dtkv_compare_judge (&condition, tree, &self->looks, &level->holds);
    }
    if (code == 0 && level->holds && tree->has_level_13) {
        dtkv_tested_note (&self->tested, tree, &condition);
    }
    if (code == 0) {
        level->cursor = cursor;
        level->conditions--;
        raft_pacer_charge (tree->pacer,
                           dtkv_cost_of_item (condition.path.bytes + condition.value.bytes));
    }
    return code;
}

// One step through the conditions, including those nested in the branches that apply. 0, or why they
// cannot be judged.
static int s_judge_step (dtkv_transact_t *self, const dtkv_context_t *context)
{
    dtkv_transact_level_t *level = &self->levels[self->depth - 1];
    if (level->conditions > 0) {
        return s_judge_condition (self, level, context);
    }
    if (!level->is_decided) {
        const uint8_t holds = level->holds;
        dt_buffer_append (&self->hold, &holds, 1);
        level->operations = self->nests ? dtkv_transaction_choose (&level->cursor, holds) : 0;
        level->is_decided = true;
    }
    while (level->operations > 0) {
        level->operations--;
        const dtkv_transaction_item_t item = dtkv_transaction_item (&level->cursor);
        if (item.operation == PROTOCOL_TRANSACTION) {
            s_begin_conditions (self, dtkv_transaction_inside (&item));
            return 0;
        }
    }
    self->depth--;
    return 0;
}

// --- operations ----------------------------------------------------------------------------------

// Does this code of an operation fail the transaction?
static bool s_failed (uint16_t operation, int code)
{
    return code != DTKV_SUCCESS && code != DTKV_SUCCESS_OVERWRITE &&
           code != dtkv_definition (operation)->harmless_code;
}

// Begin the branch that applies, and its reply: [ succeeded, [ [ code, body ] ... ] ].
static dtkv_transact_level_t *s_begin_branch (dtkv_transact_t *self, msgpack_cursor_t cursor,
                                              dt_buffer_t *body)
{
    const bool holds = self->hold.data[self->turn++];
    dtkv_transact_level_t *level = s_push (self, cursor);
    msgpack_cursor_skip (&level->cursor, MSGPACK_REQUEST_DEPTH_MAX - 2);
    level->operations = dtkv_transaction_choose (&level->cursor, holds);
    msgpack_write_array (body, 2);
    msgpack_write_bool (body, holds);
    msgpack_write_array (body, level->operations);
    return level;
}

static int s_end_branch (dtkv_transact_t *self, const dtkv_context_t *context)
{
    const size_t bin_at = self->levels[--self->depth].bin_at;
    if (self->depth == 0) {
        return 0;
    }
    dt_buffer_t *body = context->body;
    (void) msgpack_put_fix_bin (body->data + bin_at, (uint32_t) (body->bytes - bin_at - BIN_BYTES));
    return body->bytes > context->body_bytes_max ? DTKV_BATCH_TOO_LARGE : 0;
}

// Put a value that is followed by the reply up to the nested transaction, whose body becomes nil. A part
// knows only its own results, and answers false to say so. A quota that lacks the space gets the plain value.
static int s_put_with_results (const dtkv_transact_t *self, dtkv_context_t *context,
                               const dtkv_request_t *request)
{
    dt_buffer_t *body = context->body;
    const size_t body_at = body->bytes, bytes = self->levels[1].bin_at - self->reply_at;
    int code = DTKV_OVER_QUOTA;
    if (!context->part && bytes < PROTOCOL_KEPT_RESULTS_BYTES_MAX &&
        request->value.bytes + bytes < context->limits->value_bytes_max) {
        dt_buffer_t value = {0};
        dt_buffer_append (&value, request->value.data, request->value.bytes);
        dt_buffer_append (&value, body->data + self->reply_at, bytes);
        msgpack_write_nil (&value);
        dtkv_request_t longer = *request;
        longer.value = dtkv_slice_of (&value);
        code = dtkv_put_temp (context, &longer);
        dt_buffer_deinit (&value);
    }
    if (code == DTKV_OVER_QUOTA && !(context->needs_figures && *context->needs_figures)) {
        body->bytes = body_at;
        dt_buffer_clear (context->why);
        code = dtkv_put_temp (context, request);
    }
    if (context->part && !s_failed (PROTOCOL_PUT_TEMP, code)) {
        body->bytes = body_at;
        msgpack_write_bool (body, false);
    }
    return code;
}

static int s_run_operation (dtkv_transact_t *self, dtkv_context_t *context,
                            const dtkv_transaction_item_t *item)
{
    dtkv_request_t request;
    const uint16_t number = item->operation;
    const dtkv_definition_t *definition = dtkv_definition (number);
    context->is_reply_full = false;
    self->reads_topics |= (definition->traits & DTKV_READS_TOPIC) != 0;
    int code =
        dtkv_request_decode (&request, number, item->body.data, item->body.bytes, context->limits);
    if (!code && context->work_ms_max > 0) {
        const uint64_t more_ns = definition->estimate
                                     ? definition->estimate (context, &request)
                                     : (uint64_t) request.item_count * DTKV_COST_OPERATION_NS;
        code = s_afford (self, context, DTKV_COST_OPERATION_NS + more_ns);
    }
    if (code) {
        return dtkv_reply_nil (context, code);
    }
    if (number == PROTOCOL_PUT_TEMP && (request.flags & PROTOCOL_FLAG_WITH_RESULTS) &&
        (self->depth == 2 || context->part) && context->tree->has_level_13) {
        return s_put_with_results (self, context, &request);
    }
    context->tested = &self->tested;
    code = definition->write
               ? definition->write (context, &request)
               : definition->read (&(dtkv_view_t){.tree = context->tree, .limits = context->limits},
                                   &request, context->body);
    context->tested = NULL;
    return context->body->bytes > context->body_bytes_max ? DTKV_BATCH_TOO_LARGE : code;
}

// One step through the operations. 0, or the code with which the transaction fails.
static int s_run_step (dtkv_transact_t *self, dtkv_context_t *context)
{
    dtkv_transact_level_t *level = &self->levels[self->depth - 1];
    if (level->operations == 0) {
        return s_end_branch (self, context);
    }
    level->operations--;
    dt_buffer_t *body = context->body;
    const dtkv_transaction_item_t item = dtkv_transaction_item (&level->cursor);
    msgpack_write_array (body, 2);
    const size_t code_at = body->bytes;
    msgpack_write_uint (body, DTKV_SUCCESS); // Another code replaces it afterwards.
    if (item.operation == PROTOCOL_TRANSACTION) {
        const size_t bin_at = body->bytes;
        dt_buffer_reserve (body, BIN_BYTES);
        body->bytes += BIN_BYTES;
        s_begin_branch (self, dtkv_transaction_inside (&item), body)->bin_at = bin_at;
        return 0;
    }
    const int code = s_run_operation (self, context, &item);
    dt_assert (code >= 0 && code < DTKV_RESULT_COUNT);
    body->data[code_at] = (uint8_t) code;
    raft_pacer_t *pacer = context->tree->pacer;
    raft_pacer_charge (pacer, dtkv_cost_of_item (item.body.bytes + body->bytes - code_at));
    if (item.operation != PROTOCOL_GET && item.operation != PROTOCOL_PUT) {
        raft_pacer_report (pacer);
    }
    return s_failed (item.operation, code) ? code : 0;
}

// The reply blames the operation of the outermost transaction that was begun last.
static int s_reply_failure (const dtkv_transact_t *self, dtkv_context_t *context, int code)
{
    // A nested transaction whose reply has become too large fails for that reason, whatever else
    // went wrong in it.
    if (self->depth > 1 && context->body->bytes > context->body_bytes_max) {
        code = DTKV_BATCH_TOO_LARGE;
    }
    if (code == DTKV_BATCH_TOO_LARGE) {
        context->is_reply_full |= context->body->bytes > context->body_bytes_max;
        dtkv_explain_full_reply (context);
    }
    context->body->bytes = self->reply_at;
    msgpack_write_array (context->body, 2);
    msgpack_write_bool (context->body, self->hold.data[0]);
    dtkv_reply_aborted (context, self->count, self->count - self->levels[0].operations - 1, code);
    return code;
}

// --- the whole -----------------------------------------------------------------------------------

void dtkv_transact_init (dtkv_transact_t *self, const dtkv_request_t *request,
                         const dtkv_limits_t *limits)
{
    *self = (dtkv_transact_t){
        .items = request->items,
        .nests = request->transaction.nests,
        .looks = {.allowed = limits->range_items_max},
    };
    s_begin_conditions (self, self->items);
}

void dtkv_transact_deinit (dtkv_transact_t *self)
{
    dt_buffer_deinit (&self->hold);
    dt_buffer_deinit (&self->tested);
    dt_buffer_deinit (&self->looks.next_name);
}

int dtkv_transact_continue (dtkv_transact_t *self, dtkv_context_t *context)
{
    while (self->depth > 0) {
        if (raft_pacer_is_due (context->tree->pacer)) {
            return RAFT_READ_SUSPENDED;
        }
        if (self->is_judged) {
            const int code = s_run_step (self, context);
            if (code) {
                return s_reply_failure (self, context, code);
            }
            continue;
        }
        const int code = s_judge_step (self, context);
        if (code) {
            return code == RAFT_READ_SUSPENDED ? code : dtkv_reply_nil (context, code);
        }
        if (self->depth == 0) {
            self->is_judged = true;
            dtkv_bound_reply (context);
            self->reply_at = context->body->bytes;
            self->count = s_begin_branch (self, self->items, context->body)->operations;
        }
    }
    return DTKV_SUCCESS;
}

// Whether a transaction is one step of a large restore by release 0.2.0 or 0.3.0. Those write `%types` in
// a later step, and stop if that key has changed meanwhile (docs/design/store.md). A step has removals without flags in
// descending order, and then writes in ascending order. The conditions name the same paths in the same
// order. Only a write can lack one, because it may replace what was removed.
static bool s_is_restore_step (msgpack_cursor_t conditions)
{
    enum { CONDITIONS_MIN = 32 };
    msgpack_cursor_t items = conditions;
    uint32_t left = msgpack_cursor_array (&conditions);
    if (left < CONDITIONS_MIN) {
        return false;
    }
    msgpack_cursor_skip (&items, MSGPACK_REQUEST_DEPTH_MAX - 2);
    msgpack_cursor_t otherwise = items;
    bool fits = dtkv_transaction_choose (&otherwise, false) == 0, has_written = false;
    dtkv_compare_t condition = dtkv_compare_read (&conditions);
    msgpack_slice_t last = {0};
    for (uint32_t count = dtkv_transaction_choose (&items, true); fits && count > 0; count--) {
        const dtkv_transaction_item_t item = dtkv_transaction_item (&items);
        msgpack_cursor_t body = dtkv_cursor_of (item.body.data, item.body.bytes);
        const uint32_t fields = msgpack_cursor_array (&body);
        const msgpack_slice_t path = msgpack_cursor_bytes (&body);
        const int order = dtkv_path_compare (path.data, path.bytes, last.data, last.bytes);
        const bool is_guarded =
            left > 0 &&
            (condition.kind == DTKV_IF_MODIFY_INDEX || condition.kind == DTKV_IF_ABSENT) &&
            dtkv_bytes_compare (path.data, path.bytes, condition.path.data, condition.path.bytes) ==
                0;
        if (item.operation == PROTOCOL_REMOVE) {
            fits = !has_written && (last.bytes == 0 || order < 0) && is_guarded &&
                   (fields < 2 || msgpack_cursor_uint (&body) == 0);
        } else {
            fits = (item.operation == PROTOCOL_PUT || item.operation == PROTOCOL_MKDIR) &&
                   (!has_written || order > 0);
            has_written = true;
        }
        if (is_guarded && --left > 0) {
            condition = dtkv_compare_read (&conditions);
        }
        last = path;
    }
    return fits && left == 0;
}

void dtkv_transact_take_back (dtkv_tree_t *tree, dtkv_undo_t *undo)
{
    dtkv_undo_rollback (undo, tree);
    dtkv_topics_unstage (tree->topics);
    dtkv_queues_unstage (tree->topics);
}

// The caller has an undo log, and decides whether the writes stand.
static int s_run_part (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_transact_t transact;
    dtkv_transact_init (&transact, request, self->limits);
    const int code = dtkv_transact_continue (&transact, self);
    dt_assert (code != RAFT_READ_SUSPENDED);
    dt_buffer_append (&self->part->answers, transact.hold.data, transact.hold.bytes);
    dtkv_transact_deinit (&transact);
    return code;
}

int dtkv_transaction (dtkv_context_t *self, const dtkv_request_t *request)
{
    if (self->part && self->tree->undo) {
        return s_run_part (self, request);
    }
    struct dtkv_types *const types = self->types;
    self->types = types && s_is_restore_step (request->items) ? NULL : types;
    dtkv_transact_t transact;
    dtkv_transact_init (&transact, request, self->limits);
    dtkv_undo_t undo = {0};
    if (request->transaction.writes) {
        self->tree->undo = &undo;
    }
    const int code = dtkv_transact_continue (&transact, self);
    dt_assert (code != RAFT_READ_SUSPENDED);
    if (request->transaction.writes) {
        self->tree->undo = NULL;
    }
    if (code == DTKV_SUCCESS) {
        dtkv_undo_commit (&undo);
    } else {
        dtkv_transact_take_back (self->tree, &undo);
    }
    dtkv_transact_deinit (&transact);
    self->types = types;
    return code;
}
