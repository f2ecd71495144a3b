#include "dtkv/cluster/catalog/cluster_rules.h"

#include "dtkv/cluster/catalog/cluster_score.h"

// A group keeps two snapshots, and needs space to write the next one.
enum { SNAPSHOTS_ON_DISK = 3 };

static bool s_fits_disk (const cluster_model_node_t *node, uint64_t bytes)
{
    return node->disk_free_bytes == 0 || bytes < node->disk_free_bytes;
}

static bool s_fits (const cluster_model_node_t *node, uint64_t bytes, uint64_t reserve_bytes)
{
    const uint64_t limit = node->memory_bytes_max - reserve_bytes;
    return node->memory_bytes_max == 0 ||
           (node->memory_bytes <= limit && bytes <= limit - node->memory_bytes);
}

cluster_obstacle_t cluster_rules_obstacle (const cluster_model_t *model,
                                           const cluster_model_group_t *group, uint16_t to)
{
    const cluster_model_node_t *node = &model->nodes[to];
    // A node that has never reported may yet turn out to be embedded.
    const bool lacks_machine =
        !group->is_tree && !node->is_embedded && node->obstacle != CLUSTER_OBSTACLE_RELEASE;
    if (lacks_machine || cluster_model_place (group, to) >= 0) {
        return CLUSTER_OBSTACLE_UNFIT;
    }
    if (node->obstacle != CLUSTER_OBSTACLE_NONE) {
        return node->obstacle;
    }
    if (!s_fits_disk (node, group->bytes)) {
        return CLUSTER_OBSTACLE_DISK_SPACE;
    }
    // An empty newcomer stops no writes by trying as an observer, which gives the exact answer.
    const bool may_try = to == model->newcomer && node->groups_count == 0;
    const uint64_t bytes = may_try ? group->bytes : group->memory_bytes;
    return s_fits (node, bytes, 0) ? CLUSTER_OBSTACLE_NONE : CLUSTER_OBSTACLE_MEMORY;
}

bool cluster_rules_has_headroom (const cluster_model_t *model, uint16_t to, uint64_t bytes)
{
    const cluster_model_node_t *node = &model->nodes[to];
    return s_fits (node, bytes, node->memory_bytes_max / 10) &&
           s_fits_disk (node, SNAPSHOTS_ON_DISK * bytes);
}

int cluster_rules_zone_change (const cluster_model_t *model, const cluster_model_group_t *group,
                               uint16_t from, uint16_t to)
{
    const cluster_topology_t *topology = model->topology;
    const uint32_t count = group->voters_count;
    const uint32_t there = cluster_topology_in_zone (topology, group->members, count, to);
    if (from == CLUSTER_NOBODY) {
        // Judge by the size that the group is growing to.
        return there >= cluster_topology_zone_limit (model->goal.replicas);
    }
    if (topology->zones[from] == topology->zones[to] || !cluster_model_is_voter (group, from)) {
        return 0;
    }
    const uint32_t limit = cluster_topology_zone_limit (count);
    const uint32_t here = cluster_topology_in_zone (topology, group->members, count, from);
    return (there >= limit) - (here > limit);
}

uint32_t cluster_rules_places (const cluster_model_t *model, uint32_t limit)
{
    uint8_t taken[CLUSTER_NODES_MAX] = {0};
    uint32_t places = 0;
    for (uint16_t node = 0; node < model->topology->count; node++) {
        uint8_t *in_zone = &taken[model->topology->zones[node]];
        if (model->nodes[node].takes_part && *in_zone < limit) {
            ++*in_zone;
            places++;
        }
    }
    return places;
}

// Whether the group would have no voter in the zone that leaders prefer, though it has one now.
static bool s_leaves_leader_zone (const cluster_model_t *model, const cluster_model_group_t *group,
                                  uint16_t from, uint16_t to)
{
    return from != CLUSTER_NOBODY && model->nodes[from].is_in_leader_zone &&
           !model->nodes[to].is_in_leader_zone && cluster_model_is_voter (group, from) &&
           cluster_topology_in_zone (model->topology, group->members, group->voters_count, from) ==
               1;
}

