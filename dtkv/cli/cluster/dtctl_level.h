// dtctl_level - the feature levels of groups (base/dt_level.h), and the command that shows and
// raises them.

#ifndef DTCTL_LEVEL_H
#define DTCTL_LEVEL_H

#include "dtkv/cli/dtctl.h"

// The highest level among the groups of a node, asked through a client that is connected to it.
// 0: the node did not report the level of every group.
uint32_t dtctl_level_of_node (dtctl_t *self, dt_client_t *client, uint32_t node_id);

// The level of a group, wherever it is. 0: no node reported it.
uint32_t dtctl_level_of_group (dtctl_t *self, uint32_t group);

// level show, level raise.
dtctl_run_fn dtctl_level;
extern const dtctl_flag_t dtctl_level_flags[];

#endif // DTCTL_LEVEL_H
