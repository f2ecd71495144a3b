#include "transport/http/http_request.h"

#include <strings.h>
#include <time.h>

// The next value of a name in a list of names and values, from *at on. NULL: there is no further one.
static const char *s_next (const dt_buffer_t *list, size_t *at, const char *wanted)
{
    while (*at < list->bytes) {
        const char *name = (const char *) list->data + *at, *value = name + strlen (name) + 1;
        *at += (size_t) (value - name) + strlen (value) + 1;
        if (!wanted || strcasecmp (name, wanted) == 0) {
            return value;
        }
    }
    return NULL;
}

static void s_collect (const dt_buffer_t *list, const char *name, char end, dt_buffer_t *values)
{
    size_t at = 0;
    for (const char *value; (value = s_next (list, &at, name));) {
        dt_buffer_printf (values, "%s%c", value, end);
    }
}

bool http_request_has_space (const http_request_t *self, size_t bytes)
{
    return bytes <= HTTP_SHORT_ANSWER_BYTES ||
           http_share_fits (self->owner, PROTOCOL_POOL_HTTP_ANSWER_BYTES, bytes);
}

const char *http_request_header (const http_request_t *self, const char *name)
{
    return s_next (&self->reader.headers, &(size_t){0}, name);
}

bool http_request_parameter (const http_request_t *self, const char *name, const char **value)
{
    const char *found = s_next (&self->reader.parameters, &(size_t){0}, name);
    if (value) {
        *value = found ? found : "";
    }
    return found != NULL;
}

bool http_request_is_empty (const http_request_t *self, const char *name)
{
    return s_next (&self->reader.empty, &(size_t){0}, name) != NULL;
}

const char *http_request_header_list (const http_request_t *self, const char *name,
                                      dt_buffer_t *list)
{
    s_collect (&self->reader.headers, name, ',', list);
    if (list->bytes == 0) {
        return NULL;
    }
    list->data[list->bytes - 1] = 0;
    return (const char *) list->data;
}

void http_request_parameter_values (const http_request_t *self, const char *name,
                                    dt_buffer_t *values)
{
    s_collect (&self->reader.parameters, name, 0, values);
}

static bool s_is_among (const char *name, const char *const *names)
{
    while (*names && strcmp (*names, name) != 0) {
        names++;
    }
    return *names;
}

const char *http_request_foreign (const http_request_t *self, const char *const *names)
{
    const dt_buffer_t *list = &self->reader.parameters;
    for (size_t at = 0; at < list->bytes; (void) s_next (list, &at, NULL)) {
        const char *name = (const char *) list->data + at;
        if (!s_is_among (name, names)) {
            return name;
        }
    }
    return NULL;
}

bool http_request_drop (http_request_t *self, const char *const *names)
{
    dt_buffer_t *list = &self->reader.parameters;
    size_t kept = 0, end = 0;
    for (size_t at = 0; at < list->bytes; at = end) {
        (void) s_next (list, &end, NULL);
        if (!s_is_among ((const char *) list->data + at, names)) {
            memmove (list->data + kept, list->data + at, end - at);
            kept += end - at;
        }
    }
    list->bytes = kept;
    return kept < end;
}

void http_answer_header (http_answer_t *self, const char *name, const char *value)
{
    dt_buffer_append (&self->headers, name, strlen (name));
    dt_buffer_append (&self->headers, ": ", 2);
    for (; *value; value++) {
        dt_buffer_append (&self->headers, value, *value >= ' ' && *value <= '~');
    }
    dt_buffer_append (&self->headers, "\r\n", 2);
}

void http_answer_deinit (http_answer_t *self)
{
    dt_buffer_deinit (&self->headers);
    dt_buffer_deinit (&self->body);
    *self = (http_answer_t){0};
}

void http_answer_write_head (const http_answer_t *self, const http_reader_t *request,
                             int64_t wall_ms, dt_buffer_t *out)
{
    char date[64];
    struct tm parts;
    (void) strftime (date, sizeof date, "%a, %d %b %Y %H:%M:%S GMT",
                     gmtime_r (&(time_t){wall_ms / 1000}, &parts));
    dt_buffer_printf (out, "HTTP/1.1 %d %s\r\nDate: %s\r\n%s", self->status,
                      http_status_str ((enum http_status) self->status), date,
                      self->closes      ? "Connection: close\r\n"
                      : request->is_old ? "Connection: Keep-Alive\r\n"
                                        : "");
    dt_buffer_append (out, self->headers.data, self->headers.bytes);
    if (self->type) {
        dt_buffer_printf (out, "Content-Type: %s\r\n", self->type);
    }
    if (self->is_stream && !request->is_old) {
        dt_buffer_printf (out, "Transfer-Encoding: chunked\r\n");
    } else if (!self->is_stream && self->status != 204 && self->status != 304) {
        dt_buffer_printf (out, "Content-Length: %zu\r\n", self->body.bytes);
    }
    dt_buffer_append (out, "\r\n", 2);
}
