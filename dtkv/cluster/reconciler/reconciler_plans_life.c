// The states of a plan, which change together with those of its nodes, and the plan's message.
//
// A message has the form "CAUSE", "waiting since TIME: REASON" or "CAUSE; waiting since TIME: REASON".
// The cause says why the plan has been stopped, and stays when the plan ends.

#include <inttypes.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_calendar.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/cluster/reconciler/reconciler_plans_internal.h"

// Most waits are over sooner than this, and are not worth a write to the catalog.
#define REPORT_AFTER_NS RECONCILER_MS (1000)
#define WARN_AFTER_NS   RECONCILER_MS (60000)

#define WAITING "waiting since "

enum { SECONDS_BYTES = sizeof "2026-01-31T23:59:59" - 1 };

typedef struct {
    uint64_t plan_id;
    uint64_t now_ms;  // Wall-clock time.
    bool has_failed;  // For stopping a plan.
    const char *text; // A cause, or a reason for waiting.
    uint32_t state;   // For reconciler_plans_end_as.
    bool is_outdated; // For reconciler_plans_locate.
    bool is_made;     // The edit has changed the plan's state.
} s_edit_t;

uint32_t reconciler_goal_admits (const cluster_goal_t *goal)
{
    return goal->kind == CLUSTER_PLAN_ADD       ? goal->node
           : goal->kind == CLUSTER_PLAN_REPLACE ? goal->successor
                                                : 0;
}

uint32_t reconciler_goal_drains (const cluster_goal_t *goal)
{
    return goal->kind == CLUSTER_PLAN_ADD || goal->kind == CLUSTER_PLAN_BALANCE ? 0 : goal->node;
}

static void s_mark_draining (const cluster_goal_t *goal, cluster_catalog_t *draft)
{
    cluster_node_t *node = cluster_catalog_node (draft, reconciler_goal_drains (goal));
    if (node && node->state == CLUSTER_NODE_ACTIVE) {
        node->state = CLUSTER_NODE_DRAINING;
    }
}

void reconciler_goal_begin (const cluster_goal_t *goal, cluster_catalog_t *draft)
{
    cluster_node_t *node = cluster_catalog_node (draft, reconciler_goal_admits (goal));
    if (node && node->state != CLUSTER_NODE_REMOVED && node->state != CLUSTER_NODE_DRAINING) {
        node->state = CLUSTER_NODE_ACTIVE;
        node->was_added = true;
    }
    s_mark_draining (goal, draft);
}

static int s_edit (reconciler_plans_t *self, reconciler_edit_fn *fn, s_edit_t *edit)
{
    edit->now_ms = (uint64_t) self->port->env->wall_ms (self->port->env);
    return self->port->edit (self->port->self, fn, edit);
}

static int s_change_state (reconciler_plans_t *self, reconciler_edit_fn *fn, s_edit_t edit)
{
    int rc = s_edit (self, fn, &edit);
    const cluster_plan_t *plan = cluster_catalog_plan (reconciler_plans_view (self), edit.plan_id);
    if (rc == 0 && edit.is_made && plan) {
        dt_log (self->port->env, plan->has_failed ? DT_LOG_WARN : DT_LOG_INFO, "plans",
                "plan %" PRIu64 ", asked by %s: %s (steps done: %u)%s%s", plan->id, plan->asked_by,
                cluster_plan_state_name (plan->state), plan->steps_done,
                plan->message[0] ? ": " : "", plan->message);
    }
    return rc;
}

