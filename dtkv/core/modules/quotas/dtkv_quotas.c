#include "dtkv/core/modules/quotas/dtkv_quotas.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"

DTKV_BY_PATH_ITEM (dtkv_quota_t);

// The figures of an item. A bound has only SPANS.
enum { OWN, KEY_BYTES, HAS_KEYS, SPANS, PERCENT = DT_RANKED_SUMS };

enum {
    STALE_MAX = 512, // A status measures at most so many quotas.
    TOP_BYTES = sizeof PROTOCOL_QUOTA_PATH - 1,
};

void dtkv_quotas_deinit (dtkv_quotas_t *self)
{
    dt_ranked_deinit (&self->items, free);
    dt_ranked_deinit (&self->invalid, free);
    dt_buffer_deinit (&self->touched);
    dt_buffer_deinit (&self->stale);
    dtkv_links_deinit (&self->remotes);
    *self = (dtkv_quotas_t){0};
}

// --- lookups -------------------------------------------------------------------------------------

// If the last quota up to a path does not cover it, only the directories that both share are left.
static dtkv_quota_t *s_lowest (const dtkv_quotas_t *self, const uint8_t *path, size_t bytes)
{
    for (;;) {
        void *last;
        const size_t count = dtkv_by_path_through (&self->items, path, bytes, &last);
        dtkv_quota_t *quota = last;
        if (!quota || dtkv_path_is_below (path, bytes, quota->path, quota->path_bytes)) {
            return quota;
        }
        if (count == 1) {
            return NULL;
        }
        const size_t shared = dtkv_path_shared (path, bytes, quota->path, quota->path_bytes);
        const uint8_t *dot = memrchr (path, '.', shared);
        bytes = dot ? (size_t) (dot - path) : 0;
    }
}

static bool s_is_before (const void *item, const void *key)
{
    const dtkv_quota_t *one = item;
    const dtkv_quota_t *other = key;
    const int order =
        dtkv_path_compare (one->path, one->path_bytes, other->path, other->path_bytes);
    if (order != 0 || !one->bound || !other->bound) {
        return order != 0 ? order < 0 : one->bound != NULL;
    }
    // The records of one link are in one array.
    const uint32_t group = one->bound->link.group;
    return group != other->bound->link.group ? group < other->bound->link.group
                                             : one->bound < other->bound;
}

static size_t s_position (const dt_ranked_t *list, const dtkv_quota_t *quota)
{
    return dt_ranked_search (list, s_is_before, quota, NULL);
}

static dtkv_quota_t *s_find_above (const dtkv_quotas_t *self, const dtkv_quota_t *quota)
{
    void *last;
    (void) dt_ranked_search (&self->items, s_is_before, quota, &last);
    dtkv_quota_t *before = last;
    if (!before ||
        dtkv_path_is_below (quota->path, quota->path_bytes, before->path, before->path_bytes)) {
        return before;
    }
    const uint8_t *dot = memrchr (quota->path, '.', quota->path_bytes);
    return s_lowest (self, quota->path, dot ? (size_t) (dot - quota->path) : 0);
}

// The links are made when they are needed, because a new quota can be above any number of others.
static dtkv_quota_t *s_chain (const dtkv_quotas_t *self, const uint8_t *path, size_t bytes)
{
    dtkv_quota_t *lowest = s_lowest (self, path, bytes);
    for (dtkv_quota_t *quota = lowest; quota && quota->linked != self->generation;
         quota = quota->above) {
        quota->above = s_find_above (self, quota);
        quota->linked = self->generation;
    }
    return lowest;
}

const dtkv_quota_t *dtkv_quotas_above (const dtkv_quotas_t *self, const uint8_t *path, size_t bytes)
{
    return self->count > 0 ? s_chain (self, path, bytes) : NULL;
}

static dtkv_quota_t *s_next (const dtkv_quotas_t *self, int figure, size_t *at, dtkv_pathed_t top)
{
    *at = dt_ranked_next (&self->items, *at, (dt_ranked_filter_t){figure, 1});
    dtkv_quota_t *quota = dt_ranked_at (&self->items, (*at)++);
    return quota && dtkv_path_is_below (quota->path, quota->path_bytes, top.path, top.path_bytes)
               ? quota
               : NULL;
}

const dtkv_quota_t *dtkv_quotas_next_own (const dtkv_quotas_t *self, size_t *at,
                                          const uint8_t *path, size_t bytes)
{
    return s_next (self, OWN, at, (dtkv_pathed_t){path, (uint32_t) bytes});
}

