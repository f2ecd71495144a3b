#include "dtkv/server/console/api/console_once.h"

#include <sodium.h>

#include "base/dt_hash.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/service/txn/txn_json.h"
#include "transport/protocol/protocol.h"

static bool s_asks_again (int status)
{
    return status == 503 || status == 504;
}

// --- the parameters ------------------------------------------------------------------------------

// Nodes of all versions must compute the same digest.
static void s_digest (const console_call_t *call, txn_marker_t *marker)
{
    const http_request_t *request = call->request;
    const char *texts[] = {request->method, request->target, call->condition.match,
                           call->condition.none_match};
    uint8_t digest[TXN_DIGEST_DIGITS / 2];
    crypto_generichash_state state;
    (void) crypto_generichash_init (&state, NULL, 0, sizeof digest);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        const char *text = texts[i] ? texts[i] : "";
        (void) crypto_generichash_update (&state, (const uint8_t *) text, strlen (text) + 1);
    }
    const dt_buffer_t *parameters = &request->reader.parameters;
    (void) crypto_generichash_update (&state, parameters->data, parameters->bytes);
    (void) crypto_generichash_update (&state, request->body.data, request->body.bytes);
    (void) crypto_generichash_final (&state, digest, sizeof digest);
    (void) sodium_bin2hex (marker->digest, sizeof marker->digest, digest, sizeof digest);
}

bool console_once_begin (console_call_t *call)
{
    txn_marker_t *marker = &call->once.marker;
    marker->ttl_ms = TXN_MARKER_TTL_MS;
    if (!console_call_place (call, "once", &marker->path) ||
        !console_call_number (call, "sequence", INT64_MAX, &marker->sequence) ||
        !console_call_number (call, "once_ttl_ms", TXN_TTL_MS_MAX, &marker->ttl_ms)) {
        return false;
    }
    if (!http_request_drop (call->request, CONSOLE_NAMES ("once", "sequence", "once_ttl_ms"))) {
        return true;
    }
    if (marker->path.bytes == 0 || marker->sequence == 0) {
        return console_invalid (call, "give both `once` (the path of your client's marker key) and "
                                      "`sequence` (the request's number, starting at 1)");
    }
    if (marker->ttl_ms < TXN_MARKER_TTL_MS_MIN) {
        return console_invalid (call, "once_ttl_ms must be at least %d", TXN_MARKER_TTL_MS_MIN);
    }
    s_digest (call, marker);
    call->once.stage = CONSOLE_ONCE_OPEN;
    return true;
}

uint64_t console_once_name (const console_call_t *call)
{
    const txn_marker_t *marker = console_once_marker (call);
    if (!marker) {
        return 0;
    }
    const uint64_t seed = dt_hash64 (marker->digest, TXN_DIGEST_DIGITS, marker->sequence);
    return dt_hash64 (marker->path.data, marker->path.bytes, seed) >> 1 | 1;
}

// --- the marker ----------------------------------------------------------------------------------

// What a request to the marker has found. The rest is valid only if `code` is DT_SUCCESS.
typedef struct {
    int code;
    txn_number_t number;
    uint64_t index;
} s_found_t;

// Also sets call->once.mark if the marker has one for this request.
static s_found_t s_judge (console_call_t *call, const dt_result_t *result)
{
    dt_node_t node;
    if (!dt_result_node (result, &node)) {
        return (s_found_t){.code = DT_OUTCOME_UNKNOWN};
    }
    return (s_found_t){.number = txn_marker_read (&call->once.marker, node.value, &call->once.mark),
                       .index = node.meta.modify_index};
}

static s_found_t s_read (console_call_t *call, dt_result_t **result_p)
{
    const dt_buffer_t *path = &call->once.marker.path;
    const int code = dt_client_get (call->client, dt_bytes (path->data, path->bytes),
                                    &(dt_call_options_t){.flags = DT_META}, result_p);
    return code == DT_SUCCESS ? s_judge (call, *result_p)
                              : (s_found_t){.code = code == DT_NOT_FOUND ? DT_SUCCESS : code};
}

