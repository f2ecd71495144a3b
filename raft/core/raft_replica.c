// Read leases for replicas: followers and observers that serve linearizable reads without asking the
// leader [RL-1 to 9].
//
// A busy replica requests a lease in the read index request that it has to send anyway. While it
// holds the lease, the leader commits no entry that the replica lacks. The replica's applied state
// is therefore current, unless it has acknowledged an entry that it does not yet know to be
// committed; in that case it asks the leader as usual. A replica with few reads requests no lease,
// so writes wait only for a quorum.
//
// The replica counts its lease from the moment it sent the request, on its own clock. The leader
// counts from its later reply, and adds a margin where the replica subtracts one. So the replica
// stops serving reads before the leader stops waiting for it.
//
// No replica's lease outlasts the leader's own lease, so all of them have expired before the next
// leader is elected, whichever version that node runs. The voters ensure this by their promise not
// to vote. The leader has made no such promise, so it does not vote before raft_replica_until_ns.

#include "base/dt_assert.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

enum {
    LEASE_PERMILLE = 400, // The length of a lease, in thousandths of the leader's.
    RENEW_PART = 3,       // A lease is renewed when a third of it has passed.
    WINDOW_PART = 4,      // Reads are counted in windows of a quarter of a lease.
};

static int64_t s_lease_ns (const raft_core_t *self)
{
    return (int64_t) raft_lease_offer_ms (self) * 1000 * LEASE_PERMILLE;
}

static int64_t s_guard_ns (const raft_core_t *self)
{
    return (int64_t) self->options.lease_guard_ms * 1000000;
}

static bool s_is_allowed (const raft_core_t *self)
{
    return self->settings.values[GROUP_SETTING_READ_LEASE] == GROUP_READ_LEASE_YES;
}

// --- a replica -----------------------------------------------------------------------------------

void raft_replica_start (raft_core_t *self)
{
    // Before it restarted, this node may have acknowledged every entry on its disk, and the leader
    // of the same term still counts those acknowledgements. If the log is under repair, the node
    // may also have acknowledged entries that it has lost, so no upper bound is known [RL-4].
    raft_replica_t *replica = &self->replica;
    replica->until_ns = INT64_MIN;
    replica->window_ns = self->now_ns;
    replica->former_term = self->hard_state.term;
    replica->former = self->repair_until > 0 ? UINT64_MAX : raft_log_last (self->log);
}

void raft_replica_drop (raft_core_t *self)
{
    // Replies to requests already sent are voided too. Otherwise a delayed grant could restore a
    // lease that the leader has since revoked and no longer waits for [RL-6].
    self->replica.until_ns = INT64_MIN;
    self->replica.renews = false;
    self->replica.void_upto = self->reads.asked;
    dt_assert (raft_replica_holds_until_ns (self) == INT64_MIN);
}

void raft_replica_note_config (raft_core_t *self)
{
    // This runs before the node acknowledges the configuration entry, and the entry is not committed
    // without a lease holder. So the lease is gone by the time the change takes effect [RL-7].
    const raft_config_t *config = raft_core_config_now (self);
    // The leader stops sending entries to a removed node, which would then serve stale data.
    bool removed = !raft_config_is_member (config, self->options.node_id);
    // A sole voter can restart and elect itself at once. No other voter's promise would delay its
    // first write until this lease has expired.
    bool has_sole_voter = raft_config_is_sole_voter (config, config->voters.ids[0]);
    if (removed || has_sole_voter) {
        raft_replica_drop (self);
    }
}

// Every write waits for every lease holder, so only a replica with many reads should hold a lease.
// A busy window counts for the window that directly follows it, but not after a longer pause.
void raft_replica_note_read (raft_core_t *self)
{
    raft_replica_t *replica = &self->replica;
    int64_t window_ns = s_lease_ns (self) / WINDOW_PART;
    int64_t passed_ns = self->now_ns - replica->window_ns;
    if (passed_ns >= window_ns) {
        replica->wants =
            replica->reads >= self->options.replica_reads_min && passed_ns < 2 * window_ns;
        replica->window_ns = self->now_ns;
        replica->reads = 0;
    }
    replica->reads++;
    replica->wants = replica->wants || replica->reads >= self->options.replica_reads_min;
}

