// dtctl_bash - a line of bash that is being written: its words, and what bash is to put in the place
// of the last one. Pure.
//
// Bash takes words apart at more than blanks (COMP_WORDBREAKS: colons, equal signs, quotes) and
// replaces only what stands behind the last of these, quotes and all.

#ifndef DTCTL_BASH_H
#define DTCTL_BASH_H

#include <stdbool.h>
#include <stddef.h>

#include "base/dt_buffer.h"

typedef struct {
    char **words; // owned: without quotes; the last one is begun, perhaps empty
    int count;
    size_t kept; // bytes of the last word that stay as they are written
    char quote;  // the one in which the line ends; 0: in none
} dtctl_bash_line_t;

// Split the line up to the cursor. `breaks` are characters that end what bash replaces.
void dtctl_bash_split (dtctl_bash_line_t *self, const char *line, const char *breaks);

// Append what bash is to write to make the last word this one, and a newline. `whole`: nothing is to
// be added to the word. Nothing is appended for a word that a line cannot hold.
void dtctl_bash_offer (const dtctl_bash_line_t *self, const char *word, size_t bytes, bool whole,
                       dt_buffer_t *out);

void dtctl_bash_deinit (dtctl_bash_line_t *self);

#endif // DTCTL_BASH_H
