// A revert is one transaction that is made from the differences. document_revert_send.c sends it.
//
// What was created goes first, the deepest first, so that a directory which has got a new child since
// makes the whole fail.
//
// The kept versions are asked first, and then the history. A patch takes the place of the transaction
// if there is a message, or if the revert is too large for a transaction. A revert in parts is several.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/service/tree/document_entries.h"
#include "dtkv/service/tree/document_etcd_users.h"
#include "dtkv/service/tree/document_log.h"
#include "dtkv/service/tree/document_past.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "dtkv/service/tree/document_secrets.h"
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
        document_skipped_add ((was | is) & DT_NODE_TOPIC ? &self->topics : &self->left, path);
        document_map_set (&self->skipped, path, json_integer (is));
        if (item->has_after) {
            s_keep_parents (self, path);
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
    const bool keeps_value = self->options.keeps_values || document_is_types (path);
    self->changes[self->count++] = (document_revert_change_t){
        s_copy (path), s_copy_state (item->has_after, &item->after, keeps_value),
        s_copy_state (item->has_before, &item->before, true), item->after.meta.modify_index};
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

// Old rules would let revoked keys and users in again, so they go back only if the revert names them.
static bool s_is_rule (const document_revert_t *self, const dt_diff_item_t *item)
{
    const dt_bytes_t path = item->path;
    static const char *const tops[] = {DTKV_ACCESS_PATH, PROTOCOL_QUOTA_PATH};
    bool is =
        path.bytes > self->options.path.bytes &&
        (document_is_etcd_users (item->before.value) || document_is_etcd_users (item->after.value));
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
    if (s_is_rule (self, item)) {
        self->skips_rules = true;
        if (item->has_after) {
            s_keep_parents (self, item->path);
        }
        return 0;
    }
    if (item->has_after && document_is_etcd_users (item->after.value)) {
        return document_refuse_etcd_users (self->caller, item->path);
    }
    const service_room_t *room = self->caller->room;
    self->seen++;
    self->seen_bytes += item->path.bytes + (item->has_before ? item->before.value.bytes : 0) +
                        (item->has_after ? item->after.value.bytes : 0);
    if (self->options.keeps_values &&
        (self->seen > room->count_max || self->seen_bytes > room->bytes_max)) {
        return service_refuse (
            self->caller, SERVICE_TOO_BIG,
            "the differences have more than %s; revert smaller subtrees one by one, or use dtctl "
            "revert --in-parts",
            room->text);
    }
    self->write_bytes += item->path.bytes - self->options.path.bytes + item->before.value.bytes;
    if (!self->options.is_in_parts && (self->count > DT_PATCH_ITEMS_MAX ||
                                       self->write_bytes > self->caller->limits.frame_bytes_max)) {
        return document_revert_refuse_size (self->caller);
    }
    const int rc =
        service_reserve (self->caller, document_entries_cost (self->seen, self->seen_bytes) +
                                           document_retypes_cost_max (room));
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
        document_secrets_recall (&secrets, self->options.index);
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
    json_t *maps[] = {self->created,       self->sources, self->lost_paths,  self->lost_parents,
                      self->untyped,       self->kinds,   self->directories, self->children,
                      self->missing,       self->moved,   self->skipped,     self->mounts,
                      self->reach.left_out};
    for (size_t i = 0; i < sizeof maps / sizeof (json_t *); i++) {
        json_decref (maps[i]);
    }
    for (size_t i = 0; i < self->count; i++) {
        document_revert_change_free (&self->changes[i]);
    }
    free (self->changes);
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
                                .stamp = self->stamp,
                                .reach.is_exact = true,
                                .is_kept = is_kept,
                                .top = self->options.path};
}

static int s_read_history (document_revert_t *self)
{
    dt_diff_range_t range = {.from_index = self->options.index};
    s_restart (self, false);
    s_find_mounts (self);
    const int rc = document_diff_each (self->caller, self->options.path, DT_META, &range,
                                       &self->reach, s_admit, self);
    json_t *left_out = self->reach.left_out;
    for (void *at = json_object_iter (left_out); at; at = json_object_iter_next (left_out, at)) {
        document_map_set (&self->skipped, document_map_name (at), json_true ());
        s_keep_parents (self, document_map_name (at));
    }
    return rc ? rc : document_revert_check_newcomers (self);
}

