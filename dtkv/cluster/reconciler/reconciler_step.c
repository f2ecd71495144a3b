#include "dtkv/cluster/reconciler/reconciler_step.h"

#include <stdlib.h>
#include <string.h>

#include "actors/fiber/fiber.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/catalog/cluster_lineage.h"
#include "dtkv/cluster/catalog/cluster_planner.h"
#include "dtkv/cluster/reconciler/reconciler_step_rules.h"

#define POLL_MIN_NS INT64_C (10000000)
#define POLL_MAX_NS INT64_C (500000000)

// A step is given up after this long without progress. A target that answers gets longer, because
// it shows no progress while it loads a large snapshot.
#define PATIENCE_NS          INT64_C (10000000000)
#define CATCH_UP_PATIENCE_NS INT64_C (120000000000)

// What a round of a step returns, besides errors of the port.
enum { STEP_GOES_ON, STEP_WAITS, STEP_HAS_ENDED };

// A change to a step's record.
typedef struct {
    const reconciler_step_t *step;
    uint32_t marks;      // The bits to add.
    const char *failure; // Why the plan fails; NULL if it does not.
    uint32_t leftover;   // A node whose replica could not be deleted, or 0.
} s_edit_t;

static const cluster_catalog_t *s_view (const reconciler_step_t *self)
{
    return self->calls.port->view (self->calls.port->self);
}

static int s_edit (reconciler_step_t *self, reconciler_edit_fn *fn, s_edit_t edit)
{
    edit.step = self;
    return self->calls.port->edit (self->calls.port->self, fn, &edit);
}

void reconciler_step_init (reconciler_step_t *self, const reconciler_port_t *port, uint64_t plan_id,
                           const cluster_step_t *step)
{
    memset (self, 0, sizeof *self);
    self->calls.port = port;
    self->calls.group_id = step->group;
    self->plan_id = plan_id;
    self->step = *step;
    self->progress_ns = fiber_now_ns ();
}

cluster_step_t *reconciler_step_find (const cluster_catalog_t *catalog, uint64_t plan_id,
                                      uint32_t group_id)
{
    if (plan_id == 0) {
        return catalog->tending.kind != 0 ? (cluster_step_t *) &catalog->tending : NULL;
    }
    cluster_plan_t *plan = cluster_catalog_plan (catalog, plan_id);
    for (uint32_t i = 0; plan && i < plan->steps_count; i++) {
        if (plan->steps[i].group == group_id) {
            return &plan->steps[i];
        }
    }
    return NULL;
}

static bool s_edit_marks (void *context, cluster_catalog_t *draft)
{
    const s_edit_t *edit = context;
    cluster_step_t *record =
        reconciler_step_find (draft, edit->step->plan_id, edit->step->step.group);
    cluster_plan_t *plan = cluster_catalog_plan (draft, edit->step->plan_id);
    if (!record) {
        return false;
    }
    record->marks |= edit->marks;
    if (edit->failure && plan && plan->state == CLUSTER_PLAN_RUNNING) {
        plan->state = CLUSTER_PLAN_CANCELLING;
        plan->has_failed = true;
        reconciler_format (plan->message, sizeof plan->message, "%s", edit->failure);
    }
    return true;
}

// The group was removed during the step. Whoever removed it asked its members, and neither node of
// the step need have been one at that moment.
static void s_note_orphans (cluster_catalog_t *draft, const cluster_step_t *step)
{
    if (!(step->marks & RECONCILER_MARK_CHECKED)) {
        return;
    }
    if (step->to != 0 && !(step->marks & RECONCILER_MARK_KEEPS_TARGET)) {
        cluster_lineage_add_orphan (draft, (cluster_orphan_t){step->group, step->to});
    }
    if (step->from != 0 && step->marks & RECONCILER_MARK_JOINED) {
        cluster_lineage_add_orphan (draft, (cluster_orphan_t){step->group, step->from});
    }
}

static void s_note_leftover (const cluster_catalog_t *draft, cluster_group_t *group, uint32_t id)
{
    const cluster_node_t *node = cluster_catalog_node (draft, id);
    if (node && node->state != CLUSTER_NODE_REMOVED &&
        !dt_planted (DT_PLANTED_LEFTOVER_FORGOTTEN)) {
        // If the set is full, the replica is left to the operator: `dtctl group ls` shows it.
        (void) cluster_ids_add (&group->leftovers, id);
    }
}

