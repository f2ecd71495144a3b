#include "dtkv/client/mirror/client_view.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_escape.h"
#include "base/dt_memory.h"
#include "transport/protocol/protocol_scalar.h"

enum { S_SHOWN_BYTES_MAX = 360 }; // Of a path in a message, so that the cause still fits.

static void s_blame (client_entry_t *self, client_flaw_t flaw, const client_entry_t *culprit)
{
    if (!self->flaw) {
        self->flaw = flaw;
        self->culprit = culprit;
    }
}

static void s_assign_type (void *user, protocol_type_t type, const void *name, size_t bytes)
{
    static const dt_value_type_t types[] = {DT_VALUE_TEXT, DT_VALUE_NUMBER, DT_VALUE_BOOLEAN,
                                            DT_VALUE_NULL, DT_VALUE_DATETIME};
    client_entry_t *self = user;
    self->has_order |= type == PROTOCOL_TYPE_ORDER;
    if (type == PROTOCOL_TYPE_LIST) {
        self->type = DT_VALUE_LIST;
        return;
    }
    dt_value_t *child = client_entry_child (self, dt_bytes (name, bytes));
    if (type <= PROTOCOL_TYPE_DATETIME && child && child->type == DT_VALUE_TEXT &&
        protocol_scalar_read (type, child->entry->value.data, child->entry->value.bytes).data) {
        child->type = types[type];
    }
}

static dt_bytes_t s_name_of (const void *item)
{
    return (*(const dt_value_t *const *) item)->entry->name;
}

static int s_by_name (const void *one, const void *other)
{
    return client_tree_compare (s_name_of (one), s_name_of (other));
}

static int s_by_number (const void *one, const void *other)
{
    size_t first = s_name_of (one).bytes;
    size_t second = s_name_of (other).bytes;
    return first == second ? s_by_name (one, other) : first < second ? -1 : 1;
}

// Only a name with a `%` has more than one spelling.
static void s_check_names (client_entry_t *self)
{
    const dt_value_t **items = dt_malloc (self->item_count * sizeof *items);
    size_t count = 0;
    for (size_t i = 0; i < self->item_count; i++) {
        dt_bytes_t name = self->items[i]->entry->name;
        if (memchr (name.data, '%', name.bytes)) {
            items[count++] = self->items[i];
        }
    }
    qsort (items, count, sizeof *items, s_by_name);
    for (size_t i = 1; i < count; i++) {
        if (s_by_name (&items[i - 1], &items[i]) == 0) {
            s_blame (self, CLIENT_FLAW_NAME, items[i]->entry);
        }
    }
    free (items);
}

static void s_order_list (client_entry_t *self)
{
    for (size_t i = 0; i < self->item_count; i++) {
        dt_bytes_t segment = self->items[i]->entry->segment;
        const char *digits = segment.data;
        if (strspn (digits, "0123456789") != segment.bytes || (*digits == '0' && digits[1])) {
            self->type = DT_VALUE_MAP;
            return;
        }
    }
    qsort (self->items, self->item_count, sizeof *self->items, s_by_number);
}

typedef struct {
    client_entry_t *map;
    bool *is_placed; // For each child.
    size_t count;    // Of the items so far.
} s_placing_t;

static void s_place (s_placing_t *self, size_t position)
{
    const dt_value_t *child = client_children_at (&self->map->children, position);
    if (child->type != DT_VALUE_ABSENT && !self->is_placed[position]) {
        self->is_placed[position] = true;
        self->map->items[self->count++] = child;
    }
}

static void s_place_listed (void *user, protocol_type_t member, const void *name, size_t bytes)
{
    s_placing_t *self = user;
    size_t position;
    if (member == PROTOCOL_TYPE_ORDER &&
        client_entry_search (self->map, dt_bytes (name, bytes), &position)) {
        s_place (self, position);
    }
}

// The names that the order lists come first.
static void s_order_map (client_entry_t *self)
{
    s_placing_t placing = {self, dt_zalloc (self->children.count, sizeof (bool)), 0};
    dt_buffer_t segment = {0};
    for (size_t i = 0; i < self->children.count - self->item_count; i++) {
        dt_buffer_clear (&segment);
        protocol_types_append_segment (&segment, i);
        const dt_value_t *part = client_entry_child (self, dt_bytes (segment.data, segment.bytes));
        if (part) {
            (void) protocol_types_read (part->entry->value.data, part->entry->value.bytes,
                                        s_place_listed, &placing);
        }
    }
    for (size_t i = 0; i < self->children.count; i++) {
        s_place (&placing, i);
    }
    dt_buffer_deinit (&segment);
    free (placing.is_placed);
}

// Give a directory its items, with their types and in their order.
static void s_arrange (client_entry_t *self)
{
    self->items = dt_malloc (self->children.count * sizeof *self->items);
    for (size_t i = 0; i < self->children.count; i++) {
        const dt_value_t *child = client_children_own (&self->children, i);
        const client_entry_t *entry = child->entry;
        if (entry->flaw || entry->type == DT_VALUE_ABSENT) {
            s_blame (self, entry->flaw ? CLIENT_FLAW_BELOW : CLIENT_FLAW_MOUNT, entry);
        }
        if (child->type != DT_VALUE_ABSENT) {
            self->items[self->item_count++] = child;
        }
    }
    for (size_t i = 0; i < self->children.count; i++) {
        const dt_value_t *child = client_children_at (&self->children, i);
        if (child->type == DT_VALUE_ABSENT &&
            !protocol_types_read (child->entry->value.data, child->entry->value.bytes,
                                  s_assign_type, self)) {
            s_blame (self, CLIENT_FLAW_TYPES, child->entry);
        }
    }
    s_check_names (self);
    if (self->type == DT_VALUE_LIST) {
        s_order_list (self);
    }
    if (self->type == DT_VALUE_MAP && self->has_order) {
        s_order_map (self);
    }
}

