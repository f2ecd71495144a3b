#include "dtkv/service/config/config_value.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_escape.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/service/config/config_private.h"
#include "transport/protocol/protocol_name.h"

// A container with more children has an index: open addressing, at most half full, in which a
// slot holds a child's position plus one.
#define UNINDEXED_MAX 8

// A longer path is cut in an error, so that the cause still fits.
#define SHOWN_PATH_BYTES_MAX 160

config_value_t *config_value_new (config_type_t type, const void *text, size_t bytes)
{
    config_value_t *self = dt_zalloc (1, sizeof *self + bytes + 1);
    self->type = type;
    self->bytes = bytes;
    if (bytes > 0) {
        memcpy (self->text, text, bytes);
    }
    return self;
}

void config_value_destroy (config_value_t **self_p)
{
    config_value_t *self = *self_p;
    if (!self) {
        return;
    }
    for (size_t i = 0; i < self->count; i++) {
        config_value_destroy (&self->children[i]);
    }
    free (self->children);
    free (self->index);
    free (self->name);
    free (self->segment);
    free (self);
    *self_p = NULL;
}

static bool s_is_named (const config_value_t *self, config_span_t name)
{
    return self->name_bytes == name.bytes && config_span_compare (config_name (self), name) == 0;
}

static size_t s_slot_mask (const config_value_t *self)
{
    return (size_t) (UINT64_MAX >> (__builtin_clzll (self->count - 1) - 1));
}

// The slot that holds a name, or the free one where it belongs.
static uint32_t *s_slot (const config_value_t *self, config_span_t name)
{
    size_t mask = s_slot_mask (self);
    // The address is a seed that the author of a file does not know. No result depends on it.
    size_t slot = dt_hash64 (name.data, name.bytes, (uintptr_t) self) & mask;
    while (self->index[slot] && !s_is_named (self->children[self->index[slot] - 1], name)) {
        slot = (slot + 1) & mask;
    }
    return &self->index[slot];
}

// The position of a child plus one, or 0.
static size_t s_position (const config_value_t *self, config_span_t name)
{
    if (self->index) {
        return *s_slot (self, name);
    }
    size_t position = self->count;
    while (position > 0 && !s_is_named (self->children[position - 1], name)) {
        position--;
    }
    return position;
}

static config_value_t *s_add (config_value_t *self, config_span_t name, config_value_t *child)
{
    dt_assert (child->parent == NULL);
    child->parent = self;
    child->name = dt_zalloc (1, name.bytes + 1);
    child->name_bytes = name.bytes;
    if (name.bytes > 0) {
        memcpy (child->name, name.data, name.bytes);
    }
    size_t indexed = self->count;
    if ((self->count & (self->count - 1)) == 0) {
        size_t capacity = self->count ? 2 * self->count : 1;
        self->children = dt_realloc (self->children, capacity * sizeof *self->children);
        if (capacity > UNINDEXED_MAX) {
            free (self->index);
            self->index = dt_zalloc (2 * capacity, sizeof *self->index);
            indexed = 0;
        }
    }
    self->children[self->count++] = child;
    for (size_t i = indexed; self->index && i < self->count; i++) {
        *s_slot (self, config_name (self->children[i])) = (uint32_t) i + 1;
    }
    return child;
}

config_value_t *config_value_put (config_value_t *self, const void *name, size_t bytes,
                                  config_value_t *child)
{
    dt_assert (self->type == CONFIG_MAP);
    dt_assert (config_value_find (self, name, bytes) == NULL);
    return s_add (self, (config_span_t){name, bytes}, child);
}

config_value_t *config_value_append (config_value_t *self, config_value_t *child)
{
    dt_assert (self->type == CONFIG_LIST);
    char name[24];
    size_t bytes = (size_t) snprintf (name, sizeof name, "%zu", self->count);
    return s_add (self, (config_span_t){name, bytes}, child);
}

void config_value_replace (config_value_t *self, config_value_t *other)
{
    dt_assert (self->parent != NULL);
    dt_assert (other->parent == NULL);
    self->parent->children[s_position (self->parent, config_name (self)) - 1] = other;
    other->parent = self->parent;
    other->name = self->name;
    other->name_bytes = self->name_bytes;
    other->segment = self->segment;
    other->segment_bytes = self->segment_bytes;
    self->parent = NULL;
    self->name = self->segment = NULL;
    self->name_bytes = self->segment_bytes = 0;
}

