// The life of a reconciler, its main fiber, and the port of the plans.

#include "dtkv/cluster/reconciler/reconciler.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "transport/protocol/msgpack_writer.h"

#define REVIEW_NS  CLUSTER_MS (1000)
#define RESTART_NS CLUSTER_MS (300)
#define FORGET_NS  CLUSTER_MS (60000)

// A fold takes time in proportion to the groups, and so does the pause after it.
#define FOLD_PAUSE_NS       CLUSTER_MS (50)
#define FOLD_PAUSE_GROUP_NS INT64_C (200000)

enum { FAILED_TERMS_WARNED = 20 };

fiber_t *reconciler_spawn (reconciler_t *self, const char *name, fiber_fn *fn, void *argument)
{
    fiber_t *fiber = cluster_actor_spawn (name, fn, argument);
    self->users += fiber != NULL;
    return fiber;
}

void reconciler_leave (reconciler_t *self)
{
    dt_assert (self->users > 0);
    if (--self->users > 0) {
        return;
    }
    dt_assert (self->is_over);
    reconciler_plans_destroy (&self->plans);
    for (size_t i = 0; i < self->sources_count; i++) {
        cluster_report_deinit (&self->sources[i]->report);
        free (self->sources[i]);
    }
    for (size_t i = 0; i < RECONCILER_HISTORY_MAX; i++) {
        dt_buffer_deinit (&self->history[i]);
    }
    free (self->sources);
    dt_buffer_deinit (&self->head);
    dt_buffer_deinit (&self->rules.content);
    cluster_catalog_deinit (&self->view);
    free (self);
}

void reconciler_end (reconciler_t *self)
{
    cluster_actor_t *actor = self->actor;
    if (self->is_over) {
        return;
    }
    dt_assert (actor->reconciler == self);
    self->is_over = true;
    actor->reconciler = NULL;
    actor->next_term_ns = fiber_now_ns () + RESTART_NS;
    actor->poller = actor->poller == actor->facts.id ? 0 : actor->poller;
    pthread_mutex_lock (&actor->lock);
    actor->summary.is_reconciler = false;
    pthread_mutex_unlock (&actor->lock);
    if (self->plans_fiber) {
        fiber_cancel (self->plans_fiber);
    }
    fiber_condition_signal_all (actor->changed);
    fiber_condition_signal_all (actor->poll_wanted);
}

int reconciler_wait (reconciler_t *self, int64_t deadline_ns)
{
    int rc = self->is_over ? 0 : fiber_condition_wait (self->actor->changed, deadline_ns);
    return self->is_over ? DT_ERR_NOT_LEADER : rc;
}

static uint64_t s_begin_round (reconciler_t *self)
{
    fiber_condition_signal_all (self->actor->poll_wanted);
    fiber_condition_signal_all (self->actor->changed);
    return ++self->round_wanted;
}

int reconciler_refresh (reconciler_t *self, int64_t deadline_ns)
{
    uint64_t round = s_begin_round (self);
    int rc = 0;
    while (rc == 0 && self->round_folded < round) {
        rc = reconciler_wait (self, deadline_ns);
    }
    return rc;
}

static void s_summarize (reconciler_t *self)
{
    cluster_actor_t *actor = self->actor;
    if (self->is_ready && !self->is_over) {
        cluster_catalog_t shown = {0};
        cluster_catalog_copy (&shown, &self->view);
        cluster_health_discount_sick (&shown);
        const cluster_health_t health = cluster_health (&shown);
        cluster_catalog_deinit (&shown);
        pthread_mutex_lock (&actor->lock);
        actor->summary.is_reconciler = true;
        actor->summary.health = health;
        actor->summary.catalog_tolerates = cluster_health_tolerates (&self->view.group);
        pthread_mutex_unlock (&actor->lock);
    }
}

int reconciler_edit (reconciler_t *self, reconciler_edit_fn *fn, void *context)
{
    int rc = self->is_over ? DT_ERR_NOT_LEADER : 0;
    while (rc == 0 && self->is_editing) {
        rc = reconciler_wait (self, FIBER_FOREVER);
    }
    if (rc != 0 || fiber_cancelled (fiber_self ())) {
        return rc ? rc : DT_ERR_CANCELLED;
    }
    self->is_editing = true;
    cluster_catalog_t draft = {0};
    cluster_catalog_copy (&draft, &self->view);
    if (fn (context, &draft)) {
        reconciler_plans_check_edit (&self->view, &draft);
        rc = reconciler_commit (self, &draft, false);
        s_summarize (self);
    }
    cluster_catalog_deinit (&draft);
    self->is_editing = false;
    fiber_condition_signal_all (self->actor->changed);
    return rc;
}

