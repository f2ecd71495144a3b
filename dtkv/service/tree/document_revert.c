// A revert is one transaction that is made from the differences. document_revert_send.c sends it.
//
// What was created goes first, the deepest first, so that a directory which has got a new child since
// makes the whole fail.
//
// The kept versions are asked first, and then the history. A patch takes the place of the transaction
// if there is a message, or if the revert is too large for a transaction. A revert in parts is several.

#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/service/tree/document_entries.h"
#include "dtkv/service/tree/document_etcd_users.h"
#include "dtkv/service/tree/document_past.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "dtkv/service/tree/document_secrets.h"
#include "dtkv/service/txn_marker.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/protocol_quota.h"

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

// The directories are among the last changes, and looking at all changes each time would take quadratic time.
void document_revert_keep_parents (document_revert_t *self, dt_bytes_t path)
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
    uint32_t was = item->has_before ? item->before.flags : 0;
    const uint32_t is = item->has_after ? item->after.flags : 0;
    const dt_bytes_t parent = document_directory (document_prefix (path));
    const json_t *skipped = item->has_after ? NULL : document_map_get (self->skipped, parent);
    if (json_is_integer (skipped) && !(json_integer_value (skipped) & DT_NODE_DIRECTORY)) {
        was |= DT_NODE_TEMPORARY; // Its directory does not come back.
    }
    if (item->has_before && !(was & DOCUMENT_REVERT_STAYS)) {
        // A topic can replace an empty directory, and then nothing is missing.
        if (is & DOCUMENT_REVERT_STAYS && !(is & DT_NODE_TOPIC && was & is & DT_NODE_DIRECTORY)) {
            document_skipped_add (&self->obstacles, path);
        } else if (json_integer_value (skipped) & (DT_NODE_TOPIC | DT_NODE_LOCK)) {
            document_skipped_add (&self->obstacles, parent);
            document_map_set (&self->skipped, parent, json_true ()); // Name it only once.
        }
    }
    if ((was | is) & DOCUMENT_REVERT_STAYS) {
        if (is != DT_NODE_TEMPORARY || !txn_marker_is_value (item->after.value)) {
            document_skipped_add ((was | is) & DT_NODE_TOPIC ? &self->topics : &self->left, path);
        }
        document_map_set (&self->skipped, path, json_integer (is));
        if (item->has_after) {
            document_revert_keep_parents (self, path);
        }
        return;
    }
    if (was & is & DT_NODE_DIRECTORY) {
        return; // what became of its children is told one by one
    }
    if (item->has_after && !(is & DT_NODE_DIRECTORY) && !document_is_types (path) &&
        (!item->has_before || item->before.meta.create_index != item->after.meta.create_index)) {
        document_skipped_add (&self->newcomers, path);
    }
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 64;
        self->changes = dt_realloc (self->changes, self->capacity * sizeof *self->changes);
    }
    const bool keeps_value =
        self->options.keeps_values || document_is_types (path) || document_revert_is_rule (path);
    document_revert_change_t change = {
        s_copy (path), s_copy_state (item->has_after, &item->after, keeps_value),
        s_copy_state (item->has_before, &item->before, true), item->after.meta.modify_index,
        dt_hash64 (item->after.value.data, item->after.value.bytes, 0)};
    if (!document_revert_rules_edit (self, &change)) {
        document_revert_change_free (&change);
        return;
    }
    self->changes[self->count++] = change;
    if (!item->has_before && is & DT_NODE_DIRECTORY) {
        document_map_set (&self->created, path, json_true ());
    }
    // A patch cannot remove its own directory, so it must begin above one that becomes a key.
    const bool becomes_key = is & DT_NODE_DIRECTORY && item->has_before;
    while (!dtkv_path_is_below (path.data, path.bytes, self->top.data, self->top.bytes) ||
           (becomes_key && self->top.bytes > 0 && self->top.bytes == path.bytes)) {
        self->top = document_directory (document_prefix (self->top));
    }
}

