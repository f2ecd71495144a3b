// What must hold for every plan, on random clusters. The seed of a test is its loop index.

#include <string.h>

#include "dtkv/cluster/catalog/cluster_health.h"
#include "tests/cluster/made_cluster.h"
#include "tests/run_suite.h"

static cluster_catalog_t s_catalog;
static cluster_steps_t s_steps;
static dt_random_t s_random;
static int s_seed;

#define EXPECT(condition) ck_assert_msg (condition, "seed %d: %s", s_seed, #condition)

static const cluster_goal_t s_balance = {.kind = CLUSTER_PLAN_BALANCE};

static void s_reset (void)
{
    cluster_catalog_deinit (&s_catalog);
    cluster_steps_deinit (&s_steps);
}

static void s_begin (int seed)
{
    s_reset ();
    s_seed = seed;
    dt_random_init (&s_random, (uint64_t) seed);
}

static uint32_t s_between (uint32_t low, size_t high)
{
    return (uint32_t) dt_random_between (&s_random, low, high);
}

static bool s_one_in (uint64_t count)
{
    return dt_random_chance (&s_random, 1, count);
}

static cluster_node_t *s_node (uint32_t id)
{
    return cluster_catalog_node (&s_catalog, id);
}

static void s_add_random_group (uint32_t id, uint32_t hosts, bool has_faults)
{
    cluster_group_t *group = made_group (&s_catalog, id, "");
    const uint32_t wanted = s_one_in (4) ? s_between (1, 5) : 3;
    while (group->voters.count < wanted && group->voters.count < hosts) {
        group->leader = s_between (1, hosts);
        cluster_ids_add (&group->voters, group->leader);
    }
    group->healthy = group->voters;
    const uint32_t other = s_between (1, hosts);
    if (s_one_in (5) && !cluster_group_has (group, other)) {
        cluster_ids_add (&group->observers, other);
        cluster_ids_add (&group->healthy, other);
    }
    made_weights (group, &s_random);
    group->bytes *= s_one_in (40) ? 100 : 1;
    group->load *= s_one_in (40) ? 100 : 1;
    if (has_faults) {
        group->is_tree = !s_one_in (30);
        group->is_changing = s_one_in (30);
        cluster_ids_remove (&group->healthy, s_one_in (20) && other != group->leader ? other : 0);
    }
}

static void s_add_random_faults (cluster_node_t *node)
{
    node->is_embedded = s_one_in (2);
    node->is_disk_full = s_one_in (15);
    node->state = s_one_in (12) ? s_between (CLUSTER_NODE_NEW, CLUSTER_NODE_REMOVED) : node->state;
    node->version[0] = s_one_in (15) ? '\0' : node->version[0];
    node->memory_bytes_max = s_one_in (4) ? node->memory_bytes + s_between (1, 2000) * MIB : 0;
    node->disk_free_bytes = s_one_in (6) ? s_between (1, 4000) * MIB : 0;
    if (s_one_in (10)) {
        made_down (&s_catalog, node->id);
    }
}

// The last few nodes have no replicas.
static void s_make_random (bool has_faults)
{
    const uint32_t nodes = s_between (2, 12), zones = s_between (0, 4);
    for (uint32_t id = 1; id <= nodes; id++) {
        const bool has_zone = zones > 0 && !s_one_in (8);
        made_node (&s_catalog, id, (char[]){has_zone ? (char) ('a' + s_between (1, zones)) : 0, 0});
    }
    strcpy (s_catalog.settings.leader_zone, s_one_in (3) ? "b" : "");
    const uint32_t hosts = s_between ((nodes + 1) / 2, nodes), groups = s_between (1, 40);
    for (uint32_t id = 1; id <= groups; id++) {
        s_add_random_group (id, hosts, has_faults);
    }
    for (uint32_t id = 1; id <= nodes; id++) {
        s_node (id)->memory_bytes = cluster_health_share (&s_catalog, id).bytes;
        if (has_faults) {
            s_add_random_faults (s_node (id));
        }
    }
}

