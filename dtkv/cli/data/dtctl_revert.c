// dtctl_revert - the command revert: a subtree as it was, in one transaction made of what diff
// says.
//
// Its conditions are that every node concerned is still as diff saw it. What was created goes
// first, the deepest first, so that a directory which has got a new child since makes the whole
// fail.
//
// The kept versions are asked first, and then the history. A patch takes the place of the transaction
// if there is a message, or if a revert from versions is too large for a transaction.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cli/data/dtctl_census.h"
#include "dtkv/cli/data/dtctl_revert_rest.h"
#include "dtkv/cli/data/dtctl_revert_types.h"
#include "dtkv/cli/data/dtctl_versions.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_topics.h"

typedef struct {
    size_t path_at, path_bytes;   // in the text
    size_t value_at, value_bytes; // what it was
    bool was, was_directory;      // before; there was something, a directory
    bool is, is_directory;        // now
} s_change_t;

typedef struct {
    dt_buffer_t text;
    s_change_t *changes;
    size_t count, capacity;
    dtctl_skipped_t left; // locks and temporary nodes, which stay as they are
    dtctl_skipped_t topics; // topics and consumers that differ, which stay too
    dt_txn_t *txn;
    size_t steps; // conditions and operations of the transaction
    bool is_kept; // The changes come from kept versions.
    bool may_be_move; // Something is created or removed.
    dt_bytes_t top; // All changes are at or below this path.
} s_revert_t;

static bool s_is_lasting (bool present, const dt_node_t *node)
{
    return !present || !(node->flags & (DT_NODE_LOCK | DT_NODE_TEMPORARY));
}

// A topic stays, so the directories that were created above it must stay too.
static void s_keep_parents (s_revert_t *self, dt_bytes_t topic)
{
    size_t count = 0;
    for (size_t i = 0; i < self->count; i++) {
        const s_change_t *change = &self->changes[i];
        const size_t bytes = change->path_bytes;
        if (change->was || bytes >= topic.bytes || ((const char *) topic.data)[bytes] != '.' ||
            memcmp (self->text.data + change->path_at, topic.data, bytes) != 0) {
            self->changes[count++] = *change;
        }
    }
    self->count = count;
}

static void s_note (dtctl_t *ctl, const dt_diff_item_t *item, void *user)
{
    s_revert_t *self = user;
    (void) ctl;
    const bool is_topic = item->has_after && item->after.flags & DT_NODE_TOPIC;
    if (is_topic || (item->has_before && item->before.flags & DT_NODE_TOPIC)) {
        dtctl_skipped_add (&self->topics, item->path);
        if (item->has_after) {
            s_keep_parents (self, item->path);
        }
        return;
    }
    if (!s_is_lasting (item->has_before, &item->before) ||
        !s_is_lasting (item->has_after, &item->after)) {
        dtctl_skipped_add (&self->left, item->path);
        return;
    }
    s_change_t change = {
        .path_at = self->text.bytes,
        .path_bytes = item->path.bytes,
        .value_at = self->text.bytes + item->path.bytes,
        .value_bytes = item->has_before ? item->before.value.bytes : 0,
        .was = item->has_before,
        .was_directory = item->has_before && item->before.flags & DT_NODE_DIRECTORY,
        .is = item->has_after,
        .is_directory = item->has_after && item->after.flags & DT_NODE_DIRECTORY,
    };
    if (change.was_directory && change.is_directory) {
        return; // what became of its children is told one by one
    }
    dt_buffer_append (&self->text, item->path.data, item->path.bytes);
    dt_buffer_append (&self->text, item->before.value.data, change.value_bytes);
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 64;
        self->changes = dt_realloc (self->changes, self->capacity * sizeof *self->changes);
    }
    self->changes[self->count++] = change;
    self->may_be_move |= change.was != change.is;
    const size_t prefix_bytes = dtctl_revert_prefix (item->path).bytes;
    if (prefix_bytes < self->top.bytes && dtctl_revert_is_types (item->path)) {
        self->top.bytes = prefix_bytes - (prefix_bytes > 0);
    }
    self->steps++;
    if (change.is) {
        dt_txn_if_modify_index (self->txn, item->path, item->after.meta.modify_index);
    } else {
        dt_txn_if_absent (self->txn, item->path);
    }
}