static int s_send (console_call_t *call, dt_txn_t *txn)
{
    const int code = dt_client_transaction (call->client, txn, NULL, console_reply (call));
    dt_txn_destroy (&txn);
    return code;
}

// Whether the last reply's failure is an outage, so that the client should ask again.
static bool s_may_pass (const console_call_t *call, int code)
{
    const dt_outcome_t outcome = call->result ? call->result->outcome : DT_OUTCOME_NOT_DONE;
    return s_asks_again (console_status (code, outcome)) ||
           client_result_is_hidden_outage (call->result);
}

// If the number was free, the marker has the mark now.
static s_found_t s_write_mark (console_call_t *call, txn_mark_t mark)
{
    const int code = s_send (call, txn_marker_seal (&call->once.marker, mark));
    if (code != DT_SUCCESS && s_may_pass (call, code)) {
        return (s_found_t){.code = code};
    }
    if (code != DT_SUCCESS) { // A group that has become read-only still knows the outcome.
        dt_result_t *result = NULL;
        const s_found_t found = s_read (call, &result);
        dt_result_free (&result);
        return found.number == TXN_NUMBER_FREE ? (s_found_t){.code = code} : found;
    }
    dt_iterator_t results;
    dt_result_t first;
    bool is_used;
    if (!dt_result_txn (call->result, &is_used, &results) ||
        !dt_txn_result_next (&results, &first)) {
        return (s_found_t){.code = DT_OUTCOME_UNKNOWN};
    }
    call->once.mark = is_used ? (txn_mark_t){0} : mark;
    return is_used ? s_judge (call, &first) : (s_found_t){.number = TXN_NUMBER_FREE};
}

// --- answers -------------------------------------------------------------------------------------

void console_once_answer_repeated (console_call_t *call, txn_mark_kind_t kind, uint64_t index)
{
    json_t *succeeded = kind == TXN_MARK_DONE ? NULL : json_boolean (kind == TXN_MARK_THEN);
    console_answer_json (call, 200,
                         json_pack ("{s:o, s:o*, s:b, s:n}", "index", console_json_number (index),
                                    "succeeded", succeeded, "repeated", true, "results"));
}

static void s_blame_marker (console_call_t *call)
{
    console_error_field (call, "hint",
                         json_string ("the marker key in `once` cannot be used; it needs the "
                                      "permissions read and write, and space in its quota"));
}

// Replace the answer by what the marker says. Its number was not free.
static void s_answer_found (console_call_t *call, s_found_t found)
{
    const txn_mark_t mark = call->once.mark;
    dt_buffer_clear (&call->answer->headers);
    json_object_clear (call->error_fields);
    call->once.stage = found.number == TXN_NUMBER_OWN ? CONSOLE_ONCE_SEALED : CONSOLE_ONCE_UNSEALED;
    if (found.code != DT_SUCCESS) {
        if (!s_may_pass (call, found.code)) {
            call->once.stage = CONSOLE_ONCE_UNUSABLE;
            s_blame_marker (call);
        }
        console_fail_reply (call, found.code);
    } else if (found.number == TXN_NOT_A_MARKER) {
        call->once.stage = CONSOLE_ONCE_UNUSABLE;
        console_refuse (call, 409, DT_CAS_MISMATCH,
                        "the key in `once` is not a numbered marker; choose a new path");
    } else if (found.number == TXN_NUMBER_TAKEN) {
        console_error_field (call, "text",
                             json_string ("the sequence number has already been used"));
        console_error_field (call, "outcome", json_string ("unknown"));
        console_refuse (
            call, 409, DT_OUT_OF_SEQUENCE,
            "another request has used this sequence number or a later one, or a restore "
            "may have undone this one; give each client its own marker, send one write "
            "at a time, and repeat it unchanged");
    } else if (mark.kind == TXN_MARK_BEGUN) {
        console_error_field (call, "outcome", json_string ("unknown"));
        console_refuse (call, 504, DT_OUTCOME_UNKNOWN,
                        "a node has begun this request and has not reported its outcome; it is not "
                        "safe to run it again");
    } else if (mark.kind == TXN_MARK_REFUSED) {
        console_refuse (call, mark.status, mark.reason ? mark.reason : mark.code,
                        "this request was refused when it was first sent");
    } else {
        console_once_answer_repeated (call, mark.kind, found.index);
    }
}

