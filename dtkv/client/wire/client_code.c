// The names and texts of result codes.

#include "dtkv/client/dt_client.h"

const char *dt_code_name (int code)
{
    switch (code) {
#define CODE_NAME(name, number, text)                                                              \
    case number:                                                                                   \
        return #name;
        DT_CODE_TABLE (CODE_NAME)
#undef CODE_NAME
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
    default:
        return "unknown code";
    }
}
