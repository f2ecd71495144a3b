// dtctl_revive - group revive: shows what a revival would lose, asks, and has a node carry it out.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cli/cluster/dtctl_absent.h"
#include "dtkv/cli/cluster/dtctl_dispute.h"
#include "dtkv/cli/cluster/dtctl_lineage.h"
#include "dtkv/cli/cluster/dtctl_mount.h"
#include "dtkv/cli/cluster/dtctl_moved.h"
#include "dtkv/cli/cluster/dtctl_peers.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/cluster/admin_revival.h"

#define RULES_LEAP UINT64_C (1000000000000) // Each revival adds this to the index of the rules.

enum { WAIT_FOR_LOST_MS = 2000 }; // The node spends about this long on those that do not answer.

typedef struct {
    dtctl_t *ctl;
    admin_cluster_t view;
    admin_revival_t *items; // Owned.
    size_t count;
    uint64_t *positions; // Owned. For each group of the catalog, as in dtctl_dispute.h.
    cluster_ids_t moved; // Running nodes that are not at their recorded addresses.
    bool is_all;
    bool undoes_rules; // A node knows of access rules that the revived group lacks.
    int rc;            // The exit code of the first failure.
} s_work_t;

// The node has the guards, but dtctl may reach a leader from which the node is cut off.
static void s_add (s_work_t *work, uint32_t id)
{
    const cluster_group_t *group = cluster_catalog_group (&work->view.catalog, id);
    const cluster_node_t *leader =
        group ? cluster_catalog_node (&work->view.catalog, group->leader) : NULL;
    admin_revival_t *item = &work->items[work->count++];
    item->request = (protocol_revive_t){.group = id, .is_dry_run = true};
    if (leader && leader->is_up && cluster_ids_has (&group->healthy, leader->id)) {
        item->code = DT_BAD_CHANGE;
        snprintf (item->why, sizeof item->why, "it is not lost: node %" PRIu32 " leads it",
                  leader->id);
    }
}

