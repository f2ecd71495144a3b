// document_entries - the keys and directories of a subtree, in memory. Pure.

#ifndef DOCUMENT_ENTRIES_H
#define DOCUMENT_ENTRIES_H

#include "dtkv/client/dt_client_types.h"
#include "dtkv/service/config/config_value.h"
#include "dtkv/service/service_caller.h"

// As much as a configuration file can have.
extern const service_room_t document_room_largest;

typedef struct {
    dt_bytes_t path; // Relative to the subtree, whose own directory has the empty path.
    dt_bytes_t value;
    config_type_t type;
    uint32_t line; // Where the file has it, or 0.
    bool is_directory;
    bool is_foreign;    // A temporary entry, a lock or a topic. What is inside it has no entries.
    bool holds_foreign; // A foreign entry is below it.
    bool is_kept;       // The file does not mention it, and it stays with all that is below it.
} document_entry_t;

// A zeroed struct is empty.
typedef struct {
    document_entry_t *items; // Owned, with their bytes.
    size_t count;
    size_t capacity;
    size_t bytes; // Of all paths and values.
} document_entries_t;

// Free the entries, and make the struct empty.
void document_entries_deinit (document_entries_t *self);

// Add a copy. False if that would exceed the room.
bool document_entries_add (document_entries_t *self, document_entry_t entry,
                           const service_room_t *room);

// After the last entry: put them in the order of paths, and set `holds_foreign`.
void document_entries_sort (document_entries_t *self);

// Put a copy in the place of one of the entries, which has the same path. False as above.
bool document_entries_replace (document_entries_t *self, document_entry_t *old,
                               document_entry_t entry, const service_room_t *room);

// The memory for working with so many stored keys, whose paths and values have so many bytes.
size_t document_entries_cost (size_t count, size_t bytes);

// The entry with a path, or that of its parent; NULL if there is none. They must be sorted.
document_entry_t *document_entries_find (const document_entries_t *self, dt_bytes_t path);
document_entry_t *document_entries_parent (const document_entries_t *self, dt_bytes_t path);

// Build the document of the entries that are not foreign, as config_builder_finish does.
int document_entries_document (const document_entries_t *self, config_value_t **document,
                               config_error_t *error);

// Compare two entries in the order of paths.
int document_entry_compare (const void *one, const void *other);

// Whether a path is at or below an entry, which may be NULL.
bool document_entry_covers (const document_entry_t *self, dt_bytes_t path);

#endif // DOCUMENT_ENTRIES_H
