// Successors: observers that are to become voters, or to replace another observer. The leader
// completes the change by itself once the successor has caught up [RAFT-28].
//
//     non-member --(requested as a voter)--> observer and successor --(caught up)--> voter
//                                              \--(ABORT)--> observer
//     non-member --(requested in an observer's place)--> the same --(caught up)--> observer
//
// A new voter with an empty log would count towards the quorum before it can acknowledge anything.
// A group of three that adds a fourth voter and then loses one node could not commit until the new
// voter had caught up. That is why a successor starts as an observer.
//
// raft_node_info_t.succeeds names the node that a successor replaces, or the successor itself if it
// replaces none. The successor becomes a voter unless that node is another observer by then.
// The field is part of the replicated configuration, so the change survives a change of leader and
// does not need the client that requested it. The replaced node leaves in the same change that
// promotes the successor, so a successor that never starts costs the group nothing.

#include "base/dt_assert.h"
#include "base/dt_level.h"
#include "base/dt_planted.h"
#include "raft/core/raft_internal.h"
#include "raft/core/raft_trace.h"

enum { LAG_BYTES_MAX = 4 * 1024 * 1024 };

// The only id that is in `list` but not in `other`; 0 if there is none, or more than one.
static raft_node_id_t s_only_extra (const raft_node_list_t *list, const raft_node_list_t *other)
{
    raft_node_id_t extra = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        if (raft_node_list_has (other, list->ids[i])) {
            continue;
        }
        if (extra != 0) {
            return 0;
        }
        extra = list->ids[i];
    }
    return extra;
}

// Whether the target has the same observers as now, apart from node `id`, which is being promoted.
static bool s_keeps_observers (const raft_config_t *now, const raft_config_t *target,
                               raft_node_id_t id)
{
    raft_node_list_t before = now->observers;
    raft_node_list_remove (&before, id);
    return raft_node_list_equal (&before, &target->observers);
}

// A few entries may be much data. Their weight is known only while they are in memory or in flight.
static bool s_lacks_much (raft_core_t *self, const raft_peer_t *peer)
{
    const uint64_t allowed = raft_log_bytes_after (self->log, self->commit) + LAG_BYTES_MAX;
    return peer->match < self->commit &&
           (peer->state != RAFT_PEER_PIPELINE || peer->next < raft_log_memory_first (self->log) ||
            peer->flights_bytes > allowed ||
            raft_log_bytes_after (self->log, peer->match) > allowed);
}

bool raft_succession_is_ready (raft_core_t *self, raft_node_id_t id)
{
    const raft_peer_t *peer = raft_peers_find (self, id);
    if (!peer) {
        return false;
    }
    // "Caught up" allows a lag of catch_up_entries, so in a short log even an empty node passes.
    // Having the latest configuration shows that the node really receives and stores entries.
    bool has_config = peer->match >= raft_core_config (self)->index;
    // A node whose version is too old would count towards the quorum but never acknowledge.
    bool version_fits = !raft_level_is_outdated (self, peer);
    return has_config && version_fits && !s_lacks_much (self, peer) &&
           raft_membership_is_caught_up (self, id);
}

bool raft_succession_begin (raft_core_t *self, const raft_config_t *target, raft_config_t *next)
{
    const raft_config_t *now = raft_core_config_now (self);
    dt_assert (!raft_config_is_joint (now));
    raft_node_id_t id = s_only_extra (&target->voters, &now->voters);
    raft_node_id_t leaves = s_only_extra (&now->voters, &target->voters);
    uint32_t voters = now->voters.count + (leaves == 0);
    // A successor records one new voter and at most one that leaves. If the target asked for more,
    // the rest of the request would be lost when the leader completes the change.
    bool adds_or_replaces_one = id != 0 && target->voters.count == voters;
    if (!adds_or_replaces_one || !s_keeps_observers (now, target, id)) {
        return false;
    }
    // An observer that is ready needs no waiting period: the ordinary change promotes it at once.
    // A node that has just been removed may look ready too, but that change would refuse it.
    const bool observes = raft_node_list_has (&next->observers, id);
    if ((observes && raft_succession_is_ready (self, id)) || raft_level_is_too_low (self)) {
        return false;
    }
    const raft_node_info_t *known = raft_config_node (now, id);
    raft_node_info_t node = known ? *known : (raft_node_info_t){.id = id};
    node.succeeds = leaves ? leaves : id;
    if (!(observes || raft_node_list_add (&next->observers, id)) ||
        !raft_config_describe (next, &node)) {
        return false;
    }
    raft_config_raise (next, DT_LEVEL_SUCCESSORS);
    // The quorum is unchanged, which is why this step needs no joint configuration.
    dt_assert (raft_node_list_equal (&next->voters, &now->voters));
    dt_assert (raft_node_list_has (&next->observers, id));
    dt_assert (!raft_config_is_voter (next, id));
    dt_assert (raft_config_is_voter (next, node.succeeds) || node.succeeds == id);
    return true;
}

