#include "dtkv/cli/files/dtctl_restore.h"
#include "dtkv/cli/cluster/dtctl_view.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl_progress.h"
#include "transport/protocol/protocol_types.h"

// The changes to one subtree, which lies in one group of the cluster.
struct dtctl_restore_part {
    uint32_t group;   // Requests go to this group; 0: wherever the path leads.
    bool names_group; // The path alone does not say where the subtree is.
    dt_buffer_t path; // Of the subtree in the cluster.
    dtctl_restore_plan_t plan;
    dt_buffer_t values; // The steps point into this, so that the backup need not stay in memory.
};

// Make a part the one that the functions below work on.
static void s_select (dtctl_restore_t *self, dtctl_restore_part_t *part)
{
    self->plan = &part->plan;
    self->to = dt_bytes (part->path.data, part->path.bytes);
    self->ctl->group = part->group;
}

// --- the plan ------------------------------------------------------------------------------------

// What is there now, compared with the backup as it comes.
static int s_compare (dtctl_restore_t *self)
{
    dt_call_options_t options = dtctl_call_options (self->ctl, DT_META);
    dt_result_t *result = NULL;
    dt_node_t top;
    int code = dt_client_get (self->ctl->client, self->to, &options, &result);
    bool is_there = dt_code_is_success (code) && dt_result_node (result, &top);
    if (!is_there && code != DT_NOT_FOUND) {
        return dtctl_fail_free (self->action, self->to, code, &result);
    }
    if (is_there) {
        dtctl_restore_plan_take (self->plan, dt_bytes (NULL, 0), &top);
    }
    bool is_directory = is_there && top.flags & DT_NODE_DIRECTORY;
    dt_result_free (&result);
    int rc = 0;
    if (is_directory) {
        options = dtctl_call_options (self->ctl, DT_META | DT_RECURSIVE);
        dt_list_t *list = dt_list_open (self->ctl->client, self->to, 0, &options);
        dt_list_item_t item;
        while (!dtctl_interrupted () && (code = dt_list_next (list, &item)) == DT_SUCCESS) {
            dtctl_restore_plan_take (self->plan, item.name, &item.node);
        }
        rc = dtctl_interrupted () ? DTCTL_EXIT_SIGNAL
             : dt_list_done (list)
                 ? 0
                 : dtctl_fail (self->action, self->to, code, dt_list_result (list));
        dt_list_close (&list);
    }
    dtctl_restore_plan_end (self->plan);
    return rc;
}

// The path of a step in the cluster; it lives until the next one is asked for.
static dt_bytes_t s_path (dtctl_restore_t *self, const dtctl_restore_step_t *step)
{
    dt_buffer_clear (&self->path);
    dt_buffer_append (&self->path, self->to.data, self->to.bytes);
    if (self->to.bytes && step->path_bytes) {
        dt_buffer_append (&self->path, ".", 1);
    }
    dt_buffer_append (&self->path, self->plan->paths.data + step->path_at, step->path_bytes);
    return dt_bytes (self->path.data, self->path.bytes);
}

// Count the steps, and hold them against the node's limits before the first is taken.
static int s_check (dtctl_restore_t *self)
{
    if (self->plan->topics > 0 && !self->topics &&
        !dtctl_args_has (&self->ctl->args, "keys-only")) {
        dtctl_complain ("%s: nothing was done: topics cannot be restored from a snapshot file. Use "
                        "dtctl backup restore or dtd --restore, or give --keys-only to leave them "
                        "out",
                        self->action);
        return DTCTL_EXIT_PRECONDITION;
    }
    int rc = 0;
    for (size_t i = 0; i < self->plan->count && rc == 0; i++) {
        const dtctl_restore_step_t *step = &self->plan->steps[i];
        self->removed += step->kind == DTCTL_RESTORE_REMOVE;
        self->set += step->kind == DTCTL_RESTORE_SET;
        self->created += step->kind == DTCTL_RESTORE_CREATE;
        if (step->kind == DTCTL_RESTORE_CREATE) {
            rc = dtctl_check_key (self->ctl, self->action, s_path (self, step), false);
        }
        if (rc == 0 && step->kind != DTCTL_RESTORE_REMOVE) {
            rc = dtctl_check_value (self->ctl, self->action, step->value);
        }
    }
    return rc;
}

