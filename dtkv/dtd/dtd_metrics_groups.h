// dtd_metrics_groups - what a node's groups say of themselves, asked as clients do, as metrics.

#ifndef DTD_METRICS_GROUPS_H
#define DTD_METRICS_GROUPS_H

#include "base/dt_env.h"
#include "dtkv/client/dt_client.h"
#include "transport/http/http_metrics.h"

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

metrics_hosted_t metrics_add_groups (metrics_text_t *text, const metrics_groups_t *groups);

#endif // DTD_METRICS_GROUPS_H
