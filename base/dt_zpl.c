#include "base/dt_zpl.h"

#include <string.h>

static bool s_begins (const char *text, const char *with)
{
    return strncmp (text, with, strlen (with)) == 0;
}

const char *dt_zpl_begin (dt_zpl_t *self, char *text, size_t bytes)
{
    text[bytes] = 0;
    *self = (dt_zpl_t){.place = text};
    return strlen (text) < bytes ? "it is not a text file" : NULL;
}

// How many bytes the blank has that begins there; 0: none does. What is copied from web pages
// brings no-break spaces with it, which nobody sees.
static size_t s_blank_bytes (const char *text)
{
    return *text == ' ' || *text == '\t' ? 1 : s_begins (text, "\xc2\xa0") ? 2 : 0;
}

static char *s_skip_blanks (char *text)
{
    for (size_t bytes; (bytes = s_blank_bytes (text)) > 0;) {
        text += bytes;
    }
    return text;
}

// End a text at `end`, or where the blanks before it begin.
static void s_end_at (char *start, char *end)
{
    for (;;) {
        if (end > start && s_blank_bytes (end - 1) == 1) {
            end--;
        } else if (end > start + 1 && s_blank_bytes (end - 2) == 2) {
            end -= 2;
        } else {
            *end = 0;
            return;
        }
    }
}

static char *s_take_line (dt_zpl_t *self)
{
    char *line = self->place;
    char *end = line + strcspn (line, "\r\n");
    self->place = end + (s_begins (end, "\r\n") ? 2 : *end != 0);
    self->line++;
    *end = 0;
    return line;
}

static const char *s_read_value (dt_zpl_t *self, char *text)
{
    self->value = text;
    if (*text != '"' && *text != '\'') {
        s_end_at (text, text + strlen (text));
        if (!self->is_whole_value || !self->is_whole_value (self->name, text)) {
            s_end_at (text, text + strcspn (text, "#"));
        }
        // From U+2018 to U+201F.
        bool curly = s_begins (text, "\xe2\x80") && (text[2] & 0xf8) == 0x98;
        return curly ? "the value has typographic quotes; use \" instead" : NULL;
    }
    char *end = strchr (text + 1, *text);
    if (!end) {
        return "a closing quote is missing";
    }
    char *rest = s_skip_blanks (end + 1);
    self->value = text + 1;
    *end = 0;
    return *rest && *rest != '#' ? "there is text after the closing quote" : NULL;
}

static const char *s_read_line (dt_zpl_t *self, char *line)
{
    static const char form[] = "expected name = value";
    for (const char *place = line; *place; place++) {
        if ((unsigned char) *place < ' ' && *place != '\t') {
            return "the line contains a control character";
        }
    }
    char *end = line + strcspn (line, " \t=#\"'\xc2");
    char *rest = s_skip_blanks (end);
    if (end == line || (*rest && *rest != '=' && *rest != '#')) {
        return form;
    }
    bool has_value = *rest == '=';
    *end = 0;
    self->name = line;
    self->value = end;
    return has_value ? s_read_value (self, s_skip_blanks (rest + 1)) : NULL;
}

bool dt_zpl_next (dt_zpl_t *self, const char **why)
{
    *why = NULL;
    while (*self->place) {
        char *line = s_skip_blanks (s_take_line (self));
        if (*line && *line != '#') {
            *why = s_read_line (self, line);
            return !*why;
        }
    }
    return false;
}

bool dt_zpl_is_part (const dt_zpl_t *self)
{
    return self->value == self->name + strlen (self->name);
}