const dtkv_quota_t *dtkv_quotas_next_spanning (const dtkv_quotas_t *self, const uint8_t *path,
                                               size_t bytes)
{
    size_t at = dtkv_by_path_through (&self->items, path, bytes, NULL);
    return s_next (self, SPANS, &at, (dtkv_pathed_t){0});
}

dtkv_used_t dtkv_quotas_keys_below (const dtkv_quotas_t *self, const uint8_t *path, size_t bytes)
{
    const dt_figures_t valid = dtkv_by_path_below (&self->items, path, bytes);
    const dt_figures_t invalid = dtkv_by_path_below (&self->invalid, path, bytes);
    return (dtkv_used_t){valid.of[OWN] + invalid.of[OWN],
                         valid.of[KEY_BYTES] + invalid.of[KEY_BYTES], 0};
}

// --- usage ---------------------------------------------------------------------------------------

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

// A record counts only while its mount point exists, so an unmount frees the space at once.
dtkv_used_t dtkv_tree_mounted (const dtkv_tree_t *tree, const uint8_t *path, size_t bytes)
{
    const dt_figures_t sums = dtkv_by_path_below (&tree->mounts.items, path, bytes);
    return (dtkv_used_t){dtkv_least (sums.of[DTKV_MOUNT_KEYS], DTKV_USED_MAX),
                         dtkv_least (sums.of[DTKV_MOUNT_BYTES], DTKV_USED_MAX),
                         dtkv_least (sums.of[DTKV_MOUNT_DISK], DTKV_USED_MAX)};
}

dtkv_used_t dtkv_quota_elsewhere (const dtkv_quota_t *self, const dtkv_tree_t *tree)
{
    if (!self->spans) {
        return (dtkv_used_t){0};
    }
    const dtkv_used_t mounted = dtkv_tree_mounted (tree, self->path, self->path_bytes);
    return self->bound ? dtkv_used_add (self->bound->used, mounted) : mounted;
}

uint64_t dtkv_quota_exempt (const dtkv_quota_t *self, const dtkv_tree_t *tree)
{
    dtkv_scope_t scope;
    return !self->bound &&
                   dtkv_scope_first (tree->versions, self->path, self->path_bytes, &scope) &&
                   scope.path_bytes == self->path_bytes && scope.root_bytes > 0
               ? scope.bytes
               : 0;
}

dtkv_used_t dtkv_quota_used (const dtkv_quota_t *self, const dtkv_tree_t *tree)
{
    dtkv_used_t used = dtkv_tree_used (tree, self->path, self->path_bytes);
    used.bytes -= dtkv_quota_exempt (self, tree);
    return dtkv_used_add (used, dtkv_quota_elsewhere (self, tree));
}

uint64_t dtkv_quota_team_keys_max (const dtkv_quota_t *self)
{
    enum { BYTES_PER_KEY = 32, KEYS_ASSURED = 32768 };
    return self->limits.keys_max == PROTOCOL_QUOTA_NONE
               ? dtkv_most (self->limits.bytes_max / BYTES_PER_KEY, KEYS_ASSURED)
               : PROTOCOL_QUOTA_NONE;
}

static bool s_has_teams (const dtkv_tree_t *tree)
{
    return tree->has_shares && tree->access->in_force;
}

uint64_t dtkv_quota_binding_keys_max (const dtkv_quota_t *self, const dtkv_tree_t *tree,
                                      uint64_t keys)
{
    const protocol_quota_t implied = {dtkv_quota_team_keys_max (self), PROTOCOL_QUOTA_NONE,
                                      self->limits.warn_percent, PROTOCOL_QUOTA_NONE};
    return s_has_teams (tree) && protocol_quota_is_near (&implied, keys, 0, 0)
               ? implied.keys_max
               : self->limits.keys_max;
}

static uint32_t s_percent (uint64_t used, uint64_t max)
{
    double percent = max == PROTOCOL_QUOTA_NONE ? 0 : 100.0 * (double) used / (double) (max | !max);
    return percent < 1e9 ? (uint32_t) percent : 1000000000;
}

static dt_figures_t s_figures (const dtkv_quota_t *quota)
{
    return (dt_figures_t){{[OWN] = !quota->bound,
                           [KEY_BYTES] = quota->key_bytes,
                           [HAS_KEYS] = quota->has_keys,
                           [SPANS] = quota->spans,
                           [PERCENT] = quota->percent}};
}

