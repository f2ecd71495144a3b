#include "tests/sim/sim_director.h"

#include <stdarg.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "raft/group/raft_change.h"

#define MS SIM_CLUSTER_MS

sim_wait_t sim_wait_begin (sim_cluster_t *cluster, int seconds)
{
    return (sim_wait_t){cluster, seconds, sim_cluster_now_ns (cluster), 0};
}

void sim_wait_step (sim_wait_t *self, int64_t step_ns, const char *format, ...)
{
    if (sim_cluster_now_ns (self->cluster) - self->begin_ns > MS (1000) * self->seconds) {
        char why[SIM_WHY_BYTES];
        va_list arguments;
        va_start (arguments, format);
        vsnprintf (why, sizeof why, format, arguments);
        va_end (arguments);
        sim_fail (self, "after %d s without faults, %s", self->seconds, why);
    }
    sim_cluster_pass (self->cluster, step_ns);
    self->took_ns += step_ns;
}

void sim_director_list (const sim_cluster_t *cluster, sim_nodes_t nodes, raft_node_list_t *list,
                        raft_config_t *config)
{
    for (uint32_t id = 1; id <= SIM_CLUSTER_NODES_MAX; id++) {
        if (nodes & sim_nodes_of (id)) {
            raft_node_list_add (list, id);
            raft_config_describe (config, raft_config_node (&cluster->contacts, id));
        }
    }
}

void sim_director_write_members (const sim_cluster_t *cluster, const sim_members_t *members,
                                 uint32_t flags, dt_buffer_t *body)
{
    raft_config_t *config = dt_zalloc (1, sizeof *config);
    sim_director_list (cluster, members->voters, &config->voters, config);
    sim_director_list (cluster, members->observers, &config->observers, config);
    raft_change_write (body, config, flags, members->index);
    free (config);
}

void sim_director_add_bare_group (sim_cluster_t *cluster, dt_random_t *swarm)
{
    sim_cluster_add_group (cluster, swarm);
    cluster->groups[cluster->groups_count - 1].is_gone = true;
    cluster->options.groups[cluster->groups_count - 1].wrap = NULL;
}

void sim_director_draw_faults (sim_cluster_t *cluster, uint64_t rarity_max, dt_random_t *swarm)
{
    sim_cluster_draw_faults (cluster, swarm);
    cluster->enabled[SIM_CLUSTER_FAULT_change_members] = false;
    cluster->enabled[SIM_CLUSTER_FAULT_lose_machine] = false;
    cluster->enabled[SIM_CLUSTER_FAULT_heal] = true;
    cluster->mean_fault_ns *= (int64_t) dt_random_between (swarm, 1, rarity_max);
}

void sim_director_restart (sim_cluster_node_t *node)
{
    sim_say (node, "the operator restarts node %u", node->id);
    sim_cluster_node_end (node, sim_node_kill, MS (500));
}
