// What an orderly stop does for commands, which cannot be repeated if their outcome is unknown.
//
// Before its groups stop, the node waits for the replies to the commands that it has sent or accepted.
// A follower pings the leader before each command, and a stopping node refuses pings. So only commands
// whose pings were answered earlier can still arrive. The actor stays to refuse these, while the groups
// hand over their leadership.

#include "base/dt_error.h"
#include "raft/hosting/raft_calls_internal.h"
#include "transport/protocol/protocol_operation.h"

#define SILENT_NS    RAFT_CALLS_MS (2000) // A stop does not wait longer for a silent node.
#define ANNOUNCED_NS RAFT_CALLS_MS (1000) // Nor for the next announced command.
#define REPLIES_NS   RAFT_CALLS_MS (100)  // For the last replies to leave.
#define POLL_NS      RAFT_CALLS_MS (1)

void raft_calls_note_request (raft_calls_t *self, const raft_call_t *call)
{
    const bool is_write = call->operation == PROTOCOL_COMMAND ||
                          (self->announced > 0 && (call->operation == PROTOCOL_CONFIG_PREPARE ||
                                                   call->operation == PROTOCOL_TRANSFER_LEADER));
    // The pings of the reconciler name no group.
    const bool announces =
        call->operation == PROTOCOL_PING && !self->is_stopping && call->group_id != 0;
    if (is_write || announces) {
        const uint32_t before = raft_calls_expects_commands (self) ? self->announced : 0;
        self->announced = announces ? before + 1 : before - (before > 0);
        self->announced_until_ns = fiber_now_ns () + ANNOUNCED_NS;
    }
}

bool raft_calls_expects_commands (const raft_calls_t *self)
{
    return self->announced > 0 && fiber_now_ns () < self->announced_until_ns && !self->is_hurried;
}

int raft_calls_wait_in_stop (raft_calls_t *self, uint32_t node_id, fiber_condition_t *done,
                             int64_t deadline_ns)
{
    if (self->is_closed) {
        return DT_ERR_CANCELLED;
    }
    const int64_t look_ns = fiber_now_ns () + SILENT_NS;
    if (node_id == self->options->node_id || deadline_ns <= look_ns) {
        return fiber_condition_wait (done, deadline_ns);
    }
    const uint32_t frames = peers_frames_from (self->links, node_id);
    const int rc = fiber_condition_wait (done, look_ns);
    if (rc != DT_ERR_TIMEOUT) {
        return rc;
    }
    return frames == peers_frames_from (self->links, node_id) ? DT_ERR_CANCELLED : 0;
}

void raft_calls_drain_group (const raft_calls_t *self, uint32_t group_id)
{
    const int64_t until_ns = fiber_now_ns () + SILENT_NS;
    while (raft_calls_awaits_command (self, group_id) && fiber_now_ns () < until_ns &&
           fiber_sleep_until (fiber_now_ns () + POLL_NS) == 0) {
    }
}

void raft_calls_drain_replies (const raft_calls_t *self)
{
    if (self->announced_until_ns != 0 && fiber_now_ns () < self->announced_until_ns) {
        (void) fiber_sleep_until (fiber_now_ns () + REPLIES_NS);
    }
}

bool raft_calls_has_commands (const raft_calls_t *self)
{
    return self->commands > 0 && !self->is_hurried;
}

bool raft_calls_only_refuses (const raft_calls_t *self)
{
    return self->only_refuses;
}

void raft_calls_hurry (raft_calls_t *self)
{
    self->is_hurried = true;
}
