// dt_rpc - answer a program's own requests at one node, without the log and without a leader.
//
// Clients call a handler with dt_client_rpc, or with the protocol's operation `rpc`. If the cluster has
// access rules, they need the permission `write` at the root, as for a state machine's commands.
// Nodes call a handler with dt_rpc_call.
//
// Each call runs in a fiber and a group of its own (dt_fiber.h). All handlers of a node share one
// thread that does nothing else. A handler that blocks or computes delays the other handlers, but
// never the node. To use a raft group, call dt_replica_submit and wait for a future.
//
// The node cancels the call's group when the client's timeout has passed, its connection has ended,
// or the node stops. The client then gets OUTCOME_UNKNOWN instead of the answer. dt_server_stop first
// waits for all handlers, and returns DT_SERVER_TIMEOUT if one does not end.

#ifndef DT_RPC_H
#define DT_RPC_H

#include "dt_fiber.h"
#include "dt_replica.h"

#ifdef __cplusplus
extern "C" {
#endif

// The size limit of a request or an answer. The client gets DT_ANSWER_TOO_BIG instead of a longer
// answer.
#define DT_RPC_BYTES_MAX (4 * 1024 * 1024)

struct dt_buffer;

// Append the answer's bytes with dt_buffer_write (dt_machine.h), and return a number for the client.
// The answer is sent when all fibers of the call have ended. Until then `payload` and `reply` are valid.
typedef int (dt_rpc_fn) (void *argument, const void *payload, size_t bytes,
                         struct dt_buffer *reply);

// Have `handler` answer the calls with this number, from 0 to 65535, until the node stops. Earlier
// calls get UNKNOWN_OPERATION. Any thread may register, also a handler.
//   DT_SERVER_USAGE     An argument is NULL or out of range.
//   DT_SERVER_IN_USE    The number has a handler.
//   DT_SERVER_STOPPING  The node is stopping.
//   DT_FIBER_BUSY       The system refuses another thread.
DT_PUBLIC int dt_rpc_register (dt_server_t *node, uint32_t number, dt_rpc_fn *handler,
                               void *argument);

typedef struct {
    uint32_t node_id;    // This node, or one that shares a group with it.
    uint32_t number;     // The handler's number.
    const void *payload; // Borrowed until the call returns.
    size_t bytes;
    uint32_t timeout_ms; // 0 means five seconds. More than ten minutes count as ten minutes.
} dt_rpc_request_t;

enum { DT_RPC_NO_HANDLER = -66 };

// Call a node's handler once, and wait for its answer. In a fiber, other fibers run meanwhile. `replica`
// is any handle of the calling node; its group does not matter. `reply` is as in dt_replica_call. Its
// result is the handler's, or DT_MACHINE_TOO_BIG instead of an answer that is too long.
//
// After these errors, the handler may have run, or may still run:
//   DT_REPLICA_OUTCOME_UNKNOWN  Time ran out, or a node stopped or fell silent, after it was sent.
//   DT_FIBER_INTERRUPTED, DT_FIBER_CANCELLED
// After any other error, it has not run and never will:
//   DT_RPC_NO_HANDLER    The node has none with this number.
//   DT_SERVER_NOT_FOUND  No group of this node has a member with this id.
//   DT_SERVER_DENIED     The called node does not know this one as a member.
//   DT_SERVER_TIMEOUT    The node could not be reached in time.
//   DT_SERVER_STOPPING   One of the two nodes is stopping.
//   DT_REPLICA_BUSY      128 calls or 8 MiB are in flight to that node, or it has too many calls.
//   DT_REPLICA_TOO_BIG   The payload exceeds DT_RPC_BYTES_MAX.
//   DT_SERVER_USAGE      An argument is wrong, or the caller is a state machine or a quick callback.
DT_PUBLIC int dt_rpc_call (dt_replica_t *replica, const dt_rpc_request_t *request,
                           dt_replica_reply_t *reply);

#ifdef __cplusplus
}
#endif

#endif // DT_RPC_H
