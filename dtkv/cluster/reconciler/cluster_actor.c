// How the actor starts and stops, and its main fiber.

#include <stdio.h>
#include <stdlib.h>

#include "actors/actor_host.h"
#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/reconciler/reconciler.h"
#include "transport/protocol/protocol_operation.h"

#define ROUND_NS  CLUSTER_MS (500)
#define REMOVE_NS CLUSTER_MS (5000)
#define STALL_NS  CLUSTER_MS (5000)
#define REMIND_NS CLUSTER_MS (60000)

fiber_t *cluster_actor_spawn (const char *name, fiber_fn *fn, void *argument)
{
    return fiber_start (fiber_group_of (fiber_self ()), name, fn, argument, NULL);
}

// The first group as the settings or the rules name it. False if that is not known yet.
static bool s_named_group (const cluster_actor_t *self, uint32_t *group)
{
    rules_version_t rules = {.group = self->first_group};
    const bool is_known = self->first_group != 0 || cluster_actor_rules (self, &rules);
    *group = rules.group;
    return is_known;
}

uint32_t cluster_actor_left_group (const cluster_actor_t *self)
{
    uint32_t group;
    const group_entry_t *entry =
        s_named_group (self, &group) ? group_catalog_find (self->options.catalog, group) : NULL;
    return entry && entry->state == GROUP_REMOVED ? group : 0;
}

uint32_t cluster_actor_first_group (const cluster_actor_t *self)
{
    uint32_t group;
    if (!s_named_group (self, &group)) {
        return 0;
    }
    // If that group is gone, or the founders began without groups, the lowest one stands in.
    if (group == 0 || cluster_actor_left_group (self) != 0) {
        uint32_t count;
        uint32_t *hosted = raft_node_taking_part (self->node, &count);
        group = count > 0 ? hosted[0] : 0;
        free (hosted);
    }
    return group;
}

static int s_call (cluster_actor_t *self, bool is_message, raft_call_t call,
                   const dt_buffer_t *body, raft_call_reply_t *reply)
{
    raft_call_reply_t unwanted = {0};
    reply = reply ? reply : &unwanted;
    call.body = body ? body->data : NULL;
    call.bytes = body ? body->bytes : 0;
    const int rc = is_message ? raft_calls_message (self->calls, &call, reply)
                              : raft_calls_request (self->calls, &call, reply);
    dt_buffer_deinit (&unwanted.body);
    return rc ? rc : reply->code;
}

int cluster_actor_send (cluster_actor_t *self, uint32_t node_id, cluster_message_t message,
                        const dt_buffer_t *body, int64_t deadline_ns, raft_call_reply_t *reply)
{
    const raft_call_t call = {.node_id = node_id,
                              .operation = message,
                              .deadline_ns = deadline_ns,
                              .grace_ns = message == CLUSTER_POLL ? CLUSTER_GRACE_NS : 0};
    return s_call (self, true, call, body, reply);
}

int cluster_actor_request (cluster_actor_t *self, raft_call_t call, const dt_buffer_t *body,
                           raft_call_reply_t *reply)
{
    return s_call (self, false, call, body, reply);
}

int cluster_actor_remove_replica (cluster_actor_t *self, uint32_t group_id)
{
    const raft_call_t call = {.node_id = self->facts.id,
                              .group_id = group_id,
                              .operation = PROTOCOL_GROUP_REMOVE,
                              .deadline_ns = fiber_now_ns () + REMOVE_NS};
    return cluster_actor_request (self, call, NULL, NULL);
}

int cluster_actor_await_load (cluster_actor_t *self, int64_t deadline_ns)
{
    int rc = 0;
    while (rc == 0 && !self->is_loaded) {
        rc = fiber_condition_wait (self->changed, deadline_ns);
    }
    return rc;
}

// Look for the reconciler, or for a newer copy that names it. If there is none, found the catalog.
static void s_search (cluster_actor_t *self)
{
    cluster_catalog_t known = {0};
    int rc = cluster_actor_known (self, &known);
    rc = rc ? rc : cluster_actor_survey (self, &known, false, NULL);
    if (rc == 0 && self->copy.generation == 0) {
        cluster_actor_found (self, &known);
    }
    cluster_catalog_deinit (&known);
}

// What the plan reports that makes this node a successor; empty if there is nothing.
static const char *s_plan_message (const cluster_actor_t *self)
{
    for (size_t i = 0; i < self->copy.plans_count; i++) {
        const cluster_plan_t *plan = &self->copy.plans[i];
        if (!cluster_plan_has_ended (plan) && plan->goal.successor == self->facts.id) {
            return plan->message;
        }
    }
    return "";
}

static void s_log_stalled_rejoin (cluster_actor_t *self)
{
    const char *wait = cluster_actor_summary (self).rejoin_wait;
    const char *message = wait ? s_plan_message (self) : "";
    wait = *message ? "this node is rejoining, and its plan reports: " : wait;
    if (wait != self->rejoin_wait) {
        self->rejoin_wait = wait;
        self->next_rejoin_log_ns = fiber_now_ns () + STALL_NS;
    } else if (wait && fiber_now_ns () >= self->next_rejoin_log_ns) {
        dt_log_warn (self->env, "rejoin", "%s%s", wait, message);
        self->next_rejoin_log_ns = fiber_now_ns () + REMIND_NS;
    }
}

