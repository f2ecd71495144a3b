// dtctl_reach - lets any command connect to another node. Call dtctl_connect first.

#ifndef DTCTL_REACH_H
#define DTCTL_REACH_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/service/cluster/admin_cluster.h"

// The source of a view, with the command's client, endpoints, key and timeout. `flags` are those of
// admin_cluster_source_t.
admin_cluster_source_t dtctl_view_source (const dtctl_t *self, uint32_t flags);

// Whether a node has refused this process, which came through an admin socket without a client key.
bool dtctl_reach_lacks_key (void);

#endif // DTCTL_REACH_H
