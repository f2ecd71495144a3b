// What a leader sends: appends, heartbeats, snapshots; and what it learns from the answers.

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

enum {
    COMMIT_TELL_NS = 5 * 1000 * 1000, // an idle follower learns of a commit this late at most
    SNAPSHOT_RETRY_HEARTBEATS = 10,   // after a transfer that failed
    SMALL_PROBE_BYTES = 4096,         // Repeating it costs about as much as asking for it.
};

static int64_t s_heartbeat_ns (const raft_core_t *self)
{
    return (int64_t) self->options.heartbeat_ms * 1000000;
}

// The entry after which a heartbeat asks. A large probe is not repeated until the peer says that it
// lacks it, because on a thin link the copies would pile up faster than they cross.
static raft_index_t s_last_sent (const raft_peer_t *peer)
{
    const bool awaits_probe = peer->state == RAFT_PEER_PROBE &&
                              peer->flights_bytes > SMALL_PROBE_BYTES &&
                              !dt_planted (DT_PLANTED_PROBE_REPEATED);
    return awaits_probe ? peer->flights[peer->flights_first].last : peer->next - 1;
}

// --- answers -------------------------------------------------------------------------------------

// The log does not reach back to what the peer lacks.
static void s_need_snapshot (raft_core_t *self, raft_peer_t *peer)
{
    raft_trace (self, DT_LOG_INFO, "peer %u needs a snapshot next=%lu first=%lu", peer->id,
                peer->next, raft_log_first (self->log));
    raft_index_t match = peer->match;
    raft_peer_probe (peer, match + 1);
    peer->state = RAFT_PEER_SNAPSHOT;
}

static void s_on_rejected (raft_core_t *self, raft_peer_t *peer, const raft_append_reply_t *reply)
{
    // Answers to what was sent before do not count: they would move next back and forth [RAFT-16].
    if (reply->prev_index <= peer->match || reply->prev_index > s_last_sent (peer) ||
        peer->state == RAFT_PEER_SNAPSHOT || reply->is_express ||
        (peer->state == RAFT_PEER_PROBE && reply->prev_index != peer->next - 1 &&
         reply->prev_index != s_last_sent (peer))) {
        return;
    }
    raft_index_t agreed =
        raft_log_agreement (self->log, reply->runs, reply->runs_count, reply->runs_last);
    if (agreed >= reply->prev_index) {
        agreed = reply->prev_index - 1; // it says itself that it does not
    }
    raft_trace (self, DT_LOG_DEBUG, "peer %u rejects prev=%lu: agreed=%lu match=%lu", peer->id,
                reply->prev_index, agreed, peer->match);
    raft_peer_probe (peer, (agreed > peer->match ? agreed : peer->match) + 1);
}

static void s_on_accepted (raft_core_t *self, raft_peer_t *peer, const raft_append_reply_t *reply)
{
    if (reply->match > raft_log_last (self->log)) {
        raft_trace (self, DT_LOG_ERROR, "ignore match=%lu of peer %u: last=%lu", reply->match,
                    peer->id, raft_log_last (self->log));
        return;
    }
    raft_index_t before = peer->match;
    bool took = reply->last >= peer->next || peer->next > raft_log_last (self->log);
    raft_peer_note_match (peer, reply->match);
    peer->match_round = peer->match > before ? self->lead.round : peer->match_round;
    if (peer->state == RAFT_PEER_SNAPSHOT) {
        // Whatever brought it here: it can go on from the log [RAFT-18].
        if (peer->match > before && peer->match + 1 >= raft_log_first (self->log)) {
            raft_peer_probe (peer, peer->match + 1);
        }
    } else if (peer->state == RAFT_PEER_PROBE &&
               (reply->match + 1 >= peer->next || reply->round == self->lead.round) && took) {
        // It agrees and took the probe, though its disk may still be busy. One that takes nothing,
        // because its disk is full, is not sent everything again and again.
        raft_peer_pipeline (peer);
    }
}

