// Where plans come from: plan_submit, plan_cancel, and continuous balancing.

#include <inttypes.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/cluster/reconciler/reconciler_plans_internal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum {
    OPEN_PLANS_MAX = 16,      // Most plans that have not ended.
    LISTED_STEPS_MAX = 10000, // Most steps in a reply.
    CODE_NOT_FOUND = 2,
    CODE_MALFORMED = -DT_ERR_MALFORMED,
    CODE_BAD_CHANGE = -DT_ERR_BAD_CHANGE,

    // Continuous balancing rests this long after any plan, and longer after one that was not done.
    BALANCE_REST_MS = 30000,
    BALANCE_LONG_REST_MS = 600000,
    BALANCE_LOOK_MS = 5000,
};

// The name of a principal has no spaces, so no client's plan has this origin.
static const char s_automatic[] = "continuous balancing";

typedef struct {
    cluster_plan_t plan;          // What is asked for, and afterwards the plan that answers it.
    bool is_new;                  // The plan has been inserted.
    char why[CLUSTER_TEXT_BYTES]; // Why it is refused; empty if it is not.
} s_submission_t;

bool reconciler_plan_is_automatic (const cluster_plan_t *plan)
{
    return strcmp (plan->asked_by, s_automatic) == 0;
}

static bool s_is_same_goal (const cluster_goal_t *goal, const cluster_goal_t *other)
{
    return goal->kind == other->kind && goal->flags == other->flags && goal->node == other->node &&
           goal->successor == other->successor && goal->replicas == other->replicas &&
           memcmp (&goal->subtree, &other->subtree, sizeof goal->subtree) == 0;
}

static bool s_is_wanted (const cluster_plan_t *plan)
{
    return plan->state == CLUSTER_PLAN_QUEUED || plan->state == CLUSTER_PLAN_RUNNING;
}

// The plan that was submitted with the same token, or else one that pursues the same goal. An
// automatic plan does not count, because the next operator's plan would cancel it.
static const cluster_plan_t *s_find_twin (const cluster_catalog_t *catalog,
                                          const cluster_plan_t *asked)
{
    const cluster_plan_t *twin = NULL;
    for (size_t i = 0; i < catalog->plans_count; i++) {
        const cluster_plan_t *plan = &catalog->plans[i];
        if (asked->token != 0 && plan->token == asked->token &&
            !dt_planted (DT_PLANTED_TOKEN_IGNORED)) {
            return plan;
        }
        if (s_is_wanted (plan) && s_is_same_goal (&plan->goal, &asked->goal) &&
            !reconciler_plan_is_automatic (plan)) {
            twin = plan;
        }
    }
    return twin;
}

// Whether a new plan fits in with those that have not ended. If not, say why.
static bool s_fits_queue (const cluster_catalog_t *catalog, s_submission_t *submission)
{
    const uint32_t admitted_id = reconciler_goal_admits (&submission->plan.goal);
    size_t open = 0;
    for (size_t i = 0; i < catalog->plans_count; i++) {
        const cluster_plan_t *plan = &catalog->plans[i];
        open += !cluster_plan_has_ended (plan);
        if (admitted_id != 0 && !cluster_plan_has_ended (plan) &&
            reconciler_goal_drains (&plan->goal) == admitted_id) {
            reconciler_format (submission->why, sizeof submission->why,
                               "plan %" PRIu64 " moves the replicas off node %u; cancel that plan "
                               "or wait until it has ended",
                               plan->id, admitted_id);
            return false;
        }
        const cluster_subtree_t *asked = &submission->plan.goal.subtree;
        if (!cluster_plan_has_ended (plan) &&
            cluster_subtree_is_at (&plan->goal.subtree, asked->path, asked->path_bytes)) {
            reconciler_format (submission->why, sizeof submission->why,
                               "plan %" PRIu64
                               " moves this subtree; cancel that plan or wait until it has ended",
                               plan->id);
            return false;
        }
    }
    if (open >= OPEN_PLANS_MAX) {
        reconciler_format (submission->why, sizeof submission->why,
                           "%d plans are queued or running, which is the limit; cancel one or wait "
                           "until one has ended",
                           OPEN_PLANS_MAX);
    }
    return open < OPEN_PLANS_MAX;
}