static void s_store (dt_ranked_t *list, dtkv_quota_t *quota)
{
    const dt_figures_t figures = s_figures (quota);
    dt_ranked_set (list, s_position (list, quota), quota, &figures);
}

static dtkv_quota_t s_measured (const dtkv_quota_t *quota, const dtkv_tree_t *tree)
{
    const dtkv_used_t used = dtkv_quota_used (quota, tree);
    protocol_quota_t limits = quota->limits;
    limits.keys_max = dtkv_quota_binding_keys_max (quota, tree, used.keys);
    dtkv_quota_t measured = *quota;
    measured.percent = (uint32_t) dtkv_most (s_percent (used.keys, limits.keys_max),
                                             dtkv_most (s_percent (used.bytes, limits.bytes_max),
                                                        s_percent (used.disk, limits.disk_max)));
    measured.is_near = protocol_quota_is_near (&limits, used.keys, used.bytes, used.disk);
    measured.has_teams = s_has_teams (tree);
    measured.has_keys = used.keys > 0;
    return measured;
}

static dtkv_quota_t **s_stale (const dtkv_quotas_t *self, size_t *count)
{
    *count = self->stale.bytes / sizeof (dtkv_quota_t *);
    return (dtkv_quota_t **) self->stale.data;
}

// A bound is reported by the group in which its quota is set.
static void s_mark_stale (dtkv_quotas_t *self, dtkv_quota_t *quota)
{
    if (!quota->bound && quota->stale_at == 0) {
        dt_buffer_append (&self->stale, (const void *) &quota, sizeof (dtkv_quota_t *));
        quota->stale_at = (uint32_t) (self->stale.bytes / sizeof (dtkv_quota_t *));
        self->is_backlogged = quota->stale_at > STALE_MAX;
    }
}

static void s_unmark_stale (dtkv_quotas_t *self, dtkv_quota_t *quota)
{
    if (quota->stale_at != 0) {
        size_t count;
        dtkv_quota_t **stale = s_stale (self, &count);
        stale[quota->stale_at - 1] = stale[count - 1];
        stale[count - 1]->stale_at = quota->stale_at;
        quota->stale_at = 0;
        self->stale.bytes -= sizeof (dtkv_quota_t *);
    }
}

// Measure all stale quotas but the first `kept`. While there are few quotas, they all stay stale.
static void s_measure (dtkv_quotas_t *self, const dtkv_tree_t *tree, size_t kept)
{
    size_t count;
    dtkv_quota_t **stale = s_stale (self, &count);
    while (count > kept) {
        dtkv_quota_t *quota = stale[--count];
        const dtkv_quota_t before = *quota;
        *quota = s_measured (quota, tree);
        self->near = self->near - before.is_near + quota->is_near;
        if (quota->percent != before.percent || quota->has_keys != before.has_keys) {
            s_store (&self->items, quota);
        }
        if (self->has_many) {
            s_unmark_stale (self, quota);
        }
        raft_pacer_charge (kept > 0 ? tree->pacer : NULL, DTKV_COST_NODE_NS);
    }
    self->is_backlogged = false;
}

// The measurements are a cache, and decide nothing.
uint32_t dtkv_quotas_near (const dtkv_quotas_t *self, const dtkv_tree_t *tree)
{
    s_measure ((dtkv_quotas_t *) self, tree, 0);
    return self->near;
}

uint32_t dtkv_quotas_use_percent (const dtkv_quotas_t *self, const dtkv_tree_t *tree)
{
    s_measure ((dtkv_quotas_t *) self, tree, 0);
    return (uint32_t) dt_ranked_total (&self->items)->of[PERCENT];
}

void dtkv_quotas_note_usage (dtkv_quotas_t *self, const uint8_t *path, size_t bytes)
{
    for (dtkv_quota_t *quota = self->has_many ? s_chain (self, path, bytes) : NULL; quota;
         quota = quota->above) {
        s_mark_stale (self, quota);
    }
}

void dtkv_quotas_note_emptied (dtkv_quotas_t *self, const uint8_t *path, size_t bytes)
{
    const dtkv_pathed_t top = {path, (uint32_t) bytes};
    size_t at = dtkv_by_path_before (&self->items, path, bytes);
    for (dtkv_quota_t *quota; (quota = s_next (self, HAS_KEYS, &at, top));) {
        s_mark_stale (self, quota);
    }
}