static bool s_is_known_directory (raft_core_t *self, const raft_peer_t *peer, uint64_t directory_id)
{
    const raft_node_info_t *node = raft_config_node (raft_core_config_now (self), peer->id);
    if (!node || node->directory_id == 0 || node->directory_id == directory_id) {
        return true;
    }
    if (peer->directory_id != directory_id) { // say it once
        raft_trace (self, DT_LOG_ERROR,
                    "ignoring node %u because its data directory has changed; remove that node and "
                    "add it under a new id",
                    peer->id);
    }
    return false;
}

// An answer that its earlier life gave, and that comes late, does not end a repair.
static void s_note_repair (raft_peer_t *peer, const raft_append_reply_t *reply)
{
    bool repairing = reply->repairing || reply->astray > 0;
    if (repairing && reply->round > peer->repair_round) {
        peer->repair_round = reply->round;
    }
    peer->repairing = repairing || (peer->repairing && reply->round <= peer->repair_round);
}

static void s_note_express (const raft_core_t *self, raft_express_t *express,
                            const raft_append_reply_t *reply)
{
    if (express->round == 0 || reply->round < express->round) {
        return;
    }
    express->round = 0;
    // Once proves nothing, because a node that has paused reads its connections in any order.
    const bool has_overtaken = reply->is_express && !reply->stalled && reply->last < express->sent;
    const int64_t until_ns = self->now_ns + raft_core_promise_ns (self);
    if (has_overtaken && self->now_ns < express->again_ns) {
        express->full_until_ns = until_ns;
    }
    express->again_ns = has_overtaken ? until_ns : express->again_ns;
}

void raft_replicate_on_reply (raft_core_t *self, const raft_message_t *message,
                              raft_effects_t *effects)
{
    const raft_append_reply_t *reply = &message->append_reply;
    if (message->term > self->hard_state.term) {
        raft_election_follow (self, message->term, 0, effects);
        return;
    }
    raft_peer_t *peer = self->role == RAFT_LEADER ? raft_peers_find (self, message->from) : NULL;
    if (!peer || message->term < self->hard_state.term ||
        raft_origin_refuses_follower (self, peer, reply)) {
        return;
    }
    bool known = s_is_known_directory (self, peer, reply->directory_id);
    peer->directory_id = reply->directory_id;
    peer->key = curve_key_is_set (&reply->key) ? reply->key : peer->key;
    if (!known || raft_rollback_holds_back (self, peer, reply)) {
        return;
    }
    peer->heard_ns = self->now_ns;
    peer->is_stalled = reply->stalled;
    s_note_express (self, &peer->express, reply);
    if (!reply->stalled) { // [LEASE-6]
        peer->fit_ns = self->now_ns;
        if (reply->round > peer->round_acked && reply->round <= self->lead.round) {
            peer->round_acked = reply->round;
            peer->promise_ms = reply->promise_ms;
            bool recent = reply->round + RAFT_ROUNDS_KEPT > self->lead.round;
            self->trip_ns =
                recent ? self->now_ns - self->lead.round_ns[reply->round % RAFT_ROUNDS_KEPT] : 0;
        }
    }
    peer->last = reply->last;
    peer->applied = reply->applied;
    s_note_repair (peer, reply);
    peer->level = reply->level;
    peer->disk_room = reply->disk_room;
    peer->memory_room = reply->memory_room;
    raft_replica_on_reply (peer, reply);
    raft_clock_compare (self, peer, reply);
    raft_divergence_on_reply (self, peer, reply);
    if (reply->round >= peer->round_acked) {
        peer->slept_round = reply->asleep ? reply->round : 0;
    }
    if (reply->repairing && reply->match < peer->match && reply->last < peer->match) {
        // Its disk lost what it had acknowledged. It counts in no quorum until it has that back. As
        // long as its log has all of that, the answer is only late: everything would be sent again,
        // and answered again, without end.
        peer->match = reply->match;
        raft_peer_probe (peer, peer->match + 1);
    }
    if (reply->rejected) {
        s_on_rejected (self, peer, reply);
    } else {
        s_on_accepted (self, peer, reply);
    }
}

