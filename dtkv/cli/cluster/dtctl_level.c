#include "dtkv/cli/cluster/dtctl_level.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/service/cluster/admin_hosts.h"
#include "dtkv/service/cluster/admin_node.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_settings.h"

enum { WHY_BYTES = 512 };

static const dtctl_flag_t s_level_flags[] = {
    {"node", 0, "NODE", "addresses of an additional node: 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {0},
};

// A group of the cluster, and the node to ask about it.
typedef struct {
    uint32_t id;
    uint32_t node_id; // its leader, if one was found; else any node that hosts it
} s_group_t;

// The search for all groups of the cluster.
typedef struct {
    dtctl_nodes_t nodes; // grows as the groups name their members
    uint32_t surveyed;   // so many of the nodes were asked for their groups
    s_group_t *groups;   // owned
    size_t groups_count;
    bool incomplete;     // there may be more groups; the user was told why
    admin_hosts_t older; // The groups that the nodes have heard of on older nodes.
} s_survey_t;

static dt_call_options_t s_options (dtctl_t *self, uint32_t group, uint32_t wait_ms)
{
    dt_call_options_t options = dtctl_call_options (self, 0);
    options.group = group;
    options.timeout_ms = self->timeout_ms < wait_ms ? self->timeout_ms : wait_ms;
    return options;
}

// What a group needs at a node (node_id 0: at whichever answers). The level is 0 if there is no answer.
static admin_needs_t s_ask_needs (dtctl_t *self, dt_client_t *client, uint32_t group,
                                  uint32_t node_id)
{
    const dt_call_options_t options = s_options (self, group, DTCTL_NODES_ASK_MS);
    admin_node_t state = {0};
    dt_result_t *result = NULL;
    if (dt_code_is_success (dt_client_status (client, &options, &result)) &&
        (node_id == 0 || result->node_id == node_id)) {
        admin_node_read (&state, result);
    }
    dt_result_free (&result);
    admin_needs_t needs = {.level = state.answers ? (uint32_t) state.level : 0,
                           .can_rise = state.level_known > state.level};
    if (state.downgrade_obstacle[0]) {
        (void) snprintf (needs.obstacle, sizeof needs.obstacle, "%s in group %" PRIu32,
                         state.downgrade_obstacle, group);
    }
    return needs;
}

// The groups that a node hosts. *result is the caller's, also on failure.
static bool s_list_groups (dtctl_t *self, dt_client_t *client, dt_result_t **result,
                           dt_iterator_t *groups)
{
    const dt_call_options_t options = s_options (self, 0, DTCTL_NODES_ASK_MS);
    return dt_code_is_success (dt_client_group_list (client, &options, result)) &&
           dt_result_hosted (*result, groups);
}

admin_needs_t dtctl_level_of_node (dtctl_t *self, dt_client_t *client, uint32_t node_id)
{
    dt_result_t *result = NULL;
    dt_iterator_t groups;
    bool known = s_list_groups (self, client, &result, &groups) && result->node_id == node_id;
    admin_needs_t all = {.level = DT_LEVEL_FIRST};
    for (dt_hosted_t hosted; known && dt_hosted_next (&groups, &hosted);) {
        const admin_needs_t one = s_ask_needs (self, client, hosted.group, node_id);
        known = one.level > 0;
        all.level = one.level > all.level ? one.level : all.level;
        all.can_rise |= one.can_rise;
        if (one.obstacle[0]) {
            memcpy (all.obstacle, one.obstacle, sizeof all.obstacle);
        }
    }
    dt_result_free (&result);
    return known ? all : (admin_needs_t){0};
}

// --- finding the groups --------------------------------------------------------------------------

static bool s_says (dt_bytes_t text, const char *expected)
{
    return text.bytes == strlen (expected) && memcmp (text.data, expected, text.bytes) == 0;
}

// A group may have members that no other group has, and those may host further groups.
static void s_learn_members (s_survey_t *self, dt_client_t *client, uint32_t group)
{
    const dt_call_options_t options = s_options (self->nodes.ctl, group, DTCTL_NODES_ASK_MS);
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    if (dt_code_is_success (dt_client_group_get (client, &options, &result)) &&
        dt_result_group (result, config)) {
        dtctl_nodes_know (&self->nodes, config);
    }
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (!dtctl_nodes_find (&self->nodes, config->members[i].id)) {
            dtctl_complain ("some groups may be left out, because dtctl did not ask node %" PRIu32
                            " (a member of group %" PRIu32
                            ") which groups it hosts: run the command again with that "
                            "node as --endpoint",
                            config->members[i].id, group);
            self->incomplete = true;
        }
    }
    dt_result_free (&result);
    free (config);
}

