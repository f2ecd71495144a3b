#include "dtkv/core/ops/dtkv_estimate.h"

#include "dtkv/core/ops/dtkv_patch.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

enum {
    ITEM_NS = 2000,      // A condition, an operation, an item of a batch, or a key that is moved.
    COMPARED_NS = 20,    // A key in the range of a condition.
    LISTED_NS = 50,      // A key that a list or a range removal may look at.
    BYTES_PER_NS = 4,    // Of values that are compared or copied.
    COUNTED_PER_NS = 64, // Keys of a range that is only counted.
    CUT_ITEMS = 32,      // Cutting a range out of its directory takes as long as so many items.
};

static uint64_t s_least (uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static const dtkv_directory_t *s_directory (const dtkv_tree_t *tree, const uint8_t *path,
                                            size_t bytes)
{
    const dtkv_node_t *node = dtkv_tree_find (tree, path, bytes);
    return node && dtkv_node_is_directory (node) ? dtkv_node_directory (node) : NULL;
}

static uint64_t s_count (const dtkv_directory_t *directory, const dtkv_range_t *range)
{
    dtkv_position_t begin, end;
    return directory ? dtkv_range_find (range, &directory->children, &begin, &end) : 0;
}

uint64_t dtkv_estimate_condition (const dtkv_tree_t *tree, const dtkv_compare_t *condition)
{
    if (condition->kind != DTKV_IF_ALL_COMPARE) {
        return ITEM_NS;
    }
    const dtkv_directory_t *directory =
        s_directory (tree, condition->path.data, condition->path.bytes);
    return ITEM_NS + s_count (directory, &condition->range) *
                         (COMPARED_NS + condition->value.bytes / BYTES_PER_NS);
}

// How many keys a list may look at.
static uint64_t s_listed (const dtkv_tree_t *tree, const dtkv_limits_t *limits,
                          const dtkv_request_t *request)
{
    const uint32_t flags = request->flags;
    const dtkv_directory_t *directory = s_directory (tree, request->path.data, request->path.bytes);
    if (!directory) {
        return 0;
    }
    if (flags & PROTOCOL_FLAG_MOUNTS_ONLY) {
        return tree->mounts.count;
    }
    const uint64_t keys =
        flags & PROTOCOL_FLAG_RECURSIVE ? directory->descendants : directory->children.nodes;
    if (flags & PROTOCOL_FLAG_DIRECTORIES_ONLY) {
        return s_least (keys, limits->list_items_max);
    }
    return flags & PROTOCOL_FLAG_COUNT_ONLY ? 0 : s_least (keys, request->items_max);
}

static uint64_t s_range_list_ns (const dtkv_tree_t *tree, const dtkv_request_t *request)
{
    const uint64_t keys =
        s_count (s_directory (tree, request->path.data, request->path.bytes), &request->range);
    const uint64_t listed =
        request->flags & PROTOCOL_FLAG_COUNT_ONLY ? 0 : s_least (keys, request->items_max);
    return keys / COUNTED_PER_NS + listed * LISTED_NS;
}

// A large removal visits the leaves, and at worst the directories and temporary keys (ADR 0041).
static uint64_t s_range_remove_ns (const dtkv_tree_t *tree, const dtkv_request_t *request)
{
    const dtkv_directory_t *directory = s_directory (tree, request->path.data, request->path.bytes);
    if (!directory) {
        return 0;
    }
    const uint64_t keys = s_count (directory, &request->range);
    const uint64_t marked = (uint64_t) directory->sums.directories + directory->sums.temporaries;
    return keys + s_least (keys, CUT_ITEMS) * ITEM_NS + s_least (keys, marked) * LISTED_NS;
}

// Only the key that is named gets new memory, so the values below a directory are not copied.
static uint64_t s_move_ns (const dtkv_tree_t *tree, const dtkv_request_t *request)
{
    const dtkv_node_t *node = dtkv_tree_find (tree, request->path.data, request->path.bytes);
    return node ? (dtkv_node_subtree_nodes (node) - 1) * ITEM_NS + node->value_bytes / BYTES_PER_NS
                : 0;
}

uint64_t dtkv_estimate_operation (const dtkv_tree_t *tree, const dtkv_limits_t *limits,
                                  uint16_t operation, const dtkv_request_t *request)
{
    switch (operation) {
    case PROTOCOL_LIST:
        return ITEM_NS + s_listed (tree, limits, request) * LISTED_NS;
    case PROTOCOL_RANGE_LIST:
        return ITEM_NS + s_range_list_ns (tree, request);
    case PROTOCOL_RANGE_REMOVE:
        return ITEM_NS + s_range_remove_ns (tree, request);
    case PROTOCOL_MOVE:
        return ITEM_NS + s_move_ns (tree, request);
    case PROTOCOL_PUBLISH:
    case PROTOCOL_TIMER_SET:
        return ITEM_NS + (uint64_t) request->item_count * LISTED_NS +
               request->bytes_max / BYTES_PER_NS;
    case PROTOCOL_PATCH: {
        const dtkv_directory_t *top = s_directory (tree, request->path.data, request->path.bytes);
        const bool walks = top && (request->flags & DTKV_PATCH_CONDITIONAL);
        return (uint64_t) request->item_count * ITEM_NS +
               (walks ? top->descendants * LISTED_NS : 0);
    }
    case PROTOCOL_SETTLE:
        return ITEM_NS + request->items_max * LISTED_NS;
    case PROTOCOL_TOPIC_GET: {
        const dtkv_directory_t *topic = s_directory (tree, request->path.data, request->path.bytes);
        return ITEM_NS + (topic ? topic->children.nodes * LISTED_NS : 0);
    }
    default:
        return ITEM_NS * (1 + (uint64_t) request->item_count);
    }
}