// The chunks that are still sealed come from a directory that needed no arranging.
static void s_seal (client_entry_t *self)
{
    if (self->sealed) {
        return;
    }
    const client_children_t *children = &self->children;
    bool is_plain = true;
    for (size_t run = 0; run < children->run_count; run++) {
        client_chunk_t *chunk = children->runs[run].chunk;
        for (size_t i = 0; !chunk->is_sealed && i < chunk->count; i++) {
            dt_value_t *child = &chunk->values[i];
            client_entry_t *entry = child->entry;
            s_seal (entry);
            child->type = protocol_types_is_segment (entry->segment.data, entry->segment.bytes)
                              ? DT_VALUE_ABSENT
                              : entry->type;
            is_plain &= child->type != DT_VALUE_ABSENT && !entry->flaw &&
                        !memchr (entry->name.data, '%', entry->name.bytes);
        }
    }
    if (is_plain) {
        self->item_count = children->count;
    } else {
        s_arrange (self);
    }
    for (size_t run = 0; run < children->run_count; run++) {
        if (!children->runs[run].chunk->is_sealed) { // Other threads may be reading the others.
            children->runs[run].chunk->is_sealed = true;
        }
    }
    self->sealed = true;
}

static void s_explain (const client_entry_t *entry, dt_bytes_t path, dt_mirror_status_t *status)
{
    dt_buffer_t shown = {0};
    client_flaw_t flaw = entry->flaw ? CLIENT_FLAW_BELOW : CLIENT_FLAW_MOUNT;
    dt_escape (&shown, path.data, path.bytes, "");
    while (flaw == CLIENT_FLAW_BELOW) {
        flaw = entry->flaw;
        entry = entry->culprit;
        dt_buffer_append (&shown, ".", shown.bytes > 0);
        dt_escape (&shown, entry->segment.data, entry->segment.bytes, "");
    }
    dt_buffer_append (&shown, "", 1);
    int bytes = S_SHOWN_BYTES_MAX;
    while ((size_t) bytes < shown.bytes && (shown.data[bytes] & 0xc0) == 0x80) {
        bytes--;
    }
    status->code = flaw == CLIENT_FLAW_MOUNT ? DT_MOVED : DT_MALFORMED;
    snprintf (status->message, sizeof status->message, "%.*s %s", bytes, (char *) shown.data,
              flaw == CLIENT_FLAW_MOUNT ? "is a mount point; choose a path within one group"
              : flaw == CLIENT_FLAW_TYPES
                  ? "is not a valid description of types; correct or remove it"
                  : "and another entry of its directory have the same name; remove one of them");
    dt_buffer_deinit (&shown);
}

dt_view_t *client_view_new (client_tree_t *tree, uint64_t index, dt_bytes_t path,
                            dt_mirror_status_t *status)
{
    client_entry_t *root = tree->root;
    if (root) {
        s_seal (root);
        if (root->flaw || root->type == DT_VALUE_ABSENT) {
            s_explain (root, path, status);
            return NULL;
        }
        atomic_fetch_add (&root->references, 1);
    }
    dt_view_t *self = dt_zalloc (1, sizeof *self);
    atomic_init (&self->references, 1);
    self->index = index;
    self->root = (dt_value_t){root, root ? root->type : DT_VALUE_ABSENT};
    return self;
}

dt_view_t *client_view_of_key (client_tree_t *tree, uint64_t index, dt_bytes_t path,
                               dt_bytes_t segment, dt_mirror_status_t *status)
{
    client_tree_t alone = {0};
    const dt_value_t *key = tree->root ? client_entry_child (tree->root, segment) : NULL;
    if (!key) {
        return client_view_new (&alone, index, path, status);
    }
    dt_view_t *directory = client_view_new (tree, index, path, status);
    if (!directory) {
        return NULL;
    }
    client_tree_set (&alone, dt_text (""), &(dt_node_t){.value = key->entry->value});
    dt_view_t *self = client_view_new (&alone, index, path, status);
    self->root.type = key->type;
    client_tree_deinit (&alone);
    dt_view_release (&directory);
    return self;
}

void dt_view_release (dt_view_t **self_p)
{
    dt_view_t *self = *self_p;
    *self_p = NULL;
    if (self && atomic_fetch_sub (&self->references, 1) == 1) {
        client_entry_release (self->root.entry);
        free (self);
    }
}

static void s_each (const client_entry_t *entry, dt_buffer_t *path, client_view_fn *visit,
                    void *user)
{
    size_t parent_bytes = path->bytes;
    dt_buffer_append (path, ".", parent_bytes > 0);
    dt_buffer_append (path, entry->segment.data, entry->segment.bytes);
    dt_node_t node = {.flags = (client_entry_is_directory (entry) ? DT_NODE_DIRECTORY : 0) |
                               (entry->is_temporary ? DT_NODE_TEMPORARY : 0),
                      .value = entry->value};
    visit (user, dt_bytes (path->data, path->bytes), &node);
    for (size_t i = 0; i < entry->children.count; i++) {
        s_each (client_children_at (&entry->children, i)->entry, path, visit, user);
    }
    path->bytes = parent_bytes;
}

void client_view_each (const dt_view_t *self, client_view_fn *visit, void *user)
{
    dt_buffer_t path = {0};
    dt_buffer_reserve (&path, 0);
    if (self->root.entry) {
        s_each (self->root.entry, &path, visit, user);
    }
    dt_buffer_deinit (&path);
}
