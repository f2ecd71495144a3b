#include "dtkv/cluster/catalog/cluster_catalog.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

// One of the catalog's ordered arrays. It has room for the next power of two of its items.
typedef struct {
    size_t item_bytes;
    size_t count_max;
    int (*compare) (const void *item, const void *other);
} s_kind_t;

static int s_order (uint64_t one, uint64_t other)
{
    return (one > other) - (one < other);
}

static int s_compare_nodes (const void *item, const void *other)
{
    return s_order (((const cluster_node_t *) item)->id, ((const cluster_node_t *) other)->id);
}

static int s_compare_groups (const void *item, const void *other)
{
    return s_order (((const cluster_group_t *) item)->id, ((const cluster_group_t *) other)->id);
}

static int s_compare_plans (const void *item, const void *other)
{
    return s_order (((const cluster_plan_t *) item)->id, ((const cluster_plan_t *) other)->id);
}

int cluster_mount_compare (const cluster_mount_t *a, const cluster_mount_t *b)
{
    size_t shared = a->path_bytes < b->path_bytes ? a->path_bytes : b->path_bytes;
    int order = shared ? memcmp (a->path, b->path, shared) : 0;
    order = order ? order : s_order (a->path_bytes, b->path_bytes);
    return order ? order : s_order (a->parent, b->parent);
}

static int s_compare_mounts (const void *item, const void *other)
{
    return cluster_mount_compare (item, other);
}

static const s_kind_t s_nodes = {sizeof (cluster_node_t), CLUSTER_NODES_MAX, s_compare_nodes};
static const s_kind_t s_groups = {sizeof (cluster_group_t), CLUSTER_GROUPS_MAX, s_compare_groups};
static const s_kind_t s_plans = {sizeof (cluster_plan_t), CLUSTER_PLANS_MAX, s_compare_plans};
static const s_kind_t s_mounts = {sizeof (cluster_mount_t), CLUSTER_MOUNTS_MAX, s_compare_mounts};

// The number of items that come before the key.
static size_t s_place (const s_kind_t *kind, const char *items, size_t count, const void *key)
{
    size_t low = 0;
    while (low < count) {
        size_t middle = low + (count - low) / 2;
        if (kind->compare (items + middle * kind->item_bytes, key) < 0) {
            low = middle + 1;
        } else {
            count = middle;
        }
    }
    return low;
}

static void *s_find (const s_kind_t *kind, void *items, size_t count, const void *key)
{
    return count ? bsearch (key, items, count, kind->item_bytes, kind->compare) : NULL;
}

// Insert a copy of an item unless it is there or the array is full. Returns the array.
static void *s_insert (const s_kind_t *kind, void *items, size_t *count, const void *item)
{
    if (*count == kind->count_max || s_find (kind, items, *count, item)) {
        return items;
    }
    if ((*count & (*count - 1)) == 0) {
        items = dt_realloc (items, (*count ? 2 * *count : 1) * kind->item_bytes);
    }
    size_t place = s_place (kind, items, *count, item);
    char *at = (char *) items + place * kind->item_bytes;
    memmove (at + kind->item_bytes, at, (*count - place) * kind->item_bytes);
    memcpy (at, item, kind->item_bytes);
    ++*count;
    return items;
}

// Remove an item of the array. Accepts a NULL item.
static void s_remove (const s_kind_t *kind, void *items, size_t *count, void *item)
{
    if (item) {
        dt_assert (*count > 0);
        const char *next = (char *) item + kind->item_bytes;
        const char *end = (char *) items + *count * kind->item_bytes;
        memmove (item, next, (size_t) (end - next));
        --*count;
    }
}

static void *s_duplicate (const s_kind_t *kind, const void *items, size_t count)
{
    if (count == 0) {
        return NULL;
    }
    size_t room = 1;
    while (room < count) {
        room *= 2;
    }
    return memcpy (dt_malloc (room * kind->item_bytes), items, count * kind->item_bytes);
}

static char *s_duplicate_path (const void *path, size_t bytes)
{
    char *copy = dt_zalloc (1, bytes + 1);
    return bytes ? memcpy (copy, path, bytes) : copy;
}

void cluster_catalog_deinit (cluster_catalog_t *self)
{
    for (size_t i = 0; i < self->mounts_count; i++) {
        free (self->mounts[i].path);
    }
    free (self->nodes);
    free (self->groups);
    free (self->mounts);
    free (self->plans);
    dt_buffer_deinit (&self->rules.content);
    *self = (cluster_catalog_t){0};
}

