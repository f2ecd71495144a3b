// sim_plans_internal - what the files of sim_plans share.
//
//     sim_plans.c           a run and its phases
//     sim_plans_ask.c       the operator's requests, which get lost and are repeated
//     sim_plans_operator.c  what the operator asks of the cluster as a whole
//     sim_plans_hand.c      what the operator does to single groups, "by hand"
//     sim_plans_faults.c    faults that are aimed at plans and at the catalog
//     sim_plans_groups.c    the real state of the groups, and what must always hold for it
//     sim_plans_catalog.c   what must always hold for the catalog
//     sim_plans_order.c     what must hold once the faults have stopped

#ifndef SIM_PLANS_INTERNAL_H
#define SIM_PLANS_INTERNAL_H

#include "dtkv/cluster/catalog/cluster_wire.h"
#include "tests/sim/sim_director.h"
#include "tests/sim/sim_plans.h"

enum {
    SIM_PLANS_ASKS_MAX = 48,     // Requests of the operator that are open together.
    SIM_PLANS_SUBMITS_MAX = 200, // Plans that the operator submits in a run.
    SIM_PLANS_DRY_TOKEN = 1000,  // The token of all dry runs.
    SIM_PLANS_CATALOGS_MAX = 16, // Catalog groups in a run.
};

typedef struct sim_plans sim_plans_t;

// What is really true of a group, as seen from outside the nodes.
typedef struct {
    uint32_t id;
    sim_members_t committed; // The newest configuration that is known to be committed.
    sim_members_t latest;    // That of the newest leader; it may yet be rolled back.
    uint64_t term;           // Of that leader.
    uint64_t joined[SIM_CLUSTER_NODES_MAX + 1]; // The entry that last made each node a member.
    sim_nodes_t hosts;                          // These nodes have a replica on their disks.
    sim_nodes_t caught_up;     // These have stored the log up to the entry that made them members.
    sim_nodes_t sound[2];      // At the last look, the voters of each half that had caught up.
    sim_nodes_t may_drop;      // The operator has asked to remove these without a successor.
    sim_nodes_t by_hand;       // The operator's own commands may have left a replica on these.
    int64_t by_hand_ns;        // The last time that such a command may have taken effect.
    bool has_lost_step;        // A rebuilt catalog knows nothing of a step that had begun on it.
    sim_nodes_t forgotten;     // A rebuilt catalog does not list the replicas left on these.
    sim_nodes_t founders;      // The first voters. Empty until the operator creates the group.
    sim_cluster_check_t *raft; // Owned. Only for a catalog group; the world checks the others.
} sim_plans_group_t;

// What is known of a node.
typedef struct {
    const char *zone;       // Static; NULL if it has none.
    uint32_t generation;    // Of the newest catalog that it has shown in this life.
    uint64_t version;       // Of the same catalog.
    bool is_reconciler;     // At the last look.
    sim_nodes_t removed;    // The nodes that its copy has as removed.
    sim_nodes_t contacts;   // For a node that joins: the members that its settings name.
    raft_config_t settings; // The same nodes, with their addresses.
    bool has_old_addresses; // Other nodes have moved since its settings were written.
    bool gets_addresses;    // The operator corrects its settings before its next start.
} sim_plans_node_t;

// A plan that the operator has submitted. Its token is its place in the list, counted from 1.
typedef struct {
    cluster_goal_t goal;
    int64_t submitted_ns;
    sim_nodes_t active;  // The nodes that were active then.
    uint64_t id;         // As the operator was told; 0 if it was not.
    uint32_t generation; // The newest one that had been seen when the plan was first submitted.
} sim_plans_submit_t;

typedef struct sim_plans_ask sim_plans_ask_t;

// Takes the final reply to a request; `reply` is NULL if the operator has given up.
typedef void (sim_plans_done_fn) (sim_plans_t *self, const sim_plans_ask_t *ask,
                                  const protocol_reply_t *reply);