static bool s_edit_begin (void *context, cluster_catalog_t *draft)
{
    s_edit_t *edit = context;
    cluster_plan_t *plan = cluster_catalog_plan (draft, edit->plan_id);
    if (plan && plan->state == CLUSTER_PLAN_RUNNING) {
        s_mark_draining (&plan->goal, draft);
        return true;
    }
    edit->is_made = plan && plan->state == CLUSTER_PLAN_QUEUED;
    if (edit->is_made) {
        plan->state = CLUSTER_PLAN_RUNNING;
        plan->message[0] = '\0';
        reconciler_goal_begin (&plan->goal, draft);
        if (plan->goal.kind == CLUSTER_PLAN_SUBTREE) {
            plan->goal.subtree = reconciler_plans_locate (draft, plan, edit->is_outdated);
        }
    }
    return edit->is_made;
}

int reconciler_plans_begin (reconciler_plans_t *self, const reconciler_run_t *run)
{
    return s_change_state (self, s_edit_begin,
                           (s_edit_t){.plan_id = run->id, .is_outdated = run->is_outdated});
}

static bool s_edit_stop (void *context, cluster_catalog_t *draft)
{
    s_edit_t *edit = context;
    cluster_plan_t *plan = cluster_catalog_plan (draft, edit->plan_id);
    edit->is_made =
        plan && (plan->state == CLUSTER_PLAN_QUEUED || plan->state == CLUSTER_PLAN_RUNNING);
    if (!edit->is_made) {
        return false;
    }
    if (plan->state == CLUSTER_PLAN_QUEUED) {
        plan->state = CLUSTER_PLAN_CANCELLED;
        plan->ended_ms = edit->now_ms;
    } else {
        plan->state = CLUSTER_PLAN_CANCELLING;
        plan->has_failed = edit->has_failed;
    }
    reconciler_format (plan->message, sizeof plan->message, "%s", edit->text);
    return true;
}

int reconciler_plans_stop (reconciler_plans_t *self, uint64_t plan_id, bool has_failed,
                           const char *message)
{
    return s_change_state (
        self, s_edit_stop,
        (s_edit_t){.plan_id = plan_id, .has_failed = has_failed, .text = message});
}

// The length of the cause with which a message begins.
static int s_cause_bytes (const char *message)
{
    const char *rest = strstr (message, "; " WAITING);
    if (strncmp (message, WAITING, strlen (WAITING)) == 0) {
        return 0;
    }
    return (int) (rest ? (size_t) (rest - message) : strlen (message));
}

static bool s_has_replicas (const cluster_catalog_t *catalog, uint32_t node_id)
{
    return cluster_health_share (catalog, node_id).replicas > 0;
}

// The plan has been stopped, so its node takes replicas again, unless another plan empties it.
static void s_reactivate (cluster_catalog_t *draft, cluster_node_t *node)
{
    for (size_t i = 0; i < draft->plans_count; i++) {
        const cluster_plan_t *other = &draft->plans[i];
        if (other->state == CLUSTER_PLAN_RUNNING &&
            reconciler_goal_drains (&other->goal) == node->id) {
            return;
        }
    }
    node->state = CLUSTER_NODE_ACTIVE;
    // A node that has lost all its replicas would otherwise fall back to NEW.
    node->was_added = node->was_added || !s_has_replicas (draft, node->id);
}

// The other nodes refuse the key of a removed node, so nothing can be deleted there any more.
static void s_remove_node (cluster_catalog_t *draft, cluster_node_t *node)
{
    node->state = CLUSTER_NODE_REMOVED;
    cluster_ids_remove (&draft->group.leftovers, node->id);
    for (size_t i = 0; i < draft->groups_count; i++) {
        cluster_ids_remove (&draft->groups[i].leftovers, node->id);
    }
}

