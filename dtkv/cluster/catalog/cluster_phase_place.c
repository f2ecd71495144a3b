// The phases that give each group what it should have: its number of voters, voters in different
// zones, and a leader in the preferred zone. They come before any evening out.

#include "dtkv/cluster/catalog/cluster_phases.h"

#include <inttypes.h>

#include "dtkv/cluster/catalog/cluster_rules.h"
#include "dtkv/cluster/catalog/cluster_score.h"

static void s_report_small (cluster_model_t *model, const cluster_model_group_t *group,
                            cluster_choice_t choice)
{
    if (choice.blocked != CLUSTER_NOBODY) {
        cluster_model_report_obstacle (model, CLUSTER_VERDICT_WAIT, group, choice.blocked,
                                       choice.obstacle);
        return;
    }
    const bool has_observers = group->members_count > group->voters_count;
    cluster_model_report (model, CLUSTER_VERDICT_OK,
                          "group %" PRIu32 " will have only %d of %" PRIu32 " voters; %s",
                          group->id, group->voters_count, model->goal.replicas,
                          has_observers ? "promote one of its observers, or add another node"
                                        : "add another node, or run `dtctl balance --replicas`");
}

static void s_grow (cluster_model_t *model, cluster_model_group_t *group)
{
    while (group->voters_count < model->goal.replicas) {
        cluster_choice_t choice = {.node = CLUSTER_NOBODY, .blocked = CLUSTER_NOBODY};
        if (group->members_count < CLUSTER_MEMBERS_MAX) {
            choice = cluster_rules_choose (model, group, CLUSTER_NOBODY);
        }
        if (choice.node == CLUSTER_NOBODY) {
            s_report_small (model, group, choice);
            return;
        }
        if (!cluster_model_step (model, CLUSTER_STEP_ADD, group, CLUSTER_NOBODY, choice.node)) {
            return;
        }
    }
}

// The voter to drop: one of the zone with the most voters, on the fullest node. The leader stays, since
// it is certain to have every entry.
static uint16_t s_surplus_voter (const cluster_model_t *model, const cluster_model_group_t *group)
{
    uint16_t best = CLUSTER_NOBODY;
    uint32_t best_crowd = 0;
    double best_pressure = 0;
    for (int place = 0; place < group->voters_count; place++) {
        const uint16_t node = group->members[place];
        const uint32_t crowd =
            cluster_topology_in_zone (model->topology, group->members, group->voters_count, node);
        const double pressure = cluster_score_pressure (model, CLUSTER_LAYER_REPLICAS, node);
        if (node != group->leader && (best == CLUSTER_NOBODY || crowd > best_crowd ||
                                      (crowd == best_crowd && pressure >= best_pressure))) {
            best = node;
            best_crowd = crowd;
            best_pressure = pressure;
        }
    }
    return best;
}

static void s_shrink (cluster_model_t *model, cluster_model_group_t *group)
{
    while (group->voters_count > model->goal.replicas) {
        cluster_model_work (model, group->voters_count);
        if (!cluster_model_step (model, CLUSTER_STEP_REMOVE, group, s_surplus_voter (model, group),
                                 CLUSTER_NOBODY)) {
            return;
        }
    }
}

void cluster_phase_resize (cluster_model_t *model, bool grows)
{
    const uint32_t wanted = model->goal.replicas;
    cluster_score_rescale (model);
    for (size_t i = 0; wanted > 0 && i < model->groups_count; i++) {
        cluster_model_group_t *group = &model->groups[i];
        const uint32_t voters = group->voters_count;
        // Only if all members are healthy are those that remain certain to be.
        if ((grows ? voters >= wanted : voters <= wanted) || !cluster_model_is_settled (group)) {
            continue;
        }
        if (!group->is_tree) {
            cluster_model_report (model, CLUSTER_VERDICT_OK,
                                  "group %" PRIu32 " runs an application's state machine and keeps "
                                  "its voters; use `dtctl --group %" PRIu32 " member %s` for it",
                                  group->id, group->id, grows ? "add" : "remove");
        } else if (model->steps->more == 0) {
            (grows ? s_grow : s_shrink) (model, group);
        } else if (grows) {
            model->steps->more += model->newcomer == CLUSTER_NOBODY ? wanted - voters : 1;
        } else {
            model->steps->more += voters - wanted;
        }
    }
}

