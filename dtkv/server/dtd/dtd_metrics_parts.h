// dtd_metrics_parts - the parts of the page /metrics that an embedded node does not have.

#ifndef DTD_METRICS_PARTS_H
#define DTD_METRICS_PARTS_H

#include "dtkv/client/dt_client.h"
#include "dtkv/server/dtd/dtd_backup.h"
#include "raft/engine/node_metrics.h"

// Add at most `series_max` series for the topics of groups->topic_groups. Returns false if any were left
// out because of a limit, the deadline or a failed request. They come from stale reads at the leader,
// which do not wake a sleeping group.
bool metrics_add_topics (metrics_text_t *text, const metrics_groups_t *groups, uint32_t series_max);

// Everything is borrowed.
typedef struct {
    const node_config_t *config;
    const node_t *node;
    dtd_backup_t *backup;    // NULL if the node has no schedule.
    metrics_hosted_t hosted; // What the node's own groups have just said.
} metrics_cluster_t;

// The cluster as a whole, and its backups. Only a node that can judge every group reports the health:
// the reconciler, or a node that is alone. Elsewhere that is absent, because a zero would mean "healthy".
void metrics_add_cluster (metrics_text_t *text, const metrics_cluster_t *cluster);

#endif // DTD_METRICS_PARTS_H
