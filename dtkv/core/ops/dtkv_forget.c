// forget: the history up to an entry is dropped, on all nodes alike, whatever each still had of it.
//
// With the index 0 and a path it is an erasure (docs/design/history.md). Below feature level 13 the path is ignored, as
// older nodes do, and the index 0 gets COMPACTED. Likewise, only from that level on does a compaction of the
// etcd gateway spare the past, which the group's other keys share.

#include "dtkv/core/ops/dtkv_forget.h"

#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/tree/dtkv_erasures.h"

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->scan.index = msgpack_cursor_uint (&decoder->cursor);
    if (request->scan.index == 0 && decoder->left > 0 &&
        msgpack_cursor_has_bytes (&decoder->cursor)) {
        decoder->left--;
        request->scan.erased = msgpack_cursor_bytes (&decoder->cursor);
    } else if (decoder->left > 0 && msgpack_cursor_take_nil (&decoder->cursor)) {
        decoder->left--;
        request->scan.spares_past = true;
    }
}

bool dtkv_forget_is_of_subtree (const dtkv_tree_t *tree, const dtkv_limits_t *limits,
                                const dtkv_request_t *request, dtkv_path_t *path)
{
    const msgpack_slice_t erased = request->scan.erased;
    return tree->has_level_13 && erased.bytes > 0 &&
           dtkv_path_parse (path, erased.data, erased.bytes, limits) == 0;
}

static void s_forget (dtkv_tree_t *tree, uint64_t index, bool spares_past)
{
    tree->spared = spares_past ? index - dtkv_tree_past_floor (tree) : 0;
    tree->forgotten = index;
    if (tree->history && !(spares_past && tree->history->focus)) {
        dtkv_history_forget (tree->history, index);
    }
}

// The topmost directory above the path of which the caller is an administrator, or else the path. It is
// never the root, so no number of erasures ends the past of the whole group.
static msgpack_slice_t s_owned (const dtkv_context_t *self, const dtkv_path_t *path)
{
    size_t bytes = 1;
    while (bytes < path->bytes &&
           (path->data[bytes] != '.' ||
            (self->who && !dtkv_access_may (self->access, self->who, PROTOCOL_RIGHT_ADMIN,
                                            path->data, bytes)))) {
        bytes++;
    }
    return (msgpack_slice_t){path->data, bytes};
}

static int s_erase (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_tree_t *tree = self->tree;
    if (request->scan.erased.bytes == 0) {
        s_forget (tree, self->change.index, false);
        tree->erased = self->change.index;
        dt_buffer_deinit (&tree->erasures);
        return DTKV_SUCCESS;
    }
    dtkv_path_t path;
    if (!dtkv_forget_is_of_subtree (tree, self->limits, request, &path)) {
        return DTKV_INVALID_KEY;
    }
    tree->erasure_index = self->change.index;
    return dtkv_erasures_add (&tree->erasures, request->scan.erased, s_owned (self, &path),
                              self->change.index, dtkv_tree_past_floor (tree))
               ? DTKV_SUCCESS
               : dtkv_refuse (self->why, DTKV_OVER_QUOTA,
                              "the group's list of erased paths is full; ask an operator to run "
                              "dtctl forget --versions, which empties it");
}

int dtkv_forget (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_tree_t *tree = self->tree;
    if (tree->has_level_13 && request->scan.erased.data) {
        return dtkv_reply_nil (self, s_erase (self, request));
    }
    if (request->scan.index >= self->change.index) {
        return dtkv_reply_nil (self, DTKV_CLIENT_REQ_ERROR); // still to come
    }
    // What a node has is its own matter; what was forgotten is the same for all of them.
    if (request->scan.index <= tree->forgotten) {
        return dtkv_reply_nil (self, DTKV_COMPACTED);
    }
    s_forget (tree, request->scan.index, request->scan.spares_past && tree->has_level_13);
    return dtkv_reply_nil (self, DTKV_SUCCESS);
}

DTKV_WRITE (forget, 1, s_decode);
