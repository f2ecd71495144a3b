// dtctl_revive - group revive: shows what a revival would lose, asks, and has a node carry it out.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/cluster/admin_dispute.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/restore/restore_revival.h"

static int s_complain (service_caller_t *caller, const admin_revival_t *item)
{
    char action[48];
    snprintf (action, sizeof action, "group revive %" PRIu32, item->request.group);
    if (item->code == DT_DENIED) {
        return dtctl_fail_right (action, dt_bytes (NULL, 0), item->code, "admin");
    }
    if (item->code == DT_UNKNOWN_OPERATION) {
        dtctl_complain (
            "%s: node %" PRIu32 " runs alone without the "
            "setting `replicate`, or links libdongting-engine instead of libdongting-node",
            action, caller->limits.node_id);
        return DTCTL_EXIT_PRECONDITION;
    }
    const bool is_open =
        !item->request.is_dry_run && (item->code == DT_OUTCOME_UNKNOWN || item->code == DT_TIMEOUT);
    dtctl_complain ("group %" PRIu32 " %s: %s", item->request.group,
                    is_open ? "may have been revived; check with dtctl cluster" : "was not revived",
                    item->why[0] ? item->why : dt_code_text (item->code));
    if (is_open) {
        return DTCTL_EXIT_UNKNOWN;
    }
    return item->code == DT_BAD_CHANGE || item->code == DT_CHANGE_BUSY ? DTCTL_EXIT_PRECONDITION
                                                                       : DTCTL_EXIT_UNAVAILABLE;
}

static void s_describe_nodes (dt_buffer_t *text, const char *what,
                              const protocol_revived_nodes_t *nodes)
{
    service_ids_t ids = {0};
    for (uint32_t i = 0; i < nodes->count; i++) {
        service_ids_add (&ids, nodes->ids[i]);
    }
    if (ids.count > 0) {
        dt_buffer_printf (text, "  %s: %s\n", what, service_ids_text (&ids, "node"));
    }
}

// Any other tree may have shared a transaction with the group, because a mount point may be lost too.
static void s_list_partners (const admin_revivals_t *work, uint32_t group_id, const char *separator,
                             dt_buffer_t *list)
{
    const cluster_catalog_t *catalog = &work->view.catalog;
    const cluster_group_t *own = cluster_catalog_group (catalog, group_id);
    const char *before = "";
    for (size_t i = 0; (!own || own->is_tree) && i < catalog->groups_count; i++) {
        if (catalog->groups[i].is_tree && catalog->groups[i].id != group_id) {
            dt_buffer_printf (list, "%s%" PRIu32, before, catalog->groups[i].id);
            before = separator;
        }
    }
}

static void s_describe_halves (const admin_revivals_t *work, const admin_revival_t *item,
                               dt_buffer_t *text)
{
    dt_buffer_t partners = {0};
    s_list_partners (work, item->request.group, ", ", &partners);
    if (partners.bytes > 0) {
        dt_buffer_printf (text, "  may be partly applied: its transactions across groups ");
        if (item->revived.last_wall_ms != 0) {
            dt_buffer_printf (text, "since ");
            dtctl_text_time (text, item->revived.last_wall_ms);
        } else {
            dt_buffer_printf (text, "after index %" PRIu64, item->revived.last_index);
        }
        dt_buffer_printf (text, "; groups that may hold halves of them: %s\n",
                          (const char *) partners.data);
    }
    dt_buffer_deinit (&partners);
}

static void s_describe (const admin_revivals_t *work, const admin_revival_t *item,
                        dt_buffer_t *text)
{
    const protocol_revived_t *revived = &item->revived;
    dt_buffer_printf (
        text, "group %" PRIu32 " %s from the replica on node %" PRIu32 "\n", item->request.group,
        item->request.is_dry_run ? "would be revived" : "was revived", revived->source);
    dt_buffer_printf (text, "  kept: all writes up to index %" PRIu64, revived->last_index);
    if (revived->last_wall_ms != 0) {
        dt_buffer_printf (text, ", which reach at least to ");
        dtctl_text_time (text, revived->last_wall_ms);
    }
    dt_buffer_printf (text, "\n  %s\n",
                      revived->drops_commits
                          ? "lost: later writes that are known to have been acknowledged"
                          : "may be lost: any later write that only the lost nodes had");
    if (revived->commit_index < revived->last_index) {
        dt_buffer_printf (text,
                          "  the kept writes after index %" PRIu64
                          " take effect even if their clients got no reply\n",
                          revived->commit_index);
    }
    if (work->undoes_rules && item->request.group == work->view.catalog.rules.group) {
        dt_buffer_printf (text,
                          "  lost: the cluster has had later access rules than this replica, "
                          "so revoked permissions may return, and so may client keys and tokens "
                          "unless another group has those rules; check dtctl access show\n");
    } else if (item->request.group == work->view.catalog.rules_group) {
        dt_buffer_printf (text, "  it holds the access rules: a lost change is undone on every "
                                "node, and may be a revocation, so check dtctl access show\n");
    }
    s_describe_halves (work, item, text);
    s_describe_nodes (text, "other members", &revived->invited);
    s_describe_nodes (text, "refused from then on", &revived->left_out);
}

