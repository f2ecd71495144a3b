#include "dtkv/core/ops/dtkv_types.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/tracks/dtkv_tracks.h"
#include "dtkv/core/ops/dtkv_types_private.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_types.h"

// All but the last decide results, so they are a part of the state machine. The work also bounds the
// memory of an entry's tables.
enum {
    WORK_MAX = 32 << 20,
    DIRECTORY_WORK = 128, // Beside the bytes of its types.
    NAME_WORK = 64,       // The most that a name takes in a table, beside its bytes.
    NAMES_MAX = 250000,   // Of one directory.
    SEGMENT_BYTES = sizeof "%types00000" - 1, // No part gets a longer name.
    NS_PER_BYTE = 4,
};

// What an entry knows about the types of one directory.
typedef struct {
    protocol_types_t table;
    // Not 0: the directory had so many parts, which were not read. The table then lists the names that the
    // entry has removed: all of them in its order, and those of keys also as nulls.
    size_t unread_parts;
    protocol_types_t secrets; // Lists the secret keys that have gone, once the types are read.
} s_open_t;

void dtkv_types_charge (dtkv_types_t *self, uint64_t work)
{
    self->work += work;
    raft_pacer_charge (self->tree->pacer, work * NS_PER_BYTE);
}

bool dtkv_types_is_exhausted (const dtkv_types_t *self)
{
    return self && self->work > WORK_MAX;
}

static dtkv_node_t *s_child (const dtkv_directory_t *directory, const void *name, size_t bytes)
{
    dtkv_position_t at;
    return directory && dtkv_order_find (&directory->children, name, bytes, &at)
               ? dtkv_order_at (&directory->children, at)
               : NULL;
}

static dtkv_node_t *s_part (const dtkv_directory_t *directory, size_t part)
{
    if (part == 0) {
        return s_child (directory, PROTOCOL_TYPES_SEGMENT, strlen (PROTOCOL_TYPES_SEGMENT));
    }
    dt_buffer_t name = {0};
    protocol_types_append_segment (&name, part);
    dtkv_node_t *node = s_child (directory, name.data, name.bytes);
    dt_buffer_deinit (&name);
    return node;
}

dtkv_directory_t *dtkv_types_directory (const dtkv_types_t *self, const uint8_t *path, size_t bytes)
{
    const dtkv_node_t *node = dtkv_tree_find (self->tree, path, bytes);
    return node && dtkv_node_is_directory (node) && !dtkv_node_refusal (node)
               ? dtkv_node_directory (node)
               : NULL;
}

// Replace the buffer's content by what the paths below a directory begin with.
static msgpack_slice_t s_prefix (dt_buffer_t *buffer, const uint8_t *path, size_t bytes)
{
    dt_buffer_clear (buffer);
    dt_buffer_append (buffer, path, bytes);
    dt_buffer_append (buffer, ".", bytes > 0);
    return (msgpack_slice_t){buffer->data, buffer->bytes};
}

static s_open_t *s_of_row (const dtkv_row_t *row)
{
    s_open_t *open;
    memcpy (&open, dtkv_row_data (row, 0).data, sizeof (s_open_t *));
    return open;
}

static void s_keep (dtkv_types_t *self, dtkv_rows_t *rows, const dt_buffer_t *key, s_open_t *open)
{
    self->work += key->bytes;
    dtkv_rows_put (rows, (msgpack_slice_t){key->data, key->bytes},
                   (dtkv_row_value_t){.data = {(uint8_t *) &open, sizeof (s_open_t *)}});
}

static void s_close (dtkv_rows_t *rows, const dtkv_row_t *row)
{
    s_open_t *open = s_of_row (row);
    protocol_types_deinit (&open->table);
    protocol_types_deinit (&open->secrets);
    free (open);
    dtkv_rows_remove (rows, row);
}

static void s_read (dtkv_types_t *self, const dtkv_directory_t *directory, protocol_types_t *table)
{
    const dtkv_node_t *part;
    table->count_max = NAMES_MAX;
    dtkv_types_charge (self, DIRECTORY_WORK);
    while (!table->is_irregular && !protocol_types_is_too_large (table) &&
           (part = s_part (directory, table->parts.bytes))) {
        table->is_irregular = part->flags != 0;
        (void) protocol_types_add_part (table, dtkv_node_value (part), part->value_bytes);
        dtkv_types_charge (self, part->value_bytes);
    }
    self->work += table->count * NAME_WORK;
}

