// Reads: which entry an answer must have seen, and when the machine may give it.
//
// A leader answers by its lease, or once a quorum has confirmed a round begun after the read
// arrived [RAFT-12]. Any other node asks the leader, one question for all reads that wait; a
// question confirms only reads that arrived before it was sent. A leader waits until an entry of
// its own term is committed [RAFT-11]. The only voter needs neither lease nor round: nobody else
// can have committed anything.
//
// The read before a backup also waits for an entry that has the group's present time (docs/design/raft.md).

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

static void s_answer_host (void *request, int rc, raft_index_t index, raft_effects_t *effects)
{
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_READ);
    effect->read.request = request;
    effect->read.rc = rc;
    effect->read.index = rc == 0 ? index : 0;
}

static void s_answer_peer (raft_core_t *self, const raft_pending_read_t *read, int rc,
                           raft_effects_t *effects)
{
    if (!raft_core_term_durable (self)) {
        return; // it asks again
    }
    raft_read_reply_t *reply =
        &raft_core_send (self, read->node, RAFT_MESSAGE_READ_REPLY, effects)->read_reply;
    reply->sequence = read->sequence;
    reply->index = rc == 0 ? read->index : 0;
    reply->last = self->role == RAFT_LEADER ? raft_log_last (self->log) : 0;
    reply->rc = rc;
    reply->lease_ms = rc == 0 && read->wants_lease ? raft_replica_grant (self, read->node) : 0;
    if (reply->lease_ms > 0 && self->commit > reply->index) {
        reply->index = self->commit; // what was committed without it [RL-2]
    }
}

// The entry that a read waits for. The offset only grows, so an old one makes a read wait too long but
// never too little.
raft_index_t raft_read_needed (const raft_core_t *self, const raft_pending_read_t *read)
{
    const uint64_t offset = self->reads.index_offset;
    return read->min_index > offset && read->min_index - offset > read->index
               ? read->min_index - offset
               : read->index;
}

void raft_read_note_offset (raft_core_t *self, uint64_t index_offset)
{
    if (index_offset != self->reads.index_offset) {
        self->reads.index_offset = index_offset;
        self->reads.lowest_index = 0; // Every read that waits is looked at again.
    }
}

static void s_answer (raft_core_t *self, const raft_pending_read_t *read, int rc,
                      raft_effects_t *effects)
{
    if (rc != 0 && read->bounded && rc != DT_ERR_TIMEOUT && rc != DT_ERR_STOPPING) {
        rc = DT_ERR_TOO_STALE;
    }
    if (read->node != 0) {
        s_answer_peer (self, read, rc, effects);
    } else {
        s_answer_host (read->request, rc, raft_read_needed (self, read), effects);
    }
}

// Put a read in its place among those that wait.
static void s_wait (raft_core_t *self, const raft_pending_read_t *read)
{
    raft_reads_t *reads = &self->reads;
    raft_pending_read_t kept = *read;
    if (reads->count == reads->capacity) {
        reads->capacity = reads->capacity ? reads->capacity * 2 : 16;
        reads->items = dt_realloc (reads->items, reads->capacity * sizeof reads->items[0]);
    }
    reads->items[reads->count++] = kept;
    if (kept.stage != RAFT_STAGE_APPLY) {
        reads->unconfirmed++;
    } else if (raft_read_needed (self, &kept) < reads->lowest_index) {
        reads->lowest_index = raft_read_needed (self, &kept);
    }
    if (kept.deadline_ns < reads->nearest_deadline_ns) {
        reads->nearest_deadline_ns = kept.deadline_ns;
    }
}

// Whether the machine has, or gets before the answer, everything up to an index.
static bool s_is_served (const raft_core_t *self, raft_index_t index)
{
    return index <= (raft_commit_replays (self) ? self->applied : self->handed) &&
           !self->install.begun;
}

// --- what a read has to wait for -----------------------------------------------------------------

enum { ALONE_TIMEOUTS = 10 }; // who finds no leader for so long may be the only node that is left

// Whether this node may have answered from a later state before it was started, or has none yet.
//
// All it can have shown is in the log that it found. How far that is committed a note on disk says
// that is up to a second old, and the leader for sure. Where there is none, what is known to be
// committed is worth more than nothing, be the last second of a crash missing.
static bool s_may_go_back (const raft_core_t *self)
{
    if (dt_planted (DT_PLANTED_STALE_GOES_BACK)) {
        return false;
    }
    raft_index_t there = raft_commit_replays (self) ? self->applied : self->handed;
    if (there == 0 || raft_commit_replays (self) || self->repair_until > 0) {
        return true;
    }
    bool alone = self->leader == 0 && !raft_core_is_alone (self) &&
                 self->now_ns - self->begun_ns >= ALONE_TIMEOUTS * raft_core_promise_ns (self);
    return there < self->shown && !alone;
}

