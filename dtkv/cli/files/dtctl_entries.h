// dtctl_entries - the keys and directories of a subtree, in memory. Pure.

#ifndef DTCTL_ENTRIES_H
#define DTCTL_ENTRIES_H

#include "dtkv/client/dt_client_types.h"
#include "dtkv/config/config_value.h"

// For messages.
#define DTCTL_ENTRIES_LIMIT "4 million keys or 256 MiB"

typedef struct {
    dt_bytes_t path; // Relative to the subtree, whose own directory has the empty path.
    dt_bytes_t value;
    config_type_t type;
    uint32_t line; // Where the file has it, or 0.
    bool is_directory;
    bool is_foreign;    // A temporary entry, a lock or a topic. What is inside it has no entries.
    bool holds_foreign; // A foreign entry is below it.
    bool is_kept;       // The file does not mention it, and it stays with all that is below it.
} dtctl_entry_t;

// A zeroed struct is empty.
typedef struct {
    dtctl_entry_t *items; // Owned, with their bytes.
    size_t count;
    size_t capacity;
    size_t bytes; // Of all paths and values.
} dtctl_entries_t;

// Free the entries, and make the struct empty.
void dtctl_entries_deinit (dtctl_entries_t *self);

// Add a copy. False if that would exceed DTCTL_ENTRIES_LIMIT.
bool dtctl_entries_add (dtctl_entries_t *self, dtctl_entry_t entry);

// After the last entry: put them in the order of paths, and set `holds_foreign`.
void dtctl_entries_sort (dtctl_entries_t *self);

// The entry with a path, or that of its parent; NULL if there is none. They must be sorted.
dtctl_entry_t *dtctl_entries_find (const dtctl_entries_t *self, dt_bytes_t path);
dtctl_entry_t *dtctl_entries_parent (const dtctl_entries_t *self, dt_bytes_t path);

// Build the document of the entries that are not foreign, as config_builder_finish does.
int dtctl_entries_document (const dtctl_entries_t *self, config_value_t **document,
                            config_error_t *error);

// Compare two entries in the order of paths.
int dtctl_entry_compare (const void *one, const void *other);

// Whether a path is at or below an entry, which may be NULL.
bool dtctl_entry_covers (const dtctl_entry_t *self, dt_bytes_t path);

#endif // DTCTL_ENTRIES_H
