#include "dtkv/cluster/catalog/cluster_model.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/catalog/cluster_health.h"

enum {
    SLICE_UNITS = 50000, // About a millisecond.
    GROUP_UNITS = 10,    // The work of copying a group.
};

// Reported numbers are cut to this, so that no sum over all replicas can overflow.
static const uint64_t s_amount_max = UINT64_C (1) << 41;

static uint64_t s_cut (uint64_t amount)
{
    return amount < s_amount_max ? amount : s_amount_max;
}

static bool s_is_active (const cluster_node_t *node, const cluster_goal_t *goal)
{
    if (node->id == goal->node) {
        return goal->kind == CLUSTER_PLAN_ADD;
    }
    return node->id == goal->successor || node->state == CLUSTER_NODE_ACTIVE;
}

static cluster_obstacle_t s_obstacle (const cluster_node_t *node, const cluster_goal_t *goal)
{
    if (!s_is_active (node, goal)) {
        return CLUSTER_OBSTACLE_UNFIT;
    }
    if (node->version[0] == 0) {
        return CLUSTER_OBSTACLE_RELEASE;
    }
    if (!node->is_up) {
        return CLUSTER_OBSTACLE_DOWN;
    }
    if (node->is_unreachable) {
        return CLUSTER_OBSTACLE_UNREACHABLE;
    }
    return node->is_disk_full ? CLUSTER_OBSTACLE_DISK : CLUSTER_OBSTACLE_NONE;
}

static void s_copy_nodes (cluster_model_t *self, const cluster_catalog_t *catalog)
{
    const char *leader_zone = catalog->settings.leader_zone;
    self->nodes = dt_zalloc (catalog->nodes_count + 1, sizeof *self->nodes);
    for (size_t i = 0; i < catalog->nodes_count; i++) {
        const cluster_node_t *node = &catalog->nodes[i];
        const cluster_obstacle_t obstacle = s_obstacle (node, &self->goal);
        self->nodes[i] = (cluster_model_node_t){
            .obstacle = obstacle,
            .is_down = !node->is_up && node->version[0],
            .is_embedded = node->is_embedded,
            .is_in_leader_zone = leader_zone[0] && strcmp (node->zone, leader_zone) == 0,
            .takes_part = obstacle == CLUSTER_OBSTACLE_NONE || obstacle == CLUSTER_OBSTACLE_DISK,
            .memory_bytes = node->memory_bytes,
            .memory_bytes_max = node->memory_bytes_max,
            .disk_free_bytes = node->disk_free_bytes,
        };
    }
    self->nodes[catalog->nodes_count].obstacle = CLUSTER_OBSTACLE_UNFIT;
}

// Add a group to the measures from `first` to `last` of a node (sign 1), or take it away (-1).
static void s_count (cluster_model_node_t *node, const cluster_model_group_t *group,
                     cluster_measure_t first, cluster_measure_t last, int sign)
{
    for (cluster_measure_t measure = first; measure <= last; measure++) {
        const int64_t amount = (int64_t) cluster_model_amount (group, measure);
        node->sums[measure] = (uint64_t) ((int64_t) node->sums[measure] + sign * amount);
        node->squares[measure] += sign * (double) amount * (double) amount;
    }
}

static void s_attach (cluster_model_t *self, const cluster_model_group_t *group, uint16_t number)
{
    cluster_model_node_t *node = &self->nodes[number];
    s_count (node, group, CLUSTER_MEASURE_REPLICAS, CLUSTER_MEASURE_LOAD, 1);
    const size_t count = node->groups_count++;
    if ((count & (count - 1)) == 0) {
        node->groups = dt_realloc (node->groups, (count ? 2 * count : 1) * sizeof *node->groups);
    }
    node->groups[count] = (uint32_t) (group - self->groups);
}

static void s_set_leader (cluster_model_t *self, cluster_model_group_t *group, uint16_t leader)
{
    const cluster_measure_t first = CLUSTER_MEASURE_LEADERS, last = CLUSTER_MEASURE_LEADER_LOAD;
    if (group->leader != CLUSTER_NOBODY) {
        s_count (&self->nodes[group->leader], group, first, last, -1);
    }
    group->leader = leader;
    if (leader != CLUSTER_NOBODY) {
        s_count (&self->nodes[leader], group, first, last, 1);
    }
}