static bool s_edit_end (void *context, cluster_catalog_t *draft)
{
    s_edit_t *edit = context;
    cluster_plan_t *plan = cluster_catalog_plan (draft, edit->plan_id);
    if (!plan || cluster_plan_has_ended (plan) || plan->steps_count > 0) {
        return false;
    }
    cluster_node_t *node = cluster_catalog_node (draft, reconciler_goal_drains (&plan->goal));
    bool is_draining = node && node->state == CLUSTER_NODE_DRAINING;
    if (plan->state == CLUSTER_PLAN_CANCELLING) {
        plan->state = plan->has_failed ? CLUSTER_PLAN_FAILED : CLUSTER_PLAN_CANCELLED;
        if (is_draining) {
            s_reactivate (draft, node);
        }
    } else if (node && s_has_replicas (draft, node->id) &&
               !dt_planted (DT_PLANTED_DONE_WITH_GROUP_LEFT)) {
        return false; // An operator has added it to a group since the plan looked.
    } else {
        plan->state = CLUSTER_PLAN_DONE;
        plan->steps_total = plan->steps_done;
        if (node && plan->goal.kind != CLUSTER_PLAN_DRAIN) {
            s_remove_node (draft, node);
        } else if (is_draining) {
            node->state = CLUSTER_NODE_DRAINED;
        }
    }
    plan->message[s_cause_bytes (plan->message)] = '\0';
    plan->ended_ms = edit->now_ms;
    edit->is_made = true;
    return true;
}

int reconciler_plans_end (reconciler_plans_t *self, uint64_t plan_id)
{
    return s_change_state (self, s_edit_end, (s_edit_t){.plan_id = plan_id});
}

static bool s_edit_end_as (void *context, cluster_catalog_t *draft)
{
    s_edit_t *edit = context;
    cluster_plan_t *plan = cluster_catalog_plan (draft, edit->plan_id);
    edit->is_made = plan && !cluster_plan_has_ended (plan);
    if (!edit->is_made) {
        return false;
    }
    plan->state = edit->state;
    plan->has_failed = edit->state == CLUSTER_PLAN_FAILED;
    plan->steps_done = edit->state == CLUSTER_PLAN_DONE ? plan->steps_total : plan->steps_done;
    plan->ended_ms = edit->now_ms;
    plan->message[s_cause_bytes (plan->message)] = '\0';
    if (edit->text) {
        reconciler_format (plan->message, sizeof plan->message, "%s", edit->text);
    }
    return true;
}

int reconciler_plans_end_as (reconciler_plans_t *self, uint64_t plan_id, cluster_plan_state_t state,
                             const char *cause)
{
    return s_change_state (self, s_edit_end_as,
                           (s_edit_t){.plan_id = plan_id, .state = state, .text = cause});
}

static void s_check_step (const cluster_catalog_t *view, const cluster_plan_t *plan,
                          const cluster_step_t *step)
{
    const cluster_step_t *before = reconciler_step_find (view, plan->id, step->group);
    if (before) {
        dt_assert ((before->marks & ~step->marks) == 0);
    } else {
        dt_assert (plan->state == CLUSTER_PLAN_RUNNING);
        dt_assert (step->marks == 0);
        dt_assert (reconciler_plans_holder (view, step->group) == 0);
    }
}

static void s_check_state (const cluster_catalog_t *draft, const cluster_plan_t *before,
                           const cluster_plan_t *plan)
{
    dt_assert (!cluster_plan_has_ended (before));
    dt_assert (plan->state > before->state);
    dt_assert (!cluster_plan_has_ended (plan) || plan->steps_count == 0);
    // A subtree's move may have switched before its plan was cancelled.
    if (plan->state == CLUSTER_PLAN_DONE && plan->goal.kind != CLUSTER_PLAN_SUBTREE) {
        const cluster_node_t *node =
            cluster_catalog_node (draft, reconciler_goal_drains (&plan->goal));
        dt_assert (before->state == CLUSTER_PLAN_RUNNING);
        dt_assert (!node || !s_has_replicas (draft, node->id));
    }
}