void dtctl_show_change (dtctl_t *self, const char *mark, const char *action, dt_bytes_t path,
                        bool directory)
{
    dtctl_show_change_in (self, mark, action, path, directory, 0);
}

void dtctl_show_change_in (dtctl_t *self, const char *mark, const char *action, dt_bytes_t path,
                           bool directory, uint32_t group)
{
    dtctl_output_simple (self->out, "%s ", mark);
    dtctl_output_simple_bytes (self->out, path.data, path.bytes);
    dtctl_output_simple (self->out, "%s", directory ? "." : "");
    if (group) {
        dtctl_output_simple (self->out, "\t(group %" PRIu32 ")", group);
    }
    dtctl_output_simple (self->out, "\n");
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "action", action);
    dtctl_output_bytes (self->out, "path", path.data, path.bytes);
    dtctl_output_bool (self->out, "directory", directory);
    if (group) {
        dtctl_output_number (self->out, "group", group);
    }
    dtctl_output_end (self->out);
}

static dt_bytes_t s_path (const s_revert_t *self, const s_change_t *change)
{
    return dt_bytes (self->text.data + change->path_at, change->path_bytes);
}

static bool s_removes (const s_change_t *change)
{
    return change->is && (!change->was || change->was_directory != change->is_directory);
}

static void s_build (s_revert_t *self)
{
    const uint32_t flags = self->is_kept ? DT_PARENTS : 0; // The parent of the path may be gone.
    for (size_t i = self->count; i-- > 0;) {
        const s_change_t *change = &self->changes[i];
        if (s_removes (change)) {
            dt_txn_remove (self->txn, s_path (self, change), 0);
            self->steps++;
        }
    }
    for (size_t i = 0; i < self->count; i++) {
        const s_change_t *change = &self->changes[i];
        if (change->was_directory) {
            dt_txn_mkdir (self->txn, s_path (self, change), flags);
        } else if (change->was) {
            dt_txn_put (self->txn, s_path (self, change),
                        dt_bytes (self->text.data + change->value_at, change->value_bytes), flags);
        }
        self->steps += change->was;
    }
}

// Show the operations, in their order.
static void s_show (const s_revert_t *self, dtctl_t *ctl)
{
    for (size_t i = self->count; i-- > 0;) {
        const s_change_t *change = &self->changes[i];
        if (s_removes (change)) {
            dtctl_show_change (ctl, "-", "remove", s_path (self, change), change->is_directory);
        }
    }
    for (size_t i = 0; i < self->count; i++) {
        const s_change_t *change = &self->changes[i];
        if (change->was) {
            bool set = change->is && !change->is_directory && !change->was_directory;
            dtctl_show_change (ctl, set ? "~" : "+", set ? "set" : "create", s_path (self, change),
                               change->was_directory);
        }
    }
}

static int s_report (const s_revert_t *self, dtctl_t *ctl, bool held, uint64_t index)
{
    if (!held) {
        dtctl_complain (
            "revert: the subtree changed while revert was running, so nothing was done; try again");
        return DTCTL_EXIT_PRECONDITION;
    }
    s_show (self, ctl);
    dtctl_output_simple (ctl->out, "reverted, index %" PRIu64 "\n", index);
    return DTCTL_EXIT_OK;
}

