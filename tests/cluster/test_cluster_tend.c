// The members that the planner chooses for the catalog's own group, which is group 9 here.

#include "dtkv/cluster/catalog/cluster_health.h"
#include "tests/cluster/made_cluster.h"
#include "tests/run_suite.h"

static cluster_catalog_t s_catalog;
static cluster_ids_t s_avoided;

static void s_reset (void)
{
    cluster_catalog_deinit (&s_catalog);
    s_avoided = (cluster_ids_t){0};
}

static void s_make (const char *zones, const char *voters)
{
    s_reset ();
    made_nodes (&s_catalog, zones);
    s_catalog.group = *made_group (&s_catalog, 9, voters);
    cluster_catalog_drop_group (&s_catalog, 9);
}

static void s_stop (uint32_t id)
{
    made_down (&s_catalog, id);
    cluster_ids_remove (&s_catalog.group.healthy, id);
}

// Take steps until none is left.
static const char *s_tend (void)
{
    enum { STEPS_MAX = 20 };
    cluster_step_t steps[STEPS_MAX];
    size_t count = 0;
    while (cluster_planner_tend_catalog (&s_catalog, &s_avoided, &steps[count])) {
        cluster_planner_assume (&s_catalog, &steps[count++]);
        ck_assert_int_ge (cluster_health_tolerates (&s_catalog.group), 0);
        ck_assert_uint_lt (count, STEPS_MAX);
    }
    return made_steps_text (steps, count);
}

START_TEST (group_grows_to_three_or_five_voters)
{
    s_make ("--", "1");
    ck_assert_str_eq (s_tend (), "");
    s_make ("----", "1");
    ck_assert_str_eq (s_tend (), "9:0>2 9:0>3");
    s_make ("-------", "123");
    ck_assert_str_eq (s_tend (), "9:0>4 9:0>5");
    s_make ("------", "123456");
    ck_assert_str_eq (s_tend (), "9:6>0");
}
END_TEST

START_TEST (voters_go_to_different_zones)
{
    s_make ("aaabbbccc", "1");
    ck_assert_str_eq (s_tend (), "9:0>4 9:0>7 9:0>2 9:0>5");
    s_make ("aaabc", "123");
    ck_assert_str_eq (s_tend (), "9:3>4 9:2>5");
}
END_TEST

START_TEST (node_that_has_failed_to_take_a_replica_is_the_last_choice)
{
    s_make ("-------", "12345");
    s_catalog.nodes[0].state = CLUSTER_NODE_DRAINING;
    cluster_ids_add (&s_avoided, 6);
    ck_assert_str_eq (s_tend (), "9:1>7");
    s_catalog.nodes[1].state = CLUSTER_NODE_DRAINING;
    ck_assert_str_eq (s_tend (), "9:2>6");
}
END_TEST

START_TEST (voter_leaves_a_node_that_is_not_active)
{
    s_make ("----", "123");
    s_catalog.nodes[0].state = CLUSTER_NODE_DRAINING;
    ck_assert_str_eq (s_tend (), "9:1>4");
    s_catalog.nodes[1].state = CLUSTER_NODE_NEW;
    ck_assert_str_eq (s_tend (), "9:2>0");
    s_catalog.nodes[2].state = s_catalog.nodes[3].state = CLUSTER_NODE_DRAINING;
    ck_assert_str_eq (s_tend (), "9:3>0");
}
END_TEST

START_TEST (node_that_is_down_keeps_its_voter_until_it_is_drained)
{
    s_make ("----", "123");
    s_stop (3);
    ck_assert_str_eq (s_tend (), "");
    s_catalog.nodes[2].state = CLUSTER_NODE_DRAINING;
    ck_assert_str_eq (s_tend (), "9:3>4");
}
END_TEST

START_TEST (voter_that_the_quorum_needs_stays)
{
    s_make ("---", "123");
    s_stop (3);
    s_catalog.nodes[1].state = CLUSTER_NODE_DRAINING;
    ck_assert_str_eq (s_tend (), "");
}
END_TEST

START_TEST (dead_voter_leaves_before_a_healthy_one)
{
    s_make ("-----", "12345");
    s_stop (5);
    s_catalog.nodes[1].state = s_catalog.nodes[4].state = CLUSTER_NODE_DRAINING;
    ck_assert_str_eq (s_tend (), "9:5>0 9:2>0");
}
END_TEST

START_TEST (observer_is_removed_once_its_step_cannot_end)
{
    s_make ("----", "123");
    s_catalog.group.observers = (cluster_ids_t){1, {4}};
    s_catalog.group.is_changing = true;
    ck_assert_str_eq (s_tend (), "");
    s_stop (4);
    ck_assert_str_eq (s_tend (), "9:4>0");
}
END_TEST

START_TEST (tending_ends_in_random_clusters)
{
    dt_random_t random;
    dt_random_init (&random, 1);
    for (int turn = 0; turn < 2000; turn++) {
        char zones[10] = "";
        const uint64_t count = dt_random_between (&random, 1, 9);
        for (uint64_t i = 0; i < count; i++) {
            zones[i] = "-aabbc"[dt_random_below (&random, 6)];
        }
        s_make (zones, &"987654321"[9 - dt_random_between (&random, 1, count)]);
        const uint32_t drained = (uint32_t) dt_random_between (&random, 1, count);
        s_catalog.nodes[drained - 1].state = CLUSTER_NODE_DRAINING;
        s_tend ();
        ck_assert_msg (count == 1 || !cluster_group_has (&s_catalog.group, drained), "turn %d",
                       turn);
        ck_assert_uint_le (s_catalog.group.voters.count, 5);
        ck_assert_uint_ge (s_catalog.group.voters.count, count > 3 ? 3 : 1);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_tend");
    TCase *tcase = tcase_create ("all");
    tcase_add_checked_fixture (tcase, NULL, s_reset);
    tcase_add_test (tcase, group_grows_to_three_or_five_voters);
    tcase_add_test (tcase, voters_go_to_different_zones);
    tcase_add_test (tcase, node_that_has_failed_to_take_a_replica_is_the_last_choice);
    tcase_add_test (tcase, voter_leaves_a_node_that_is_not_active);
    tcase_add_test (tcase, node_that_is_down_keeps_its_voter_until_it_is_drained);
    tcase_add_test (tcase, voter_that_the_quorum_needs_stays);
    tcase_add_test (tcase, dead_voter_leaves_before_a_healthy_one);
    tcase_add_test (tcase, observer_is_removed_once_its_step_cannot_end);
    tcase_add_test (tcase, tending_ends_in_random_clusters);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
