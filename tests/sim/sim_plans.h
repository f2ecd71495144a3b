// sim_plans - one run of a cluster with its catalog, its reconciler and an operator who uses plans.
//
// The world is that of sim_cluster, with the same nodes, clients, faults and checks. Here the nodes
// also run the cluster actor, and the groups move between them. docs/internals/SIMULATOR.md lists
// what is checked.

#ifndef SIM_PLANS_H
#define SIM_PLANS_H

#include "dtkv/cluster/catalog/cluster_catalog.h"
#include "tests/sim/sim_cluster.h"

typedef struct {
    sim_cluster_totals_t cluster;
    uint64_t plans[CLUSTER_PLAN_SUBTREE + 1];  // By kind, those that were done.
    uint64_t ends[CLUSTER_PLAN_CANCELLED + 1]; // By the state in which they ended.
    uint64_t refusals;                         // Plans that were not accepted.
    uint64_t voters_changed;                   // Changes of a data group's voters.
    uint64_t reconcilers;                      // Times that a node became the reconciler.
    uint64_t aimed;                            // Faults that were timed to hit a step.
    uint64_t by_hand;                          // Successful operations on single groups.
    uint64_t rebuilds;                         // Catalogs that were rebuilt.
    uint64_t intrusions;                       // Calls of untrusted nodes that were refused.
    int64_t slowest_ns; // The longest time from the last fault until all was in order.
} sim_plans_totals_t;

// Run a seed: see sim_preset_t. `totals` is a sim_plans_totals_t.
void sim_plans_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                    sim_result_t *result);

#endif // SIM_PLANS_H
