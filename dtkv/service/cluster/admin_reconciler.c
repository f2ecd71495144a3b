#include "dtkv/service/cluster/admin_reconciler.h"

#include <stdio.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/service/cluster/admin_hosts.h"
#include "dtkv/service/cluster/admin_subtree.h"
#include "dtkv/service/service_ids.h"
#include "dtkv/service/service_retry.h"

enum { S_PAUSE_MS = 200, S_CONNECT_MS = 1000 };

void admin_reconciler_deinit (admin_reconciler_t *self)
{
    if (self->own) {
        self->caller->close (self->caller, self->own);
    }
    cluster_catalog_deinit (&self->catalog);
}

// The next node in turn. NULL stands for the caller's own endpoints, which have a turn too.
static const cluster_node_t *s_next_node (admin_reconciler_t *self)
{
    for (;;) {
        size_t place = self->turns++ % (self->catalog.nodes_count + 1);
        if (place == self->catalog.nodes_count) {
            return NULL;
        }
        // A node that has only introduced itself is not trusted, so it is not asked either.
        const cluster_node_t *node = &self->catalog.nodes[place];
        if (node->service[0] && node->state != CLUSTER_NODE_REMOVED &&
            (node->state != CLUSTER_NODE_NEW || node->id == self->admitted)) {
            return node;
        }
    }
}

// Make further calls with this client, and own it, unless it is NULL.
static void s_use (admin_reconciler_t *self, dt_client_t *client)
{
    if (client) {
        self->caller->close (self->caller, self->own);
        self->call.client = self->own = client;
    }
}

void admin_reconciler_turn (admin_reconciler_t *self)
{
    service_sleep (S_PAUSE_MS);
    const cluster_node_t *node = s_next_node (self);
    s_use (self, self->caller->open (self->caller, node ? node->service : self->endpoints));
}

// A node that waits to be admitted has no catalog, but it refers clients to the first group.
static void s_learn_members (admin_reconciler_t *self)
{
    const dt_call_options_t options = {.timeout_ms = S_CONNECT_MS};
    dt_result_t *result = NULL;
    dt_group_t config;
    bool is_read = dt_client_group_get (self->call.client, &options, &result) == DT_SUCCESS &&
                   dt_result_group (result, &config);
    for (uint32_t i = 0; is_read && i < config.members_count; i++) {
        cluster_node_t *node = cluster_catalog_put_node (&self->catalog, config.members[i].id);
        if (node) {
            node->state = CLUSTER_NODE_ACTIVE;
            snprintf (node->service, sizeof node->service, "%s", config.members[i].service);
        }
    }
    dt_result_free (&result);
}

// Ask once, and keep the best catalog so far. Returns a code.
static int s_get (admin_reconciler_t *self, uint32_t flags)
{
    cluster_catalog_t got = {0};
    cluster_catalog_t *kept = &self->catalog;
    kept->reconciler = 0;
    int code = admin_cluster_get (&self->call, flags, &got);
    if (code == DT_SUCCESS &&
        (got.reconciler != 0 || got.generation > kept->generation ||
         (got.generation == kept->generation && got.version >= kept->version))) {
        cluster_catalog_copy (kept, &got);
    }
    if (code == DT_SUCCESS && kept->generation == 0) {
        s_learn_members (self);
    }
    cluster_catalog_deinit (&got);
    return code;
}

// If the caller's node is too old to have a catalog, turn to a member that has one.
static bool s_leave_old_node (admin_reconciler_t *self)
{
    if (!admin_hosts_is_old (self->caller->limits.server_version)) {
        return false;
    }
    s_learn_members (self);
    for (size_t i = 0; !self->own && i < self->catalog.nodes_count; i++) {
        const cluster_node_t *node = &self->catalog.nodes[i];
        if (node->id != self->caller->limits.node_id && node->service[0]) {
            admin_cluster_call_t call = self->call;
            cluster_catalog_t copy = {0};
            call.client = self->caller->open (self->caller, node->service);
            if (call.client &&
                admin_cluster_get (&call, ADMIN_CLUSTER_LOCAL, &copy) == DT_SUCCESS &&
                copy.generation != 0) {
                s_use (self, call.client);
            } else {
                self->caller->close (self->caller, call.client);
            }
            cluster_catalog_deinit (&copy);
        }
    }
    return self->own != NULL;
}

int admin_reconciler_read (admin_reconciler_t *self, uint32_t flags)
{
    const service_retry_t retry =
        service_retry (self->caller->timeout_ms, 0, self->caller->is_interrupted);
    bool has_copy = false;
    for (;;) {
        int code = s_get (self, flags);
        if (code == DT_SUCCESS && self->catalog.reconciler != 0) {
            return DT_SUCCESS;
        }
        if (code == DT_UNKNOWN_OPERATION && !self->own && s_leave_old_node (self)) {
            continue;
        }
        has_copy |= code == DT_SUCCESS;
        if (!has_copy && !service_may_pass (code)) {
            return code;
        }
        if (service_retry_is_over (&retry)) {
            return has_copy ? DT_NO_QUORUM : code;
        }
        admin_reconciler_turn (self);
    }
}

