// dtkv_tally - sums over the values in each leaf of a directory's order (dtkv_order.h).
//
// With them, removing a range needs one addition for each leaf and no look at the values. A value
// stores the number of its leaf's tally, so that an overwrite can adjust the sums without a search.
// Number 0 means that the leaf has no tally, and then its values have to be added up one by one. That
// is so for the first leaf of an order, and for leaves beyond the 65535 that a number can name. Mount
// points are not counted.

#ifndef DTKV_TALLY_H
#define DTKV_TALLY_H

#include <stdint.h>

typedef struct {
    uint64_t digest; // What the values add to the tree's digest.
    uint64_t bytes;  // Of their names and values. In a free tally, the number of the next free one.
    uint32_t temporaries;
    uint32_t attached;
} dtkv_tally_t;

// The tallies of one order. Leaves that are cut out of the order keep theirs until they are freed.
typedef struct {
    dtkv_tally_t *items; // Owned, indexed by number.
    uint32_t count;      // All numbers below this are in use or free.
    uint32_t capacity;   // Of `items`.
    uint32_t holders;    // The order and its cuts. The last one frees the tallies.
    uint16_t first_free; // 0 if no number below `count` is free.
} dtkv_tallies_t;

// Create tallies that have one holder.
dtkv_tallies_t *dtkv_tallies_new (void);

// Give up one hold and null the pointer. Accepts NULL.
void dtkv_tallies_release (dtkv_tallies_t **self_p);

// The number of an unused tally whose sums are zero, or 0 if all numbers are in use.
uint16_t dtkv_tallies_take (dtkv_tallies_t *self);

// Make a number available again. Number 0 is ignored, and then `self` may be NULL.
void dtkv_tallies_give_back (dtkv_tallies_t *self, uint16_t number);

#endif // DTKV_TALLY_H
