// transaction_list and transaction_end: the operator's view of transactions across groups (docs/design/backups.md).

#include <inttypes.h>

#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_holds.h"

_Static_assert ((int) DTKV_HOLD_WAITING == PROTOCOL_HOLD_WAITING &&
                    (int) DTKV_HOLD_GRANTED == PROTOCOL_HOLD_PREPARED &&
                    (int) DTKV_HOLD_DOUBTFUL == PROTOCOL_HOLD_IN_DOUBT &&
                    (int) DTKV_HOLD_DECIDED == PROTOCOL_HOLD_COMMITTED,
                "states are sent as they are stored");

static void s_write_item (const dtkv_view_t *view, const dtkv_hold_t *hold, dt_buffer_t *items)
{
    const dtkv_principal_t *who =
        view->own_access->in_force ? dtkv_access_numbered (view->own_access, hold->writer) : NULL;
    protocol_hold_t item = {.id = hold->id,
                            .began_ms = hold->began_ms,
                            .home = hold->home,
                            .state = hold->state,
                            .principal = {who ? who->name : NULL, who ? who->name_bytes : 0},
                            .paths.data = hold->claims.data};
    msgpack_cursor_t cursor = dtkv_cursor_of (hold->claims.data, hold->claims.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        (void) msgpack_cursor_bytes (&cursor);
        (void) msgpack_cursor_bool (&cursor);
        if (++item.paths_count <= PROTOCOL_HOLD_PATHS_MAX) {
            item.paths.bytes = (size_t) (cursor.place - hold->claims.data);
        }
    }
    dt_buffer_t groups = {0};
    cursor = dtkv_cursor_of (hold->body.data, hold->body.bytes);
    while (hold->state == DTKV_HOLD_DECIDED && msgpack_cursor_left (&cursor) > 0) {
        msgpack_write_uint (&groups, msgpack_cursor_uint (&cursor));
        (void) msgpack_cursor_uint (&cursor); // The ticket.
    }
    item.groups = (msgpack_slice_t){groups.data, groups.bytes};
    protocol_hold_write (&item, items);
    dt_buffer_deinit (&groups);
}

static void s_decode_list (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->items_max = dtkv_decoder_optional (decoder, PROTOCOL_HOLDS_PAGE_MAX);
    request->hold.id = dtkv_decoder_optional (decoder, UINT64_MAX);
}

int dtkv_transaction_list (const dtkv_view_t *view, const dtkv_request_t *request,
                           dt_buffer_t *reply)
{
    const dtkv_tree_t *tree = view->tree;
    const dtkv_holds_t *holds = &tree->cross->holds;
    dt_buffer_t items = {0};
    size_t at = dtkv_holds_position (holds, request->hold.id);
    const dtkv_hold_t *hold;
    for (uint64_t left = request->items_max; (hold = dtkv_holds_at (holds, at++)) && left > 0 &&
                                             items.bytes <= view->limits->list_bytes_max;
         left--) {
        s_write_item (view, hold, &items);
    }
    protocol_holds_write (
        &(protocol_holds_t){.position = view->applied_index - tree->index_offset,
                            // Below feature level 11, there have been no such transactions.
                            .written_position = tree->has_shares ? holds->written_position : 0,
                            .written_ms = holds->written_ms,
                            .count = (uint32_t) holds->items.count,
                            .promises = holds->promises,
                            .in_doubt = holds->doubtful,
                            .items = {items.data, items.bytes},
                            .next_id = hold ? hold->id : 0},
        reply);
    dt_buffer_deinit (&items);
    return DTKV_SUCCESS;
}

DTKV_READ (transaction_list, 0, s_decode_list);

static void s_decode_end (dtkv_request_t *request, dtkv_decoder_t *decoder)
{
    request->hold.id = msgpack_cursor_uint (&decoder->cursor);
    request->hold.commits = msgpack_cursor_uint_max (&decoder->cursor, 1);
}

// This only records the decision. The search for orphans carries it out as it would the home's, so a
// committed part is written, audited and versioned in its client's name.
int dtkv_transaction_end (dtkv_context_t *self, const dtkv_request_t *request)
{
    dtkv_holds_t *holds = &self->tree->cross->holds;
    const dtkv_hold_t *known = dtkv_holds_find (holds, request->hold.id);
    if (!known) {
        return dtkv_reply_nil (self, DTKV_NOT_FOUND);
    }
    dtkv_hold_t hold = *known;
    hold.forced = request->hold.commits ? PROTOCOL_FORCED_COMMIT : PROTOCOL_FORCED_ABORT;
    const char *obstacle = hold.state == DTKV_HOLD_DECIDED    ? "has already committed"
                           : hold.state != DTKV_HOLD_DOUBTFUL ? "is not in doubt"
                           : known->forced != PROTOCOL_FORCED_NO && known->forced != hold.forced
                               ? "has already been ended the other way"
                               : NULL;
    if (obstacle) {
        return dtkv_reply_nil (self,
                               dtkv_refuse (self->why, DTKV_BAD_CHANGE,
                                            "transaction %016" PRIx64 " %s", hold.id, obstacle));
    }
    dtkv_holds_put (holds, &hold);
    return dtkv_reply_nil (self, DTKV_SUCCESS);
}

DTKV_WRITE (transaction_end, 2, s_decode_end);
