// dtctl_moved - finds running nodes that have left the addresses at which the others look for them.
//
// Nodes announce their new addresses, but they cannot if all addresses have changed at once. Their
// groups then look as if they were lost, and a revival would discard writes for nothing.

#ifndef DTCTL_MOVED_H
#define DTCTL_MOVED_H

#include "dtkv/cli/cluster/dtctl_view.h"

// Return those members of leaderless groups that have answered a survey, but are not at the addresses
// in its catalog. If there are any, name them and the remedy.
cluster_ids_t dtctl_moved_tell (const dtctl_t *ctl, const cluster_catalog_t *surveyed);

// Return the voters that run their replica of a group at their recorded client address, or no nodes
// if they are not a majority. If such a group has no leader, its peer addresses may have changed.
cluster_ids_t dtctl_moved_find_majority (const dtctl_t *ctl, const cluster_catalog_t *surveyed,
                                         const cluster_group_t *group);

#endif // DTCTL_MOVED_H
