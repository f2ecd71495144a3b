// cluster_removal - whether a node may give up its replica of a group (docs/design/cluster.md). Pure.
//
// A member keeps a group that is mounted or takes part in a move. The node judges that by its own
// replicas and by its copy of the catalog. Either of them is enough to forbid the removal.

#ifndef CLUSTER_REMOVAL_H
#define CLUSTER_REMOVAL_H

#include "dtkv/cluster/reconciler/cluster_report.h"

typedef struct {
    const cluster_report_t *report; // The node's own, from a fresh scan.
    const cluster_catalog_t *copy;
    bool is_kept;      // A reconciler updates the copy. If not, a current replica overrules it.
    bool is_unmounted; // So do the groups in which the copy has its mount points, if all say this.
} cluster_removal_t;

// Returns 0, or with the reason in `why`: DT_ERR_CHANGE_BUSY if the removal is forbidden, and
// DT_ERR_NOT_READY if that depends on a replica that is starting.
int cluster_removal_check (const cluster_removal_t *self, uint32_t group_id,
                           char why[CLUSTER_TEXT_BYTES]);

#endif // CLUSTER_REMOVAL_H
