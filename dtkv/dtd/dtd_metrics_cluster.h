// dtd_metrics_cluster - the metrics of the cluster as a whole, and those of its backups.
//
// Only a node that can judge every group reports the cluster's health: the reconciler, or a node
// that is alone. On all other nodes these metrics are absent, because a zero would mean "healthy".

#ifndef DTD_METRICS_CLUSTER_H
#define DTD_METRICS_CLUSTER_H

#include "dtkv/dtd/dtd_backup.h"
#include "dtkv/dtd/dtd_metrics_groups.h"

// Everything is borrowed.
typedef struct {
    const node_config_t *config;
    const node_t *node;
    dtd_backup_t *backup;    // NULL if the node has no schedule.
    metrics_hosted_t hosted; // What the node's own groups have just said.
} metrics_cluster_t;

void metrics_add_cluster (metrics_text_t *text, const metrics_cluster_t *cluster);

#endif // DTD_METRICS_CLUSTER_H
