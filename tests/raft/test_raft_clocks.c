// Which time a replica goes by. It is node 1, and all times are offsets from the right one.

#include <check.h>

#include "raft/group/raft_clocks.h"
#include "tests/run_suite.h"

enum { RIGHT_MS = 100000000, HOUR_MS = 3600000 };

static raft_clocks_t s_clocks;
static raft_node_list_t s_voters;
static raft_clocks_group_t s_group;
static raft_clock_reading_t s_next;

static void s_see (int hours)
{
    (void) raft_clocks_see (&s_clocks, RIGHT_MS + (int64_t) hours * HOUR_MS);
}

static void s_start (uint32_t voters, int hours)
{
    s_clocks = (raft_clocks_t){0};
    s_voters = (raft_node_list_t){.count = voters, .ids = {1, 2, 3, 4, 5}};
    s_group = (raft_clocks_group_t){1, &s_voters, RIGHT_MS};
    s_next = (raft_clock_reading_t){.is_prompt = true};
    s_see (hours);
}

// Returns by how many hours the replica's time is wrong afterwards.
static int64_t s_hear (raft_node_id_t node_id, int hours)
{
    s_next.node_id = node_id;
    s_next.wall_ms = s_next.passed_ms + RIGHT_MS + (int64_t) hours * HOUR_MS;
    raft_clocks_hear (&s_clocks, &s_group, &s_next);
    return (s_clocks.offset_ms - RIGHT_MS) / HOUR_MS;
}

START_TEST (a_jump_counts_as_far_as_most_voters_have_made_it)
{
    const int sign = _i ? 1 : -1;
    s_start (5, 0);
    ck_assert_int_eq (s_hear (2, 0), 0);
    ck_assert_int_eq (s_hear (3, 0), 0);
    s_see (3 * sign);
    ck_assert_int_eq (s_hear (2, 2 * sign), 0);
    ck_assert_int_eq (s_hear (2, 2 * sign), 0);
    ck_assert_int_eq (s_hear (9, 2 * sign), 0); // It does not vote.
    ck_assert_int_eq (s_hear (3, 0), 0);
    ck_assert_int_eq (s_hear (4, sign), sign);
    ck_assert (!raft_clocks_agree (&s_clocks));
    s_see (sign);
    ck_assert (raft_clocks_agree (&s_clocks));
}
END_TEST

START_TEST (old_and_delayed_readings_vouch_for_nothing)
{
    s_start (3, 0);
    ck_assert_int_eq (s_hear (2, 0), 0);
    ck_assert_int_eq (s_hear (2, 1), 0);
    s_next.passed_ms += 2000;
    ck_assert_int_eq (s_hear (3, 1), 0);
    s_next.is_prompt = false;
    ck_assert_int_eq (s_hear (2, -1), 0);
    ck_assert_int_eq (s_hear (3, -1), 0);
}
END_TEST

START_TEST (the_log_decides_between_two_clocks_after_a_start)
{
    const int hours = _i ? 1 : -1;
    s_start (3, hours);
    ck_assert_int_eq (s_hear (2, 0), 0);
    s_start (3, 0);
    ck_assert_int_eq (s_hear (2, hours), 0);
}
END_TEST

START_TEST (a_node_that_starts_takes_the_confirmed_time_of_another)
{
    s_start (3, -1);
    s_group.logged_ms = 0;
    s_next.confirmed_ms = RIGHT_MS;
    ck_assert_int_eq (s_hear (2, 0), 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_clocks");
    TCase *tests = tcase_create ("raft_clocks");
    tcase_add_loop_test (tests, a_jump_counts_as_far_as_most_voters_have_made_it, 0, 2);
    tcase_add_test (tests, old_and_delayed_readings_vouch_for_nothing);
    tcase_add_loop_test (tests, the_log_decides_between_two_clocks_after_a_start, 0, 2);
    tcase_add_test (tests, a_node_that_starts_takes_the_confirmed_time_of_another);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
