#include "dtkv/core/tree/dtkv_sweep.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_tree.h"

enum { AHEAD = 8 }; // A value is fetched into the cache this many turns before it is freed.

struct dtkv_remains {
    dtkv_remains_t *older;
    dtkv_node_t **nodes; // Owned, and so are the first `count` values.
    uint64_t count;
    dt_buffer_t path; // The directory's path with its dot, followed by scratch space.
    size_t name_at;
    bool is_in_snapshot;        // The snapshot that is being read began before the removal.
    dtkv_directory_t *nowhere;  // Owned. It is its own parent, so no path matches a child of it.
    dtkv_directory_t *stand_in; // Owned. It shows the snapshot when the directory was last moved.
};

dtkv_directory_t *dtkv_sweep_add (dtkv_tree_t *tree, const dtkv_directory_t *directory,
                                  const dtkv_path_t *path, dtkv_node_t **nodes, uint64_t count)
{
    dtkv_remains_t *self = dt_malloc (sizeof *self);
    *self = (dtkv_remains_t){
        .older = tree->remains,
        .nodes = nodes,
        .count = count,
        .is_in_snapshot = tree->capture != NULL,
        .nowhere = dtkv_node_directory (dtkv_node_new_directory (NULL, 0)),
        .stand_in = dtkv_node_directory (dtkv_node_new_directory (NULL, 0)),
    };
    self->nowhere->node.parent = self->nowhere;
    for (; directory; directory = directory->node.parent) {
        if (directory->moved_index > self->stand_in->moved_index) {
            self->stand_in->moved_index = directory->moved_index;
        }
    }
    dt_buffer_append (&self->path, path->data, path->bytes);
    dt_buffer_append (&self->path, ".", path->bytes > 0);
    self->name_at = self->path.bytes;
    tree->remains = self;
    tree->unswept += count;
    return self->nowhere;
}

static void s_free_last (dtkv_tree_t *tree, dtkv_remains_t *self)
{
    dtkv_node_t *node = self->nodes[--self->count];
    if (self->count >= AHEAD) {
        __builtin_prefetch (dtkv_node_name (self->nodes[self->count - AHEAD]));
    }
    dt_buffer_t *path = &self->path;
    path->bytes = self->name_at;
    dt_buffer_append (path, dtkv_node_name (node), node->name_bytes);
    if (self->is_in_snapshot) {
        node->parent = self->stand_in;
        tree->capture (tree->capture_context, node, path->data, path->bytes);
    }
    dtkv_table_remove (&tree->table, dtkv_tree_hash (tree, path->data, path->bytes), node);
    tree->unswept--;
    dtkv_node_destroy (&node);
}

static void s_destroy_directory (dtkv_directory_t *directory)
{
    dtkv_node_t *node = &directory->node;
    dtkv_node_destroy (&node);
}

static void s_free_one (dtkv_tree_t *tree)
{
    dtkv_remains_t *self = tree->remains;
    s_free_last (tree, self);
    if (self->count == 0) {
        tree->remains = self->older;
        s_destroy_directory (self->nowhere);
        s_destroy_directory (self->stand_in);
        dt_buffer_deinit (&self->path);
        free (self->nodes);
        free (self);
    }
}

bool dtkv_sweep (dtkv_tree_t *tree, uint64_t budget)
{
    for (; tree->remains && budget > 0; budget--) {
        s_free_one (tree);
    }
    return tree->remains != NULL;
}

// Those are the newest, so they are at the head of the list.
bool dtkv_sweep_for_snapshot (dtkv_tree_t *tree, uint64_t budget)
{
    for (; tree->remains && tree->remains->is_in_snapshot; budget--) {
        if (budget == 0) {
            return true;
        }
        s_free_one (tree);
    }
    return false;
}

void dtkv_sweep_forget_snapshot (dtkv_tree_t *tree)
{
    for (dtkv_remains_t *self = tree->remains; self; self = self->older) {
        self->is_in_snapshot = false;
    }
}
