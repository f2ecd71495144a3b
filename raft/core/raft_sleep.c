// Sleep: a group that nobody uses has no heartbeats, no election timers and no lease.
//
//     leader     AWAKE --(idle for sleep_after)--> ASKING --(whoever is there sleeps)--> ASLEEP
//                  ^                                 |                                     |
//                  +------(a request, or anything that is not as it was)-------------------+
//
//     follower   AWAKE --(asked, and nothing is missing here)--> ASLEEP --> AWAKE
//
// An asking leader's heartbeats say so; a follower sleeps if it has applied all there is, and
// confirms it. Every other message of the leader belongs to a later round, which wakes it, while a
// late one of an earlier round does not.
//
// Sleep is about liveness only. No lease rests on it: followers promise what they promise to any
// heartbeat, for an election timeout, and a leader that wakes up has to ask a quorum first.
//
// While asleep, the host watches the leader's node for the follower, one beat for all groups: when
// that node is silent or begins another life, the follower wakes up and campaigns. What the host
// cannot see (this group alone has failed over there) a leader says when it fails; and because that
// may be lost, followers look after their leader now and then. A follower that is woken by
// anything but its leader calls it until it is heard; a sleeping leader answers so that it goes on
// sleeping. One that does not know who leads, and may not campaign, calls all voters.
//
// A member that was away when the leader joined has no address for it, so the leader's host cannot
// hear that it is back. Only a heartbeat tells it the address. A sleeping leader therefore sends one
// to each lost member whenever a follower calls, which followers do when such a member campaigns or
// asks for the leader, and after a long time without a call.

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_quorum.h"
#include "raft/core/raft_trace.h"

enum { LOOK_TIMEOUTS_MIN = 20, LOOK_TIMEOUTS_MAX = 40 };

// How long a group is idle before it sleeps; 0: it never does. No number of the log overflows.
static int64_t s_after_ns (const raft_core_t *self)
{
    uint64_t after_ms = self->settings.values[GROUP_SETTING_SLEEP_AFTER];
    return (int64_t) (after_ms < UINT32_MAX ? after_ms : UINT32_MAX) * 1000000;
}

static int64_t s_heartbeat_ns (const raft_core_t *self)
{
    return (int64_t) self->options.heartbeat_ms * 1000000;
}

static bool s_is_lost (const raft_core_t *self, raft_node_id_t id)
{
    return raft_node_list_has (&self->sleep.lost, id);
}

bool raft_sleep_asks (const raft_core_t *self, const raft_peer_t *peer)
{
    // One that was away must not take the little it has for all there is.
    return (self->sleep.asking || self->sleep.asleep) && peer->match == raft_log_last (self->log);
}

bool raft_sleep_spares (const raft_core_t *self, const raft_peer_t *peer)
{
    return self->sleep.asleep && s_is_lost (self, peer->id);
}

int64_t raft_sleep_since_ns (const raft_core_t *self)
{
    int64_t began_ns = self->lead.since_ns;
    return self->sleep.woke_ns > began_ns ? self->sleep.woke_ns : began_ns;
}

bool raft_sleep_is_rested (const raft_core_t *self)
{
    const raft_sleep_t *sleep = &self->sleep;
    return sleep->asleep || (sleep->woke_ns != INT64_MIN &&
                             self->now_ns - sleep->woke_ns < raft_core_promise_ns (self));
}

bool raft_sleep_vouches (const raft_core_t *self, const raft_peer_t *peer)
{
    return peer->slept_round > 0 && raft_sleep_is_rested (self) && !s_is_lost (self, peer->id);
}

// Every member that answers has the whole log by now, so none of it has to stay in memory.
static void s_fall_asleep (raft_core_t *self, raft_effects_t *effects)
{
    raft_log_evict (self->log, self->applied, 0);
    raft_effects_add (effects, RAFT_EFFECT_ASLEEP);
}

// --- waking up -----------------------------------------------------------------------------------

void raft_sleep_end (raft_core_t *self)
{
    self->sleep.asleep = false;
    self->sleep.asking = false;
    self->sleep.call_ns = RAFT_NEVER_NS;
    self->sleep.busy_ns = self->now_ns;
}

