// Where the time of a request went, as people see it.

#include <check.h>

#include "dtkv/cli/cluster/dtctl_stages.h"
#include "tests/run_suite.h"

START_TEST (a_write_shows_disk_and_quorum_side_by_side)
{
    dt_buffer_t text = {0};
    dtctl_stages_draw (&text, "put", &(dt_stages_t){1000, 3000, 9000, 2, 10000}, 12500);
    dt_buffer_append (&text, "", 1);
    ck_assert_str_eq ((char *) text.data,
                      "put took 12.50 ms\n"
                      "queue         1.00 ms  |====                                    |\n"
                      "disk          2.00 ms  |    ========                            |\n"
                      "quorum        8.00 ms  |    ================================    |"
                      "  node 2 was the last\n"
                      "apply         1.00 ms  |                                    ====|\n"
                      "outside       2.50 ms\n");
    dt_buffer_clear (&text);
    dtctl_stages_tell (&text, &(dt_stages_t){1000, 3000, 9000, 2, 10000});
    dt_buffer_append (&text, "", 1);
    ck_assert_str_eq ((char *) text.data,
                      "queue 1.00, disk 2.00, quorum 8.00 (node 2), apply 1.00");
    dt_buffer_deinit (&text);
}
END_TEST

START_TEST (stages_that_there_were_not_are_left_out)
{
    dt_buffer_t text = {0};
    dtctl_stages_draw (&text, "get", &(dt_stages_t){0}, 0);
    dt_buffer_append (&text, "", 1);
    ck_assert_str_eq ((char *) text.data, "get took 0.00 ms\noutside       0.00 ms\n");
    dt_buffer_clear (&text);
    dtctl_stages_tell (&text, &(dt_stages_t){.taken_us = 50, .answered_us = 300});
    dt_buffer_append (&text, "", 1);
    ck_assert_str_eq ((char *) text.data, "queue 0.05, apply 0.25");
    dt_buffer_deinit (&text);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("stages");
    tcase_add_test (tcase, a_write_shows_disk_and_quorum_side_by_side);
    tcase_add_test (tcase, stages_that_there_were_not_are_left_out);
    Suite *suite = suite_create ("dtctl_stages");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
