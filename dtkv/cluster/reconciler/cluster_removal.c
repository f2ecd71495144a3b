#include "dtkv/cluster/reconciler/cluster_removal.h"

#include <stdio.h>

#include "base/dt_error.h"
#include "dtkv/cluster/reconciler/reconciler_plans.h"

// The later of the replica's configuration and the copy's record decides.
static bool s_is_member (const cluster_removal_t *self, const cluster_replica_t *replica)
{
    const uint32_t me = self->report->node.id;
    const cluster_config_t *config = replica->config;
    const cluster_group_t *group = cluster_catalog_group (self->copy, replica->group);
    if (replica->is_hidden || replica->state == CLUSTER_REPLICA_RETIRED ||
        replica->state == CLUSTER_REPLICA_REMOVED ||
        (group && cluster_ids_has (&group->rivals, me))) {
        return false;
    }
    if (group &&
        (!config || !cluster_config_is_later (config, group->revival, group->config_index))) {
        return cluster_group_has (group, me);
    }
    return !config || cluster_config_member (config, me);
}

// The node's replica of a group if it knows better than the copy; otherwise NULL.
static const cluster_replica_t *s_witness (const cluster_removal_t *self, uint32_t group_id)
{
    const cluster_replica_t *replica = cluster_report_find (self->report, group_id);
    return !self->is_kept && replica && replica->is_current && s_is_member (self, replica) ? replica
                                                                                           : NULL;
}

static bool s_has_mounted (const cluster_replica_t *replica, uint32_t group_id)
{
    if (replica->mounts.bytes == 0) {
        return false;
    }
    const msgpack_codec_t codec = MSGPACK_READING (replica->mounts.data, replica->mounts.bytes);
    uint32_t target = 0;
    for (uint32_t left = msgpack_cursor_array (codec.in); left > 0 && target != group_id; left--) {
        cluster_report_mount (codec, &(msgpack_slice_t){0}, &target);
    }
    return target == group_id;
}

static int s_refuse_mounted (uint32_t parent, uint32_t group_id, bool may_be_old, char *why)
{
    snprintf (why, CLUSTER_TEXT_BYTES,
              "group %u has mounted group %u; find the mount point with dtctl --group %u mounts, "
              "and unmount it first%s",
              parent, group_id, parent,
              may_be_old ? ". While the catalog has no quorum, only that group can confirm an "
                           "unmount, so it must be reachable"
                         : "");
    return DT_ERR_CHANGE_BUSY;
}

static int s_refuse_moving (uint32_t source, uint32_t target, char *why)
{
    snprintf (why, CLUSTER_TEXT_BYTES,
              "a subtree is being moved from group %u to group %u; wait for the move, or cancel it",
              source, target);
    return DT_ERR_CHANGE_BUSY;
}

static int s_check_copy (const cluster_removal_t *self, uint32_t group_id, char *why)
{
    for (size_t i = 0; i < self->copy->mounts_count; i++) {
        const cluster_mount_t *mount = &self->copy->mounts[i];
        if (mount->group == group_id && mount->parent != group_id &&
            (self->is_kept || !self->is_unmounted) && !s_witness (self, mount->parent)) {
            return s_refuse_mounted (mount->parent, group_id, !self->is_kept, why);
        }
    }
    for (size_t i = 0; i < self->copy->plans_count; i++) {
        const cluster_plan_t *plan = &self->copy->plans[i];
        const cluster_subtree_t *subtree = &plan->goal.subtree;
        const cluster_replica_t *source = s_witness (self, subtree->source);
        // A source that has not begun this move yet cannot say that it is over.
        if (!cluster_plan_has_ended (plan) &&
            (subtree->source == group_id || subtree->target == group_id) &&
            !(source && source->move_token == reconciler_plans_move_token (plan))) {
            return s_refuse_moving (subtree->source, subtree->target, why);
        }
    }
    return 0;
}

static bool s_is_starting (const cluster_replica_t *replica)
{
    return !replica->has_started &&
           (replica->state == CLUSTER_REPLICA_CLOSED || replica->can_catch_up);
}

static int s_check_replicas (const cluster_removal_t *self, uint32_t group_id, char *why)
{
    int rc = 0;
    for (size_t i = 0; i < self->report->count; i++) {
        const cluster_replica_t *replica = &self->report->replicas[i];
        const bool is_other = replica->group != group_id;
        if (replica->state == CLUSTER_REPLICA_FAILED || !s_is_member (self, replica)) {
            continue;
        }
        if (is_other && s_has_mounted (replica, group_id)) {
            return s_refuse_mounted (replica->group, group_id, false, why);
        }
        if (replica->move_target != 0 && (!is_other || replica->move_target == group_id)) {
            return s_refuse_moving (replica->group, replica->move_target, why);
        }
        if (!self->is_kept && s_is_starting (replica)) {
            snprintf (why, CLUSTER_TEXT_BYTES,
                      "group %u is still starting on this node, so its mount points and moves are "
                      "not known yet; try again",
                      replica->group);
            rc = DT_ERR_NOT_READY;
        }
    }
    return rc;
}

int cluster_removal_check (const cluster_removal_t *self, uint32_t group_id,
                           char why[CLUSTER_TEXT_BYTES])
{
    const cluster_replica_t *replica = cluster_report_find (self->report, group_id);
    if (replica && !s_is_member (self, replica)) {
        return 0;
    }
    const int rc = s_check_copy (self, group_id, why);
    return rc ? rc : s_check_replicas (self, group_id, why);
}
