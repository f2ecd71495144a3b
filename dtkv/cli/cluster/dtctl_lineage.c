#include "dtkv/cli/cluster/dtctl_lineage.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cluster/cluster_lineage.h"
#include "dtkv/service/cluster/admin_change.h"

// The catalog is empty if the node has none, or does not show it to this principal.
static cluster_catalog_t s_read_catalog (const dtctl_t *self)
{
    cluster_catalog_t catalog = {0};
    admin_cluster_call_t call = {.client = self->client, .timeout_ms = self->timeout_ms};
    (void) admin_cluster_get (&call, ADMIN_CLUSTER_FRESH, &catalog);
    return catalog;
}

static int s_check_not_removed (const cluster_catalog_t *catalog, uint32_t node_id)
{
    const cluster_node_t *node = cluster_catalog_node (catalog, node_id);
    if (!node || node->state != CLUSTER_NODE_REMOVED) {
        return 0;
    }
    dtctl_complain ("node %" PRIu32
                    " was removed, and its id cannot be used again; start it with a "
                    "new id and an empty data directory",
                    node_id);
    return DTCTL_EXIT_PRECONDITION;
}

// The voters of the group that the nodes refer clients to; none if there is no such group.
static cluster_ids_t s_ask_for_voters (const dtctl_nodes_t *work)
{
    const dt_call_options_t options = {.group = work->group, .timeout_ms = DTCTL_NODES_ASK_MS};
    dt_group_t *config = dt_zalloc (1, sizeof *config);
    dt_result_t *result = NULL;
    cluster_ids_t voters = {0};
    if (dt_code_is_success (dt_client_group_get (work->ctl->client, &options, &result)) &&
        dt_result_group (result, config)) {
        for (uint32_t i = 0; i < config->voters.count; i++) {
            cluster_ids_add (&voters, config->voters.ids[i]);
        }
    }
    dt_result_free (&result);
    free (config);
    return voters;
}

// A copy that no reconciler keeps up to date may list a group that has been removed since.
static bool s_is_gone (const dtctl_nodes_t *work, const cluster_catalog_t *catalog,
                       const cluster_ids_t *voters)
{
    uint32_t lacking = 0;
    for (uint32_t i = 0; i < voters->count && catalog->reconciler == 0; i++) {
        const cluster_node_t *node = cluster_catalog_node (catalog, voters->ids[i]);
        dt_group_node_t place = {.id = voters->ids[i]};
        snprintf (place.service, sizeof place.service, "%s", node ? node->service : "");
        dtctl_hosted_t found;
        lacking += node && dtctl_nodes_list (work, &place, false, &found) && !found.state[0];
    }
    return 2 * lacking > voters->count;
}

// Whether the command may be a repetition of the one that made the group. A voter that hosts the
// group compares the command with what the group was created with, and refuses any other.
static bool s_may_repeat (dtctl_nodes_t *work, const cluster_ids_t *voters)
{
    uint32_t shared = 0;
    for (uint32_t i = 0; i < voters->count; i++) {
        shared += admin_change_has (&work->voters, voters->ids[i]);
    }
    bool may_repeat = shared == voters->count && shared == work->voters.count;
    for (uint32_t i = 0; i < voters->count && !may_repeat; i++) {
        const dt_group_node_t *node = dtctl_nodes_find (work, voters->ids[i]);
        dtctl_hosted_t found;
        may_repeat = node && admin_change_has (&work->voters, node->id) &&
                     dtctl_nodes_list (work, node, false, &found) && found.state[0];
    }
    return may_repeat;
}

static int s_check_id (dtctl_nodes_t *work, const cluster_catalog_t *catalog)
{
    if (cluster_catalog_is_abandoned (catalog, work->group)) {
        dtctl_complain ("group %" PRIu32 " was given up, and its id cannot be used again",
                        work->group);
        return DTCTL_EXIT_PRECONDITION;
    }
    const cluster_group_t *group = cluster_catalog_group (catalog, work->group);
    const bool is_listed = group && !s_is_gone (work, catalog, &group->voters);
    const cluster_ids_t voters = is_listed ? group->voters : s_ask_for_voters (work);
    if (voters.count == 0 || s_may_repeat (work, &voters)) {
        return 0;
    }
    dtctl_ids_t named = {0};
    for (uint32_t i = 0; i < voters.count; i++) {
        dtctl_ids_add (&named, voters.ids[i]);
    }
    dtctl_complain ("group %" PRIu32 " was not added on any node: it already exists on %s. Use "
                    "another id, or change its members with dtctl --group %" PRIu32 " member",
                    work->group, dtctl_ids_text (&named, "node"), work->group);
    return DTCTL_EXIT_PRECONDITION;
}

int dtctl_lineage_check_new (dtctl_nodes_t *work)
{
    cluster_catalog_t catalog = s_read_catalog (work->ctl);
    const dt_node_ids_t *lists[] = {&work->voters, &work->observers, &work->waiting};
    int rc = s_check_id (work, &catalog);
    for (size_t list = 0; list < sizeof lists / sizeof *lists; list++) {
        for (uint32_t i = 0; i < lists[list]->count && rc == 0; i++) {
            rc = s_check_not_removed (&catalog, lists[list]->ids[i]);
        }
    }
    cluster_catalog_deinit (&catalog);
    return rc;
}

