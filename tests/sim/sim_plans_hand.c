// The released commands that change one group: `group add`, `group rm`, `member add`,
// `member remove` and the transfer of leadership. The operator uses them while plans run, and the
// catalog has to follow.

#include "base/dt_error.h"
#include "tests/sim/sim_plans_internal.h"
#include "transport/protocol/protocol_operation.h"

// --- groups --------------------------------------------------------------------------------------

// If the request was held up until a plan had moved the replica away, it leaves a replica behind.
// If it was held up until a founder was removed, it is refused, or no founder is left to answer it.
// The operator then gives up the group, unless another founder has created it.
static void s_on_created (sim_plans_t *self, const sim_plans_ask_t *ask,
                          const protocol_reply_t *reply)
{
    sim_plans_group_t *group = &self->groups[ask->group_id - 1];
    const bool has_failed =
        reply ? reply->code == -DT_ERR_BAD_CHANGE : (group->founders & ~sim_plans_lost (self)) == 0;
    if (has_failed && group->committed.voters == 0 && group->hosts == 0) {
        sim_say (self, "group %u is refused", group->id);
        self->cluster->groups[group->id - 1].is_gone = true;
        group->by_hand |= group->founders;
    }
    if (group->committed.voters != 0) {
        group->by_hand |= sim_nodes_of (ask->node_id) & ~sim_members_all (&group->committed);
    }
}

void sim_plans_create_group (sim_plans_t *self, sim_nodes_t nodes)
{
    sim_plans_group_t *group = self->groups;
    while (group < self->groups + self->cluster->groups_count && group->founders != 0) {
        group++;
    }
    uint32_t count = !self->loses_machines && sim_plans_chance (self, 6) ? 1 : 3;
    if (group == self->groups + self->cluster->groups_count || sim_nodes_count (nodes) < count) {
        return;
    }
    while (sim_nodes_count (group->founders) < count) {
        group->founders |= sim_nodes_of (sim_plans_any (self, nodes));
    }
    sim_say (self, "group add %u on nodes %#x", group->id, group->founders);
    self->cluster->groups[group->id - 1].is_gone = false;
    for (uint32_t id = 1; id <= SIM_CLUSTER_NODES_MAX; id++) {
        if (group->founders & sim_nodes_of (id)) {
            sim_plans_ask_t ask = {.operation = PROTOCOL_GROUP_ADD,
                                   .group_id = group->id,
                                   .node_id = id,
                                   .insists = true,
                                   .done = s_on_created};
            sim_director_write_members (self->cluster, &(sim_members_t){.voters = group->founders},
                                        0, &ask.body);
            sim_plans_ask (self, &ask);
        }
    }
}

// `group rm` asks the members. A replica that a plan has just created is not its concern.
static void s_remove_group (sim_plans_t *self, const sim_plans_group_t *group)
{
    sim_nodes_t members = sim_members_all (&group->committed) | sim_members_all (&group->latest);
    sim_nodes_t left = (members | group->by_hand) & group->hosts & ~sim_plans_lost (self);
    self->cluster->groups[group->id - 1].is_gone = true;
    for (uint32_t id = 1; id <= SIM_CLUSTER_NODES_MAX; id++) {
        if (left & sim_nodes_of (id)) {
            sim_say (self, "group rm %u on node %u", group->id, id);
            sim_plans_ask (self, &(sim_plans_ask_t){.operation = PROTOCOL_GROUP_REMOVE,
                                                    .group_id = group->id,
                                                    .node_id = id});
        }
    }
}

void sim_plans_finish_removals (sim_plans_t *self)
{
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        const sim_plans_group_t *group = &self->groups[i];
        if (group->founders != 0 && !sim_plans_group_lives (self, group) &&
            sim_plans_asks_open (self) == 0) {
            s_remove_group (self, group);
        }
    }
}

// --- members -------------------------------------------------------------------------------------

static void s_change_members (sim_plans_t *self, const sim_plans_group_t *group,
                              const sim_members_t *wanted)
{
    sim_plans_ask_t ask = {.operation = PROTOCOL_CONFIG_PREPARE, .group_id = group->id};
    sim_director_write_members (self->cluster, wanted,
                                PROTOCOL_CHANGE_AUTO_COMMIT | PROTOCOL_CHANGE_PATIENT, &ask.body);
    sim_plans_ask (self, &ask);
    sim_say (self, "request %u: group %u is to have the voters %#x", (unsigned) self->serials,
             group->id, wanted->voters);
}

static void s_on_prepared (sim_plans_t *self, const sim_plans_ask_t *ask,
                           const protocol_reply_t *reply)
{
    const sim_plans_group_t *group = &self->groups[ask->group_id - 1];
    sim_members_t wanted = group->committed;
    if (reply && reply->code == 0 && wanted.next_voters == 0) {
        wanted.voters |= sim_nodes_of (ask->node_id);
        wanted.observers &= ~wanted.voters;
        s_change_members (self, group, &wanted);
    }
}