static const cluster_catalog_t *s_port_view (void *self)
{
    return &((reconciler_t *) self)->view;
}

static int s_port_refresh (void *self)
{
    return reconciler_refresh (self, FIBER_FOREVER);
}

static int s_port_wait (void *argument, int64_t deadline_ns)
{
    reconciler_t *self = argument;
    int rc = 0;
    for (uint64_t seen = self->views; rc == 0 && self->views == seen;) {
        rc = reconciler_wait (self, deadline_ns);
    }
    return rc;
}

static int s_port_edit (void *self, reconciler_edit_fn *fn, void *context)
{
    return reconciler_edit (self, fn, context);
}

static int s_port_call (void *argument, const reconciler_call_t *call, dt_buffer_t *body)
{
    reconciler_t *self = argument;
    if (self->is_over) {
        return DT_ERR_NOT_LEADER;
    }
    raft_call_reply_t reply = {0};
    int rc = raft_calls_request (self->actor->calls,
                                 &(raft_call_t){.node_id = call->node_id,
                                                .group_id = call->group_id,
                                                .operation = call->operation,
                                                .body = call->body ? call->body->data : NULL,
                                                .bytes = call->body ? call->body->bytes : 0,
                                                .epoch = {self->generation, self->term},
                                                .deadline_ns = call->deadline_ns,
                                                .grace_ns = CLUSTER_GRACE_NS},
                                 &reply);
    if (rc == 0 && reply.is_deposed) {
        reconciler_end (self);
    }
    dt_buffer_clear (body);
    if (rc == 0 && reply.code < 0 && reply.text[0]) {
        msgpack_write_text (body, reply.text);
        msgpack_write_uint (body, reply.reason);
    } else if (rc == 0) {
        dt_buffer_append (body, reply.body.data, reply.body.bytes);
    }
    dt_buffer_deinit (&reply.body);
    return self->is_over ? DT_ERR_NOT_LEADER : rc ? rc : abs (reply.code);
}

static void s_run_plans (void *argument)
{
    reconciler_t *self = argument;
    reconciler_plans_run (self->plans);
    self->plans_fiber = NULL;
    reconciler_end (self);
    reconciler_leave (self);
}

static void s_become_ready (reconciler_t *self)
{
    self->is_ready = true;
    self->is_dirty |= self->view.first_group == 0;
    self->actor->failed_terms = 0;
    dt_log_info (self->actor->env, CLUSTER_LOG_PART, "this node is the reconciler of the cluster");
    s_summarize (self);
    self->plans_fiber = reconciler_spawn (self, "plans", s_run_plans, self);
    if (!self->plans_fiber) {
        reconciler_end (self);
    }
}

// Only the reports of all nodes tell whether a first group that this node has left is gone.
static uint32_t s_first_group (const reconciler_t *self, const cluster_catalog_t *draft)
{
    const uint32_t left = cluster_actor_left_group (self->actor);
    if (left != 0 && cluster_catalog_group (draft, left)) {
        return left;
    }
    return left == 0 || self->is_ready ? cluster_actor_first_group (self->actor) : 0;
}

static bool s_fold (void *argument, cluster_catalog_t *draft)
{
    reconciler_t *self = argument;
    const cluster_actor_t *actor = self->actor;
    rules_version_t own;
    bool is_sure = cluster_actor_rules (actor, &own);
    if (is_sure) {
        draft->rules_group = own.in_force ? own.group : 0;
    }
    if (draft->rules.group != self->rules.group || draft->rules.index != self->rules.index) {
        cluster_access_copy (&draft->rules, &self->rules);
    }
    const cluster_fold_t fold = {
        .sources = self->sources,
        .count = self->sources_count,
        .is_guarded = curve_key_is_set (&actor->options.node_key) &&
                      (!is_sure || own.in_force || draft->rules.in_force),
        .is_fresh = self->round_suspect && reconciler_round_polled (self) >= self->round_suspect,
        .forgets = fiber_now_ns () - self->started_ns > FORGET_NS,
        .book = actor->options.book,
    };
    self->is_dirty = false;
    self->book_version = peer_book_version (fold.book);
    bool needs_fresh = cluster_fold (&fold, draft);
    if (!needs_fresh) {
        self->round_suspect = 0;
    } else if (self->round_suspect == 0) {
        self->round_suspect = s_begin_round (self);
    }
    if (draft->first_group == 0) {
        draft->first_group = s_first_group (self, draft);
    }
    return true;
}

// The rules and the passing of time change the catalog too, although no report does.
static void s_review (reconciler_t *self, bool *forgets)
{
    rules_version_t own;
    bool is_sure = cluster_actor_rules (self->actor, &own);
    bool forgets_now = fiber_now_ns () - self->started_ns > FORGET_NS;
    self->is_dirty |= is_sure && self->view.rules_group != (own.in_force ? own.group : 0);
    self->is_dirty |= forgets_now != *forgets;
    self->is_dirty |= self->book_version != peer_book_version (self->actor->options.book);
    *forgets = forgets_now;
    reconciler_review_nodes (self);
}

