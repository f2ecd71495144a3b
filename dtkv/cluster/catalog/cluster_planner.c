// Puts the phases of cluster_phases.h together for each goal.

#include "dtkv/cluster/catalog/cluster_planner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/cluster/catalog/cluster_phases.h"
#include "dtkv/cluster/catalog/cluster_score.h"

void cluster_steps_deinit (cluster_steps_t *self)
{
    free (self->steps);
    *self = (cluster_steps_t){0};
}

// Report the groups that are left alone because something is wrong with them.
static void s_report_unsettled (cluster_model_t *model, bool evens_out)
{
    for (size_t i = 0; i < model->groups_count; i++) {
        const cluster_model_group_t *group = &model->groups[i];
        const bool is_wanted = evens_out || group->voters_count < model->goal.replicas;
        if (!is_wanted || !group->is_tree || cluster_model_is_settled (group)) {
            continue;
        }
        // A node is often added because another has died, so the plan does not wait for that one.
        // But it must not be done while a group lacks a voter that the operator has asked for.
        const bool is_lasting = group->sick != CLUSTER_NOBODY && model->nodes[group->sick].is_down;
        const bool must_grow = group->voters_count < model->goal.replicas &&
                               cluster_model_place (group, model->newcomer) < 0;
        const bool waits = model->goal.kind == CLUSTER_PLAN_BALANCE || !is_lasting || must_grow;
        cluster_model_report_group (model, waits ? CLUSTER_VERDICT_WAIT : CLUSTER_VERDICT_OK,
                                    group);
    }
}

// The steps that the earlier phases have left also fill the emptiest nodes, so they are not added.
static void s_estimate (cluster_model_t *model, bool moves_replicas)
{
    cluster_score_rescale (model);
    size_t moves = moves_replicas ? cluster_score_steps_left (model, CLUSTER_LAYER_REPLICAS) : 0;
    size_t transfers = cluster_score_steps_left (model, CLUSTER_LAYER_LEADERS);
    // A third of the replicas that move are leaders, in groups of three.
    size_t left = moves + (transfers > moves / 3 ? transfers - moves / 3 : 0);
    model->steps->more = left > model->steps->more ? left : model->steps->more;
}

// One phase can make a step of an earlier phase possible, for example by freeing memory. So they
// are repeated until none finds a step, and only the reports of that last round count.
static void s_arrange (cluster_model_t *model)
{
    cluster_steps_t *steps = model->steps;
    const bool moves_replicas = !(model->goal.flags & CLUSTER_PLAN_LEADERS_ONLY);
    // With a single group there is no load to share, and its members are the operator's choice.
    const bool evens_out = model->goal.kind == CLUSTER_PLAN_BALANCE || model->groups_count > 1;
    size_t before;
    do {
        before = steps->count;
        steps->verdict = CLUSTER_VERDICT_OK;
        steps->why[0] = 0;
        model->reports = 0;
        s_report_unsettled (model, evens_out);
        if (model->goal.flags & CLUSTER_PLAN_SHRINK) {
            cluster_phase_resize (model, false);
        }
        cluster_phase_resize (model, true);
        if (evens_out && moves_replicas) {
            cluster_phase_separate_zones (model);
            cluster_phase_spread_replicas (model);
        }
        if (evens_out) {
            cluster_phase_prefer_zone (model);
            cluster_phase_spread_leaders (model);
        }
    } while (steps->count > before && steps->more == 0);
    if (steps->more > 0 && evens_out) {
        s_estimate (model, moves_replicas);
    }
}

static void s_plan (cluster_model_t *model)
{
    const cluster_goal_t *goal = &model->goal;
    if (goal->flags & CLUSTER_PLAN_EMPTY) {
        return;
    }
    if (goal->kind != CLUSTER_PLAN_ADD && goal->kind != CLUSTER_PLAN_BALANCE) {
        cluster_phase_evacuate (model);
    } else if (goal->kind == CLUSTER_PLAN_ADD &&
               model->nodes[model->newcomer].obstacle != CLUSTER_OBSTACLE_NONE) {
        cluster_model_report_obstacle (model, CLUSTER_VERDICT_WAIT, NULL, model->newcomer,
                                       model->nodes[model->newcomer].obstacle);
    } else {
        s_arrange (model);
    }
}

// cluster_model_step has checked each step against its group.
static void s_check_steps (const cluster_steps_t *steps, const cluster_goal_t *goal)
{
    dt_assert (steps->verdict == CLUSTER_VERDICT_OK || steps->why[0]);
    for (size_t i = 0; i < steps->count; i++) {
        const cluster_step_t *step = &steps->steps[i];
        const bool places = step->kind == CLUSTER_STEP_MOVE || step->kind == CLUSTER_STEP_ADD;
        dt_assert (step->kind != CLUSTER_STEP_REMOVE || goal->flags & CLUSTER_PLAN_SHRINK);
        dt_assert (!places || goal->kind == CLUSTER_PLAN_ADD || step->to != goal->node);
    }
}

void cluster_planner_plan_within (const cluster_catalog_t *catalog, const cluster_goal_t *goal,
                                  const cluster_planner_bounds_t *bounds, cluster_steps_t *steps)
{
    cluster_steps_deinit (steps);
    if (!cluster_goal_check (catalog, goal, steps->why)) {
        steps->verdict = CLUSTER_VERDICT_REFUSED;
        return;
    }
    if (goal->kind == CLUSTER_PLAN_SUBTREE) {
        return; // It moves no replicas.
    }
    cluster_model_t model;
    cluster_model_init (&model, catalog, goal, bounds, steps);
    s_plan (&model);
    if (model.reports > 1) {
        const size_t used = strlen (steps->why);
        snprintf (steps->why + used, sizeof steps->why - used, " (%zu more group%s affected)",
                  model.reports - 1, model.reports == 2 ? " is" : "s are");
    }
    if (steps->verdict == CLUSTER_VERDICT_REFUSED) {
        steps->count = steps->more = 0;
    }
    s_check_steps (steps, &model.goal);
    cluster_model_deinit (&model);
}
