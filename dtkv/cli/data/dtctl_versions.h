// dtctl_versions - the commands about kept versions. All functions return an exit code.

#ifndef DTCTL_VERSIONS_H
#define DTCTL_VERSIONS_H

#include "dtkv/cli/dtctl.h"

// forget --versions.
dtctl_run_fn dtctl_forget_versions;

#endif // DTCTL_VERSIONS_H