static bool s_edit_end (void *context, cluster_catalog_t *draft)
{
    const s_edit_t *edit = context;
    const reconciler_step_t *self = edit->step;
    cluster_step_t *record = reconciler_step_find (draft, self->plan_id, self->step.group);
    if (!record) {
        return false;
    }
    cluster_plan_t *plan = cluster_catalog_plan (draft, self->plan_id);
    if (plan) {
        cluster_step_t *last = &plan->steps[--plan->steps_count];
        memmove (record, record + 1, (size_t) (last - record) * sizeof *record);
        record = last;
        plan->steps_done += self->is_done;
    }
    *record = (cluster_step_t){0};
    cluster_group_t *group = reconciler_find_group (draft, self->step.group);
    if (!group) {
        s_note_orphans (draft, &self->step);
        return true;
    }
    s_note_leftover (draft, group, edit->leftover);
    if (self->step.marks & RECONCILER_MARK_STRANDED && !self->is_done) {
        s_note_leftover (draft, group, self->step.from);
    }
    return true;
}

static void s_note_progress (reconciler_step_t *self)
{
    self->progress_ns = fiber_now_ns ();
    self->is_stuck = false;
}

static int s_mark (reconciler_step_t *self, uint32_t marks)
{
    s_note_progress (self);
    return s_edit (self, s_edit_marks, (s_edit_t){.marks = marks});
}

static int s_give_up (reconciler_step_t *self, const char *why, bool fails_plan)
{
    reconciler_format (self->setback, sizeof self->setback, "%s", why);
    s_note_progress (self);
    return s_edit (
        self, s_edit_marks,
        (s_edit_t){.marks = RECONCILER_MARK_UNDO, .failure = fails_plan ? self->setback : NULL});
}

static int s_end (reconciler_step_t *self, bool is_done, uint32_t leftover)
{
    self->is_done = is_done;
    int rc = s_edit (self, s_edit_end, (s_edit_t){.leftover = leftover});
    return rc == 0 ? STEP_HAS_ENDED : rc;
}

// Wait, or give the step up if it has waited for too long and that would help.
static int s_wait (reconciler_step_t *self, const char *why, int64_t patience_ns, bool can_undo)
{
    reconciler_format (self->waits_for, sizeof self->waits_for, "%s", why);
    if (fiber_now_ns () - self->progress_ns < patience_ns) {
        return STEP_WAITS;
    }
    if (can_undo && !(self->step.marks & RECONCILER_MARK_UNDO)) {
        return s_give_up (self, why, false);
    }
    self->is_stuck = true;
    return STEP_WAITS;
}

// Go on after a request that was to change something.
static int s_after_call (reconciler_step_t *self, int rc)
{
    if (rc == 0) {
        // A request that succeeds again and again without effect is no progress.
        return s_wait (self, "", PATIENCE_NS, true);
    }
    if (reconciler_is_over (rc)) {
        return rc;
    }
    if (rc == DT_ERR_BAD_CHANGE && !(self->step.marks & RECONCILER_MARK_UNDO)) {
        return s_give_up (self, self->calls.why, true);
    }
    return s_wait (self, self->calls.why, PATIENCE_NS, true);
}

static bool s_is_listed (const reconciler_step_t *self, uint32_t node_id)
{
    const cluster_group_t *group = reconciler_find_group (s_view (self), self->step.group);
    return group && cluster_group_has (group, node_id);
}