// The place of a group among those found; groups_count if it is not there.
static size_t s_find_group (const s_survey_t *self, uint32_t group)
{
    size_t at = 0;
    while (at < self->groups_count && self->groups[at].id != group) {
        at++;
    }
    return at;
}

static void s_note_group (s_survey_t *self, dt_client_t *client, uint32_t node_id,
                          const dt_hosted_t *hosted)
{
    bool leads = s_says (hosted->state, "leads");
    size_t at = s_find_group (self, hosted->group);
    bool is_new = at == self->groups_count;
    if (is_new) {
        self->groups = dt_realloc (self->groups, ++self->groups_count * sizeof *self->groups);
    }
    if (is_new || leads) {
        self->groups[at] = (s_group_t){.id = hosted->group, .node_id = node_id};
        s_learn_members (self, client, hosted->group);
    }
}

static void s_survey_node (s_survey_t *self, const dt_group_node_t *node)
{
    dt_client_t *client = NULL;
    dt_result_t *result = NULL;
    dt_iterator_t groups;
    const dt_call_options_t options = s_options (self->nodes.ctl, 0, DTCTL_NODES_ASK_MS);
    bool answers = dtctl_nodes_open (&self->nodes, node, DTCTL_NODES_ASK_MS, &client) &&
                   admin_hosts_ask (&self->older, client, &options, &result) == DT_SUCCESS &&
                   dt_result_hosted (result, &groups) && result->node_id == node->id;
    for (dt_hosted_t hosted; answers && dt_hosted_next (&groups, &hosted);) {
        if (!s_says (hosted.state, "is left over") && // the group continues without this node
            !s_says (hosted.state, PROTOCOL_GROUP_ELSEWHERE)) {
            s_note_group (self, client, node->id, &hosted);
        }
    }
    if (!answers) {
        dtctl_complain ("node %" PRIu32 " does not answer at %s: groups that only this node hosts "
                        "are left out",
                        node->id, node->service);
        self->incomplete = true;
    }
    dt_result_free (&result);
    dt_client_close (&client);
}

static void s_survey_new_nodes (s_survey_t *self)
{
    while (self->surveyed < self->nodes.count) {
        s_survey_node (self, &self->nodes.nodes[self->surveyed++]);
    }
}

// An older node may be a member of no group that was found.
static void s_follow_older_nodes (s_survey_t *self)
{
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    config->members_count = 1;
    for (size_t i = 0; i < self->older.count; i++) {
        const admin_host_t *host = &self->older.items[i];
        if (s_find_group (self, host->group) == self->groups_count) {
            dt_group_node_t *node = &config->members[0];
            node->id = host->node;
            snprintf (node->service, sizeof node->service, "%s", host->service);
            dtctl_nodes_know (&self->nodes, config);
            s_survey_new_nodes (self);
        }
    }
    free (config);
}

// A mounted group may live on nodes that are members of no other group.
static void s_follow_mount (s_survey_t *self, dt_client_t *client, uint32_t group, dt_bytes_t path)
{
    if (s_find_group (self, group) == self->groups_count) {
        s_learn_members (self, client, group);
        s_survey_new_nodes (self);
    }
    if (s_find_group (self, group) == self->groups_count) {
        dtctl_complain ("group %" PRIu32
                        ", mounted at %.*s, is left out: none of the nodes that answered hosts it. "
                        "Name one of the group's nodes with --node",
                        group, (int) path.bytes, (const char *) path.data);
        self->incomplete = true;
    }
}

