// dtctl_lineage - keeps commands from giving one id to two groups or two nodes, and gives up a group
// that is lost. The functions return 0, or an exit code after complaining.
//
// A check passes if the catalog cannot be read, because these commands also work without one.

#ifndef DTCTL_LINEAGE_H
#define DTCTL_LINEAGE_H

#include "dtkv/cli/cluster/dtctl_nodes.h"

// Before `group add`: refuse an id that was given up or that a group with other voters has, and refuse
// nodes that were removed.
int dtctl_lineage_check_new (dtctl_nodes_t *work);

// Before a node joins a group: refuse it if it was removed, or if two groups have that id. Warn if
// it is drained.
int dtctl_lineage_check_member (dtctl_t *self, uint32_t group_id, uint32_t node_id);

// Whether there are nodes in `ids`, and each hosts another group than the catalog's of that id.
bool dtctl_lineage_are_rivals (const dtctl_nodes_t *work, const dt_node_ids_t *ids);

// group rm ID --force.
int dtctl_lineage_abandon (dtctl_nodes_t *work);

// group revive ID, or with the id 0, group revive --all. It is in dtctl_revive.c.
int dtctl_revive (dtctl_t *self, uint32_t group_id);

#endif // DTCTL_LINEAGE_H
