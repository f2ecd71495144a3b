#include "dtkv/cli/shell/dtctl_bash.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"

// A word being read.
typedef struct {
    dt_buffer_t value; // so far, without quotes
    size_t kept;       // of the value, up to the last place where bash breaks a word
    char quote;        // open
    bool begun;        // there is one, perhaps ''
} s_word_t;

static void s_end_word (dtctl_bash_line_t *self, s_word_t *word)
{
    size_t bytes;
    dt_buffer_append (&word->value, "", 1);
    self->words = dt_realloc (self->words, (size_t) (self->count + 1) * sizeof *self->words);
    self->words[self->count++] = (char *) dt_buffer_detach (&word->value, &bytes);
    self->kept = word->kept;
    self->quote = word->quote;
    *word = (s_word_t){0};
}

// Read a character, or a backslash with the one behind it. Returns how many that were.
static size_t s_take (s_word_t *word, const char *place, const char *breaks)
{
    bool breaks_here = word->quote == 0 && strchr (breaks, *place);
    word->begun = true;
    if (*place == word->quote || (word->quote == 0 && strchr ("'\"", *place))) {
        word->quote = word->quote ? 0 : *place;
        word->kept = word->value.bytes;
        return 1;
    }
    if (*place == '\\' && word->quote != '\'' && place[1]) {
        bool stays = word->quote && !strchr ("\\\"$`", place[1]);
        dt_buffer_append (&word->value, stays ? place : place + 1, stays ? 2 : 1);
        return 2;
    }
    dt_buffer_append (&word->value, place, 1);
    word->kept = breaks_here ? word->value.bytes : word->kept;
    return 1;
}

void dtctl_bash_split (dtctl_bash_line_t *self, const char *line, const char *breaks)
{
    s_word_t word = {0};
    *self = (dtctl_bash_line_t){0};
    while (*line) {
        if (word.quote == 0 && strchr (" \t\n", *line)) {
            if (word.begun) {
                s_end_word (self, &word);
            }
            line++;
        } else {
            line += s_take (&word, line, breaks);
        }
    }
    s_end_word (self, &word);
}

void dtctl_bash_offer (const dtctl_bash_line_t *self, const char *word, size_t bytes, bool whole,
                       dt_buffer_t *out)
{
    const char *special = self->quote == '\'' ? "'"
                          : self->quote       ? "\\\"$`"
                                              : "\\\"'`$&|;<>()*?[]{}#!~ ";
    size_t before = out->bytes;
    for (size_t i = self->kept; i < bytes; i++) {
        unsigned char byte = (unsigned char) word[i];
        // Neither does a line hold control characters, nor does anything keep ! from the history.
        if (byte < ' ' || byte == 0x7f || (byte == '!' && self->quote == '"')) {
            out->bytes = before;
            return;
        }
        if (byte == '\'' && self->quote) {
            dt_buffer_printf (out, self->quote == '\'' ? "'\\''" : "'");
            continue;
        }
        dt_buffer_append (out, "\\", strchr (special, byte) ? 1 : 0);
        dt_buffer_append (out, &byte, 1);
    }
    if (whole) {
        dt_buffer_append (out, self->quote ? &self->quote : " ", 1);
    }
    dt_buffer_append (out, "\n", 1);
}

void dtctl_bash_deinit (dtctl_bash_line_t *self)
{
    for (int i = 0; i < self->count; i++) {
        free (self->words[i]);
    }
    free (self->words);
    *self = (dtctl_bash_line_t){0};
}
