#include "dtkv/etcd/rpc/etcd_error.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/etcd/rpc/etcd_call_internal.h"
#include "transport/protocol/protocol_code.h"

#define S_REFUSED "etcdserver: the store refused the request: "

enum { S_CODES = 256, S_LOG_MS = 10000 };

typedef struct {
    etcd_code_t code;
    const char *text;
} s_row_t;

static const s_row_t s_rows[] = {
#define S_ROW(name, code, text) {ETCD_##code, text},
    ETCD_ERROR_TABLE (S_ROW)
#undef S_ROW
};

static const char *const s_refusals[S_CODES] = {
#define S_REFUSAL(name, number, text) [number] = S_REFUSED text,
    DT_CODE_TABLE (S_REFUSAL)
#undef S_REFUSAL
};

etcd_reason_t etcd_reason (int code, dt_bytes_t message)
{
    etcd_reason_t reason;
    const char *text = dt_code_text (code);
    const char *more = message.bytes > 0 ? (const char *) message.data : "";
    const bool repeats = message.bytes >= strlen (text) && strncmp (more, text, strlen (text)) == 0;
    (void) snprintf (reason.text, sizeof reason.text, "%s%s%.*s", repeats ? "" : text,
                     repeats || message.bytes == 0 ? "" : ": ", (int) message.bytes, more);
    return reason;
}

const char *etcd_error_text (etcd_error_t error)
{
    if (error < ETCD_ERROR_REFUSED) {
        return s_rows[error].text;
    }
    const char *text = s_refusals[error - ETCD_ERROR_REFUSED];
    return text ? text : S_REFUSED "its error code is newer than this gateway";
}

// Whether an operator may need to know the cause. The other errors are part of normal use, or the
// gateway logs them where it learns more about them.
static bool s_is_logged (etcd_error_t error, int code)
{
    switch (error) {
    case ETCD_ERROR_REQUEST_TOO_LARGE:
        return code != DT_BATCH_TOO_LARGE;
    case ETCD_ERROR_NO_SPACE:
    case ETCD_ERROR_TOO_MANY_LEASES:
    case ETCD_ERROR_TOO_MANY_LEASED:
    case ETCD_ERROR_TOO_MANY_REQUESTS:
    case ETCD_ERROR_PERMISSION_DENIED:
    case ETCD_ERROR_UNHEALTHY:
    case ETCD_ERROR_CORRUPT:
    case ETCD_ERROR_READ_ONLY:
    case ETCD_ERROR_IS_TOPIC:
    case ETCD_ERROR_OLD_NODES:
        return true;
    default:
        return error >= ETCD_ERROR_REFUSED;
    }
}

static void s_log (const etcd_call_t *call, int code, dt_bytes_t message)
{
    etcd_refusals_t *refusals = call->link->service->refusals;
    const int64_t now_ms = tcp_loop_now_ms (call->link->service->loop);
    if (refusals && refusals->env && now_ms >= refusals->log_ms[code % S_CODES]) {
        refusals->log_ms[code % S_CODES] = now_ms + S_LOG_MS;
        dt_log_warn (refusals->env, "dtetcd", "the cluster has refused %s: %s",
                     call->route->method->path, etcd_reason (code, message).text);
    }
}

