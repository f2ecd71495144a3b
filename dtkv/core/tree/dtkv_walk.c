#include "dtkv/core/tree/dtkv_walk.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

static void s_push (dtkv_walk_t *self, const dtkv_directory_t *directory)
{
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? self->capacity * 2 : 8;
        self->levels = dt_realloc (self->levels, self->capacity * sizeof self->levels[0]);
    }
    self->levels[self->count++] = (dtkv_walk_level_t){
        .directory = directory,
        .path_bytes = self->path.bytes,
    };
}

static void s_set_name (dtkv_walk_t *self, size_t path_bytes, const uint8_t *name, size_t bytes)
{
    self->path.bytes = path_bytes;
    if (path_bytes) {
        dt_buffer_append (&self->path, ".", 1);
    }
    dt_buffer_append (&self->path, name, bytes);
}

// The directory that holds what is below a node; NULL if nothing can be.
static const dtkv_directory_t *s_below (const dtkv_walk_t *self, const dtkv_node_t *node)
{
    if (dtkv_node_is_directory (node)) {
        return dtkv_node_directory (node);
    }
    const dtkv_node_t *top = self->hidden && dtkv_node_is_mount (node) ? &self->hidden->node : NULL;
    const bool hides = top && top->parent == node->parent && top->name_bytes == node->name_bytes &&
                       memcmp (dtkv_node_name (top), dtkv_node_name (node), top->name_bytes) == 0;
    return hides ? self->hidden : NULL;
}

void dtkv_walk_init (dtkv_walk_t *self, const dtkv_directory_t *directory, const void *prefix,
                     size_t prefix_bytes)
{
    *self = (dtkv_walk_t){0};
    dt_buffer_append (&self->path, prefix, prefix_bytes);
    s_push (self, directory);
}

void dtkv_walk_deinit (dtkv_walk_t *self)
{
    dt_buffer_deinit (&self->path);
    free (self->levels);
    *self = (dtkv_walk_t){0};
}

void dtkv_walk_seek (dtkv_walk_t *self, const uint8_t *after, size_t bytes)
{
    const uint8_t *end = after + bytes;
    dt_assert (bytes);
    dt_assert (self->count == 1 && !self->entered);
    for (;;) {
        const uint8_t *dot = memchr (after, '.', (size_t) (end - after));
        size_t name_bytes = (size_t) ((dot ? dot : end) - after);
        dtkv_walk_level_t *level = &self->levels[self->count - 1];
        const dtkv_order_t *children = &level->directory->children;
        if (!dtkv_order_find (children, after, name_bytes, &level->position)) {
            return;
        }
        const dtkv_node_t *node = dtkv_order_at (children, level->position);
        level->position = dtkv_order_next (children, level->position);
        const dtkv_directory_t *below = s_below (self, node);
        if (!below) {
            return;
        }
        s_set_name (self, level->path_bytes, after, name_bytes);
        if (!dot) {
            self->entered = below;
            return;
        }
        s_push (self, below);
        after = dot + 1;
    }
}

void dtkv_walk_from (dtkv_walk_t *self, const uint8_t *name, size_t bytes)
{
    dt_assert (self->count == 1 && !self->entered);
    dtkv_walk_level_t *level = &self->levels[0];
    (void) dtkv_order_find (&level->directory->children, name, bytes, &level->position);
}

uint64_t dtkv_walk_skip_plain (dtkv_walk_t *self, uint64_t most)
{
    if (self->entered || self->count == 0) {
        return 0;
    }
    dtkv_walk_level_t *level = &self->levels[self->count - 1];
    return dtkv_order_skip_plain (&level->directory->children, &level->position, most);
}

dtkv_node_t *dtkv_walk_next (dtkv_walk_t *self)
{
    if (self->entered) {
        s_push (self, self->entered);
        self->entered = NULL;
    }
    while (self->count) {
        dtkv_walk_level_t *level = &self->levels[self->count - 1];
        const dtkv_order_t *children = &level->directory->children;
        dtkv_node_t *node = dtkv_order_at (children, level->position);
        if (!node) {
            self->count--;
            continue;
        }
        dtkv_order_prefetch (children, level->position);
        level->position = dtkv_order_next (children, level->position);
        s_set_name (self, level->path_bytes, dtkv_node_name (node), node->name_bytes);
        self->entered = s_below (self, node);
        return node;
    }
    return NULL;
}
