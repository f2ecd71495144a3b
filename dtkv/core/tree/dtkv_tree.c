#include "dtkv/core/tree/dtkv_tree.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_tree_digest.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_types.h"

enum { FORESEEN_LINES = 7 }; // of a node: it and a value of 256 bytes
enum {
    LARGE_REMOVAL = 32, // A range of fewer values is removed more quickly one by one.
    DEFERRED_REMOVAL = 8192,
    SUBTREE_WEIGHT = 8, // A subtree counts as so many times larger, because no leaf has to be split.
};

typedef struct {
    const uint8_t *path;
    size_t bytes;
} s_key_t;

static uint32_t s_hash (const dtkv_tree_t *self, const uint8_t *path, size_t bytes)
{
    return dtkv_table_hash (dt_hash64 (path, bytes, self->seed));
}

uint32_t dtkv_tree_hash (const dtkv_tree_t *self, const uint8_t *path, size_t bytes)
{
    return s_hash (self, path, bytes);
}

// A node matches if its name, and those of its ancestors up to the root, are the path's segments.
static inline bool s_match (const dtkv_node_t *node, const void *opaque)
{
    const s_key_t *key = opaque;
    const uint8_t *path = key->path;
    size_t left = key->bytes;
    for (;;) {
        if (node->name_bytes > left ||
            memcmp (path + left - node->name_bytes, dtkv_node_name (node), node->name_bytes) != 0) {
            return false;
        }
        left -= node->name_bytes;
        node = &node->parent->node;
        if (!node->parent) {
            return left == 0;
        }
        if (left == 0 || path[--left] != '.') {
            return false;
        }
    }
}

static bool s_match_alive (const dtkv_node_t *node, const void *key)
{
    return dtkv_node_is_in_tree (node) && s_match (node, key);
}

static __attribute__ ((noinline)) dtkv_node_t *s_find_among_removed (const dtkv_tree_t *self,
                                                                     const uint8_t *path,
                                                                     size_t bytes)
{
    const s_key_t key = {path, bytes};
    return dtkv_table_find (&self->table, s_hash (self, path, bytes), s_match_alive, &key);
}

void dtkv_tree_init (dtkv_tree_t *self, uint64_t seed)
{
    *self = (dtkv_tree_t){
        .seed = seed, .large_removal = LARGE_REMOVAL, .deferred_removal = DEFERRED_REMOVAL};
    dtkv_table_init (&self->table);
    self->root = dtkv_node_directory (dtkv_node_new_directory (NULL, 0));
    dtkv_tree_digest_add (self, &self->root->node, NULL, 0);
}

void dtkv_tree_deinit (dtkv_tree_t *self)
{
    dtkv_temporaries_deinit (&self->temporaries);
    dtkv_sweep_deinit (self);
    dtkv_gap_deinit (&self->recording.gap);
    dtkv_mounts_deinit (&self->mounts);
    dtkv_hidden_deinit (&self->hidden);
    if (self->root) {
        dtkv_node_t *root = &self->root->node;
        dtkv_tree_free_detached (&root);
    }
    dtkv_table_deinit (&self->table);
    free (self->owing);
    dt_buffer_deinit (&self->access_paths);
    dt_buffer_deinit (&self->erasures);
    *self = (dtkv_tree_t){0};
}

// Each step is done for all paths before the next, so that their cache misses overlap.
void dtkv_tree_foresee (const dtkv_tree_t *self, const uint32_t *hashes, size_t count)
{
    dtkv_table_prefetch_many (&self->table, hashes, count);
    for (size_t i = 0; i < count; i++) {
        const char *node = (const char *) dtkv_table_guess (&self->table, hashes[i]);
        for (int line = 0; node && line < FORESEEN_LINES; line++) {
            __builtin_prefetch (node + line * 64);
        }
    }
}

dtkv_node_t *dtkv_tree_find (const dtkv_tree_t *self, const uint8_t *path, size_t bytes)
{
    if (bytes == 0) {
        return &self->root->node;
    }
    if (__builtin_expect (self->unswept > 0, 0)) {
        return s_find_among_removed (self, path, bytes);
    }
    s_key_t key = {path, bytes};
    return dtkv_table_find (&self->table, s_hash (self, path, bytes), s_match, &key);
}

