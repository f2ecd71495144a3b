// Transfers of leadership and snapshots. A group does one of each at a time, so these wait for their turn.

#include <stdio.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "raft/engine/node_local.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_operation.h"

enum { PAUSE_MS = 20 }; // Between two attempts.

// The bodies of both operations, and those of their replies, begin with a number.
static int s_ask (node_local_t *local, const raft_call_t *call, uint64_t *number,
                  raft_call_reply_t *reply)
{
    for (;;) {
        dt_buffer_t body = {0};
        protocol_number_write (&body, *number);
        int rc = node_local_ask (local, call, &body, reply);
        rc = rc ? rc
                : protocol_number_read ((msgpack_slice_t){reply->body.data, reply->body.bytes},
                                        number);
        dt_buffer_deinit (&reply->body);
        if (rc != DT_ERR_BUSY && rc != DT_ERR_SNAPSHOT_BUSY) {
            return rc;
        }
        if (node_local_deadline_ns (local, PAUSE_MS) >= call->deadline_ns) {
            return DT_SERVER_TIMEOUT;
        }
        usleep (PAUSE_MS * 1000);
    }
}

int dt_replica_transfer_leader (dt_replica_t *replica, uint32_t node, uint32_t timeout_ms,
                                char *error, size_t error_bytes)
{
    if (!replica) {
        return node_local_explain (DT_SERVER_USAGE, "", error, error_bytes);
    }
    const raft_call_t call = {.group_id = replica->group_id,
                              .operation = PROTOCOL_TRANSFER_LEADER,
                              .deadline_ns = node_local_deadline_ns (replica->local, timeout_ms)};
    raft_call_reply_t reply;
    uint64_t leader;
    int rc;
    do { // Another voter may win the election.
        leader = node;
        rc = s_ask (replica->local, &call, &leader, &reply);
    } while (rc == 0 && node != 0 && leader != node);
    // After this read, the new leader serves, and this node knows it.
    rc = rc ? rc : node_local_catch_up (replica->local, call);
    if (rc == DT_SERVER_TIMEOUT || rc == DT_ERR_OUTCOME_UNKNOWN) {
        return node_local_explain (DT_SERVER_TIMEOUT,
                                   "the new leader did not take over in time; check that it "
                                   "runs and has caught up, and that the group has a quorum",
                                   error, error_bytes);
    }
    return node_local_explain (rc, reply.text, error, error_bytes);
}

int dt_replica_snapshot (dt_replica_t *replica, uint64_t *index, uint32_t timeout_ms, char *error,
                         size_t error_bytes)
{
    if (!replica) {
        return node_local_explain (DT_SERVER_USAGE, "", error, error_bytes);
    }
    const raft_call_t call = {.group_id = replica->group_id,
                              .operation = PROTOCOL_SNAPSHOT_TAKE,
                              .deadline_ns = node_local_deadline_ns (replica->local, timeout_ms)};
    raft_call_reply_t reply;
    uint64_t number = 0;
    const int rc = s_ask (replica->local, &call, &number, &reply);
    if (rc == 0 && index) {
        *index = number;
    }
    switch (node_local_explain (rc, reply.text, error, error_bytes)) {
    case 0:
    case DT_SERVER_TIMEOUT:
    case DT_SERVER_STOPPING:
    case DT_SERVER_UNKNOWN_GROUP:
    case DT_SERVER_USAGE:
    case DT_REPLICA_NO_SPACE:
        return rc;
    default:
        if (error) {
            snprintf (error, error_bytes,
                      "the snapshot could not be saved (%s); the node's log has the reason",
                      *reply.text ? reply.text : dt_error_text (rc));
        }
        return DT_SERVER_IO;
    }
}
