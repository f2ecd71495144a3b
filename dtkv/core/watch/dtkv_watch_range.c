#include "dtkv/core/watch/dtkv_watch_range.h"

#include "base/dt_assert.h"
#include "raft/session/dtkv_helpers.h"

static int s_compare_ends (const dtkv_range_t *a, const dtkv_range_t *b)
{
    return a->to_end || b->to_end ? a->to_end - b->to_end : dtkv_slice_compare (a->to, b->to);
}

static int s_compare (const dtkv_range_t *a, const dtkv_range_t *b)
{
    int order = dtkv_slice_compare (a->from, b->from);
    return order ? order : s_compare_ends (a, b);
}

// Does it end behind a name?
static bool s_reaches (const watch_range_t *range, msgpack_slice_t name)
{
    return range->names.to_end || dtkv_slice_compare (name, range->names.to) < 0;
}

static void s_update (watch_range_t *range)
{
    range->furthest = range;
    watch_range_t *const below[] = {range->left, range->right};
    for (int i = 0; i < 2; i++) {
        if (below[i] && s_compare_ends (&below[i]->furthest->names, &range->furthest->names) > 0) {
            range->furthest = below[i]->furthest;
        }
    }
}

static void s_update_above (watch_range_t *range)
{
    for (; range; range = range->parent) {
        s_update (range);
    }
}

static watch_range_t **s_link_to (watch_range_t **root, const watch_range_t *range)
{
    watch_range_t *parent = range->parent;
    if (!parent) {
        return root;
    }
    return parent->left == range ? &parent->left : &parent->right;
}

// Let a range and its parent change places.
static void s_rotate_up (watch_range_t **root, watch_range_t *range)
{
    watch_range_t *parent = range->parent;
    bool left = parent->left == range;
    watch_range_t **middle = left ? &range->right : &range->left;
    *s_link_to (root, parent) = range;
    *(left ? &parent->left : &parent->right) = *middle;
    if (*middle) {
        (*middle)->parent = parent;
    }
    *middle = parent;
    range->parent = parent->parent;
    parent->parent = range;
    s_update (parent);
    s_update (range);
}

void watch_ranges_insert (watch_range_t **root, watch_range_t *range)
{
    watch_range_t **link = root;
    range->parent = range->left = range->right = NULL;
    while (*link) {
        range->parent = *link;
        link = s_compare (&range->names, &(*link)->names) < 0 ? &(*link)->left : &(*link)->right;
    }
    *link = range;
    s_update_above (range);
    while (range->parent && range->parent->priority < range->priority) {
        s_rotate_up (root, range);
    }
}

void watch_ranges_remove (watch_range_t **root, watch_range_t *range)
{
    while (range->left || range->right) {
        bool left =
            !range->right || (range->left && range->left->priority >= range->right->priority);
        s_rotate_up (root, left ? range->left : range->right);
    }
    *s_link_to (root, range) = NULL;
    s_update_above (range->parent);
}

watch_range_t *watch_ranges_find (watch_range_t *root, const dtkv_range_t *names)
{
    while (root) {
        int order = s_compare (names, &root->names);
        if (order == 0) {
            return root;
        }
        root = order < 0 ? root->left : root->right;
    }
    return NULL;
}

// The first range of a subtree that may have the name: what is left of it ends before.
static watch_range_t *s_descend (watch_range_t *range, msgpack_slice_t name)
{
    while (range->left && s_reaches (range->left->furthest, name)) {
        range = range->left;
    }
    return range;
}

static watch_range_t *s_step (watch_range_t *range, msgpack_slice_t name)
{
    if (range->right && s_reaches (range->right->furthest, name)) {
        return s_descend (range->right, name);
    }
    while (range->parent && range->parent->right == range) {
        range = range->parent;
    }
    return range->parent;
}

// This range or the next one that has the name.
static watch_range_t *s_hit (watch_range_t *range, msgpack_slice_t name)
{
    for (; range; range = s_step (range, name)) {
        if (dtkv_slice_compare (range->names.from, name) > 0) {
            return NULL; // and so do all that follow
        }
        if (s_reaches (range, name)) {
            return range;
        }
    }
    return NULL;
}

watch_range_t *watch_ranges_first (watch_range_t *root, msgpack_slice_t name)
{
    return root && s_reaches (root->furthest, name) ? s_hit (s_descend (root, name), name) : NULL;
}

watch_range_t *watch_ranges_next (watch_range_t *range, msgpack_slice_t name)
{
    return s_hit (s_step (range, name), name);
}

uint64_t watch_ranges_check (const watch_range_t *root)
{
    uint64_t count = 0;
    const watch_range_t *before = NULL;
    const watch_range_t *range = root;
    while (range && range->left) {
        range = range->left;
    }
    while (range) {
        const watch_range_t *parent = range->parent;
        const watch_range_t *furthest = range->furthest;
        dt_assert (!before || s_compare (&before->names, &range->names) < 0);
        dt_assert (!parent || parent->priority >= range->priority);
        dt_assert (!parent || s_compare_ends (&furthest->names, &parent->furthest->names) <= 0);
        dt_assert (s_compare_ends (&range->names, &furthest->names) <= 0);
        before = range;
        count++;
        if (range->right) {
            range = range->right;
            while (range->left) {
                range = range->left;
            }
            continue;
        }
        while (range->parent && range->parent->right == range) {
            range = range->parent;
        }
        range = range->parent;
    }
    return count;
}
