// dtctl_group_remove - group rm: remove a group or its leftover replicas, or give it up.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cluster/catalog/cluster_lineage.h"

// Apply the reconciler's rules first, so that the operator is not asked in vain.
static int s_permit (const dtctl_args_t *args, const admin_work_t *work,
                     const cluster_catalog_t *catalog)
{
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
static int s_abandon (dtctl_t *self, admin_work_t *work)
{
    dtctl_caller_t caller;
    admin_reconciler_t reconciler = {0};
    int rc = dtctl_verb_refuse_both (self, "force", "on");
    rc = rc ? rc : dtctl_verb_refuse_both (self, "force", "snapshot");
    rc = rc ? rc : dtctl_plan_connect (self, &caller, &reconciler);
    if (rc == 0) {
        const int code = admin_reconciler_read (&reconciler, ADMIN_CLUSTER_FRESH);
        rc = admin_reconciler_fail (&reconciler, code);
    }
    rc = rc ? rc : s_permit (&self->args, work, &reconciler.catalog);
    if (rc == 0 && !work->is_dry_run) {
        char id[16];
        snprintf (id, sizeof id, "%" PRIu32, work->group);
        const admin_cluster_setting_t abandon = {CLUSTER_ABANDON_GROUP, id};
        rc = admin_reconciler_set (&reconciler, &abandon, 1);
    }
    const cluster_group_t *group = cluster_catalog_group (&reconciler.catalog, work->group);
    for (size_t i = 0; rc == 0 && group && i < reconciler.catalog.nodes_count; i++) {
        const uint32_t id = reconciler.catalog.nodes[i].id;
        if (cluster_group_has (group, id)) {
            admin_work_show (
                work, id, work->is_dry_run ? "would be given up" : "is given up",
                "the node stops its replica when it learns of the removal, and keeps the files");
        }
    }
    admin_reconciler_deinit (&reconciler);
    return rc;
}

int dtctl_group_remove (dtctl_nodes_t *nodes)
{
    dtctl_t *self = nodes->ctl;
    admin_roster_t *roster = &nodes->roster;
    if (dtctl_args_has (&self->args, "force")) {
        return s_abandon (self, &roster->work);
    }
    const bool keeps_state = dtctl_args_has (&self->args, "snapshot");
    dt_node_ids_t places = {0};
    int rc = dtctl_nodes_read_ids (self, "on", &places);
    if (rc != 0) {
        return rc;
    }
    admin_roster_learn (roster, &places); // those may not know how it went on
    if (places.count == 0) {
        const admin_removal_t how = {.keeps_state = keeps_state,
                                     .ends_sessions = dtctl_args_has (&self->args, "yes")};
        return admin_replicas_remove (roster, how);
    }
    cluster_ids_t rivals;
    rc = admin_replicas_refuse_members (roster, &places, &rivals);
    if (rc == 0 && keeps_state) {
        rc = dtctl_usage (
            self, "--snapshot and --on cannot be combined: use --snapshot when you remove a "
                  "whole group, and --on when you remove a leftover replica from a node");
    }
    rc = rc ? rc : dtctl_nodes_check_ids (nodes, &places);
    return rc ? rc : admin_replicas_remove_leftovers (roster, &places, &rivals);
}
