// Carries out the operation `relay`, by which `dtctl access init` reaches the leader from any node.

#include "dtkv/cluster/reconciler/cluster_actor_internal.h"
#include "transport/protocol/protocol_operation.h"

enum { REFERRALS_MAX = 3 }; // A node may name a member, which names the leader.

static bool s_is_referral (int code)
{
    return code == DT_ERR_NOT_LEADER || code == DT_ERR_UNKNOWN_GROUP;
}

static bool s_read (const cluster_actor_t *self, msgpack_slice_t body, raft_call_t *call)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    const bool is_whole = msgpack_cursor_array (&cursor) >= 3;
    call->group_id = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    call->operation = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT8_MAX);
    const msgpack_slice_t inner = msgpack_cursor_bytes (&cursor);
    call->body = inner.data;
    call->bytes = inner.bytes;
    call->group_id = call->group_id ? call->group_id : self->copy.first_group;
    call->group_id = call->group_id ? call->group_id : cluster_actor_first_group (self);
    return is_whole && cursor.rc == 0 &&
           (call->operation == PROTOCOL_GET || call->operation == PROTOCOL_REMOVE ||
            call->operation == PROTOCOL_COMPARE_AND_SET);
}

bool cluster_actor_relay (cluster_actor_t *self, msgpack_slice_t body, int64_t deadline_ns,
                          raft_call_reply_t *reply)
{
    raft_call_t call = {.node_id = self->facts.id, .deadline_ns = deadline_ns};
    if (!s_read (self, body, &call)) {
        cluster_actor_refuse (reply, DT_ERR_MALFORMED, "%s", protocol_row (PROTOCOL_RELAY)->form);
        return true;
    }
    for (int i = 0; i < REFERRALS_MAX && call.node_id != 0; i++) {
        if (raft_calls_request (self->calls, &call, reply) != 0) {
            cluster_actor_refuse (reply, DT_ERR_OUTCOME_UNKNOWN,
                                  "the leader did not answer in time");
            return true;
        }
        if (!s_is_referral (reply->code)) {
            return true;
        }
        if (reply->code == DT_ERR_UNKNOWN_GROUP && !self->reconciler) {
            return false;
        }
        call.node_id = reply->leader_id;
    }
    reply->leader_id = 0;
    cluster_actor_refuse (reply, DT_ERR_NOT_READY, "the group has no leader at the moment");
    return true;
}
