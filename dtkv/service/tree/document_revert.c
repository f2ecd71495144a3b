// A revert is one transaction that is made from the differences.
//
// Its conditions are that every node concerned is still as diff saw it. What was created goes
// first, the deepest first, so that a directory which has got a new child since makes the whole
// fail.
//
// The kept versions are asked first, and then the history. A patch takes the place of the transaction
// if there is a message, or if the path keeps versions and the revert is too large for a transaction.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/service/tree/document_entries.h"
#include "dtkv/service/tree/document_revert_parts.h"

void document_map_set (json_t **map, dt_bytes_t name, json_t *value)
{
    *map = *map ? *map : json_object ();
    const int rc =
        json_object_setn_new_nocheck (*map, name.bytes ? name.data : "", name.bytes, value);
    dt_assert (rc == 0);
}

static int s_refuse_changed (service_caller_t *caller)
{
    return caller->refuse (
        caller, SERVICE_CHANGED,
        "the subtree changed while revert was running, so nothing was done; try again");
}

static dt_bytes_t s_copy (dt_bytes_t bytes)
{
    return dt_bytes (dt_memdup (bytes.data, bytes.bytes), bytes.bytes);
}

static dt_state_t s_copy_state (bool exists, const dt_node_t *node, bool with_value)
{
    return !exists ? (dt_state_t){.kind = DT_STATE_ABSENT}
           : node->flags & DT_NODE_DIRECTORY
               ? (dt_state_t){.kind = DT_STATE_DIRECTORY}
               : (dt_state_t){DT_STATE_KEY, with_value ? s_copy (node->value) : dt_bytes (NULL, 0)};
}

void document_revert_change_free (document_revert_change_t *change)
{
    free ((void *) change->path.data);
    free ((void *) change->present.value.data);
    free ((void *) change->earlier.value.data);
}

static bool s_creates_parent (const document_revert_change_t *change, dt_bytes_t path)
{
    return change->earlier.kind == DT_STATE_ABSENT && change->path.bytes < path.bytes &&
           dtkv_path_is_below (path.data, path.bytes, change->path.data, change->path.bytes);
}

// A topic or mount point stays, so the directories that were created above it must stay too. They are
// among the last changes, and looking at all changes each time would take quadratic time.
static void s_keep_parents (document_revert_t *self, dt_bytes_t path)
{
    size_t left = 0, count = self->count;
    for (dt_bytes_t above = path; above.bytes > 0;) {
        above = document_directory (document_prefix (above));
        left += json_object_deln (self->created, above.bytes ? above.data : "", above.bytes) == 0;
    }
    while (left > 0 && count > 0) {
        left -= s_creates_parent (&self->changes[--count], path);
    }
    for (size_t i = count; i < self->count; i++) {
        document_revert_change_t *change = &self->changes[i];
        if (s_creates_parent (change, path)) {
            document_revert_change_free (change);
        } else {
            self->changes[count++] = *change;
        }
    }
    self->count = count;
}

void document_revert_add (document_revert_t *self, const dt_diff_item_t *item)
{
    const dt_bytes_t path = item->path;
    const uint32_t was = item->has_before ? item->before.flags : 0;
    const uint32_t is = item->has_after ? item->after.flags : 0;
    if ((was | is) & (DT_NODE_TOPIC | DT_NODE_LOCK | DT_NODE_TEMPORARY)) {
        document_skipped_add ((was | is) & DT_NODE_TOPIC ? &self->topics : &self->left, path);
        document_map_set (&self->skipped, path, json_true ());
        if (item->has_after) {
            s_keep_parents (self, path);
        }
        return;
    }
    if (was & is & DT_NODE_DIRECTORY) {
        return; // what became of its children is told one by one
    }
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 64;
        self->changes = dt_realloc (self->changes, self->capacity * sizeof *self->changes);
    }
    const bool keeps_value = self->options.keeps_values || document_is_types (path);
    self->changes[self->count++] = (document_revert_change_t){
        s_copy (path), s_copy_state (item->has_after, &item->after, keeps_value),
        s_copy_state (item->has_before, &item->before, true)};
    if (!item->has_before && is & DT_NODE_DIRECTORY) {
        document_map_set (&self->created, path, json_true ());
    }
    // A patch cannot remove its own directory, so it must begin above one that becomes a key.
    const bool becomes_key = is & DT_NODE_DIRECTORY && item->has_before;
    while (!dtkv_path_is_below (path.data, path.bytes, self->top.data, self->top.bytes) ||
           (becomes_key && self->top.bytes > 0 && self->top.bytes == path.bytes)) {
        self->top = document_directory (document_prefix (self->top));
    }
    self->steps++;
    if (item->has_after) {
        dt_txn_if_modify_index (self->txn, path, item->after.meta.modify_index);
    } else {
        dt_txn_if_absent (self->txn, path);
    }
}

