// console_transaction - reads and writes keys, acknowledges jobs and publishes, all or nothing.

#include "dtkv/console/api/console_routes.h"
#include "dtkv/service/tree/document_stored.h"
#include "dtkv/service/txn/txn_json.h"

static json_t *s_show_sum (int64_t sum)
{
    const int64_t exact_max = (INT64_C (1) << 53) - 1;
    return sum >= -exact_max && sum <= exact_max ? json_integer (sum)
                                                 : json_sprintf ("%lld", (long long) sum);
}

static json_t *s_show_node (dt_bytes_t path, const dt_result_t *result)
{
    dt_node_t node;
    return dt_code_is_success (result->code) && dt_result_node (result, &node)
               ? console_json_node (path, &node, true, dt_result_left_ms (result))
               : json_null ();
}

static json_t *s_show_items (dt_bytes_t path, const dt_result_t *result)
{
    dt_iterator_t items;
    dt_bytes_t next;
    if (!dt_result_list (result, &items, &next, NULL)) {
        return NULL;
    }
    json_t *list = json_array ();
    dt_buffer_t child = {0};
    for (dt_list_item_t item; dt_list_item_next (&items, &item);) {
        const dt_bytes_t whole = document_whole_path (&child, path, item.name);
        json_array_append_new (list, console_json_node (whole, &item.node, true, DT_LEFT_UNKNOWN));
    }
    dt_buffer_deinit (&child);
    return json_pack ("{s:o, s:o}", "next",
                      next.bytes ? console_json_path (next, false) : json_null (), "items", list);
}

// Returns NULL if the result is malformed.
static json_t *s_show_result (dt_bytes_t path, const txn_statement_t *item,
                              const dt_result_t *result)
{
    int64_t sum;
    uint64_t offset;
    dt_bytes_t name;
    bool existed;
    switch (item->verb) {
    case TXN_GET:
        return json_pack ("{s:o}", "item", s_show_node (path, result));
    case TXN_LIST:
        return s_show_items (path, result);
    case TXN_PUT:
    case TXN_MKDIR:
    case TXN_TIMER_SET:
    case TXN_TIMER_MOVE:
        return json_pack ("{s:b}", "created", result->code == DT_SUCCESS);
    case TXN_INCREMENT:
        return dt_result_number (result, &sum) ? json_pack ("{s:o}", "sum", s_show_sum (sum))
                                               : NULL;
    case TXN_PUBLISH:
        if (item->given & TXN_DUE) {
            return dt_result_timer_name (result, &name)
                       ? json_pack ("{s:o}", "name", console_json_text (name))
                       : NULL;
        }
        return dt_result_offset (result, &offset)
                   ? json_pack ("{s:o}", "offset", console_json_number (offset))
                   : NULL;
    case TXN_TIMER_CANCEL:
        return dt_result_timer_existed (result, &existed) ? json_pack ("{s:b}", "existed", existed)
                                                          : NULL;
    default:
        return json_object ();
    }
}

static json_t *s_show_results (txn_results_t *results)
{
    json_t *list = json_array ();
    dt_result_t each;
    for (const txn_statement_t *item; (item = txn_results_next (results, &each));) {
        const dt_bytes_t path = txn_sent_path (results->txn, item);
        json_t *shown = s_show_result (path, item, &each);
        if (txn_has (item, TXN_PREVIOUS)) {
            json_object_set_new (shown, "previous", s_show_node (path, &each));
        }
        json_array_append_new (list, shown ? shown : json_null ());
    }
    return list;
}

static void s_commit (console_call_t *call, txn_t *txn)
{
    txn_results_t results;
    const int code = txn_send (txn, call->client, &(dt_call_options_t){0}, console_reply (call));
    const dt_result_t *result = call->result;
    if (!txn_results (&results, txn, result)) {
        console_fail_reply (call, code);
    } else if (!dt_code_is_success (code)) {
        const txn_statement_t *culprit = txn_culprit (txn, result);
        if (culprit) {
            console_error_field (call, "operation", console_json_number (culprit->line - 1));
        }
        if (txn->has_else) {
            console_error_field (call, "branch", json_string (results.holds ? "then" : "else"));
        }
        console_fail (call, code, result);
    } else if (results.holds || txn->has_else) {
        console_answer_json (call, 200,
                             json_pack ("{s:o, s:o*, s:o}", "index",
                                        console_json_number (result->index), "succeeded",
                                        txn->has_else ? json_boolean (results.holds) : NULL,
                                        "results", s_show_results (&results)));
    } else {
        console_refuse (call, 412, DT_CAS_MISMATCH, "a condition of the transaction is false");
    }
}

// Returns false after answering the request.
static bool s_read (console_call_t *call, json_t *body, txn_t *txn)
{
    txn_reader_t reader = {.txn = txn, .native = TXN_SPELLING_DO};
    if (!txn_json_read (&reader, body)) {
        if (reader.section == TXN_ELSE) {
            console_error_field (call, "branch", json_string ("else"));
        }
        if (reader.place) {
            console_error_field (call, reader.section == TXN_IF ? "condition" : "operation",
                                 console_json_number (reader.place - 1));
        }
        return console_refuse_input (call, &reader.problem);
    }
    // A read needs a turn, because its reply can be much larger than the request.
    bool reads = false;
    for (size_t i = 0; i < txn->count; i++) {
        const txn_statement_t *item = &txn->items[i];
        reads |= item->verb == TXN_GET || item->verb == TXN_LIST || txn_has (item, TXN_PREVIOUS);
    }
    return !reads || console_call_take_turn (call);
}

void console_transaction (console_call_t *call)
{
    txn_t txn = {.lists_meta = true};
    json_t *body = NULL;
    const bool is_valid =

        console_call_json (call, JSON_ALLOW_NUL, &body) && s_read (call, body, &txn);
    json_decref (body);
    if (is_valid) {
        s_commit (call, &txn);
    }
    txn_deinit (&txn);
}
