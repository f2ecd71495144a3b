// dtctl_erase - the command forget --versions, which erases the earlier values of a path.

#ifndef DTCTL_ERASE_H
#define DTCTL_ERASE_H

#include "dtkv/cli/dtctl.h"

// The path is the command's first argument. Returns the exit code.
int dtctl_erase (dtctl_t *self);

#endif // DTCTL_ERASE_H