static bool s_is_mount (bool present, const dt_node_t *node)
{
    uint32_t group = 0;
    return present && dt_node_group (node, &group) && group != 0;
}

// Leave out what is or was in another group. Returns false if the item is not such.
static bool s_skip_mounted (document_revert_t *self, const dt_diff_item_t *item)
{
    dt_buffer_t *mount = &self->mount;
    if (mount->bytes > 0 && item->path.bytes > mount->bytes &&
        memcmp (item->path.data, mount->data, mount->bytes) == 0) {
        return true;
    }
    if (!s_is_mount (item->has_after, &item->after)) {
        if (!s_is_mount (item->has_before, &item->before)) {
            return false;
        }
        document_skipped_add (&self->unmounted, item->path);
    }
    document_map_set (&self->skipped, item->path, json_true ());
    dt_buffer_clear (mount);
    dt_buffer_append (mount, item->path.data, item->path.bytes);
    dt_buffer_append (mount, ".", 1);
    if (item->has_after) {
        s_keep_parents (self, item->path);
    }
    return true;
}

// The history also lists a key that was written since, but has its earlier value again.
static bool s_is_same (const dt_diff_item_t *item)
{
    const dt_bytes_t before = item->before.value, after = item->after.value;
    return item->has_before && item->has_after && item->before.flags == 0 &&
           item->after.flags == 0 &&
           dtkv_bytes_compare (before.data, before.bytes, after.data, after.bytes) == 0;
}

static int s_admit (void *user, const dt_diff_item_t *item)
{
    document_revert_t *self = user;
    if (!self->is_kept && s_is_same (item)) {
        return 0;
    }
    const service_room_t *room = self->caller->room;
    self->seen++;
    self->seen_bytes += item->path.bytes + (item->has_before ? item->before.value.bytes : 0) +
                        (item->has_after ? item->after.value.bytes : 0);
    if (self->options.keeps_values &&
        (self->seen > room->count_max || self->seen_bytes > room->bytes_max)) {
        return service_refuse (
            self->caller, SERVICE_TOO_BIG,
            "the differences have more than %s; revert smaller subtrees one by one", room->text);
    }
    const int rc =
        service_reserve (self->caller, document_entries_cost (self->seen, self->seen_bytes) +
                                           document_retypes_cost_max (room));
    if (rc != 0 || document_revert_skips_lost (self, item)) {
        return rc;
    }
    if (item->has_before && item->before.flags & DT_VERSION_LOST) { // It was lost just now.
        return s_refuse_changed (self->caller);
    }
    if (!s_skip_mounted (self, item)) {
        document_revert_types_note (self, item);
    }
    return 0;
}

static bool s_removes (const document_revert_change_t *change)
{
    return change->present.kind != DT_STATE_ABSENT && change->present.kind != change->earlier.kind;
}

// Get the next operation; *place begins at 0. The removals come first, and the deepest of them.
static bool s_next_step (const document_revert_t *self, size_t *place, document_step_t *step)
{
    while (*place < 2 * self->count) {
        const size_t at = (*place)++;
        const bool removes = at < self->count;
        const document_revert_change_t *change =
            &self->changes[removes ? self->count - 1 - at : at - self->count];
        const dt_state_t absent = {.kind = DT_STATE_ABSENT};
        if (removes ? s_removes (change) : change->earlier.kind != DT_STATE_ABSENT) {
            *step = (document_step_t){.path = change->path,
                                      .before =
                                          removes || !s_removes (change) ? change->present : absent,
                                      .after = removes ? absent : change->earlier};
            return true;
        }
    }
    return false;
}

