#include "dtkv/etcd/rpc/etcd_error.h"

#include <string.h>

#include "base/dt_assert.h"

typedef struct {
    etcd_code_t code;
    const char *text;
} s_row_t;

static const s_row_t s_rows[] = {
#define S_ROW(name, code, text) {ETCD_##code, text},
    ETCD_ERROR_TABLE (S_ROW)
#undef S_ROW
};

const char *etcd_error_text (etcd_error_t error)
{
    return s_rows[error].text;
}

void etcd_error_end (etcd_call_t *call, etcd_error_t error)
{
    etcd_call_end (call, s_rows[error].code, s_rows[error].text);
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
    case DT_PARENT_NOT_DIR: // etcd_txn_plan.c has it so
    case DT_PARENT_DIR_NOT_EXISTS:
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
        return ETCD_ERROR_INTERNAL;
    }
}