// How old this node's state may be at most, by its own clock; INT64_MAX: not known.
static int64_t s_age_ns (const raft_core_t *self)
{
    const raft_reads_t *reads = &self->reads;
    bool known = reads->fresh_ns != INT64_MIN && s_is_served (self, reads->fresh_index);
    return known ? self->now_ns - reads->fresh_ns : INT64_MAX;
}

void raft_read_note_led (raft_core_t *self)
{
    // Nobody else had committed anything when the last round that a quorum confirmed began.
    const raft_lead_t *lead = &self->lead;
    uint64_t round = raft_lease_confirmed (self);
    if (self->ready && round > 0 && round >= lead->lease_round &&
        round + RAFT_ROUNDS_KEPT > lead->round) {
        self->reads.fresh_index = self->commit;
        self->reads.fresh_ns = lead->round_ns[round % RAFT_ROUNDS_KEPT];
    }
}

static void s_stage_at_leader (raft_core_t *self, raft_pending_read_t *read)
{
    const raft_lead_t *lead = &self->lead;
    raft_index_t index = self->commit > lead->own_first ? self->commit : lead->own_first;
    if (dt_planted (DT_PLANTED_NO_NOOP)) {
        index = self->commit;
    }
    index = lead->risen > index ? lead->risen : index;
    read->index = index > read->index ? index : read->index;
    if (raft_core_is_alone (self) || (read->lease_will_do && raft_lease_holds (self))) {
        read->stage = RAFT_STAGE_APPLY;
        return;
    }
    read->stage = RAFT_STAGE_ROUND;
    read->number = lead->round + 1;
    if (dt_planted (DT_PLANTED_READ_ROUND_REUSED)) {
        read->number = lead->read_round; // of those who asked before
    }
}

// 0 and the stage the read begins in, or why it is refused.
static int s_stage (raft_core_t *self, const raft_event_t *event, raft_pending_read_t *read,
                    const char **why)
{
    bool stale = event->read.mode == RAFT_READ_STALE;
    if (self->role == RAFT_FAILED) {
        *why = "the group failed here";
        return raft_core_failed_rc (self);
    }
    if (self->stopping) {
        *why = "stopping";
        return DT_ERR_STOPPING;
    }
    if (self->astray.at > 0) {
        *why = "this node's state has diverged";
        return DT_ERR_NOT_LEADER;
    }
    int64_t age_ns_max = (int64_t) event->read.age_ms_max * 1000000;
    read->bounded = stale && age_ns_max > 0;
    if (stale && !read->bounded && s_may_go_back (self)) {
        *why = "this node has not yet caught up to its state before the restart";
        return DT_ERR_NOT_READY;
    }
    if (stale && (!read->bounded || s_age_ns (self) <= age_ns_max)) {
        read->stage = RAFT_STAGE_APPLY;
        return 0;
    }
    if (self->role == RAFT_LEADER && raft_level_is_too_low (self)) {
        *why = "the feature level is too low";
        return read->bounded ? DT_ERR_TOO_STALE : DT_ERR_NOT_READY;
    }
    if (self->role == RAFT_LEADER) {
        s_stage_at_leader (self, read);
        return 0;
    }
    if (self->role == RAFT_FOLLOWER && read->lease_will_do && !read->wants_time) {
        raft_replica_note_read (self);
        if (raft_replica_serves (self)) {
            raft_index_t told = raft_replica_told (self);
            read->index = told > read->index ? told : read->index;
            read->stage = RAFT_STAGE_APPLY;
            return 0;
        }
    }
    if (self->role == RAFT_CANDIDATE || self->leader == 0) {
        *why = self->role == RAFT_CANDIDATE ? "campaigning" : "no leader is known";
        return read->bounded                ? DT_ERR_TOO_STALE
               : raft_retire_is_left (self) ? DT_ERR_NOT_LEADER
                                            : DT_ERR_NOT_READY;
    }
    read->stage = RAFT_STAGE_LEADER;
    read->number = self->reads.asked + 1;
    return 0;
}

// The entry may never be committed, for example if the other disks are full. So the read spends only a
// part of its time on it.
static void s_want_time (raft_core_t *self, raft_pending_read_t *read, raft_effects_t *effects)
{
    const int64_t half_ns = (read->deadline_ns - self->now_ns) / 2 + 1;
    const int64_t most_ns = raft_core_promise_ns (self);
    read->wants_time = true;
    read->last_deadline_ns = read->deadline_ns;
    read->deadline_ns = self->now_ns + (half_ns < most_ns ? half_ns : most_ns);
    read->index = raft_propose_time (self, effects);
}