// End the step, after deleting the replica that it has made useless. A node that cannot do that now
// does not hold up the plan: its replica is noted for later.
static int s_clean_up (reconciler_step_t *self, bool is_done, uint32_t leftover)
{
    const reconciler_port_t *port = self->calls.port;
    if (leftover == 0) {
        return s_end (self, is_done, 0);
    }
    int rc = reconciler_calls_confirm (&self->calls);
    if (rc != 0) {
        return s_after_call (self, rc);
    }
    // The catalog drops a group whose voters have removed it, so it has to know the new voters first.
    if (s_is_listed (self, leftover) && (rc = port->refresh (port->self)) != 0) {
        return rc;
    }
    if (s_is_listed (self, leftover)) {
        reconciler_format (self->calls.why, sizeof self->calls.why,
                           "group %u has not reported its new members", self->step.group);
        return s_wait (self, self->calls.why, PATIENCE_NS, false);
    }
    if (!reconciler_can_call (s_view (self), leftover)) {
        return s_end (self, is_done, leftover);
    }
    rc = reconciler_calls_delete (&self->calls, leftover);
    if (reconciler_is_over (rc)) {
        return rc;
    }
    if (rc != 0 && fiber_now_ns () - self->progress_ns < PATIENCE_NS) {
        return s_wait (self, self->calls.why, PATIENCE_NS, false);
    }
    return s_end (self, is_done, rc == 0 ? 0 : leftover);
}

// An operator has removed the group from its members, and may not have known of the step's target.
static int s_abandon (reconciler_step_t *self)
{
    const cluster_step_t *step = &self->step;
    int rc = 0;
    if (step->marks & RECONCILER_MARK_CHECKED && !(step->marks & RECONCILER_MARK_KEEPS_TARGET) &&
        reconciler_can_call (s_view (self), step->to)) {
        rc = reconciler_calls_retire (&self->calls, step->to);
    }
    if (rc != 0 && !reconciler_is_over (rc) && fiber_now_ns () - self->progress_ns < PATIENCE_NS) {
        return STEP_WAITS;
    }
    reconciler_format (self->setback, sizeof self->setback, "%s", self->calls.why);
    return reconciler_is_over (rc) ? rc : s_end (self, false, 0);
}

static void s_watch_progress (reconciler_step_t *self, bool catches_up)
{
    const reconciler_config_t *config = &self->calls.config;
    const reconciler_member_t *target = reconciler_config_member (config, self->step.to);
    uint64_t progress = 1 + config->index;
    // The target moves on with every write to the group, which counts only while the step waits for it.
    if (catches_up) {
        progress += target->match + target->applied;
    }
    if (progress != self->progress || (catches_up && target->receives_snapshot)) {
        self->progress = progress;
        s_note_progress (self);
    }
}

// The target stays an observer, unless its full memory stops the writes of a group in which it votes.
static int s_hold (reconciler_step_t *self, const char *why)
{
    const cluster_catalog_t *view = s_view (self);
    for (size_t i = 0; i < view->groups_count; i++) {
        if (cluster_ids_has (&view->groups[i].voters, self->step.to)) {
            self->backs_off = true;
            return s_give_up (self, why, false);
        }
    }
    s_note_progress (self); // The node gets the usual time for its restart.
    return s_wait (self, why, 0, false);
}

static int s_act (reconciler_step_t *self, const reconciler_decision_t *decision)
{
    reconciler_calls_t *calls = &self->calls;
    switch (decision->action) {
    case RECONCILER_ACTION_WAIT:
        return s_wait (self, decision->why, PATIENCE_NS, true);
    case RECONCILER_ACTION_CATCH_UP:
        return s_wait (self, decision->why, CATCH_UP_PATIENCE_NS, true);
    case RECONCILER_ACTION_HOLD:
        return s_hold (self, decision->why);
    case RECONCILER_ACTION_MARK:
        return s_mark (self, decision->marks);
    case RECONCILER_ACTION_JOIN: {
        const cluster_group_t *group = reconciler_find_group (s_view (self), self->step.group);
        if (group && cluster_ids_has (&group->rivals, self->step.to)) {
            cluster_lineage_describe (group, calls->why);
            return s_give_up (self, calls->why, true);
        }
        int rc = reconciler_calls_give (calls, self->step.to);
        return s_after_call (self,
                             rc != 0 ? rc : reconciler_calls_change (calls, &decision->lists));
    }
    case RECONCILER_ACTION_CHANGE:
        return s_after_call (self, reconciler_calls_change (calls, &decision->lists));
    case RECONCILER_ACTION_TRANSFER:
        return s_after_call (self, reconciler_calls_transfer (calls, self->step.to));
    case RECONCILER_ACTION_GIVE_UP:
    case RECONCILER_ACTION_BACK_OFF:
    case RECONCILER_ACTION_FAIL:
        self->backs_off = decision->action == RECONCILER_ACTION_BACK_OFF;
        return s_give_up (self, decision->why, decision->action == RECONCILER_ACTION_FAIL);
    default:
        return s_clean_up (self, decision->action == RECONCILER_ACTION_DONE, decision->leftover);
    }
}

