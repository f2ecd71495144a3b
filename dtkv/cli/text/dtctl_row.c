#include "dtkv/cli/text/dtctl_row.h"

#include <string.h>

// Of a verb.
static bool s_is_letter (char byte)
{
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') || byte == '-';
}

// Go behind the letters that a line begins with, in quotes or not. NULL: it does not.
static const char *s_skip_verb (const char *place, const char *end)
{
    while (place < end && *place == ' ') {
        place++;
    }
    bool quoted = place < end && *place == '"';
    place += quoted;
    while (place < end && s_is_letter (*place)) {
        place++;
    }
    return !quoted ? place : place < end && *place == '"' ? place + 1 : NULL;
}

// Has a quoted cell a quote inside as spreadsheets write it, "5"" wide", and not as words have it?
static bool s_has_doubled (const char *text, const char *end)
{
    bool is_quoted = false;
    for (const char *place = text; place < end; place++) {
        if (*place == '"' && is_quoted) {
            is_quoted = place[-1] == '\\';
            if (!is_quoted && place + 1 < end && place[1] == '"') {
                return true;
            }
        } else if (*place == '"') {
            is_quoted = place > text && place[-1] == '\t';
        }
    }
    return false;
}

// Does a cell go on in the next line, which words never do?
static bool s_is_open (const char *line, size_t bytes)
{
    dtctl_words_t words;
    dtctl_word_t word;
    dt_buffer_t text = {0};
    bool is_open = false;
    dtctl_row_look (line, bytes, '\t', &is_open);
    dtctl_words_init (&words, line, bytes, &text);
    while (is_open && dtctl_words_next (&words, &word)) {
    }
    dt_buffer_deinit (&text);
    return is_open && words.problem;
}

char dtctl_row_separator (const void *line, size_t bytes, char known)
{
    const char *text = line;
    const char *end = text ? text + bytes : text;
    const char *place = s_skip_verb (text, end);
    if (known) {
        return place && place < end && *place == '#' ? 0 : known;
    }
    if (place && place < end && *place == '\t') {
        bool has_lines = memchr (place, '\n', (size_t) (end - place - 1));
        return place > text && (has_lines || s_has_doubled (place, end) || s_is_open (text, bytes))
                   ? '\t'
                   : 0;
    }
    const char *behind = place;
    while (place && place < end && *place == ' ') {
        place++;
    }
    if (!place || place == end || (*place != ',' && *place != ';')) {
        return 0;
    }
    // A blank before it could also be one before a key that begins so.
    return place == behind || memchr (place + 1, *place, (size_t) (end - place - 1)) ? *place : 0;
}

bool dtctl_row_may_have_tabs (const void *line, size_t bytes)
{
    const char *text = line;
    const char *place = bytes > 0 ? s_skip_verb (text, text + bytes) : NULL;
    return place && place > text && place < text + bytes && *place == '\t' &&
           !memchr (text, '"', bytes);
}

void dtctl_row_look (const void *data, size_t bytes, char separator, bool *is_open)
{
    const char *text = data;
    enum { START, BARE, QUOTED, CLOSED } cell = *is_open ? QUOTED : START;
    for (size_t i = 0; i < bytes; i++) {
        char byte = text[i];
        if (cell == QUOTED) {
            cell = byte == '"' ? CLOSED : QUOTED;
        } else if (byte == '"' && cell != BARE) {
            cell = QUOTED; // again, if the quote before it was the first half of one in the cell
        } else if (byte == separator) {
            cell = START;
        } else if (byte != ' ' || cell != START) {
            cell = BARE;
        }
    }
    *is_open = cell == QUOTED;
}

static void s_skip_blanks (dtctl_words_t *self)
{
    while (self->place < self->end && *self->place == ' ') {
        self->place++;
    }
}

static bool s_read_quoted (dtctl_words_t *self)
{
    const char *opened = self->place++;
    for (;;) {
        const char *quote = memchr (self->place, '"', (size_t) (self->end - self->place));
        if (!quote) {
            self->place = opened;
            return dtctl_words_fail (self, "this quote is never closed");
        }
        bool doubled = quote + 1 < self->end && quote[1] == '"';
        dt_buffer_append (self->out, self->place, (size_t) (quote - self->place) + doubled);
        self->place = quote + 1 + doubled;
        if (!doubled) {
            return true;
        }
    }
}

static bool s_read_bare (dtctl_words_t *self, bool trimmed)
{
    const char *start = self->place;
    while (self->place < self->end && *self->place != self->row.separator) {
        if (*self->place == '"') {
            return dtctl_words_fail (
                self, "a cell that contains a quote must be quoted, with the inner quote doubled");
        }
        self->place++;
    }
    const char *end = self->place;
    while (trimmed && end > start && end[-1] == ' ') {
        end--;
    }
    dt_buffer_append (self->out, start, (size_t) (end - start));
    return true;
}

// Is there nothing but empty cells from here on? *next: where the first that is not stands.
static bool s_is_empty (const dtctl_words_t *self, bool trimmed, const char **next)
{
    const char *place = self->place;
    *next = place;
    while (place < self->end) {
        if (*place == self->row.separator) {
            *next = ++place;
        } else if (trimmed && *place == ' ') {
            place++;
        } else if (self->end - place >= 2 && memcmp (place, "\"\"", 2) == 0 &&
                   (place + 2 == self->end || place[2] == self->row.separator)) {
            place += 2;
        } else {
            return false;
        }
    }
    return true;
}

bool dtctl_row_next (dtctl_words_t *self, dtctl_word_t *word)
{
    dtctl_row_t *row = &self->row;
    bool first = !row->has_begun;
    bool trimmed = !row->is_value || row->is_typed;
    const char *next;
    if (row->has_ended || s_is_empty (self, trimmed, &next)) {
        row->empty_left = !row->has_ended;
        row->has_ended = true;
        return false;
    }
    self->place = first ? next : self->place;
    if (trimmed) {
        s_skip_blanks (self);
    }
    bool quoted = self->place < self->end && *self->place == '"';
    *word = (dtctl_word_t){self->out->bytes, 0, first || !quoted, self->place};
    if (quoted ? !s_read_quoted (self) : !s_read_bare (self, trimmed)) {
        return false;
    }
    word->bytes = self->out->bytes - word->at;
    if (trimmed) {
        s_skip_blanks (self);
    }
    if (self->place < self->end && *self->place != row->separator) {
        return dtctl_words_fail (
            self, "text follows the cell's closing quote; to put a quote inside a cell, double it");
    }
    row->has_begun = true;
    row->has_ended = self->place == self->end;
    self->place += !row->has_ended;
    row->is_typed |= first && self->place < self->end && *self->place == ' ';
    return true;
}