static void s_build (document_revert_t *self)
{
    const uint32_t flags = self->is_kept ? DT_PARENTS : 0; // The parent of the path may be gone.
    document_step_t step;
    for (size_t place = 0; s_next_step (self, &place, &step); self->steps++) {
        if (step.after.kind == DT_STATE_ABSENT) {
            dt_txn_remove (self->txn, step.path, 0);
        } else if (step.after.kind == DT_STATE_DIRECTORY) {
            dt_txn_mkdir (self->txn, step.path, flags);
        } else {
            dt_txn_put (self->txn, step.path, step.after.value, flags);
        }
    }
}

// Returns whether people need not see the `%types` keys: all can be read, and something else changes.
static bool s_find_retypes (const document_revert_t *self, document_retypes_t *retypes)
{
    bool is_readable = !document_is_types (self->options.path), has_others = false;
    for (size_t i = 0; is_readable && i < self->count; i++) {
        const document_revert_change_t *change = &self->changes[i];
        const bool is_types = document_is_types (change->path);
        has_others |= !is_types;
        is_readable = !is_types || document_retypes_add (retypes, self->caller->room, change->path,
                                                         change->present, change->earlier);
    }
    dt_bytes_t path;
    return is_readable && (has_others || document_retypes_next (retypes, &path));
}

void document_revert_each (const document_revert_t *self,
                           void (*each) (void *user, const document_step_t *step), void *user)
{
    document_retypes_t retypes = {0};
    const bool hides_types = s_find_retypes (self, &retypes);
    document_step_t step;
    for (size_t place = 0; s_next_step (self, &place, &step);) {
        const document_retype_t retype = document_retypes_take (&retypes, step.path);
        step.retype = step.before.kind == step.after.kind ? retype : step.retype;
        step.retype.is_shown_on_keys = hides_types && document_is_types (step.path);
        each (user, &step);
    }
    step = (document_step_t){
        .before.kind = DT_STATE_KEY, .after.kind = DT_STATE_KEY, .is_type_only = true};
    while (document_retypes_next (&retypes, &step.path)) {
        step.retype = document_retypes_take (&retypes, step.path);
        each (user, &step);
    }
    document_retypes_deinit (&retypes);
}

static int s_send_transaction (const document_revert_t *self, uint64_t *index)
{
    service_caller_t *caller = self->caller;
    const dt_call_options_t options = caller->write_options (caller);
    dt_result_t *result;
    dt_iterator_t iterator;
    bool held = false;
    const int code = dt_client_transaction (caller->client, self->txn, &options, &result);
    if (code == DT_PARENT_DIR_NOT_EXISTS) {
        dt_result_free (&result);
        return service_refuse_at (caller, SERVICE_NOT_FOUND, self->options.path,
                                  "has no parent directory now; revert the directory above it");
    }
    if (!dt_code_is_success (code)) {
        return service_fail_free (caller, self->options.path, code, &result);
    }
    const bool readable = dt_result_txn (result, &held, &iterator);
    *index = readable && held ? result->index : 0;
    dt_result_free (&result);
    if (!readable) {
        return caller->refuse (caller, SERVICE_BAD_CONFIRMATION,
                               "the write was done, but the node's answer could not be read");
    }
    return held ? 0 : s_refuse_changed (caller);
}

