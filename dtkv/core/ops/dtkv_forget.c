// forget: the history up to an entry is dropped, on all nodes alike, whatever each still had of it.

#include "dtkv/core/ops/dtkv_decoder.h"
#include "dtkv/core/ops/dtkv_ops.h"

int dtkv_decode_forget (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    dtkv_decoder_open (decoder, 1);
    request->number = msgpack_cursor_uint (&decoder->cursor);
    return dtkv_decoder_close (decoder);
}

int dtkv_forget (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_tree_t *tree = self->tree;
    if (request->number >= self->change.index) {
        return dtkv_reply_nil (self, DTKV_CLIENT_REQ_ERROR); // still to come
    }
    // What a node has is its own matter; what was forgotten is the same for all of them.
    if (request->number <= tree->forgotten) {
        return dtkv_reply_nil (self, DTKV_COMPACTED);
    }
    tree->forgotten = request->number;
    if (tree->history) { // else there is none
        dtkv_history_forget (tree->history, request->number);
    }
    return dtkv_reply_nil (self, DTKV_SUCCESS);
}
