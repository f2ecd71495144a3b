// dtctl_snapshot_restore - the command snapshot restore: a subtree of a saved snapshot into a cluster
// that runs.
//
// Ordinary writes do it, so that rights, quotas and limits hold. All of it is one transaction if a
// node takes that much at once; else there are several, each on condition that what it changes is
// still as it was seen. Whatever ends it half way, the same command does the rest.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/cli/dtctl_progress.h"
#include "dtkv/cli/files/dtctl_restore_plan.h"
#include "dtkv/cli/files/dtctl_restore_scope.h"
#include "dtkv/cli/files/dtctl_snapshot_file.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "dtkv/core/tree/dtkv_tree.h"

static const char s_restore[] = "snapshot restore";

typedef struct {
    dtctl_t *ctl;
    dt_bytes_t from, to; // the subtree in the backup, and in the cluster
    dtkv_store_t *store; // owned: the backup
    dtctl_restore_scope_t scope;
    uint32_t other_group; // where --to leads, if that is not the file's group; else 0
    dtctl_restore_plan_t plan;
    uint64_t created, set, removed; // planned
    dt_buffer_t path;               // of the step looked at last
    dt_txn_t *txn;                  // owned: what goes at once next
    uint64_t txn_changes, txn_steps;
    size_t txn_bytes;
    uint64_t done; // changes
    dtctl_progress_t progress;
} s_restore_t;

// --- the backup ----------------------------------------------------------------------------------

static int s_feed (void *argument, const void *data, size_t bytes)
{
    return dtkv_restore_feed (argument, data, bytes);
}

static int s_load (s_restore_t *self, const char *file)
{
    snapshot_info_t info;
    storage_identity_t identity;
    dtkv_restore_t *restore =
        dtkv_restore_new (&(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT});
    int rc = dtctl_snapshot_read (s_restore, file, s_feed, restore, &info, &identity);
    if (rc == 0 && dtkv_restore_finish (restore, &self->store) != 0) {
        dtctl_complain ("%s: %s: this is a backup of a group that is not a key-value store",
                        s_restore, file);
        rc = DTCTL_EXIT_CORRUPT;
    }
    if (rc == 0) {
        self->scope = (dtctl_restore_scope_t){.tree = dtkv_store_tree (self->store),
                                              .group = identity.group_id,
                                              .created_ms = info.created_ms,
                                              .from = self->from,
                                              .to = self->to};
    }
    dtkv_restore_destroy (&restore);
    return rc;
}

// The subtree wanted; NULL after complaining: the backup has none.
static const dtkv_node_t *s_find (const s_restore_t *self)
{
    const dtkv_tree_t *tree = dtkv_store_tree (self->store);
    const dtkv_node_t *top = self->from.bytes
                                 ? dtkv_tree_find (tree, self->from.data, self->from.bytes)
                                 : &tree->root->node;
    if (!top) {
        dtctl_complain ("%s: there is no %.*s in the backup", s_restore, (int) self->from.bytes,
                        (const char *) self->from.data);
    }
    return top;
}

// --- the plan ------------------------------------------------------------------------------------

// What is there now, compared with the backup as it comes.
static int s_compare (s_restore_t *self)
{
    dt_call_options_t options = dtctl_call_options (self->ctl, DT_META);
    dt_result_t *result = NULL;
    dt_node_t top;
    int code = dt_client_get (self->ctl->client, self->to, &options, &result);
    bool is_there = dt_code_is_success (code) && dt_result_node (result, &top);
    if (!is_there && code != DT_NOT_FOUND) {
        return dtctl_fail_free (s_restore, self->to, code, &result);
    }
    if (is_there) {
        dtctl_restore_plan_take (&self->plan, dt_bytes (NULL, 0), &top);
    }
    bool is_directory = is_there && top.flags & DT_NODE_DIRECTORY;
    dt_result_free (&result);
    int rc = 0;
    if (is_directory) {
        options = dtctl_call_options (self->ctl, DT_META | DT_RECURSIVE);
        dt_list_t *list = dt_list_open (self->ctl->client, self->to, 0, &options);
        dt_list_item_t item;
        while (!dtctl_interrupted () && (code = dt_list_next (list, &item)) == DT_SUCCESS) {
            dtctl_restore_plan_take (&self->plan, item.name, &item.node);
        }
        rc = dtctl_interrupted ()  ? DTCTL_EXIT_SIGNAL
             : dt_list_done (list) ? 0
                                   : dtctl_fail (s_restore, self->to, code, dt_list_result (list));
        dt_list_close (&list);
    }
    dtctl_restore_plan_end (&self->plan);
    return rc;
}