static void s_reconcile (reconciler_t *self)
{
    int64_t fold_ns = 0;
    bool forgets = false;
    (void) s_begin_round (self);
    while (!self->is_over) {
        s_review (self, &forgets);
        uint64_t polled = reconciler_round_polled (self);
        bool is_awaited = polled > self->round_folded;
        bool decides = self->round_suspect != 0 && polled >= self->round_suspect;
        if (decides || (self->is_dirty && (is_awaited || fiber_now_ns () >= fold_ns))) {
            uint64_t version = self->view.version;
            (void) reconciler_edit (self, s_fold, self); // A failure ends the term.
            fold_ns = fiber_now_ns () + FOLD_PAUSE_NS +
                      (int64_t) self->view.groups_count * FOLD_PAUSE_GROUP_NS;
            // A change may have brought in nodes whose reports belong to the round.
            if (self->view.version != version || self->is_over) {
                continue;
            }
        }
        if (is_awaited && (self->round_suspect == 0 || self->round_suspect <= polled)) {
            self->round_folded = polled;
            if (!self->is_ready) {
                s_become_ready (self);
            }
            fiber_condition_signal_all (self->actor->changed);
        }
        (void) reconciler_wait (self, self->is_dirty ? fold_ns : fiber_now_ns () + REVIEW_NS);
    }
}

// A new group begins with the newest copy that any node has.
static int s_seed (reconciler_t *self, cluster_catalog_t *draft)
{
    cluster_actor_t *actor = self->actor;
    cluster_catalog_t known = {0};
    int rc = cluster_actor_known (actor, &known);
    rc = rc ? rc : cluster_actor_survey (actor, &known, true, NULL);
    cluster_catalog_deinit (&known);
    if (rc != 0 || self->is_over) {
        return rc ? rc : DT_ERR_NOT_LEADER;
    }
    cluster_actor_copy (actor, draft);
    cluster_founding_seed (draft, &(cluster_seed_t){
                                      .cluster_id = actor->options.cluster_id,
                                      .generation = self->generation,
                                      .founding_id = actor->env->entropy (actor->env),
                                      .first_group = s_first_group (self, draft),
                                      .now_ms = (uint64_t) actor->env->wall_ms (actor->env),
                                  });
    return 0;
}

// The first write makes those of earlier reconcilers fail. It also gives a version of its own to
// whatever part of a large change a predecessor has left behind.
static int s_take_over (reconciler_t *self)
{
    cluster_catalog_t draft = {0};
    int rc = reconciler_load (self);
    if (rc == 0 && self->view.generation == 0) {
        rc = s_seed (self, &draft);
    } else {
        cluster_catalog_copy (&draft, &self->view);
    }
    draft.reconciler = self->actor->facts.id;
    rc = rc ? rc : reconciler_commit (self, &draft, true);
    cluster_catalog_deinit (&draft);
    self->history_base = self->view.version;
    cluster_access_copy (&self->rules, &self->view.rules);
    return rc;
}

static void s_run (void *argument)
{
    reconciler_t *self = argument;
    cluster_actor_t *actor = self->actor;
    int rc = s_take_over (self);
    if (rc == 0) {
        s_reconcile (self);
    } else if (!actor->is_stopping && ++actor->failed_terms == FAILED_TERMS_WARNED) {
        dt_log_warn (actor->env, CLUSTER_LOG_PART,
                     "this node leads the catalog's group, but cannot update the catalog: %s",
                     dt_error_text (rc));
    }
    reconciler_end (self);
    reconciler_leave (self);
}

void reconciler_start (cluster_actor_t *actor, uint32_t generation, uint64_t term)
{
    dt_assert (!actor->reconciler);
    reconciler_t *self = dt_zalloc (1, sizeof *self);
    self->actor = actor;
    self->generation = generation;
    self->term = term;
    self->started_ns = fiber_now_ns ();
    self->port = (reconciler_port_t){.self = self,
                                     .env = actor->env,
                                     .rejoin_step = actor->rejoin_step,
                                     .view = s_port_view,
                                     .refresh = s_port_refresh,
                                     .wait = s_port_wait,
                                     .edit = s_port_edit,
                                     .call = s_port_call};
    self->plans = reconciler_plans_new (&self->port);
    self->users = 1;
    actor->reconciler = self;
    if (!reconciler_spawn (self, "reconciler", s_run, self)) {
        reconciler_end (self);
    }
    reconciler_leave (self);
}
