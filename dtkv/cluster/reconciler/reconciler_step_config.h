// reconciler_step_config - a group's configuration as its leader reports it, and the bodies of the
// requests that are made from it. Pure.

#ifndef RECONCILER_STEP_CONFIG_H
#define RECONCILER_STEP_CONFIG_H

#include "base/dt_buffer.h"
#include "dtkv/cluster/catalog/cluster_catalog.h"

typedef struct {
    uint32_t id;
    uint32_t succeeds; // The member that an operator has asked it to replace, itself, or 0.
    char peer[CLUSTER_ENDPOINT_BYTES];    // Empty for a node that was started alone.
    char service[CLUSTER_ENDPOINT_BYTES]; // Empty if not known.

    // Only the leader knows these, and only of the other members.
    bool is_active;         // The leader has heard from it within an election timeout.
    bool is_repairing;      // It does not count yet, as after its return to the group.
    bool is_damaged;        // Its state differs from the leader's, or its version is too old.
    bool is_disk_full;      // Its disk is full, or has no space for the snapshot that it needs.
    bool lacks_memory;      // Its memory is full, and that of the voters is not.
    bool receives_snapshot; // Its `match` stands still until the snapshot is installed.
    uint64_t match;         // The last entry that it has stored.
    uint64_t applied;       // The last entry that it has applied.
} reconciler_member_t;

typedef struct {
    uint64_t index;          // Of the log entry that holds it. It may not be committed yet.
    uint64_t term;           // Of the node that answered.
    uint32_t leader;         // 0 if the node that answered knows of none.
    bool is_joint;           // A change of voters is in progress.
    bool commits_itself;     // That change does not wait for an operator.
    cluster_ids_t voters;    // During a joint configuration, the old voters.
    cluster_ids_t observers; // During a joint configuration, the old observers.
    uint64_t machine;        // The group's setting `machine`; 0 if it has none of its own.
    uint32_t members_count;  // Of `members`.
    reconciler_member_t members[CLUSTER_MEMBERS_MAX];
} reconciler_config_t;

// Read the reply to config_get. Returns 0 or DT_ERR_MALFORMED. After success, every voter and
// observer is among the members.
int reconciler_config_read (reconciler_config_t *self, const void *data, size_t bytes);

// Find a member; NULL if there is none.
reconciler_member_t *reconciler_config_member (const reconciler_config_t *self, uint32_t id);

// The voters and observers that a group is to have.
typedef struct {
    cluster_ids_t voters;
    cluster_ids_t observers;
} reconciler_lists_t;

// Append the body of a config_prepare that changes the group to `lists`, and that the leader refuses
// if the configuration is no longer this one. Addresses that the group lacks come from `catalog`.
void reconciler_config_write_change (const reconciler_config_t *self,
                                     const reconciler_lists_t *lists,
                                     const cluster_catalog_t *catalog, dt_buffer_t *body);

// Append the body of a group_add that gives a node an empty replica, which then waits to hear from
// the leader. A replica that the node has is kept. The node must not be the only voter.
void reconciler_config_write_replica (const reconciler_config_t *self, uint32_t node_id,
                                      const cluster_catalog_t *catalog, dt_buffer_t *body);

#endif // RECONCILER_STEP_CONFIG_H
