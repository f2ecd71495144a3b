#include "dtkv/core/tree/dtkv_hidden.h"

#include "base/dt_assert.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"

// Forget the subtree, whose top the caller has taken.
static void s_close (dtkv_hidden_t *self)
{
    dt_buffer_deinit (&self->path);
    dtkv_mounts_deinit (&self->mounts);
    self->top = NULL;
}

void dtkv_hidden_deinit (dtkv_hidden_t *self)
{
    if (self->top) {
        dtkv_node_t *top = &self->top->node;
        dtkv_tree_free_detached (&top);
    }
    s_close (self);
}

bool dtkv_hidden_has (const dtkv_hidden_t *self, const dtkv_node_t *node)
{
    const dtkv_directory_t *above = self->top ? node->parent : NULL;
    while (above && above != self->top) {
        above = above->node.parent;
    }
    if (!above || !dtkv_hidden_has_enclaves (self)) {
        return above != NULL;
    }
    dt_buffer_t path = {0};
    dtkv_node_path (node, &path);
    const bool is_covered = dtkv_hidden_covers (self, path.data, path.bytes);
    dt_buffer_deinit (&path);
    return is_covered;
}

void dtkv_hidden_check (const dtkv_tree_t *tree)
{
    const dtkv_hidden_t *self = &tree->hidden;
    dt_assert (self->top);
    const dtkv_node_t *mount = dtkv_tree_find (tree, self->path.data, self->path.bytes);
    dt_assert (dtkv_mounts_above (&tree->mounts, self->path.data, self->path.bytes));
    dt_assert (mount);
    dt_assert (dtkv_node_is_mount (mount));
    dt_assert (mount->parent == self->top->node.parent);
}

static void s_begin (dtkv_tree_t *tree, dtkv_directory_t *top, dtkv_directory_t *parent)
{
    dtkv_hidden_t *self = &tree->hidden;
    dt_assert (!self->top);
    dt_assert (parent);
    top->node.parent = parent;
    top->is_hidden = true;
    self->top = top;
    dt_buffer_clear (&self->path);
    dtkv_node_path (&top->node, &self->path);
    const dt_ranked_t *enclaves = &tree->mounts.borders[DTKV_ENCLAVE];
    const size_t end = dtkv_by_path_end (enclaves, self->path.data, self->path.bytes);
    for (size_t at = dtkv_by_path_through (enclaves, self->path.data, self->path.bytes, NULL);
         at < end; at++) {
        const dtkv_mount_t *enclave = dt_ranked_at (enclaves, at);
        dtkv_borders_add (&self->mounts, DTKV_ENCLAVE, enclave->path, enclave->path_bytes);
    }
}

void dtkv_hidden_open (dtkv_tree_t *tree, const dtkv_node_t *mount)
{
    dt_assert (dtkv_node_is_mount (mount));
    dtkv_node_t *top = dtkv_node_new_directory (dtkv_node_name (mount), mount->name_bytes);
    s_begin (tree, dtkv_node_directory (top), mount->parent);
}

// Move the entries at and below a path from one index to another, except those in enclaves.
static void s_move_mounts (dtkv_tree_t *tree, dtkv_mounts_t *from, dtkv_mounts_t *to,
                           const dt_buffer_t *path)
{
    size_t at = dtkv_mounts_before (from, path->data, path->bytes);
    dt_buffer_t moved = {0};
    for (size_t left = dtkv_by_path_end (&from->items, path->data, path->bytes) - at; left > 0;
         left--) {
        const dtkv_mount_t *mount = dtkv_mounts_at (from, at);
        if (!dtkv_hidden_covers (&tree->hidden, mount->path, mount->path_bytes)) {
            at++;
            continue;
        }
        dtkv_buffer_set (&moved, mount->path, mount->path_bytes);
        dtkv_mounts_add (to, moved.data, moved.bytes, mount->group);
        dtkv_mounts_remove (from, moved.data, moved.bytes);
        dtkv_quotas_note_mount (tree, moved.data, moved.bytes);
        raft_pacer_charge (tree->pacer, 4 * dtkv_cost_of_item (moved.bytes));
    }
    dt_buffer_deinit (&moved);
}

void dtkv_hidden_hide (dtkv_tree_t *tree, dtkv_directory_t *directory, dtkv_node_t *mount)
{
    dtkv_hidden_t *self = &tree->hidden;
    dtkv_directory_t *parent = directory->node.parent;
    dt_assert ((directory->node.flags & ~DTKV_NODE_TOPIC) == DTKV_NODE_DIRECTORY);
    dt_buffer_t path = {0};
    dtkv_node_path (&directory->node, &path);
    dtkv_tree_unlink (tree, &directory->node, path.data, path.bytes);
    s_begin (tree, directory, parent);
    s_move_mounts (tree, &tree->mounts, &self->mounts, &path);
    dtkv_tree_attach (tree, parent, path.data, path.bytes, mount);
    dt_buffer_deinit (&path);
}