// The path of a step in the cluster; it lives until the next one is asked for.
static dt_bytes_t s_path (s_restore_t *self, const dtctl_restore_step_t *step)
{
    dt_buffer_clear (&self->path);
    dt_buffer_append (&self->path, self->to.data, self->to.bytes);
    if (self->to.bytes && step->path_bytes) {
        dt_buffer_append (&self->path, ".", 1);
    }
    dt_buffer_append (&self->path, self->plan.paths.data + step->path_at, step->path_bytes);
    return dt_bytes (self->path.data, self->path.bytes);
}

// Count the steps, and hold them against the node's limits before the first is taken.
static int s_check (s_restore_t *self)
{
    int rc = 0;
    for (size_t i = 0; i < self->plan.count && rc == 0; i++) {
        const dtctl_restore_step_t *step = &self->plan.steps[i];
        self->removed += step->kind == DTCTL_RESTORE_REMOVE;
        self->set += step->kind == DTCTL_RESTORE_SET;
        self->created += step->kind == DTCTL_RESTORE_CREATE;
        if (step->kind == DTCTL_RESTORE_CREATE) {
            rc = dtctl_check_key (self->ctl, s_restore, s_path (self, step), false);
        }
        if (rc == 0 && step->kind != DTCTL_RESTORE_REMOVE) {
            rc = dtctl_check_value (self->ctl, s_restore, step->value);
        }
    }
    return rc;
}

static void s_tell_left (const s_restore_t *self)
{
    const dtctl_restore_plan_t *plan = &self->plan;
    if (plan->temporary + plan->locks > 0) {
        dtctl_complain ("%s: not restored, because they are short-lived: %" PRIu64
                        " temporary keys, %" PRIu64 " locks",
                        s_restore, plan->temporary, plan->locks);
    }
    if (plan->mounts > 0) {
        dtctl_complain ("%s: left out: %" PRIu64
                        " mount points; their contents are in the backups of other groups",
                        s_restore, plan->mounts);
    }
    if (plan->blocked > 0) {
        dtctl_complain (
            "%s: left out: %" PRIu64
            " keys whose paths are now occupied by locks, temporary keys or mount points",
            s_restore, plan->blocked);
    }
}

static void s_tell_other_group (const s_restore_t *self)
{
    if (self->other_group) {
        const dt_bytes_t to = self->to.bytes ? self->to : dt_text (".");
        dtctl_complain ("note: the file is a backup of group %" PRIu32
                        ", but the restore replaces keys at %.*s, which are in group %" PRIu32,
                        self->scope.group, (int) to.bytes, (const char *) to.data,
                        self->other_group);
    }
}

static void s_show_plan (s_restore_t *self)
{
    for (size_t i = 0; i < self->plan.count; i++) {
        const dtctl_restore_step_t *step = &self->plan.steps[i];
        static const char *const marks[] = {"", "-", "~", "+"};
        static const char *const names[] = {"", "remove", "set", "create"};
        if (step->kind != DTCTL_RESTORE_NOTHING) {
            dtctl_show_change (self->ctl, marks[step->kind], names[step->kind], s_path (self, step),
                               step->directory);
        }
    }
}

