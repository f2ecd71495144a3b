// dtctl_omission - notices a flag whose value was left out, as in `-m $EMPTY --dry-run`.

#ifndef DTCTL_OMISSION_H
#define DTCTL_OMISSION_H

#include "dtkv/cli/dtctl.h"

// Refuse a separate value that is `--` or one of the command's flags. `arguments` have been parsed,
// and lack the command's name. Returns 0, or an exit code after complaining.
int dtctl_omission_check (const dtctl_t *self, int count, char *const *arguments);

#endif // DTCTL_OMISSION_H
