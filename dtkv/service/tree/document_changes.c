#include "dtkv/service/tree/document_changes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_escape.h"
#include "base/dt_memory.h"
#include "dtkv/service/config/config_format.h"
#include "dtkv/service/config/config_keys.h"
#include "dtkv/service/config/config_order.h"
#include "dtkv/service/config/config_repeats.h"
#include "dtkv/service/config/config_secrets.h"
#include "dtkv/service/tree/document_types.h"

enum { PATH_SHOWN_MAX = 200 };

typedef struct {
    document_changes_t *changes;
    dt_buffer_t kept; // The addresses of the values that s_merge has added, as uintptr_t.
} s_flattening_t;

static int s_refuse (config_error_t *error, dt_bytes_t path, const char *why)
{
    dt_buffer_t shown = {0};
    path = path.bytes > 0 ? path : dt_text ("the subtree");
    dt_escape (&shown, path.data, path.bytes < PATH_SHOWN_MAX ? path.bytes : PATH_SHOWN_MAX, "");
    (void) snprintf (error->text, sizeof error->text, "%.*s %s", (int) shown.bytes,
                     (const char *) shown.data, why);
    dt_buffer_deinit (&shown);
    return DT_ERR_INVALID;
}

// Add to the document's maps what only the stored ones have. CONFIG_DEPTH_MAX bounds the recursion.
static int s_merge (config_value_t *value, const config_value_t *stored, dt_buffer_t *kept,
                    config_error_t *error)
{
    int rc = 0;
    const size_t own_count = value->count;
    if (stored->count > 0 && stored->type != value->type) {
        dt_buffer_t path = {0};
        config_value_path (stored, &path);
        rc = s_refuse (
            error, dt_bytes (path.data, path.bytes),
            stored->type == CONFIG_MAP
                ? "is a map in the store but not in the file; only apply --prune replaces it"
                : "is a list in the store but not in the file; only apply --prune replaces it");
        dt_buffer_deinit (&path);
    }
    if (stored->type == value->type && !(value->marks & CONFIG_DIALECT_MARKS)) {
        value->marks |= stored->marks & CONFIG_DIALECT_MARKS; // The keys that stay are in it.
    }
    for (size_t i = 0; rc == 0 && stored->type == CONFIG_MAP && i < stored->count; i++) {
        const config_value_t *child = stored->children[i];
        config_value_t *own = config_value_find (value, child->name, child->name_bytes);
        if (own) {
            rc = s_merge (own, child, kept, error);
        } else {
            const uintptr_t address = (uintptr_t) config_value_put (
                value, child->name, child->name_bytes, config_value_copy (child));
            // A repeated section may have lost lines to config_repeats_drop, so it is compared.
            const bool is_repeat = value->marks & CONFIG_DIALECT_MARKS &&
                                   child->type == CONFIG_MAP && strchr (child->name, '~');
            dt_buffer_append (kept, &address, is_repeat ? 0 : sizeof address);
        }
    }
    if (rc == 0 && value->count > own_count) {
        config_order_merge (value, own_count, stored);
    }
    return rc;
}

static bool s_add_order (document_changes_t *self, const config_value_t *stored,
                         const config_value_t *map)
{
    dt_buffer_t path = {0}, names = {0};
    config_value_path (stored, &path);
    config_order_print (map, &names);
    const document_entry_t entry = {dt_bytes (path.data, path.bytes),
                                    dt_bytes (names.data, names.bytes), CONFIG_MAP,
                                    .is_directory = true};
    const bool fits = document_entries_add (&self->orders, entry, self->room);
    dt_buffer_deinit (&path);
    dt_buffer_deinit (&names);
    return fits;
}

// False if the room is exceeded.
static bool s_find_orders (document_changes_t *self, const config_value_t *value,
                           const config_value_t *stored)
{
    bool fits = !stored || !config_order_differs (value, stored) ||
                (s_add_order (self, stored, stored) && s_add_order (self, stored, value));
    for (size_t i = 0; fits && stored && i < value->count; i++) {
        const config_value_t *child = value->children[i];
        fits =
            child->count == 0 ||
            s_find_orders (self, child, config_value_find (stored, child->name, child->name_bytes));
    }
    return fits;
}

static int s_compare_addresses (const void *one, const void *other)
{
    const uintptr_t a = *(const uintptr_t *) one, b = *(const uintptr_t *) other;
    return (a > b) - (a < b);
}

static int s_want (void *context, const config_key_t *key, const config_value_t *value)
{
    const s_flattening_t *self = context;
    const uintptr_t address = (uintptr_t) value;
    const document_entry_t entry = {
        .path = dt_bytes (key->path, key->path_bytes),
        .value = dt_bytes (key->value, key->value_bytes),
        .type = value ? value->type : CONFIG_TEXT,
        .line = value ? value->line : 0,
        .is_directory = key->is_directory,
        .is_kept = self->kept.bytes > 0 &&
                   bsearch (&address, self->kept.data, self->kept.bytes / sizeof address,
                            sizeof address, s_compare_addresses),
    };
    return document_entries_add (&self->changes->wanted, entry, self->changes->room)
               ? 0
               : DT_ERR_TOO_BIG;
}

