// console_cluster - the cluster as JSON.
//
// Pages look every few seconds, and several may be open: one view serves all who ask within a second
// with the same permissions.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/console/api/console_routes.h"
#include "dtkv/console/api/console_view.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_group.h"

enum { NAME_MS = 1000 };

static json_t *s_number (uint64_t number)
{
    return json_integer ((json_int_t) number);
}

// How the leader finds a member, as `dtctl members` has it.
static const char *s_state (const dt_group_t *config, const dt_group_node_t *member)
{
    return member->id == config->leader ? "-"
           : !member->followed          ? "?"
           : member->repairing          ? "repairing"
           : !member->active            ? "silent"
                                        : member->state;
}

static json_t *s_show_member (const console_group_t *group, uint32_t place)
{
    const dt_group_node_t *member = &group->config.members[place];
    const admin_node_t *node = &group->nodes[place];
    json_t *self = json_object ();
    bool leads = node->answers && strcmp (node->role, "leader") == 0; // it knows before the others
    json_object_set_new (self, "id", s_number (member->id));
    json_object_set_new (
        self, "role",
        json_string (leads ? "leader" : admin_group_role (&group->config, member->id)));
    json_object_set_new (self, "answers", json_boolean (node->answers));
    json_object_set_new (self, "health", console_json_text (dt_text (admin_node_condition (node))));
    json_object_set_new (self, "state", json_string (s_state (&group->config, member)));
    json_object_set_new (self, "succeeds",
                         member->succeeds ? s_number (member->succeeds) : json_null ());
    if (node->answers) {
        json_object_set_new (self, "term", s_number (node->term));
        json_object_set_new (self, "commit_index", s_number (node->commit_index));
        json_object_set_new (self, "applied_index", s_number (node->applied_index));
        json_object_set_new (self, "lag", s_number (group->reach - node->applied_index));
        json_object_set_new (self, "compared_index", s_number (node->compared.index));
        json_object_set_new (self, "digest", console_json_digits (node->compared.digest));
        json_object_set_new (self, "disk", console_json_text (dt_text (node->disk)));
    }
    return self;
}

static json_t *s_show_group (const console_group_t *group)
{
    const dt_group_t *config = &group->config;
    json_t *members = json_array ();
    dt_node_ids_t well = {0};
    for (uint32_t i = 0; i < config->members_count; i++) {
        json_array_append_new (members, s_show_member (group, i));
        if (strcmp (admin_node_health (&group->nodes[i]), "ok") == 0) {
            well.ids[well.count++] = config->members[i].id;
        }
    }
    json_t *self = json_object ();
    json_object_set_new (self, "group", s_number (group->id));
    json_object_set_new (self, "leader", config->leader ? s_number (config->leader) : json_null ());
    json_object_set_new (self, "term", s_number (config->term));
    json_object_set_new (self, "tolerates", s_number (admin_change_tolerates (&config->voters)));
    json_object_set_new (self, "spare", json_integer (admin_group_spare (config, &well)));
    json_object_set_new (self, "changing", json_boolean (config->joint));
    json_object_set_new (self, "members", members);
    return self;
}

static json_t *s_show_node (const console_node_t *node)
{
    return json_pack (
        "{s:I, s:s, s:s, s:b, s:o, s:b}", "id", (json_int_t) node->place.id, "service",
        node->place.service, "peer", node->place.peer, "answers", node->answers, "version",
        *node->version ? json_string (node->version) : json_null (), "insecure", node->insecure);
}

// The caller's name, or null if it has none.
static json_t *s_show_principal (dt_client_t *client)
{
    // Without a majority, too, and soon.
    const dt_call_options_t options = {.read_mode = DT_READ_STALE, .timeout_ms = NAME_MS};
    dt_result_t *result = NULL;
    dt_node_t node;
    int code = dt_client_get (client, dt_text ("@access.self"), &options, &result);
    bool known = dt_code_is_success (code) && dt_result_node (result, &node) && node.has_value;
    json_t *name = known ? console_json_text (node.value) : json_null ();
    dt_result_free (&result);
    return name;
}

static json_t *s_show_view (const console_call_t *call, dt_client_t *own,
                            const console_view_t *view, uint32_t groups_there)
{
    dt_limits_t limits = {0};
    (void) dt_client_limits (own, &limits);
    json_t *nodes = json_array ();
    json_t *groups = json_array ();
    for (uint32_t i = 0; i < view->nodes_count; i++) {
        json_array_append_new (nodes, s_show_node (&view->nodes[i]));
    }
    for (uint32_t i = 0; i < view->groups_count; i++) {
        json_array_append_new (groups, s_show_group (&view->groups[i]));
    }
    return json_pack ("{s:I, s:s, s:o, s:o, s:o, s:o, s:I}", "node", (json_int_t) limits.node_id,
                      "version", limits.server_version, "cluster_id",
                      console_json_digits (limits.cluster_id), "principal",
                      s_show_principal (call->client), "nodes", nodes, "groups", groups,
                      "groups_there", (json_int_t) groups_there);
}

// Which groups: the one that is asked for, or the node's first ones.
static uint32_t s_choose_groups (dt_client_t *own, uint64_t wanted,
                                 uint32_t groups[CONSOLE_GROUPS_MAX], uint32_t *there)
{
    *there = (uint32_t) dt_client_groups (own, groups, CONSOLE_GROUPS_MAX);
    if (wanted > 0) {
        groups[0] = (uint32_t) wanted;
        return 1;
    }
    return *there < CONSOLE_GROUPS_MAX ? *there : CONSOLE_GROUPS_MAX;
}

static void s_look (console_call_t *call, uint64_t wanted)
{
    uint32_t groups[CONSOLE_GROUPS_MAX];
    uint32_t there;
    const console_asker_t asker = console_call_asker (call);
    // The caller's client describes whichever node a referral has led it to last.
    char error[CONSOLE_ERROR_BYTES];
    dt_client_t *own = NULL;
    if (console_clients_take (call->clients, asker.authorization,
                              console_clients_endpoint (call->clients), &own,
                              error) != DT_SUCCESS) {
        own = console_clients_share (call->clients, call->client);
    }
    uint32_t count = s_choose_groups (own, wanted, groups, &there);
    console_view_t *view = dt_zalloc (1, sizeof *view);
    dt_result_t *result = NULL;
    int code = console_view_ask (view, &asker, groups, count, &result);
    if (dt_code_is_success (code)) {
        console_answer_json (call, 200, s_show_view (call, own, view, there));
    } else {
        console_fail (call, code, result);
    }
    dt_result_free (&result);
    console_clients_give_back (call->clients, own);
    free (view);
}

void console_cluster (console_call_t *call)
{
    static const char *const parameters[] = {"group", NULL};
    uint64_t group = 0;
    if (!console_call_allows (call, parameters) ||
        !console_call_number (call, "group", UINT32_MAX, &group)) {
        return;
    }
    console_answer_seen (call, call->seen, group, s_look);
}
