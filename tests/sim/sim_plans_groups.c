// The real state of the groups, taken from the nodes after each of their turns.
//
// No change may lower the number of a data group's voters that have caught up, unless the operator
// has asked for that or the voter's machine is lost. A voter has caught up once its disk has the
// entry that made it a member. It stops counting when its replica is deleted.

#include "base/dt_assert.h"
#include "tests/sim/sim_plans_internal.h"
#include "transport/protocol/protocol_catalog.h"

static sim_nodes_t s_nodes (const raft_node_list_t *list)
{
    sim_nodes_t nodes = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        nodes |= sim_nodes_of (list->ids[i]);
    }
    return nodes;
}

static sim_members_t s_members (const raft_config_at_t *at)
{
    sim_members_t members = {.index = at->index,
                             .voters = s_nodes (&at->config.voters),
                             .next_voters = s_nodes (&at->config.next_voters)};
    members.observers = (s_nodes (&at->config.observers) | s_nodes (&at->config.next_observers)) &
                        ~(members.voters | members.next_voters);
    return members;
}

static bool s_is_data (const sim_plans_group_t *group)
{
    return group->raft == NULL;
}

bool sim_plans_group_lives (const sim_plans_t *self, const sim_plans_group_t *group)
{
    return !self->cluster->groups[group->id - 1].is_gone;
}

// --- voters that have caught up ------------------------------------------------------------------

static void s_check_voters (sim_plans_t *self, sim_plans_group_t *group)
{
    const sim_members_t *members = &group->committed;
    sim_nodes_t next_voters = members->next_voters ? members->next_voters : members->voters;
    sim_nodes_t sound[2] = {members->voters & group->caught_up, next_voters & group->caught_up};
    sim_nodes_t excused = group->may_drop | self->may_shrink | sim_plans_lost (self);
    for (size_t half = 0; half < 2; half++) {
        // An aborted change goes back to the old voters, and a finished one on to the new.
        uint32_t least = UINT32_MAX;
        for (size_t before = 0; before < 2; before++) {
            uint32_t count = sim_nodes_count (group->sound[before] & ~(excused & ~sound[half]));
            least = count < least ? count : least;
        }
        if (sim_nodes_count (sound[half]) < least && s_is_data (group) &&
            sim_plans_group_lives (self, group)) {
            sim_fail (self, "group %u had %u voters that had caught up, and now has %u", group->id,
                      least, sim_nodes_count (sound[half]));
        }
    }
    group->sound[0] = sound[0];
    group->sound[1] = sound[1];
}

static void s_commit (sim_plans_t *self, sim_plans_group_t *group, const sim_members_t *members)
{
    sim_members_t before = group->committed;
    if (before.voters != 0 && members->index <= before.index) {
        return;
    }
    group->committed = *members;
    self->totals->voters_changed +=
        s_is_data (group) && before.voters != 0 && before.voters != members->voters;
    sim_say (self, "group %u at %u: voters %#x, next %#x, observers %#x", group->id,
             (unsigned) members->index, members->voters, members->next_voters, members->observers);
    s_check_voters (self, group);
}

// --- looks ---------------------------------------------------------------------------------------

static void s_look_at_leader (sim_plans_t *self, sim_plans_group_t *group, uint32_t node_id,
                              const raft_status_t *status, const sim_members_t *members)
{
    uint64_t term = status->hard_state.term;
    sim_members_t before = group->latest;
    if (term < group->term || (term == group->term && members->index == before.index)) {
        return;
    }
    // A leader appends a configuration only when the previous one is committed. It may do both
    // within one turn.
    if (term == group->term) {
        s_commit (self, group, &before);
    }
    sim_nodes_t all = sim_members_all (members);
    sim_nodes_t joiners = all & ~sim_members_all (&before) & ~sim_members_all (&group->committed);
    if (term == group->term && s_is_data (group) && (joiners & self->nodes[node_id].removed)) {
        sim_fail (self, "node %u has added a node to group %u that it knows was removed", node_id,
                  group->id);
    }
    for (uint32_t id = 1; id <= SIM_CLUSTER_NODES_MAX && before.voters != 0; id++) {
        if (joiners & sim_nodes_of (id)) {
            group->joined[id] = members->index;
            group->caught_up &= ~sim_nodes_of (id);
        }
    }
    group->latest = *members;
    group->term = term;
    if (before.voters != 0 && members->index != before.index) {
        sim_plans_tempt (self, sim_plans_chance (self, 2) ? node_id : sim_plans_any (self, all));
    }
}

