// Plans the `%types` keys of a restore. A key that is restored gets the type that it had in the backup,
// and a key that stays keeps its present type. Where the saved `%types` keys say just that, they are
// restored like other keys. Elsewhere, the present ones are edited. No value ceases to be secret.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/service/restore/restore_internal.h"
#include "dtkv/service/tree/document_secrets.h"
#include "raft/session/dtkv_path.h"

#define SELF   dt_text (PROTOCOL_TYPES_SELF)
#define SECRET protocol_traits (PROTOCOL_TYPE_TEXT, PROTOCOL_MARK_SECRET)

// The types of one directory.
typedef struct {
    restore_t *restore;
    restore_part_t *part;
    size_t sorted; // So many steps are in path order.
    protocol_types_t saved;
    document_types_t now; // Its prefix is as in the paths of its steps.
    dt_buffer_t path;     // Scratch space.
    bool needs_edit;      // The saved `%types` keys would be wrong for something that stays.
    bool retypes;         // Something changes its type, and nothing else.
    bool inherits;        // The directory is to get the secret mark of one above it in the backup.
} s_merge_t;

static dt_bytes_t s_path (const restore_plan_t *plan, const restore_step_t *step)
{
    return dt_bytes (plan->paths.data + step->path_at, step->path_bytes);
}

