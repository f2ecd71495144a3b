// A follower that has come back with an older image of its disk, and so lacks entries that it has
// acknowledged to this leader. It is then treated like one whose log is damaged (raft_repair.c).
//
// A late answer lacks such entries too. But it cannot name a round that began after the
// acknowledgement had arrived.
//
// The follower may also have forgotten that it has elected a newer leader. This one could then commit
// with its help what contradicts the newer one. So the repair waits until enough other voters have
// confirmed this term that no such election can have been won.

#include "raft/core/raft_internal.h"
#include "raft/core/raft_quorum.h"
#include "raft/core/raft_trace.h"

static bool s_shows_loss (const raft_peer_t *peer, const raft_append_reply_t *reply)
{
    return reply->rejected && !reply->repairing && reply->round > peer->match_round &&
           (reply->last < peer->match || reply->prev_index <= peer->match);
}

// The rolled-back peer is among the unconfirmed, because its answers are ignored.
static bool s_may_be_deposed (const raft_core_t *self, uint64_t round)
{
    const raft_node_list_t nobody = {0};
    raft_node_list_t unconfirmed = {0};
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (!peer->leaving && peer->round_acked < round) {
            raft_node_list_add (&unconfirmed, peer->id);
        }
    }
    return raft_quorum_votes (raft_core_config_now (self), &unconfirmed, &nobody) == RAFT_VOTE_WON;
}

bool raft_rollback_holds_back (raft_core_t *self, raft_peer_t *peer,
                               const raft_append_reply_t *reply)
{
    if (peer->rollback_round == 0 && s_shows_loss (peer, reply)) {
        raft_trace (self, DT_LOG_ERROR,
                    "node %u has lost entries up to %lu that it had acknowledged: its disk was "
                    "rolled back. It is repaired once the other voters confirm this leader",
                    peer->id, peer->match);
        raft_lease_begin_round (self);
        peer->rollback_round = peer->repair_round = self->lead.round;
        peer->repairing = true;
    }
    if (peer->rollback_round == 0) {
        return false;
    }
    if (reply->round < peer->rollback_round || s_may_be_deposed (self, peer->rollback_round)) {
        return true;
    }
    peer->rollback_round = 0;
    peer->match = 0;
    peer->snapshot_index = 0;
    raft_peer_probe (peer, raft_log_last (self->log) + 1);
    peer->owed = true;
    return false;
}

void raft_rollback_hear (raft_core_t *self, raft_effects_t *effects)
{
    if (self->repair_until > 0) {
        return;
    }
    raft_trace (self, DT_LOG_ERROR,
                "this node has lost entries that it had acknowledged: its disk was rolled back. It "
                "does not vote until it has fetched them from the leader");
    self->repair_until = UINT64_MAX;
    self->repair_term = 0;
    raft_replica_drop (self);
    if (self->hard_state.vote == 0) { // It may have voted in this term, and must not do so again.
        self->hard_state.vote = self->leader;
    }
    raft_core_persist (self, effects);
}
