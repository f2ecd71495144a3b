// What a restored group was restored from (snapshot_file.h), so that nodes that were given
// different backups do not meet. Nor do restored nodes meet founded ones (raft_origin.h).
//
// Their logs may end with the same index and term and mean different things: whoever leads, the
// others would append to a state that is not the leader's, and nobody would notice. Each tells its
// origin when it asks for votes and when it leads. 0: not known, as with nodes that the first
// release restored, or that joined; such a node takes over what its leader says.

#include "raft/core/raft_origin.h"

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

#define LOG_AGAIN_NS INT64_C (60000000000)

enum { SHOWN_TIMEOUTS = 5 }; // A conflict is reported for so many election timeouts.

// What is logged about a node that is refused, and why this replica fails if that node leads.
typedef struct {
    const char *refusal;
    const char *failure;
} s_conflict_t;

static const s_conflict_t s_other_backup = {
    "that node and this node were restored from different backups",
    "this node was restored from another backup, not the one that the group's other nodes "
    "used: move this node's data directory aside and restore it from their backup",
};

static const s_conflict_t s_only_here = {
    "this node was restored from a backup, but that node started without it",
    "this node was restored from a backup, but the group's leader started without it: stop all "
    "nodes, move their data directories aside, and restore the backup on each of them",
};

static const s_conflict_t s_only_there = {
    "that node was restored from a backup, but this node started without it",
    "the group was restored from a backup, but this node started without it: move this node's data "
    "directory aside and restore it from that backup",
};

static const s_conflict_t s_founded_again = {
    "that node was restored from a backup, but this node started without it, and now waits for a "
    "restored replica of this group",
    "another node was restored from a backup, but this node started without it and founded an "
    "empty "
    "group: stop all nodes, move their data directories aside, and restore the backup on each of "
    "them",
};

static const s_conflict_t s_other_entries = {
    "one of the two logs lacks entries that the other has committed",
    "the leader's log lacks entries that this node has committed: other nodes may have started "
    "from old copies of their data directories. Keep this node's data directory",
};

uint64_t raft_core_origin (const raft_core_t *self)
{
    return self->origin;
}

uint32_t raft_origin_conflict (const raft_core_t *self, int64_t now_ns)
{
    const bool waits = raft_origin_awaits_backup (self) && self->leader == 0;
    return waits || now_ns < self->conflict.until_ns ? self->conflict.node : 0;
}

// Compare this log with one that has this origin and reaches this index. NULL: they may be the same.
static const s_conflict_t *s_compare (raft_core_t *self, uint64_t origin, raft_index_t index)
{
    const raft_index_t last = raft_log_last (self->log);
    if (origin != 0 && self->origin != 0 && origin != self->origin) {
        return &s_other_backup;
    }
    if (dt_planted (DT_PLANTED_RESTORED_FOLLOWS_EMPTY)) {
        return NULL;
    }
    self->conflict.has_met_restored |= index >= RAFT_RESTORE_STEP;
    if (!raft_origin_are_apart (last, index)) {
        return NULL;
    }
    return last > index ? &s_only_here : &s_only_there;
}

static void s_refuse (raft_core_t *self, raft_node_id_t node, const s_conflict_t *conflict)
{
    if (self->conflict.node == 0 || self->now_ns >= self->conflict.log_ns) {
        self->conflict.log_ns = self->now_ns + LOG_AGAIN_NS;
        raft_trace (self, DT_LOG_ERROR,
                    "refuse node=%u: %s; restore all nodes of a cluster from the same backup", node,
                    conflict->refusal);
    }
    self->conflict.node = node;
    self->conflict.until_ns = self->now_ns + SHOWN_TIMEOUTS * raft_core_promise_ns (self);
}

static void s_fail (raft_core_t *self, raft_node_id_t node, const s_conflict_t *conflict,
                    raft_effects_t *effects)
{
    self->conflict.node = node;
    self->conflict.until_ns = RAFT_NEVER_NS;
    raft_core_fail (self, DT_ERR_FOREIGN, conflict->failure, effects);
}

// A restore may give a group to only some nodes. If others have founded it again, they must give way.
static bool s_turns_away (raft_core_t *self, raft_node_id_t node, const s_conflict_t *conflict,
                          raft_effects_t *effects)
{
    const raft_config_at_t *at = raft_core_config (self);
    if (conflict != &s_only_here || !at || raft_config_is_member (&at->config, node)) {
        return false;
    }
    if (raft_core_term_durable (self)) {
        raft_core_send (self, node, RAFT_MESSAGE_GONE, effects)->gone.config_index = at->index;
    }
    return true;
}

bool raft_origin_awaits_backup (const raft_core_t *self)
{
    return self->conflict.has_met_restored && raft_log_last (self->log) == 0;
}

const char *raft_origin_judge_candidate (raft_core_t *self, const raft_message_t *message,
                                         raft_effects_t *effects)
{
    const raft_vote_t *vote = &message->vote;
    const s_conflict_t *conflict =
        vote->last_index > 0 ? s_compare (self, vote->bootstrap_hash, vote->last_index) : NULL;
    if (conflict) {
        s_refuse (self, message->from, conflict);
        (void) s_turns_away (self, message->from, conflict, effects);
        return conflict->refusal;
    }
    return raft_origin_awaits_backup (self) && vote->last_index < RAFT_RESTORE_STEP / 2
               ? "another node has a restored log, which the candidate lacks"
               : NULL;
}

