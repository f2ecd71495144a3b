// Handing leadership over: the successor catches up, the leader renounces its lease, the successor
// campaigns in a new term [RAFT-30, LEASE-2].
//
// Clients wait meanwhile. So where it does not matter who leads next, a node that has not taken
// over after two heartbeats is passed over, and the next fittest is asked.

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_quorum.h"
#include "raft/core/raft_trace.h"

enum { PATIENCE_HEARTBEATS = 2 };

static void s_answer (raft_core_t *self, int rc, raft_node_id_t leader, const char *why,
                      raft_effects_t *effects)
{
    if (self->transfer.waits) {
        raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_TRANSFER_ANSWER);
        effect->transfer_answer.request = self->transfer.request;
        effect->transfer_answer.rc = rc;
        effect->transfer_answer.leader = leader;
        effect->transfer_answer.why = rc == 0 ? NULL : why;
    }
    self->transfer = (raft_transfer_t){0};
}

static bool s_may_lead (raft_core_t *self, const raft_peer_t *peer)
{
    return !peer->leaving && !peer->repairing && peer->state == RAFT_PEER_PIPELINE &&
           raft_config_is_voter (raft_core_config_now (self), peer->id) &&
           raft_peer_is_active (self, peer) && peer->applied >= self->lead.machine_stall.index;
}

// Room for entries comes first: without it a leader takes no writes.
static bool s_is_fitter (const raft_peer_t *peer, const raft_peer_t *than)
{
    return than->disk_room != peer->disk_room ? than->disk_room > peer->disk_room
                                              : peer->match > than->match;
}

// The peer that should lead next; NULL: there is none. Of those that are as fit as each other
// another one in each group, so that a node that led many does not leave them all to one.
static raft_peer_t *s_heir (raft_core_t *self)
{
    raft_peer_t *best = NULL;
    uint32_t count = self->lead.peers_count;
    for (uint32_t i = 0; i < count; i++) {
        raft_peer_t *peer = &self->lead.peers[(i + self->options.group_id) % count];
        if (s_may_lead (self, peer) && !raft_node_list_has (&self->transfer.passed, peer->id) &&
            (!best || s_is_fitter (peer, best))) {
            best = peer;
        }
    }
    return best;
}

bool raft_transfer_has_heir (raft_core_t *self)
{
    return s_heir (self) != NULL;
}

// When a node that is asked now is passed over.
static int64_t s_patience_ns (const raft_core_t *self)
{
    return self->now_ns + PATIENCE_HEARTBEATS * (int64_t) self->options.heartbeat_ms * 1000000;
}

static void s_ask (raft_core_t *self, raft_node_id_t id)
{
    raft_transfer_t *transfer = &self->transfer;
    transfer->to = id;
    transfer->sent = false;
    transfer->resend_ns = INT64_MIN;
    transfer->next_ns = s_patience_ns (self);
    raft_trace (self, DT_LOG_INFO, "transfer to=%u term=%lu", id, self->hard_state.term);
}

bool raft_transfer_others_have_room (raft_core_t *self)
{
    const raft_node_list_t nobody = {0};
    raft_node_list_t room = {0};
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (peer->disk_room == RAFT_ROOM_ANY && s_may_lead (self, peer)) {
            raft_node_list_add (&room, peer->id);
        }
    }
    return raft_quorum_votes (raft_core_config_now (self), &room, &nobody) == RAFT_VOTE_WON;
}

static int64_t s_look_around_ns (const raft_core_t *self)
{
    return raft_core_promise_ns (self) / 2;
}

void raft_transfer_to_heir (raft_core_t *self, const char *why)
{
    const raft_peer_t *heir = s_heir (self);
    if (heir && self->transfer.to == 0 && !self->transfer.waits) {
        int64_t timeout_ns = raft_core_promise_ns (self);
        raft_trace (self, DT_LOG_WARN, "the %s here, so another node must lead", why);
        self->transfer = (raft_transfer_t){.deadline_ns = self->now_ns + timeout_ns};
        self->lead.leave_ns = self->now_ns + 2 * timeout_ns;
        s_ask (self, heir->id);
    }
}

