// client_children - the sorted children of a directory in a mirror's tree. Pure.
//
// They are in chunks, which copies of the directory share. So a change in a large directory copies only one
// chunk, and the list of them.

#ifndef CLIENT_CHILDREN_H
#define CLIENT_CHILDREN_H

#include <stdatomic.h>

#include "dtkv/client/dt_client_mirror.h"

typedef struct client_entry client_entry_t;

// The type is kept in the directory, because `%types` can change while the entry stays shared.
struct dt_value {
    client_entry_t *entry; // Holds a reference.
    dt_value_type_t type;  // DT_VALUE_ABSENT for a `%types` key.
};

typedef struct {
    atomic_size_t references;
    bool is_sealed; // It never changes again. Until then, it belongs to one directory.
    size_t count;   // It is never empty.
    dt_value_t values[];
} client_chunk_t;

typedef struct {
    client_chunk_t *chunk; // Holds a reference.
    size_t start;          // The position of its first child.
} client_run_t;

// All zero is an empty list.
typedef struct {
    client_run_t *runs;
    size_t run_count;
    size_t count; // Of the children.
} client_children_t;

// Copy a list whose chunks are all sealed.
void client_children_share (client_children_t *self, const client_children_t *other);
void client_children_deinit (client_children_t *self);

// The position must be below the count. After the second call, the child may be changed.
dt_value_t *client_children_at (const client_children_t *self, size_t position);
dt_value_t *client_children_own (client_children_t *self, size_t position);

// Insert an empty child, which may be changed.
dt_value_t *client_children_insert (client_children_t *self, size_t position);

// Remove a child that client_children_own has given, and whose entry has been released.
void client_children_remove (client_children_t *self, size_t position);

// Drop a reference (client_tree.c). Accepts NULL.
void client_entry_release (client_entry_t *self);

#endif // CLIENT_CHILDREN_H
