#include "dtkv/service/cluster/admin_reconciler.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "base/dt_env_posix.h"
#include "base/dt_memory.h"
#include "base/dt_pause_posix.h"
#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/service/cluster/admin_move.h"
#include "dtkv/service/cluster/admin_moved.h"
#include "dtkv/service/service_ids.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/msgpack_writer.h"

enum { S_PAUSE_MS = 200, S_CONNECT_MS = 1000 };

void admin_reconciler_deinit (admin_reconciler_t *self)
{
    admin_link_close (&self->link);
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

void admin_reconciler_turn (admin_reconciler_t *self)
{
    dt_pause_ms (S_PAUSE_MS);
    const cluster_node_t *node = s_next_node (self);
    const admin_cluster_source_t *source = &self->caller->cluster;
    admin_link_t link;
    if (admin_link_try (&link, source, node ? node->service : source->endpoints)) {
        admin_link_close (&self->link);
        self->link = link;
    }
}

// A node that waits to be admitted has no catalog, but it refers clients to the first group.
static void s_learn_members (admin_reconciler_t *self)
{
    const dt_call_options_t options = {.timeout_ms = S_CONNECT_MS};
    dt_group_t config;
    const bool is_read =
        admin_read_config (self->link.client, options, &config, NULL) == DT_SUCCESS;
    for (uint32_t i = 0; is_read && i < config.members_count; i++) {
        cluster_node_t *node = cluster_catalog_put_node (&self->catalog, config.members[i].id);
        if (node) {
            node->state = CLUSTER_NODE_ACTIVE;
            snprintf (node->service, sizeof node->service, "%s", config.members[i].service);
        }
    }
}

// Ask once, and keep the best catalog so far. Returns a code.
static int s_get (admin_reconciler_t *self, uint32_t flags)
{
    cluster_catalog_t got = {0};
    cluster_catalog_t *kept = &self->catalog;
    kept->reconciler = 0;
    int code = admin_cluster_get_at (&self->link, flags, &got);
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

uint64_t admin_reconciler_token (void)
{
    dt_env_t env;
    dt_env_posix_init (&env, STDERR_FILENO, DT_LOG_ERROR);
    return env.entropy (&env) | 1;
}

static int s_send (admin_reconciler_t *self, dt_admin_t operation, const dt_buffer_t *body)
{
    const dt_call_options_t options = {.timeout_ms = self->caller->timeout_ms};
    return admin_link_ask (&self->link, operation, dt_bytes (body->data, body->bytes), options);
}

// Send a request that is safe to repeat until it is answered for good, and free its body. Returns a
// code, which is DT_OUTCOME_UNKNOWN if an attempt may have taken effect.
static int s_ask (admin_reconciler_t *self, dt_admin_t operation, dt_buffer_t *body)
{
    // The first attempt may use up one timeout on a node that has just died.
    const service_retry_t retry =
        service_retry (2 * (uint64_t) self->caller->timeout_ms, 0, self->caller->is_interrupted);
    int code = s_send (self, operation, body);
    // An engine may be among the nodes that the caller turns to.
    for (bool is_repeated = false;
         service_may_pass (code) || (is_repeated && code == DT_UNKNOWN_OPERATION);
         is_repeated = true) {
        // Even NO_QUORUM leaves a doubt, because the reconciler may have died after its commit.
        if (service_retry_is_over (&retry)) {
            code = self->is_dry_run ? DT_TIMEOUT : DT_OUTCOME_UNKNOWN;
            break;
        }
        admin_reconciler_turn (self);
        code = s_send (self, operation, body);
    }
    dt_buffer_deinit (body);
    return code;
}

// Begin to read the last reply, which is an array. Later versions may append elements.
static msgpack_cursor_t s_open_reply (const admin_reconciler_t *self, uint32_t elements_min)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->link.result.body.data, self->link.result.body.bytes);
    if (msgpack_cursor_array (&cursor) < elements_min) {
        msgpack_cursor_fail (&cursor);
    }
    return cursor;
}

