#include "dtkv/core/ops/dtkv_compare.h"

#include "base/dt_assert.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/ops/dtkv_lock.h"
#include "dtkv/core/tree/dtkv_owner.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"

// Of what a condition holds, where the body, the list and the item are arrays already and the
// request is one around them; and of what its operand holds.
enum { ITEM_DEPTH = MSGPACK_REQUEST_DEPTH_MAX - 4, OPERAND_DEPTH = ITEM_DEPTH - 1 };

enum { SCAN_AHEAD = 16 }; // A scan fetches the child that is this far ahead into the cache.

// --- reading -------------------------------------------------------------------------------------

// [ what, relation, number or value ], and for all children of a range [ ..., from, to ]
static void s_read_comparison (dtkv_compare_t *self, msgpack_cursor_t *cursor)
{
    const uint32_t required = self->kind == DTKV_IF_ALL_COMPARE ? 5 : 3;
    const uint32_t elements = msgpack_cursor_array (cursor);
    if (elements < required) {
        msgpack_cursor_fail (cursor);
        return;
    }
    self->what = (dtkv_what_t) msgpack_cursor_uint_max (cursor, DTKV_WHAT_OWNER);
    self->relation = (dtkv_relation_t) msgpack_cursor_uint_max (cursor, DTKV_RELATION_GREATER);
    if (self->what == DTKV_WHAT_VALUE) {
        self->value = msgpack_cursor_bytes (cursor);
    } else {
        self->number = msgpack_cursor_uint (cursor);
    }
    if (self->kind == DTKV_IF_ALL_COMPARE) {
        dtkv_range_read (&self->range, cursor);
    }
    self->unknown = dtkv_skip_unknown (cursor, elements - required, OPERAND_DEPTH);
}

dtkv_compare_t dtkv_compare_read (msgpack_cursor_t *cursor)
{
    dtkv_compare_t self = {0};
    uint32_t left = msgpack_cursor_array (cursor);
    self.kind = (dtkv_if_t) msgpack_cursor_uint_max (cursor, DTKV_IF_POSITION);
    self.path = msgpack_cursor_bytes (cursor);
    if (left < (self.kind > DTKV_IF_ABSENT ? 3 : 2)) {
        msgpack_cursor_fail (cursor);
        return self;
    }
    left -= 2;
    if (left > 0) {
        left--;
        if (self.kind <= DTKV_IF_ABSENT) { // These kinds take no operand.
            self.unknown = dtkv_skip_unknown (cursor, 1, ITEM_DEPTH);
        } else if (self.kind == DTKV_IF_COMPARE || self.kind == DTKV_IF_ALL_COMPARE) {
            s_read_comparison (&self, cursor);
        } else if (self.kind == DTKV_IF_VALUE) {
            self.value = msgpack_cursor_bytes (cursor);
        } else {
            self.number = msgpack_cursor_uint (cursor);
        }
    }
    self.unknown |= dtkv_skip_unknown (cursor, left, ITEM_DEPTH);
    return self;
}

// --- judging -------------------------------------------------------------------------------------

static bool s_stands (int order, dtkv_relation_t relation)
{
    switch (relation) {
    case DTKV_RELATION_EQUAL:
        return order == 0;
    case DTKV_RELATION_NOT_EQUAL:
        return order != 0;
    case DTKV_RELATION_LESS:
        return order < 0;
    default:
        return order > 0;
    }
}

// What is not there has no value, and whatever else one may ask of it is 0.
static inline bool s_compares (const dtkv_compare_t *self, const dtkv_tree_t *tree,
                               const dtkv_node_t *node)
{
    uint64_t number = 0;
    switch (self->what) {
    case DTKV_WHAT_VALUE:
        return node && !dtkv_node_is_directory (node) &&
               s_stands (dtkv_bytes_compare (dtkv_node_value (node), node->value_bytes,
                                             self->value.data, self->value.bytes),
                         self->relation);
    case DTKV_WHAT_VERSION:
        number = node ? node->version : 0;
        break;
    case DTKV_WHAT_MODIFY_INDEX:
        number = node ? node->modify_index : 0;
        break;
    case DTKV_WHAT_CREATE_INDEX:
        number = node ? node->create_index : 0;
        break;
    case DTKV_WHAT_OWNER:
        number = node ? dtkv_owner_shown (tree, node) : 0;
        break;
    }
    return s_stands ((number > self->number) - (number < self->number), self->relation);
}

