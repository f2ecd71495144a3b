// dtd_rejoin - gives a node that has lost its disk the settings of a new node with a seed (docs/design/cluster.md).

#ifndef DTD_REJOIN_H
#define DTD_REJOIN_H

#include "raft/engine/node_config.h"

// Call this in place of node_seed_resolve. It also changes the node's id if the node rejoins now, or
// has done so with this data directory. It may wait as dtd_census_take does, and has the errors of both.
int dtd_rejoin_resolve (node_config_t *config, const dt_env_t *env, node_complaint_t *why);

#endif // DTD_REJOIN_H
