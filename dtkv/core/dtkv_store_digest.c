// dtkv_store_digest - combines the parts of the state into the digest that replicas compare.

#include "base/dt_hash.h"
#include "dtkv/core/dtkv_store_private.h"
#include "raft/session/dtkv_digest.h"

// Each part adds 0 while it is not in use, so the digest is then the one that older programs compute.
static uint64_t s_erasures (const dtkv_tree_t *tree)
{
    return tree->erased == 0 && tree->erasures.bytes == 0
               ? 0
               : dtkv_digest_words (&(uint64_t){tree->erased}, 1, tree->erasures.data,
                                    tree->erasures.bytes);
}

static uint64_t s_beside_nodes (const dtkv_store_t *self)
{
    return dtkv_digest_agreed (&self->agreed) + dt_hash_mix (self->tree.forgotten) +
           s_erasures (&self->tree) + 3 * dt_hash_mix (self->tree.spared) +
           DTKV_SUM (DTKV_ENTRY_ORDER, digest, self);
}

// What nodes and sessions owe is no part of the state, so asking does not change it.
static uint64_t s_digest (const dtkv_store_t *self, uint64_t applied_index,
                          uint64_t cluster_time_ms)
{
    return dtkv_digest_state (
        dtkv_tree_digest ((dtkv_tree_t *) &self->tree) + s_beside_nodes (self),
        dtkv_sessions_digest ((dtkv_sessions_t *) &self->sessions), applied_index, cluster_time_ms);
}

uint64_t dtkv_store_digest (const dtkv_store_t *self)
{
    return s_digest (self, self->applied_index, self->cluster_time_ms);
}

uint64_t dtkv_store_digest_recompute (const dtkv_store_t *self)
{
    return dtkv_digest_state (dtkv_tree_digest_recompute (&self->tree) + s_beside_nodes (self),
                              dtkv_sessions_digest_recompute (&self->sessions), self->applied_index,
                              self->cluster_time_ms);
}

uint64_t dtkv_store_content_digest (const dtkv_store_t *self)
{
    return s_digest (self, 0, 0);
}
