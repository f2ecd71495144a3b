// dtctl_mount - for commands that make mount points.

#ifndef DTCTL_MOUNT_H
#define DTCTL_MOUNT_H

#include "dtkv/cli/dtctl.h"

// Make the catalog learn of new mount points now.
void dtctl_mount_update_catalog (dtctl_t *self);

#endif // DTCTL_MOUNT_H
