#include "dtkv/server/console/api/console_rewrite.h"

#include "dtkv/server/console/api/console_once.h"
#include "transport/protocol/protocol_index.h"

enum { TRIES_MAX = 16 };

bool console_find (console_call_t *call, dt_bytes_t path, dt_node_t *node)
{
    *node = (dt_node_t){0};
    const dt_call_options_t options = {.flags = DT_META};
    const int code = dt_client_get (call->client, path, &options, console_reply (call));
    return code == DT_NOT_FOUND || (code == DT_SUCCESS && dt_result_node (call->result, node)) ||
           console_fail_reply (call, code);
}

uint64_t console_matched_index (console_call_t *call, const dt_node_t *node, uint64_t read_index)
{
    const uint64_t index = console_condition_highest (&call->condition, read_index);
    const bool is_later =
        index > node->meta.modify_index && !protocol_index_may_be_lost (index, read_index);
    return console_is_directory (node) && (index == node->meta.modify_index || is_later) ? index
                                                                                         : 0;
}

bool console_check_condition (console_call_t *call, const dt_node_t *node, uint64_t read_index)
{
    console_condition_t condition = call->condition;
    condition.match = console_matched_index (call, node, read_index) ? NULL : condition.match;
    return console_condition_judge (&condition, node->meta.modify_index, false) == CONSOLE_HOLDS ||
           console_fail (call, DT_CAS_MISMATCH, NULL);
}

bool console_check_target (console_call_t *call, const dt_node_t *node)
{
    if (node->meta.modify_index == 0) {
        return console_fail (call, DT_NOT_FOUND, NULL);
    }
    return !call->directory || console_is_directory (node) ||
           console_refuse (call, 409, DT_PARENT_NOT_DIR,
                           "this is a key, not a directory; request it without a slash at the end");
}

// Returns NULL after answering the request.
static dt_txn_t *s_plan (console_call_t *call, console_plan_fn *plan, const void *wanted)
{
    const dt_bytes_t path = console_call_path (call);
    dt_node_t node;
    if (!console_find (call, path, &node) ||
        !console_check_condition (call, &node, call->result->index)) {
        return NULL;
    }
    dt_txn_t *txn = dt_txn_new ();
    if (console_is_directory (&node) && strcmp (call->request->method, "DELETE") == 0) {
        // A condition on its index would cover its keys, which only the request may ask for.
        dt_txn_if_create_index (txn, path, node.meta.create_index);
    } else if (node.meta.modify_index > 0) {
        dt_txn_if_modify_index (txn, path, node.meta.modify_index);
    } else {
        dt_txn_if_absent (txn, path);
    }
    if (!plan (call, &node, wanted, txn)) {
        dt_txn_destroy (&txn);
    }
    return txn;
}

bool console_rewrite (console_call_t *call, console_plan_fn *plan, const void *wanted,
                      dt_result_t *first)
{
    for (int i = 0; i < TRIES_MAX; i++) {
        dt_txn_t *txn = s_plan (call, plan, wanted);
        if (!txn) {
            return false;
        }
        txn_marker_guard (console_once_marker (call), TXN_MARK_DONE, txn);
        const int code = dt_client_transaction (call->client, txn, NULL, console_reply (call));
        dt_txn_destroy (&txn);
        dt_result_t inner;
        dt_iterator_t results;
        bool holds;
        if (!dt_code_is_success (code) || !dt_result_txn (call->result, &holds, &results)) {
            return console_fail_reply (call, code);
        }
        if (holds) {
            *first =
                (dt_result_t){.code = dt_txn_result_next (&results, &inner) ? inner.code : code,
                              .group = call->result->group,
                              .index = call->result->index};
            return true;
        }
    }
    return console_fail (call, DT_BUSY, NULL);
}