// Stop a node that lists the cluster's first group after another one. Its clients would use another
// tree than those of the other nodes.
static void s_check_default_group (const cluster_actor_t *self)
{
    bool is_misplaced = false;
    for (size_t i = 1; i < self->groups_count; i++) {
        is_misplaced |= self->groups[i] == self->copy.first_group;
    }
    const group_entry_t *own =
        is_misplaced ? group_catalog_find (self->options.catalog, self->groups[0]) : NULL;
    if (own && own->state != GROUP_REMOVED) {
        dt_log_error (self->env, CLUSTER_LOG_PART,
                      "the cluster's first group is %u, but the setting `groups` of this node "
                      "begins with %u. List %u first. What clients have written through this node "
                      "is in dtctl --group %u",
                      self->copy.first_group, self->groups[0], self->copy.first_group,
                      self->groups[0]);
        fiber_fatal (DT_ERR_USAGE, "this node has another default group than its cluster");
    }
}

static void s_round (cluster_actor_t *self)
{
    s_check_default_group (self);
    cluster_actor_rely_on_copy (self, false);
    cluster_actor_relink (self);
    cluster_actor_take_rules (self, false); // The board may not have been ready for them before.
    cluster_actor_remove_outdated (self);
    cluster_actor_leave (self);
    cluster_actor_supersede (self);
    s_log_stalled_rejoin (self);
    if (self->must_outgrow_rival) {
        cluster_actor_outgrow_rival (self);
        self->must_outgrow_rival = false;
    } else if (!self->reconciler &&
               (self->is_unproven || !cluster_actor_poller (self, CLUSTER_LONELY_NS))) {
        s_search (self);
    }
}

static void s_run (void *argument, raft_calls_t *calls)
{
    cluster_actor_t *self = argument;
    self->calls = calls;
    self->fibers = fiber_group_of (fiber_self ());
    self->node = raft_calls_node (calls);
    // The saver reads the file first, and then starts the scanner.
    if (!cluster_actor_spawn ("catalog-file", cluster_actor_run_saver, self)) {
        fiber_fatal (DT_ERR_BUSY, "cannot start the fibers of the cluster actor");
    }
    int rc = cluster_actor_await_load (self, FIBER_FOREVER);
    while (rc != DT_ERR_CANCELLED) {
        int64_t next_ns = fiber_now_ns () + ROUND_NS;
        s_round (self);
        rc = fiber_cancelled (fiber_self ()) ? DT_ERR_CANCELLED : fiber_sleep_until (next_ns);
    }
    self->is_stopping = true;
    if (self->reconciler) {
        reconciler_end (self->reconciler);
    }
    fiber_condition_signal_all (self->changed);
    fiber_condition_signal_all (self->scan_wanted);
    fiber_condition_signal_all (self->save_wanted);
}

cluster_actor_t *cluster_actor_new (const cluster_actor_options_t *options,
                                    raft_node_options_t *node)
{
    dt_assert (node->peer_port);
    dt_assert (node->catalog);
    cluster_actor_t *self = dt_zalloc (1, sizeof *self);
    self->env = actor_host_env (node->lanes[0].disk);
    self->options = *node;
    self->options.book = node->book = cluster_actor_new_book (self, options);
    self->vfs = node->lanes[0].vfs;
    self->first_group = options->first_group;
    self->groups = options->groups;
    self->groups_count = options->groups_count;
    self->rejoin_step = options->rejoin_step;
    self->has_rejoined = options->has_rejoined;
    self->unwrap = options->unwrap;
    cluster_node_t *facts = &self->facts;
    facts->id = node->node_id;
    facts->directory_id = node->directory_id;
    facts->is_embedded = options->is_embedded;
    snprintf (facts->zone, sizeof facts->zone, "%s", options->zone ? options->zone : "");
    snprintf (facts->version, sizeof facts->version, "%s",
              node->server_version ? node->server_version : "");
    self->report.boot_id = node->boot_id;
    self->changed = fiber_condition_new ("news of the cluster");
    self->scan_wanted = fiber_condition_new ("request for a scan");
    self->poll_wanted = fiber_condition_new ("request for a poll");
    self->save_wanted = fiber_condition_new ("change of the catalog");
    pthread_mutex_init (&self->lock, NULL);
    node->cluster = (raft_calls_service_t){.argument = self,
                                           .run = s_run,
                                           .on_message = cluster_actor_on_message,
                                           .on_client = cluster_actor_on_client,
                                           .greeting_operation = CLUSTER_GREET,
                                           .on_request = cluster_actor_on_request};
    node->cluster_view =
        (raft_node_cluster_view_t){.argument = self,
                                   .find_host = cluster_actor_find_host,
                                   .has_current_rules = cluster_actor_has_current_rules,
                                   .veto = {self, cluster_actor_veto}};
    return self;
}

void cluster_actor_destroy (cluster_actor_t **self_p)
{
    cluster_actor_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    dt_assert (!self->reconciler);
    fiber_condition_destroy (&self->changed);
    fiber_condition_destroy (&self->scan_wanted);
    fiber_condition_destroy (&self->poll_wanted);
    fiber_condition_destroy (&self->save_wanted);
    pthread_mutex_destroy (&self->lock);
    cluster_report_deinit (&self->report);
    cluster_catalog_deinit (&self->copy);
    peer_book_destroy (&self->options.book);
    dt_buffer_deinit (&self->stored_book);
    free (self->listed);
    free (self);
}

const cluster_catalog_t *cluster_actor_view (const cluster_actor_t *self)
{
    return self->reconciler && self->reconciler->is_ready ? &self->reconciler->view : NULL;
}
