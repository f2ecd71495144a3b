// admin_cluster_probe - asks one node about all its replicas. Private to admin_cluster_view.c.

#ifndef ADMIN_CLUSTER_PROBE_H
#define ADMIN_CLUSTER_PROBE_H

#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/cluster/admin_hosts.h"
#include "dtkv/service/cluster/admin_states.h"

// What one node says about one group.
typedef struct {
    cluster_group_t group;  // It has no voters if the configuration could not be read.
    uint32_t node_id;       // 0 for the answer to a referral, which describes no replica.
    uint64_t term;          // In which `group.leader` leads.
    bool runs;              // The replica has started and has not failed.
    bool leads;             // The node itself says so.
    bool is_superseded;     // It says that the group was revived without it.
    bool is_stranger;       // The catalog does not trust the node yet.
    bool is_healthy;        // As `dtctl cluster` judges a member.
    admin_state_t compared; // To find replicas that have diverged.
} admin_replica_t;

// Set the first block, and leave the rest zero.
typedef struct {
    const admin_cluster_source_t *source;
    char endpoint[CLUSTER_ENDPOINT_BYTES];
    uint64_t cluster_id; // A node of another cluster counts as no answer.
    int64_t deadline_ms; // No request starts after this time of admin_probe_now_ms.
    bool wants_mounts;

    bool has_answered;         // The node has listed its groups, and the rest is set.
    bool lacks_mounts;         // Some of its mount points could not be read.
    cluster_node_t node;       // Its id, version and observed fields.
    admin_replica_t *replicas; // Owned.
    size_t replicas_count;
    cluster_catalog_t named; // The nodes that its configurations name, and its mount points.
    admin_hosts_t older;     // The groups that it has heard of on older nodes.
} admin_probe_t;

// Open a client of the endpoint with the source's credentials. Returns a code.
int admin_probe_open (const admin_probe_t *self, dt_client_t **client_p);

// Connect to the endpoint and ask. Probes may run in different threads at the same time.
void admin_probe_run (admin_probe_t *self);

// Instead, ask the source's client for the configurations of these groups, wherever they are.
void admin_probe_refer (admin_probe_t *self, const uint32_t *groups, size_t count);

void admin_probe_deinit (admin_probe_t *self);

// Monotonic time.
int64_t admin_probe_now_ms (void);

#endif // ADMIN_CLUSTER_PROBE_H