bool cluster_rules_may_move (const cluster_model_t *model, const cluster_model_group_t *group,
                             uint16_t from, uint16_t to)
{
    // The new replica joins before the old one leaves, so the group needs space for one more.
    if (!cluster_model_may_balance (group) || group->members_count >= CLUSTER_MEMBERS_MAX ||
        cluster_rules_zone_change (model, group, from, to) > 0) {
        return false;
    }
    // Leadership goes with the replica, and adding a node could not hand it back to its zone.
    if (model->newcomer != CLUSTER_NOBODY && group->leader == from &&
        model->nodes[from].is_in_leader_zone && !model->nodes[to].is_in_leader_zone) {
        return false;
    }
    return cluster_model_place (group, from) >= 0 &&
           cluster_rules_obstacle (model, group, to) == CLUSTER_OBSTACLE_NONE &&
           cluster_rules_has_headroom (model, to, group->bytes) &&
           s_fits (&model->nodes[to], group->memory_bytes,
                   model->nodes[to].memory_bytes_max / 10) &&
           !s_leaves_leader_zone (model, group, from, to);
}

bool cluster_rules_may_lead (const cluster_model_t *model, const cluster_model_group_t *group,
                             int place)
{
    const uint16_t node = group->members[place];
    return node != group->leader && (group->healthy >> place & 1) &&
           model->nodes[node].obstacle == CLUSTER_OBSTACLE_NONE &&
           (model->goal.kind != CLUSTER_PLAN_ADD || node == model->newcomer);
}

// Lower is better. A fault outweighs any cost.
typedef struct {
    int faults;
    double cost;
} s_rank_t;

static bool s_is_better (s_rank_t rank, s_rank_t other)
{
    return rank.faults != other.faults ? rank.faults < other.faults : rank.cost < other.cost;
}

uint16_t cluster_rules_next_leader (const cluster_model_t *model,
                                    const cluster_model_group_t *group)
{
    uint16_t best = CLUSTER_NOBODY;
    s_rank_t best_rank = {0};
    for (int place = 0; place < group->voters_count; place++) {
        const uint16_t node = group->members[place];
        if (!cluster_rules_may_lead (model, group, place)) {
            continue;
        }
        const s_rank_t rank = {!model->nodes[node].is_in_leader_zone,
                               cluster_score_cost (model, CLUSTER_LAYER_LEADERS, group, node)};
        if (best == CLUSTER_NOBODY || s_is_better (rank, best_rank)) {
            best = node;
            best_rank = rank;
        }
    }
    return best;
}

// The node that is best for the zone rule is the most promising, and then the one whose obstacle
// is most likely to pass.
static void s_note_blocked (cluster_choice_t *choice, uint16_t node, cluster_obstacle_t obstacle,
                            int zone_change)
{
    if (choice->blocked == CLUSTER_NOBODY || zone_change < choice->blocked_zone_change ||
        (zone_change == choice->blocked_zone_change && obstacle > choice->obstacle)) {
        choice->blocked = node;
        choice->obstacle = obstacle;
        choice->blocked_zone_change = zone_change;
    }
}

cluster_choice_t cluster_rules_choose (cluster_model_t *model, const cluster_model_group_t *group,
                                       uint16_t from)
{
    cluster_choice_t choice = {.node = CLUSTER_NOBODY, .blocked = CLUSTER_NOBODY};
    s_rank_t best = {0};
    const bool is_free = model->newcomer == CLUSTER_NOBODY;
    const uint16_t first = is_free ? 0 : model->newcomer;
    const uint16_t end = is_free ? model->topology->count : (uint16_t) (first + 1);
    for (uint16_t to = first; to < end; to++) {
        const cluster_obstacle_t obstacle = cluster_rules_obstacle (model, group, to);
        if (obstacle == CLUSTER_OBSTACLE_UNFIT) {
            continue;
        }
        const int zone_change = cluster_rules_zone_change (model, group, from, to);
        if (obstacle != CLUSTER_OBSTACLE_NONE) {
            s_note_blocked (&choice, to, obstacle, zone_change);
            continue;
        }
        // Surviving the loss of a zone matters most, then accepting writes, then their latency.
        const s_rank_t rank = {4 * zone_change +
                                   2 * !cluster_rules_has_headroom (model, to, group->bytes) +
                                   s_leaves_leader_zone (model, group, from, to),
                               cluster_score_cost (model, CLUSTER_LAYER_REPLICAS, group, to)};
        if (choice.node == CLUSTER_NOBODY || s_is_better (rank, best)) {
            choice.node = to;
            choice.zone_change = zone_change;
            best = rank;
        }
    }
    cluster_model_work (model, 2 * (size_t) (end - first));
    return choice;
}