static void s_keep_values (dtctl_restore_part_t *part)
{
    dtctl_restore_step_t *steps = part->plan.steps;
    size_t bytes = 0;
    for (size_t i = 0; i < part->plan.count; i++) {
        bytes += steps[i].value.bytes;
    }
    (void) dt_buffer_reserve (&part->values, bytes + 1); // It must not move while it is filled.
    for (size_t i = 0; i < part->plan.count; i++) {
        const uint8_t *copy = part->values.data + part->values.bytes;
        dt_buffer_append (&part->values, steps[i].value.data, steps[i].value.bytes);
        steps[i].value.data = copy;
    }
}

int dtctl_restore_add (dtctl_restore_t *self, const dtctl_restore_subtree_t *subtree)
{
    if (subtree->to.bytes == 0 && !dtkv_node_is_directory (subtree->top)) {
        return dtctl_usage (self->ctl,
                            "--to .: a single key cannot be restored to the root; give it a name");
    }
    self->parts = dt_realloc (self->parts, (self->parts_count + 1) * sizeof *self->parts);
    dtctl_restore_part_t *part = &self->parts[self->parts_count++];
    *part = (dtctl_restore_part_t){.group = subtree->group, .names_group = subtree->names_group};
    dt_buffer_append (&part->path, subtree->to.data, subtree->to.bytes);
    s_select (self, part);
    dtctl_restore_plan_init (self->plan, subtree->top, subtree->is_root || self->to.bytes == 0,
                             dtctl_args_has (&self->ctl->args, "keep-new"));
    int rc = s_compare (self);
    s_keep_values (part);
    return rc ? rc : s_check (self);
}

static void s_tell_left (const dtctl_restore_t *self)
{
    uint64_t temporary = 0, locks = 0, mounts = 0, topics = 0, blocked = 0;
    for (size_t i = 0; i < self->parts_count; i++) {
        const dtctl_restore_plan_t *plan = &self->parts[i].plan;
        temporary += plan->temporary;
        locks += plan->locks;
        topics += self->topics ? 0 : plan->topics;
        mounts += self->crosses_mounts ? 0 : plan->mounts;
        blocked += plan->blocked - (self->crosses_mounts ? plan->blocked_by_mounts : 0);
    }
    if (temporary + locks > 0) {
        dtctl_complain ("%s: not restored, because they are short-lived: %" PRIu64
                        " temporary keys, %" PRIu64 " locks",
                        self->action, temporary, locks);
    }
    if (mounts > 0) {
        dtctl_complain ("%s: left out: %" PRIu64
                        " mount points; their contents are in the backups of other groups",
                        self->action, mounts);
    }
    if (topics > 0) {
        dtctl_complain ("%s: left out: %" PRIu64
                        " topics, with their messages, consumers, timers and producers",
                        self->action, topics);
    }
    if (blocked > 0) {
        dtctl_complain (
            "%s: left out: %" PRIu64
            " keys whose paths are now occupied by topics, locks, temporary keys or mount points",
            self->action, blocked);
    }
}

static void s_show_plan (dtctl_restore_t *self, const dtctl_restore_part_t *part)
{
    for (size_t i = 0; i < self->plan->count; i++) {
        const dtctl_restore_step_t *step = &self->plan->steps[i];
        static const char *const marks[] = {"", "-", "~", "+"};
        static const char *const names[] = {"", "remove", "set", "create"};
        if (step->kind != DTCTL_RESTORE_NOTHING) {
            dtctl_show_change_in (self->ctl, marks[step->kind], names[step->kind],
                                  s_path (self, step), step->directory,
                                  part->names_group ? part->group : 0);
        }
    }
}

