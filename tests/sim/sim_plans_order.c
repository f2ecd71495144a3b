// What must hold some time after the last fault: every plan has ended and has left nothing behind,
// and each trusted node's copy of the catalog describes the cluster as it really is.

#include <string.h>

#include "tests/sim/sim_plans_internal.h"

static uint32_t s_first (sim_nodes_t nodes)
{
    return (uint32_t) __builtin_ctz (nodes);
}

static sim_nodes_t s_nodes (const cluster_ids_t *ids)
{
    sim_nodes_t nodes = 0;
    for (uint32_t i = 0; i < ids->count; i++) {
        nodes |= sim_nodes_of (ids->ids[i]);
    }
    return nodes;
}

// --- plans ---------------------------------------------------------------------------------------

static bool s_plans_have_ended (const sim_plans_t *self, char *why)
{
    const cluster_catalog_t *catalog = &self->newest;
    for (size_t i = 0; i < catalog->plans_count; i++) {
        const cluster_plan_t *plan = &catalog->plans[i];
        if (!cluster_plan_has_ended (plan)) {
            return sim_lacks (why, "plan %u (%s) is still %s: %s", (unsigned) plan->id,
                              cluster_plan_kind_name (plan->goal.kind),
                              cluster_plan_state_name (plan->state), plan->message);
        }
    }
    for (uint32_t token = 1; token <= self->submits_count; token++) {
        const sim_plans_submit_t *submit = &self->submits[token - 1];
        const cluster_plan_t *plan = cluster_catalog_plan (catalog, submit->id);
        bool must_be_there = submit->id != 0 && submit->generation == catalog->generation;
        if (must_be_there &&
            (plan ? plan->token != token : catalog->plans_count < CLUSTER_PLANS_MAX)) {
            return sim_lacks (why, "plan %u was accepted, but is lost", (unsigned) submit->id);
        }
    }
    sim_nodes_t draining = sim_plans_in_state (self, CLUSTER_NODE_DRAINING);
    return !draining || sim_lacks (why, "node %u is draining without a plan", s_first (draining));
}

// --- groups --------------------------------------------------------------------------------------

// A removed node cannot be told anything, so it may keep what it has. So may a node that has never got
// the catalog, because it obeys no reconciler.
static bool s_has_no_orphan (const sim_plans_t *self, const sim_plans_group_t *group,
                             sim_nodes_t members, char *why)
{
    sim_nodes_t orphans = group->hosts & ~members & ~group->by_hand & ~group->forgotten &
                          ~sim_plans_lost (self) & ~sim_plans_in_state (self, CLUSTER_NODE_REMOVED);
    for (uint32_t id = 1; id <= SIM_CLUSTER_NODES_MAX; id++) {
        orphans &= self->nodes[id].generation == 0 ? ~sim_nodes_of (id) : orphans;
    }
    return !orphans || group->has_lost_step ||
           sim_lacks (why, "node %u has an orphan replica of group %u", s_first (orphans),
                      group->id);
}

static bool s_group_is_tidy (const sim_plans_t *self, const sim_plans_group_t *group,
                             const cluster_group_t *record, char *why)
{
    const sim_members_t *real = &group->committed;
    raft_status_t status;
    if (!sim_cluster_leader (self->cluster, group->id, &status)) {
        return sim_lacks (why, "group %u has no leader", group->id);
    }
    if (real->index != status.config_index || real->next_voters != 0) {
        return sim_lacks (why, "group %u is in the middle of a change", group->id);
    }
    if (real->observers != 0 && !group->has_lost_step) {
        return sim_lacks (why, "node %u is left as an observer of group %u",
                          s_first (real->observers), group->id);
    }
    sim_nodes_t unfit = real->voters & ~(group->caught_up & ~sim_plans_lost (self) &
                                         sim_plans_in_state (self, CLUSTER_NODE_ACTIVE));
    if (unfit) {
        return sim_lacks (why, "node %u is a voter of group %u, but is lost, behind or not active",
                          s_first (unfit), group->id);
    }
    if (!record || s_nodes (&record->voters) != real->voters ||
        s_nodes (&record->observers) != real->observers) {
        return sim_lacks (why, "the catalog does not have the real members of group %u", group->id);
    }
    return s_has_no_orphan (self, group, real->voters, why);
}

static bool s_mounts_are_listed (const sim_plans_t *self, const sim_plans_group_t *group, char *why)
{
    raft_status_t status;
    sim_cluster_leader (self->cluster, group->id, &status);
    const dtkv_store_t *store =
        sim_node_store (self->cluster->nodes[status.leader - 1].node, group->id);
    const dtkv_mounts_t *real = &dtkv_store_tree (store)->mounts;
    uint32_t listed = 0;
    bool is_same = true;
    for (size_t i = 0; i < self->newest.mounts_count; i++) {
        const cluster_mount_t *mount = &self->newest.mounts[i];
        if (mount->parent == group->id) {
            const dtkv_mount_t *found =
                dtkv_mounts_above (real, (const uint8_t *) mount->path, mount->path_bytes);
            is_same = is_same && found && found->path_bytes == mount->path_bytes &&
                      found->group == mount->group;
            listed++;
        }
    }
    return (is_same && listed == real->count) ||
           sim_lacks (why, "the catalog does not have the real mount points of group %u",
                      group->id);
}