// A request of the operator.
struct sim_plans_ask {
    uint32_t operation;      // 0 marks a free place.
    uint32_t group_id;       // 0 for an operation on the cluster.
    uint32_t node_id;        // The node to ask; 0 means that any node will do.
    uint32_t subject;        // A number for `done`.
    bool insists;            // It is repeated until it is answered or its node is lost.
    dt_buffer_t body;        // Owned.
    sim_plans_done_fn *done; // May be NULL.
    uint64_t serial;         // All attempts share it.
    uint32_t attempts;       // So far.
    uint32_t hint;           // The node that the last refusal has named; 0 if none.
    int64_t again_ns;        // When the next attempt is due.
};

struct sim_plans {
    sim_cluster_t *cluster; // Owned.
    sim_cluster_director_t director;
    sim_plans_totals_t *totals;
    dt_random_t random; // For the operator's decisions.

    sim_plans_node_t nodes[SIM_CLUSTER_NODES_MAX + 1];  // By id.
    sim_plans_group_t groups[SIM_CLUSTER_GROUPS_MAX];   // By id - 1.
    sim_plans_group_t catalogs[SIM_PLANS_CATALOGS_MAX]; // In the order in which they were seen.
    uint32_t catalogs_count;
    cluster_catalog_t newest; // The newest catalog that any node has shown.
    uint32_t stranger;        // A node that nobody ever adds; 0 if there is none.
    sim_nodes_t may_shrink;   // The operator has allowed to drop their replicas.

    sim_plans_ask_t asks[SIM_PLANS_ASKS_MAX];
    uint64_t serials; // Requests so far.
    sim_plans_submit_t submits[SIM_PLANS_SUBMITS_MAX];
    uint32_t submits_count;
    uint32_t repairs;     // Plans that were submitted to get rid of lost machines.
    int64_t operator_ns;  // When the operator has its next idea.
    int64_t pause_ns;     // The longest time between two ideas.
    uint32_t kept_groups; // The operator never removes a group with an id up to this.
    bool works_by_hand;   // The operator also uses the commands for single groups.
    bool loses_machines;  // Machines are lost for good in this run.

    uint32_t aims_one_in; // A fault follows one in so many moments of a step; 0: never.
    uint32_t target;      // The node that the next fault hits; 0 if it is not decided.
};

static inline uint32_t sim_nodes_count (sim_nodes_t nodes)
{
    return (uint32_t) __builtin_popcount (nodes);
}

static inline sim_nodes_t sim_members_all (const sim_members_t *members)
{
    return members->voters | members->next_voters | members->observers;
}

typedef struct {
    uint32_t least, most;
} sim_plans_range_t;

// sim_plans.c
// Take over a new world, and draw its nodes, its faults and so many groups.
sim_plans_t *sim_plans_new (sim_cluster_t *cluster, sim_plans_totals_t *totals,
                            sim_plans_range_t groups, dt_random_t *swarm);
// End the run, as sim_cluster_destroy does.
void sim_plans_destroy (sim_plans_t **self_p, sim_result_t *result);
// Phases without faults: the catalog is lost and rebuilt; time passes until all is in order.
void sim_plans_outage (sim_plans_t *self);
void sim_plans_await_order (sim_plans_t *self);
// Restart the nodes that need it after a disk has failed.
void sim_plans_restart_failed (sim_plans_t *self);
bool sim_plans_chance (sim_plans_t *self, uint64_t one_in);
// One of the nodes, by chance; 0 if the set is empty.
uint32_t sim_plans_any (sim_plans_t *self, sim_nodes_t nodes);
// The nodes that run now, and those that are gone for good.
sim_nodes_t sim_plans_up (const sim_plans_t *self);
sim_nodes_t sim_plans_lost (const sim_plans_t *self);
// The nodes that are in this state in the newest catalog.
sim_nodes_t sim_plans_in_state (const sim_plans_t *self, cluster_node_state_t state);
// The node that is the reconciler of the newest catalog, or believes so; 0 if there is none.
uint32_t sim_plans_reconciler (const sim_plans_t *self);
// Start one more node, which has no group. False if there is no further id.
bool sim_plans_add_node (sim_plans_t *self);