int admin_reconciler_submit (admin_reconciler_t *self, const cluster_goal_t *goal,
                             admin_cluster_proposal_t *proposal)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    cluster_wire_write_goal (goal, &body);
    // All attempts have one token, and so start one plan.
    msgpack_write_uint (&body, self->token ? self->token : admin_reconciler_token ());
    msgpack_write_uint (&body, self->is_dry_run);
    const int code = s_ask (self, DT_ADMIN_PLAN_SUBMIT, &body);
    if (code != DT_SUCCESS) {
        return admin_reconciler_fail (self, code);
    }
    admin_cluster_proposal_t read = {0};
    msgpack_cursor_t cursor = s_open_reply (self, 3);
    cluster_wire_read_plan (&read.plan, &cursor);
    read.steps_count = msgpack_cursor_array (&cursor);
    read.steps = dt_zalloc (read.steps_count + 1, sizeof *read.steps);
    for (size_t i = 0; i < read.steps_count && cursor.rc == 0; i++) {
        cluster_wire_read_step (&read.steps[i], &cursor);
    }
    if (!msgpack_cursor_take_nil (&cursor)) {
        const msgpack_slice_t text = msgpack_cursor_bytes (&cursor);
        admin_take_text (read.warning, sizeof read.warning, dt_bytes (text.data, text.bytes));
    }
    if (cursor.rc != 0) {
        free (read.steps);
        return admin_reconciler_fail (self, DT_MALFORMED);
    }
    *proposal = read;
    return 0;
}

int admin_reconciler_cancel (admin_reconciler_t *self, cluster_plan_t *plan)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, plan->id);
    msgpack_write_uint (&body, self->is_dry_run);
    const int code = s_ask (self, DT_ADMIN_PLAN_CANCEL, &body);
    if (code != DT_SUCCESS) {
        return admin_reconciler_fail (self, code);
    }
    cluster_plan_t read = {0};
    msgpack_cursor_t cursor = s_open_reply (self, 1);
    cluster_wire_read_plan (&read, &cursor);
    *plan = cursor.rc == 0 ? read : *plan;
    return cursor.rc == 0 ? 0 : admin_reconciler_fail (self, DT_MALFORMED);
}

int admin_reconciler_set (admin_reconciler_t *self, const admin_cluster_setting_t *settings,
                          size_t count)
{
    dt_assert (!self->is_dry_run);
    dt_buffer_t body = {0};
    msgpack_write_array (&body, (uint32_t) count);
    for (size_t i = 0; i < count; i++) {
        msgpack_write_array (&body, 2);
        msgpack_write_text (&body, settings[i].name);
        if (settings[i].value) {
            msgpack_write_text (&body, settings[i].value);
        } else {
            msgpack_write_nil (&body);
        }
    }
    return admin_reconciler_fail (self, s_ask (self, DT_ADMIN_CLUSTER_SET, &body));
}