const char *etcd_error_report (etcd_call_t *call, etcd_error_t error,
                               char text[ETCD_ERROR_TEXT_BYTES])
{
    if (error == ETCD_ERROR_RESPONSE_OVER_MEMORY) {
        const etcd_shares_t *shares = call->link->service->shares;
        (void) snprintf (text, ETCD_ERROR_TEXT_BYTES,
                         "%s (it has %" PRIu64 " MiB, which allows %" PRIu64 " MiB in a response)",
                         etcd_error_text (error), shares->memory_bytes >> 20,
                         etcd_shares_response_bytes_max (shares) >> 20);
        return text;
    }
    const etcd_refusals_t *refusals = call->link->service->refusals;
    const dt_result_t *result = refusals ? refusals->result : NULL;
    const bool is_cause = result && etcd_error_of_result (result) == error;
    if (!is_cause && error < ETCD_ERROR_REFUSED) {
        return etcd_error_text (error);
    }
    const int code = is_cause ? result->code : (int) error - ETCD_ERROR_REFUSED;
    const dt_bytes_t message = is_cause ? result->message : dt_bytes (NULL, 0);
    if (s_is_logged (error, code)) {
        s_log (call, code, message);
    }
    if (error < ETCD_ERROR_REFUSED || message.bytes == 0) {
        return etcd_error_text (error);
    }
    if (s_refusals[error - ETCD_ERROR_REFUSED]) {
        snprintf (text, ETCD_ERROR_TEXT_BYTES, S_REFUSED "%.*s",
                  (int) (ETCD_ERROR_TEXT_BYTES - sizeof S_REFUSED),
                  etcd_reason (code, message).text);
    } else {
        snprintf (text, ETCD_ERROR_TEXT_BYTES, "%s: %.*s", etcd_error_text (error),
                  (int) message.bytes, (const char *) message.data);
    }
    return text;
}

static etcd_code_t s_code (etcd_error_t error)
{
    return error < ETCD_ERROR_REFUSED ? s_rows[error].code : ETCD_INTERNAL;
}

void etcd_error_end (etcd_call_t *call, etcd_error_t error)
{
    char text[ETCD_ERROR_TEXT_BYTES];
    etcd_call_end (call, s_code (error), etcd_error_report (call, error, text));
}

void etcd_error_refuse (etcd_call_t *call, etcd_error_t error)
{
    char text[ETCD_ERROR_TEXT_BYTES];
    etcd_call_refuse (call, s_code (error), "%s", etcd_error_report (call, error, text));
}

// A reason must not make a write that may have happened look refused.
static int s_reason (const dt_result_t *result)
{
    return result->code == DT_OUTCOME_UNKNOWN ? 0 : dt_result_reason (result);
}

bool etcd_error_is_connection_limit (const dt_result_t *result)
{
    return s_reason (result) == DT_REASON_CONNECTION_LIMIT;
}

bool etcd_error_is_reply_limit (const dt_result_t *result)
{
    return s_reason (result) == DT_REASON_REPLY_TOO_LARGE;
}

// The error in the row of a code or a reason. ETCD_ERROR_REFUSED if it names none.
static etcd_error_t s_error_of (int number)
{
    enum { ETCD_ERROR_SAME = ETCD_ERROR_REFUSED };
#define S_OF_CODE(NAME, number, text, exit, status, etcd, ...) [number] = ETCD_ERROR_##etcd,
#define S_OF_REASON(NAME, number, CODE, text, etcd, ...)       [number] = ETCD_ERROR_##etcd,
    static const uint16_t errors[] = {DT_RESULT_TABLE (S_OF_CODE) DT_ANSWER_TABLE (
        S_OF_CODE) DT_LIBRARY_TABLE (S_OF_CODE) DT_REASON_TABLE (S_OF_REASON)};
    return protocol_code (number)->name ? (etcd_error_t) errors[number] : ETCD_ERROR_REFUSED;
}

etcd_error_t etcd_error_of_result (const dt_result_t *result)
{
    if (dt_code_is_success (result->code)) { // The caller could not read the reply's body.
        return ETCD_ERROR_INTERNAL;
    }
    const int reason = s_reason (result);
    const etcd_error_t error = reason ? s_error_of (reason) : ETCD_ERROR_REFUSED;
    return error != ETCD_ERROR_REFUSED ? error : etcd_error_of (result->code);
}

// NOT_FOUND is about a lease, because a missing key is not a failure. PARENT_DIR_NOT_EXISTS stands
// for a missing key in etcd_txn_plan.c.
etcd_error_t etcd_error_of (int dt_code)
{
    dt_assert (!dt_code_is_success (dt_code));
    const int code = dt_code > 0 && dt_code < S_CODES ? dt_code : S_CODES - 1;
    const etcd_error_t error = s_error_of (code);
    return error != ETCD_ERROR_REFUSED ? error : (etcd_error_t) (ETCD_ERROR_REFUSED + code);
}