static bool s_data_groups_are_tidy (const sim_plans_t *self, char *why)
{
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        const sim_plans_group_t *group = &self->groups[i];
        const cluster_group_t *record = cluster_catalog_group (&self->newest, group->id);
        if (sim_plans_group_lives (self, group)) {
            if (!s_group_is_tidy (self, group, record, why)) {
                return false;
            }
        } else if (record) {
            return sim_lacks (why, "the catalog still has group %u, which was removed", group->id);
        } else if (!s_has_no_orphan (self, group, 0, why)) {
            return false;
        }
    }
    return true;
}

static bool s_catalog_groups_are_tidy (const sim_plans_t *self, char *why)
{
    const sim_plans_group_t *present = sim_plans_catalog_group (self);
    for (const sim_plans_group_t *old = self->catalogs; old < self->catalogs + self->catalogs_count;
         old++) {
        if (old != present && !s_has_no_orphan (self, old, 0, why)) {
            return false;
        }
    }
    if (!s_group_is_tidy (self, present, &self->newest.group, why)) {
        return false;
    }
    uint32_t voters = sim_nodes_count (present->committed.voters);
    uint32_t nodes = sim_nodes_count (sim_plans_in_state (self, CLUSTER_NODE_ACTIVE));
    return voters >= (nodes >= 3 ? 3 : 1) ||
           sim_lacks (why, "the catalog has %u voters, although %u nodes are active", voters,
                      nodes);
}

// --- nodes ---------------------------------------------------------------------------------------

static bool s_node_is_current (const sim_plans_t *self, const cluster_node_t *record, char *why)
{
    const sim_cluster_node_t *node = &self->cluster->nodes[record->id - 1];
    const char *zone = self->nodes[record->id].zone;
    if (!sim_cluster_node_up (node)) {
        return sim_lacks (why, "node %u is down, but is still %s", record->id,
                          cluster_node_state_name (record->state));
    }
    if (strcmp (record->peer, node->endpoint) != 0 ||
        strcmp (record->zone, zone ? zone : "") != 0) {
        return sim_lacks (why, "the catalog has a wrong endpoint or zone for node %u", record->id);
    }
    cluster_catalog_t copy = {0};
    dt_buffer_t has = {0};
    dt_buffer_t wanted = {0};
    cluster_actor_copy (sim_node_cluster_actor (node->node), &copy);
    cluster_wire_write (&copy, CLUSTER_WIRE_STORED, &has);
    cluster_wire_write (&self->newest, CLUSTER_WIRE_STORED, &wanted);
    bool is_same = has.bytes == wanted.bytes && memcmp (has.data, wanted.data, has.bytes) == 0;
    is_same =
        is_same ||
        sim_lacks (why, "the copy on node %u (version %u) differs from the catalog (version %u)",
                   record->id, (unsigned) copy.version, (unsigned) self->newest.version);
    dt_buffer_deinit (&wanted);
    dt_buffer_deinit (&has);
    cluster_catalog_deinit (&copy);
    return is_same;
}

static bool s_nodes_are_current (const sim_plans_t *self, char *why)
{
    for (uint32_t id = 1; id <= self->cluster->nodes_count; id++) {
        const cluster_node_t *record = cluster_catalog_node (&self->newest, id);
        if (record && record->state != CLUSTER_NODE_NEW && record->state != CLUSTER_NODE_REMOVED &&
            !s_node_is_current (self, record, why)) {
            return false;
        }
    }
    return true;
}

bool sim_plans_is_in_order (const sim_plans_t *self, char why[SIM_WHY_BYTES])
{
    if (sim_plans_reconciler (self) == 0 || !sim_plans_catalog_group (self)) {
        return sim_lacks (why, "there is no reconciler");
    }
    return s_plans_have_ended (self, why) && s_data_groups_are_tidy (self, why) &&
           s_catalog_groups_are_tidy (self, why) && s_nodes_are_current (self, why) &&
           (sim_plans_asks_open (self) == 0 ||
            sim_lacks (why, "a request of the operator is not answered"));
}

bool sim_plans_lists_mounts (const sim_plans_t *self, char why[SIM_WHY_BYTES])
{
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        const sim_plans_group_t *group = &self->groups[i];
        if (sim_plans_group_lives (self, group) && !s_mounts_are_listed (self, group, why)) {
            return false;
        }
    }
    return true;
}