static int s_collect (document_revert_t *self)
{
    const dt_bytes_t path = self->options.path;
    dt_versions_diff_t diff = {.index = self->options.index,
                               .is_undo = self->options.is_undo,
                               .merges_types = !document_is_types (path)};
    s_restart (self, true);
    int rc = protocol_past_is_marked (diff.index)
                 ? DOCUMENT_NONE_KEPT
                 : document_diff_each_kept (self->caller, path, diff, self->options.skips_lost,
                                            s_admit, self);
    const bool keeps_versions = rc != DOCUMENT_NONE_KEPT;
    if (rc == DOCUMENT_SKIP_LOST) {
        diff.reports_lost = true;
        s_restart (self, true);
        rc = document_diff_each_kept (self->caller, path, diff, false, document_revert_note_lost,
                                      self);
        rc = rc ? rc : document_diff_each_kept (self->caller, path, diff, false, s_admit, self);
    } else if (rc < 0) {
        rc = s_read_history (self);
    }
    self->keeps_versions = keeps_versions;
    if (rc == 0 && diff.is_undo && self->count > 0) {
        rc = document_revert_moves_restore (self);
    }
    rc = rc == 0 ? document_revert_types_finish (self) : rc;
    self->steps = self->count; // Each change has a condition.
    document_step_t step;
    for (size_t place = 0; document_revert_next_step (self, &place, &step);) {
        self->steps++;
    }
    return rc;
}

uint64_t document_revert_fingerprint (const document_revert_t *self)
{
    uint64_t hash = protocol_past_time_ms (self->options.index); // `20m ago` changes by itself.
    for (size_t i = 0; i < self->count; i++) {
        const document_revert_change_t *change = &self->changes[i];
        hash += dt_hash64 (change->path.data, change->path.bytes, change->modify_index);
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
        free (*self_p);
        *self_p = NULL;
    }
}

static bool s_take_index (void *user, const dt_version_t *version)
{
    *(uint64_t *) user = version->index;
    return false;
}

// If the log from the write's index does not begin with that write, it has changed nothing at the path.
static int s_find_stamp (document_revert_t *self, dt_bytes_t path, bool *is_found)
{
    uint64_t index = 0;
    document_log_t log = {self->caller,          path,
                          s_take_index,          &index,
                          .may_be_hidden = true, .cursor.index = self->options.index};
    int rc;
    do { // A page is empty while it passes over the changes of a part that has just left.
        rc = document_log_page (&log);
    } while (rc == 0 && log.has_more && log.cursor.path.bytes > 0);
    *is_found = index == self->options.index || !log.is_kept;
    self->stamp = index == self->options.index && log.stamp != index ? log.stamp : 0;
    dt_result_free (&log.result);
    return rc;
}

// The write may have changed only the type of the path, which is kept in the directory above.
static int s_place_undo (document_revert_t *self)
{
    const dt_bytes_t path = self->options.path;
    bool is_found;
    const int rc = s_find_stamp (self, path, &is_found);
    return rc || is_found
               ? rc
               : s_find_stamp (self, document_directory (document_prefix (path)), &is_found);
}

static int s_plan (document_revert_t *self)
{
    service_caller_t *caller = self->caller;
    const dt_bytes_t path = self->options.path;
    const int failure =
        self->options.is_undo
            ? s_place_undo (self)
            : document_past_choose (caller, path, DOCUMENT_PAST_DIFF, &self->options.index, NULL);
    if (failure != 0) {
        return failure;
    }
    if (self->patch.message.bytes == 0 && !self->options.is_in_parts) {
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
    const int rc = s_plan (self);
    return rc ? rc : document_revert_check_obstacles (self);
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
        rc = document_census (self->caller, path, &census, NULL, NULL);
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
