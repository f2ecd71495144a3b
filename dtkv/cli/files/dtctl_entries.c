#include "dtkv/cli/files/dtctl_entries.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/config/config_format.h"
#include "dtkv/config/config_keys.h"
#include "dtkv/core/tree/dtkv_path.h"

void dtctl_entries_deinit (dtctl_entries_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free ((void *) self->items[i].path.data);
    }
    free (self->items);
    *self = (dtctl_entries_t){0};
}

bool dtctl_entries_add (dtctl_entries_t *self, dtctl_entry_t entry)
{
    const size_t bytes = entry.path.bytes + entry.value.bytes;
    if (self->count == CONFIG_VALUES_MAX || self->bytes + bytes > CONFIG_FILE_BYTES_MAX) {
        return false;
    }
    if (self->count == self->capacity) {
        self->capacity = 2 * self->capacity + 64;
        self->items = dt_realloc (self->items, self->capacity * sizeof *self->items);
    }
    char *copy = dt_malloc (bytes + 1);
    if (entry.path.bytes > 0) {
        memcpy (copy, entry.path.data, entry.path.bytes);
    }
    if (entry.value.bytes > 0) {
        memcpy (copy + entry.path.bytes, entry.value.data, entry.value.bytes);
    }
    entry.path.data = copy;
    entry.value.data = copy + entry.path.bytes;
    self->items[self->count++] = entry;
    self->bytes += bytes;
    return true;
}

int dtctl_entry_compare (const void *one, const void *other)
{
    const dt_bytes_t a = ((const dtctl_entry_t *) one)->path;
    const dt_bytes_t b = ((const dtctl_entry_t *) other)->path;
    return dtkv_path_compare (a.data, a.bytes, b.data, b.bytes);
}

bool dtctl_entry_covers (const dtctl_entry_t *self, dt_bytes_t path)
{
    return self && dtkv_path_is_below (path.data, path.bytes, self->path.data, self->path.bytes);
}

dtctl_entry_t *dtctl_entries_find (const dtctl_entries_t *self, dt_bytes_t path)
{
    const dtctl_entry_t key = {.path = path};
    return self->count > 0
               ? bsearch (&key, self->items, self->count, sizeof key, dtctl_entry_compare)
               : NULL;
}

dtctl_entry_t *dtctl_entries_parent (const dtctl_entries_t *self, dt_bytes_t path)
{
    if (path.bytes == 0) {
        return NULL;
    }
    const char *dot = memrchr (path.data, '.', path.bytes);
    path.bytes = dot ? (size_t) (dot - (const char *) path.data) : 0;
    return dtctl_entries_find (self, path);
}

void dtctl_entries_sort (dtctl_entries_t *self)
{
    if (self->count > 0) {
        qsort (self->items, self->count, sizeof *self->items, dtctl_entry_compare);
    }
    for (size_t i = self->count; i-- > 0;) {
        const dtctl_entry_t *entry = &self->items[i];
        dtctl_entry_t *parent = entry->is_foreign || entry->holds_foreign
                                    ? dtctl_entries_parent (self, entry->path)
                                    : NULL;
        if (parent) {
            parent->holds_foreign = true;
        }
    }
}

int dtctl_entries_document (const dtctl_entries_t *self, config_value_t **document,
                            config_error_t *error)
{
    config_builder_t *builder = config_builder_new ();
    for (size_t i = 0; i < self->count; i++) {
        const dtctl_entry_t *entry = &self->items[i];
        if (!entry->is_foreign && entry->path.bytes > 0) {
            config_builder_add (builder, &(config_key_t){.path = entry->path.data,
                                                         .path_bytes = entry->path.bytes,
                                                         .is_directory = entry->is_directory,
                                                         .value = entry->value.data,
                                                         .value_bytes = entry->value.bytes});
        }
    }
    return config_builder_finish (&builder, document, error);
}
