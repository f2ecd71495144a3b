// Work that belongs to no plan and goes on beside them: keeping the catalog's own group on the right
// nodes, and deleting replicas that steps had to leave behind.

#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/reconciler/reconciler_plans_internal.h"

// The view of a large cluster changes all the time, so it is looked at no more often than this.
#define TEND_PACE_NS  RECONCILER_MS (50)
#define SWEEP_PACE_NS RECONCILER_MS (500)

// A voter of the catalog's group that is not healthy for this long is replaced.
#define FAILED_NS RECONCILER_MS (30000)

// An earlier reconciler may not have dealt with the plans that ended this long before the term.
enum { INHERITED_MS = 60000 };

// The pause after work that has failed. It doubles each time.
#define PAUSE_MIN_NS RECONCILER_MS (500)
#define PAUSE_MAX_NS RECONCILER_MS (30000)

// When work that has failed may be tried again.
typedef struct {
    int64_t due_ns;
    int64_t pause_ns; // The last pause; 0 after success.
} s_retry_t;

static void s_note_result (s_retry_t *retry, bool has_succeeded)
{
    int64_t pause_ns = retry->pause_ns == 0 ? PAUSE_MIN_NS : 2 * retry->pause_ns;
    retry->pause_ns = has_succeeded ? 0 : pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS;
    retry->due_ns = fiber_now_ns () + retry->pause_ns;
}

// Wait until the view has changed or `due_ns` has come, unless that is in the past, and then a little.
static int s_rest (const reconciler_port_t *port, int64_t due_ns, int64_t pace_ns)
{
    int64_t now_ns = fiber_now_ns ();
    int rc = port->wait (port->self, due_ns > now_ns ? due_ns : now_ns + RECONCILER_MS (5000));
    return reconciler_is_over (rc) ? rc : fiber_sleep_until (fiber_now_ns () + pace_ns);
}

static bool s_edit_tending (void *context, cluster_catalog_t *draft)
{
    draft->tending = draft->tending.kind == 0 ? *(const cluster_step_t *) context : draft->tending;
    return true;
}

static bool s_is_active (const cluster_catalog_t *view, uint32_t node_id)
{
    const cluster_node_t *node = cluster_catalog_node (view, node_id);
    return node && node->state == CLUSTER_NODE_ACTIVE;
}

// A reconciler whose own node is leaving hands over first. An operator who has taken its last
// replica may switch it off at any moment, and the catalog should not need an election then.
static bool s_find_handover (const cluster_catalog_t *view, cluster_step_t *step)
{
    const cluster_group_t *group = &view->group;
    for (uint32_t i = 0; i < group->voters.count && !s_is_active (view, view->reconciler); i++) {
        uint32_t id = group->voters.ids[i];
        if (s_is_active (view, id) && cluster_ids_has (&group->healthy, id)) {
            *step = (cluster_step_t){
                .kind = CLUSTER_STEP_LEAD, .group = group->id, .from = view->reconciler, .to = id};
            return true;
        }
    }
    return false;
}

// The voters that run this version but whose replicas are not healthy. They may have none, because
// they were down or not yet upgraded when the group was founded.
static cluster_ids_t s_find_lacking (const cluster_catalog_t *view)
{
    cluster_ids_t lacking = {0};
    for (uint32_t i = 0; i < view->group.voters.count; i++) {
        uint32_t id = view->group.voters.ids[i];
        if (reconciler_can_call (view, id) && !cluster_ids_has (&view->group.healthy, id)) {
            cluster_ids_add (&lacking, id);
        }
    }
    return lacking;
}

// A replica that stays unhealthy on a running node has failed, and no operator can repair a hidden
// group. Removing it costs no fault tolerance, and the planner then adds a new one.
static bool s_find_failed (const reconciler_plans_t *self, cluster_step_t *step)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    const cluster_ids_t lacking = s_find_lacking (view);
    for (uint32_t i = 0; i < lacking.count && fiber_now_ns () - self->lacking_ns >= FAILED_NS;
         i++) {
        uint32_t id = lacking.ids[i];
        if (cluster_ids_has (&self->lacking, id) && id != view->reconciler) {
            *step =
                (cluster_step_t){.kind = CLUSTER_STEP_REMOVE, .group = view->group.id, .from = id};
            return true;
        }
    }
    return false;
}

static bool s_find_step (const reconciler_plans_t *self, cluster_step_t *step)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    *step = view->tending;
    // A failed voter goes first, because a step that takes out a healthy one waits for it.
    return step->kind != 0 || s_find_handover (view, step) || s_find_failed (self, step) ||
           cluster_planner_tend_catalog (view, &self->avoided, step);
}

// Carry out the step that the group needs according to a fresh view. DT_ERR_AGAIN: it was undone.
static int s_take_step (reconciler_plans_t *self)
{
    const reconciler_port_t *port = self->port;
    cluster_step_t step;
    int rc = port->refresh (port->self);
    if (rc != 0 || !s_find_step (self, &step)) {
        return rc;
    }
    rc = port->edit (port->self, s_edit_tending, &step);
    if (rc != 0) {
        return rc;
    }
    reconciler_step_t *tending = dt_malloc (sizeof *tending);
    reconciler_step_init (tending, port, 0, &step);
    rc = reconciler_step_run (tending);
    rc = rc == 0 && !tending->is_done ? DT_ERR_AGAIN : rc;
    if (rc == DT_ERR_AGAIN && step.to != 0 && step.kind != CLUSTER_STEP_LEAD) {
        (void) cluster_ids_add (&self->avoided, step.to);
    }
    free (tending);
    return rc;
}

