// dtctl_survey - lets any command look at the whole cluster. Call dtctl_connect first.

#ifndef DTCTL_SURVEY_H
#define DTCTL_SURVEY_H

#include "dtkv/cli/dtctl_reach.h"

// The flags for a view with all mount points. The groups are asked too, because the catalog lacks those
// of older nodes and the newest ones. For a group that does not answer, the view has the catalog's.
enum { DTCTL_SURVEY_MOUNTS = ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_SURVEY | ADMIN_CLUSTER_MOUNTS };

// Say that such a view may lack a mount point.
void dtctl_survey_tell_unasked (void);

// Look in the trees of all groups for a mount point that leads to `group`, at or below `top`. Returns
// the group that holds it, and sets `path` to its path. Returns 0 if none is found, with a note if some
// group does not answer.
uint32_t dtctl_survey_find_mount (dtctl_t *self, uint32_t group, dt_bytes_t top, dt_buffer_t *path);

#endif // DTCTL_SURVEY_H
