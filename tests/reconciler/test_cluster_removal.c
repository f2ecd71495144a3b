#include <string.h>

#include "base/dt_error.h"
#include "dtkv/cluster/reconciler/cluster_removal.h"
#include "dtkv/cluster/reconciler/reconciler_plans.h"
#include "tests/cluster/made_cluster.h"
#include "tests/run_suite.h"

enum { FORBIDDEN = DT_ERR_CHANGE_BUSY };

static cluster_catalog_t s_copy;
static cluster_report_t s_report;
static char s_why[CLUSTER_TEXT_BYTES];

// Node 2 hosts the groups 1 and 7.
static void s_set_up (void)
{
    made_nodes (&s_copy, "---");
    made_group (&s_copy, 1, "123");
    made_group (&s_copy, 7, "12");
    s_report.node.id = 2;
    for (size_t i = 0; i < s_copy.groups_count; i++) {
        cluster_replica_t *replica = cluster_report_put (&s_report, s_copy.groups[i].id);
        replica->state = CLUSTER_REPLICA_RUNNING;
        replica->has_started = true;
    }
}

static void s_tear_down (void)
{
    cluster_catalog_deinit (&s_copy);
    cluster_report_deinit (&s_report);
}

static cluster_replica_t *s_replica (uint32_t group)
{
    return cluster_report_find (&s_report, group);
}

static int s_check (uint32_t group, bool is_kept)
{
    return cluster_removal_check (&(cluster_removal_t){&s_report, &s_copy, is_kept, false}, group,
                                  s_why);
}

START_TEST (the_copy_forbids_until_a_current_replica_knows_better)
{
    cluster_catalog_put_mount (&s_copy, 1, "m", 1)->group = 7;
    ck_assert_int_eq (s_check (7, false), FORBIDDEN);
    ck_assert_ptr_nonnull (strstr (s_why, "group 1 has mounted group 7"));
    ck_assert_ptr_nonnull (strstr (s_why, "the catalog has no quorum"));
    cluster_removal_t denied = {&s_report, &s_copy, .is_kept = false, .is_unmounted = true};
    ck_assert_int_eq (cluster_removal_check (&denied, 7, s_why), 0);
    denied.is_kept = true;
    ck_assert_int_eq (cluster_removal_check (&denied, 7, s_why), FORBIDDEN);
    ck_assert_int_eq (s_check (1, false), 0);
    s_replica (1)->is_current = true;
    ck_assert_int_eq (s_check (7, true), FORBIDDEN);
    ck_assert_int_eq (s_check (7, false), 0);
}
END_TEST

START_TEST (a_planned_move_forbids_until_the_plan_or_its_source_has_ended_it)
{
    cluster_plan_t *plan = cluster_catalog_put_plan (&s_copy, 1);
    plan->goal =
        (cluster_goal_t){.kind = CLUSTER_PLAN_SUBTREE, .subtree = {.source = 1, .target = 7}};
    plan->state = CLUSTER_PLAN_QUEUED;
    s_replica (1)->is_current = true;
    ck_assert_int_eq (s_check (1, false), FORBIDDEN);
    ck_assert_int_eq (s_check (7, false), FORBIDDEN);
    s_replica (1)->move_token = reconciler_plans_move_token (plan);
    s_replica (1)->move_target = 7;
    ck_assert_int_eq (s_check (7, false), FORBIDDEN);
    s_replica (1)->move_target = 0;
    ck_assert_int_eq (s_check (7, false), 0);
    ck_assert_int_eq (s_check (7, true), FORBIDDEN);
    plan->state = CLUSTER_PLAN_CANCELLED;
    ck_assert_int_eq (s_check (7, true), 0);
}
END_TEST

START_TEST (only_a_member_keeps_the_group)
{
    cluster_catalog_put_mount (&s_copy, 1, "m", 1)->group = 7;
    cluster_group_t *group = cluster_catalog_group (&s_copy, 7);
    cluster_config_t *config = s_replica (7)->config = cluster_config_new (1);
    config->members[0].id = 1;
    ck_assert_int_eq (s_check (7, false), FORBIDDEN);
    config->index = group->config_index + 1;
    ck_assert_int_eq (s_check (7, false), 0);
    config->members[0].id = 2;
    cluster_ids_remove (&group->voters, 2);
    ck_assert_int_eq (s_check (7, false), FORBIDDEN);
    group->revival++;
    ck_assert_int_eq (s_check (7, false), 0);
    group->revival--;
    group->rivals = (cluster_ids_t){1, {2}};
    ck_assert_int_eq (s_check (7, false), 0);
}
END_TEST

START_TEST (a_starting_replica_is_awaited_unless_it_cannot_catch_up)
{
    s_replica (1)->has_started = false;
    ck_assert_int_eq (s_check (7, false), 0);
    s_replica (1)->can_catch_up = true;
    ck_assert_int_eq (s_check (7, false), DT_ERR_NOT_READY);
    s_replica (1)->can_catch_up = false;
    s_replica (1)->state = CLUSTER_REPLICA_CLOSED;
    ck_assert_int_eq (s_check (7, false), DT_ERR_NOT_READY);
    ck_assert_int_eq (s_check (7, true), 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("cluster_removal");
    TCase *tcase = tcase_create ("all");
    tcase_add_checked_fixture (tcase, s_set_up, s_tear_down);
    tcase_add_test (tcase, the_copy_forbids_until_a_current_replica_knows_better);
    tcase_add_test (tcase, a_planned_move_forbids_until_the_plan_or_its_source_has_ended_it);
    tcase_add_test (tcase, only_a_member_keeps_the_group);
    tcase_add_test (tcase, a_starting_replica_is_awaited_unless_it_cannot_catch_up);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
