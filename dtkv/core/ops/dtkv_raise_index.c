// raise_index: the group's index jumps ahead, and the history before the new index is discarded (docs/design/etcd.md).
//
// Only the offset between log positions and indexes changes here. The store derives its applied index
// from the offset when the entry ends.

#include "base/dt_planted.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_index.h"

static void s_decode (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->scan.index = msgpack_cursor_uint_max (&decoder->cursor, PROTOCOL_INDEX_MAX);
}

int dtkv_raise_index (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_tree_t *tree = self->tree;
    dtkv_migration_t *migration = tree->migration;
    // A move relies on the target's indexes being above those that the source has reported.
    if (protocol_subtree_is_running (migration->departure.phase) ||
        migration->arrival.attempt != 0) {
        return dtkv_reply_nil (self,
                               dtkv_refuse (self->why, DTKV_CHANGE_BUSY,
                                            "a subtree is being moved from or to this group; try "
                                            "again when the move has ended"));
    }
    uint64_t index = self->change.index;
    if (request->scan.index > index) {
        tree->index_offset += request->scan.index - index;
        migration->is_used = true;
        index = request->scan.index;
    }
    tree->forgotten = dt_planted (DT_PLANTED_RAISE_KEEPS_PAST) ? self->change.index : index;
    tree->spared = 0;
    if (tree->history) {
        dtkv_history_forget (tree->history, tree->forgotten);
    }
    msgpack_write_array (self->body, 1);
    msgpack_write_uint (self->body, index);
    return DTKV_SUCCESS;
}

DTKV_WRITE (raise_index, 1, s_decode);
