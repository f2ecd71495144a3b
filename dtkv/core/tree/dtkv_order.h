// dtkv_order - nodes in byte order of their names: the children of one directory.
//
// Two levels: leaves of up to DTKV_LEAF_NODES pointers, and one array over the leaves. Both cache,
// beside each pointer, the few bytes of the name that follow what all names of the leaf (or of the
// whole order) share, so that a search touches one or two nodes only. Holds pointers, owns no node.
//
// Directories, mount points and the values that only their owner may change are marked in their leaf,
// so that they can be found without a look at the others, the plain values. Each leaf has a tally of
// its values (dtkv_tally.h). A value must be out of the order while its mark or its flags change.
//
// Cost: 12 bytes per node in full leaves (names arriving in order), 18 on average in random order.

#ifndef DTKV_ORDER_H
#define DTKV_ORDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dtkv/core/tree/dtkv_tally.h"

struct dtkv_node;

enum { DTKV_LEAF_NODES = 256 };

typedef struct dtkv_leaf dtkv_leaf_t;

typedef struct {
    uint64_t head;     // of the leaf's first name, behind the order's shared bytes, big-endian
    dtkv_leaf_t *leaf; // owned, never empty
} dtkv_order_entry_t;

typedef struct {
    dtkv_order_entry_t *entries; // owned, one per leaf; behind them how many nodes each has
    uint32_t count;              // leaves
    uint32_t capacity;           // room for leaves
    uint32_t shared;             // leading bytes all names have in common, at least
    uint64_t nodes;              // over all leaves
    dtkv_tallies_t *tallies;     // Held. NULL until a leaf needs a tally.
} dtkv_order_t;

// A place between nodes; valid until the order changes.
typedef struct {
    uint32_t leaf;
    uint32_t slot;
} dtkv_position_t;

// Free the leaves. A zeroed order is a valid empty one, and is what this leaves behind.
void dtkv_order_deinit (dtkv_order_t *self);

// Set *position to the first node with a name not below `name`. True if its name is equal.
bool dtkv_order_find (const dtkv_order_t *self, const uint8_t *name, size_t bytes,
                      dtkv_position_t *position);

// Insert a node. No node of its name may be there (asserted).
void dtkv_order_insert (dtkv_order_t *self, struct dtkv_node *node);

// Remove the node of that name, which must be there (asserted).
void dtkv_order_remove (dtkv_order_t *self, const uint8_t *name, size_t bytes);

// Take the values from one position to before a later one out of the order, leaf by leaf. Directories
// and mount points stay. The values go into `cut`, an empty order that is then good only for
// dtkv_order_uncut, dtkv_order_pop and dtkv_order_deinit.
void dtkv_order_cut (dtkv_order_t *self, dtkv_position_t begin, dtkv_position_t end,
                     dtkv_order_t *cut);

// Put a cut back, which becomes empty. The order must have the same names as just after the cut, and
// `begin` must be the position of the name at which the cut began.
void dtkv_order_uncut (dtkv_order_t *self, dtkv_position_t begin, dtkv_order_t *cut);

// Take out the last node; NULL if there is none. The order is then good only for this function and
// for dtkv_order_deinit.
struct dtkv_node *dtkv_order_pop (dtkv_order_t *self);

// Put another node of the same name in the place of `old`, which must be there (asserted).
void dtkv_order_replace (dtkv_order_t *self, const struct dtkv_node *old, struct dtkv_node *node);

// The node at a position; NULL at the end.
struct dtkv_node *dtkv_order_at (const dtkv_order_t *self, dtkv_position_t position);

// The nodes from a position, which is not the end, to the end of its leaf. Sets *count.
struct dtkv_node *const *dtkv_order_rest_of_leaf (const dtkv_order_t *self, dtkv_position_t position,
                                                  uint32_t *count);

// For a loop over positions: fetch a node that comes soon after this position into the cache.
void dtkv_order_prefetch (const dtkv_order_t *self, dtkv_position_t position);

// The last node. The order must not be empty.
struct dtkv_node *dtkv_order_last (const dtkv_order_t *self);

// The next position. Not from the end.
dtkv_position_t dtkv_order_next (const dtkv_order_t *self, dtkv_position_t position);

// Go one node back. False: this is the first already.
bool dtkv_order_back (const dtkv_order_t *self, dtkv_position_t *position);

// How many nodes there are from one position to before a later one. Costs an addition for each leaf
// between them: microseconds where there are a million nodes.
uint64_t dtkv_order_between (const dtkv_order_t *self, dtkv_position_t from, dtkv_position_t to);

// The sums over the values from one position to before a later one, at a similar cost.
dtkv_tally_t dtkv_order_tally (const dtkv_order_t *self, dtkv_position_t from, dtkv_position_t to);

// Goes through the marked values, other than mount points, from one position to before a later one.
typedef struct {
    const dtkv_order_t *order;
    dtkv_position_t at; // Where the search continues.
    dtkv_position_t end;
    uint64_t plain; // How many plain values it has passed.
} dtkv_marks_t;

// The next one; NULL at the end.
struct dtkv_node *dtkv_marks_next (dtkv_marks_t *self);

// If a run of plain values begins at a position, move to the last of its first `most`. Returns by how
// many nodes the position has moved.
uint64_t dtkv_order_skip_plain (const dtkv_order_t *self, dtkv_position_t *position, uint64_t most);

// Assert the whole invariant.
void dtkv_order_check (const dtkv_order_t *self);

#endif // DTKV_ORDER_H
