// Which wall time node 1 goes by, after what the other voters have told it.

#include <check.h>

#include "raft/group/raft_clocks.h"
#include "raft/group/raft_wall_watch.h"
#include "tests/run_suite.h"

enum { OWN_MS = 1000000, PASSED_MS = 500 };

static raft_clocks_t s_clocks;
static raft_node_list_t s_voters;

static void s_setup (void)
{
    s_clocks = (raft_clocks_t){0};
    s_voters = (raft_node_list_t){.count = 3, .ids = {1, 2, 3}};
}

static void s_hear (raft_node_id_t id, int64_t behind_ms, bool is_warning)
{
    raft_clocks_hear (
        &s_clocks, &s_voters,
        &(raft_clock_reading_t){id, OWN_MS - behind_ms, OWN_MS, PASSED_MS, is_warning});
}

// By how much the time is set back, a second after the readings.
static int64_t s_set_back_ms (void)
{
    return OWN_MS + 1000 -
           raft_clocks_limit (&s_clocks, &s_voters, OWN_MS + 1000, PASSED_MS + 1000);
}

START_TEST (a_majority_sets_the_time_back_to_its_latest_clock)
{
    s_hear (2, 9000, true);
    s_hear (2, 9000, true);
    ck_assert_int_eq (s_set_back_ms (), 0);
    s_hear (3, 5000, true);
    ck_assert_int_eq (s_set_back_ms (), 5000);
}
END_TEST

START_TEST (only_a_warning_begins_a_difference_but_any_reading_changes_it)
{
    s_hear (2, 9000, true);
    s_hear (3, 5000, false);
    ck_assert_int_eq (s_set_back_ms (), 0);
    s_hear (3, 5000, true);
    s_hear (3, RAFT_WALL_JUMP_MS, false);
    ck_assert_int_eq (s_set_back_ms (), RAFT_WALL_JUMP_MS);
    s_hear (3, RAFT_WALL_JUMP_MS - 1, false);
    ck_assert_int_eq (s_set_back_ms (), 0);
}
END_TEST

START_TEST (only_voters_count)
{
    s_hear (2, 5000, true);
    s_hear (4, 5000, true);
    ck_assert_int_eq (s_set_back_ms (), 0);
    s_hear (3, 5000, true);
    s_voters.ids[2] = 4;
    ck_assert_int_eq (s_set_back_ms (), 0);
}
END_TEST

START_TEST (a_clock_that_was_corrected_is_used_again)
{
    s_hear (2, 5000, true);
    s_hear (3, 5000, true);
    ck_assert_int_eq (raft_clocks_limit (&s_clocks, &s_voters, OWN_MS - 4000, PASSED_MS),
                      OWN_MS - 4000);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_clocks");
    TCase *tcase = tcase_create ("facts");
    tcase_add_checked_fixture (tcase, s_setup, NULL);
    tcase_add_test (tcase, a_majority_sets_the_time_back_to_its_latest_clock);
    tcase_add_test (tcase, only_a_warning_begins_a_difference_but_any_reading_changes_it);
    tcase_add_test (tcase, only_voters_count);
    tcase_add_test (tcase, a_clock_that_was_corrected_is_used_again);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