static void s_show (dtctl_t *ctl, const admin_revivals_t *work, const admin_revival_t *item)
{
    dtctl_output_t *out = ctl->out;
    const protocol_revived_t *revived = &item->revived;
    const cluster_ids_t invited = admin_revival_ids (&revived->invited);
    const cluster_ids_t left_out = admin_revival_ids (&revived->left_out);
    dt_buffer_t text = {0};
    s_describe (work, item, &text);
    dtctl_output_simple (out, "%.*s", (int) text.bytes, (const char *) text.data);
    dt_buffer_deinit (&text);
    dtctl_output_begin (out);
    dtctl_output_number (out, "group", item->request.group);
    dtctl_output_bool (out, "dry_run", item->request.is_dry_run);
    dtctl_output_number (out, "revival", revived->revival);
    dtctl_output_number (out, "source", revived->source);
    dtctl_output_number (out, "last_index", revived->last_index);
    if (revived->last_wall_ms != 0) {
        dtctl_output_time (out, "last_write", revived->last_wall_ms);
    } else {
        dtctl_output_null (out, "last_write");
    }
    dtctl_output_number (out, "commit_index", revived->commit_index);
    dtctl_output_bool (out, "loses_acknowledged_writes", revived->drops_commits);
    dtctl_output_bool (out, "undoes_access_rules",
                       work->undoes_rules && item->request.group == work->view.catalog.rules.group);
    dtctl_view_output_ids (out, "other_members", &invited);
    dtctl_view_output_ids (out, "refused", &left_out);
    dt_buffer_t partners = {0};
    dt_buffer_printf (&partners, "[");
    s_list_partners (work, item->request.group, ",", &partners);
    dt_buffer_printf (&partners, "]");
    dtctl_output_json (out, "may_hold_halves", partners.data, partners.bytes);
    dt_buffer_deinit (&partners);
    dtctl_output_end (out);
}

static void s_warn (void)
{
    fputs (
        "Make sure that the lost nodes are down: if they are only cut off, they serve clients\n"
        "until they hear of the revival. After it:\n"
        "  - Indexes and fencing tokens leap above all earlier ones. The history is discarded,\n"
        "    so watchers are told of a gap and must read again.\n"
        "  - A lock, lease or session that only the lost nodes knew is gone. Its holder may go on\n"
        "    working until its next renewal fails, while the lock is granted again.\n"
        "  - Running clients are told that their sessions are lost.\n"
        "  - Topics get new ids, because the offsets of lost messages are given out again. "
        "Readers\n"
        "    must open them again, and jobs whose completion was lost are delivered again.\n"
        "  - If lost writes were part of a transaction across groups, the other groups keep "
        "theirs.\n"
        "  - Lost changes of etcd's users and roles are undone, so old passwords may work again.\n"
        "  - A move or mount that only the lost nodes knew is undone. If this command cannot\n"
        "    repair that, it names the subtree and the commands to run, as dtctl cluster does.\n",
        stderr);
}

static bool s_is_confirmed (dtctl_t *ctl, admin_revivals_t *work)
{
    if (dtctl_args_has (&ctl->args, "yes")) {
        return true;
    }
    dt_buffer_t text = {0};
    for (size_t i = 0; i < work->count; i++) {
        s_describe (work, &work->items[i], &text);
    }
    fwrite (text.data, 1, text.bytes, stderr);
    dt_buffer_deinit (&text);
    (void) admin_dispute_settle (work);
    s_warn ();
    if (dtctl_confirm ("revive, and accept that writes may be lost?")) {
        return true;
    }
    dtctl_complain ("nothing was revived; give --yes to confirm that writes may be lost");
    work->rc = DTCTL_EXIT_USAGE;
    return false;
}

