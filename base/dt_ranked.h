// dt_ranked - a list of pointers in which every operation takes logarithmic time.
//
// Items are addressed by position, as in an array. The caller keeps them in its own order, and owns
// them. Each item has a few figures, so that a range can be added up, and the items with a certain
// property can be found without looking at the others. It is a weight-balanced tree.

#ifndef DT_RANKED_H
#define DT_RANKED_H

#include <stdbool.h>

#include "base/dt_buffer.h"

enum {
    DT_RANKED_SUMS = 4,    // A range has the sum of each of the first figures, up to UINT64_MAX,
    DT_RANKED_FIGURES = 6, // and the maximum of each of the others.
    DT_RANKED_ITEM_MEMORY = 144,
};

typedef struct {
    uint64_t of[DT_RANKED_FIGURES];
} dt_figures_t;

// All zero is an empty list.
typedef struct {
    struct dt_ranked_node *root; // Owned.
} dt_ranked_t;

// Selects the items in which one figure has at least a value. For a sum, that must be 0 or 1.
typedef struct {
    int figure;
    uint64_t least;
} dt_ranked_filter_t;

// It must hold for the items up to some position, and for no others.
typedef bool (dt_ranked_before_fn) (const void *item, const void *key);

// Empty the list. `release` is called for each item, unless it is NULL.
void dt_ranked_deinit (dt_ranked_t *self, void (*release) (void *item));

size_t dt_ranked_count (const dt_ranked_t *self);

// NULL if the position is beyond the end.
void *dt_ranked_at (const dt_ranked_t *self, size_t at);

// How many items are before a key. Unless `last` is NULL, it is set to the last of them, or to NULL.
size_t dt_ranked_search (const dt_ranked_t *self, dt_ranked_before_fn *is_before, const void *key,
                         void **last);

// A new item's figures are 0.
void dt_ranked_insert (dt_ranked_t *self, size_t at, void *item);

// Returns the item.
void *dt_ranked_remove (dt_ranked_t *self, size_t at);

// Replace an item and its figures.
void dt_ranked_set (dt_ranked_t *self, size_t at, void *item, const dt_figures_t *figures);

// The figures of the items from `from` to before `to`, and those of all items.
dt_figures_t dt_ranked_range (const dt_ranked_t *self, size_t from, size_t to);
const dt_figures_t *dt_ranked_total (const dt_ranked_t *self);

// The first selected position that is not before `from`; the count if there is none.
size_t dt_ranked_next (const dt_ranked_t *self, size_t from, dt_ranked_filter_t filter);

// Append the pointers to the selected items, in order. A filter of zeros selects all.
void dt_ranked_collect (const dt_ranked_t *self, dt_ranked_filter_t filter, dt_buffer_t *items);

// Assert the whole invariant.
void dt_ranked_check (const dt_ranked_t *self);

#endif // DT_RANKED_H
