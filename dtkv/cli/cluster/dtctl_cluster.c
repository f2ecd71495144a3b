// dtctl_cluster - the command cluster: every node of the group asked for itself.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/service/cluster/admin_group.h"
#include "dtkv/service/cluster/admin_level.h"
#include "dtkv/service/cluster/admin_node.h"
#include "dtkv/cli/cluster/dtctl_absent.h"
#include "dtkv/cli/cluster/dtctl_dispute.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_level.h"
#include "dtkv/cli/cluster/dtctl_moved.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_others.h"
#include "dtkv/cli/cluster/dtctl_plain.h"

enum { ASK_MS_MAX = 2000 }; // a dead node must not hold up the others

// What decides whether a node can go back to an older version.
typedef struct {
    char version[sizeof ((dt_limits_t *) NULL)->server_version]; // empty: not known
    admin_needs_t needs;
} s_program_t;

// Take what the node says of itself, if it is the one that is expected there: another would be shown
// in its place. A client that lost its node turns to others, who speak for themselves.
static void s_ask_status (dtctl_t *self, dt_client_t *client, uint32_t id, admin_node_t *state)
{
    dt_limits_t limits;
    if (dt_client_limits (client, &limits) == DT_SUCCESS && limits.node_id != id) {
        snprintf (state->why, sizeof state->why, "node %" PRIu32 " is there", limits.node_id);
        return;
    }
    dt_call_options_t call = dtctl_call_options (self, 0);
    call.timeout_ms = self->timeout_ms < ASK_MS_MAX ? self->timeout_ms : ASK_MS_MAX;
    dt_result_t *result = NULL;
    if (dt_code_is_success (dt_client_status (client, &call, &result)) && result->node_id == id) {
        admin_node_read (state, result);
    }
    dt_result_free (&result);
}

// Ask the node that is said to be at an endpoint. It is added to `down` if nobody is there. `program`
// may be NULL.
static admin_node_t s_ask_node (dtctl_t *self, uint32_t id, const char *endpoint,
                                s_program_t *program, cluster_ids_t *down)
{
    admin_node_t state = {.role = "?", .disk = "?"};
    dt_client_t *client;
    dt_client_options_t options;
    dt_client_options_init (&options);
    uint32_t wait_ms = self->timeout_ms < ASK_MS_MAX ? self->timeout_ms : ASK_MS_MAX;
    options.endpoints = endpoint;
    options.name = DTCTL_NODES_CLIENT_NAME;
    options.group = self->group;
    options.timeout_ms = wait_ms;
    options.connect_timeout_ms = wait_ms;
    char error[DTCTL_ERROR_BYTES];
    int code = dtctl_open (&self->secret, &client, &options, error, sizeof error);
    if (code != DT_SUCCESS) {
        dtctl_note_connections (code, error);
        snprintf (state.why, sizeof state.why, "%s", dtctl_is_telling (code, error) ? error : "");
        cluster_ids_add (down, id);
        return state;
    }
    s_ask_status (self, client, id, &state);
    dt_limits_t limits;
    if (program && state.answers && dt_client_limits (client, &limits) == DT_SUCCESS) {
        snprintf (program->version, sizeof program->version, "%s", limits.server_version);
        program->needs = dtctl_level_of_node (self, client, id);
    }
    dt_client_close (&client);
    return state;
}

// Ends the member's line, and adds fields to its record.
static void s_show_program (dtctl_output_t *out, const s_program_t *program)
{
    bool known = program->needs.level > 0;
    const char *oldest = known ? admin_level_oldest_version (program->needs, program->version) : "";
    bool can_go_back = known && admin_level_can_go_back (program->needs, program->version);
    if (*program->version) {
        dtctl_output_simple (out, "  version %s, %s%s", program->version,
                             can_go_back ? "can go back to "
                             : known     ? "cannot go back to an older version"
                                         : "not known whether it can be downgraded",
                             can_go_back ? oldest : "");
    }
    if (*program->needs.obstacle) {
        dtctl_output_simple (out, " (%s)", program->needs.obstacle);
    }
    dtctl_output_simple (out, "\n");
    dtctl_output_text (out, "version", program->version);
    dtctl_output_number (out, "level", program->needs.level);
    dtctl_output_bool (out, "can_go_back", can_go_back);
    dtctl_output_text (out, "oldest_version", oldest);
}

