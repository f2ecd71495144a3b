// dtctl_mount - subtrees that live in other groups: mount, unmount, mounts.

#include <inttypes.h>
#include <string.h>

#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/cluster/dtctl_move_subtree.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/client/dt_client_txn.h"
#include "dtkv/service/tree/document_marks.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/service/cluster/admin_dispute.h"
#include "dtkv/service/cluster/admin_losses.h"
#include "dtkv/service/cluster/admin_mounts.h"

static int s_take (dtctl_t *self, dt_bytes_t *path)
{
    int rc = dtctl_connect (self);
    return rc ? rc : dtctl_take_path (self, self->args.arguments[0], false, path);
}

// The library would ask the nearest node for the id of the first group, which it may not host.
static dt_call_options_t s_options (dtctl_t *self, uint32_t flags)
{
    dt_call_options_t options = dtctl_call_options (self, flags);
    options.group = dtctl_group_id (self);
    return options;
}

static void s_show (dtctl_t *self, dt_bytes_t path, const char *what, uint32_t group)
{
    dtctl_output_simple (self->out, "%s", what);
    if (group) {
        dtctl_output_simple (self->out, " %" PRIu32, group);
    }
    dtctl_output_simple (self->out, "\n");
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "key", path.data, path.bytes);
    dtctl_output_text (self->out, "result", what);
    dtctl_output_number (self->out, "group", group);
    dtctl_output_end (self->out);
}

// Report the subtrees in dispute, or with a group only the one at this path. False if there is none.
static bool s_tell_disputes (dtctl_t *self, dt_bytes_t path, uint32_t group)
{
    const admin_cluster_source_t source = dtctl_view_source (self, 0);
    service_caller_t *caller = DTCTL_CALLER (self);
    admin_cluster_t view = {0};
    const bool has_any = admin_cluster_view (&view, &source) == DT_SUCCESS &&
                         (group ? admin_dispute_tell_path (caller, &view, path, group)
                                : admin_dispute_tell (caller, &view));
    admin_cluster_deinit (&view);
    return has_any;
}

static int s_fail_lock (const dtctl_t *self, const char *action)
{
    dtctl_complain ("%s %s: a lock is held at or below this path. Wait until it is released, or end "
                    "it with dtctl unlock --force",
                    action, self->args.arguments[0]);
    return DTCTL_EXIT_PRECONDITION;
}

static int s_repair (dtctl_t *self, dt_bytes_t path, uint32_t group)
{
    if (self->group != 0 || dtctl_args_has (&self->args, "parents") ||
        dtctl_args_has (&self->args, "replace")) {
        return dtctl_usage (self, "--repair cannot be combined with --group, --parents or --replace");
    }
    admin_cluster_t view = {0};
    int rc = dtctl_view_get (self, 0, &view);
    rc = rc ? rc
            : admin_dispute_repair (DTCTL_CALLER (self), &view, path, group,
                                    dtctl_args_has (&self->args, "force"));
    admin_cluster_deinit (&view);
    if (rc == 0) {
        admin_mounts_update_catalog (self->client);
        s_show (self, path, "lives in group", group);
    }
    return rc;
}

// Only a move takes the versions of a directory along. The node has found no other obstacle to the mount.
static int s_mount_by_moving (dtctl_t *self, dt_bytes_t path, uint32_t group, uint32_t flags)
{
    dt_txn_t *txn = dt_txn_new ();
    if (flags & DT_RECURSIVE) {
        dt_txn_remove (txn, path, DT_RECURSIVE | DT_ABSENT_OK);
    } else {
        dt_txn_if_absent (txn, path);
    }
    dt_txn_mkdir (txn, path, flags & DT_PARENTS);
    const dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    const int code = dt_client_transaction (self->client, txn, &options, &result);
    int rc = code == DT_SUCCESS ? dtctl_move_subtree_to (self, group) : dtctl_fail ("mount", path, code, result);
    if (rc == 0) {
        s_show (self, path, "lives in group", group);
    }
    dt_result_free (&result);
    dt_txn_destroy (&txn);
    return rc;
}

