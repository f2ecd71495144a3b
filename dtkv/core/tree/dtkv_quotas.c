#include "dtkv/core/tree/dtkv_quotas.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/core/tree/dtkv_tree.h"

void dtkv_quotas_deinit (dtkv_quotas_t *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        free (self->items[i].path);
    }
    free (self->items);
    *self = (dtkv_quotas_t){0};
}

// One that ends by itself is none: nobody would know what holds next.
static bool s_read (const dtkv_node_t *node, dtkv_quota_t *quota)
{
    dt_buffer_t path = {0};
    bool sound = !dtkv_node_is_directory (node) && !dtkv_node_is_mount (node) &&
                 !dtkv_node_is_temporary (node) &&
                 protocol_quota_read (dtkv_node_value (node), node->value_bytes, &quota->limits) &&
                 protocol_quota_name_read (dtkv_node_name (node), node->name_bytes, &path);
    if (sound) {
        quota->path = dt_memdup (path.data, path.bytes);
        quota->path_bytes = (uint32_t) path.bytes;
    }
    dt_buffer_deinit (&path);
    return sound;
}

static int s_compare (const void *a, const void *b)
{
    const dtkv_quota_t *one = a;
    const dtkv_quota_t *other = b;
    return dtkv_path_compare (one->path, one->path_bytes, other->path, other->path_bytes);
}

static const dtkv_quota_t *s_lowest (const dtkv_quota_t *from, const uint8_t *path, size_t bytes)
{
    while (from && !dtkv_path_is_below (path, bytes, from->path, from->path_bytes)) {
        from = from->above;
    }
    return from;
}

void dtkv_quotas_build (dtkv_quotas_t *self, const dtkv_tree_t *tree)
{
    dtkv_quotas_deinit (self);
    self->in_force = true;
    self->built_from = tree->quota_changes;
    const size_t bytes = strlen (PROTOCOL_QUOTA_PATH);
    const dtkv_node_t *top = dtkv_tree_find (tree, (const uint8_t *) PROTOCOL_QUOTA_PATH, bytes);
    if (!top || !dtkv_node_is_directory (top)) {
        return;
    }
    const dtkv_order_t *nodes = &dtkv_node_directory (top)->children;
    self->items = dt_zalloc (nodes->nodes + 1, sizeof self->items[0]);
    dtkv_position_t position = {0};
    for (const dtkv_node_t *node; (node = dtkv_order_at (nodes, position));) {
        self->count += s_read (node, &self->items[self->count]);
        position = dtkv_order_next (nodes, position);
    }
    qsort (self->items, self->count, sizeof self->items[0], s_compare);
    // In this order whatever is above a path stands before it, and all that is between them is
    // below the same.
    for (uint32_t i = 1; i < self->count; i++) {
        dtkv_quota_t *quota = &self->items[i];
        quota->above = s_lowest (quota - 1, quota->path, quota->path_bytes);
    }
}

uint32_t dtkv_quotas_from (const dtkv_quotas_t *self, const uint8_t *path, size_t bytes,
                           bool behind)
{
    uint32_t low = 0;
    uint32_t high = self->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const dtkv_quota_t *quota = &self->items[middle];
        int order = dtkv_path_compare (quota->path, quota->path_bytes, path, bytes);
        if (order < 0 || (order == 0 && behind)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const dtkv_quota_t *dtkv_quotas_above (const dtkv_quotas_t *self, const uint8_t *path, size_t bytes)
{
    uint32_t behind = dtkv_quotas_from (self, path, bytes, true);
    return behind > 0 ? s_lowest (&self->items[behind - 1], path, bytes) : NULL;
}

dtkv_used_t dtkv_tree_used (const dtkv_tree_t *tree, const uint8_t *path, size_t bytes)
{
    const dtkv_node_t *node = dtkv_tree_find (tree, path, bytes);
    if (!node || !dtkv_node_is_directory (node)) {
        return (dtkv_used_t){0};
    }
    const dtkv_directory_t *directory = dtkv_node_directory (node);
    return (dtkv_used_t){directory->descendants, directory->below_bytes};
}

static uint32_t s_percent (uint64_t used, uint64_t max)
{
    double percent = max == PROTOCOL_QUOTA_NONE ? 0 : 100.0 * (double) used / (double) (max | !max);
    return percent < 1e9 ? (uint32_t) percent : 1000000000;
}

uint32_t dtkv_quotas_use_percent (const dtkv_quotas_t *self, const dtkv_tree_t *tree)
{
    uint32_t most = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        const dtkv_quota_t *quota = &self->items[i];
        const dtkv_used_t used = dtkv_tree_used (tree, quota->path, quota->path_bytes);
        uint32_t keys = s_percent (used.keys, quota->limits.keys_max);
        uint32_t bytes = s_percent (used.bytes, quota->limits.bytes_max);
        most = keys > most ? keys : most;
        most = bytes > most ? bytes : most;
    }
    return most;
}

uint32_t dtkv_quotas_near (const dtkv_quotas_t *self, const dtkv_tree_t *tree)
{
    uint32_t near = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        const dtkv_quota_t *quota = &self->items[i];
        const dtkv_used_t used = dtkv_tree_used (tree, quota->path, quota->path_bytes);
        near += protocol_quota_is_near (&quota->limits, used.keys, used.bytes);
    }
    return near;
}
