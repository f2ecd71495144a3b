#include "dtkv/core/modules/cross/dtkv_return.h"

#include "base/dt_assert.h"
#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/migration/dtkv_subtree.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "dtkv/core/modules/topics/dtkv_feed_span.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "transport/protocol/msgpack_writer.h"

static bool s_has_settings (const dtkv_tree_t *tree, const dtkv_path_t *path)
{
    size_t at = dtkv_by_path_before (&tree->quotas->items, path->data, path->bytes);
    return dtkv_quotas_next_own (tree->quotas, &at, path->data, path->bytes) ||
           dtkv_feeds_need_path (tree, path) || dtkv_versions_overlap (tree->versions, path);
}

// A group takes part in one move at a time, so the first path is enough.
void dtkv_return_note (const dtkv_context_t *context, const dtkv_path_t *path)
{
    dtkv_part_t *part = context->part;
    dt_assert (!part->is_promised);
    if (part->returning.bytes == 0 && s_has_settings (context->tree, path)) {
        dt_buffer_append (&part->returning, path->data, path->bytes);
    }
}

// A rename must not wait for ever for a move that is refused, or that has failed in the same map.
static bool s_can_return (const dtkv_context_t *context, const dtkv_request_t *piece,
                          const dtkv_node_t *node)
{
    const dtkv_departure_t *last = &context->tree->migration->departure;
    const bool has_failed = last->phase == PROTOCOL_SUBTREE_FAILED &&
                            last->target == last->holder &&
                            dtkv_path_is_below (last->path.data, last->path.bytes, piece->to.data,
                                                piece->to.parent_bytes);
    const dtkv_subtree_groups_t any = {.source = 1, .target = 2};
    return !has_failed && node->create_index != context->change.index &&
           dtkv_subtree_may_leave (context->tree, &piece->path, &any, NULL) != DTKV_BAD_CHANGE;
}

void dtkv_return_note_rename (const dtkv_context_t *context, const dtkv_request_t *piece,
                              const dtkv_node_t *node)
{
    dt_buffer_t *list = context->part->renames;
    const bool is_outer = piece->piece.role == DTKV_PIECE_OUTER;
    if (list &&
        (is_outer ? dtkv_move_is_rename (piece) && dtkv_types_is_ordered (context->types, node)
                  : s_can_return (context, piece, node))) {
        msgpack_write_bool (list, is_outer);
        msgpack_write_bin (list, piece->path.data, piece->path.bytes);
    }
}

// The group that has the mount point at a path.
static uint32_t s_holder (const dtkv_spread_t *spread, msgpack_slice_t path)
{
    const dtkv_hop_t *hop = dtkv_routes_above (&spread->table, path);
    return hop && hop->above ? hop->above->group : spread->home;
}

static bool s_returns (const dtkv_split_t *split, const dtkv_vote_t *votes, size_t part,
                       const uint8_t *outcome)
{
    return votes[part].returning.bytes > 0 &&
           dtkv_split_role (split, (uint8_t) part, outcome) == DTKV_PART_WRITES;
}

// The outer directories go first, so that nothing is copied twice. Moves into one group wait for each
// other by themselves, but a group that is a source would refuse to be a target.
bool dtkv_return_plan (const dtkv_spread_t *spread, const dtkv_split_t *split,
                       const dtkv_vote_t *votes, size_t parts, const uint8_t *outcome,
                       uint64_t token, dt_buffer_t *list)
{
    const dtkv_vote_t *outer = NULL;
    for (size_t part = 0; part < parts; part++) {
        if (s_returns (split, votes, part, outcome) &&
            (!outer || votes[part].returning.bytes < outer->returning.bytes)) {
            outer = &votes[part];
        }
    }
    if (!outer) {
        return false;
    }
    const size_t before = list->bytes;
    const uint32_t target = s_holder (spread, outer->returning);
    dt_buffer_t body = {0};
    for (size_t part = 0; part < parts; part++) {
        const msgpack_slice_t path = votes[part].returning;
        if (s_returns (split, votes, part, outcome) && s_holder (spread, path) == target) {
            dt_buffer_clear (&body);
            msgpack_write_array (&body, 4);
            msgpack_write_bin (&body, path.data, (uint32_t) path.bytes);
            msgpack_write_uint (&body, target);
            msgpack_write_uint (&body, target);
            msgpack_write_uint (&body, token);
            msgpack_write_uint (list, votes[part].group);
            msgpack_write_bin (list, body.data, (uint32_t) body.bytes);
        }
    }
    dt_buffer_deinit (&body);
    dt_assert (list->bytes > before); // Otherwise the request would wait for ever.
    return true;
}
