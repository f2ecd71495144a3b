#include "base/dt_log_line_posix.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

enum { STAMP_BYTES = 40, GAP_BYTES = 80 };

static void s_stamp (int64_t wall_ms, char stamp[STAMP_BYTES])
{
    time_t seconds = (time_t) (wall_ms / 1000);
    struct tm date;
    gmtime_r (&seconds, &date);
    size_t bytes = strftime (stamp, STAMP_BYTES, "%Y-%m-%dT%H:%M:%S", &date);
    snprintf (stamp + bytes, STAMP_BYTES - bytes, ".%03dZ", (int) (wall_ms % 1000));
}

// How many bytes the UTF-8 character at `text` has; 0: it is none [RFC 3629, 4].
static size_t s_character_bytes (const char *text)
{
    const unsigned char *byte = (const unsigned char *) text;
    if (byte[0] < 0x80) {
        return 1;
    }
    if (byte[0] < 0xc2 || byte[0] > 0xf4) {
        return 0;
    }
    unsigned char low = byte[0] == 0xe0 ? 0xa0 : byte[0] == 0xf0 ? 0x90 : 0x80;
    unsigned char high = byte[0] == 0xed ? 0x9f : byte[0] == 0xf4 ? 0x8f : 0xbf;
    size_t bytes = byte[0] < 0xe0 ? 2 : byte[0] < 0xf0 ? 3 : 4;
    bool good = byte[1] >= low && byte[1] <= high;
    for (size_t i = 2; good && i < bytes; i++) {
        good = byte[i] >= 0x80 && byte[i] <= 0xbf;
    }
    return good ? bytes : 0;
}

// Copy a text that has no control characters into a JSON string: at most twice its size.
static char *s_quote (char *to, const char *text, size_t bytes)
{
    for (size_t i = 0; i < bytes;) {
        size_t length = s_character_bytes (text + i);
        if (length == 0) {
            *to++ = '?';
            i++;
            continue;
        }
        if (text[i] == '"' || text[i] == '\\') {
            *to++ = '\\';
        }
        memcpy (to, text + i, length);
        to += length;
        i += length;
    }
    return to;
}

static size_t s_write_json (const dt_log_line_t *self, const char *stamp, const char *gap, char *to)
{
    const char *colon = strstr (self->text, ": "); // dt_log puts the part's name before it
    size_t part_bytes = colon ? (size_t) (colon - self->text) : 0;
    const char *message = colon ? colon + 2 : self->text;
    char *end = to + sprintf (to, "{\"time\":\"%s\",\"level\":\"%s\",\"part\":\"", stamp,
                              dt_log_level_name (self->level));
    end = s_quote (end, self->text, part_bytes);
    end += sprintf (end, "\",\"message\":\"%s", gap);
    end = s_quote (end, message, strlen (message));
    end += sprintf (end, "\"}\n");
    return (size_t) (end - to);
}

size_t dt_log_line_write (const dt_log_line_t *self, bool json, char to[DT_LOG_LINE_BYTES])
{
    char stamp[STAMP_BYTES], gap[GAP_BYTES] = "";
    s_stamp (self->wall_ms, stamp);
    if (self->left_out > 0) {
        snprintf (gap, GAP_BYTES, "(%lld earlier lines were omitted) ", (long long) self->left_out);
    }
    if (json) {
        return s_write_json (self, stamp, gap, to);
    }
    return (size_t) snprintf (to, DT_LOG_LINE_BYTES, "%s %-5s %s%s\n", stamp,
                              dt_log_level_name (self->level), gap, self->text);
}
