// What a leader does about stalled disks [LEASE-6].
//
// An election helps only if other nodes can write. While too many of them say that they cannot, the
// leader stays, so that writes continue as soon as the disks do.
//
// A follower notices a stall only when it has something to write. A leader whose own disk stalls
// therefore appends an empty entry. If a quorum stores that, the leader hands over, which spares the
// group an election timeout.
//
// A stalled state machine gets the same test, but another voter has to apply the entry. None does during
// a command that is slow on all replicas. The stalled replica still votes and stores entries.

#include "raft/core/raft_internal.h"
#include "raft/core/raft_quorum.h"

// A follower needs one election timeout to notice its own stall, and then has to report it.
enum { VERDICT_TIMEOUTS = 2 };

// For so long without a leader, a voter with a stalled machine leaves the election to the others.
enum { BARRED_TIMEOUTS = 10 };

// A silent voter counts, because it may be cut off from this node only.
static bool s_others_may_write (const raft_core_t *self)
{
    const raft_node_list_t nobody = {0};
    raft_node_list_t able = {0};
    const raft_config_t *config = raft_core_config_now (self);
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (!peer->leaving && !(peer->is_stalled && raft_peer_is_active (self, peer))) {
            raft_node_list_add (&able, peer->id);
        }
    }
    return raft_quorum_votes (config, &able, &nobody) == RAFT_VOTE_WON;
}

// Whether a leader whose own disk stalls has to step down now.
static bool s_must_leave (raft_core_t *self, bool others_may_write, raft_effects_t *effects)
{
    raft_stall_t *stall = &self->lead.stall;
    const int64_t timeout_ns = raft_core_promise_ns (self);
    if (stall->leave_ns == 0) {
        const raft_index_t last = raft_log_last (self->log);
        if (stall->index != last || self->durable == last) { // One test must not cause the next.
            raft_propose_noop (self, effects);
        }
        stall->index = raft_log_last (self->log);
        stall->since_ns = self->now_ns;
        stall->is_handing_over = false;
    }
    if (stall->leave_ns == 0 || !others_may_write) {
        stall->leave_ns = self->now_ns + VERDICT_TIMEOUTS * timeout_ns;
    } else if (self->lead.agreed >= stall->index) {
        // Disks that paused together do not resume at the same instant. This one gets as long again
        // as the others have needed.
        const int64_t leave_ns = self->now_ns + (self->now_ns - stall->since_ns);
        stall->leave_ns = leave_ns < stall->leave_ns ? leave_ns : stall->leave_ns;
    }
    if (self->now_ns < stall->leave_ns) {
        return false;
    }
    if (!stall->is_handing_over && self->lead.agreed >= stall->index) {
        stall->is_handing_over = true;
        raft_transfer_to_heir (self, "disk stalls");
    }
    return !stall->is_handing_over || self->transfer.to == 0;
}

const char *raft_stall_settle (raft_core_t *self, raft_effects_t *effects)
{
    raft_stall_t *stall = &self->lead.stall;
    const int64_t timeout_ns = raft_core_promise_ns (self);
    const int64_t unconfirmed_ns = self->now_ns - raft_lease_quorum_heard_ns (self);
    const bool stalls = raft_lease_disk_stalls (self);
    const bool must_wait =
        (stalls || unconfirmed_ns >= timeout_ns) && !self->stopping && !s_others_may_write (self);
    stall->no_other_ns = must_wait ? self->now_ns : stall->no_other_ns;
    // As between two leaders, nobody can renew a lease. A new leader's timeouts count from the same
    // moment as its time, and must run out first.
    stall->stops_time = must_wait && self->now_ns - self->lead.since_ns >= timeout_ns;
    if (unconfirmed_ns >= timeout_ns && self->now_ns - stall->no_other_ns >= timeout_ns) {
        return "no quorum answers";
    }
    if (!stalls) {
        stall->leave_ns = 0;
        return NULL;
    }
    const bool can_test = !self->stopping && !self->disk_full;
    return !can_test || s_must_leave (self, !must_wait, effects) ? "the disk stalls" : NULL;
}

void raft_core_set_machine_stalled (raft_core_t *self, bool is_stalled)
{
    self->machine_stalled = is_stalled;
}

// A voter with the longest log may be the only one that can win. It then passes the log on, and hands over.
bool raft_stall_bars_campaign (const raft_core_t *self)
{
    return self->machine_stalled && !raft_core_is_alone (self) &&
           (self->leader != 0 ||
            self->now_ns - self->barred_ns < BARRED_TIMEOUTS * raft_core_promise_ns (self));
}

static void s_test_machines (raft_core_t *self, raft_effects_t *effects)
{
    raft_sleep_wake (self, "the state machine stalls");
    if (!self->stopping && !self->disk_full) {
        raft_propose_noop (self, effects);
    }
    self->lead.machine_stall =
        (raft_stall_t){.index = raft_log_last (self->log), .since_ns = self->now_ns};
}

void raft_stall_settle_machine (raft_core_t *self, raft_effects_t *effects)
{
    raft_stall_t *stall = &self->lead.machine_stall;
    if (!self->machine_stalled || self->leader != 0) {
        self->barred_ns = self->now_ns;
    }
    if (!self->machine_stalled || self->role != RAFT_LEADER || raft_core_is_alone (self)) {
        stall->index = 0;
        return;
    }
    if (self->transfer.to != 0) {
        return;
    }
    if (stall->index == 0 ||
        stall->is_handing_over) { // A voter that did not take over may stall too.
        s_test_machines (self, effects);
    } else if (stall->leave_ns == 0 && raft_transfer_has_heir (self)) {
        stall->leave_ns = self->now_ns + (self->now_ns - stall->since_ns) +
                          VERDICT_TIMEOUTS * raft_core_promise_ns (self);
    } else if (stall->leave_ns != 0 && self->now_ns >= stall->leave_ns) {
        stall->is_handing_over = true;
        raft_transfer_to_heir (self, "state machine stalls");
    }
}
