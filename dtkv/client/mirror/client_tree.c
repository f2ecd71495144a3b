#include "dtkv/client/mirror/client_tree.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_text.h"
#include "transport/protocol/protocol_name.h"

int client_tree_compare (dt_bytes_t one, dt_bytes_t other)
{
    size_t common = one.bytes < other.bytes ? one.bytes : other.bytes;
    int order = common ? memcmp (one.data, other.data, common) : 0;
    return order ? order : (one.bytes > other.bytes) - (one.bytes < other.bytes);
}

dt_bytes_t client_tree_shift (dt_bytes_t *path)
{
    const char *start = path->data;
    const char *dot = memchr (start, '.', path->bytes);
    size_t bytes = dot ? (size_t) (dot - start) : path->bytes;
    *path = dot ? dt_bytes (dot + 1, path->bytes - bytes - 1) : dt_bytes (NULL, 0);
    return dt_bytes (start, bytes);
}

static dt_bytes_t s_store (char **place, dt_bytes_t bytes)
{
    char *copy = *place;
    if (bytes.bytes) {
        memcpy (copy, bytes.data, bytes.bytes);
    }
    *place += bytes.bytes + 1;
    return dt_bytes (copy, bytes.bytes);
}

static client_entry_t *s_new (dt_bytes_t segment, dt_value_type_t type, dt_bytes_t value)
{
    dt_buffer_t name = {0};
    protocol_name_unescape (&name, segment.data, segment.bytes);
    client_entry_t *self =
        dt_zalloc (1, sizeof *self + segment.bytes + name.bytes + value.bytes + 3);
    char *place = (char *) (self + 1);
    atomic_init (&self->references, 1);
    self->segment = s_store (&place, segment);
    self->name = s_store (&place, dt_bytes (name.data, name.bytes));
    self->value = s_store (&place, value);
    self->type = type;
    self->sealed = type != DT_VALUE_MAP;
    dt_buffer_deinit (&name);
    return self;
}

void client_entry_release (client_entry_t *self)
{
    if (!self || atomic_fetch_sub (&self->references, 1) > 1) {
        return;
    }
    client_children_deinit (&self->children);
    free (self->items);
    free (self);
}

void client_tree_deinit (client_tree_t *self)
{
    client_entry_release (self->root);
    *self = (client_tree_t){0};
}

static uint64_t s_weight (const client_entry_t *self)
{
    if (!self) {
        return 0;
    }
    uint64_t bytes =
        sizeof *self + 2 * (sizeof (dt_value_t) + self->segment.bytes) + self->value.bytes;
    for (size_t i = 0; i < self->children.count; i++) {
        bytes += s_weight (client_children_at (&self->children, i)->entry);
    }
    return bytes;
}

bool client_entry_search (const client_entry_t *self, dt_bytes_t segment, size_t *position)
{
    size_t low = 0;
    for (size_t high = self->children.count; low < high;) {
        *position = low + (high - low) / 2;
        int order = client_tree_compare (
            client_children_at (&self->children, *position)->entry->segment, segment);
        if (order == 0) {
            return true;
        }
        low = order < 0 ? *position + 1 : low;
        high = order < 0 ? high : *position;
    }
    *position = low;
    return false;
}

dt_value_t *client_entry_child (const client_entry_t *self, dt_bytes_t segment)
{
    size_t position;
    return client_entry_search (self, segment, &position)
               ? client_children_at (&self->children, position)
               : NULL;
}

static void s_replace (client_tree_t *self, client_entry_t **slot, client_entry_t *entry)
{
    uint64_t freed = s_weight (*slot);
    dt_assert (freed <= self->bytes);
    self->bytes = self->bytes - freed + s_weight (entry);
    client_entry_release (*slot);
    *slot = entry;
}

// Make the slot hold a directory that may be changed.
static client_entry_t *s_own (client_tree_t *self, client_entry_t **slot, dt_bytes_t segment)
{
    client_entry_t *old = *slot;
    if (old && !old->sealed) {
        return old;
    }
    client_entry_t *copy = s_new (segment, DT_VALUE_MAP, dt_text (""));
    copy->is_temporary = old && old->is_temporary;
    if (!old || old->children.count == 0) {
        s_replace (self, slot, copy);
        return copy;
    }
    client_children_share (&copy->children, &old->children);
    // Its `%types` may change or go, so all that they have said must be found out again.
    for (size_t i = 0; old->items && i < copy->children.run_count; i++) {
        (void) client_children_own (&copy->children, copy->children.runs[i].start);
    }
    client_entry_release (old);
    *slot = copy;
    return copy;
}

static dt_value_type_t s_type_of (const dt_node_t *node)
{
    return node->flags & DT_NODE_MOUNT                              ? DT_VALUE_ABSENT
           : node->flags & DT_NODE_DIRECTORY                        ? DT_VALUE_MAP
           : dt_utf8_is_valid (node->value.data, node->value.bytes) ? DT_VALUE_TEXT
                                                                    : DT_VALUE_BYTES;
}

static bool s_is_temporary (const dt_node_t *node)
{
    return node->flags & (DT_NODE_TEMPORARY | DT_NODE_ATTACHED);
}

static bool s_is_same (const client_entry_t *entry, const dt_node_t *node)
{
    if (!entry || !node) {
        return !entry && !node;
    }
    dt_value_type_t type = s_type_of (node);
    return type == DT_VALUE_MAP
               ? client_entry_is_directory (entry)
               : type == entry->type && entry->is_temporary == s_is_temporary (node) &&
                     client_tree_compare (entry->value, node->value) == 0;
}

static void s_change (client_tree_t *self, dt_bytes_t path, const dt_node_t *node)
{
    client_entry_t **slot = &self->root;
    client_entry_t *parent = NULL;
    dt_bytes_t segment = dt_text ("");
    size_t position = 0;
    while (path.bytes) {
        parent = s_own (self, slot, segment);
        segment = client_tree_shift (&path);
        slot = &(client_entry_search (parent, segment, &position)
                     ? client_children_own (&parent->children, position)
                     : client_children_insert (&parent->children, position))
                    ->entry;
    }
    s_replace (self, slot, node ? s_new (segment, s_type_of (node), node->value) : NULL);
    if (node) {
        (*slot)->is_temporary = s_is_temporary (node);
    } else if (parent) {
        client_children_remove (&parent->children, position);
    }
    self->changed = true;
}

bool client_tree_set (client_tree_t *self, dt_bytes_t path, const dt_node_t *node)
{
    const client_entry_t *entry = self->root;
    size_t depth = 0;
    for (dt_bytes_t rest = path; rest.bytes; depth++) {
        dt_bytes_t segment = client_tree_shift (&rest);
        const dt_value_t *child = entry ? client_entry_child (entry, segment) : NULL;
        entry = child ? child->entry : NULL;
    }
    if (depth > CLIENT_TREE_DEPTH_MAX) {
        return false;
    }
    node = node && !(node->flags & (DT_NODE_LOCK | DT_NODE_TOPIC)) ? node : NULL;
    if (!s_is_same (entry, node)) {
        s_change (self, path, node);
    }
    return true;
}
