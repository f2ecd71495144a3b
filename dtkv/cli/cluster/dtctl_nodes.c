#include "dtkv/cli/cluster/dtctl_nodes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cluster/cluster_health.h"
#include "transport/protocol/protocol_endpoint_list.h"

// --- nodes ---------------------------------------------------------------------------------------

dt_group_node_t *dtctl_nodes_find (dtctl_nodes_t *work, uint32_t id)
{
    for (uint32_t i = 0; i < work->count; i++) {
        if (work->nodes[i].id == id) {
            return &work->nodes[i];
        }
    }
    return NULL;
}

static void s_know (dtctl_nodes_t *work, const dt_group_node_t *node)
{
    if (!dtctl_nodes_find (work, node->id) && work->count < CLUSTER_NODES_MAX && node->service[0]) {
        work->nodes[work->count++] = *node;
    }
}

// Give HOST:PORT its scheme, if there is room for it.
static void s_complete (char endpoint[DT_GROUP_ENDPOINT_BYTES_MAX + 1])
{
    dt_buffer_t full = {0};
    if (strchr (endpoint, ':')) {
        protocol_endpoint_list_read (&full, endpoint,
                                     &(protocol_endpoint_defaults_t){"127.0.0.1", ""});
        dt_buffer_append (&full, "", 1);
    }
    if (full.bytes <= DT_GROUP_ENDPOINT_BYTES_MAX + 1) {
        memcpy (endpoint, full.bytes ? (char *) full.data : endpoint, full.bytes);
    }
    dt_buffer_deinit (&full);
}

// Read one "ID=PEER,SERVICE" of the flag node; values of several stand behind each other.
static int s_know_named (dtctl_nodes_t *work)
{
    const char *text = dtctl_args_value (&work->ctl->args, "node");
    while (text) {
        dt_group_node_t node = {0};
        int used = 0;
        if (sscanf (text, "%" SCNu32 "=%95[^,],%95[^,]%n", &node.id, node.peer, node.service,
                    &used) != 3 ||
            node.id == 0) {
            return dtctl_usage (
                work->ctl, "--node '%s': use the form 4=tcp://HOST:9331,tcp://HOST:9332", text);
        }
        s_complete (node.peer);
        s_complete (node.service);
        s_know (work, &node);
        text = text[used] ? text + used + (text[used] == ',') : NULL;
    }
    return 0;
}

