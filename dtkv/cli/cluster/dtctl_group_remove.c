// dtctl_group_remove - group rm: remove a group or its leftover replicas, or give it up.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cluster/cluster_lineage.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/cluster/admin_subtree.h"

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

// group rm ID --force.
static int s_abandon (dtctl_nodes_t *work)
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

// A subtree that lives in the group would be lost to its clients. Returns 0, or an exit code after
// complaining.
static int s_check_mounts (const dtctl_nodes_t *work)
{
    dt_buffer_t path = {0};
    int rc = 0;
    if (admin_mounts_lead_to (DTCTL_CALLER (work->ctl), work->group, &path)) {
        dtctl_complain ("group %" PRIu32
                        " was not removed from any node: the mounted subtree %.*s lives in it. "
                        "Unmount the subtree first; see dtctl unmount --help",
                        work->group, (int) path.bytes, (const char *) path.data);
        rc = DTCTL_EXIT_PRECONDITION;
    }
    // That walk also works without a quorum, but covers only the tree of the command's group.
    const uint32_t holder =
        rc ? 0 : dtctl_survey_find_mount (work->ctl, work->group, dt_bytes (NULL, 0), &path);
    if (holder != 0) {
        dtctl_complain ("group %" PRIu32 " was not removed from any node: group %" PRIu32
                        " has mounted it at %.*s. First unmount it with dtctl --group %" PRIu32
                        " unmount, or remove that group",
                        work->group, holder, (int) path.bytes, (const char *) path.data, holder);
        rc = DTCTL_EXIT_PRECONDITION;
    }
    dt_buffer_deinit (&path);
    return rc;
}

int dtctl_group_remove (dtctl_nodes_t *work, const dt_group_t *config)
{
    (void) config;
    if (dtctl_args_has (&work->ctl->args, "force")) {
        return s_abandon (work);
    }
    const bool keeps_state = dtctl_args_has (&work->ctl->args, "snapshot");
    dt_node_ids_t places = {0};
    int rc = dtctl_nodes_read_ids (work->ctl, "on", &places);
    if (rc == 0 && places.count > 0 && keeps_state) {
        rc = dtctl_usage (
            work->ctl, "--snapshot and --on cannot be combined: use --snapshot when you remove a "
                       "whole group, and --on when you remove a leftover replica from a node");
    }
    if (rc != 0) {
        return rc;
    }
    dtctl_nodes_learn (work, &places); // those may not know how it went on
    rc = dtctl_nodes_check_ids (work, &places);
    dtctl_work_t job;
    dtctl_work_or_dry_run (&job, work->ctl, work->group);
    const admin_replicas_t replicas = dtctl_group_replicas (work);
    if (places.count > 0) {
        return rc ? rc : admin_replicas_remove_leftovers (&job.work, &replicas, &places);
    }
    rc = s_check_mounts (work);
    rc = rc ? rc : admin_subtree_check_removal (DTCTL_CALLER (work->ctl), work->group);
    rc = rc ? rc : admin_replicas_remove (&job.work, &replicas, keeps_state);
    if (rc == DTCTL_EXIT_UNAVAILABLE && job.work.undone > 0) {
        dtctl_complain ("if most of the group's voters are lost for good, keep its data with dtctl "
                        "group revive, or give it up with --force");
    }
    return rc;
}
