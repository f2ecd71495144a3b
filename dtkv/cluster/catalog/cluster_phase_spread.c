// The phases that even out the nodes. Each takes the fullest node, and gives the group that helps
// most to an emptier node, until no node has anything to give.
//
// Whether a step is found depends only on the state of the model. The limits below affect only
// which step it is, or are themselves a function of that state.

#include "dtkv/cluster/catalog/cluster_phases.h"

#include "base/dt_hash.h"
#include "dtkv/cluster/catalog/cluster_rules.h"
#include "dtkv/cluster/catalog/cluster_score.h"

enum {
    TARGETS_MAX = 8,     // Nodes that are tried for a source, in its own zone and in the others.
    CANDIDATES_MAX = 64, // Useful steps that are compared before the best one is taken.
};

typedef struct {
    cluster_model_t *model;
    cluster_layer_t layer;
    double pressures[CLUSTER_NODES_MAX]; // By node.
} s_spread_t;

typedef struct {
    cluster_model_group_t *group; // NULL if there is no useful step.
    uint16_t to;
    double gain;
    uint32_t count; // Of the useful steps that were seen.
} s_best_t;

static void s_consider (s_best_t *best, cluster_model_group_t *group, uint16_t to, double gain)
{
    best->count++;
    if (!best->group || gain > best->gain) {
        *best = (s_best_t){group, to, gain, best->count};
    }
}

// A search may stop early, so it starts at a different group each time.
static uint32_t s_start (const cluster_model_node_t *node)
{
    const uint64_t state =
        node->sums[CLUSTER_MEASURE_REPLICAS] << 32 | node->sums[CLUSTER_MEASURE_LEADERS];
    return node->groups_count ? (uint32_t) (dt_hash_mix (state) % node->groups_count) : 0;
}

// Leadership goes with a leader's replica. That saves a step if the source leads too many groups,
// and otherwise disturbs clients twice.
static double s_leader_factor (const cluster_model_t *model, uint16_t from, uint16_t to)
{
    const cluster_model_node_t *source = &model->nodes[from], *target = &model->nodes[to];
    const double average = 1 / model->scales[CLUSTER_MEASURE_LEADERS];
    const bool helps = (double) source->sums[CLUSTER_MEASURE_LEADERS] - 0.5 > average &&
                       (double) target->sums[CLUSTER_MEASURE_LEADERS] + 0.5 < average &&
                       source->is_in_leader_zone <= target->is_in_leader_zone;
    return helps ? 1.02 : 0.5;
}

static s_best_t s_best_replica (cluster_model_t *model, const cluster_gap_t *gap, uint16_t from,
                                uint16_t to)
{
    const cluster_model_node_t *node = &model->nodes[from];
    const double leader_factor = s_leader_factor (model, from, to);
    s_best_t best = {0};
    uint32_t seen = 0;
    for (uint32_t i = s_start (node); seen < node->groups_count && best.count < CANDIDATES_MAX;
         seen++, i = i + 1 == node->groups_count ? 0 : i + 1) {
        cluster_model_group_t *group = &model->groups[node->groups[i]];
        const double gain = cluster_score_gain (model, gap, group);
        if (gain > 0 && cluster_rules_may_move (model, group, from, to)) {
            s_consider (&best, group, to, group->leader == from ? gain * leader_factor : gain);
        }
    }
    cluster_model_work (model, seen + 2 * best.count);
    return best;
}

// The emptiest nodes, in order.
typedef struct {
    uint16_t nodes[TARGETS_MAX + 1]; // The last place is scratch space.
    int count;
} s_targets_t;

static bool s_ranks (const s_spread_t *spread, const s_targets_t *targets, uint16_t node)
{
    return targets->count < TARGETS_MAX ||
           spread->pressures[node] < spread->pressures[targets->nodes[TARGETS_MAX - 1]];
}

static void s_insert (const s_spread_t *spread, s_targets_t *targets, uint16_t node)
{
    int place = targets->count;
    for (; place > 0 && spread->pressures[node] < spread->pressures[targets->nodes[place - 1]];
         place--) {
        targets->nodes[place] = targets->nodes[place - 1];
    }
    targets->nodes[place] = node;
    targets->count += targets->count < TARGETS_MAX;
}

// The zone rule may bar all moves to other zones, so the source's own zone has a list of its own.
static void s_list_targets (const s_spread_t *spread, uint16_t from, s_targets_t *near,
                            s_targets_t *far)
{
    cluster_model_t *model = spread->model;
    const cluster_topology_t *topology = model->topology;
    for (uint16_t to = 0; to < topology->count; to++) {
        s_targets_t *targets = topology->zones[to] == topology->zones[from] ? near : far;
        cluster_gap_t gap;
        if ((model->newcomer == CLUSTER_NOBODY || model->newcomer == to) &&
            model->nodes[to].obstacle == CLUSTER_OBSTACLE_NONE && s_ranks (spread, targets, to) &&
            cluster_rules_has_headroom (model, to, 0) &&
            cluster_score_gap (model, spread->layer, from, to, &gap)) {
            s_insert (spread, targets, to);
        }
    }
    cluster_model_work (model, topology->count);
}

