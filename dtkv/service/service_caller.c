#include "dtkv/service/service_caller.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_escape.h"

int service_fail_free (service_caller_t *self, dt_bytes_t path, int code, dt_result_t **result_p)
{
    const int rc = self->fail (self, path, code, *result_p);
    dt_result_free (result_p);
    return rc;
}

int service_fail_as (service_caller_t *self, const char *action, dt_bytes_t path, int code,
                     const dt_result_t *result)
{
    const char *before = self->action;
    self->action = action;
    const int rc = code == DT_MALFORMED && !result ? service_refuse_reply (self)
                                                   : self->fail (self, path, code, result);
    self->action = before;
    return rc;
}

// Set `text` to the text of a function's `format` and the arguments after it. The function frees it.
#define FORMAT(text)                                                                               \
    do {                                                                                           \
        va_list arguments;                                                                         \
        va_start (arguments, format);                                                              \
        const int bytes = vasprintf (&(text), format, arguments);                                  \
        va_end (arguments);                                                                        \
        dt_assert (bytes >= 0);                                                                    \
    } while (0)

int service_complain (service_caller_t *self, service_fault_t fault, const char *format, ...)
{
    const char *before = self->action;
    char *why;
    FORMAT (why);
    self->action = "";
    const int rc = self->refuse (self, fault, why);
    self->action = before;
    free (why);
    return rc;
}

void service_warn (service_caller_t *self, const char *format, ...)
{
    const char *before = self->action;
    char *text;
    FORMAT (text);
    self->action = "";
    self->note (self, text);
    self->action = before;
    free (text);
}

void service_remark (service_caller_t *self, const char *format, ...)
{
    char *text;
    FORMAT (text);
    self->remark (self, text);
    free (text);
}

int service_refuse (service_caller_t *self, service_fault_t fault, const char *format, ...)
{
    char *why;
    FORMAT (why);
    const int rc = self->refuse (self, fault, why);
    free (why);
    return rc;
}

void service_note (service_caller_t *self, const char *format, ...)
{
    char *text;
    FORMAT (text);
    self->note (self, text);
    free (text);
}

int service_refuse_reply (service_caller_t *self)
{
    return self->refuse (self, SERVICE_BAD_REPLY, "the node's answer could not be read");
}

static const char *s_sentence (dt_buffer_t *text, dt_bytes_t path, const char *rest)
{
    dt_escape (text, path.data, path.bytes, "\\");
    dt_buffer_printf (text, " %s", rest);
    dt_buffer_append (text, "", 1);
    return (const char *) text->data;
}

int service_refuse_at (service_caller_t *self, service_fault_t fault, dt_bytes_t path,
                       const char *rest)
{
    dt_buffer_t text = {0};
    const int rc = self->refuse (self, fault, s_sentence (&text, path, rest));
    dt_buffer_deinit (&text);
    return rc;
}

void service_note_at (service_caller_t *self, dt_bytes_t path, const char *rest)
{
    dt_buffer_t text = {0};
    self->note (self, s_sentence (&text, path, rest));
    dt_buffer_deinit (&text);
}