// A leader whose disk is full has another voter lead, if that one can take writes. Else it goes on
// with the reads, which a new leader could not even begin. One whose state is wrong has any.
static void s_leave (raft_core_t *self)
{
    bool full = raft_room_on_disk (self) != RAFT_ROOM_ANY;
    bool astray = self->astray.at > 0;
    if (!full && !astray) {
        // Disks of equal use are full at the same time: hear of the others first. A leader that
        // cannot write still reads, a new one could not even begin.
        self->lead.leave_ns = self->now_ns + s_look_around_ns (self);
        return;
    }
    int64_t leave_ns = self->lead.leave_ns - (astray ? s_look_around_ns (self) : 0);
    if (self->role != RAFT_LEADER || !self->ready || self->stopping || self->transfer.to != 0 ||
        self->transfer.waits || self->now_ns < leave_ns) {
        return;
    }
    if (astray || raft_transfer_others_have_room (self)) {
        raft_transfer_to_heir (self, astray ? "state is wrong" : "disk is full");
    }
}

static void s_send (raft_core_t *self, raft_node_id_t to, raft_effects_t *effects)
{
    // The message may arrive late: no lease any more in this term, whatever comes of it.
    self->lead.renounced = true;
    raft_core_send (self, to, RAFT_MESSAGE_TRANSFER, effects)->transfer.cluster_time_ms =
        raft_time_ms (self);
}

// 0, or why leadership cannot be handed to a node now.
static int s_judge (raft_core_t *self, raft_node_id_t target, const char **why)
{
    if (self->role == RAFT_FAILED) {
        *why = "the disk failed";
        return self->failed_rc;
    }
    if (self->stopping) {
        *why = "stopping";
        return DT_ERR_STOPPING;
    }
    if (self->role != RAFT_LEADER) {
        *why = "not leader";
        return DT_ERR_NOT_LEADER;
    }
    if (!self->ready) {
        *why = "the leader was just elected; try again";
        return DT_ERR_NOT_READY;
    }
    if (target == 0) {
        *why = "no other voter is both reachable and caught up";
        return DT_ERR_NOT_READY;
    }
    if (self->transfer.to != 0 || self->transfer.waits) {
        *why = "a leadership transfer is already in progress";
        return DT_ERR_BUSY;
    }
    raft_peer_t *peer = raft_peers_find (self, target);
    if (!raft_config_is_voter (raft_core_config_now (self), target)) {
        *why = "only a voter can become the leader";
        return DT_ERR_BAD_CHANGE;
    }
    if (target != self->options.node_id && (!peer || !s_may_lead (self, peer))) {
        *why = "that node does not answer or has not caught up";
        return DT_ERR_NOT_READY;
    }
    return 0;
}

void raft_transfer (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    raft_transfer_t asked = {
        .request = event->transfer.request,
        .waits = true,
        .anybody = event->transfer.target == 0,
        .deadline_ns = event->transfer.deadline_ns,
    };
    raft_node_id_t target = event->transfer.target;
    if (asked.anybody && self->role == RAFT_LEADER) {
        const raft_peer_t *heir = s_heir (self);
        target = heir ? heir->id : 0;
    }
    const char *why = NULL;
    int rc = s_judge (self, target, &why);
    if (rc != 0 || target == self->options.node_id) {
        raft_transfer_t under_way = self->transfer;
        self->transfer = asked;
        s_answer (self, rc, target, why, effects);
        self->transfer = under_way;
        return;
    }
    self->transfer = asked;
    s_ask (self, target);
}

static void s_give_up (raft_core_t *self, int rc, const char *why, raft_effects_t *effects)
{
    raft_trace (self, DT_LOG_INFO, "transfer given up: %s", why);
    s_answer (self, rc, 0, why, effects);
}

// The node that was asked does not take over.
static void s_pass_over (raft_core_t *self, raft_effects_t *effects)
{
    raft_transfer_t *transfer = &self->transfer;
    raft_node_list_add (&transfer->passed, transfer->to);
    const raft_peer_t *heir = transfer->anybody ? s_heir (self) : NULL;
    if (heir) {
        s_ask (self, heir->id);
    } else {
        s_give_up (self, DT_ERR_NOT_READY, "no node that was asked can become the leader now", effects);
    }
}