// Ask before anything goes that is there.
static int s_permit (const s_restore_t *self)
{
    if (self->set + self->removed == 0 || dtctl_args_has (&self->ctl->args, "yes")) {
        return 0;
    }
    dt_buffer_t question = {0};
    if (self->other_group) {
        dt_buffer_printf (&question, "in group %" PRIu32 ": ", self->other_group);
    }
    dt_buffer_printf (&question,
                      "create %" PRIu64 " keys, change %" PRIu64 ", remove %" PRIu64 "?%c",
                      self->created, self->set, self->removed, 0);
    bool yes = dtctl_confirm ((const char *) question.data);
    dt_buffer_deinit (&question);
    if (!yes) {
        dtctl_complain ("%s: nothing was done: it would change %" PRIu64 " keys and remove %" PRIu64
                        "; give --yes to proceed, or --dry-run to list those keys",
                        s_restore, self->set, self->removed);
    }
    return yes ? 0 : DTCTL_EXIT_USAGE;
}

// --- carrying it out -----------------------------------------------------------------------------

// Have what has been gathered happen at once.
static int s_send (s_restore_t *self)
{
    if (self->txn_changes == 0) {
        return 0;
    }
    const dt_call_options_t options = dtctl_write_options (self->ctl, 0);
    dt_result_t *result = NULL;
    dt_iterator_t iterator;
    bool held = false;
    int rc = 0;
    int code = dt_client_transaction (self->ctl->client, self->txn, &options, &result);
    if (!dt_code_is_success (code)) {
        dtctl_progress_clear (&self->progress);
        rc = dtctl_fail (s_restore, self->to, code, result);
    } else if (!dt_result_txn (result, &held, &iterator)) {
        rc = dtctl_fail_written (s_restore);
    } else if (!held) {
        dtctl_progress_clear (&self->progress);
        dtctl_complain ("%s: another client is changing the same keys", s_restore);
        rc = DTCTL_EXIT_PRECONDITION;
    } else {
        self->done += self->txn_changes;
    }
    dt_result_free (&result);
    dt_txn_destroy (&self->txn);
    self->txn = dt_txn_new ();
    self->txn_changes = self->txn_steps = 0;
    self->txn_bytes = 0;
    return rc;
}

static void s_add (s_restore_t *self, const dtctl_restore_step_t *step, dt_bytes_t path)
{
    const uint32_t parents = step->path_bytes == 0 ? DT_PARENTS : 0; // of the subtree itself
    if (step->index) {
        dt_txn_if_modify_index (self->txn, path, step->index);
    } else if (!step->replaces) {
        dt_txn_if_absent (self->txn, path);
    }
    if (step->kind == DTCTL_RESTORE_REMOVE) {
        dt_txn_remove (self->txn, path, 0);
    } else if (step->directory) {
        dt_txn_mkdir (self->txn, path, parents);
    } else {
        dt_txn_put (self->txn, path, step->value, parents);
    }
}

static int s_take_step (s_restore_t *self, const dtctl_restore_step_t *step)
{
    enum { STEPS = 2, HEADERS = 40 }; // a condition and an operation, and what packs them
    const dt_bytes_t path = s_path (self, step);
    const size_t bytes = 2 * path.bytes + step->value.bytes + HEADERS;
    int rc = 0;
    if (self->txn_steps + STEPS > self->ctl->limits.batch_items_max ||
        self->txn_bytes + bytes > self->ctl->limits.frame_bytes_max / 2) {
        rc = s_send (self);
        dtctl_progress_show (&self->progress, self->done, 0);
    }
    if (rc == 0) {
        s_add (self, step, path);
        self->txn_changes++;
        self->txn_steps += STEPS;
        self->txn_bytes += bytes;
    }
    return rc;
}