static txn_mark_t s_mark_of_answer (const console_call_t *call, txn_mark_kind_t success)
{
    const int status = call->answer->status;
    return status < 300 ? (txn_mark_t){.kind = success}
                        : (txn_mark_t){TXN_MARK_REFUSED, status, call->code, call->reason};
}

void console_once_seal (console_call_t *call, txn_mark_kind_t success)
{
    if (!console_once_marker (call) || s_asks_again (call->answer->status)) {
        return;
    }
    const txn_mark_t own = s_mark_of_answer (call, success);
    call->once.mark = (txn_mark_t){0};
    const s_found_t found = s_write_mark (call, own);
    if (memcmp (&own, &call->once.mark, sizeof own) == 0) { // The handler's answer says more.
        call->once.stage = CONSOLE_ONCE_SEALED;
    } else {
        s_answer_found (call, found);
    }
}

// --- kept results --------------------------------------------------------------------------------

// Whether the marker's put has answered that it lacks the results, because they are in several groups.
static bool s_lacks_results (const dt_result_t *result)
{
    dt_result_t last = *result;
    for (int depth = 0; depth < 2; depth++) {
        dt_iterator_t results;
        if (!dt_result_txn (&last, NULL, &results)) {
            return false;
        }
        for (dt_result_t each; dt_txn_result_next (&results, &each);) {
            last = each;
        }
    }
    return last.body.bytes == 1 && *(const uint8_t *) last.body.data == 0xc2; // False, in msgpack.
}

// The request has taken effect, whatever becomes of this write.
static void s_add_results (console_call_t *call, txn_mark_kind_t kind)
{
    const dt_bytes_t results = call->result->body;
    if (results.bytes <= PROTOCOL_KEPT_RESULTS_BYTES_MAX && s_lacks_results (call->result)) {
        dt_txn_t *txn = txn_marker_add_results (&call->once.marker, kind, results);
        (void) dt_client_transaction (call->client, txn, NULL, NULL);
        dt_txn_destroy (&txn);
    }
}

int console_once_recall (console_call_t *call, int code, txn_mark_kind_t written)
{
    if (!console_once_marker (call) || !call->once.marker.keeps_results) {
        return code;
    }
    if (code == DT_SUCCESS && written) {
        s_add_results (call, written);
    }
    if (code == DT_SUCCESS ? written : s_may_pass (call, code)) {
        return code;
    }
    dt_result_t *result = NULL;
    dt_node_t marker;
    const s_found_t found = s_read (call, &result);
    if (found.number == TXN_NUMBER_OWN && dt_result_node (result, &marker) &&
        txn_marker_results (marker.value).bytes > 0) {
        result->body = txn_marker_results (marker.value);
        result->tail_bytes = 0;
        result->index = call->once.repeated_index = found.index;
        *console_reply (call) = result;
        call->once.stage = CONSOLE_ONCE_SEALED;
        return DT_SUCCESS;
    }
    dt_result_free (&result);
    return code;
}

// Add the fields of a repetition to the handler's answer.
static void s_end_repetition (console_call_t *call)
{
    const dt_buffer_t *body = &call->answer->body;
    json_t *answer =
        json_pack ("{s:o, s:b, s:n}", "index", console_json_number (call->once.repeated_index),
                   "repeated", true, "results");
    json_object_update_new (answer, json_loadb ((const char *) body->data, body->bytes, 0, NULL));
    console_answer_json (call, 200, answer);
    call->once.repeated_index = 0;
}

