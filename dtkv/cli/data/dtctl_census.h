// dtctl_census - counts a subtree for the precondition of a patch.

#ifndef DTCTL_CENSUS_H
#define DTCTL_CENSUS_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/client/dt_client_patch.h"

// Make a patch fail if the subtree changes from now on. Returns 0, or an exit code after complaining.
int dtctl_census (dtctl_t *self, dt_bytes_t path, dt_patch_t *patch);

#endif // DTCTL_CENSUS_H