static s_best_t s_find_move (const s_spread_t *spread, uint16_t from)
{
    s_targets_t near = {0}, far = {0};
    s_list_targets (spread, from, &near, &far);
    s_best_t best = {0};
    for (int n = 0, f = 0; !best.group && (n < near.count || f < far.count);) {
        const bool is_near =
            f == far.count ||
            (n < near.count && spread->pressures[near.nodes[n]] <= spread->pressures[far.nodes[f]]);
        const uint16_t to = is_near ? near.nodes[n++] : far.nodes[f++];
        cluster_gap_t gap;
        cluster_score_gap (spread->model, spread->layer, from, to, &gap);
        best = s_best_replica (spread->model, &gap, from, to);
    }
    return best;
}

static void s_consider_voters (const s_spread_t *spread, cluster_model_group_t *group,
                               s_best_t *best)
{
    const cluster_model_t *model = spread->model;
    const uint16_t from = group->leader;
    for (int place = 0; place < group->voters_count; place++) {
        const uint16_t to = group->members[place];
        cluster_gap_t gap;
        if (cluster_rules_may_lead (model, group, place) &&
            model->nodes[from].is_in_leader_zone <= model->nodes[to].is_in_leader_zone &&
            cluster_score_gap (model, spread->layer, from, to, &gap)) {
            const double gain = cluster_score_gain (model, &gap, group);
            if (gain > 0) {
                s_consider (best, group, to, gain);
            }
        }
    }
}

static s_best_t s_find_transfer (const s_spread_t *spread, uint16_t from)
{
    cluster_model_t *model = spread->model;
    const cluster_model_node_t *node = &model->nodes[from];
    s_best_t best = {0};
    uint32_t seen = 0, led = 0;
    for (uint32_t i = s_start (node); seen < node->groups_count && best.count < CANDIDATES_MAX;
         seen++, i = i + 1 == node->groups_count ? 0 : i + 1) {
        cluster_model_group_t *group = &model->groups[node->groups[i]];
        if (group->leader == from && cluster_model_may_balance (group)) {
            s_consider_voters (spread, group, &best);
            led++;
        }
    }
    cluster_model_work (model, seen / 4 + 4 * led);
    return best;
}

static uint16_t s_fullest (const s_spread_t *spread, const bool *is_spent)
{
    uint16_t fullest = CLUSTER_NOBODY;
    for (uint16_t node = 0; node < spread->model->topology->count; node++) {
        if (!is_spent[node] && spread->model->nodes[node].takes_part &&
            (fullest == CLUSTER_NOBODY || spread->pressures[node] > spread->pressures[fullest])) {
            fullest = node;
        }
    }
    return fullest;
}

// Let each node give until it has no useful step. Returns whether to sweep again: a later step may
// have made a new one useful.
static bool s_sweep (s_spread_t *spread, cluster_step_kind_t kind)
{
    cluster_model_t *model = spread->model;
    bool is_spent[CLUSTER_NODES_MAX] = {0}, has_moved = false;
    for (uint16_t from; (from = s_fullest (spread, is_spent)) != CLUSTER_NOBODY;) {
        const s_best_t best =
            kind == CLUSTER_STEP_MOVE ? s_find_move (spread, from) : s_find_transfer (spread, from);
        if (!best.group) {
            is_spent[from] = true;
            continue;
        }
        if (!cluster_model_step (model, kind, best.group, from, best.to)) {
            return false;
        }
        spread->pressures[from] = cluster_score_pressure (model, spread->layer, from);
        spread->pressures[best.to] = cluster_score_pressure (model, spread->layer, best.to);
        has_moved = true;
    }
    return has_moved;
}

static void s_spread (cluster_model_t *model, cluster_layer_t layer, cluster_step_kind_t kind)
{
    s_spread_t spread = {.model = model, .layer = layer};
    cluster_score_rescale (model);
    for (uint16_t node = 0; node < model->topology->count; node++) {
        spread.pressures[node] = cluster_score_pressure (model, layer, node);
    }
    bool may_move = model->steps->more == 0;
    while (may_move) {
        may_move = s_sweep (&spread, kind);
    }
}

void cluster_phase_spread_replicas (cluster_model_t *model)
{
    s_spread (model, CLUSTER_LAYER_REPLICAS, CLUSTER_STEP_MOVE);
}

void cluster_phase_spread_leaders (cluster_model_t *model)
{
    s_spread (model, CLUSTER_LAYER_LEADERS, CLUSTER_STEP_LEAD);
}
