// dtd_metrics_parts - the parts of the page /metrics, each of which has a file of its own.

#ifndef DTD_METRICS_PARTS_H
#define DTD_METRICS_PARTS_H

#include <string.h>

#include "dtkv/client/dt_client.h"
#include "dtkv/dtd/dtd_backup.h"
#include "dtkv/dtd/dtd_log.h"
#include "transport/http/http_metrics.h"

static inline void metrics_add_labelled (metrics_text_t *text, const char *name, const char *labels,
                                         double value)
{
    metrics_text_add (text, name, strlen (name), labels, value);
}

static inline void metrics_add (metrics_text_t *text, const char *name, double value)
{
    metrics_add_labelled (text, name, "", value);
}

typedef struct {
    const node_config_t *config; // all borrowed
    const node_t *node;
    const dtd_log_t *log;
    int64_t start_ms; // wall clock: when the process began
} metrics_process_t;

// What is known without asking the node: the process, its disk, and its clients and connections.
void metrics_add_process (metrics_text_t *text, const metrics_process_t *process);

// Ask for every group that the node hosts; those whose turn comes after the deadline count as down.
// Appended to complaints: a line for each reason why a group does not serve.
typedef struct {
    dt_client_t *client; // all borrowed
    const dt_env_t *env;
    int64_t deadline_ns; // env's clock
    dt_buffer_t *complaints;
    bool needs_group; // The node's setting `groups` names at least one group.
    dt_buffer_t
        *topic_groups; // Gets the id (uint32_t) of each group with topics that the node leads.
} metrics_groups_t;

// What the node's groups have said, in sum.
typedef struct {
    bool is_listed;     // The node has listed its groups. Otherwise the counts mean nothing.
    uint32_t count;     // The groups that it hosts.
    uint32_t led;       // Those that it leads.
    uint32_t led_alone; // Those of them that have no other member.
    uint32_t silent;    // Hosted groups that have not given their status.
} metrics_hosted_t;

// What the groups say of themselves, when they are asked as clients do.
metrics_hosted_t metrics_add_groups (metrics_text_t *text, const metrics_groups_t *groups);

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
