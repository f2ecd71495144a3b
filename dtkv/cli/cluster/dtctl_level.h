// dtctl_level - the feature levels of groups (base/dt_level.h), and the command that shows and
// raises them.

#ifndef DTCTL_LEVEL_H
#define DTCTL_LEVEL_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/service/cluster/admin_level.h"

// What the groups of a node need, asked through a client that is connected to it. The level is 0 if
// the node did not report that of every group.
admin_needs_t dtctl_level_of_node (dtctl_t *self, dt_client_t *client, uint32_t node_id);

#endif // DTCTL_LEVEL_H