static int s_supply (reconciler_plans_t *self, const cluster_ids_t *lacking)
{
    reconciler_calls_t *calls = dt_zalloc (1, sizeof *calls);
    calls->port = self->port;
    calls->group_id = reconciler_plans_view (self)->group.id;
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < lacking->count; i++) {
        uint32_t id = lacking->ids[i];
        // A step may have taken this voter out while the one before it did not answer.
        rc = reconciler_calls_read (calls);
        if (rc == 0 && id != calls->config.leader && cluster_ids_has (&calls->config.voters, id) &&
            calls->config.voters.count > 1) {
            int given = reconciler_calls_give (calls, id);
            rc = reconciler_is_over (given) ? given : 0;
            if (given != 0 && rc == 0) {
                dt_log_info (self->port->env, "plans", "the catalog: %s", calls->why);
            }
        }
    }
    free (calls);
    return rc;
}

// A step on the group may be stuck for the very reason that a voter lacks its replica, so this runs in
// the fiber that sweeps.
static int s_supply_if_due (reconciler_plans_t *self, s_retry_t *retry)
{
    const cluster_ids_t lacking = s_find_lacking (reconciler_plans_view (self));
    if (memcmp (&lacking, &self->lacking, sizeof lacking) != 0) {
        self->lacking = lacking;
        self->lacking_ns = fiber_now_ns ();
        s_note_result (retry, true);
    }
    if (lacking.count == 0 || fiber_now_ns () < retry->due_ns) {
        return 0;
    }
    int rc = s_supply (self, &lacking);
    s_note_result (retry, false); // Only the view can show that it has worked.
    return rc;
}

void reconciler_plans_tend (reconciler_plans_t *self)
{
    s_retry_t retry = {0};
    s_retry_t sweep_retry = {0};
    cluster_step_t failed = {0};
    int rc = 0;
    while (!reconciler_is_over (rc)) {
        cluster_step_t step;
        const bool has_step = s_find_step (self, &step);
        if (!has_step) { // The group may still be better off on one of those nodes.
            self->avoided = (cluster_ids_t){0};
        }
        // The pause is for the step that has failed. Any other step may be urgent.
        if (has_step &&
            (fiber_now_ns () >= retry.due_ns || memcmp (&step, &failed, sizeof step) != 0)) {
            failed = step;
            rc = s_take_step (self);
            s_note_result (&retry, rc == 0);
            rc = reconciler_is_over (rc) ? rc : fiber_sleep_until (fiber_now_ns () + TEND_PACE_NS);
            continue;
        }
        const cluster_catalog_t *view = reconciler_plans_view (self);
        rc = 0;
        if (view->tending.kind == 0 && fiber_now_ns () >= sweep_retry.due_ns) {
            rc = reconciler_step_sweep (self->port, view->group.id);
            s_note_result (&sweep_retry, rc == 0);
        }
        rc = reconciler_is_over (rc) ? rc : s_rest (self->port, retry.due_ns, TEND_PACE_NS);
    }
}

static int s_sweep_orphans (reconciler_plans_t *self)
{
    int failure = 0;
    // Only this fiber takes orphans off the list, and it goes backwards so that it skips none.
    for (uint32_t i = reconciler_plans_view (self)->orphans.count;
         i-- > 0 && !reconciler_is_over (failure);) {
        const cluster_catalog_t *view = reconciler_plans_view (self);
        const cluster_orphan_t orphan = view->orphans.items[i];
        if (reconciler_plans_holder (view, orphan.group) == 0) {
            self->swept_group = orphan.group;
            int rc = reconciler_step_sweep_orphan (self->port, orphan);
            self->swept_group = 0;
            failure = rc != 0 ? rc : failure;
        }
    }
    return failure;
}

// Sweep the orphans, and each data group that has leftovers. Returns 0 if nothing has to be tried again.
static int s_sweep_groups (reconciler_plans_t *self)
{
    int failure = s_sweep_orphans (self);
    if (reconciler_is_over (failure)) {
        return failure;
    }
    // Groups may come and go while the fiber is suspended. One that is skipped is found next time.
    for (size_t i = 0; i < reconciler_plans_view (self)->groups_count; i++) {
        const cluster_catalog_t *view = reconciler_plans_view (self);
        const cluster_group_t *group = &view->groups[i];
        if (group->leftovers.count == 0 || group->leader == 0 ||
            reconciler_plans_holder (view, group->id) != 0) {
            continue;
        }
        self->swept_group = group->id;
        int rc = reconciler_step_sweep (self->port, group->id);
        self->swept_group = 0;
        if (reconciler_is_over (rc)) {
            return rc;
        }
        failure = rc != 0 ? rc : failure;
    }
    return failure;
}

void reconciler_plans_sweep (reconciler_plans_t *self)
{
    s_retry_t retry = {0};
    s_retry_t supply_retry = {0};
    const uint64_t since_ms = (uint64_t) self->port->env->wall_ms (self->port->env) - INHERITED_MS;
    int rc = 0;
    while (!reconciler_is_over (rc)) {
        rc = s_supply_if_due (self, &supply_retry);
        if (!reconciler_is_over (rc) && fiber_now_ns () >= retry.due_ns) {
            rc = s_sweep_groups (self);
            s_note_result (&retry, rc == 0);
        }
        rc = reconciler_is_over (rc) ? rc : reconciler_plans_drop_targets (self, since_ms);
        int64_t due_ns = self->lacking.count > 0 ? supply_retry.due_ns : retry.due_ns;
        rc = reconciler_is_over (rc) ? rc : s_rest (self->port, due_ns, SWEEP_PACE_NS);
    }
}
