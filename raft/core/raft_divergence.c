// Detects and repairs diverged replicas: replicas whose state does not match their log.
//
// Replicas that have applied the same entries have the same digest. Each state machine reports its
// digest at indexes that the entries determine, and when it becomes idle (raft_machine_actor.c).
// Followers send their digests to the leader, which compares them with its own. If a majority of the
// voters agrees, any replica that differs from that majority has diverged. It then serves no reads,
// does not vote or count towards a quorum, applies no more entries, and is sent a snapshot. Its log
// has its own checksums and is still replicated meanwhile. A diverged leader steps down first. If no
// majority agrees, the correct state is unknown: the leader logs an error and an operator decides.
//
// If the group has no leader for a long time, the others may need the diverged node's vote, or
// entries that only its log has. So the node takes part in elections again. If it wins, it serves no
// clients, brings the others up to date, and transfers leadership to one of them.
//
// None of this is stored on disk: a node that restarts is compared again.

#include <string.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_quorum.h"
#include "raft/core/raft_trace.h"

// Election timeouts without a leader after which a diverged node takes part in elections again.
enum { BARRED_TIMEOUTS = 5 };

int64_t raft_divergence_barred_until_ns (const raft_core_t *self)
{
    if (self->astray.at == 0) {
        return INT64_MIN;
    }
    int64_t led_ns =
        self->astray.since_ns > self->heard_ns ? self->astray.since_ns : self->heard_ns;
    return led_ns + BARRED_TIMEOUTS * raft_core_promise_ns (self);
}

void raft_divergence_note (raft_core_t *self, const raft_state_mark_t *mark)
{
    raft_divergence_t *divergence = &self->astray;
    if (mark->index > divergence->marks[0].index && divergence->at == 0) {
        memmove (&divergence->marks[1], &divergence->marks[0],
                 (RAFT_MARKS_KEPT - 1) * sizeof divergence->marks[0]);
        divergence->marks[0] = *mark;
    }
}

static const raft_state_mark_t *s_find (const raft_core_t *self, raft_index_t index)
{
    for (size_t i = 0; i < RAFT_MARKS_KEPT; i++) {
        if (self->astray.marks[i].index == index) {
            return &self->astray.marks[i];
        }
    }
    return NULL;
}

static void s_mark_diverged (raft_core_t *self, raft_index_t at, raft_effects_t *effects)
{
    raft_trace (self, DT_LOG_ERROR,
                "this node's state differs from that of the other nodes after entry %lu: this node "
                "will not serve clients until it has received a snapshot",
                at);
    self->astray.at = at;
    self->astray.since_ns = self->now_ns;
    raft_read_fail (self, 0, DT_ERR_NOT_LEADER, effects);
    raft_sleep_wake (self, "this node's state has diverged");
}

void raft_divergence_hear (raft_core_t *self, raft_index_t at, raft_effects_t *effects)
{
    if (self->astray.at == 0 && at > self->astray.restored) {
        s_mark_diverged (self, at, effects);
    }
}

void raft_divergence_restored (raft_core_t *self, raft_index_t index)
{
    if (self->astray.at > 0) {
        raft_trace (self, DT_LOG_WARN,
                    "this node's state matches that of the other nodes again, as of entry %lu",
                    index);
    }
    self->astray = (raft_divergence_t){.restored = index};
}

// --- a leader ------------------------------------------------------------------------------------

// A peer learns from the leader that it has diverged, and then reports it in every reply.
static void s_note_reported (raft_peer_t *peer, const raft_append_reply_t *reply)
{
    if (reply->astray > 0) {
        peer->astray = reply->astray;
    } else if (peer->waits_for_state) {
        peer->astray = 0; // It has installed a snapshot, or has restarted.
        peer->differs = 0;
        peer->compared = 0;
    }
    peer->waits_for_state = reply->astray > 0;
}

void raft_divergence_on_reply (raft_core_t *self, raft_peer_t *peer,
                               const raft_append_reply_t *reply)
{
    if (self->astray.at > 0) {
        return;
    }
    s_note_reported (peer, reply);
    const raft_state_mark_t *own = s_find (self, reply->mark.index);
    if (!own || reply->mark.index <= peer->compared ||
        dt_planted (DT_PLANTED_STATES_NOT_COMPARED)) {
        return;
    }
    peer->compared = reply->mark.index;
    peer->digest = reply->mark.digest;
    if (own->digest == reply->mark.digest) {
        peer->differs = 0;
        peer->astray = peer->waits_for_state ? peer->astray : 0;
    } else if (peer->differs == 0) {
        peer->differs = reply->mark.index;
    }
    self->lead.judges = true;
}

// Sort the nodes that were compared at entry `after` or later by whether they match the leader.
static void s_sort (const raft_core_t *self, raft_index_t after, raft_node_list_t *agree,
                    raft_node_list_t *differ)
{
    raft_node_list_add (agree, self->options.node_id);
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (peer->compared >= after) {
            raft_node_list_add (peer->differs > 0 ? differ : agree, peer->id);
        }
    }
}

// Whether a majority of the voters shares the state of peer `by`, which differs from the leader's.
static bool s_outvoted (const raft_core_t *self, const raft_peer_t *by)
{
    raft_node_list_t agree = {0};
    raft_node_list_t none = {0};
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (peer->differs > 0 && peer->compared == by->compared && peer->digest == by->digest) {
            raft_node_list_add (&agree, peer->id);
        }
    }
    return raft_quorum_votes (raft_core_config_now (self), &agree, &none) == RAFT_VOTE_WON;
}

static void s_judge (raft_core_t *self, raft_peer_t *peer, raft_effects_t *effects)
{
    raft_node_list_t agree = {0};
    raft_node_list_t differ = {0};
    s_sort (self, peer->differs, &agree, &differ);
    raft_vote_result_t result = raft_quorum_votes (raft_core_config_now (self), &agree, &differ);
    if (result == RAFT_VOTE_WON) {
        raft_trace (self, DT_LOG_ERROR,
                    "the state of node %u differs from that of the other nodes after entry %lu: "
                    "sending it a snapshot",
                    peer->id, peer->differs);
        peer->astray = peer->differs;
        peer->owed = true;
    } else if (s_outvoted (self, peer)) {
        s_mark_diverged (self, peer->compared, effects);
        raft_election_follow (self, self->hard_state.term, 0, effects);
    } else if (result == RAFT_VOTE_LOST && !self->lead.disputed) {
        self->lead.disputed = true;
        raft_trace (self, DT_LOG_ERROR,
                    "the replicas have diverged after entry %lu (node %u differs from this node), "
                    "and no majority agrees on one state: compare the nodes with dtctl cluster, "
                    "and replace those whose state is wrong",
                    peer->differs, peer->id);
    }
}

void raft_divergence_settle (raft_core_t *self, raft_effects_t *effects)
{
    if (self->role != RAFT_LEADER || !self->lead.judges) {
        return;
    }
    self->lead.judges = false;
    for (uint32_t i = 0; self->role == RAFT_LEADER && i < self->lead.peers_count; i++) {
        raft_peer_t *peer = &self->lead.peers[i];
        if (peer->differs > 0 && peer->astray == 0) {
            s_judge (self, peer, effects);
        }
    }
}
