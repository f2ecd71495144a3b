#include <string.h>

#include "dtkv/cluster/catalog/cluster_lineage.h"
#include "tests/cluster/made_cluster.h"
#include "tests/run_suite.h"

static cluster_catalog_t s_catalog;

static void s_reset (void)
{
    cluster_catalog_deinit (&s_catalog);
}

// The twin is an array of flags. Copies are taken on the way, because a copy must be able to grow.
START_TEST (groups_behave_like_an_ordered_set)
{
    enum { IDS = 70 };
    bool twin[IDS] = {0};
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    for (int turn = 0; turn < 2000; turn++) {
        const uint32_t id = (uint32_t) dt_random_between (&random, 1, IDS - 1);
        if (dt_random_chance (&random, 1, 2)) {
            cluster_group_t *group = cluster_catalog_put_group (&s_catalog, id);
            ck_assert_uint_eq (group->bytes, twin[id] ? id : 0);
            group->bytes = id;
            twin[id] = true;
        } else {
            cluster_catalog_drop_group (&s_catalog, id);
            twin[id] = false;
        }
        if (turn % 50 == 0) {
            cluster_catalog_t copy = {0};
            cluster_catalog_copy (&copy, &s_catalog);
            s_reset ();
            s_catalog = copy;
        }
        size_t place = 0;
        for (uint32_t other = 0; other < IDS; other++) {
            ck_assert_ptr_eq (cluster_catalog_group (&s_catalog, other),
                              twin[other] ? &s_catalog.groups[place++] : NULL);
        }
        ck_assert_uint_eq (s_catalog.groups_count, place);
    }
}
END_TEST

START_TEST (full_array_refuses_only_new_records)
{
    for (uint32_t id = 1; id <= CLUSTER_NODES_MAX; id++) {
        ck_assert_ptr_nonnull (cluster_catalog_put_node (&s_catalog, id));
        ck_assert ((cluster_catalog_put_plan (&s_catalog, id) != NULL) ==
                   (id <= CLUSTER_PLANS_MAX));
    }
    ck_assert_ptr_null (cluster_catalog_put_node (&s_catalog, 5000));
    ck_assert_ptr_nonnull (cluster_catalog_put_node (&s_catalog, 5));
    cluster_catalog_drop_node (&s_catalog, 5);
    cluster_catalog_drop_plan (&s_catalog, 1);
    ck_assert_ptr_nonnull (cluster_catalog_put_node (&s_catalog, 5000));
    ck_assert_ptr_nonnull (cluster_catalog_put_plan (&s_catalog, 5000));
    ck_assert_ptr_null (cluster_catalog_plan (&s_catalog, 1));
}
END_TEST

START_TEST (mounts_are_ordered_by_path_and_then_by_parent)
{
    cluster_catalog_put_mount (&s_catalog, 1, "/b", 2)->group = 4;
    cluster_catalog_put_mount (&s_catalog, 1, "/a\0x", 4)->group = 3;
    cluster_catalog_put_mount (&s_catalog, 2, "/a", 2)->group = 2;
    cluster_catalog_put_mount (&s_catalog, 1, "/a", 2)->group = 1;
    ck_assert_uint_eq (cluster_catalog_put_mount (&s_catalog, 2, "/a", 2)->group, 2);
    ck_assert_uint_eq (s_catalog.mounts_count, 4);
    for (uint32_t i = 0; i < 4; i++) {
        ck_assert_uint_eq (s_catalog.mounts[i].group, i + 1);
    }
    cluster_catalog_drop_mount (&s_catalog, 1, "/a", 2);
    cluster_catalog_drop_mount (&s_catalog, 2, "/b", 2);
    ck_assert_uint_eq (s_catalog.mounts_count, 3);
    ck_assert_uint_eq (s_catalog.mounts[0].group, 2);
}
END_TEST