static void s_capture (dtkv_tree_t *self, const dtkv_node_t *node, const uint8_t *path,
                       size_t path_bytes)
{
    if (__builtin_expect (self->capture != NULL, 0)) {
        self->capture (self->capture_context, node, path, path_bytes);
    }
}

// A value takes the place of another one.
static void s_count_value (dtkv_directory_t *directory, uint64_t old_bytes, uint64_t bytes)
{
    if (bytes != old_bytes) {
        dtkv_directory_count (directory, 0, bytes - old_bytes);
    }
}

// Enter a node that is linked in the index of temporary ones, and take it out.
static void s_index (dtkv_tree_t *self, dtkv_node_t *node)
{
    if (dtkv_node_is_temporary (node)) {
        dtkv_temporaries_add (&self->temporaries, node);
        dtkv_directory_sum (node->parent, dtkv_sums_of_temporary (node));
    }
}

static void s_unindex (dtkv_tree_t *self, dtkv_node_t *node)
{
    if (dtkv_node_is_temporary (node)) {
        dtkv_temporaries_remove (&self->temporaries, node);
        dtkv_directory_sum (node->parent, dtkv_sums_negate (dtkv_sums_of_temporary (node)));
    }
}

static void s_set_lifetime (dtkv_tree_t *self, dtkv_node_t *node, const dtkv_lifetime_t *lifetime,
                            uint64_t index)
{
    // The leaf of a value keeps track of these two properties.
    const dtkv_lifetime_t before = dtkv_node_lifetime (node);
    const bool reenters =
        !dtkv_node_is_directory (node) &&
        (before.attached != lifetime->attached ||
         dtkv_lifetime_is_exclusive (&before) != dtkv_lifetime_is_exclusive (lifetime));
    s_unindex (self, node);
    if (reenters) {
        dtkv_order_remove (&node->parent->children, dtkv_node_name (node), node->name_bytes);
    }
    dtkv_node_set_lifetime (node, lifetime, index);
    if (reenters) {
        dtkv_order_insert (&node->parent->children, node);
    }
    s_index (self, node);
}

static void s_observe (dtkv_tree_t *self, const uint8_t *path, size_t path_bytes)
{
    if (__builtin_expect (self->observe != NULL, 0)) {
        (void) self->observe (self->observe_context, path, path_bytes, 0);
    }
}

// The index that a mount point belongs in.
static dtkv_mounts_t *s_mounts_of (dtkv_tree_t *self, const uint8_t *path, size_t path_bytes)
{
    return dtkv_hidden_covers (&self->hidden, path, path_bytes) ? &self->hidden.mounts : &self->mounts;
}

static bool s_is_of_quotas (const uint8_t *path, size_t path_bytes)
{
    return dtkv_path_is_below (path, path_bytes, (const uint8_t *) PROTOCOL_QUOTA_PATH,
                               sizeof PROTOCOL_QUOTA_PATH - 1);
}

static __attribute__ ((noinline)) void s_note_special_change (dtkv_tree_t *self,
                                                              const uint8_t *path, size_t path_bytes)
{
    s_observe (self, path, path_bytes);
    if (dtkv_path_is_below (path, path_bytes, (const uint8_t *) DTKV_ACCESS_PATH,
                            sizeof DTKV_ACCESS_PATH - 1)) {
        self->access_changes++;
        self->has_new_access |= path_bytes == sizeof DTKV_ACCESS_PATH - 1;
        if (!self->has_new_access) {
            msgpack_write_bin (&self->access_paths, path, (uint32_t) path_bytes);
        }
    }
    if (s_is_of_quotas (path, path_bytes)) {
        self->quota_changes++;
        dtkv_quotas_note_key (self->quotas, path, path_bytes);
    }
    dtkv_quotas_note_usage (self->quotas, path, path_bytes);
}

