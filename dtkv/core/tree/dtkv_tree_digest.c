#include "dtkv/core/tree/dtkv_tree_digest.h"

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_digest.h"
#include "dtkv/core/tree/dtkv_walk.h"

enum { OWING_MAX = 8192 }; // whoever asks for the digest waits for so many hashes

// A place is a small number and a digest any: who stands at the place it names, owes.
static bool s_owes (const dtkv_tree_t *self, const dtkv_node_t *node)
{
    return node->digest < self->owing_count && self->owing[node->digest] == node;
}

void dtkv_tree_digest_add (dtkv_tree_t *self, dtkv_node_t *node, const uint8_t *path,
                           size_t path_bytes)
{
    node->digest = dtkv_digest_node (path, path_bytes, node);
    self->digest += node->digest;
}

void dtkv_tree_digest_drop (dtkv_tree_t *self, dtkv_node_t *node)
{
    if (!s_owes (self, node)) {
        self->digest -= node->digest;
        return;
    }
    dtkv_node_t *last = self->owing[--self->owing_count];
    self->owing[node->digest] = last;
    last->digest = node->digest;
}

bool dtkv_tree_digest_owe (dtkv_tree_t *self, dtkv_node_t *node)
{
    if (s_owes (self, node)) {
        return true;
    }
    if (self->owing_count == OWING_MAX) {
        return false;
    }
    if (!self->owing) {
        self->owing = dt_malloc (OWING_MAX * sizeof self->owing[0]);
    }
    self->digest -= node->digest;
    node->digest = self->owing_count;
    self->owing[self->owing_count++] = node;
    return true;
}

uint64_t dtkv_tree_digest (dtkv_tree_t *self)
{
    dt_buffer_t path = {0};
    while (self->owing_count > 0) {
        dtkv_node_t *node = self->owing[--self->owing_count];
        dt_buffer_clear (&path);
        dtkv_node_path (node, &path);
        dtkv_tree_digest_add (self, node, path.data, path.bytes);
    }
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
        dt_assert (node->digest == i);
        dt_buffer_clear (&path);
        dtkv_node_path (node, &path);
        digest += dtkv_digest_node (path.data, path.bytes, node);
    }
    dt_buffer_deinit (&path);
    dt_assert (digest == dtkv_tree_digest_recompute (self));
}
