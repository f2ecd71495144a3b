// dtkv_order_leaf - the leaves of an order, for dtkv_order.c and dtkv_order_read.c only.

#ifndef DTKV_ORDER_LEAF_H
#define DTKV_ORDER_LEAF_H

#include "dtkv/core/tree/dtkv_node.h"

struct dtkv_leaf {
    uint32_t count;
    uint16_t capacity;
    uint16_t staying;     // How many of its nodes are directories or mount points.
    uint32_t shared;      // leading bytes all names of the leaf have in common, at least
    uint16_t tally;       // The number of its tally; 0 if it has none.
    uint16_t marked;      // How many of its nodes are marked.
    dtkv_node_t *nodes[]; // capacity of them, followed by as many heads
};

enum { MARK = 1 };  // In a head.
enum { AHEAD = 8 }; // A loop over nodes fetches the one that is this far ahead into the cache.

static inline uint32_t *s_heads (const dtkv_leaf_t *leaf)
{
    return (uint32_t *) (leaf->nodes + leaf->capacity);
}

static inline void s_prefetch (const dtkv_node_t *node)
{
    __builtin_prefetch (&node->digest);
    __builtin_prefetch (dtkv_node_name (node));
}

// Add a value to a tally if `sign` is 1, or subtract it if `sign` is -1.
static inline void s_tally_add (dtkv_tally_t *tally, const dtkv_node_t *node, int sign)
{
    tally->digest += (uint64_t) sign * dtkv_node_digest (node);
    tally->bytes += (uint64_t) sign * (node->name_bytes + node->value_bytes);
    if (node->flags) {
        tally->temporaries += (uint32_t) sign * dtkv_node_is_temporary (node);
        tally->attached += (uint32_t) sign * dtkv_node_is_attached (node);
    }
}

// How many nodes each leaf has, once more: whoever counts them needs no leaf in the cache.
static inline uint16_t *s_counts (const dtkv_order_t *self)
{
    return (uint16_t *) (self->entries + self->capacity);
}

// For a loop over all leaves: the one at an index. A later one is fetched into the cache.
static inline dtkv_leaf_t *s_leaf_in_turn (const dtkv_order_t *self, uint32_t index)
{
    if (index + AHEAD < self->count) {
        __builtin_prefetch (self->entries[index + AHEAD].leaf);
    }
    return self->entries[index].leaf;
}

// Add the values in the slots from `from` to before `to`, one by one.
static inline void s_leaf_add_up (const dtkv_leaf_t *leaf, uint32_t from, uint32_t to,
                                  dtkv_tally_t *sum)
{
    for (uint32_t slot = from; slot < to; slot++) {
        if (!dtkv_node_stays_in_range (leaf->nodes[slot])) {
            s_tally_add (sum, leaf->nodes[slot], 1);
        }
    }
}

#endif // DTKV_ORDER_LEAF_H
