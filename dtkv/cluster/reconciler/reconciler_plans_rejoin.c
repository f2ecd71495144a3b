// Replaces the nodes that have come back with another data directory (docs/design/cluster.md).
//
// The node that runs in a seat replaces the others of that seat. This one rule also covers a second
// loss during the plan, and the return of the old disk.

#include <string.h>

#include "dtkv/cluster/catalog/cluster_rejoin.h"
#include "dtkv/cluster/reconciler/reconciler_plans_internal.h"

enum {
    LOOK_MS = 1000,
    REST_MS = 60000, // Until a plan that has failed or was cancelled is submitted again.
};

// The name of a principal has no spaces, so no client's plan has this origin.
static const char s_origin[] = "a rejoining node";

static uint32_t s_heir (const reconciler_plans_t *self, uint32_t node_id)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    const cluster_node_t *node = cluster_catalog_node (view, node_id);
    return node ? cluster_rejoin_heir (view, node, self->port->rejoin_step) : 0;
}

// A plan that would wait for its successor for ever; 0 if there is none.
static uint64_t s_find_outdated (const reconciler_plans_t *self)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    for (size_t i = 0; i < view->plans_count; i++) {
        const cluster_plan_t *plan = &view->plans[i];
        if (plan->state <= CLUSTER_PLAN_RUNNING && strcmp (plan->asked_by, s_origin) == 0 &&
            s_heir (self, plan->goal.successor) != 0) {
            return plan->id;
        }
    }
    return 0;
}

static bool s_must_wait (const reconciler_plans_t *self, const cluster_goal_t *goal)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    const uint64_t now_ms = (uint64_t) self->port->env->wall_ms (self->port->env);
    for (size_t i = 0; i < view->plans_count; i++) {
        const cluster_plan_t *plan = &view->plans[i];
        const bool drains = reconciler_goal_drains (&plan->goal) == goal->node;
        const bool rests =
            drains && plan->goal.successor == goal->successor && now_ms - plan->ended_ms < REST_MS;
        if (cluster_plan_has_ended (plan) ? rests : drains) {
            return true;
        }
    }
    return false;
}

static int s_replace (reconciler_plans_t *self, uint32_t node_id)
{
    const cluster_goal_t goal = {
        .kind = CLUSTER_PLAN_REPLACE, .node = node_id, .successor = s_heir (self, node_id)};
    if (goal.successor == 0 || s_must_wait (self, &goal)) {
        return 0;
    }
    return reconciler_plans_submit (self, &goal, s_origin);
}

int reconciler_plans_rejoin (reconciler_plans_t *self)
{
    if (self->port->rejoin_step == 0 || fiber_now_ns () < self->rejoin_ns) {
        return 0;
    }
    self->rejoin_ns = fiber_now_ns () + RECONCILER_MS (LOOK_MS);
    const uint64_t outdated = s_find_outdated (self);
    if (outdated != 0) {
        return reconciler_plans_stop (self, outdated, false,
                                      "the new node has come back with another data directory");
    }
    int rc = 0;
    // Nodes may come and go while the fiber is suspended. One that is skipped is found next time.
    for (size_t i = 0; rc == 0 && i < reconciler_plans_view (self)->nodes_count; i++) {
        const cluster_node_t *node = &reconciler_plans_view (self)->nodes[i];
        rc = node->state == CLUSTER_NODE_ACTIVE ? s_replace (self, node->id) : 0;
    }
    return rc;
}
