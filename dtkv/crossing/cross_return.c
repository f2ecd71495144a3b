#include "dtkv/crossing/cross_return.h"

#include "base/dt_assert.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "dtkv/core/tree/dtkv_access.h"
#include "dtkv/core/tree/dtkv_helpers.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"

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
    return (net_answer_t){.code = DT_ERR_BUSY,
                          .index = heard->verdict->index,
                          .reason = PROTOCOL_REASON_MOUNT_HAS_SETTINGS,
                          .text = "a mounted directory has a quota, kept versions or a change "
                                  "feed, so it first moves back to its parent's group"};
}