// Follow the mount points in one group. Returns false if the principal may not list them.
static bool s_follow_mounts (s_survey_t *self, s_group_t group)
{
    dt_client_t *client = NULL;
    int code = DT_TIMEOUT;
    if (dtctl_nodes_open (&self->nodes, dtctl_nodes_find (&self->nodes, group.node_id),
                          DTCTL_NODES_ASK_MS, &client)) {
        dt_call_options_t options = s_options (self->nodes.ctl, group.id, DTCTL_NODES_ASK_MS);
        options.flags = DT_RECURSIVE | DT_MOUNTS_ONLY;
        options.read_mode = DT_READ_STALE; // showing levels needs no quorum
        dt_list_t *list = dt_list_open (client, dt_bytes (NULL, 0), 0, &options);
        dt_list_item_t item;
        while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
            uint32_t mounted = 0;
            if (dt_node_group (&item.node, &mounted) && mounted != 0) {
                s_follow_mount (self, client, mounted, item.name);
            }
        }
        code = dt_list_done (list) ? DT_SUCCESS : code;
        dt_list_close (&list);
    }
    dt_client_close (&client);
    // A group that keeps no tree does not know the operation, and has no mount points.
    if (code != DT_SUCCESS && code != DT_UNKNOWN_OPERATION && code != DT_DENIED) {
        dtctl_complain ("skipped the groups that are mounted in group %" PRIu32 ": %s", group.id,
                        dt_code_text (code));
        self->incomplete = true;
    }
    return code != DT_DENIED;
}

static int s_compare_groups (const void *one, const void *other)
{
    uint32_t left = ((const s_group_t *) one)->id;
    uint32_t right = ((const s_group_t *) other)->id;
    return (left > right) - (left < right);
}

static void s_survey (s_survey_t *self)
{
    dtctl_nodes_know_endpoints (&self->nodes);
    s_survey_new_nodes (self);
    s_follow_older_nodes (self);
    bool may_list = true;
    for (size_t i = 0; i < self->groups_count; i++) {
        may_list = s_follow_mounts (self, self->groups[i]) && may_list;
    }
    admin_hosts_deinit (&self->older);
    if (!may_list) {
        dtctl_complain (
            "note: dtctl could not look for mounted groups, because you lack the list permission "
            "on the root (.). Any group that shares no node with the groups shown is left out");
    }
    if (self->groups_count > 0) {
        qsort (self->groups, self->groups_count, sizeof *self->groups, s_compare_groups);
    }
}

// --- one group -----------------------------------------------------------------------------------

// Returns 0, or the client's code and the reason in `why`.
static int s_raise (dtctl_t *self, dt_client_t *client, uint32_t group, char why[WHY_BYTES])
{
    const dt_group_setting_t raise = {.name = PROTOCOL_RAISE_LEVEL, .value = 1, .given = true};
    const dt_call_options_t options = s_options (self, group, self->timeout_ms);
    dt_result_t *result = NULL;
    int code = dt_client_group_set (client, &raise, 1, &options, &result);
    if (dt_code_is_success (code)) {
        code = 0;
    } else if (code == DT_BAD_CHANGE && result) { // it takes the request for an unknown setting
        snprintf (why, WHY_BYTES, "node %" PRIu32 " runs an older version: upgrade it",
                  result->node_id);
    } else if (result && result->message.bytes > 0) {
        snprintf (why, WHY_BYTES, "%.*s", (int) result->message.bytes,
                  (const char *) result->message.data);
    } else {
        snprintf (why, WHY_BYTES, "%s", dt_code_text (code));
    }
    dt_result_free (&result);
    return code;
}

static void s_show (dtctl_t *self, uint32_t group, uint32_t level, const char *state,
                    const char *why)
{
    char level_text[16] = "?";
    if (level > 0) {
        snprintf (level_text, sizeof level_text, "%" PRIu32, level);
    }
    dtctl_output_simple (self->out, "group %-6" PRIu32 " level %-3s %s%s%s\n", group, level_text,
                         state, *why ? ": " : "", why);
    dtctl_output_begin (self->out);
    dtctl_output_number (self->out, "group", group);
    dtctl_output_number (self->out, "level", level);
    dtctl_output_text (self->out, "state", state);
    dtctl_output_text (self->out, "detail", why);
    dtctl_output_end (self->out);
}

