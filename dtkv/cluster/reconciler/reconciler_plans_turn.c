// One turn of a plan: ask the planner for steps, start the next of them, or end the plan.

#include <inttypes.h>
#include <string.h>

#include "base/dt_planted.h"
#include "dtkv/cluster/reconciler/reconciler_plans_internal.h"

enum {
    MOVES_DEFAULT = 2,
    AGENDA_STEPS_MAX = 64,
    SETBACKS_MAX = 6, // A plan fails when its steps were given up this often in a row.
};

// Planning a large cluster is expensive, so the planner's steps are used for a while.
#define AGENDA_NS RECONCILER_MS (2000)
// A plan that waits looks at the cluster this often.
#define LOOK_NS RECONCILER_MS (500)
// A plan keeps its turn through a wait of this length, such as an election.
#define TURN_NS RECONCILER_MS (3000)
// Each transfer of leadership holds up its group's clients briefly, and has them reconnect.
#define TRANSFER_PACE_NS RECONCILER_MS (100)
// The pause after a step was given up. It doubles each time.
#define PAUSE_NS RECONCILER_MS (250)
// The pause after a step has found its target's disk full. Each attempt may fill that disk again.
#define BACK_OFF_NS RECONCILER_MS (30000)
// A refusal has to last this long to fail a plan, so that a node can restart meanwhile.
#define REFUSED_NS RECONCILER_MS (15000)

typedef struct {
    const reconciler_run_t *run;
    cluster_step_t step;
} s_start_t;

// The plan if it is still running, which has to be checked after each suspension.
static const cluster_plan_t *s_running (const reconciler_plans_t *self, const reconciler_run_t *run)
{
    const cluster_plan_t *plan = cluster_catalog_plan (reconciler_plans_view (self), run->id);
    return plan && plan->state == CLUSTER_PLAN_RUNNING ? plan : NULL;
}

void reconciler_run_note_step (reconciler_run_t *run, const reconciler_worker_t *worker)
{
    const int64_t now_ns = fiber_now_ns ();
    run->is_view_current = false;
    if (worker->step.is_done) {
        run->setbacks = 0;
        run->turn_ns = now_ns + TURN_NS;
        run->replan_ns = run->agenda_left == 0 ? 0 : run->replan_ns;
        return;
    }
    run->replan_ns = 0;
    // Steps that ran side by side were probably given up for one cause, and count once.
    if (worker->step.setback[0] && worker->started_ns >= run->setback_ns) {
        run->setback_ns = now_ns;
        run->pause_ns = now_ns + (PAUSE_NS << run->setbacks);
        run->setbacks += run->setbacks < SETBACKS_MAX;
        run->turn_ns = 0;
        reconciler_format (run->setback, sizeof run->setback, "%s", worker->step.setback);
    }
    if (worker->step.backs_off) {
        run->pause_ns = now_ns + BACK_OFF_NS;
    }
}

// A step that is stuck copies nothing. Counting it would let two groups without a leader hold up
// the repair of all the others.
static bool s_may_start_step (const reconciler_plans_t *self, const cluster_plan_t *plan)
{
    uint32_t moves_max = reconciler_plans_view (self)->settings.moves_max;
    uint32_t moves = 0;
    for (const reconciler_worker_t *worker = self->workers; worker; worker = worker->next) {
        moves += worker->step.step.kind != CLUSTER_STEP_LEAD && !worker->step.is_stuck;
    }
    return plan->steps_count < CLUSTER_STEPS_MAX && moves < (moves_max ? moves_max : MOVES_DEFAULT);
}

// Plan from the state in which the steps of `before` are done. They are those that were in
// progress before the view was refreshed: the view may not show one that has ended since.
static void s_ask_planner (const reconciler_plans_t *self, reconciler_run_t *run,
                           const cluster_plan_t *before)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    cluster_catalog_t assumed = {0};
    if (before->steps_count > 0) {
        cluster_catalog_copy (&assumed, view);
        for (uint32_t i = 0; i < before->steps_count; i++) {
            cluster_planner_assume (&assumed, &before->steps[i]);
        }
    }
    const cluster_planner_bounds_t bounds = {.steps_max = AGENDA_STEPS_MAX,
                                             .pause = reconciler_plans_pause};
    cluster_planner_plan_within (before->steps_count > 0 ? &assumed : view, &before->goal, &bounds,
                                 &run->agenda);
    cluster_catalog_deinit (&assumed);
    if (dt_planted (DT_PLANTED_DONE_WITH_GROUP_LEFT) && run->agenda.count == 1) {
        run->agenda.count = 0;
    }
    run->agenda_left = run->agenda.count;
    // The limit leaves ample space for planning again, but ends a plan that goes round in circles.
    uint64_t steps_max =
        4 * ((uint64_t) run->agenda.count + run->agenda.more + before->steps_count) + 32;
    run->steps_max = steps_max > run->steps_max ? steps_max : run->steps_max;
}