// Answer with a plan that exists, if there is one.
static bool s_take_twin (const cluster_catalog_t *catalog, s_submission_t *submission)
{
    const cluster_plan_t *twin = s_find_twin (catalog, &submission->plan);
    const cluster_subtree_t *asked = &submission->plan.goal.subtree;
    // The groups of a move may have changed while it waited, but a target that was named has not.
    const bool is_same_move =
        twin && cluster_subtree_is_at (&twin->goal.subtree, asked->path, asked->path_bytes) &&
        (twin->goal.subtree.target == asked->target || (twin->goal.flags & CLUSTER_PLAN_TO_PARENT));
    if (twin && !is_same_move && !s_is_same_goal (&twin->goal, &submission->plan.goal)) {
        reconciler_format (submission->why, sizeof submission->why,
                           "plan %" PRIu64 " has the same token but another goal; use a new token",
                           twin->id);
    } else if (twin) {
        submission->plan = *twin;
    }
    return twin != NULL;
}

static bool s_edit_submit (void *context, cluster_catalog_t *draft)
{
    s_submission_t *submission = context;
    if (s_take_twin (draft, submission) || !s_fits_queue (draft, submission)) {
        return false;
    }
    // The newest plan is never dropped, so no id is used twice.
    submission->plan.id = draft->plans_count ? draft->plans[draft->plans_count - 1].id + 1 : 1;
    for (size_t i = 0; draft->plans_count == CLUSTER_PLANS_MAX; i++) {
        if (cluster_plan_has_ended (&draft->plans[i])) {
            cluster_catalog_drop_plan (draft, draft->plans[i].id);
        }
    }
    cluster_plan_t *plan = cluster_catalog_put_plan (draft, submission->plan.id);
    dt_assert (plan);
    *plan = submission->plan;
    submission->is_new = true;
    return true;
}

// Plan as if the queued plans had begun. A node that one of them admits can take replicas, and a node
// that one of them drains cannot.
static void s_preview (const cluster_catalog_t *view, const cluster_goal_t *goal,
                       cluster_steps_t *steps)
{
    cluster_catalog_t future = {0};
    cluster_catalog_copy (&future, view);
    for (size_t i = 0; i < future.plans_count; i++) {
        if (future.plans[i].state == CLUSTER_PLAN_QUEUED) {
            reconciler_goal_begin (&future.plans[i].goal, &future);
        }
    }
    const cluster_planner_bounds_t bounds = {.steps_max = LISTED_STEPS_MAX,
                                             .pause = reconciler_plans_pause};
    cluster_planner_plan_within (&future, goal, &bounds, steps);
    cluster_catalog_deinit (&future);
}

static void s_log_submitted (const reconciler_plans_t *self, const cluster_plan_t *plan)
{
    char nodes[64] = "";
    if (plan->goal.kind == CLUSTER_PLAN_SUBTREE) {
        reconciler_format (nodes, sizeof nodes, " from group %u to group %u",
                           plan->goal.subtree.source, plan->goal.subtree.target);
    }
    if (plan->goal.node != 0) {
        reconciler_format (nodes, sizeof nodes,
                           plan->goal.successor ? " node %u with node %u" : " node %u",
                           plan->goal.node, plan->goal.successor);
    }
    dt_log_info (self->port->env, "plans",
                 "plan %" PRIu64 ", asked by %s: %s%s (steps expected: %u)", plan->id,
                 plan->asked_by, cluster_plan_kind_name (plan->goal.kind), nodes,
                 plan->steps_total);
}

static int s_insert (reconciler_plans_t *self, s_submission_t *submission)
{
    submission->plan.created_ms = (uint64_t) self->port->env->wall_ms (self->port->env);
    int rc = self->port->edit (self->port->self, s_edit_submit, submission);
    if (rc == 0 && submission->is_new) {
        s_log_submitted (self, &submission->plan);
    }
    return rc;
}

// Find or make the plan for a submission, or set why it is refused.
static int s_submit (reconciler_plans_t *self, s_submission_t *submission, bool is_dry_run,
                     cluster_steps_t *steps)
{
    int rc = self->port->refresh (self->port->self);
    if (rc != 0) {
        return rc;
    }
    const cluster_catalog_t *view = reconciler_plans_view (self);
    bool has_twin = !is_dry_run && s_take_twin (view, submission);
    if (has_twin ? !s_is_wanted (&submission->plan) : !s_fits_queue (view, submission)) {
        return 0;
    }
    s_preview (view, &submission->plan.goal, steps);
    if (has_twin) {
        return 0;
    }
    if (steps->verdict == CLUSTER_VERDICT_REFUSED) {
        reconciler_format (submission->why, sizeof submission->why, "%s",
                           steps->why[0] ? steps->why : "the goal is not valid");
        return 0;
    }
    submission->plan.steps_total = submission->plan.goal.kind == CLUSTER_PLAN_SUBTREE
                                       ? 100
                                       : (uint32_t) (steps->count + steps->more);
    if (is_dry_run && steps->verdict == CLUSTER_VERDICT_WAIT) {
        reconciler_format (submission->plan.message, sizeof submission->plan.message, "%s",
                           steps->why);
    }
    return is_dry_run ? 0 : s_insert (self, submission);
}