static int s_send_patch (const document_revert_t *self, uint64_t *index)
{
    static const dt_patch_action_t actions[] = {[DT_STATE_ABSENT] = DT_PATCH_REMOVE,
                                                [DT_STATE_KEY] = DT_PATCH_PUT,
                                                [DT_STATE_DIRECTORY] = DT_PATCH_MKDIR};
    service_caller_t *caller = self->caller;
    dt_bytes_t path = self->top;
    dt_patch_t patch = self->patch;
    dt_patch_item_t *items = dt_malloc (2 * self->count * sizeof *items);
    patch.items = items;
    document_step_t step;
    for (size_t place = 0; s_next_step (self, &place, &step);) {
        const size_t skipped = path.bytes + (path.bytes > 0 && step.path.bytes > path.bytes);
        items[patch.count++] = (dt_patch_item_t){
            actions[step.after.kind],
            dt_bytes ((const char *) step.path.data + skipped, step.path.bytes - skipped),
            step.after.value};
    }
    const dt_call_options_t options = caller->write_options (caller);
    dt_result_t *result;
    const int code = dt_client_patch (caller->client, path, &patch, &options, &result);
    size_t failed;
    if (result && dt_result_patch_failed (result, &failed) && failed < patch.count) {
        const dt_bytes_t name = items[failed].path;
        const size_t skipped = path.bytes + (path.bytes > 0 && name.bytes > 0);
        path = dt_bytes ((const char *) name.data - skipped, skipped + name.bytes);
    }
    if (result && code == DT_MOUNT_POINT && result->message.bytes == 0 && patch.message.bytes > 0) {
        client_result_set_reason (result, DT_REASON_MUST_BE_ONE_GROUP);
        result->message = dt_text (
            self->top.bytes < self->options.path.bytes && self->options.is_undo
                ? "the undo also writes outside the path that you named, and with a message it "
                  "needs one group for all of this directory; undo it without a message"
                : "revert it without a message, or revert the subtrees beside the mount point one "
                  "by one");
    }
    int rc = 0;
    if (result && code == DT_SUCCESS) {
        *index = result->index;
    } else {
        rc = result && code == DT_CAS_MISMATCH ? s_refuse_changed (caller)
                                               : caller->fail (caller, path, code, result);
    }
    dt_result_free (&result);
    free (items);
    return rc;
}

static void s_clear (document_revert_t *self)
{
    json_t *maps[] = {self->created, self->sources, self->lost_paths,  self->lost_parents,
                      self->untyped, self->kinds,   self->directories, self->children,
                      self->missing, self->moved,   self->skipped};
    for (size_t i = 0; i < sizeof maps / sizeof (json_t *); i++) {
        json_decref (maps[i]);
    }
    for (size_t i = 0; i < self->count; i++) {
        document_revert_change_free (&self->changes[i]);
    }
    free (self->changes);
    dt_txn_destroy (&self->txn);
    dt_buffer_deinit (&self->left.names);
    dt_buffer_deinit (&self->topics.names);
    dt_buffer_deinit (&self->unmounted.names);
    dt_buffer_deinit (&self->lost.names);
    dt_buffer_deinit (&self->recreated.names);
    dt_buffer_deinit (&self->mount);
}

// Forget the differences that were collected so far.
static void s_restart (document_revert_t *self, bool is_kept)
{
    s_clear (self);
    *self = (document_revert_t){.caller = self->caller,
                                .options = self->options,
                                .patch = self->patch,
                                .txn = dt_txn_new (),
                                .is_kept = is_kept,
                                .top = self->options.path};
}

static int s_collect (document_revert_t *self)
{
    const dt_bytes_t path = self->options.path;
    dt_versions_diff_t diff = {.index = self->options.index,
                               .is_undo = self->options.is_undo,
                               .merges_types = !document_is_types (path)};
    s_restart (self, true);
    int rc =
        document_diff_each_kept (self->caller, path, diff, self->options.skips_lost, s_admit, self);
    const bool keeps_versions = rc != DOCUMENT_NONE_KEPT;
    if (rc == DOCUMENT_SKIP_LOST) {
        diff.reports_lost = true;
        s_restart (self, true);
        rc = document_diff_each_kept (self->caller, path, diff, false, document_revert_note_lost,
                                      self);
        rc = rc ? rc : document_diff_each_kept (self->caller, path, diff, false, s_admit, self);
    } else if (rc < 0) {
        dt_diff_range_t range = {.from_index = diff.index};
        s_restart (self, false);
        rc = document_diff_each (self->caller, path, DT_META, &range, s_admit, self);
    }
    self->keeps_versions = keeps_versions;
    if (rc == 0 && diff.is_undo && self->count > 0) {
        rc = document_revert_moves_restore (self);
    }
    rc = rc == 0 ? document_revert_types_finish (self) : rc;
    s_build (self);
    return rc;
}

document_revert_t *document_revert_new (service_caller_t *caller, document_revert_options_t options)
{
    document_revert_t *self = dt_zalloc (1, sizeof *self);
    self->caller = caller;
    self->options = options;
    self->patch.message = options.message;
    return self;
}

