#include "dtkv/core/modules/migration/dtkv_enclaves.h"

#include "base/dt_assert.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/tree/dtkv_node_record.h"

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
        tree->migration->is_used = true;
        dt_assert (dtkv_mounts_above (mounts, top.data, top.bytes));
    }
    dtkv_borders_drop (mounts, DTKV_ENCLAVE, path->data, path->bytes);
}

// Give a node that is in no tree the metadata of a new one.
static void s_stamp (dtkv_node_t *node, const dtkv_change_t *change, uint64_t child_version)
{
    const dtkv_node_record_t record = {.flags = node->flags,
                                       .create_index = change->index,
                                       .modify_index = change->index,
                                       .version = 1,
                                       .child_version = child_version,
                                       .create_ms = change->wall_ms,
                                       .modify_ms = change->wall_ms,
                                       .writer = change->writer};
    dtkv_record_set_metadata (&record, node);
}

void dtkv_enclaves_surround (dtkv_tree_t *tree, const dtkv_change_t *change,
                             const dtkv_path_t *path, msgpack_slice_t run)
{
    dtkv_mounts_t *mounts = &tree->mounts;
    const bool had_area = dtkv_borders_above (mounts, DTKV_LEFT_AREA, path->data, path->bytes) ||
                          dtkv_borders_below (mounts, DTKV_LEFT_AREA, path->data, path->bytes);
    dtkv_borders_drop (mounts, DTKV_ENCLAVE, path->data, path->bytes);
    dtkv_borders_drop (mounts, DTKV_LEFT_AREA, path->data, path->bytes);
    if (!dtkv_borders_above (mounts, DTKV_LEFT_AREA, path->data, path->bytes)) {
        dtkv_borders_add (mounts, DTKV_LEFT_AREA, path->data, path->bytes);
    }
    const bool fits = dtkv_borders_read (mounts, DTKV_ENCLAVE, run);
    dt_assert (fits);

    dtkv_node_t *mark = dtkv_node_new_mount (dtkv_path_name (path), dtkv_path_name_bytes (path), 0);
    s_stamp (mark, change, 0);
    dtkv_hidden_hide (tree, dtkv_node_directory (dtkv_tree_find (tree, path->data, path->bytes)),
                      mark);
    // Clients may still come for the marks that the area replaces, so it must stay then.
    tree->migration->made_mount = !had_area && tree->hidden.mounts.count == 0;
    uint64_t budget = UINT64_MAX; // There are only remains, which have a limit.
    (void) dtkv_hidden_clear (tree, &budget);
    dt_assert (dtkv_hidden_has_enclaves (&tree->hidden));
}

bool dtkv_enclaves_release (dtkv_tree_t *tree, const dtkv_change_t *change, const dtkv_path_t *path,
                            uint64_t *budget)
{
    if (!dtkv_hidden_clear (tree, budget)) {
        return false;
    }
    dtkv_directory_t *top = tree->hidden.top;
    s_stamp (&top->node, change, top->children.nodes);
    dtkv_hidden_reveal (tree);
    if (tree->migration->made_mount) {
        dtkv_borders_drop (&tree->mounts, DTKV_ENCLAVE, path->data, path->bytes);
        dtkv_borders_drop (&tree->mounts, DTKV_LEFT_AREA, path->data, path->bytes);
    }
    tree->migration->made_mount = false;
    return true;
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