void raft_replicate_peer_reached (raft_core_t *self, const raft_event_t *event,
                                  raft_effects_t *effects)
{
    (void) effects;
    raft_sleep_peer_reached (self, event);
    raft_peer_t *peer =
        self->role == RAFT_LEADER ? raft_peers_find (self, event->peer_reached.node) : NULL;
    if (peer) {
        peer->clock = (raft_peer_clock_t){0}; // perhaps the machine was started anew
    }
    if (peer && peer->state != RAFT_PEER_SNAPSHOT) {
        raft_peer_probe (peer, peer->match + 1);
        peer->next = raft_log_last (self->log) + 1; // the answer says where it stands
        peer->owed = true;
    }
}

// --- sending -------------------------------------------------------------------------------------

static raft_message_t *s_new_append (raft_core_t *self, raft_peer_t *peer, raft_effects_t *effects)
{
    raft_message_t *message = raft_core_send (self, peer->id, RAFT_MESSAGE_APPEND, effects);
    raft_append_t *append = &message->append;
    append->prev_index = peer->next - 1;
    raft_term_lookup_t found = raft_log_term (self->log, append->prev_index, &append->prev_term);
    dt_assert (found == RAFT_TERM_KNOWN);
    append->commit = self->commit;
    append->round = self->lead.round;
    const raft_node_info_t *node = raft_config_node (raft_core_config_now (self), peer->id);
    append->directory_id = node ? node->directory_id : 0;
    append->sleep = raft_sleep_asks (self, peer);
    append->no_reads = peer->reader.revoked > 0;
    append->cluster_time_ms = raft_time_ms (self);
    append->origin = raft_core_origin (self);
    append->astray = peer->astray;
    append->is_behind = peer->lag.is_behind;
    append->is_rolled_back = peer->rollback_round > 0;
    if (!raft_peer_is_active (self, peer)) {
        raft_core_introduce (self, message);
    }
    peer->commit_told = self->commit;
    peer->commit_due_ns = RAFT_NEVER_NS;
    peer->owed = false;
    return message;
}

// Whether the log can still say what comes before the peer's next entry.
static bool s_reaches_back (const raft_core_t *self, const raft_peer_t *peer)
{
    raft_term_t term = 0;
    return raft_log_term (self->log, peer->next - 1, &term) == RAFT_TERM_KNOWN;
}

// A message without entries. Its prev asks whether everything sent before arrived; a peer that gets
// a snapshot is only kept from campaigning.
static raft_append_t *s_send_heartbeat (raft_core_t *self, raft_peer_t *peer, raft_index_t prev,
                                        raft_effects_t *effects)
{
    raft_index_t next = peer->next;
    peer->next = prev + 1;
    if (peer->state == RAFT_PEER_SNAPSHOT || !s_reaches_back (self, peer)) {
        peer->next = self->snapshot.index + 1;
    }
    raft_append_t *append = &s_new_append (self, peer, effects)->append;
    peer->next = next;
    return append;
}

// Whether a peer's answer is overdue. Heartbeats queue behind the entries of all groups, so a full
// link would look like a dead one.
static bool s_needs_express (const raft_core_t *self, const raft_peer_t *peer)
{
    const raft_lead_t *lead = &self->lead;
    const uint64_t awaited = peer->round_acked + 1;
    if (awaited >= lead->round || self->now_ns < peer->express.next_ns ||
        raft_node_list_has (&self->sleep.lost, peer->id) ||
        dt_planted (DT_PLANTED_HEARTBEATS_QUEUE)) {
        return false;
    }
    const int64_t waited_ns = self->now_ns - lead->round_ns[awaited % RAFT_ROUNDS_KEPT];
    return awaited + RAFT_ROUNDS_KEPT <= lead->round || waited_ns >= 2 * s_heartbeat_ns (self) ||
           waited_ns >= raft_core_promise_ns (self) / 5;
}

