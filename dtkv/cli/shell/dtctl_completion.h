// dtctl_completion - what may stand next in a command line. Pure.
//
// One answer for the interactive shell and for those of the system: the tables of commands and
// flags say it all.

#ifndef DTCTL_COMPLETION_H
#define DTCTL_COMPLETION_H

#include "base/dt_buffer.h"
#include "dtkv/cli/dtctl.h"

typedef enum {
    DTCTL_COMPLETE_WORDS, // what was appended and nothing else
    DTCTL_COMPLETE_KEYS,  // a key of the tree
    DTCTL_COMPLETE_FILES, // the name of a file
} dtctl_complete_t;

// Append the words that may end a command line, each with a blank and a newline behind it.
// words[count - 1] is how the last one begins, perhaps empty; the program's name is not among them.
// Both tables end at an item without a name.
dtctl_complete_t dtctl_completion (const dtctl_command_t *commands, const dtctl_flag_t *global,
                                   int count, char *const *words, dt_buffer_t *out);

// Where the value begins in a flag written with it, --output=json; 0: it is another word.
size_t dtctl_completion_value (const char *word);

#endif // DTCTL_COMPLETION_H
