// What an operator does by hand in several steps: a change of members that it commits or aborts itself,
// and a change of a node's address as docs/CLUSTER.md describes it.

#include <stdio.h>

#include "tests/sim/sim_all_internal.h"

#define MS SIM_CLUSTER_MS

enum { ATTEMPTS_MAX = 100, WAIT_MS = 2000, VOTERS_LEAST = 3 };

// Send config_prepare until it succeeds. It names the members' present addresses.
static void s_prepare (sim_all_t *self, uint32_t group_id, sim_members_t members, uint32_t flags)
{
    sim_request_t *request = &self->users[SIM_ALL_ADMIN].request;
    bool may_be_prepared = false;
    members.index = 0;
    for (int attempts = 0; sim_is_fine (self); attempts++) {
        sim_generator_compose (self->generator, PROTOCOL_CONFIG_PREPARE,
                               (sim_fact_t){.group = group_id}, "nil", request);
        dt_buffer_clear (&request->body);
        sim_director_write_members (self->cluster, &members, flags, &request->body);
        const int code = sim_all_call_once (self, WAIT_MS);
        if (code == DTKV_SUCCESS) {
            break;
        }
        // An attempt whose outcome was not known has taken effect.
        if (code == DTKV_CHANGE_BUSY && may_be_prepared) {
            sim_all_call (self, PROTOCOL_CONFIG_ABORT, (sim_fact_t){.group = group_id}, "[ ]");
        }
        may_be_prepared |= code == -DT_ERR_OUTCOME_UNKNOWN || code == -DT_ERR_TIMEOUT;
        if (attempts == ATTEMPTS_MAX) {
            sim_fail (self, "group %u answers config_prepare with code %u, without any fault",
                      group_id, self->reply.code);
        }
        sim_cluster_pass (self->cluster, MS (300));
    }
    self->plans->groups[group_id - 1].by_hand_ns = sim_cluster_now_ns (self->cluster);
}

// A voter is to become an observer. The operator aborts that, then commits it, and then undoes it.
void sim_all_change_members (sim_all_t *self)
{
    sim_plans_group_t *group = &self->plans->groups[sim_all_below (self, self->groups_count)];
    const sim_members_t before = group->committed;
    if (sim_nodes_count (before.voters) < VOTERS_LEAST || self->plans->newest.settings.balances) {
        return;
    }
    const sim_nodes_t demoted = sim_nodes_of (sim_cluster_any (&self->random, before.voters));
    const sim_fact_t about = {.group = group->id};
    group->may_drop |= demoted;
    sim_members_t wanted = before;
    wanted.voters &= ~demoted;
    wanted.observers |= demoted;
    s_prepare (self, group->id, wanted, 0);
    sim_all_call (self, PROTOCOL_CONFIG_ABORT, about, "[ ]");
    s_prepare (self, group->id, wanted, 0);
    sim_all_call (self, PROTOCOL_CONFIG_COMMIT, about, "[ ]");
    s_prepare (self, group->id, before, PROTOCOL_CHANGE_AUTO_COMMIT);
}

void sim_all_remove_spare_group (sim_all_t *self)
{
    if (self->cluster->groups_count > self->groups_count) {
        sim_plans_create_group (self->plans, sim_plans_in_state (self->plans, CLUSTER_NODE_ACTIVE));
        sim_plans_await_order (self->plans);
        self->cluster->groups[self->groups_count].is_gone = true; // The operator now removes it.
    }
}

// The others must have a quorum without the node, because they cannot reach it at first.
static bool s_can_spare (const sim_plans_group_t *group, sim_nodes_t node)
{
    const sim_nodes_t voters = group->committed.voters;
    return !(voters & node) || sim_nodes_count (voters) >= VOTERS_LEAST;
}

void sim_all_change_address (sim_all_t *self)
{
    sim_plans_t *plans = self->plans;
    sim_cluster_t *cluster = self->cluster;
    const uint32_t id =
        sim_cluster_any (&self->random, sim_plans_in_state (plans, CLUSTER_NODE_ACTIVE));
    bool is_possible = !plans->newest.settings.balances &&
                       s_can_spare (sim_plans_catalog_group (plans), sim_nodes_of (id));
    for (uint32_t i = 0; i < cluster->groups_count; i++) {
        is_possible = is_possible && s_can_spare (&plans->groups[i], sim_nodes_of (id));
    }
    if (!is_possible) {
        return;
    }
    sim_cluster_node_t *node = &cluster->nodes[id - 1];
    const raft_node_info_t old = *raft_config_node (&cluster->contacts, id);
    raft_node_info_t info = {.id = id};
    self->totals->addresses++;
    sim_cluster_node_end (node, sim_node_kill, MS (500));
    snprintf (node->endpoint, sizeof node->endpoint, "tcp://rack-2-node-%u:9331", id);
    snprintf (info.peer, sizeof info.peer, "%s", node->endpoint);
    snprintf (info.service, sizeof info.service, "tcp://rack-2-node-%u:9332", id);
    sim_cluster_say (cluster, "node %u moves to %s", id, info.peer);
    raft_config_describe (&cluster->contacts, &info);
    if (raft_config_is_member (&cluster->config, id)) {
        raft_config_describe (&cluster->config, &info);
    }
    sim_cluster_pass (cluster, MS (1000));
    for (const sim_plans_group_t *group = plans->groups;
         group < plans->groups + cluster->groups_count; group++) {
        if (sim_plans_group_lives (plans, group) &&
            (sim_members_all (&group->committed) & sim_nodes_of (id))) {
            s_prepare (self, group->id, group->committed, PROTOCOL_CHANGE_AUTO_COMMIT);
        }
    }
    if (sim_excuses (SIM_KNOWN_OLD_ADDRESSES_RETURN)) {
        sim_net_forward (cluster->net, old.peer, info.peer);
    }
}
