#include "dtkv/console/api/console_rewrite.h"

enum { TRIES_MAX = 16 };

typedef enum { S_WRITTEN, S_OVERTAKEN, S_ANSWERED } s_outcome_t;

int console_find (console_call_t *call, dt_bytes_t path, console_found_t *found)
{
    *found = (console_found_t){0};
    const dt_call_options_t options = {.flags = DT_META};
    const int code = dt_client_get (call->client, path, &options, &found->result);
    if (code == DT_SUCCESS && !dt_result_node (found->result, &found->node)) {
        return DT_MALFORMED;
    }
    return code == DT_NOT_FOUND ? DT_SUCCESS : code;
}

void console_expect (dt_txn_t *txn, dt_bytes_t path, uint64_t index)
{
    if (index > 0) {
        dt_txn_if_modify_index (txn, path, index);
    } else {
        dt_txn_if_absent (txn, path);
    }
}

bool console_check_condition (console_call_t *call, const dt_node_t *node)
{
    if (console_condition_judge (&call->condition, node->meta.modify_index, false) !=
        CONSOLE_HOLDS) {
        console_fail (call, DT_CAS_MISMATCH, NULL);
        return false;
    }
    return true;
}

bool console_check_target (console_call_t *call, const dt_node_t *node)
{
    if (node->meta.modify_index == 0) {
        console_fail (call, DT_NOT_FOUND, NULL);
        return false;
    }
    if (call->directory && !console_is_directory (node)) {
        console_refuse (call, 409, DT_PARENT_NOT_DIR,
                        "this is a key, not a directory; request it without a slash at the end");
        return false;
    }
    return true;
}

static s_outcome_t s_commit (console_call_t *call, const dt_txn_t *txn, dt_result_t *first)
{
    dt_result_t *result = NULL, inner;
    dt_iterator_t results;
    bool holds;
    s_outcome_t outcome = S_ANSWERED;
    const int code = dt_client_transaction (call->client, txn, NULL, &result);
    if (!dt_code_is_success (code) || !dt_result_txn (result, &holds, &results)) {
        console_fail (call, dt_code_is_success (code) ? DT_MALFORMED : code, result);
    } else if (!holds) {
        outcome = S_OVERTAKEN;
    } else {
        *first = (dt_result_t){.code = dt_txn_result_next (&results, &inner) ? inner.code : code,
                               .index = result->index};
        outcome = S_WRITTEN;
    }
    dt_result_free (&result);
    return outcome;
}

static s_outcome_t s_try (console_call_t *call, console_plan_fn *plan, const void *wanted,
                          dt_result_t *first)
{
    console_found_t found;
    dt_txn_t *txn = dt_txn_new ();
    s_outcome_t outcome = S_ANSWERED;
    const int code = console_find (call, console_call_path (call), &found);
    if (code != DT_SUCCESS) {
        console_fail (call, code, found.result);
    } else if (console_check_condition (call, &found.node) &&
               plan (call, &found.node, wanted, txn)) {
        outcome = s_commit (call, txn, first);
    }
    dt_txn_destroy (&txn);
    dt_result_free (&found.result);
    return outcome;
}

bool console_rewrite (console_call_t *call, console_plan_fn *plan, const void *wanted,
                      dt_result_t *first)
{
    for (int i = 0; i < TRIES_MAX; i++) {
        const s_outcome_t outcome = s_try (call, plan, wanted, first);
        if (outcome != S_OVERTAKEN) {
            return outcome == S_WRITTEN;
        }
    }
    console_fail (call, DT_BUSY, NULL);
    return false;
}