// --- the three ways ------------------------------------------------------------------------------

int console_once_write (console_call_t *call, dt_txn_t *txn)
{
    txn_marker_guard (&call->once.marker, TXN_MARK_DONE, txn);
    const int code = console_once_recall (call, s_send (call, txn), TXN_MARK_DONE);
    dt_iterator_t results;
    dt_result_t first;
    if (!dt_code_is_success (code)) {
        return code;
    }
    if (!dt_result_txn (call->result, NULL, &results) || !dt_txn_result_next (&results, &first)) {
        return DT_OUTCOME_UNKNOWN;
    }
    call->result->code = first.code;
    call->result->body = first.body;
    call->result->tail_bytes = 0;
    return first.code;
}

bool console_once_claim (console_call_t *call)
{
    if (!console_once_marker (call)) {
        return true;
    }
    const s_found_t found = s_write_mark (call, (txn_mark_t){.kind = TXN_MARK_BEGUN});
    if (found.code != DT_SUCCESS || found.number != TXN_NUMBER_FREE) {
        s_answer_found (call, found);
        return false;
    }
    call->once.stage = CONSOLE_ONCE_CLAIMED;
    return true;
}

void console_once_exempt (console_call_t *call)
{
    if (console_once_marker (call)) {
        call->once.stage = CONSOLE_ONCE_SEALED;
    }
}

static int s_code_of (const console_call_t *call, s_found_t found)
{
    const bool is_awaited =
        found.number == TXN_NUMBER_FREE ||
        (found.number == TXN_NUMBER_OWN && call->once.mark.kind != TXN_MARK_REFUSED);
    return is_awaited ? found.code : DT_OUT_OF_SEQUENCE;
}

int console_once_mark_ahead (console_call_t *call)
{
    const s_found_t found = s_write_mark (call, (txn_mark_t){.kind = TXN_MARK_DONE});
    const bool is_unusable = found.code != DT_SUCCESS && !s_may_pass (call, found.code);
    const int code = is_unusable ? DT_SUCCESS : s_code_of (call, found);
    if (code == DT_SUCCESS) {
        call->once.stage = CONSOLE_ONCE_UNSEALED;
    }
    return code;
}

int console_once_look (console_call_t *call)
{
    return console_once_marker (call) ? s_code_of (call, s_read (call, console_reply (call)))
                                      : DT_SUCCESS;
}

bool console_once_is_awaited (console_call_t *call)
{
    const int code = console_once_look (call);
    return code == DT_SUCCESS || console_fail_reply (call, code);
}

// No other copy of a claimed request can run, so its answer is final even if this write fails.
static void s_end_claim (console_call_t *call)
{
    const txn_mark_t mark = s_mark_of_answer (call, TXN_MARK_DONE);
    if (mark.status != 504) {
        (void) s_send (call,
                       txn_marker_end (&call->once.marker, mark.status == 503 ? NULL : &mark));
    }
    call->once.stage = CONSOLE_ONCE_SEALED;
}

bool console_once_needs_seal (const console_call_t *call)
{
    return console_once_marker (call) && call->answer->status >= 300 &&
           !s_asks_again (call->answer->status);
}

void console_once_end (console_call_t *call)
{
    if (call->once.repeated_index != 0) {
        s_end_repetition (call);
    } else if (call->once.stage == CONSOLE_ONCE_CLAIMED) {
        s_end_claim (call);
    } else if (console_once_needs_seal (call)) {
        console_once_seal (call, TXN_MARK_DONE);
    }
}

// Status 401 can replace any answer, if the token has ended meanwhile.
void console_once_deinit (console_call_t *call)
{
    const int status = call->answer->status;
    if (call->once.stage == CONSOLE_ONCE_SEALED && status >= 300 && status != 401 &&
        !s_asks_again (status)) {
        http_answer_header (call->answer, "Dongting-Sealed", "true");
    }
    dt_buffer_deinit (&call->once.marker.path);
}
