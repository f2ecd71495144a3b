// dtctl_move_subtree - what other commands use of move-subtree.

#ifndef DTCTL_MOVE_SUBTREE_H
#define DTCTL_MOVE_SUBTREE_H

#include "dtkv/cli/dtctl.h"

// Move the directory that the first argument names, and wait for the end. Returns an exit code.
int dtctl_move_subtree_to (dtctl_t *ctl, uint32_t group);

#endif // DTCTL_MOVE_SUBTREE_H
