// The names and texts of result codes.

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