// Something of a node changes, or it comes or goes: do other rules hold?
static inline void s_note_change (dtkv_tree_t *self, const uint8_t *path, size_t path_bytes)
{
    if (__builtin_expect (self->observe != NULL || self->quotas->has_many ||
                              (path_bytes > 0 && *path == '@'), 0)) {
        s_note_special_change (self, path, path_bytes);
    }
}

static inline void s_note_value (dtkv_tree_t *self, const dtkv_node_t *node, size_t value_bytes)
{
    if (__builtin_expect (value_bytes >= DTKV_TYPES_LARGE_BYTES, 0)) {
        self->had_large_types |= protocol_types_is_segment (dtkv_node_name (node), node->name_bytes);
    }
}

// Enter one node in table, digest and counts.
static void s_enter (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path, size_t path_bytes)
{
    dtkv_table_insert (&self->table, s_hash (self, path, path_bytes), node);
    s_note_value (self, node, node->value_bytes);
    dtkv_tree_digest_add (self, node, path, path_bytes);
    s_note_change (self, path, path_bytes);
    if (dtkv_node_is_directory (node)) {
        self->directories++;
        dtkv_directory_sum (node->parent, (dtkv_sums_t){.directories = 1});
    }
    s_index (self, node);
    if (dtkv_node_is_mount (node)) {
        uint32_t group = 0;
        bool sound = dtkv_mount_read (dtkv_node_value (node), node->value_bytes, &group);
        dt_assert (sound);
        dtkv_mounts_add (s_mounts_of (self, path, path_bytes), path, path_bytes, group);
        dtkv_quotas_note_mount (self, path, path_bytes);
    }
}

static void s_leave (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path, size_t path_bytes)
{
    s_capture (self, node, path, path_bytes);
    s_note_change (self, path, path_bytes);
    s_unindex (self, node);
    if (dtkv_node_is_mount (node)) {
        dtkv_mounts_remove (s_mounts_of (self, path, path_bytes), path, path_bytes);
        dtkv_quotas_note_mount (self, path, path_bytes);
    }
    dtkv_table_remove (&self->table, s_hash (self, path, path_bytes), node);
    dtkv_tree_digest_drop (self, node);
    if (dtkv_node_is_directory (node)) {
        self->directories--;
        dtkv_directory_sum (node->parent, dtkv_sums_negate ((dtkv_sums_t){.directories = 1}));
    }
}

void dtkv_tree_link (dtkv_tree_t *self, dtkv_directory_t *parent, const uint8_t *path,
                     size_t path_bytes, dtkv_node_t *node)
{
    dt_assert (!node->parent);
    if (__builtin_expect (self->remains != NULL, 0)) {
        dtkv_sweep (self, 2); // However busy the group is, old values go faster than new ones come.
    }
    node->parent = parent;
    dtkv_order_insert (&parent->children, node);
    s_enter (self, node, path, path_bytes);
    dtkv_directory_count (parent, dtkv_node_subtree_nodes (node), dtkv_node_subtree_bytes (node));
    if (dtkv_node_is_directory (node)) {
        dtkv_directory_sum (parent, dtkv_node_directory (node)->sums);
    }
}

void dtkv_tree_unlink (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path, size_t path_bytes)
{
    s_leave (self, node, path, path_bytes);
    dtkv_directory_count (node->parent, 0 - dtkv_node_subtree_nodes (node), 0 - dtkv_node_subtree_bytes (node));
    if (dtkv_node_is_directory (node)) {
        dtkv_directory_sum (node->parent, dtkv_sums_negate (dtkv_node_directory (node)->sums));
    }
    dtkv_order_remove (&node->parent->children, dtkv_node_name (node), node->name_bytes);
    node->parent = NULL;
}

void dtkv_tree_attach (dtkv_tree_t *self, dtkv_directory_t *parent, const uint8_t *path,
                       size_t path_bytes, dtkv_node_t *node)
{
    dtkv_tree_link (self, parent, path, path_bytes, node);
    if (!dtkv_node_is_directory (node) || !dtkv_node_directory (node)->children.count) {
        return;
    }
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (node), path, path_bytes);
    for (dtkv_node_t *below; (below = dtkv_walk_next (&walk));) {
        s_enter (self, below, walk.path.data, walk.path.bytes);
        raft_pacer_charge (self->pacer, dtkv_cost_of_item (walk.path.bytes));
    }
    dtkv_walk_deinit (&walk);
}