// Only the etcd gateway tracks a directory, and for its clients `%types` is a key like any other.
static bool s_has_types (const dtkv_types_t *self, const uint8_t *path, size_t bytes)
{
    return (bytes == 0 || *path != '@') &&
           dtkv_tracks_find (self->tree->tracks, protocol_changed_id (path, bytes)).index == 0;
}

// A name keeps its place in the order if the same entry uses it again, as when a key becomes a directory.
static void s_leave_order (protocol_types_t *table, const uint8_t *name, size_t bytes)
{
    protocol_types_item_t *item = table ? protocol_types_find (table, name, bytes) : NULL;
    if (item && item->rank > 0) {
        item->is_removed = true;
    }
}

// Take a key that goes out of types that have been read. Accepts NULL.
static void s_unlist (const dtkv_types_t *self, s_open_t *open, const uint8_t *name, size_t bytes)
{
    if (!open || !protocol_types_is_editable (&open->table, 0, self->limits->value_bytes_max)) {
        return;
    }
    if (self->carries_marks && protocol_types_traits (&open->table, name, bytes) & SECRET) {
        protocol_types_append (&open->secrets, name, bytes);
    }
    protocol_types_set_traits (&open->table, name, bytes, 0);
}

// The number of a directory's parts if removed names are to be cut out of them, and otherwise 0.
static size_t s_count_large_parts (dtkv_types_t *self, const dtkv_directory_t *directory)
{
    protocol_types_t size = {0}; // Only its figures are set.
    for (const dtkv_node_t *part; (part = s_part (directory, size.parts.bytes));) {
        size.parts.bytes++;
        size.read_bytes += part->value_bytes;
        if (part->flags != 0 || protocol_types_is_too_large (&size)) {
            return 0;
        }
    }
    if (size.read_bytes < DTKV_TYPES_LARGE_BYTES) {
        return 0;
    }
    self->work += DIRECTORY_WORK + size.read_bytes;
    return size.parts.bytes;
}

// Read the types after all, and repeat the removals in them.
static void s_catch_up (dtkv_types_t *self, const dtkv_directory_t *directory, s_open_t *open)
{
    protocol_types_t removed = open->table;
    *open = (s_open_t){0};
    s_read (self, directory, &open->table);
    const bool is_editable =
        protocol_types_is_editable (&open->table, 0, self->limits->value_bytes_max);
    for (size_t i = 0; is_editable && i < removed.count; i++) {
        const uint8_t *name = protocol_types_name (&removed, i);
        s_leave_order (&open->table, name, removed.items[i].bytes);
        if (removed.items[i].type == PROTOCOL_TYPE_NULL) {
            s_unlist (self, open, name, removed.items[i].bytes);
        }
    }
    protocol_types_deinit (&removed);
}

typedef enum { S_TO_REMOVE, S_TO_READ, S_TO_ADD } s_purpose_t;

// For the directory with the first `bytes` of a path, which need not exist yet. NULL if it cannot have
// types, or has none and is not to get any.
static s_open_t *s_find (dtkv_types_t *self, const dtkv_directory_t *directory, const uint8_t *path,
                         size_t bytes, s_purpose_t purpose)
{
    if (!self || (purpose != S_TO_ADD && self->open.bytes == 0 && !s_part (directory, 0))) {
        return NULL;
    }
    if (!s_has_types (self, path, bytes)) {
        return NULL;
    }
    dt_buffer_t key = {0};
    s_prefix (&key, path, bytes);
    protocol_types_append_segment (&key, 0);
    const dtkv_row_t *row = dtkv_rows_get (&self->open, (msgpack_slice_t){key.data, key.bytes});
    s_open_t *open = row ? s_of_row (row) : NULL;
    if (!open && (purpose == S_TO_ADD || s_part (directory, 0))) {
        open = dt_zalloc (1, sizeof *open);
        if (purpose == S_TO_REMOVE && self->tree->splices_types) {
            open->unread_parts = s_count_large_parts (self, directory);
        }
        if (open->unread_parts == 0) {
            s_read (self, directory, &open->table);
        }
        s_keep (self, &self->open, &key, open);
    } else if (open && open->unread_parts > 0 && purpose != S_TO_REMOVE) {
        s_catch_up (self, directory, open);
    }
    dt_buffer_deinit (&key);
    return open;
}