static void s_count_steps (dtctl_restore_t *self, dtctl_restore_quotas_t *quotas)
{
    for (size_t i = 0; quotas->count > 0 && i < self->parts_count; i++) {
        s_select (self, &self->parts[i]);
        for (size_t j = 0; j < self->plan->count; j++) {
            const dtctl_restore_step_t *step = &self->plan->steps[j];
            const dtkv_used_t before = {step->kind != DTCTL_RESTORE_CREATE, step->old_bytes, 0};
            const dtkv_used_t after = {step->kind != DTCTL_RESTORE_REMOVE, step->value.bytes, 0};
            if (step->kind != DTCTL_RESTORE_NOTHING) {
                dtctl_restore_quotas_change (quotas, self->parts[i].group, s_path (self, step),
                                             before, after);
            }
        }
    }
}

// Whether the groups would take the topics. This is asked again once the keys have been restored,
// because those can take more than was planned, for example by their kept versions.
static int s_check_topics (dtctl_restore_t *self)
{
    dtctl_restore_quotas_t quotas = {0};
    dt_buffer_t lines = {0};
    int rc = dtctl_restore_topics_ask (self->topics, &quotas);
    if (rc == 0 && self->done == 0) {
        s_count_steps (self, &quotas);
    }
    if (rc == 0) {
        dtctl_restore_quotas_judge (&quotas, &lines);
    }
    for (size_t at = 0; at < lines.bytes; at += strlen ((const char *) lines.data + at) + 1) {
        dtctl_complain ("%s: %s", self->action, (const char *) lines.data + at);
        rc = DTCTL_EXIT_LIMIT;
    }
    if (rc != 0) {
        dtctl_complain ("%s: %s", self->action,
                        self->done ? "the keys were restored, but no topic was changed"
                                   : "nothing was done");
    }
    dt_buffer_deinit (&lines);
    dtctl_restore_quotas_deinit (&quotas);
    return rc;
}

// Ask before anything goes that is there.
static int s_permit (const dtctl_restore_t *self)
{
    const uint64_t replaced = self->topics ? self->topics->replaced : 0;
    if (self->set + self->removed + replaced == 0 || dtctl_args_has (&self->ctl->args, "yes")) {
        return 0;
    }
    dt_buffer_t question = {0};
    if (self->other_group) {
        dt_buffer_printf (&question, "in group %" PRIu32 ": ", self->other_group);
    }
    if (replaced > 0) {
        dt_buffer_printf (&question, "replace %" PRIu64 " topics, ", replaced);
    }
    dt_buffer_printf (&question,
                      "create %" PRIu64 " keys, change %" PRIu64 ", remove %" PRIu64 "?%c",
                      self->created, self->set, self->removed, 0);
    bool yes = dtctl_confirm ((const char *) question.data);
    dt_buffer_deinit (&question);
    if (!yes && replaced > 0) {
        dtctl_complain ("%s: nothing was done: it would replace %" PRIu64 " topics, change %" PRIu64
                        " keys and remove %" PRIu64
                        "; give --yes to proceed, or --dry-run to list them",
                        self->action, replaced, self->set, self->removed);
    } else if (!yes) {
        dtctl_complain ("%s: nothing was done: it would change %" PRIu64 " keys and remove %" PRIu64
                        "; give --yes to proceed, or --dry-run to list those keys",
                        self->action, self->set, self->removed);
    }
    return yes ? 0 : DTCTL_EXIT_USAGE;
}

// --- carrying it out -----------------------------------------------------------------------------

enum { S_TOO_LARGE = -1 }; // Not an exit code: the changes must be sent again, fewer at a time.