int admin_reconciler_ask (admin_reconciler_t *self, admin_reconciler_request_fn *request,
                          void *context)
{
    // The first attempt may use up one timeout on a node that has just died.
    const service_retry_t retry =
        service_retry (2 * (uint64_t) self->caller->timeout_ms, 0, self->caller->is_interrupted);
    for (bool is_repeated = false;; is_repeated = true) {
        int code = request (&self->call, context);
        // A node of an older release may be among those that the caller turns to.
        if (!service_may_pass (code) && !(is_repeated && code == DT_UNKNOWN_OPERATION)) {
            return code;
        }
        // Even NO_QUORUM leaves a doubt, because the reconciler may have died after its commit.
        if (service_retry_is_over (&retry)) {
            return self->call.is_dry_run ? DT_TIMEOUT : DT_OUTCOME_UNKNOWN;
        }
        admin_reconciler_turn (self);
    }
}

uint64_t admin_reconciler_token (void)
{
    dt_env_t env;
    dt_env_posix_init (&env, STDERR_FILENO, DT_LOG_ERROR);
    return env.entropy (&env) | 1;
}

typedef struct {
    const cluster_goal_t *goal;
    uint64_t token; // The same in every attempt, so that they start one plan.
    admin_cluster_proposal_t *proposal;
} s_submission_t;

static int s_send_plan (admin_cluster_call_t *call, void *context)
{
    const s_submission_t *plan = context;
    return admin_cluster_submit (call, plan->goal, plan->token, plan->proposal);
}

int admin_reconciler_submit (admin_reconciler_t *self, const cluster_goal_t *goal,
                             admin_cluster_proposal_t *proposal)
{
    s_submission_t plan = {goal, admin_reconciler_token (), proposal};
    return admin_reconciler_ask (self, s_send_plan, &plan);
}

static int s_send_cancel (admin_cluster_call_t *call, void *context)
{
    cluster_plan_t *plan = context;
    return admin_cluster_cancel (call, plan->id, plan);
}

int admin_reconciler_cancel (admin_reconciler_t *self, cluster_plan_t *plan)
{
    return admin_reconciler_ask (self, s_send_cancel, plan);
}

int admin_reconciler_poll (admin_reconciler_t *self, cluster_plan_t *plan)
{
    if (plan->id == 0) {
        return admin_subtree_poll (self->caller, plan);
    }
    cluster_catalog_t catalog = {0};
    // A node waits for about a second for the reconciler.
    admin_cluster_call_t call = {.client = self->call.client, .timeout_ms = ADMIN_BRIEF_MS};
    int code = DT_NO_QUORUM;
    if (admin_cluster_get (&call, ADMIN_CLUSTER_PLANS, &catalog) == DT_SUCCESS) {
        const cluster_plan_t *found = cluster_catalog_plan (&catalog, plan->id);
        // A rebuilt catalog may give the same id to another plan.
        bool is_same =
            found && found->token == plan->token && found->created_ms == plan->created_ms;
        // A node's copy may be old, but the end of a plan is final.
        if (is_same && (catalog.reconciler != 0 || cluster_plan_has_ended (found))) {
            *plan = *found;
            code = DT_SUCCESS;
        } else if (catalog.reconciler != 0) {
            code = DT_NOT_FOUND;
        }
    }
    cluster_catalog_deinit (&catalog);
    return code;
}

int admin_reconciler_fail (const admin_reconciler_t *self, int code)
{
    if (code == DT_SUCCESS) {
        return 0;
    }
    service_caller_t *caller = self->caller;
    const char *action = self->action;
    if (code == DT_UNKNOWN_OPERATION && admin_hosts_is_old (caller->limits.server_version)) {
        return service_complain (
            caller, DT_BAD_CHANGE,
            "%s: node %u has no cluster catalog, because it runs version %s. Upgrade "
            "it, or use the endpoint of a node that runs version 0.3.0 or later",
            action, caller->limits.node_id, caller->limits.server_version);
    }
    if (code == DT_UNKNOWN_OPERATION) {
        return service_complain (
            caller, DT_BAD_CHANGE,
            "%s: node %u has no cluster catalog, because it runs alone without the "
            "setting `replicate`",
            action, caller->limits.node_id);
    }
    if (code == DT_NO_QUORUM && self->catalog.generation == 0) {
        return service_complain (
            caller, DT_NOT_READY,
            "%s: the cluster has no catalog yet. It gets one when it has two or more "
            "nodes, and the leader and most voters of the first group run version "
            "0.3.0 or later",
            action);
    }
    if (code == DT_NO_QUORUM) {
        service_ids_t voters = {0};
        for (uint32_t i = 0; i < self->catalog.group.voters.count; i++) {
            service_ids_add (&voters, self->catalog.group.voters.ids[i]);
        }
        return service_complain (
            caller, DT_NOT_READY,
            "%s: the cluster's catalog has no quorum. Start a majority of its voters "
            "(%s), or run dtctl catalog rebuild if they are lost for good",
            action, service_ids_text (&voters, "node"));
    }
    if (code == DT_OUTCOME_UNKNOWN) {
        return service_complain (
            caller, DT_OUTCOME_UNKNOWN,
            "%s: the request was not confirmed, but it may have taken effect; check "
            "with dtctl plan ls and dtctl catalog show",
            action);
    }
    if (code == DT_MALFORMED && !self->call.why[0]) {
        caller->action = action;
        const int rc = service_refuse_reply (caller);
        caller->action = NULL;
        return rc;
    }
    const dt_result_t result = {
        .code = code, .outcome = DT_OUTCOME_NOT_DONE, .message = dt_text (self->call.why)};
    return service_fail_as (caller, action, dt_bytes (NULL, 0), code, &result);
}
