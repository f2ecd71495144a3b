// A revert is one transaction that is made from the differences.
//
// Its conditions are that every node concerned is still as diff saw it. What was created goes
// first, the deepest first, so that a directory which has got a new child since makes the whole
// fail.
//
// The kept versions are asked first, and then the history. A patch takes the place of the transaction
// if there is a message, or if the path keeps versions and the revert is too large for a transaction.

#include "dtkv/service/tree/document_revert.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/service/tree/document_census.h"
#include "dtkv/service/tree/document_revert_mounts.h"
#include "dtkv/service/tree/document_revert_moves.h"
#include "dtkv/service/tree/document_revert_rest.h"
#include "dtkv/service/tree/document_revert_types.h"

typedef struct {
    size_t path_at, path_bytes;   // in the text
    size_t value_at, value_bytes; // what it was
    size_t present_bytes;         // The present value follows the earlier one, if it is kept.
    bool was, was_directory;      // before; there was something, a directory
    bool is, is_directory;        // now
} s_change_t;

struct document_revert {
    service_caller_t *caller;
    document_revert_options_t options;
    dt_patch_t patch;              // Has a precondition if the changes are to be sent as a patch.
    document_revert_types_t types; // The differences pass through it.
    size_t seen, seen_bytes;       // The differences that were read, and their paths and values.
    dt_buffer_t text;
    s_change_t *changes;
    size_t count, capacity;
    document_skipped_t left;      // locks and temporary nodes, which stay as they are
    document_skipped_t topics;    // topics and consumers that differ, which stay too
    document_skipped_t unmounted; // Former mount points, which stay too.
    dt_buffer_t mount;            // The last present or former mount point, with a final dot.
    document_revert_lost_t lost;  // Keys without the needed version, which stay too.
    json_t *sources;              // The paths outside to which an undo moves keys back.
    dt_txn_t *txn;
    size_t steps;        // conditions and operations of the transaction
    bool is_kept;        // The changes come from kept versions.
    bool keeps_versions; // The path does, even if the changes come from the history.
    bool may_be_move;    // Something comes back, which may have been moved away.
    dt_bytes_t top;      // All changes are at or below this path.
};

static int s_refuse_changed (service_caller_t *caller)
{
    return caller->refuse (
        caller, SERVICE_CHANGED,
        "the subtree changed while revert was running, so nothing was done; try again");
}

static bool s_is_lasting (bool present, const dt_node_t *node)
{
    return !present || !(node->flags & (DT_NODE_LOCK | DT_NODE_TEMPORARY));
}

// A topic or mount point stays, so the directories that were created above it must stay too.
static void s_keep_parents (document_revert_t *self, dt_bytes_t path)
{
    size_t count = 0;
    for (size_t i = 0; i < self->count; i++) {
        const s_change_t *change = &self->changes[i];
        const size_t bytes = change->path_bytes;
        if (change->was || bytes >= path.bytes || ((const char *) path.data)[bytes] != '.' ||
            memcmp (self->text.data + change->path_at, path.data, bytes) != 0) {
            self->changes[count++] = *change;
        }
    }
    self->count = count;
}

static int s_note (void *user, const dt_diff_item_t *item)
{
    document_revert_t *self = user;
    const bool is_topic = item->has_after && item->after.flags & DT_NODE_TOPIC;
    if (is_topic || (item->has_before && item->before.flags & DT_NODE_TOPIC)) {
        document_skipped_add (&self->topics, item->path);
        if (item->has_after) {
            s_keep_parents (self, item->path);
        }
        return 0;
    }
    if (!s_is_lasting (item->has_before, &item->before) ||
        !s_is_lasting (item->has_after, &item->after)) {
        document_skipped_add (&self->left, item->path);
        if (item->has_after) {
            s_keep_parents (self, item->path);
        }
        return 0;
    }
    s_change_t change = {
        .path_at = self->text.bytes,
        .path_bytes = item->path.bytes,
        .value_at = self->text.bytes + item->path.bytes,
        .value_bytes = item->has_before ? item->before.value.bytes : 0,
        .present_bytes =
            item->has_after && (self->options.keeps_values || document_is_types (item->path))
                ? item->after.value.bytes
                : 0,
        .was = item->has_before,
        .was_directory = item->has_before && item->before.flags & DT_NODE_DIRECTORY,
        .is = item->has_after,
        .is_directory = item->has_after && item->after.flags & DT_NODE_DIRECTORY,
    };
    if (change.was_directory && change.is_directory) {
        return 0; // what became of its children is told one by one
    }
    dt_buffer_append (&self->text, item->path.data, item->path.bytes);
    dt_buffer_append (&self->text, item->before.value.data, change.value_bytes);
    dt_buffer_append (&self->text, item->after.value.data, change.present_bytes);
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 64;
        self->changes = dt_realloc (self->changes, self->capacity * sizeof *self->changes);
    }
    self->changes[self->count++] = change;
    self->may_be_move |= change.was && !change.is && !self->sources;
    // A patch cannot remove its own directory, so it must begin above one that becomes a key.
    const bool becomes_key = change.is_directory && change.was;
    while (
        !dtkv_path_is_below (item->path.data, item->path.bytes, self->top.data, self->top.bytes) ||
        (becomes_key && self->top.bytes > 0 && self->top.bytes == item->path.bytes)) {
        const size_t prefix_bytes = document_prefix (self->top).bytes;
        self->top.bytes = prefix_bytes - (prefix_bytes > 0);
    }
    self->steps++;
    if (change.is) {
        dt_txn_if_modify_index (self->txn, item->path, item->after.meta.modify_index);
    } else {
        dt_txn_if_absent (self->txn, item->path);
    }
    return 0;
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
           item->after.flags == 0 && before.bytes == after.bytes &&
           (before.bytes == 0 || memcmp (before.data, after.data, before.bytes) == 0);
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
    if (document_revert_lost_skips (&self->lost, item)) {
        return 0;
    }
    if (item->has_before && item->before.flags & DT_VERSION_LOST) { // It was lost just now.
        return s_refuse_changed (self->caller);
    }
    return s_skip_mounted (self, item) ? 0 : document_revert_types_note (&self->types, item);
}