// sim_plans_ask.c
// Open a request. Takes over its body.
void sim_plans_ask (sim_plans_t *self, const sim_plans_ask_t *ask);
// The operation that a reply to the operator belongs to.
uint32_t sim_plans_operation_of (const protocol_reply_t *reply);
// How many requests are open.
uint32_t sim_plans_asks_open (const sim_plans_t *self);
// Send the attempts that are due, and return when the next will be.
int64_t sim_plans_asks_act (sim_plans_t *self);
void sim_plans_asks_take (sim_plans_t *self, const protocol_reply_t *reply);

// sim_plans_operator.c
// Do one thing, by chance.
void sim_plans_operate (sim_plans_t *self);
void sim_plans_submit (sim_plans_t *self, const cluster_goal_t *goal);
// Submit a plan that gets rid of a lost machine, if there is one that has no such plan.
void sim_plans_repair (sim_plans_t *self);
// Add a node that has a replica which the catalog cannot look after while the node is new.
void sim_plans_add_left_out (sim_plans_t *self);
// `group rm --force` for a group that has lost most of its voters while it was being removed. The catalog
// cannot tell it from a group that still serves behind a partition.
void sim_plans_abandon_remains (sim_plans_t *self);
void sim_plans_rebuild (sim_plans_t *self);
// Check a reply to plan_submit that has accepted a plan, even if it comes late.
void sim_plans_see_accepted (sim_plans_t *self, const protocol_reply_t *reply);

// sim_plans_hand.c
// Create the next group that does not exist yet, on some of these nodes.
void sim_plans_create_group (sim_plans_t *self, sim_nodes_t nodes);
// Use one of the commands for single groups, by chance.
void sim_plans_work_by_hand (sim_plans_t *self);
// Repeat `group rm` for the members that still have a removed group.
void sim_plans_finish_removals (sim_plans_t *self);
// Abort each `member add` whose new member is lost or has no replica, as a waiting plan advises,
// and remove that member.
void sim_plans_abort_hopeless (sim_plans_t *self);

// sim_plans_faults.c
// A step has reached a delicate moment at this node. By chance, a fault follows at once.
void sim_plans_tempt (sim_plans_t *self, uint32_t node_id);
uint32_t sim_plans_aim (sim_plans_t *self);
// Lose a machine for good, if every group survives that.
void sim_plans_lose_any (sim_plans_t *self);
// Switch a machine off for good.
void sim_plans_switch_off (sim_plans_t *self, uint32_t node_id);
// Destroy the catalog group's replicas on a majority of its voters. False if that is not possible now.
bool sim_plans_lose_catalog (sim_plans_t *self);
// Have a node that is not trusted call another.
void sim_plans_intrude (sim_plans_t *self, uint32_t node_id);

// sim_plans_groups.c
void sim_plans_groups_look (sim_plans_t *self, const sim_cluster_node_t *node);
void sim_plans_groups_told (sim_plans_t *self, uint32_t from, uint32_t to, const peer_part_t *part);
// The real state of the newest catalog's own group; NULL if there is no catalog.
const sim_plans_group_t *sim_plans_catalog_group (const sim_plans_t *self);
// Whether the operator has created this data group and has not begun to remove it.
bool sim_plans_group_lives (const sim_plans_t *self, const sim_plans_group_t *group);

// sim_plans_catalog.c
void sim_plans_catalog_look (sim_plans_t *self, const sim_cluster_node_t *node);

// sim_plans_order.c
// Whether all is as it must be some time after the last fault. If not, `why` says what is wrong.
bool sim_plans_is_in_order (const sim_plans_t *self, char why[SIM_WHY_BYTES]);
// The same for the mount points, once the clients have stopped changing them.
bool sim_plans_lists_mounts (const sim_plans_t *self, char why[SIM_WHY_BYTES]);

#endif // SIM_PLANS_INTERNAL_H
