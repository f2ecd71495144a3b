#include "base/dt_env.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_escape.h"
#include "base/dt_text.h"

static const char *const s_level_names[] = {"debug", "info", "warn", "error"};

enum { LEVELS = sizeof s_level_names / sizeof *s_level_names, LINE_BYTES = 1024 };

dt_log_level_t dt_env_log_level (const dt_env_t *self)
{
    return __atomic_load_n (&self->log_level, __ATOMIC_RELAXED);
}

void dt_env_set_log_level (dt_env_t *self, dt_log_level_t level)
{
    __atomic_store_n (&self->log_level, level, __ATOMIC_RELAXED);
}

// A line may quote names and texts from clients. None of them may begin a line of its own, steer a
// terminal or reorder the text around it. ASCII control characters and bytes that are not UTF-8
// become "?". Other control characters become \xNN. What does not fit any more is cut off.
static void s_make_harmless (const char *line, char harmless[LINE_BYTES])
{
    const uint8_t *from = (const uint8_t *) line;
    size_t used = 0;
    for (size_t left = strlen (line); left > 0;) {
        size_t length = dt_utf8_length (from, left);
        bool is_c1 = length == 2 && from[0] == 0xc2 && from[1] < 0xa0;
        bool is_plain = length > 0 && *from >= ' ' && *from != 0x7f;
        bool escapes = is_c1 || dt_layout_control_length (from, left) > 0;
        length = length ? length : 1;
        if (used + (escapes ? 4 * length : length) >= LINE_BYTES) {
            break;
        }
        for (; length > 0; length--, left--, from++) {
            if (escapes) {
                used += (size_t) snprintf (harmless + used, LINE_BYTES - used, "\\x%02x", *from);
            } else {
                harmless[used++] = (char) (is_plain ? *from : '?');
            }
        }
    }
    harmless[used] = 0;
}

void dt_log (const dt_env_t *env, dt_log_level_t level, const char *part, const char *format, ...)
{
    if (level < dt_env_log_level (env)) {
        return;
    }
    char line[LINE_BYTES];
    int bytes = snprintf (line, sizeof line, "%s: ", part);
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (line + bytes, sizeof line - (size_t) bytes, format, arguments);
    va_end (arguments);
    char harmless[LINE_BYTES];
    s_make_harmless (line, harmless);
    env->log (env, level, harmless);
}

int64_t dt_env_suspended_ns (const dt_env_t *self)
{
    return self->suspended_ns ? self->suspended_ns (self) : 0;
}

const char *dt_log_level_name (dt_log_level_t level)
{
    return s_level_names[level];
}

bool dt_log_level_parse (const char *text, dt_log_level_t *level)
{
    for (int i = 0; i < LEVELS; i++) {
        if (strcmp (text, s_level_names[i]) == 0) {
            *level = (dt_log_level_t) i;
            return true;
        }
    }
    return false;
}