static void s_copy_members (cluster_model_t *self, cluster_model_group_t *group,
                            const cluster_group_t *source, const cluster_ids_t *ids)
{
    const bool are_voters = ids == &source->voters;
    for (uint32_t i = 0; i < ids->count; i++) {
        const uint16_t node = cluster_topology_number (self->topology, ids->ids[i]);
        if (!are_voters && cluster_model_place (group, node) >= 0) {
            continue;
        }
        const bool is_healthy = cluster_ids_has (&source->healthy, ids->ids[i]);
        if (self->nodes[node].is_down || (!is_healthy && group->sick == CLUSTER_NOBODY)) {
            group->sick = node;
        }
        group->healthy |= (uint32_t) (are_voters && is_healthy) << i;
        group->members[group->members_count++] = node;
        s_attach (self, group, node);
    }
}

static void s_copy_group (cluster_model_t *self, cluster_model_group_t *group,
                          const cluster_group_t *source, uint16_t *members)
{
    *group = (cluster_model_group_t){
        .id = source->id,
        .bytes = s_cut (source->bytes),
        .memory_bytes = s_cut (source->bytes) + s_cut (source->overhead_bytes),
        .load = s_cut (source->load),
        .members = members,
        .leader = CLUSTER_NOBODY,
        .sick = CLUSTER_NOBODY,
        .voters_count = (uint8_t) source->voters.count,
        .is_tree = source->is_tree,
        .is_changing = source->is_changing || source->next_voters.count > 0,
        .is_joint = source->next_voters.count > 0,
    };
    s_copy_members (self, group, source, &source->voters);
    s_copy_members (self, group, source, &source->observers);
    s_copy_members (self, group, source, &source->next_voters);
    // A report may still name a leader that has just left the group.
    const uint16_t leader = cluster_topology_number (self->topology, source->leader);
    if (source->leader != 0 && cluster_model_is_voter (group, leader)) {
        s_set_leader (self, group, leader);
    }
    group->is_available = group->leader != CLUSTER_NOBODY && cluster_health_tolerates (source) >= 0;
}

static size_t s_members_max (const cluster_model_t *self, const cluster_group_t *group)
{
    return group->voters.count + group->observers.count + group->next_voters.count +
           self->goal.replicas;
}

void cluster_model_init (cluster_model_t *self, const cluster_catalog_t *catalog,
                         const cluster_goal_t *goal, const cluster_planner_bounds_t *bounds,
                         cluster_steps_t *steps)
{
    dt_assert (goal->replicas <= CLUSTER_MEMBERS_MAX);
    dt_assert (steps->steps == NULL);
    *self = (cluster_model_t){
        .topology = cluster_topology_new (catalog),
        .groups = dt_malloc (catalog->groups_count * sizeof *self->groups),
        .groups_count = catalog->groups_count,
        .goal = *goal,
        .newcomer = CLUSTER_NOBODY,
        .bounds = *bounds,
        .work = GROUP_UNITS * catalog->groups_count,
        .steps = steps,
    };
    if (goal->kind == CLUSTER_PLAN_ADD || goal->kind == CLUSTER_PLAN_REPLACE) {
        uint32_t id = goal->kind == CLUSTER_PLAN_ADD ? goal->node : goal->successor;
        self->newcomer = cluster_topology_number (self->topology, id);
    }
    s_copy_nodes (self, catalog);
    size_t members = 0;
    for (size_t i = 0; i < catalog->groups_count; i++) {
        members += s_members_max (self, &catalog->groups[i]);
    }
    self->members = dt_malloc (members * sizeof *self->members);
    for (size_t i = 0, used = 0; i < catalog->groups_count; i++) {
        s_copy_group (self, &self->groups[i], &catalog->groups[i], self->members + used);
        used += s_members_max (self, &catalog->groups[i]);
    }
}

void cluster_model_deinit (cluster_model_t *self)
{
    for (size_t i = 0; i <= self->topology->count; i++) {
        free (self->nodes[i].groups);
    }
    free (self->members);
    free (self->nodes);
    free (self->groups);
    free (self->topology);
}

