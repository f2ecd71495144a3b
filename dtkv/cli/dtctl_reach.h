// dtctl_reach - lets any command connect to another node, and find out the feature level of a group
// that may be there. Call dtctl_connect first.

#ifndef DTCTL_REACH_H
#define DTCTL_REACH_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/service/cluster/admin_cluster.h"

// The source of a view, with the command's client, endpoints, key and timeout. `flags` are those of
// admin_cluster_source_t.
admin_cluster_source_t dtctl_view_source (const dtctl_t *self, uint32_t flags);

// The level of a group, wherever it is. 0: no node reported it.
uint32_t dtctl_level_of_group (dtctl_t *self, uint32_t group);

// A timer for a time of day was set in a group. Warn if the group has stored it as a delay, and return
// whether it has.
bool dtctl_level_warn_of_delay (dtctl_t *self, uint32_t group);

// Whether a node has refused this process, which came through an admin socket without a client key.
bool dtctl_reach_lacks_key (void);

#endif // DTCTL_REACH_H
