// The log of a follower: what it takes from the leader, and what it may tell it.
//
// An answer names the index up to which the log agrees with this term's leader (what its messages
// verified, RAFT-15) and is durable; not what the log happens to hold. Answers to entries wait for
// the disk, those to heartbeats do not.

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

// Whether an entry can stand in this node's log.
static bool s_is_known (const raft_core_t *self, const log_entry_t *entry)
{
    raft_config_t config;
    return entry->type != LOG_ENTRY_CONFIG ||
           (raft_config_decode (entry->payload, entry->payload_bytes, &config) == 0 &&
            raft_level_knows (self, &config));
}

// Whether entries can stand in a log: nothing of them is believed before.
static bool s_is_sound (const raft_core_t *self, const raft_message_t *message)
{
    const raft_append_t *append = &message->append;
    if (append->prev_term > message->term ||
        (append->prev_index == 0) != (append->prev_term == 0)) {
        return false;
    }
    if (!append->batch) {
        return true;
    }
    raft_term_t term = append->prev_term;
    for (raft_index_t index = append->first; index <= append->last; index++) {
        const log_entry_t *entry = log_batch_entry (append->batch, index);
        if (entry->index != index || entry->term < term || entry->term > message->term ||
            entry->term == 0 || entry->type > LOG_ENTRY_TYPE_LAST ||
            entry->payload_bytes > LOG_ENTRY_PAYLOAD_BYTES_MAX) {
            return false;
        }
        if (!s_is_known (self, entry)) {
            return false;
        }
        term = entry->term;
    }
    return append->first == append->prev_index + 1;
}

// Whether the log has the entry before the message's entries. What is committed agrees with every
// leader; below that the terms may be gone.
static bool s_has_prev (const raft_core_t *self, const raft_append_t *append)
{
    if (append->prev_index <= self->commit) {
        return true;
    }
    raft_term_t term = 0;
    return raft_log_term (self->log, append->prev_index, &term) == RAFT_TERM_KNOWN &&
           term == append->prev_term;
}

// Tell the leader where this log may agree with its own, all at once [thesis 5.3, shortened].
static void s_reject (raft_core_t *self, const raft_append_t *append)
{
    raft_index_t last = raft_log_last (self->log);
    raft_message_destroy (&self->reject);
    self->reject = raft_message_new (RAFT_MESSAGE_APPEND_REPLY);
    raft_append_reply_t *reply = &self->reject->append_reply;
    reply->rejected = true;
    reply->prev_index = append->prev_index;
    reply->runs_last = append->prev_index - 1 < last ? append->prev_index - 1 : last;
    reply->runs_count =
        raft_log_runs (self->log, self->commit, reply->runs_last, reply->runs, RAFT_TERM_RUNS_MAX);
    raft_trace (self, DT_LOG_DEBUG, "reject append prev=%lu prev_term=%lu last=%lu commit=%lu",
                append->prev_index, append->prev_term, last, self->commit);
}

// Take back entries that another leader's replace.
static void s_truncate (raft_core_t *self, raft_index_t from, raft_effects_t *effects)
{
    dt_assert (from > self->commit);
    raft_trace (self, DT_LOG_INFO, "truncate from=%lu last=%lu", from, raft_log_last (self->log));
    raft_log_truncate (self->log, from);
    raft_membership_truncate (self, from, effects);
    if (self->durable >= from) {
        self->durable = from - 1;
    }
    if (self->disk_last >= from) {
        self->disk_last = from - 1;
        self->options.recovered.log_last = from; // from here on all is known of the log again
    }
    if (self->shown >= from) {
        self->shown = from - 1; // it was not committed, and so not shown
    }
    self->cuts++;
    raft_effects_add (effects, RAFT_EFFECT_TRUNCATE)->truncate.from = from;
}

// The first entry of a message that this log does not have; last + 1: it has them all.
static raft_index_t s_first_new (const raft_core_t *self, const raft_append_t *append)
{
    raft_index_t index = append->first > self->commit ? append->first : self->commit + 1;
    while (index <= append->last) {
        raft_term_t term = 0;
        raft_term_lookup_t found = raft_log_term (self->log, index, &term);
        if (found != RAFT_TERM_KNOWN || term != log_batch_entry (append->batch, index)->term) {
            break;
        }
        index++;
    }
    return index;
}