// Mount a path on a group, or unmount it if that is 0, and say what the subtree loses by that.
static int s_switch (dtctl_t *self, dt_bytes_t path, uint32_t group,
                     const dt_call_options_t *options, dt_result_t **result)
{
    service_caller_t *caller = DTCTL_CALLER (self);
    const bool is_forced = options->flags & DT_FORCE;
    admin_losses_t before = {0};
    const bool is_known = !is_forced && admin_losses_collect (&before, caller, 0, path);
    const uint32_t voters = is_known ? admin_losses_voters (caller, admin_losses_group (caller, path)) : 0;
    cluster_catalog_t catalog = {0};
    if (is_forced) {
        (void) admin_cluster_get (self->client, ADMIN_ASK_MS, 0, &catalog);
    }
    const int code = group ? dt_client_mount (self->client, path, group, options, result)
                           : dt_client_unmount (self->client, path, options, result);
    if (dt_code_is_success (code) && is_known) {
        group = group ? group : admin_losses_group (caller, path);
        admin_losses_tell (&before, caller, group, path, "in its former group");
        admin_losses_tell_voters (caller, group, path, voters);
    } else if (dt_code_is_success (code) && is_forced && (*result)->operation != DT_OPERATION_GET) {
        dtctl_complain ("note: any quotas and kept versions in the subtree stay behind in its former "
                        "group; dtctl backup restore names those that a backup has");
        dtctl_complain ("note: if that group or one mounted in it still runs, connected clients and "
                        "the HTTP API keep using it until you remove it or mount it again");
        admin_losses_tell_mounts (caller, &catalog, path);
    }
    cluster_catalog_deinit (&catalog);
    admin_losses_deinit (&before);
    return code;
}

static int dtctl_mount (dtctl_t *self)
{
    uint64_t group;
    dt_bytes_t path;
    const char *number = self->args.arguments[1];
    if (dtctl_parse_number (number, UINT32_MAX, &group) != 0 || group == 0) {
        return dtctl_usage (self, "%s: give the number of a group; dtctl group ls lists the groups",
                            number);
    }
    if (dtctl_args_has (&self->args, "force") && !dtctl_args_has (&self->args, "repair")) {
        return dtctl_usage (self, "--force needs --repair");
    }
    int rc = s_take (self, &path);
    if (rc != 0) {
        return rc;
    }
    if (dtctl_args_has (&self->args, "repair")) {
        return s_repair (self, path, (uint32_t) group);
    }
    uint32_t flags = (dtctl_args_has (&self->args, "parents") ? DT_PARENTS : 0u) |
                     (dtctl_args_has (&self->args, "replace") ? DT_RECURSIVE : 0u);
    const dt_call_options_t options = s_options (self, flags);
    dt_result_t *result;
    dt_bytes_t mount;
    uint32_t there;
    int code = s_switch (self, path, (uint32_t) group, &options, &result);
    if (code == DT_MOVED && result && dt_result_moved (result, &mount, &there)) {
        dtctl_complain ("mount %s: the path is already mounted on group %" PRIu32
                        "; run dtctl unmount first",
                        self->args.arguments[0], there);
        rc = DTCTL_EXIT_PRECONDITION;
    } else if ((code == DT_HAS_CHILDREN || code == DT_IS_TOPIC || code == DT_IS_LOCK_NODE) &&
               s_tell_disputes (self, path, (uint32_t) group)) {
        dtctl_complain ("mount %s: nothing was changed; use --repair as described above",
                        self->args.arguments[0]);
        rc = DTCTL_EXIT_PRECONDITION;
    } else if (code == DT_MOUNT_POINT && dt_result_reason (result) == DT_REASON_MUST_BE_ONE_GROUP) {
        rc = s_mount_by_moving (self, path, (uint32_t) group, flags);
    } else if (code == DT_IS_LOCK_NODE) {
        rc = s_fail_lock (self, "mount");
    } else if (code == DT_HAS_CHILDREN) {
        dtctl_complain ("mount %s: the directory is not empty; export it, mount with --replace "
                        "(which removes its contents), then import it again. To move it with its "
                        "keys while it is in use, run dtctl move-subtree %s --to %s",
                        self->args.arguments[0], self->args.arguments[0], number);
        rc = DTCTL_EXIT_PRECONDITION;
    } else if (code == DT_IS_TOPIC && dt_result_reason (result) != DT_REASON_CHANGE_FEED) {
        rc = dtctl_fail ("mount", path, code, result);
        dtctl_complain ("a mount point cannot replace a topic; "
                        "to move topics with their messages, run dtctl move-subtree %s --to %s",
                        self->args.arguments[0], number);
    } else if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("mount", path, code, &result);
    } else {
        admin_mounts_update_catalog (self->client);
        s_show (self, path, "lives in group", (uint32_t) group);
    }
    if (rc == 0) {
        document_marks_check_mount (DTCTL_CALLER (self), path);
    }
    dt_result_free (&result);
    return rc;
}

