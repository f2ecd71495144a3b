#include "dtkv/cli/cluster/dtctl_reconciler.h"

#include <stdio.h>

#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_peers.h"

enum { S_PAUSE_MS = 200, S_CONNECT_MS = 1000 };

int dtctl_reconciler_init (dtctl_reconciler_t *self, dtctl_t *ctl)
{
    int rc = dtctl_connect (ctl);
    *self = (dtctl_reconciler_t){.ctl = ctl,
                                 .call = {.client = ctl->client, .timeout_ms = ctl->timeout_ms}};
    return rc;
}

void dtctl_reconciler_deinit (dtctl_reconciler_t *self)
{
    dt_client_close (&self->own);
    cluster_catalog_deinit (&self->catalog);
}

bool dtctl_reconciler_may_recover (int code)
{
    return code == DT_NO_QUORUM || code == DT_OUTCOME_UNKNOWN ||
           dtctl_exit_of (code, DT_OUTCOME_NOT_DONE) == DTCTL_EXIT_UNAVAILABLE;
}

// The next node in turn. NULL stands for the command's own endpoints, which have a turn too.
static const cluster_node_t *s_next_node (dtctl_reconciler_t *self)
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

// Make further calls with this client, and own it. Returns false if it is NULL.
static bool s_use (dtctl_reconciler_t *self, dt_client_t *client)
{
    if (client) {
        dt_client_close (&self->own);
        self->call.client = self->own = client;
    }
    return client != NULL;
}

void dtctl_reconciler_turn (dtctl_reconciler_t *self)
{
    dtctl_nap (S_PAUSE_MS);
    const cluster_node_t *node = s_next_node (self);
    s_use (self, dtctl_peers_open (self->ctl, node ? node->service : self->ctl->endpoints));
}

// A node that waits to be admitted has no catalog, but it refers clients to the first group.
static void s_learn_members (dtctl_reconciler_t *self)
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
static int s_get (dtctl_reconciler_t *self, uint32_t flags)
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

// If the command's node is too old to have a catalog, turn to a member that has one.
static bool s_leave_old_node (dtctl_reconciler_t *self)
{
    if (!admin_hosts_is_old (self->ctl->limits.server_version)) {
        return false;
    }
    s_learn_members (self);
    return s_use (self, dtctl_peers_find_catalog (self->ctl, &self->catalog, false));
}

int dtctl_reconciler_read (dtctl_reconciler_t *self, uint32_t flags)
{
    const uint64_t deadline_ms = dtctl_now_ms () + self->ctl->timeout_ms;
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
        if (!has_copy && !dtctl_reconciler_may_recover (code)) {
            return code;
        }
        if (dtctl_now_ms () >= deadline_ms || dtctl_interrupted ()) {
            return has_copy ? DT_NO_QUORUM : code;
        }
        dtctl_reconciler_turn (self);
    }
}

int dtctl_reconciler_ask (dtctl_reconciler_t *self, dtctl_reconciler_request_fn *request,
                          void *context)
{
    // The first attempt may use up one timeout on a node that has just died.
    const uint64_t deadline_ms = dtctl_now_ms () + 2 * (uint64_t) self->ctl->timeout_ms;
    for (bool is_repeated = false;; is_repeated = true) {
        int code = request (&self->call, context);
        // A node of an older release may be among those that the command turns to.
        if (!dtctl_reconciler_may_recover (code) &&
            !(is_repeated && code == DT_UNKNOWN_OPERATION)) {
            return code;
        }
        // Even NO_QUORUM leaves a doubt, because the reconciler may have died after its commit.
        if (dtctl_now_ms () >= deadline_ms || dtctl_interrupted ()) {
            return self->call.is_dry_run ? DT_TIMEOUT : DT_OUTCOME_UNKNOWN;
        }
        dtctl_reconciler_turn (self);
    }
}

int dtctl_reconciler_fail (const dtctl_reconciler_t *self, int code)
{
    const dtctl_t *ctl = self->ctl;
    char action[64];
    snprintf (action, sizeof action, "%s%s%s", ctl->command->name,
              ctl->args.arguments_count ? " " : "",
              ctl->args.arguments_count ? ctl->args.arguments[0] : "");
    if (code == DT_UNKNOWN_OPERATION && admin_hosts_is_old (ctl->limits.server_version)) {
        dtctl_complain ("%s: node %u has no cluster catalog, because it runs version %s. Upgrade "
                        "it, or use the endpoint of a node that runs version 0.3.0 or later",
                        action, ctl->limits.node_id, ctl->limits.server_version);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (code == DT_UNKNOWN_OPERATION) {
        dtctl_complain ("%s: node %u has no cluster catalog, because it runs alone without the "
                        "setting `replicate`",
                        action, ctl->limits.node_id);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (code == DT_NO_QUORUM && self->catalog.generation == 0) {
        dtctl_complain ("%s: the cluster has no catalog yet. It gets one when it has two or more "
                        "nodes, and the leader and most voters of the first group run version "
                        "0.3.0 or later",
                        action);
        return DTCTL_EXIT_UNAVAILABLE;
    }
    if (code == DT_NO_QUORUM) {
        dtctl_ids_t voters = {0};
        for (uint32_t i = 0; i < self->catalog.group.voters.count; i++) {
            dtctl_ids_add (&voters, self->catalog.group.voters.ids[i]);
        }
        dtctl_complain ("%s: the cluster's catalog has no quorum. Start a majority of its voters "
                        "(%s), or run dtctl catalog rebuild if they are lost for good",
                        action, dtctl_ids_text (&voters, "node"));
        return DTCTL_EXIT_UNAVAILABLE;
    }
    if (code == DT_OUTCOME_UNKNOWN) {
        dtctl_complain ("%s: the request was not confirmed, but it may have taken effect; check "
                        "with dtctl plan ls and dtctl catalog show",
                        action);
        return DTCTL_EXIT_UNKNOWN;
    }
    if (code == DT_MALFORMED && !self->call.why[0]) {
        return dtctl_fail_answer (action);
    }
    const dt_result_t result = {
        .code = code, .outcome = DT_OUTCOME_NOT_DONE, .message = dt_text (self->call.why)};
    return dtctl_fail (action, dt_bytes (NULL, 0), code, &result);
}
