// Draining, removing and replacing a node. A replica that moves is replaced by a healthy one, so
// this also repairs degraded groups. It needs nothing from the node that is leaving.

#include "dtkv/cluster/catalog/cluster_phases.h"

#include <inttypes.h>

#include "dtkv/cluster/catalog/cluster_rules.h"
#include "dtkv/cluster/catalog/cluster_score.h"

static uint32_t s_healthy_voters (const cluster_model_group_t *group)
{
    return (uint32_t) __builtin_popcount (group->healthy);
}

static bool s_is_healthy_voter (const cluster_model_group_t *group, uint16_t node)
{
    return cluster_model_is_voter (group, node) &&
           (group->healthy >> cluster_model_place (group, node) & 1);
}

// Whether some node could ever take a replica of the group, as the nodes' states are.
static bool s_has_candidate (const cluster_model_t *model, const cluster_model_group_t *group)
{
    if (model->newcomer != CLUSTER_NOBODY) {
        return cluster_rules_obstacle (model, group, model->newcomer) != CLUSTER_OBSTACLE_UNFIT;
    }
    for (uint16_t node = 0; node < model->topology->count; node++) {
        if (cluster_rules_obstacle (model, group, node) != CLUSTER_OBSTACLE_UNFIT) {
            return true;
        }
    }
    return false;
}

static void s_refuse_successor (cluster_model_t *model, const cluster_model_group_t *group)
{
    const cluster_goal_t *goal = &model->goal;
    if (cluster_model_place (group, model->newcomer) >= 0) {
        cluster_model_report (model, CLUSTER_VERDICT_REFUSED,
                              "node %" PRIu32 " cannot replace node %" PRIu32 " because both are "
                              "members of group %" PRIu32 "; choose a new node, or use `dtctl node "
                              "remove %" PRIu32 "`",
                              goal->successor, goal->node, group->id, goal->node);
    } else {
        cluster_model_report (model, CLUSTER_VERDICT_REFUSED,
                              "group %" PRIu32 " runs an application's state machine, which node "
                              "%" PRIu32 " does not have; choose a node that is embedded in that "
                              "application",
                              group->id, goal->successor);
    }
}

// Refuse the goal if this replica can neither move nor be dropped, however long the plan waits.
static bool s_refuse (cluster_model_t *model, const cluster_model_group_t *group, uint16_t from)
{
    const bool is_last = group->voters_count == 1 && group->members[0] == from;
    const bool may_drop = (model->goal.flags & CLUSTER_PLAN_SHRINK) && !is_last;
    const bool is_full = group->members_count >= CLUSTER_MEMBERS_MAX;
    if (may_drop || (!is_full && s_has_candidate (model, group))) {
        return false;
    }
    const char *kind = group->is_tree ? "" : " embedded";
    if (group->is_changing) {
        // The change may be the very move that is wanted, or may free a node.
        cluster_model_report_group (model, CLUSTER_VERDICT_WAIT, group);
    } else if (is_full) {
        cluster_model_report (model, CLUSTER_VERDICT_REFUSED,
                              "group %" PRIu32 " has %d members, so no new replica can join it; "
                              "remove one with `dtctl --group %" PRIu32 " member remove`",
                              group->id, CLUSTER_MEMBERS_MAX, group->id);
    } else if (model->newcomer != CLUSTER_NOBODY) {
        s_refuse_successor (model, group);
    } else if (is_last) {
        cluster_model_report (model, CLUSTER_VERDICT_REFUSED,
                              "node %" PRIu32 " is the only voter of group %" PRIu32 ", and no "
                              "other active%s node can take its replica; add a node first",
                              model->goal.node, group->id, kind);
    } else {
        cluster_model_report (model, CLUSTER_VERDICT_REFUSED,
                              "no other active%s node can take the replica of group %" PRIu32
                              " from node %" PRIu32 "; add a node first, or use --shrink to leave "
                              "the group with one replica fewer",
                              kind, group->id, model->goal.node);
    }
    return true;
}