// The index that a client names may never come, so such reads leave a quarter of the places to others.
static uint32_t s_reads_max (const raft_core_t *self, const raft_pending_read_t *read)
{
    const uint32_t most = self->options.reads_max;
    const raft_index_t needed = raft_read_needed (self, read);
    return needed > read->index && needed > self->commit ? most - most / 4 : most;
}

void raft_read (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    raft_pending_read_t read = {
        .request = event->read.request,
        .min_index = event->read.min_index,
        .deadline_ns = event->read.deadline_ns,
        .lease_will_do = event->read.mode != RAFT_READ_INDEX,
    };
    // A node whose disk is full would fall behind by that entry, and could give no backup at all.
    if (event->read.wants_time && !self->disk_full && read.deadline_ns > self->now_ns) {
        s_want_time (self, &read, effects);
    }
    const char *why = NULL;
    int rc = s_stage (self, event, &read, &why);
    if (rc == 0 && event->read.deadline_ns <= self->now_ns) {
        rc = DT_ERR_TIMEOUT;
        why = "its timeout had expired when it arrived";
    } else if (rc == 0 && read.stage == RAFT_STAGE_APPLY &&
               s_is_served (self, raft_read_needed (self, &read))) {
        s_answer_host (read.request, 0, raft_read_needed (self, &read), effects);
        return;
    } else if (rc == 0 && self->reads.count >= s_reads_max (self, &read)) {
        rc = DT_ERR_BUSY;
        why = "reads_max";
    }
    if (rc == 0) {
        s_wait (self, &read);
        return;
    }
    raft_trace (self, DT_LOG_DEBUG, "refuse read rc=%s mode=%d min_index=%lu: %s",
                dt_error_name (rc), (int) event->read.mode, event->read.min_index, why);
    s_answer_host (read.request, rc, 0, effects);
}

// --- between nodes -------------------------------------------------------------------------------

void raft_read_on_question (raft_core_t *self, const raft_message_t *message,
                            raft_effects_t *effects)
{
    raft_pending_read_t read = {
        .deadline_ns = self->now_ns + raft_core_promise_ns (self),
        .sequence = message->read.sequence,
        .node = message->from,
        .lease_will_do = !message->read.no_lease,
        .wants_lease = message->read.wants_lease,
    };
    int rc = 0;
    if (self->role != RAFT_LEADER || message->term != self->hard_state.term) {
        rc = DT_ERR_NOT_LEADER;
    } else if (self->stopping) {
        rc = DT_ERR_STOPPING;
    } else if (self->reads.count >= self->options.reads_max) {
        rc = DT_ERR_BUSY;
    } else if (message->read.repairs) {
        rc = DT_ERR_NOT_READY; // no quorum may be needed: perhaps there is none without the asker
    } else if (raft_origin_doubts_follower (self, message->from) || raft_level_is_too_low (self)) {
        rc = DT_ERR_NOT_READY;
    }
    if (rc != 0) {
        s_answer_peer (self, &read, rc, effects);
        return;
    }
    read.index = message->read.wants_time ? raft_propose_time (self, effects) : 0;
    s_stage_at_leader (self, &read);
    if (read.stage == RAFT_STAGE_APPLY && read.index <= self->commit) {
        s_answer_peer (self, &read, 0, effects);
    } else {
        s_wait (self, &read);
    }
}

void raft_read_on_answer (raft_core_t *self, const raft_message_t *message, raft_effects_t *effects)
{
    (void) effects;
    raft_reads_t *reads = &self->reads;
    const raft_read_reply_t *reply = &message->read_reply;
    if (message->term != self->hard_state.term || self->role != RAFT_FOLLOWER ||
        message->from != self->leader || reply->sequence > reads->asked ||
        reply->sequence <= reads->answered) {
        return;
    }
    raft_repair_note_last (self, reply->last);
    if (reply->rc != 0) {
        return; // those who wait ask again
    }
    reads->answered = reply->sequence;
    raft_replica_granted (self, reply);
    if (reply->sequence == reads->asked) {
        reads->fresh_index = reply->index;
        reads->fresh_ns = reads->asked_ns;
    }
    // What the leader names is committed; this log has it as far as it was verified [RAFT-15].
    raft_index_t commit = reply->index < self->verified ? reply->index : self->verified;
    if (commit > self->commit && self->install.index == 0) {
        self->commit = commit;
    }
    for (uint32_t i = 0; i < reads->count; i++) {
        raft_pending_read_t *read = &reads->items[i];
        if (read->stage == RAFT_STAGE_LEADER && read->number <= reply->sequence) {
            read->stage = RAFT_STAGE_APPLY;
            read->index = reply->index > read->index ? reply->index : read->index;
            reads->unconfirmed--;
            if (read->index < reads->lowest_index) {
                reads->lowest_index = read->index;
            }
        }
    }
}

