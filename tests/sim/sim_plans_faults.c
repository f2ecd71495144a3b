// Faults that are aimed at plans and at the catalog. All other faults are those of sim_cluster.

#include "base/dt_error.h"
#include "storage/node/hard_state_slots.h"
#include "storage/node/hidden_groups.h"
#include "tests/sim/sim_plans_internal.h"
#include "transport/protocol/protocol_operation.h"

#define MS SIM_CLUSTER_MS

enum { AIM_WITHIN_MS = 20, VOTERS_LEAST = 3 };

// --- timing --------------------------------------------------------------------------------------

void sim_plans_tempt (sim_plans_t *self, uint32_t node_id)
{
    sim_cluster_t *cluster = self->cluster;
    if (cluster->calm || self->aims_one_in == 0 || self->target != 0 || node_id == 0 ||
        !sim_plans_chance (self, self->aims_one_in)) {
        return;
    }
    uint32_t reconciler = sim_plans_reconciler (self);
    self->target = reconciler && sim_plans_chance (self, 3) ? reconciler : node_id;
    cluster->next_fault_ns = sim_cluster_now_ns (cluster) +
                             (int64_t) dt_random_below (&self->random, MS (AIM_WITHIN_MS));
    self->totals->aimed++;
}

uint32_t sim_plans_aim (sim_plans_t *self)
{
    uint32_t target = self->target;
    self->target = 0;
    return target == 0 && sim_plans_chance (self, 3) ? sim_plans_reconciler (self) : target;
}

// --- machines that are lost ----------------------------------------------------------------------

void sim_plans_switch_off (sim_plans_t *self, uint32_t node_id)
{
    sim_cluster_node_t *node = &self->cluster->nodes[node_id - 1];
    sim_say (self, "node %u is gone for good", node_id);
    if (node->node) {
        sim_cluster_node_end (node, sim_node_crash, 1);
    }
    node->lost = true;
    node->start_ns = INT64_MAX;
}

// Whether a configuration, and each one that a single step can make of it, has a quorum without
// these nodes. An observer may be promoted a moment after its machine was lost.
static bool s_survives (const sim_members_t *members, sim_nodes_t lost)
{
    uint32_t count = sim_nodes_count (sim_members_all (members) & lost);
    bool is_large =
        sim_nodes_count (members->voters) >= VOTERS_LEAST &&
        (!members->next_voters || sim_nodes_count (members->next_voters) >= VOTERS_LEAST);
    return count == 0 || (count == 1 && is_large);
}

static bool s_group_survives (const sim_plans_group_t *group, sim_nodes_t lost)
{
    if (group->committed.voters == 0) {
        return (group->founders & lost) == 0; // It may be starting.
    }
    // A voter that has yet to get its replica cannot stand in for the lost one.
    bool is_complete = (group->committed.voters & ~lost & ~group->hosts) == 0;
    return is_complete && s_survives (&group->committed, lost) && s_survives (&group->latest, lost);
}

static bool s_data_survives (const sim_plans_t *self, uint32_t node_id)
{
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        const sim_plans_group_t *group = &self->groups[i];
        if (sim_plans_group_lives (self, group) &&
            !s_group_survives (group, sim_plans_lost (self) | sim_nodes_of (node_id))) {
            return false;
        }
    }
    return true;
}

static void s_lose (sim_plans_t *self, uint32_t node_id)
{
    sim_plans_switch_off (self, node_id);
    sim_plans_add_node (self);
    self->totals->cluster.faults[SIM_CLUSTER_FAULT_lose_machine]++;
}

// Until a node has reported, only the members of its groups vouch for it. If the last of those that the
// catalog trusts is lost, the node stays outside, and this operator does not replace it.
static bool s_may_vouch_alone (const sim_plans_t *self, uint32_t node_id)
{
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        const sim_nodes_t members = self->groups[i].founders;
        sim_nodes_t reported = 0;
        for (size_t at = 0; at < self->newest.nodes_count; at++) {
            const cluster_node_t *node = &self->newest.nodes[at];
            reported |= node->version[0] ? sim_nodes_of (node->id) : 0;
        }
        if ((members & ~reported) != 0 && (members & reported) == sim_nodes_of (node_id)) {
            return true;
        }
    }
    return false;
}

