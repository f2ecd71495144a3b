// What a quorum's answers allow a leader: to go on leading, and to answer reads without asking.
//
// Time is cut into rounds. Every message to a follower carries the current round; its answer says
// that, when the round had begun, it followed this leader, and that it will not help to elect
// another for an election timeout from its own receipt on. So when a quorum has confirmed round r,
// nobody else leads before begin (r) + timeout, by any clock that does not drift more than assumed
// [LEASE-1]; raft_clock.c sees to that.
//
// Nodes may have different election timeouts, so each answer says how long its promise is [LEASE-7].

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_quorum.h"
#include "raft/core/raft_trace.h"

enum { PROVE_TIMEOUTS = 10 }; // a disk that did nothing for so long is asked whether it lives

void raft_lease_begin_round (raft_core_t *self)
{
    raft_lead_t *lead = &self->lead;
    lead->round++;
    lead->round_ns[lead->round % RAFT_ROUNDS_KEPT] = self->now_ns;
    lead->heartbeat_ns = self->now_ns + (int64_t) self->options.heartbeat_ms * 1000000;
    for (uint32_t i = 0; i < lead->peers_count; i++) {
        lead->peers[i].owed = true;
    }
}

// One number of each voter, as a quorum sees them: the highest that a majority reaches.
static uint64_t s_quorum (const raft_core_t *self, uint64_t own,
                          uint64_t (*of) (const raft_core_t *self, const raft_peer_t *peer))
{
    raft_match_t numbers[2 * RAFT_CONFIG_NODES_MAX + 1];
    uint32_t count = 0;
    numbers[count++] = (raft_match_t){.id = self->options.node_id, .match = own};
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        numbers[count++] = (raft_match_t){.id = peer->id, .match = of (self, peer)};
    }
    return raft_quorum_match (raft_core_config_now (self), numbers, count);
}

static uint64_t s_round_of (const raft_core_t *self, const raft_peer_t *peer)
{
    (void) self;
    return peer->round_acked;
}

uint64_t raft_lease_confirmed (const raft_core_t *self)
{
    return s_quorum (self, self->lead.round, s_round_of);
}

uint16_t raft_lease_offer_ms (const raft_core_t *self)
{
    const raft_core_options_t *options = &self->options;
    if (self->settings.values[GROUP_SETTING_READ_LEASE] == GROUP_READ_LEASE_NO) {
        return 0;
    }
    return options->election_timeout_ms < options->lease_max_ms
               ? (uint16_t) options->election_timeout_ms
               : options->lease_max_ms;
}

// Until when a lease may rest on a promise that was made for this round; 0: not at all.
static uint64_t s_kept_until (const raft_core_t *self, uint64_t round, uint16_t promise_ms)
{
    const raft_lead_t *lead = &self->lead;
    if (promise_ms == 0 || round == 0 || round < lead->lease_round ||
        round + RAFT_ROUNDS_KEPT <= lead->round) {
        return 0;
    }
    int64_t drift = dt_planted (DT_PLANTED_LEASE_WITHOUT_DRIFT)
                        ? 0
                        : (int64_t) self->options.clock_drift_permille;
    int64_t promise = (int64_t) promise_ms * 1000 * (1000 - drift);
    bool guarded = drift && !dt_planted (DT_PLANTED_LEASE_WITHOUT_GUARD);
    int64_t guard = guarded ? (int64_t) self->options.lease_guard_ms * 1000000 : 0;
    int64_t until_ns = lead->round_ns[round % RAFT_ROUNDS_KEPT] + promise - guard;
    return until_ns > 0 ? (uint64_t) until_ns : 0;
}

// A promise kept by a clock that runs fast may end before the lease does [LEASE-5].
static uint64_t s_promised_until (const raft_core_t *self, const raft_peer_t *peer)
{
    const uint16_t own_ms = raft_lease_offer_ms (self);
    const bool is_shorter =
        peer->promise_ms < own_ms && !dt_planted (DT_PLANTED_LEASE_OF_OWN_TIMEOUT);
    return peer->clock.off
               ? 0
               : s_kept_until (self, peer->round_acked, is_shorter ? peer->promise_ms : own_ms);
}

static uint64_t s_has_clock (const raft_core_t *self, const raft_peer_t *peer)
{
    (void) self;
    return !peer->clock.off;
}

bool raft_lease_has_clocks (const raft_core_t *self)
{
    return s_quorum (self, 1, s_has_clock) == 1;
}