static cluster_goal_t s_random_goal (void)
{
    const uint32_t last = (uint32_t) s_catalog.nodes_count;
    cluster_goal_t goal = {.kind = s_between (CLUSTER_PLAN_ADD, CLUSTER_PLAN_BALANCE)};
    if (goal.kind == CLUSTER_PLAN_ADD || goal.kind == CLUSTER_PLAN_BALANCE) {
        goal.node = goal.kind == CLUSTER_PLAN_ADD ? last : 0;
        goal.replicas = s_one_in (3) ? s_between (2, 5) : 0;
    } else {
        goal.node = s_between (1, last - 1);
        goal.successor = goal.kind == CLUSTER_PLAN_REPLACE ? last : 0;
        goal.flags = !goal.successor && s_one_in (2) ? CLUSTER_PLAN_SHRINK : 0;
        // A node with replicas is draining by the time that its plan runs.
        if (s_node (goal.node)->state != CLUSTER_NODE_ACTIVE) {
            s_node (goal.node)->state = CLUSTER_NODE_DRAINING;
        }
    }
    return goal;
}

static uint32_t s_in_zone (const cluster_group_t *group, const char *zone)
{
    uint32_t count = 0;
    for (uint32_t i = 0; zone[0] && i < group->voters.count; i++) {
        count += strcmp (s_node (group->voters.ids[i])->zone, zone) == 0;
    }
    return count;
}

static bool s_has_zone_majority (const cluster_group_t *group)
{
    for (uint32_t i = 0; group->voters.count > 1 && i < group->voters.count; i++) {
        if (2 * s_in_zone (group, s_node (group->voters.ids[i])->zone) > group->voters.count) {
            return true;
        }
    }
    return false;
}

static void s_check_target (const cluster_goal_t *goal, const cluster_step_t *step,
                            const cluster_group_t *group)
{
    const cluster_node_t *to = s_node (step->to);
    const uint32_t admitted = goal->kind == CLUSTER_PLAN_ADD ? goal->node : goal->successor;
    EXPECT (to->is_up && to->version[0] && !to->is_disk_full);
    EXPECT (to->state == CLUSTER_NODE_ACTIVE || to->id == admitted);
    EXPECT (goal->kind != CLUSTER_PLAN_ADD || to->id == admitted);
    if (step->kind == CLUSTER_STEP_LEAD) {
        EXPECT (group->leader == step->from && step->from != step->to);
        EXPECT (cluster_ids_has (&group->voters, to->id));
        EXPECT (cluster_ids_has (&group->healthy, to->id));
        return;
    }
    EXPECT (admitted == 0 || to->id == admitted);
    EXPECT (!cluster_group_has (group, to->id));
    EXPECT (group->is_tree || to->is_embedded);
    EXPECT (!to->memory_bytes_max || to->memory_bytes + group->bytes <= to->memory_bytes_max);
    EXPECT (!to->disk_free_bytes || group->bytes < to->disk_free_bytes);
}

// Check a step, and carry it out.
static void s_take (const cluster_goal_t *goal, const cluster_step_t *step)
{
    const cluster_group_t *group = cluster_catalog_group (&s_catalog, step->group);
    const cluster_group_t before = *group;
    const bool is_optional = goal->kind == CLUSTER_PLAN_ADD || goal->kind == CLUSTER_PLAN_BALANCE;
    EXPECT (before.leader != 0);
    EXPECT (step->kind == CLUSTER_STEP_ADD || cluster_group_has (group, step->from));
    EXPECT (is_optional || step->from == goal->node);
    if (is_optional) {
        EXPECT (before.is_tree && !before.is_changing);
        EXPECT (before.healthy.count == before.voters.count + before.observers.count);
    }
    if (step->kind != CLUSTER_STEP_REMOVE) {
        s_check_target (goal, step, group);
    }
    cluster_planner_assume (&s_catalog, step);
    EXPECT (cluster_health_tolerates (group) >= 0);
    if (step->kind == CLUSTER_STEP_REMOVE) {
        EXPECT (goal->flags & CLUSTER_PLAN_SHRINK);
        return;
    }
    EXPECT (cluster_health_tolerates (group) >= cluster_health_tolerates (&before));
    EXPECT (group->voters.count == before.voters.count + (step->kind == CLUSTER_STEP_ADD));
    EXPECT (group->observers.count == before.observers.count);
    if (is_optional && step->kind == CLUSTER_STEP_MOVE) {
        EXPECT (s_has_zone_majority (group) <= s_has_zone_majority (&before));
    }
}

