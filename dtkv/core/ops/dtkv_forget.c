// forget: the history up to an entry is dropped, on all nodes alike, whatever each still had of it.

#include "dtkv/core/ops/dtkv_definition.h"

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->scan.index = msgpack_cursor_uint (&decoder->cursor);
}

int dtkv_forget (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_tree_t *tree = self->tree;
    if (request->scan.index >= self->change.index) {
        return dtkv_reply_nil (self, DTKV_CLIENT_REQ_ERROR); // still to come
    }
    // What a node has is its own matter; what was forgotten is the same for all of them.
    if (request->scan.index <= tree->forgotten) {
        return dtkv_reply_nil (self, DTKV_COMPACTED);
    }
    tree->forgotten = request->scan.index;
    if (tree->history) { // else there is none
        dtkv_history_forget (tree->history, request->scan.index);
    }
    return dtkv_reply_nil (self, DTKV_SUCCESS);
}

DTKV_WRITE (forget, 1, s_decode);
