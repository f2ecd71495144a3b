// What an operator does by hand in several steps: a change of members that it commits or aborts itself,
// and the removal of a group.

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