static void s_show (dtctl_t *self, const dt_group_t *config, const dt_group_node_t *member,
                    const admin_node_t *state, const s_program_t *program, uint64_t reach,
                    const dtctl_others_t *others)
{
    dtctl_output_t *out = self->out;
    uint64_t lag =
        state->answers && reach > state->applied_index ? reach - state->applied_index : 0;
    const char *role = admin_group_role (config, member->id);
    if (state->answers && strcmp (state->role, "leader") == 0) {
        role = "leader"; // it knows before the one that was asked first
    }
    if (state->answers) {
        dtctl_output_simple (out,
                             "%-4" PRIu32 " %-9s term %-5" PRIu64 " applied %-10" PRIu64
                             " lag %-8" PRIu64 " %-16s %s",
                             member->id, role, state->term, state->applied_index, lag,
                             admin_node_condition (state), member->service);
    } else { // a lag of 0 would look like one that has everything
        dtctl_output_simple (out, "%-4" PRIu32 " %-9s term %-5s applied %-10s lag %-8s %-16s %s",
                             member->id, role, "?", "?", "?", admin_node_condition (state),
                             member->service);
    }
    dtctl_output_begin (out);
    dtctl_output_number (out, "id", member->id);
    dtctl_output_text (out, "role", role);
    dtctl_output_bool (out, "answers", state->answers);
    dtctl_output_number (out, "term", state->term);
    dtctl_output_number (out, "commit_index", state->commit_index);
    dtctl_output_number (out, "applied_index", state->applied_index);
    dtctl_output_number (out, "lag", lag);
    dtctl_output_id (out, "digest", state->digest);
    dtctl_output_text (out, "health", admin_node_condition (state));
    dtctl_output_text (out, "service", member->service);
    s_show_program (out, program);
    dtctl_others_output (others, out);
    dtctl_output_end (out);
}

static void s_complain (const dt_group_t *config, const dt_node_ids_t *well, bool full)
{
    int spare = admin_group_spare (config, well);
    char outlook[64] = "no quorum: the group cannot accept writes";
    if (spare < 0 && full) {
        snprintf (outlook, sizeof outlook, "disks are full: only reads and removals are accepted");
    } else if (spare >= 0) {
        snprintf (outlook, sizeof outlook, "the group tolerates %d more failed voters", spare);
    }
    dtctl_complain ("unhealthy: %" PRIu32 " of %" PRIu32 " nodes; %s",
                    config->members_count - well->count, config->members_count, outlook);
}

static bool s_complain_of_topics (const dt_group_t *config, const admin_node_t *states)
{
    bool has_fault = false;
    for (uint32_t i = 0; i < config->members_count; i++) {
        const uint32_t id = config->members[i].id;
        if (states[i].damaged_files > 0) {
            dtctl_complain ("node %" PRIu32 " has damaged message files; its log names them", id);
            has_fault = true;
        }
        if (states[i].low_disk_node != 0 && states[i].leader == id) {
            dtctl_complain ("publishes are refused: the disk of node %" PRIu64 " is nearly full",
                            states[i].low_disk_node);
            has_fault = true;
        }
    }
    return has_fault;
}

// The nodes that accept connections without a key, as lists of ids.
typedef struct {
    dt_buffer_t keyless; // They have no cluster key.
    dt_buffer_t plain;   // They have one, and allow-plain is not none.
} s_insecure_t;

static void s_add_insecure (s_insecure_t *self, uint32_t id, const admin_node_t *state)
{
    dt_buffer_t *list = state->started_plain ? &self->plain : &self->keyless;
    if (state->insecure) {
        dt_buffer_printf (list, "%s%" PRIu32, list->bytes ? ", " : "", id);
    }
}

// Ask the nodes of the cluster that are up and are not members of the group.
static void s_add_insecure_others (s_insecure_t *self, dtctl_t *ctl, const dt_group_t *config,
                                   const cluster_catalog_t *catalog)
{
    dtctl_nodes_t *work = dt_zalloc (1, sizeof *work);
    work->ctl = ctl;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        bool is_member = false;
        for (uint32_t j = 0; j < config->members_count; j++) {
            is_member |= config->members[j].id == node->id;
        }
        dt_group_node_t place = {.id = node->id};
        snprintf (place.service, sizeof place.service, "%s", node->service);
        dt_client_t *client;
        if (!is_member && node->is_up && *place.service &&
            dtctl_nodes_is_admitted (catalog, node) &&
            dtctl_nodes_open (work, &place, ASK_MS_MAX, &client)) {
            const admin_node_t state = dtctl_plain_ask (ctl, client, node->id);
            s_add_insecure (self, node->id, &state);
            dt_client_close (&client);
        }
    }
    free (work);
}