// Compare children from a position on, until one fails, none is left or the pacer is due.
static int s_scan (const dtkv_compare_t *self, const dtkv_order_t *children, dtkv_position_t at,
                   const dtkv_tree_t *tree, dtkv_looks_t *looks, bool *holds)
{
    raft_pacer_t *pacer = tree->pacer;
    const uint64_t visit_ns = DTKV_COST_VISIT_NS + self->value.bytes / DTKV_COST_BYTES_PER_NS;
    const size_t field =
        self->what == DTKV_WHAT_VERSION        ? offsetof (dtkv_node_t, version)
        : self->what == DTKV_WHAT_MODIFY_INDEX ? offsetof (dtkv_node_t, modify_index)
        : self->what == DTKV_WHAT_CREATE_INDEX ? offsetof (dtkv_node_t, create_index)
                                               : offsetof (dtkv_node_t, name_bytes);
    while (looks->left > 0) {
        uint32_t in_leaf;
        dtkv_node_t *const *nodes = dtkv_order_rest_of_leaf (children, at, &in_leaf);
        const size_t count = looks->left < in_leaf ? (size_t) looks->left : in_leaf;
        for (size_t i = 0, fetched = 0; i < count; i++) {
            for (; fetched < count && fetched <= i + SCAN_AHEAD; fetched++) {
                __builtin_prefetch ((const uint8_t *) nodes[fetched] + field);
            }
            if (!s_compares (self, tree, nodes[i])) {
                looks->left = 0;
                *holds = false;
                return 0;
            }
        }
        at = (dtkv_position_t){.leaf = at.leaf + 1};
        looks->left -= count;
        raft_pacer_charge (pacer, count * visit_ns);
        if (looks->left > 0 && raft_pacer_is_due (pacer)) {
            const dtkv_node_t *next = dtkv_order_at (children, at);
            dtkv_buffer_set (&looks->next_name, dtkv_node_name (next), next->name_bytes);
            return RAFT_READ_SUSPENDED;
        }
    }
    *holds = true;
    return 0;
}

// A range without children is like one node that is not there.
static int s_judge_all (const dtkv_compare_t *self, const dtkv_node_t *directory,
                        const dtkv_tree_t *tree, dtkv_looks_t *looks, bool *holds)
{
    dtkv_position_t at = {0};
    dtkv_position_t end;
    const dtkv_order_t *children = directory && dtkv_node_is_directory (directory)
                                       ? &dtkv_node_directory (directory)->children
                                       : NULL;
    if (looks->left > 0) {
        dt_assert (children);
        const bool is_there =
            dtkv_order_find (children, looks->next_name.data, looks->next_name.bytes, &at);
        dt_assert (is_there);
        return s_scan (self, children, at, tree, looks, holds);
    }
    uint64_t count = children ? dtkv_range_find (&self->range, children, &at, &end) : 0;
    if (count > looks->allowed) {
        return DTKV_BATCH_TOO_LARGE;
    }
    if (count == 0) {
        *holds = s_compares (self, tree, NULL);
        return 0;
    }
    looks->allowed -= count;
    looks->left = count;
    return s_scan (self, children, at, tree, looks, holds);
}

static bool s_holds (const dtkv_compare_t *self, const dtkv_tree_t *tree, const dtkv_node_t *node)
{
    if (!node) {
        return self->kind == DTKV_IF_ABSENT;
    }
    switch (self->kind) {
    case DTKV_IF_EXISTS:
        return true;
    case DTKV_IF_VERSION:
        return node->version == self->number;
    case DTKV_IF_MODIFY_INDEX:
        return node->modify_index == self->number;
    case DTKV_IF_VALUE:
        return !dtkv_node_is_directory (node) &&
               dtkv_bytes_compare (dtkv_node_value (node), node->value_bytes, self->value.data,
                                   self->value.bytes) == 0;
    case DTKV_IF_CHILD_VERSION:
        return dtkv_node_is_directory (node) && dtkv_node_child_version (node) == self->number;
    case DTKV_IF_CREATE_INDEX:
        return node->create_index == self->number;
    case DTKV_IF_LOCK_TOKEN:
        return dtkv_lock_holds (tree, self->path.data, self->path.bytes, self->number);
    case DTKV_IF_TOPIC_END: {
        const dtkv_topic_t *topic =
            dtkv_topics_find (tree->topics, self->path.data, self->path.bytes);
        return topic && topic->end == self->number;
    }
    case DTKV_IF_POSITION:
        return self->number != UINT64_MAX && dtkv_consumer_position (node) == self->number;
    default:
        return false; // ABSENT
    }
}

int dtkv_compare_judge (const dtkv_compare_t *self, const dtkv_tree_t *tree, dtkv_looks_t *looks,
                        bool *holds)
{
    const dtkv_node_t *node = dtkv_tree_find (tree, self->path.data, self->path.bytes);
    if (self->kind == DTKV_IF_ALL_COMPARE) {
        return s_judge_all (self, node, tree, looks, holds);
    }
    *holds =
        self->kind == DTKV_IF_COMPARE ? s_compares (self, tree, node) : s_holds (self, tree, node);
    return 0;
}