// As s_find, but the types have been read, and it is also NULL if they are left alone.
static protocol_types_t *s_open (dtkv_types_t *self, const dtkv_directory_t *directory,
                                 const uint8_t *path, size_t bytes, bool adds)
{
    s_open_t *open = s_find (self, directory, path, bytes, adds ? S_TO_ADD : S_TO_READ);
    dt_assert (self || !open);
    return open && protocol_types_is_editable (&open->table, 0, self->limits->value_bytes_max)
               ? &open->table
               : NULL;
}

bool dtkv_types_are_all (dtkv_types_t *self, const dtkv_directory_t *directory,
                         const dtkv_path_t *path)
{
    const protocol_types_t *table = s_open (self, directory, path->data, path->bytes, false);
    if (!table || directory->descendants > table->parts.bytes) {
        return false;
    }
    size_t count = 0;
    for (const dtkv_node_t *part; (part = s_part (directory, count)) && part->flags == 0;) {
        dtkv_types_charge (self, DIRECTORY_WORK);
        count++;
    }
    return count == directory->descendants;
}

// What was read at and below a directory follows it to `to`, or goes with it if that is NULL.
static void s_follow (dtkv_types_t *self, const dtkv_path_t *from, const dtkv_path_t *to)
{
    if (!self || self->open.bytes == 0) {
        return;
    }
    dt_buffer_t buffer = {0}, key = {0};
    const msgpack_slice_t prefix = s_prefix (&buffer, from->data, from->bytes);
    for (const dtkv_row_t *row; (row = dtkv_rows_from (&self->open, prefix, prefix.bytes));) {
        dtkv_types_charge (self, DIRECTORY_WORK);
        if (!to) {
            s_close (&self->open, row);
            continue;
        }
        s_open_t *open = s_of_row (row);
        s_prefix (&key, to->data, to->bytes);
        dt_buffer_append (&key, dtkv_row_key (row).data + prefix.bytes,
                          row->name_bytes - prefix.bytes);
        dtkv_rows_remove (&self->open, row);
        s_keep (self, &self->open, &key, open);
    }
    dt_buffer_deinit (&buffer);
    dt_buffer_deinit (&key);
}

static protocol_traits_t s_get (dtkv_types_t *self, const dtkv_node_t *node,
                                const dtkv_path_t *path)
{
    const protocol_types_t *table =
        dtkv_node_is_directory (node)
            ? NULL
            : s_open (self, node->parent, path->data, path->parent_bytes, false);
    return table ? protocol_types_traits (table, dtkv_node_name (node), node->name_bytes) : 0;
}

static void s_set (dtkv_types_t *self, const dtkv_directory_t *parent, const dtkv_path_t *path,
                   protocol_traits_t traits)
{
    protocol_types_t *table = s_open (self, parent, path->data, path->parent_bytes, traits != 0);
    if (table) {
        protocol_types_set_traits (table, dtkv_path_name (path), dtkv_path_name_bytes (path),
                                   traits);
    }
}

protocol_traits_t dtkv_types_traits_in (dtkv_types_t *self, const uint8_t *path, size_t bytes,
                                        const void *name, size_t name_bytes)
{
    const s_open_t *open =
        s_find (self, dtkv_types_directory (self, path, bytes), path, bytes, S_TO_READ);
    return open ? protocol_types_traits (&open->table, name, name_bytes) : 0;
}

// Mark a name as secret. Accepts NULL.
static void s_mark (protocol_types_t *table, const void *name, size_t bytes)
{
    if (table) {
        const protocol_traits_t traits = protocol_types_traits (table, name, bytes);
        protocol_types_set_traits (table, name, bytes, traits | SECRET);
    }
}

static void s_add_secret (void *user, protocol_type_t member, const void *name, size_t bytes)
{
    if (protocol_type_mark (member) == PROTOCOL_MARK_SECRET) {
        protocol_types_append (user, name, bytes);
    }
}