// First what goes, from the leaves up: it may make room for the rest.
static int s_carry_out (s_restore_t *self)
{
    const dtctl_restore_plan_t *plan = &self->plan;
    int rc = 0;
    self->txn = dt_txn_new ();
    dtctl_progress_init (&self->progress, "restored");
    for (size_t i = plan->count; i-- > 0 && rc == 0 && !dtctl_interrupted ();) {
        rc = plan->steps[i].kind == DTCTL_RESTORE_REMOVE ? s_take_step (self, &plan->steps[i]) : 0;
    }
    for (size_t i = 0; i < plan->count && rc == 0 && !dtctl_interrupted (); i++) {
        rc = plan->steps[i].kind > DTCTL_RESTORE_REMOVE ? s_take_step (self, &plan->steps[i]) : 0;
    }
    rc = rc == 0 && dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : rc;
    rc = rc ? rc : s_send (self);
    dtctl_progress_clear (&self->progress);
    dt_txn_destroy (&self->txn);
    if (rc != 0) {
        dtctl_complain (
            "%s: %" PRIu64 " of %" PRIu64
            " changes were made%s; run the same command again to make the remaining changes",
            s_restore, self->done, self->created + self->set + self->removed,
            rc == DTCTL_EXIT_UNKNOWN ? ", perhaps more" : "");
    }
    return rc;
}

static void s_report (const s_restore_t *self)
{
    dtctl_output_t *out = self->ctl->out;
    dtctl_output_simple (out,
                         "restored: %" PRIu64 " created, %" PRIu64 " changed, %" PRIu64
                         " removed, %" PRIu64 " as they were\n",
                         self->created, self->set, self->removed, self->plan.same);
    dtctl_output_begin (out);
    dtctl_output_number (out, "created", self->created);
    dtctl_output_number (out, "changed", self->set);
    dtctl_output_number (out, "removed", self->removed);
    dtctl_output_number (out, "same", self->plan.same);
    dtctl_output_end (out);
}

static int s_run (s_restore_t *self, const dtkv_node_t *top)
{
    const dtctl_args_t *args = &self->ctl->args;
    if (self->to.bytes == 0 && !dtkv_node_is_directory (top)) {
        return dtctl_usage (self->ctl,
                            "--to .: a single key cannot be restored to the root; give it a name");
    }
    dtctl_restore_plan_init (&self->plan, top, self->to.bytes == 0 || self->from.bytes == 0,
                             dtctl_args_has (args, "keep-new"));
    int rc = s_compare (self);
    rc = rc ? rc : s_check (self);
    rc = rc ? rc : dtctl_restore_scope_check_cluster (&self->scope, self->ctl, self->removed);
    rc = rc ? rc
            : dtctl_restore_scope_find_other_group (&self->scope, self->ctl, &self->other_group);
    if (rc == 0) {
        s_tell_left (self);
        s_tell_other_group (self);
    }
    if (rc == 0 && dtctl_args_has (args, "dry-run")) {
        s_show_plan (self);
    } else if (rc == 0) {
        rc = s_permit (self);
        rc = rc ? rc : s_carry_out (self);
        if (rc == 0) {
            s_report (self);
        }
    }
    dtctl_restore_plan_deinit (&self->plan);
    return rc;
}

int dtctl_snapshot_restore (dtctl_t *ctl, const char *file, const char *path)
{
    s_restore_t self = {.ctl = ctl};
    const char *to = dtctl_args_value (&ctl->args, "to");
    int rc = dtctl_connect (ctl);
    rc = rc ? rc : dtctl_take_path (ctl, path, true, &self.from);
    rc = rc ? rc : dtctl_take_path (ctl, to ? to : path, true, &self.to);
    dtctl_catch_signals ();
    rc = rc ? rc : s_load (&self, file);
    rc = rc ? rc : dtctl_restore_scope_check_backup (&self.scope);
    if (rc == 0) {
        const dtkv_node_t *top = s_find (&self);
        rc = top ? s_run (&self, top) : DTCTL_EXIT_NOT_FOUND;
    }
    dtkv_store_destroy (&self.store);
    dt_buffer_deinit (&self.path);
    return rc;
}
