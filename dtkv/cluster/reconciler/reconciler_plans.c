// Plans take turns. A plan keeps its turn while it gets on, so normally the oldest runs to its end
// first. A plan that only waits lets the next one go ahead, because that may be the repair it needs.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/reconciler/reconciler_plans_internal.h"

#define BUSY_POLL_NS RECONCILER_MS (50)
#define WAIT_POLL_NS RECONCILER_MS (250)
#define IDLE_POLL_NS RECONCILER_MS (5000)

reconciler_plans_t *reconciler_plans_new (const reconciler_port_t *port)
{
    reconciler_plans_t *self = dt_zalloc (1, sizeof *self);
    self->port = port;
    return self;
}

void reconciler_plans_destroy (reconciler_plans_t **self_p)
{
    reconciler_plans_t *self = *self_p;
    if (!self) {
        return;
    }
    dt_assert (self->fibers_count == 0);
    for (size_t i = 0; i < CLUSTER_PLANS_MAX; i++) {
        cluster_steps_deinit (&self->runs[i].agenda);
    }
    free (self);
    *self_p = NULL;
}

void reconciler_plans_pause (void *context)
{
    (void) context;
    fiber_yield ();
}

static const cluster_plan_t *s_open_plan (const reconciler_plans_t *self, uint64_t id)
{
    const cluster_plan_t *plan = cluster_catalog_plan (reconciler_plans_view (self), id);
    return plan && !cluster_plan_has_ended (plan) ? plan : NULL;
}

// Find the run of a plan that has not ended, or begin one in the slot of a plan that has.
static reconciler_run_t *s_run (reconciler_plans_t *self, uint64_t id)
{
    reconciler_run_t *unused = NULL;
    for (reconciler_run_t *run = self->runs; run < self->runs + CLUSTER_PLANS_MAX; run++) {
        if (run->id == id) {
            return run;
        }
        unused = !unused && !s_open_plan (self, run->id) ? run : unused;
    }
    dt_assert (unused);
    cluster_steps_deinit (&unused->agenda);
    *unused = (reconciler_run_t){.id = id, .reported_ns = fiber_now_ns ()};
    return unused;
}

uint64_t reconciler_plans_holder (const cluster_catalog_t *catalog, uint32_t group_id)
{
    for (size_t i = 0; i < catalog->plans_count; i++) {
        const cluster_plan_t *plan = &catalog->plans[i];
        if (plan->steps_count > 0 && reconciler_step_find (catalog, plan->id, group_id)) {
            return plan->id;
        }
    }
    return 0;
}

// The link that points to the worker of a group, or else to the end of the list.
static reconciler_worker_t **s_worker_link (reconciler_plans_t *self, uint32_t group_id)
{
    reconciler_worker_t **link = &self->workers;
    while (*link && (*link)->step.step.group != group_id) {
        link = &(*link)->next;
    }
    return link;
}

static void s_work (void *argument)
{
    reconciler_worker_t *worker = argument;
    reconciler_plans_t *self = worker->plans;
    const uint32_t group_id = worker->step.step.group;
    int rc = 0;
    // The sweep may be about to delete the very replica that this step would bring back into use.
    while (rc == 0 && self->swept_group == group_id) {
        rc = fiber_sleep_until (fiber_now_ns () + BUSY_POLL_NS);
    }
    rc = rc == 0 ? reconciler_step_run (&worker->step) : rc;
    if (rc != 0) {
        // The step is still recorded, so it gets another worker. That must not happen in a loop.
        (void) fiber_sleep_until (fiber_now_ns () + WAIT_POLL_NS);
    }
    if (s_open_plan (self, worker->step.plan_id) && !reconciler_is_over (rc)) {
        reconciler_run_note_step (s_run (self, worker->step.plan_id), worker);
    }
    *s_worker_link (self, group_id) = worker->next;
    free (worker);
    self->fibers_count--;
}

