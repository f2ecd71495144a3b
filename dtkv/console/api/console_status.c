#include "dtkv/console/api/console_status.h"

int console_status (int code, dt_outcome_t outcome)
{
    if (outcome == DT_OUTCOME_UNCERTAIN || code == DT_OUTCOME_UNKNOWN || code == DT_TIMEOUT) {
        return 504;
    }
    switch (code) {
    case DT_INVALID_KEY:
    case DT_INVALID_VALUE:
    case DT_INVALID_TTL:
    case DT_INVALID_CURSOR:
    case DT_CLIENT_REQ_ERROR:
    case DT_INVALID:
        return 400;
    case DT_DENIED:
    case DT_READ_ONLY:
        return 403;
    case DT_NOT_FOUND:
    case DT_PARENT_DIR_NOT_EXISTS:
    case DT_UNKNOWN_GROUP:
    case DT_SESSION_UNKNOWN:
        return 404;
    case DT_COMPACTED:
    case DT_TRIMMED:
        return 410;
    case DT_CAS_MISMATCH:
        return 412;
    case DT_VALUE_TOO_LONG:
    case DT_TOO_BIG:
        return 413;
    case DT_KEY_TOO_LONG:
        return 414;
    case DT_DIR_EXISTS:
    case DT_VALUE_EXISTS:
    case DT_PARENT_NOT_DIR:
    case DT_HAS_CHILDREN:
    case DT_NOT_OWNER:
    case DT_NOT_TEMP_NODE:
    case DT_IS_TEMP_NODE:
    case DT_UNDER_TEMP_DIR:
    case DT_PARENT_IS_LOCK:
    case DT_NOT_LOCK_NODE:
    case DT_IS_LOCK_NODE:
    case DT_LOCK_BY_OTHER:
    case DT_IS_TOPIC:
    case DT_NOT_TOPIC:
    case DT_BEYOND_END:
    case DT_NOT_HELD:
    case DT_WRONG_CONSUMER:
    case DT_FENCED:
    case DT_DUPLICATE:
    case DT_OUT_OF_SEQUENCE:
    case DT_NOT_A_COUNTER:
    case DT_BATCH_TOO_LARGE:
    case DT_MOVED:
    case DT_MOUNT_POINT:
    case DT_SPANS_GROUPS:
    case DT_NOT_CAUGHT_UP:
    case DT_NO_QUORUM:
    case DT_BAD_CHANGE:
        return 409;
    case DT_NOT_LEADER:
    case DT_NOT_READY:
    case DT_BUSY:
    case DT_STOPPING:
    case DT_DISK_FAILED:
    case DT_INSTALL_SNAPSHOT:
    case DT_CHANGE_BUSY:
    case DT_TOO_STALE:
    case DT_TOO_MANY_WATCHES:
    case DT_CLOSED:
        return 503;
    case DT_OVER_QUOTA:
    case DT_TOPIC_FULL:
    case DT_NO_SPACE:
    case DT_NO_MEMORY:
        return 507;
    default:
        return 500;
    }
}