void config_value_reorder (config_value_t *self, config_value_t *const *children)
{
    dt_assert (self->type == CONFIG_MAP);
    if (self->index) {
        memset (self->index, 0, (s_slot_mask (self) + 1) * sizeof *self->index);
    }
    for (size_t i = 0; i < self->count; i++) {
        dt_assert (children[i]->parent == self);
        self->children[i] = children[i];
        if (self->index) {
            *s_slot (self, config_name (children[i])) = (uint32_t) i + 1;
        }
    }
}

void config_value_sift (config_value_t *self, bool (*drops) (void *user, config_value_t *child),
                        void *user)
{
    config_value_t **children = self->children;
    const size_t count = self->count;
    free (self->index);
    self->index = NULL;
    self->children = NULL;
    self->count = 0;
    for (size_t i = 0; i < count; i++) {
        if (drops (user, children[i])) {
            config_value_destroy (&children[i]);
            continue;
        }
        char *name = children[i]->name;
        children[i]->parent = NULL;
        s_add (self, config_name (children[i]), children[i]);
        free (name);
    }
    free (children);
    dt_assert (self->type == CONFIG_MAP || self->count == 0);
}

config_value_t *config_value_find (const config_value_t *self, const void *name, size_t bytes)
{
    size_t position = self ? s_position (self, (config_span_t){name, bytes}) : 0;
    return position ? self->children[position - 1] : NULL;
}

config_value_t *config_value_get (const config_value_t *self, const char *name)
{
    return config_value_find (self, name, strlen (name));
}

static config_value_t *s_copy (const config_value_t *self, bool keeps_types)
{
    config_type_t plain = config_value_is_container (self) ? CONFIG_MAP : CONFIG_TEXT;
    config_value_t *copy =
        config_value_new (keeps_types ? self->type : plain, self->text, self->bytes);
    copy->line = self->line;
    copy->marks = self->marks;
    copy->is_placed = self->is_placed;
    for (size_t i = 0; i < self->count; i++) {
        const config_value_t *child = self->children[i];
        config_value_t *added = s_add (copy, config_name (child), s_copy (child, keeps_types));
        if (child->segment) {
            added->segment = dt_memdup (child->segment, child->segment_bytes + 1);
            added->segment_bytes = child->segment_bytes;
        }
    }
    return copy;
}

config_value_t *config_value_copy (const config_value_t *self)
{
    return s_copy (self, true);
}

config_value_t *config_without_types (const config_value_t *document)
{
    return s_copy (document, false);
}

void config_value_segment (const config_value_t *self, dt_buffer_t *out)
{
    if (self->segment) {
        dt_buffer_append (out, self->segment, self->segment_bytes);
    } else {
        protocol_name_escape (out, self->name, self->name_bytes);
    }
}

void config_value_path (const config_value_t *self, dt_buffer_t *out)
{
    if (!self->parent) {
        return;
    }
    config_value_path (self->parent, out);
    config_print (out, self->parent->parent ? "." : "");
    config_value_segment (self, out);
}

void config_table_set (config_value_t *table, config_span_t name, const void *pointer)
{
    config_value_t *entry = config_value_find (table, name.data, name.bytes);
    if (entry) {
        memcpy (entry->text, &pointer, sizeof pointer);
    } else {
        s_add (table, name, config_value_new (CONFIG_TEXT, &pointer, sizeof pointer));
    }
}

void *config_table_get (const config_value_t *table, config_span_t name)
{
    const config_value_t *entry = config_value_find (table, name.data, name.bytes);
    void *pointer = NULL;
    if (entry) {
        memcpy (&pointer, entry->text, sizeof pointer);
    }
    return pointer;
}

void config_error_set (config_error_t *self, const char *file, uint32_t line,
                       const config_value_t *value, const char *format, ...)
{
    char cause[512];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (cause, sizeof cause, format, arguments);
    va_end (arguments);

    dt_buffer_t raw = {0};
    if (file && line) {
        dt_buffer_printf (&raw, "%.400s:%u: ", file, line);
    } else if (file) {
        dt_buffer_printf (&raw, "%.400s: ", file);
    }
    if (value && value->parent) {
        size_t end = raw.bytes + SHOWN_PATH_BYTES_MAX;
        config_value_path (value, &raw);
        if (raw.bytes > end) {
            raw.bytes = end;
            config_print (&raw, "...");
        }
        config_print (&raw, ": ");
    }
    config_print (&raw, cause);

    dt_buffer_t shown = {0};
    dt_escape (&shown, raw.data, raw.bytes, "");
    self->line = line;
    snprintf (self->text, sizeof self->text, "%.*s", (int) shown.bytes, config_span (&shown).data);
    dt_buffer_deinit (&shown);
    dt_buffer_deinit (&raw);
}
