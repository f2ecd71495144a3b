#include "raft/session/dtkv_helpers.h"

#include <stdarg.h>
#include <stdio.h>

#include "transport/protocol/protocol_code.h"

int dtkv_refuse (dt_buffer_t *why, int code, const char *format, ...)
{
    char text[256];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    if (why) {
        dtkv_buffer_set (why, text, strlen (text));
    }
    return protocol_why_end (why, code);
}
