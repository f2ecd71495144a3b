#include "dtkv/service/cluster/admin_moved.h"

#include "dtkv/service/cluster/admin_cluster.h"

enum { S_CONNECT_MS = 1000 }; // Each old address costs this much, so they are tried together.

static bool s_lacks_leader (const cluster_catalog_t *catalog, uint32_t node_id)
{
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (catalog->groups[i].leader == 0 && cluster_group_has (&catalog->groups[i], node_id)) {
            return true;
        }
    }
    return false;
}

cluster_ids_t admin_moved_tell (service_caller_t *caller, const cluster_catalog_t *surveyed)
{
    admin_cluster_source_t source = caller->cluster;
    source.flags = ADMIN_CLUSTER_BRIEF;
    source.timeout_ms = S_CONNECT_MS;
    admin_probes_t probes = {0};
    for (size_t i = 0; i < surveyed->nodes_count; i++) {
        const cluster_node_t *node = &surveyed->nodes[i];
        if (node->is_up && node->service[0] && s_lacks_leader (surveyed, node->id)) {
            admin_probes_add (&probes, node->id, dt_text (node->service));
        }
    }
    admin_probes_ask (&probes, &source);
    cluster_ids_t moved = {0};
    service_ids_t named = {0};
    for (size_t i = 0; i < probes.count; i++) {
        const admin_probe_t *probe = &probes.items[i];
        if (!probe->is_reached || probe->node.id != probe->expected_id) {
            (void) cluster_ids_add (&moved, probe->expected_id);
            service_ids_add (&named, probe->expected_id);
        }
    }
    admin_probes_deinit (&probes);
    if (named.count > 0) {
        service_warn (caller,
                      "%s answered, but not at the address%s that the cluster has on record. If "
                      "all addresses have changed, nothing is lost: correct the setting `members` "
                      "or `seed` on each node, and restart it. Revive a group only if its other "
                      "voters are gone for good",
                      service_ids_text (&named, "node"), named.count > 1 ? "es" : "");
    }
    return moved;
}

// A node that has lost its disk may have founded the group again, but not with the recorded directory.
static bool s_runs_replica (service_caller_t *caller, const cluster_node_t *node, uint32_t group)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = ADMIN_ASK_MS};
    admin_link_t link;
    dt_group_t config;
    const bool is_read =
        admin_link_try (&link, &caller->cluster, node->service) &&
        admin_link_ask (&link, DT_ADMIN_CONFIG_GET, dt_bytes (NULL, 0), options) == DT_SUCCESS &&
        link.result.node_id == node->id && dt_result_group (&link.result, &config);
    bool runs = false;
    for (uint32_t i = 0; is_read && i < config.members_count; i++) {
        const dt_group_node_t *member = &config.members[i];
        runs |= member->id == node->id && member->directory == node->directory_id;
    }
    admin_link_close (&link);
    return runs;
}

cluster_ids_t admin_moved_find_majority (service_caller_t *caller,
                                         const cluster_catalog_t *surveyed,
                                         const cluster_group_t *group)
{
    const cluster_node_t *up[CLUSTER_MEMBERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < group->voters.count; i++) {
        const cluster_node_t *node = cluster_catalog_node (surveyed, group->voters.ids[i]);
        if (node && node->is_up && node->directory_id != 0) {
            up[count++] = node;
        }
    }
    cluster_ids_t running = {0};
    for (uint32_t i = 0; 2 * count > group->voters.count && i < count; i++) {
        if (s_runs_replica (caller, up[i], group->id)) {
            (void) cluster_ids_add (&running, up[i]->id);
        }
    }
    return 2 * running.count > group->voters.count ? running : (cluster_ids_t){0};
}

static void s_add_common (service_ids_t *common, const cluster_ids_t *one,
                          const cluster_ids_t *other)
{
    for (uint32_t i = 0; i < one->count; i++) {
        if (cluster_ids_has (other, one->ids[i])) {
            service_ids_add (common, one->ids[i]);
        }
    }
}

service_ids_t admin_moved_find_missed (service_caller_t *caller, const cluster_catalog_t *surveyed,
                                       const cluster_ids_t *moved, const cluster_group_t *group,
                                       const cluster_ids_t *left_out)
{
    service_ids_t missed = {0};
    s_add_common (&missed, left_out, moved);
    for (size_t i = 0; missed.count == 0 && i < surveyed->groups_count; i++) {
        const cluster_group_t *each = &surveyed->groups[i];
        if (group ? each->id == group->id : each->leader == 0) {
            const cluster_ids_t majority = admin_moved_find_majority (caller, surveyed, each);
            s_add_common (&missed, left_out, &majority);
        }
    }
    return missed;
}