static void s_append_piece (raft_core_t *self, raft_append_t *append, raft_index_t first,
                            raft_effects_t *effects)
{
    raft_log_piece_t piece = {.batch = append->batch, .first = first, .last = append->last};
    piece.bytes = raft_log_weigh (piece.batch, piece.first, piece.last);
    raft_log_append (self->log, &piece);
    for (raft_index_t index = first; index <= append->last; index++) {
        const log_entry_t *entry = log_batch_entry (append->batch, index);
        if (entry->type == LOG_ENTRY_CONFIG) {
            raft_config_t config;
            int rc = raft_config_decode (entry->payload, entry->payload_bytes, &config);
            dt_assert (rc == 0); // s_is_sound looked
            raft_membership_push (self, index, &config, effects);
        }
    }
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_APPEND);
    effect->append.batch = log_batch_ref (piece.batch);
    effect->append.first = piece.first;
    effect->append.last = piece.last;
}

// Put the message's entries into the log. Returns the index up to which the log now agrees with the
// leader's; 0: nothing was taken.
static raft_index_t s_take (raft_core_t *self, raft_append_t *append, raft_effects_t *effects)
{
    if (!append->batch) {
        if (dt_planted (DT_PLANTED_TRUNCATE_ON_STALE_APPEND) && append->prev_index > self->commit &&
            append->prev_index < raft_log_last (self->log)) {
            s_truncate (self, append->prev_index + 1, effects);
        }
        return append->prev_index;
    }
    raft_index_t first = s_first_new (self, append);
    if (first > append->last) {
        return append->last;
    }
    uint64_t unapplied = raft_log_bytes_after (self->log, self->applied);
    if (unapplied > self->options.unapplied_bytes_max || self->disk_full) {
        raft_trace (self, DT_LOG_DEBUG, "drop append first=%lu: %s", first,
                    self->disk_full ? "the disk is full" : "unapplied_bytes_max");
        return first - 1;
    }
    // Committed entries are not compared with the leader's. If it leads a different group with the
    // same id, its next entry can have a lower term than they do.
    raft_term_t before = 0;
    if (raft_log_term (self->log, first - 1, &before) == RAFT_TERM_KNOWN &&
        log_batch_entry (append->batch, first)->term < before) {
        raft_core_fail (self, DT_ERR_FOREIGN,
                        "the leader's log does not continue this node's committed entries; it may "
                        "lead a different group with the same id",
                        effects);
        return 0;
    }
    if (first <= raft_log_last (self->log)) {
        s_truncate (self, first, effects);
    }
    s_append_piece (self, append, first, effects);
    return append->last;
}

static void s_follow (raft_core_t *self, raft_message_t *message, raft_effects_t *effects)
{
    raft_append_t *append = &message->append;
    if (append->round > self->round_heard) {
        self->round_heard = append->round;
    }
    self->is_express_due = append->is_express;
    if (self->behind_revival != raft_term_revival (message->term)) {
        self->behind_revival = raft_term_revival (message->term);
        self->behind_until = 0;
    }
    if (append->is_behind && append->commit > self->behind_until) {
        self->behind_until = append->commit;
    }
    if (append->no_reads) {
        raft_replica_drop (self); // the answer that follows says so
    }
    if (self->install.index > 0) {
        self->ack_due = true; // alive, but its log is about to be replaced
        return;
    }
    if (!s_has_prev (self, append)) {
        if (append->is_rolled_back) {
            raft_rollback_hear (self, effects);
        }
        s_reject (self, append);
        return;
    }
    raft_index_t verified = s_take (self, append, effects);
    if (self->role == RAFT_FAILED) {
        return;
    }
    if (verified > self->verified) {
        self->verified = verified;
    }
    raft_time_hear (self, append->cluster_time_ms);
    raft_divergence_hear (self, append->astray, effects);
    if (dt_planted (DT_PLANTED_ACK_LAST_INDEX)) {
        self->verified = raft_log_last (self->log);
    }
    raft_index_t commit = append->commit < verified ? append->commit : verified;
    if (dt_planted (DT_PLANTED_COMMIT_UNCAPPED)) {
        raft_index_t last = raft_log_last (self->log);
        commit = append->commit < last ? append->commit : last;
    }
    if (commit > self->commit) {
        self->commit = commit;
    }
    // Entries are answered once they are durable; what was answered before, at once: the leader
    // sends it again because it did not hear that. What was dropped waits for the next heartbeat;
    // but who begins to lead sends nothing without entries, and must hear that full disks are
    // there, or it would give up, and the next one too. Not each time: it would send at once again.
    bool full = self->disk_full && verified < append->last &&
                self->now_ns - self->replied_ns >= (int64_t) self->options.heartbeat_ms * 1000000;
    if (!append->batch || full || (verified == append->last && verified <= self->acked)) {
        self->ack_due = true;
    }
}