void sim_plans_lose_any (sim_plans_t *self)
{
    uint32_t id = sim_plans_aim (self);
    id = id ? id : sim_plans_any (self, sim_plans_up (self));
    const sim_plans_group_t *catalog = sim_plans_catalog_group (self);
    if (id != 0 && catalog && self->cluster->nodes_count < SIM_CLUSTER_NODES_MAX &&
        !self->cluster->nodes[id - 1].lost && s_data_survives (self, id) &&
        !s_may_vouch_alone (self, id) &&
        s_group_survives (catalog, sim_plans_lost (self) | sim_nodes_of (id))) {
        s_lose (self, id);
    }
}

// --- the catalog's quorum ------------------------------------------------------------------------

// A replica whose term and vote cannot be read never starts again.
static void s_ruin_replica (sim_plans_t *self, uint32_t node_id, uint32_t group_id)
{
    sim_cluster_node_t *node = &self->cluster->nodes[node_id - 1];
    sim_say (self, "node %u loses its replica of the catalog", node_id);
    if (node->node) {
        sim_cluster_node_end (node, sim_node_crash, MS (500));
    }
    char path[sizeof HIDDEN_GROUPS_DIRECTORY + DATA_DIR_PATH_BYTES] = HIDDEN_GROUPS_DIRECTORY "/";
    data_dir_hard_state_path (path + sizeof HIDDEN_GROUPS_DIRECTORY, group_id);
    for (uint64_t slot = 0; slot < HARD_STATE_SLOTS; slot++) {
        if (vfs_sim_spoil (node->disk, path, slot * HARD_STATE_SLOT_BYTES) != 0) {
            sim_fail (self, "node %u has no file %s", node_id, path);
        }
    }
}

bool sim_plans_lose_catalog (sim_plans_t *self)
{
    const sim_plans_group_t *catalog = sim_plans_catalog_group (self);
    if (!catalog || catalog->committed.voters == 0 ||
        catalog->latest.index != catalog->committed.index) {
        return false;
    }
    sim_nodes_t voters = catalog->committed.voters;
    sim_nodes_t left = voters & ~sim_plans_lost (self);
    if (catalog->committed.next_voters != 0 || (left & ~catalog->caught_up)) {
        return false;
    }
    while (sim_nodes_count (left) > sim_nodes_count (voters) / 2) {
        uint32_t id = sim_plans_any (self, left);
        left &= ~sim_nodes_of (id);
        if (self->loses_machines && self->cluster->nodes_count < SIM_CLUSTER_NODES_MAX &&
            s_data_survives (self, id)) {
            s_lose (self, id);
        } else {
            s_ruin_replica (self, id, catalog->id);
        }
    }
    return true;
}

// --- nodes that are not trusted ------------------------------------------------------------------

static void s_on_intruded (void *argument, const raft_call_t *call, const raft_call_reply_t *reply)
{
    sim_plans_t *self = argument;
    if (reply->code != DT_ERR_DENIED && reply->code != DT_ERR_STOPPING) {
        sim_fail (self, "node %u answers %s of an untrusted node with code %d", call->node_id,
                  protocol_operation_name (call->operation), reply->code);
    }
    self->totals->intrusions++;
}

void sim_plans_intrude (sim_plans_t *self, uint32_t node_id)
{
    static const uint32_t operations[] = {PROTOCOL_GROUP_LIST, PROTOCOL_GROUP_RESTART,
                                          PROTOCOL_TRANSFER_LEADER, PROTOCOL_BACKUP_NOTE};
    sim_nodes_t up = sim_plans_up (self);
    sim_nodes_t others =
        up & sim_plans_in_state (self, CLUSTER_NODE_ACTIVE) & ~sim_nodes_of (node_id);
    if (!(up & sim_nodes_of (node_id)) || others == 0) {
        return;
    }
    raft_call_t call = {.node_id = sim_plans_any (self, others)};
    call.operation =
        operations[dt_random_below (&self->random, sizeof operations / sizeof *operations)];
    call.group_id = sim_plans_chance (self, 2) ? 1 : self->newest.group.id;
    sim_node_call (self->cluster->nodes[node_id - 1].node, &call, s_on_intruded, self);
}
