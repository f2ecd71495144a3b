#include "dtkv/cluster/catalog/cluster_health.h"
#include "tests/cluster/made_cluster.h"
#include "tests/run_suite.h"

static cluster_catalog_t s_catalog;

static void s_reset (void)
{
    cluster_catalog_deinit (&s_catalog);
}

static uint32_t s_at_zone_risk (const char *zones, const char *voters)
{
    s_reset ();
    made_nodes (&s_catalog, zones);
    made_group (&s_catalog, 1, voters);
    return cluster_health (&s_catalog).groups_at_zone_risk;
}

START_TEST (weakest_group_decides_what_the_cluster_tolerates)
{
    made_nodes (&s_catalog, "-------");
    ck_assert_uint_eq (cluster_health (&s_catalog).weakest_group, 0);
    made_group (&s_catalog, 1, "12345");
    made_group (&s_catalog, 2, "456");
    made_group (&s_catalog, 3, "1234");
    made_down (&s_catalog, 7);
    cluster_health_t health = cluster_health (&s_catalog);
    ck_assert_mem_eq (&health, &((cluster_health_t){.tolerates = 1, .weakest_group = 2}),
                      sizeof health);

    made_down (&s_catalog, 5);
    health = cluster_health (&s_catalog);
    ck_assert_int_eq (health.tolerates, 0);
    ck_assert_uint_eq (health.groups_degraded, 2);
    ck_assert_uint_eq (health.nodes_down, 1);

    made_down (&s_catalog, 6);
    health = cluster_health (&s_catalog);
    ck_assert_int_eq (health.tolerates, -1);
    ck_assert_uint_eq (health.groups_unavailable, 1);
    ck_assert_uint_eq (health.groups_degraded, 1);
}
END_TEST

START_TEST (group_without_a_leader_is_unavailable)
{
    made_group (&s_catalog, 1, "123")->leader = 0;
    ck_assert_uint_eq (cluster_health (&s_catalog).groups_unavailable, 1);
}
END_TEST

START_TEST (observers_degrade_a_group_but_do_not_vote)
{
    cluster_group_t *group = made_group (&s_catalog, 1, "123");
    group->observers = (cluster_ids_t){2, {4, 5}};
    cluster_ids_add (&group->healthy, 4);
    ck_assert_int_eq (cluster_health_tolerates (group), 1);
    ck_assert_uint_eq (cluster_health (&s_catalog).groups_degraded, 1);
}
END_TEST

START_TEST (joint_configuration_needs_both_quorums)
{
    cluster_group_t *group = made_group (&s_catalog, 1, "123");
    group->next_voters = (cluster_ids_t){3, {1, 2, 4}};
    ck_assert_int_eq (cluster_health_tolerates (group), 0);
    group->healthy = (cluster_ids_t){2, {1, 4}};
    ck_assert_int_eq (cluster_health_tolerates (group), -1);
}
END_TEST

START_TEST (zone_risk_counts_only_if_it_can_be_avoided)
{
    ck_assert_uint_eq (s_at_zone_risk ("aabc", "123"), 1);
    ck_assert_uint_eq (s_at_zone_risk ("aabc", "134"), 0);
    ck_assert_uint_eq (s_at_zone_risk ("aabb", "123"), 0);
    ck_assert_uint_eq (s_at_zone_risk ("----", "123"), 0);
    ck_assert_uint_eq (s_at_zone_risk ("aa--", "123"), 1);
    ck_assert_uint_eq (s_at_zone_risk ("abc", "1"), 0);
    ck_assert_uint_eq (s_at_zone_risk ("aaabc", "12345"), 0);
    ck_assert_uint_eq (s_at_zone_risk ("bcaaab", "12345"), 1);
    s_catalog.groups[0].is_tree = false;
    ck_assert_uint_eq (cluster_health (&s_catalog).groups_at_zone_risk, 0);
    s_catalog.groups[0].is_tree = true;
    s_catalog.nodes[5].state = CLUSTER_NODE_DRAINED;
    ck_assert_uint_eq (cluster_health (&s_catalog).groups_at_zone_risk, 0);
}
END_TEST

START_TEST (share_sums_the_groups_of_a_node)
{
    made_sample (&s_catalog);
    s_catalog.groups[0].bytes = 5;
    const cluster_share_t share = cluster_health_share (&s_catalog, 1);
    ck_assert_mem_eq (&share, &((cluster_share_t){2, 1, 3 * MIB + 5, 1234}), sizeof share);
    ck_assert_uint_eq (cluster_health_share (&s_catalog, 70000).replicas, 1);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_health");
    TCase *tcase = tcase_create ("all");
    tcase_add_checked_fixture (tcase, NULL, s_reset);
    tcase_add_test (tcase, weakest_group_decides_what_the_cluster_tolerates);
    tcase_add_test (tcase, group_without_a_leader_is_unavailable);
    tcase_add_test (tcase, observers_degrade_a_group_but_do_not_vote);
    tcase_add_test (tcase, joint_configuration_needs_both_quorums);
    tcase_add_test (tcase, zone_risk_counts_only_if_it_can_be_avoided);
    tcase_add_test (tcase, share_sums_the_groups_of_a_node);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