// The planner leaves a member alone that another plan is still adding, although that step may be undone.
static bool s_has_settled (const cluster_catalog_t *view, const cluster_goal_t *goal,
                           reconciler_run_t *run)
{
    for (size_t i = 0; i < view->groups_count; i++) {
        const cluster_group_t *group = &view->groups[i];
        if ((group->is_changing || group->voters.count < goal->replicas) &&
            (goal->node == 0 || cluster_group_has (group, goal->node)) &&
            reconciler_plans_holder (view, group->id) != 0) {
            reconciler_format (run->waits_for, sizeof run->waits_for,
                               "another plan is changing the members of group %u", group->id);
            return false;
        }
    }
    return true;
}

// Whether the goal is reached, given that the planner has no more steps. If not, say what is missing.
static bool s_is_reached (const cluster_catalog_t *view, const cluster_goal_t *goal,
                          reconciler_run_t *run)
{
    const uint32_t node_id = reconciler_goal_drains (goal);
    if (node_id == 0) {
        return s_has_settled (view, goal, run);
    }
    for (size_t i = 0; i < view->groups_count && !dt_planted (DT_PLANTED_DONE_WITH_GROUP_LEFT);
         i++) {
        if (cluster_group_has (&view->groups[i], node_id)) {
            reconciler_format (run->waits_for, sizeof run->waits_for,
                               "node %u is still a member of group %u", node_id,
                               view->groups[i].id);
            return false;
        }
    }
    // The operator may switch the node off next, which must not cost the catalog its quorum.
    if (cluster_group_has (&view->group, node_id) || view->tending.from == node_id ||
        view->tending.to == node_id) {
        reconciler_format (run->waits_for, sizeof run->waits_for,
                           "node %u has yet to leave the catalog's group", node_id);
        return false;
    }
    return true;
}

// Act on a verdict that comes without steps. `is_fresh`: the view has just been refreshed.
static int s_conclude (reconciler_plans_t *self, reconciler_run_t *run, const cluster_plan_t *plan,
                       bool is_fresh)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    const cluster_node_t *node = cluster_catalog_node (view, plan->goal.node);
    cluster_verdict_t verdict = run->agenda.verdict;
    if (node && node->state == CLUSTER_NODE_REMOVED &&
        (plan->goal.kind == CLUSTER_PLAN_DRAIN || plan->goal.kind == CLUSTER_PLAN_REMOVE)) {
        verdict = CLUSTER_VERDICT_OK; // A later plan has gone ahead and done the work.
    }
    if (verdict == CLUSTER_VERDICT_OK) {
        if (!s_is_reached (view, &plan->goal, run)) {
            run->replan_ns = fiber_now_ns () + LOOK_NS / 4;
            return 0;
        }
        run->is_view_current = false;
        run->replan_ns = is_fresh ? run->replan_ns : 0;
        return is_fresh ? reconciler_plans_end (self, run->id) : 0;
    }
    reconciler_format (run->waits_for, sizeof run->waits_for, "%s", run->agenda.why);
    if (verdict == CLUSTER_VERDICT_REFUSED && fiber_now_ns () - run->refused_ns >= REFUSED_NS) {
        return reconciler_plans_stop (self, run->id, true, run->agenda.why);
    }
    // Nobody follows an automatic plan, and another one is submitted when there are steps again.
    if (reconciler_plan_is_automatic (plan) && fiber_now_ns () >= run->turn_ns) {
        return reconciler_plans_stop (self, run->id, false, run->agenda.why);
    }
    return 0;
}

static int s_replan (reconciler_plans_t *self, reconciler_run_t *run, const cluster_plan_t *plan)
{
    const cluster_plan_t before = *plan;
    const bool refreshes = !run->is_view_current;
    run->is_view_current = true;
    int rc = refreshes ? self->port->refresh (self->port->self) : 0;
    if (rc == 0) {
        s_ask_planner (self, run, &before);
    }
    plan = s_running (self, run);
    // A step that was given up meanwhile must not be taken for done.
    if (rc != 0 || !plan || fiber_now_ns () < run->pause_ns) {
        run->is_view_current = false;
        run->agenda_left = 0;
        return rc;
    }
    bool is_refused = run->agenda.verdict == CLUSTER_VERDICT_REFUSED;
    run->refused_ns = !is_refused ? 0 : run->refused_ns ? run->refused_ns : fiber_now_ns ();
    run->replan_ns = fiber_now_ns () + (run->agenda.count > 0 ? AGENDA_NS : LOOK_NS);
    run->waits_for[0] = '\0';
    if (run->agenda.count > 0 || before.steps_count > 0) {
        run->replan_ns = run->agenda.count == 0 && !run->is_view_current ? 0 : run->replan_ns;
        return 0;
    }
    return s_conclude (self, run, plan, refreshes);
}

