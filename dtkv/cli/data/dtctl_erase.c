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
#include "dtkv/client/dt_client_versions.h"
#include "dtkv/service/access/access_grants.h"
#include "dtkv/service/cluster/admin_cluster.h"
#include "dtkv/service/tree/document_log.h"
#include "dtkv/service/tree/document_names.h"
#include "dtkv/service/tree/document_types.h"
#include "transport/protocol/protocol_operation.h"

typedef struct {
    dtctl_t *ctl;
    dt_bytes_t path;
    uint32_t group;    // The path's; 0 if it is not known.
    uint64_t index;    // Of the erasure in that group.
    uint64_t erased;   // Kept versions.
    bool has_versions; // Or had them, until an earlier erasure.
    bool only_looks;   // Nothing is erased yet.
    bool only_hides;   // The values stay in the nodes' files, and other paths keep their past.
} s_erasure_t;

// --- kept versions -------------------------------------------------------------------------------

static bool s_stop (void *user, const dt_version_t *version)
{
    (void) version;
    *(bool *) user = true;
    return false;
}

static bool s_has_versions (const s_erasure_t *self, dt_bytes_t top)
{
    dtctl_caller_t caller = dtctl_caller (self->ctl);
    bool has = false;
    document_log_t log = {&caller.base, top, s_stop, &has, .is_silent = true, .has_more = true};
    while (log.has_more) {
        (void) document_log_page (&log);
    }
    dt_result_free (&log.result);
    return has;
}