void raft_sleep_wake (raft_core_t *self, const char *why)
{
    bool slept = self->sleep.asleep;
    bool asked = self->sleep.asking;
    self->sleep.busy_ns = self->now_ns;
    if (!slept && !asked) {
        return;
    }
    raft_trace (self, DT_LOG_DEBUG, "wake up: %s", why);
    if (slept && self->role == RAFT_FOLLOWER) {
        raft_time_note_slept (self);
    }
    raft_sleep_end (self);
    if (self->role == RAFT_LEADER) {
        self->sleep.woke_ns = slept ? self->now_ns : self->sleep.woke_ns;
        raft_lease_begin_round (self);
        // What is left of the lease from before the sleep would do, for a moment; one rule is
        // simpler.
        self->lead.lease_round = slept ? self->lead.round : self->lead.lease_round;
    } else {
        raft_election_wait (self);
        self->sleep.call_ns = self->now_ns;
    }
}

void raft_sleep_note (raft_core_t *self, const raft_event_t *event)
{
    bool leads = self->role == RAFT_LEADER;
    switch (event->kind) {
    case RAFT_EVENT_READ:
        if (event->read.mode != RAFT_READ_STALE || event->read.age_ms_max > 0) {
            raft_sleep_wake (self, "a read");
        }
        break;
    case RAFT_EVENT_PROPOSE:
    case RAFT_EVENT_CONFIG_CHANGE:
    case RAFT_EVENT_TRANSFER:
    case RAFT_EVENT_STOP:
        if (leads) {
            raft_sleep_wake (self, raft_event_name (event->kind));
        }
        break;
    default:
        break;
    }
}

bool raft_sleep_disturb (raft_core_t *self)
{
    bool trusts = self->sleep.asleep && self->role == RAFT_FOLLOWER;
    raft_sleep_wake (self, "another node is campaigning");
    return trusts;
}

// --- nodes ---------------------------------------------------------------------------------------

// The process that led this term is gone: wait no longer than is needed for not all to campaign at
// once.
static void s_lose_leader (raft_core_t *self)
{
    if (dt_planted (DT_PLANTED_WAKE_UP_LOST) && self->sleep.asleep) {
        return;
    }
    raft_sleep_wake (self, "the leader's node is gone");
    raft_election_hurry (self);
}

void raft_sleep_peer_lost (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    (void) effects;
    raft_node_id_t id = event->peer_lost.node;
    const raft_config_t *config = raft_core_config_now (self);
    raft_node_list_t *lost = &self->sleep.lost;
    for (uint32_t i = lost->count; i-- > 0;) { // members only: there is room for all of them
        if (!config || !raft_config_is_member (config, lost->ids[i])) {
            raft_node_list_remove (lost, lost->ids[i]);
        }
    }
    raft_node_list_add (lost, id);
    if (self->role == RAFT_FOLLOWER && self->leader == id) {
        s_lose_leader (self);
    }
}

void raft_sleep_peer_reached (raft_core_t *self, const raft_event_t *event)
{
    raft_node_id_t id = event->peer_reached.node;
    raft_node_list_remove (&self->sleep.lost, id);
    if (self->role == RAFT_LEADER) {
        if (raft_peers_find (self, id)) {
            raft_sleep_wake (self, "a member is reachable again");
        }
    } else if (self->role == RAFT_FOLLOWER && self->leader == id) {
        if (event->peer_reached.restarted) {
            s_lose_leader (self); // whoever starts does not lead
        } else {
            raft_sleep_wake (self, "the leader's node is reachable again");
        }
    }
}

// --- a follower ----------------------------------------------------------------------------------

// Whether there is nothing this node could still want or owe.
static bool s_has_all (const raft_core_t *self, raft_index_t last)
{
    return raft_log_last (self->log) == last && self->verified >= last && self->durable == last &&
           self->commit == last && self->applied == last && raft_core_term_durable (self) &&
           self->reads.count == 0 && self->install.index == 0 && self->repair_until == 0 &&
           self->astray.at == 0 && self->vote_due.to == 0 && !self->reject &&
           !self->snapshot.in_progress && !self->stopping;
}

void raft_sleep_on_append (raft_core_t *self, const raft_message_t *message,
                           raft_effects_t *effects)
{
    raft_sleep_t *sleep = &self->sleep;
    const raft_append_t *append = &message->append;
    if (self->role != RAFT_FOLLOWER) {
        return;
    }
    if (!append->sleep) {
        if (!sleep->asleep || append->round > sleep->round) {
            raft_sleep_end (self);
        }
        return;
    }
    if (append->round < self->round_heard) {
        return; // it was woken since
    }
    bool may = s_has_all (self, append->prev_index) && !s_is_lost (self, message->from);
    if (may && !sleep->asleep) {
        uint64_t timeouts = dt_random_between (&self->random, LOOK_TIMEOUTS_MIN, LOOK_TIMEOUTS_MAX);
        sleep->look_ns = self->now_ns + (int64_t) timeouts * raft_core_promise_ns (self);
        raft_trace (self, DT_LOG_DEBUG, "sleep leader=%u term=%lu last=%lu", self->leader,
                    self->hard_state.term, append->prev_index);
        s_fall_asleep (self, effects);
    }
    sleep->asleep = may;
    sleep->round = append->round;
    sleep->call_ns = may ? RAFT_NEVER_NS : self->now_ns + s_heartbeat_ns (self);
}

