// dtctl_level - the command level: show or raise the feature levels of all groups.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_others.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cluster/catalog/cluster_health.h"
#include "dtkv/service/cluster/admin_level.h"

static const dtctl_flag_t s_level_flags[] = {
    {"node", 0, "NODE", "addresses of an additional node: 4=tcp://HOST:9331,tcp://HOST:9332", true},
    {0},
};

// The node to ask about a group: its leader, or else a member, or else any node that hosts it.
// NULL if there is none.
static const admin_probe_t *s_find_host (const admin_cluster_t *view, const cluster_group_t *group)
{
    const admin_probe_t *best = NULL;
    int best_rank = 0;
    for (size_t i = 0; group && i < view->probes.count; i++) {
        const admin_probe_t *probe = &view->probes.items[i];
        const admin_replica_t *replica = admin_probe_replica (probe, group->id);
        if (replica && replica->state != ADMIN_HOSTED_LEFT_OVER &&
            replica->state != ADMIN_HOSTED_REMOVED) {
            const int rank = 1 + cluster_group_has (group, probe->node.id) +
                             2 * replica->status.answers + (probe->node.id == group->leader);
            best = rank > best_rank ? probe : best;
            best_rank = rank > best_rank ? rank : best_rank;
        }
    }
    return best;
}

// Name the nodes that may host further groups. Returns whether there are any.
static bool s_tell_silent (const admin_roster_t *named, const admin_cluster_t *view)
{
    static const char format[] =
        "node %" PRIu32 " does not answer at %s: groups that only this node hosts are left out";
    const cluster_catalog_t *catalog = &view->catalog;
    bool any = false;
    for (uint32_t i = 0; i < named->count; i++) {
        if (!admin_probes_find (&view->probes, named->nodes[i].id)->has_answered) {
            dtctl_complain (format, named->nodes[i].id, named->nodes[i].service);
            any = true;
        }
    }
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        if (!node->is_up && !admin_roster_find (named, node->id) &&
            (node->groups_unlisted > 0 || cluster_health_share (catalog, node->id).replicas > 0)) {
            dtctl_complain (format, node->id,
                            node->service[0] ? node->service : "any known address");
            any = true;
        }
    }
    return any;
}

// Name the mount points that were not read or lead nowhere. Returns whether groups are left out.
static bool s_tell_mounts (const admin_cluster_t *view)
{
    const cluster_catalog_t *catalog = &view->catalog;
    bool any = false;
    bool is_denied = false;
    for (size_t i = 0; i < catalog->mounts_count; i++) {
        const cluster_mount_t *mount = &catalog->mounts[i];
        if (!s_find_host (view, cluster_catalog_group (catalog, mount->group))) {
            dtctl_complain ("group %" PRIu32 ", mounted at %s, is left out: none of the nodes that "
                            "answered hosts it. Name one of the group's nodes with --node",
                            mount->group, mount->path);
            any = true;
        }
    }
    for (size_t i = 0; i < view->probes.count; i++) {
        const admin_probe_t *probe = &view->probes.items[i];
        is_denied |= probe->mounts_code == DT_DENIED;
        if (probe->mounts_code != DT_SUCCESS && probe->mounts_code != DT_DENIED) {
            dtctl_complain ("skipped the groups that are mounted in group %" PRIu32 ": %s",
                            probe->mounts_group, dt_code_text (probe->mounts_code));
            any = true;
        }
    }
    if (is_denied) {
        dtctl_complain (
            "note: dtctl could not look for mounted groups, because you lack the list permission "
            "on the root (.). Any group that shares no node with the groups shown is left out");
    }
    return any;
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
static int s_visit (dtctl_t *self, const admin_probe_t *host, uint32_t group, bool raises)
{
    const admin_cluster_source_t source = dtctl_view_source (self, 0);
    const admin_node_t *status = &admin_probe_replica (host, group)->status;
    uint32_t level = status->answers ? (uint32_t) status->level : 0;
    char why[ADMIN_WHY_BYTES] = "";
    const char *state = raises ? "not raised" : "unknown";
    int code = 0;
    if (level == 0) {
        snprintf (why, sizeof why,
                  "node %" PRIu32
                  " does not report the group's feature level: see dtctl group status",
                  host->node.id);
        code = DT_TIMEOUT;
    } else if (!raises) {
        state = "in force";
    } else if ((code = admin_level_raise (&source, host, group, &level, why)) == 0) {
        state = level == status->level ? "is the highest already" : "raised";
    }
    s_show (self, group, level, state, why);
    return code;
}

// Returns the exit code.
static int s_visit_all (dtctl_nodes_t *named, const admin_cluster_t *view, bool raises)
{
    bool is_incomplete =
        dtctl_others_tell_too_old (&view->probes) || s_tell_silent (&named->roster, view);
    is_incomplete |= s_tell_mounts (view);
    if (view->probes.asked < view->probes.count) {
        dtctl_complain ("some nodes were not asked in time: raise --timeout");
        is_incomplete = true;
    }
    size_t count = 0, failed = 0;
    bool is_denied = false;
    for (size_t i = 0; i < view->catalog.groups_count; i++) {
        const cluster_group_t *group = &view->catalog.groups[i];
        const admin_probe_t *host = s_find_host (view, group);
        if (host) {
            const int code = s_visit (named->ctl, host, group->id, raises);
            failed += code != 0;
            is_denied |= code == DT_DENIED;
            count++;
        }
    }
    if (count == 0) {
        dtctl_complain ("no group was found: name a node of the cluster with --endpoint");
        return DTCTL_EXIT_UNAVAILABLE;
    }
    if (failed > 0) {
        dtctl_complain (
            "in %zu of %zu groups, the feature level %s: fix the cause, then run the command again",
            failed, count, raises ? "was not raised" : "is unknown");
        return is_denied ? DTCTL_EXIT_DENIED : DTCTL_EXIT_UNAVAILABLE;
    }
    return is_incomplete ? DTCTL_EXIT_UNAVAILABLE : 0;
}

static int dtctl_level (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    bool raises = strcmp (verb, "raise") == 0;
    if (!raises && strcmp (verb, "show") != 0) {
        return dtctl_usage (self, "level %s: unknown subcommand; use level show or level raise",
                            verb);
    }
    dtctl_nodes_t named = {0};
    admin_cluster_t view = {0};
    int rc = dtctl_nodes_begin (&named, self, 0);
    if (rc == 0) {
        admin_cluster_source_t source =
            dtctl_view_source (self, ADMIN_CLUSTER_ALL_MOUNTS | ADMIN_CLUSTER_STATES);
        source.nodes = named.roster.nodes;
        source.nodes_count = named.roster.count;
        (void) admin_cluster_view (&view, &source); // After a failure it is empty.
        rc = s_visit_all (&named, &view, raises);
    }
    admin_cluster_deinit (&view);
    admin_roster_deinit (&named.roster);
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
    "Both commands cover every group of the cluster, even with --group. dtctl finds the groups through\n"
    "the catalog, the groups' members and the mount points. Without the list permission on the root,\n"
    "it skips the mount points and prints a note. If one group cannot be raised, the others still are.\n"
    "The exit code is 6 if a node or a mounted group does not answer, or if a group's level is unknown\n"
    "or could not be raised. It is 5 if a permission is missing. The output gives the reason.\n"
    "\n"
    "  dtctl level show\n"
    "  dtctl level raise\n",
    s_level_flags, 1, 1, dtctl_level};
// clang-format on