// Whether there is something to ask the leader.
static bool s_has_question (const raft_core_t *self)
{
    return (self->reads.unconfirmed > 0 || self->replica.renews || raft_repair_asks (self)) &&
           self->role == RAFT_FOLLOWER && self->leader != 0;
}

// Ask the leader for all who wait, one question at a time; a lost one is asked again.
static void s_ask_leader (raft_core_t *self, raft_effects_t *effects)
{
    raft_reads_t *reads = &self->reads;
    if (!s_has_question (self) || !raft_core_term_durable (self)) {
        return;
    }
    int64_t again_ns = reads->asked_ns + (int64_t) self->options.heartbeat_ms * 1000000;
    if (reads->asked > reads->answered && self->now_ns < again_ns) {
        return;
    }
    reads->asked++;
    reads->asked_ns = self->now_ns;
    raft_read_message_t *question =
        &raft_core_send (self, self->leader, RAFT_MESSAGE_READ, effects)->read;
    question->sequence = reads->asked;
    question->repairs = raft_repair_asks (self);
    question->wants_lease = raft_replica_wants (self);
    self->replica.renews = false;
    for (uint32_t i = 0; i < reads->count; i++) {
        const raft_pending_read_t *read = &reads->items[i];
        question->no_lease =
            question->no_lease || (read->stage == RAFT_STAGE_LEADER && !read->lease_will_do);
        question->wants_time |= read->stage == RAFT_STAGE_LEADER && read->wants_time;
    }
}

// Begin a round for those who wait for one, unless one begun for others is still on its way.
static void s_ask_quorum (raft_core_t *self, uint64_t confirmed)
{
    raft_reads_t *reads = &self->reads;
    raft_lead_t *lead = &self->lead;
    if (lead->read_round > confirmed) {
        return;
    }
    for (uint32_t i = 0; i < reads->count; i++) {
        if (reads->items[i].stage == RAFT_STAGE_ROUND && reads->items[i].number > lead->round) {
            raft_lease_begin_round (self);
            lead->read_round = lead->round;
            return;
        }
    }
}

// --- settling ------------------------------------------------------------------------------------

// Begin to sort out the reads; returns how many there were.
static uint32_t s_sort_out (raft_reads_t *reads)
{
    uint32_t count = reads->count;
    reads->count = 0;
    reads->unconfirmed = 0;
    reads->lowest_index = UINT64_MAX;
    reads->nearest_deadline_ns = RAFT_NEVER_NS;
    return count;
}

// A leader's reads whose round was confirmed, or whom its lease confirms, go on.
static void s_confirm (raft_core_t *self)
{
    raft_reads_t *reads = &self->reads;
    if (reads->unconfirmed == 0 || self->role != RAFT_LEADER) {
        return;
    }
    uint64_t confirmed = raft_lease_confirmed (self);
    bool lease = raft_lease_holds (self);
    for (uint32_t i = 0; i < reads->count; i++) {
        raft_pending_read_t *read = &reads->items[i];
        if (read->stage == RAFT_STAGE_ROUND &&
            (read->number <= confirmed || (lease && read->lease_will_do))) {
            read->stage = RAFT_STAGE_APPLY;
            reads->unconfirmed--;
            if (read->index < reads->lowest_index) {
                reads->lowest_index = read->index;
            }
        }
    }
    s_ask_quorum (self, confirmed);
}

// Reads that have waited in vain for the group's time go on as ordinary ones. A follower's next
// question is then an ordinary one.
static void s_give_up_time (raft_core_t *self)
{
    raft_reads_t *reads = &self->reads;
    if (reads->nearest_deadline_ns > self->now_ns) {
        return;
    }
    uint32_t count = s_sort_out (reads);
    for (uint32_t i = 0; i < count; i++) {
        raft_pending_read_t read = reads->items[i];
        if (read.wants_time && read.deadline_ns <= self->now_ns) {
            raft_trace (self, DT_LOG_INFO,
                        "the group's time could not be written to the log, so a backup may have "
                        "the time of the last write");
            read.wants_time = false;
            read.deadline_ns = read.last_deadline_ns;
            if (self->role == RAFT_LEADER) {
                read.index = 0;
                s_stage_at_leader (self, &read);
            }
        }
        s_wait (self, &read);
    }
}

