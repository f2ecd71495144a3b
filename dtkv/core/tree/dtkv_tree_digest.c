#include "dtkv/core/tree/dtkv_tree_digest.h"

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_node_record.h"
#include "dtkv/core/tree/dtkv_walk.h"

enum { OWING_MAX = 8192 }; // whoever asks for the digest waits for so many hashes
enum { OWING_BYTES_MAX = 16 * 1024 * 1024 }; // The values that those hashes cover.

static inline void s_adjust (dtkv_tree_t *self, const dtkv_node_t *node, uint64_t change)
{
    self->digest += change;
    if (node->tally) {
        node->parent->children.tallies->items[node->tally].digest += change;
    }
    dtkv_directory_sum (node->parent, (dtkv_sums_t){.digest = change});
}

static void s_stop_owing (dtkv_tree_t *self, dtkv_node_t *node)
{
    dtkv_node_t *last = self->owing[--self->owing_count];
    self->owing[node->digest] = last;
    last->digest = node->digest;
    node->owes = false;
    node->digest = 0;
}

void dtkv_tree_digest_add (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path,
                           size_t path_bytes)
{
    node->digest = dtkv_digest_node_cached (path, path_bytes, node);
    s_adjust (self, node, node->digest);
}

void dtkv_tree_digest_drop (dtkv_tree_t *self, dtkv_node_t *node)
{
    if (node->owes) {
        s_stop_owing (self, node);
    } else {
        s_adjust (self, node, 0 - node->digest);
        node->digest = 0;
    }
}

void dtkv_tree_digest_renew (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path,
                             size_t path_bytes)
{
    if (node->owes) {
        s_stop_owing (self, node);
    }
    const uint64_t before = node->digest;
    node->digest = dtkv_digest_node_cached (path, path_bytes, node);
    s_adjust (self, node, node->digest - before);
}

static __attribute__ ((noinline)) bool s_begin_owing (dtkv_tree_t *self, dtkv_node_t *node)
{
    if (self->owing_bytes >= OWING_BYTES_MAX) {
        return false;
    }
    if (self->owing_count == self->owing_capacity) {
        self->owing_capacity = self->owing_capacity ? 2 * self->owing_capacity : 8;
        self->owing = dt_realloc (self->owing, self->owing_capacity * sizeof self->owing[0]);
    }
    s_adjust (self, node, 0 - node->digest);
    node->owes = true;
    node->digest = self->owing_count;
    self->owing[self->owing_count++] = node;
    self->owing_bytes += node->value_bytes;
    return true;
}

bool dtkv_tree_digest_owe (dtkv_tree_t *self, dtkv_node_t *node)
{
    return node->owes || (self->owing_count < OWING_MAX && s_begin_owing (self, node));
}

uint64_t dtkv_tree_digest (dtkv_tree_t *self)
{
    dt_buffer_t path = {0};
    while (self->owing_count > 0) {
        dtkv_node_t *node = self->owing[--self->owing_count];
        node->owes = false;
        dt_buffer_clear (&path);
        dtkv_node_path (node, &path);
        dtkv_tree_digest_add (self, node, path.data, path.bytes);
    }
    self->owing_bytes = 0;
    dt_buffer_deinit (&path);
    return self->digest;
}

uint64_t dtkv_tree_digest_recompute (const dtkv_tree_t *self)
{
    uint64_t digest = dtkv_digest_node (NULL, 0, &self->root->node);
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, self->root, NULL, 0);
    walk.hidden = self->hidden.top;
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        digest += dtkv_digest_node (walk.path.data, walk.path.bytes, node);
    }
    dtkv_walk_deinit (&walk);
    return digest;
}

void dtkv_tree_digest_check (const dtkv_tree_t *self)
{
    uint64_t digest = self->digest;
    dt_buffer_t path = {0};
    for (uint32_t i = 0; i < self->owing_count; i++) {
        const dtkv_node_t *node = self->owing[i];
        dt_assert (node->owes);
        dt_assert (node->digest == i);
        dt_buffer_clear (&path);
        dtkv_node_path (node, &path);
        digest += dtkv_digest_node (path.data, path.bytes, node);
    }
    dt_buffer_deinit (&path);
    dt_assert (digest == dtkv_tree_digest_recompute (self));
}