// Give the entries the types of the document that was built from them.
static void s_note_types (document_entries_t *stored, const config_value_t *value,
                          dt_buffer_t *path)
{
    if (value->type != CONFIG_TEXT && value->type != CONFIG_MAP) {
        dt_buffer_clear (path);
        config_value_path (value, path);
        document_entry_t *entry =
            document_entries_find (stored, dt_bytes (path->data, path->bytes));
        if (entry) {
            entry->type = value->type;
        }
    }
    for (size_t i = 0; i < value->count; i++) {
        s_note_types (stored, value->children[i], path);
    }
}

static int s_flatten (document_changes_t *self, document_entries_t *stored,
                      config_value_t *document, bool prune, bool keeps_order, config_error_t *error)
{
    s_flattening_t flattening = {.changes = self};
    config_value_t *existing = NULL;
    int rc = document_entries_document (stored, &existing, error);
    if (rc == 0) {
        dt_buffer_t path = {0};
        s_note_types (stored, existing, &path);
        dt_buffer_deinit (&path);
    }
    config_order_keep (document, existing, keeps_order);
    config_repeats_share_secrets (document, existing);
    config_secrets_follow (document, existing);
    config_repeats_drop (prune ? NULL : existing, document);
    // Pruning needs nothing of what is stored, so it also repairs a malformed subtree.
    rc = prune ? 0 : rc ? rc : s_merge (document, existing, &flattening.kept, error);
    if (flattening.kept.bytes > 0) {
        qsort (flattening.kept.data, flattening.kept.bytes / sizeof (uintptr_t), sizeof (uintptr_t),
               s_compare_addresses);
    }
    rc = rc ? rc : s_find_orders (self, document, existing) ? 0 : DT_ERR_TOO_BIG;
    rc = rc ? rc : s_want (&flattening, &(config_key_t){.is_directory = true}, document);
    rc = rc ? rc : config_flatten (document, existing, s_want, &flattening);
    config_value_destroy (&existing);
    dt_buffer_deinit (&flattening.kept);
    return rc;
}

// Adds the types of temporary keys to the wanted `%types` keys.
typedef struct {
    document_changes_t *changes;
    dt_buffer_t prefix;       // Of the present directory.
    dt_buffer_t path;         // Scratch space.
    document_entries_t added; // New `%types` keys. They join the sorted entries at the end.
    bool fits;
} s_retyping_t;

static dt_bytes_t s_part_path (s_retyping_t *self, size_t part)
{
    return document_types_path (&self->path, dt_bytes (self->prefix.data, self->prefix.bytes),
                                part);
}

static void s_read_types (s_retyping_t *self, const document_entries_t *entries,
                          protocol_types_t *table)
{
    for (const document_entry_t *part;
         (part = document_entries_find (entries, s_part_path (self, table->parts.bytes)));) {
        (void) protocol_types_add_part (table, part->value.data, part->value.bytes);
    }
}

static void s_add_part (void *user, size_t part, const void *json, size_t bytes)
{
    s_retyping_t *self = user;
    const document_entry_t entry = {s_part_path (self, part), dt_bytes (json, bytes),
                                    .type = CONFIG_TEXT};
    document_entries_t *wanted = &self->changes->wanted;
    document_entry_t *old = document_entries_find (wanted, entry.path);
    self->fits &= old ? document_entries_replace (wanted, old, entry, self->changes->room)
                      : document_entries_add (&self->added, entry, self->changes->room);
}

static void s_retype (s_retyping_t *self, const document_entries_t *stored, size_t place)
{
    const dt_bytes_t directory = stored->items[place].path;
    protocol_types_t before = {0}, after = {0};
    dt_buffer_clear (&self->prefix);
    dt_buffer_append (&self->prefix, directory.data, directory.bytes);
    dt_buffer_append (&self->prefix, ".", directory.bytes > 0);
    s_read_types (self, stored, &before);
    s_read_types (self, &self->changes->wanted, &after);
    for (size_t i = place + 1; before.count > 0 && i < stored->count &&
                               document_entry_covers (&stored->items[place], stored->items[i].path);
         i++) {
        const document_entry_t *key = &stored->items[i];
        const char *name = (const char *) key->path.data + self->prefix.bytes;
        const size_t bytes = key->path.bytes - self->prefix.bytes;
        const protocol_traits_t traits =
            key->is_foreign ? protocol_types_traits (&before, name, bytes) : 0;
        if (traits != 0) {
            protocol_types_set_traits (&after, name, bytes, traits);
        }
    }
    if (after.has_changed) {
        protocol_types_write (&after, SIZE_MAX, true, s_add_part, self);
    }
    protocol_types_deinit (&before);
    protocol_types_deinit (&after);
}

