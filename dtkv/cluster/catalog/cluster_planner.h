// cluster_planner - derives the steps that take a cluster from its present state to a goal.
//
// The planner is deterministic and does no I/O. A dry run and the reconciler call the same function.
// The reconciler carries out the first few steps and plans again, so a plan follows whatever else
// happens to the cluster.
//
// No step lowers the fault tolerance of a group, unless the goal has CLUSTER_PLAN_SHRINK. Once the
// steps are done, planning the same goal again gives no steps.

#ifndef CLUSTER_PLANNER_H
#define CLUSTER_PLANNER_H

#include "dtkv/cluster/catalog/cluster_catalog.h"

typedef enum {
    CLUSTER_VERDICT_OK,      // The steps reach the goal. No steps: it has been reached.
    CLUSTER_VERDICT_WAIT,    // The steps can be done now. The rest has to wait, as `why` says.
    CLUSTER_VERDICT_REFUSED, // The goal is not valid or cannot be reached, as `why` says. No steps.
} cluster_verdict_t;

// All zero is empty.
typedef struct {
    cluster_verdict_t verdict;
    cluster_step_t *steps; // Owned. Steps of one group must be done in this order.
    size_t count;
    size_t more; // An estimate of the steps that `steps_max` left out; 0 only if there are none.
    char why[CLUSTER_TEXT_BYTES]; // With OK, this may hold a warning.
} cluster_steps_t;

void cluster_steps_deinit (cluster_steps_t *self);

// A whole plan for thousands of groups takes too long for one turn of a serving thread. These are
// two ways to bound the work. All zero sets no bounds.
typedef struct {
    size_t steps_max; // Stop after this many steps, and estimate the rest. 0: no limit.
    // If not NULL, this is called after each slice of about a millisecond, and may suspend the
    // fiber. The catalog and the goal are not read again after its first call.
    void (*pause) (void *context);
    void *context;
} cluster_planner_bounds_t;

// Replace the contents of `steps` by those for the data groups. `catalog` has its observed fields.
// A node that the goal admits may still be NEW, and a node that it drains may still be ACTIVE.
// The steps are the first ones of the whole plan. A goal is refused whatever the bounds, but a reason
// to wait may not be found until its step is among the first.
void cluster_planner_plan_within (const cluster_catalog_t *catalog, const cluster_goal_t *goal,
                                  const cluster_planner_bounds_t *bounds, cluster_steps_t *steps);

// The next step that the catalog's own group needs: it should have up to five voters, on active
// nodes in different zones. False if it needs none, or none is possible now. A node in `avoided`
// gets a replica only if no other node can take it.
bool cluster_planner_tend_catalog (const cluster_catalog_t *catalog, const cluster_ids_t *avoided,
                                   cluster_step_t *step);

// Change a catalog as a finished step would. The step may have begun, or be finished already. If a
// leader's replica moves, the new replica is taken to lead.
void cluster_planner_assume (cluster_catalog_t *catalog, const cluster_step_t *step);

// A step in words, such as "group 7: move the replica from node 1 to node 4".
void cluster_step_describe (const cluster_step_t *step, char text[CLUSTER_TEXT_BYTES]);

#endif // CLUSTER_PLANNER_H
