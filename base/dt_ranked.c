// The balance and its two constants are those of Hirai and Yamamoto, "Balancing weight-balanced
// trees" (2011). A million items are at most 48 levels deep, which bounds the recursion.

#include "base/dt_ranked.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

enum { LEFT, RIGHT };
enum { DELTA = 3, GAMMA = 2 };

typedef struct dt_ranked_node {
    struct dt_ranked_node *child[2]; // Owned.
    void *item;
    size_t before;      // The items in the left subtree.
    size_t count;       // The items in this subtree.
    dt_figures_t total; // Of this subtree.
    dt_figures_t own;
} s_node_t;

static const s_node_t s_none; // An empty subtree.

static size_t s_count (const s_node_t *node)
{
    return node ? node->count : 0;
}

static bool s_is_balanced (const s_node_t *node)
{
    const size_t left = node->before + 1, right = node->count - node->before;
    return left <= DELTA * right && right <= DELTA * left;
}

static inline uint64_t s_join (int figure, uint64_t one, uint64_t other)
{
    if (figure >= DT_RANKED_SUMS) {
        return one > other ? one : other;
    }
    return one + other < other ? UINT64_MAX : one + other;
}

static void s_add (dt_figures_t *self, const dt_figures_t *other)
{
    for (int i = 0; i < DT_RANKED_FIGURES; i++) {
        self->of[i] = s_join (i, self->of[i], other->of[i]);
    }
}

static s_node_t *s_recount (s_node_t *node)
{
    const s_node_t *left = node->child[LEFT] ? node->child[LEFT] : &s_none;
    const s_node_t *right = node->child[RIGHT] ? node->child[RIGHT] : &s_none;
    node->before = left->count;
    node->count = left->count + 1 + right->count;
#pragma GCC unroll 8
    for (int i = 0; i < DT_RANKED_FIGURES; i++) {
        node->total.of[i] =
            s_join (i, node->own.of[i], s_join (i, left->total.of[i], right->total.of[i]));
    }
    return node;
}

// The child on one side takes the node's place.
static s_node_t *s_rotate (s_node_t *node, int side)
{
    s_node_t *child = node->child[side];
    node->child[side] = child->child[!side];
    child->child[!side] = s_recount (node);
    return s_recount (child);
}

static s_node_t *s_rebalance (s_node_t *node)
{
    const int side = s_count (node->child[RIGHT]) > node->before;
    s_node_t *heavy = node->child[side];
    if (heavy->child[!side] &&
        heavy->child[!side]->count + 1 >= GAMMA * (s_count (heavy->child[side]) + 1)) {
        node->child[side] = s_rotate (heavy, !side);
    }
    return s_rotate (node, side);
}

static inline s_node_t *s_balance (s_node_t *node)
{
    return s_is_balanced (node) ? node : s_rebalance (node);
}

// NOLINTBEGIN(misc-no-recursion)

static void s_free (s_node_t *node, void (*release) (void *item))
{
    if (node) {
        s_free (node->child[LEFT], release);
        s_free (node->child[RIGHT], release);
        if (release) {
            release (node->item);
        }
        free (node);
    }
}

// The new item has no figures, so the totals above it stay.
static s_node_t *s_insert (s_node_t *node, size_t at, s_node_t *added)
{
    if (!node) {
        return added;
    }
    node->count++;
    if (at > node->before) {
        node->child[RIGHT] = s_insert (node->child[RIGHT], at - node->before - 1, added);
    } else {
        node->before++;
        node->child[LEFT] = s_insert (node->child[LEFT], at, added);
    }
    return s_balance (node);
}

// Likewise, the totals stay unless the list has figures.
static s_node_t *s_remove (s_node_t *node, size_t at, bool has_figures, s_node_t **removed)
{
    if (at != node->before) {
        node->count--;
        if (at > node->before) {
            node->child[RIGHT] =
                s_remove (node->child[RIGHT], at - node->before - 1, has_figures, removed);
        } else {
            node->before--;
            node->child[LEFT] = s_remove (node->child[LEFT], at, has_figures, removed);
        }
        return s_balance (has_figures ? s_recount (node) : node);
    }
    *removed = node;
    if (!node->child[RIGHT]) {
        return node->child[LEFT];
    }
    s_node_t *next;
    s_node_t *rest = s_remove (node->child[RIGHT], 0, has_figures, &next);
    next->child[LEFT] = node->child[LEFT];
    next->child[RIGHT] = rest;
    return s_balance (s_recount (next));
}

// Returns whether the figures have changed.
static bool s_set (s_node_t *node, size_t at, void *item, const dt_figures_t *figures)
{
    bool has_changed;
    if (at == node->before) {
        has_changed = memcmp (&node->own, figures, sizeof *figures) != 0;
        node->item = item;
        node->own = *figures;
    } else {
        const int side = at > node->before;
        has_changed = s_set (node->child[side], side ? at - node->before - 1 : at, item, figures);
    }
    if (has_changed) {
        (void) s_recount (node);
    }
    return has_changed;
}

