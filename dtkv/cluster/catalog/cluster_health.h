// cluster_health - judges every group of a cluster, from a catalog with its observed fields.
//
// `dtctl cluster`, the console and the metrics all use this judgement. It does no I/O.

#ifndef CLUSTER_HEALTH_H
#define CLUSTER_HEALTH_H

#include "dtkv/cluster/catalog/cluster_catalog.h"

// The counts are of data groups. The catalog's own group is judged separately, because clients do
// not depend on it.
typedef struct {
    uint32_t groups_unavailable;  // They have no quorum or no leader.
    uint32_t groups_degraded;     // They serve clients, but a member is not healthy.
    uint32_t groups_at_zone_risk; // A zone has most voters, and the active nodes could avoid that.
    uint32_t nodes_down;          // Only nodes that have replicas are counted.
    uint64_t groups_unlisted;     // Nodes that were never added host them. They are not judged.
    int tolerates; // This many more nodes may fail, whichever they are. Negative: a quorum is lost.
    uint32_t weakest_group; // The first group that tolerates no more than that; 0 without groups.
} cluster_health_t;

cluster_health_t cluster_health (const cluster_catalog_t *catalog);

// Whether a replica with this sickness (raft_group_sickness) is of no use to a quorum for writes.
bool cluster_health_is_disabling (const char *sickness);

// Take the nodes with such a sickness out of `healthy`, before the reconciler's view is shown. Plans
// must not use the result: those nodes still vote, and their replicas can be moved away.
void cluster_health_discount_sick (cluster_catalog_t *catalog);

// How many more of the group's voters may fail. Negative if it has no quorum.
int cluster_health_tolerates (const cluster_group_t *group);

// Whether any member of the group is not healthy.
bool cluster_health_is_degraded (const cluster_group_t *group);

// What a node carries, of data groups.
typedef struct {
    uint32_t replicas;
    uint32_t leaders;
    uint64_t bytes;
    uint64_t load;
} cluster_share_t;

cluster_share_t cluster_health_share (const cluster_catalog_t *catalog, uint32_t node_id);

#endif // CLUSTER_HEALTH_H
