// dtctl_program - the commands that bring configuration into programs (docs/PROGRAMS.md).

#ifndef DTCTL_PROGRAM_H
#define DTCTL_PROGRAM_H

#include "dtkv/cli/dtctl.h"

dtctl_run_fn dtctl_render, dtctl_exec;

#endif // DTCTL_PROGRAM_H
