#include "dtkv/core/ops/dtkv_tested.h"

#include <inttypes.h>

#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_cost.h"
#include "transport/protocol/protocol_index.h"

typedef struct {
    msgpack_slice_t path;
    uint64_t index;    // Nothing below the path may be newer,
    bool has_children; // unless one of its children was created later still.
    bool is_bound;     // The condition gives that index as an upper bound.
} s_tested_t;

void dtkv_tested_note (dt_buffer_t *tested, const dtkv_tree_t *tree,
                       const dtkv_compare_t *condition)
{
    const dtkv_if_t kind = condition->kind;
    const bool has_index = condition->what == DTKV_WHAT_MODIFY_INDEX;
    const bool is_bound = (kind == DTKV_IF_COMPARE || kind == DTKV_IF_ALL_COMPARE) && has_index &&
                          condition->relation == DTKV_RELATION_LESS;
    const bool is_own =
        kind == DTKV_IF_VERSION || kind == DTKV_IF_MODIFY_INDEX || kind == DTKV_IF_CHILD_VERSION ||
        (kind == DTKV_IF_COMPARE && (has_index || condition->what == DTKV_WHAT_VERSION));
    const dtkv_directory_t *directory =
        is_bound || is_own ? dtkv_find_directory (tree, condition->path.data, condition->path.bytes)
                           : NULL;
    if (directory && directory->descendants > 0) {
        const s_tested_t item = {condition->path,
                                 is_bound ? condition->number - 1 : directory->node.modify_index,
                                 kind == DTKV_IF_CHILD_VERSION, is_bound};
        dt_buffer_append (tested, &item, sizeof item);
    }
}

// All conditions on a path as one. False if there are none.
static bool s_find (const dtkv_context_t *context, const dtkv_path_t *path, s_tested_t *sum)
{
    const s_tested_t *items = (const void *) context->tested->data;
    const size_t count = context->tested->bytes / sizeof *items;
    for (size_t i = 0; i < count; i++) {
        if (dtkv_slice_compare (items[i].path, (msgpack_slice_t){path->data, path->bytes}) == 0) {
            *sum = (s_tested_t){items[i].path, dtkv_most (sum->index, items[i].index),
                                sum->has_children || items[i].has_children,
                                sum->is_bound || items[i].is_bound};
        }
    }
    raft_pacer_charge (context->tree->pacer, count * DTKV_COST_VISIT_NS);
    return sum->path.data != NULL;
}

int dtkv_tested_judge (const dtkv_context_t *context, const dtkv_path_t *path)
{
    const dtkv_tree_t *tree = context->tree;
    s_tested_t known = {0};
    if (!context->tested || dtkv_part_is_promised (context->part) ||
        !s_find (context, path, &known)) {
        return 0;
    }
    const dtkv_directory_t *directory = dtkv_find_directory (tree, path->data, path->bytes);
    if (!directory) {
        return 0;
    }
    const bool has_mounts = dtkv_mounts_below (&tree->mounts, path->data, path->bytes);
    if (has_mounts || directory->descendants > context->limits->range_items_max) {
        return dtkv_refuse (context->why, has_mounts ? DTKV_MOUNT_POINT : DTKV_BATCH_TOO_LARGE,
                            "a condition on this directory cannot cover %s; remove its parts "
                            "first, or leave out the condition",
                            has_mounts ? "the subtrees mounted below it" : "so many keys");
    }
    uint64_t newest = 0;
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, directory, NULL, 0);
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        raft_pacer_charge (tree->pacer, DTKV_COST_VISIT_NS);
        if (node->modify_index == context->change.index) { // The transaction has written it.
            continue;
        }
        newest = dtkv_most (newest, node->modify_index);
        if (known.has_children && node->parent == directory) {
            known.index = dtkv_most (known.index, node->create_index);
        }
    }
    dtkv_walk_deinit (&walk);
    // An index that a key or the directory still has has survived.
    if (known.index > dtkv_most (newest, directory->node.modify_index) &&
        protocol_index_may_be_lost (known.index, context->change.index)) {
        return dtkv_refuse (context->why, DTKV_CAS_MISMATCH,
                            "the index in the directory's condition is from before a restore or a "
                            "revival, or belongs to another group; list the directory again");
    }
    return newest <= known.index
               ? 0
               : dtkv_refuse (context->why, DTKV_CAS_MISMATCH,
                              "the directory has a key from index %" PRIu64
                              ", which its condition does not cover; list it, and require that "
                              "its index is at most that of the listing (HTTP: If-Match, or a "
                              "comparison in a transaction with verbs)",
                              newest);
}

int dtkv_tested_judge_move (const dtkv_context_t *context, const dtkv_path_t *path)
{
    s_tested_t known = {0};
    return context->tested && s_find (context, path, &known) && known.is_bound
               ? dtkv_tested_judge (context, path)
               : 0;
}
