// The kept versions are erased first, so that the snapshots which the second step causes lack them.
// A group that has lost a subtree by a move, a mount or an unmount still has its earlier values. It does not
// say which subtrees those were, so the second step goes to every group.

#include "dtkv/cli/data/dtctl_erase.h"

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_moment.h"
#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_versions.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/cluster/admin_subtree.h"
#include "dtkv/service/tree/document_types.h"

typedef struct {
    dtctl_t *ctl;
    dt_bytes_t path;
    uint32_t group;     // The path's; 0 if it is not known.
    uint64_t index;     // Of the erasure in that group.
    uint64_t erased;    // Kept versions.
    bool has_versions;  // Or had them, until an earlier erasure.
    bool only_hides;    // The caller may not operate the cluster.
    bool lacks_names;   // The nodes could not tell the next.
    json_t *former;     // Owned: the path's former names, if the erasure only hides.
    bool has_old_group; // One is below feature level 13, so its files stay.
} s_erasure_t;

// --- kept versions -------------------------------------------------------------------------------

// `top` is the path, or a subtree below it that keeps versions of its own.
static int s_erase_versions (s_erasure_t *self, dt_bytes_t top)
{
    dt_versions_cursor_t cursor = {0};
    dt_result_t *result = NULL;
    int rc = 0;
    do {
        const dt_call_options_t options = dtctl_write_options (self->ctl, 0);
        dt_result_t *previous = result; // The cursor points into it.
        const int code =
            dt_client_versions_forget (self->ctl->client, top, cursor, &options, &result);
        dt_result_free (&previous);
        uint64_t erased = 0;
        if (code == DT_NOT_FOUND) {
            break;
        }
        if (code != DT_SUCCESS) {
            rc = dtctl_fail ("forget", top, code, result);
        } else if (!dt_result_versions_forget (result, &erased, &cursor)) {
            rc = dtctl_fail_written ("forget");
        }
        self->has_versions = true;
        self->erased += erased;
    } while (rc == 0 && cursor.index != 0);
    dt_result_free (&result);
    return rc;
}

// Erase what the group of `at` lists there. That is the path, or a mount point below it.
static int s_erase_listed (s_erasure_t *self, dt_bytes_t at, bool *has_mounts)
{
    const dt_call_options_t options = dtctl_call_options (self->ctl, 0);
    dt_result_t *result;
    const int code = dt_client_versions_list (self->ctl->client, at, &options, &result);
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("forget", at, code, &result);
    }
    const bool is_top = at.bytes == self->path.bytes;
    self->group = is_top ? result->group : self->group;
    dt_iterator_t items;
    int rc = dt_result_versions (result, &items, has_mounts) ? 0 : dtctl_fail_answer ("forget");
    for (dt_versions_info_t info; rc == 0 && dt_versions_info_next (&items, &info);) {
        const bool is_below = info.path.bytes > self->path.bytes;
        if ((is_top || info.path.bytes >= at.bytes) && (info.limits.count || info.limits.keep_ms)) {
            rc = s_erase_versions (self, is_below ? info.path : self->path);
        }
    }
    dt_result_free (&result);
    return rc;
}

static int s_erase_all_versions (s_erasure_t *self)
{
    bool has_mounts = false;
    int rc = s_erase_listed (self, self->path, &has_mounts);
    if (rc || !has_mounts) {
        return rc;
    }
    client_walk_t walk = client_walk (self->ctl->client, self->path,
                                      dtctl_call_options (self->ctl, DT_KEYS_ONLY), 0);
    while (rc == 0 && client_walk_next (&walk)) {
        rc = s_erase_listed (self, walk.path, &has_mounts);
        client_walk_enter (&walk, walk.group);
    }
    rc = rc == 0 && walk.code ? dtctl_fail ("forget", walk.path, walk.code, walk.result) : rc;
    (void) client_walk_end (&walk);
    return rc;
}

// --- the past of the groups ----------------------------------------------------------------------

// With the empty path, the group's whole past leaves its files.
static int s_send (dt_client_t *client, dt_bytes_t path, const dt_call_options_t *options,
                   dt_result_t **result_p)
{
    const client_element_t body[] = {client_as_number (0), client_as_bytes (path)};
    WAIT_FOR (client, result_p, client_send, DT_OPERATION_FORGET, body, 2, options);
}

// Below feature level 13, a group can only discard its whole history. Returns a code.
static int s_forget_all (s_erasure_t *self, const dt_call_options_t *options,
                         dt_result_t **result_p)
{
    const dt_call_options_t asking = {.group = options->group, .timeout_ms = self->ctl->timeout_ms};
    protocol_subtree_status_t status = {0};
    dt_result_free (result_p);
    int code = admin_subtree_status (self->ctl->client, asking, &status, result_p);
    if (code == DT_SUCCESS) {
        const uint64_t index = (*result_p)->index;
        self->has_old_group = true;
        dt_result_free (result_p);
        code = dt_client_forget (self->ctl->client, index, options, result_p);
    }
    return code == DT_COMPACTED ? DT_SUCCESS : code;
}

