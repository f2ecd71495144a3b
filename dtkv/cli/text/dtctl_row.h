// dtctl_row - lines that are rows of a table, as spreadsheets save it (CSV). Pure.
//
//     row  = cell *( separator cell )       separator = "," / ";" / tab
//     cell = *( any byte but separator, '"' ) / '"' *( any byte but '"' / '""' ) '"'
//
// Quotes mean nothing else, and there are no escapes. A quoted cell may hold newlines. Empty cells
// at both ends of a row mean nothing, nor do blanks around cells. But a value keeps its blanks,
// unless one stands behind the first separator, too: then somebody typed the row.

#ifndef DTCTL_ROW_H
#define DTCTL_ROW_H

#include "dtkv/cli/text/dtctl_words.h"

// The separator of a line; 0: it holds words, or a comment. `known`: of all rows. Without it a line
// is one if a comma or semicolon stands at its start or behind its first letters. Tabs there
// separate words, too, so those make a row only with a quote that spreadsheets alone write so.
char dtctl_row_separator (const void *line, size_t bytes, char known);

// May a line whose words make no sense be a row with tabs? `put`, tab, `a`, tab, `two words` is
// one.
bool dtctl_row_may_have_tabs (const void *line, size_t bytes);

// Look for the end of a row. *is_open: a quote is, before these bytes and behind them.
void dtctl_row_look (const void *data, size_t bytes, char separator, bool *is_open);

// dtctl_words_next for a row.
bool dtctl_row_next (dtctl_words_t *words, dtctl_word_t *word);

#endif // DTCTL_ROW_H