// Whether this node has to ask who leads: a group that sleeps does not say so by itself, and who
// may not campaign, an observer for one, wakes nobody by that.
static bool s_seeks (const raft_core_t *self)
{
    return self->role == RAFT_FOLLOWER && self->leader == 0 && !self->stopping &&
           self->now_ns >= self->election_ns && raft_core_config_now (self) &&
           !raft_retire_is_left (self);
}

static void s_seek (raft_core_t *self, raft_effects_t *effects)
{
    const raft_config_t *config = raft_core_config_now (self);
    const raft_node_list_t *lists[] = {&config->voters, &config->next_voters};
    for (int i = 0; i < 2; i++) {
        for (uint32_t j = 0; j < lists[i]->count; j++) {
            raft_node_id_t id = lists[i]->ids[j];
            bool again = i > 0 && raft_node_list_has (lists[0], id);
            if (id != self->options.node_id && !again && !s_is_lost (self, id)) {
                raft_core_send (self, id, RAFT_MESSAGE_WAKE, effects);
            }
        }
    }
    self->sleep.seek_ns = self->now_ns + raft_core_promise_ns (self);
}

// Call the leader until it is heard.
static void s_settle_follower (raft_core_t *self, raft_effects_t *effects)
{
    raft_sleep_t *sleep = &self->sleep;
    if (sleep->asleep && self->now_ns >= sleep->look_ns) {
        raft_sleep_wake (self, "it is time to check on the leader");
    }
    if (self->now_ns >= sleep->call_ns && self->leader != 0 && raft_core_term_durable (self)) {
        sleep->call_ns = self->now_ns + s_heartbeat_ns (self);
        raft_core_send (self, self->leader, RAFT_MESSAGE_WAKE, effects);
    }
    if (self->now_ns >= sleep->seek_ns && s_seeks (self) && raft_core_term_durable (self)) {
        s_seek (self, effects);
    }
}

// --- a leader ------------------------------------------------------------------------------------

static bool s_peer_has_all (const raft_core_t *self, const raft_peer_t *peer)
{
    raft_index_t last = raft_log_last (self->log);
    return peer->state == RAFT_PEER_PIPELINE && peer->match == last && peer->applied == last &&
           peer->commit_told == last && !peer->repairing && !peer->leaving;
}

// Whether those who are there, this node among them, are a quorum.
static bool s_suffice (const raft_core_t *self)
{
    raft_match_t there[2 * RAFT_CONFIG_NODES_MAX + 1];
    uint32_t count = 0;
    there[count++] = (raft_match_t){.id = self->options.node_id, .match = 1};
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        there[count++] = (raft_match_t){.id = peer->id, .match = !s_is_lost (self, peer->id)};
    }
    return raft_quorum_match (raft_core_config_now (self), there, count) == 1;
}

// Whether a leader has nothing to do, and neither has anybody who is there.
static bool s_is_idle (const raft_core_t *self)
{
    raft_index_t last = raft_log_last (self->log);
    if (!self->ready || self->commit != last || self->durable != last || self->applied != last ||
        self->reads.count > 0 || self->transfer.to != 0 || self->transfer.waits ||
        self->change.waits || self->snapshot.in_progress || self->stopping ||
        raft_config_is_joint (raft_core_config_now (self))) {
        return false;
    }
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (!s_is_lost (self, peer->id) && !s_peer_has_all (self, peer)) {
            return false;
        }
    }
    return s_suffice (self);
}

static bool s_all_sleep (const raft_core_t *self)
{
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (!s_is_lost (self, peer->id) && peer->slept_round < self->sleep.round) {
            return false;
        }
    }
    return true;
}

static void s_look_for_lost (raft_core_t *self)
{
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        raft_peer_t *peer = &self->lead.peers[i];
        peer->owed = peer->owed || s_is_lost (self, peer->id);
    }
    self->sleep.look_ns = self->now_ns + LOOK_TIMEOUTS_MAX * raft_core_promise_ns (self);
}