// Find the present mount points. If a group does not answer, the diff leaves its subtree out or fails.
static void s_find_mounts (document_revert_t *self)
{
    service_caller_t *caller = self->caller;
    client_walk_t walk =
        client_walk (caller->client, self->options.path, caller->options (caller, DT_KEYS_ONLY), 0);
    while (client_walk_next (&walk) || walk.code) {
        if (walk.code == DT_SUCCESS) {
            document_map_set (&self->mounts, walk.path, json_true ());
            client_walk_enter (&walk, caller->group);
        }
    }
    (void) client_walk_end (&walk);
    self->knows_mounts = true;
}

// A mount point goes with its directory, unless what is behind it has to stay. Only the diff of one group
// shows the mount point itself.
static bool s_skip_mounted (document_revert_t *self, const dt_diff_item_t *item)
{
    dt_buffer_t *mount = &self->mount;
    if (mount->bytes > 0 && item->path.bytes > mount->bytes &&
        memcmp (item->path.data, mount->data, mount->bytes) == 0) {
        return true;
    }
    if (!self->knows_mounts && item->has_after && item->after.flags & DT_NODE_DIRECTORY) {
        s_find_mounts (self);
    }
    const bool shows_mount = (item->before.flags | item->after.flags) & DT_NODE_MOUNT;
    const bool stays = document_map_get (self->reach.left_out, item->path);
    if (!shows_mount && !(stays && document_map_get (self->mounts, item->path))) {
        return false;
    }
    if (shows_mount) {
        dt_buffer_clear (mount);
        dt_buffer_append (mount, item->path.data, item->path.bytes);
        dt_buffer_append (mount, ".", 1);
    }
    if (item->has_before && !(item->before.flags & DT_NODE_DIRECTORY)) {
        document_skipped_add (&self->irreversible, item->path);
    } else if (!item->has_before) {
        document_skipped_add (&self->mounted, item->path);
    }
    document_map_set (&self->skipped, item->path, json_true ());
    if (item->has_after) {
        document_revert_keep_parents (self, item->path);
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

// A table that does not enable authentication now has its users and passwords too.
static bool s_has_etcd_users (const dt_diff_item_t *item)
{
    return document_is_etcd_users (item->before.value) ||
           document_is_etcd_users (item->after.value) ||
           (document_may_hold_etcd_users (item->path) &&
            document_is_etcd_table (item->before.value));
}

// Old rules would let revoked keys and users in again, so they go back only if the revert names them.
static bool s_is_rule (const document_revert_t *self, const dt_diff_item_t *item)
{
    const dt_bytes_t path = item->path;
    static const char *const tops[] = {DTKV_ACCESS_PATH, PROTOCOL_QUOTA_PATH};
    bool is = path.bytes > self->options.path.bytes && s_has_etcd_users (item);
    for (size_t i = 0; self->options.path.bytes == 0 && i < sizeof tops / sizeof *tops; i++) {
        is |=
            dtkv_path_is_below (path.data, path.bytes, (const uint8_t *) tops[i], strlen (tops[i]));
    }
    return is;
}

static int s_admit (void *user, const dt_diff_item_t *item)
{
    document_revert_t *self = user;
    if (!self->is_kept && s_is_same (item)) {
        return 0;
    }
    if (document_revert_is_removed_marker (item)) {
        document_revert_markers_note (&self->markers, item);
        return 0;
    }
    if (s_is_rule (self, item)) {
        self->skips_rules |= !self->options.is_undo || document_revert_undo_concerns (self, item);
        if (item->has_after) {
            document_revert_keep_parents (self, item->path);
        }
        return 0;
    }
    if (self->options.is_undo && !document_revert_undo_takes (self, item)) {
        return 0;
    }
    if (item->has_after && document_is_etcd_users (item->after.value)) {
        return document_refuse_etcd_users (self->caller, item->path);
    }
    if (s_has_etcd_users (item)) {
        return service_refuse_at (self->caller, SERVICE_IN_THE_WAY, item->path,
                                  "held the users of an etcd gateway, and their passwords may have "
                                  "been revoked since; add the users again with etcdctl");
    }
    const service_room_t *room = self->caller->room;
    self->seen++;
    self->seen_bytes += item->path.bytes + (item->has_before ? item->before.value.bytes : 0) +
                        (item->has_after ? item->after.value.bytes : 0);
    if (self->options.keeps_values &&
        (self->seen > room->count_max || self->seen_bytes > room->bytes_max)) {
        return document_revert_refuse_room (self->caller);
    }
    self->write_bytes += item->path.bytes - self->options.path.bytes + item->before.value.bytes;
    if (!self->options.is_in_parts && (self->count > DT_PATCH_ITEMS_MAX ||
                                       self->write_bytes > self->caller->limits.frame_bytes_max)) {
        return document_revert_refuse_size (self->caller);
    }
    const int rc =
        service_reserve (self->caller, document_entries_cost (self->seen, self->seen_bytes) +
                                           document_retypes_cost_max (room) + self->undo.cost);
    if (rc != 0 || document_revert_skips_lost (self, item)) {
        return rc;
    }
    if (item->has_before && item->before.flags & DT_VERSION_LOST) { // It was lost just now.
        return document_revert_refuse_changed (self->caller);
    }
    // A temporary key or a lock does not come back, but what is permanent in its place was not there either.
    dt_diff_item_t own = *item;
    if (own.has_after && !(own.after.flags & DOCUMENT_REVERT_STAYS) && own.has_before &&
        own.before.flags & (DT_NODE_TEMPORARY | DT_NODE_LOCK) &&
        !(own.before.flags & own.after.flags & DT_NODE_DIRECTORY)) {
        own = (dt_diff_item_t){
            .kind = DT_DIFF_CREATED, .path = item->path, .has_after = true, .after = item->after};
    }
    if (!s_skip_mounted (self, &own)) {
        document_revert_types_note (self, &own);
    }
    return 0;
}

static bool s_removes (const document_revert_change_t *change)
{
    return change->present.kind != DT_STATE_ABSENT && change->present.kind != change->earlier.kind;
}

bool document_revert_next_step (const document_revert_t *self, size_t *place, document_step_t *step)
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
    document_secrets_t secrets = {.lookup.caller = self->caller, .top = self->options.path};
    if (self->options.keeps_values && self->count > 0) {
        document_secrets_recall (&secrets, document_period_kept (&self->period, self->period.from));
    }
    document_step_t step;
    for (size_t place = 0; document_revert_next_step (self, &place, &step);) {
        if (step.after.kind == DT_STATE_KEY) {
            document_secrets_recall_key (&secrets, step.path, step.before.kind != DT_STATE_KEY);
        }
        if (self->options.keeps_values) {
            document_secrets_mask_states (&secrets, step.path, &step.before, &step.after);
        }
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
    document_secrets_deinit (&secrets);
}

static void s_clear (document_revert_t *self)
{
    json_t *maps[] = {self->created, self->sources,       self->lost_paths,  self->lost_parents,
                      self->untyped, self->kinds,         self->directories, self->children,
                      self->missing, self->moved,         self->skipped,     self->mounts,
                      self->markers, self->reach.left_out};
    for (size_t i = 0; i < sizeof maps / sizeof (json_t *); i++) {
        json_decref (maps[i]);
    }
    for (size_t i = 0; i < self->count; i++) {
        document_revert_change_free (&self->changes[i]);
    }
    free (self->changes);
    dt_buffer_deinit (&self->changed.names);
    dt_buffer_deinit (&self->revoked.names);
    dt_buffer_deinit (&self->rotated.names);
    dt_buffer_deinit (&self->left.names);
    dt_buffer_deinit (&self->topics.names);
    dt_buffer_deinit (&self->mounted.names);
    dt_buffer_deinit (&self->irreversible.names);
    dt_buffer_deinit (&self->newcomers.names);
    dt_buffer_deinit (&self->obstacles.names);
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
                                .spans_groups = self->spans_groups,
                                .digest = self->digest,
                                .period = self->period,
                                .undo = self->undo,
                                .reach.is_exact = true,
                                .is_kept = is_kept,
                                .top = self->options.path};
}

static int s_read_history (document_revert_t *self)
{
    dt_diff_range_t range = {.from_index = self->period.from};
    s_restart (self, false);
    s_find_mounts (self);
    const int rc = document_diff_each (self->caller, self->options.path, DT_META, &range,
                                       &self->reach, s_admit, self);
    json_t *left_out = self->reach.left_out;
    for (void *at = json_object_iter (left_out); at; at = json_object_iter_next (left_out, at)) {
        document_map_set (&self->skipped, document_map_name (at), json_true ());
        document_revert_keep_parents (self, document_map_name (at));
    }
    return rc ? rc : document_revert_check_newcomers (self);
}

// Read the kept versions twice: first for the keys whose versions are gone.
static int s_read_kept_with_gaps (document_revert_t *self)
{
    service_caller_t *caller = self->caller;
    const dt_bytes_t path = self->options.path;
    const dt_versions_diff_t diff = {
        .index = document_period_kept (&self->period, self->period.from), .reports_lost = true};
    s_restart (self, true);
    int rc = document_diff_each_kept (caller, path, diff, false, document_revert_note_lost, self);
    rc = rc ? rc : document_revert_check_lost (self);
    return rc ? rc : document_diff_each_kept (caller, path, diff, false, s_admit, self);
}

// An undo reads the differences where it has found its period. A revert tries the kept versions first.
static int s_read (document_revert_t *self)
{
    const uint64_t from = self->period.from;
    int rc = self->period.is_kept ? DOCUMENT_SKIP_LOST : DOCUMENT_NONE_KEPT;
    if (!self->options.is_undo && !protocol_past_is_marked (from)) {
        s_restart (self, true);
        rc = document_diff_each_kept (self->caller, self->options.path,
                                      (dt_versions_diff_t){.index = from}, self->options.skips_lost,
                                      s_admit, self);
    }
    const bool keeps_versions = rc != DOCUMENT_NONE_KEPT || self->undo.is_kept;
    rc = rc == DOCUMENT_SKIP_LOST ? s_read_kept_with_gaps (self)
         : rc < 0                 ? s_read_history (self)
                                  : rc;
    self->keeps_versions = keeps_versions;
    self->period.is_kept = self->is_kept;
    return rc;
}

static int s_collect (document_revert_t *self)
{
    int rc = s_read (self);
    rc = rc ? rc : document_revert_undo_check (self);
    rc = rc ? rc : document_revert_rules_check (self);
    rc = rc ? rc : document_revert_moves_restore (self);
    rc = rc ? rc : document_revert_types_finish (self);
    self->steps = self->count; // Each change has a condition.
    document_step_t step;
    for (size_t place = 0; document_revert_next_step (self, &place, &step);) {
        self->steps++;
    }
    return rc;
}

uint64_t document_revert_fingerprint (const document_revert_t *self)
{
    // `20m ago` changes by itself.
    uint64_t hash = protocol_past_time_ms (self->options.index) +
                    dt_hash_mix (protocol_past_time_ms (self->options.end));
    for (size_t i = 0; i < self->count; i++) {
        const document_revert_change_t *change = &self->changes[i];
        // An undo merges the types, which later work on other keys changes too.
        if (!self->options.is_undo || !document_is_types (change->path) ||
            change->path.bytes == self->options.path.bytes) {
            hash += dt_hash64 (change->path.data, change->path.bytes, change->modify_index);
        }
    }
    return hash;
}

// Groups are read one after another, so the differences may have half of a new transaction. A second
// reading then finds the other half.
static int s_collect_at_once (document_revert_t *self)
{
    int rc = s_collect (self);
    if (rc != 0 || self->count == 0 || self->options.is_undo) {
        return rc;
    }
    if (!self->knows_mounts) {
        s_find_mounts (self);
    }
    const uint64_t hash = document_revert_fingerprint (self);
    rc = self->mounts ? s_collect (self) : 0;
    return rc == 0 && document_revert_fingerprint (self) != hash
               ? document_revert_refuse_changed (self->caller)
               : rc;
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
        json_decref ((*self_p)->undo.states);
        json_decref ((*self_p)->undo.moves);
        free (*self_p);
        *self_p = NULL;
    }
}