// Returns NULL if the dispatcher is out of stacks.
static fiber_t *s_start (reconciler_plans_t *self, const char *name, fiber_fn *fn, void *argument)
{
    fiber_t *fiber = fiber_start (fiber_group_of (fiber_self ()), name, fn, argument, NULL);
    self->fibers_count += fiber != NULL;
    return fiber;
}

void reconciler_plans_start_workers (reconciler_plans_t *self, uint64_t plan_id)
{
    const cluster_plan_t *plan = s_open_plan (self, plan_id);
    for (uint32_t i = 0; plan && i < plan->steps_count; i++) {
        reconciler_worker_t **link = s_worker_link (self, plan->steps[i].group);
        if (*link) {
            continue;
        }
        reconciler_worker_t *worker = dt_zalloc (1, sizeof *worker);
        worker->plans = self;
        worker->started_ns = fiber_now_ns ();
        reconciler_step_init (&worker->step, self->port, plan_id, &plan->steps[i]);
        worker->fiber = s_start (self, "step", s_work, worker);
        if (worker->fiber) {
            *link = worker;
        } else {
            free (worker);
        }
    }
}

static bool s_keeps_turn (const reconciler_plans_t *self, const reconciler_run_t *run)
{
    for (const reconciler_worker_t *worker = self->workers; worker; worker = worker->next) {
        if (worker->step.plan_id == run->id && !worker->step.is_stuck) {
            return true;
        }
    }
    return s_open_plan (self, run->id) && fiber_now_ns () < run->turn_ns;
}

// What the plan's oldest waiting step waits for, or else the plan itself.
static const char *s_reason (const reconciler_plans_t *self, const reconciler_run_t *run)
{
    bool has_workers = false;
    for (const reconciler_worker_t *worker = self->workers; worker; worker = worker->next) {
        if (worker->step.plan_id == run->id && worker->step.waits_for[0]) {
            return worker->step.waits_for;
        }
        has_workers = has_workers || worker->step.plan_id == run->id;
    }
    return has_workers ? "" : run->waits_for;
}

// `turn_id` is the plan that has the turn in this round, or 0 if it is still to be had.
static int s_attend (reconciler_plans_t *self, uint64_t id, uint64_t *turn_id)
{
    const cluster_plan_t *plan = s_open_plan (self, id);
    if (!plan) {
        return 0;
    }
    reconciler_run_t *run = s_run (self, id);
    int rc = 0;
    if (plan->goal.kind == CLUSTER_PLAN_SUBTREE && plan->state != CLUSTER_PLAN_QUEUED) {
        rc = reconciler_plans_follow_subtree (self, run); // The move continues in any case.
    } else if (plan->state == CLUSTER_PLAN_CANCELLING) {
        rc = plan->steps_count == 0 ? reconciler_plans_end (self, id) : 0;
    } else if (*turn_id == 0 && plan->goal.kind == CLUSTER_PLAN_SUBTREE) {
        rc = reconciler_plans_begin_subtree (self, run);
    } else if (*turn_id == 0) {
        rc = reconciler_plans_turn (self, run);
    } else {
        reconciler_format (run->waits_for, sizeof run->waits_for, "plan %" PRIu64 " runs first",
                           *turn_id);
        run->replan_ns = 0;
        run->is_view_current = false;
    }
    if (*turn_id == 0 && s_keeps_turn (self, run)) {
        *turn_id = id;
    }
    return rc == 0 ? reconciler_plans_report (self, run, s_reason (self, run)) : rc;
}

// Attend to each plan that has not ended, and set how long the next round may wait.
static int s_round (reconciler_plans_t *self, uint64_t ignored_id, int64_t *poll_ns)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    uint64_t ids[CLUSTER_PLANS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < view->plans_count; i++) {
        if (!cluster_plan_has_ended (&view->plans[i]) && view->plans[i].id != ignored_id) {
            ids[count++] = view->plans[i].id;
            reconciler_plans_start_workers (self, view->plans[i].id);
        }
    }
    uint64_t turn_id = 0;
    int rc = s_attend (self, self->current_id, &turn_id);
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = ids[i] == self->current_id ? 0 : s_attend (self, ids[i], &turn_id);
    }
    self->current_id = turn_id;
    *poll_ns = turn_id != 0 ? BUSY_POLL_NS : count > 0 ? WAIT_POLL_NS : IDLE_POLL_NS;
    rc = rc ? rc : reconciler_plans_rejoin (self);
    return rc == 0 ? reconciler_plans_balance (self) : rc;
}

