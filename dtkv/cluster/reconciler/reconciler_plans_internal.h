// reconciler_plans_internal - what the files of reconciler_plans share.
//
//     reconciler_plans.c            the fibers, and which plan has its turn
//     reconciler_plans_requests.c   submitting and cancelling, and continuous balancing
//     reconciler_plans_rejoin.c     plans for nodes that have lost their disks
//     reconciler_plans_life.c       the states of a plan and of its nodes, and its message
//     reconciler_plans_turn.c       one turn of a running plan: planning, and starting steps
//     reconciler_plans_subtree.c    a plan that moves a subtree
//     reconciler_plans_upkeep.c     the catalog's own group, and leftover replicas

#ifndef RECONCILER_PLANS_INTERNAL_H
#define RECONCILER_PLANS_INTERNAL_H

#include "actors/fiber/fiber.h"
#include "dtkv/cluster/catalog/cluster_planner.h"
#include "dtkv/cluster/reconciler/reconciler_step.h"

#define RECONCILER_MS(ms) (INT64_C (1000000) * (ms))

// A fiber that carries out one step of a plan.
typedef struct reconciler_worker {
    reconciler_plans_t *plans;
    fiber_t *fiber;
    int64_t started_ns;
    reconciler_step_t step;
    struct reconciler_worker *next; // Started later.
} reconciler_worker_t;

// What this reconciler remembers of a plan that has not ended. Losing it only costs time.
typedef struct {
    uint64_t id;            // 0 if the slot has never been used.
    cluster_steps_t agenda; // The planner's last steps. The kind of those that have started is 0.
    size_t agenda_left;     // How many of them have not started.
    int64_t replan_ns;      // The agenda is used until then.
    bool is_view_current;   // No step has ended since the view was last refreshed.
    uint64_t steps_started; // By this reconciler.
    uint64_t steps_max;     // The plan fails if it starts more steps than this.
    int64_t refused_ns;     // Since when the planner refuses the goal; 0 if it does not.
    int64_t turn_ns;        // Until then no other plan goes first, even if this one waits.
    int64_t pause_ns;       // Until then it starts no step, because one was given up.
    uint32_t setbacks;      // How often steps were given up since one was last done.
    int64_t setback_ns;     // When the last of those was counted.
    char setback[CLUSTER_TEXT_BYTES];   // Why that step was given up.
    char waits_for[CLUSTER_TEXT_BYTES]; // Why it starts no step; empty if it does not wait.
    char reason[CLUSTER_TEXT_BYTES];    // What its message is to say that it waits for.
    int64_t reason_ns;                  // Since when that has been the reason.
    int64_t reported_ns;                // When its message last gave the reason of the moment.
    int64_t warned_ns;                  // When that was last logged.
    uint64_t keys_arrived;              // Of a subtree, when the target was last asked.
    int64_t percent_ns;                 // A subtree's progress is not recorded again before then.
    bool is_outdated;                   // See reconciler_plans_locate.
} reconciler_run_t;

// What this reconciler remembers of a group that was created for a move which did not take place.
typedef struct {
    uint64_t plan_id;   // 0 if the slot has never been used.
    bool is_judged;     // The group has been found to be unused, in use or gone.
    bool has_begun;     // A node has removed its replica.
    cluster_ids_t left; // The nodes that have yet to do so.
} reconciler_target_t;

struct reconciler_plans {
    const reconciler_port_t *port;
    reconciler_run_t runs[CLUSTER_PLANS_MAX];
    reconciler_target_t targets[CLUSTER_PLANS_MAX];
    reconciler_worker_t *workers; // The oldest first.
    uint32_t fibers_count;        // Workers and other fibers that have not ended.
    uint64_t current_id;          // The plan that had the last turn.
    uint32_t swept_group;         // No step may touch this group now; 0 if there is none.
    cluster_ids_t lacking;        // The catalog's voters that are up but not healthy.
    int64_t lacking_ns;           // Since when that set has been the same.
    cluster_ids_t avoided; // The nodes that have just failed to take a replica of the catalog.
    int64_t transfer_ns;   // No transfer of leadership starts before then.
    int64_t balance_ns;    // Continuous balancing looks at the cluster next then.
    int64_t rejoin_ns;     // It looks for rejoining nodes next then.
};