static int s_send (const s_revert_t *self, dtctl_t *ctl, dt_bytes_t path)
{
    dt_call_options_t options = dtctl_write_options (ctl, 0);
    dt_result_t *result;
    dt_iterator_t iterator;
    bool held = false;
    int code = dt_client_transaction (ctl->client, self->txn, &options, &result);
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("revert", path, code, &result);
    }
    bool readable = dt_result_txn (result, &held, &iterator);
    uint64_t index = result->index;
    dt_result_free (&result);
    if (!readable) {
        return dtctl_fail_written ("revert");
    }
    return s_report (self, ctl, held, index);
}

static dt_patch_item_t s_item (const s_revert_t *self, const s_change_t *change, dt_bytes_t top,
                               dt_patch_action_t action)
{
    const size_t skipped = top.bytes + (top.bytes > 0 && change->path_bytes > top.bytes);
    return (dt_patch_item_t){
        action, dt_bytes (self->text.data + change->path_at + skipped, change->path_bytes - skipped),
        dt_bytes (self->text.data + change->value_at,
                  action == DT_PATCH_PUT ? change->value_bytes : 0)};
}

static int s_send_patch (const s_revert_t *self, dtctl_t *ctl, dt_bytes_t path, dt_patch_t patch)
{
    dt_patch_item_t *items = dt_malloc (2 * self->count * sizeof *items);
    patch.items = items;
    for (size_t i = self->count; i-- > 0;) {
        if (s_removes (&self->changes[i])) {
            items[patch.count++] = s_item (self, &self->changes[i], path, DT_PATCH_REMOVE);
        }
    }
    for (size_t i = 0; i < self->count; i++) {
        const s_change_t *change = &self->changes[i];
        if (change->was) {
            items[patch.count++] =
                s_item (self, change, path, change->was_directory ? DT_PATCH_MKDIR : DT_PATCH_PUT);
        }
    }
    const dt_call_options_t options = dtctl_write_options (ctl, 0);
    dt_result_t *result;
    const int code = dt_client_patch (ctl->client, path, &patch, &options, &result);
    size_t failed;
    if (result && dt_result_patch_failed (result, &failed) && failed < patch.count) {
        const dt_bytes_t name = items[failed].path;
        const size_t skipped = path.bytes + (path.bytes > 0 && name.bytes > 0);
        path = dt_bytes ((const char *) name.data - skipped, skipped + name.bytes);
    }
    const int rc = result && (code == DT_SUCCESS || code == DT_CAS_MISMATCH)
                       ? s_report (self, ctl, code == DT_SUCCESS, result->index)
                       : dtctl_fail ("revert", path, code, result);
    dt_result_free (&result);
    free (items);
    return rc;
}

static void s_clear (s_revert_t *self)
{
    dt_txn_destroy (&self->txn);
    dt_buffer_deinit (&self->text);
    dt_buffer_deinit (&self->left.names);
    dt_buffer_deinit (&self->topics.names);
    free (self->changes);
    *self = (s_revert_t){0};
}

static int s_collect (s_revert_t *self, dtctl_t *ctl, dt_bytes_t path, dt_diff_range_t range)
{
    s_clear (self);
    *self = (s_revert_t){.txn = dt_txn_new (), .is_kept = true, .top = path};
    dtctl_revert_types_t types = {.ctl = ctl,
                                  .path = path,
                                  .index = range.from_index,
                                  .is_undo = dtctl_args_has (&ctl->args, "undo"),
                                  .each = s_note,
                                  .user = self};
    int rc = dtctl_versions_diff_each (ctl, path, types.index, dtctl_revert_types_note, &types);
    if (rc == DTCTL_ASK_HISTORY) {
        s_clear (self);
        dtctl_revert_types_clear (&types);
        *self = (s_revert_t){.txn = dt_txn_new (), .top = path};
        rc = dtctl_diff_each (ctl, path, DT_META, &range, dtctl_revert_types_note, &types);
    }
    rc = rc == 0 ? dtctl_revert_types_finish (&types) : rc;
    dtctl_revert_types_clear (&types);
    s_build (self);
    return rc;
}