void dtkv_types_keep_secrets (dtkv_types_t *self, const uint8_t *path, size_t bytes)
{
    if (!self || !self->carries_marks || dtkv_types_is_exhausted (self) ||
        !protocol_types_is_path (path, bytes)) {
        return;
    }
    const dtkv_node_t *part = dtkv_tree_find (self->tree, path, bytes);
    if (!part || part->flags != 0) {
        return;
    }
    raft_pacer_charge (self->tree->pacer, part->value_bytes);
    if (!memmem (dtkv_node_value (part), part->value_bytes, "secret", strlen ("secret"))) {
        return;
    }
    dt_buffer_t key = {0};
    dt_buffer_append (&key, path, bytes - part->name_bytes + strlen (PROTOCOL_TYPES_SEGMENT));
    const dtkv_row_t *row = dtkv_rows_get (&self->former, (msgpack_slice_t){key.data, key.bytes});
    s_open_t *open = row ? s_of_row (row) : dt_zalloc (1, sizeof *open);
    const size_t count = open->secrets.count;
    (void) protocol_types_read (dtkv_node_value (part), part->value_bytes, s_add_secret,
                                &open->secrets);
    dtkv_types_charge (self, DIRECTORY_WORK + part->value_bytes +
                                 (open->secrets.count - count) * NAME_WORK);
    s_keep (self, &self->former, &key, open);
    dt_buffer_deinit (&key);
}

// For a directory that leaves its path. Only a write of several steps can put another in its place.
static void s_keep_secrets_below (dtkv_types_t *self, const dtkv_node_t *top,
                                  const dtkv_path_t *path)
{
    if (!self || !self->carries_marks || !self->tree->undo || dtkv_node_refusal (top)) {
        return;
    }
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (top), path->data, path->bytes);
    while (dtkv_walk_next (&walk)) {
        raft_pacer_charge (self->tree->pacer, DTKV_COST_VISIT_NS);
        dtkv_types_keep_secrets (self, walk.path.data, walk.path.bytes);
    }
    dtkv_walk_deinit (&walk);
}

void dtkv_types_remove (dtkv_types_t *self, const dtkv_node_t *node, const dtkv_path_t *path)
{
    const uint8_t *name = dtkv_node_name (node);
    const bool loses_type = !dtkv_node_is_directory (node) && !dtkv_node_is_mount (node) &&
                            !dt_planted (DT_PLANTED_TYPE_OUTLIVES_KEY);
    s_open_t *open = s_find (self, node->parent, path->data, path->parent_bytes, S_TO_REMOVE);
    if (open && open->unread_parts > 0) {
        protocol_types_append (&open->table, name, node->name_bytes);
        if (loses_type) {
            protocol_types_set (&open->table, name, node->name_bytes, PROTOCOL_TYPE_NULL);
        }
    } else if (open) {
        s_leave_order (s_open (self, node->parent, path->data, path->parent_bytes, false), name,
                       node->name_bytes);
        if (loses_type) {
            s_unlist (self, open, name, node->name_bytes);
        }
    }
    if (dtkv_node_is_directory (node)) {
        s_keep_secrets_below (self, node, path);
        s_follow (self, path, NULL);
    }
}

// The names that begin with `%types`.
static const dtkv_range_t s_names = {
    .from = {(const uint8_t *) PROTOCOL_TYPES_SEGMENT, sizeof PROTOCOL_TYPES_SEGMENT - 1},
    .to = {(const uint8_t *) "%typet", sizeof "%typet" - 1}};

bool dtkv_types_are_named (const dtkv_range_t *range)
{
    return !range->to_end && dtkv_range_has (&s_names, range->from.data, range->from.bytes) &&
           dtkv_bytes_compare (range->to.data, range->to.bytes, s_names.to.data,
                               s_names.to.bytes) <= 0;
}

void dtkv_types_split_range (dtkv_types_t *self, const dtkv_directory_t *directory,
                             const dtkv_path_t *path, dtkv_range_t range, dt_buffer_t *pieces)
{
    dtkv_position_t at, end;
    uint64_t left =
        self && directory ? dtkv_range_find (&s_names, &directory->children, &at, &end) : 0;
    if (left > 0 &&
        (dtkv_types_are_named (&range) || !s_has_types (self, path->data, path->bytes))) {
        left = 0;
    }
    for (; left > 0 && !dtkv_types_is_exhausted (self); left--) {
        const dtkv_node_t *node = dtkv_order_at (&directory->children, at);
        const msgpack_slice_t name = {dtkv_node_name (node), node->name_bytes};
        at = dtkv_order_next (&directory->children, at);
        dtkv_types_charge (self, DIRECTORY_WORK);
        if (protocol_types_is_segment (name.data, name.bytes) &&
            dtkv_range_has (&range, name.data, name.bytes)) {
            dt_buffer_append (pieces, &(dtkv_range_t){.from = range.from, .to = name},
                              sizeof range);
            const dtkv_node_t *next = dtkv_order_at (&directory->children, at);
            if (!next) {
                return;
            }
            range.from = (msgpack_slice_t){dtkv_node_name (next), next->name_bytes};
        }
    }
    dt_buffer_append (pieces, &range, sizeof range);
}

