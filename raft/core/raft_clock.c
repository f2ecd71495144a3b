// What clocks are worth: leases rest on them, so a leader watches its own and compares its peers'
// with it [LEASE-5].
//
// A machine that is suspended stops its monotonic clock, and for how long is known roughly at best.
// So nothing that was measured before counts after it.
//
// Every answer of a peer says what its clock shows. That was at some moment between the begin of
// the round it answers and its arrival, so two answers a minute apart bound how fast that clock
// goes by this one, whatever the network did. If it is certain that they differ by more than half
// of what leases allow, the peer's answers support no lease. If this node's own clock is the wrong
// one, that is true of all peers: there is no lease, and reads ask a quorum.

#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

#define MILLION 1000000

// Two readings of the clocks may be that far apart; the guard of a lease covers it.
enum { SUSPEND_NOISE_NS = 1 * MILLION };

void raft_clock_note_suspended (raft_core_t *self, const raft_event_t *event)
{
    int64_t more_ns = event->suspended_ns - self->suspended_ns;
    if (event->kind != RAFT_EVENT_START && more_ns < SUSPEND_NOISE_NS) {
        return;
    }
    self->suspended_ns = event->suspended_ns;
    self->reads.fresh_ns = INT64_MIN;
    self->reads.asked_ns = INT64_MIN; // nobody knows how old the answer will be
    raft_replica_drop (self);
    if (self->role != RAFT_LEADER || dt_planted (DT_PLANTED_LEASE_THROUGH_SUSPEND)) {
        return;
    }
    raft_trace (self, DT_LOG_INFO,
                "giving up the lease because the machine was suspended for at least %ld ms",
                more_ns / MILLION);
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        self->lead.peers[i].clock = (raft_peer_clock_t){0};
    }
    raft_lease_begin_round (self);
    self->lead.lease_round = self->lead.round;
}

uint64_t raft_clock_shows_ns (const raft_core_t *self)
{
    return (uint64_t) (self->now_ns + self->suspended_ns);
}

static int64_t s_permitted_ppm (const raft_core_t *self)
{
    return (int64_t) self->options.clock_drift_permille * 1000 / 2;
}

// What is certain of a peer's clock that went on by `theirs` while this one did by something
// between low and high.
typedef enum { UNDECIDED, AGREES, DIFFERS } s_verdict_t;

static s_verdict_t s_judge (int64_t low_ns, int64_t high_ns, int64_t theirs_ns, int64_t ppm)
{
    int64_t low_part_ns = low_ns / MILLION * ppm;
    int64_t high_part_ns = high_ns / MILLION * ppm;
    if (theirs_ns > high_ns + high_part_ns || theirs_ns < low_ns - low_part_ns) {
        return DIFFERS;
    }
    bool agrees = theirs_ns <= low_ns + low_part_ns && theirs_ns >= high_ns - high_part_ns;
    return agrees ? AGREES : UNDECIDED;
}

static void s_note_verdict (raft_core_t *self, raft_peer_t *peer, bool off)
{
    if (off == peer->clock.off || dt_planted (DT_PLANTED_CLOCKS_NOT_COMPARED)) {
        return;
    }
    peer->clock.off = off;
    raft_trace (self, off ? DT_LOG_WARN : DT_LOG_INFO,
                "node %u's clock rate differs from this node's by %ld ppm (the limit is %ld): %s",
                peer->id, peer->clock.error_ppm, s_permitted_ppm (self),
                !off                           ? "leases rely on that node again"
                : raft_lease_has_clocks (self) ? "leases do not rely on that node"
                                               : "leases are off, so reads check with a quorum");
}

// Begin a window with an answer that came now.
static void s_begin (const raft_core_t *self, raft_peer_clock_t *clock, int64_t begun_ns,
                     uint64_t shows_ns)
{
    clock->begun_ns = begun_ns;
    clock->heard_ns = self->now_ns;
    clock->showed_ns = shows_ns;
}

void raft_clock_compare (raft_core_t *self, raft_peer_t *peer, const raft_append_reply_t *reply)
{
    const raft_lead_t *lead = &self->lead;
    if (reply->clock_ns == 0 || reply->clock_ns > INT64_MAX / 4 || reply->round == 0 ||
        reply->round > lead->round || reply->round + RAFT_ROUNDS_KEPT <= lead->round) {
        return;
    }
    raft_peer_clock_t *clock = &peer->clock;
    int64_t begun_ns = lead->round_ns[reply->round % RAFT_ROUNDS_KEPT];
    int64_t window_ns = (int64_t) self->options.clock_window_ms * MILLION;
    int64_t ppm = s_permitted_ppm (self);
    // An answer that took long says little; a window should not begin with one.
    int64_t spread_ns = clock->heard_ns - clock->begun_ns;
    bool better =
        spread_ns > window_ns / MILLION * ppm / 4 && self->now_ns - begun_ns < spread_ns / 2;
    if (clock->showed_ns == 0 || better) {
        s_begin (self, clock, begun_ns, reply->clock_ns);
        return;
    }
    int64_t low_ns = begun_ns - clock->heard_ns;
    int64_t high_ns = self->now_ns - clock->begun_ns;
    int64_t theirs_ns = (int64_t) (reply->clock_ns - clock->showed_ns);
    s_verdict_t verdict =
        low_ns < window_ns ? UNDECIDED : s_judge (low_ns, high_ns, theirs_ns, ppm);
    if (verdict != UNDECIDED) {
        int64_t middle_ns = low_ns + (high_ns - low_ns) / 2;
        clock->error_ppm = (theirs_ns - middle_ns) / (middle_ns / MILLION);
        s_note_verdict (self, peer, verdict == DIFFERS);
        s_begin (self, clock, begun_ns, reply->clock_ns);
    }
}