int reconciler_plans_submit (reconciler_plans_t *self, const cluster_goal_t *goal,
                             const char *asked_by)
{
    s_submission_t submission = {.plan = {.state = CLUSTER_PLAN_QUEUED, .goal = *goal}};
    reconciler_format (submission.plan.asked_by, sizeof submission.plan.asked_by, "%s", asked_by);
    cluster_steps_t steps = {0};
    const int rc = s_submit (self, &submission, false, &steps);
    cluster_steps_deinit (&steps);
    return rc;
}

// Read the last elements of a request: an optional dry-run, and those of later versions.
static bool s_read_dry_run (msgpack_cursor_t *cursor, uint32_t elements)
{
    bool is_dry_run = false;
    if (elements > 0 && !msgpack_cursor_take_nil (cursor)) {
        is_dry_run = msgpack_cursor_kind (cursor) == MSGPACK_KIND_BOOL
                         ? msgpack_cursor_bool (cursor)
                         : msgpack_cursor_uint_max (cursor, 1) == 1;
    }
    // Ignoring an option could start a plan that the client did not ask for.
    for (; elements > 1 && cursor->rc == 0; elements--) {
        if (msgpack_cursor_take_unknown (cursor, MSGPACK_REQUEST_DEPTH_MAX)) {
            msgpack_cursor_fail (cursor);
        }
    }
    return is_dry_run;
}

static int s_refuse (dt_buffer_t *reply, int code, const char *why)
{
    msgpack_write_text (reply, why);
    return code;
}

static int s_answer_submit (reconciler_plans_t *self, msgpack_cursor_t *cursor,
                            const char *asked_by, dt_buffer_t *reply)
{
    s_submission_t submission = {.plan.state = CLUSTER_PLAN_QUEUED};
    cluster_plan_t *plan = &submission.plan;
    uint32_t elements = msgpack_cursor_array (cursor);
    cluster_wire_read_goal (&plan->goal, cursor);
    plan->token = msgpack_cursor_uint (cursor);
    bool is_dry_run = s_read_dry_run (cursor, elements > 2 ? elements - 2 : 0);
    if (elements < 3 || !msgpack_cursor_finished (cursor)) {
        return s_refuse (reply, CODE_MALFORMED, "plan_submit takes [ goal, token, dry-run ]");
    }
    reconciler_format (plan->asked_by, sizeof plan->asked_by, "%s", asked_by);
    cluster_steps_t steps = {0};
    int rc = s_submit (self, &submission, is_dry_run, &steps);
    if (rc == 0 && submission.why[0]) {
        rc = s_refuse (reply, CODE_BAD_CHANGE, submission.why);
    } else if (rc == 0) {
        uint32_t listed =
            steps.count < LISTED_STEPS_MAX ? (uint32_t) steps.count : LISTED_STEPS_MAX;
        msgpack_write_array (reply, 3);
        cluster_wire_write_plan (plan, reply);
        msgpack_write_array (reply, listed);
        for (uint32_t i = 0; i < listed; i++) {
            cluster_wire_write_step (&steps.steps[i], reply);
        }
        msgpack_write_text (reply, steps.why);
    }
    cluster_steps_deinit (&steps);
    return rc;
}

static int s_answer_cancel (reconciler_plans_t *self, msgpack_cursor_t *cursor,
                            const char *asked_by, dt_buffer_t *reply)
{
    uint32_t elements = msgpack_cursor_array (cursor);
    uint64_t id = msgpack_cursor_uint (cursor);
    bool is_dry_run = s_read_dry_run (cursor, elements > 1 ? elements - 1 : 0);
    if (elements < 1 || !msgpack_cursor_finished (cursor)) {
        return s_refuse (reply, CODE_MALFORMED, "plan_cancel takes [ plan-id, dry-run ? ]");
    }
    char text[CLUSTER_TEXT_BYTES];
    reconciler_format (text, sizeof text, "cancelled by %s", asked_by);
    int rc = is_dry_run ? 0 : reconciler_plans_stop (self, id, false, text);
    if (rc != 0) {
        return rc;
    }
    const cluster_plan_t *plan = cluster_catalog_plan (reconciler_plans_view (self), id);
    if (!plan) {
        reconciler_format (text, sizeof text, "there is no plan %" PRIu64, id);
        return s_refuse (reply, CODE_NOT_FOUND, text);
    }
    msgpack_write_array (reply, 1);
    cluster_wire_write_plan (plan, reply);
    return 0;
}

