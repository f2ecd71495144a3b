// A replica that went astray: its state is not what its log says. It is found out, and given the
// state anew.
//
// Replicas that applied the same entries have the same digest. The machines tell theirs at moments
// that the entries decide, and when they come to rest (raft_machine_actor.c); followers tell it
// their leader, which compares it with its own. Where a majority of the voters agrees, whoever
// differs from it went astray. It answers no reads, neither votes nor counts, applies nothing more,
// and is sent a snapshot; its log, which has checksums of its own, goes on meanwhile. A leader that
// went astray gives up leading first. Where no majority agrees nobody knows who is right: it is
// said, and left to people.
//
// If nobody leads for long, the others may need this node's vote, or entries that only its log has.
// So it takes part again, and if it comes to lead, it serves nobody, brings the others up to date,
// and hands over to one of them.
//
// None of this is durable: whoever starts anew is compared anew.

#include <string.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_quorum.h"
#include "raft/core/raft_trace.h"

enum { BARRED_TIMEOUTS = 5 }; // without a leader, before it takes part again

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
    raft_divergence_t *astray = &self->astray;
    if (mark->index > astray->marks[0].index && astray->at == 0) {
        memmove (&astray->marks[1], &astray->marks[0],
                 (RAFT_MARKS_KEPT - 1) * sizeof astray->marks[0]);
        astray->marks[0] = *mark;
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

static void s_go_astray (raft_core_t *self, raft_index_t at, raft_effects_t *effects)
{
    raft_trace (
        self, DT_LOG_ERROR,
        "this node's state differs from the others' after entry %lu: it serves nobody until "
        "it has the state anew",
        at);
    self->astray.at = at;
    self->astray.since_ns = self->now_ns;
    raft_read_fail (self, 0, DT_ERR_NOT_LEADER, effects);
    raft_sleep_wake (self, "the state is wrong");
}

void raft_divergence_hear (raft_core_t *self, raft_index_t at, raft_effects_t *effects)
{
    if (self->astray.at == 0 && at > self->astray.restored) {
        s_go_astray (self, at, effects);
    }
}

void raft_divergence_restored (raft_core_t *self, raft_index_t index)
{
    if (self->astray.at > 0) {
        raft_trace (self, DT_LOG_WARN, "this node has the state of the others again, at entry %lu",
                    index);
    }
    self->astray = (raft_divergence_t){.restored = index};
}

// --- a leader ------------------------------------------------------------------------------------

// Whoever differs from a majority knows it once it is told, and then says so itself.
static void s_note_told (raft_peer_t *peer, const raft_append_reply_t *reply)
{
    if (reply->astray > 0) {
        peer->astray = reply->astray;
    } else if (peer->waits_for_state) {
        peer->astray = 0; // it has the state anew, or began a new life
        peer->differs = 0;
        peer->compared = 0;
    }
    peer->waits_for_state = reply->astray > 0;
}

void raft_divergence_on_reply (raft_core_t *self, raft_peer_t *peer, const raft_append_reply_t *reply)
{
    if (self->astray.at > 0) {
        return;
    }
    s_note_told (peer, reply);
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

// Who is known to have the leader's state after an entry, and who not.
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

// Whether those who have the same state as a peer, which is not the leader's, are a majority.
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
                    "the state of node %u differs from the others' after entry %lu: it is sent the "
                    "state anew",
                    peer->id, peer->differs);
        peer->astray = peer->differs;
        peer->owed = true;
    } else if (s_outvoted (self, peer)) {
        s_go_astray (self, peer->compared, effects);
        raft_election_follow (self, self->hard_state.term, 0, effects);
    } else if (result == RAFT_VOTE_LOST && !self->lead.disputed) {
        self->lead.disputed = true;
        raft_trace (self, DT_LOG_ERROR,
                    "the states of nodes differ after entry %lu (node %u has another one than this "
                    "node), and no majority agrees: look at them with dtctl cluster, and replace "
                    "those that are wrong",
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