// Carry out a whole plan. Returns the number of replicas that moved.
static size_t s_carry_out (const cluster_goal_t *goal)
{
    made_plan (&s_catalog, goal, &s_steps);
    size_t moves = 0;
    for (size_t i = 0; i < s_steps.count; i++) {
        s_take (goal, &s_steps.steps[i]);
        moves += s_steps.steps[i].kind == CLUSTER_STEP_MOVE;
    }
    return moves;
}

static void s_check_reached (const cluster_goal_t *goal)
{
    if (goal->kind != CLUSTER_PLAN_ADD && goal->kind != CLUSTER_PLAN_BALANCE) {
        EXPECT (cluster_health_share (&s_catalog, goal->node).replicas == 0);
    }
    // A group that cannot get its voters is named in a warning.
    for (size_t i = 0; !s_steps.why[0] && i < s_catalog.groups_count; i++) {
        EXPECT (s_catalog.groups[i].voters.count >= goal->replicas);
    }
}

enum { SEEDS_PER_TEST = 250 };

START_TEST (plans_are_safe_and_reach_their_goals)
{
    size_t verdicts[3] = {0};
    for (int seed = _i * SEEDS_PER_TEST; seed < (_i + 1) * SEEDS_PER_TEST; seed++) {
        s_begin (seed);
        s_make_random (seed % 3 != 0);
        const cluster_goal_t goal = s_random_goal ();
        s_carry_out (&goal);
        const cluster_verdict_t verdict = s_steps.verdict;
        verdicts[verdict]++;
        EXPECT (verdict == CLUSTER_VERDICT_OK || strstr (s_steps.why, "; "));
        EXPECT (verdict != CLUSTER_VERDICT_REFUSED || s_steps.count == 0);
        if (verdict == CLUSTER_VERDICT_OK) {
            s_check_reached (&goal);
        }
        made_plan (&s_catalog, &goal, &s_steps);
        EXPECT (s_steps.count == 0 && s_steps.verdict == verdict);
    }
    EXPECT (verdicts[0] > 50 && verdicts[1] > 10 && verdicts[2] > 10);
}
END_TEST

// As a reconciler does: some of the first steps are done, and the groups elect whom they like.
static void s_take_some (const cluster_goal_t *goal)
{
    uint64_t passed_groups = 0;
    for (size_t i = 0; i < s_steps.count; i++) {
        const cluster_step_t *step = &s_steps.steps[i];
        const cluster_node_t *to = s_node (step->to);
        const bool is_free = !(passed_groups >> step->group & 1) &&
                             !(to && (to->memory_bytes_max || to->disk_free_bytes));
        if (i == 0 || (is_free && s_one_in (2))) {
            s_take (goal, step);
            cluster_group_t *group = cluster_catalog_group (&s_catalog, step->group);
            const uint32_t voter = group->voters.ids[s_between (0, group->voters.count - 1)];
            if (group->leader == step->to && step->kind == CLUSTER_STEP_MOVE &&
                cluster_ids_has (&group->healthy, voter)) {
                group->leader = voter;
            }
        }
        passed_groups |= UINT64_C (1) << step->group;
    }
}

START_TEST (planning_again_after_any_steps_ends)
{
    for (int seed = _i * SEEDS_PER_TEST; seed < (_i + 1) * SEEDS_PER_TEST; seed++) {
        s_begin (seed);
        s_make_random (seed % 3 != 0);
        const cluster_goal_t goal = s_random_goal ();
        made_plan (&s_catalog, &goal, &s_steps);
        const bool is_refused = s_steps.verdict == CLUSTER_VERDICT_REFUSED;
        const size_t rounds_max = 2 * s_steps.count + s_catalog.groups_count;
        for (size_t round = 0; round == 0 || s_steps.count > 0; round++) {
            EXPECT (round <= rounds_max);
            const cluster_planner_bounds_t bounds = {.steps_max = s_between (1, 5)};
            cluster_planner_plan_within (&s_catalog, &goal, &bounds, &s_steps);
            EXPECT ((s_steps.verdict == CLUSTER_VERDICT_REFUSED) == is_refused);
            s_take_some (&goal);
        }
        if (s_steps.verdict == CLUSTER_VERDICT_OK) {
            s_check_reached (&goal);
        }
    }
}
END_TEST