int admin_reconciler_poll (admin_reconciler_t *self, cluster_plan_t *plan)
{
    if (plan->id == 0) {
        return admin_move_poll (self->caller, plan);
    }
    // A node waits for about a second for the reconciler.
    cluster_catalog_t catalog = {0};
    (void) admin_cluster_get (self->link.client, ADMIN_ASK_MS, ADMIN_CLUSTER_PLANS, &catalog);
    const cluster_plan_t *found = cluster_catalog_plan (&catalog, plan->id);
    // A rebuilt catalog may give the same id to another plan.
    const bool is_same =
        found && found->token == plan->token && found->created_ms == plan->created_ms;
    int code = catalog.reconciler != 0 ? DT_NOT_FOUND : DT_NO_QUORUM;
    // A node's copy may be old, but the end of a plan is final.
    if (is_same && (catalog.reconciler != 0 || cluster_plan_has_ended (found))) {
        *plan = *found;
        code = DT_SUCCESS;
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
    if (code == DT_UNKNOWN_OPERATION) {
        return service_complain (
            caller, DT_BAD_CHANGE,
            "%s: node %u has no cluster catalog, because it runs alone without the "
            "setting `replicate`, or links libdongting-engine; use dtctl member and dtctl group",
            action, caller->limits.node_id);
    }
    if (code == DT_NO_QUORUM && self->catalog.generation == 0) {
        return service_complain (
            caller, DT_NOT_READY,
            "%s: the cluster has no catalog yet. It gets one when it has two or more "
            "nodes, and the leader and most voters of the first group do not link "
            "libdongting-engine",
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
    const dt_result_t *last = &self->link.result;
    const dt_result_t result = {.code = code,
                                .outcome = DT_OUTCOME_NOT_DONE,
                                .message = last->code == DT_SUCCESS ? dt_text ("") : last->message};
    const bool is_unread = code == DT_MALFORMED && result.message.bytes == 0;
    return service_fail_as (caller, action, dt_bytes (NULL, 0), code, is_unread ? NULL : &result);
}

// A node that is cut off from its peers cannot tell that the catalog is well, but a client may reach them.
static int s_refuse_if_cut_off (admin_reconciler_t *self)
{
    service_caller_t *caller = self->caller;
    admin_link_t link;
    if (admin_cluster_get_at (&self->link, ADMIN_CLUSTER_LOCAL, &self->catalog) != DT_SUCCESS ||
        !admin_cluster_find_member (&link, &caller->cluster, &self->catalog,
                                    ADMIN_HAS_ANY_RECONCILER)) {
        return 0;
    }
    admin_link_close (&link);
    return service_complain (
        caller, SERVICE_IN_THE_WAY,
        "catalog rebuild: the catalog does not need to be rebuilt: it has a quorum and a "
        "reconciler. If node %u reports otherwise, check its connections to the other nodes",
        caller->limits.node_id);
}

// `voters` are those of a dry run. Clients cannot ask the catalog's own group, so the other groups show
// whether the nodes that would be left out are running.
static int s_refuse_if_running (service_caller_t *caller, const cluster_ids_t *voters)
{
    admin_cluster_t view = {0};
    int rc = admin_cluster_see (&view, caller, ADMIN_CLUSTER_SURVEY);
    cluster_ids_t left_out = view.catalog.group.voters;
    for (uint32_t i = 0; i < voters->count; i++) {
        cluster_ids_remove (&left_out, voters->ids[i]);
    }
    const cluster_ids_t moved = admin_moved_tell (caller, &view.catalog);
    service_ids_t missed = admin_moved_find_missed (caller, &view.catalog, &moved, NULL, &left_out);
    if (missed.count > 0) {
        rc = service_complain (
            caller, SERVICE_IN_THE_WAY,
            "catalog rebuild: the catalog was not rebuilt: it would lose %s, which "
            "answered dtctl. Check the network, and `members` or `seed` if addresses "
            "have changed; or stop each node that you want to leave out",
            service_ids_text (&missed, "node"));
    }
    admin_cluster_deinit (&view);
    return rc;
}

// It is sent once and only to the caller's node, because each request that takes effect starts another
// generation.
static int s_ask_rebuild (admin_reconciler_t *self, bool is_dry_run, uint32_t *generation,
                          cluster_ids_t *voters)
{
    const dt_call_options_t options = {.timeout_ms = self->caller->timeout_ms};
    const int code =
        admin_link_ask_number (&self->link, DT_ADMIN_CATALOG_REBUILD, is_dry_run, options);
    if (code == DT_NO_QUORUM) {
        const dt_bytes_t message = self->link.result.message;
        const dt_bytes_t why = message.bytes ? message : dt_text (dt_code_text (code));
        return service_complain (self->caller, SERVICE_UNSTEADY, "catalog rebuild: %.*s",
                                 (int) why.bytes, (const char *) why.data);
    }
    if (code != DT_SUCCESS) {
        return admin_reconciler_fail (self, code);
    }
    msgpack_cursor_t cursor = s_open_reply (self, 2);
    *generation = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    *voters = (cluster_ids_t){0};
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        if (!cluster_ids_add (voters, (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX))) {
            msgpack_cursor_fail (&cursor);
        }
    }
    return cursor.rc == 0 ? 0 : admin_reconciler_fail (self, DT_MALFORMED);
}

int admin_reconciler_rebuild (admin_reconciler_t *self, uint32_t *generation, cluster_ids_t *voters)
{
    int rc = s_refuse_if_cut_off (self);
    rc = rc ? rc : s_ask_rebuild (self, true, generation, voters);
    rc = rc ? rc : s_refuse_if_running (self->caller, voters);
    return rc || self->is_dry_run ? rc : s_ask_rebuild (self, false, generation, voters);
}
