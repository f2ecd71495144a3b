// Which nodes have another state than the others.

#include <check.h>

#include "dtkv/service/cluster/admin_node.h"
#include "tests/run_suite.h"

START_TEST (odd_one_out_differs)
{
    const admin_state_t states[] = {{7, 1}, {7, 2}, {7, 1}};
    ck_assert (!admin_states_differ (states, 3, 0));
    ck_assert (admin_states_differ (states, 3, 1));
    ck_assert (!admin_states_differ (states, 3, 2));
}
END_TEST

START_TEST (without_a_majority_all_differ)
{
    const admin_state_t two[] = {{7, 1}, {7, 2}};
    const admin_state_t three[] = {{7, 1}, {7, 2}, {7, 3}};
    for (size_t i = 0; i < 2; i++) {
        ck_assert (admin_states_differ (two, 2, i));
    }
    for (size_t i = 0; i < 3; i++) {
        ck_assert (admin_states_differ (three, 3, i));
    }
}
END_TEST

START_TEST (states_after_other_entries_are_not_compared)
{
    const admin_state_t states[] = {{7, 1}, {8, 2}, {0, 0}, {0, 5}};
    for (size_t i = 0; i < 4; i++) {
        ck_assert (!admin_states_differ (states, 4, i));
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("admin_states");
    tcase_add_test (tcase, odd_one_out_differs);
    tcase_add_test (tcase, without_a_majority_all_differ);
    tcase_add_test (tcase, states_after_other_entries_are_not_compared);
    Suite *suite = suite_create ("admin_states");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
