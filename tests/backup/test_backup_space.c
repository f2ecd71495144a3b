// When shipped logs give way on a disk of 1,000 MB.

#include <check.h>

#include "dtkv/service/backup/backup_space.h"
#include "tests/run_suite.h"

static backup_space_t s_space;

static void s_setup (void)
{
    s_space = (backup_space_t){};
}

static bool s_look (int64_t second, uint64_t log_mb, uint64_t free_mb)
{
    return backup_space_is_short (&s_space, (backup_look_t){.now_ms = second * 1000,
                                                            .disk_bytes = 1'000'000'000,
                                                            .free_bytes = free_mb * 1'000'000,
                                                            .log_bytes = log_mb * 1'000'000});
}

START_TEST (logs_that_fill_the_disk_give_way_at_once)
{
    ck_assert (!s_look (1, 800, 150));
    ck_assert (s_look (2, 860, 90));
    ck_assert (!s_look (2, 400, 550));
}
END_TEST

// The disk may be nearly full all the time, and the other program may come at any time.
START_TEST (another_program_costs_no_log_for_five_minutes)
{
    const uint64_t free_mb = _i % 2 ? 600 : 60;
    const int64_t start = 1 + _i * 97;
    for (int64_t second = 0; second < start + 290; second++) {
        ck_assert (!s_look (second, 50, second < start ? free_mb : 0));
    }
}
END_TEST

START_TEST (a_node_that_starts_on_a_full_disk_waits_too)
{
    ck_assert (!s_look (1, 300, 0));
    ck_assert (!s_look (600, 300, 0));
    ck_assert (s_look (601, 300, 0));
}
END_TEST

START_TEST (a_lasting_shortage_costs_only_logs_whose_space_helps)
{
    const uint64_t log_mb = _i ? 300 : 5;
    ck_assert (!s_look (1, log_mb, 500));
    ck_assert (!s_look (2, log_mb, 0));
    ck_assert (s_look (700, log_mb, 0) == (_i == 1));
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("space");
    tcase_add_checked_fixture (tcase, s_setup, nullptr);
    tcase_add_test (tcase, logs_that_fill_the_disk_give_way_at_once);
    tcase_add_loop_test (tcase, another_program_costs_no_log_for_five_minutes, 0, 16);
    tcase_add_test (tcase, a_node_that_starts_on_a_full_disk_waits_too);
    tcase_add_loop_test (tcase, a_lasting_shortage_costs_only_logs_whose_space_helps, 0, 2);
    Suite *suite = suite_create ("backup_space");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
