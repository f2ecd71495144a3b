#include "dtkv/cli/cluster/dtctl_absent.h"

#include <inttypes.h>

#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cluster/cluster_health.h"

// Nodes before 0.3.0 cannot list removed groups, so they are not judged.
dtctl_absent_t dtctl_absent_judge (const admin_probe_t *probe, uint32_t group)
{
    if (!probe->has_answered || group == 0 || admin_hosts_is_old (probe->node.version)) {
        return DTCTL_ABSENT_NO;
    }
    const admin_replica_t *replica = admin_probe_replica (probe, group);
    return !replica                                 ? DTCTL_ABSENT_NEVER
           : replica->state == ADMIN_HOSTED_REMOVED ? DTCTL_ABSENT_REMOVED
                                                    : DTCTL_ABSENT_NO;
}

dtctl_absent_t dtctl_absent_ask (dtctl_t *ctl, const dt_group_node_t *node, uint32_t group)
{
    const admin_cluster_source_t source = dtctl_view_source (ctl, ADMIN_CLUSTER_BRIEF);
    admin_probes_t probes = {0};
    admin_probes_add (&probes, node->id, dt_text (node->service));
    admin_probes_ask (&probes, &source);
    const admin_probe_t *probe = admin_probes_find (&probes, node->id);
    const dtctl_absent_t absence = dtctl_absent_judge (
        probe, probe->has_answered && group == 0 ? dtctl_group_id (ctl) : group);
    admin_probes_deinit (&probes);
    return absence;
}

static void s_tell_node (const cluster_catalog_t *catalog, uint32_t node_id,
                         const admin_probe_t *probe)
{
    dtctl_ids_t never = {0}, removed = {0};
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        const dtctl_absent_t absence = dtctl_absent_judge (probe, group->id);
        if (absence != DTCTL_ABSENT_NO && cluster_group_has (group, node_id)) {
            dtctl_ids_add (absence == DTCTL_ABSENT_NEVER ? &never : &removed, group->id);
        }
    }
    if (never.count > 0) {
        const cluster_group_t *example = cluster_catalog_group (catalog, never.ids[0]);
        dtctl_complain ("node %" PRIu32 " is a member of %s, but has no replica: it started "
                        "without the backup, or missed dtctl group add. Keep its data directory, "
                        "and run dtctl --group %" PRIu32 " member add %" PRIu32 "%s%s",
                        node_id, dtctl_ids_text (&never, "group"), example->id, node_id,
                        cluster_ids_has (&example->observers, node_id) ? " --observer" : "",
                        never.count > 1
                            ? ". Repeat that for each group, with --observer only where it observes"
                            : "");
    }
    if (removed.count > 0) {
        dtctl_complain ("node %" PRIu32 " is a member of %s, but its replica was removed. Finish "
                        "dtctl group rm, or take the node out with dtctl --group %" PRIu32
                        " member remove %" PRIu32,
                        node_id, dtctl_ids_text (&removed, "group"), removed.ids[0], node_id);
    }
}

// Whether the voters that have had the group are too few for a quorum, even if all are started.
static bool s_lacks_majority (const cluster_group_t *group, const admin_probes_t *probes)
{
    uint32_t lacking = 0;
    for (uint32_t i = 0; i < group->voters.count; i++) {
        const admin_probe_t *probe = admin_probes_find (probes, group->voters.ids[i]);
        lacking += dtctl_absent_judge (probe, group->id) == DTCTL_ABSENT_NEVER;
    }
    return lacking > 0 && 2 * lacking >= group->voters.count;
}

static bool s_tell_quorums (const cluster_catalog_t *catalog, const admin_probes_t *probes)
{
    dtctl_ids_t groups = {0};
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (s_lacks_majority (&catalog->groups[i], probes)) {
            dtctl_ids_add (&groups, catalog->groups[i].id);
        }
    }
    if (groups.count > 0) {
        dtctl_complain ("too few voters of %s have a replica. Mend any other groups first, then "
                        "run dtctl group "
                        "revive %" PRIu32
                        "%s and member add, but do not remove any node. If the revival finds "
                        "no replica, stop all nodes and restore the backup on each of them",
                        dtctl_ids_text (&groups, "group"), groups.ids[0],
                        groups.count > 1 ? " (for each group)" : "");
    }
    return groups.count >= cluster_health (catalog).groups_unavailable;
}

bool dtctl_absent_tell (const admin_cluster_t *view)
{
    const admin_probes_t *probes = &view->probes;
    cluster_catalog_t catalog = {0};
    cluster_catalog_copy (&catalog, &view->catalog);
    // A view has no members from a replica that is still waiting for its first leader.
    for (size_t i = 0; i < catalog.groups_count; i++) {
        cluster_group_t *group = &catalog.groups[i];
        for (size_t j = 0; group->voters.count == 0 && j < probes->count; j++) {
            const admin_replica_t *replica = admin_probe_replica (&probes->items[j], group->id);
            group->voters = replica ? replica->starting_voters : group->voters;
        }
    }
    for (size_t i = 0; i < catalog.nodes_count; i++) {
        const uint32_t id = catalog.nodes[i].id;
        s_tell_node (&catalog, id, admin_probes_find (probes, id));
    }
    const bool covers_all = s_tell_quorums (&catalog, probes);
    cluster_catalog_deinit (&catalog);
    return covers_all;
}
