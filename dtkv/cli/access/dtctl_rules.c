#include "dtkv/cli/access/dtctl_rules.h"

#include <string.h>

// Where a line begins; the text's end: it is not there.
static size_t s_find (const dt_buffer_t *text, const char *line)
{
    size_t bytes = strlen (line);
    for (size_t at = 0; at < text->bytes;) {
        const uint8_t *from = text->data + at;
        const uint8_t *end = memchr (from, '\n', text->bytes - at);
        size_t length = end ? (size_t) (end - from) : text->bytes - at;
        if (length == bytes && memcmp (from, line, bytes) == 0) {
            return at;
        }
        at += length + 1;
    }
    return text->bytes;
}

bool dtctl_rules_add (dt_buffer_t *text, const char *line)
{
    if (s_find (text, line) < text->bytes) {
        return false;
    }
    if (text->bytes > 0 && text->data[text->bytes - 1] != '\n') {
        dt_buffer_append (text, "\n", 1);
    }
    dt_buffer_append (text, line, strlen (line));
    return true;
}

bool dtctl_rules_remove (dt_buffer_t *text, const char *line)
{
    size_t at = s_find (text, line);
    if (at == text->bytes) {
        return false;
    }
    size_t end = at + strlen (line) + 1; // with the end of the line, which the last may lack
    end = end < text->bytes ? end : text->bytes;
    memmove (text->data + at, text->data + end, text->bytes - end);
    text->bytes -= end - at;
    return true;
}
