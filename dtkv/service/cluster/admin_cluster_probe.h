// admin_cluster_probe - asks nodes about their replicas, each at its own address and all at once.

#ifndef ADMIN_CLUSTER_PROBE_H
#define ADMIN_CLUSTER_PROBE_H

#include "dtkv/cluster/catalog/cluster_catalog.h"
#include "dtkv/service/cluster/admin_link.h"

// What one node says about one group.
typedef struct {
    cluster_group_t group; // It has no voters if the configuration could not be read.
    uint32_t node_id;      // 0 for the answer to a referral, which describes no replica.
    uint64_t term;         // In which `group.leader` leads.
    admin_hosted_t state;
    char words[32];                // The state as the node has put it.
    char failure[200];             // Why it has failed, or what to do. It is usually empty.
    bool is_superseded;            // It says that the group was revived without it.
    bool is_stranger;              // The catalog does not trust the node yet.
    bool is_healthy;               // As `dtctl cluster` judges a member.
    admin_node_t status;           // If it does not run, only with ADMIN_CLUSTER_STATES.
    cluster_ids_t starting_voters; // With that flag, while it waits for its first leader.
} admin_replica_t;

// What was found at one address.
typedef struct {
    uint32_t expected_id; // 0 if any node may be there.
    char *endpoint;       // Owned.
    bool is_skipped;      // It is not to be asked.

    char why[ADMIN_WHY_BYTES]; // Why there was no connection. It is usually empty.
    cluster_node_t node;       // The id, version and observed fields of the node that is there.
    bool is_reached;           // That node has accepted the connection,
    uint64_t cluster_id;       // and belongs to this cluster.
    bool has_answered;         // The node has listed its groups, and the rest is set.
    admin_replica_t *replicas; // Owned, and ordered by group. Removed ones are included.
    size_t replicas_count;
    admin_node_t status;     // Of any of its groups, for the fields that are about the whole node.
    int mounts_code;         // Not 0 if some of its mount points could not be read,
    uint32_t mounts_group;   // which are those in this group.
    cluster_catalog_t named; // The nodes that its configurations name, and its mount points.
} admin_probe_t;

// All zero is empty.
typedef struct {
    admin_probe_t *items; // Owned, in the order of their addition.
    size_t count;
    size_t asked; // So many have had their turn.
} admin_probes_t;

// What the probes of one survey have in common.
typedef struct {
    const admin_cluster_source_t *source;
    uint64_t deadline_ms; // By service_now_ms. Later, only the source's `group` is asked about.
    bool wants_mounts;
} admin_probing_t;

// Begin a survey, and add the source's `nodes` to its probes.
admin_probing_t admin_probes_begin (admin_probes_t *self, const admin_cluster_source_t *source);

// Add an address, unless it is there already.
void admin_probes_add (admin_probes_t *self, uint32_t node_id, dt_bytes_t endpoint);

// Ask the next addresses concurrently, as many as one round allows.
void admin_probes_run (admin_probes_t *self, const admin_probing_t *probing);

// Ask the addresses that were added, the source's `nodes`, and nothing else.
void admin_probes_ask (admin_probes_t *self, const admin_cluster_source_t *source);

// Ask the nearest node for the configurations of these groups, wherever they are. This adds a probe
// without an address, which is returned.
admin_probe_t *admin_probes_refer (admin_probes_t *self, const admin_probing_t *probing,
                                   const uint32_t *groups, size_t count);

void admin_probes_deinit (admin_probes_t *self);

// The probe that a node has answered, or that of a member's address. They are never NULL: for a
// probe that does not exist, the result is all zero.
const admin_probe_t *admin_probes_find (const admin_probes_t *self, uint32_t node_id);
const admin_probe_t *admin_probes_at (const admin_probes_t *self, const dt_group_node_t *member);

// NULL if the node has never had the group, or has not answered.
const admin_replica_t *admin_probe_replica (const admin_probe_t *self, uint32_t group);

// Whether a running node lacks a replica (docs/design/backups.md).
typedef enum {
    ADMIN_ABSENT_NO,      // It has one, or does not answer.
    ADMIN_ABSENT_NEVER,   // Its data directory has never held the group.
    ADMIN_ABSENT_REMOVED, // `group rm` took the replica, or a restore put the group elsewhere.
} admin_absent_t;

admin_absent_t admin_probe_absence (const admin_probe_t *self, uint32_t group);

// The status of a group at a member's address, if that very member has answered there. The group 0
// stands for any. Its `why` points into the probe.
admin_node_t admin_probes_status (const admin_probes_t *self, const dt_group_node_t *member,
                                  uint32_t group);

// Set states[i] to the status of member i of a group, compared with the others. Returns the highest
// index that any of them has applied.
uint64_t admin_probes_compare (const admin_probes_t *self, const dt_group_t *config, uint32_t group,
                               admin_node_t states[DT_GROUP_NODES_MAX]);

#endif // ADMIN_CLUSTER_PROBE_H