START_TEST (bounded_plan_is_the_start_of_the_whole_plan)
{
    for (int seed = _i * SEEDS_PER_TEST; seed < (_i + 1) * SEEDS_PER_TEST; seed++) {
        s_begin (seed);
        s_make_random (seed % 3 != 0);
        const cluster_goal_t goal = s_random_goal ();
        const cluster_planner_bounds_t bounds = {.steps_max = s_between (1, 20)};
        cluster_steps_t first = {0};
        made_plan (&s_catalog, &goal, &s_steps);
        cluster_planner_plan_within (&s_catalog, &goal, &bounds, &first);
        EXPECT (first.count ==
                (s_steps.count < bounds.steps_max ? s_steps.count : bounds.steps_max));
        EXPECT ((first.more > 0) == (s_steps.count > first.count));
        EXPECT (!first.count ||
                memcmp (first.steps, s_steps.steps, first.count * sizeof *first.steps) == 0);
        cluster_steps_deinit (&first);
    }
}
END_TEST

// An observer can be in the way, because a node cannot hold a second replica of its group.
static void s_drop_observers (void)
{
    for (size_t i = 0; i < s_catalog.groups_count; i++) {
        s_catalog.groups[i].observers = (cluster_ids_t){0};
        s_catalog.groups[i].healthy = s_catalog.groups[i].voters;
    }
}

START_TEST (balance_and_drain_keep_the_zone_rule)
{
    for (int seed = _i * SEEDS_PER_TEST; seed < (_i + 1) * SEEDS_PER_TEST; seed++) {
        s_begin (seed);
        s_make_random (false);
        s_drop_observers ();
        s_carry_out (&s_balance);
        EXPECT (cluster_health (&s_catalog).groups_at_zone_risk == 0);
        const char *zone = s_catalog.settings.leader_zone;
        for (size_t i = 0; i < s_catalog.groups_count; i++) {
            const cluster_group_t *group = &s_catalog.groups[i];
            EXPECT (!s_in_zone (group, zone) || strcmp (s_node (group->leader)->zone, zone) == 0);
        }
        s_carry_out (&(cluster_goal_t){.kind = CLUSTER_PLAN_DRAIN, .node = 1});
        if (s_steps.verdict == CLUSTER_VERDICT_OK) {
            s_node (1)->state = CLUSTER_NODE_DRAINED;
            EXPECT (cluster_health (&s_catalog).groups_at_zone_risk == 0);
        }
    }
}
END_TEST

static bool s_is_near_a_sixth (uint64_t part, uint64_t whole)
{
    return 30 * part >= 4 * whole && 30 * part <= 6 * whole;
}

static void s_check_sixths (void)
{
    uint64_t bytes = 0, load = 0;
    for (size_t i = 0; i < s_catalog.groups_count; i++) {
        bytes += 3 * s_catalog.groups[i].bytes;
        load += 3 * s_catalog.groups[i].load;
    }
    for (uint32_t id = 1; id <= 6; id++) {
        const cluster_share_t share = cluster_health_share (&s_catalog, id);
        EXPECT (s_is_near_a_sixth (share.replicas, 180));
        EXPECT (s_is_near_a_sixth (share.leaders, 60));
        EXPECT (s_is_near_a_sixth (share.bytes, bytes));
        EXPECT (s_is_near_a_sixth (share.load, load));
    }
}

static void s_make_three_nodes (int seed)
{
    s_begin (seed);
    made_cluster (&s_catalog, (made_shape_t){3, seed % 2 ? 3 : 0, 60, (uint64_t) seed});
}

static cluster_node_t *s_make_twin (uint32_t id)
{
    const cluster_node_t twin = *s_node (id - 3);
    return made_node (&s_catalog, id, twin.zone);
}

// 90 replicas have to move.
START_TEST (balancing_three_nodes_onto_six_gives_each_a_sixth)
{
    for (int seed = _i * SEEDS_PER_TEST; seed < (_i + 1) * SEEDS_PER_TEST; seed++) {
        s_make_three_nodes (seed);
        for (size_t i = 0; seed % 3 == 0 && i < s_catalog.groups_count; i++) {
            s_catalog.groups[i].leader = 1;
        }
        for (uint32_t id = 4; id <= 6; id++) {
            s_make_twin (id);
        }
        EXPECT (s_carry_out (&s_balance) <= 95);
        s_check_sixths ();
    }
}
END_TEST