void cluster_access_copy (cluster_access_t *self, const cluster_access_t *other)
{
    dt_assert (self != other);
    dt_buffer_deinit (&self->content);
    *self = (cluster_access_t){other->group, other->index, other->in_force, {0}};
    dt_buffer_append (&self->content, other->content.data, other->content.bytes);
}

void cluster_catalog_copy (cluster_catalog_t *self, const cluster_catalog_t *other)
{
    dt_assert (self != other);
    cluster_catalog_deinit (self);
    *self = *other;
    self->rules.content = (dt_buffer_t){0};
    cluster_access_copy (&self->rules, &other->rules);
    self->nodes = s_duplicate (&s_nodes, other->nodes, other->nodes_count);
    self->groups = s_duplicate (&s_groups, other->groups, other->groups_count);
    self->plans = s_duplicate (&s_plans, other->plans, other->plans_count);
    self->mounts = s_duplicate (&s_mounts, other->mounts, other->mounts_count);
    for (size_t i = 0; i < other->mounts_count; i++) {
        self->mounts[i].path =
            s_duplicate_path (other->mounts[i].path, other->mounts[i].path_bytes);
    }
}

cluster_node_t *cluster_catalog_node (const cluster_catalog_t *self, uint32_t id)
{
    return s_find (&s_nodes, self->nodes, self->nodes_count, &(cluster_node_t){.id = id});
}

cluster_node_t *cluster_catalog_put_node (cluster_catalog_t *self, uint32_t id)
{
    self->nodes = s_insert (&s_nodes, self->nodes, &self->nodes_count, &(cluster_node_t){.id = id});
    return cluster_catalog_node (self, id);
}

void cluster_catalog_drop_node (cluster_catalog_t *self, uint32_t id)
{
    s_remove (&s_nodes, self->nodes, &self->nodes_count, cluster_catalog_node (self, id));
}

cluster_group_t *cluster_catalog_group (const cluster_catalog_t *self, uint32_t id)
{
    return s_find (&s_groups, self->groups, self->groups_count, &(cluster_group_t){.id = id});
}

cluster_group_t *cluster_catalog_put_group (cluster_catalog_t *self, uint32_t id)
{
    self->groups =
        s_insert (&s_groups, self->groups, &self->groups_count, &(cluster_group_t){.id = id});
    return cluster_catalog_group (self, id);
}

void cluster_catalog_drop_group (cluster_catalog_t *self, uint32_t id)
{
    s_remove (&s_groups, self->groups, &self->groups_count, cluster_catalog_group (self, id));
}

cluster_plan_t *cluster_catalog_plan (const cluster_catalog_t *self, uint64_t id)
{
    return s_find (&s_plans, self->plans, self->plans_count, &(cluster_plan_t){.id = id});
}

cluster_plan_t *cluster_catalog_put_plan (cluster_catalog_t *self, uint64_t id)
{
    self->plans = s_insert (&s_plans, self->plans, &self->plans_count, &(cluster_plan_t){.id = id});
    return cluster_catalog_plan (self, id);
}

void cluster_catalog_drop_plan (cluster_catalog_t *self, uint64_t id)
{
    s_remove (&s_plans, self->plans, &self->plans_count, cluster_catalog_plan (self, id));
}

static cluster_mount_t s_mount_key (uint32_t parent, const void *path, size_t bytes)
{
    dt_assert (bytes < UINT32_MAX);
    return (cluster_mount_t){
        .path = (char *) path, .path_bytes = (uint32_t) bytes, .parent = parent};
}

cluster_mount_t *cluster_catalog_put_mount (cluster_catalog_t *self, uint32_t parent,
                                            const void *path, size_t path_bytes)
{
    const cluster_mount_t key = s_mount_key (parent, path, path_bytes);
    const size_t before = self->mounts_count;
    self->mounts = s_insert (&s_mounts, self->mounts, &self->mounts_count, &key);
    cluster_mount_t *mount = s_find (&s_mounts, self->mounts, self->mounts_count, &key);
    if (self->mounts_count > before) {
        mount->path = s_duplicate_path (path, path_bytes);
    }
    return mount;
}

void cluster_catalog_drop_mount (cluster_catalog_t *self, uint32_t parent, const void *path,
                                 size_t path_bytes)
{
    const cluster_mount_t key = s_mount_key (parent, path, path_bytes);
    cluster_mount_t *mount = s_find (&s_mounts, self->mounts, self->mounts_count, &key);
    free (mount ? mount->path : NULL);
    s_remove (&s_mounts, self->mounts, &self->mounts_count, mount);
}

// The number of ids in the set that are smaller.
static uint32_t s_ids_before (const cluster_ids_t *self, uint32_t id)
{
    uint32_t place = 0;
    while (place < self->count && self->ids[place] < id) {
        place++;
    }
    return place;
}