int64_t raft_lease_until_ns (const raft_core_t *self)
{
    const raft_lead_t *lead = &self->lead;
    if (self->role != RAFT_LEADER || !self->settings.values[GROUP_SETTING_READ_LEASE] ||
        lead->renounced) {
        return INT64_MIN;
    }
    if (dt_planted (DT_PLANTED_LEASE_WHILE_ASLEEP) && raft_sleep_is_rested (self)) {
        return self->now_ns + raft_core_promise_ns (self);
    }
    if (self->sleep.asleep) {
        return INT64_MIN;
    }
    const uint64_t own = s_kept_until (self, lead->round, raft_lease_offer_ms (self));
    const uint64_t until_ns = s_quorum (self, own, s_promised_until);
    return until_ns > 0 ? (int64_t) until_ns : INT64_MIN;
}

bool raft_lease_holds (const raft_core_t *self)
{
    return raft_core_is_alone (self) || self->now_ns < raft_lease_until_ns (self);
}

static uint64_t s_heard_of (const raft_core_t *self, const raft_peer_t *peer)
{
    (void) self;
    return peer->fit_ns > 0 ? (uint64_t) peer->fit_ns : 0;
}

int64_t raft_lease_quorum_heard_ns (const raft_core_t *self)
{
    int64_t heard = (int64_t) s_quorum (self, (uint64_t) INT64_MAX, s_heard_of);
    int64_t since = raft_sleep_since_ns (self);
    return heard > since ? heard : since;
}

static uint64_t s_answered_of (const raft_core_t *self, const raft_peer_t *peer)
{
    (void) self;
    return peer->heard_ns > 0 ? (uint64_t) peer->heard_ns : 0;
}

// When a leader gives up unless a quorum answers, whatever its disks do.
static int64_t s_isolated_ns (const raft_core_t *self)
{
    int64_t heard = (int64_t) s_quorum (self, (uint64_t) INT64_MAX, s_answered_of);
    int64_t since = raft_sleep_since_ns (self);
    return (heard > since ? heard : since) + raft_core_promise_ns (self);
}

bool raft_lease_disk_owes (const raft_core_t *self)
{
    // What waits for room waits for people. The disk does what it is asked, as `proving` shows.
    bool waits = self->disk_full && !dt_planted (DT_PLANTED_FULL_IS_STALLED);
    return (self->durable < raft_log_last (self->log) && !waits) || self->proving;
}

// A leader that is asked for reads only would not notice that its disk is dead. So it writes its
// hard state once more now and then [LEASE-6]; not while the group sleeps, and a sole voter has
// nobody to leave leading to.
static void s_prove_disk (raft_core_t *self, raft_effects_t *effects)
{
    bool long_since =
        self->now_ns - self->proven_ns >= PROVE_TIMEOUTS * raft_core_promise_ns (self);
    if (long_since && !raft_lease_disk_owes (self) && !raft_core_is_alone (self)) {
        self->proving = true;
        self->durable_ns = self->now_ns;
        raft_core_persist (self, effects);
    }
}

bool raft_lease_disk_stalls (const raft_core_t *self)
{
    return self->disk_stalled || self->now_ns - self->durable_ns >= raft_core_promise_ns (self);
}

// Why a leader must not go on; NULL: it may.
static const char *s_unfit (raft_core_t *self, raft_effects_t *effects)
{
    if (raft_core_is_alone (self)) {
        return NULL;
    }
    if (self->now_ns >= s_isolated_ns (self)) {
        return "no quorum answers"; // [RAFT-8]
    }
    return raft_stall_settle (self, effects);
}

void raft_lease_settle (raft_core_t *self, raft_effects_t *effects)
{
    self->lead.stall.stops_time = false;
    if (self->role != RAFT_LEADER || self->sleep.asleep) {
        return;
    }
    const char *why = s_unfit (self, effects);
    if (why) {
        raft_trace (self, DT_LOG_WARN, "step down term=%lu: %s", self->hard_state.term, why);
        raft_election_follow (self, self->hard_state.term, 0, effects);
        return;
    }
    s_prove_disk (self, effects);
    if (self->lead.peers_count > 0 && self->now_ns >= self->lead.heartbeat_ns) {
        raft_lease_begin_round (self);
    }
}

int64_t raft_lease_deadline_ns (const raft_core_t *self)
{
    if (self->role != RAFT_LEADER || self->lead.peers_count == 0 || self->sleep.asleep) {
        return RAFT_NEVER_NS;
    }
    int64_t deadline_ns = self->lead.heartbeat_ns;
    if (!raft_core_is_alone (self)) {
        int64_t timeout_ns = raft_core_promise_ns (self);
        int64_t quorum_ns = s_isolated_ns (self);
        int64_t disk_ns =
            raft_lease_disk_owes (self) ? self->durable_ns + timeout_ns : RAFT_NEVER_NS;
        deadline_ns = quorum_ns < deadline_ns ? quorum_ns : deadline_ns;
        disk_ns = self->lead.stall.leave_ns ? self->lead.stall.leave_ns : disk_ns;
        deadline_ns = disk_ns > self->now_ns && disk_ns < deadline_ns ? disk_ns : deadline_ns;
    }
    return deadline_ns;
}
