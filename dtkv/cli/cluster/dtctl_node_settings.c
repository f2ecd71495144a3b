// dtctl_node_settings - node settings, node set: what nodes are set to, and what of it changes while
// they run.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

static const char s_back[] = "default"; // what is said to take a value back

typedef struct {
    dtctl_t *ctl;
    dt_admin_t operation;
    dt_buffer_t body;
    const char *const *names; // borrowed: those to show, `step` places from one to the next
    size_t count;             // of the places; 0: show all
    size_t step;
} s_work_t;

// --- what nodes say ------------------------------------------------------------------------------

typedef struct {
    msgpack_slice_t name, value, source;
    bool live;
} s_setting_t;

// As dtd takes names: DATA_DIR is data-dir.
static bool s_is_named (msgpack_slice_t name, const char *word)
{
    size_t i = 0;
    while (i < name.bytes && word[i] &&
           (name.data[i] == (uint8_t) word[i] || (name.data[i] == '-' && word[i] == '_') ||
            name.data[i] == ((uint8_t) word[i] | 0x20))) {
        i++;
    }
    return i == name.bytes && !word[i];
}

// Notes in `found` the places that name it.
static bool s_is_wanted (const s_work_t *self, msgpack_slice_t name, bool *found)
{
    bool wanted = self->count == 0;
    for (size_t i = 0; i < self->count; i += self->step) {
        if (s_is_named (name, self->names[i])) {
            wanted = found[i] = true;
        }
    }
    return wanted;
}

// Whether the command sets allow-plain to this value.
static bool s_sets_plain (const s_work_t *self, const char *value)
{
    const msgpack_slice_t name = {(const uint8_t *) "allow-plain", strlen ("allow-plain")};
    bool sets = false;
    for (size_t i = 0; self->operation == DT_ADMIN_NODE_SET && i < self->count; i += 2) {
        sets |= s_is_named (name, self->names[i]) && strcasecmp (self->names[i + 1], value) == 0;
    }
    return sets;
}

static void s_show (const s_work_t *self, uint32_t node, const s_setting_t *setting)
{
    dtctl_output_t *out = self->ctl->out;
    if (dtctl_args_has (&self->ctl->args, "all")) {
        dtctl_output_simple (out, "node %-4" PRIu32 " ", node);
    }
    dtctl_output_simple (out, "%-20.*s ", (int) setting->name.bytes,
                         (const char *) setting->name.data);
    dtctl_output_simple_bytes (out, setting->value.data, setting->value.bytes);
    dtctl_output_simple (out, "%*s %.*s%s\n",
                         setting->value.bytes < 12 ? (int) (12 - setting->value.bytes) : 0, "",
                         (int) setting->source.bytes, (const char *) setting->source.data,
                         setting->live ? ", live" : "");
    dtctl_output_begin (out);
    dtctl_output_number (out, "node", node);
    dtctl_output_bytes (out, "setting", setting->name.data, setting->name.bytes);
    dtctl_output_bytes (out, "value", setting->value.data, setting->value.bytes);
    dtctl_output_bytes (out, "source", setting->source.data, setting->source.bytes);
    dtctl_output_bool (out, "live", setting->live);
    dtctl_output_end (out);
    if (s_sets_plain (self, s_back) && s_is_named (setting->name, "allow-plain") &&
        s_is_named (setting->source, "set")) {
        dtctl_view_remark ("note: node %" PRIu32 " keeps this value of allow-plain only until it "
                           "restarts. Then its configuration applies, which allows more",
                           node);
    }
}

static int s_show_all (const s_work_t *self, uint32_t node, const dt_result_t *result)
{
    msgpack_cursor_t cursor;
    bool found[DTCTL_ARGUMENTS_MAX] = {false};
    msgpack_cursor_init (&cursor, result->body.data, result->body.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        const bool whole = msgpack_cursor_array (&cursor) == 4;
        const s_setting_t setting = {
            .name = msgpack_cursor_bytes (&cursor),
            .value = msgpack_cursor_bytes (&cursor),
            .source = msgpack_cursor_bytes (&cursor),
            .live = msgpack_cursor_bool (&cursor),
        };
        if (whole && cursor.rc == 0 && s_is_wanted (self, setting.name, found)) {
            s_show (self, node, &setting);
        }
    }
    if (cursor.rc != 0) {
        return dtctl_fail_answer ("node");
    }
    for (size_t i = 0; i < self->count; i += self->step) {
        if (!found[i]) {
            return dtctl_usage (self->ctl, "there is no setting %s", self->names[i]);
        }
    }
    return 0;
}

static int s_ask (const s_work_t *self, dt_client_t *client, uint32_t node)
{
    dt_result_t *result = NULL;
    const dt_call_options_t options = dtctl_call_options (self->ctl, 0);
    int code = dt_client_admin (client, self->operation,
                                dt_bytes (self->body.data, self->body.bytes), &options, &result);
    if (!dt_code_is_success (code)) {
        char action[40];
        snprintf (action, sizeof action, "node %" PRIu32, node);
        return dtctl_fail_free (action, dt_bytes (NULL, 0), code, &result);
    }
    int rc = s_show_all (self, node, result);
    dt_result_free (&result);
    return rc;
}

// --- plain peers ---------------------------------------------------------------------------------

static bool s_forbids_plain_peers (const s_work_t *self)
{
    return s_sets_plain (self, "clients") || s_sets_plain (self, "none");
}

