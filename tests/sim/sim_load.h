// sim_load - keeps the groups of a large cluster busy with transactions, and measures the throughput.
//
// A node needs time for each byte that it sends or receives, and does nothing else meanwhile. So the
// busiest node sets the pace, as its processor would. By default these nodes are far slower than real ones,
// but have the same timeouts, so overload hits them hard. Only the ratios of the figures mean anything.
//
// The groups hold one tree, and form *regions*. The first group of a region mounts the others, and is itself
// mounted by group 1. A transaction writes two keys, in one group or in two. The clients start at group 1,
// learn mount points from its answers, and choose groups with the code of the C client.

#ifndef SIM_LOAD_H
#define SIM_LOAD_H

#include "tests/sim/sim_lan.h"

enum { SIM_LOAD_VOTERS = 3 };

typedef struct {
    sim_lan_t *lan;
    uint32_t (*voters)[SIM_LOAD_VOTERS]; // By group id - 1.
    uint32_t groups;
    uint32_t region_groups;
    uint32_t cross_percent; // Of the transactions: those in two groups.
    uint32_t
        far_percent;  // Of those: the second group is any in the tree, and not one of the region.
    uint32_t byte_ns; // What a byte costs a node.
    bool is_early;    // The load begins before the catalog has taken the mount points to all nodes.
} sim_load_options_t;

typedef struct sim_load sim_load_t;

sim_load_t *sim_load_new (const sim_load_options_t *options);
void sim_load_destroy (sim_load_t **self_p);

// The owner passes on what the nodes send to each other and to clients.
void sim_load_see_frame (sim_load_t *self, uint32_t from, uint32_t to, size_t bytes);
void sim_load_take (sim_load_t *self, uint32_t node, const uint8_t *data, size_t bytes);

// Mount the groups, run the load, and print the figures. False if a request has failed.
bool sim_load_run (sim_load_t *self);

#endif // SIM_LOAD_H