void dtkv_types_remove_range (dtkv_types_t *self, const dtkv_directory_t *directory,
                              const dtkv_path_t *path, const dtkv_range_t *range)
{
    protocol_types_t *table = s_open (self, directory, path->data, path->bytes, false);
    s_open_t *open = s_find (self, directory, path->data, path->bytes, S_TO_READ);
    // A range that includes `%types` also clears the types of keys that were gone before.
    const bool clears = dtkv_range_has (range, s_names.from.data, s_names.from.bytes);
    for (size_t i = 0; table && i < table->count; i++) {
        const uint8_t *name = protocol_types_name (table, i);
        const size_t bytes = table->items[i].bytes;
        if (dtkv_range_has (range, name, bytes) && !(bytes == 1 && *name == *PROTOCOL_TYPES_SELF) &&
            (clears || s_child (directory, name, bytes))) {
            s_unlist (self, open, name, bytes);
            s_leave_order (table, name, bytes);
        }
        dtkv_types_charge (self, bytes + 1);
    }
}

// 0, or why the type of a key at this path cannot be stored.
static int s_judge_room (dtkv_types_t *self, const dtkv_directory_t *parent, const dtkv_path_t *to)
{
    const protocol_types_t *table = s_open (self, parent, to->data, to->parent_bytes, false);
    if (dtkv_path_name_offset (to) + SEGMENT_BYTES > self->limits->key_bytes_max) {
        return DTKV_KEY_TOO_LONG;
    }
    return protocol_types_is_editable (table ? table : &(protocol_types_t){0},
                                       dtkv_path_name_bytes (to), self->limits->value_bytes_max)
               ? 0
               : DTKV_VALUE_TOO_LONG;
}

int dtkv_types_admit_move (dtkv_types_t *self, const dtkv_node_t *node, const dtkv_path_t *to,
                           dtkv_load_t *load)
{
    if (dtkv_types_is_exhausted (self)) {
        return DTKV_BATCH_TOO_LARGE;
    }
    const protocol_traits_t traits =
        s_get (self, node, load->from) | dtkv_types_inherited (self, load->from, to);
    if (traits == 0) {
        return 0;
    }
    if (dtkv_node_is_directory (node)) {
        load->nodes += !s_part (dtkv_node_directory (node), 0);
        load->bytes += strlen (PROTOCOL_TYPES_SEGMENT "{'secret':['.']}");
        return to->bytes + 1 + SEGMENT_BYTES > self->limits->key_bytes_max ||
                       to->depth >= self->limits->depth_max
                   ? DTKV_KEY_TOO_LONG
                   : 0;
    }
    const dtkv_directory_t *parent = dtkv_types_directory (self, to->data, to->parent_bytes);
    const protocol_type_t type = protocol_traits_type (traits);
    load->bytes += type ? dtkv_path_name_bytes (to) + strlen (",''") : 0;
    load->bytes += (uint64_t) __builtin_popcount (protocol_traits_marks (traits)) *
                   (dtkv_path_name_bytes (to) + strlen (",'secret':['']"));
    if (!s_part (parent, 0)) {
        load->nodes++;
        load->bytes +=
            strlen (PROTOCOL_TYPES_SEGMENT "{'':[]") + strlen (protocol_type_name (type));
    }
    return s_judge_room (self, parent, to);
}

bool dtkv_types_is_ordered (const dtkv_types_t *self, const dtkv_node_t *node)
{
    protocol_types_t table = {0};
    if (self) {
        s_read (&(dtkv_types_t){.tree = self->tree}, node->parent, &table);
    }
    const bool is_ordered =
        protocol_types_rank (&table, dtkv_node_name (node), node->name_bytes) > 0;
    protocol_types_deinit (&table);
    return is_ordered;
}

