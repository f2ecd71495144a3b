#include "dtkv/cluster/catalog/cluster_score.h"

#include <string.h>

// A difference between two nodes of this part of the average is never worth a step.
static const double s_margin = 0.03;

static const struct {
    double weight;    // In the imbalance.
    double tolerance; // A node within this part of the average needs no step.
    double jitter;    // A group's amount may be wrong by this part.
    double floor;     // The least average. It keeps empty or idle groups from looking uneven.
} s_measures[CLUSTER_MEASURES] = {
    [CLUSTER_MEASURE_REPLICAS] = {1, 0.05, 0, 0.001},
    [CLUSTER_MEASURE_BYTES] = {1, 0.10, 0.05, 16 * 1024 * 1024},
    [CLUSTER_MEASURE_LOAD] = {1, 0.10, 0.20, 500},
    [CLUSTER_MEASURE_LEADERS] = {1, 0.05, 0, 0.001},
    [CLUSTER_MEASURE_LEADER_LOAD] = {0.25, 0.10, 0.20, 500},
};

// The square root, to five digits, without the math library. Halving the exponent gives the first
// guess for Newton's method.
static double s_root (double square)
{
    if (square < 1) {
        return 0;
    }
    uint64_t bits;
    memcpy (&bits, &square, sizeof bits);
    bits = (bits >> 1) + (UINT64_C (1023) << 51);
    double root;
    memcpy (&root, &bits, sizeof root);
    root = (root + square / root) / 2;
    return (root + square / root) / 2;
}

// A scale is the reciprocal of an average.
void cluster_score_rescale (cluster_model_t *model)
{
    for (cluster_measure_t measure = 0; measure < CLUSTER_MEASURES; measure++) {
        uint64_t sum = 0, count = 0;
        for (uint16_t node = 0; node < model->topology->count; node++) {
            if (model->nodes[node].takes_part) {
                sum += model->nodes[node].sums[measure];
                count++;
            }
        }
        const double average = count ? (double) sum / (double) count : 0;
        const double least = s_measures[measure].floor;
        model->scales[measure] = 1 / (average > least ? average : least);
    }
}

static double s_carried (const cluster_model_t *model, uint16_t node, cluster_measure_t measure)
{
    return (double) (int64_t) model->nodes[node].sums[measure] * model->scales[measure];
}

static double s_amount (const cluster_model_t *model, const cluster_model_group_t *group,
                        cluster_measure_t measure)
{
    return (double) (int64_t) cluster_model_amount (group, measure) * model->scales[measure];
}

double cluster_score_pressure (const cluster_model_t *model, cluster_layer_t layer, uint16_t node)
{
    double pressure = 0;
    for (cluster_measure_t measure = layer.first; measure <= layer.last; measure++) {
        pressure += s_measures[measure].weight * s_carried (model, node, measure);
    }
    return pressure;
}

double cluster_score_cost (const cluster_model_t *model, cluster_layer_t layer,
                           const cluster_model_group_t *group, uint16_t node)
{
    double cost = 0;
    for (cluster_measure_t measure = layer.first; measure <= layer.last; measure++) {
        cost += s_measures[measure].weight * s_amount (model, group, measure) *
                s_carried (model, node, measure);
    }
    return cost;
}

// The errors of many groups partly cancel, so they add up as the root of the sum of their squares.
// For a node with one hot group, that is the whole error of that group.
static double s_error (const cluster_model_t *model, uint16_t node, cluster_measure_t measure)
{
    const double jitter = s_measures[measure].jitter;
    return jitter == 0
               ? 0
               : jitter * s_root (model->nodes[node].squares[measure]) * model->scales[measure];
}

bool cluster_score_gap (const cluster_model_t *model, cluster_layer_t layer, uint16_t from,
                        uint16_t to, cluster_gap_t *gap)
{
    bool is_needed = false;
    gap->layer = layer;
    for (cluster_measure_t measure = layer.first; measure <= layer.last; measure++) {
        const double high = s_carried (model, from, measure), low = s_carried (model, to, measure);
        const double tolerance = s_measures[measure].tolerance;
        gap->gaps[measure] = high - low - s_margin;
        is_needed |= gap->gaps[measure] > 0 && (high > 1 + tolerance || low < 1 - tolerance);
    }
    bool may_help = false;
    for (cluster_measure_t measure = layer.first; is_needed && measure <= layer.last; measure++) {
        gap->gaps[measure] -= s_error (model, from, measure) + s_error (model, to, measure);
        may_help |= gap->gaps[measure] > (measure == layer.first ? model->scales[measure] : 0);
    }
    return may_help;
}

// Moving an amount s from a node with a to one with b lowers the squares by 2 s (a - b - s).
double cluster_score_gain (const cluster_model_t *model, const cluster_gap_t *gap,
                           const cluster_model_group_t *group)
{
    double gain = 0, moved = 0;
    for (cluster_measure_t measure = gap->layer.first; measure <= gap->layer.last; measure++) {
        const double amount = s_amount (model, group, measure);
        gain += s_measures[measure].weight * amount * (gap->gaps[measure] - amount);
        moved += s_measures[measure].weight * amount;
    }
    return gain > 0 ? gain / moved : 0;
}

size_t cluster_score_steps_left (const cluster_model_t *model, cluster_layer_t layer)
{
    const double tolerance = s_measures[layer.first].tolerance;
    double over = 0, under = 0;
    for (uint16_t node = 0; node < model->topology->count; node++) {
        const bool counts = model->newcomer == CLUSTER_NOBODY || model->newcomer == node;
        if (counts && model->nodes[node].takes_part) {
            const double carried = s_carried (model, node, layer.first);
            over += carried > 1 + tolerance ? carried - 1 - tolerance : 0;
            under += carried < 1 - tolerance ? 1 - tolerance - carried : 0;
        }
    }
    const bool by_over = over > under && model->newcomer == CLUSTER_NOBODY;
    return (size_t) ((by_over ? over : under) / model->scales[layer.first]);
}
