// sim_wire - how simulated clients send requests and read replies.

#ifndef SIM_WIRE_H
#define SIM_WIRE_H

#include "dtkv/cluster/catalog/cluster_wire.h"
#include "tests/sim/sim_port.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

// Send a request in a frame of its own. A request with a client id asks for strict checking.
void sim_wire_send (sim_port_t *port, uint32_t client, const protocol_request_t *request);

// Append the body of plan_submit.
void sim_wire_write_plan (dt_buffer_t *body, const cluster_goal_t *goal, uint64_t token,
                          bool is_dry_run);

// A cursor at the start of a frame or a body.
msgpack_cursor_t sim_wire_cursor (const void *data, size_t bytes);

// A cursor at the first element of a reply's body, which is an array.
msgpack_cursor_t sim_wire_fields (const protocol_reply_t *reply);

// The first element of that array, such as a session's id or a fencing token. 0 if it is no number.
uint64_t sim_wire_number (const protocol_reply_t *reply);

// Where MOVED sends a client.
typedef struct {
    msgpack_slice_t mount;
    uint32_t group; // 0 stands for the client's starting group.
} sim_wire_moved_t;

// Read the two elements. The cursor fails if the group is above `groups_count`.
sim_wire_moved_t sim_wire_read_moved (msgpack_cursor_t *cursor, uint32_t groups_count);

#endif // SIM_WIRE_H
