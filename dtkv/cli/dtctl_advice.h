// dtctl_advice - advice that many commands share, fitted to the one that runs.

#ifndef DTCTL_ADVICE_H
#define DTCTL_ADVICE_H

#include "dtkv/cli/dtctl.h"

// Whether a command has its own flag of this name. `command` may be NULL.
bool dtctl_takes (const dtctl_command_t *command, const char *flag);

// What the user of a command can do about a result code; "" if there is nothing general to say.
// `command` may be NULL.
const char *dtctl_advice_of_code (const dtctl_command_t *command, int code);

// Print a note if a path looks like a pattern, unless a connected client finds a key of that name.
// The command continues, because the name may be meant as it is.
void dtctl_note_pattern (dtctl_t *self, dt_bytes_t path);

#endif // DTCTL_ADVICE_H