// Find the changes. Sets the precondition of `patch` if they are to be sent as one.
static int s_plan (s_revert_t *self, dtctl_t *ctl, dt_bytes_t path, dt_diff_range_t range,
                   dt_patch_t *patch)
{
    if (patch->message.bytes == 0) {
        const int rc = s_collect (self, ctl, path, range);
        if (rc != 0 || !self->is_kept || self->steps <= ctl->limits.batch_items_max) {
            return rc;
        }
    }
    // The count must come before the changes, or a removal between the two would go unnoticed.
    int rc = dtctl_census (ctl, path, patch);
    rc = rc == 0 ? s_collect (self, ctl, path, range) : rc;
    if (rc == 0 && self->top.bytes < path.bytes) { // The type of a key is stored beside it.
        const dt_bytes_t parent = self->top;
        rc = dtctl_census (ctl, parent, patch);
        rc = rc == 0 ? s_collect (self, ctl, path, range) : rc;
        self->top = parent;
        return rc;
    }
    const s_change_t *top = self->changes;
    if (rc == 0 && self->count > 0 && top->path_bytes == path.bytes && top->is_directory &&
        !top->was) {
        dtctl_complain ("revert: the directory itself did not exist then, but it stays");
        memmove (self->changes, top + 1, --self->count * sizeof *top);
    }
    return rc;
}

int dtctl_revert (dtctl_t *self)
{
    s_revert_t revert = {0};
    dt_diff_range_t range = {0};
    dt_bytes_t path = {0};
    dt_patch_t patch = {.message = dt_text (dtctl_args_value (&self->args, "message"))};
    if (patch.message.bytes > DT_PATCH_MESSAGE_BYTES_MAX) {
        return dtctl_usage (self, "--message must not exceed %d bytes", DT_PATCH_MESSAGE_BYTES_MAX);
    }
    int rc = dtctl_take_index (self, 1, &range.from_index);
    rc = rc == 0 ? dtctl_connect (self) : rc;
    rc = rc == 0 ? dtctl_take_path (self, self->args.arguments[0], true, &path) : rc;
    if (rc != 0) {
        return rc;
    }
    rc = s_plan (&revert, self, path, range, &patch);
    if (rc == 0) {
        const bool is_dry_run = dtctl_args_has (&self->args, "dry-run");
        if (is_dry_run) {
            s_show (&revert, self);
        }
        dtctl_skipped_say (&revert.topics,
                           "topics, consumers, timers and producers are not rolled back");
        if (revert.topics.count == 0) {
            (void) dtctl_note_topic (self, path, "topics are not rolled back");
        }
        dtctl_skipped_say (&revert.left, "locks and temporary keys stay unchanged");
        if (revert.count == 0 && dtctl_args_has (&self->args, "undo")) {
            dtctl_complain ("revert: there is nothing to undo at this path and index");
        } else if (patch.if_unchanged) {
            rc = revert.count > 0 && !is_dry_run ? s_send_patch (&revert, self, revert.top, patch)
                                                 : 0;
        } else if (revert.steps > self->limits.batch_items_max) {
            dtctl_complain ("revert: %zu keys differ; reverting them needs %zu operations, but the "
                            "node allows %" PRIu64
                            " in one transaction; revert smaller subtrees one by one",
                            revert.count, revert.steps, self->limits.batch_items_max);
            rc = DTCTL_EXIT_LIMIT;
        } else if (revert.count > 0 && !is_dry_run) {
            rc = s_send (&revert, self, path);
        }
    }
    if (rc == 0 && dtctl_args_has (&self->args, "undo")) {
        dtctl_revert_say_outside (self, path, range.from_index, revert.may_be_move);
    } else if (rc == 0 && !revert.is_kept) { // A subtree that keeps versions is in one group.
        rc = dtctl_revert_say_mounts (self, path);
    }
    s_clear (&revert);
    return rc;
}