void document_revert_destroy (document_revert_t **self_p)
{
    if (*self_p) {
        s_clear (*self_p);
        free (*self_p);
        *self_p = NULL;
    }
}

int document_revert_plan (document_revert_t *self)
{
    service_caller_t *caller = self->caller;
    const dt_bytes_t path = self->options.path;
    if (self->patch.message.bytes == 0) {
        const int rc = s_collect (self);
        if (rc != 0 || !self->keeps_versions || self->steps <= caller->limits.batch_items_max) {
            return rc;
        }
    }
    // The count must come before the changes, or a removal between the two would go unnoticed.
    int rc = document_census (caller, path, &self->patch);
    rc = rc == 0 ? s_collect (self) : rc;
    if (rc == 0 && self->top.bytes < path.bytes) { // The patch must begin further up.
        const dt_bytes_t parent = self->top;
        rc = document_census (caller, parent, &self->patch);
        rc = rc == 0 ? s_collect (self) : rc;
        if (rc == 0 && self->top.bytes < parent.bytes) {
            return s_refuse_changed (caller);
        }
        self->top = parent;
        return rc;
    }
    document_revert_change_t *top = self->changes;
    if (rc == 0 && self->count > 0 && top->path.bytes == path.bytes &&
        top->present.kind == DT_STATE_DIRECTORY && top->earlier.kind == DT_STATE_ABSENT) {
        caller->note (caller, "the directory itself did not exist then, but it stays");
        document_revert_change_free (top);
        memmove (top, top + 1, --self->count * sizeof *top);
    }
    return rc;
}

// For each outermost directory that goes, the number of nodes that go with it, including itself.
static json_t *s_count_removals (const document_revert_t *self)
{
    json_t *counts = json_object ();
    for (size_t i = 0; i < self->count; i++) {
        const document_revert_change_t *change = &self->changes[i];
        json_t *count = NULL;
        for (dt_bytes_t at = change->path; !count && (at = document_prefix (at)).bytes > 0;) {
            count = json_object_getn (counts, at.data, --at.bytes);
        }
        if (count && s_removes (change)) {
            (void) json_integer_set (count, json_integer_value (count) + 1);
        } else if (change->present.kind == DT_STATE_DIRECTORY && s_removes (change)) {
            document_map_set (&counts, change->path, json_integer (1));
        }
    }
    return counts;
}

int document_revert_check_directories (const document_revert_t *self)
{
    json_t *counts = self->options.is_undo ? s_count_removals (self) : NULL;
    int rc = 0;
    for (void *at = json_object_iter (counts); at && !rc; at = json_object_iter_next (counts, at)) {
        const dt_bytes_t path = document_map_name (at);
        dt_patch_t census = {0};
        rc = document_census (self->caller, path, &census);
        if (rc == 0 &&
            census.read_count > (uint64_t) json_integer_value (json_object_iter_value (at))) {
            rc = service_refuse_at (
                self->caller, SERVICE_IN_THE_WAY, path,
                "has other keys by now, so it cannot be removed; undo the later changes first");
        }
    }
    json_decref (counts);
    return rc;
}

int document_revert_send (document_revert_t *self, bool is_dry_run, uint64_t *index)
{
    service_caller_t *caller = self->caller;
    *index = 0;
    const int rc = self->seen == 0 && self->count == 0 ? document_revert_check_path (self) : 0;
    if (rc != 0) {
        return rc;
    }
    if (self->count == 0 && self->options.is_undo) {
        caller->note (caller, "there is nothing to undo at this path and index");
        return 0;
    }
    if (!self->patch.if_unchanged && self->steps > caller->limits.batch_items_max) {
        return service_refuse (
            caller, SERVICE_TOO_BIG,
            "%zu keys differ; reverting them needs %zu operations, but the node allows %" PRIu64
            " in one transaction; revert smaller subtrees one by one",
            self->count, self->steps, caller->limits.batch_items_max);
    }
    if (self->count == 0 || is_dry_run) {
        return 0;
    }
    return self->patch.if_unchanged ? s_send_patch (self, index) : s_send_transaction (self, index);
}
