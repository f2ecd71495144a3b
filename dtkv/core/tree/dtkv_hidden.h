// dtkv_hidden - the one subtree that a tree may keep behind a mount point while it moves.
//
// The nodes of a hidden subtree have their usual paths. They are in the hash table, the digest,
// snapshots and the index of temporary nodes, so hiding or revealing them takes constant time. No
// request reaches them, because it meets the mount point first. The subtree's top directory is in none
// of these, and its parent does not list it. The directories above do not count the subtree.
//
// A hidden subtree may be incomplete. For example, a lock in it may have no contender.
//
// A subtree may arrive around enclaves (dtkv_mounts.h). These hang below the top too, but they are not
// hidden: requests reach them, and the functions below leave them alone. The directories between the top
// and an enclave stay plain directories.

#ifndef DTKV_HIDDEN_H
#define DTKV_HIDDEN_H

#include "dtkv/core/tree/dtkv_mounts.h"
#include "dtkv/core/tree/dtkv_node.h"
#include "dtkv/core/tree/dtkv_used.h"
#include "raft/session/dtkv_path.h"

struct dtkv_tree;

typedef struct {
    dtkv_directory_t *top; // Owned. NULL if nothing is hidden.
    dt_buffer_t path;      // Of the mount point; empty if nothing is hidden.
    dtkv_mounts_t mounts;  // The mount points inside the subtree, and its enclaves as borders.
} dtkv_hidden_t;

// Free the subtree without updating the tree, which is being destroyed.
void dtkv_hidden_deinit (dtkv_hidden_t *self);

static inline bool dtkv_hidden_has_enclaves (const dtkv_hidden_t *self)
{
    return self->mounts.border_bytes > 0;
}

// Whether a path is strictly below the top of the hidden subtree, and not in an enclave.
static inline bool dtkv_hidden_covers (const dtkv_hidden_t *self, const uint8_t *path, size_t bytes)
{
    return self->top && bytes > self->path.bytes &&
           dtkv_path_is_below (path, bytes, self->path.data, self->path.bytes) &&
           !dtkv_borders_above (&self->mounts, DTKV_ENCLAVE, path, bytes);
}

// Whether a path is at or above an enclave of the hidden subtree. No request may replace such a node.
static inline bool dtkv_hidden_pins (const dtkv_hidden_t *self, const uint8_t *path, size_t bytes)
{
    return dtkv_borders_below (&self->mounts, DTKV_ENCLAVE, path, bytes) != NULL;
}

// Whether a node of the tree is in the hidden subtree.
bool dtkv_hidden_has (const dtkv_hidden_t *self, const dtkv_node_t *node);

// Assert that there is a hidden subtree, and that a mount point keeps requests away from it.
void dtkv_hidden_check (const struct dtkv_tree *tree);

// Begin an empty hidden subtree behind a mount point.
void dtkv_hidden_open (struct dtkv_tree *tree, const dtkv_node_t *mount);

// Put a new mount point in the place of a directory, which becomes the hidden subtree. Takes `mount`.
void dtkv_hidden_hide (struct dtkv_tree *tree, dtkv_directory_t *directory, dtkv_node_t *mount);

// Replace the mount point by the hidden subtree. The caller has given the top its metadata.
void dtkv_hidden_reveal (struct dtkv_tree *tree);

// Store a node at a hidden path, in place of any node that is there. A directory that replaces a
// directory keeps the children; any other old node must have none. Takes the node.
void dtkv_hidden_put (struct dtkv_tree *tree, dtkv_directory_t *parent, const dtkv_path_t *path,
                      dtkv_node_t *node);

// Remove a hidden node with all that is below it, but at most *budget nodes, which is reduced.
// Returns true if the node is gone. Removing the top ends the hidden subtree.
bool dtkv_hidden_remove (struct dtkv_tree *tree, dtkv_node_t *node, uint64_t *budget);

// The same for all hidden nodes except the top and the directories that lead to enclaves.
bool dtkv_hidden_clear (struct dtkv_tree *tree, uint64_t *budget);

// The size of the hidden subtree in its source, where each enclave is a mount point that leads here.
dtkv_used_t dtkv_hidden_size (const struct dtkv_tree *tree);

#endif // DTKV_HIDDEN_H