static void s_move (cluster_model_t *model, cluster_model_group_t *group, uint16_t from,
                    cluster_choice_t choice)
{
    // Leadership would go with the replica, so keep it in its zone if that is possible.
    if (group->leader == from && !model->nodes[choice.node].is_in_leader_zone) {
        const uint16_t leader = cluster_rules_next_leader (model, group);
        if (leader != CLUSTER_NOBODY && model->nodes[leader].is_in_leader_zone) {
            cluster_model_step (model, CLUSTER_STEP_LEAD, group, from, leader);
        }
    }
    if (choice.zone_change > 0) {
        cluster_model_report (model, CLUSTER_VERDICT_OK,
                              "the zone of node %" PRIu32 " will hold a majority of the voters of "
                              "group %" PRIu32 "; add a node in another zone to avoid that",
                              model->topology->ids[choice.node], group->id);
    }
    cluster_model_step (model, CLUSTER_STEP_MOVE, group, from, choice.node);
}

static void s_drop (cluster_model_t *model, cluster_model_group_t *group, uint16_t from)
{
    const uint32_t voters = group->voters_count - (uint32_t) cluster_model_is_voter (group, from);
    const uint32_t healthy = s_healthy_voters (group) - s_is_healthy_voter (group, from);
    if (healthy < voters / 2 + 1) {
        cluster_model_report (model, CLUSTER_VERDICT_WAIT,
                              "group %" PRIu32 " would lose its quorum without node %" PRIu32
                              "; start its other voters, or remove those that are dead first",
                              group->id, model->goal.node);
        return;
    }
    // If no other voter is a good leader, the group elects one when its leader has left.
    const uint16_t leader =
        group->leader == from ? cluster_rules_next_leader (model, group) : CLUSTER_NOBODY;
    if (leader != CLUSTER_NOBODY) {
        cluster_model_step (model, CLUSTER_STEP_LEAD, group, from, leader);
    }
    if (voters < group->voters_count) {
        cluster_model_report (model, CLUSTER_VERDICT_OK,
                              "group %" PRIu32 " shrinks to %" PRIu32 " voter%s, of which %" PRIu32
                              " may fail",
                              group->id, voters, voters == 1 ? "" : "s", (voters - 1) / 2);
    }
    cluster_model_step (model, CLUSTER_STEP_REMOVE, group, from, CLUSTER_NOBODY);
}

static void s_evacuate (cluster_model_t *model, cluster_model_group_t *group, uint16_t from)
{
    if (s_refuse (model, group, from)) {
        return;
    }
    if (!group->is_available || group->is_joint) {
        cluster_model_report_group (model, CLUSTER_VERDICT_WAIT, group);
        return;
    }
    if (model->steps->more > 0) {
        model->steps->more++;
        return;
    }
    cluster_choice_t choice = {.node = CLUSTER_NOBODY, .blocked = CLUSTER_NOBODY};
    if (group->members_count < CLUSTER_MEMBERS_MAX) {
        choice = cluster_rules_choose (model, group, from);
    }
    // A node that is down may only be restarting. While the old replica works, waiting for that
    // node is better than a group that is smaller or depends on one zone.
    const bool should_wait =
        choice.obstacle >= CLUSTER_OBSTACLE_UNREACHABLE && s_is_healthy_voter (group, from);
    const bool is_last = group->voters_count == 1 && group->members[0] == from;
    const bool is_worse = choice.zone_change > 0 && choice.blocked_zone_change <= 0;
    if (choice.node != CLUSTER_NOBODY && !(should_wait && is_worse)) {
        s_move (model, group, from, choice);
    } else if ((model->goal.flags & CLUSTER_PLAN_SHRINK) && !is_last && !should_wait) {
        s_drop (model, group, from);
    } else {
        cluster_model_report_obstacle (model, CLUSTER_VERDICT_WAIT, group, choice.blocked,
                                       choice.obstacle);
    }
}

// 0 for a degraded group that the next failure would stop, 1 for other degraded groups, else 2.
static int s_urgency (const cluster_model_group_t *group)
{
    if (s_healthy_voters (group) == group->voters_count) {
        return 2;
    }
    return s_healthy_voters (group) > group->voters_count / 2u + 1;
}

void cluster_phase_evacuate (cluster_model_t *model)
{
    const uint16_t from = cluster_topology_number (model->topology, model->goal.node);
    const cluster_model_node_t *node = &model->nodes[from];
    cluster_score_rescale (model);
    for (int urgency = 0; urgency <= 2; urgency++) {
        for (uint32_t i = 0; i < node->groups_count; i++) {
            cluster_model_group_t *group = &model->groups[node->groups[i]];
            if (s_urgency (group) == urgency && cluster_model_place (group, from) >= 0) {
                s_evacuate (model, group, from);
            }
            cluster_model_work (model, 2);
        }
    }
}
