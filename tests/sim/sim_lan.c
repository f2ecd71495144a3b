#include "tests/sim/sim_lan.h"

#include <stdio.h>

#include "base/dt_assert.h"

#define MS(n) (INT64_C (1000000) * (n))

raft_node_info_t sim_lan_address (uint32_t id)
{
    raft_node_info_t info = {.id = id};
    snprintf (info.peer, sizeof info.peer, "tcp://node-%u:9331", id);
    snprintf (info.service, sizeof info.service, "tcp://node-%u:9332", id);
    return info;
}

void sim_lan_list (raft_config_t *config, raft_node_list_t *list, uint32_t id)
{
    const raft_node_info_t info = sim_lan_address (id);
    const bool is_listed = raft_node_list_add (list, id) && raft_config_describe (config, &info);
    dt_assert (is_listed);
}

void sim_lan_print (const sim_lan_node_t *node, dt_log_level_t level, const char *line)
{
    fprintf (stderr, "%.3f node %u %s %s\n", (double) sim_lan_now_ns (node->lan) / 1e9, node->id,
             dt_log_level_name (level), line);
}

static int64_t s_now_ns (const dt_env_t *env)
{
    const sim_lan_node_t *node = env->context;
    return node->clock ? sim_clock_now_ns (node->clock) : sim_lan_now_ns (node->lan);
}

static int64_t s_wall_ms (const dt_env_t *env)
{
    const sim_lan_node_t *node = env->context;
    return node->lan->epoch_ms + sim_lan_now_ns (node->lan) / MS (1);
}

static uint64_t s_entropy (const dt_env_t *env)
{
    return dt_random_next (&((sim_lan_node_t *) env->context)->lan->random);
}

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    const sim_lan_node_t *node = env->context;
    if (node->lan->log) {
        node->lan->log (node, level, line);
    }
}

void sim_lan_init (sim_lan_t *self, uint64_t seed)
{
    dt_assert (self->count <= SIM_NET_NODES_MAX);
    dt_random_init (&self->random, seed);
    self->uses_journal = sim_seed_uses_journal (seed);
    self->backend = fiber_backend_sim_new (seed, true);
    self->net = sim_net_new (self->backend, seed);
    for (uint32_t id = 1; id <= self->count; id++) {
        self->nodes[id] = (sim_lan_node_t){.lan = self,
                                           .id = id,
                                           .address = sim_lan_address (id),
                                           .env = {.now_ns = s_now_ns,
                                                   .wall_ms = s_wall_ms,
                                                   .entropy = s_entropy,
                                                   .log = s_log,
                                                   .log_level = self->log_level,
                                                   .context = &self->nodes[id]}};
    }
}

void sim_lan_deinit (sim_lan_t *self)
{
    for (uint32_t id = 1; id <= self->count; id++) {
        sim_lan_end (&self->nodes[id], sim_node_kill);
        vfs_sim_disk_destroy (&self->nodes[id].disk);
        sim_clock_destroy (&self->nodes[id].clock);
    }
    sim_net_destroy (&self->net);
    fiber_backend_sim_destroy (&self->backend);
}

void sim_lan_start (sim_lan_node_t *node, sim_node_options_t *options)
{
    dt_assert (!node->node);
    node->disk = node->disk ? node->disk : vfs_sim_disk_new (node->id, &node->env);
    sim_clock_destroy (&node->clock);
    node->clock = sim_clock_new (node->lan->backend, MS (1000) * node->id);
    options->env = &node->env;
    options->backend = sim_clock_base (node->clock);
    options->disk = node->disk;
    options->uses_journal = node->lan->uses_journal;
    options->node_id = node->id;
    options->endpoint = node->address.peer;
    node->node = sim_node_start (options);
}

void sim_lan_end (sim_lan_node_t *node, void (*end) (sim_node_t **))
{
    if (node->node) {
        sim_clock_detach (node->clock);
        end (&node->node);
    }
}

int64_t sim_lan_now_ns (const sim_lan_t *self)
{
    return fiber_backend_sim_now_ns (self->backend);
}

// When a node next has something to do, in the world's time.
static int64_t s_next_ns (const sim_lan_node_t *node)
{
    return node->node && !node->frozen
               ? sim_clock_to_world (node->clock, sim_node_next_ns (node->node))
               : INT64_MAX;
}

uint32_t sim_lan_step (sim_lan_t *self, int64_t until_ns)
{
    int64_t next_ns = fiber_backend_sim_next_ns (self->backend);
    for (uint32_t id = 1; id <= self->count; id++) {
        const int64_t node_ns = s_next_ns (&self->nodes[id]);
        next_ns = node_ns < next_ns ? node_ns : next_ns;
    }
    fiber_backend_t *backend = fiber_backend_sim_base (self->backend);
    backend->ops->wait (backend, next_ns < until_ns ? next_ns : until_ns);
    uint32_t failed = 0;
    for (uint32_t id = 1; id <= self->count; id++) {
        if (s_next_ns (&self->nodes[id]) <= sim_lan_now_ns (self)) {
            sim_node_turn (self->nodes[id].node, INT64_MIN);
            failed = !failed && sim_node_failure (self->nodes[id].node) != 0 ? id : failed;
        }
    }
    return failed;
}

void sim_lan_pass (sim_lan_t *self, int64_t ms)
{
    const int64_t until_ns = sim_lan_now_ns (self) + MS (ms);
    while (sim_lan_now_ns (self) < until_ns) {
        sim_lan_step (self, until_ns);
    }
}