// Whether this node has left the group and has no committed entry left to apply. No more will come.
static bool s_is_abandoned (const raft_core_t *self)
{
    return self->leader == 0 && raft_retire_is_left (self) && s_is_served (self, self->commit);
}

// 0: the read goes on waiting; 1: it is served; else the error to answer with.
static int s_judge (const raft_core_t *self, const raft_pending_read_t *read)
{
    bool confirmed = read->stage == RAFT_STAGE_APPLY;
    bool served = read->node != 0 ? read->index <= self->commit
                                  : s_is_served (self, raft_read_needed (self, read));
    if (confirmed && served) {
        return 1;
    }
    // The others have continued without this follower, which takes no entries until it has space.
    const bool is_left_behind = self->disk_full && self->role == RAFT_FOLLOWER && confirmed &&
                                !read->wants_time && read->index > raft_log_last (self->log);
    if (s_is_abandoned (self) || is_left_behind) {
        return DT_ERR_NOT_LEADER;
    }
    return read->deadline_ns <= self->now_ns ? DT_ERR_TIMEOUT : 0;
}

void raft_read_settle (raft_core_t *self, raft_effects_t *effects)
{
    raft_reads_t *reads = &self->reads;
    if (reads->count == 0 && !s_has_question (self)) {
        return;
    }
    s_give_up_time (self);
    s_confirm (self);
    s_ask_leader (self, effects);
    bool peers_wait = self->role == RAFT_LEADER && reads->lowest_index <= self->commit;
    if (!s_is_served (self, reads->lowest_index) && !peers_wait &&
        reads->nearest_deadline_ns > self->now_ns && !s_is_abandoned (self) && !self->disk_full) {
        return;
    }
    uint32_t count = s_sort_out (reads);
    for (uint32_t i = 0; i < count; i++) {
        const raft_pending_read_t *read = &reads->items[i];
        int verdict = s_judge (self, read);
        if (verdict == 0) {
            s_wait (self, read);
            continue;
        }
        if (verdict < 0) {
            raft_trace (self, DT_LOG_DEBUG, "refuse read rc=%s: %s %lu", dt_error_name (verdict),
                        read->stage == RAFT_STAGE_APPLY ? "not applied in time: entry"
                                                        : "not confirmed in time: round",
                        read->stage == RAFT_STAGE_APPLY ? raft_read_needed (self, read) : read->number);
        }
        s_answer (self, read, verdict < 0 ? verdict : 0, effects);
    }
}

// Answer with rc those for whom `fails` says so.
static void s_fail (raft_core_t *self, raft_index_t first, bool unconfirmed_only, int rc,
                    raft_effects_t *effects)
{
    raft_reads_t *reads = &self->reads;
    uint32_t count = s_sort_out (reads);
    for (uint32_t i = 0; i < count; i++) {
        const raft_pending_read_t *read = &reads->items[i];
        bool confirmed = read->stage == RAFT_STAGE_APPLY;
        if (confirmed && (unconfirmed_only ? read->node == 0 : raft_read_needed (self, read) < first)) {
            s_wait (self, read);
            continue;
        }
        raft_trace (self, DT_LOG_DEBUG, "refuse read rc=%s: it waited for %s %lu",
                    dt_error_name (rc), confirmed ? "entry" : "round",
                    confirmed ? raft_read_needed (self, read) : read->number);
        s_answer (self, read, rc, effects);
    }
}

void raft_read_fail (raft_core_t *self, raft_index_t first, int rc, raft_effects_t *effects)
{
    s_fail (self, first, false, rc, effects);
}

void raft_read_fail_unconfirmed (raft_core_t *self, int rc, raft_effects_t *effects)
{
    s_fail (self, 0, true, rc, effects);
    self->reads.answered = self->reads.asked; // what another leader answers now means nothing
    raft_replica_drop (self);
}

int64_t raft_read_deadline_ns (const raft_core_t *self)
{
    const raft_reads_t *reads = &self->reads;
    int64_t deadline_ns = reads->count > 0 ? reads->nearest_deadline_ns : RAFT_NEVER_NS;
    if (s_has_question (self)) {
        int64_t again_ns = reads->asked_ns + (int64_t) self->options.heartbeat_ms * 1000000;
        // In the past: the disk is in the way, which says so by itself.
        deadline_ns = again_ns > self->now_ns && again_ns < deadline_ns ? again_ns : deadline_ns;
    }
    return deadline_ns;
}