static void s_add_member (sim_plans_t *self, sim_plans_group_t *group, sim_nodes_t nodes)
{
    uint32_t id = sim_plans_any (self, nodes & ~sim_members_all (&group->latest));
    if (id == 0) {
        return;
    }
    group->by_hand |= sim_nodes_of (id);
    sim_plans_ask_t ask = {.operation = PROTOCOL_GROUP_ADD,
                           .group_id = group->id,
                           .node_id = id,
                           .done = s_on_prepared};
    sim_director_write_members (self->cluster, &(sim_members_t){.voters = group->committed.voters},
                                0, &ask.body);
    sim_plans_ask (self, &ask);
    sim_say (self, "request %u: member add %u to group %u", (unsigned) self->serials, id,
             group->id);
}

// A client without checks of its own. Only a leader that has not heard of the removal may agree.
static void s_add_removed (sim_plans_t *self, sim_plans_group_t *group, uint32_t id)
{
    sim_members_t wanted = group->committed;
    if (wanted.next_voters == 0 && !(sim_members_all (&wanted) & sim_nodes_of (id))) {
        group->by_hand |= sim_nodes_of (id);
        wanted.observers |= sim_nodes_of (id);
        s_change_members (self, group, &wanted);
    }
}

static sim_nodes_t s_hopeless (const sim_plans_t *self, const sim_plans_group_t *group)
{
    return group->committed.observers & group->by_hand &
           (sim_plans_lost (self) | sim_plans_in_state (self, CLUSTER_NODE_REMOVED) |
            ~group->hosts);
}

static void s_on_aborted (sim_plans_t *self, const sim_plans_ask_t *ask,
                          const protocol_reply_t *reply)
{
    const sim_plans_group_t *group = &self->groups[ask->group_id - 1];
    sim_members_t wanted = group->committed;
    if (reply && reply->code == 0 && wanted.next_voters == 0) {
        wanted.observers &= ~s_hopeless (self, group);
        s_change_members (self, group, &wanted);
    }
}

void sim_plans_abort_hopeless (sim_plans_t *self)
{
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        const sim_plans_group_t *group = &self->groups[i];
        if (s_hopeless (self, group) && sim_plans_group_lives (self, group) &&
            sim_plans_asks_open (self) == 0) {
            sim_plans_ask_t ask = {
                .operation = PROTOCOL_CONFIG_ABORT, .group_id = group->id, .done = s_on_aborted};
            msgpack_write_array (&ask.body, 0);
            sim_plans_ask (self, &ask);
            sim_say (self, "request %u: config abort in group %u", (unsigned) self->serials,
                     group->id);
        }
    }
}

// As with the released command, the replica stays on the node.
static void s_remove_member (sim_plans_t *self, sim_plans_group_t *group)
{
    sim_members_t wanted = group->committed;
    sim_nodes_t leaves = sim_nodes_of (sim_plans_any (self, wanted.voters));
    if (sim_nodes_count (wanted.voters) > (self->loses_machines ? 3 : 2) && !wanted.next_voters) {
        group->by_hand |= leaves;
        group->may_drop |= leaves;
        wanted.voters &= ~leaves;
        s_change_members (self, group, &wanted);
    }
}

static void s_transfer (sim_plans_t *self, const sim_plans_group_t *group)
{
    sim_plans_ask_t ask = {.operation = PROTOCOL_TRANSFER_LEADER, .group_id = group->id};
    protocol_number_write (&ask.body, sim_plans_any (self, group->committed.voters));
    sim_plans_ask (self, &ask);
}

void sim_plans_work_by_hand (sim_plans_t *self)
{
    sim_nodes_t nodes = sim_plans_up (self) & (sim_plans_in_state (self, CLUSTER_NODE_ACTIVE) |
                                               sim_plans_in_state (self, CLUSTER_NODE_NEW));
    nodes &= ~sim_nodes_of (self->stranger);
    const sim_nodes_t removed = sim_plans_in_state (self, CLUSTER_NODE_REMOVED);
    sim_plans_group_t *group =
        &self->groups[dt_random_below (&self->random, self->cluster->groups_count)];
    uint64_t idea = dt_random_below (&self->random, 10);
    if (group->founders == 0) {
        sim_plans_create_group (self, nodes);
    } else if (!sim_plans_group_lives (self, group) || group->committed.index == 0) {
        return; // Index 0 cannot protect a change from undoing another.
    } else if (removed && sim_plans_chance (self, 3)) {
        s_add_removed (self, group, sim_plans_any (self, removed));
    } else if (idea < 4) {
        s_add_member (self, group, nodes);
    } else if (idea < 7) {
        s_remove_member (self, group);
    } else if (idea < 9 || group->id <= self->kept_groups) {
        s_transfer (self, group);
    } else {
        s_remove_group (self, group);
    }
}