bool raft_transfer_leave (raft_core_t *self, raft_effects_t *effects)
{
    const raft_peer_t *heir = s_heir (self);
    if (self->transfer.to == 0 && !self->lead.left && heir) {
        self->lead.left = true;
        self->transfer = (raft_transfer_t){
            .anybody = true, .deadline_ns = self->now_ns + raft_core_promise_ns (self)};
        s_ask (self, heir->id);
        raft_transfer_settle (self, effects);
    }
    if (dt_planted (DT_PLANTED_HANDOVER_TRIED_ONCE)) {
        self->transfer.to = 0;
    }
    return self->transfer.to != 0;
}

// The writes that are not committed when a leader steps down have an unknown outcome. A leader that
// leaves because it is sick does not wait for them.
static bool s_awaits_commit (const raft_core_t *self)
{
    return (self->transfer.waits || self->transfer.anybody) && !self->disk_full &&
           !raft_lease_disk_stalls (self) && self->commit < raft_log_last (self->log);
}

// What a leader does about it.
static void s_hand_over (raft_core_t *self, raft_effects_t *effects)
{
    raft_transfer_t *transfer = &self->transfer;
    if (self->now_ns >= transfer->deadline_ns) {
        s_give_up (self, DT_ERR_TIMEOUT, "the node did not take over in time", effects);
        return;
    }
    // Whoever leads next would not wait for those who answer reads by themselves [RL-9].
    bool alone =
        self->now_ns >= raft_replica_until_ns (self) || dt_planted (DT_PLANTED_REPLICA_OVER_TERM);
    const bool may_send = alone && !s_awaits_commit (self);
    if (!may_send) {
        transfer->next_ns = s_patience_ns (self);
    }
    const raft_peer_t *peer = raft_peers_find (self, transfer->to);
    if (!peer || !s_may_lead (self, peer) ||
        (transfer->anybody && self->now_ns >= transfer->next_ns)) {
        s_pass_over (self, effects);
        peer = raft_peers_find (self, transfer->to);
    }
    if (may_send && peer && peer->match == raft_log_last (self->log) &&
        self->now_ns >= transfer->resend_ns) {
        transfer->sent = true;
        transfer->resend_ns = self->now_ns + (int64_t) self->options.heartbeat_ms * 1000000;
        s_send (self, transfer->to, effects);
    }
}

void raft_transfer_settle (raft_core_t *self, raft_effects_t *effects)
{
    raft_transfer_t *transfer = &self->transfer;
    s_leave (self);
    if (transfer->to == 0 && !transfer->waits) {
        return;
    }
    if (self->role == RAFT_LEADER) {
        s_hand_over (self, effects);
        return;
    }
    transfer->to = 0;
    if (self->role == RAFT_FAILED) {
        s_answer (self, self->failed_rc, 0, "the disk failed", effects);
    } else if (self->leader != 0) {
        s_answer (self, 0, self->leader, NULL, effects);
    } else if (self->now_ns >= transfer->deadline_ns || self->stopping) {
        s_answer (self, DT_ERR_TIMEOUT, 0, "no new leader is known yet", effects);
    }
}

int64_t raft_transfer_deadline_ns (const raft_core_t *self)
{
    const raft_transfer_t *transfer = &self->transfer;
    if (transfer->to == 0 && !transfer->waits) {
        return RAFT_NEVER_NS;
    }
    int64_t deadline_ns = transfer->deadline_ns;
    // An overdue resend waits for the node to catch up again, and not for a time.
    if (transfer->to != 0 && transfer->sent && transfer->resend_ns > self->now_ns &&
        transfer->resend_ns < deadline_ns) {
        deadline_ns = transfer->resend_ns;
    }
    if (transfer->to != 0 && transfer->anybody && transfer->next_ns < deadline_ns) {
        deadline_ns = transfer->next_ns;
    }
    return deadline_ns;
}