// Whether a node is running and may be added again, but has never had a replica of the group.
static bool s_is_empty (service_caller_t *caller, const cluster_node_t *node, uint32_t group)
{
    const admin_work_t work = {.caller = caller, .group = group};
    const dt_group_node_t place = admin_roster_place (node);
    return node->is_up && node->state != CLUSTER_NODE_REMOVED &&
           admin_work_probe (&work, &place).absence == ADMIN_ABSENT_NEVER;
}

// Say how to bring back the members that only lacked a replica. Returns whether any other is left out.
static bool s_tell_empty_members (const admin_revivals_t *work, const admin_revival_t *item)
{
    const uint32_t id = item->request.group;
    const cluster_group_t *group = cluster_catalog_group (&work->view.catalog, id);
    const protocol_revived_nodes_t *left_out = &item->revived.left_out;
    bool has_lost = false;
    for (uint32_t i = 0; i < left_out->count; i++) {
        const cluster_node_t *node = cluster_catalog_node (&work->view.catalog, left_out->ids[i]);
        if (node && s_is_empty (work->caller, node, id)) {
            dtctl_view_remark (
                "next: node %" PRIu32 " is running without a replica, so do not remove it; run "
                "dtctl --group %" PRIu32 " member add %" PRIu32 "%s",
                node->id, id, node->id,
                group && cluster_ids_has (&group->observers, node->id) ? " --observer" : "");
        } else {
            has_lost = true;
        }
    }
    return has_lost;
}

static void s_tell_next_steps (const admin_revivals_t *work)
{
    bool has_lost = false;
    for (size_t i = 0; i < work->count; i++) {
        has_lost |= s_tell_empty_members (work, &work->items[i]);
    }
    dtctl_view_remark ("next: %s%stake a new backup. If the etcd gateway stores its users in a "
                       "revived group, check them: deleted users, old passwords and revoked roles "
                       "may work again",
                       work->view.catalog.reconciler == 0 ? "run dtctl catalog rebuild, " : "",
                       has_lost ? "admit each new node with dtctl node add ID --empty, remove each "
                                  "lost node with dtctl node remove ID, run dtctl balance "
                                  "--replicas 3, and "
                                : "");
}

static void s_run (dtctl_t *ctl, admin_revivals_t *work)
{
    const bool is_dry_run = dtctl_args_has (&ctl->args, "dry-run");
    if (work->count == 0) {
        if (work->rc == 0) {
            dtctl_view_remark ("no group has lost its quorum");
        }
        return;
    }
    if (!is_dry_run) {
        if (!s_is_confirmed (ctl, work)) {
            return;
        }
        json_t *rules = restore_revival_find_rules (work);
        admin_revivals_carry_out (work);
        const int rc = restore_revival_mend (work, rules);
        work->rc = work->rc ? work->rc : rc;
        json_decref (rules);
    }
    for (size_t i = 0; i < work->count; i++) {
        s_show (ctl, work, &work->items[i]);
    }
    dtctl_output_flush (ctl->out);
    const bool has_disputes = admin_dispute_settle (work);
    if (has_disputes && is_dry_run) {
        dtctl_view_remark ("run those commands only after the revival");
    } else if (has_disputes) {
        service_ids_t revived = {0};
        for (size_t i = 0; i < work->count; i++) {
            service_ids_add (&revived, work->items[i].request.group);
        }
        dtctl_complain ("%s %s revived and serving. But repair those subtrees first, because "
                        "clients get errors or old data there",
                        service_ids_text (&revived, "group"), work->count == 1 ? "is" : "are");
        if (work->rc == 0) {
            work->rc = DTCTL_EXIT_UNAVAILABLE;
            ctl->read_failed = true; // No write is in doubt, so the code must not become 7.
        }
    }
    if (is_dry_run) {
        s_warn ();
        dtctl_view_remark ("dry run: nothing was changed");
    } else if (work->count > 0) {
        admin_mounts_update_catalog (ctl->client); // dtctl mounts learns of the revival from it.
        s_tell_next_steps (work);
    }
}

int dtctl_revive (dtctl_t *self, uint32_t group_id)
{
    admin_revivals_t work = {.on_failure = s_complain};
    work.rc = dtctl_view_get (self, ADMIN_CLUSTER_SURVEY, &work.view);
    work.caller = DTCTL_CALLER (self);
    if (work.rc == 0) {
        admin_revivals_try (&work, group_id);
        s_run (self, &work);
    }
    admin_revivals_deinit (&work);
    return work.rc;
}