// The voter of the crowded zone to move: the one on the fullest node, but rather not the leader.
static uint16_t s_crowding_voter (const cluster_model_t *model, const cluster_model_group_t *group)
{
    const uint32_t limit = cluster_topology_zone_limit (group->voters_count);
    uint16_t best = CLUSTER_NOBODY;
    double best_pressure = 0;
    for (int place = 0; place < group->voters_count; place++) {
        const uint16_t node = group->members[place];
        const double pressure = cluster_score_pressure (model, CLUSTER_LAYER_REPLICAS, node);
        if (node != group->leader && (best == CLUSTER_NOBODY || pressure > best_pressure) &&
            cluster_topology_in_zone (model->topology, group->members, group->voters_count, node) >
                limit) {
            best = node;
            best_pressure = pressure;
        }
    }
    return best;
}

static void s_separate (cluster_model_t *model, cluster_model_group_t *group)
{
    while (cluster_topology_is_crowded (model->topology, group->members, group->voters_count)) {
        // A crowded zone has two voters or more, so one of them is not the leader.
        const uint16_t from = s_crowding_voter (model, group);
        const cluster_choice_t choice = cluster_rules_choose (model, group, from);
        if (choice.node == CLUSTER_NOBODY || choice.zone_change >= 0 ||
            !cluster_rules_may_move (model, group, from, choice.node)) {
            cluster_model_report (model, CLUSTER_VERDICT_OK,
                                  "the zone of node %" PRIu32 " keeps a majority of the voters of "
                                  "group %" PRIu32 "; run `dtctl balance` when a node in another "
                                  "zone has space for it",
                                  model->topology->ids[from], group->id);
            return;
        }
        if (!cluster_model_step (model, CLUSTER_STEP_MOVE, group, from, choice.node)) {
            return;
        }
    }
}

void cluster_phase_separate_zones (cluster_model_t *model)
{
    uint32_t places[CLUSTER_MEMBERS_MAX / 2 + 1] = {0}; // By the limit; 0 until it is needed.
    cluster_score_rescale (model);
    for (size_t i = 0; i < model->groups_count; i++) {
        cluster_model_group_t *group = &model->groups[i];
        if (!cluster_model_may_balance (group) ||
            !cluster_topology_is_crowded (model->topology, group->members, group->voters_count)) {
            continue;
        }
        // If some zone has to hold a majority, moving voters would not make the group survive the
        // loss of that zone. It would only pile replicas onto the few nodes outside it.
        const uint32_t limit = cluster_topology_zone_limit (group->voters_count);
        places[limit] = places[limit] ? places[limit] : cluster_rules_places (model, limit);
        if (places[limit] < group->voters_count) {
            continue;
        }
        if (model->steps->more == 0) {
            s_separate (model, group);
        } else {
            model->steps->more++;
        }
    }
    cluster_model_work (model, model->groups_count);
}

void cluster_phase_prefer_zone (cluster_model_t *model)
{
    bool has_zone = false;
    for (uint16_t node = 0; node < model->topology->count; node++) {
        has_zone |= model->nodes[node].is_in_leader_zone;
    }
    cluster_score_rescale (model);
    for (size_t i = 0; has_zone && i < model->groups_count; i++) {
        cluster_model_group_t *group = &model->groups[i];
        if (!cluster_model_may_balance (group) || model->nodes[group->leader].is_in_leader_zone) {
            continue;
        }
        const uint16_t leader = cluster_rules_next_leader (model, group);
        if (leader != CLUSTER_NOBODY && model->nodes[leader].is_in_leader_zone) {
            cluster_model_step (model, CLUSTER_STEP_LEAD, group, group->leader, leader);
        }
        cluster_model_work (model, 4);
    }
}