static void s_look_at_replica (sim_plans_t *self, sim_plans_group_t *group, uint32_t node_id,
                               const raft_core_t *core)
{
    const raft_config_at_t *at = raft_core_config (core);
    if (!at) {
        return;
    }
    raft_status_t status;
    raft_core_status (core, &status);
    sim_members_t members = s_members (at);
    if (status.role == RAFT_LEADER) {
        s_look_at_leader (self, group, node_id, &status, &members);
    }
    if (status.durable >= group->joined[node_id] && !(group->caught_up & sim_nodes_of (node_id))) {
        group->caught_up |= sim_nodes_of (node_id);
        s_check_voters (self, group);
    }
    if (status.commit >= at->index && status.commit > 0) {
        s_commit (self, group, &members);
    }
}

static void s_look_at_disk (sim_plans_t *self, sim_plans_group_t *group,
                            const sim_cluster_node_t *node)
{
    sim_nodes_t me = sim_nodes_of (node->id);
    bool hosts = sim_node_hosts (node->node, group->id);
    if (hosts == ((group->hosts & me) != 0)) {
        return;
    }
    group->hosts ^= me;
    sim_say (self, "node %u has %s group %u", node->id, hosts ? "created" : "deleted", group->id);
    if (!hosts) {
        group->caught_up &= ~me;
        s_check_voters (self, group);
    }
    if (group->committed.voters != 0) {
        sim_plans_tempt (self, node->id);
    }
}

static void s_look (sim_plans_t *self, sim_plans_group_t *group, const sim_cluster_node_t *node)
{
    if (sim_cluster_node_up (node)) {
        s_look_at_disk (self, group, node);
    }
    const raft_core_t *core = sim_cluster_node_core (node, group->id);
    if (core && (group->hosts & sim_nodes_of (node->id))) {
        s_look_at_replica (self, group, node->id, core);
    }
    if (core && group->raft) {
        sim_cluster_check_look (group->raft, node->id, core, node->clock,
                                sim_cluster_now_ns (self->cluster));
    } else if (group->raft) {
        sim_cluster_check_ended (group->raft, node->id);
    }
}

// --- catalog groups ------------------------------------------------------------------------------

static uint32_t s_catalog_place (const sim_plans_t *self, uint32_t group_id)
{
    uint32_t place = 0;
    while (place < self->catalogs_count && self->catalogs[place].id != group_id) {
        place++;
    }
    return place;
}

const sim_plans_group_t *sim_plans_catalog_group (const sim_plans_t *self)
{
    uint32_t place = s_catalog_place (self, self->newest.group.id);
    return place < self->catalogs_count ? &self->catalogs[place] : NULL;
}

// A catalog group is followed from the moment that a message or a catalog names it.
static sim_plans_group_t *s_follow_catalog (sim_plans_t *self, uint32_t group_id)
{
    uint32_t place = s_catalog_place (self, group_id);
    if (place == self->catalogs_count) {
        dt_assert (place < SIM_PLANS_CATALOGS_MAX);
        self->catalogs[self->catalogs_count++] = (sim_plans_group_t){
            .id = group_id, .raft = sim_cluster_check_new (self->cluster->groups[0].check)};
    }
    return &self->catalogs[place];
}

void sim_plans_groups_told (sim_plans_t *self, uint32_t from, uint32_t to, const peer_part_t *part)
{
    if (protocol_is_catalog_group (part->group)) {
        peer_part_t plain = *part;
        plain.kind &= (uint8_t) ~PEER_KIND_HIDDEN;
        sim_cluster_check_told (s_follow_catalog (self, part->group)->raft, from, to, &plain);
    }
}

void sim_plans_groups_look (sim_plans_t *self, const sim_cluster_node_t *node)
{
    if (self->newest.generation != 0) {
        s_follow_catalog (self, protocol_catalog_group (self->newest.generation));
    }
    for (uint32_t i = 0; i < self->cluster->groups_count; i++) {
        s_look (self, &self->groups[i], node);
    }
    for (uint32_t i = 0; i < self->catalogs_count; i++) {
        s_look (self, &self->catalogs[i], node);
    }
}