int dtctl_lineage_check_member (dtctl_t *self, uint32_t group_id, uint32_t node_id)
{
    cluster_catalog_t catalog = s_read_catalog (self);
    const cluster_group_t *group = cluster_catalog_group (&catalog, group_id);
    int rc = s_check_not_removed (&catalog, node_id);
    // The command may have reached either of the two groups, so neither may gain a member.
    if (rc == 0 && group && group->rivals.count > 0) {
        char why[CLUSTER_TEXT_BYTES];
        cluster_lineage_describe (group, why);
        dtctl_complain ("nothing was changed: %s", why);
        rc = DTCTL_EXIT_PRECONDITION;
    }
    const cluster_node_t *node = cluster_catalog_node (&catalog, node_id);
    if (rc == 0 && node && node->state == CLUSTER_NODE_DRAINED) {
        dtctl_view_remark ("note: node %" PRIu32
                           " is drained. As a member of this group it becomes "
                           "active again, and balancing may give it more replicas",
                           node_id);
    }
    cluster_catalog_deinit (&catalog);
    return rc;
}

bool dtctl_lineage_are_rivals (const dtctl_nodes_t *work, const dt_node_ids_t *ids)
{
    if (ids->count == 0) {
        return false;
    }
    cluster_catalog_t catalog = s_read_catalog (work->ctl);
    const cluster_group_t *group = cluster_catalog_group (&catalog, work->group);
    bool are_rivals = group != NULL;
    for (uint32_t i = 0; i < ids->count && are_rivals; i++) {
        are_rivals = cluster_ids_has (&group->rivals, ids->ids[i]);
    }
    cluster_catalog_deinit (&catalog);
    return are_rivals;
}

static int s_send_abandon (admin_cluster_call_t *call, void *group)
{
    char id[16];
    snprintf (id, sizeof id, "%" PRIu32, *(const uint32_t *) group);
    return admin_cluster_set (call, &(admin_cluster_setting_t){CLUSTER_ABANDON_GROUP, id}, 1);
}

// Apply the reconciler's rules first, so that the operator is not asked in vain.
static int s_permit (const dtctl_nodes_t *work, const cluster_catalog_t *catalog)
{
    const dtctl_args_t *args = &work->ctl->args;
    char text[CLUSTER_TEXT_BYTES];
    cluster_catalog_t draft = {0};
    cluster_catalog_copy (&draft, catalog);
    const bool is_allowed = cluster_lineage_abandon (&draft, work->group, text);
    cluster_catalog_deinit (&draft);
    if (!is_allowed) {
        dtctl_complain ("%s", text);
        return DTCTL_EXIT_PRECONDITION;
    }
    dtctl_view_remark ("note: if a replica survives, dtctl group revive %" PRIu32 " keeps its data",
                       work->group);
    snprintf (text, sizeof text, "give up group %" PRIu32 " and all its data for good?",
              work->group);
    if (dtctl_args_has (args, "dry-run") || dtctl_args_has (args, "yes") || dtctl_confirm (text)) {
        return 0;
    }
    dtctl_complain ("group %" PRIu32
                    " was not given up; give --yes to confirm that its data is lost",
                    work->group);
    return DTCTL_EXIT_USAGE;
}

int dtctl_lineage_abandon (dtctl_nodes_t *work)
{
    dtctl_t *self = work->ctl;
    const bool is_dry_run = dtctl_args_has (&self->args, "dry-run");
    dtctl_caller_t caller;
    admin_reconciler_t reconciler = {0};
    int rc = dtctl_verb_refuse_both (self, "force", "on");
    rc = rc ? rc : dtctl_verb_refuse_both (self, "force", "snapshot");
    rc = rc ? rc : dtctl_plan_connect (self, &caller, &reconciler);
    int code = rc == 0 ? admin_reconciler_read (&reconciler, ADMIN_CLUSTER_FRESH) : DT_SUCCESS;
    rc = rc == 0 && code == DT_SUCCESS ? s_permit (work, &reconciler.catalog) : rc;
    if (rc == 0 && code == DT_SUCCESS && !is_dry_run) {
        code = admin_reconciler_ask (&reconciler, s_send_abandon, &work->group);
    }
    rc = rc ? rc : admin_reconciler_fail (&reconciler, code);
    const cluster_group_t *group = cluster_catalog_group (&reconciler.catalog, work->group);
    for (size_t i = 0; rc == 0 && group && i < reconciler.catalog.nodes_count; i++) {
        const uint32_t id = reconciler.catalog.nodes[i].id;
        if (cluster_group_has (group, id)) {
            dtctl_nodes_show (
                work, work->group, id, is_dry_run ? "would be given up" : "is given up",
                "the node stops its replica once it hears of this, and keeps the files");
        }
    }
    admin_reconciler_deinit (&reconciler);
    return rc;
}
