#include "dtkv/cli/text/dtctl_words.h"

#include <string.h>

#include "dtkv/cli/text/dtctl_row.h"

void dtctl_words_init (dtctl_words_t *self, const void *line, size_t bytes, dt_buffer_t *out)
{
    const char *text = line;
    if (bytes > 0 && text[bytes - 1] == '\n') {
        bytes--;
    }
    // Two of them come from programs that write CRLF to files that make CRLF of each LF.
    while (bytes > 0 && text[bytes - 1] == '\r') {
        bytes--;
    }
    dt_buffer_reserve (out, 1); // so that an empty word has a place
    *self = (dtctl_words_t){
        .start = text, .place = text, .end = text ? text + bytes : text, .out = out};
}

bool dtctl_words_fail (dtctl_words_t *self, const char *problem)
{
    self->problem = problem;
    return false;
}

const char *dtctl_words_cause (const dtctl_words_t *self)
{
    static const struct {
        const char *letter;
        const char *cause;
    } lookalikes[] = {
        {"\xc2\xa0", "a no-break space (often copied from web pages) does not separate words; type "
                     "a normal space"},
        {"\xe2\x80\x9c",
         "typographic quotes (often from word processors) do not quote text; type \" or '"},
        {"\xe2\x80\x98",
         "typographic quotes (often from word processors) do not quote text; type \" or '"},
    };
    for (size_t i = 0; i < sizeof lookalikes / sizeof *lookalikes && self->end > self->start; i++) {
        const char *letter = lookalikes[i].letter;
        if (memmem (self->start, (size_t) (self->end - self->start), letter, strlen (letter))) {
            return lookalikes[i].cause;
        }
    }
    return self->problem;
}

size_t dtctl_words_column (const dtctl_words_t *self)
{
    return (size_t) (self->place - self->start) + 1;
}

bool dtctl_words_is (const dtctl_words_t *self, const dtctl_word_t *word, const char *text)
{
    size_t bytes = strlen (text);
    return word->bytes == bytes &&
           (bytes == 0 || memcmp (self->out->data + word->at, text, bytes) == 0);
}

static int s_hex_digit (char byte)
{
    return byte >= '0' && byte <= '9'   ? byte - '0'
           : byte >= 'a' && byte <= 'f' ? byte - 'a' + 10
           : byte >= 'A' && byte <= 'F' ? byte - 'A' + 10
                                        : -1;
}

// Read what follows a backslash.
static bool s_read_escape (dtctl_words_t *self)
{
    static const char names[] = "\\\"nrt0";
    static const char bytes[] = "\\\"\n\r\t";
    if (self->place == self->end) {
        return dtctl_words_fail (self, "the line ends inside an escape sequence");
    }
    char name = *self->place++;
    if (name == 'x') {
        int high = self->end - self->place >= 2 ? s_hex_digit (self->place[0]) : -1;
        int low = high >= 0 ? s_hex_digit (self->place[1]) : -1;
        if (low < 0) {
            return dtctl_words_fail (self, "\\x needs two hexadecimal digits");
        }
        char byte = (char) (high << 4 | low);
        dt_buffer_append (self->out, &byte, 1);
        self->place += 2;
        return true;
    }
    const char *found = name ? strchr (names, name) : NULL;
    if (!found) {
        return dtctl_words_fail (self, "unknown escape; use \\\\ \\\" \\n \\r \\t \\0 or \\xNN");
    }
    dt_buffer_append (self->out, &bytes[found - names], 1);
    return true;
}

static bool s_read_quoted (dtctl_words_t *self, char quote)
{
    const char *opened = self->place++;
    while (self->place < self->end && *self->place != quote) {
        char byte = *self->place++;
        if (quote == '"' && byte == '\\') {
            if (!s_read_escape (self)) {
                return false;
            }
        } else {
            dt_buffer_append (self->out, &byte, 1);
        }
    }
    if (self->place == self->end) {
        self->place = opened;
        return dtctl_words_fail (self, "this quote is never closed");
    }
    self->place++;
    return true;
}

static bool s_is_blank (char byte)
{
    return byte == ' ' || byte == '\t';
}

bool dtctl_words_next_value (dtctl_words_t *self, dtctl_word_t *word)
{
    self->row.is_value = true;
    bool is_there = dtctl_words_next (self, word);
    self->row.is_value = false;
    if (is_there) {
        return true;
    }
    *word = (dtctl_word_t){.at = self->out->bytes, .written = self->place};
    return !self->problem && self->row.empty_left;
}

bool dtctl_words_next (dtctl_words_t *self, dtctl_word_t *word)
{
    if (self->row.separator) {
        return dtctl_row_next (self, word);
    }
    while (self->place < self->end && s_is_blank (*self->place)) {
        self->place++;
    }
    if (self->place == self->end || *self->place == '#') {
        return false;
    }
    *word = (dtctl_word_t){self->out->bytes, 0, true, self->place};
    while (self->place < self->end && !s_is_blank (*self->place)) {
        char byte = *self->place;
        if (byte == '\'' || byte == '"') {
            word->bare = false;
            if (!s_read_quoted (self, byte)) {
                return false;
            }
        } else if (byte == '\\') {
            return dtctl_words_fail (self, "a backslash is only allowed inside quotes");
        } else {
            dt_buffer_append (self->out, &byte, 1);
            self->place++;
        }
    }
    word->bytes = self->out->bytes - word->at;
    return true;
}