// Look at the group, and do the one thing that comes next.
static int s_round (reconciler_step_t *self)
{
    const cluster_catalog_t *view = s_view (self);
    const cluster_step_t *record = reconciler_step_find (view, self->plan_id, self->step.group);
    const cluster_plan_t *plan = cluster_catalog_plan (view, self->plan_id);
    if (!record) {
        return STEP_HAS_ENDED;
    }
    self->step = *record;
    bool is_undone = self->step.marks & RECONCILER_MARK_UNDO;
    bool has_begun = self->step.marks & RECONCILER_MARK_CHECKED;
    if (!is_undone && plan && plan->state != CLUSTER_PLAN_RUNNING) {
        return s_mark (self, RECONCILER_MARK_UNDO);
    }
    if (is_undone && !has_begun) {
        return s_end (self, false, 0);
    }
    int rc = reconciler_calls_read (&self->calls);
    if (rc == DT_ERR_NOT_FOUND) {
        return s_abandon (self);
    }
    if (rc != 0) {
        // Undoing takes a leader, too. A step that has begun goes on when there is one again.
        self->progress = 0;
        return reconciler_is_over (rc) ? rc
                                       : s_wait (self, self->calls.why, PATIENCE_NS, !has_begun);
    }
    const reconciler_decision_t decision =
        reconciler_step_decide (&self->step, &self->calls.config);
    s_watch_progress (self, decision.action == RECONCILER_ACTION_CATCH_UP);
    return s_act (self, &decision);
}

static void s_log (const reconciler_step_t *self, dt_log_level_t level, const char *event,
                   const char *reason)
{
    char text[CLUSTER_TEXT_BYTES];
    char owner[CLUSTER_TEXT_BYTES] = "the catalog";
    const cluster_plan_t *plan = cluster_catalog_plan (s_view (self), self->plan_id);
    if (plan) {
        reconciler_format (owner, sizeof owner, "plan %llu, asked by %s",
                           (unsigned long long) plan->id, plan->asked_by);
    }
    cluster_step_describe (&self->step, text);
    dt_log (self->calls.port->env, level, "plans", "%s: %s: %s%s%s", owner, text, event,
            *reason ? ": " : "", reason);
}

int reconciler_step_run (reconciler_step_t *self)
{
    s_log (self, DT_LOG_INFO, self->step.marks == 0 ? "started" : "resumed", "");
    int64_t poll_ns = POLL_MIN_NS;
    int rc;
    while ((rc = s_round (self)) == STEP_GOES_ON || rc == STEP_WAITS) {
        if (rc == STEP_GOES_ON) {
            self->waits_for[0] = '\0';
            poll_ns = POLL_MIN_NS;
        } else if ((rc = fiber_sleep_until (fiber_now_ns () + poll_ns)) != 0) {
            return rc;
        } else {
            poll_ns = poll_ns * 3 / 2 < POLL_MAX_NS ? poll_ns * 3 / 2 : POLL_MAX_NS;
        }
    }
    if (rc != STEP_HAS_ENDED) {
        return rc;
    }
    const char *reason = self->is_done ? "" : self->setback;
    s_log (self, *reason ? DT_LOG_WARN : DT_LOG_INFO, self->is_done ? "done" : "undone", reason);
    return 0;
}

typedef struct {
    uint32_t group_id;
    uint32_t node_id;
} s_leftover_t;

static bool s_edit_swept (void *context, cluster_catalog_t *draft)
{
    const s_leftover_t *leftover = context;
    cluster_group_t *group = reconciler_find_group (draft, leftover->group_id);
    if (group) {
        cluster_ids_remove (&group->leftovers, leftover->node_id);
    }
    return group != NULL;
}

