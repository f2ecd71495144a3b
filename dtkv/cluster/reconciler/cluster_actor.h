// cluster_actor - a node's part in the cluster as a whole.
//
// Each node that has a peer endpoint has one such actor. It reports the node and its replicas, keeps
// the node's durable copy of the catalog, derives from that copy which nodes are trusted, and answers
// the operations of PROTOCOL_CLUSTER_TABLE. On the node that leads the catalog group, it is also the
// reconciler. It has fibers but no thread, and runs in the simulator as it does in a process.
//
// The order of calls is: cluster_actor_new, raft_node_new, start the hosts, raft_node_stop (which
// stops this actor first), join the hosts, cluster_actor_destroy.

#ifndef CLUSTER_ACTOR_H
#define CLUSTER_ACTOR_H

#include "dtkv/cluster/catalog/cluster_catalog.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "raft/node/raft_node.h"

typedef struct cluster_actor cluster_actor_t;

// The texts are copied, and NULL means empty. The node's id, keys, version, disk and memory are taken
// from the node's options.
typedef struct {
    peer_address_t advertised, listening; // As in peer_own_settings_t.
    const raft_config_t *members;         // The nodes that the settings name. May be NULL.
    const char *seed;
    const char *zone;
    bool is_embedded;
    bool has_rejoined;      // The node has lost a disk, and has taken a new id.
    uint32_t rejoin_step;   // See cluster_rejoin.h. 0: as the reconciler, it lets no node rejoin.
    uint32_t first_group;   // The group that holds the root of the tree; 0 if it is not known here.
    const uint32_t *groups; // Borrowed until the actor is destroyed: the setting `groups`.
    size_t groups_count;
    // For the simulator, which puts a checker around each state machine: returns the machine that
    // is inside. May be NULL.
    dt_machine_t *(*unwrap) (dt_machine_t *machine);
} cluster_actor_options_t;

// Create the actor, and enter it in `node->cluster` and its address book in `node->book`. The other
// fields of `node` must be complete, with a peer port and a catalog of groups.
cluster_actor_t *cluster_actor_new (const cluster_actor_options_t *options,
                                    raft_node_options_t *node);

// Free it after the hosts were joined. Accepts NULL.
void cluster_actor_destroy (cluster_actor_t **self_p);

// What this node knows about the cluster, for metrics.
typedef struct {
    // These come from this node's copy of the catalog. All are zero while it has none.
    uint32_t generation;
    uint64_t version;
    uint64_t created_ms;
    cluster_settings_t settings;
    cluster_backup_t backup;
    uint32_t nodes; // Those that are neither new nor removed.
    uint32_t groups;
    uint32_t plans_running;   // Plans that have not ended.
    bool has_failed_plan;     // The plan that ended last has failed.
    uint64_t plan_ended_ms;   // When that plan ended.
    uint64_t plan_steps_done; // By all plans that the catalog lists.

    uint32_t reconciler; // The reconciler that this node has heard from lately; 0 if there is none.

    bool is_removed;         // This node was removed from the cluster.
    const char *rejoin_wait; // See cluster_rejoin_wait. NULL for a node that has never rejoined.

    // The rest is valid only on the reconciler, once all nodes have had time to report.
    bool is_reconciler;
    cluster_health_t health;
    int catalog_tolerates; // cluster_health_tolerates of the catalog's own group.
} cluster_summary_t;

// Any thread. It waits for no other node and no disk. With a NULL actor, the summary is all zero.
cluster_summary_t cluster_actor_summary (cluster_actor_t *self);

// While `holds`, keep links to all trusted nodes, so that calls can reach them. The links are made
// within a second. Any thread. Accepts a NULL actor.
void cluster_actor_hold_links (cluster_actor_t *self, bool holds);

// Replace the contents of `catalog` by this node's copy, which has no observed fields. Any thread.
void cluster_actor_copy (cluster_actor_t *self, cluster_catalog_t *catalog);

// The reconciler's view, with its observed fields; NULL if this node is not the reconciler. For the
// simulator, while no host runs.
const cluster_catalog_t *cluster_actor_view (const cluster_actor_t *self);

#endif // CLUSTER_ACTOR_H