bool raft_origin_refuses_leader (raft_core_t *self, const raft_message_t *message,
                                 raft_effects_t *effects)
{
    const raft_append_t *append = &message->append;
    // A leader's log is never empty, even if this message names none of its entries.
    raft_index_t reach = append->prev_index > append->commit ? append->prev_index : append->commit;
    reach = reach > 0 ? reach : 1;
    const s_conflict_t *conflict = s_compare (self, append->origin, reach);
    if (!conflict) {
        return false;
    }
    s_refuse (self, message->from, conflict);
    // A leader of an earlier term may have been deposed already, and must not stop this replica.
    if (!s_turns_away (self, message->from, conflict, effects) &&
        message->term >= self->hard_state.term) {
        if (raft_log_last (self->log) > 0 && raft_core_term_durable (self)) {
            raft_election_show_log (self, message->from, effects); // So it can report this too.
        }
        s_fail (self, message->from, conflict, effects);
    }
    return true;
}

// Whether the leader names an entry that differs from one that is committed here.
static bool s_contradicts (const raft_core_t *self, const raft_append_t *append)
{
    raft_index_t index = append->prev_index;
    raft_term_t term = append->prev_term;
    if (append->batch && append->first <= self->commit) {
        index = append->last < self->commit ? append->last : self->commit;
        term = log_batch_entry (append->batch, index)->term;
    }
    if (index == 0 || index > self->commit || dt_planted (DT_PLANTED_RESTORED_FOLLOWS_EMPTY)) {
        return false;
    }
    raft_term_t own = 0;
    return raft_log_term (self->log, index, &own) == RAFT_TERM_KNOWN
               ? own != term
               : index <= self->snapshot.index && term > self->snapshot.term;
}

bool raft_origin_hear (raft_core_t *self, const raft_message_t *message, raft_effects_t *effects)
{
    if (s_contradicts (self, &message->append)) {
        s_fail (self, message->from, &s_other_entries, effects);
        return false;
    }
    self->origin = self->origin ? self->origin : message->append.origin;
    return true;
}

// Followers of earlier releases take any leader for theirs, so the leader has to refuse them. So do
// followers with other entries of the same term. They stay foreign when this log has caught up.
bool raft_origin_refuses_follower (raft_core_t *self, raft_peer_t *peer,
                                   const raft_append_reply_t *reply)
{
    const s_conflict_t *conflict = s_compare (self, 0, reply->last);
    if (!conflict && reply->applied > raft_log_last (self->log) &&
        !dt_planted (DT_PLANTED_RESTORED_FOLLOWS_EMPTY)) {
        peer->ahead_until = reply->applied;
    }
    if (!conflict && peer->ahead_until > 0 && reply->last >= peer->ahead_until) {
        conflict = &s_other_entries;
    }
    if (conflict) {
        peer->is_foreign = true;
        s_refuse (self, peer->id, conflict);
    } else if (reply->round > 0) { // Otherwise it only tells a term.
        peer->is_foreign = false;
        peer->ahead_until = 0;
    }
    return peer->is_foreign;
}

bool raft_origin_doubts_follower (raft_core_t *self, raft_node_id_t id)
{
    const raft_peer_t *peer = raft_peers_find (self, id);
    const raft_node_info_t *node = raft_config_node (raft_core_config_now (self), id);
    const bool is_unmet = peer && node && self->options.directory_id != 0 &&
                          node->directory_id == 0 && peer->directory_id == 0;
    return is_unmet || (peer && peer->is_foreign);
}

// The sender cannot see this log, so it also tells restored replicas, and those that are joining.
void raft_origin_on_notice (raft_core_t *self, raft_node_id_t node, raft_effects_t *effects)
{
    const raft_config_t *config = raft_core_config_now (self);
    const bool is_empty = raft_log_last (self->log) == 0;
    if (!config || (is_empty && !raft_config_is_voter (config, self->options.node_id))) {
        return;
    }
    const bool is_founded = s_compare (self, 0, RAFT_RESTORE_STEP) == &s_only_there;
    if (!is_founded && (!is_empty || self->conflict.node != 0)) {
        return;
    }
    if (raft_core_term_durable (self)) {
        raft_election_show_log (self, node, effects); // So it can report this too.
    }
    if (is_founded) {
        s_fail (self, node, &s_founded_again, effects);
        return;
    }
    s_refuse (self, node, &s_founded_again);
    self->conflict.until_ns = 0; // It is reported for as long as this replica waits.
    self->asking = false;
    if (self->role == RAFT_CANDIDATE) {
        raft_election_follow (self, self->hard_state.term, 0, effects);
    }
}

bool raft_origin_fails_at (raft_core_t *self, raft_node_id_t node, raft_index_t index,
                           raft_effects_t *effects)
{
    const bool fails = s_compare (self, 0, index) == &s_only_there;
    if (fails) {
        s_fail (self, node, &s_only_there, effects);
    }
    return fails;
}
