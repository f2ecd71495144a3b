// State machines that diverge: their state does not match the log. In seeds that are run with
// --strays.
//
// One machine of a group of three or more voters at a time. Its snapshots are as wrong as itself,
// and whoever gets one is, too. In the end all members have the same state, unless no majority ever
// agreed.

#include "base/dt_hash.h"
#include "raft/core/raft_quorum.h"
#include "tests/raft/raft_cluster_internal.h"

enum { MARK_ENTRIES = 8 }; // machines that are busy tell their state after so many

static void s_next (cluster_t *self)
{
    cluster_push (self, (cluster_event_t){.kind = EVENT_STRAY},
                  (int64_t) dt_random_between (&self->strays, 500, 8000) * MS);
}

void cluster_strays_begin (cluster_t *self)
{
    if (self->options.strays) {
        s_next (self);
    }
}

static bool s_all_are_right (const cluster_t *self)
{
    for (unsigned id = 1; id <= self->nodes_count; id++) {
        const cluster_node_t *node = &self->nodes[id];
        if (node->wrong || node->snapshot.wrong || node->taking.wrong) {
            return false;
        }
    }
    return true;
}

void cluster_stray (cluster_t *self)
{
    cluster_node_t *node = cluster_some_node (self, &self->strays);
    cluster_node_t *leader = cluster_leader (self);
    node = leader && dt_random_chance (&self->strays, 1, 3) ? leader : node;
    const raft_config_at_t *at = node->core ? raft_core_config (node->core) : NULL;
    if (at && at->config.voters.count >= 3 && s_all_are_right (self)) {
        node->wrong = ++self->strayed;
        node->wrong_from = node->handed + 1;
        cluster_say (self, "the machine of node %u diverges at %lu", node->id, node->wrong_from);
    }
    s_next (self);
}

raft_state_mark_t cluster_mark (const cluster_t *self, const cluster_node_t *node)
{
    if (!self->options.strays) {
        return (raft_state_mark_t){0};
    }
    bool rests = node->applied == node->handed;
    raft_index_t index = rests ? node->applied : node->applied - node->applied % MARK_ENTRIES;
    bool wrong = node->wrong && index >= node->wrong_from;
    return (raft_state_mark_t){index, dt_hash_mix (index) + (wrong ? node->wrong : 0)};
}

void cluster_restore (cluster_node_t *node)
{
    node->wrong = node->snapshot.wrong;
    node->wrong_from = node->snapshot.index;
}

void cluster_strays_check_end (cluster_t *self, const cluster_node_t *leader)
{
    const raft_config_t *config = &raft_core_config (leader->core)->config;
    const raft_node_list_t nobody = {0};
    raft_node_list_t like_leader = {0};
    for (unsigned id = 1; id <= self->nodes_count; id++) {
        if (self->nodes[id].wrong == leader->wrong) {
            raft_node_list_add (&like_leader, id);
        }
    }
    if (!self->options.strays ||
        raft_quorum_votes (config, &like_leader, &nobody) != RAFT_VOTE_WON) {
        return; // nobody knows who is right
    }
    for (unsigned id = 1; id <= self->nodes_count; id++) {
        const cluster_node_t *node = &self->nodes[id];
        CLUSTER_CHECK (self, !raft_config_is_member (config, id) || node->wrong == leader->wrong,
                       "the state of node %u differs from that of the leader, %u", id, leader->id);
    }
}