static dt_bytes_t s_path (const document_revert_t *self, const s_change_t *change)
{
    return dt_bytes (self->text.data + change->path_at, change->path_bytes);
}

static dt_bytes_t s_present (const document_revert_t *self, const s_change_t *change)
{
    return dt_bytes (self->text.data + change->value_at + change->value_bytes,
                     change->present_bytes);
}

static bool s_removes (const s_change_t *change)
{
    return change->is && (!change->was || change->was_directory != change->is_directory);
}

static void s_build (document_revert_t *self)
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

static dt_bytes_t s_earlier (const document_revert_t *self, const s_change_t *change)
{
    return dt_bytes (self->text.data + change->value_at, change->value_bytes);
}

static dt_state_t s_state (bool exists, bool is_directory, dt_bytes_t value)
{
    return (dt_state_t){!exists        ? DT_STATE_ABSENT
                        : is_directory ? DT_STATE_DIRECTORY
                                       : DT_STATE_KEY,
                        value};
}

// Returns whether people need not see the `%types` keys: all can be read, and something else changes.
static bool s_find_retypes (const document_revert_t *self, document_retypes_t *retypes)
{
    bool is_readable = !document_is_types (self->options.path), has_others = false;
    for (const s_change_t *at = self->changes; is_readable && at < self->changes + self->count;
         at++) {
        const bool is_types = document_is_types (s_path (self, at));
        has_others |= !is_types;
        is_readable = !is_types || document_retypes_add (
                                       retypes, s_path (self, at),
                                       s_state (at->is, at->is_directory, s_present (self, at)),
                                       s_state (at->was, at->was_directory, s_earlier (self, at)));
    }
    dt_bytes_t path;
    return is_readable && (has_others || document_retypes_next (retypes, &path));
}

void document_revert_each (const document_revert_t *self,
                           void (*each) (void *user, const document_step_t *step), void *user)
{
    document_retypes_t retypes = {0};
    const bool hides_types = self->count > 0 && s_find_retypes (self, &retypes);
    for (size_t i = 0; i < 2 * self->count; i++) {
        const bool removes = i < self->count; // The removals come first, and the deepest of them.
        const s_change_t *change = &self->changes[removes ? self->count - 1 - i : i - self->count];
        if (removes ? !s_removes (change) : !change->was) {
            continue;
        }
        document_step_t step = {.path = s_path (self, change),
                                .is_directory =
                                    removes ? change->is_directory : change->was_directory,
                                .has_before = removes || (change->is && !s_removes (change)),
                                .has_after = !removes,
                                .before = s_present (self, change),
                                .after = s_earlier (self, change)};
        const document_retype_t retype = document_retypes_take (&retypes, step.path);
        step.retype = step.has_before && step.has_after ? retype : step.retype;
        step.retype.is_shown_on_keys = hides_types && document_is_types (step.path);
        each (user, &step);
    }
    document_step_t step = {.has_before = true, .has_after = true, .is_type_only = true};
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

static dt_patch_item_t s_item (const document_revert_t *self, const s_change_t *change,
                               dt_bytes_t top, dt_patch_action_t action)
{
    const size_t skipped = top.bytes + (top.bytes > 0 && change->path_bytes > top.bytes);
    return (dt_patch_item_t){
        action,
        dt_bytes (self->text.data + change->path_at + skipped, change->path_bytes - skipped),
        dt_bytes (self->text.data + change->value_at,
                  action == DT_PATCH_PUT ? change->value_bytes : 0)};
}

static int s_send_patch (const document_revert_t *self, uint64_t *index)
{
    service_caller_t *caller = self->caller;
    dt_bytes_t path = self->top;
    dt_patch_t patch = self->patch;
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
        result->message = dt_text ("revert it without a message, or revert the subtrees beside the "
                                   "mount point one by one");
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
    dt_txn_destroy (&self->txn);
    dt_buffer_deinit (&self->text);
    dt_buffer_deinit (&self->left.names);
    dt_buffer_deinit (&self->topics.names);
    dt_buffer_deinit (&self->unmounted.names);
    dt_buffer_deinit (&self->mount);
    document_revert_lost_deinit (&self->lost);
    json_decref (self->sources);
    free (self->changes);
    document_revert_types_clear (&self->types);
}

// Forget the differences that were collected so far.
static void s_restart (document_revert_t *self, bool is_kept)
{
    const document_revert_options_t options = self->options;
    s_clear (self);
    *self = (document_revert_t){.caller = self->caller,
                                .options = options,
                                .patch = self->patch,
                                .types = {.caller = self->caller,
                                          .path = options.path,
                                          .index = options.index,
                                          .is_undo = options.is_undo,
                                          .each = s_note,
                                          .user = self,
                                          .lost = &self->lost},
                                .txn = dt_txn_new (),
                                .is_kept = is_kept,
                                .top = options.path};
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
        rc = document_revert_lost_find (&self->lost, self->caller, path, diff);
        rc = rc ? rc : document_diff_each_kept (self->caller, path, diff, false, s_admit, self);
    } else if (rc < 0) {
        dt_diff_range_t range = {.from_index = diff.index};
        s_restart (self, false);
        rc = document_diff_each (self->caller, path, DT_META, &range, s_admit, self);
    }
    self->keeps_versions = keeps_versions;
    if (rc == 0 && diff.is_undo && self->count > 0 && !self->options.removes_moved) {
        rc = document_revert_moves_restore (&self->types, &self->sources);
    }
    rc = rc == 0 ? document_revert_types_finish (&self->types) : rc;
    document_revert_types_clear (&self->types);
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
    const s_change_t *top = self->changes;
    if (rc == 0 && self->count > 0 && top->path_bytes == path.bytes && top->is_directory &&
        !top->was) {
        caller->note (caller, "the directory itself did not exist then, but it stays");
        memmove (self->changes, top + 1, --self->count * sizeof *top);
    }
    return rc;
}

