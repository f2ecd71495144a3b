// console_transaction - reads and writes keys, acknowledges jobs and publishes, all or nothing.

#include "dtkv/server/console/api/console_caller.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/service_retry.h"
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

// *listed counts the bytes of the paths in all listings so far.
static json_t *s_show_items (dt_bytes_t path, const dt_result_t *result, size_t *listed)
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
        *listed += whole.bytes;
        if (*listed > CONSOLE_LISTED_PATH_BYTES && items.left > 0) {
            next = item.name;
            break;
        }
    }
    dt_buffer_deinit (&child);
    return console_json_with_params (
        json_pack ("{s:o, s:o}", "next",
                   next.bytes ? console_json_path (next, false) : json_null (), "items", list));
}

// Returns NULL if the result is malformed.
static json_t *s_show_result (dt_bytes_t path, const txn_statement_t *item,
                              const dt_result_t *result, size_t *listed)
{
    int64_t sum;
    uint64_t offset;
    dt_bytes_t name;
    bool existed;
    switch (item->verb) {
    case TXN_GET:
        return json_pack ("{s:o}", "item", s_show_node (path, result));
    case TXN_LIST:
        return s_show_items (path, result, listed);
    case TXN_PUT:
    case TXN_MKDIR:
    case TXN_TIMER_SET:
    case TXN_TIMER_MOVE:
        return json_pack ("{s:b}", "created", result->code == DT_SUCCESS);
    case TXN_INCREMENT:
        return dt_result_number (result, &sum) ? json_pack ("{s:o}", "sum", s_show_sum (sum))
                                               : NULL;
    case TXN_PUBLISH:
        if (item->given & TXN_TIMED) {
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

// Only one result at a time is a tree of JSON values, which takes several times as much as its text.
static void s_answer (console_call_t *call, txn_results_t *results)
{
    dt_buffer_t *out = &call->answer->body;
    call->answer->status = 200;
    call->answer->type = "application/json";
    dt_buffer_printf (out, "{\"index\": ");
    console_json_append (out, console_json_number (call->result->index));
    if (results->txn->has_else) {
        dt_buffer_printf (out, ", \"succeeded\": %s", results->holds ? "true" : "false");
    }
    dt_buffer_printf (out, ", \"results\": [");
    size_t count = 0, listed = 0;
    dt_result_t each;
    for (const txn_statement_t *item; (item = txn_results_next (results, &each));) {
        const dt_bytes_t path = txn_sent_path (results->txn, item);
        json_t *shown = s_show_result (path, item, &each, &listed);
        if (txn_has (item, TXN_PREVIOUS)) {
            json_object_set_new (shown, "previous", s_show_node (path, &each));
        }
        dt_buffer_append (out, ", ", count++ > 0 ? 2 : 0);
        console_json_append (out, shown ? shown : json_null ());
    }
    dt_buffer_printf (out, "]}\n");
}

static void s_answer_marked (console_call_t *call, const txn_t *txn, const dt_node_t *marker)
{
    if (txn_marker_is_void (marker->value)) {
        console_error_field (call, "outcome", json_string ("unknown"));
        console_refuse (
            call, 409, DT_CAS_MISMATCH,
            "a transaction with this `once` has run, but a revert or a restore may have "
            "taken it back; look at the data before you send it with a new path");
        return;
    }
    if (!txn_is_name (marker->value, txn->once.value)) {
        console_refuse (call, 409, DT_CAS_MISMATCH,
                        "the key in `once` exists, but was not written by this transaction; give "
                        "each transaction a new path, and repeat it unchanged");
        return;
    }
    console_once_answer_repeated (call, txn_mark_of (txn, TXN_THEN), marker->meta.modify_index);
    console_once_seal (call, txn_mark_of (txn, TXN_THEN));
}

// A repetition can be refused before its marker is looked at, as in a group that has become read-only.
// "Not done" would then be a lie. A caller that gets 503 or 504 repeats it anyway.
static bool s_answer_if_marked (console_call_t *call, const txn_t *txn, int code)
{
    const int status =
        console_status (code, call->result ? call->result->outcome : DT_OUTCOME_NOT_DONE);
    if (txn->once.path.bytes == 0 || status == 503 || status == 504) {
        return false;
    }
    dt_result_t *result = NULL;
    dt_node_t marker;
    code = dt_client_get (call->client, dt_bytes (txn->once.path.data, txn->once.path.bytes),
                          &(dt_call_options_t){.flags = DT_META}, &result);
    const bool is_marked = code == DT_SUCCESS && dt_result_node (result, &marker);
    if (is_marked) {
        s_answer_marked (call, txn, &marker);
    } else if (service_may_pass (code)) {
        console_fail (call, code, result);
    }
    dt_result_free (&result);
    return is_marked || service_may_pass (code);
}

// Whether its results have no stored values, and the numbered marker is its last operation.
static bool s_may_keep_results (const txn_t *txn)
{
    bool may = txn->once.path.bytes == 0;
    for (size_t i = 0; may && i < txn->count; i++) {
        const txn_statement_t *item = &txn->items[i];
        may = item->section == TXN_IF || (item->verb >= TXN_PUT && !txn_has (item, TXN_PREVIOUS));
    }
    return may;
}

// The mark that the transaction has written if it has succeeded; 0 if its branch only reads.
static txn_mark_kind_t s_mark_written (const txn_t *txn, const dt_result_t *result)
{
    txn_results_t results;
    const txn_section_t branch =
        txn_results (&results, txn, result) && results.holds ? TXN_THEN : TXN_ELSE;
    return txn_writes_in (txn, branch) ? txn_mark_of (txn, branch) : (txn_mark_kind_t){0};
}

static void s_commit (console_call_t *call, console_caller_t *caller, txn_t *txn)
{
    txn_results_t results;
    if (s_may_keep_results (txn)) {
        console_once_keep_results (call);
    }
    int code = txn_send (txn, call->client, &(dt_call_options_t){0}, console_reply (call));
    txn_keep_marks (txn, &caller->base, call->result);
    code = console_once_recall (call, code, s_mark_written (txn, call->result));
    const dt_result_t *result = call->result;
    console_caller_warn (caller);
    if (!dt_code_is_success (code) && s_answer_if_marked (call, txn, code)) {
        return;
    }
    if (!txn_results (&results, txn, result)) {
        console_fail_reply (call, code);
    } else if (results.is_marked) {
        s_answer_marked (call, txn, &results.marker);
    } else if (!dt_code_is_success (code)) {
        const txn_statement_t *culprit = txn_culprit (txn, result);
        if (culprit) {
            console_error_field (call, "operation", console_json_number (culprit->line - 1));
        } else if (txn->once.path.bytes > 0) {
            console_error_field (
                call, "hint",
                json_string (
                    "the marker key in `once` may be the cause; check its permissions and quota"));
        }
        if (txn->has_else) {
            console_error_field (call, "branch", json_string (results.holds ? "then" : "else"));
        }
        console_fail (call, code, result);
    } else if (results.holds || txn->has_else) {
        const txn_section_t branch = results.holds ? TXN_THEN : TXN_ELSE;
        s_answer (call, &results);
        if (!txn_writes_in (txn, branch)) { // No other copy may take the branch that writes.
            console_once_seal (call, txn_mark_of (txn, branch));
        }
    } else {
        console_refuse (call, 412, DT_CAS_MISMATCH, "a condition of the transaction is false");
    }
}

// Returns false after answering the request.
static bool s_read (console_call_t *call, json_t *body, txn_t *txn)
{
    txn_reader_t reader = {.txn = txn, .native = TXN_SPELLING_DO, .takes_once = true};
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
    // The answer to a read can be much larger than the request. The node's reply has at most 4 MiB.
    enum { GET_BYTES = 8 << 20, READS_BYTES_MAX = 48 << 20, FREE_ITEMS = 256 };
    size_t bytes = 0;
    for (size_t i = 0; i < txn->count && bytes < READS_BYTES_MAX; i++) {
        const txn_statement_t *item = &txn->items[i];
        bytes += item->verb == TXN_LIST                                  ? 3 * GET_BYTES
                 : item->verb == TXN_GET || txn_has (item, TXN_PREVIOUS) ? GET_BYTES
                                                                         : 0;
    }
    bytes += txn->count > FREE_ITEMS ? txn->capacity * sizeof *txn->items : 0;
    return console_call_charge (call, bytes);
}

void console_transaction (console_call_t *call)
{
    txn_t txn = {.lists_meta = true};
    json_t *body = NULL;
    const bool is_valid =
        console_call_json (call, JSON_ALLOW_NUL, &body) && s_read (call, body, &txn);
    json_decref (body);
    console_caller_t caller = {0};
    if (is_valid && console_caller_init_without_turn (&caller, call)) {
        if (!txn_writes (&txn)) {
            console_once_exempt (call);
        }
        txn.marker = console_once_marker (call);
        txn_read_types (&txn, &caller.base);
        s_commit (call, &caller, &txn);
    }
    console_caller_deinit (&caller);
    txn_deinit (&txn);
}
