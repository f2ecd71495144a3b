// SQLite's own sqlite3_complete starts over for each line, and does not know about transactions.

#include "script.h"

#include <ctype.h>
#include <sqlite3.h>
#include <stdbool.h>
#include <string.h>

enum { TEXT_BYTES_MAX = 64 * 1024 * 1024, HEAD_BYTES = 80 };

static char s_text[TEXT_BYTES_MAX + 1];

typedef struct {
    FILE *input;
    size_t bytes;          // Of the request so far. It goes on counting when s_text is full.
    size_t begin;          // Where the open transaction began.
    int depth;             // Its BEGIN and its savepoints; 0 if there is none.
    char head[HEAD_BYTES]; // The first words of the last statement, each with a space after it.
} reader_t;

static int s_get (reader_t *self)
{
    const int byte = getc (self->input);
    if (byte != EOF && self->bytes++ < TEXT_BYTES_MAX) {
        s_text[self->bytes - 1] = (char) byte;
    }
    return byte;
}

static bool s_take (reader_t *self, int wanted)
{
    return ungetc (getc (self->input), self->input) == wanted && s_get (self);
}

static int s_skip_past (reader_t *self, int end)
{
    int byte;
    do {
        byte = s_get (self);
    } while (byte != end && byte != EOF);
    return byte;
}

// The next byte. A comment or a byte order mark counts as white space, and quoted text as its last quote.
static int s_next (reader_t *self)
{
    const int byte = s_get (self);
    if (byte == '-' && s_take (self, '-')) {
        return s_skip_past (self, '\n');
    }
    if (byte == '/' && s_take (self, '*')) {
        while (s_skip_past (self, '*') != EOF && !s_take (self, '/')) {
        }
        return ' ';
    }
    if (byte == 0xef && s_take (self, 0xbb) && s_take (self, 0xbf)) {
        return ' ';
    }
    return byte > 0 && strchr ("'\"`[", byte) ? s_skip_past (self, byte == '[' ? ']' : byte) : byte;
}

// Read from this byte up to a semicolon. False: the input ends before.
static bool s_read_words (reader_t *self, int byte)
{
    size_t at = 0;
    for (bool is_over = false; !is_over; byte = is_over ? byte : s_next (self)) {
        is_over = byte == ';' || byte == EOF;
        const bool is_space = is_over || isspace (byte);
        if (at + 1 < HEAD_BYTES && !(is_space && (at == 0 || self->head[at - 1] == ' '))) {
            self->head[at++] = (char) (is_space ? ' ' : byte);
        }
    }
    self->head[at] = 0;
    return byte != EOF;
}

static bool s_is (const reader_t *self, const char *pattern)
{
    return sqlite3_strlike (pattern, self->head, 0) == 0;
}

// Whether the statement is this word with nothing but a mode and TRANSACTION after it. More text is the next
// statement, after a forgotten semicolon. It stays in the request, which the node then refuses as a whole.
static bool s_is_bare (const reader_t *self, const char *word)
{
    static const char *const modes[] = {"", "DEFERRED ", "IMMEDIATE ", "EXCLUSIVE "};
    bool is = false;
    for (size_t i = 0; i < (strcmp (word, "BEGIN") == 0 ? 8 : 2); i++) {
        char pattern[HEAD_BYTES];
        sqlite3_snprintf (sizeof pattern, pattern, "%s %s%s", word, modes[i / 2],
                          i % 2 ? "TRANSACTION " : "");
        is |= s_is (self, pattern);
    }
    return is;
}

static bool s_read_statement (reader_t *self, int byte)
{
    const size_t start = self->bytes - 1;
    bool is_whole = s_read_words (self, byte);
    if (s_is (self, "CREATE TRIGGER%") || s_is (self, "CREATE TEMP TRIGGER%") ||
        s_is (self, "CREATE TEMPORARY TRIGGER%")) {
        while (is_whole && !s_is (self, "END ")) {
            is_whole = s_read_words (self, s_next (self));
        }
    } else if (s_is (self, "BEGIN %") && self->depth == 0) {
        self->begin = start;
        self->bytes = s_is_bare (self, "BEGIN") ? start : self->bytes;
        self->depth = 1;
    } else if (s_is (self, "SAVEPOINT%")) { // The node refuses the request that it is a part of.
        self->begin = self->depth++ == 0 ? start : self->begin;
    } else if (s_is (self, "RELEASE%") && self->depth > 0) {
        self->depth--;
    } else if ((s_is (self, "COMMIT %") || s_is (self, "END %")) && self->depth > 0) {
        self->bytes = s_is_bare (self, "COMMIT") || s_is_bare (self, "END") ? start : self->bytes;
        self->depth = 0;
    } else if (s_is (self, "ROLLBACK %") && !s_is (self, "% TO%") && self->depth > 0) {
        self->bytes = s_is_bare (self, "ROLLBACK") ? self->begin : self->bytes;
        self->depth = 0;
    }
    return is_whole;
}

static script_request_t s_error (const char *text)
{
    return (script_request_t){SCRIPT_ERROR, text, strlen (text)};
}

static script_request_t s_finish (const reader_t *self, script_kind_t kind)
{
    if (self->bytes > TEXT_BYTES_MAX) {
        return s_error ("the SQL is longer than 64 MiB, and was not run");
    }
    s_text[self->bytes] = 0;
    return (script_request_t){kind, s_text, self->bytes};
}

static script_request_t s_read_command (reader_t *self)
{
    s_text[0] = '.';
    self->bytes = 1;
    s_skip_past (self, '\n');
    while (self->bytes <= TEXT_BYTES_MAX && isspace ((unsigned char) s_text[self->bytes - 1])) {
        self->bytes--;
    }
    return s_finish (self, SCRIPT_COMMAND);
}

script_request_t script_read (FILE *input)
{
    reader_t self = {.input = input};
    for (bool has_statement = false;;) {
        const int byte = s_next (&self);
        if (byte == EOF && self.depth > 0) {
            return s_error ("the last transaction was not run, because it lacks COMMIT");
        }
        if (byte == EOF || (byte == '\n' && has_statement && self.depth == 0)) {
            return s_finish (&self, has_statement ? SCRIPT_SQL : SCRIPT_END);
        }
        if (byte == '.' && !has_statement) {
            return s_read_command (&self);
        }
        if (byte == '.') { // As a part of the SQL, this line makes its transaction fail.
            s_skip_past (&self, '\n');
        } else if (!isspace (byte) && !s_read_statement (&self, byte)) {
            return s_error ("the end of the input was not run, because it lacks a semicolon");
        }
        has_statement = has_statement || !isspace (byte);
        self.bytes = has_statement ? self.bytes : 0;
    }
}
