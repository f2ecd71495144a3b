// Chooses the members of the catalog's own group.
//
// A voter on a node that is merely down stays where it is. Otherwise each rolling restart would
// move the catalog around; and the operator removes or replaces a node that is gone for good.

#include "dtkv/cluster/catalog/cluster_planner.h"

#include "dtkv/cluster/catalog/cluster_rules.h"

enum { VOTERS_MAX = 5 };

// An even number of voters tolerates no more failures than one fewer. Five voters are not worth it
// if one zone would hold three of them, while three voters could be in three zones.
static uint32_t s_voters_wanted (const cluster_model_t *model)
{
    const uint32_t nodes = cluster_rules_places (model, VOTERS_MAX);
    const bool suits_zones =
        cluster_rules_places (model, 2) >= VOTERS_MAX || cluster_rules_places (model, 1) < 3;
    if (nodes >= VOTERS_MAX && suits_zones) {
        return VOTERS_MAX;
    }
    return nodes >= 3 ? 3 : 1;
}

// The first node that can take a replica, among those whose zones have the fewest other voters.
static uint16_t s_target (const cluster_model_t *model, uint16_t from)
{
    const cluster_model_group_t *group = model->groups;
    const cluster_topology_t *topology = model->topology;
    uint16_t best = CLUSTER_NOBODY;
    uint32_t fewest = UINT32_MAX;
    for (uint16_t node = 0; node < topology->count; node++) {
        if (cluster_rules_obstacle (model, group, node) != CLUSTER_OBSTACLE_NONE) {
            continue;
        }
        const uint32_t others =
            cluster_topology_in_zone (topology, group->members, group->voters_count, node) -
            (from != CLUSTER_NOBODY && topology->zones[from] == topology->zones[node]) +
            (model->nodes[node].is_avoided ? CLUSTER_MEMBERS_MAX : 0);
        if (others < fewest) {
            best = node;
            fewest = others;
        }
    }
    return group->members_count < CLUSTER_MEMBERS_MAX ? best : CLUSTER_NOBODY;
}

// The voter to take out first: one in the zone with most voters, and rather not the leader.
static uint16_t s_most_crowded (const cluster_model_t *model)
{
    const cluster_model_group_t *group = model->groups;
    uint16_t best = CLUSTER_NOBODY;
    uint32_t most = 0;
    for (int place = 0; place < group->voters_count; place++) {
        const uint16_t node = group->members[place];
        const uint32_t count =
            cluster_topology_in_zone (model->topology, group->members, group->voters_count, node);
        if (node != group->leader && count >= most) {
            best = node;
            most = count;
        }
    }
    return best;
}

// Move or remove a voter whose node is not active.
static bool s_evict (cluster_model_t *model, int place)
{
    cluster_model_group_t *group = model->groups;
    const uint16_t from = group->members[place], to = s_target (model, from);
    if (to != CLUSTER_NOBODY) {
        return cluster_model_step (model, CLUSTER_STEP_MOVE, group, from, to);
    }
    const int healthy = __builtin_popcount (group->healthy & ~(UINT32_C (1) << place));
    return healthy > (group->voters_count - 1) / 2 &&
           cluster_model_step (model, CLUSTER_STEP_REMOVE, group, from, CLUSTER_NOBODY);
}

static bool s_improve (cluster_model_t *model)
{
    cluster_model_group_t *group = model->groups;
    const uint16_t spare = s_target (model, CLUSTER_NOBODY);
    if (group->voters_count < s_voters_wanted (model) && spare != CLUSTER_NOBODY) {
        return cluster_model_step (model, CLUSTER_STEP_ADD, group, CLUSTER_NOBODY, spare);
    }
    const uint16_t from = s_most_crowded (model);
    if (!cluster_model_is_settled (group) || from == CLUSTER_NOBODY) {
        return false;
    }
    if (group->voters_count > VOTERS_MAX) {
        return cluster_model_step (model, CLUSTER_STEP_REMOVE, group, from, CLUSTER_NOBODY);
    }
    const uint16_t to = s_target (model, from);
    return to != CLUSTER_NOBODY && cluster_rules_zone_change (model, group, from, to) < 0 &&
           cluster_model_step (model, CLUSTER_STEP_MOVE, group, from, to);
}

static bool s_tend (cluster_model_t *model)
{
    cluster_model_group_t *group = model->groups;
    const uint16_t unlisted = model->topology->count;
    if (!group->is_available || group->is_joint) {
        return false;
    }
    // The group has an observer only while a step is in progress. It is left over if that step has
    // ended, or cannot end.
    for (int place = group->voters_count; place < group->members_count; place++) {
        const uint16_t node = group->members[place];
        if (node != unlisted && (!group->is_changing || !model->nodes[node].takes_part)) {
            return cluster_model_step (model, CLUSTER_STEP_REMOVE, group, node, CLUSTER_NOBODY);
        }
    }
    if (group->is_changing) {
        return false;
    }
    // Voters that are not healthy go first, because the group may need the others until then.
    for (uint32_t is_healthy = 0; is_healthy <= 1; is_healthy++) {
        for (int place = 0; place < group->voters_count; place++) {
            const uint16_t node = group->members[place];
            if ((group->healthy >> place & 1) == is_healthy && node != unlisted &&
                model->nodes[node].obstacle == CLUSTER_OBSTACLE_UNFIT && s_evict (model, place)) {
                return true;
            }
        }
    }
    return s_improve (model);
}

bool cluster_planner_tend_catalog (const cluster_catalog_t *catalog, const cluster_ids_t *avoided,
                                   cluster_step_t *step)
{
    // Every node has the tree machine, and the catalog is too small for memory to matter.
    cluster_group_t group = catalog->group;
    group.is_tree = true;
    group.bytes = 0;
    cluster_catalog_t alone = *catalog;
    alone.groups = &group;
    alone.groups_count = 1;

    cluster_steps_t steps = {0};
    cluster_model_t model;
    const cluster_goal_t goal = {.kind = CLUSTER_PLAN_BALANCE, .replicas = VOTERS_MAX};
    cluster_model_init (&model, &alone, &goal, &(cluster_planner_bounds_t){0}, &steps);
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        model.nodes[i].is_avoided = cluster_ids_has (avoided, catalog->nodes[i].id);
    }
    const bool has_step = s_tend (&model);
    if (has_step) {
        *step = steps.steps[0];
    }
    cluster_model_deinit (&model);
    cluster_steps_deinit (&steps);
    return has_step;
}
