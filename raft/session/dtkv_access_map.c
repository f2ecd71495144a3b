// The functions recurse only as deep as the tree is high: 1.44 times the logarithm of its size.

#include "raft/session/dtkv_access_map.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

enum { LEFT, RIGHT };

struct dtkv_access_map {
    atomic_uint references;
    int height;
    uint64_t number;
    dtkv_access_map_t *sides[2]; // Held.
    dtkv_access_rule_t *rule;    // Held.
    uint64_t digest;             // That of the rule, which is then not fetched for a sum.
    uint64_t sum;                // Of the digests in this subtree.
};

typedef dtkv_access_map_t s_node_t;

// A position in the order.
typedef struct {
    uint64_t number;
    const dtkv_rule_t *named;
} s_key_t;

// No name is empty, so these lie before and after all rules of a number.
static const dtkv_rule_t s_before_all = {0};
static const dtkv_rule_t s_after_all = {.kind = DTKV_RULE_KINDS};

static s_key_t s_key (const s_node_t *node)
{
    return (s_key_t){node->number, &node->rule->written};
}

static int s_order (s_key_t key, const s_node_t *node)
{
    return key.number != node->number ? (key.number > node->number ? 1 : -1)
                                      : dtkv_rule_compare (key.named, &node->rule->written);
}

static int s_height (const s_node_t *node)
{
    return node ? node->height : 0;
}

static uint64_t s_sum (const s_node_t *node)
{
    return node ? node->sum : 0;
}

dtkv_access_map_t *dtkv_access_map_hold (dtkv_access_map_t *self)
{
    if (self) {
        atomic_fetch_add (&self->references, 1);
    }
    return self;
}

void dtkv_access_map_release (dtkv_access_map_t **self_p)
{
    s_node_t *self = *self_p;
    *self_p = NULL;
    if (self && atomic_fetch_sub (&self->references, 1) == 1) {
        dtkv_access_map_release (&self->sides[LEFT]);
        dtkv_access_map_release (&self->sides[RIGHT]);
        dtkv_access_rule_release (&self->rule);
        free (self);
    }
}

// --- changes -------------------------------------------------------------------------------------

static s_node_t *s_new (uint64_t number, dtkv_access_rule_t *rule)
{
    s_node_t *node = dt_malloc (sizeof *node);
    *node = (s_node_t){.references = 1, .number = number, .rule = dtkv_access_rule_hold (rule)};
    return node;
}

// Make a node fit to be changed. Its parent must be so already.
static s_node_t *s_own (s_node_t **place)
{
    s_node_t *node = *place;
    dt_assert (node);
    if (atomic_load (&node->references) > 1) {
        s_node_t *copy = s_new (node->number, node->rule);
        copy->digest = node->digest;
        copy->sides[LEFT] = dtkv_access_map_hold (node->sides[LEFT]);
        copy->sides[RIGHT] = dtkv_access_map_hold (node->sides[RIGHT]);
        dtkv_access_map_release (&node);
        *place = copy;
    }
    return *place;
}

static void s_measure (s_node_t *node)
{
    const int left = s_height (node->sides[LEFT]);
    const int right = s_height (node->sides[RIGHT]);
    node->height = 1 + (left > right ? left : right);
    node->sum = s_sum (node->sides[LEFT]) + node->digest + s_sum (node->sides[RIGHT]);
}

// The child on this side takes the node's place.
static void s_rotate (s_node_t **place, int side)
{
    s_node_t *node = s_own (place);
    s_node_t *child = s_own (&node->sides[side]);
    node->sides[side] = child->sides[!side];
    child->sides[!side] = node;
    *place = child;
    s_measure (node);
    s_measure (child);
}

static void s_balance (s_node_t **place)
{
    s_node_t *node = *place;
    const int side = s_height (node->sides[RIGHT]) > s_height (node->sides[LEFT]);
    const s_node_t *child = node->sides[side];
    if (!child || child->height - s_height (node->sides[!side]) < 2) {
        s_measure (node);
        return;
    }
    if (s_height (child->sides[!side]) > s_height (child->sides[side])) {
        s_rotate (&node->sides[side], !side);
    }
    s_rotate (place, side);
}

static void s_assign (s_node_t *node, uint64_t number, dtkv_access_rule_t *rule)
{
    dtkv_access_rule_t *former = node->rule;
    node->number = number;
    node->rule = dtkv_access_rule_hold (rule);
    node->digest = rule->digest;
    dtkv_access_rule_release (&former);
}

void dtkv_access_map_put (dtkv_access_map_t **self_p, uint64_t number, dtkv_access_rule_t *rule)
{
    s_node_t *node = *self_p ? s_own (self_p) : (*self_p = s_new (number, rule));
    const int order = s_order ((s_key_t){number, &rule->written}, node);
    if (order == 0) {
        s_assign (node, number, rule);
    } else {
        dtkv_access_map_put (&node->sides[order > 0], number, rule);
    }
    s_balance (self_p);
}

