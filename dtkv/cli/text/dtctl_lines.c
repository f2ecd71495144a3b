#include "dtkv/cli/text/dtctl_lines.h"

#include <string.h>

#include "base/dt_error.h"
#include "dtkv/cli/text/dtctl_row.h"

void dtctl_lines_init (dtctl_lines_t *self, size_t line_bytes_max, char separator)
{
    *self =
        (dtctl_lines_t){.line_bytes_max = line_bytes_max, .separator = separator, .next_number = 1};
    dt_buffer_reserve (&self->text, 1); // so that an empty text has a place
}

void dtctl_lines_deinit (dtctl_lines_t *self)
{
    dt_buffer_deinit (&self->text);
}

int dtctl_lines_add (dtctl_lines_t *self, const void *data, size_t bytes)
{
    if (self->start > 0) {
        self->text.bytes -= self->start;
        memmove (self->text.data, self->text.data + self->start, self->text.bytes);
        self->part -= self->start;
        self->looked -= self->start;
        self->start = 0;
    }
    return dt_text_decode (&self->decoder, data, bytes, &self->text);
}

int dtctl_lines_end (dtctl_lines_t *self)
{
    self->is_complete = true;
    return dt_text_end (&self->decoder, &self->text);
}

// Find the end of the part that is being looked at. False: more text has to come first.
static bool s_find_end (dtctl_lines_t *self, size_t *end)
{
    const uint8_t *data = self->text.data;
    size_t bytes = self->text.bytes;
    const uint8_t *found = NULL;
    bool is_last = self->is_complete || bytes - self->start > self->line_bytes_max;
    if (self->looked < bytes) {
        found = memchr (data + self->looked, self->newline ? self->newline : '\n',
                        bytes - self->looked);
    }
    // Only a text without any LF has lines that end with CR.
    if (!found && !self->newline && is_last && self->part < bytes) {
        found = memchr (data + self->part, '\r', bytes - self->part);
    }
    if (found) {
        self->newline = (char) *found;
        *end = (size_t) (found - data) + 1;
        return true;
    }
    self->looked = *end = bytes;
    return self->is_complete;
}

static void s_skip_mark (dtctl_lines_t *self)
{
    const uint8_t *line = self->text.data + self->start;
    if (self->text.bytes - self->start >= 3 && memcmp (line, "\xef\xbb\xbf", 3) == 0) {
        self->start += 3;
        self->part = self->start;
    }
}

static int s_next (dtctl_lines_t *self, const char **line, size_t *bytes)
{
    bool goes_on = true;
    size_t end = 0;
    *line = NULL;
    while (goes_on && s_find_end (self, &end)) {
        if (self->part == self->start) {
            s_skip_mark (self);
            self->number = self->next_number;
        }
        const char *text = (const char *) self->text.data + self->start;
        char separator = dtctl_row_separator (text, end - self->start, self->separator);
        if (separator) {
            dtctl_row_look (self->text.data + self->part, end - self->part, separator,
                            &self->is_open);
        }
        goes_on = self->is_open && end < self->text.bytes + !self->is_complete;
        self->next_number++;
        self->part = self->looked = end;
    }
    if ((goes_on ? self->text.bytes : end) - self->start > self->line_bytes_max) {
        self->number = self->part == self->start ? self->next_number : self->number;
        return DT_ERR_TOO_BIG;
    }
    if (!goes_on && end > self->start) {
        *line = (const char *) self->text.data + self->start;
        *bytes = end - self->start;
        self->start = end;
        self->is_open = false;
    }
    return 0;
}

// `sep=;`, which tells Excel the separator of the rows below.
static bool s_takes_separator (dtctl_lines_t *self, const char *line, size_t bytes)
{
    if (bytes < 5 || memcmp (line, "sep=", 4) != 0 || !line[4] || !strchr (",;\t", line[4]) ||
        (bytes > 5 && line[5] != '\r' && line[5] != '\n')) {
        return false;
    }
    self->separator = line[4];
    return true;
}

int dtctl_lines_next (dtctl_lines_t *self, const char **line, size_t *bytes)
{
    int rc = s_next (self, line, bytes);
    bool is_first = rc == 0 && *line && self->number == 1;
    return is_first && s_takes_separator (self, *line, *bytes) ? s_next (self, line, bytes) : rc;
}

bool dtctl_lines_is_empty (const dtctl_lines_t *self)
{
    return self->start == self->text.bytes;
}