static void s_range (const s_node_t *node, size_t from, size_t to, dt_figures_t *figures)
{
    if (!node || from >= to || from >= node->count) {
        return;
    }
    if (from == 0 && to >= node->count) {
        s_add (figures, &node->total);
        return;
    }
    s_range (node->child[LEFT], from, to, figures);
    const size_t skipped = node->before + 1;
    if (to >= skipped) {
        if (from < skipped) {
            s_add (figures, &node->own);
        }
        s_range (node->child[RIGHT], from > skipped ? from - skipped : 0, to - skipped, figures);
    }
}

static size_t s_next (const s_node_t *node, size_t from, dt_ranked_filter_t filter)
{
    if (!node || from >= node->count || node->total.of[filter.figure] < filter.least) {
        return s_count (node);
    }
    const size_t left = s_next (node->child[LEFT], from, filter);
    const size_t skipped = node->before + 1;
    if (left < node->before || (from < skipped && node->own.of[filter.figure] >= filter.least)) {
        return left;
    }
    return skipped + s_next (node->child[RIGHT], from > skipped ? from - skipped : 0, filter);
}

static void s_collect (const s_node_t *node, dt_ranked_filter_t filter, dt_buffer_t *items)
{
    for (; node && node->total.of[filter.figure] >= filter.least; node = node->child[RIGHT]) {
        s_collect (node->child[LEFT], filter, items);
        if (node->own.of[filter.figure] >= filter.least) {
            dt_buffer_append (items, (const void *) &node->item, sizeof node->item);
        }
    }
}

static void s_check (const s_node_t *node)
{
    if (node) {
        s_node_t copy = *node;
        (void) s_recount (&copy);
        dt_assert (memcmp (&copy, node, sizeof copy) == 0);
        dt_assert (s_is_balanced (node));
        s_check (node->child[LEFT]);
        s_check (node->child[RIGHT]);
    }
}

// NOLINTEND(misc-no-recursion)

void dt_ranked_deinit (dt_ranked_t *self, void (*release) (void *item))
{
    s_free (self->root, release);
    self->root = NULL;
}

size_t dt_ranked_count (const dt_ranked_t *self)
{
    return s_count (self->root);
}

void *dt_ranked_at (const dt_ranked_t *self, size_t at)
{
    const s_node_t *node = self->root;
    while (node && at != node->before) {
        const int side = at > node->before;
        at -= side ? node->before + 1 : 0;
        node = node->child[side];
    }
    return node ? node->item : NULL;
}

size_t dt_ranked_search (const dt_ranked_t *self, dt_ranked_before_fn *is_before, const void *key,
                         void **last)
{
    size_t count = 0;
    void *item = NULL;
    for (const s_node_t *node = self->root; node;) {
        const bool is_passed = is_before (node->item, key);
        if (is_passed) {
            count += node->before + 1;
            item = node->item;
        }
        node = node->child[is_passed];
    }
    if (last) {
        *last = item;
    }
    return count;
}

void dt_ranked_insert (dt_ranked_t *self, size_t at, void *item)
{
    dt_assert (at <= s_count (self->root));
    s_node_t *added = dt_malloc (sizeof *added);
    *added = (s_node_t){.item = item, .count = 1};
    self->root = s_insert (self->root, at, added);
}

void *dt_ranked_remove (dt_ranked_t *self, size_t at)
{
    dt_assert (at < s_count (self->root));
    s_node_t *removed;
    const bool has_figures = memcmp (&self->root->total, &s_none.total, sizeof s_none.total) != 0;
    self->root = s_remove (self->root, at, has_figures, &removed);
    void *item = removed->item;
    free (removed);
    return item;
}

void dt_ranked_set (dt_ranked_t *self, size_t at, void *item, const dt_figures_t *figures)
{
    dt_assert (at < s_count (self->root));
    (void) s_set (self->root, at, item, figures);
}

dt_figures_t dt_ranked_range (const dt_ranked_t *self, size_t from, size_t to)
{
    dt_figures_t figures = {0};
    s_range (self->root, from, to, &figures);
    return figures;
}

const dt_figures_t *dt_ranked_total (const dt_ranked_t *self)
{
    return self->root ? &self->root->total : &s_none.total;
}

size_t dt_ranked_next (const dt_ranked_t *self, size_t from, dt_ranked_filter_t filter)
{
    dt_assert (filter.figure >= DT_RANKED_SUMS || filter.least <= 1);
    return s_next (self->root, from, filter);
}

void dt_ranked_collect (const dt_ranked_t *self, dt_ranked_filter_t filter, dt_buffer_t *items)
{
    s_collect (self->root, filter, items);
}

void dt_ranked_check (const dt_ranked_t *self)
{
    s_check (self->root);
}
