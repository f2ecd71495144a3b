// Nodes that have no part in a group any more and do not know it: they were away when it happened.
//
// Such a node asks for votes, for ever, since nobody grants them. Who is asked and knows better
// says GONE: a member, that a configuration without the node is committed; a node that has let the
// group go for good (its keeper, raft_keeper_hosts.c), that it has. The node then campaigns no
// more. It promises and votes as ever, and a leader that is heard after all brings it back: this is
// about rest, not about safety.

#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_origin.h"
#include "raft/core/raft_quorum.h"
#include "raft/core/raft_trace.h"

// Whether a candidate may know of a configuration that this node does not.
static bool s_is_ahead (const raft_core_t *self, const raft_vote_t *vote)
{
    raft_term_t last_term = raft_log_last_term (self->log);
    return vote->last_term > last_term ||
           (vote->last_term == last_term && vote->last_index > raft_log_last (self->log));
}

bool raft_retire_turns_away (raft_core_t *self, const raft_message_t *message,
                             raft_effects_t *effects)
{
    const raft_config_at_t *at = self->configs ? raft_config_stack_latest (self->configs) : NULL;
    if (!at || at->index == 0 || at->index > self->commit ||
        raft_config_is_member (&at->config, message->from) || !raft_core_term_durable (self) ||
        s_is_ahead (self, &message->vote)) {
        return false;
    }
    raft_trace (self, DT_LOG_DEBUG, "turn away node=%u: it has not been a member since index=%lu",
                message->from, at->index);
    raft_core_send (self, message->from, RAFT_MESSAGE_GONE, effects)->gone.config_index = at->index;
    return true;
}

bool raft_retire_is_left (const raft_core_t *self)
{
    const raft_config_t *config = raft_core_config_now (self);
    return self->role == RAFT_FOLLOWER && self->leader == 0 && config &&
           (self->retired || !raft_config_is_member (config, self->options.node_id));
}

void raft_retire_on_gone (raft_core_t *self, const raft_message_t *message, raft_effects_t *effects)
{
    if (message->gone.config_index == RAFT_RESTORE_STEP) {
        raft_origin_on_notice (self, message->from, effects);
        return;
    }
    if (raft_origin_fails_at (self, message->from, message->gone.config_index, effects)) {
        return;
    }
    if (dt_planted (DT_PLANTED_STRANGER_NOT_TOLD) || !self->configs || self->role == RAFT_LEADER ||
        self->leader != 0 || self->retired) {
        return;
    }
    const raft_config_at_t *at = raft_config_stack_latest (self->configs);
    const raft_node_list_t nobody = {0};
    raft_index_t index = message->gone.config_index;
    if (index == 0) {
        raft_node_list_add (&self->gone, message->from); // until the configuration changes
        if (raft_quorum_votes (&at->config, &nobody, &self->gone) != RAFT_VOTE_LOST) {
            return; // the others may still elect somebody
        }
    } else if (index < at->index) {
        return; // from before this node was added
    }
    if (self->role == RAFT_CANDIDATE) {
        raft_election_follow (self, self->hard_state.term, 0, effects);
    }
    self->asking = false;
    self->retired = true;
    raft_trace (self, DT_LOG_WARN,
                "retire: %s; remove the group from this node with dtctl group rm --on",
                index == 0 ? "the group was removed from a majority of its nodes"
                           : "this node is no longer a member of the group");
}