void cluster_model_work (cluster_model_t *self, size_t units)
{
    self->work += units;
    if (self->work >= SLICE_UNITS && self->bounds.pause) {
        self->work = 0;
        self->bounds.pause (self->bounds.context);
    }
}

// Returns the place that the node had.
static int s_leave (cluster_model_t *self, cluster_model_group_t *group, uint16_t from)
{
    const int place = cluster_model_place (group, from);
    dt_assert (place >= 0);
    memmove (group->members + place, group->members + place + 1,
             (size_t) (--group->members_count - place) * sizeof *group->members);
    if (place < group->voters_count) {
        const uint32_t lower = (UINT32_C (1) << place) - 1;
        group->healthy = (group->healthy & lower) | (group->healthy >> 1 & ~lower);
        group->voters_count--;
    }
    cluster_model_node_t *node = &self->nodes[from];
    s_count (node, group, CLUSTER_MEASURE_REPLICAS, CLUSTER_MEASURE_LOAD, -1);
    const uint64_t freed = group->memory_bytes;
    node->memory_bytes -= node->memory_bytes < freed ? node->memory_bytes : freed;
    return place;
}

// Voters stay in the order of their ids, as in a catalog, so that ties are broken the same way.
static void s_join (cluster_model_t *self, cluster_model_group_t *group, uint16_t to, bool is_voter)
{
    dt_assert (self->nodes[to].obstacle == CLUSTER_OBSTACLE_NONE);
    dt_assert (cluster_model_place (group, to) < 0);
    dt_assert (group->members_count < CLUSTER_MEMBERS_MAX);
    int place = is_voter ? group->voters_count : group->members_count;
    while (is_voter && place > 0 && group->members[place - 1] > to) {
        place--;
    }
    memmove (group->members + place + 1, group->members + place,
             (size_t) (group->members_count++ - place) * sizeof *group->members);
    group->members[place] = to;
    if (is_voter) {
        const uint32_t lower = (UINT32_C (1) << place) - 1;
        group->healthy = (group->healthy & lower) | (lower + 1) | (group->healthy & ~lower) << 1;
        group->voters_count++;
    }
    s_attach (self, group, to);
    self->nodes[to].memory_bytes += group->memory_bytes;
    cluster_disk_take (&self->nodes[to].disk_free_bytes, group->bytes);
}

static void s_apply (cluster_model_t *self, cluster_step_kind_t kind, cluster_model_group_t *group,
                     uint16_t from, uint16_t to)
{
    const int voters = group->voters_count;
    bool is_voter = true;
    if (kind == CLUSTER_STEP_MOVE || kind == CLUSTER_STEP_REMOVE) {
        is_voter = s_leave (self, group, from) < voters;
    }
    if (kind == CLUSTER_STEP_MOVE || kind == CLUSTER_STEP_ADD) {
        s_join (self, group, to, is_voter);
    }
    if (group->leader == from) {
        s_set_leader (self, group, to);
    }
    dt_assert (group->voters_count > 0);
    dt_assert (group->leader == CLUSTER_NOBODY || cluster_model_is_voter (group, group->leader));
}

bool cluster_model_step (cluster_model_t *self, cluster_step_kind_t kind,
                         cluster_model_group_t *group, uint16_t from, uint16_t to)
{
    dt_assert (group->is_available);
    dt_assert (!group->is_joint);
    cluster_steps_t *steps = self->steps;
    if (steps->count == self->bounds.steps_max && self->bounds.steps_max != 0) {
        steps->more++;
        return false;
    }
    if (steps->count == self->steps_capacity) {
        self->steps_capacity = steps->count ? 2 * steps->count : 16;
        steps->steps = dt_realloc (steps->steps, self->steps_capacity * sizeof *steps->steps);
    }
    steps->steps[steps->count++] = (cluster_step_t){
        .kind = kind,
        .group = group->id,
        .from = from == CLUSTER_NOBODY ? 0 : self->topology->ids[from],
        .to = to == CLUSTER_NOBODY ? 0 : self->topology->ids[to],
    };
    s_apply (self, kind, group, from, to);
    return true;
}