// --- changes -------------------------------------------------------------------------------------

static bool s_spans (const dtkv_quota_t *quota, const dtkv_tree_t *tree)
{
    return quota->bound || dtkv_by_path_below (&tree->mounts.items, quota->path, quota->path_bytes)
                                   .of[DTKV_MOUNT_LEADS] > 0;
}

static uint64_t s_memory (const dtkv_quota_t *quota)
{
    return DT_RANKED_ITEM_MEMORY + sizeof *quota + (quota->bound ? 0 : quota->path_bytes);
}

// Add a copy of `model` to one of the two lists.
static void s_add (dtkv_tree_t *tree, dt_ranked_t *list, const dtkv_quota_t *model)
{
    dtkv_quotas_t *self = tree->quotas;
    dtkv_quota_t *quota = dt_malloc (sizeof *quota + (model->bound ? 0 : model->path_bytes));
    *quota = *model;
    if (!model->bound) {
        quota->path = memcpy (quota + 1, model->path, model->path_bytes);
    }
    quota->spans = s_spans (quota, tree);
    const size_t at = s_position (list, quota);
    const dt_figures_t figures = s_figures (quota);
    dt_ranked_insert (list, at, quota);
    dt_ranked_set (list, at, quota, &figures);
    self->memory += s_memory (quota);
    if (list == &self->items) {
        self->generation++;
        self->count++;
        self->own_count += !quota->bound;
        self->has_many = self->has_many || self->own_count > DTKV_QUOTAS_FEW;
        s_mark_stale (self, quota);
    }
}

// Remove the item that has the path and the bound of `model`, if the list has one.
static void s_remove (dtkv_quotas_t *self, dt_ranked_t *list, const dtkv_quota_t *model)
{
    const size_t at = s_position (list, model);
    dtkv_quota_t *quota = dt_ranked_at (list, at);
    if (!quota || s_is_before (model, quota)) {
        return;
    }
    (void) dt_ranked_remove (list, at);
    self->memory -= s_memory (quota);
    if (list == &self->items) {
        self->generation++;
        self->count--;
        self->own_count -= !quota->bound;
        self->near -= quota->is_near;
        self->has_many = self->has_many && self->own_count > 0;
        s_unmark_stale (self, quota);
    }
    free (quota);
}

// A temporary key is not a quota, because nobody would know what holds after it.
static bool s_read_limits (const dtkv_node_t *node, bool knows_disk, protocol_quota_t *limits)
{
    return !dtkv_node_is_directory (node) && !dtkv_node_is_mount (node) &&
           !dtkv_node_is_temporary (node) &&
           protocol_quota_read (dtkv_node_value (node), node->value_bytes, limits) &&
           (knows_disk || limits->disk_max == PROTOCOL_QUOTA_NONE);
}

// Set the path of `quota`, which then points into the buffer. False if the name stands for no path.
static bool s_read_name (const uint8_t *name, size_t bytes, dt_buffer_t *path, dtkv_quota_t *quota)
{
    dt_buffer_clear (path);
    (void) dt_buffer_reserve (path, bytes);
    const bool is_path = protocol_quota_name_read (name, bytes, path);
    *quota = (dtkv_quota_t){.path = path->data,
                            .path_bytes = (uint32_t) path->bytes,
                            .key_bytes = (uint32_t) bytes + PROTOCOL_QUOTA_TEXT_MAX};
    return is_path;
}

static const dtkv_order_t *s_keys (const dtkv_tree_t *tree)
{
    static const dtkv_order_t none;
    const dtkv_node_t *top =
        dtkv_tree_find (tree, (const uint8_t *) PROTOCOL_QUOTA_PATH, TOP_BYTES);
    return top && dtkv_node_is_directory (top) ? &dtkv_node_directory (top)->children : &none;
}

static void s_touch (dtkv_quotas_t *self, const uint8_t *name, size_t bytes)
{
    dt_buffer_append (&self->touched, &bytes, sizeof bytes);
    dt_buffer_append (&self->touched, name, bytes);
}

void dtkv_quotas_note_key (dtkv_quotas_t *self, const uint8_t *path, size_t bytes)
{
    if (self->in_force && bytes > TOP_BYTES) {
        s_touch (self, path + TOP_BYTES + 1, bytes - TOP_BYTES - 1);
    }
}

