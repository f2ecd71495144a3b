// dtctl_group_remove - group rm: the nodes let the group go, after a snapshot of its last state if
// one is wanted.
//
// For that the group is made read-only first. This is an entry of its log: what was acknowledged
// stands before it, and whoever leads then takes nothing more. A snapshot that reaches it therefore
// holds the whole last state, and those of all nodes are of the same one. If something fails in
// between, the group is there and read-only, and the command can be repeated.

#include <inttypes.h>
#include <string.h>

#include "dtkv/service/cluster/admin_change.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_lineage.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/cluster/admin_subtree.h"

enum { POLL_MS = 100 };

static bool s_is_member (const dtctl_nodes_t *work, const dt_group_node_t *node)
{
    return admin_change_has (&work->voters, node->id) ||
           admin_change_has (&work->observers, node->id);
}

// Whether a member has let the group go already: then all have taken their snapshots.
static bool s_has_begun (const dtctl_nodes_t *work)
{
    for (uint32_t i = 0; i < work->count; i++) {
        dtctl_hosted_t found;
        if (s_is_member (work, &work->nodes[i]) &&
            dtctl_nodes_list (work, &work->nodes[i], false, &found) && !found.state[0]) {
            return true;
        }
    }
    return false;
}

// Have the group take no more writes; work->read_only is then set. Returns 0, or an exit code.
static int s_freeze (dtctl_nodes_t *work)
{
    if (work->read_only && s_has_begun (work)) {
        return 0; // perhaps too few are left to decide anything
    }
    const dt_group_setting_t wanted = {.name = "read-only", .value = 1, .given = true};
    uint64_t deadline_ms = dtctl_now_ms () + work->ctl->timeout_ms;
    for (;;) {
        dt_result_t *result = NULL;
        dt_call_options_t options = dtctl_call_options (work->ctl, 0);
        options.group = work->group;
        int code = dt_client_group_set (work->ctl->client, &wanted, 1, &options, &result);
        if (dt_code_is_success (code)) {
            work->read_only = result->index;
            dt_result_free (&result);
            return 0;
        }
        if (code == DT_UNKNOWN_GROUP && work->voters.count == 0) {
            dt_result_free (&result);
            return 0; // nobody who answers has it any more
        }
        bool busy = code == DT_CHANGE_BUSY || code == DT_NOT_READY;
        if (!busy || dtctl_now_ms () >= deadline_ms) {
            int rc = dtctl_fail_free ("group rm --snapshot", dt_bytes (NULL, 0), code, &result);
            dtctl_complain ("group %" PRIu32
                            " was not removed from any node: a majority of its nodes must answer "
                            "before the final snapshot can be taken",
                            work->group);
            return rc;
        }
        dt_result_free (&result);
        dtctl_nap (POLL_MS);
    }
}

// Have a node take a snapshot that reaches the last write. False: it did not, and this was shown.
static bool s_take_snapshot (const dtctl_nodes_t *work, const dt_group_node_t *node)
{
    const dtctl_question_t question = {.call = dt_client_snapshot_take,
                                       .wait_ms = work->ctl->timeout_ms};
    uint64_t deadline_ms = dtctl_now_ms () + work->ctl->timeout_ms;
    for (;;) {
        dt_result_t *result = NULL;
        uint64_t index = 0, bytes;
        int code = dtctl_nodes_ask (work, node, &question, &result);
        bool taken = dt_code_is_success (code) && dt_result_snapshot (result, &index, &bytes);
        dt_result_free (&result);
        bool waits = taken || code == DT_SNAPSHOT_BUSY || code == DT_NOT_READY;
        bool done = taken && index >= work->read_only;
        if (done || !waits || dtctl_now_ms () >= deadline_ms) {
            dtctl_nodes_show (work, work->group, node->id,
                              done    ? "has taken a snapshot of the group's final state"
                              : taken ? "has not received all log entries yet"
                                      : dt_code_text (code),
                              "");
            return done;
        }
        dtctl_nap (POLL_MS); // it is a little behind
    }
}

// Returns 0, or an exit code after complaining.
static int s_keep_last_state (dtctl_nodes_t *work)
{
    int rc = s_freeze (work);
    uint32_t failed = 0;
    for (uint32_t i = 0; rc == 0 && i < work->count; i++) {
        dtctl_hosted_t found;
        const dt_group_node_t *node = &work->nodes[i];
        bool gone = dtctl_nodes_list (work, node, false, &found) && !found.state[0];
        failed += s_is_member (work, node) && !gone && !s_take_snapshot (work, node);
    }
    if (failed > 0) {
        dtctl_complain ("group %" PRIu32
                        " was not removed from any node and is now read-only, because not every "
                        "node took a snapshot. Run the same command again when all nodes answer, "
                        "or allow writes again with dtctl group set %" PRIu32 " read-only=default",
                        work->group, work->group);
        return DTCTL_EXIT_UNAVAILABLE;
    }
    return rc;
}

