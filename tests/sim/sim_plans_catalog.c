// What must always hold for the catalog, checked whenever a node shows a new version of it:
// - The version of a node's copy never falls while the node runs.
// - A plan that was accepted stays in the catalog and only moves forward, and a request that is
//   repeated starts no second plan.
// - A plan that is done has reached its goal in the groups' real configurations.

#include <string.h>

#include "tests/sim/sim_plans_internal.h"

static bool s_is_older (uint32_t generation, uint64_t version, uint32_t than_generation,
                        uint64_t than_version)
{
    return generation != than_generation ? generation < than_generation : version < than_version;
}

// --- goals ---------------------------------------------------------------------------------------

// Whether the operator may have changed the group behind the plan's back. A group that was created
// on nodes that the reconciler has not heard from since counts as such a change.
static bool s_is_meddled_with (const sim_plans_t *self, const sim_plans_group_t *group,
                               const cluster_catalog_t *catalog, const cluster_plan_t *plan)
{
    for (size_t i = 0; i < SIM_PLANS_ASKS_MAX; i++) {
        if (self->asks[i].operation != 0 && self->asks[i].group_id == group->id) {
            return true;
        }
    }
    return group->by_hand_ns >= self->submits[plan->token - 1].submitted_ns ||
           !cluster_catalog_group (catalog, group->id);
}

static void s_check_group (sim_plans_t *self, const cluster_plan_t *plan,
                           const sim_plans_group_t *group)
{
    const cluster_goal_t *goal = &plan->goal;
    const char *name = cluster_plan_kind_name (goal->kind);
    if (goal->kind != CLUSTER_PLAN_ADD && goal->kind != CLUSTER_PLAN_BALANCE) {
        if (sim_members_all (&group->committed) & sim_nodes_of (goal->node)) {
            sim_fail (self, "plan %u (%s) is done, but node %u is a member of group %u",
                      (unsigned) plan->id, name, goal->node, group->id);
        }
        return;
    }
    // Nodes that have become active while the plan was ending need not have been used.
    uint32_t nodes =
        sim_nodes_count (self->submits[plan->token - 1].active &
                         sim_plans_in_state (self, CLUSTER_NODE_ACTIVE) & ~sim_plans_lost (self));
    uint32_t voters = sim_nodes_count (group->committed.voters);
    // Adding a node gives a group one more voter at most: that node.
    bool could_grow = goal->kind == CLUSTER_PLAN_ADD
                          ? !(group->committed.voters & sim_nodes_of (goal->node))
                          : goal->replicas <= nodes;
    if (voters < goal->replicas && could_grow) {
        sim_fail (self, "plan %u (%s) is done, but group %u has %u voters instead of %u",
                  (unsigned) plan->id, name, group->id, voters, goal->replicas);
    }
}

static void s_check_goal (sim_plans_t *self, const cluster_catalog_t *catalog,
                          const cluster_plan_t *plan)
{
    if (plan->token == 0 || plan->token > self->submits_count) {
        return; // The reconciler has made it itself, to balance continuously.
    }
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        const sim_plans_group_t *group = &self->groups[i];
        if (sim_plans_group_lives (self, group) &&
            !s_is_meddled_with (self, group, catalog, plan)) {
            s_check_group (self, plan, group);
        }
    }
    const cluster_node_t *node = cluster_catalog_node (catalog, plan->goal.node);
    bool removes =
        plan->goal.kind == CLUSTER_PLAN_REMOVE || plan->goal.kind == CLUSTER_PLAN_REPLACE;
    if (removes && node && node->state != CLUSTER_NODE_REMOVED) {
        sim_fail (self, "plan %u is done, but node %u is %s", (unsigned) plan->id, node->id,
                  cluster_node_state_name (node->state));
    }
}

// --- plans ---------------------------------------------------------------------------------------