void dtkv_quotas_follow (dtkv_tree_t *tree, bool in_force, bool knows_disk)
{
    dtkv_quotas_t *self = tree->quotas;
    if (in_force == self->in_force && knows_disk == self->knows_disk) {
        return;
    }
    self->in_force = in_force;
    self->knows_disk = knows_disk;
    tree->quota_changes++;
    const dtkv_order_t *keys = s_keys (tree);
    dtkv_position_t at = {0};
    for (const dtkv_node_t *node; in_force && (node = dtkv_order_at (keys, at));
         at = dtkv_order_next (keys, at)) {
        s_touch (self, dtkv_node_name (node), node->name_bytes);
    }
}

static void s_read_again (dtkv_tree_t *tree, const uint8_t *name, size_t bytes, dt_buffer_t *path)
{
    dtkv_quotas_t *self = tree->quotas;
    dtkv_quota_t quota;
    if (!s_read_name (name, bytes, path, &quota)) {
        return;
    }
    s_remove (self, &self->items, &quota);
    s_remove (self, &self->invalid, &quota);
    const dtkv_order_t *keys = s_keys (tree);
    dtkv_position_t at;
    if (dtkv_order_find (keys, name, bytes, &at)) {
        const bool holds =
            s_read_limits (dtkv_order_at (keys, at), self->knows_disk, &quota.limits);
        s_add (tree, holds ? &self->items : &self->invalid, &quota);
    }
}

void dtkv_quotas_renew (dtkv_tree_t *tree)
{
    dtkv_quotas_t *self = tree->quotas;
    dt_buffer_t path = {0};
    for (size_t at = 0, bytes; at < self->touched.bytes; at += sizeof bytes + bytes) {
        memcpy (&bytes, self->touched.data + at, sizeof bytes);
        s_read_again (tree, self->touched.data + at + sizeof bytes, bytes, &path);
        raft_pacer_charge (tree->pacer, 4 * dtkv_cost_of_item (bytes));
    }
    dt_buffer_deinit (&path);
    dt_buffer_deinit (&self->touched);
    s_measure (self, tree, STALE_MAX);
    self->spans = tree->quotas->remotes.count > 0 || dt_ranked_total (&self->items)->of[SPANS] > 0;
    self->built_from = tree->quota_changes;
}

static dt_figures_t s_mount_figures (const dtkv_tree_t *tree, const dtkv_mount_t *mount)
{
    const dtkv_link_t link = {DTKV_LINK_USAGE, mount->group, {mount->path, mount->path_bytes}};
    const dtkv_remotes_t *records = dtkv_links_find (&tree->quotas->remotes, &link);
    const dtkv_used_t used = records ? records->items->used : (dtkv_used_t){0};
    return (dt_figures_t){{[DTKV_MOUNT_KEYS] = used.keys,
                           [DTKV_MOUNT_BYTES] = used.bytes,
                           [DTKV_MOUNT_DISK] = used.disk,
                           [DTKV_MOUNT_LEADS] = mount->group != 0,
                           [DTKV_MOUNT_UNRECORDED] = mount->group != 0 && !records,
                           [DTKV_MOUNT_LONGEST] = mount->path_bytes}};
}

void dtkv_quotas_note_mount (dtkv_tree_t *tree, const uint8_t *path, size_t bytes)
{
    void *last;
    const size_t count = dtkv_by_path_through (&tree->mounts.items, path, bytes, &last);
    if (last) {
        const dt_figures_t figures = s_mount_figures (tree, last);
        dt_ranked_set (&tree->mounts.items, count - 1, last, &figures);
    }
    dtkv_quotas_t *self = tree->quotas;
    tree->quota_changes += self->count > 0;
    for (dtkv_quota_t *quota = s_chain (self, path, bytes); quota; quota = quota->above) {
        if (quota->spans != s_spans (quota, tree)) {
            quota->spans = !quota->spans;
            s_store (&self->items, quota);
        }
        s_mark_stale (self, quota);
    }
}

static dtkv_quota_t s_of_bound (const dtkv_remote_t *record)
{
    return (dtkv_quota_t){
        .path = record->link.path.data,
        .path_bytes = (uint32_t) record->link.path.bytes,
        .limits = {record->keys_max, record->bytes_max, PROTOCOL_QUOTA_WARN, record->disk_max},
        .bound = record,
    };
}