int reconciler_plans_answer (reconciler_plans_t *self, uint32_t operation, const void *body,
                             size_t bytes, const char *asked_by, dt_buffer_t *reply)
{
    dt_assert (operation == PROTOCOL_PLAN_SUBMIT || operation == PROTOCOL_PLAN_CANCEL);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body, bytes);
    return operation == PROTOCOL_PLAN_SUBMIT ? s_answer_submit (self, &cursor, asked_by, reply)
                                             : s_answer_cancel (self, &cursor, asked_by, reply);
}

// Whether continuous balancing may submit a plan. The times are those of the catalog, so a change of
// reconciler does not shorten the rest.
static bool s_may_balance (const reconciler_plans_t *self)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    const uint64_t now_ms = (uint64_t) self->port->env->wall_ms (self->port->env);
    for (size_t i = 0; i < view->plans_count; i++) {
        const cluster_plan_t *plan = &view->plans[i];
        bool rests_long = i + 1 == view->plans_count && plan->state != CLUSTER_PLAN_DONE &&
                          plan->goal.kind == CLUSTER_PLAN_BALANCE;
        // If the clock has been set back, the difference wraps around and the rest is over.
        if (!cluster_plan_has_ended (plan) ||
            now_ms - plan->ended_ms < (rests_long ? BALANCE_LONG_REST_MS : BALANCE_REST_MS)) {
            return false;
        }
    }
    return view->settings.balances;
}

// The number of steps that would balance the cluster; 0 if a plan could not finish now.
static uint32_t s_balance_steps (const reconciler_plans_t *self, const cluster_goal_t *goal)
{
    cluster_steps_t steps = {0};
    const cluster_planner_bounds_t bounds = {.steps_max = CLUSTER_STEPS_MAX,
                                             .pause = reconciler_plans_pause};
    cluster_planner_plan_within (reconciler_plans_view (self), goal, &bounds, &steps);
    uint32_t count =
        steps.verdict == CLUSTER_VERDICT_OK ? (uint32_t) (steps.count + steps.more) : 0;
    cluster_steps_deinit (&steps);
    return count;
}

// Cancel the automatic plan if the setting is off or an operator's plan is waiting.
static int s_yield (reconciler_plans_t *self)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    uint64_t automatic_id = 0;
    const char *why = view->settings.balances ? NULL : "continuous balancing was turned off";
    for (size_t i = 0; i < view->plans_count; i++) {
        const cluster_plan_t *plan = &view->plans[i];
        if (s_is_wanted (plan) && reconciler_plan_is_automatic (plan)) {
            automatic_id = plan->id;
        } else if (s_is_wanted (plan)) {
            why = "it has made way for an operator's plan";
        }
    }
    return automatic_id != 0 && why ? reconciler_plans_stop (self, automatic_id, false, why) : 0;
}

int reconciler_plans_balance (reconciler_plans_t *self)
{
    if (fiber_now_ns () < self->balance_ns || !s_may_balance (self)) {
        return s_yield (self);
    }
    self->balance_ns = fiber_now_ns () + RECONCILER_MS (BALANCE_LOOK_MS);
    s_submission_t submission = {
        .plan = {.state = CLUSTER_PLAN_QUEUED, .goal.kind = CLUSTER_PLAN_BALANCE}};
    // A refresh costs a call to every node, so a cluster at rest is judged without one.
    if (s_balance_steps (self, &submission.plan.goal) == 0) {
        return 0;
    }
    int rc = self->port->refresh (self->port->self);
    if (rc != 0 || !s_may_balance (self)) {
        return rc;
    }
    submission.plan.steps_total = s_balance_steps (self, &submission.plan.goal);
    memcpy (submission.plan.asked_by, s_automatic, sizeof s_automatic);
    return submission.plan.steps_total > 0 ? s_insert (self, &submission) : 0;
}
