// cluster_score - how uneven a cluster is, and whether a step is worth taking.
//
// The imbalance of a cluster is a weighted sum, over its nodes and the measures, of the square of
// what the node carries, in units of the average. A step that only evens out the cluster has to
// lower the imbalance even if the sizes and loads are somewhat wrong. So no sequence of such steps
// can return to where it began. docs/design/cluster.md has the reasoning. Private to the planner.

#ifndef CLUSTER_SCORE_H
#define CLUSTER_SCORE_H

#include "dtkv/cluster/catalog/cluster_model.h"

// The measures that one kind of step moves. The first is a count.
typedef struct {
    cluster_measure_t first;
    cluster_measure_t last;
} cluster_layer_t;

#define CLUSTER_LAYER_REPLICAS ((cluster_layer_t) {CLUSTER_MEASURE_REPLICAS, CLUSTER_MEASURE_LOAD})
#define CLUSTER_LAYER_LEADERS                                                                      \
    ((cluster_layer_t) {CLUSTER_MEASURE_LEADERS, CLUSTER_MEASURE_LEADER_LOAD})

// Compute the averages, over the nodes that take part. Steps between such nodes do not change them.
void cluster_score_rescale (cluster_model_t *model);

// How much a node carries in all. Only the order of the results has a meaning.
double cluster_score_pressure (const cluster_model_t *model, cluster_layer_t layer, uint16_t node);

// How much the imbalance grows if a node is given this group. Only the order has a meaning.
double cluster_score_cost (const cluster_model_t *model, cluster_layer_t layer,
                           const cluster_model_group_t *group, uint16_t node);

// How much more one node carries than another, less the margin for error.
typedef struct {
    cluster_layer_t layer;
    double gaps[CLUSTER_MEASURES]; // In units of the average.
} cluster_gap_t;

// False if both nodes are close enough to the average, or no step from one to the other can help.
bool cluster_score_gap (const cluster_model_t *model, cluster_layer_t layer, uint16_t from,
                        uint16_t to, cluster_gap_t *gap);

// How much moving a group across a gap lowers the imbalance, for each unit that is moved. The step
// is worth taking if this is positive.
double cluster_score_gain (const cluster_model_t *model, const cluster_gap_t *gap,
                           const cluster_model_group_t *group);

// An estimate of the steps that it takes to even out the layer's count.
size_t cluster_score_steps_left (const cluster_model_t *model, cluster_layer_t layer);

#endif // CLUSTER_SCORE_H
