// dtctl_words - the words of a line: the quoting rules of batch files, transactions and the shell.
// Pure.
//
//     line    = *( blank word ) [ comment ]
//     comment = "#" ...                         where a word could begin
//     word    = 1*( bare / single / double )    pieces without a blank between them are one word
//     bare    = any bytes but blank, tab, quotes, backslash
//     single  = "'" any bytes but "'" "'"       taken as they are
//     double  = '"' bytes, with escapes '"'     \\ \" \n \r \t \0 \xNN
//
// A word may be empty ('' or ""). A line ends at its newline; carriage returns before it are
// dropped. A line can also be a row of a table (dtctl_row.h); its words are the cells.

#ifndef DTCTL_WORDS_H
#define DTCTL_WORDS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/dt_buffer.h"

// What else is known of a line that is a row of a table.
typedef struct {
    char separator;  // 0: it is no row
    bool is_typed;   // a blank behind the first separator shows that a person wrote the row
    bool is_value;   // the cell that is read is one, and keeps its blanks if the row was not typed
    bool has_begun;  // a cell was read
    bool has_ended;  // no cell follows
    bool empty_left; // empty cells did, which are no words
} dtctl_row_t;

// Where the reading of a line stands. A plain value; the line is borrowed.
typedef struct {
    const char *start;
    const char *place;
    const char *end;
    dt_buffer_t *out;    // words go there, unescaped
    const char *problem; // static text; NULL while all is well
    dtctl_row_t row;
} dtctl_words_t;

typedef struct {
    size_t at; // in the buffer
    size_t bytes;
    bool bare;           // nothing of it was quoted, so it may be a flag or a key word
    const char *written; // where it begins in the line
} dtctl_word_t;

// Begin with a line, without or with its newline; words are appended to `out`. For a row,
// row.separator is set behind this.
void dtctl_words_init (dtctl_words_t *self, const void *line, size_t bytes, dt_buffer_t *out);

// Read the next word. False at the end, at a comment, or with a problem; then self->place is where
// it is.
bool dtctl_words_next (dtctl_words_t *self, dtctl_word_t *word);

// Read a word where a value belongs: an empty cell is one.
bool dtctl_words_next_value (dtctl_words_t *self, dtctl_word_t *word);

// What is wrong with a line that could not be understood: the problem, or the letters in it that
// look like blanks and quotes, which nobody sees.
const char *dtctl_words_cause (const dtctl_words_t *self);

// Say what is wrong with what was read. Returns false.
bool dtctl_words_fail (dtctl_words_t *self, const char *problem);

// The place in the line, from 1.
size_t dtctl_words_column (const dtctl_words_t *self);

// True if the word is this text.
bool dtctl_words_is (const dtctl_words_t *self, const dtctl_word_t *word, const char *text);

#endif // DTCTL_WORDS_H
