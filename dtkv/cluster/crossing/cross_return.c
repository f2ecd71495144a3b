#include "dtkv/cluster/crossing/cross_return.h"

#include "base/dt_assert.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

// The next path of one kind in a part's `renames`; empty at the end.
static msgpack_slice_t s_next_path (msgpack_cursor_t *cursor, bool has_place)
{
    while (msgpack_cursor_left (cursor) > 0 && cursor->rc == 0) {
        const bool matches = msgpack_cursor_bool (cursor) == has_place;
        const msgpack_slice_t path = msgpack_cursor_bytes (cursor);
        if (matches) {
            return path;
        }
    }
    return (msgpack_slice_t){0};
}

static bool s_is_in_ordered (const cross_transaction_t *transaction, msgpack_slice_t path)
{
    for (size_t at = 0; at < transaction->count; at++) {
        const dt_buffer_t *renames = &transaction->parts[at].renames;
        msgpack_cursor_t cursor = dtkv_cursor_of (renames->data, renames->bytes);
        for (msgpack_slice_t top; (top = s_next_path (&cursor, true)).bytes > 0;) {
            if (dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes)) {
                return true;
            }
        }
    }
    return false;
}

msgpack_slice_t cross_return_for_order (const cross_transaction_t *transaction, size_t at)
{
    const dt_buffer_t *renames = &transaction->parts[at].renames;
    msgpack_cursor_t cursor = dtkv_cursor_of (renames->data, renames->bytes);
    msgpack_slice_t path;
    do {
        path = s_next_path (&cursor, false);
    } while (path.bytes > 0 && !s_is_in_ordered (transaction, path));
    return path;
}

// The node asks for the moves in its own name. The client was allowed to remove these mount points.
net_answer_t cross_return_start (const cross_port_t *port, const cross_heard_t *heard)
{
    dt_assert (heard->verdict->kind == DTKV_VERDICT_RETURNS);
    const msgpack_slice_t list = heard->verdict->list;
    msgpack_cursor_t cursor = dtkv_cursor_of (list.data, list.bytes);
    while (msgpack_cursor_left (&cursor) > 0 && cursor.rc == 0) {
        const uint32_t source = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
        const dtkv_cross_step_t step = {.kind = DTKV_CROSS_DECIDE,
                                        .flags = DTKV_CROSS_WHOLE | DTKV_CROSS_PROVEN,
                                        .needs = RAFT_ROOM_NONE,
                                        .id = heard->id, // So it releases the request's own hold.
                                        .home = source,
                                        .principal = DTKV_ACCESS_LOCAL,
                                        .operation = PROTOCOL_SUBTREE_MOVE,
                                        .body = msgpack_cursor_bytes (&cursor)};
        port->send (port->argument, source, &step, NULL, NULL);
    }
    // The index tells clients that this is not overload, so that their pauses stay short.
    return (net_answer_t){
        .code = DT_ERR_BUSY,
        .index = heard->verdict->index,
        .reason = PROTOCOL_REASON_MOUNT_HAS_SETTINGS,
        .text = "a mounted directory has a quota, kept versions, a change "
                "feed or a place in an ordered map, so it first moves back to its parent's group"};
}