static bool s_edit_start (void *context, cluster_catalog_t *draft)
{
    const s_start_t *start = context;
    cluster_plan_t *plan = cluster_catalog_plan (draft, start->run->id);
    if (!plan || plan->state != CLUSTER_PLAN_RUNNING || plan->steps_count == CLUSTER_STEPS_MAX ||
        reconciler_plans_holder (draft, start->step.group) != 0) {
        return false;
    }
    plan->steps[plan->steps_count++] = start->step;
    const uint32_t total = plan->steps_done + plan->steps_count +
                           (uint32_t) (start->run->agenda_left + start->run->agenda.more);
    // An agenda that has to wait lacks the blocked steps. A plan with most of its work ahead would
    // look finished if they were dropped from the estimate.
    if (start->run->agenda.verdict != CLUSTER_VERDICT_WAIT || total > plan->steps_total) {
        plan->steps_total = total;
    }
    return true;
}

// The first step of the agenda whose group is free. This keeps the order of each group's steps.
static cluster_step_t *s_next_step (const reconciler_plans_t *self, reconciler_run_t *run)
{
    for (size_t i = 0; run->agenda_left > 0 && i < run->agenda.count; i++) {
        cluster_step_t *step = &run->agenda.steps[i];
        if (step->kind == 0) {
            continue;
        }
        uint64_t holder = reconciler_plans_holder (reconciler_plans_view (self), step->group);
        if (holder == 0) {
            return step;
        }
        if (holder != run->id) {
            reconciler_format (run->waits_for, sizeof run->waits_for,
                               "plan %" PRIu64 " has a step in progress on group %u", holder,
                               step->group);
        }
    }
    return NULL;
}

static int s_start_step (reconciler_plans_t *self, reconciler_run_t *run)
{
    cluster_step_t *step = s_next_step (self, run);
    if (!step) {
        return 0;
    }
    const int64_t now_ns = fiber_now_ns ();
    run->waits_for[0] = '\0';
    run->turn_ns = now_ns + TURN_NS;
    if (step->kind == CLUSTER_STEP_LEAD) {
        if (now_ns < self->transfer_ns) {
            return 0;
        }
        self->transfer_ns = now_ns + TRANSFER_PACE_NS;
    }
    s_start_t start = {.run = run, .step = *step};
    step->kind = 0;
    run->agenda_left--;
    run->steps_started++;
    int rc = self->port->edit (self->port->self, s_edit_start, &start);
    run->replan_ns = rc == 0 ? run->replan_ns : 0;
    reconciler_plans_start_workers (self, run->id);
    return rc;
}

// Whether the plan cannot go on, whatever the planner says.
static bool s_has_failed (const cluster_catalog_t *view, const cluster_plan_t *plan,
                          const reconciler_run_t *run, char why[CLUSTER_TEXT_BYTES])
{
    const uint32_t admitted_id = reconciler_goal_admits (&plan->goal);
    const cluster_node_t *admitted = cluster_catalog_node (view, admitted_id);
    if (admitted_id != 0 && (!admitted || admitted->state != CLUSTER_NODE_ACTIVE)) {
        reconciler_format (why, CLUSTER_TEXT_BYTES, "node %u cannot take replicas: it is now %s",
                           admitted_id, cluster_node_state_name (admitted ? admitted->state : 0));
    } else if (run->setbacks == SETBACKS_MAX) {
        reconciler_format (why, CLUSTER_TEXT_BYTES, "gave up after %d attempts: %s", SETBACKS_MAX,
                           run->setback);
    } else if (run->steps_started > run->steps_max) {
        reconciler_format (why, CLUSTER_TEXT_BYTES,
                           "the goal is not reached after %u steps; something else keeps moving "
                           "replicas or leaders",
                           plan->steps_done);
    } else {
        return false;
    }
    return true;
}

int reconciler_plans_turn (reconciler_plans_t *self, reconciler_run_t *run)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    const cluster_plan_t *plan = cluster_catalog_plan (view, run->id);
    const cluster_node_t *drained =
        cluster_catalog_node (view, reconciler_goal_drains (&plan->goal));
    // `member add` makes a drained node active, also while a plan is about to remove it.
    if (plan->state == CLUSTER_PLAN_QUEUED || (drained && drained->state == CLUSTER_NODE_ACTIVE)) {
        int rc = reconciler_plans_begin (self, run);
        run->turn_ns = fiber_now_ns () + TURN_NS;
        run->waits_for[0] = '\0';
        return rc;
    }
    char why[CLUSTER_TEXT_BYTES];
    if (s_has_failed (view, plan, run, why)) {
        return reconciler_plans_stop (self, run->id, true, why);
    }
    if (fiber_now_ns () < run->pause_ns) {
        reconciler_format (run->waits_for, sizeof run->waits_for, "%s", run->setback);
        return 0;
    }
    if (!s_may_start_step (self, plan)) {
        return 0;
    }
    int rc = fiber_now_ns () >= run->replan_ns ? s_replan (self, run, plan) : 0;
    return rc == 0 && s_running (self, run) ? s_start_step (self, run) : rc;
}