// The first step at a path, or NULL.
static restore_step_t *s_find (const s_merge_t *self, dt_bytes_t path)
{
    const restore_plan_t *plan = &self->part->plan;
    restore_step_t *found = NULL;
    for (size_t low = 0, high = self->sorted; low < high;) {
        const size_t middle = low + (high - low) / 2;
        const dt_bytes_t other = s_path (plan, &plan->steps[middle]);
        const int order = dtkv_path_compare (other.data, other.bytes, path.data, path.bytes);
        found = order == 0 ? &plan->steps[middle] : found;
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return found;
}

static restore_step_t *s_find_part (s_merge_t *self, size_t part)
{
    return s_find (self, document_types_path (&self->path, self->now.prefix, part));
}

// As protocol_types_part_fn.
static void s_plan_part (void *user, size_t part, const void *json, size_t bytes)
{
    s_merge_t *self = user;
    restore_step_t *step = s_find_part (self, part);
    if (!step) {
        step = restore_plan_add (&self->part->plan, RESTORE_NOTHING, self->path.data,
                                 self->path.bytes);
    }
    if (part < self->now.indexes.bytes / sizeof step->index) {
        memcpy (&step->index, self->now.indexes.data + part * sizeof step->index,
                sizeof step->index);
    }
    if (!step->owned || dtkv_bytes_compare (step->owned, step->old_bytes, json, bytes) != 0) {
        free (step->owned);
        step->owned = dt_memdup (json, bytes);
        step->value = dt_bytes (step->owned, bytes);
        step->kind = bytes == 0 ? RESTORE_REMOVE : step->index ? RESTORE_SET : RESTORE_CREATE;
        self->restore->emptied += bytes == 0;
    }
}

static void s_deinit (s_merge_t *self)
{
    protocol_types_deinit (&self->saved);
    document_types_deinit (&self->now);
    dt_buffer_deinit (&self->path);
}

// --- the directories of the subtree --------------------------------------------------------------

// Fill both tables from the steps. Returns the number of parts, or 0 if one is not a plain key.
static size_t s_read_steps (s_merge_t *self)
{
    const restore_step_t *end = self->part->plan.steps + self->sorted;
    size_t part = 0;
    for (const restore_step_t *step; (step = s_find_part (self, part)); part++) {
        if (step->directory || (step + 1 < end && step[1].replaces)) {
            return 0;
        }
        if (step->is_types) {
            self->now.table.is_irregular |= self->now.table.parts.bytes != part;
            (void) protocol_types_add_part (&self->now.table, step->owned, step->old_bytes);
        } else if (step->kind != RESTORE_CREATE) {
            return 0;
        }
        if (step->kind != RESTORE_REMOVE && !step->stays && self->saved.parts.bytes == part) {
            (void) protocol_types_add_part (&self->saved, step->value.data, step->value.bytes);
        }
        self->needs_edit |= step->stays;
    }
    return part;
}

// As document_takes_fn.
static bool s_is_restored (void *user, dt_bytes_t name)
{
    s_merge_t *self = user;
    const restore_step_t *step =
        s_find (self, document_types_subject (&self->path, self->now.prefix, name));
    const bool stays = step && step->kind == RESTORE_NOTHING;
    self->needs_edit |= stays;
    self->retypes |= !step;
    return !stays;
}

static bool s_is_removed (s_merge_t *self, dt_bytes_t name)
{
    const restore_step_t *step =
        s_find (self, document_types_subject (&self->path, self->now.prefix, name));
    return self->part->is_unsaved || (step && step->kind == RESTORE_REMOVE);
}

static void s_mark_saved (s_merge_t *self, dt_bytes_t name)
{
    const protocol_traits_t traits = protocol_types_traits (&self->saved, name.data, name.bytes);
    protocol_types_set_traits (&self->saved, name.data, name.bytes, traits | SECRET);
    self->needs_edit |= !(traits & SECRET);
}

// A present mark stays with its key, because it also covers the values in the log.
static void s_keep_marks (s_merge_t *self)
{
    const protocol_types_t *now = &self->now.table;
    for (size_t i = 0; i < now->count; i++) {
        const dt_bytes_t name = dt_bytes (protocol_types_name (now, i), now->items[i].bytes);
        if (now->items[i].marks & PROTOCOL_MARK_SECRET && !s_is_removed (self, SELF) &&
            !s_is_removed (self, name)) {
            s_mark_saved (self, name);
        }
    }
    if (self->inherits) {
        s_mark_saved (self, SELF);
    }
}

static void s_plan_directory (s_merge_t *self)
{
    restore_t *restore = self->restore;
    const size_t bytes_max = restore->caller->limits.value_bytes_max;
    const size_t parts = s_read_steps (self);
    if (parts == 0 && s_find_part (self, 0)) {
        return;
    }
    s_keep_marks (self);
    if (!document_types_merge (&self->now.table, &self->saved, bytes_max, s_is_restored, self)) {
        if (self->needs_edit && parts > 0) {
            service_note_at (restore->caller,
                             restore_step_path (restore, self->part, s_find_part (self, 0)),
                             DOCUMENT_TYPES_UNMERGED);
        }
        return;
    }
    for (size_t part = 0; self->needs_edit && part < parts; part++) {
        restore_step_t *step = s_find_part (self, part);
        self->part->plan.same -= step->kind == RESTORE_NOTHING && !step->stays;
        step->kind = RESTORE_NOTHING;
        step->value = dt_bytes (step->owned, step->old_bytes);
    }
    if (self->needs_edit && self->now.table.has_changed) {
        protocol_types_write (&self->now.table, bytes_max, false, s_plan_part, self);
    }
    for (size_t part = 0; !self->retypes && part < parts; part++) {
        const restore_kind_t kind = s_find_part (self, part)->kind;
        restore->implied += kind == RESTORE_SET || kind == RESTORE_REMOVE;
    }
}

// Whether a removal in the directory of a `%types` key can spoil it: a node drops the type of what it
// removes. A key that is as it was is at risk only where something takes the place of what is removed,
// or if another `%types` key of the directory differs, because the node then deals the types out again.
// `direction` is 1 for the steps after the key, and -1 for those before it.
static bool s_is_disturbed (const restore_plan_t *plan, size_t at, int direction)
{
    const restore_step_t *types = &plan->steps[at];
    const dt_bytes_t prefix = document_prefix (s_path (plan, types));
    for (at += (size_t) direction; at < plan->count; at += (size_t) direction) {
        const restore_step_t *step = &plan->steps[at];
        const dt_bytes_t path = s_path (plan, step);
        if (path.bytes <= prefix.bytes || memcmp (path.data, prefix.data, prefix.bytes) != 0) {
            break;
        }
        const bool removes = types->kind == RESTORE_SET ? step->kind == RESTORE_REMOVE
                                                        : step->kind != RESTORE_NOTHING &&
                                                              (step->replaces || step->is_types);
        if (removes && document_prefix (path).bytes == prefix.bytes) {
            return true;
        }
    }
    return false;
}

static void s_plan_subtree (restore_t *restore, restore_part_t *part, bool inherits)
{
    restore_plan_t *plan = &part->plan;
    const size_t sorted = plan->count;
    dt_buffer_t prefix = {0}; // A copy, because the plan's paths may move.
    for (size_t i = 0; i < sorted; i++) {
        const dt_bytes_t path = s_path (plan, &plan->steps[i]);
        if (document_is_types (path) &&
            document_segment (path).bytes == strlen (PROTOCOL_TYPES_SEGMENT)) {
            dt_buffer_clear (&prefix);
            dt_buffer_append (&prefix, path.data, path.bytes);
            s_merge_t merge = {.restore = restore, .part = part, .sorted = sorted};
            merge.now.prefix = document_prefix (restore_bytes (&prefix));
            merge.inherits = inherits && merge.now.prefix.bytes == 0;
            s_plan_directory (&merge);
            s_deinit (&merge);
        }
    }
    dt_buffer_deinit (&prefix);
    s_merge_t top = {.restore = restore, .part = part, .sorted = sorted, .inherits = true};
    if (inherits && !s_find_part (&top, 0) &&
        !(sorted > 0 && plan->steps->path_bytes == 0 && plan->steps->stays)) {
        s_plan_directory (&top);
    }
    s_deinit (&top);
    for (size_t i = 0; i < sorted; i++) {
        restore_step_t *step = &plan->steps[i];
        step->is_rewritten = step->is_types && step->kind != RESTORE_REMOVE &&
                             (s_is_disturbed (plan, i, 1) || s_is_disturbed (plan, i, -1));
    }
}

// --- a single key --------------------------------------------------------------------------------

static protocol_traits_t s_saved_type (s_merge_t *self, const dtkv_store_t *store,
                                       dt_bytes_t prefix, dt_bytes_t name)
{
    for (size_t part = 0;; part++) {
        const dt_bytes_t path = document_types_path (&self->path, prefix, part);
        const dtkv_node_t *node = dtkv_tree_find (dtkv_store_tree (store), path.data, path.bytes);
        if (!node || dtkv_node_is_directory (node)) {
            return protocol_types_traits (&self->saved, name.data, name.bytes);
        }
        (void) protocol_types_add_part (&self->saved, dtkv_node_value (node), node->value_bytes);
    }
}

bool restore_types_is_below_secret (const dtkv_store_t *store, dt_bytes_t path)
{
    bool is_secret = false;
    for (; !is_secret && path.bytes > 0; path = document_directory (document_prefix (path))) {
        s_merge_t above = {0};
        is_secret = s_saved_type (&above, store, document_prefix (path), SELF) & SECRET;
        s_deinit (&above);
    }
    return is_secret;
}

// Whether a directory above the subtree is secret in the backup, but none above its destination is.
static bool s_inherits (const restore_t *restore, const restore_piece_t *piece)
{
    const bool was_secret =
        piece->was_secret_outside || (piece->from.bytes == restore->from.bytes &&
                                      restore_types_is_below_secret (piece->store, restore->from));
    document_secrets_t secrets = {.lookup.caller = restore->caller};
    const bool inherits = was_secret && !document_secrets_covers (
                                            &secrets, document_prefix (restore_bytes (&piece->to)));
    document_secrets_deinit (&secrets);
    return inherits;
}

// Its type is in the directory above the subtree.
static int s_plan_key (restore_t *restore, restore_part_t *part, const restore_piece_t *piece)
{
    service_caller_t *caller = restore->caller;
    restore_plan_t *plan = &part->plan;
    const dt_bytes_t to = restore_bytes (&piece->to), name = document_segment (to);
    s_merge_t self = {.restore = restore,
                      .part = part,
                      .now = {.prefix = document_prefix (to), .group = part->group}};
    const dt_bytes_t from = restore_bytes (&piece->from);
    const protocol_traits_t type =
        s_saved_type (&self, piece->store, document_prefix (from), document_segment (from)) |
        (s_inherits (restore, piece) ? SECRET : 0);
    const size_t before = plan->count;
    dt_result_t *result = NULL;
    const int code = document_types_read (&self.now, caller, &result);
    const int rc = code ? caller->fail (caller, to, code, result) : 0;
    if (rc == 0 && self.now.is_denied) {
        service_note_at (caller, to, "may get another type, because you may not read %types");
    } else if (rc == 0 && (self.saved.is_irregular ||
                           !protocol_types_is_editable (&self.now.table, name.bytes,
                                                        caller->limits.value_bytes_max))) {
        service_note_at (caller, to,
                         "may get another type, because %types is malformed or too large");
    } else if (rc == 0) {
        const protocol_traits_t old =
            protocol_types_traits (&self.now.table, name.data, name.bytes);
        protocol_types_set_traits (&self.now.table, name.data, name.bytes, type | (old & SECRET));
    }
    if (self.now.table.has_changed) {
        protocol_types_write (&self.now.table, caller->limits.value_bytes_max, false, s_plan_part,
                              &self);
    }
    part->beside = plan->count - before;
    for (size_t i = before; before > 0 && i < plan->count; i++) {
        restore->implied += plan->steps[i].kind != RESTORE_CREATE;
    }
    dt_result_free (&result);
    s_deinit (&self);
    return rc;
}

int restore_types_plan (restore_t *self, restore_part_t *part, const restore_piece_t *piece)
{
    const bool is_directory = piece->top && piece->top->flags == DTKV_NODE_DIRECTORY;
    s_plan_subtree (self, part, is_directory && s_inherits (self, piece));
    const bool is_plain_key = piece->top && piece->top->flags == 0;
    return is_plain_key && part->plan.obstacles_count == 0 ? s_plan_key (self, part, piece) : 0;
}
