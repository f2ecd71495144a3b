// node_metrics - the metrics that dtd and an embedded node have in common.

#ifndef NODE_METRICS_H
#define NODE_METRICS_H

#include <string.h>

#include "raft/engine/node.h"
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
    int64_t start_ms; // wall clock: when the process began
} metrics_process_t;

// What is known without asking the node: the process, its disk, and its clients and connections.
void metrics_add_process (metrics_text_t *text, const metrics_process_t *process);

// Ask for every group that the node hosts; those whose turn comes after the deadline count as down.
// Appended to complaints: a line for each reason why a group does not serve.
typedef struct {
    // Send a request without a body to the node, and put the reply's body into an empty buffer.
    // Returns NULL, or a static text that says why it has failed.
    const char *(*ask) (void *client, uint32_t operation, uint32_t group_id, dt_buffer_t *body);
    void *client; // all borrowed
    const dt_env_t *env;
    int64_t deadline_ns; // env's clock
    dt_buffer_t *complaints;
    bool needs_group; // The node's setting `groups` names at least one group.
    // Gets the id (uint32_t) of each group with topics that the node leads. May be NULL.
    dt_buffer_t *topic_groups;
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

#endif // NODE_METRICS_H
