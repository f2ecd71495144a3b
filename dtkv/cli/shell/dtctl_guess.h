// dtctl_guess - the commands that users of etcdctl, redis-cli and similar programs try.
//
// A guess runs if it means what one of our commands means. Any other is refused with advice.

#ifndef DTCTL_GUESS_H
#define DTCTL_GUESS_H

#include "dtkv/cli/dtctl.h"

enum { DTCTL_GUESS_WORDS_MAX = 4 };

typedef struct {
    const char *theirs;                // One word or two, in either case.
    const char *advice;                // What to type instead, without the program's name.
    char *ours[DTCTL_GUESS_WORDS_MAX]; // The words that replace theirs. None: it is refused.
    size_t arguments_min;              // With fewer or more arguments, it may mean something else.
    size_t arguments_max;              // Both count a subcommand in `ours`.
} dtctl_guess_t;

// The guess that begins with these words. `next` may be NULL. Returns NULL if there is none, as for
// our own commands.
const dtctl_guess_t *dtctl_guess_find (const char *word, const char *next);

// Add the subcommand and flags that a guess implies to self->args, which allows its command's flags.
void dtctl_guess_begin (dtctl_t *self, const dtctl_guess_t *guess);

// Check the parsed line of a guess. Returns 0, or an exit code after complaining.
int dtctl_guess_check (const dtctl_t *self, const dtctl_guess_t *guess);

// Refuse --prefix if it is used as etcdctl's switch. `last` is the last word of a line that could not
// be parsed, and otherwise NULL. Returns as above.
int dtctl_guess_check_prefix (const dtctl_t *self, const char *last);

#endif // DTCTL_GUESS_H