void dtkv_types_move (dtkv_types_t *self, const dtkv_node_t *node, const dtkv_path_t *from,
                      const dtkv_directory_t *parent, const dtkv_path_t *to)
{
    protocol_types_t *table = s_open (self, node->parent, from->data, from->parent_bytes, false);
    const uint64_t rank =
        table ? protocol_types_rank (table, dtkv_node_name (node), node->name_bytes) : 0;
    const size_t name_bytes = dtkv_path_name_bytes (to);
    s_leave_order (table, dtkv_node_name (node), node->name_bytes);
    if (rank > 0 && parent == node->parent &&
        protocol_types_is_editable (table, name_bytes, self->limits->value_bytes_max)) {
        protocol_types_set_rank (table, dtkv_path_name (to), name_bytes, rank);
    }
    const protocol_traits_t mark = dtkv_types_inherited (self, from, to);
    if (dtkv_node_is_directory (node)) {
        if (mark && s_has_types (self, to->data, to->bytes)) {
            s_mark (s_open (self, dtkv_node_directory (node), from->data, from->bytes, true),
                    PROTOCOL_TYPES_SELF, 1);
        }
        s_keep_secrets_below (self, node, from);
        s_follow (self, from, to);
        return;
    }
    const protocol_traits_t traits = s_get (self, node, from) | mark;
    // A client that moves all children one by one has moved `%types` first, so that stays as it is.
    if (traits == 0 && (!self || !s_part (node->parent, 0))) {
        return;
    }
    s_unlist (self, s_find (self, node->parent, from->data, from->parent_bytes, S_TO_READ),
              dtkv_node_name (node), node->name_bytes);
    s_set (self, parent, to,
           dt_planted (DT_PLANTED_TYPE_STAYS_BEHIND) ? PROTOCOL_TYPE_TEXT : traits);
}

typedef struct {
    dtkv_types_t *types;
    const dtkv_change_t *change;
    dtkv_directory_t *directory;
    msgpack_slice_t path;            // Of the directory.
    dt_buffer_t part;                // Scratch space.
    const protocol_types_t *removed; // The names that are cut out, as in s_open_t.
} s_settling_t;

static void s_store (void *user, size_t part, const void *json, size_t bytes)
{
    s_settling_t *self = user;
    dtkv_tree_t *tree = self->types->tree;
    dtkv_node_t *node = s_part (self->directory, part);
    dtkv_path_t path;
    s_prefix (&self->part, self->path.data, self->path.bytes);
    protocol_types_append_segment (&self->part, part);
    dt_assert (bytes <= self->types->limits->value_bytes_max);
    dtkv_types_charge (self->types, DIRECTORY_WORK + bytes);
    // A part that was read is a plain key. Only a new one can have something in its way.
    if (dtkv_path_parse (&path, self->part.data, self->part.bytes,
                         node ? &DTKV_LIMITS_WIDEST : self->types->limits) != 0 ||
        (node && node->flags != 0)) {
        return;
    }
    if (!node) {
        dtkv_tree_create (tree, self->change, self->directory, &path,
                          dtkv_node_new_value (dtkv_path_name (&path), dtkv_path_name_bytes (&path),
                                               json, bytes));
    } else if (bytes == 0) {
        dtkv_tree_remove (tree, self->change, node, &path);
    } else if (dtkv_bytes_compare (json, bytes, dtkv_node_value (node), node->value_bytes) != 0) {
        dtkv_tree_overwrite (tree, self->change, node, &path, json, bytes);
    }
}

// Whether the entry has left the directory's parts as they were.
static bool s_is_untouched (const s_settling_t *self, size_t parts)
{
    size_t count = 0;
    for (const dtkv_node_t *part; (part = s_part (self->directory, count)); count++) {
        if (part->modify_index == self->change->index || count == parts) {
            return false;
        }
    }
    return count == parts;
}

static void s_settle_order (const dtkv_directory_t *directory, protocol_types_t *table)
{
    for (size_t i = 0; table->is_spread && i < table->count; i++) {
        const uint8_t *name = protocol_types_name (table, i);
        if (table->items[i].is_removed && !s_child (directory, name, table->items[i].bytes)) {
            protocol_types_set_rank (table, name, table->items[i].bytes, 0);
        }
    }
}

static bool s_has_key (const dtkv_directory_t *directory, const void *name, size_t bytes)
{
    const dtkv_node_t *node = s_child (directory, name, bytes);
    return node && !dtkv_node_is_directory (node);
}

