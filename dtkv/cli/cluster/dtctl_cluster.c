// dtctl_cluster - the command cluster: every node of the group asked for itself.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/service/cluster/admin_alarms.h"
#include "dtkv/service/cluster/admin_dispute.h"
#include "dtkv/service/cluster/admin_group.h"
#include "dtkv/service/cluster/admin_level.h"
#include "dtkv/service/cluster/admin_moved.h"
#include "dtkv/service/cluster/admin_node.h"
#include "dtkv/service/cluster/admin_transactions.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_others.h"

// What decides whether a node can go back to an older version.
typedef struct {
    const char *version; // empty: not known
    admin_needs_t needs;
    bool is_mixed; // Another member runs another version.
    char why[32]; // holds that of a member which does not answer
} s_program_t;

// Take what was found at a member's address.
static void s_take_probe (const admin_probe_t *probe, uint32_t id, uint32_t group,
                          admin_node_t *state, s_program_t *program)
{
    *program = (s_program_t){.version = ""};
    if (state->answers) {
        program->version = probe->node.version;
        program->needs = admin_level_of_node (probe);
    } else if (probe->node.id != 0 && probe->node.id != id) {
        snprintf (program->why, sizeof program->why, "node %" PRIu32 " is there", probe->node.id);
        state->why = program->why;
    } else if (admin_probe_absence (probe, group) != ADMIN_ABSENT_NO) {
        state->why = "has no replica";
    }
}

// Ends the member's line, and adds fields to its record.
static void s_show_program (dtctl_output_t *out, const s_program_t *program)
{
    bool known = program->needs.level > 0;
    const char *oldest = known ? admin_level_oldest_version (program->needs, program->version) : "";
    bool can_go_back = known && admin_level_can_go_back (program->needs, program->version);
    // That there is no way back matters during an upgrade, but not in a new cluster.
    if (known && !can_go_back && !program->is_mixed) {
        dtctl_output_simple (out, "  version %s, level %u", program->version,
                             (unsigned) program->needs.level);
    } else if (*program->version) {
        dtctl_output_simple (out, "  version %s, %s%s", program->version,
                             can_go_back ? "can go back to "
                             : known     ? "cannot go back to an older version"
                                         : "not known whether it can be downgraded",
                             can_go_back ? oldest : "");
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
                             member->id, role, state->term,
                             state->applied_index + state->index_offset, lag,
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
    dtctl_output_number (out, "commit_index", state->commit_index + state->index_offset);
    dtctl_output_number (out, "applied_index", state->applied_index + state->index_offset);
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

// Only a note, and only once the upgrade is complete: a low level keeps the way back open.
static void s_note_level (const dt_group_t *config, const s_program_t *programs,
                          const cluster_catalog_t *catalog)
{
    const char *version = config->members_count ? programs[0].version : "";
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
    uint32_t group = dtctl_group_id (self);
    dtctl_others_t others;
    dtctl_others_init (&others, self, config, group);
    if (dtctl_reach_lacks_key ()) {
        dtctl_complain ("cluster: the nodes cannot be checked without a client key; dtctl status "
                        "shows this node");
        dtctl_others_deinit (&others);
        free (config);
        return DTCTL_EXIT_DENIED;
    }
    group = group ? group : others.view.catalog.first_group;
    const admin_probes_t *probes = &others.view.probes;
    const uint64_t reach = admin_probes_compare (probes, config, group, states);
    dt_node_ids_t well = {0};
    bool full = false;
    for (uint32_t i = 0; i < config->members_count; i++) {
        s_take_probe (admin_probes_at (probes, &config->members[i]), config->members[i].id, group,
                      &states[i], &programs[i]);
    }
    for (uint32_t i = 0; i < config->members_count; i++) {
        for (uint32_t other = 0; other < config->members_count; other++) {
            const char *version = programs[other].version;
            programs[i].is_mixed |= *version && strcmp (version, programs[i].version) != 0;
        }
        others.is_explained |= states[i].origin_conflict != 0;
        full = full || (states[i].answers && states[i].disk_full);
        s_show (self, config, &config->members[i], &states[i], &programs[i], reach, &others);
        if (strcmp (admin_node_health (&states[i]), "ok") == 0) {
            well.ids[well.count++] = config->members[i].id;
        }
    }
    dtctl_output_flush (self->out);
    if (dtctl_others_tell_too_old (probes)) {
        dtctl_others_deinit (&others);
        free (config);
        return DTCTL_EXIT_UNAVAILABLE;
    }
    others.is_explained |= full && others.view.nodes_silent == 0;
    others.is_explained |= admin_moved_tell (DTCTL_CALLER (self), &others.view.catalog).count > 0;
    admin_alarms_tell_insecure (DTCTL_CALLER (self), config, states, &others.view);
    s_note_level (config, programs, &others.view.catalog);
    if (admin_alarms_tell (DTCTL_CALLER (self), config, states, &others.view)) {
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (well.count < config->members_count) {
        s_complain (config, &well, full);
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (admin_dispute_tell (DTCTL_CALLER (self), &others.view)) {
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    if (admin_transactions_tell (DTCTL_CALLER (self), &others.view)) {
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