static void s_see_plan (sim_plans_t *self, const cluster_catalog_t *catalog,
                        const cluster_plan_t *plan, const cluster_plan_t *before)
{
    if (before && before->state == plan->state && before->steps_done == plan->steps_done &&
        before->steps_count == plan->steps_count && strcmp (before->message, plan->message) == 0) {
        return;
    }
    sim_say (self, "plan %u (%s %u) is %s, %u of %u done, %u in progress: %s", (unsigned) plan->id,
             cluster_plan_kind_name (plan->goal.kind), plan->goal.node,
             cluster_plan_state_name (plan->state), plan->steps_done, plan->steps_total,
             plan->steps_count, plan->message);
    sim_plans_tempt (self, sim_plans_reconciler (self));
    if (cluster_plan_has_ended (plan) && !(before && cluster_plan_has_ended (before))) {
        self->totals->ends[plan->state]++;
        if (plan->state == CLUSTER_PLAN_DONE) {
            self->totals->plans[plan->goal.kind]++;
            s_check_goal (self, catalog, plan);
        }
    }
}

static void s_check_progress (sim_plans_t *self, const cluster_catalog_t *catalog,
                              const cluster_plan_t *before)
{
    const cluster_plan_t *plan = cluster_catalog_plan (catalog, before->id);
    bool has_made_way =
        catalog->plans_count == CLUSTER_PLANS_MAX && cluster_plan_has_ended (before);
    if (plan ? plan->token != before->token : !has_made_way) {
        sim_fail (self, "plan %u is lost", (unsigned) before->id);
    } else if (plan && (plan->state < before->state || plan->steps_done < before->steps_done ||
                        (cluster_plan_has_ended (before) && plan->state != before->state))) {
        sim_fail (self, "plan %u was %s after %u steps, and is now %s after %u",
                  (unsigned) plan->id, cluster_plan_state_name (before->state), before->steps_done,
                  cluster_plan_state_name (plan->state), plan->steps_done);
    }
}

static void s_check_tokens (sim_plans_t *self, const cluster_catalog_t *catalog)
{
    for (size_t i = 0; i < catalog->plans_count; i++) {
        const cluster_plan_t *plan = &catalog->plans[i];
        for (size_t k = 0; k < i && plan->token != 0; k++) {
            if (catalog->plans[k].token == plan->token) {
                sim_fail (self, "one request has started the plans %u and %u",
                          (unsigned) catalog->plans[k].id, (unsigned) plan->id);
            }
        }
        if (plan->token == SIM_PLANS_DRY_TOKEN) {
            sim_fail (self, "a dry run has started plan %u", (unsigned) plan->id);
        }
    }
}

// --- versions ------------------------------------------------------------------------------------

static void s_see_nodes (sim_plans_t *self, const cluster_catalog_t *catalog)
{
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        const cluster_node_t *before = cluster_catalog_node (&self->newest, node->id);
        const char *state = cluster_node_state_name (node->state);
        if (before && before->state == node->state) {
            continue;
        }
        sim_say (self, "the catalog has node %u as %s", node->id, state);
        bool returns = before && before->state == CLUSTER_NODE_REMOVED &&
                       catalog->generation == self->newest.generation;
        if (returns || (node->id == self->stranger && node->state != CLUSTER_NODE_NEW)) {
            sim_fail (self, "node %u must not be trusted, but has become %s", node->id, state);
        }
    }
}

static bool s_is_news (const sim_plans_t *self, uint32_t generation, uint64_t version)
{
    return s_is_older (self->newest.generation, self->newest.version, generation, version);
}

static bool s_has_step (const cluster_catalog_t *catalog, uint64_t plan_id,
                        const cluster_step_t *step)
{
    const cluster_plan_t *plan = cluster_catalog_plan (catalog, plan_id);
    for (uint32_t i = 0; plan && i < plan->steps_count; i++) {
        if (memcmp (&plan->steps[i], step, sizeof *step) == 0) {
            return true;
        }
    }
    return false;
}

// Nobody can undo a step whose record was lost together with the catalog's quorum.
static void s_note_lost_steps (sim_plans_t *self, const cluster_catalog_t *rebuilt)
{
    for (size_t i = 0; i < self->newest.plans_count; i++) {
        const cluster_plan_t *plan = &self->newest.plans[i];
        for (const cluster_step_t *step = plan->steps; step < plan->steps + plan->steps_count;
             step++) {
            self->groups[step->group - 1].has_lost_step |= !s_has_step (rebuilt, plan->id, step);
        }
    }
}