// Have what has been gathered happen at once.
static int s_send (dtctl_restore_t *self)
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
    if (code == DT_BATCH_TOO_LARGE && self->txn_changes > 1) {
        if (self->txn_steps_max == self->ctl->limits.batch_items_max) {
            dtctl_progress_clear (&self->progress);
            dtctl_complain ("%s: note: restoring in several smaller transactions, to stay within "
                            "the group's transaction-work-max and batch-items-max",
                            self->action);
        }
        self->txn_steps_max = self->txn_steps / 2;
        rc = S_TOO_LARGE;
    } else if (!dt_code_is_success (code)) {
        dtctl_progress_clear (&self->progress);
        rc = dtctl_fail (self->action, self->to, code, result);
    } else if (!dt_result_txn (result, &held, &iterator)) {
        rc = dtctl_fail_written (self->action);
    } else if (!held) {
        dtctl_progress_clear (&self->progress);
        dtctl_complain ("%s: another client is changing the same keys", self->action);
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

static void s_add (dtctl_restore_t *self, const dtctl_restore_step_t *step, dt_bytes_t path)
{
    const uint32_t parents = step->path_bytes == 0 ? DT_PARENTS : 0; // of the subtree itself
    // The node changes or removes a `%types` key when an earlier transaction removes its siblings.
    const bool is_types =
        self->done > 0 && step->index && protocol_types_is_path (path.data, path.bytes);
    if (step->index && !is_types) {
        dt_txn_if_modify_index (self->txn, path, step->index);
    } else if (!step->replaces && !is_types) {
        dt_txn_if_absent (self->txn, path);
    }
    if (step->kind == DTCTL_RESTORE_REMOVE) {
        dt_txn_remove (self->txn, path, is_types ? DT_ABSENT_OK : 0);
    } else if (step->directory) {
        dt_txn_mkdir (self->txn, path, parents);
    } else {
        dt_txn_put (self->txn, path, step->value, parents);
    }
}

static int s_take_step (dtctl_restore_t *self, const dtctl_restore_step_t *step)
{
    enum { STEPS = 2, HEADERS = 40 }; // a condition and an operation, and what packs them
    const dt_bytes_t path = s_path (self, step);
    const size_t bytes = 2 * path.bytes + step->value.bytes + HEADERS;
    int rc = 0;
    if (self->txn_steps + STEPS > self->txn_steps_max ||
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

// Make the plan's changes, except for the first `skip`. Removals come first, from the leaves up,
// because they may free space for the rest.
static int s_take_steps (dtctl_restore_t *self, uint64_t skip)
{
    const dtctl_restore_plan_t *plan = self->plan;
    uint64_t seen = 0;
    int rc = 0;
    for (size_t i = plan->count; i-- > 0 && rc == 0 && !dtctl_interrupted ();) {
        if (plan->steps[i].kind == DTCTL_RESTORE_REMOVE && seen++ >= skip) {
            rc = s_take_step (self, &plan->steps[i]);
        }
    }
    for (size_t i = 0; i < plan->count && rc == 0 && !dtctl_interrupted (); i++) {
        if (plan->steps[i].kind > DTCTL_RESTORE_REMOVE && seen++ >= skip) {
            rc = s_take_step (self, &plan->steps[i]);
        }
    }
    rc = rc == 0 && dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : rc;
    return rc ? rc : s_send (self);
}

static int s_carry_out (dtctl_restore_t *self)
{
    const uint64_t done_before = self->done;
    int rc = S_TOO_LARGE;
    self->txn = dt_txn_new ();
    self->txn_steps_max = self->ctl->limits.batch_items_max;
    while (rc == S_TOO_LARGE) {
        rc = s_take_steps (self, self->done - done_before);
    }
    dtctl_progress_clear (&self->progress);
    dt_txn_destroy (&self->txn);
    if (rc != 0) {
        dtctl_complain (
            "%s: %" PRIu64 " of %" PRIu64
            " changes were made%s; the same command does the rest if you run it again%s",
            self->action, self->done, self->created + self->set + self->removed,
            rc == DTCTL_EXIT_UNKNOWN ? ", perhaps more" : "",
            rc == DTCTL_EXIT_LIMIT || rc == DTCTL_EXIT_DENIED
                ? ", but only after you have fixed the cause"
                : "");
    }
    return rc;
}

static void s_report (const dtctl_restore_t *self)
{
    dtctl_output_t *out = self->ctl->out;
    uint64_t same = 0;
    for (size_t i = 0; i < self->parts_count; i++) {
        same += self->parts[i].plan.same;
    }
    dtctl_output_simple (out,
                         "restored: %" PRIu64 " created, %" PRIu64 " changed, %" PRIu64
                         " removed, %" PRIu64 " as they were\n",
                         self->created, self->set, self->removed, same);
    dtctl_output_begin (out);
    dtctl_output_number (out, "created", self->created);
    dtctl_output_number (out, "changed", self->set);
    dtctl_output_number (out, "removed", self->removed);
    dtctl_output_number (out, "same", same);
    const dtctl_restore_topics_t *topics = self->topics;
    if (topics && topics->topics > 0) {
        const dtctl_old_messages_t old = dtctl_restore_topics_old (topics->items, topics->count);
        dtctl_output_simple (out,
                             "restored: %" PRIu64 " topic%s with %" PRIu64 " message%s; %" PRIu64
                             " replaced, %" PRIu64 " message%s beyond the backup's end discarded\n",
                             topics->topics, dtctl_plural (topics->topics), topics->messages,
                             dtctl_plural (topics->messages), topics->replaced, old.discarded,
                             dtctl_plural (old.discarded));
        dtctl_output_number (out, "topics", topics->topics);
        dtctl_output_number (out, "messages", topics->messages);
        dtctl_output_number (out, "replaced_topics", topics->replaced);
        dtctl_output_number (out, "discarded_messages", old.discarded);
        dtctl_output_number (out, "replaced_messages", old.replaced);
    }
    dtctl_output_end (out);
}

static int s_try_out (dtctl_restore_t *self)
{
    for (size_t i = 0; i < self->parts_count; i++) {
        s_select (self, &self->parts[i]);
        s_show_plan (self, &self->parts[i]);
    }
    if (!self->topics) {
        return 0;
    }
    dtctl_restore_topics_show (self->topics);
    return s_check_topics (self);
}

static int s_prepare (dtctl_restore_t *self)
{
    if (!self->topics) {
        return s_permit (self);
    }
    int rc = s_check_topics (self);
    if (rc == 0) {
        dtctl_restore_topics_show (self->topics);
    }
    rc = rc ? rc : s_permit (self);
    return rc ? rc : dtctl_restore_topics_check (self->topics);
}

int dtctl_restore_finish (dtctl_restore_t *self)
{
    s_tell_left (self);
    if (dtctl_args_has (&self->ctl->args, "dry-run")) {
        return s_try_out (self);
    }
    int rc = s_prepare (self);
    dtctl_progress_init (&self->progress, "restored");
    for (size_t i = 0; rc == 0 && i < self->parts_count; i++) {
        s_select (self, &self->parts[i]);
        rc = s_carry_out (self);
    }
    if (self->topics && rc == 0) {
        rc = self->done > 0 ? s_check_topics (self) : 0;
        rc = rc ? rc : dtctl_restore_topics_run (self->topics);
    }
    if (rc == 0) {
        s_report (self);
    }
    return rc;
}

void dtctl_restore_deinit (dtctl_restore_t *self)
{
    for (size_t i = 0; i < self->parts_count; i++) {
        dtctl_restore_plan_deinit (&self->parts[i].plan);
        dt_buffer_deinit (&self->parts[i].path);
        dt_buffer_deinit (&self->parts[i].values);
    }
    free (self->parts);
    dt_buffer_deinit (&self->path);
}
