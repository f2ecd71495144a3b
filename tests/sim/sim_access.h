// sim_access - a simulated cluster with access rules, whose nodes restart, join and are restored.
//
// Three founders host group 1, where the rules are made, and group 104. Node 4 joins with no group
// and gets group 103 for itself. Node 5 joins group 104 only. An administrator changes the rules
// while nodes are down or cut off, and clients with and without permissions ask every node all the
// time. In half of the runs group 1 then moves to node 5, and the founders are stopped for good. In
// the end group 103 is restored by itself as a new cluster.
//
// With an odd seed, the nodes also run the cluster's catalog. For some episodes they then ignore the
// rules that other keepers send, so a change must reach them through the catalog alone. The catalog
// loses its quorum with the founders, and is rebuilt. Neither the edition that a node goes by nor the
// one in its copy of the catalog may go back while the node runs.
//
// The invariant: no request is served that the last committed rules forbid. A node that cannot
// reach the others may go by older rules, but by none older than it had while it could.

#ifndef SIM_ACCESS_H
#define SIM_ACCESS_H

#include "tests/sim/sim_main.h"

typedef struct {
    uint64_t changes;   // of the rules
    uint64_t starts;    // of nodes
    uint64_t restores;  // of a group by itself
    uint64_t served;    // requests
    uint64_t denied;    // requests
    uint64_t not_ready; // requests
} sim_access_totals_t;

// Run one seed; see sim_preset_t.
void sim_access_run (uint64_t seed, bool verbose, dt_buffer_t *events, void *totals,
                     sim_result_t *result);

#endif // SIM_ACCESS_H