START_TEST (adding_three_nodes_one_by_one_gives_each_a_sixth)
{
    for (int seed = _i * SEEDS_PER_TEST; seed < (_i + 1) * SEEDS_PER_TEST; seed++) {
        s_make_three_nodes (seed);
        s_carry_out (&s_balance);
        for (uint32_t id = 4; id <= 6; id++) {
            s_make_twin (id)->state = CLUSTER_NODE_NEW;
            s_carry_out (&(cluster_goal_t){.kind = CLUSTER_PLAN_ADD, .node = id});
            s_node (id)->state = CLUSTER_NODE_ACTIVE;
        }
        s_check_sixths ();
    }
}
END_TEST

enum { JITTER_STEPS_MAX = 64 };

typedef struct {
    cluster_catalog_t truth;                // Has the loads without jitter.
    cluster_step_t steps[JITTER_STEPS_MAX]; // All that the jitter has caused.
    size_t count;
} s_jitter_t;

// Balance again and again while each load is up to 20 % off. A step that is taken twice would be
// a replica or a leader going back and forth. Returns the number of steps.
static size_t s_jitter (s_jitter_t *jitter, int rounds)
{
    const size_t before = jitter->count;
    for (int round = 0; round < rounds; round++) {
        for (size_t i = 0; i < s_catalog.groups_count; i++) {
            s_catalog.groups[i].load = jitter->truth.groups[i].load * s_between (80, 120) / 100;
        }
        s_carry_out (&s_balance);
        for (size_t i = 0; i < s_steps.count; i++) {
            for (size_t k = 0; k < jitter->count; k++) {
                EXPECT (memcmp (&s_steps.steps[i], &jitter->steps[k], sizeof *jitter->steps) != 0);
            }
            EXPECT (jitter->count < JITTER_STEPS_MAX);
            jitter->steps[jitter->count++] = s_steps.steps[i];
        }
    }
    return jitter->count - before;
}

START_TEST (balance_rests_while_loads_jitter)
{
    size_t early = 0, late = 0;
    for (int seed = _i * 25; seed < (_i + 1) * 25; seed++) {
        s_begin (seed);
        const uint32_t nodes = s_between (4, 9), groups = s_between (2, 80);
        made_cluster (&s_catalog, (made_shape_t){nodes, seed % 2 ? 3 : 0, groups, (uint64_t) seed});
        s_catalog.groups[0].load *= seed % 3 == 0 ? 1000 : 1;
        s_catalog.groups[1].bytes *= seed % 5 == 0 ? 1000 : 1;
        s_carry_out (&s_balance);
        s_jitter_t jitter = {0};
        cluster_catalog_copy (&jitter.truth, &s_catalog);
        early += s_jitter (&jitter, 900);
        late += s_jitter (&jitter, 100);
        cluster_catalog_deinit (&jitter.truth);
    }
    // Jitter can reveal a step that was nearly worth taking, but such steps are soon used up.
    ck_assert_uint_le (early, 25 * 8);
    ck_assert_uint_le (late, 5);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_properties");
    TCase *tcase = tcase_create ("all");
    tcase_add_checked_fixture (tcase, NULL, s_reset);
    tcase_add_loop_test (tcase, plans_are_safe_and_reach_their_goals, 0, 16);
    tcase_add_loop_test (tcase, planning_again_after_any_steps_ends, 0, 8);
    tcase_add_loop_test (tcase, bounded_plan_is_the_start_of_the_whole_plan, 0, 8);
    tcase_add_loop_test (tcase, balance_and_drain_keep_the_zone_rule, 0, 8);
    tcase_add_loop_test (tcase, balancing_three_nodes_onto_six_gives_each_a_sixth, 0, 4);
    tcase_add_loop_test (tcase, adding_three_nodes_one_by_one_gives_each_a_sixth, 0, 4);
    tcase_add_loop_test (tcase, balance_rests_while_loads_jitter, 0, 4);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
