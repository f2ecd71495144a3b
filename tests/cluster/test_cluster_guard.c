#include "dtkv/cluster/catalog/cluster_guard.h"
#include "tests/cluster/made_cluster.h"
#include "tests/run_suite.h"

static cluster_catalog_t s_catalog;
static char s_why[CLUSTER_TEXT_BYTES];

static void s_set_up (void)
{
    made_nodes (&s_catalog, "----");
    made_group (&s_catalog, 1, "123");
    made_group (&s_catalog, 7, "12");
}

static void s_tear_down (void)
{
    cluster_catalog_deinit (&s_catalog);
}

START_TEST (only_removed_nodes_and_abandoned_groups_are_barred)
{
    cluster_catalog_node (&s_catalog, 3)->state = CLUSTER_NODE_DRAINED;
    cluster_catalog_node (&s_catalog, 4)->state = CLUSTER_NODE_REMOVED;
    s_catalog.abandoned = (cluster_abandoned_t){1, {4}};
    for (uint32_t id = 1; id <= 5; id++) {
        ck_assert (cluster_guard_node (&s_catalog, id, s_why) == (id == 4));
        ck_assert (cluster_guard_group (&s_catalog, id, s_why) == (id == 4));
    }
}
END_TEST

START_TEST (an_id_is_founded_once_and_gains_no_member_beside_a_rival)
{
    ck_assert (!cluster_guard_founding (&s_catalog, 8, 3, s_why));
    ck_assert (!cluster_guard_founding (&s_catalog, 7, 2, s_why));
    ck_assert (cluster_guard_founding (&s_catalog, 7, 3, s_why));
    ck_assert (!cluster_guard_joining (&s_catalog, 7, s_why));
    cluster_catalog_group (&s_catalog, 7)->rivals = (cluster_ids_t){1, {3}};
    ck_assert (cluster_guard_joining (&s_catalog, 7, s_why));
    ck_assert (!cluster_guard_joining (&s_catalog, 1, s_why));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_guard");
    TCase *tcase = tcase_create ("all");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, only_removed_nodes_and_abandoned_groups_are_barred);
    tcase_add_test (tcase, an_id_is_founded_once_and_gains_no_member_beside_a_rival);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
