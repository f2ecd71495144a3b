// fake_cluster - a cluster behind a reconciler_port_t, in virtual time.
//
// Its groups follow the protocol's rules for changes of members. It fails the test if the reconciler
// promotes a replica that has not caught up, deletes a member's replica, or omits made-from.

#ifndef FAKE_CLUSTER_H
#define FAKE_CLUSTER_H

#include "actors/fiber/fiber.h"
#include "dtkv/cluster/reconciler/reconciler_plans.h"
#include "transport/protocol/protocol_subtree.h"

#define FAKE_SECONDS(seconds) ((int64_t) ((seconds) * 1e9))

enum { FAKE_NODES = 8, FAKE_GROUPS = 10, FAKE_CATALOG = 0 }; // Ids are below these numbers.

typedef struct {
    uint32_t id; // 0 if there is no such group.
    uint64_t index;
    uint32_t leader;
    cluster_ids_t voters;
    cluster_ids_t observers;
    cluster_ids_t replicas;           // The nodes that have one.
    int64_t caught_up_ns[FAKE_NODES]; // When each replica has all entries.
    bool is_blank;                    // It has no keys, so its members may remove it.
    bool has_lost_path;               // It answers subtree_check with MOVED.
} fake_group_t;

typedef struct {
    fake_group_t groups[FAKE_GROUPS]; // By id, and the catalog's own group first.
    bool is_down[FAKE_NODES];
    uint32_t lacks_machine; // This node refuses group_add.
    uint32_t wary_node;     // This node does not trust the reconciler yet.
    uint32_t mute_node;     // This node reports, but its replicas never hear from a leader.
    uint32_t full_node;     // Leaders find this node's disk full, but its reports do not show it.
    int64_t catch_up_ns;    // How long a new replica takes.
    cluster_catalog_t catalog;

    // The latest move of a subtree out of group 1. The script moves it on by setting the phase.
    protocol_departure_t departure;
    uint64_t keys_arrived;    // What any other group reports of that move.
    uint32_t moves_begun;     // Requests that began a move.
    const char *move_refusal; // If not NULL, subtree_move is refused with this message.

    // The term ends at this suspension in the port, which alternately is before and after the effect
    // of a call or an edit. 0: never.
    uint32_t crash_at;
    uint32_t suspensions;
    uint32_t terms;

    uint32_t edits;                  // Those that changed the catalog.
    uint32_t calls;                  // Requests to nodes, and refreshes.
    uint32_t confirmations;          // Of those, config_commit, which writes to a group's log.
    uint32_t observers_max;          // The most that the data groups had together.
    int64_t transfer_ns;             // When the last transfer of a data group's leadership was.
    int64_t transfer_gap_ns;         // The shortest time between two of them.
    char reason[CLUSTER_TEXT_BYTES]; // Of the last refusal of a plan.
} fake_cluster_t;

extern fake_cluster_t fake;

// Run a script in a fiber. The data groups 1 to `groups` and the catalog's group are on the nodes 1, 2
// and 3. The nodes 4 and 5 are NEW. The reconciler starts when the script first suspends.
void fake_run (uint32_t groups, void (*script) (void));

// Give a group these voters, with their replicas. The first leads.
void fake_place (uint32_t group_id, cluster_ids_t voters);

// Send a request to the reconciler. Returns the result code, and on success the plan of the reply.
int fake_answer (uint32_t operation, const dt_buffer_t *body, cluster_plan_t *plan);
int fake_submit (cluster_goal_t goal, uint64_t token, bool is_dry_run, cluster_plan_t *plan);
int fake_cancel (uint64_t plan_id, bool is_dry_run);

// Submit a plan that must be accepted, and return its id.
uint64_t fake_start (cluster_goal_t goal);

const cluster_plan_t *fake_plan (uint64_t id);
uint32_t fake_node_state (uint32_t id);

// Wait until the plan has ended, and return its state.
uint32_t fake_finish (uint64_t plan_id);

void fake_sleep (double seconds);

// No group has an observer, and the nodes that are up have replicas of just their own groups.
void fake_assert_tidy (void);

#define FAKE_AWAIT(condition)                                                                      \
    for (int fake_tries = 0; !(condition); fake_sleep (0.01)) {                                    \
        ck_assert_msg (fake_tries++ < 60000, "still false after ten minutes: %s", #condition);     \
    }

#endif // FAKE_CLUSTER_H
