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