// Only a restart could let the plain peers of a node in again. Returns 0, or an exit code.
static int s_refuse_plain_peers (const s_work_t *self, dt_client_t *client, uint32_t node)
{
    const admin_cluster_source_t source = dtctl_view_source (self->ctl, 0);
    admin_link_t link = {.source = &source, .node_id = node, .client = client};
    const uint64_t plain_peers = admin_link_status (&link, self->ctl->group).plain_peers;
    admin_link_close (&link);
    if (plain_peers == 0) {
        return 0;
    }
    dtctl_complain ("nothing was changed: node %" PRIu32 " still has unencrypted connections from "
                    "other nodes, and this value of allow-plain would cut those nodes off. Give "
                    "every node the cluster key, and wait until dtctl status shows plain_peers 0. "
                    "To cut them off anyway, set allow-plain in the configuration file and reload "
                    "the node",
                    node);
    return DTCTL_EXIT_PRECONDITION;
}

static int s_refuse_any_plain_peers (const s_work_t *self, admin_roster_t *nodes)
{
    int rc = 0;
    for (uint32_t i = 0; i < nodes->count && rc == 0; i++) {
        admin_link_t link;
        if (admin_work_link (&nodes->work, &nodes->nodes[i], &link)) {
            rc = s_refuse_plain_peers (self, link.client, nodes->nodes[i].id);
            admin_link_close (&link);
        }
    }
    return rc;
}

// --- all nodes -----------------------------------------------------------------------------------

// Returns the exit code, which is 0 for a node that is down and has no replicas. `why` is not empty if
// the node is up and refuses the key.
static int s_tell_silent (const admin_cluster_t *view, const dt_group_node_t *node, const char *why)
{
    if (!*why && view->groups_unknown == 0 && cluster_catalog_node (&view->catalog, node->id) &&
        cluster_health_share (&view->catalog, node->id).replicas == 0) {
        dtctl_view_remark ("note: node %" PRIu32 " was left out: it is down, and has no replicas",
                           node->id);
        return 0;
    }
    dtctl_complain ("node %" PRIu32 " does not answer at %s%s%s", node->id, node->service,
                    *why ? ": " : "", why);
    return DTCTL_EXIT_UNAVAILABLE;
}

// Returns the exit code of the first node that fails.
static int s_ask_known (const s_work_t *self, admin_roster_t *nodes, const admin_cluster_t *view)
{
    int rc = 0;
    for (uint32_t i = 0; i < nodes->count; i++) {
        admin_link_t link;
        int code;
        if (admin_work_link (&nodes->work, &nodes->nodes[i], &link)) {
            code = s_ask (self, link.client, nodes->nodes[i].id);
            admin_link_close (&link);
        } else {
            code = s_tell_silent (view, &nodes->nodes[i], nodes->work.unreached);
        }
        rc = rc ? rc : code;
    }
    return rc;
}

// Ask every node of the cluster, or of the group that --group names.
static int s_ask_each (const s_work_t *self)
{
    dtctl_nodes_t all = {0};
    admin_roster_t *nodes = &all.roster;
    admin_cluster_t view = {0};
    const bool is_cluster = self->ctl->group == 0;
    int rc = dtctl_nodes_begin (&all, self->ctl, 0);
    if (rc == 0 && is_cluster) {
        admin_roster_add_admitted (nodes, &view);
    }
    if (rc == 0 && s_forbids_plain_peers (self)) {
        rc = s_refuse_any_plain_peers (self, nodes);
    }
    if (rc == 0) {
        rc = s_ask_known (self, nodes, &view);
        const int code = is_cluster ? admin_roster_tell_left_out (nodes, &view) : 0;
        rc = rc ? rc : code;
    }
    admin_cluster_deinit (&view);
    admin_roster_deinit (nodes);
    return rc;
}

// --- the command ---------------------------------------------------------------------------------

static int s_write_changes (s_work_t *self)
{
    if (self->count == 0 || self->count % 2 != 0) {
        return dtctl_usage (self->ctl,
                            "give pairs of names and values: node set NAME VALUE [NAME VALUE...]");
    }
    msgpack_write_array (&self->body, 2);
    msgpack_write_array (&self->body, (uint32_t) (self->count / 2));
    for (size_t i = 0; i < self->count; i += 2) {
        msgpack_write_array (&self->body, 2);
        msgpack_write_text (&self->body, self->names[i]);
        if (strcmp (self->names[i + 1], s_back) == 0) {
            msgpack_write_nil (&self->body);
        } else {
            msgpack_write_text (&self->body, self->names[i + 1]);
        }
    }
    msgpack_write_uint (&self->body, dtctl_args_has (&self->ctl->args, "keep"));
    return 0;
}

int dtctl_node_settings (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    bool sets = strcmp (verb, "set") == 0;
    s_work_t work = {
        .ctl = self,
        .operation = sets ? DT_ADMIN_NODE_SET : DT_ADMIN_NODE_SETTINGS,
        .names = self->args.arguments + 1,
        .count = self->args.arguments_count - 1,
        .step = sets ? 2 : 1,
    };
    int rc = sets ? s_write_changes (&work) : 0;
    rc = rc ? rc : dtctl_connect (self);
    if (rc == 0 && dtctl_args_has (&self->args, "all")) {
        rc = s_ask_each (&work);
    } else if (rc == 0) {
        const uint32_t node = self->limits.node_id;
        rc = s_forbids_plain_peers (&work) ? s_refuse_plain_peers (&work, self->client, node) : 0;
        rc = rc ? rc : s_ask (&work, self->client, node);
    }
    dt_buffer_deinit (&work.body);
    return rc;
}
