#include "dtkv/cli/cluster/dtctl_absent.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cluster/cluster_health.h"
#include "dtkv/service/cluster/admin_hosts.h"
#include "transport/protocol/protocol_admin.h"

// What one node lists. Only the ids of the catalogs' groups are used.
typedef struct {
    bool has_answered;
    cluster_catalog_t hosted;
    cluster_catalog_t removed;
} s_list_t;

static void s_read (s_list_t *self, const dt_result_t *result)
{
    static const char removed[] = "was removed";
    dt_iterator_t groups;
    if (!dt_result_hosted (result, &groups)) {
        return;
    }
    for (dt_hosted_t item; dt_hosted_next (&groups, &item);) {
        const bool is_removed = item.state.bytes == strlen (removed) &&
                                memcmp (item.state.data, removed, item.state.bytes) == 0;
        (void) cluster_catalog_put_group (is_removed ? &self->removed : &self->hosted, item.group);
    }
    self->has_answered = !groups.malformed;
}

// Nodes before 0.3.0 cannot list removed groups, so they are not asked.
static s_list_t s_ask (dtctl_t *ctl, const dt_group_node_t *node)
{
    s_list_t list = {0};
    dtctl_nodes_t *work = dt_zalloc (1, sizeof *work);
    work->ctl = ctl;
    dt_client_t *client = NULL;
    dt_limits_t limits;
    if (node->service[0] && dtctl_nodes_open (work, node, DTCTL_NODES_ASK_MS, &client) &&
        dt_client_limits (client, &limits) == DT_SUCCESS &&
        limits.cluster_id == ctl->limits.cluster_id &&
        !admin_hosts_is_old (limits.server_version)) {
        dt_buffer_t body = {0};
        dt_result_t *result = NULL;
        protocol_number_write (&body, PROTOCOL_GROUP_LIST_REMOVED);
        if (dt_client_admin (client, DT_ADMIN_GROUP_LIST, dt_bytes (body.data, body.bytes),
                             &(dt_call_options_t){0}, &result) == DT_SUCCESS &&
            result->node_id == node->id) {
            s_read (&list, result);
        }
        dt_result_free (&result);
        dt_buffer_deinit (&body);
    }
    dt_client_close (&client);
    free (work);
    return list;
}

static void s_deinit (s_list_t *self)
{
    cluster_catalog_deinit (&self->hosted);
    cluster_catalog_deinit (&self->removed);
}

static dtctl_absent_t s_judge (const s_list_t *list, uint32_t group)
{
    if (!list->has_answered || group == 0 || cluster_catalog_group (&list->hosted, group)) {
        return DTCTL_ABSENT_NO;
    }
    return cluster_catalog_group (&list->removed, group) ? DTCTL_ABSENT_REMOVED
                                                         : DTCTL_ABSENT_NEVER;
}

dtctl_absent_t dtctl_absent_ask (dtctl_t *ctl, const dt_group_node_t *node, uint32_t group)
{
    s_list_t list = s_ask (ctl, node);
    if (list.has_answered && group == 0) {
        group = dtctl_group_id (ctl);
    }
    const dtctl_absent_t absence = s_judge (&list, group);
    s_deinit (&list);
    return absence;
}

static dt_group_node_t s_place (const cluster_node_t *node)
{
    dt_group_node_t place = {.id = node->id};
    snprintf (place.service, sizeof place.service, "%s", node->service);
    return place;
}

static bool s_may_lack_replica (const cluster_catalog_t *catalog, uint32_t node_id)
{
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        if (group->voters.count == 0 ||
            (cluster_group_has (group, node_id) && !cluster_ids_has (&group->healthy, node_id))) {
            return true;
        }
    }
    return false;
}

static void s_tell_node (const cluster_catalog_t *catalog, uint32_t node_id, const s_list_t *list)
{
    dtctl_ids_t never = {0}, removed = {0};
    for (size_t i = 0; i < catalog->groups_count; i++) {
        const cluster_group_t *group = &catalog->groups[i];
        const dtctl_absent_t absence = s_judge (list, group->id);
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
static bool s_lacks_majority (const cluster_catalog_t *catalog, const cluster_group_t *group,
                              const s_list_t *lists)
{
    uint32_t lacking = 0;
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        lacking += cluster_ids_has (&group->voters, catalog->nodes[i].id) &&
                   s_judge (&lists[i], group->id) == DTCTL_ABSENT_NEVER;
    }
    return lacking > 0 && 2 * lacking >= group->voters.count;
}

static bool s_tell_quorums (const cluster_catalog_t *catalog, const s_list_t *lists)
{
    dtctl_ids_t groups = {0};
    for (size_t i = 0; i < catalog->groups_count; i++) {
        if (s_lacks_majority (catalog, &catalog->groups[i], lists)) {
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

// Returns false if the node does not answer.
static bool s_ask_voters (dtctl_t *ctl, const cluster_node_t *node, cluster_group_t *group)
{
    dtctl_nodes_t *work = dt_zalloc (1, sizeof *work);
    work->ctl = ctl;
    work->group = group->id;
    work->nodes[work->count++] = s_place (node);
    dtctl_nodes_learn (work, &(dt_node_ids_t){0});
    for (uint32_t i = 0; i < work->voters.count; i++) {
        (void) cluster_ids_add (&group->voters, work->voters.ids[i]);
    }
    free (work);
    return group->voters.count > 0;
}

// A survey does not ask a replica that is still waiting for its first leader.
static void s_complete (dtctl_t *ctl, cluster_catalog_t *catalog, const s_list_t *lists)
{
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        bool answers = true;
        for (size_t j = 0; answers && j < catalog->groups_count; j++) {
            cluster_group_t *group = &catalog->groups[j];
            if (group->voters.count == 0 && cluster_catalog_group (&lists[i].hosted, group->id)) {
                answers = s_ask_voters (ctl, &catalog->nodes[i], group);
            }
        }
    }
}

static bool s_tell_members (dtctl_t *ctl, const cluster_catalog_t *surveyed, const s_list_t *lists)
{
    cluster_catalog_t catalog = {0};
    cluster_catalog_copy (&catalog, surveyed);
    s_complete (ctl, &catalog, lists);
    for (size_t i = 0; i < catalog.nodes_count; i++) {
        s_tell_node (&catalog, catalog.nodes[i].id, &lists[i]);
    }
    const bool covers_all = s_tell_quorums (&catalog, lists);
    cluster_catalog_deinit (&catalog);
    return covers_all;
}

bool dtctl_absent_tell (dtctl_t *ctl, const cluster_catalog_t *catalog)
{
    s_list_t *lists = dt_zalloc (catalog->nodes_count + 1, sizeof *lists);
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        if (node->is_up && s_may_lack_replica (catalog, node->id)) {
            const dt_group_node_t place = s_place (node);
            lists[i] = s_ask (ctl, &place);
        }
    }
    const bool covers_all = s_tell_members (ctl, catalog, lists);
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        s_deinit (&lists[i]);
    }
    free (lists);
    return covers_all;
}
