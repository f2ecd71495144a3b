// console_write_headers - refuses a write whose headers ask for something the console cannot do.
//
// If such a header were ignored, a part of a value or its compressed form would be stored as the
// value, or a conditional write would happen unconditionally.

#include <string.h>
#include <strings.h>

#include "dtkv/server/console/api/console_routes.h"

// Whether any line of a header names a coding other than the allowed one.
static bool s_has_other_coding (const console_call_t *call, const char *name, const char *allowed)
{
    static const char separators[] = " \t,";
    dt_buffer_t lines = {0};
    const char *list = http_request_header_list (call->request, name, &lines);
    bool other = false;
    while (list && *list && !other) {
        size_t bytes = strcspn (list, separators);
        other = bytes > 0 && (bytes != strlen (allowed) || strncasecmp (list, allowed, bytes) != 0);
        list += bytes + strspn (list + bytes, separators);
    }
    dt_buffer_deinit (&lines);
    return other;
}

bool console_write_headers_check (console_call_t *call)
{
    const http_request_t *request = call->request;
    bool uses_body = strcmp (request->method, "DELETE") != 0;
    if (http_request_header (request, "Content-Range")) { // [RFC 9110 14.5]
        return console_invalid (
            call, "Content-Range is not supported: a value cannot be written in parts");
    }
    if (http_request_header (request, "Range")) {
        return console_invalid (call, "Range is not supported: a value cannot be written in parts");
    }
    if (uses_body && s_has_other_coding (call, "Content-Encoding", "identity")) {
        return console_refuse (
            call, 415, DT_INVALID,
            "a value is stored exactly as it is sent: send it without Content-Encoding");
    }
    if (uses_body && s_has_other_coding (call, "Transfer-Encoding", "chunked")) {
        return console_invalid (call, "the only supported Transfer-Encoding is chunked");
    }
    // If-Match takes precedence over it [RFC 9110 13.1.4].
    if (!call->condition.match && http_request_header (request, "If-Unmodified-Since")) {
        return console_invalid (
            call, "If-Unmodified-Since is not supported: send If-Match with the key's ETag");
    }
    if (call->condition.match && console_condition_mixes_star (call->condition.match)) {
        return console_invalid (call, "If-Match must be either * or ETags, not both");
    }
    // Any other malformed If-Match matches nothing, so it already stops the write.
    if (call->condition.none_match && !console_condition_is_list (call->condition.none_match)) {
        return console_invalid (call, "If-None-Match must be * or ETags in double quotes");
    }
    return true;
}