// Temporary keys stay, so their types must stay too.
static int s_keep_foreign_types (document_changes_t *self, const document_entries_t *stored)
{
    s_retyping_t retyping = {.changes = self, .fits = true};
    for (size_t i = 0; i < stored->count; i++) {
        if (stored->items[i].holds_foreign) {
            s_retype (&retyping, stored, i);
        }
    }
    for (size_t i = 0; i < retyping.added.count; i++) {
        retyping.fits &= document_entries_add (&self->wanted, retyping.added.items[i], self->room);
    }
    if (retyping.added.count > 0) {
        document_entries_sort (&self->wanted);
    }
    document_entries_deinit (&retyping.added);
    dt_buffer_deinit (&retyping.prefix);
    dt_buffer_deinit (&retyping.path);
    return retyping.fits ? 0 : DT_ERR_TOO_BIG;
}

static bool s_has_same_value (const document_entry_t *one, const document_entry_t *other)
{
    return one->value.bytes == other->value.bytes &&
           memcmp (one->value.data, other->value.data, one->value.bytes) == 0;
}

// Note the changes at one path.
static int s_compare_pair (document_changes_t *self, document_change_t pair, config_error_t *error)
{
    const document_entry_t *before = pair.before, *after = pair.after;
    if (before && before->is_foreign) {
        return after ? s_refuse (
                           error, before->path,
                           "is in the file, but in the store it is temporary, a lock or a topic")
                     : 0;
    }
    if (before && after && before->is_directory == after->is_directory) {
        if (before->type != after->type || !s_has_same_value (before, after)) {
            self->changes[self->count++] = pair;
        }
        return 0;
    }
    if (before && before->holds_foreign) {
        // The directory has to stay. In a list it would be an extra element.
        const document_entry_t *parent = document_entries_parent (&self->wanted, before->path);
        return after || (parent && parent->type == CONFIG_LIST)
                   ? s_refuse (
                         error, before->path,
                         "cannot be removed, because it holds a temporary key, a lock or a topic")
                   : 0;
    }
    if (before) {
        self->changes[self->count++] = (document_change_t){.before = before};
    }
    if (after) {
        self->changes[self->count++] = (document_change_t){.after = after};
    }
    return 0;
}

static int s_compare (document_changes_t *self, const document_entries_t *stored,
                      config_error_t *error)
{
    const document_entries_t *wanted = &self->wanted;
    const document_entry_t *kept = NULL;
    int rc = 0;
    self->changes = dt_zalloc (stored->count + wanted->count, sizeof *self->changes);
    for (size_t i = 0, j = 0; rc == 0 && (i < stored->count || j < wanted->count);) {
        const int order = i == stored->count ? 1
                          : j == wanted->count
                              ? -1
                              : document_entry_compare (&stored->items[i], &wanted->items[j]);
        const dt_bytes_t path = order <= 0 ? stored->items[i].path : wanted->items[j].path;
        kept = order >= 0 && wanted->items[j].is_kept ? &wanted->items[j] : kept;
        const document_change_t pair = {order <= 0 ? &stored->items[i++] : NULL,
                                        order >= 0 ? &wanted->items[j++] : NULL, false};
        if (!document_entry_covers (kept, path)) {
            rc = s_compare_pair (self, pair, error);
        }
    }
    return rc;
}

static bool s_shrinks (const document_change_t *change)
{
    return change->before && change->after->value.bytes < change->before->value.bytes;
}

// What frees space comes first, so that a quota refuses only a result that does not fit.
static void s_make_items (document_changes_t *self)
{
    const document_change_t *end = self->changes + self->count;
    const document_entry_t *removed = NULL;
    dt_patch_item_t *item = self->items = dt_zalloc (self->count + 1, sizeof *item);
    for (const document_change_t *change = self->changes; change < end; change++) {
        if (!change->after && !document_entry_covers (removed, change->before->path)) {
            removed = change->before;
            *item++ = (dt_patch_item_t){.action = DT_PATCH_REMOVE_TREE, .path = removed->path};
        } else if (change->after && s_shrinks (change)) {
            *item++ = (dt_patch_item_t){DT_PATCH_PUT, change->after->path, change->after->value};
        }
    }
    for (const document_change_t *change = self->changes; change < end; change++) {
        const document_entry_t *after = change->after;
        if (after && !s_shrinks (change) &&
            !(change->before && s_has_same_value (change->before, after))) {
            *item++ = (dt_patch_item_t){after->is_directory ? DT_PATCH_MKDIR : DT_PATCH_PUT,
                                        after->path, after->value};
        }
    }
    self->item_count = (size_t) (item - self->items);
    dt_assert (self->item_count <= self->count);
}

int document_changes_init (document_changes_t *self, document_entries_t *stored,
                           config_value_t *document, bool prune, bool keeps_order,
                           const service_room_t *room, config_error_t *error)
{
    dt_assert (config_value_is_container (document));
    *self = (document_changes_t){.room = room};
    int rc = s_flatten (self, stored, document, prune, keeps_order, error);
    if (rc == 0) {
        document_entries_sort (&self->wanted);
        rc = s_keep_foreign_types (self, stored);
        rc = rc ? rc : s_compare (self, stored, error);
    }
    if (rc == 0) {
        s_make_items (self);
    }
    return rc;
}

void document_changes_deinit (document_changes_t *self)
{
    document_entries_deinit (&self->wanted);
    document_entries_deinit (&self->orders);
    free (self->changes);
    free (self->items);
}
