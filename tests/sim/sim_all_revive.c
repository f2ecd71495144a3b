// Two of three nodes are lost after they have written more than the third. The groups are revived from
// that one, which may crash meanwhile. Then the lost nodes return as a majority with a higher term.

#include <inttypes.h>

#include "tests/sim/sim_all_internal.h"
#include "transport/protocol/protocol_revival.h"

#define MS SIM_CLUSTER_MS

enum { REVIVE_WAIT_MS = 6000, STOP_WITHIN_S = 10, CRASH_POINTS = 12 };

static void s_cut (sim_all_t *self, uint32_t survivor, bool is_cut)
{
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        sim_net_cut (self->cluster->net, id, survivor, is_cut && id != survivor);
        sim_net_cut (self->cluster->net, survivor, id, is_cut && id != survivor);
    }
}

// All zero while the replica is down or recovers.
static raft_status_t s_status (const sim_all_t *self, uint32_t node_id, uint32_t group_id)
{
    raft_status_t status = {0};
    const raft_core_t *core = sim_cluster_node_core (&self->cluster->nodes[node_id - 1], group_id);
    if (core) {
        raft_core_status (core, &status);
    }
    return status;
}

// A restore keeps the placement, so a node may lack some groups.
static bool s_has_every_group (const sim_all_t *self, uint32_t node_id)
{
    bool has = true;
    for (uint32_t id = 1; has && id <= self->groups_count; id++) {
        has = sim_cluster_node_core (&self->cluster->nodes[node_id - 1], id) != NULL;
    }
    return has;
}

uint32_t sim_all_revive_cut_off (sim_all_t *self)
{
    const uint32_t count = self->cluster->nodes_count;
    uint32_t survivor = 1 + (uint32_t) sim_all_below (self, count);
    for (uint32_t tried = 1; !s_has_every_group (self, survivor); tried++) {
        if (tried == count) {
            return 0;
        }
        survivor = survivor % count + 1;
    }
    sim_cluster_pass (self->cluster, MS (300));
    sim_cluster_say (self->cluster, "node %u is cut off", survivor);
    s_cut (self, survivor, true);
    sim_cluster_pass (self->cluster, (int64_t) sim_all_below (self, MS (3000)));
    return survivor;
}

static const char *s_lacks_outcomes (sim_all_t *self)
{
    for (size_t i = 0; i < SIM_ALL_USERS; i++) {
        if (self->users[i].sent.operation != 0) {
            return "a request has no outcome";
        }
    }
    return NULL;
}

static void s_lose_others (sim_all_t *self, uint32_t survivor)
{
    sim_cluster_t *cluster = self->cluster;
    for (sim_cluster_node_t *node = cluster->nodes; node < cluster->nodes + cluster->nodes_count;
         node++) {
        if (node->id != survivor) {
            sim_cluster_say (cluster, "node %u is lost", node->id);
            if (node->node) {
                sim_cluster_node_end (node, sim_node_crash, 1);
            }
            node->start_ns = INT64_MAX;
            node->is_left_out = true;
        }
    }
}

// The operator repeats the request until the group serves, whatever the replies are.
static void s_revive_group (sim_all_t *self, uint32_t survivor, uint32_t group_id, uint64_t reached)
{
    const sim_cluster_node_t *node = &self->cluster->nodes[survivor - 1];
    sim_wait_t wait = sim_wait_begin (self->cluster, SIM_ALL_WITHIN_S);
    raft_status_t status = {0};
    if (sim_all_below (self, 4) == 0 && node->node) {
        vfs_sim_crash_at (node->disk, 1 + sim_all_below (self, CRASH_POINTS));
    }
    // A survivor that was cut off a moment ago may still believe that it leads.
    while (sim_is_fine (self) &&
           !((status = s_status (self, survivor, group_id)).caught_up && status.revival > 0)) {
        sim_generator_compose (self->generator, PROTOCOL_GROUP_REVIVE,
                               (sim_fact_t){.group = 1, .node = survivor, .a = group_id}, "[ $a ]",
                               &self->users[SIM_ALL_ADMIN].request);
        const uint32_t code = sim_all_call_once (self, REVIVE_WAIT_MS);
        sim_wait_step (&wait, MS (300), "group %u is not revived: code %u", group_id, code);
    }
    if (sim_is_fine (self) && (status.revival != 1 || dtkv_store_applied_index (sim_node_store (
                                                          node->node, group_id)) <= reached)) {
        sim_fail (self, "group %u is in revival %" PRIu64 ", and not above the index %" PRIu64,
                  group_id, status.revival, reached);
    }
}