// Give a link the `count` records that begin with `first`. It names the link also if there are none.
static void s_record_link (dtkv_tree_t *tree, const dtkv_remote_t *first, uint32_t count)
{
    const dtkv_link_t *link = &first->link;
    const bool is_bound = link->kind == DTKV_LINK_BOUND;
    const dtkv_remotes_t *old = dtkv_links_find (&tree->quotas->remotes, link);
    for (uint32_t i = 0; is_bound && old && i < old->count; i++) {
        const dtkv_quota_t quota = s_of_bound (&old->items[i]);
        s_remove (tree->quotas, &tree->quotas->items, &quota);
    }
    const dtkv_remotes_t *kept = dtkv_links_put (&tree->quotas->remotes, first, count);
    for (uint32_t i = 0; is_bound && i < count; i++) {
        const dtkv_quota_t quota = s_of_bound (&kept->items[i]);
        s_add (tree, &tree->quotas->items, &quota);
    }
    if (!is_bound) {
        dtkv_quotas_note_mount (tree, link->path.data, link->path.bytes);
    }
}

void dtkv_quotas_record (dtkv_tree_t *tree, const dtkv_remotes_t *records, bool drops)
{
    for (uint32_t at = 0, end = 0; at < records->count; at = end) {
        const dtkv_remote_t *first = &records->items[at];
        while (end < records->count &&
               dtkv_link_compare (&records->items[end].link, &first->link) == 0) {
            end++;
        }
        s_record_link (tree, first, drops ? 0 : end - at);
        raft_pacer_charge (tree->pacer, 4 * dtkv_cost_of_item (first->link.path.bytes));
    }
    tree->quota_changes += records->count > 0;
}

// --- checks --------------------------------------------------------------------------------------

static void s_check_figures (const dt_ranked_t *list, size_t at, dt_figures_t expected)
{
    const dt_figures_t figures = dt_ranked_range (list, at, at + 1);
    dt_assert (memcmp (&figures, &expected, sizeof figures) == 0);
}

// Returns how many keys name a path.
static size_t s_check_keys (const dtkv_tree_t *tree)
{
    const dtkv_quotas_t *self = tree->quotas;
    const dtkv_order_t *keys = s_keys (tree);
    dt_buffer_t path = {0};
    size_t count = 0;
    dtkv_position_t at = {0};
    for (const dtkv_node_t *node; (node = dtkv_order_at (keys, at));
         at = dtkv_order_next (keys, at)) {
        dtkv_quota_t read;
        if (s_read_name (dtkv_node_name (node), node->name_bytes, &path, &read)) {
            const dt_ranked_t *list = s_read_limits (node, self->knows_disk, &read.limits)
                                          ? &self->items
                                          : &self->invalid;
            const dtkv_quota_t *quota = dt_ranked_at (list, s_position (list, &read));
            dt_assert (quota && !s_is_before (&read, quota));
            const protocol_quota_t *limits = &quota->limits;
            dt_assert (list == &self->invalid || (limits->keys_max == read.limits.keys_max &&
                                                  limits->bytes_max == read.limits.bytes_max &&
                                                  limits->disk_max == read.limits.disk_max));
            count++;
        }
    }
    dt_buffer_deinit (&path);
    return count;
}

void dtkv_quotas_check (const dtkv_tree_t *tree)
{
    const dtkv_quotas_t *self = tree->quotas;
    for (uint32_t i = 0; i < tree->mounts.count; i++) {
        s_check_figures (&tree->mounts.items, i,
                         s_mount_figures (tree, dtkv_mounts_at (&tree->mounts, i)));
    }
    if (!self->in_force || self->built_from != tree->quota_changes) {
        return;
    }
    dt_ranked_check (&self->items);
    dt_assert (s_check_keys (tree) == self->own_count + dt_ranked_count (&self->invalid));
    dt_assert (self->count == dt_ranked_count (&self->items));
    uint32_t near = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        const dtkv_quota_t *quota = dt_ranked_at (&self->items, i);
        dt_assert (s_position (&self->items, quota) == i);
        dt_assert (quota->spans == s_spans (quota, tree));
        dt_assert (quota->bound || quota->stale_at != 0 || self->has_many);
        const bool has_other_rules = quota->has_teams != s_has_teams (tree);
        const dtkv_quota_t now = quota->bound || quota->stale_at != 0 || has_other_rules
                                     ? *quota
                                     : s_measured (quota, tree);
        s_check_figures (&self->items, i, s_figures (&now));
        near += now.is_near;
    }
    dt_assert (near == self->near);
}