static int s_complain (const s_work_t *work, const admin_revival_t *item)
{
    char action[48];
    snprintf (action, sizeof action, "group revive %" PRIu32, item->request.group);
    if (item->code == DT_DENIED) {
        return dtctl_fail_right (action, dt_bytes (NULL, 0), item->code, "admin");
    }
    if (item->code == DT_UNKNOWN_OPERATION) {
        dtctl_complain ("%s: node %" PRIu32 " runs an older version, or runs alone without the "
                        "setting `replicate`",
                        action, work->ctl->limits.node_id);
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

static cluster_ids_t s_set_of (const protocol_revived_nodes_t *nodes)
{
    cluster_ids_t set = {0};
    for (uint32_t i = 0; i < nodes->count; i++) {
        (void) cluster_ids_add (&set, nodes->ids[i]);
    }
    return set;
}

static dtctl_ids_t s_common (const cluster_ids_t *one, const cluster_ids_t *other)
{
    dtctl_ids_t common = {0};
    for (uint32_t i = 0; i < one->count; i++) {
        if (cluster_ids_has (other, one->ids[i])) {
            dtctl_ids_add (&common, one->ids[i]);
        }
    }
    return common;
}

// The node takes a member for lost if it cannot reach it, for example at an old address.
static void s_refuse_if_running (const s_work_t *work, admin_revival_t *item)
{
    const cluster_catalog_t *catalog = &work->view.catalog;
    const cluster_group_t *group = cluster_catalog_group (catalog, item->request.group);
    if (!group || (item->code != DT_SUCCESS && item->code != DT_NO_QUORUM)) {
        return;
    }
    const cluster_ids_t left_out =
        item->code == DT_SUCCESS ? s_set_of (&item->revived.left_out) : group->voters;
    dtctl_ids_t missed = s_common (&left_out, &work->moved);
    if (missed.count == 0) {
        const cluster_ids_t majority = dtctl_moved_find_majority (work->ctl, catalog, group);
        missed = s_common (&left_out, &majority);
    }
    if (missed.count > 0) {
        item->code = DT_CHANGE_BUSY;
        snprintf (item->why, sizeof item->why,
                  "it would lose %.80s, which answered dtctl. Check the network, and `members` or "
                  "`seed` if addresses have changed; or stop each node that you want to leave out",
                  dtctl_ids_text (&missed, "node"));
    }
}

// Send the requests, report those that fail, and keep the others.
static void s_ask (s_work_t *work)
{
    admin_revive (work->ctl->client, work->ctl->timeout_ms + WAIT_FOR_LOST_MS, work->items,
                  work->count);
    size_t kept = 0;
    for (size_t i = 0; i < work->count; i++) {
        admin_revival_t *item = &work->items[i];
        if (item->request.is_dry_run) {
            s_refuse_if_running (work, item);
        }
        if (item->code == DT_SUCCESS) {
            work->items[kept++] = *item;
        } else if (!work->is_all || item->code != DT_BAD_CHANGE || !item->request.is_dry_run) {
            const int rc = s_complain (work, item);
            work->rc = work->rc ? work->rc : rc;
        }
    }
    work->count = kept;
}

// The command's node may have missed what other nodes know about the mount points and the rules.
static void s_take_newest_records (s_work_t *work)
{
    cluster_catalog_t *own = &work->view.catalog;
    for (size_t i = 0; own->reconciler == 0 && i < own->nodes_count; i++) {
        const cluster_node_t *node = &own->nodes[i];
        admin_cluster_call_t call = {
            .client = node->is_up ? dtctl_peers_open (work->ctl, node->service) : NULL,
            .timeout_ms = WAIT_FOR_LOST_MS};
        cluster_catalog_t copy = {0};
        if (call.client && admin_cluster_get (&call, ADMIN_CLUSTER_LOCAL, &copy) == DT_SUCCESS &&
            copy.founding_id == own->founding_id && copy.version > own->version) {
            cluster_mount_t *mounts = own->mounts;
            const size_t mounts_count = own->mounts_count;
            own->mounts = copy.mounts;
            own->mounts_count = copy.mounts_count;
            copy.mounts = mounts;
            copy.mounts_count = mounts_count;
            own->version = copy.version;
            cluster_access_copy (&own->rules, &copy.rules);
        }
        cluster_catalog_deinit (&copy);
        dt_client_close (&call.client);
    }
}

// Call this after the dry run, while the source is as it was.
static void s_read_source (s_work_t *work, const admin_revival_t *item)
{
    const cluster_catalog_t *catalog = &work->view.catalog;
    const cluster_group_t *group = cluster_catalog_group (catalog, item->request.group);
    const bool has_rules = catalog->rules.group == item->request.group;
    uint64_t offset = 0;
    if (!(has_rules || (group && group->is_tree)) ||
        !dtctl_dispute_index_offset (work->ctl, catalog, item, &offset)) {
        return;
    }
    const uint64_t last = item->revived.last_index - offset;
    work->undoes_rules |=
        has_rules && catalog->rules.index > last + (item->revived.revival - 1) * RULES_LEAP;
    if (group) {
        work->positions[group - catalog->groups] = last + 1;
    }
}

static bool s_settle_disputes (const s_work_t *work)
{
    return dtctl_dispute_settle_revived (work->ctl, &work->view.catalog, work->items, work->count,
                                         work->positions);
}

static void s_describe_nodes (dt_buffer_t *text, const char *what,
                              const protocol_revived_nodes_t *nodes)
{
    dtctl_ids_t ids = {0};
    for (uint32_t i = 0; i < nodes->count; i++) {
        dtctl_ids_add (&ids, nodes->ids[i]);
    }
    if (ids.count > 0) {
        dt_buffer_printf (text, "  %s: %s\n", what, dtctl_ids_text (&ids, "node"));
    }
}

static void s_describe (const s_work_t *work, const admin_revival_t *item, dt_buffer_t *text)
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
        dt_buffer_printf (text, "  lost: the cluster has had later access rules than this replica, "
                                "so revoked permissions may return; check dtctl access show\n");
    } else if (item->request.group == work->view.catalog.rules_group) {
        dt_buffer_printf (text, "  it holds the access rules: a lost change is undone on every "
                                "node, so check dtctl access show\n");
    }
    s_describe_nodes (text, "other members", &revived->invited);
    s_describe_nodes (text, "refused from then on", &revived->left_out);
}

static void s_show (const s_work_t *work, const admin_revival_t *item)
{
    dtctl_output_t *out = work->ctl->out;
    const protocol_revived_t *revived = &item->revived;
    const cluster_ids_t invited = s_set_of (&revived->invited);
    const cluster_ids_t left_out = s_set_of (&revived->left_out);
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
        "  - Topics get new ids, because the offsets of lost messages are given out again. "
        "Readers\n"
        "    must open them again, and jobs whose completion was lost are delivered again.\n"
        "  - Lost changes of etcd's users and roles are undone, so old passwords may work again.\n"
        "  - A move or mount that only the lost nodes knew is undone. If this command cannot\n"
        "    repair that, it names the subtree and the commands to run, as dtctl cluster does.\n",
        stderr);
}

