// console_cluster - the cluster as JSON.
//
// Pages look every few seconds, and several may be open: one view serves all who ask within a second
// with the same permissions.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_view.h"
#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/service/cluster/admin_group.h"

enum { NAME_MS = 1000, GROUPS_MAX = 16 };

// Some groups, and what their members say about them.
typedef struct {
    uint32_t count;
    uint32_t ids[GROUPS_MAX];
    dt_group_t configs[GROUPS_MAX];
    uint32_t nodes_count;
    dt_group_node_t nodes[DT_GROUP_NODES_MAX];
    admin_probes_t probes;
} s_view_t;

static json_t *s_number (uint64_t number)
{
    return json_integer ((json_int_t) number);
}

static json_t *s_show_member (const dt_group_t *config, const dt_group_node_t *member,
                              const admin_node_t *node, uint64_t reach)
{
    json_t *self = json_object ();
    bool leads = node->answers && strcmp (node->role, "leader") == 0; // it knows before the others
    json_object_set_new (self, "id", s_number (member->id));
    json_object_set_new (self, "role",
                         json_string (leads ? "leader" : admin_group_role (config, member->id)));
    json_object_set_new (self, "answers", json_boolean (node->answers));
    json_object_set_new (self, "health", console_json_text (dt_text (admin_node_condition (node))));
    json_object_set_new (self, "state", json_string (admin_group_state (config, member)));
    json_object_set_new (self, "succeeds",
                         member->succeeds ? s_number (member->succeeds) : json_null ());
    if (node->answers) {
        json_object_set_new (self, "term", s_number (node->term));
        json_object_set_new (self, "commit_index",
                             s_number (node->commit_index + node->index_offset));
        json_object_set_new (self, "applied_index",
                             s_number (node->applied_index + node->index_offset));
        json_object_set_new (self, "lag", s_number (reach - node->applied_index));
        json_object_set_new (self, "compared_index",
                             s_number (node->compared.index + node->index_offset));
        json_object_set_new (self, "digest", console_json_digits (node->compared.digest));
        json_object_set_new (self, "disk", console_json_text (dt_text (node->disk)));
    }
    return self;
}

static json_t *s_show_group (uint32_t id, const dt_group_t *config, const admin_probes_t *probes)
{
    admin_node_t states[DT_GROUP_NODES_MAX];
    const uint64_t reach = admin_probes_compare (probes, config, id, states);
    json_t *members = json_array ();
    dt_node_ids_t well = {0};
    for (uint32_t i = 0; i < config->members_count; i++) {
        json_array_append_new (members,
                               s_show_member (config, &config->members[i], &states[i], reach));
        if (strcmp (admin_node_health (&states[i]), "ok") == 0) {
            well.ids[well.count++] = config->members[i].id;
        }
    }
    json_t *self = json_object ();
    json_object_set_new (self, "group", s_number (id));
    json_object_set_new (self, "leader", config->leader ? s_number (config->leader) : json_null ());
    json_object_set_new (self, "term", s_number (config->term));
    json_object_set_new (self, "tolerates", s_number (admin_change_tolerates (&config->voters)));
    json_object_set_new (self, "spare", json_integer (admin_group_spare (config, &well)));
    json_object_set_new (self, "changing", json_boolean (config->joint));
    json_object_set_new (self, "members", members);
    return self;
}

static json_t *s_show_node (const dt_group_node_t *node, const admin_probes_t *probes)
{
    const admin_node_t status = admin_probes_status (probes, node, 0);
    const char *version = status.answers ? admin_probes_at (probes, node)->node.version : "";
    return json_pack ("{s:I, s:s, s:s, s:b, s:o, s:b, s:s?}", "id", (json_int_t) node->id,
                      "service", node->service, "peer", node->peer, "answers", status.answers,
                      "version", *version ? json_string (version) : json_null (), "insecure",
                      status.insecure, "zmq_api", *status.zmq_api ? status.zmq_api : NULL);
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

static json_t *s_show_view (const console_call_t *call, const dt_limits_t *own,
                            const s_view_t *view, uint32_t groups_there)
{
    json_t *nodes = json_array ();
    json_t *groups = json_array ();
    for (uint32_t i = 0; i < view->nodes_count; i++) {
        json_array_append_new (nodes, s_show_node (&view->nodes[i], &view->probes));
    }
    for (uint32_t i = 0; i < view->count; i++) {
        json_array_append_new (groups,
                               s_show_group (view->ids[i], &view->configs[i], &view->probes));
    }
    return json_pack ("{s:I, s:s, s:o, s:o, s:o, s:o, s:I}", "node", (json_int_t) own->node_id,
                      "version", own->server_version, "cluster_id",
                      console_json_digits (own->cluster_id), "principal",
                      s_show_principal (call->client), "nodes", nodes, "groups", groups,
                      "groups_there", (json_int_t) groups_there);
}

static void s_add_nodes (s_view_t *self, const dt_group_t *config)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        uint32_t at = 0;
        while (at < self->nodes_count && self->nodes[at].id != config->members[i].id) {
            at++;
        }
        if (at == self->nodes_count && at < DT_GROUP_NODES_MAX) {
            self->nodes[self->nodes_count++] = config->members[i];
        }
    }
}

// Show the group that is wanted, or else the first groups of the console's own node.
static void s_look (console_call_t *call, uint64_t wanted)
{
    const console_asker_t asker = console_call_asker (call);
    admin_cluster_source_t source = console_view_shared_source (&asker);
    // The caller's client describes whichever node a referral has led it to last.
    admin_link_t own;
    if (admin_link_open (&own, &source, (admin_address_t){.endpoint = source.endpoints}) != 0) {
        admin_link_close (&own);
        (void) admin_link_home (&own, &source);
    }
    s_view_t *view = dt_zalloc (1, sizeof *view);
    const uint32_t there = (uint32_t) dt_client_groups (own.client, view->ids, GROUPS_MAX);
    view->count = wanted > 0 ? 1 : there < GROUPS_MAX ? there : GROUPS_MAX;
    view->ids[0] = wanted > 0 ? (uint32_t) wanted : view->ids[0];
    dt_result_t *result = NULL;
    int code = DT_SUCCESS;
    bool asks_leader = true;
    for (uint32_t i = 0; i < view->count && code == DT_SUCCESS; i++) {
        code = console_view_next_config (&asker, view->ids[i], &view->configs[i], &asks_leader,
                                         &result);
        s_add_nodes (view, &view->configs[i]);
    }
    if (code == DT_SUCCESS) {
        source.flags = ADMIN_CLUSTER_STATES;
        source.nodes = view->nodes;
        source.nodes_count = view->nodes_count;
        source.only_groups = view->ids;
        source.only_groups_count = view->count;
        admin_probes_ask (&view->probes, &source);
        console_answer_json (call, 200, s_show_view (call, &own.limits, view, there));
    } else {
        console_fail (call, code, result);
    }
    dt_result_free (&result);
    admin_link_close (&own);
    admin_probes_deinit (&view->probes);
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
