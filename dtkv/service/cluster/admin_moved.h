// admin_moved - finds running nodes that have left the addresses at which the others look for them.
//
// Nodes announce their new addresses, but they cannot if all addresses have changed at once. Their
// groups then look as if they were lost, and a revival would discard writes for nothing.

#ifndef ADMIN_MOVED_H
#define ADMIN_MOVED_H

#include "dtkv/cluster/catalog/cluster_catalog.h"
#include "dtkv/service/service_caller.h"
#include "dtkv/service/service_ids.h"

// Return those members of leaderless groups that have answered a survey, but are not at the addresses
// in its catalog. If there are any, name them and the remedy.
cluster_ids_t admin_moved_tell (service_caller_t *caller, const cluster_catalog_t *surveyed);

// Return the voters that run their replica of a group at their recorded client address, or no nodes
// if they are not a majority. If such a group has no leader, its peer addresses may have changed.
cluster_ids_t admin_moved_find_majority (service_caller_t *caller,
                                         const cluster_catalog_t *surveyed,
                                         const cluster_group_t *group);

// A node takes a member for lost if it cannot reach it. Return those of the nodes that it would leave
// out which are running: they are in `moved`, or else in a running majority of `group`. Without a group,
// any group that lacks a leader counts.
service_ids_t admin_moved_find_missed (service_caller_t *caller, const cluster_catalog_t *surveyed,
                                       const cluster_ids_t *moved, const cluster_group_t *group,
                                       const cluster_ids_t *left_out);

#endif // ADMIN_MOVED_H