// Show the level of a group, after raising it if that is wanted. Returns 0, or the client's code.
static int s_visit (dtctl_nodes_t *nodes, const s_group_t *group, bool raises)
{
    dtctl_t *self = nodes->ctl;
    dt_client_t *client = NULL;
    nodes->group = group->id;
    uint32_t level = 0;
    if (dtctl_nodes_open (nodes, dtctl_nodes_find (nodes, group->node_id), self->timeout_ms,
                          &client)) {
        level = s_ask_needs (self, client, group->id, 0).level;
    }
    char why[WHY_BYTES] = "";
    const char *state = raises ? "not raised" : "unknown";
    int code = 0;
    if (level == 0) {
        snprintf (why, sizeof why,
                  "node %" PRIu32
                  " does not report the group's feature level: see dtctl group status",
                  group->node_id);
        code = DT_TIMEOUT;
    } else if (!raises) {
        state = "in force";
    } else if ((code = s_raise (self, client, group->id, why)) == 0) {
        uint32_t before = level;
        level = s_ask_needs (self, client, group->id, 0).level;
        state = level == before ? "is the highest already" : "raised";
    }
    s_show (self, group->id, level, state, why);
    dt_client_close (&client);
    return code;
}

// --- the command ---------------------------------------------------------------------------------

// Returns the exit code.
static int s_visit_all (s_survey_t *self, bool raises)
{
    dtctl_left_t left = {0};
    for (size_t i = 0; i < self->groups_count; i++) {
        dtctl_left_add (&left, s_visit (&self->nodes, &self->groups[i], raises));
    }
    if (self->groups_count == 0) {
        dtctl_complain ("no group was found: name a node of the cluster with --endpoint");
        return DTCTL_EXIT_UNAVAILABLE;
    }
    if (left.count > 0) {
        dtctl_complain (
            "in %" PRIu32
            " of %zu groups, the feature level %s: fix the cause, then run the command again",
            left.count, self->groups_count, raises ? "was not raised" : "is unknown");
        return left.denied ? DTCTL_EXIT_DENIED : DTCTL_EXIT_UNAVAILABLE;
    }
    return self->incomplete ? DTCTL_EXIT_UNAVAILABLE : 0;
}

static int dtctl_level (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    bool raises = strcmp (verb, "raise") == 0;
    if (!raises && strcmp (verb, "show") != 0) {
        return dtctl_usage (self, "level %s: unknown subcommand; use level show or level raise",
                            verb);
    }
    s_survey_t *survey = dt_zalloc (1, sizeof *survey);
    int rc = dtctl_nodes_begin_alone (&survey->nodes, self);
    if (rc == 0 && self->group == 0) { // A group may share no node with the others.
        admin_cluster_t view = {0};
        dtctl_nodes_know_admitted (&survey->nodes, false, &view);
        admin_cluster_deinit (&view);
    }
    if (rc == 0) {
        s_survey (survey);
        rc = s_visit_all (survey, raises);
    }
    free (survey->groups);
    free (survey);
    return rc;
}

// clang-format off
const dtctl_command_t dtctl_command_level = {
    "level", DTCTL_SECTION_CLUSTER, "show|raise",
    "show the feature level of all groups, or raise it to finish an upgrade",
    "A group's feature level determines which features the group may use.\n"
    "After an upgrade, a group keeps its feature level until a request needs a higher level. Such a\n"
    "request is refused while any member is down, so raise the level as soon as you decide to keep\n"
    "the new version. Once the level is raised, nodes cannot be downgraded to a version that does not\n"
    "support that level.\n"
    "\n"
    "dtctl finds nodes through the groups' member lists, and covers every group on those nodes.\n"
    "The exit code is 6 if a node does not answer or a group's level could not be raised. The output\n"
    "gives the reason.\n"
    "\n"
    "  dtctl level show\n"
    "  dtctl level raise\n",
    s_level_flags, 1, 1, dtctl_level};
// clang-format on
