// remove, of one node or a whole subtree.

#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/modules/dtkv_module.h"
#include "dtkv/core/modules/topics/dtkv_topic_lookup.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_tested.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "transport/protocol/protocol.h"

int dtkv_remove_node (dtkv_context_t *self, const dtkv_path_t *path, uint32_t flags)
{
    if (path->bytes == 0) {
        return dtkv_reply_nil (self, DTKV_INVALID_KEY);
    }
    dtkv_node_t *node = dtkv_tree_find (self->tree, path->data, path->bytes);
    if (!node) {
        return dtkv_reply_nil (self,
                               flags & PROTOCOL_FLAG_ABSENT_OK ? DTKV_SUCCESS : DTKV_NOT_FOUND);
    }
    const bool is_empty_lock = dtkv_node_is_lock (node) && dtkv_node_is_directory (node) &&
                               dtkv_node_directory (node)->descendants == 0;
    if (dtkv_node_refusal (node) && !(is_empty_lock && self->has_level_11)) {
        return dtkv_reply_nil (self, dtkv_node_refusal (node));
    }
    if (dtkv_mounts_below (&self->tree->mounts, path->data, path->bytes)) {
        const bool has_children = self->has_level_11 && !(flags & PROTOCOL_FLAG_RECURSIVE) &&
                                  dtkv_node_subtree_nodes (node) > 1;
        return dtkv_reply_nil (self, has_children ? DTKV_HAS_CHILDREN : DTKV_MOUNT_POINT);
    }
    if (!dtkv_may_change (self, node)) {
        return dtkv_reply_nil (self, DTKV_NOT_OWNER);
    }
    if (dtkv_types_is_exhausted (self->types)) {
        return dtkv_reply_nil (self, DTKV_BATCH_TOO_LARGE);
    }
    uint64_t nodes = 0;
    if (dtkv_node_is_directory (node) && dtkv_node_directory (node)->descendants) {
        if (!(flags & PROTOCOL_FLAG_RECURSIVE) &&
            !dtkv_types_are_all (self->types, dtkv_node_directory (node), path)) {
            return dtkv_reply_nil (self, DTKV_HAS_CHILDREN);
        }
        const dtkv_directory_t *directory = dtkv_node_directory (node);
        nodes = self->removes_any_number ? 0 : directory->descendants + 1;
        if (nodes > self->removals_left) {
            return dtkv_reply_nil (self, DTKV_BATCH_TOO_LARGE);
        }
        if (dtkv_topic_is_below (self->tree, path)) {
            return dtkv_reply_nil (self, DTKV_IS_TOPIC);
        }
        if (directory->sums.contenders > 0) {
            return dtkv_reply_nil (self, DTKV_IS_LOCK_NODE);
        }
        const int code = flags & PROTOCOL_FLAG_RECURSIVE ? dtkv_tested_judge (self, path) : 0;
        if (code) {
            return dtkv_reply_nil (self, code);
        }
    }
    const int code = DTKV_FIRST_OF (DTKV_ENTRY_ORDER, hooks->admit_removal, self, path, node, NULL);
    if (code) {
        return dtkv_reply_nil (self, code);
    }
    if (!dtkv_reply_previous (self, node, flags)) {
        return dtkv_reply_nil (self, DTKV_BATCH_TOO_LARGE);
    }
    self->removals_left -= nodes;
    dtkv_types_remove (self->types, node, path);
    dtkv_tree_remove (self->tree, &self->change, node, path);
    return DTKV_SUCCESS;
}

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_piece_decode (request, decoder);
    request->flags = dtkv_decoder_flags (decoder);
}

int dtkv_remove (dtkv_context_t *self, const dtkv_request_t *request)
{
    if (request->piece.role == DTKV_PIECE_MOUNTED && request->piece.cargo.bytes > 0) {
        return dtkv_piece_remove_topic (self, request);
    }
    return request->piece.role == DTKV_PIECE_NONE
               ? dtkv_remove_node (self, &request->path, request->flags)
               : dtkv_piece_remove (self, request->piece.role, &request->path, request->flags);
}

DTKV_WRITE (remove, 1, s_decode,
            .traits = DTKV_RECURSES | DTKV_EDITS_RULES | DTKV_RETURNS_KEY | DTKV_UPROOTS);