void dtkv_tree_detach (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path, size_t path_bytes)
{
    dt_assert (node->parent);
    if (dtkv_node_is_directory (node) && dtkv_node_directory (node)->children.count) {
        dtkv_walk_t walk;
        dtkv_walk_init (&walk, dtkv_node_directory (node), path, path_bytes);
        for (dtkv_node_t *below; (below = dtkv_walk_next (&walk));) {
            s_leave (self, below, walk.path.data, walk.path.bytes);
            raft_pacer_charge (self->pacer, DTKV_COST_NODE_NS);
        }
        dtkv_walk_deinit (&walk);
    }
    dtkv_tree_unlink (self, node, path, path_bytes);
}

void dtkv_tree_free_detached (dtkv_node_t **node_p)
{
    dtkv_node_t *node = *node_p;
    *node_p = NULL;
    if (dtkv_node_is_directory (node) && dtkv_node_directory (node)->children.count) {
        // Collect first: the walk needs the directories it has passed.
        size_t count = 0;
        dtkv_node_t **nodes = dt_malloc (dtkv_node_directory (node)->descendants * sizeof nodes[0]);
        dtkv_walk_t walk;
        dtkv_walk_init (&walk, dtkv_node_directory (node), NULL, 0);
        for (dtkv_node_t *below; (below = dtkv_walk_next (&walk));) {
            nodes[count++] = below;
        }
        dtkv_walk_deinit (&walk);
        dt_assert (count == dtkv_node_directory (node)->descendants);
        for (size_t i = 0; i < count; i++) {
            dtkv_node_destroy (&nodes[i]);
        }
        free (nodes);
    }
    dtkv_node_destroy (&node);
}

void dtkv_tree_substitute (dtkv_tree_t *self, dtkv_node_t *old, const uint8_t *path,
                           size_t path_bytes, dtkv_node_t *node)
{
    dt_assert (!dtkv_node_is_directory (old));
    s_note_change (self, path, path_bytes);
    s_note_value (self, node, node->value_bytes);
    s_unindex (self, old);
    dtkv_table_replace (&self->table, s_hash (self, path, path_bytes), old, node);
    dtkv_tree_digest_drop (self, old);
    dtkv_order_replace (&old->parent->children, old, node);
    node->parent = old->parent;
    s_count_value (node->parent, old->value_bytes, node->value_bytes);
    dtkv_tree_digest_add (self, node, path, path_bytes);
    old->parent = NULL;
    s_index (self, node);
}

void dtkv_tree_set_metadata (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path,
                             size_t path_bytes, const dtkv_node_t *copy)
{
    s_note_change (self, path, path_bytes);
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (copy);
    uint64_t index = dtkv_node_is_temporary (copy) ? dtkv_node_temporary (copy)->changed_index : 0;
    s_set_lifetime (self, node, &lifetime, index);
    node->modify_index = copy->modify_index;
    node->modify_ms = copy->modify_ms;
    node->writer = copy->writer;
    node->version = copy->version;
    if (dtkv_node_is_directory (node)) {
        dtkv_node_directory (node)->changed_index = dtkv_node_directory (copy)->changed_index;
    }
    dtkv_tree_digest_renew (self, node, path, path_bytes);
}

dtkv_directory_t *dtkv_tree_temporary_above (dtkv_directory_t *directory)
{
    while (directory && !directory->temporary) {
        directory = directory->node.parent;
    }
    return directory;
}

void dtkv_tree_set_child_version (dtkv_tree_t *self, dtkv_directory_t *directory,
                                  const uint8_t *path, size_t path_bytes, uint64_t child_version,
                                  uint64_t changed_index)
{
    s_observe (self, path, path_bytes);
    directory->child_version = child_version;
    directory->changed_index = changed_index;
    if (!dtkv_tree_digest_owe (self, &directory->node)) {
        dtkv_tree_digest_renew (self, &directory->node, path, path_bytes);
    }
}