// `top` is the path, or a subtree below it that keeps versions of its own.
static int s_erase_versions (s_erasure_t *self, dt_bytes_t top)
{
    if (self->only_looks) {
        self->has_versions = self->has_versions || s_has_versions (self, top);
        return 0;
    }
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

static int s_erase_in_group (s_erasure_t *self, uint32_t group)
{
    dt_call_options_t options = dtctl_write_options (self->ctl, 0);
    options.group = group;
    dt_result_t *result = NULL;
    const int code =
        s_send (self->ctl->client, self->only_hides ? self->path : dt_text (""), &options, &result);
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

// The values would still be there to read under the other names that they have had.
static int s_erase_other_names (s_erasure_t *self, json_t *names)
{
    int rc = 0;
    for (void *at = json_object_iter (names); at && rc == 0;
         at = json_object_iter_next (names, at)) {
        s_erasure_t other = {self->ctl, document_map_name (at), .only_hides = true};
        dtctl_caller_t caller = dtctl_caller (self->ctl);
        service_note_at (&caller.base, other.path,
                         "is a former name, or a later one, and is erased too");
        rc = s_erase_all_versions (&other);
        rc = rc || !self->only_hides ? rc : s_erase_in_groups (&other);
        self->erased += other.erased;
    }
    return rc;
}

// --- the command ---------------------------------------------------------------------------------

// A misspelt path would cost all groups their past, and leave the secret in its kept versions.
static int s_check_path (s_erasure_t *self)
{
    if (dtctl_args_has (&self->ctl->args, "yes")) {
        return 0;
    }
    dtctl_caller_t caller = dtctl_caller (self->ctl);
    self->only_looks = true;
    const int rc = s_erase_all_versions (self);
    self->only_looks = false;
    if (rc || self->has_versions ||
        !document_past_is_unused (&caller.base, self->path, DT_AT_TIME (1))) {
        return rc;
    }
    return service_refuse_at (&caller.base, SERVICE_NOT_FOUND, self->path,
                              "does not exist, and the retained past shows no write there, so "
                              "nothing was erased. Check the path. If it was removed earlier, or "
                              "to repeat an erasure, add --yes");
}

// Only an operator can delete the nodes' files, and has to confirm that.
static int s_choose_way (s_erasure_t *self)
{
    const dtctl_args_t *args = &self->ctl->args;
    dtctl_caller_t caller = dtctl_caller (self->ctl);
    uint32_t rights = 0;
    const int rc = access_own_rights (&caller.base, dt_text (""), &rights);
    self->only_hides = dtctl_args_has (args, "hide-only") || !(rights & PROTOCOL_RIGHT_OPERATE);
    if (rc == 0 && self->only_hides && self->path.bytes == 0) {
        return dtctl_usage (self->ctl, "erasing the whole tree needs the permission operate, and "
                                       "cannot be combined with --hide-only");
    }
    if (rc || self->only_hides || dtctl_args_has (args, "yes") ||
        dtctl_confirm ("This ends the past of ALL paths, unlike --hide-only. Continue?")) {
        return rc;
    }
    return dtctl_usage (self->ctl,
                        "nothing was erased. Deleting the values from the nodes' files ends the "
                        "past of all paths, so that no earlier mistake can be undone; confirm that "
                        "with --yes. To hide the values from every read, and keep the past of the "
                        "other paths, add --hide-only");
}

static void s_report (const s_erasure_t *self)
{
    dtctl_output_t *out = self->ctl->out;
    dtctl_output_simple (
        out, "kept values erased: %" PRIu64 "; history forgotten up to index %" PRIu64 "\n",
        self->erased, self->index);
    dtctl_output_begin (out);
    dtctl_output_text (out, "result", "forgotten");
    dtctl_output_number (out, "index", self->index);
    dtctl_output_number (out, "erased", self->erased);
    dtctl_output_bool (out, "leaves_disks", !self->only_hides);
    dtctl_output_end (out);
    dtctl_complain (
        self->only_hides
            ? "note: no read of this path shows its earlier values any more. They stay in the "
              "nodes' files until they are older than past-age (24 hours by default). An operator "
              "can delete them at once with --yes in the place of --hide-only"
            : "note: the whole past of all groups has ended. The nodes now delete their old files, "
              "and a node that is down does so when it returns");
    dtctl_complain (
        "note: copies can remain in backups and their shipped log, change feeds, rendered "
        "files and their caches, and the nodes' directories groups/removed-*. Change a "
        "secret that has leaked");
}

// An erasure takes all earlier values of a name, whichever key had them.
static int s_check_reuse (s_erasure_t *self, json_t *reused)
{
    dtctl_caller_t caller = dtctl_caller (self->ctl);
    return !reused || dtctl_args_has (&self->ctl->args, "yes")
               ? 0
               : service_refuse_at (&caller.base, SERVICE_IN_THE_WAY,
                                    document_map_name (json_object_iter (reused)),
                                    "is a former name that is in use again, and would lose its "
                                    "earlier values too, so nothing was erased. To confirm that, "
                                    "add --yes, and keep --hide-only if you have given it");
}

static int s_erase (s_erasure_t *self, const document_names_t *names, bool knows_names)
{
    dtctl_caller_t caller = dtctl_caller (self->ctl);
    int rc = s_erase_all_versions (self);
    if (rc == 0) {
        const int names_rc = s_erase_other_names (self, names->others);
        // A second attempt needs the past to find the names that are left.
        rc = names_rc && !self->only_hides ? names_rc : s_erase_in_groups (self);
        rc = rc ? rc : names_rc;
    }
    for (void *at = json_object_iter (names->lost); at && rc == 0;
         at = json_object_iter_next (names->lost, at)) {
        service_note_at (&caller.base, document_map_name (at),
                         "keeps versions of a key that was renamed, and whose last name is not "
                         "known; if that is this key, run the command for that path too");
    }
    if (rc == 0 && !knows_names) {
        dtctl_complain ("note: the path may have had other names, which the nodes cannot tell or "
                        "you may not read; run the command for those too");
    }
    if (rc == 0) {
        s_report (self);
    } else {
        dtctl_complain ("forget: get --at may still show earlier values");
    }
    return rc;
}

int dtctl_erase (dtctl_t *self)
{
    s_erasure_t erasure = {.ctl = self};
    int rc = dtctl_connect (self);
    rc = rc ? rc : dtctl_take_scope (self, self->args.arguments[0], &erasure.path);
    if (rc) {
        return rc;
    }
    dtctl_await_replays (self);
    rc = s_check_path (&erasure);
    rc = rc ? rc : s_choose_way (&erasure);
    if (rc) {
        return rc;
    }
    // The other names are looked up first, because the erasure ends the past that knows them.
    document_names_t names = {};
    const bool knows_names =
        erasure.path.bytes == 0 || document_names_find (DTCTL_CALLER (self), erasure.path, &names);
    rc = s_check_reuse (&erasure, names.reused);
    rc = rc ? rc : s_erase (&erasure, &names, knows_names);
    json_decref (names.others);
    json_decref (names.reused);
    json_decref (names.lost);
    return rc;
}