static uint32_t s_least (uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

bool dtctl_nodes_open (const dtctl_nodes_t *work, const dt_group_node_t *node, uint32_t wait_ms,
                       dt_client_t **client)
{
    const admin_cluster_source_t source = dtctl_view_source (work->ctl, 0);
    const admin_address_t address = {.endpoint = node->service,
                                     .name = DTCTL_NODES_CLIENT_NAME,
                                     .connect_ms = s_least (wait_ms, admin_link_brief_ms (&source)),
                                     .group = work->group,
                                     .timeout_ms = wait_ms,
                                     .is_any_cluster = true};
    admin_link_t link;
    int code = admin_link_open (&link, &source, address);
    snprintf (work->ctl->unknown, DTCTL_ERROR_BYTES, "%.*s", DTCTL_ERROR_BYTES - 1, link.why);
    if (code != DT_SUCCESS) {
        admin_link_close (&link);
    }
    *client = link.client;
    return code == DT_SUCCESS;
}

int dtctl_nodes_ask (const dtctl_nodes_t *work, const dt_group_node_t *node,
                     const dtctl_question_t *question, dt_result_t **result)
{
    dt_client_t *client;
    if (!dtctl_nodes_open (work, node, question->wait_ms, &client)) {
        return DT_TIMEOUT;
    }
    dt_call_options_t options = dtctl_call_options (work->ctl, 0);
    options.group = work->group;
    options.timeout_ms = question->wait_ms;
    int code = question->plan ? dt_client_group_add (client, question->plan, &options, result)
                              : question->call (client, &options, result);
    dt_client_close (&client);
    return code;
}

uint64_t dtctl_nodes_read_only_since (const dt_group_t *group)
{
    for (uint32_t i = 0; i < group->settings_count; i++) {
        if (strcmp (group->settings[i].name, "read-only") == 0 && group->settings[i].value) {
            return group->index;
        }
    }
    return 0;
}

void dtctl_nodes_learn (dtctl_nodes_t *work, const dt_node_ids_t *but)
{
    const dtctl_question_t question = {.call = dt_client_group_get, .wait_ms = DTCTL_NODES_ASK_MS};
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    uint32_t known = work->count;
    for (uint32_t i = 0; i < known && work->voters.count == 0; i++) {
        dt_result_t *result = NULL;
        int code = admin_change_has (but, work->nodes[i].id)
                       ? DT_UNKNOWN_GROUP
                       : dtctl_nodes_ask (work, &work->nodes[i], &question, &result);
        if (dt_code_is_success (code) && dt_result_group (result, config)) {
            work->voters = config->voters;
            work->observers = config->observers;
            work->leader = config->leader;
            work->read_only = dtctl_nodes_read_only_since (config);
            for (uint32_t j = 0; j < config->members_count; j++) {
                s_know (work, &config->members[j]);
            }
        }
        dt_result_free (&result);
    }
    free (config);
}

bool dtctl_nodes_identify (const dtctl_nodes_t *work, const dt_group_node_t *node,
                           dt_limits_t *limits)
{
    dt_client_t *client;
    if (!dtctl_nodes_open (work, node, DTCTL_NODES_ASK_MS, &client)) {
        return false;
    }
    bool known = dt_client_limits (client, limits) == DT_SUCCESS;
    dt_client_close (&client);
    return known;
}

// The node connected to never said where it is: find which of the endpoints is its own.
static void s_find_endpoint (const dtctl_nodes_t *work, dt_group_node_t *node)
{
    const dt_limits_t *wanted = &work->ctl->limits;
    bool found = false;
    for (const char *text = work->ctl->endpoints; *text && !found;) {
        size_t bytes = strcspn (text, ",");
        snprintf (node->service, sizeof node->service, "%.*s", (int) bytes, text);
        dt_limits_t limits;
        found = dtctl_nodes_identify (work, node, &limits) && limits.node_id == wanted->node_id &&
                limits.cluster_id == wanted->cluster_id;
        text += bytes + (text[bytes] == ',');
    }
    if (!found) {
        node->service[0] = 0;
    }
}

void dtctl_nodes_know (dtctl_nodes_t *work, const dt_group_t *config)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        dt_group_node_t node = config->members[i];
        if (!node.service[0] && node.id == work->ctl->limits.node_id) { // it is alone
            s_find_endpoint (work, &node);
        }
        s_know (work, &node);
    }
}

// The view stays empty if no node answers. A survey starts at the connected node, whose group does
// not have its address if it runs alone. The other endpoints are left out, because they may name
// unrelated nodes that have the same cluster id.
static void s_get_view (dtctl_nodes_t *work, admin_cluster_t *view)
{
    admin_cluster_source_t source = dtctl_view_source (work->ctl, ADMIN_CLUSTER_FRESH);
    const dt_group_node_t *connected = dtctl_nodes_find (work, work->ctl->limits.node_id);
    source.endpoints = connected && !connected->peer[0] ? connected->service : NULL;
    source.group = work->group;
    (void) admin_cluster_view (view, &source);
}

static dt_group_node_t s_addresses_of (const cluster_node_t *node)
{
    dt_group_node_t place = {.id = node->id};
    snprintf (place.peer, sizeof place.peer, "%s", node->peer);
    snprintf (place.service, sizeof place.service, "%s", node->service);
    return place;
}

void dtctl_nodes_look_up (dtctl_nodes_t *work, const dt_node_ids_t *ids)
{
    admin_cluster_t view = {0};
    bool has_view = false;
    for (uint32_t i = 0; i < ids->count; i++) {
        if (dtctl_nodes_find (work, ids->ids[i])) {
            continue;
        }
        if (!has_view) {
            s_get_view (work, &view);
            has_view = true;
        }
        const cluster_node_t *node = cluster_catalog_node (&view.catalog, ids->ids[i]);
        if (node && node->state != CLUSTER_NODE_REMOVED) {
            const dt_group_node_t place = s_addresses_of (node);
            s_know (work, &place);
        }
        if (node && node->state == CLUSTER_NODE_NEW) { // Only the node itself vouches for this.
            dtctl_view_remark ("note: node %" PRIu32 " is not a member of any group, and says that "
                               "it is at %s (clients: %s)",
                               node->id, node->peer, node->service);
        }
    }
    admin_cluster_deinit (&view);
}

