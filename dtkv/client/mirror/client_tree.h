// client_tree - a mirror's copy-on-write tree. Pure.
//
// A sealed entry never changes, so views and threads share it by counting references. A change
// copies the sealed directories above it, once for each write. An entry that is not sealed belongs
// to the tree alone, and so do the directories above it.

#ifndef CLIENT_TREE_H
#define CLIENT_TREE_H

#include "base/dt_buffer.h"
#include "dtkv/client/mirror/client_children.h"

// The largest `depth-max` of a node. It bounds every recursion over a tree.
enum { CLIENT_TREE_DEPTH_MAX = 1024 };

typedef enum {
    CLIENT_FLAW_NONE,
    CLIENT_FLAW_BELOW, // The culprit has a flaw of its own.
    CLIENT_FLAW_MOUNT, // The node has shown a mount point in place of its subtree.
    CLIENT_FLAW_TYPES,
    CLIENT_FLAW_NAME,
} client_flaw_t;

// A key, directory or mount point.
struct client_entry {
    atomic_size_t references;
    dt_bytes_t segment, name, value; // In the entry's own allocation, each followed by a zero.
    dt_value_type_t type;            // Text, bytes, map or list. ABSENT for a mount point.
    bool is_temporary;               // It has a time to live, or belongs to a session.
    bool sealed;
    client_children_t children; // Sorted by segment.

    // Set when a directory is sealed.
    // The children that are part of the document, in its order. NULL if these are all, as they stand.
    const dt_value_t **items;
    size_t item_count;
    bool has_order;                // Its `%types` keys list the order of its names.
    client_flaw_t flaw;            // Why the directory is not a valid document.
    const client_entry_t *culprit; // The child that causes the flaw.
};

// A zeroed tree is empty.
typedef struct {
    client_entry_t *root; // NULL: nothing is at the mirrored path.
    uint64_t bytes;       // About the memory of all entries.
    bool changed;         // Set by each change that has an effect.
} client_tree_t;

void client_tree_deinit (client_tree_t *self);

// Put a key, directory or mount point at a path relative to the root; missing parents are implied.
// A NULL node, a lock or a topic removes what is there. False: the path is too deep.
bool client_tree_set (client_tree_t *self, dt_bytes_t path, const dt_node_t *node);

// The entry's child with this segment, or NULL.
dt_value_t *client_entry_child (const client_entry_t *self, dt_bytes_t segment);

// Find where that child is, or where it belongs.
bool client_entry_search (const client_entry_t *self, dt_bytes_t segment, size_t *position);

// The position must be below `item_count`.
static inline const dt_value_t *client_entry_item (const client_entry_t *self, size_t position)
{
    return self->items ? self->items[position] : client_children_at (&self->children, position);
}

static inline bool client_entry_is_directory (const client_entry_t *self)
{
    return self->type == DT_VALUE_MAP || self->type == DT_VALUE_LIST;
}

// Take the first segment off a path that is not empty.
dt_bytes_t client_tree_shift (dt_bytes_t *path);

// Byte order, as memcmp.
int client_tree_compare (dt_bytes_t one, dt_bytes_t other);

#endif // CLIENT_TREE_H