// For each outermost directory that goes, the number of nodes that go with it, including itself.
static json_t *s_count_removals (const document_revert_t *self)
{
    json_t *counts = json_object ();
    for (size_t i = 0; i < self->count; i++) {
        const s_change_t *change = &self->changes[i];
        const dt_bytes_t path = s_path (self, change);
        json_t *count = NULL;
        for (dt_bytes_t at = path; !count && (at = document_prefix (at)).bytes > 0;) {
            count = json_object_getn (counts, at.data, --at.bytes);
        }
        if (count && s_removes (change)) {
            (void) json_integer_set (count, json_integer_value (count) + 1);
        } else if (change->is_directory && s_removes (change)) {
            document_revert_map_set (&counts, path, json_integer (1));
        }
    }
    return counts;
}

int document_revert_check_directories (const document_revert_t *self)
{
    json_t *counts = self->options.is_undo ? s_count_removals (self) : NULL;
    int rc = 0;
    for (void *at = json_object_iter (counts); at && !rc; at = json_object_iter_next (counts, at)) {
        const dt_bytes_t path = dt_bytes (json_object_iter_key (at), json_object_iter_key_len (at));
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

bool document_revert_say_topics (const document_revert_t *self)
{
    document_skipped_say (&self->topics, self->caller,
                          "topics, consumers, timers and producers are not rolled back");
    return self->topics.count > 0;
}

void document_revert_say_temporary (const document_revert_t *self)
{
    document_skipped_say (&self->left, self->caller, "locks and temporary keys stay unchanged");
}

bool document_revert_say_lost (const document_revert_t *self)
{
    document_skipped_say (&self->lost.names, self->caller,
                          "keys whose version is no longer kept stay unchanged");
    return self->lost.names.count > 0;
}

int document_revert_send (document_revert_t *self, bool is_dry_run, uint64_t *index)
{
    service_caller_t *caller = self->caller;
    *index = 0;
    if (self->seen == 0 && self->count == 0) {
        const int rc =
            document_revert_check_path (caller, self->options.path, self->keeps_versions);
        if (rc != 0) {
            return rc;
        }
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

bool document_revert_say_rest (const document_revert_t *self)
{
    if (self->types.has_lost_type) {
        service_note_at (
            self->caller, self->options.path,
            "keeps its present type, because its type at that index is no longer kept; "
            "check it, and set it with apply");
    }
    if (self->lost.untyped) {
        self->caller->note (self->caller,
                            "where %types was skipped, keys keep their present types; "
                            "check them, and set them with apply");
    }
    const bool has_types = !self->types.has_lost_type && !self->lost.untyped;
    if (self->options.is_undo) {
        document_revert_say_outside (self->caller, self->options.path, self->options.index,
                                     self->sources, self->may_be_move);
        return has_types;
    }
    document_skipped_say (&self->unmounted, self->caller,
                          "subtrees that were in another group then are left out");
    // A subtree that keeps versions is in one group.
    return (self->is_kept ||
            document_revert_say_mounts (self->caller, self->options.path, self->options.index)) &&
           has_types && self->unmounted.count == 0;
}
