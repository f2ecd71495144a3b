// The steps of a revival that another node asks of this replica (raft/core/raft_revival.h).

#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/group/raft_group_internal.h"
#include "raft/group/raft_revival_wire.h"
#include "transport/protocol/protocol_operation.h"

static void s_on_look (raft_group_t *self, net_requests_t *requests)
{
    raft_survivor_t *survivor = dt_malloc (sizeof *survivor);
    raft_core_survivor (self->core, survivor);
    survivor->last_wall_ms = self->last_wall_ms;
    dt_buffer_t body = {0};
    raft_survivor_write (survivor, &body);
    raft_group_answer (self, requests, 0, 0, &body, NULL);
    dt_buffer_deinit (&body);
    free (survivor);
}

void raft_group_on_revive (raft_group_t *self, net_requests_t *requests)
{
    const msgpack_slice_t body = {requests->items[0].body, requests->items[0].body_bytes};
    raft_revival_step_t step;
    if (requests->by_node == 0 || self->options.is_hidden) {
        // The coordinator has the guards, so no client may go around it.
        raft_group_refuse_all (self, requests, DT_ERR_BAD_CHANGE,
                               "only nodes send replica_revive; use group_revive");
    } else if (!raft_revival_step_read (&step, body)) {
        raft_group_refuse_all (self, requests, DT_ERR_MALFORMED, NULL);
    } else if (step.kind == RAFT_REVIVAL_LOOK) {
        s_on_look (self, requests);
    } else {
        raft_group_step (self,
                         &(raft_event_t){.kind = RAFT_EVENT_REVIVE, .revive = {requests, &step}});
    }
}

// Even its configuration and its snapshots would be taken for the group's.
bool raft_group_is_out_of_service (const raft_group_t *self, const net_requests_t *requests)
{
    if (__builtin_expect (!atomic_load (&self->superseded), 1)) {
        return false;
    }
    const uint32_t operation = requests->items[0].operation;
    return operation != PROTOCOL_STATUS && operation != PROTOCOL_REPLICA_REVIVE;
}

bool raft_group_hears_stranger (const raft_group_t *self, peer_message_t *peer)
{
    if (raft_term_revival (peer->term) >= raft_term_revival (raft_group_term (self))) {
        return false;
    }
    peer->kind = RAFT_MESSAGE_APPEND;
    return true;
}

uint64_t raft_group_revival (const raft_group_t *self, bool *is_superseded)
{
    *is_superseded = atomic_load (&self->superseded);
    return raft_term_revival (raft_group_term (self));
}