void raft_follow_tell_term (raft_core_t *self, raft_node_id_t to, raft_effects_t *effects)
{
    // Who has no vote must not depose anybody.
    const raft_config_t *config = raft_core_config_now (self);
    bool votes = config && raft_config_is_voter (config, self->options.node_id);
    // A replica that has returned may have kept a higher term than the group ever reached. It could
    // never follow that group's leader, so it causes one election.
    bool is_stuck = self->options.recovered.has_returned && raft_log_last (self->log) == 0;
    if ((votes || is_stuck) && raft_core_term_durable (self)) {
        raft_core_send (self, to, RAFT_MESSAGE_APPEND_REPLY, effects);
    }
}

void raft_follow_on_append (raft_core_t *self, raft_message_t *message, raft_effects_t *effects)
{
    if (raft_origin_refuses_leader (self, message, effects)) {
        return;
    }
    if (message->term < self->hard_state.term) {
        // A leader of the past: it has to learn the term, or it and this node stay apart for ever
        // [RAFT-9].
        raft_follow_tell_term (self, message->from, effects);
        return;
    }
    if (!s_is_sound (self, message)) {
        raft_trace (
            self, DT_LOG_ERROR,
            "ignore append from=%u prev=%lu: the entries are inconsistent, or need a newer version",
            message->from, message->append.prev_index);
        return;
    }
    if (message->term == self->hard_state.term && self->role == RAFT_LEADER) {
        raft_trace (self, DT_LOG_ERROR, "ignore append from=%u: this node leads term=%lu",
                    message->from, message->term);
        return;
    }
    if (!raft_origin_hear (self, message, effects)) {
        return;
    }
    if (message->term > self->hard_state.term || self->role != RAFT_FOLLOWER ||
        self->leader != message->from) {
        raft_election_follow (self, message->term, message->from, effects);
    }
    raft_election_heard (self);
    if (message->append.directory_id != 0 && self->options.directory_id != 0 &&
        message->append.directory_id != self->options.directory_id) {
        raft_membership_foreign (self, effects);
        return;
    }
    if (!self->stopping) {
        s_follow (self, message, effects);
        raft_sleep_on_append (self, message, effects);
    }
}

// The match this node may tell: agreed and durable.
static raft_index_t s_match (const raft_core_t *self)
{
    if (self->install.index > 0 && !self->install.beside_log) {
        return 0;
    }
    return self->verified < self->durable ? self->verified : self->durable;
}

void raft_follow_settle (raft_core_t *self, raft_effects_t *effects)
{
    if (self->role != RAFT_FOLLOWER || self->leader == 0 || !raft_core_term_durable (self)) {
        return;
    }
    raft_index_t match = s_match (self);
    if (!self->ack_due && !self->reject && match <= self->acked) {
        return;
    }
    raft_message_t *message =
        raft_core_send (self, self->leader, RAFT_MESSAGE_APPEND_REPLY, effects);
    if (self->reject) {
        message->append_reply = self->reject->append_reply;
        raft_message_destroy (&self->reject);
    }
    raft_append_reply_t *reply = &message->append_reply;
    self->replied_ns = self->now_ns;
    reply->round = self->round_heard;
    reply->directory_id = self->options.directory_id;
    const raft_config_t *config = raft_core_config_now (self);
    const raft_node_info_t *me = config ? raft_config_node (config, self->options.node_id) : NULL;
    if (me && !curve_key_is_set (&me->key)) {
        reply->key = self->options.node_key;
    }
    reply->match = match;
    reply->last = raft_log_last (self->log);
    reply->applied = self->applied;
    reply->repairing = self->repair_until > 0;
    reply->stalled = raft_lease_disk_stalls (self);
    reply->disk_room = raft_room_on_disk (self);
    reply->memory_room = self->memory_room;
    reply->clock_ns = raft_clock_shows_ns (self);
    reply->promise_ms = raft_lease_offer_ms (self);
    reply->asleep = self->sleep.asleep;
    reply->level = self->options.level;
    reply->mark = self->astray.marks[0];
    reply->astray = self->applied == self->handed ? self->astray.at : 0;
    reply->is_express = self->is_express_due;
    self->is_express_due = false;
    self->ack_due = false;
    if (match > self->acked) {
        self->acked = match;
    }
}