static void s_bump_by (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_directory_t *directory,
                       const uint8_t *path, size_t path_bytes, uint64_t changes)
{
    s_capture (self, &directory->node, path, path_bytes);
    if (self->undo) {
        dtkv_undo_record_t *record = dtkv_undo_add (self->undo, DTKV_UNDO_BUMPED, path, path_bytes);
        record->child_version = directory->child_version;
        record->changed_index = directory->changed_index;
    }
    dtkv_tree_set_child_version (self, directory, path, path_bytes, directory->child_version + changes,
                                 change->index);
}

static void s_bump (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_directory_t *directory,
                    const uint8_t *path, size_t path_bytes)
{
    s_bump_by (self, change, directory, path, path_bytes, 1);
}

void dtkv_tree_announce (const dtkv_tree_t *self, const dtkv_notice_t *notice)
{
    if (self->listeners) {
        self->listener (self, notice);
    }
}

static inline bool s_has_listeners (const dtkv_tree_t *self)
{
    return __builtin_expect (self->listeners != 0, 0);
}

static inline void s_notify (dtkv_tree_t *self, dtkv_notice_kind_t kind,
                             const dtkv_change_t *change, const dtkv_node_t *node,
                             const dtkv_path_t *path)
{
    if (s_has_listeners (self)) {
        dtkv_tree_announce (self, &(dtkv_notice_t){kind, change->index, node, path, NULL, false});
    }
}

void dtkv_tree_create (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_directory_t *parent,
                       const dtkv_path_t *path, dtkv_node_t *node)
{
    node->create_index = node->modify_index = change->index;
    node->create_ms = node->modify_ms = change->wall_ms;
    node->writer = change->writer;
    node->version =
        self->imported_version && !dtkv_node_is_directory (node) ? self->imported_version : 1;
    if (dtkv_node_is_directory (node)) {
        dtkv_node_directory (node)->changed_index = change->index;
    }
    dtkv_tree_attach (self, parent, path->data, path->bytes, node);
    if (self->undo) {
        dtkv_undo_add (self->undo, DTKV_UNDO_CREATED, path->data, path->bytes);
    }
    s_notify (self, DTKV_TREE_CREATED, change, node, path);
    if (self->history) {
        dtkv_tree_record_come (self, change, node, path->data, path->bytes);
    }
    s_bump (self, change, parent, path->data, path->parent_bytes);
}

// Hand a node that is in no tree to the undo log, or free it if there is none.
static void s_retire (dtkv_tree_t *self, dtkv_undo_kind_t kind, dtkv_node_t *node,
                      const dtkv_path_t *path)
{
    if (self->undo) {
        dtkv_undo_add (self->undo, kind, path->data, path->bytes)->node = node;
    } else {
        dtkv_tree_free_detached (&node);
    }
}

// Before the metadata of a node changes: show it to the snapshot and leave a copy behind.
static void s_keep_metadata (dtkv_tree_t *self, const dtkv_node_t *node, const dtkv_path_t *path)
{
    s_capture (self, node, path->data, path->bytes);
    s_note_change (self, path->data, path->bytes);
    if (self->undo) {
        s_retire (self, DTKV_UNDO_METADATA, dtkv_node_copy_empty (node, "", 0), path);
    }
}

// Replace a value within its node's memory. False if it needs a new node. The undo log gets a copy of a
// small node, but keeps a large node itself.
static inline bool s_set_value (dtkv_tree_t *self, dtkv_node_t *node, const dtkv_path_t *path,
                                const void *value, size_t value_bytes)
{
    if (!self->undo) {
        return dtkv_node_set_value (node, value, value_bytes);
    }
    if (dtkv_node_is_large (node)) {
        return false;
    }
    dtkv_node_t *copy = dtkv_node_copy (node, dtkv_node_name (node), node->name_bytes);
    if (!dtkv_node_set_value (node, value, value_bytes)) {
        dtkv_node_destroy (&copy);
        return false;
    }
    s_retire (self, DTKV_UNDO_REPLACED, copy, path);
    return true;
}

