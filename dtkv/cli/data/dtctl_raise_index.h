// dtctl_raise_index - the command raise-index, which makes a group's index jump ahead.

#ifndef DTCTL_RAISE_INDEX_H
#define DTCTL_RAISE_INDEX_H

#include "dtkv/cli/dtctl.h"

dtctl_run_fn dtctl_raise_index;

#endif // DTCTL_RAISE_INDEX_H