// A node that is down matters if it is a member. One that is up may also have a leftover replica.
static bool s_matters (const dtctl_nodes_t *work, const cluster_catalog_t *catalog,
                       const cluster_node_t *node)
{
    const bool answers = node->is_up && node->state != CLUSTER_NODE_REMOVED;
    if (work->group == 0) {
        return answers || cluster_health_share (catalog, node->id).replicas > 0;
    }
    const cluster_group_t *group = cluster_catalog_group (catalog, work->group);
    const dt_group_node_t place = s_addresses_of (node);
    dtctl_hosted_t found;
    return (group && cluster_group_has (group, node->id)) ||
           (answers && dtctl_nodes_list (work, &place, false, &found) && found.state[0]);
}

void dtctl_nodes_know_cluster (dtctl_nodes_t *work)
{
    admin_cluster_t view = {0};
    s_get_view (work, &view);
    for (size_t i = 0; i < view.catalog.nodes_count; i++) {
        const cluster_node_t *node = &view.catalog.nodes[i];
        if (!dtctl_nodes_find (work, node->id) && s_matters (work, &view.catalog, node)) {
            const dt_group_node_t place = s_addresses_of (node);
            s_know (work, &place);
        }
    }
    admin_cluster_deinit (&view);
}

void dtctl_nodes_know_admitted (dtctl_nodes_t *work, admin_cluster_t *view)
{
    s_get_view (work, view);
    for (size_t i = 0; i < view->catalog.nodes_count; i++) {
        const cluster_node_t *node = &view->catalog.nodes[i];
        if (admin_cluster_is_admitted (&view->catalog, node)) {
            const dt_group_node_t place = s_addresses_of (node);
            s_know (work, &place);
        }
    }
}

