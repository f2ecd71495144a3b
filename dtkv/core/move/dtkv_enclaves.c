#include "dtkv/core/move/dtkv_enclaves.h"

#include "base/dt_assert.h"

static dtkv_path_t s_ancestor (dtkv_path_t path, size_t bytes)
{
    while (path.bytes > bytes) {
        path = dtkv_path_parent (&path);
    }
    return path;
}

static bool s_is_mark (const dtkv_node_t *node)
{
    return node && dtkv_node_is_mount (node) && *dtkv_node_value (node) == '0';
}

static bool s_is_empty_directory (const dtkv_node_t *node)
{
    return node && node->flags == DTKV_NODE_DIRECTORY && dtkv_node_subtree_nodes (node) == 1;
}

// Takes the node.
static void s_replace (dtkv_tree_t *tree, const dtkv_change_t *change, const dtkv_path_t *path,
                       dtkv_node_t *node)
{
    dtkv_node_t *old = dtkv_tree_find (tree, path->data, path->bytes);
    dtkv_directory_t *parent = old->parent;
    dtkv_tree_remove (tree, change, old, path);
    dtkv_tree_create (tree, change, parent, path, node);
}

void dtkv_enclaves_prepare (dtkv_tree_t *tree, const dtkv_change_t *change, const dtkv_path_t *path)
{
    dtkv_mounts_t *mounts = &tree->mounts;
    const dtkv_mount_t *mark = dtkv_mounts_node_above (mounts, path->data, path->bytes);
    if (mark && mark->path_bytes < path->bytes) {
        dt_assert (mark->group == 0);
        const dtkv_path_t top = s_ancestor (*path, mark->path_bytes);
        s_replace (tree, change, &top,
                   dtkv_node_new_directory (dtkv_path_name (&top), dtkv_path_name_bytes (&top)));
        // The mark may be one that an unmount has left in the place of an enclave.
        dtkv_borders_drop (mounts, DTKV_ENCLAVE, top.data, top.bytes);
        dtkv_borders_drop (mounts, DTKV_LEFT_AREA, top.data, top.bytes);
        if (!dtkv_borders_above (mounts, DTKV_LEFT_AREA, top.data, top.bytes)) {
            dtkv_borders_add (mounts, DTKV_LEFT_AREA, top.data, top.bytes);
        }
        tree->migration.is_used = true;
        dt_assert (dtkv_mounts_above (mounts, top.data, top.bytes));
    }
    dtkv_borders_drop (mounts, DTKV_ENCLAVE, path->data, path->bytes);
}

void dtkv_enclaves_serve (dtkv_tree_t *tree, const dt_buffer_t *path)
{
    dtkv_mounts_t *mounts = &tree->mounts;
    dtkv_borders_drop (mounts, DTKV_ENCLAVE, path->data, path->bytes);
    dtkv_borders_drop (mounts, DTKV_LEFT_AREA, path->data, path->bytes);
    if (dtkv_mounts_above (mounts, path->data, path->bytes)) {
        dtkv_borders_add (mounts, DTKV_ENCLAVE, path->data, path->bytes);
    }
    dt_assert (!dtkv_mounts_above (mounts, path->data, path->bytes));
}

void dtkv_enclaves_tidy (dtkv_tree_t *tree, const dtkv_change_t *change, const dtkv_path_t *path)
{
    dtkv_mounts_t *mounts = &tree->mounts;
    dt_assert (!tree->hidden.top);
    const dtkv_mount_t *area = dtkv_borders_above (mounts, DTKV_LEFT_AREA, path->data, path->bytes);
    if (!area || dtkv_mounts_above (mounts, path->data, path->bytes) != area ||
        dtkv_borders_enclose (mounts, path->data, path->bytes)) {
        return; // A mount point that still forwards clients stays, and so does its enclave.
    }
    const dtkv_path_t top = s_ancestor (*path, area->path_bytes);
    dtkv_borders_drop (mounts, DTKV_ENCLAVE, path->data, path->bytes);
    if (dtkv_borders_above (mounts, DTKV_ENCLAVE, path->data, path->bytes)) {
        return; // Only the mark redirects the path.
    }
    for (dtkv_path_t at = *path; at.bytes > top.bytes; at = dtkv_path_parent (&at)) {
        dtkv_node_t *node = dtkv_tree_find (tree, at.data, at.bytes);
        if (s_is_mark (node) || s_is_empty_directory (node)) {
            dtkv_tree_remove (tree, change, node, &at);
        }
    }
    if (!dtkv_borders_enclose (mounts, top.data, top.bytes) &&
        s_is_empty_directory (dtkv_tree_find (tree, top.data, top.bytes))) {
        s_replace (tree, change, &top,
                   dtkv_node_new_mount (dtkv_path_name (&top), dtkv_path_name_bytes (&top), 0));
        dtkv_borders_drop (mounts, DTKV_LEFT_AREA, top.data, top.bytes);
    }
    dt_assert (dtkv_mounts_above (mounts, path->data, path->bytes));
}