// It works, so it is no failure: scripts go on.
static void s_warn_of_insecure (dtctl_t *self, const dt_group_t *config, const admin_node_t *states,
                                const cluster_catalog_t *catalog)
{
    s_insecure_t lists = {0};
    for (uint32_t i = 0; i < config->members_count; i++) {
        s_add_insecure (&lists, config->members[i].id, &states[i]);
    }
    s_add_insecure_others (&lists, self, config, catalog);
    if (lists.keyless.bytes > 0) {
        dtctl_complain (
            "anyone who can connect to the following nodes may read and change "
            "everything: %.*s (see the settings cluster-key and insecure in dtd --help)",
            (int) lists.keyless.bytes, (const char *) lists.keyless.data);
    }
    if (lists.plain.bytes > 0) {
        dtctl_complain ("the following nodes still accept unencrypted connections without a key, "
                        "because their setting allow-plain is not none: %.*s",
                        (int) lists.plain.bytes, (const char *) lists.plain.data);
    }
    dt_buffer_deinit (&lists.keyless);
    dt_buffer_deinit (&lists.plain);
}

// Returns whether any node has stale rules.
static bool s_complain_of_stale_rules (const dt_group_t *config, const admin_node_t *states)
{
    bool any = false;
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (states[i].rules_stale) {
            dtctl_complain ("unhealthy: the access rules of node %" PRIu32
                            " may be outdated, because none of the nodes listed in its `members` "
                            "setting answers. Start those nodes, or add a running node to that "
                            "setting and restart the unhealthy node",
                            config->members[i].id);
            any = true;
        }
    }
    return any;
}

static bool s_complain_of_snapshots (const dt_group_t *config, const admin_node_t *states)
{
    bool any = false;
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (states[i].snapshot_alarms > 0) {
            dtctl_complain ("unhealthy: node %" PRIu32 " has rejected the last snapshot of %" PRIu64
                            " of its groups because it cannot be loaded (group %s); the node's log "
                            "says more",
                            config->members[i].id, states[i].snapshot_alarms,
                            states[i].alarm_groups[0] ? states[i].alarm_groups : "unknown");
            any = true;
        }
    }
    return any;
}

static bool s_complain_of_clocks (const dt_group_t *config, const admin_node_t *states)
{
    bool any = false;
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (states[i].clock_ahead_node == config->members[i].id) {
            dtctl_complain ("unhealthy: the wall clock of node %" PRIu32 " was %.1f s ahead of most "
                            "others in the last ten minutes; check its time synchronization",
                            config->members[i].id, (double) states[i].clock_jump_ms / 1000);
            any = true;
        } else if (states[i].clock_ahead_node != 0) {
            dtctl_complain ("unhealthy: the wall clock of node %" PRIu64 " was %.1f s ahead of that "
                            "of node %" PRIu32 " in the last ten minutes, so timers for a time of "
                            "day may fire early or late; check time synchronization",
                            states[i].clock_ahead_node, (double) states[i].clock_jump_ms / 1000,
                            config->members[i].id);
            any = true;
        } else if (states[i].clock_jump_ms > 0) {
            dtctl_complain ("unhealthy: the wall clock of node %" PRIu32
                            " has jumped by %.1f s in the last ten minutes, so timers for a time of "
                            "day may fire early or late; check time synchronization",
                            config->members[i].id, (double) states[i].clock_jump_ms / 1000);
            any = true;
        }
    }
    return any;
}

static bool s_complain_of_origins (const dt_group_t *config, const admin_node_t *states)
{
    bool any = false;
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (states[i].origin_conflict != 0) {
            dtctl_complain ("unhealthy: node %" PRIu32 " refuses node %" PRIu64
                            ", because their logs have different origins: only one of them was "
                            "restored from a backup, or they began with different backups or old "
                            "copies. The log of node %" PRIu32 " says what to do",
                            config->members[i].id, states[i].origin_conflict,
                            config->members[i].id);
            any = true;
        }
    }
    return any;
}

static bool s_complain_of_settings_at (uint32_t id, const admin_node_t *state)
{
    if (state->setting_alarms[0]) {
        dtctl_complain ("alarm: node %" PRIu32 " serves, but cannot use these settings: %s. Its "
                        "log says why, and it recovers by itself once the cause is gone",
                        id, state->setting_alarms);
    }
    return state->setting_alarms[0];
}

// A node has a status only for its own groups.
static admin_node_t s_ask_elsewhere (const dtctl_t *self, const cluster_catalog_t *catalog,
                                     const cluster_node_t *node)
{
    for (size_t i = 0; node->is_up && *node->service && i < catalog->groups_count; i++) {
        if (cluster_group_has (&catalog->groups[i], node->id)) {
            dtctl_t ctl = *self;
            ctl.group = catalog->groups[i].id;
            return s_ask_node (&ctl, node->id, node->service, NULL, &(cluster_ids_t){0});
        }
    }
    return (admin_node_t){0};
}