// One more heartbeat, on the link's other connection. It asks after nothing that is on its way.
static void s_send_express (raft_core_t *self, raft_peer_t *peer, raft_effects_t *effects)
{
    raft_express_t *express = &peer->express;
    const raft_index_t prev = peer->match > 0 ? peer->match : peer->next - 1;
    s_send_heartbeat (self, peer, prev, effects)->is_express = true;
    express->next_ns = self->now_ns + s_heartbeat_ns (self);
    if (express->round == 0) {
        express->round = self->lead.round;
        express->sent = peer->flights_count > 0 ? s_last_sent (peer) : 0;
    }
}

// The part of a piece that fits into one message.
static void s_cut (const raft_core_t *self, raft_log_piece_t *piece, raft_index_t first)
{
    uint64_t bytes_max = self->options.append_bytes_max;
    if (piece->first == first && piece->bytes <= bytes_max) {
        return;
    }
    raft_index_t last = first;
    uint64_t bytes = raft_log_weigh (piece->batch, first, first);
    while (last < piece->last) {
        uint64_t more = raft_log_weigh (piece->batch, last + 1, last + 1);
        if (bytes + more > bytes_max) {
            break;
        }
        bytes += more;
        last++;
    }
    piece->first = first;
    piece->last = last;
    piece->bytes = bytes;
}

static void s_send_piece (raft_core_t *self, raft_peer_t *peer, const raft_log_piece_t *piece,
                          raft_effects_t *effects)
{
    dt_assert (piece->first == peer->next);
    raft_append_t *append = &s_new_append (self, peer, effects)->append;
    append->batch = log_batch_ref (piece->batch);
    append->first = piece->first;
    append->last = piece->last;
    raft_peer_note_flight (peer, piece->last, piece->bytes);
    if (peer->state == RAFT_PEER_PIPELINE) {
        peer->next = piece->last + 1;
    } else {
        peer->retry_ns = self->now_ns + s_heartbeat_ns (self);
    }
}

static void s_fetch (raft_core_t *self, raft_peer_t *peer, raft_effects_t *effects)
{
    int64_t from_ns = raft_catch_up_from_ns (self, peer);
    const raft_index_t unreadable = self->snapshot.unreadable;
    if (unreadable > self->snapshot.index && peer->next <= unreadable) {
        raft_snapshot_want (self, effects); // Only a machine on disk still has these entries.
        from_ns = self->now_ns + s_heartbeat_ns (self);
    }
    if (self->now_ns < from_ns) {
        peer->fetch_ns = from_ns;
        return;
    }
    peer->fetching = true;
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_FETCH);
    effect->fetch.node = peer->id;
    effect->fetch.first = peer->next;
    effect->fetch.last = raft_log_memory_first (self->log) - 1;
    if (effect->fetch.last > self->durable) {
        effect->fetch.last = self->durable;
    }
    effect->fetch.bytes_max = self->options.append_bytes_max;
}

// Whether more may be sent to a peer now.
static bool s_has_window (const raft_core_t *self, const raft_peer_t *peer)
{
    if (peer->next > raft_log_last (self->log) || peer->fetching ||
        raft_level_is_outdated (self, peer)) {
        return false;
    }
    if (peer->state == RAFT_PEER_PROBE) {
        return self->now_ns >= peer->retry_ns && s_last_sent (peer) < peer->next;
    }
    return peer->state == RAFT_PEER_PIPELINE &&
           peer->flights_bytes < self->options.in_flight_bytes_max &&
           peer->flights_count < self->options.in_flight_appends_max;
}

static void s_send_entries (raft_core_t *self, raft_peer_t *peer, raft_effects_t *effects)
{
    peer->fetch_ns = RAFT_NEVER_NS;
    bool behind = peer->next < raft_log_first (self->log) || !s_reaches_back (self, peer);
    if (behind && peer->state != RAFT_PEER_SNAPSHOT) {
        s_need_snapshot (self, peer); // the log was compacted past it
        return;
    }
    while (s_has_window (self, peer)) {
        raft_log_piece_t piece;
        if (!raft_log_find (self->log, peer->next, &piece)) {
            s_fetch (self, peer, effects);
            return;
        }
        s_cut (self, &piece, peer->next);
        if (peer->state == RAFT_PEER_PROBE) {
            peer->flights_count = 0;
            peer->flights_bytes = 0;
        }
        s_send_piece (self, peer, &piece, effects);
    }
}

