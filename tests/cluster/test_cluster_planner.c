// The planner's answers in particular cases. test_cluster_properties.c has those for all cases.

#include <string.h>

#include "dtkv/cluster/catalog/cluster_health.h"
#include "tests/cluster/made_cluster.h"
#include "tests/run_suite.h"

static cluster_catalog_t s_catalog;
static cluster_steps_t s_steps;

#define GOAL(name, ...) ((cluster_goal_t){.kind = CLUSTER_PLAN_##name, __VA_ARGS__})
#define BALANCE         GOAL (BALANCE, .flags = 0)
#define SHRINK(id)      GOAL (DRAIN, .node = (id), .flags = CLUSTER_PLAN_SHRINK)

// The reason must contain `words`, and be empty if they are.
#define EXPECT(goal, result, text, words)                                                          \
    do {                                                                                           \
        made_plan (&s_catalog, &(goal), &s_steps);                                                 \
        ck_assert_msg (*(words) ? strstr (s_steps.why, words) != NULL : !s_steps.why[0],           \
                       "the reason is \"%s\"", s_steps.why);                                       \
        ck_assert_int_eq (s_steps.verdict, CLUSTER_VERDICT_##result);                              \
        ck_assert_str_eq (made_steps_text (s_steps.steps, s_steps.count), text);                   \
    } while (0)

static void s_reset (void)
{
    cluster_catalog_deinit (&s_catalog);
    cluster_steps_deinit (&s_steps);
}

// Start again with these nodes, and `count` equal groups.
static cluster_group_t *s_make (const char *zones, const char *voters, uint32_t count)
{
    s_reset ();
    made_nodes (&s_catalog, zones);
    for (uint32_t id = 1; id <= count; id++) {
        made_group (&s_catalog, id, voters);
    }
    return s_catalog.groups;
}

static cluster_node_t *s_node (uint32_t id)
{
    return cluster_catalog_node (&s_catalog, id);
}

static void s_add_observer (cluster_group_t *group, uint32_t id)
{
    cluster_ids_add (&group->observers, id);
    cluster_ids_add (&group->healthy, id);
}

static void s_assume_all (void)
{
    for (size_t i = 0; i < s_steps.count; i++) {
        cluster_planner_assume (&s_catalog, &s_steps.steps[i]);
    }
}

START_TEST (goal_with_a_wrong_field_is_refused)
{
    s_make ("----", "123", 1);
    EXPECT (((cluster_goal_t){.kind = 0}), REFUSED, "", "kind 0");
    EXPECT (((cluster_goal_t){.kind = 7}), REFUSED, "", "kind 7");
    EXPECT (GOAL (SUBTREE, .subtree = {1, 1, 0, 1, "a"}), REFUSED, "", "two different groups");
    EXPECT (GOAL (SUBTREE, .subtree = {1, 9, 0, 1, "a"}), REFUSED, "", "group 9 is not known");
    EXPECT (GOAL (BALANCE, .flags = CLUSTER_PLAN_SHRINK), REFUSED, "", "flags 0x1");
    EXPECT (GOAL (BALANCE, .node = 1), REFUSED, "", "does not take the id of a node");
    EXPECT (GOAL (DRAIN, .node = 0), REFUSED, "", "needs the id of a node");
    EXPECT (GOAL (REPLACE, .node = 1), REFUSED, "", "needs the id of a successor");
    EXPECT (GOAL (REPLACE, .node = 1, .successor = 1), REFUSED, "", "cannot replace itself");
    EXPECT (GOAL (DRAIN, .node = 1, .replicas = 3), REFUSED, "", "number of replicas");
    EXPECT (GOAL (ADD, .node = 4, .replicas = 33), REFUSED, "", "at most 32");
    EXPECT (GOAL (ADD, .node = 4, .replicas = 3, .flags = CLUSTER_PLAN_EMPTY), REFUSED, "",
            "leave out --replicas");
}
END_TEST

START_TEST (node_in_the_wrong_state_is_refused)
{
    s_make ("------", "123", 1);
    s_node (4)->state = CLUSTER_NODE_REMOVED;
    s_node (5)->state = CLUSTER_NODE_DRAINING;
    s_node (6)->state = CLUSTER_NODE_NEW;
    EXPECT (GOAL (ADD, .node = 9), REFUSED, "", "node 9 is not known");
    EXPECT (GOAL (REMOVE, .node = 9), REFUSED, "", "node 9 is not known");
    EXPECT (GOAL (ADD, .node = 4), REFUSED, "", "node 4 was removed");
    EXPECT (GOAL (REMOVE, .node = 4), REFUSED, "", "node 4 was already removed");
    EXPECT (GOAL (REPLACE, .node = 1, .successor = 4), REFUSED, "", "node 4 was removed");
    EXPECT (GOAL (ADD, .node = 5), REFUSED, "", "node 5 is being drained");
    EXPECT (GOAL (DRAIN, .node = 6), REFUSED, "", "node 6 has not been added");
    EXPECT (GOAL (REMOVE, .node = 6), OK, "", "");
    EXPECT (GOAL (DRAIN, .node = 1), REFUSED, "", "add a node first");
}
END_TEST

START_TEST (draining_one_of_three_nodes_needs_shrink)
{
    s_make ("---", "123", 3);
    EXPECT (GOAL (DRAIN, .node = 3), REFUSED, "",
            "group 1 from node 3; add a node first, or use --shrink to leave the group with one "
            "replica fewer (2 more groups are affected)");
    EXPECT (SHRINK (1), OK, "1:1^2 1:1>0 2:1^3 2:1>0 3:1^2 3:1>0", "shrinks to 2 voters");
}
END_TEST

START_TEST (shrink_never_drops_a_last_voter_or_a_quorum)
{
    s_add_observer (s_make ("--", "1", 1), 2);
    EXPECT (SHRINK (1), REFUSED, "", "node 1 is the only voter of group 1");
    EXPECT (SHRINK (2), OK, "1:2>0", "");
    s_make ("---", "123", 1);
    made_down (&s_catalog, 3);
    EXPECT (SHRINK (2), WAIT, "", "group 1 would lose its quorum without node 2");
    EXPECT (SHRINK (3), OK, "1:3>0", "shrinks");
}
END_TEST

START_TEST (shrink_drops_only_what_no_node_can_take)
{
    s_make ("----", "123", 1);
    EXPECT (SHRINK (3), OK, "1:3>4", "");
    made_down (&s_catalog, 4);
    EXPECT (SHRINK (3), WAIT, "", "node 4 cannot take a replica of group 1 because it is down");
    made_down (&s_catalog, 3);
    EXPECT (SHRINK (3), OK, "1:3>0", "shrinks");
}
END_TEST

START_TEST (plans_wait_for_a_node_that_cannot_take_replicas)
{
    s_make ("----", "123", 2)->bytes = 300 * MIB;
    s_node (4)->memory_bytes = 800 * MIB;
    s_node (4)->memory_bytes_max = 1000 * MIB;
    EXPECT (GOAL (DRAIN, .node = 3), WAIT, "2:3>4",
            "group 1 needs 300 MiB, but node 4 would already use 800 of its 1000 MiB");
    s_node (4)->is_disk_full = true;
    EXPECT (GOAL (REPLACE, .node = 3, .successor = 4), WAIT, "", "its disk is full");
    s_node (4)->is_unreachable = true;
    EXPECT (GOAL (DRAIN, .node = 3, .flags = CLUSTER_PLAN_SHRINK), WAIT, "", "check the network");
    s_node (4)->is_up = false;
    EXPECT (GOAL (ADD, .node = 4), WAIT, "", "node 4 cannot take replicas because it is down");
    EXPECT (GOAL (ADD, .node = 4, .flags = CLUSTER_PLAN_EMPTY), OK, "", "");
    s_node (4)->version[0] = 0;
    EXPECT (GOAL (DRAIN, .node = 3), WAIT, "", "never reported");
}
END_TEST

START_TEST (node_gets_only_the_replicas_that_fit_on_its_disk)
{
    s_make ("----", "123", 2);
    s_catalog.groups[0].bytes = s_catalog.groups[1].bytes = 29 * MIB;
    s_node (4)->disk_free_bytes = 24 * MIB;
    EXPECT (GOAL (REPLACE, .node = 3, .successor = 4), WAIT, "",
            "group 1 needs 29 MiB, but node 4 would have only 24 MiB free on its disk");
    s_node (4)->disk_free_bytes = 40 * MIB;
    EXPECT (GOAL (DRAIN, .node = 3), WAIT, "1:3>4", "group 2 needs 29 MiB");
    s_assume_all ();
    EXPECT (GOAL (DRAIN, .node = 3), WAIT, "", "only 11 MiB free");
}
END_TEST

START_TEST (nodes_with_disk_space_for_three_snapshots_are_preferred)
{
    s_make ("---", "1", 2);
    s_catalog.groups[0].bytes = s_catalog.groups[1].bytes = 100 * MIB;
    s_node (2)->disk_free_bytes = s_node (3)->disk_free_bytes = 299 * MIB;
    EXPECT (BALANCE, OK, "", "");
    s_node (3)->disk_free_bytes = 401 * MIB;
    EXPECT (GOAL (DRAIN, .node = 1), OK, "1:1>3 2:1>3", "");
}
END_TEST

START_TEST (balance_leaves_a_tenth_of_the_memory_free)
{
    s_make ("--", "1", 2);
    s_catalog.groups[0].bytes = s_catalog.groups[1].bytes = 95 * MIB;
    s_node (2)->memory_bytes_max = 100 * MIB;
    EXPECT (BALANCE, OK, "", "");
    EXPECT (GOAL (DRAIN, .node = 1), WAIT, "1:1>2", "group 2 needs 95 MiB");
}
END_TEST

START_TEST (replace_moves_every_role_of_a_dead_or_live_node)
{
    s_make ("-----", "123", 1);
    s_add_observer (made_group (&s_catalog, 2, "124"), 3);
    s_node (5)->state = CLUSTER_NODE_NEW;
    EXPECT (GOAL (REPLACE, .node = 3, .successor = 5), OK, "1:3>5 2:3>5", "");
    EXPECT (GOAL (REPLACE, .node = 3, .successor = 4), REFUSED, "", "both are members of group 2");
    made_down (&s_catalog, 3);
    EXPECT (GOAL (REPLACE, .node = 3, .successor = 5), OK, "1:3>5 2:3>5", "");
    s_assume_all ();
    ck_assert (cluster_ids_has (&s_catalog.groups[0].voters, 5));
    ck_assert (cluster_ids_has (&s_catalog.groups[1].observers, 5));
    ck_assert_uint_eq (cluster_health (&s_catalog).groups_degraded, 0);
}
END_TEST

START_TEST (most_endangered_group_is_repaired_first)
{
    s_make ("------", "12345", 1);
    made_group (&s_catalog, 2, "123");
    made_down (&s_catalog, 3);
    EXPECT (GOAL (REPLACE, .node = 3, .successor = 6), OK, "2:3>6 1:3>6", "");
    made_down (&s_catalog, 2);
    EXPECT (GOAL (REPLACE, .node = 3, .successor = 6), WAIT, "1:3>6", "group 2 has no quorum");
    EXPECT (GOAL (REPLACE, .node = 3, .successor = 6), WAIT, "1:3>6", "dtctl group revive 2");
}
END_TEST

START_TEST (change_in_progress_holds_up_balance_but_not_a_drain)
{
    cluster_group_t *group = s_make ("-----", "123", 1);
    group->is_changing = true;
    s_add_observer (group, 4);
    EXPECT (BALANCE, WAIT, "", "group 1 is changing its members");
    EXPECT (GOAL (DRAIN, .node = 3), OK, "1:3>5", "");
    EXPECT (GOAL (REPLACE, .node = 3, .successor = 4), WAIT, "", "is changing");
    group->next_voters = (cluster_ids_t){3, {1, 2, 4}};
    EXPECT (GOAL (DRAIN, .node = 2), WAIT, "", "config commit");
}
END_TEST

START_TEST (dead_node_holds_up_balance_but_not_adding_a_node)
{
    s_make ("----", "123", 4);
    made_down (&s_catalog, 3);
    EXPECT (BALANCE, WAIT, "", "group 1 is degraded because node 3 is down");
    EXPECT (GOAL (ADD, .node = 4), OK, "", "group 1 is degraded because node 3 is down");
    EXPECT (GOAL (ADD, .node = 4, .replicas = 4), WAIT, "", "because node 3 is down");
    s_node (3)->is_up = true;
    EXPECT (GOAL (ADD, .node = 4), WAIT, "", "its replica on node 3 has not caught up");
}
END_TEST

START_TEST (group_of_an_application_moves_only_to_an_embedded_node)
{
    s_make ("-----", "123", 2);
    s_catalog.groups[0].is_tree = s_catalog.groups[1].is_tree = false;
    EXPECT (GOAL (DRAIN, .node = 3), REFUSED, "", "no other active embedded node");
    EXPECT (GOAL (REPLACE, .node = 3, .successor = 4), REFUSED, "", "which node 4 does not have");
    s_node (5)->is_embedded = true;
    EXPECT (GOAL (DRAIN, .node = 3), OK, "1:3>5 2:3>5", "");
    EXPECT (BALANCE, OK, "", "");
    EXPECT (GOAL (BALANCE, .replicas = 4), OK, "", "keeps its voters");
}
END_TEST

START_TEST (group_with_32_members_has_no_space_for_a_move)
{
    cluster_group_t *group = s_make ("---------------------------------", "123", 1);
    for (uint32_t id = 4; id <= CLUSTER_MEMBERS_MAX; id++) {
        s_add_observer (group, id);
    }
    EXPECT (GOAL (DRAIN, .node = 3), REFUSED, "", "has 32 members");
    EXPECT (GOAL (BALANCE, .replicas = 5), OK, "", "promote one of its observers");
}
END_TEST

START_TEST (adding_a_node_leaves_a_single_group_alone)
{
    s_make ("aabc", "123", 1)->bytes = 500 * MIB;
    strcpy (s_catalog.settings.leader_zone, "c");
    EXPECT (GOAL (ADD, .node = 4), OK, "", "");
    EXPECT (BALANCE, OK, "1:2>4 1:1^4", "");
}
END_TEST

START_TEST (voters_are_lowered_only_on_request_and_in_healthy_groups)
{
    const cluster_goal_t three = GOAL (BALANCE, .replicas = 3, .flags = CLUSTER_PLAN_SHRINK);
    s_make ("aaabc", "12345", 1);
    EXPECT (GOAL (BALANCE, .replicas = 3), OK, "", "");
    EXPECT (three, OK, "1:3>0 1:2>0", "");
    made_down (&s_catalog, 5);
    EXPECT (three, WAIT, "", "node 5");
}
END_TEST

START_TEST (replicas_adds_voters_in_other_zones)
{
    s_make ("aabbc", "1", 1);
    EXPECT (GOAL (ADD, .node = 2, .replicas = 3), OK, "1:0>2", "only 2 of 3 voters");
    EXPECT (GOAL (BALANCE, .replicas = 3), OK, "1:0>3 1:0>5", "");
    EXPECT (GOAL (BALANCE, .replicas = 6), REFUSED, "", "the cluster has 5");
    s_make ("---", "12", 1);
    EXPECT (GOAL (BALANCE, .replicas = 1), OK, "", "");
    made_down (&s_catalog, 3);
    EXPECT (GOAL (BALANCE, .replicas = 3), WAIT, "", "it is down");
}
END_TEST

START_TEST (drain_keeps_zones_apart_or_warns)
{
    s_make ("abcac", "123", 1);
    EXPECT (GOAL (DRAIN, .node = 3), OK, "1:3>5", "");
    EXPECT (GOAL (DRAIN, .node = 2), OK, "1:2>4", "the zone of node 4 will hold a majority");
    made_down (&s_catalog, 5);
    EXPECT (GOAL (DRAIN, .node = 3), WAIT, "", "node 5 cannot take a replica");
    made_down (&s_catalog, 3);
    EXPECT (GOAL (DRAIN, .node = 3), OK, "1:3>4", "will hold a majority");
}
END_TEST

START_TEST (unavoidable_zone_majority_moves_nothing)
{
    s_make ("aaa-", "123", 1);
    EXPECT (BALANCE, OK, "", "");
}
END_TEST

START_TEST (leaders_stay_in_their_zone)
{
    s_make ("aabb", "312", 2);
    strcpy (s_catalog.settings.leader_zone, "a");
    EXPECT (GOAL (BALANCE, .flags = CLUSTER_PLAN_LEADERS_ONLY), OK, "1:3^1 2:3^2", "");
    s_assume_all ();
    EXPECT (GOAL (DRAIN, .node = 1), OK, "1:1^2 1:1>4 2:1>4", "");
}
END_TEST

START_TEST (huge_and_hot_group_is_not_passed_around)
{
    cluster_group_t *group = s_make ("------", "123", 1);
    group->bytes = 100000 * MIB;
    group->load = 1000000;
    for (uint32_t id = 2; id <= 20; id++) {
        made_group (&s_catalog, id, "123")->bytes = 10 * MIB;
    }
    made_plan (&s_catalog, &BALANCE, &s_steps);
    ck_assert_uint_ge (s_steps.count, 27);
    for (size_t i = 0; i < s_steps.count; i++) {
        ck_assert (s_steps.steps[i].group != 1 || s_steps.steps[i].kind == CLUSTER_STEP_LEAD);
    }
    s_assume_all ();
    EXPECT (BALANCE, OK, "", "");
}
END_TEST

START_TEST (nearly_empty_and_idle_groups_are_spread_only_by_count)
{
    s_make ("--", "1", 3);
    for (uint32_t id = 4; id <= 6; id++) {
        cluster_group_t *group = made_group (&s_catalog, id, "2");
        group->bytes = 50000;
        group->load = 10;
    }
    EXPECT (BALANCE, OK, "", "");
}
END_TEST

START_TEST (assuming_a_step_that_has_begun_or_ended_gives_the_same)
{
    const cluster_step_t step = {.kind = CLUSTER_STEP_MOVE, .group = 1, .from = 1, .to = 4};
    cluster_catalog_t done = {0};
    s_make ("----", "423", 1);
    cluster_catalog_copy (&done, &s_catalog);
    for (int stage = 0; stage < 4; stage++) {
        cluster_group_t *group = s_make ("----", stage == 3 ? "423" : "123", 1);
        group->is_changing = stage == 1 || stage == 2;
        group->observers = stage == 1 ? (cluster_ids_t){1, {4}} : group->observers;
        group->next_voters = stage == 2 ? done.groups[0].voters : group->next_voters;
        cluster_planner_assume (&s_catalog, &step);
        ck_assert_msg (made_equal (&s_catalog, &done), "stage %d", stage);
    }
    cluster_catalog_deinit (&done);
}
END_TEST

START_TEST (steps_are_described_in_words)
{
    static const char *const texts[] = {
        "group 7: a step of unknown kind 0",
        "group 7: move the replica from node 1 to node 4",
        "group 7: add a voter on node 4",
        "group 7: remove the replica on node 1",
        "group 7: transfer leadership from node 1 to node 4",
    };
    for (uint32_t kind = 0; kind <= CLUSTER_STEP_LEAD; kind++) {
        char text[CLUSTER_TEXT_BYTES];
        cluster_step_describe (&(cluster_step_t){.kind = kind, .group = 7, .from = 1, .to = 4},
                               text);
        ck_assert_str_eq (text, texts[kind]);
    }
}
END_TEST

static void s_destroy_catalog (void *context)
{
    ++*(int *) context;
    cluster_catalog_deinit (&s_catalog);
}

START_TEST (large_plan_pauses_and_then_needs_no_catalog)
{
    made_cluster (&s_catalog, (made_shape_t){10, 3, 3000, 1});
    made_node (&s_catalog, 11, "zone-2");
    made_node (&s_catalog, 12, "zone-0");
    cluster_steps_t other = {0};
    made_plan (&s_catalog, &BALANCE, &s_steps);
    cluster_planner_plan_within (&s_catalog, &BALANCE, &(cluster_planner_bounds_t){.steps_max = 8},
                                 &other);
    ck_assert_uint_gt (other.more, s_steps.count / 2);
    ck_assert_uint_lt (other.more, s_steps.count * 2);

    int pauses = 0;
    const cluster_planner_bounds_t bounds = {.pause = s_destroy_catalog, .context = &pauses};
    cluster_planner_plan_within (&s_catalog, &BALANCE, &bounds, &other);
    ck_assert_int_gt (pauses, 3);
    ck_assert_uint_eq (other.count, s_steps.count);
    ck_assert (memcmp (other.steps, s_steps.steps, other.count * sizeof *other.steps) == 0);
    cluster_steps_deinit (&other);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_planner");
    TCase *tcase = tcase_create ("all");
    tcase_add_checked_fixture (tcase, NULL, s_reset);
    tcase_add_test (tcase, goal_with_a_wrong_field_is_refused);
    tcase_add_test (tcase, node_in_the_wrong_state_is_refused);
    tcase_add_test (tcase, draining_one_of_three_nodes_needs_shrink);
    tcase_add_test (tcase, shrink_never_drops_a_last_voter_or_a_quorum);
    tcase_add_test (tcase, shrink_drops_only_what_no_node_can_take);
    tcase_add_test (tcase, plans_wait_for_a_node_that_cannot_take_replicas);
    tcase_add_test (tcase, node_gets_only_the_replicas_that_fit_on_its_disk);
    tcase_add_test (tcase, nodes_with_disk_space_for_three_snapshots_are_preferred);
    tcase_add_test (tcase, balance_leaves_a_tenth_of_the_memory_free);
    tcase_add_test (tcase, replace_moves_every_role_of_a_dead_or_live_node);
    tcase_add_test (tcase, most_endangered_group_is_repaired_first);
    tcase_add_test (tcase, change_in_progress_holds_up_balance_but_not_a_drain);
    tcase_add_test (tcase, dead_node_holds_up_balance_but_not_adding_a_node);
    tcase_add_test (tcase, group_of_an_application_moves_only_to_an_embedded_node);
    tcase_add_test (tcase, group_with_32_members_has_no_space_for_a_move);
    tcase_add_test (tcase, adding_a_node_leaves_a_single_group_alone);
    tcase_add_test (tcase, voters_are_lowered_only_on_request_and_in_healthy_groups);
    tcase_add_test (tcase, replicas_adds_voters_in_other_zones);
    tcase_add_test (tcase, drain_keeps_zones_apart_or_warns);
    tcase_add_test (tcase, unavoidable_zone_majority_moves_nothing);
    tcase_add_test (tcase, leaders_stay_in_their_zone);
    tcase_add_test (tcase, huge_and_hot_group_is_not_passed_around);
    tcase_add_test (tcase, nearly_empty_and_idle_groups_are_spread_only_by_count);
    tcase_add_test (tcase, assuming_a_step_that_has_begun_or_ended_gives_the_same);
    tcase_add_test (tcase, steps_are_described_in_words);
    tcase_add_test (tcase, large_plan_pauses_and_then_needs_no_catalog);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
