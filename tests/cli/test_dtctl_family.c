#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/run/dtctl_family.h"
#include "tests/run_suite.h"

// A line of /proc/PID/stat as far as it is read.
#define S_REST       " 1 2 3 4 5 6 7 8 20 0 1 0 987654 10 11\n"
#define S_STAT(head) head " 34816 7 4194304" S_REST

START_TEST (a_process_is_read_whatever_its_name_is)
{
    dtctl_process_t process;
    ck_assert (dtctl_process_read (S_STAT ("7 (sh) S 5 7 3"), &process));
    ck_assert_int_eq (process.pid, 7);
    ck_assert_int_eq (process.parent, 5);
    ck_assert_int_eq (process.session, 3);
    ck_assert_uint_eq (process.born, 987654);
    ck_assert_str_eq (process.name, "sh");
    ck_assert_int_eq (process.state, 'S');
    ck_assert (!process.is_fork);
    ck_assert (dtctl_process_read (S_STAT ("8 (a) R 1 (b)\n) T 6 7 3"), &process));
    ck_assert_int_eq (process.parent, 6);
    ck_assert_str_eq (process.name, "a) R 1 (b)\n");
}
END_TEST

START_TEST (who_is_just_being_started_is_known_by_the_one_who_waits_for_it)
{
    dtctl_process_t items[3];
    dtctl_family_t family = {items, 3};
    ck_assert (dtctl_process_read ("7 (sh) D 5 7 3 0 7 4194304" S_REST, &items[0]));
    ck_assert (dtctl_process_read ("8 (sh) T 7 7 3 0 7 4194368" S_REST, &items[1]));
    ck_assert (dtctl_process_read ("9 (sleep) T 7 7 3 0 7 4194304" S_REST, &items[2]));
    ck_assert (!dtctl_family_is_starting (&family, &items[0]));
    ck_assert (dtctl_family_is_starting (&family, &items[1]));
    ck_assert (!dtctl_family_is_starting (&family, &items[2]));
    items[0].state = 'S'; // it waits for a part of itself, which is no other program
    ck_assert (!dtctl_family_is_starting (&family, &items[1]));
}
END_TEST

START_TEST (what_has_ended_or_is_malformed_is_no_process)
{
    static const char *const texts[] = {S_STAT ("7 (sh) Z 5 7 3"),
                                        S_STAT ("7 (sh) X 5 7 3"),
                                        "",
                                        "7 (sh",
                                        "7 sh) S 5 7 3",
                                        "7 (sh) S 5 7"};
    dtctl_process_t process;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        ck_assert_msg (!dtctl_process_read (texts[i], &process), "taken: %s", texts[i]);
    }
}
END_TEST

START_TEST (a_family_is_all_that_comes_from_one_and_nobody_else)
{
    // Pairs of a process and its parent, in the order of numbers that have begun anew.
    static const pid_t pairs[][2] = {{1, 0},  {2, 30},  {3, 2},   {10, 1}, {11, 10},
                                     {20, 1}, {30, 10}, {31, 20}, {32, 3}};
    static const pid_t expected[] = {2, 3, 11, 30, 32};
    dtctl_family_t family = {dt_zalloc (9, sizeof *family.items), 9};
    bool seen[64] = {[10] = true};
    for (size_t i = 0; i < 9; i++) {
        family.items[i] = (dtctl_process_t){.pid = pairs[i][0], .parent = pairs[i][1]};
    }
    dtctl_family_select (&family, 10);
    ck_assert_uint_eq (family.count, 5);
    for (size_t i = 0; i < family.count; i++) {
        ck_assert_msg (seen[family.items[i].parent], "%d before its parent", family.items[i].pid);
        seen[family.items[i].pid] = true;
    }
    for (size_t i = 0; i < 5; i++) {
        ck_assert_msg (seen[expected[i]], "%d is missing", expected[i]);
    }
    dtctl_family_deinit (&family);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("family");
    tcase_add_test (tcase, a_process_is_read_whatever_its_name_is);
    tcase_add_test (tcase, who_is_just_being_started_is_known_by_the_one_who_waits_for_it);
    tcase_add_test (tcase, what_has_ended_or_is_malformed_is_no_process);
    tcase_add_test (tcase, a_family_is_all_that_comes_from_one_and_nobody_else);
    Suite *suite = suite_create ("dtctl_family");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
