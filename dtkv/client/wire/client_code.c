// The names, texts and kinds of result codes.

#include "dtkv/client/wire/client_code.h"

#include "dtkv/client/dt_client.h"
#include "dtkv/client/dt_client_queue.h"

const char *dt_code_name (int code)
{
    switch (code) {
#define CODE_NAME(name, number, text)                                                              \
    case number:                                                                                   \
        return #name;
        DT_CODE_TABLE (CODE_NAME)
#undef CODE_NAME
    case DT_NO_MESSAGE:
        return "NO_MESSAGE";
    default:
        return "UNKNOWN";
    }
}

const char *dt_code_text (int code)
{
    switch (code) {
#define CODE_TEXT(name, number, text)                                                              \
    case number:                                                                                   \
        return text;
        DT_CODE_TABLE (CODE_TEXT)
#undef CODE_TEXT
    case DT_NO_MESSAGE:
        return "there is no message";
    default:
        return "unknown code";
    }
}

const char *dt_code_hint (int code)
{
    switch (code) {
    case DT_NOT_OWNER:
        return "another session owns it: put_temp or mkdir_temp with DT_TAKE_OVER takes it from a "
               "session of the same principal; if you gave that flag, the owner is another "
               "principal";
    case DT_IS_TEMP_NODE:
        return "put with DT_KEEP_TTL replaces the value of a temporary key, put_temp renews the "
               "key, and DT_CONVERT makes it permanent";
    case DT_NOT_TEMP_NODE:
        return "put_temp or mkdir_temp with DT_CONVERT makes it temporary";
    case DT_UNDER_TEMP_DIR:
        return "use put or mkdir: everything in a temporary directory ends with the directory";
    case DT_INVALID_TTL:
        return "a time to live is from 1 ms to 100 years, or 0 with DT_OWNED";
    default:
        return "";
    }
}

bool client_code_is_transient (int code)
{
    switch (code) {
    case DT_SESSION_UNKNOWN:
    case DT_SESSION_SEQ_STALE:
    case DT_SESSION_WINDOW_FULL:
    case DT_NOT_LEADER:
    case DT_NOT_READY:
    case DT_BUSY:
    case DT_TIMEOUT:
    case DT_NO_SPACE:
    case DT_NO_MEMORY:
    case DT_STOPPING:
    case DT_DISK_FAILED:
    case DT_OUTCOME_UNKNOWN:
        return true;
    default:
        return false;
    }
}
