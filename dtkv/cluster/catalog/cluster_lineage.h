// cluster_lineage - keeps one group id from meaning two groups. Pure.
//
// Two groups can be created with one id on different nodes. The catalog keeps the one that it has
// recorded first, and lists the nodes of the other as its `rivals`. Only an operator can decide which
// data to keep, so plans and backups stop until then.
//
// A group that is lost for good can be abandoned. The catalog remembers its id, so that a node that
// returns with the group neither serves it nor brings it back into the catalog.
//
// When a group is removed, a plan may have replicas of it on nodes that are not members. The catalog
// remembers these orphans until the reconciler has removed them, because the id may be used again.

#ifndef CLUSTER_LINEAGE_H
#define CLUSTER_LINEAGE_H

#include "dtkv/cluster/catalog/cluster_catalog.h"

// The name in a cluster_set request whose value is the id of a group to abandon.
#define CLUSTER_ABANDON_GROUP "abandon-group"

// Say that a group has rivals, and what to do about it.
void cluster_lineage_describe (const cluster_group_t *group, char why[CLUSTER_TEXT_BYTES]);

// Whether any group has rivals. If so, `why` describes the first one.
bool cluster_lineage_has_rivals (const cluster_catalog_t *catalog, char why[CLUSTER_TEXT_BYTES]);

// Whether a mount point leads to the group.
bool cluster_lineage_is_mounted (const cluster_catalog_t *catalog, uint32_t group_id);

// Abandon a group, judging by the catalog's observed fields. Succeeds if that was done before. On
// false, the catalog is unchanged and `why` has the reason.
bool cluster_lineage_abandon (cluster_catalog_t *catalog, uint32_t group_id,
                              char why[CLUSTER_TEXT_BYTES]);

// Drop the record of a group that its members have removed. Its leftovers become orphans.
void cluster_lineage_drop_removed (cluster_catalog_t *catalog, uint32_t group_id);

// Remember an orphan. If the list is full, the replica is left to the operator.
void cluster_lineage_add_orphan (cluster_catalog_t *catalog, cluster_orphan_t orphan);

bool cluster_lineage_has_orphan (const cluster_catalog_t *catalog, cluster_orphan_t orphan);

// Forget an orphan. Returns false if it was not listed.
bool cluster_lineage_forget_orphan (cluster_catalog_t *catalog, cluster_orphan_t orphan);

// Whether a node has a replica that is to be removed: an orphan, a leftover of any group, or the
// catalog's replica that a step is taking from a new node.
bool cluster_lineage_has_remains (const cluster_catalog_t *catalog, uint32_t node_id);

#endif // CLUSTER_LINEAGE_H
