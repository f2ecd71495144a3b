#include "dtkv/etcd/rpc/etcd_error.h"

#include <stdio.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/etcd/rpc/etcd_call_internal.h"
#include "dtkv/etcd/rpc/etcd_reason.h"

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

static bool s_mentions (const dt_result_t *result, const char *words)
{
    return result->message.bytes > 0 &&
           memmem (result->message.data, result->message.bytes, words, strlen (words));
}

bool etcd_error_is_connection_limit (const dt_result_t *result)
{
    const int code = result->code;
    return (code == DT_TIMEOUT || code == DT_BUSY || code == DT_NOT_LEADER) &&
           s_mentions (result, "`connections`");
}

etcd_error_t etcd_error_of_result (const dt_result_t *result)
{
    if (dt_code_is_success (result->code)) { // The caller could not read the reply's body.
        return ETCD_ERROR_INTERNAL;
    }
    if (result->code == DT_BATCH_TOO_LARGE && s_mentions (result, "transaction-work-max")) {
        return ETCD_ERROR_TOO_MUCH_WORK;
    }
    return etcd_error_is_connection_limit (result) ? ETCD_ERROR_TOO_MANY_CONNECTIONS
                                                   : etcd_error_of (result->code);
}

// Clients repeat what is UNAVAILABLE, so only what may pass becomes that.
etcd_error_t etcd_error_of (int dt_code)
{
    dt_assert (!dt_code_is_success (dt_code));
    switch (dt_code) {
    case DT_PARENT_DIR_NOT_EXISTS: // etcd_txn_plan.c has it so
        return ETCD_ERROR_KEY_NOT_FOUND;
    case DT_KEY_TOO_LONG:
    case DT_VALUE_TOO_LONG:
    case DT_BATCH_TOO_LARGE:
    case DT_TOO_BIG:
        return ETCD_ERROR_REQUEST_TOO_LARGE;
    case DT_NOT_FOUND: // a key that is not there is no failure; what a key is to be attached to may be
    case DT_SESSION_UNKNOWN:
        return ETCD_ERROR_LEASE_NOT_FOUND;
    case DT_TOO_MANY_SESSIONS:
        return ETCD_ERROR_TOO_MANY_LEASES;
    case DT_TOO_MANY_OWNED:
        return ETCD_ERROR_TOO_MANY_LEASED;
    case DT_TOO_MANY_WATCHES:
        return ETCD_ERROR_TOO_MANY_WATCHES;
    case DT_INVALID_TTL:
        return ETCD_ERROR_LEASE_TTL_TOO_LARGE;
    case DT_COMPACTED:
        return ETCD_ERROR_COMPACTED;
    case DT_OVER_QUOTA:
    case DT_NO_SPACE:
    case DT_NO_MEMORY:
        return ETCD_ERROR_NO_SPACE;
    case DT_BUSY:
    case DT_SESSION_WINDOW_FULL:
        return ETCD_ERROR_TOO_MANY_REQUESTS;
    case DT_NOT_LEADER:
    case DT_NOT_READY:
        return ETCD_ERROR_NO_LEADER;
    case DT_TIMEOUT:
    case DT_OUTCOME_UNKNOWN:
        return ETCD_ERROR_TIMEOUT;
    case DT_STOPPING:
    case DT_CLOSED:
        return ETCD_ERROR_STOPPED;
    case DT_DISK_FAILED:
        return ETCD_ERROR_UNHEALTHY;
    case DT_DENIED:
        return ETCD_ERROR_PERMISSION_DENIED;
    case DT_CORRUPT:
        return ETCD_ERROR_CORRUPT;
    case DT_READ_ONLY:
        return ETCD_ERROR_READ_ONLY;
    case DT_IS_TOPIC:
        return ETCD_ERROR_IS_TOPIC;
    case DT_UNKNOWN_OPERATION:
        return ETCD_ERROR_OLD_NODES;
    default:
        return (etcd_error_t) (ETCD_ERROR_REFUSED +
                               (dt_code > 0 && dt_code < S_CODES ? dt_code : S_CODES - 1));
    }
}