void dtkv_access_map_remove (dtkv_access_map_t **self_p, uint64_t number, const dtkv_rule_t *named)
{
    if (!*self_p) {
        return;
    }
    s_node_t *node = s_own (self_p);
    const int order = s_order ((s_key_t){number, named}, node);
    if (order != 0) {
        dtkv_access_map_remove (&node->sides[order > 0], number, named);
    } else if (node->sides[RIGHT]) {
        const s_node_t *next = node->sides[RIGHT];
        while (next->sides[LEFT]) {
            next = next->sides[LEFT];
        }
        s_assign (node, next->number, next->rule);
        dtkv_access_map_remove (&node->sides[RIGHT], node->number, &node->rule->written);
    } else {
        *self_p = dtkv_access_map_hold (node->sides[LEFT]);
        dtkv_access_map_release (&node);
        return;
    }
    s_balance (self_p);
}

// --- reading -------------------------------------------------------------------------------------

dtkv_access_rule_t *dtkv_access_map_find (const dtkv_access_map_t *self, uint64_t number,
                                          const dtkv_rule_t *named)
{
    dtkv_access_rule_t *first = NULL;
    while (self) {
        if (!named) {
            first = self->number == number ? self->rule : first;
            self = self->sides[number > self->number];
            continue;
        }
        const int order = s_order ((s_key_t){number, named}, self);
        if (order == 0) {
            return self->rule;
        }
        self = self->sides[order > 0];
    }
    return first;
}

// The positions between two others.
typedef struct {
    s_key_t after, before;
} s_range_t;

static s_range_t s_range (dtkv_numbers_t numbers)
{
    return (s_range_t){{numbers.first, &s_before_all}, {numbers.last, &s_after_all}};
}

// The smallest subtree that has all nodes of a range. Its top is in the range.
static const s_node_t *s_narrow (const s_node_t *node, const s_range_t *range)
{
    while (node) {
        if (s_order (range->after, node) >= 0) {
            node = node->sides[RIGHT];
        } else if (s_order (range->before, node) <= 0) {
            node = node->sides[LEFT];
        } else {
            break;
        }
    }
    return node;
}

// The sum of the nodes on one side of a position.
static uint64_t s_sum_beside (const s_node_t *node, s_key_t key, int side)
{
    uint64_t sum = 0;
    while (node) {
        const int order = s_order (key, node);
        const bool counts = side == RIGHT ? order < 0 : order > 0;
        const s_node_t *next = node->sides[counts ? !side : side];
        sum += counts ? node->sum - s_sum (next) : 0;
        node = next;
    }
    return sum;
}

// `top` is narrowed to the range.
static uint64_t s_sum_within (const s_node_t *top, const s_range_t *range)
{
    return top ? s_sum_beside (top->sides[LEFT], range->after, RIGHT) + top->digest +
                     s_sum_beside (top->sides[RIGHT], range->before, LEFT)
               : 0;
}

uint64_t dtkv_access_map_digest (const dtkv_access_map_t *self, dtkv_numbers_t numbers)
{
    const s_range_t range = s_range (numbers);
    return s_sum_within (s_narrow (self, &range), &range);
}

typedef struct {
    dtkv_access_differs_fn *fn;
    void *context;
} s_visitor_t;

// Each step splits the range at the top of one subtree, so there are no more steps than both are high.
static bool s_compare (const s_node_t *before, const s_node_t *after, const s_range_t *range,
                       const s_visitor_t *visitor)
{
    before = s_narrow (before, range);
    after = s_narrow (after, range);
    if (before == after || (before && after &&
                            (before->sum == after->sum ||
                             s_sum_within (before, range) == s_sum_within (after, range)))) {
        return true;
    }
    const s_key_t key = s_key (after ? after : before);
    dtkv_access_rule_t *was = dtkv_access_map_find (before, key.number, key.named);
    dtkv_access_rule_t *is = after ? after->rule : NULL;
    return s_compare (before, after, &(s_range_t){range->after, key}, visitor) &&
           ((was && is && was->digest == is->digest) || visitor->fn (visitor->context, was, is)) &&
           s_compare (before, after, &(s_range_t){key, range->before}, visitor);
}

bool dtkv_access_map_compare (const dtkv_access_map_t *before, const dtkv_access_map_t *after,
                              dtkv_numbers_t numbers, dtkv_access_differs_fn *fn, void *context)
{
    const s_range_t range = s_range (numbers);
    return s_compare (before, after, &range, &(s_visitor_t){fn, context});
}

static void s_check (const s_node_t *node, const s_range_t *range)
{
    if (!node) {
        return;
    }
    const int left = s_height (node->sides[LEFT]);
    const int right = s_height (node->sides[RIGHT]);
    dt_assert (s_narrow (node, range) == node);
    dt_assert (abs (left - right) < 2);
    dt_assert (node->height == 1 + (left > right ? left : right));
    dt_assert (node->sum ==
               s_sum (node->sides[LEFT]) + node->rule->digest + s_sum (node->sides[RIGHT]));
    s_check (node->sides[LEFT], &(s_range_t){range->after, s_key (node)});
    s_check (node->sides[RIGHT], &(s_range_t){s_key (node), range->before});
}

void dtkv_access_map_check (const dtkv_access_map_t *self)
{
    const s_range_t range = s_range (DTKV_NUMBERS_ALL);
    s_check (self, &range);
}