static int s_erase_in_group (s_erasure_t *self, uint32_t group)
{
    dt_call_options_t options = dtctl_write_options (self->ctl, 0);
    options.group = group;
    dt_result_t *result = NULL;
    int code =
        self->only_hides ? DT_DENIED : s_send (self->ctl->client, dt_text (""), &options, &result);
    if (code == DT_DENIED && self->path.bytes > 0) {
        if (!self->only_hides) {
            dtctl_caller_t caller = dtctl_caller (self->ctl);
            self->lacks_names =
                !document_past_former_names (&caller.base, self->path, &self->former);
        }
        self->only_hides = true;
        dt_result_free (&result);
        code = s_send (self->ctl->client, self->path, &options, &result);
    }
    if (code == DT_COMPACTED || code == DT_CLIENT_REQ_ERROR) { // The second is that of 0.6.0.
        code = s_forget_all (self, &options, &result);
    }
    if (code != DT_SUCCESS && code != DT_UNKNOWN_OPERATION) {
        char action[sizeof "forget in group 4294967295"];
        (void) snprintf (action, sizeof action, "forget in group %" PRIu32, group);
        return dtctl_fail_free (action, dt_bytes (NULL, 0), code, &result);
    }
    if (code == DT_SUCCESS && (group == self->group || self->index == 0)) {
        self->index = result->index;
    }
    dt_result_free (&result);
    return 0;
}

// A group that fails does not keep the others from erasing.
static int s_erase_in_groups (s_erasure_t *self)
{
    dtctl_caller_t caller = dtctl_caller (self->ctl);
    admin_cluster_t view = {0};
    int rc = admin_cluster_see (&view, &caller.base, ADMIN_CLUSTER_FRESH | ADMIN_CLUSTER_MOUNTS);
    for (size_t i = 0; rc != DTCTL_EXIT_DENIED && i < view.catalog.groups_count; i++) {
        const cluster_group_t *group = &view.catalog.groups[i];
        const int group_rc = group->is_tree ? s_erase_in_group (self, group->id) : 0;
        rc = group_rc ? group_rc : rc;
    }
    if (rc == 0 && !view.is_complete) {
        dtctl_complain (
            "note: some nodes did not answer. If a group has all its replicas there, run "
            "the command again when they are back");
    }
    admin_cluster_deinit (&view);
    return rc;
}

// The values would still be there to read under the names that they had.
static int s_erase_former_names (s_erasure_t *self)
{
    int rc = 0;
    for (void *at = json_object_iter (self->former); at && rc == 0;
         at = json_object_iter_next (self->former, at)) {
        s_erasure_t former = {self->ctl, document_map_name (at), .only_hides = true};
        dtctl_caller_t caller = dtctl_caller (self->ctl);
        service_note_at (&caller.base, former.path, "is a former name, and is erased too");
        rc = s_erase_all_versions (&former);
        rc = rc ? rc : s_erase_in_groups (&former);
        self->erased += former.erased;
    }
    if (rc == 0 && self->lacks_names) {
        dtctl_complain ("note: the nodes cannot tell whether the path has had other names; run the "
                        "command for those too");
    }
    return rc;
}

// --- the command ---------------------------------------------------------------------------------

// A misspelt path would cost all groups their past, and leave the secret in its kept versions.
static int s_check_path (const s_erasure_t *self)
{
    dtctl_await_replays (self->ctl);
    dtctl_caller_t caller = dtctl_caller (self->ctl);
    if (self->has_versions || dtctl_args_has (&self->ctl->args, "yes") ||
        !document_past_is_unused (&caller.base, self->path, DT_AT_TIME (1))) {
        return 0;
    }
    return service_refuse_at (&caller.base, SERVICE_NOT_FOUND, self->path,
                              "does not exist, and the retained past shows no write there, so "
                              "nothing was erased. Check the path. If it was removed earlier, or "
                              "to repeat an erasure, add --yes");
}

static void s_report (const s_erasure_t *self)
{
    dtctl_output_t *out = self->ctl->out;
    const bool cleans_files = !self->only_hides && !self->has_old_group;
    dtctl_output_simple (
        out, "kept values erased: %" PRIu64 "; history forgotten up to index %" PRIu64 "\n",
        self->erased, self->index);
    dtctl_output_begin (out);
    dtctl_output_text (out, "result", "forgotten");
    dtctl_output_number (out, "index", self->index);
    dtctl_output_number (out, "erased", self->erased);
    dtctl_output_bool (out, "leaves_disks", cleans_files);
    dtctl_output_end (out);
    dtctl_complain (
        cleans_files
            ? "note: the whole past of all groups has ended. The nodes now delete their old files, "
              "and a node that is down does so when it returns"
        : self->only_hides
            ? "note: no read of this path shows its earlier values any more. They stay in the "
              "nodes' files for "
              "past-age (24 hours by default), and then until later writes replace those files. An "
              "operator can delete them at once with the same command"
            : "note: the values stay in the files of the groups below feature level 13; run dtctl "
              "level raise, and then this command again");
    dtctl_complain (
        "note: copies can remain in backups and their shipped log, change feeds, rendered "
        "files and their caches, and the nodes' directories groups/removed-*. Change a "
        "secret that has leaked");
}

int dtctl_erase (dtctl_t *self)
{
    s_erasure_t erasure = {.ctl = self};
    int rc = dtctl_connect (self);
    rc = rc ? rc : dtctl_take_scope (self, self->args.arguments[0], &erasure.path);
    rc = rc ? rc : s_erase_all_versions (&erasure);
    rc = rc ? rc : s_check_path (&erasure);
    if (rc) {
        return rc;
    }
    rc = s_erase_in_groups (&erasure);
    rc = rc ? rc : s_erase_former_names (&erasure);
    json_decref (erasure.former);
    if (rc == 0) {
        s_report (&erasure);
    } else {
        dtctl_complain ("forget: get --at may still show earlier values");
    }
    return rc;
}
