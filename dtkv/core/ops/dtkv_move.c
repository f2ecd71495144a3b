// move: a node with all that is below it, to another path.

#include <string.h>

#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/modules/dtkv_module.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_tested.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "dtkv/core/tree/dtkv_walk.h"

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_piece_decode (request, decoder);
    request->flags = dtkv_decoder_flags (decoder);
    // Otherwise a client could move a key to where it may read it.
    request->rights = PROTOCOL_RIGHT_WRITE | PROTOCOL_RIGHT_READ;
}

// Is a path below another one?
static bool s_below (const dtkv_path_t *path, const dtkv_path_t *above)
{
    return path->bytes > above->bytes && memcmp (path->data, above->data, above->bytes) == 0 &&
           path->data[above->bytes] == '.';
}

int dtkv_move_judge_node (const dtkv_node_t *node)
{
    if (dtkv_node_refusal (node)) {
        return dtkv_node_refusal (node);
    }
    return node->flags & DTKV_NODE_TEMPORARY ? DTKV_IS_TEMP_NODE : 0;
}

// May a node and all that is below it stand at `to`? Their number is known to be small.
static int s_check_subtree (const dtkv_context_t *self, const dtkv_node_t *node,
                            const dtkv_path_t *to)
{
    int code = dtkv_move_judge_node (node);
    if (code || !dtkv_node_is_directory (node)) {
        return code;
    }
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (node), to->data, to->bytes);
    for (const dtkv_node_t *below; !code && (below = dtkv_walk_next (&walk));) {
        bool fits = walk.path.bytes <= self->limits->key_bytes_max &&
                    to->depth + walk.count <= self->limits->depth_max;
        code = fits ? dtkv_move_judge_node (below) : DTKV_KEY_TOO_LONG;
    }
    dtkv_walk_deinit (&walk);
    return code;
}

// The nearest directory above a path that exists is temporary or below one that is.
static bool s_ends (const dtkv_context_t *self, const dtkv_path_t *path)
{
    dtkv_path_t above = *path;
    dtkv_node_t *node = NULL;
    while (!node && above.bytes) {
        above = dtkv_path_parent (&above);
        node = dtkv_tree_find (self->tree, above.data, above.bytes);
    }
    return node && dtkv_node_is_directory (node) &&
           dtkv_tree_temporary_above (dtkv_node_directory (node));
}

int dtkv_move_judge_target (const dtkv_context_t *self, const dtkv_path_t *to)
{
    const dtkv_node_t *there = dtkv_tree_find (self->tree, to->data, to->bytes);
    if (there) {
        return dtkv_node_is_directory (there) ? DTKV_DIR_EXISTS : DTKV_VALUE_EXISTS;
    }
    return s_ends (self, to) ? DTKV_UNDER_TEMP_DIR : 0;
}

// Everything but the parent of `to`.
static int s_check (const dtkv_context_t *self, const dtkv_path_t *from, const dtkv_node_t *node,
                    const dtkv_path_t *to)
{
    if (s_below (to, from)) {
        return DTKV_INVALID_KEY;
    }
    const int refusal = dtkv_move_judge_target (self, to);
    if (refusal && refusal != DTKV_UNDER_TEMP_DIR) {
        return refusal;
    }
    if (dtkv_node_subtree_nodes (node) > self->removals_left) {
        return DTKV_BATCH_TOO_LARGE;
    }
    int code = s_check_subtree (self, node, to);
    return code ? code : refusal;
}

int dtkv_move (dtkv_context_t *self, const dtkv_request_t *request)
{
    if (request->piece.role != DTKV_PIECE_NONE) {
        const int refusal = dtkv_tested_judge_move (self, &request->path);
        return refusal ? dtkv_reply_nil (self, refusal) : dtkv_piece_move (self, request);
    }
    const dtkv_path_t *from = &request->path;
    if (from->bytes == 0) {
        return dtkv_reply_nil (self, DTKV_INVALID_KEY);
    }
    dtkv_node_t *node = dtkv_tree_find (self->tree, from->data, from->bytes);
    if (!node) {
        return dtkv_reply_nil (self, DTKV_NOT_FOUND);
    }
    dtkv_directory_t *parent = NULL;
    if (dtkv_mounts_below (&self->tree->mounts, from->data, from->bytes)) {
        return dtkv_reply_nil (self, DTKV_MOUNT_POINT);
    }
    int code = dtkv_tested_judge_move (self, from);
    code = code ? code : s_check (self, from, node, &request->to);
    code = code ? code : DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->admit_removal, self, from, node, NULL);
    if (!code) {
        dtkv_load_t load = {
            .nodes = dtkv_node_subtree_nodes (node),
            .bytes = dtkv_node_subtree_bytes (node) - node->name_bytes,
            .from = from,
        };
        code = dtkv_types_admit_move (self->types, node, &request->to, &load);
        code = code ? code : dtkv_make_parent (self, &request->to, request->flags, &load, &parent);
    }
    if (!code) {
        self->removals_left -= dtkv_node_subtree_nodes (node);
        dtkv_versions_note_move (self->tree->versions, from, &request->to);
        dtkv_types_move (self->types, node, from, parent, &request->to);
        dtkv_tree_move (self->tree, &self->change, node, from, parent, &request->to);
    }
    return dtkv_reply_nil (self, code);
}

// Only the key that is named gets new memory, so the values below a directory are not copied.
static uint64_t s_estimate (const dtkv_context_t *context, const dtkv_request_t *request)
{
    const dtkv_node_t *node =
        dtkv_tree_find (context->tree, request->path.data, request->path.bytes);
    return node ? (dtkv_node_subtree_nodes (node) - 1) * DTKV_COST_OPERATION_NS +
                      node->value_bytes / DTKV_COST_BYTES_PER_NS
                : 0;
}

static void s_size_reply (const dtkv_request_t *request, dtkv_reply_size_t *size)
{
    (void) request;
    size->written_bytes = DTKV_VALUE_BYTES_CEILING;
}

DTKV_WRITE (move, 2, s_decode, .traits = DTKV_OPEN_ENDED | DTKV_UPROOTS,
            .estimate = s_estimate, .size_reply = s_size_reply);
