// cluster_guard - which changes of single groups would damage the cluster (docs/design/cluster.md). Pure.
//
// Each function returns true if the catalog forbids the change, and then writes the reason to `why`.

#ifndef CLUSTER_GUARD_H
#define CLUSTER_GUARD_H

#include "dtkv/cluster/catalog/cluster_catalog.h"

// Giving a node a replica or a vote. Forbidden if the node was removed.
bool cluster_guard_node (const cluster_catalog_t *catalog, uint32_t node_id,
                         char why[CLUSTER_TEXT_BYTES]);

// Creating a replica of a group. Forbidden if the group was given up.
bool cluster_guard_group (const cluster_catalog_t *catalog, uint32_t group_id,
                          char why[CLUSTER_TEXT_BYTES]);

// Adding a member. Forbidden while two groups have the id, because a request may reach either.
bool cluster_guard_joining (const cluster_catalog_t *catalog, uint32_t group_id,
                            char why[CLUSTER_TEXT_BYTES]);

// Making a node a first voter of a group. Forbidden if the group exists without that node.
bool cluster_guard_founding (const cluster_catalog_t *catalog, uint32_t group_id, uint32_t node_id,
                             char why[CLUSTER_TEXT_BYTES]);

#endif // CLUSTER_GUARD_H
