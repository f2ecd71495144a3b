// cluster_phases - the parts that a plan is made of. Private to the planner.
//
// Each phase chooses steps in the model, and reports what it cannot do. When the bounds allow no
// more steps, it adds an estimate of those that it has left to `steps->more`.

#ifndef CLUSTER_PHASES_H
#define CLUSTER_PHASES_H

#include "dtkv/cluster/catalog/cluster_model.h"

// Check a goal against the nodes. If it is not valid, write the reason and return false.
bool cluster_goal_check (const cluster_catalog_t *catalog, const cluster_goal_t *goal,
                         char why[CLUSTER_TEXT_BYTES]);

// Take all replicas off the goal's node.
void cluster_phase_evacuate (cluster_model_t *model);

// Add voters to groups that have fewer than the goal asks for, or else remove those beyond that.
void cluster_phase_resize (cluster_model_t *model, bool grows);

// Move voters out of a zone that holds a majority of their group, if the nodes can avoid that.
void cluster_phase_separate_zones (cluster_model_t *model);

// Move leadership into the zone that leaders prefer.
void cluster_phase_prefer_zone (cluster_model_t *model);

// Even out the nodes.
void cluster_phase_spread_replicas (cluster_model_t *model);
void cluster_phase_spread_leaders (cluster_model_t *model);

#endif // CLUSTER_PHASES_H
