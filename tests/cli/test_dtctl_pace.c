// How long render and exec sleep before they act on a change.

#include <check.h>

#include "dtkv/cli/program/dtctl_pace.h"
#include "tests/run_suite.h"

START_TEST (the_sleep_ends_when_a_change_is_due)
{
    dtctl_pace_t pace = {.settle_ms = 30, .settle_max_ms = 40};
    ck_assert_int_eq (dtctl_pace_wait_ms (&pace, 1000, 100), 100);
    pace.is_waiting = true;
    pace.first_ms = pace.last_ms = 1000;
    ck_assert_int_eq (dtctl_pace_wait_ms (&pace, 1000, 100), 30);
    ck_assert_int_eq (dtctl_pace_wait_ms (&pace, 1000, 10), 10);
    pace.last_ms = 1025;
    ck_assert_int_eq (dtctl_pace_wait_ms (&pace, 1025, 100), 15);
    ck_assert_int_eq (dtctl_pace_wait_ms (&pace, 1050, 100), 0);
}
END_TEST

START_TEST (the_sleep_ends_with_the_stagger)
{
    const dtctl_pace_t pace = {.is_waiting = true, .due_ms = 1070};
    ck_assert_int_eq (dtctl_pace_wait_ms (&pace, 1000, 100), 70);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("pace");
    tcase_add_test (tcase, the_sleep_ends_when_a_change_is_due);
    tcase_add_test (tcase, the_sleep_ends_with_the_stagger);
    Suite *suite = suite_create ("dtctl_pace");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