// Whether this node is a follower or observer whose log and state can be trusted for reads.
static bool s_is_intact_follower (const raft_core_t *self)
{
    // While a snapshot is being installed, the state machine is about to be replaced.
    bool installing = self->install.index > 0;
    // A log under repair has lost entries that this node may have acknowledged. A read would miss
    // writes that the leader committed on the strength of those acknowledgements.
    bool repairing = self->repair_until > 0;
    // A diverged state machine gives wrong answers even when it has applied every entry.
    bool diverged = self->astray.at > 0;
    return self->role == RAFT_FOLLOWER && !installing && !repairing && !diverged;
}

bool raft_replica_wants (const raft_core_t *self)
{
    // A node that stopped with a fresh lease would block all writes until the lease expired.
    return self->replica.wants && s_is_allowed (self) && !self->stopping &&
           s_is_intact_follower (self);
}

raft_index_t raft_replica_told (const raft_core_t *self)
{
    const raft_replica_t *replica = &self->replica;
    // A leader forgets all acknowledgements when its term ends, so those sent before a restart
    // matter only while the term is the same [RL-4].
    bool same_term = replica->former_term == self->hard_state.term;
    return same_term && replica->former > self->acked ? replica->former : self->acked;
}

int64_t raft_replica_holds_until_ns (const raft_core_t *self)
{
    // Before the grant, the leader committed entries without waiting for this node. The lease is
    // usable only once the node has them all, or a read could miss a completed write [RL-2].
    bool has_earlier_commits = self->acked >= self->replica.from;
    return s_is_intact_follower (self) && has_earlier_commits ? self->replica.until_ns : INT64_MIN;
}

bool raft_replica_serves (raft_core_t *self)
{
    raft_replica_t *replica = &self->replica;
    if (self->now_ns >= raft_replica_holds_until_ns (self)) {
        return false;
    }
    dt_assert (self->role == RAFT_FOLLOWER);
    dt_assert (self->now_ns < replica->until_ns);
    bool renewal_due = self->now_ns - replica->asked_ns >= s_lease_ns (self) / RENEW_PART;
    replica->renews = replica->renews || (renewal_due && raft_replica_wants (self));

    // The leader may have committed any entry that this node acknowledged, and answered the writer,
    // before this node hears of the commit. A read must not be served without such an entry [RL-4].
    raft_index_t acknowledged = raft_replica_told (self);
    dt_assert (acknowledged >= replica->from);
    // During a replay, entries count as handed over although the state machine lacks them still.
    return acknowledged <= self->handed && !raft_commit_replays (self);
}

void raft_replica_granted (raft_core_t *self, const raft_read_reply_t *reply)
{
    raft_replica_t *replica = &self->replica;
    const raft_reads_t *reads = &self->reads;
    // Only the send time of the latest request is kept. Counting an older request's lease from that
    // time would let it run longer than the leader waits.
    bool answers_latest = reply->sequence == reads->asked;
    // The lease was dropped after this request was sent: see raft_replica_drop.
    bool voided = reply->sequence <= replica->void_upto;
    // If the machine was suspended since the request, the clock has missed an unknown time.
    bool send_time_known = reads->asked_ns != INT64_MIN;
    if (reply->lease_ms == 0 || !answers_latest || voided || !send_time_known) {
        return;
    }
    // The lease counts from the request, which certainly precedes the grant. Counted from the
    // reply's arrival, a reply delayed in the network would extend it past the leader's wait [RL-1].
    dt_assert (reads->asked_ns <= self->now_ns);
    int64_t lease_ns = (int64_t) reply->lease_ms * 1000000;
    replica->asked_ns = reads->asked_ns;
    replica->until_ns = replica->asked_ns +
                        lease_ns / 1000 * (1000 - (int64_t) self->options.clock_drift_permille) -
                        s_guard_ns (self);
    replica->from = reply->index;
    if (dt_planted (DT_PLANTED_REPLICA_FROM_RECEIPT)) {
        replica->until_ns = self->now_ns + lease_ns;
    }
}

// --- its leader ----------------------------------------------------------------------------------

static bool s_holds (const raft_core_t *self, const raft_peer_t *peer)
{
    return self->now_ns < peer->reader.until_ns;
}

// How long a lease holder may lag behind the quorum before it counts as late.
static int64_t s_lag_max_ns (const raft_core_t *self)
{
    return (int64_t) self->options.heartbeat_ms * 1000000 / 2;
}