void dtkv_hidden_reveal (dtkv_tree_t *tree)
{
    dtkv_hidden_t *self = &tree->hidden;
    dtkv_node_t *top = &self->top->node;
    dtkv_directory_t *parent = top->parent;
    dtkv_node_t *mount = dtkv_tree_find (tree, self->path.data, self->path.bytes);
    dt_assert (mount);
    dt_assert (dtkv_node_is_mount (mount));
    dtkv_tree_detach (tree, mount, self->path.data, self->path.bytes);
    dtkv_node_destroy (&mount);
    s_move_mounts (tree, &self->mounts, &tree->mounts, &self->path);
    self->top->is_hidden = false;
    top->parent = NULL;
    dtkv_tree_link (tree, parent, self->path.data, self->path.bytes, top);
    s_close (self);
}

static void s_capture (dtkv_tree_t *tree, const dtkv_node_t *node, const dtkv_path_t *path)
{
    if (tree->capture) {
        tree->capture (tree->capture_context, node, path->data, path->bytes);
    }
}

static void s_update_directory (dtkv_tree_t *tree, dtkv_node_t *old, const dtkv_path_t *path,
                                const dtkv_node_t *node)
{
    s_capture (tree, old, path);
    old->flags = (old->flags & ~DTKV_NODE_TOPIC) | (node->flags & DTKV_NODE_TOPIC);
    old->create_index = node->create_index;
    old->create_ms = node->create_ms;
    dtkv_node_directory (old)->child_version = dtkv_node_child_version (node);
    dtkv_tree_set_metadata (tree, old, path->data, path->bytes, node);
}

void dtkv_hidden_put (dtkv_tree_t *tree, dtkv_directory_t *parent, const dtkv_path_t *path,
                      dtkv_node_t *node)
{
    dt_assert (dtkv_hidden_covers (&tree->hidden, path->data, path->bytes));
    dtkv_node_t *old = dtkv_tree_find (tree, path->data, path->bytes);
    if (old && dtkv_node_is_same_directory (old, node)) {
        s_update_directory (tree, old, path, node);
        dtkv_node_destroy (&node);
        return;
    }
    if (old) {
        dt_assert (dtkv_node_subtree_nodes (old) == 1);
        dtkv_tree_detach (tree, old, path->data, path->bytes);
        dtkv_node_destroy (&old);
    }
    // The node keeps its indexes, so a snapshot could not tell from them that it is new here.
    // It must first get any removed value that had the same path.
    dtkv_sweep_for_snapshot (tree, UINT64_MAX);
    s_capture (tree, NULL, path);
    dtkv_tree_attach (tree, parent, path->data, path->bytes, node);
}

bool dtkv_hidden_remove (dtkv_tree_t *tree, dtkv_node_t *node, uint64_t *budget)
{
    dtkv_hidden_t *self = &tree->hidden;
    dt_assert (node == &self->top->node || dtkv_hidden_has (self, node));
    dt_buffer_t path = {0};
    bool is_gone = false;
    for (; !is_gone && *budget > 0; --*budget) {
        dtkv_node_t *leaf = node;
        while (dtkv_node_subtree_nodes (leaf) > 1) {
            leaf = dtkv_order_last (&dtkv_node_directory (leaf)->children);
        }
        is_gone = leaf == node;
        if (leaf == &self->top->node) {
            s_close (self);
        } else {
            dt_buffer_clear (&path);
            dtkv_node_path (leaf, &path);
            dtkv_tree_detach (tree, leaf, path.data, path.bytes);
        }
        dtkv_node_destroy (&leaf);
    }
    dt_buffer_deinit (&path);
    return is_gone;
}

bool dtkv_hidden_clear (dtkv_tree_t *tree, uint64_t *budget)
{
    const dtkv_hidden_t *self = &tree->hidden;
    dt_buffer_t found = {0}; // A removal would spoil the walk.
    size_t count = 0;
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, self->top, self->path.data, self->path.bytes);
    for (dtkv_node_t *node; count < *budget && (node = dtkv_walk_next (&walk));) {
        if (dtkv_borders_enclose (&self->mounts, walk.path.data, walk.path.bytes)) {
            continue;
        }
        walk.entered = NULL;
        if (dtkv_hidden_covers (self, walk.path.data, walk.path.bytes)) {
            dt_buffer_append (&found, (const void *) &node, sizeof (dtkv_node_t *));
            count++;
        }
    }
    dtkv_walk_deinit (&walk);
    bool is_clear = count < *budget;
    for (size_t i = 0; i < count; i++) {
        is_clear &= dtkv_hidden_remove (tree, ((dtkv_node_t **) found.data)[i], budget);
    }
    dt_buffer_deinit (&found);
    return is_clear;
}

dtkv_used_t dtkv_hidden_size (const dtkv_tree_t *tree)
{
    const dtkv_hidden_t *self = &tree->hidden;
    dtkv_used_t size = {self->top->descendants, self->top->below_bytes, 0};
    dt_buffer_t value = {0};
    dtkv_mount_write (tree->group_id, &value);
    const dtkv_mount_t *enclave;
    for (size_t i = 0; (enclave = dt_ranked_at (&self->mounts.borders[DTKV_ENCLAVE], i)); i++) {
        const dtkv_node_t *node = dtkv_tree_find (tree, enclave->path, enclave->path_bytes);
        if (node && dtkv_node_is_directory (node)) {
            size.keys -= dtkv_node_directory (node)->descendants;
            size.bytes += value.bytes - dtkv_node_directory (node)->below_bytes;
        }
    }
    dt_buffer_deinit (&value);
    return size;
}
