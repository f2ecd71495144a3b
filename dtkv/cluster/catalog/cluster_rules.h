// cluster_rules - where a replica or a leader may go, and where it had best go.
//
// `from` is the node whose replica would move, or CLUSTER_NOBODY for a further voter. Private to
// the planner.

#ifndef CLUSTER_RULES_H
#define CLUSTER_RULES_H

#include "dtkv/cluster/catalog/cluster_model.h"

// Why a node cannot take a replica of this group.
cluster_obstacle_t cluster_rules_obstacle (const cluster_model_t *model,
                                           const cluster_model_group_t *group, uint16_t to);

// Whether a node would keep a tenth of its memory free with that many more bytes, and has the disk
// space for their snapshots.
bool cluster_rules_has_headroom (const cluster_model_t *model, uint16_t to, uint64_t bytes);

// How a move changes the number of voters that zones hold beyond their limit: -1, 0 or 1.
int cluster_rules_zone_change (const cluster_model_t *model, const cluster_model_group_t *group,
                               uint16_t from, uint16_t to);

// How many voters the nodes that take part can hold, with at most `limit` in each zone.
uint32_t cluster_rules_places (const cluster_model_t *model, uint32_t limit);

// Whether a replica may move only to even out the cluster. Such a move must not cost anything else.
bool cluster_rules_may_move (const cluster_model_t *model, const cluster_model_group_t *group,
                             uint16_t from, uint16_t to);

// Whether the voter at this place of a group may become its leader.
bool cluster_rules_may_lead (const cluster_model_t *model, const cluster_model_group_t *group,
                             int place);

// The best voter to take over from the leader; CLUSTER_NOBODY if none may.
uint16_t cluster_rules_next_leader (const cluster_model_t *model,
                                    const cluster_model_group_t *group);

typedef struct {
    uint16_t node;    // The best node that can take the replica; CLUSTER_NOBODY if none can.
    int zone_change;  // Of going there.
    uint16_t blocked; // The most promising node that cannot take it now; or CLUSTER_NOBODY.
    cluster_obstacle_t obstacle; // Of that node.
    int blocked_zone_change;
} cluster_choice_t;

// Choose a node for a replica that has to go somewhere.
cluster_choice_t cluster_rules_choose (cluster_model_t *model, const cluster_model_group_t *group,
                                       uint16_t from);

#endif // CLUSTER_RULES_H