static int dtctl_unmount (dtctl_t *self)
{
    dt_bytes_t path;
    int rc = s_take (self, &path);
    if (rc != 0) {
        return rc;
    }
    uint32_t flags = (dtctl_args_has (&self->args, "remove") ? DT_RECURSIVE : 0u) |
                     (dtctl_args_has (&self->args, "force") ? DT_FORCE : 0u);
    const dt_call_options_t options = s_options (self, flags);
    dt_result_t *result;
    int code = s_switch (self, path, 0, &options, &result);
    if (code == DT_BATCH_TOO_LARGE) {
        dtctl_complain (
            "unmount %s: the subtree is too large to remove in one request; first run "
            "dtctl --group GROUP rm -r %s, where GROUP is the group listed by `dtctl mounts`",
            self->args.arguments[0], self->args.arguments[0]);
        dt_result_free (&result);
        return DTCTL_EXIT_LIMIT;
    }
    if (code == DT_HAS_CHILDREN) {
        dtctl_complain ("unmount %s: the subtree is not empty; export it, unmount with --remove "
                        "(which removes its contents), then import it again. To keep its keys "
                        "while it is in use, run dtctl move-subtree %s --to parent",
                        self->args.arguments[0], self->args.arguments[0]);
        dt_result_free (&result);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (code == DT_VALUE_EXISTS || code == DT_IS_TEMP_NODE ||
        (code == DT_MOUNT_POINT && result && result->message.bytes == 0)) {
        dtctl_complain ("unmount %s: %s", self->args.arguments[0],
                        code == DT_MOUNT_POINT
                            ? "the subtree contains other mount points; unmount those first (see dtctl mounts)"
                            : "a key or a temporary directory is at this path; give --remove to remove it");
        dt_result_free (&result);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (code == DT_IS_TOPIC) {
        dtctl_complain ("unmount %s: the subtree has a topic, or the source of a change feed. To keep "
                        "the messages, run dtctl move-subtree %s --to parent; otherwise remove each "
                        "topic with dtctl topic rm first",
                        self->args.arguments[0], self->args.arguments[0]);
        dt_result_free (&result);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (code == DT_IS_LOCK_NODE) {
        dt_result_free (&result);
        return s_fail_lock (self, "unmount");
    }
    if (!dt_code_is_success (code)) {
        if (code == DT_UNKNOWN_GROUP) {
            dtctl_complain ("unmount %s: if a replica of the mounted group survives, see dtctl group "
                            "revive. If the group and all its data are permanently lost, give "
                            "--force to remove the mount point anyway",
                            self->args.arguments[0]);
        }
        return dtctl_fail_free ("unmount", path, code, &result);
    }
    if (result->operation == DT_OPERATION_GET) {
        dtctl_complain ("note: this is not a mount point, so nothing was changed");
    }
    s_show (self, path, "no mount point any more", 0);
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

static void s_print_place (const dtctl_t *self, const admin_mount_t *place)
{
    dtctl_output_simple_bytes (self->out, place->path.data, place->path.bytes);
    dtctl_output_simple (self->out, "\t%" PRIu32 "\n", place->group);
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "key", place->path.data, place->path.bytes);
    dtctl_output_number (self->out, "group", place->group);
    dtctl_output_end (self->out);
}

static int dtctl_mounts (dtctl_t *self)
{
    admin_mounts_t mounts = {0};
    int rc = dtctl_connect (self);
    rc = rc ? rc : admin_mounts_list (&mounts, DTCTL_CALLER (self));
    for (size_t i = 0; i < mounts.count; i++) {
        s_print_place (self, &mounts.items[i]);
    }
    if (rc == 0 && admin_mounts_tell_moves (&mounts, DTCTL_CALLER (self)) && self->group == 0 &&
        s_tell_disputes (self, dt_bytes (NULL, 0), 0)) {
        rc = DTCTL_EXIT_UNAVAILABLE;
    }
    admin_mounts_deinit (&mounts);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_mount_flags[] = {
    DTCTL_FLAG_PARENTS,
    {"replace", 0, NULL, "if PATH is a directory that is not empty, remove everything in it",
     false},
    {"repair", 0, NULL, "if two groups have a copy of PATH, keep GROUP's and remove the other",
     false},
    {"force", 0, NULL, "with --repair: remove the other copy even if it is still in use", false},
    {0},
};

const dtctl_command_t dtctl_command_mount = {
    "mount", DTCTL_SECTION_GROUPS, "PATH GROUP", "store a subtree in another raft group (shard)",
    "The keys keep their paths, and clients find the right group automatically. PATH must not exist\n"
    "or must be an empty directory, unless you give --replace. Keys that GROUP already has under PATH\n"
    "become visible. If mount fails partway, run the same command again to finish it.\n"
    "For a directory that has keys, use move-subtree.\n"
    "\n"
    "Use --repair when `dtctl mounts` advises it after a revival or a restore. It removes the other\n"
    "copy with its topics and locks, redirects running clients to GROUP, and keeps tokens rising.\n"
    "Stop the clients of PATH first: it refuses if that copy was written in the last 10 seconds.\n"
    "\n"
    "  dtctl mount sensors 102\n"
    "  dtctl mount -p eu.orders 103\n",
    s_mount_flags, 2, 2, dtctl_mount};

static const dtctl_flag_t s_unmount_flags[] = {
    {"remove", 0, NULL, "remove everything in the subtree", false},
    {"force", 0, NULL, "do not contact the mounted group; use this if the group no longer exists",
     false},
    {0},
};

const dtctl_command_t dtctl_command_unmount = {
    "unmount", DTCTL_SECTION_GROUPS, "PATH", "return a mounted subtree to the group of its parent directory",
    "The subtree must be empty, unless you give --remove. Afterwards, PATH is an empty directory.\n"
    "To keep the keys, use `dtctl move-subtree PATH --to parent` instead.\n"
    "\n"
    "  dtctl unmount sensors\n",
    s_unmount_flags, 1, 1, dtctl_unmount};

const dtctl_command_t dtctl_command_mounts = {
    "mounts", DTCTL_SECTION_GROUPS, "", "list the mount points and their groups",
    "Prints one line per mount point: the path, a tab, and the group. If a line shows group 0,\n"
    "that subtree is no longer stored in the group that dtctl queried (see --group).\n"
    "If you have the permission `operate`, moves that are running are listed on standard error.\n"
    "So are subtrees about which groups disagree after a revival or a restore; the exit code is then 6.\n"
    "\n"
    "  dtctl mounts\n"
    "  dtctl mounts -o table\n",
    NULL, 0, 0, dtctl_mounts};
// clang-format on