static void s_stamp (const dtkv_tree_t *self, dtkv_node_t *node, const dtkv_change_t *change)
{
    node->modify_index = change->index;
    node->modify_ms = change->wall_ms;
    node->writer = change->writer;
    node->version = self->imported_version ? self->imported_version : node->version + 1;
}

void dtkv_tree_overwrite (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                          const dtkv_path_t *path, const void *value, size_t value_bytes)
{
    const dtkv_lifetime_t lifetime = dtkv_node_lifetime (node);
    dtkv_tree_overwrite_for (self, change, node, path, value, value_bytes, &lifetime);
}

void dtkv_tree_overwrite_for (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                              const dtkv_path_t *path, const void *value, size_t value_bytes,
                              const dtkv_lifetime_t *lifetime)
{
    s_capture (self, node, path->data, path->bytes);
    s_note_change (self, path->data, path->bytes);
    dtkv_tree_record_begin (self, path->data, path->bytes, node);
    const bool is_heard = s_has_listeners (self);
    if (is_heard) {
        s_notify (self, DTKV_TREE_UPDATING, change, node, path);
    }
    uint64_t old_bytes = node->value_bytes;
    bool converted = dtkv_lifetime_ends (lifetime) != dtkv_node_is_temporary (node);
    if (converted || !s_set_value (self, node, path, value, value_bytes)) {
        dtkv_node_t *moved = dtkv_node_copy_with_value (node, value, value_bytes, lifetime);
        s_stamp (self, moved, change);
        dtkv_tree_record_end (self, change, moved);
        dtkv_tree_substitute (self, node, path->data, path->bytes, moved);
        if (is_heard) {
            dtkv_tree_announce (self, &(dtkv_notice_t){DTKV_TREE_UPDATED, change->index, moved,
                                                       path, NULL, converted});
        }
        s_retire (self, DTKV_UNDO_REPLACED, node, path);
        return;
    }
    s_stamp (self, node, change);
    if (value_bytes != old_bytes) {
        s_note_value (self, node, value_bytes);
        dtkv_directory_count (node->parent, 0, value_bytes - old_bytes);
        if (node->tally) {
            node->parent->children.tallies->items[node->tally].bytes += value_bytes - old_bytes;
        }
    }
    if (dtkv_lifetime_ends (lifetime)) {
        s_set_lifetime (self, node, lifetime, change->index);
    }
    dtkv_tree_record_end (self, change, node);
    if (is_heard) {
        s_notify (self, DTKV_TREE_UPDATED, change, node, path);
    }
    if (!dtkv_tree_digest_owe (self, node)) {
        dtkv_tree_digest_renew (self, node, path->data, path->bytes);
    }
}

void dtkv_tree_renew (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                      const dtkv_path_t *path, const dtkv_lifetime_t *lifetime)
{
    dt_assert (dtkv_node_is_temporary (node));
    const dtkv_lifetime_t before = dtkv_node_lifetime (node);
    self->lifetime_changes += before.owner != lifetime->owner ||
                              before.ttl_ms != lifetime->ttl_ms ||
                              before.attached != lifetime->attached;
    s_keep_metadata (self, node, path);
    s_set_lifetime (self, node, lifetime, change->index);
    dtkv_tree_digest_renew (self, node, path->data, path->bytes);
}

void dtkv_tree_convert (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                        const dtkv_path_t *path, const dtkv_lifetime_t *lifetime)
{
    dt_assert (dtkv_node_is_directory (node));
    dt_assert (node->parent);
    s_keep_metadata (self, node, path);
    dtkv_tree_record_begin (self, path->data, path->bytes, node);
    s_notify (self, DTKV_TREE_UPDATING, change, node, path);
    s_set_lifetime (self, node, lifetime, change->index);
    s_stamp (self, node, change);
    dtkv_node_directory (node)->changed_index = change->index;
    dtkv_tree_record_end (self, change, node);
    dtkv_tree_announce (self,
                        &(dtkv_notice_t){DTKV_TREE_UPDATED, change->index, node, path, NULL, true});
    dtkv_tree_digest_renew (self, node, path->data, path->bytes);
}

