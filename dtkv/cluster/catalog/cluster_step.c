// What a single step means: for a catalog, and in words.

#include "dtkv/cluster/catalog/cluster_planner.h"

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/cluster/catalog/cluster_model.h"

static void s_join (cluster_catalog_t *catalog, cluster_group_t *group, uint32_t id, bool is_voter)
{
    cluster_node_t *node = cluster_catalog_node (catalog, id);
    if (node && !cluster_group_has (group, id)) {
        node->memory_bytes += group->bytes + group->overhead_bytes;
        cluster_disk_take (&node->disk_free_bytes, group->bytes);
    }
    cluster_ids_remove (&group->observers, id);
    cluster_ids_add (is_voter ? &group->voters : &group->observers, id);
    cluster_ids_add (&group->healthy, id);
}

static void s_leave (cluster_catalog_t *catalog, cluster_group_t *group, uint32_t id)
{
    cluster_node_t *node = cluster_catalog_node (catalog, id);
    if (node && cluster_group_has (group, id)) {
        const uint64_t freed = group->bytes + group->overhead_bytes;
        node->memory_bytes -= node->memory_bytes < freed ? node->memory_bytes : freed;
    }
    cluster_ids_remove (&group->voters, id);
    cluster_ids_remove (&group->observers, id);
    cluster_ids_remove (&group->healthy, id);
}

static uint32_t s_healthy_voter (const cluster_group_t *group)
{
    for (uint32_t i = 0; i < group->voters.count; i++) {
        if (cluster_ids_has (&group->healthy, group->voters.ids[i])) {
            return group->voters.ids[i];
        }
    }
    return 0;
}

static void s_change_members (cluster_catalog_t *catalog, cluster_group_t *group,
                              const cluster_step_t *step)
{
    // If a move is finished already, its new replica shows the role.
    const bool is_voter = step->kind == CLUSTER_STEP_ADD ||
                          cluster_ids_has (&group->voters, step->from) ||
                          cluster_ids_has (&group->voters, step->to) ||
                          cluster_ids_has (&group->next_voters, step->to);
    if (step->kind != CLUSTER_STEP_ADD) {
        s_leave (catalog, group, step->from);
    }
    if (step->kind != CLUSTER_STEP_REMOVE) {
        s_join (catalog, group, step->to, is_voter);
    }
    if (step->kind != CLUSTER_STEP_ADD && group->leader == step->from) {
        group->leader =
            cluster_ids_has (&group->voters, step->to) ? step->to : s_healthy_voter (group);
    }
    group->is_changing = false;
    group->next_voters = (cluster_ids_t){0};
}

void cluster_planner_assume (cluster_catalog_t *catalog, const cluster_step_t *step)
{
    cluster_group_t *group = step->group != 0 && step->group == catalog->group.id
                                 ? &catalog->group
                                 : cluster_catalog_group (catalog, step->group);
    if (!group) {
        return;
    }
    if (step->kind == CLUSTER_STEP_LEAD && cluster_ids_has (&group->voters, step->to)) {
        group->leader = step->to;
    } else if (step->kind >= CLUSTER_STEP_MOVE && step->kind <= CLUSTER_STEP_REMOVE) {
        s_change_members (catalog, group, step);
    }
}

void cluster_step_describe (const cluster_step_t *step, char text[CLUSTER_TEXT_BYTES])
{
    const size_t used =
        (size_t) snprintf (text, CLUSTER_TEXT_BYTES, "group %" PRIu32 ": ", step->group);
    char *rest = text + used;
    const size_t left = CLUSTER_TEXT_BYTES - used;
    switch (step->kind) {
    case CLUSTER_STEP_MOVE:
        snprintf (rest, left, "move the replica from node %" PRIu32 " to node %" PRIu32, step->from,
                  step->to);
        break;
    case CLUSTER_STEP_ADD:
        snprintf (rest, left, "add a voter on node %" PRIu32, step->to);
        break;
    case CLUSTER_STEP_REMOVE:
        snprintf (rest, left, "remove the replica on node %" PRIu32, step->from);
        break;
    case CLUSTER_STEP_LEAD:
        snprintf (rest, left, "transfer leadership from node %" PRIu32 " to node %" PRIu32,
                  step->from, step->to);
        break;
    default:
        snprintf (rest, left, "a step of unknown kind %" PRIu32, step->kind);
    }
}
