// sim_director - what the presets that direct a cluster (sim_cluster_director_t) have in common.

#ifndef SIM_DIRECTOR_H
#define SIM_DIRECTOR_H

#include <stdio.h>

#include "tests/sim/sim_cluster_internal.h"

// In these, `run` is anything that has a member `cluster`.
#define sim_fail(run, ...) sim_check_fail ((run)->cluster->groups[0].check, __VA_ARGS__)
#define sim_say(run, ...)  sim_cluster_say ((run)->cluster, __VA_ARGS__)
#define sim_is_fine(run)   (sim_cluster_failure ((run)->cluster) == NULL)

enum { SIM_WHY_BYTES = 400 };

// Write what is not yet as it should be into `why`, which has SIM_WHY_BYTES, and yield false.
#define sim_lacks(why, ...) (snprintf (why, SIM_WHY_BYTES, __VA_ARGS__), false)

// A wait for something that must happen in time, while there are no faults.
typedef struct {
    sim_cluster_t *cluster;
    int seconds;      // The limit.
    int64_t begin_ns; // In the world's time.
    int64_t took_ns;  // The sum of its steps so far.
} sim_wait_t;

sim_wait_t sim_wait_begin (sim_cluster_t *cluster, int seconds);

// Let some time pass. If the limit is over, fail the run with the text, which says what is wrong.
void sim_wait_step (sim_wait_t *self, int64_t step_ns, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

// A set of nodes, with the bit 1 << id for each.
typedef uint32_t sim_nodes_t;

static inline sim_nodes_t sim_nodes_of (uint32_t id)
{
    return 1U << id;
}

// A configuration of a group.
typedef struct {
    uint64_t index;
    sim_nodes_t voters;      // Empty if the configuration is not known.
    sim_nodes_t next_voters; // Empty unless the configuration is joint.
    sim_nodes_t observers;   // Members that vote in neither half.
} sim_members_t;

// Add nodes to one of a configuration's lists, with their present addresses.
void sim_director_list (const sim_cluster_t *cluster, sim_nodes_t nodes, raft_node_list_t *list,
                        raft_config_t *config);

// Append the body of group_add or config_prepare.
void sim_director_write_members (const sim_cluster_t *cluster, const sim_members_t *members,
                                 uint32_t flags, dt_buffer_t *body);

// Add a group without the world's own clients and its model of a store, which know only plain keys.
void sim_director_add_bare_group (sim_cluster_t *cluster, dt_random_t *swarm);

// Draw the faults of a cluster whose operator changes members in its own way. Its work must get
// somewhere between the faults, so they are up to `rarity_max` times as rare as usual.
void sim_director_draw_faults (sim_cluster_t *cluster, uint64_t rarity_max, dt_random_t *swarm);

// The operator restarts a node that runs.
void sim_director_restart (sim_cluster_node_t *node);

#endif // SIM_DIRECTOR_H
