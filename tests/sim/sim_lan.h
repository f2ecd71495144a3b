// sim_lan - whole nodes on one network, for programs that cause every fault themselves.
//
// It owns the world's time and network, and each node's clock, disk and environment.

#ifndef SIM_LAN_H
#define SIM_LAN_H

#include "base/dt_random.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_node.h"
#include "tests/sim/sim_wire.h"

typedef struct sim_lan sim_lan_t;

typedef struct {
    sim_lan_t *lan;
    uint32_t id;
    raft_node_info_t address;
    dt_env_t env;
    vfs_sim_disk_t *disk; // Owned. If it is NULL, the next start makes an empty one.
    sim_clock_t *clock;   // Of its latest life.
    sim_node_t *node;     // NULL while it is down.
    bool frozen;          // It gets no turns.
} sim_lan_node_t;

struct sim_lan {
    // The owner sets these before sim_lan_init.
    uint32_t count; // Of nodes.
    dt_log_level_t log_level;
    void (*log) (const sim_lan_node_t *node, dt_log_level_t level, const char *line); // Or NULL.
    void *owner;                                                                      // For `log`.
    int64_t epoch_ms; // What wall clocks show when the world's time is 0.

    bool uses_journal;
    dt_random_t random; // The nodes' entropy. The owner may draw from it too.
    fiber_backend_sim_t *backend;
    sim_net_t *net;
    sim_lan_node_t nodes[SIM_NET_NODES_MAX + 1]; // By id; the first is not used.
};

// The addresses of a simulated node.
raft_node_info_t sim_lan_address (uint32_t id);

// Add a node to one of a configuration's lists, with those addresses.
void sim_lan_list (raft_config_t *config, raft_node_list_t *list, uint32_t id);

// A `log` that writes to stderr.
void sim_lan_print (const sim_lan_node_t *node, dt_log_level_t level, const char *line);

// All nodes are down at first. The lan must not move.
void sim_lan_init (sim_lan_t *self, uint64_t seed);

// Kill the nodes that run, and free everything.
void sim_lan_deinit (sim_lan_t *self);

// Start a node that is down. This sets the env, backend, disk, node_id and endpoint of the options.
void sim_lan_start (sim_lan_node_t *node, sim_node_options_t *options);

// End a node's life with sim_node_crash or sim_node_kill, unless it is down.
void sim_lan_end (sim_lan_node_t *node, void (*end) (sim_node_t **));

int64_t sim_lan_now_ns (const sim_lan_t *self);

// Let time pass up to the next event or `until_ns`, and give each node that is due a turn. Returns
// the id of the first of these nodes that has failed, or 0.
uint32_t sim_lan_step (sim_lan_t *self, int64_t until_ns);

// Let so much time pass, even if nodes fail.
void sim_lan_pass (sim_lan_t *self, int64_t ms);

#endif // SIM_LAN_H
