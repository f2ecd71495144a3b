#include "base/dt_url.h"

#include <uriparser/Uri.h>

bool dt_url_decode (dt_buffer_t *out, const char *text, size_t bytes, char slash)
{
    char *copy = (char *) dt_buffer_reserve (out, bytes + 1);
    size_t escapes = 0;
    for (size_t i = 0; i < bytes; i++) {
        copy[i] = (char) (text[i] == '/' ? slash : text[i]);
        escapes += text[i] == '%';
    }
    copy[bytes] = 0;
    const size_t decoded = (size_t) (uriUnescapeInPlaceA (copy) - copy);
    out->bytes += decoded;
    return decoded + 2 * escapes == bytes;
}