static void s_tend (void *argument)
{
    reconciler_plans_t *self = argument;
    reconciler_plans_tend (self);
    self->fibers_count--;
}

static void s_sweep (void *argument)
{
    reconciler_plans_t *self = argument;
    reconciler_plans_sweep (self);
    self->fibers_count--;
}

// Start a fiber that lasts for the term, unless it has been started.
static void s_start_helper (reconciler_plans_t *self, fiber_t **fiber_p, const char *name,
                            fiber_fn *fn)
{
    if (!*fiber_p && (*fiber_p = s_start (self, name, fn, self)) != NULL) {
        fiber_hold (*fiber_p);
    }
}

static void s_stop_helper (fiber_t **fiber_p)
{
    if (*fiber_p) {
        fiber_cancel (*fiber_p);
        fiber_release (fiber_p);
    }
}

static bool s_edit_forget_steps (void *context, cluster_catalog_t *draft)
{
    (void) context;
    for (size_t i = 0; i < draft->plans_count; i++) {
        draft->plans[i].steps_count = 0;
    }
    return true;
}

// Log the plans that an earlier reconciler has left. Returns the last of them, or 0.
static uint64_t s_take_over (reconciler_plans_t *self)
{
    const cluster_catalog_t *view = reconciler_plans_view (self);
    uint64_t id = 0;
    for (size_t i = 0; i < view->plans_count; i++) {
        const cluster_plan_t *plan = &view->plans[i];
        if (!cluster_plan_has_ended (plan) && plan->state != CLUSTER_PLAN_QUEUED) {
            id = plan->id;
            self->current_id = plan->goal.kind == CLUSTER_PLAN_SUBTREE ? id : self->current_id;
            dt_log_info (self->port->env, "plans",
                         "plan %" PRIu64 ", asked by %s: this node continues it (steps done: %u)",
                         id, plan->asked_by, plan->steps_done);
        }
    }
    if (dt_planted (DT_PLANTED_STEPS_FORGOTTEN)) {
        (void) self->port->edit (self->port->self, s_edit_forget_steps, NULL);
    }
    return id;
}

void reconciler_plans_run (reconciler_plans_t *self)
{
    const reconciler_port_t *port = self->port;
    fiber_t *tender = NULL;
    fiber_t *sweeper = NULL;
    // A new reconciler has heard from nobody yet, and would take every node for down.
    int rc = port->refresh (port->self);
    uint64_t inherited_id = reconciler_is_over (rc) ? 0 : s_take_over (self);
    uint64_t forgotten_id =
        inherited_id && dt_planted (DT_PLANTED_PLAN_FORGOTTEN) ? inherited_id : 0;
    while (!reconciler_is_over (rc)) {
        s_start_helper (self, &tender, "tend", s_tend);
        s_start_helper (self, &sweeper, "sweep", s_sweep);
        const uint64_t version = reconciler_plans_view (self)->version;
        int64_t poll_ns;
        rc = s_round (self, forgotten_id, &poll_ns);
        if (rc != 0 && !reconciler_is_over (rc)) {
            rc = fiber_sleep_until (fiber_now_ns () + WAIT_POLL_NS);
        } else if (rc == 0 && version == reconciler_plans_view (self)->version) {
            rc = port->wait (port->self, fiber_now_ns () + poll_ns);
        }
    }
    s_stop_helper (&tender);
    s_stop_helper (&sweeper);
    for (reconciler_worker_t *worker = self->workers; worker; worker = worker->next) {
        fiber_cancel (worker->fiber);
    }
    // This fiber may be cancelled itself, and then cannot wait. The others end without waiting.
    while (self->fibers_count > 0) {
        fiber_yield ();
    }
}
