// dtctl_line - the lines of a batch file. Pure.
//
//     line    = [ words ] [ comment ]           an empty line and a comment do nothing
//     words   = "put" key value / "rm" key / "get" key
//
// Words, quotes and comments are those of dtctl_words.h, or it is a row of a table (dtctl_row.h).
// Verbs may be in capitals.

#ifndef DTCTL_LINE_H
#define DTCTL_LINE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/dt_buffer.h"
#include "dtkv/service/txn/txn.h"

typedef struct {
    txn_verb_t verb; // TXN_PUT, TXN_REMOVE, TXN_GET or TXN_NOTHING
    size_t key_at; // the words lie in `words`, key first
    size_t key_bytes;
    size_t value_at;
    size_t value_bytes;
} dtctl_line_t;

// Read one line (without or with its newline). separator: of all rows; 0: each tells. Appends the
// key and value, unescaped, to `words` and says where. DT_ERR_INVALID: *problem is a static text
// that says what is wrong and *column (from 1) where; `words` is as it was.
int dtctl_line_parse (const void *data, size_t bytes, char separator, dt_buffer_t *words,
                      dtctl_line_t *line, const char **problem, size_t *column);

// Tabs separate words as well as cells. Would a line that reads well have another value as a row,
// because of a comment or an apostrophe?
bool dtctl_line_is_doubtful (const void *data, size_t bytes);

#endif // DTCTL_LINE_H