static inline const cluster_catalog_t *reconciler_plans_view (const reconciler_plans_t *self)
{
    return self->port->view (self->port->self);
}

// The functions below that return an int suspend the fiber, and return 0 or an error of the port.

// Start a worker for each of the plan's recorded steps that has none.
void reconciler_plans_start_workers (reconciler_plans_t *self, uint64_t plan_id);

// The plan that has a step in progress on the group; 0 if there is none.
uint64_t reconciler_plans_holder (const cluster_catalog_t *catalog, uint32_t group_id);

// Let other fibers run. This is the planner's `pause`.
void reconciler_plans_pause (void *context);

// Whether continuous balancing has submitted the plan.
bool reconciler_plan_is_automatic (const cluster_plan_t *plan);

// Submit a plan if continuous balancing is on and due, or cancel that plan if it is in the way.
int reconciler_plans_balance (reconciler_plans_t *self);

// Submit a plan as a client would. A goal that is refused is no error, and starts no plan.
int reconciler_plans_submit (reconciler_plans_t *self, const cluster_goal_t *goal,
                             const char *asked_by);

// Submit or cancel the plans for rejoining nodes, if nodes may rejoin.
int reconciler_plans_rejoin (reconciler_plans_t *self);

// The node that a goal admits, and the node that it empties; 0 if there is none.
uint32_t reconciler_goal_admits (const cluster_goal_t *goal);
uint32_t reconciler_goal_drains (const cluster_goal_t *goal);

// Give the goal's nodes the states that they have while its plan runs.
void reconciler_goal_begin (const cluster_goal_t *goal, cluster_catalog_t *draft);

// Move a plan from QUEUED to RUNNING. For a running plan, mark its node as DRAINING again.
int reconciler_plans_begin (reconciler_plans_t *self, const reconciler_run_t *run);

// Have the steps of a plan undone, so that it ends as FAILED or CANCELLED with this message.
int reconciler_plans_stop (reconciler_plans_t *self, uint64_t plan_id, bool has_failed,
                           const char *message);

// End a plan that has no steps in progress: as DONE if it is RUNNING.
int reconciler_plans_end (reconciler_plans_t *self, uint64_t plan_id);

// End a plan that moves a subtree. With a NULL `cause`, the message keeps the cause that it has.
int reconciler_plans_end_as (reconciler_plans_t *self, uint64_t plan_id, cluster_plan_state_t state,
                             const char *cause);

// The move of a queued plan, with the groups that it has after the plans that have ended meanwhile.
// `is_outdated`: its client has also missed the plans that had just ended when it submitted this one.
cluster_subtree_t reconciler_plans_locate (const cluster_catalog_t *catalog,
                                           const cluster_plan_t *plan, bool is_outdated);

// Begin a queued plan that moves a subtree, unless it has to wait for another one.
int reconciler_plans_begin_subtree (reconciler_plans_t *self, reconciler_run_t *run);

// Start, follow or cancel the move of a subtree, whose plan is RUNNING or CANCELLING.
int reconciler_plans_follow_subtree (reconciler_plans_t *self, reconciler_run_t *run);

// Remove the unused groups that were created for moves which have failed or been cancelled since a
// wall-clock time. What cannot be done now is left to the next call.
int reconciler_plans_drop_targets (reconciler_plans_t *self, uint64_t since_ms);

// Keep the plan's message in line with what it waits for, which is empty if it does not wait.
int reconciler_plans_report (reconciler_plans_t *self, reconciler_run_t *run, const char *reason);

// Let a running plan do what it can do now.
int reconciler_plans_turn (reconciler_plans_t *self, reconciler_run_t *run);

// Take note that one of the plan's steps has ended.
void reconciler_run_note_step (reconciler_run_t *run, const reconciler_worker_t *worker);

// These run until the term is over.
void reconciler_plans_tend (reconciler_plans_t *self);
void reconciler_plans_sweep (reconciler_plans_t *self);

#endif // RECONCILER_PLANS_INTERNAL_H