bool cluster_ids_has (const cluster_ids_t *self, uint32_t id)
{
    uint32_t place = s_ids_before (self, id);
    return place < self->count && self->ids[place] == id;
}

bool cluster_ids_add (cluster_ids_t *self, uint32_t id)
{
    if (cluster_ids_has (self, id)) {
        return true;
    }
    if (self->count == CLUSTER_MEMBERS_MAX) {
        return false;
    }
    uint32_t place = s_ids_before (self, id);
    memmove (self->ids + place + 1, self->ids + place, (self->count++ - place) * sizeof id);
    self->ids[place] = id;
    return true;
}

void cluster_ids_remove (cluster_ids_t *self, uint32_t id)
{
    if (cluster_ids_has (self, id)) {
        uint32_t place = s_ids_before (self, id);
        memmove (self->ids + place, self->ids + place + 1, (--self->count - place) * sizeof id);
        self->ids[self->count] = 0; // Equal sets have equal bytes.
    }
}

bool cluster_node_equals (const cluster_node_t *self, const cluster_node_t *other)
{
    return self->id == other->id && self->state == other->state &&
           strcmp (self->peer, other->peer) == 0 && strcmp (self->service, other->service) == 0 &&
           strcmp (self->zone, other->zone) == 0 && strcmp (self->version, other->version) == 0 &&
           self->directory_id == other->directory_id &&
           memcmp (self->key, other->key, sizeof self->key) == 0 &&
           self->is_embedded == other->is_embedded && self->was_added == other->was_added &&
           self->is_up == other->is_up && self->memory_bytes == other->memory_bytes &&
           self->memory_bytes_max == other->memory_bytes_max &&
           self->is_disk_full == other->is_disk_full &&
           strcmp (self->sickness, other->sickness) == 0 &&
           self->disk_free_bytes == other->disk_free_bytes &&
           self->groups_unlisted == other->groups_unlisted;
}

bool cluster_group_has (const cluster_group_t *self, uint32_t node_id)
{
    return cluster_ids_has (&self->voters, node_id) ||
           cluster_ids_has (&self->observers, node_id) ||
           cluster_ids_has (&self->next_voters, node_id);
}

bool cluster_catalog_is_abandoned (const cluster_catalog_t *self, uint32_t group_id)
{
    for (uint32_t i = 0; i < self->abandoned.count; i++) {
        if (self->abandoned.groups[i] == group_id) {
            return true;
        }
    }
    return false;
}

bool cluster_plan_has_ended (const cluster_plan_t *self)
{
    return self->state >= CLUSTER_PLAN_DONE;
}

// The names are those of the numbers from 1.
static const char *s_name (const char *const *names, size_t count, uint32_t number)
{
    return number >= 1 && number <= count ? names[number - 1] : "unknown";
}

const char *cluster_node_state_name (uint32_t state)
{
    static const char *const names[] = {"new", "active", "draining", "drained", "removed"};
    return s_name (names, sizeof names / sizeof *names, state);
}

const char *cluster_plan_kind_name (uint32_t kind)
{
    static const char *const names[] = {"add",     "drain",   "remove",
                                        "replace", "balance", "move-subtree"};
    return s_name (names, sizeof names / sizeof *names, kind);
}

const char *cluster_plan_state_name (uint32_t state)
{
    static const char *const names[] = {"queued", "running", "cancelling",
                                        "done",   "failed",  "cancelled"};
    return s_name (names, sizeof names / sizeof *names, state);
}

bool cluster_subtree_is_at (const cluster_subtree_t *self, const void *path, size_t path_bytes)
{
    return path_bytes > 0 && self->path_bytes == path_bytes &&
           memcmp (self->path, path, path_bytes) == 0;
}

bool cluster_subtree_overlaps (const cluster_subtree_t *self, const cluster_subtree_t *other)
{
    const cluster_subtree_t *upper = self->path_bytes < other->path_bytes ? self : other;
    const cluster_subtree_t *lower = upper == self ? other : self;
    return cluster_subtree_is_at (upper, lower->path, upper->path_bytes) &&
           (lower->path_bytes == upper->path_bytes || lower->path[upper->path_bytes] == '.');
}

bool cluster_subtree_conflicts (const cluster_subtree_t *self, const cluster_subtree_t *other)
{
    return cluster_subtree_overlaps (self, other) || self->source == other->source ||
           self->source == other->target || self->target == other->source ||
           self->target == other->target;
}

uint32_t cluster_subtree_percent (uint64_t keys_arrived, uint64_t keys)
{
    return keys_arrived == 0      ? 0
           : keys_arrived >= keys ? 99
                                  : (uint32_t) (keys_arrived * 100 / keys);
}