// Confirming a group's members writes to its log, so the node is asked first whether it would obey.
// One that is NEW and has never got the catalog may refuse for good.
static int s_reach (reconciler_calls_t *calls, uint32_t node_id)
{
    int rc = reconciler_calls_ping (calls, node_id);
    if (rc == DT_ERR_DENIED) {
        dt_log_warn (
            calls->port->env, "plans",
            "node %u has a leftover replica of group %u, but does not trust this node yet. "
            "The replica is deleted once the node has been added to the cluster",
            node_id, calls->group_id);
    } else if (rc != 0 && !reconciler_is_over (rc)) {
        dt_log_warn (calls->port->env, "plans", "%s", calls->why);
    }
    return rc;
}

static int s_sweep_node (reconciler_calls_t *calls, uint32_t node_id)
{
    int rc = s_reach (calls, node_id);
    rc = rc == 0 ? reconciler_calls_read (calls) : rc;
    if (rc == 0 && calls->config.is_joint) {
        return DT_ERR_CHANGE_BUSY;
    }
    rc = rc == 0 ? reconciler_calls_confirm (calls) : rc;
    // A node that has been added to the group again needs its replica.
    if (rc == 0 && !reconciler_config_member (&calls->config, node_id)) {
        rc = reconciler_calls_delete (calls, node_id);
        if (rc == 0) {
            dt_log_info (calls->port->env, "plans",
                         "deleted the replica of group %u that was left over on node %u",
                         calls->group_id, node_id);
        } else if (!reconciler_is_over (rc)) {
            dt_log_warn (calls->port->env, "plans", "%s", calls->why);
        }
    }
    s_leftover_t leftover = {calls->group_id, node_id};
    return rc == 0 ? calls->port->edit (calls->port->self, s_edit_swept, &leftover) : rc;
}

int reconciler_step_sweep (const reconciler_port_t *port, uint32_t group_id)
{
    const cluster_group_t *group = reconciler_find_group (port->view (port->self), group_id);
    const cluster_ids_t leftovers = group ? group->leftovers : (cluster_ids_t){0};
    int failure = 0;
    for (uint32_t i = 0; i < leftovers.count && !reconciler_is_over (failure); i++) {
        if (reconciler_can_call (port->view (port->self), leftovers.ids[i])) {
            reconciler_calls_t *calls = dt_zalloc (1, sizeof *calls);
            calls->port = port;
            calls->group_id = group_id;
            int rc = s_sweep_node (calls, leftovers.ids[i]);
            failure = rc != 0 ? rc : failure;
            free (calls);
        }
    }
    return failure;
}

static bool s_edit_orphan_gone (void *context, cluster_catalog_t *draft)
{
    return cluster_lineage_forget_orphan (draft, *(const cluster_orphan_t *) context);
}

// A removed node cannot be told anything, and a member of a new group with the id needs its replica.
static bool s_is_void (const cluster_catalog_t *view, cluster_orphan_t orphan)
{
    const cluster_node_t *node = cluster_catalog_node (view, orphan.node);
    const cluster_group_t *group = cluster_catalog_group (view, orphan.group);
    return !node || node->state == CLUSTER_NODE_REMOVED ||
           (group && cluster_group_has (group, orphan.node));
}

static int s_retire_orphan (const reconciler_port_t *port, cluster_orphan_t orphan)
{
    reconciler_calls_t *calls = dt_zalloc (1, sizeof *calls);
    calls->port = port;
    calls->group_id = orphan.group;
    int rc = reconciler_calls_retire (calls, orphan.node);
    if (rc == 0) {
        dt_log_info (port->env, "plans", "node %u no longer has a replica of the removed group %u",
                     orphan.node, orphan.group);
    } else if (!reconciler_is_over (rc)) {
        dt_log_warn (port->env, "plans", "%s", calls->why);
    }
    free (calls);
    return rc;
}

int reconciler_step_sweep_orphan (const reconciler_port_t *port, cluster_orphan_t orphan)
{
    int rc = 0;
    if (!s_is_void (port->view (port->self), orphan)) {
        if (!reconciler_can_call (port->view (port->self), orphan.node)) {
            return 0;
        }
        rc = port->refresh (port->self); // The id may have been used again a moment ago.
    }
    if (rc == 0 && !s_is_void (port->view (port->self), orphan)) {
        rc = s_retire_orphan (port, orphan);
    }
    return rc == 0 ? port->edit (port->self, s_edit_orphan_gone, &orphan) : rc;
}
