#include "dtkv/core/tree/dtkv_quotas.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_helpers.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "dtkv/core/tree/dtkv_versions.h"

void dtkv_quotas_deinit (dtkv_quotas_t *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        free (self->items[i].path);
    }
    free (self->items);
    *self = (dtkv_quotas_t){0};
}

// One that ends by itself is none: nobody would know what holds next.
static bool s_read (const dtkv_node_t *node, bool knows_disk, dtkv_quota_t *quota)
{
    dt_buffer_t path = {0};
    bool sound = !dtkv_node_is_directory (node) && !dtkv_node_is_mount (node) &&
                 !dtkv_node_is_temporary (node) &&
                 protocol_quota_read (dtkv_node_value (node), node->value_bytes, &quota->limits) &&
                 (knows_disk || quota->limits.disk_max == PROTOCOL_QUOTA_NONE) &&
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
    int order = dtkv_path_compare (one->path, one->path_bytes, other->path, other->path_bytes);
    if (order != 0 || one->bound == other->bound) {
        return order;
    }
    // On the same path, bounds come before the group's own quota, in the order of their records.
    return !other->bound || (one->bound && one->bound < other->bound) ? -1 : 1;
}

static const dtkv_quota_t *s_lowest (const dtkv_quota_t *from, const uint8_t *path, size_t bytes)
{
    while (from && !dtkv_path_is_below (path, bytes, from->path, from->path_bytes)) {
        from = from->above;
    }
    return from;
}

static void s_add_own (dtkv_quotas_t *self, const dtkv_order_t *nodes)
{
    dtkv_position_t position = {0};
    for (const dtkv_node_t *node; (node = dtkv_order_at (nodes, position));) {
        self->count += s_read (node, self->knows_disk, &self->items[self->count]);
        position = dtkv_order_next (nodes, position);
    }
    self->own_count = self->count;
}

static void s_add_bounds (dtkv_quotas_t *self, const dtkv_remotes_t *remotes)
{
    for (uint32_t i = 0; i < remotes->count; i++) {
        const dtkv_remote_t *record = &remotes->items[i];
        if (record->link.kind == DTKV_LINK_BOUND) {
            self->items[self->count++] = (dtkv_quota_t){
                .path = dt_memdup (record->link.path.data, record->link.path.bytes),
                .path_bytes = (uint32_t) record->link.path.bytes,
                .limits = {record->keys_max, record->bytes_max, PROTOCOL_QUOTA_WARN,
                           record->disk_max},
                .elsewhere = record->used,
                .bound = record,
                .spans = true,
            };
        }
    }
}

// The next mount point strictly below a path that leads to a group; NULL if there is none. *at starts
// as the result of dtkv_mounts_before.
static const dtkv_mount_t *s_next_mount (const dtkv_mounts_t *mounts, const uint8_t *path,
                                         size_t bytes, uint32_t *at)
{
    while (*at < mounts->count) {
        const dtkv_mount_t *mount = &mounts->items[(*at)++];
        if (!dtkv_path_is_below (mount->path, mount->path_bytes, path, bytes)) {
            return NULL;
        }
        if (mount->group != 0 && mount->path_bytes > bytes) {
            return mount;
        }
    }
    return NULL;
}

// A record counts only while its mount point exists, so an unmount frees the space at once.
dtkv_used_t dtkv_tree_mounted (const dtkv_tree_t *tree, const uint8_t *path, size_t bytes)
{
    dtkv_used_t used = {0};
    uint32_t at = dtkv_mounts_before (&tree->mounts, path, bytes);
    for (const dtkv_mount_t *mount; (mount = s_next_mount (&tree->mounts, path, bytes, &at));) {
        const dtkv_link_t link = {DTKV_LINK_USAGE, mount->group, {mount->path, mount->path_bytes}};
        const dtkv_remote_t *usage = dtkv_remotes_find (&tree->remotes, &link);
        used = usage ? dtkv_used_add (used, usage->used) : used;
    }
    return used;
}

static void s_count_mounted (dtkv_quotas_t *self, const dtkv_tree_t *tree)
{
    self->spans = tree->remotes.count > 0;
    for (uint32_t i = 0; i < self->count; i++) {
        dtkv_quota_t *quota = &self->items[i];
        uint32_t at = dtkv_mounts_before (&tree->mounts, quota->path, quota->path_bytes);
        if (s_next_mount (&tree->mounts, quota->path, quota->path_bytes, &at)) {
            quota->elsewhere = dtkv_used_add (
                quota->elsewhere, dtkv_tree_mounted (tree, quota->path, quota->path_bytes));
            quota->spans = self->spans = true;
        }
    }
}

void dtkv_quotas_build (dtkv_quotas_t *self, const dtkv_tree_t *tree)
{
    const bool knows_disk = self->knows_disk;
    dtkv_quotas_deinit (self);
    self->knows_disk = knows_disk;
    self->in_force = true;
    self->built_from = tree->quota_changes;
    const size_t bytes = strlen (PROTOCOL_QUOTA_PATH);
    const dtkv_node_t *top = dtkv_tree_find (tree, (const uint8_t *) PROTOCOL_QUOTA_PATH, bytes);
    const dtkv_order_t *nodes =
        top && dtkv_node_is_directory (top) ? &dtkv_node_directory (top)->children : NULL;
    self->items =
        dt_zalloc ((nodes ? nodes->nodes : 0) + tree->remotes.count + 1, sizeof self->items[0]);
    if (nodes) {
        s_add_own (self, nodes);
    }
    s_add_bounds (self, &tree->remotes);
    s_count_mounted (self, tree);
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
    const uint64_t kept = dtkv_versions_bytes (tree->versions, path, bytes);
    if (!node || !dtkv_node_is_directory (node)) {
        return (dtkv_used_t){.bytes = kept};
    }
    const dtkv_directory_t *directory = dtkv_node_directory (node);
    return (dtkv_used_t){directory->descendants,
                         directory->below_bytes + kept + dtkv_tree_copied (tree, directory),
                         directory->disk_bytes};
}

dtkv_used_t dtkv_quota_used (const dtkv_quota_t *self, const dtkv_tree_t *tree)
{
    return dtkv_used_add (dtkv_tree_used (tree, self->path, self->path_bytes), self->elsewhere);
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
        if (quota->bound) {
            continue; // The group in which it is set reports it.
        }
        const dtkv_used_t used = dtkv_quota_used (quota, tree);
        uint32_t keys = s_percent (used.keys, quota->limits.keys_max);
        uint32_t bytes = s_percent (used.bytes, quota->limits.bytes_max);
        uint32_t disk = s_percent (used.disk, quota->limits.disk_max);
        most = (uint32_t) dtkv_most (dtkv_most (most, disk), dtkv_most (keys, bytes));
    }
    return most;
}

uint32_t dtkv_quotas_near (const dtkv_quotas_t *self, const dtkv_tree_t *tree)
{
    uint32_t near = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        const dtkv_quota_t *quota = &self->items[i];
        const dtkv_used_t used = dtkv_quota_used (quota, tree);
        near += !quota->bound &&
                protocol_quota_is_near (&quota->limits, used.keys, used.bytes, used.disk);
    }
    return near;
}
