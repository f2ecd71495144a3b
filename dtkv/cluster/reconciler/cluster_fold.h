// cluster_fold - derives a catalog's nodes, groups and mount points from the nodes' reports.
//
// The rules are:
//
//   - A group's members come from the newest committed configuration that any node has reported. An
//     older configuration never replaces a newer one.
//   - A group is dropped when a majority of its voters say that they have removed it. Silence drops
//     no group and no mount point.
//   - A replica of a different group with the same id changes nothing, and its node is listed as a
//     rival. An abandoned group is never entered again. See cluster_lineage.h.
//   - A member of a data group is ACTIVE. A node in no data group is NEW, unless an operator has
//     added it. DRAINING is left to the plans.
//   - A stranger is listed as NEW, and changes nothing that the catalog already has. Its groups are
//     entered only if a mount point leads to them, or if the cluster is not guarded.
//
// Pure. One change can enable another, so fold again until nothing changes.

#ifndef CLUSTER_FOLD_H
#define CLUSTER_FOLD_H

#include "dtkv/cluster/reconciler/cluster_report.h"
#include "transport/peer/peer_book.h"

enum { CLUSTER_STRANGERS_MAX = 64 }; // No stranger is entered while this many nodes are NEW.

// What the reconciler has heard from one node.
typedef struct {
    cluster_report_t report; // Its latest. `report.node.id` is 0 if it has not reported.
    uint32_t node_id;
    bool is_up;       // The report is recent.
    bool is_stranger; // The report came from a node that was not trusted.
} cluster_source_t;

typedef struct {
    cluster_source_t *const *sources; // Ordered by node id.
    size_t count;

    // The cluster has access rules and encrypted links, or may have. A stranger must then not be
    // able to gain trust by claiming that it hosts a group.
    bool is_guarded;

    // All nodes have just been asked. A group that has moved can look removed until its new members
    // have reported, so groups are dropped only then.
    bool is_fresh;

    // The reconciler has run long enough to have heard from every NEW node that is alive. NEW nodes
    // without a source are dropped, unless they host unlisted groups.
    bool forgets;

    peer_book_t *book; // Resolves the nodes' addresses. May be NULL.
} cluster_fold_t;

// Update the replicated and the observed fields of `catalog`. Returns true if a group looks removed,
// and a fold with `is_fresh` is needed to decide.
bool cluster_fold (const cluster_fold_t *self, cluster_catalog_t *catalog);

// The second half of cluster_fold. `configs` has the configuration of each of the catalog's groups,
// or NULL where no node has reported the one that the catalog has. `own` is that of its own group.
void cluster_fold_nodes (const cluster_fold_t *self, cluster_catalog_t *catalog,
                         const cluster_config_t *const *configs, const cluster_config_t *own);

#endif // CLUSTER_FOLD_H