// Nobody else says who belongs to the group. A node that is silent or still takes part may be one
// of its voters, and could never become one again; only what it calls left over itself goes.
static int s_check_left_over (dtctl_nodes_t *work, const dt_node_ids_t *places)
{
    for (uint32_t i = 0; i < places->count; i++) {
        uint32_t id = places->ids[i];
        dtctl_hosted_t found;
        bool answers = dtctl_nodes_list (work, dtctl_nodes_find (work, id), false, &found);
        if (!answers || (found.state[0] && strcmp (found.state, "is left over") != 0)) {
            dtctl_complain ("group %" PRIu32 " was not removed from any node: no other node "
                            "reported the group's members, so node %" PRIu32
                            " may still be a member. Run the same command again when the other "
                            "nodes answer, or remove the whole group with dtctl group rm %" PRIu32,
                            work->group, id, work->group);
            return DTCTL_EXIT_UNAVAILABLE;
        }
    }
    return 0;
}

// Which nodes are meant by --on: what others have left behind there, not a part of the group.
static int s_take_places (dtctl_nodes_t *work, dt_node_ids_t *places)
{
    int rc = dtctl_nodes_read_ids (work->ctl, "on", places);
    if (rc != 0) {
        return rc;
    }
    if (!dtctl_args_has (&work->ctl->args, "snapshot") && dtctl_lineage_are_rivals (work, places)) {
        return dtctl_nodes_check_ids (work, places);
    }
    dtctl_nodes_learn (work, places); // those may not know how it went on
    for (uint32_t i = 0; i < places->count; i++) {
        uint32_t id = places->ids[i];
        if (admin_change_has (&work->voters, id) || admin_change_has (&work->observers, id)) {
            dtctl_complain ("node %" PRIu32 " belongs to group %" PRIu32
                            ": first run dtctl --group %" PRIu32 " member remove %" PRIu32,
                            id, work->group, work->group, id);
            return DTCTL_EXIT_PRECONDITION;
        }
    }
    if (places->count > 0 && dtctl_args_has (&work->ctl->args, "snapshot")) {
        return dtctl_usage (
            work->ctl, "--snapshot and --on cannot be combined: use --snapshot when you remove a "
                       "whole group, and --on when you remove a leftover replica from a node");
    }
    rc = dtctl_nodes_check_ids (work, places);
    return rc == 0 && work->voters.count == 0 ? s_check_left_over (work, places) : rc;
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

// The leader first: it can still answer what it accepted.
int dtctl_group_remove (dtctl_nodes_t *work, const dt_group_t *config)
{
    (void) config;
    if (dtctl_args_has (&work->ctl->args, "force")) {
        return dtctl_lineage_abandon (work);
    }
    dt_node_ids_t places = {0};
    int rc = s_take_places (work, &places);
    if (rc == 0 && places.count == 0) {
        rc = s_check_mounts (work);
        rc = rc ? rc : admin_subtree_check_removal (DTCTL_CALLER (work->ctl), work->group);
    }
    bool dry_run = dtctl_args_has (&work->ctl->args, "dry-run");
    if (rc == 0 && dtctl_args_has (&work->ctl->args, "snapshot") && !dry_run) {
        rc = s_keep_last_state (work);
    }
    if (rc != 0) {
        return rc;
    }
    const dtctl_question_t question = {.call = dt_client_group_remove,
                                       .wait_ms = work->ctl->timeout_ms};
    dtctl_left_t left = {0};
    for (int others = 0; others <= 1; others++) {
        for (uint32_t i = 0; i < work->count; i++) {
            const dt_group_node_t *node = &work->nodes[i];
            if ((node->id != work->leader) != others ||
                (places.count > 0 && !admin_change_has (&places, node->id))) {
                continue;
            }
            if (dry_run) {
                dtctl_nodes_show (work, work->group, node->id, "would be removed",
                                  "if it is there");
            } else {
                dtctl_left_add (&left, dtctl_nodes_do (work, node, &question, "is removed", true));
            }
        }
    }
    rc = dtctl_nodes_tell_left (&left);
    if (rc == DTCTL_EXIT_UNAVAILABLE && places.count == 0) {
        dtctl_complain ("if most of the group's voters are lost for good, keep its data with dtctl "
                        "group revive, or give it up with --force");
    }
    return rc;
}
