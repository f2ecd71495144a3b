// made_cluster - builds catalogs for tests, with their observed fields.

#ifndef MADE_CLUSTER_H
#define MADE_CLUSTER_H

#include "base/dt_random.h"
#include "dtkv/cluster/catalog/cluster_planner.h"

#define MIB (UINT64_C (1) << 20)

// An active node that is up and runs this release.
cluster_node_t *made_node (cluster_catalog_t *catalog, uint32_t id, const char *zone);

// Nodes from 1, one for each letter, which is its zone. A '-' is a node without a zone.
void made_nodes (cluster_catalog_t *catalog, const char *zones);

// A healthy tree with a voter for each digit. The first one leads.
cluster_group_t *made_group (cluster_catalog_t *catalog, uint32_t id, const char *voters);

// Give a group a size of 10 to 1000 MiB and a load of 100 to 10,000. Most are near the low end.
void made_weights (cluster_group_t *group, dt_random_t *random);

// Stop a node. The groups that it led elect another voter if they still have a quorum.
void made_down (cluster_catalog_t *catalog, uint32_t id);

// `nodes` nodes in `zones` zones (0: none), and groups of three voters placed at random within the
// zone rule.
typedef struct {
    uint32_t nodes;
    uint32_t zones;
    uint32_t groups;
    uint64_t seed;
} made_shape_t;

void made_cluster (cluster_catalog_t *catalog, made_shape_t shape);

// A catalog in which every field has a value. The kept sample of format 1 holds this catalog.
void made_sample (cluster_catalog_t *catalog);

// Whether two catalogs are equal in every field. This does not use their encoding.
bool made_equal (const cluster_catalog_t *one, const cluster_catalog_t *other);

// Zero the observed fields.
void made_unobserved (cluster_catalog_t *catalog);

// The whole plan for a goal.
static inline void made_plan (const cluster_catalog_t *catalog, const cluster_goal_t *goal,
                              cluster_steps_t *steps)
{
    cluster_planner_plan_within (catalog, goal, &(cluster_planner_bounds_t) {0}, steps);
}

// Steps in short: "7:1>4" moves a replica of group 7 from node 1 to node 4, "7:0>4" adds one, "7:1>0"
// removes one, and "7:1^4" transfers leadership. Valid until the next call.
const char *made_steps_text (const cluster_step_t *steps, size_t count);

#endif // MADE_CLUSTER_H