// Whether what was read is still what the log holds: it may have been read in an earlier term and
// truncated since. One entry's term decides for all before it.
static bool s_is_ours (const raft_core_t *self, const log_batch_t *batch)
{
    raft_index_t last = log_batch_last (batch);
    raft_term_t term = 0;
    return raft_log_term (self->log, last, &term) == RAFT_TERM_KNOWN &&
           term == log_batch_entry (batch, last)->term;
}

// An entry cannot be read from disk. If the snapshot covers it, the snapshot takes the place of all
// that it covers, and a peer that needs one of those entries is sent the snapshot.
static void s_drop_damaged (raft_core_t *self, raft_index_t index, raft_effects_t *effects)
{
    if (index >= raft_log_first (self->log) && index <= self->snapshot.index) {
        raft_log_compact (self->log, self->snapshot.index);
        raft_effects_add (effects, RAFT_EFFECT_COMPACT)->compact.index = self->snapshot.index;
    } else if (index > self->snapshot.index && index <= self->options.recovered.applied) {
        self->snapshot.unreadable = index;
    }
}

void raft_replicate_fetched (raft_core_t *self, const raft_event_t *event, raft_effects_t *effects)
{
    log_batch_t *batch = event->fetched.batch;
    if (event->fetched.rc == DT_ERR_CORRUPT) {
        s_drop_damaged (self, event->fetched.first, effects);
    }
    raft_peer_t *peer =
        self->role == RAFT_LEADER ? raft_peers_find (self, event->fetched.node) : NULL;
    if (peer && peer->fetching) {
        peer->fetching = false;
        if (batch && event->fetched.first == peer->next && s_is_ours (self, batch) &&
            raft_log_first (self->log) <= peer->next && s_reaches_back (self, peer) &&
            s_has_window (self, peer)) {
            raft_log_piece_t piece = {
                .batch = batch, .first = peer->next, .last = log_batch_last (batch)};
            piece.bytes = raft_log_weigh (batch, piece.first, piece.last);
            s_cut (self, &piece, peer->next);
            raft_catch_up_note (self, peer, piece.bytes);
            s_send_piece (self, peer, &piece, effects);
        }
    }
    log_batch_unref (&batch);
}

static void s_send_snapshot (raft_core_t *self, raft_peer_t *peer, raft_effects_t *effects)
{
    if (peer->sending_snapshot || self->now_ns < peer->retry_ns || self->astray.at > 0 ||
        peer->is_foreign) {
        return;
    }
    if (peer->waits_for_state && self->snapshot.index <= peer->applied) {
        raft_snapshot_replace (self, effects); // it has to be newer than the wrong state
        peer->retry_ns = self->now_ns + s_heartbeat_ns (self);
        return;
    }
    if (self->snapshot.index + 1 < raft_log_first (self->log) || self->snapshot.index == 0) {
        raft_snapshot_want (self, effects);
        peer->retry_ns = self->now_ns + s_heartbeat_ns (self);
        return;
    }
    peer->sending_snapshot = true;
    peer->snapshot_index = self->snapshot.index;
    raft_effect_t *effect = raft_effects_add (effects, RAFT_EFFECT_SNAPSHOT_SEND);
    effect->snapshot_send.node = peer->id;
    effect->snapshot_send.index = self->snapshot.index;
}