// What the entry has put in the place of a secret is secret too.
static void s_settle_secrets (const dtkv_directory_t *directory, s_open_t *open)
{
    for (size_t i = 0; i < open->secrets.count; i++) {
        const uint8_t *name = protocol_types_name (&open->secrets, i);
        const size_t bytes = open->secrets.items[i].bytes;
        if (s_has_key (directory, name, bytes) || (bytes == 1 && *name == *PROTOCOL_TYPES_SELF)) {
            s_mark (&open->table, name, bytes);
        }
    }
}

static bool s_drops (void *user, protocol_type_t member, const void *name, size_t bytes)
{
    const s_settling_t *self = user;
    const protocol_types_item_t *item = protocol_types_find (self->removed, name, bytes);
    if (item && protocol_type_mark (member) == PROTOCOL_MARK_SECRET &&
        s_has_key (self->directory, name, bytes)) {
        return false; // As in s_settle_secrets.
    }
    return item && (member == PROTOCOL_TYPE_ORDER ? !s_child (self->directory, name, bytes)
                                                  : item->type == PROTOCOL_TYPE_NULL);
}

// Searching a part for a few names is much faster than reading it. An escape could hide one.
static bool s_may_list (const dtkv_node_t *part, const protocol_types_t *names)
{
    enum { SEARCHES_MAX = 4 };
    const uint8_t *json = dtkv_node_value (part);
    bool may = names->count > SEARCHES_MAX || memchr (json, '\\', part->value_bytes);
    for (size_t i = 0; !may && i < names->count; i++) {
        may =
            memmem (json, part->value_bytes, protocol_types_name (names, i), names->items[i].bytes);
    }
    return may;
}

// Readers stop at the first part that is missing, so only the last ones are removed when they are empty.
static void s_cut (s_settling_t *self, const s_open_t *open)
{
    dt_buffer_t rest = {0};
    bool is_last = true;
    self->removed = &open->table;
    for (size_t at = open->unread_parts; at-- > 0;) {
        const dtkv_node_t *part = s_part (self->directory, at);
        dt_assert (part);
        dt_buffer_clear (&rest);
        raft_pacer_charge (self->types->tree->pacer, part->value_bytes);
        const bool is_cut =
            s_may_list (part, self->removed) &&
            protocol_types_cut (dtkv_node_value (part), part->value_bytes, s_drops, self, &rest) &&
            rest.bytes <= self->types->limits->value_bytes_max;
        const msgpack_slice_t json =
            is_cut ? (msgpack_slice_t){rest.data, rest.bytes}
                   : (msgpack_slice_t){dtkv_node_value (part), part->value_bytes};
        is_last &= dtkv_bytes_compare (json.data, json.bytes, (const uint8_t *) "{}", 2) == 0;
        if (is_cut || is_last) {
            s_store (self, at, rest.data, is_last ? 0 : rest.bytes);
        }
    }
    dt_buffer_deinit (&rest);
}

// The path of the directory that a row is about.
static msgpack_slice_t s_path_of_row (const dtkv_row_t *row)
{
    const size_t prefix_bytes = row->name_bytes - strlen (PROTOCOL_TYPES_SEGMENT);
    return (msgpack_slice_t){dtkv_row_key (row).data, prefix_bytes - (prefix_bytes > 0)};
}

// Write the types of the directories whose children's paths begin with a prefix.
static void s_settle (dtkv_types_t *self, const dtkv_change_t *change, msgpack_slice_t prefix)
{
    s_settling_t settling = {.types = self, .change = change};
    for (const dtkv_row_t *row; (row = dtkv_rows_from (&self->open, prefix, prefix.bytes));) {
        s_open_t *open = s_of_row (row);
        protocol_types_t *table = &open->table;
        settling.path = s_path_of_row (row);
        settling.directory = dtkv_types_directory (self, settling.path.data, settling.path.bytes);
        s_settle_order (settling.directory, table);
        s_settle_secrets (settling.directory, open);
        const size_t parts = open->unread_parts ? open->unread_parts : table->parts.bytes;
        const bool writes =
            table->has_changed && settling.directory && s_is_untouched (&settling, parts);
        if (writes && open->unread_parts > 0) {
            s_cut (&settling, open);
        } else if (writes) {
            protocol_types_write (table, self->limits->value_bytes_max, false, s_store, &settling);
        }
        s_close (&self->open, row);
    }
    dt_buffer_deinit (&settling.part);
}

