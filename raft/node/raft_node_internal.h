// raft_node_internal - a node and the groups it hosts, shared by raft_node*.c and nobody else.

#ifndef RAFT_NODE_INTERNAL_H
#define RAFT_NODE_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "raft/group/raft_group_machine.h"
#include "raft/hosting/raft_calls_actor.h"
#include "raft/hosting/raft_keeper_actor.h"
#include "raft/machine/raft_machine_actor.h"
#include "raft/machine/raft_watch_actor.h"
#include "raft/node/raft_node.h"
#include "raft/snapshot/raft_snapshot_actor.h"
#include "raft/ttl/raft_ttl_actor.h"
#include "storage/log/log_writer_actor.h"

enum { RAFT_HOSTED_ACTORS = 4 };

// The actors of one group.
typedef struct {
    uint32_t group_id;
    bool is_hidden;          // It counts for nothing that is said about the node as a whole.
    size_t lane;             // where they run
    raft_machine_thread_t *app; // Where the machine runs if it is an application's; or NULL.
    raft_config_t *contacts; // owned; see raft_node_group_t; NULL: none
    raft_group_t *group;
    log_writer_t *log_writer;
    raft_machine_host_t *machine;
    raft_snapshots_t *snapshots;
    atomic_bool closing; // it is about to leave the node
    raft_topic_gate_t *topic_gate; // Owned. NULL if its machine cannot have topics.
    raft_past_gauge_t past;        // All zero if its machine has no past.
} raft_hosted_t;

struct raft_node {
    const dt_env_t *env;         // borrowed
    dt_env_t muted;              // The env of the hidden groups.
    raft_node_options_t options; // `groups` and `fronts` are not kept; `lanes` are these:
    raft_lane_t lanes[RAFT_LANES_MAX];
    raft_machine_thread_t apps[RAFT_LANES_MAX];   // Used if options.apps is set.
    raft_recoveries_t recoveries[RAFT_LANES_MAX]; // of each lane's groups
    uint32_t lane_groups[RAFT_LANES_MAX];         // lock: how many each has
    raft_ttl_t *ttls[RAFT_LANES_MAX];             // Owned: the ttl actor of each lane.
    raft_watch_t *watches[RAFT_LANES_MAX];        // Owned: the watch actor of each lane.
    raft_times_t *times;                          // Owned.
    net_common_t common;                          // of the nets
    net_t *nets[NETS_MAX];                        // owned: one a front
    peers_t *peers;                               // NULL: no other nodes
    actor_t *journal;                             // NULL: there is none
    disk_keeper_t *disk_keeper;                   // NULL: there is no reserve
    raft_keeper_t *keeper;                        // NULL: groups neither come nor go
    raft_calls_t *calls;                          // NULL: there is no service that makes calls
    raft_pace_t pace;                             // of all groups' snapshots
    raft_topic_budget_t topic_budget;             // Of all groups' message files.
    raft_held_budget_t held_budget;               // Of all groups' snapshots in memory.
    raft_past_budget_t past_budget;               // Of all groups' old snapshots and entries.
    actor_t *past;                                // It enforces that. NULL if no past is kept.
    atomic_size_t alive;                          // groups that have not failed
    atomic_uint level;                            // The highest that its groups have had.
    atomic_uint group_changes;                    // How many groups were opened or closed.
    raft_measures_t measures;                     // that the groups add to
    raft_wall_watch_t wall;                       // The measures point to it.
    atomic_bool stopping;                         // raft_node_stop_begin was called
    pthread_mutex_t lock;   // of groups and groups_count: the keeper changes them
    raft_hosted_t **groups; // owned, each too
    size_t groups_count;    //
    size_t unsettled;       // place of a group that was not settled when last looked at
    actor_t **stop_order;   // owned: actors, in the order in which they are stopped; NULL: not yet
    size_t stop_count;      // of stop_order
    size_t stop_next;       // the first that has not ended
    size_t stop_asked;      // those before it were asked
};

// Set the limits that all groups share, before the first group is hosted.
void raft_node_init_budgets (raft_node_t *self, const raft_memory_t *memory);

// Create the actor `past` (raft_node_past.c).
void raft_node_keep_past (raft_node_t *self);

// The disk is full. Have the past deleted, and wait a moment. False if that cannot help any more.
bool raft_node_past_gives_way (raft_node_t *self);

// Make the actors of a group and let them run, if the node runs.
void raft_node_host (raft_node_t *self, const raft_node_group_t *group);

// Free a group whose actors have ended. Its actors are freed by their hosts.
void raft_hosted_destroy (raft_hosted_t **self_p);

// The order in which a group's actors are stopped: whoever waits for answers of another stops
// before that other.
void raft_hosted_actors (const raft_hosted_t *self, actor_t *actors[static RAFT_HOSTED_ACTORS]);

#endif // RAFT_NODE_INTERNAL_H