void raft_replicate_snapshot_sent (raft_core_t *self, const raft_event_t *event,
                                   raft_effects_t *effects)
{
    raft_peer_t *peer =
        self->role == RAFT_LEADER ? raft_peers_find (self, event->snapshot_sent.node) : NULL;
    if (!peer || !peer->sending_snapshot) {
        return;
    }
    peer->sending_snapshot = false;
    int rc = event->snapshot_sent.rc;
    peer->snapshot_index = rc == 0 ? event->snapshot_sent.index : 0;
    peer->snapshot_lacks_space = rc == DT_ERR_NO_SPACE;
    raft_trace (self, DT_LOG_INFO, "snapshot sent to=%u rc=%s index=%lu", peer->id,
                dt_error_name (rc), event->snapshot_sent.index);
    if (peer->state != RAFT_PEER_SNAPSHOT) {
        // It went on by itself, or is given the state beside the log.
        if (peer->waits_for_state) {
            peer->retry_ns = self->now_ns + SNAPSHOT_RETRY_HEARTBEATS * s_heartbeat_ns (self);
        }
        return;
    }
    if (rc == 0 && event->snapshot_sent.index + 1 >= raft_log_first (self->log)) {
        raft_index_t next = event->snapshot_sent.index + 1;
        raft_index_t last = raft_log_last (self->log);
        next = next > peer->match ? next : peer->match + 1;
        raft_peer_probe (peer, next <= last + 1 ? next : last + 1);
        // It installs what it got before it answers anything.
        peer->retry_ns = self->now_ns + s_heartbeat_ns (self);
    } else {
        peer->retry_ns = self->now_ns + SNAPSHOT_RETRY_HEARTBEATS * s_heartbeat_ns (self);
        if (rc == DT_ERR_NOT_FOUND) {
            raft_snapshot_replace (self, effects);
        }
    }
}

void raft_replicate_settle (raft_core_t *self, raft_effects_t *effects)
{
    for (uint32_t i = 0; self->role == RAFT_LEADER && i < self->lead.peers_count; i++) {
        raft_peer_t *peer = &self->lead.peers[i];
        if (raft_sleep_spares (self, peer)) {
            if (peer->owed) {
                s_send_heartbeat (self, peer, s_last_sent (peer), effects);
            }
            continue;
        }
        const bool needs_express = peer->owed && s_needs_express (self, peer);
        s_send_entries (self, peer, effects);
        if (peer->state == RAFT_PEER_SNAPSHOT || peer->waits_for_state) {
            s_send_snapshot (self, peer, effects);
        }
        if (peer->commit_told < self->commit && peer->commit_due_ns == RAFT_NEVER_NS) {
            peer->commit_due_ns = self->now_ns + COMMIT_TELL_NS;
        }
        if (peer->owed || self->now_ns >= peer->commit_due_ns) {
            s_send_heartbeat (self, peer, s_last_sent (peer), effects);
        }
        if (needs_express) {
            s_send_express (self, peer, effects);
        }
    }
}

int64_t raft_replicate_deadline_ns (const raft_core_t *self)
{
    int64_t deadline_ns = RAFT_NEVER_NS;
    for (uint32_t i = 0; self->role == RAFT_LEADER && i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        if (raft_sleep_spares (self, peer)) {
            continue;
        }
        if (peer->commit_due_ns < deadline_ns) {
            deadline_ns = peer->commit_due_ns;
        }
        if (peer->fetch_ns < deadline_ns) {
            deadline_ns = peer->fetch_ns;
        }
        bool retries = peer->state == RAFT_PEER_SNAPSHOT || peer->waits_for_state
                           ? !peer->sending_snapshot
                           : peer->state == RAFT_PEER_PROBE && !peer->fetching &&
                                 peer->next <= raft_log_last (self->log);
        if (retries && peer->retry_ns > self->now_ns && peer->retry_ns < deadline_ns) {
            deadline_ns = peer->retry_ns;
        }
    }
    return deadline_ns;
}

// What a peer has, or will have once it has installed the snapshot it is sent.
static raft_index_t s_had (const raft_core_t *self, const raft_peer_t *peer)
{
    if (peer->state == RAFT_PEER_SNAPSHOT && !peer->sending_snapshot) {
        return self->snapshot.index; // is what it will be sent
    }
    return peer->match > peer->snapshot_index ? peer->match : peer->snapshot_index;
}

raft_index_t raft_replicate_had (const raft_core_t *self, raft_index_t upto)
{
    for (uint32_t i = 0; self->role == RAFT_LEADER && i < self->lead.peers_count; i++) {
        const raft_peer_t *peer = &self->lead.peers[i];
        bool counts = !peer->leaving && raft_peer_is_active (self, peer);
        upto = counts && s_had (self, peer) < upto ? s_had (self, peer) : upto;
    }
    return upto;
}