void raft_succession_plan (const raft_core_t *self, const raft_change_t *change,
                           raft_config_t *next)
{
    const raft_node_info_t *known = raft_config_node (next, change->successor);
    // A node has one plan at a time. Overwriting it would silently cancel an earlier request.
    bool unplanned = known && known->succeeds == 0;
    // A node that succeeds itself or a voter is promoted to voter. A request to replace an observer
    // must never change the quorum in that way.
    bool two_observers = change->successor != change->succeeds &&
                         raft_node_list_has (&next->observers, change->successor) &&
                         raft_node_list_has (&next->observers, change->succeeds);
    if (!unplanned || !two_observers || raft_level_is_too_low (self)) {
        return;
    }
    raft_node_info_t node = *known;
    node.succeeds = change->succeeds;
    bool described = raft_config_describe (next, &node);
    dt_assert (described); // The node already had a description, so no new slot was needed.
    raft_config_raise (next, DT_LEVEL_SUCCESSORS);
}

// When a replaced node leaves early, raft_config_forget_strangers makes its successor succeed itself,
// which means promotion. That is right if a voter left. If an observer left, its successor would get
// a vote that was never requested, so the plan is cleared here first.
void raft_succession_release (const raft_config_t *now, raft_config_t *next)
{
    for (uint32_t i = 0; i < next->nodes_count; i++) {
        raft_node_info_t *node = &next->nodes[i];
        if (!raft_config_is_voter (now, node->succeeds) &&
            !raft_config_is_member (next, node->succeeds)) {
            node->succeeds = 0;
        }
    }
}

bool raft_succession_cancel (raft_config_t *config)
{
    bool any = false;
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        any = any || config->nodes[i].succeeds != 0;
        config->nodes[i].succeeds = 0;
    }
    return any;
}

// Turn `next` into the configuration in which a successor takes its place. Returns false if the list
// of voters is full.
static bool s_succeed (const raft_node_info_t *node, raft_config_t *next)
{
    if (node->succeeds != node->id && !raft_config_is_voter (next, node->succeeds)) {
        // One observer replaces another. The quorum is unchanged, so a single step is safe.
        raft_node_list_remove (&next->observers, node->succeeds);
        dt_assert (!raft_config_is_member (next, node->succeeds));
        return true;
    }
    // Swapping voters in one step would let a majority of the old voters and a majority of the new
    // ones elect two leaders. A joint configuration needs both majorities.
    next->next_voters = next->voters;
    next->next_observers = next->observers;
    if (node->succeeds != node->id) {
        raft_node_list_remove (&next->next_voters, node->succeeds);
    }
    raft_node_list_remove (&next->next_observers, node->id);
    next->auto_commit = true;
    if (!raft_node_list_add (&next->next_voters, node->id)) {
        return false;
    }
    dt_assert (raft_config_is_joint (next));
    dt_assert (next->next_voters.count == next->voters.count + (node->succeeds == node->id));
    return true;
}

// A joint configuration commits nothing without a majority of the new voters. Entering it while that
// majority is down would stop a group that still works with its old voters.
static bool s_keeps_quorum (raft_core_t *self, const raft_config_t *next)
{
    return !raft_config_is_joint (next) || raft_membership_lives (self, &next->next_voters);
}

bool raft_succession_settle (raft_core_t *self, raft_effects_t *effects)
{
    const raft_config_at_t *latest = raft_core_config (self);
    // Only one change may be in progress. Two overlapping changes could have disjoint quorums.
    dt_assert (self->role == RAFT_LEADER);
    dt_assert (latest->index <= self->commit);
    dt_assert (!raft_config_is_joint (&latest->config));
    if (dt_planted (DT_PLANTED_SUCCESSOR_FORGOTTEN) && latest->index < self->lead.own_first) {
        return false;
    }
    for (uint32_t i = 0; i < latest->config.nodes_count; i++) {
        const raft_node_info_t *node = &latest->config.nodes[i];
        if (node->succeeds == 0 || !raft_succession_is_ready (self, node->id)) {
            continue;
        }
        raft_config_t next = latest->config;
        if (s_succeed (node, &next) && s_keeps_quorum (self, &next)) {
            raft_trace (self, DT_LOG_INFO,
                        "node=%u has caught up: it becomes %s to replace node=%u", node->id,
                        raft_config_is_joint (&next) ? "a voter" : "an observer", node->succeeds);
            raft_succession_release (&latest->config, &next);
            raft_config_forget_strangers (&next);
            // The old voters keep their say, and the plan is used up, so it is not carried out twice.
            dt_assert (raft_node_list_equal (&next.voters, &latest->config.voters));
            dt_assert (raft_config_node (&next, node->id)->succeeds == 0);
            dt_assert (raft_config_validate (&next) == 0);
            raft_propose_config (self, &next, effects);
            return true;
        }
    }
    return false;
}