static int s_compare_changes (const void *one, const void *other)
{
    const dt_bytes_t a = ((const document_revert_change_t *) one)->path,
                     b = ((const document_revert_change_t *) other)->path;
    return dtkv_bytes_compare (a.data, a.bytes, b.data, b.bytes);
}

// Each part of an undo is a transaction, which has no message, and must leave values that fit their types.
// Types can come before their keys, but cannot change in step with keys that exist.
static bool s_prepare_parts (document_revert_t *self)
{
    bool has_types = false, has_present = false;
    for (size_t i = 0; i < self->count; i++) {
        const bool is_types = document_is_types (self->changes[i].path);
        has_types |= is_types;
        has_present |= !is_types && self->changes[i].present.kind != DT_STATE_ABSENT;
    }
    if (self->patch.message.bytes > 0 || (has_types && has_present)) {
        service_note (self->caller, "this undo is one write in spite of --in-parts, because it %s",
                      self->patch.message.bytes > 0 ? "has a message"
                                                    : "changes both types and keys that exist");
        return false;
    }
    if (has_types) {
        qsort (self->changes, self->count, sizeof *self->changes, s_compare_changes);
    }
    return true;
}

static int s_plan (document_revert_t *self)
{
    service_caller_t *caller = self->caller;
    const dt_bytes_t path = self->options.path;
    if (self->options.is_undo && self->options.is_in_parts) {
        const int rc = s_collect (self);
        if (rc != 0 || s_prepare_parts (self)) {
            return rc;
        }
        self->options.is_in_parts = false;
    }
    if (self->patch.message.bytes == 0 && !self->options.is_in_parts && !self->patch.if_unchanged) {
        const int rc = s_collect_at_once (self);
        if (rc != 0 || self->steps <= caller->limits.batch_items_max) {
            return rc;
        }
    }
    // The count must come before the changes, or a removal between the two would go unnoticed.
    int rc = document_census (caller, path, &self->patch, &self->spans_groups, &self->digest);
    rc = rc == 0 ? s_collect (self) : rc;
    if (rc == 0 && self->top.bytes < path.bytes) { // The patch must begin further up.
        const dt_bytes_t parent = self->top;
        rc = document_census (caller, parent, &self->patch, &self->spans_groups, &self->digest);
        rc = rc == 0 ? s_collect (self) : rc;
        if (rc == 0 && self->top.bytes < parent.bytes) {
            return document_revert_refuse_changed (caller);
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

int document_revert_plan (document_revert_t *self)
{
    self->period.from = self->options.index;
    int rc = self->options.is_undo
                 ? document_revert_undo_read (self)
                 : document_past_choose (self->caller, self->options.path, DOCUMENT_PAST_DIFF,
                                         &self->period.from, NULL);
    rc = rc ? rc : s_plan (self);
    return rc ? rc : document_revert_check_obstacles (self);
}

int document_revert_plan_again (document_revert_t *self)
{
    int rc = document_revert_renames_check (self);
    rc = rc ? rc : s_plan (self);
    return rc ? rc : document_revert_check_obstacles (self);
}