// A step may end before its node can be told to delete the replica. That record can be lost too.
static void s_note_lost_leftovers (sim_plans_t *self, const cluster_catalog_t *rebuilt)
{
    for (size_t i = 0; i < self->newest.groups_count; i++) {
        const cluster_group_t *before = &self->newest.groups[i];
        const cluster_group_t *after = cluster_catalog_group (rebuilt, before->id);
        for (uint32_t k = 0; k < before->leftovers.count; k++) {
            uint32_t id = before->leftovers.ids[k];
            if (!after || !cluster_ids_has (&after->leftovers, id)) {
                self->groups[before->id - 1].forgotten |= sim_nodes_of (id);
            }
        }
    }
}

static void s_see_catalog (sim_plans_t *self, const cluster_catalog_t *catalog)
{
    const cluster_catalog_t *before = &self->newest;
    bool continues = catalog->generation == before->generation;
    if (!continues) {
        sim_say (self, "generation %u of the catalog, in group %u", catalog->generation,
                 catalog->group.id);
        s_note_lost_steps (self, catalog);
        s_note_lost_leftovers (self, catalog);
        self->totals->rebuilds += before->generation != 0;
    }
    s_see_nodes (self, catalog);
    s_check_tokens (self, catalog);
    // A rebuilt catalog starts from some node's copy, which may lack the latest changes.
    for (size_t i = 0; i < before->plans_count && continues; i++) {
        s_check_progress (self, catalog, &before->plans[i]);
    }
    for (size_t i = 0; i < catalog->plans_count && continues; i++) {
        const cluster_plan_t *plan = &catalog->plans[i];
        s_see_plan (self, catalog, plan, cluster_catalog_plan (before, plan->id));
    }
    cluster_catalog_copy (&self->newest, catalog);
}

static void s_look_at_copy (sim_plans_t *self, uint32_t node_id, cluster_actor_t *actor)
{
    sim_plans_node_t *known = &self->nodes[node_id];
    cluster_summary_t summary = cluster_actor_summary (actor);
    if (s_is_older (summary.generation, summary.version, known->generation, known->version)) {
        sim_fail (self, "node %u had version %u.%u of the catalog, and now has %u.%u", node_id,
                  known->generation, (unsigned) known->version, summary.generation,
                  (unsigned) summary.version);
    }
    if (known->generation == summary.generation && known->version == summary.version) {
        return;
    }
    known->generation = summary.generation;
    known->version = summary.version;
    cluster_catalog_t copy = {0};
    cluster_actor_copy (actor, &copy);
    known->removed = 0;
    for (size_t i = 0; i < copy.nodes_count; i++) {
        const cluster_node_t *node = &copy.nodes[i];
        known->removed |= node->state == CLUSTER_NODE_REMOVED ? sim_nodes_of (node->id) : 0;
    }
    if (s_is_news (self, summary.generation, summary.version)) {
        s_see_catalog (self, &copy);
    }
    cluster_catalog_deinit (&copy);
}

void sim_plans_catalog_look (sim_plans_t *self, const sim_cluster_node_t *node)
{
    sim_plans_node_t *known = &self->nodes[node->id];
    cluster_actor_t *actor =
        sim_cluster_node_up (node) ? sim_node_cluster_actor (node->node) : NULL;
    const cluster_catalog_t *view = actor ? cluster_actor_view (actor) : NULL;
    if (view && !known->is_reconciler) {
        sim_say (self, "node %u is the reconciler", node->id);
        self->totals->reconcilers++;
    }
    known->is_reconciler = view != NULL;
    if (view && s_is_news (self, view->generation, view->version)) {
        s_see_catalog (self, view);
    }
    if (actor) {
        s_look_at_copy (self, node->id, actor);
    } else {
        known->generation = 0;
        known->version = 0;
        known->removed = 0;
    }
}