// Whether this leader can guarantee, until until_ns, that nothing is committed without a holder.
static bool s_leader_may_grant (const raft_core_t *self, int64_t until_ns)
{
    // A new leader does not know the commit index until it has committed an entry of its own term.
    // A lease granted earlier could start below writes that the previous leader completed.
    bool knows_commit = self->ready;
    // A leader that stops or transfers leadership must first wait for all leases to end. Each new
    // lease would delay the handover again [RL-9].
    bool handing_over = self->stopping || self->transfer.to != 0;
    // A diverged leader leads only to bring the others up to date, and serves no reads.
    bool diverged = self->astray.at > 0;
    // A replica drops its lease when it appends a configuration that rules the lease out. A grant
    // made while that entry is uncommitted could arrive afterwards and outlive the change [RL-7].
    bool config_committed = raft_config_stack_latest (self->configs)->index <= self->commit;
    // A sole voter can restart and elect itself at once, having forgotten the leases it granted.
    bool sole_voter = raft_core_is_alone (self);
    if (!knows_commit || handing_over || diverged || !config_committed || sole_voter) {
        return false;
    }
    // The next leader knows nothing of this lease and commits without its holder. So the lease must
    // end within the leader's own, during which no other node can be elected [RL-5].
    return until_ns <= raft_lease_until_ns (self);
}

// Whether a peer can be trusted to serve correct reads, and to stop when its lease ends.
static bool s_peer_is_trusted (const raft_core_t *self, const raft_peer_t *peer)
{
    // A removed peer is soon forgotten, and writes would then no longer wait for it [RL-7].
    bool member = !peer->leaving;
    // A peer under repair has lost entries that its match index may still cover.
    bool log_intact = !peer->repairing;
    // A diverged peer gives wrong answers. Either side may be the first to know of the divergence.
    bool state_intact = peer->astray == 0 && !peer->waits_for_state;
    // If the peer's clock drifts more than the margin allows, the peer could still serve reads after
    // the leader has stopped waiting for it.
    bool clock_trusted = !peer->clock.off;
    // A peer whose version is too old cannot apply the group's entries, so it would block writes.
    bool version_fits = !raft_level_is_outdated (self, peer);
    return member && log_intact && state_intact && clock_trusted && version_fits;
}

// Whether writes can wait for a peer without becoming slow [RL-8].
static bool s_peer_keeps_up (const raft_core_t *self, const raft_peer_t *peer)
{
    // A peer that is being probed, needs a snapshot or lacks committed entries would block the next
    // write for as long as it takes to catch up.
    bool caught_up = peer->state == RAFT_PEER_PIPELINE && peer->match >= self->commit;
    // A peer with a slow disk or link must first acknowledge an entry in time. Otherwise it would
    // regain its lease in every pause and delay the next write again.
    return caught_up && !peer->reader.late;
}

// Whether a peer may be given a lease now, for which the leader would wait until until_ns.
static bool s_may_grant (const raft_core_t *self, const raft_peer_t *peer, int64_t until_ns)
{
    // The peer's confirmation of a revocation ends the leader's wait. If a new lease were granted
    // meanwhile, that confirmation would end the wait for a lease that the peer still uses.
    bool revoking = peer->reader.revoked > 0;
    return s_is_allowed (self) && !revoking && s_leader_may_grant (self, until_ns) &&
           s_peer_is_trusted (self, peer) && s_peer_keeps_up (self, peer);
}

uint32_t raft_replica_grant (raft_core_t *self, raft_node_id_t id)
{
    raft_peer_t *peer = self->role == RAFT_LEADER ? raft_peers_find (self, id) : NULL;
    if (!peer) {
        return 0;
    }
    peer->reader.asks = true;
    // The reply carries whole milliseconds. The leader adds the margins for drift that the replica
    // subtracts, so it waits long enough even if its clock is fast and the replica's is slow.
    int64_t lease_ns = s_lease_ns (self) / 1000000 * 1000000;
    int64_t until_ns = self->now_ns + s_guard_ns (self) +
                       lease_ns / 1000 * (1000 + (int64_t) self->options.clock_drift_permille);
    if (!s_may_grant (self, peer, until_ns)) {
        return 0;
    }
    // A renewal never shortens the wait: the reply may be lost, and the old lease then stays in use.
    dt_assert (until_ns >= peer->reader.until_ns);
    peer->reader.until_ns = until_ns;
    dt_assert (s_holds (self, peer));
    dt_assert (until_ns - self->now_ns > lease_ns);
    dt_assert (raft_replica_until_ns (self) >= until_ns);
    return (uint32_t) (lease_ns / 1000000);
}