static bool s_is_confirmed (s_work_t *work)
{
    if (dtctl_args_has (&work->ctl->args, "yes")) {
        return true;
    }
    dt_buffer_t text = {0};
    for (size_t i = 0; i < work->count; i++) {
        s_describe (work, &work->items[i], &text);
    }
    fwrite (text.data, 1, text.bytes, stderr);
    dt_buffer_deinit (&text);
    (void) s_settle_disputes (work);
    s_warn ();
    if (dtctl_confirm ("revive, and accept that writes may be lost?")) {
        return true;
    }
    dtctl_complain ("nothing was revived; give --yes to confirm that writes may be lost");
    work->rc = DTCTL_EXIT_USAGE;
    return false;
}

// Whether a node is running, but has never had a replica of the group.
static bool s_is_empty (const s_work_t *work, const cluster_node_t *node, uint32_t group)
{
    dt_group_node_t place = {.id = node->id};
    snprintf (place.service, sizeof place.service, "%s", node->service);
    return node->is_up && dtctl_absent_ask (work->ctl, &place, group) == DTCTL_ABSENT_NEVER;
}

// Say how to bring back the members that only lacked a replica. Returns whether any other is left out.
static bool s_tell_empty_members (const s_work_t *work, const admin_revival_t *item)
{
    const uint32_t id = item->request.group;
    const cluster_group_t *group = cluster_catalog_group (&work->view.catalog, id);
    const protocol_revived_nodes_t *left_out = &item->revived.left_out;
    bool has_lost = false;
    for (uint32_t i = 0; i < left_out->count; i++) {
        const cluster_node_t *node = cluster_catalog_node (&work->view.catalog, left_out->ids[i]);
        if (node && s_is_empty (work, node, id)) {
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

static void s_tell_next_steps (const s_work_t *work)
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

static void s_run (s_work_t *work)
{
    const bool is_dry_run = dtctl_args_has (&work->ctl->args, "dry-run");
    s_ask (work);
    if (work->count == 0) {
        if (work->rc == 0) {
            dtctl_view_remark ("no group has lost its quorum");
        }
        return;
    }
    s_take_newest_records (work);
    for (size_t i = 0; i < work->count; i++) {
        s_read_source (work, &work->items[i]);
    }
    if (!is_dry_run) {
        if (!s_is_confirmed (work)) {
            return;
        }
        for (size_t i = 0; i < work->count; i++) {
            admin_revival_t *item = &work->items[i];
            item->request = (protocol_revive_t){item->request.group, false, item->revived.source,
                                                item->revived.last_index};
        }
        s_ask (work);
    }
    for (size_t i = 0; i < work->count; i++) {
        s_show (work, &work->items[i]);
    }
    dtctl_output_flush (work->ctl->out);
    const bool has_disputes = s_settle_disputes (work);
    if (has_disputes && is_dry_run) {
        dtctl_view_remark ("run those commands only after the revival");
    } else if (has_disputes) {
        dtctl_ids_t revived = {0};
        for (size_t i = 0; i < work->count; i++) {
            dtctl_ids_add (&revived, work->items[i].request.group);
        }
        dtctl_complain ("%s %s revived and serving. But repair those subtrees first, because "
                        "clients get errors or old data there",
                        dtctl_ids_text (&revived, "group"), work->count == 1 ? "is" : "are");
        if (work->rc == 0) {
            work->rc = DTCTL_EXIT_UNAVAILABLE;
            work->ctl->read_failed = true; // No write is in doubt, so the code must not become 7.
        }
    }
    if (is_dry_run) {
        s_warn ();
        dtctl_view_remark ("dry run: nothing was changed");
    } else if (work->count > 0) {
        dtctl_mount_update_catalog (work->ctl); // dtctl mounts learns of the revival from it.
        s_tell_next_steps (work);
    }
}

int dtctl_revive (dtctl_t *self, uint32_t group_id)
{
    s_work_t work = {.ctl = self, .is_all = group_id == 0};
    work.rc = dtctl_view_get (self, ADMIN_CLUSTER_SURVEY, &work.view);
    const cluster_catalog_t *catalog = &work.view.catalog;
    if (work.rc == 0 && work.view.removed_node != 0) {
        dtctl_complain ("group revive: node %" PRIu32 " was removed from the cluster; use the "
                        "endpoint of a member",
                        work.view.removed_node);
        work.rc = DTCTL_EXIT_PRECONDITION;
    }
    if (work.rc == 0) {
        work.moved = dtctl_moved_tell (self, catalog);
        const size_t count = work.is_all ? catalog->groups_count : 1;
        work.items = dt_zalloc (count + 1, sizeof *work.items);
        work.positions = dt_zalloc (catalog->groups_count + 1, sizeof *work.positions);
        for (size_t i = 0; i < count; i++) {
            s_add (&work, work.is_all ? catalog->groups[i].id : group_id);
        }
        s_run (&work);
    }
    free (work.items);
    free (work.positions);
    admin_cluster_deinit (&work.view);
    return work.rc;
}
