// Which voters are so far behind that writes would stop if the quorum needed them.
//
// Entries and bytes say little about that, so the leader measures time. It notes the commit index,
// waits until the voter has stored that entry, and notes the next. A voter that needs too long is
// *behind* until it has everything, or reaches such an index in time.

#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

#define LAG_MAX_NS (5000 * INT64_C (1000000)) // Or the election timeout, if that is longer.

// Returns whether the voter has just fallen behind.
static bool s_judge (const raft_core_t *self, raft_lag_t *lag, raft_index_t stored)
{
    const int64_t waited_ns = self->now_ns - lag->since_ns;
    const bool is_late =
        lag->index > 0 && waited_ns >= LAG_MAX_NS && waited_ns >= raft_core_promise_ns (self);
    const bool was_behind = lag->is_behind;
    if (stored >= self->commit) {
        *lag = (raft_lag_t){0};
    } else if (stored >= lag->index) {
        *lag = (raft_lag_t){self->commit, self->now_ns, is_late};
    } else {
        lag->is_behind |= is_late;
    }
    return lag->is_behind && !was_behind;
}

void raft_lag_settle (raft_core_t *self)
{
    if (self->role != RAFT_LEADER) {
        return;
    }
    if (s_judge (self, &self->lead.lag, self->durable)) {
        raft_trace (self, DT_LOG_WARN,
                    "this leader's disk is far behind those of the other voters");
    }
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        raft_peer_t *peer = &self->lead.peers[i];
        const bool votes = raft_config_is_voter (raft_core_config_now (self), peer->id);
        if (s_judge (self, &peer->lag, votes ? peer->match : self->commit) &&
            raft_peer_is_active (self, peer)) {
            raft_trace (
                self, DT_LOG_WARN,
                "node %u is far behind, and counts as failed until it catches up; %s", peer->id,
                peer->is_stalled                             ? "its disk stalls"
                : self->now_ns < peer->express.full_until_ns ? "the link to it is full"
                                                             : "check its disk and its link");
        }
    }
}
