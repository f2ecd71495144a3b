// cluster_rejoin - decides how a node that has lost its disk comes back (docs/design/cluster.md). Pure.
//
// Such a node takes a new id, which is its configured one plus a multiple of a step. The ids with the
// same remainder share a *seat*.

#ifndef CLUSTER_REJOIN_H
#define CLUSTER_REJOIN_H

#include "base/dt_rejoin.h"
#include "dtkv/cluster/catalog/cluster_catalog.h"

// What a node without data has found by asking the others about one id. The sets hold seats.
typedef struct {
    uint32_t id;
    uint32_t step;          // DT_REJOIN_STEP, or a smaller one in the simulator.
    bool is_founder;        // Its settings would have it create groups.
    bool lacks_permit;      // It may take part in a cluster that exists, but not create one.
    cluster_ids_t founders; // The other initial voters.
    cluster_ids_t empty;    // These have no data either.
    cluster_ids_t running;  // These have answered as nodes of the cluster.
    cluster_ids_t members;  // Of the first group, by the newest answer.
    bool is_taken;          // Some node knows the id with another data directory.
    bool may_have_survivor; // A node that was added later has called, or has had no time to.
} cluster_rejoin_census_t;

typedef enum {
    CLUSTER_REJOIN_WAIT,    // Write nothing, and ask again.
    CLUSTER_REJOIN_BEGIN,   // The node has never run. It starts as it is configured.
    CLUSTER_REJOIN_NEXT_ID, // Ask about the seat's next id.
    CLUSTER_REJOIN_JOIN,    // It starts with this id and no groups.
} cluster_rejoin_verdict_t;

cluster_rejoin_verdict_t cluster_rejoin_judge (const cluster_rejoin_census_t *census);

// The node that now runs in the seat and at the address of one that is down; 0 if there is none.
uint32_t cluster_rejoin_heir (const cluster_catalog_t *view, const cluster_node_t *node,
                              uint32_t step);

// What a node with a new id still waits for, by its copy of the catalog, and what the operator can do.
// The text is static. NULL once the node has taken over from its former ids.
const char *cluster_rejoin_wait (const cluster_catalog_t *copy, uint32_t id, bool has_reconciler);

#endif // CLUSTER_REJOIN_H