void reconciler_plans_check_edit (const cluster_catalog_t *view, const cluster_catalog_t *draft)
{
    for (size_t i = 0; i < view->plans_count; i++) {
        const cluster_plan_t *before = &view->plans[i];
        const cluster_plan_t *plan = cluster_catalog_plan (draft, before->id);
        if (!plan) {
            dt_assert (cluster_plan_has_ended (before));
            continue;
        }
        dt_assert (plan->steps_done >= before->steps_done);
        dt_assert (plan->steps_count + 1 >= before->steps_count); // Each step ends by itself.
        for (uint32_t j = 0; j < plan->steps_count; j++) {
            s_check_step (view, plan, &plan->steps[j]);
        }
        if (plan->state != before->state) {
            s_check_state (draft, before, plan);
        }
    }
}

// Write the message for a plan that waits for `reason`. `since` has at least SECONDS_BYTES.
static void s_compose (char message[CLUSTER_TEXT_BYTES], const cluster_plan_t *plan,
                       const char *since, const char *reason)
{
    // A long cause is not cut, and leaves no space for the rest.
    int cause = s_cause_bytes (plan->message);
    if (*reason == '\0' || cause > CLUSTER_TEXT_BYTES - 64) {
        reconciler_format (message, CLUSTER_TEXT_BYTES, "%.*s", cause, plan->message);
    } else {
        reconciler_format (message, CLUSTER_TEXT_BYTES, "%.*s%s" WAITING "%.*sZ: %s", cause,
                           plan->message, cause ? "; " : "", SECONDS_BYTES, since, reason);
    }
}

// Whether the message gives this reason. Its time is kept then, also by the next reconciler.
static bool s_is_reported (const cluster_plan_t *plan, const char *reason)
{
    char message[CLUSTER_TEXT_BYTES];
    const char *waiting = strstr (plan->message, WAITING);
    s_compose (message, plan, waiting ? waiting + strlen (WAITING) : "", reason);
    return strcmp (message, plan->message) == 0;
}

static bool s_edit_report (void *context, cluster_catalog_t *draft)
{
    const s_edit_t *edit = context;
    cluster_plan_t *plan = cluster_catalog_plan (draft, edit->plan_id);
    if (!plan || cluster_plan_has_ended (plan)) {
        return false;
    }
    char since[DT_CALENDAR_BYTES];
    char message[CLUSTER_TEXT_BYTES] = "";
    dt_calendar_write (edit->now_ms - REPORT_AFTER_NS / RECONCILER_MS (1), since);
    s_compose (message, plan, since, edit->text);
    memcpy (plan->message, message, sizeof message);
    return true;
}

int reconciler_plans_report (reconciler_plans_t *self, reconciler_run_t *run, const char *reason)
{
    const int64_t now_ns = fiber_now_ns ();
    if (strcmp (reason, run->reason) != 0) {
        reconciler_format (run->reason, sizeof run->reason, "%s", reason);
        run->reason_ns = now_ns;
        run->warned_ns = now_ns;
    }
    const cluster_plan_t *plan = cluster_catalog_plan (reconciler_plans_view (self), run->id);
    if (!plan || cluster_plan_has_ended (plan)) {
        return 0;
    }
    // A busy plan has a new reason every moment. None is reported, but an old one must not stay.
    reason = now_ns - run->reason_ns < REPORT_AFTER_NS ? "" : run->reason;
    // The intervals double, so a long wait is neither silent nor fills the log.
    int64_t interval_ns = WARN_AFTER_NS + run->warned_ns - run->reason_ns;
    if (*reason && plan->state != CLUSTER_PLAN_QUEUED && now_ns - run->warned_ns >= interval_ns) {
        run->warned_ns = now_ns;
        dt_log_warn (self->port->env, "plans", "plan %" PRIu64 ", asked by %s: %s", plan->id,
                     plan->asked_by, plan->message);
    }
    if (s_is_reported (plan, run->reason)) {
        run->reported_ns = now_ns;
    }
    if (now_ns - run->reported_ns < REPORT_AFTER_NS / 2 || s_is_reported (plan, reason)) {
        return 0;
    }
    return s_edit (self, s_edit_report, &(s_edit_t){.plan_id = run->id, .text = reason});
}