// Every holder counts, including observers and peers that are being removed. If an entry were
// committed without one of them, a client could complete a write and then read the old value from
// that holder [RL-3].
raft_index_t raft_replica_cap (const raft_core_t *self, raft_index_t match)
{
    dt_assert (self->role == RAFT_LEADER);
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (!s_holds (self, peer) || peer->match >= match ||
            (dt_planted (DT_PLANTED_REPLICA_NO_VOTER) &&
             !raft_config_is_voter (raft_core_config_now (self), peer->id)) ||
            (dt_planted (DT_PLANTED_REPLICA_REMOVED_EARLY) && peer->leaving)) {
            continue;
        }
        match = peer->match;
    }
    return match;
}

void raft_replica_on_reply (raft_peer_t *peer, const raft_append_reply_t *reply)
{
    raft_reader_t *reader = &peer->reader;
    // Every append from round `revoked` on tells the peer to drop its lease before it replies. A
    // reply to an earlier round proves nothing: the peer may have sent it while it still served reads.
    if (reader->revoked > 0 && reply->round >= reader->revoked) {
        reader->until_ns = INT64_MIN;
        reader->revoked = 0;
    }
}

// Decide whether a peer is late [RL-8]. One entry is timed at a time: from the moment a quorum has
// it until the peer has it. A late peer stays late until it acknowledges a later entry in time.
static void s_measure (const raft_core_t *self, raft_peer_t *peer)
{
    raft_reader_t *reader = &peer->reader;
    if (reader->awaited) {
        bool has = peer->match >= reader->due;
        bool overdue = self->now_ns - reader->due_ns >= s_lag_max_ns (self);
        reader->late = overdue || (reader->late && !has);
        reader->awaited = !has;
        if (has && reader->late) {
            // Entries that reached a quorum meanwhile were not timed. If the peer already has them,
            // that does not show that it was fast.
            reader->due = self->lead.agreed;
        }
    }
    if (!reader->awaited && self->lead.agreed > reader->due) {
        reader->due = self->lead.agreed;
        reader->due_ns = self->now_ns;
        reader->awaited = peer->match < reader->due;
        reader->late = reader->late && reader->awaited;
    }
    dt_assert (!reader->awaited || peer->match < reader->due);
    dt_assert (reader->awaited || reader->due >= self->lead.agreed);
}

void raft_replica_settle (raft_core_t *self)
{
    for (uint32_t i = 0; self->role == RAFT_LEADER && i < self->lead.peers_count; i++) {
        raft_peer_t *peer = &self->lead.peers[i];
        raft_reader_t *reader = &peer->reader;
        if (!reader->asks) {
            continue;
        }
        s_measure (self, peer);
        if (!s_holds (self, peer)) {
            reader->revoked = 0; // An expired lease needs no confirmation.
        } else if (reader->revoked == 0 && (reader->late || self->transfer.to != 0)) {
            // A late holder delays every write [RL-8]. A transfer elects the next leader without
            // waiting for the voters' promises, so no lease may be left by then [RL-9].
            raft_trace (self, DT_LOG_DEBUG, "revoking the read lease of node %u: %s", peer->id,
                        reader->late ? "that node is delaying writes"
                                     : "leadership is being transferred");
            // A new round tells replies to the revocation apart from those already in flight. The
            // leader keeps waiting for the peer until such a reply arrives or the lease expires.
            raft_lease_begin_round (self);
            reader->revoked = self->lead.round;
            dt_assert (reader->revoked > 0);
            dt_assert (peer->owed);
        }
    }
}

int64_t raft_replica_until_ns (const raft_core_t *self)
{
    int64_t until_ns = INT64_MIN;
    for (uint32_t i = 0; i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        until_ns = peer->reader.until_ns > until_ns ? peer->reader.until_ns : until_ns;
    }
    return until_ns;
}

// A holder that has crashed sends nothing that would wake the leader. Without a timer for the moment
// it becomes late or its lease expires, a blocked write or transfer would wait for the next event.
int64_t raft_replica_deadline_ns (const raft_core_t *self)
{
    int64_t deadline_ns = RAFT_NEVER_NS;
    for (uint32_t i = 0; self->role == RAFT_LEADER && i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        bool awaited = peer->match < self->lead.agreed || self->transfer.to != 0;
        if (!s_holds (self, peer) || !awaited) {
            continue;
        }
        int64_t late_ns = peer->reader.due_ns + s_lag_max_ns (self);
        bool judged = peer->reader.late || !peer->reader.awaited;
        int64_t next_ns =
            judged || late_ns > peer->reader.until_ns ? peer->reader.until_ns : late_ns;
        deadline_ns = next_ns < deadline_ns ? next_ns : deadline_ns;
    }
    return deadline_ns;
}