static bool s_complain_of_settings (const dtctl_t *self, const dt_group_t *config,
                                    const admin_node_t *states, const cluster_catalog_t *catalog)
{
    bool any = false;
    cluster_ids_t members = {0};
    for (uint32_t i = 0; i < config->members_count; i++) {
        any |= s_complain_of_settings_at (config->members[i].id, &states[i]);
        (void) cluster_ids_add (&members, config->members[i].id);
    }
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        if (!cluster_ids_has (&members, catalog->nodes[i].id)) {
            const admin_node_t state = s_ask_elsewhere (self, catalog, &catalog->nodes[i]);
            any |= s_complain_of_settings_at (catalog->nodes[i].id, &state);
        }
    }
    return any;
}

// Only a note, and only once the upgrade is complete: a low level keeps the way back open.
static void s_note_level (const dt_group_t *config, const s_program_t *programs,
                          const cluster_catalog_t *catalog)
{
    const char *version = programs[0].version;
    bool can_rise = false;
    bool is_uniform = true;
    for (uint32_t i = 0; i < config->members_count; i++) {
        can_rise |= programs[i].needs.can_rise;
        is_uniform &= strcmp (programs[i].version, version) == 0;
    }
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        is_uniform &= node->state == CLUSTER_NODE_REMOVED || !*node->version ||
                      strcmp (node->version, version) == 0;
    }
    if (can_rise && is_uniform) {
        dtctl_view_remark ("note: the nodes run version %s, but not all groups use its feature level. "
                           "Run dtctl level raise when you no longer need to go back to an older version",
                           version);
    }
}

static int dtctl_cluster (dtctl_t *self)
{
    int rc;
    dt_group_t *config = dtctl_group_config (self, &rc);
    if (rc != 0) {
        free (config);
        return rc;
    }
    admin_node_t states[DT_GROUP_NODES_MAX];
    s_program_t programs[DT_GROUP_NODES_MAX] = {0};
    uint64_t reach = 0;
    cluster_ids_t down = {0};
    for (uint32_t i = 0; i < config->members_count; i++) {
        const char *endpoint = config->members[i].service;
        bool alone = config->members_count == 1 && !*endpoint; // then it never said where it is
        states[i] = s_ask_node (self, config->members[i].id, alone ? self->endpoints : endpoint,
                                &programs[i], &down);
        if (!states[i].answers && !cluster_ids_has (&down, config->members[i].id) &&
            dtctl_absent_ask (self, &config->members[i], self->group) != DTCTL_ABSENT_NO) {
            snprintf (states[i].why, sizeof states[i].why, "has no replica");
        }
        reach = states[i].applied_index > reach ? states[i].applied_index : reach;
    }
    dtctl_others_t others = {0};
    if (self->group == 0) {
        dtctl_others_init (&others, self, &down);
    }
    admin_nodes_compare (states, config->members_count);
    dt_node_ids_t well = {0};
    bool full = false;
    for (uint32_t i = 0; i < config->members_count; i++) {
        full = full || (states[i].answers && states[i].disk_full);
        s_show (self, config, &config->members[i], &states[i], &programs[i], reach, &others);
        if (strcmp (admin_node_health (&states[i]), "ok") == 0) {
            well.ids[well.count++] = config->members[i].id;
        }
    }
    dtctl_output_flush (self->out);
    others.is_explained = dtctl_moved_tell (self, &others.view.catalog).count > 0;
    s_warn_of_insecure (self, config, states, &others.view.catalog);
    s_note_level (config, programs, &others.view.catalog);
    if (s_complain_of_stale_rules (config, states)) {
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (s_complain_of_snapshots (config, states)) {
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (s_complain_of_clocks (config, states)) {
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (s_complain_of_topics (config, states)) {
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (s_complain_of_origins (config, states)) {
        others.is_explained = true;
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (s_complain_of_settings (self, config, states, &others.view.catalog)) {
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (well.count < config->members_count) {
        s_complain (config, &well, full);
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (dtctl_dispute_tell (self, &others.view)) {
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (dtctl_others_tell (&others) != 0) {
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    dtctl_others_deinit (&others);
    free (config);
    return rc;
}

// clang-format off
const dtctl_command_t dtctl_command_cluster = {
    "cluster", DTCTL_SECTION_MONITORING, "",
    "check the health of every node and group",
    "Contacts each node directly. Prints one line per member of the group: its role, indexes, lag and\n"
    "health, its version, and the oldest version to which the node can be downgraded and still run\n"
    "all the groups that it hosts. The exit code is 6 if a member does not answer or is unhealthy.\n"
    "\n"
    "Without --group, it also checks all other groups. It names the groups in trouble on standard\n"
    "error, and says there how many more nodes may fail. The exit code is then also 6 if any group is\n"
    "degraded or unavailable. In JSON, the fields that begin with cluster_ cover all groups.\n"
    "\n"
    "  dtctl cluster -o table\n"
    "  dtctl cluster --group 103\n",
    NULL, 0, 0, dtctl_cluster};
// clang-format on
