#include "dtkv/service/tree/document_entries.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/service/config/config_cost.h"
#include "dtkv/service/config/config_format.h"
#include "dtkv/service/config/config_keys.h"
#include "dtkv/service/tree/document_types.h"
#include "raft/session/dtkv_path.h"

const service_room_t document_room_largest = {CONFIG_VALUES_MAX, CONFIG_FILE_BYTES_MAX,
                                              "4 million keys or 256 MiB"};

void document_entries_deinit (document_entries_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free ((void *) self->items[i].path.data);
    }
    free (self->items);
    *self = (document_entries_t){0};
}

bool document_entries_add (document_entries_t *self, document_entry_t entry,
                           const service_room_t *room)
{
    const size_t bytes = entry.path.bytes + entry.value.bytes;
    if (self->count == room->count_max || self->bytes + bytes > room->bytes_max) {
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

int document_entry_compare (const void *one, const void *other)
{
    const dt_bytes_t a = ((const document_entry_t *) one)->path;
    const dt_bytes_t b = ((const document_entry_t *) other)->path;
    return dtkv_path_compare (a.data, a.bytes, b.data, b.bytes);
}

bool document_entry_covers (const document_entry_t *self, dt_bytes_t path)
{
    return self && dtkv_path_is_below (path.data, path.bytes, self->path.data, self->path.bytes);
}

document_entry_t *document_entries_find (const document_entries_t *self, dt_bytes_t path)
{
    const document_entry_t key = {.path = path};
    return self->count > 0
               ? bsearch (&key, self->items, self->count, sizeof key, document_entry_compare)
               : NULL;
}

bool document_entries_replace (document_entries_t *self, document_entry_t *old,
                               document_entry_t entry, const service_room_t *room)
{
    const size_t place = (size_t) (old - self->items);
    if (!document_entries_add (self, entry, room)) {
        return false;
    }
    old = &self->items[place];
    self->bytes -= old->path.bytes + old->value.bytes;
    free ((void *) old->path.data);
    *old = self->items[--self->count];
    return true;
}

size_t document_entries_cost (size_t count, size_t bytes)
{
    return count * CONFIG_COST_STORED_KEY + bytes * CONFIG_COST_STORED_BYTE;
}

document_entry_t *document_entries_parent (const document_entries_t *self, dt_bytes_t path)
{
    return path.bytes > 0
               ? document_entries_find (self, document_directory (document_prefix (path)))
               : NULL;
}

void document_entries_sort (document_entries_t *self)
{
    if (self->count > 0) {
        qsort (self->items, self->count, sizeof *self->items, document_entry_compare);
    }
    for (size_t i = self->count; i-- > 0;) {
        const document_entry_t *entry = &self->items[i];
        document_entry_t *parent = entry->is_foreign || entry->holds_foreign
                                       ? document_entries_parent (self, entry->path)
                                       : NULL;
        if (parent) {
            parent->holds_foreign = true;
        }
    }
}

int document_entries_document (const document_entries_t *self, config_value_t **document,
                               config_error_t *error)
{
    config_builder_t *builder = config_builder_new ();
    for (size_t i = 0; i < self->count; i++) {
        const document_entry_t *entry = &self->items[i];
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
