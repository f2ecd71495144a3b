// cluster_report - what a node says about itself and its replicas.
//
// A node keeps its own report up to date, and numbers each change. The reconciler keeps a mirror of
// every node's report, and asks only for the changes since the number that it has. Pure.
//
//     report   [ boot-id, since, sequence, node, [ replica ... ] ]
//     replica  [ group, state, term, leader, is-changing, is-current, is-tree, healthy, bytes, load,
//                config or nil, [ [ path, group ] ... ] or nil, is-hidden, founders, overhead ? ]
//     config   [ index, voters, observers, next-voters,
//                [ [ id, directory-id, key, peer, service ] ... ], revival ? ]
//
// Later versions may append elements to any of these arrays.

#ifndef CLUSTER_REPORT_H
#define CLUSTER_REPORT_H

#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/core/tree/dtkv_mounts.h"
#include "transport/protocol/msgpack_codec.h"

// What a group's configuration has recorded about a member.
typedef struct {
    uint32_t id;
    uint64_t directory_id;          // 0 if the group has not met the node yet.
    uint8_t key[CLUSTER_KEY_BYTES]; // All zero if it has none.
    char peer[CLUSTER_ENDPOINT_BYTES];
    char service[CLUSTER_ENDPOINT_BYTES];
} cluster_member_t;

// A committed configuration.
typedef struct {
    uint64_t index;
    uint64_t revival; // Of the entry that holds it.
    cluster_ids_t voters;
    cluster_ids_t observers; // All members that are not in `voters`.
    cluster_ids_t next_voters;
    uint32_t count;
    cluster_member_t members[];
} cluster_config_t;

// The numbers are sent.
typedef enum {
    CLUSTER_REPLICA_CLOSED = 0, // It is being opened or closed, or is still recovering.
    CLUSTER_REPLICA_RUNNING = 1,
    CLUSTER_REPLICA_RETIRED = 2, // The group continues without it, or has been removed.
    CLUSTER_REPLICA_FAILED = 3,
    CLUSTER_REPLICA_REMOVED = 4, // The node remembers that it has removed the replica.
} cluster_replica_state_t;

typedef struct {
    uint32_t group;
    uint32_t state; // A cluster_replica_state_t.
    uint64_t term;
    uint32_t leader;          // 0 if it knows none.
    bool is_changing;         // A change of the members is not finished.
    bool is_current;          // It has a leader, and has applied what was committed a moment ago.
    bool is_tree;             // False for the state machine of an application.
    bool is_hidden;           // It belongs to some generation of the catalog.
    cluster_ids_t healthy;    // Only a leader fills this in.
    uint64_t bytes;           // The size of its state.
    uint64_t overhead_bytes;  // The memory that the state takes beyond that.
    uint64_t load;            // Its reads per second. A leader adds the log entries.
    uint64_t founders;        // A hash of the initial voters, if the node is one of them; or 0.
    cluster_config_t *config; // Owned. NULL if it knows no committed configuration.
    dt_buffer_t mounts;       // Owned: the array of mount points in msgpack; empty if it has none.
    uint64_t mounts_digest;   // Of the table that `mounts` was made from. It is not sent.

    // Only the reporting node uses the rest.
    uint64_t changed;     // The report's sequence number when this replica last changed.
    bool is_seen;         // The scan in progress has found the replica open.
    bool is_dirty;        // The scan in progress has found a change.
    bool needs_machine;   // The scan in progress has to look at the state machine.
    uint64_t commit;      // The commit index at the last scan that found a leader.
    uint64_t applied;     // The applied index at the last scan.
    uint64_t work;        // The reads and entries that were counted until `work_ns`.
    int64_t work_ns;      // 0 if counting has to start again.
    uint64_t move_token;  // Of the latest move out of the group; 0 if there has been none.
    uint32_t move_target; // Of that move while it runs; otherwise 0.
    bool has_started;     // It is new, or has been current since the node started.
    bool can_catch_up;    // It has a leader or is the only voter, and nothing holds it up.
} cluster_replica_t;

// All zero is empty.
typedef struct {
    uint64_t boot_id;            // Of the reporting process. Sequence numbers start again with it.
    uint64_t sequence;           // The number of the latest change.
    cluster_node_t node;         // `state`, `was_added` and `is_up` mean nothing here.
    cluster_replica_t *replicas; // Owned, and ordered by group.
    size_t count;
} cluster_report_t;

void cluster_report_deinit (cluster_report_t *self);

// Find a replica, or NULL. `put` inserts a closed one instead, which moves the others.
cluster_replica_t *cluster_report_find (const cluster_report_t *self, uint32_t group);
cluster_replica_t *cluster_report_put (cluster_report_t *self, uint32_t group);

// A configuration with room for `count` members, and otherwise all zero. Free it with free ().
cluster_config_t *cluster_config_new (uint32_t count);

// NULL if the configuration does not describe the node. Accepts a NULL configuration.
const cluster_member_t *cluster_config_member (const cluster_config_t *self, uint32_t node_id);

// Whether a configuration is later than the one with this revival and index. The lost replicas of a
// revived group may have written more entries than it has since.
static inline bool cluster_config_is_later (const cluster_config_t *self, uint64_t revival,
                                            uint64_t index)
{
    return self->revival != revival ? self->revival > revival : self->index > index;
}

// Append a replica's `mounts`. If the group has more than 1,024 mount points, or their paths take more than
// 512 KiB, it lists only two for each group that they lead to. So one group cannot fill the catalog.
void cluster_report_write_mounts (const dtkv_mounts_t *mounts, dt_buffer_t *out);

// One item of a replica's `mounts`.
void cluster_report_mount (msgpack_codec_t codec, msgpack_slice_t *path, uint32_t *group);

// Write the node, and the replicas that changed after `since`. With 0, write all of them.
void cluster_report_write (const cluster_report_t *self, uint64_t since, dt_buffer_t *out);

// Write the short report with which a node introduces itself. It has a limited number of running
// replicas, without their mount points.
void cluster_report_write_introduction (const cluster_report_t *self, dt_buffer_t *out);

// Bring a mirror up to date. DT_ERR_MALFORMED, also for changes that do not follow what the mirror
// has. The mirror is then unchanged.
int cluster_report_read (cluster_report_t *self, const void *data, size_t bytes);

// Read an introduction into an empty report, which stays empty on failure. Any node can send one, so
// it is DT_ERR_MALFORMED if it is larger than an introduction can be, or if changes could follow it.
int cluster_report_read_introduction (cluster_report_t *self, const void *data, size_t bytes);

#endif // CLUSTER_REPORT_H
