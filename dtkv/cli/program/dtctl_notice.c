#include "dtkv/cli/program/dtctl_notice.h"

#include <stdarg.h>
#include <stdio.h>

#include "dtkv/cli/dtctl.h"

enum { S_REMIND_MS = 60000 };

void dtctl_notice (dtctl_notice_t *self, const char *format, ...)
{
    dtctl_notice_t next = {.said_ms = dtctl_now_ms ()};
    va_list args;
    va_start (args, format);
    vsnprintf (next.text, sizeof next.text, format, args);
    va_end (args);
    if (strcmp (next.text, self->text) != 0 || next.said_ms - self->said_ms >= S_REMIND_MS) {
        *self = next;
        dtctl_complain ("%s", self->text);
    }
}

bool dtctl_notice_clear (dtctl_notice_t *self)
{
    bool had_problem = *self->text != 0;
    *self->text = 0;
    return had_problem;
}
