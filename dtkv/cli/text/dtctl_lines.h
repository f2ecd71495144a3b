// dtctl_lines - the lines of a text, whatever saved it: an editor, a spreadsheet, a script. Pure.
//
// Encodings are those of dt_text.h. Lines end with LF or CRLF, or, in a text without any LF, with
// CR. A byte order mark at the start of a line is dropped; texts that were joined have such. A row
// of a table (dtctl_row.h) is one line, even if a cell holds newlines.

#ifndef DTCTL_LINES_H
#define DTCTL_LINES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "base/dt_text.h"

// What is wrong with a text whose encoding is.
#define DTCTL_LINES_ENCODING                                                                       \
    "the text is damaged or its encoding is unknown; save it as UTF-8, "                           \
    "or as UTF-16 with a byte order mark"

typedef struct {
    size_t line_bytes_max; // of one line; so much is kept of the text, and what was added last
    char separator;        // of all rows; 0: each tells. A first line may set it
    uint64_t number;       // of the line given last, from 1; what follows is private
    uint64_t next_number;
    dt_text_t decoder;
    dt_buffer_t text; // decoded and not given yet
    size_t start;     // of the next line in it
    size_t part;      // of the part of it, if it is a row of several, that is being looked at
    size_t looked;    // that part does not end before this place
    char newline;     // 0: not known yet
    bool is_open;     // a quote in a cell is, before that part
    bool is_complete; // no more text comes
} dtctl_lines_t;

void dtctl_lines_init (dtctl_lines_t *self, size_t line_bytes_max, char separator);

void dtctl_lines_deinit (dtctl_lines_t *self);

// Add the next bytes of the text, or end it. DT_ERR_INVALID: its encoding is damaged or unknown.
int dtctl_lines_add (dtctl_lines_t *self, const void *data, size_t bytes);
int dtctl_lines_end (dtctl_lines_t *self);

// Give the next line, with its newline if it has one; it is valid until more is added. *line is
// NULL if more has to be added first, or if the text has ended. DT_ERR_TOO_BIG: the line is longer
// than allowed; `number` tells which.
int dtctl_lines_next (dtctl_lines_t *self, const char **line, size_t *bytes);

// Whether all that was added has been given.
bool dtctl_lines_is_empty (const dtctl_lines_t *self);

#endif // DTCTL_LINES_H
