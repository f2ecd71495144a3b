// The group's own time: what temporary nodes, sessions and locks live by.
//
// It stands in the entries, runs by the leader's monotonic clock and goes on where the last leader
// left it. The last entry says that roughly only: a group may be idle for hours. So a leader tells
// its time in every message, and whoever leads next goes on from the newest it heard. What passes
// between two leaders counts for nobody, since nobody could have renewed anything meanwhile.
//
// What was heard counts for the log it was heard with, and no other. Say A leads, its time is
// ahead of what C knows, and B hears it. A dies; C leads from what it knows, and a client puts a
// key with 15 s to live. If B led next and went on from what it had heard of A, C's entry would be
// old as soon as it was written. But B has C's entry, or it could not win, and with it C's time.
//
// So for any two entries of a log the later one's time is ahead by no more than has passed between
// them: nothing ends early, whoever leads. A follower's own clock adds nothing while it is awake
// (the leader may be gone); a heartbeat is all that a change of leaders loses.
//
// A process that starts has heard nothing. Its host gives it the time that the last process knew
// (docs/design/raft.md), and voters tell it theirs. These times, too, count only with the same last entry.

#include "base/dt_hash.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"

uint64_t raft_time_ms (const raft_core_t *self)
{
    int64_t since_ns = dt_planted (DT_PLANTED_CLUSTER_TIME_FROM_BOOT) ? 0 : self->lead.since_ns;
    uint64_t passed_ms = (uint64_t) (self->now_ns - since_ns) / 1000000;
    uint64_t time_ms = self->lead.since_cluster_ms + passed_ms;
    uint64_t last_ms = raft_log_cluster_time_ms (self->log);
    return time_ms > last_ms ? time_ms : last_ms;
}

// Whether what was heard was heard with the log as it is now.
static bool s_counts (const raft_core_t *self)
{
    const raft_time_heard_t *heard = &self->time_heard;
    return heard->cluster_ms > 0 && ((heard->last == raft_log_last (self->log) &&
                                      heard->last_term == raft_log_last_term (self->log)) ||
                                     dt_planted (DT_PLANTED_TIME_OF_ANOTHER_LOG));
}

static void s_note (raft_core_t *self, uint64_t cluster_ms)
{
    if (s_counts (self) && self->time_heard.cluster_ms >= cluster_ms) {
        return; // a late message
    }
    self->time_heard = (raft_time_heard_t){
        .cluster_ms = cluster_ms,
        .last = raft_log_last (self->log),
        .last_term = raft_log_last_term (self->log),
        .at_ns = self->now_ns,
    };
}

void raft_time_hear (raft_core_t *self, uint64_t cluster_ms)
{
    // Entries that the leader does not have, or not yet, may be of another leader's time.
    if (cluster_ms > 0 && self->verified >= raft_log_last (self->log)) {
        s_note (self, cluster_ms);
    }
}

void raft_time_note_slept (raft_core_t *self)
{
    if (!s_counts (self)) {
        return;
    }
    // The leader's node was heard until an election timeout ago, or this one would have been told.
    int64_t led_ns = self->now_ns - self->time_heard.at_ns -
                     raft_core_slow_ns (self, raft_core_promise_ns (self));
    if (led_ns > 0) {
        int64_t least_ns = led_ns / 1000 * (1000 - self->options.clock_drift_permille);
        s_note (self, self->time_heard.cluster_ms + (uint64_t) least_ns / 1000000);
    }
}

void raft_time_note_led (raft_core_t *self)
{
    // One that was cut off led nobody since it heard a quorum last.
    int64_t heard_ns = raft_lease_quorum_heard_ns (self); // INT64_MAX for a sole voter
    int64_t led_ns = (heard_ns < self->now_ns ? heard_ns : self->now_ns) - self->lead.since_ns;
    if (led_ns > 0) {
        uint64_t led_ms = self->lead.since_cluster_ms + (uint64_t) led_ns / 1000000;
        uint64_t last_ms = raft_log_cluster_time_ms (self->log);
        s_note (self, led_ms > last_ms ? led_ms : last_ms);
    }
}

uint64_t raft_core_time_ms (const raft_core_t *self)
{
    if (self->role == RAFT_LEADER) {
        return raft_time_ms (self);
    }
    uint64_t last_ms = raft_log_cluster_time_ms (self->log);
    if (!s_counts (self)) {
        return last_ms;
    }
    // While somebody leads, the time goes on between two messages of his.
    int64_t since_ns = self->leader ? self->now_ns - self->time_heard.at_ns : 0;
    uint64_t time_ms = self->time_heard.cluster_ms + (uint64_t) since_ns / 1000000;
    return time_ms > last_ms ? time_ms : last_ms;
}

uint64_t raft_time_begin_ms (const raft_core_t *self)
{
    uint64_t last_ms = raft_log_cluster_time_ms (self->log);
    bool newer = s_counts (self) && self->time_heard.cluster_ms > last_ms &&
                 !dt_planted (DT_PLANTED_TIME_STANDS_STILL);
    return newer ? self->time_heard.cluster_ms : last_ms;
}

// The entry's time tells apart the logs of two groups that had the same id.
uint64_t raft_time_position (raft_index_t index, raft_term_t term, uint64_t entry_ms)
{
    return dt_hash_mix (dt_hash_mix (dt_hash_mix (index) + term) + entry_ms) | 1;
}

static uint64_t s_position (const raft_core_t *self)
{
    return raft_time_position (raft_log_last (self->log), raft_log_last_term (self->log),
                               raft_log_cluster_time_ms (self->log));
}

void raft_time_adopt (raft_core_t *self, uint64_t position, uint64_t cluster_ms)
{
    if (position == s_position (self)) {
        s_note (self, cluster_ms);
    }
}

void raft_time_tell_candidate (const raft_core_t *self, raft_vote_reply_t *reply)
{
    if (s_counts (self)) {
        reply->cluster_time_ms = self->time_heard.cluster_ms;
        reply->time_position = s_position (self);
    }
}

raft_time_state_t raft_core_time_state (const raft_core_t *self)
{
    raft_time_state_t state = {.at_ns = self->now_ns};
    if (self->due_ms == 0 || self->role == RAFT_FAILED) {
        return state;
    }
    // What was heard under an earlier leader has stood still since, for nobody knows how long.
    const bool is_led = self->leader != 0 && s_counts (self) &&
                        raft_log_last_term (self->log) == self->hard_state.term;
    state.is_running = self->role == RAFT_LEADER || is_led;
    if (self->durable == raft_log_last (self->log)) {
        state.position = s_position (self);
        state.entry_ms = raft_log_cluster_time_ms (self->log);
        state.time_ms = state.is_running ? raft_core_time_ms (self) : raft_time_begin_ms (self);
    }
    state.is_running &= !self->lead.stall.stops_time;
    return state;
}
