// dtkv_watch_range - ranges of the children of one directory that are watched: which of them has a
// name?
//
// A search tree in order of first names, kept flat by chance (a treap). Each node knows which range
// of its subtree reaches furthest, so that finding the ranges around a name costs the logarithm and
// what is found. Part of dtkv_watch: nobody else includes it.

#ifndef DTKV_WATCH_RANGE_H
#define DTKV_WATCH_RANGE_H

#include "dtkv/core/tree/dtkv_range.h"

typedef struct watch_range watch_range_t;

struct watch_range {
    dtkv_range_t names;            // borrowed from its owner
    struct watch_place *place;     // who watches it
    struct watch_place *directory; // whose children they are
    watch_range_t *parent;
    watch_range_t *left;
    watch_range_t *right;
    const watch_range_t *furthest; // of its subtree
    uint64_t priority;             // by chance; above all below it
};

// Put a range in, with names, place, directory and priority set. The same names must not be there.
void watch_ranges_insert (watch_range_t **root, watch_range_t *range);
void watch_ranges_remove (watch_range_t **root, watch_range_t *range);

// The range of the same names; NULL: there is none.
watch_range_t *watch_ranges_find (watch_range_t *root, const dtkv_range_t *names);

// The ranges that have a name, one after the other; NULL: there are no more.
watch_range_t *watch_ranges_first (watch_range_t *root, msgpack_slice_t name);
watch_range_t *watch_ranges_next (watch_range_t *range, msgpack_slice_t name);

// Assert the whole invariant; returns how many there are.
uint64_t watch_ranges_check (const watch_range_t *root);

#endif // DTKV_WATCH_RANGE_H