int dtctl_nodes_tell_left_out (dtctl_nodes_t *nodes, const admin_cluster_t *view)
{
    int rc = 0;
    for (size_t i = 0; i < view->catalog.nodes_count; i++) {
        const cluster_node_t *node = &view->catalog.nodes[i];
        if (dtctl_nodes_find (nodes, node->id)) {
            continue;
        }
        if (admin_cluster_is_admitted (&view->catalog, node)) {
            dtctl_complain ("node %" PRIu32 " was left out, because its address is not known: give "
                            "it with --node",
                            node->id);
            rc = DTCTL_EXIT_UNAVAILABLE;
        } else if (node->state == CLUSTER_NODE_NEW && node->is_up) {
            dtctl_view_remark ("note: node %" PRIu32 " was left out: it waits for dtctl node add",
                               node->id);
        }
    }
    // A node that did not answer has been named already.
    if (!view->is_complete && (view->nodes_silent == 0 || view->groups_unknown > 0)) {
        dtctl_complain ("nodes may have been left out, because not all groups of the cluster could "
                        "be found; check with dtctl node ls");
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    return rc;
}

// Nodes that have no group yet are known by the flag alone.
static bool s_has_no_group (dtctl_t *self, int *rc)
{
    *rc = dtctl_connect (self);
    const dt_call_options_t options = dtctl_call_options (self, 0);
    return *rc == 0 && dtctl_args_has (&self->args, "node") &&
           dt_client_group_get (self->client, &options, NULL) == DT_UNKNOWN_GROUP;
}

void dtctl_nodes_know_endpoints (dtctl_nodes_t *work)
{
    for (const char *text = work->ctl->endpoints; *text;) {
        size_t bytes = strcspn (text, ",");
        dt_group_node_t node = {0};
        snprintf (node.service, sizeof node.service, "%.*s", (int) bytes, text);
        dt_limits_t limits;
        if (dtctl_nodes_identify (work, &node, &limits) &&
            limits.cluster_id == work->ctl->limits.cluster_id) {
            node.id = limits.node_id;
            s_know (work, &node);
        }
        text += bytes + (text[bytes] == ',');
    }
}

int dtctl_nodes_begin_alone (dtctl_nodes_t *work, dtctl_t *self)
{
    work->ctl = self;
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    int rc = dtctl_connect (self);
    const dt_call_options_t options = dtctl_call_options (self, 0);
    int code = rc == 0 ? dt_client_group_get (self->client, &options, &result) : DT_TIMEOUT;
    if (dt_code_is_success (code) && dt_result_group (result, config)) {
        dtctl_nodes_know (work, config);
    } else if (code == DT_DENIED || // No node would tell this principal anything.
               (code == DT_UNKNOWN_GROUP && self->group != 0)) { // one that has failed is known
        rc = dtctl_fail (self->command->name, dt_bytes (NULL, 0), code, result);
    } else if (rc == 0) {
        dtctl_nodes_know_endpoints (work);
    }
    dt_result_free (&result);
    free (config);
    return rc ? rc : s_know_named (work);
}

int dtctl_nodes_begin_all (dtctl_nodes_t *work, dtctl_t *self)
{
    const int rc = dtctl_nodes_begin_alone (work, self);
    if (rc == 0 && self->group == 0) {
        admin_cluster_t view = {0};
        dtctl_nodes_know_admitted (work, &view);
        (void) dtctl_nodes_tell_left_out (work, &view);
        admin_cluster_deinit (&view);
    }
    return rc;
}

int dtctl_nodes_begin (dtctl_nodes_t *work, dtctl_t *self, dt_group_t **config)
{
    int rc;
    work->ctl = self;
    bool none = s_has_no_group (self, &rc);
    *config = none || rc != 0 ? dt_zalloc (1, sizeof **config) : dtctl_group_members (self, &rc);
    if (rc == 0) {
        dtctl_nodes_know (work, *config);
        rc = s_know_named (work);
    }
    return rc;
}

int dtctl_nodes_read_ids (dtctl_t *self, const char *flag, dt_node_ids_t *ids)
{
    const char *all = dtctl_args_value (&self->args, flag);
    for (const char *text = all; text;) {
        char *end;
        unsigned long long id = strtoull (text, &end, 10);
        // A script's variable that is not set must not mean all nodes.
        if (end == text || (*end && *end != ',') || id == 0 || id > UINT32_MAX) {
            return dtctl_usage (self, "--%s '%s': give node ids, such as 1,2,3", flag, all);
        }
        if (ids->count < DT_GROUP_NODES_MAX && !admin_change_has (ids, (uint32_t) id)) {
            ids->ids[ids->count++] = (uint32_t) id;
        }
        text = *end ? end + 1 : NULL;
    }
    return 0;
}

int dtctl_nodes_check_ids (dtctl_nodes_t *work, const dt_node_ids_t *ids)
{
    dtctl_nodes_look_up (work, ids);
    for (uint32_t i = 0; i < ids->count; i++) {
        if (!dtctl_nodes_find (work, ids->ids[i])) {
            return dtctl_usage (work->ctl,
                                "the address of node %" PRIu32
                                " is not known: give it with --node %" PRIu32
                                "=tcp://HOST:9331,tcp://HOST:9332",
                                ids->ids[i], ids->ids[i]);
        }
    }
    return 0;
}

int dtctl_nodes_take_ids (dtctl_nodes_t *work, const char *flag, dt_node_ids_t *ids)
{
    int rc = dtctl_nodes_read_ids (work->ctl, flag, ids);
    return rc ? rc : dtctl_nodes_check_ids (work, ids);
}

// --- what nodes say ------------------------------------------------------------------------------

void dtctl_nodes_show (const dtctl_nodes_t *work, uint32_t group, uint32_t node, const char *state,
                       const char *detail)
{
    dtctl_output_t *out = work->ctl->out;
    dtctl_output_simple (out, "group %-6" PRIu32 " node %-4" PRIu32 " %s%s%s\n", group, node, state,
                         *detail ? ": " : "", detail);
    dtctl_output_begin (out);
    dtctl_output_number (out, "group", group);
    dtctl_output_number (out, "node", node);
    dtctl_output_text (out, "state", state);
    dtctl_output_text (out, "detail", detail);
    dtctl_output_end (out);
}

void dtctl_nodes_show_silent (const dtctl_nodes_t *work, const dt_group_node_t *node)
{
    const char *unknown = work->ctl->unknown;
    dtctl_nodes_show (work, work->group, node->id, "does not answer",
                      *unknown ? unknown : node->service);
}

static void s_take_text (dt_bytes_t text, char *place, size_t room)
{
    snprintf (place, room, "%.*s", (int) text.bytes, (const char *) text.data);
}

bool dtctl_nodes_had_group (int code, const dt_result_t *result)
{
    return code == DT_DENIED && dt_result_reason (result) == DT_REASON_GROUP_ID_USED;
}

int dtctl_nodes_do (const dtctl_nodes_t *work, const dt_group_node_t *node,
                    const dtctl_question_t *question, const char *past, bool show)
{
    dt_result_t *result = NULL;
    int code = dtctl_nodes_ask (work, node, question, &result);
    bool done = dt_code_is_success (code);
    bool had_it = dtctl_nodes_had_group (code, result);
    bool removes = question->call == dt_client_group_remove;
    char detail[512] = "";
    dt_bytes_t place;
    if (done && removes && dt_result_place (result, &place)) {
        snprintf (detail, sizeof detail, "its data is in %.*s", (int) place.bytes,
                  (const char *) place.data);
    } else if (!done && result) {
        s_take_text (result->message, detail, sizeof detail);
    } else if (!done) {
        snprintf (detail, sizeof detail, "%s", work->ctl->unknown);
    }
    dt_result_free (&result);
    if (removes && code == DT_UNKNOWN_GROUP) {
        dtctl_nodes_show (work, work->group, node->id, "was never here", "");
        return 0;
    }
    if (show || (!done && code != DT_TIMEOUT)) {
        const char *state = done                    ? past
                            : code == DT_TIMEOUT    ? "does not answer"
                            : code == DT_BAD_CHANGE ? "refuses"
                                                    : dt_code_text (code);
        dtctl_nodes_show (work, work->group, node->id, state, detail);
    }
    return done ? 0 : had_it ? DT_BAD_CHANGE : code;
}

void dtctl_left_add (dtctl_left_t *self, int code)
{
    self->count += code != 0;
    self->denied |= code == DT_DENIED;
}

int dtctl_nodes_tell_left (const dtctl_left_t *left)
{
    if (left->count == 0) {
        return 0;
    }
    dtctl_complain ("the operation was not done on %" PRIu32
                    " %s: fix the problem shown above, then run the same command again",
                    left->count, left->count == 1 ? "node" : "nodes");
    return left->denied ? DTCTL_EXIT_DENIED : DTCTL_EXIT_UNAVAILABLE;
}

bool dtctl_nodes_list (const dtctl_nodes_t *work, const dt_group_node_t *node, bool show,
                       dtctl_hosted_t *found)
{
    const dtctl_question_t question = {.call = dt_client_group_list, .wait_ms = DTCTL_NODES_ASK_MS};
    *found = (dtctl_hosted_t){0};
    dt_result_t *result = NULL;
    dt_iterator_t iterator;
    int code = dtctl_nodes_ask (work, node, &question, &result);
    bool answered = dt_code_is_success (code) && dt_result_hosted (result, &iterator);
    for (dt_hosted_t hosted; answered && dt_hosted_next (&iterator, &hosted);) {
        if (work->group == 0 || work->group == hosted.group) {
            found->group = hosted.group;
            s_take_text (hosted.state, found->state, sizeof found->state);
            s_take_text (hosted.failure, found->failure, sizeof found->failure);
            if (show) {
                dtctl_nodes_show (work, hosted.group, node->id, found->state, found->failure);
            }
        }
    }
    if (!answered && show) {
        dtctl_nodes_show_silent (work, node);
    }
    dt_result_free (&result);
    return answered;
}