uint32_t dtkv_types_depart (dtkv_types_t *self, const dtkv_change_t *change,
                            const dtkv_node_t *node, const dtkv_request_t *move)
{
    const dtkv_path_t *path = &move->path;
    if (self && self->open.bytes > 0 && dtkv_node_is_directory (node)) {
        dt_buffer_t buffer = {0};
        s_settle (self, change, s_prefix (&buffer, path->data, path->bytes));
        dt_buffer_deinit (&buffer);
    }
    const protocol_traits_t mark = dtkv_types_inherited (self, path, &move->to);
    if (!mark && (!self || node->flags != 0 || !s_part (node->parent, 0))) {
        return 0;
    }
    return 1 + (s_get (self, node, path) | mark); // As in dtkv_types_move, text is set too.
}

// Mark the names in `secrets`, even if the entry itself has written the directory's parts.
static void s_mark_at_once (s_settling_t settling, const protocol_types_t *secrets)
{
    const size_t bytes_max = settling.types->limits->value_bytes_max;
    s_open_t open = {.secrets = *secrets};
    s_read (settling.types, settling.directory, &open.table);
    s_settle_secrets (settling.directory, &open);
    if (open.table.has_changed && protocol_types_is_editable (&open.table, 0, bytes_max)) {
        protocol_types_write (&open.table, bytes_max, false, s_store, &settling);
    }
    protocol_types_deinit (&open.table);
    dt_buffer_deinit (&settling.part);
}

int dtkv_types_arrive (dtkv_types_t *self, const dtkv_change_t *change, const dtkv_request_t *move,
                       uint32_t departed)
{
    const dtkv_path_t *path = &move->to;
    // This group may have the directories above the source's mount point.
    const protocol_traits_t traits =
        (departed ? departed - 1 : 0) | dtkv_types_inherited (self, &move->path, path);
    if (!self || (departed == 0 && traits == 0) ||
        protocol_traits_type (traits) > PROTOCOL_TYPE_LIST ||
        protocol_traits_marks (traits) >> PROTOCOL_MARKS_COUNT) {
        return 0;
    }
    dtkv_directory_t *directory = dtkv_types_directory (self, path->data, path->bytes);
    if (directory) {
        if (self->carries_marks && traits == SECRET &&
            s_has_types (self, path->data, path->bytes)) {
            protocol_types_t secrets = {0};
            protocol_types_append (&secrets, PROTOCOL_TYPES_SELF, 1);
            s_mark_at_once (
                (s_settling_t){self, change, directory, .path = {path->data, path->bytes}},
                &secrets);
            protocol_types_deinit (&secrets);
        }
        return 0;
    }
    const dtkv_directory_t *parent = dtkv_types_directory (self, path->data, path->parent_bytes);
    const int code = dtkv_types_is_exhausted (self) ? DTKV_BATCH_TOO_LARGE
                     : traits == 0                  ? 0
                                                    : s_judge_room (self, parent, path);
    if (code == 0) {
        s_set (self, parent, path, traits);
    }
    return code;
}

void dtkv_types_settle (dtkv_types_t *self, const dtkv_change_t *change)
{
    dt_assert (!self->tree->undo);
    s_settle (self, change, (msgpack_slice_t){(const uint8_t *) "", 0});
    for (const dtkv_row_t *row; (row = dtkv_rows_after (&self->former, (msgpack_slice_t){0}, 0));) {
        const msgpack_slice_t path = s_path_of_row (row);
        dtkv_directory_t *directory = dtkv_types_directory (self, path.data, path.bytes);
        if (directory && s_has_types (self, path.data, path.bytes) &&
            !dtkv_mounts_above (&self->tree->mounts, path.data, path.bytes)) {
            s_mark_at_once ((s_settling_t){self, change, directory, .path = path},
                            &s_of_row (row)->secrets);
        }
        s_close (&self->former, row);
    }
    dtkv_types_discard (self);
}

static void s_close_all (dtkv_rows_t *rows)
{
    for (const dtkv_row_t *row; (row = dtkv_rows_after (rows, (msgpack_slice_t){0}, 0));) {
        s_close (rows, row);
    }
    dtkv_rows_deinit (rows);
}

void dtkv_types_discard (dtkv_types_t *self)
{
    s_close_all (&self->open);
    s_close_all (&self->former);
    self->work = 0;
}