// Whether the nodes that are about to go below a path can go without a visit to each.
static bool s_goes_at_once (const dtkv_tree_t *self, const dtkv_path_t *path, uint64_t count)
{
    return !dtkv_hidden_covers (&self->hidden, path->data, path->bytes) &&
           !s_is_of_quotas (path->data, path->bytes) &&
           !(self->observe && self->observe (self->observe_context, path->data, path->bytes, count));
}

static void s_keep_removal (dtkv_tree_t *self, dtkv_removal_t *removal, const dtkv_path_t *path)
{
    if (self->undo) {
        dtkv_undo_add (self->undo, DTKV_UNDO_REMOVAL, path->data, path->bytes)->removal = removal;
    } else {
        dtkv_removal_commit (&removal);
    }
}

static void s_remove_subtree (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_directory_t *top,
                              const dtkv_path_t *path)
{
    dtkv_directory_t *parent = top->node.parent;
    if (dtkv_recording_admit_subtree (self, &top->node, path)) {
        dtkv_tree_record_gone (self, change, &top->node, path->data, path->bytes);
    }
    s_keep_removal (self, dtkv_removal_of_subtree (self, top, path), path);
    s_bump (self, change, parent, path->data, path->parent_bytes);
}

static void s_remove (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                      const dtkv_path_t *path)
{
    if (dtkv_node_is_directory (node) &&
        dtkv_node_directory (node)->descendants * SUBTREE_WEIGHT >= self->large_removal &&
        !dtkv_mounts_below (&self->mounts, path->data, path->bytes) &&
        s_goes_at_once (self, path, dtkv_node_directory (node)->descendants)) {
        s_remove_subtree (self, change, dtkv_node_directory (node), path);
        return;
    }
    dtkv_directory_t *parent = node->parent;
    dtkv_tree_record_gone (self, change, node, path->data, path->bytes);
    dtkv_tree_detach (self, node, path->data, path->bytes);
    s_retire (self, DTKV_UNDO_REMOVED, node, path);
    s_bump (self, change, parent, path->data, path->parent_bytes);
}

void dtkv_tree_remove (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                       const dtkv_path_t *path)
{
    s_notify (self, DTKV_TREE_REMOVING, change, node, path);
    s_remove (self, change, node, path);
}

// Remove each value of a span, or only record that it goes.
static void s_each_value (dtkv_tree_t *self, const dtkv_change_t *change,
                          const dtkv_directory_t *directory, const dtkv_path_t *path,
                          dtkv_range_span_t span, bool removes)
{
    const uint64_t count = span.values;
    // Removing a value changes the positions of the others, so they are collected first.
    dtkv_node_t **nodes = removes ? dt_malloc (count * sizeof nodes[0]) : NULL;
    for (uint64_t i = 0; removes && i < count; i++) {
        nodes[i] = dtkv_range_span_take (&span, &directory->children);
    }
    dt_buffer_t buffer = {0};
    dt_buffer_append (&buffer, path->data, path->bytes);
    dt_buffer_append (&buffer, ".", path->bytes > 0);
    const size_t name_at = buffer.bytes;
    for (uint64_t i = 0; i < count; i++) {
        dtkv_node_t *node = removes ? nodes[i] : dtkv_range_span_take (&span, &directory->children);
        buffer.bytes = name_at;
        dt_buffer_append (&buffer, dtkv_node_name (node), node->name_bytes);
        const dtkv_path_t child = {.data = buffer.data,
                                   .bytes = (uint32_t) buffer.bytes,
                                   .parent_bytes = path->bytes,
                                   .depth = path->depth + 1};
        if (removes) {
            s_remove (self, change, node, &child);
        } else {
            dtkv_tree_record_gone (self, change, node, child.data, child.bytes);
        }
    }
    dt_buffer_deinit (&buffer);
    free (nodes);
}

