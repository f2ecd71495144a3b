#include "transport/protocol/protocol_name.h"

#include <string.h>

#include "transport/protocol/protocol_types.h"

void protocol_name_escape (dt_buffer_t *out, const void *name, size_t bytes)
{
    const char *text = name;
    if (bytes == 0) {
        dt_buffer_append (out, PROTOCOL_NAME_EMPTY, 2);
    }
    for (size_t i = 0; i < bytes; i++) {
        if (text[i] == '.') {
            dt_buffer_append (out, "%2E", 3);
        } else if (text[i] == '%') {
            dt_buffer_append (out, "%25", 3);
        } else {
            dt_buffer_append (out, text + i, 1);
        }
    }
}

void protocol_name_unescape (dt_buffer_t *out, const void *segment, size_t bytes)
{
    const char *text = segment;
    if (bytes == 2 && memcmp (text, PROTOCOL_NAME_EMPTY, 2) == 0) {
        return;
    }
    for (size_t i = 0; i < bytes; i++) {
        char byte = text[i];
        if (bytes - i >= 3 && memcmp (text + i, "%2E", 3) == 0) {
            byte = '.';
            i += 2;
        } else if (bytes - i >= 3 && memcmp (text + i, "%25", 3) == 0) {
            i += 2;
        }
        dt_buffer_append (out, &byte, 1);
    }
}

bool protocol_name_is_stray (const void *path, size_t bytes, size_t at)
{
    const char *rest = (const char *) path + at;
    if (*rest != '%') {
        return false;
    }
    if (bytes - at >= 3 && (memcmp (rest, "%2E", 3) == 0 || memcmp (rest, "%25", 3) == 0)) {
        return false;
    }
    if (at > 0 && rest[-1] != '.') {
        return true;
    }
    const char *dot = memchr (rest, '.', bytes - at);
    const size_t length = dot ? (size_t) (dot - rest) : bytes - at;
    return !(length == 2 && rest[1] == '-') && !protocol_types_is_path (rest, length);
}