// The other members of a group; none if the survivor is its only voter, and so keeps its quorum.
static sim_nodes_t s_left_out (const sim_all_t *self, uint32_t survivor, uint32_t group_id)
{
    const raft_core_t *core = sim_cluster_node_core (&self->cluster->nodes[survivor - 1], group_id);
    const raft_config_t *config = &raft_core_config (core)->config;
    if (config->voters.count == 1 && raft_config_is_voter (config, survivor)) {
        return 0;
    }
    sim_nodes_t nodes = 0;
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        nodes |= id != survivor && raft_config_is_member (config, id) ? sim_nodes_of (id) : 0;
    }
    return nodes;
}

void sim_all_revive (sim_all_t *self, uint32_t survivor)
{
    uint64_t reached[SIM_CLUSTER_GROUPS_MAX] = {0};
    sim_all_await (self, s_lacks_outcomes);
    s_lose_others (self, survivor);
    for (uint32_t id = 1; id <= self->groups_count; id++) {
        sim_all_group_t *group = &self->groups[id - 1];
        group->left_out = s_left_out (self, survivor, id);
        if (group->left_out != 0) {
            reached[id - 1] =
                sim_ledger_forget_after (&group->ledger, s_status (self, survivor, id).commit);
        }
    }
    for (uint32_t id = 1; id <= self->groups_count; id++) {
        if (self->groups[id - 1].left_out != 0) {
            s_revive_group (self, survivor, id, reached[id - 1]);
        }
    }
    vfs_sim_crash_at (self->cluster->nodes[survivor - 1].disk, 0);
}

// The id of a lost node whose replica has not stopped yet; 0 if there is none.
static uint32_t s_find_unaware (sim_all_t *self, uint32_t group_id)
{
    uint32_t unaware = 0;
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        const raft_status_t status = s_status (self, id, group_id);
        if (!(self->groups[group_id - 1].left_out & sim_nodes_of (id)) || status.superseded) {
            continue;
        }
        if (raft_term_revival (status.hard_state.term) > 0) {
            sim_fail (self, "the revived group %u has taken the old replica on node %u", group_id,
                      id);
        }
        unaware = id;
    }
    return unaware;
}

void sim_all_revive_return (sim_all_t *self, uint32_t survivor)
{
    sim_cluster_t *cluster = self->cluster;
    raft_term_t terms[SIM_CLUSTER_GROUPS_MAX] = {0};
    for (uint32_t id = 1; id <= self->groups_count; id++) {
        terms[id - 1] = s_status (self, survivor, id).hard_state.term;
    }
    sim_cluster_say (cluster, "the lost nodes return");
    for (uint32_t i = 0; i < cluster->nodes_count; i++) {
        cluster->nodes[i].start_ns = sim_cluster_now_ns (cluster);
    }
    sim_cluster_pass (cluster, sim_all_below (self, 3) ? MS (4000) : 0); // They elect leaders.
    s_cut (self, survivor, false);
    sim_wait_t wait = sim_wait_begin (cluster, STOP_WITHIN_S);
    for (uint32_t id = 1; id <= self->groups_count; id++) {
        for (uint32_t node; sim_is_fine (self) && (node = s_find_unaware (self, id));) {
            sim_wait_step (&wait, MS (100), "node %u has not heard that group %u was revived", node,
                           id);
        }
        const raft_status_t status = s_status (self, survivor, id);
        if (sim_is_fine (self) && (!status.ready || status.hard_state.term != terms[id - 1])) {
            sim_fail (self, "the old replicas have deposed the leader of the revived group %u", id);
        }
    }
}