START_TEST (copy_shares_nothing_with_its_source)
{
    cluster_catalog_t copy = {0};
    made_nodes (&copy, "abcdef");
    made_sample (&s_catalog);
    cluster_catalog_copy (&copy, &s_catalog);
    ck_assert_ptr_ne (copy.mounts[0].path, s_catalog.mounts[0].path);
    s_reset ();
    made_sample (&s_catalog);
    ck_assert (made_equal (&copy, &s_catalog));
    cluster_catalog_deinit (&copy);
}
END_TEST

START_TEST (ids_are_an_ordered_and_bounded_set)
{
    cluster_ids_t ids = {0};
    for (uint32_t id = CLUSTER_MEMBERS_MAX; id > 0; id--) {
        ck_assert (cluster_ids_add (&ids, id));
    }
    ck_assert (cluster_ids_add (&ids, 7));
    ck_assert (!cluster_ids_add (&ids, 99));
    cluster_ids_remove (&ids, 99);
    for (uint32_t id = 2; id < CLUSTER_MEMBERS_MAX; id++) {
        cluster_ids_remove (&ids, id);
    }
    const cluster_ids_t expected = {2, {1, CLUSTER_MEMBERS_MAX}};
    ck_assert_mem_eq (&ids, &expected, sizeof ids);
}
END_TEST

START_TEST (leftovers_and_orphans_are_the_remains_of_a_node)
{
    cluster_catalog_t catalog = {.group.leftovers = {1, {2}}};
    cluster_catalog_put_group (&catalog, 7)->voters = (cluster_ids_t){1, {1}};
    cluster_catalog_put_group (&catalog, 8)->leftovers = (cluster_ids_t){1, {3}};
    cluster_lineage_add_orphan (&catalog, (cluster_orphan_t){.group = 5, .node = 4});
    for (uint32_t id = 1; id <= 5; id++) {
        ck_assert (cluster_lineage_has_remains (&catalog, id) == (id >= 2 && id <= 4));
    }
    cluster_catalog_put_node (&catalog, 1)->state = CLUSTER_NODE_NEW;
    ck_assert (!cluster_lineage_has_remains (&catalog, 1));
    catalog.tending = (cluster_step_t){.kind = CLUSTER_STEP_REMOVE, .from = 1};
    ck_assert (cluster_lineage_has_remains (&catalog, 1));
    ck_assert (!cluster_lineage_has_remains (&catalog, 5));
    cluster_catalog_put_node (&catalog, 1)->state = CLUSTER_NODE_REMOVED;
    ck_assert (!cluster_lineage_has_remains (&catalog, 1));
    cluster_catalog_deinit (&catalog);
}
END_TEST

START_TEST (numbers_have_names)
{
    ck_assert_str_eq (cluster_node_state_name (CLUSTER_NODE_REMOVED), "removed");
    ck_assert_str_eq (cluster_plan_kind_name (CLUSTER_PLAN_BALANCE), "balance");
    ck_assert_str_eq (cluster_plan_state_name (CLUSTER_PLAN_CANCELLED), "cancelled");
    ck_assert_str_eq (cluster_node_state_name (0), "unknown");
    ck_assert_str_eq (cluster_plan_kind_name (99), "unknown");
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_catalog");
    TCase *tcase = tcase_create ("all");
    tcase_add_checked_fixture (tcase, NULL, s_reset);
    tcase_add_loop_test (tcase, groups_behave_like_an_ordered_set, 0, 4);
    tcase_add_test (tcase, full_array_refuses_only_new_records);
    tcase_add_test (tcase, mounts_are_ordered_by_path_and_then_by_parent);
    tcase_add_test (tcase, copy_shares_nothing_with_its_source);
    tcase_add_test (tcase, ids_are_an_ordered_and_bounded_set);
    tcase_add_test (tcase, leftovers_and_orphans_are_the_remains_of_a_node);
    tcase_add_test (tcase, numbers_have_names);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