static void s_settle_leader (raft_core_t *self, raft_effects_t *effects)
{
    raft_sleep_t *sleep = &self->sleep;
    int64_t idle_ns = s_after_ns (self);
    if (!s_is_idle (self)) {
        raft_sleep_wake (self, "the group is no longer idle");
    } else if (sleep->asleep) {
        if (self->now_ns >= sleep->look_ns) {
            s_look_for_lost (self);
        }
        return;
    } else if (!sleep->asking && self->now_ns - sleep->busy_ns >= idle_ns) {
        sleep->asking = true;
        sleep->asking_ns = self->now_ns;
        raft_lease_begin_round (self);
        sleep->round = self->lead.round;
    }
    if (sleep->asking && s_all_sleep (self) && !self->proving) {
        sleep->asking = false;
        sleep->asleep = true;
        sleep->look_ns = self->now_ns + LOOK_TIMEOUTS_MAX * raft_core_promise_ns (self);
        raft_trace (self, DT_LOG_DEBUG, "sleep term=%lu last=%lu", self->hard_state.term,
                    raft_log_last (self->log));
        s_fall_asleep (self, effects);
    } else if (sleep->asking && self->now_ns - sleep->asking_ns >= raft_core_promise_ns (self)) {
        raft_sleep_wake (self, "not all members went to sleep");
    }
}

void raft_sleep_on_wake (raft_core_t *self, const raft_message_t *message, raft_effects_t *effects)
{
    if (message->term < self->hard_state.term) {
        raft_follow_tell_term (self, message->from, effects); // it waits for a leader of the past
        return;
    }
    if (message->term > self->hard_state.term) {
        return; // it will be told by whoever leads there
    }
    raft_peer_t *peer = self->role == RAFT_LEADER ? raft_peers_find (self, message->from) : NULL;
    const raft_config_t *config = raft_core_config_now (self);
    if (peer) {
        peer->owed = true;
        self->sleep.look_ns = self->now_ns;
    } else if (self->role == RAFT_FOLLOWER && message->from == self->leader) {
        raft_sleep_wake (self, "the leader asked this node to wake up");
    } else if (self->role == RAFT_FOLLOWER && config &&
               raft_config_is_member (config, message->from)) {
        raft_sleep_wake (self, "a member is looking for the leader");
    }
}

void raft_sleep_give_up (raft_core_t *self, raft_effects_t *effects)
{
    for (uint32_t i = 0; s_after_ns (self) > 0 && i < self->lead.peers_count; i++) {
        raft_core_send (self, self->lead.peers[i].id, RAFT_MESSAGE_WAKE, effects);
    }
}

// --- both ----------------------------------------------------------------------------------------

void raft_sleep_settle (raft_core_t *self, raft_effects_t *effects)
{
    for (uint32_t i = 0; dt_planted (DT_PLANTED_PROMISE_SHARED) && i < self->lead.peers_count;
         i++) {
        raft_peer_t *peer = &self->lead.peers[i];
        if (!s_is_lost (self, peer->id)) { // its node was heard, in whatever group
            peer->round_acked = self->lead.round;
        }
    }
    if (s_after_ns (self) == 0) {
        return;
    }
    if (self->role == RAFT_LEADER) {
        s_settle_leader (self, effects);
    } else if (self->role == RAFT_FOLLOWER) {
        s_settle_follower (self, effects);
    }
}

int64_t raft_sleep_deadline_ns (const raft_core_t *self)
{
    const raft_sleep_t *sleep = &self->sleep;
    if (s_after_ns (self) == 0) {
        return RAFT_NEVER_NS;
    }
    if (self->role == RAFT_FOLLOWER) {
        // In the past: the disk is in the way, which says so by itself.
        if (s_seeks (self)) {
            return sleep->seek_ns > self->now_ns ? sleep->seek_ns : RAFT_NEVER_NS;
        }
        bool calls = self->leader != 0 && sleep->call_ns > self->now_ns;
        return sleep->asleep ? sleep->look_ns : calls ? sleep->call_ns : RAFT_NEVER_NS;
    }
    if (self->role != RAFT_LEADER) {
        return RAFT_NEVER_NS;
    }
    if (sleep->asleep) {
        return sleep->lost.count > 0 ? sleep->look_ns : RAFT_NEVER_NS;
    }
    return sleep->asking ? sleep->asking_ns + raft_core_promise_ns (self)
                         : sleep->busy_ns + s_after_ns (self);
}
