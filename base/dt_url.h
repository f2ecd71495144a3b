// dt_url - the percent escapes of a URL [RFC 3986 2.1], by uriparser. Pure.

#ifndef DT_URL_H
#define DT_URL_H

#include <stdbool.h>

#include "base/dt_buffer.h"

// Append a part of a URL with its escapes decoded, and with `slash` for each slash that is not escaped.
// False: two hexadecimal digits do not follow some percent sign, which then stays as it is.
bool dt_url_decode (dt_buffer_t *out, const char *text, size_t bytes, char slash);

#endif // DT_URL_H