// Whether the root has a value that s_note_change counts, in the place of the usual directory.
static bool s_root_has_special_value (const dtkv_tree_t *self)
{
    const dtkv_node_t *access =
        dtkv_tree_find (self, (const uint8_t *) DTKV_ACCESS_PATH, sizeof DTKV_ACCESS_PATH - 1);
    const dtkv_node_t *quota = dtkv_tree_find (self, (const uint8_t *) PROTOCOL_QUOTA_PATH,
                                               sizeof PROTOCOL_QUOTA_PATH - 1);
    return (access && !dtkv_node_is_directory (access)) ||
           (quota && !dtkv_node_is_directory (quota));
}

void dtkv_tree_remove_span (dtkv_tree_t *self, const dtkv_change_t *change,
                            dtkv_directory_t *directory, const dtkv_path_t *path,
                            const dtkv_range_span_t *span)
{
    if (span->values == 0) {
        return;
    }
    dtkv_tree_announce (self, &(dtkv_notice_t){DTKV_TREE_REMOVING, change->index, &directory->node,
                                               path, span, false});
    if (span->values < self->large_removal || !s_goes_at_once (self, path, span->values) ||
        (path->bytes == 0 && s_root_has_special_value (self))) {
        s_each_value (self, change, directory, path, *span, true);
        return;
    }
    const bool records = dtkv_recording_admit_span (self, &directory->children, path, span);
    const bool defers = records && dtkv_recording_may_defer (self, path, span);
    if (records && !defers) {
        s_each_value (self, change, directory, path, *span, false);
    }
    s_note_change (self, path->data, path->bytes);
    dtkv_removal_t *removal = dtkv_removal_of_span (self, directory, path, span);
    if (defers) {
        dtkv_recording_defer (self, change->index, path, span, dtkv_removal_values (removal));
    }
    s_keep_removal (self, removal, path);
    s_bump_by (self, change, directory, path->data, path->bytes, span->values);
}

void dtkv_tree_move (dtkv_tree_t *self, const dtkv_change_t *change, dtkv_node_t *node,
                     const dtkv_path_t *from, dtkv_directory_t *parent, const dtkv_path_t *to)
{
    dtkv_directory_t *before = node->parent;
    dtkv_recording_note_rename (self, change->index, from, to); // The notice makes a team's events.
    s_notify (self, DTKV_TREE_REMOVING, change, node, from);
    if (dtkv_recording_admit_subtree (self, node, from)) {
        dtkv_tree_record_gone (self, change, node, from->data, from->bytes);
    }
    dtkv_tree_detach (self, node, from->data, from->bytes);
    // The name is in the node's own memory.
    dtkv_node_t *moved = dtkv_node_copy (node, dtkv_path_name (to), dtkv_path_name_bytes (to));
    raft_pacer_charge (self->pacer, node->value_bytes / DTKV_COST_BYTES_PER_NS);
    dtkv_node_give_children (node, moved);
    moved->modify_index = change->index;
    moved->modify_ms = change->wall_ms;
    moved->writer = change->writer;
    if (dtkv_node_is_directory (moved)) {
        dtkv_node_directory (moved)->changed_index = change->index;
        dtkv_node_directory (moved)->moved_index = change->index;
    }
    dtkv_tree_attach (self, parent, to->data, to->bytes, moved);
    s_notify (self, DTKV_TREE_CREATED, change, moved, to);
    if (dtkv_recording_admit_subtree (self, moved, to)) {
        dtkv_tree_record_come (self, change, moved, to->data, to->bytes);
    }
    if (self->undo) {
        dtkv_undo_record_t *record =
            dtkv_undo_add (self->undo, DTKV_UNDO_MOVED, to->data, to->bytes);
        dtkv_undo_add_source (self->undo, from->data, from->bytes);
        record->node = node;
        if (node->value_bytes > 0) {
            record->node = dtkv_node_copy_empty (node, dtkv_node_name (node), node->name_bytes);
            dtkv_node_destroy (&node);
        }
    } else {
        dtkv_node_destroy (&node);
    }
    s_bump (self, change, before, from->data, from->parent_bytes);
    s_bump (self, change, parent, to->data, to->parent_bytes);
}
