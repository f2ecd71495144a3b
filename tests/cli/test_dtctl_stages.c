// Where the time of a request went, as people see it.

#include <check.h>

#include "dtkv/cli/cluster/dtctl_stages.h"
#include "tests/run_suite.h"

static void s_check_told (protocol_stages_t stages, const char *expected)
{
    dt_buffer_t text = {0};
    dtctl_stages_tell (&text, &stages);
    dt_buffer_append (&text, "", 1);
    ck_assert_str_eq ((char *) text.data, expected);
    dt_buffer_deinit (&text);
}

static const protocol_stages_t s_write = {
    .taken_us = 1000, .durable_us = 3000, .agreed_us = 9000, .agreed_by = 2, .answered_us = 10000};

START_TEST (each_bar_begins_where_the_one_above_ends)
{
    protocol_latency_t latency = protocol_latency_of_node (&s_write);
    latency.us[PROTOCOL_STAGE_CONNECT] = 2000;
    latency.us[PROTOCOL_STAGE_LEADER] = 5000;
    latency.us[PROTOCOL_STAGE_NETWORK] = 3000;
    dt_buffer_t text = {0};
    dtctl_stages_draw (&text, "put", &latency);
    dt_buffer_append (&text, "", 1);
    ck_assert_str_eq ((char *) text.data,
                      "put took 20.00 ms\n"
                      "connect       2.00 ms  |====                                    |\n"
                      "leader        5.00 ms  |    ==========                          |\n"
                      "network       3.00 ms  |              ======                    |\n"
                      "queue         1.00 ms  |                    ==                  |\n"
                      "disk          2.00 ms  |                      ====              |\n"
                      "quorum        6.00 ms  |                          ============  |"
                      "  node 2 was the last\n"
                      "apply         1.00 ms  |                                      ==|\n");
    dt_buffer_deinit (&text);
    s_check_told (s_write, "queue 1.00, disk 2.00, quorum 6.00 (node 2), apply 1.00");
}
END_TEST

START_TEST (stages_that_there_were_not_are_left_out)
{
    dt_buffer_t text = {0};
    dtctl_stages_draw (&text, "get", &(protocol_latency_t){0});
    dt_buffer_append (&text, "", 1);
    ck_assert_str_eq ((char *) text.data, "get took 0.00 ms\n");
    dt_buffer_deinit (&text);
    s_check_told ((protocol_stages_t){.taken_us = 50, .answered_us = 300},
                  "queue 0.05, apply 0.25");
}
END_TEST

START_TEST (a_refused_request_is_charged_to_what_it_waited_for)
{
    protocol_stages_t stages = {.taken_us = 1000, .abandoned_us = 9000, .answered_us = 9000};
    s_check_told (stages, "queue 1.00, quorum 8.00");
    stages.leaderless_us = 5000;
    s_check_told (stages, "queue 1.00, quorum 3.00, leader 5.00");
    stages.is_unwritten = true;
    s_check_told (stages, "queue 1.00, disk 8.00");
}
END_TEST

START_TEST (the_stages_add_up_whatever_a_node_reports)
{
    static const uint64_t values[] = {0, 3, 7, UINT64_MAX};
    for (unsigned pick = 0; pick < 1U << 13; pick++) {
        const protocol_stages_t stages = {.taken_us = values[pick & 3],
                                          .durable_us = values[pick >> 2 & 3],
                                          .agreed_us = values[pick >> 4 & 3],
                                          .answered_us = values[pick >> 6 & 3],
                                          .leaderless_us = values[pick >> 8 & 3],
                                          .abandoned_us = values[pick >> 10 & 3],
                                          .is_unwritten = pick >> 12};
        const protocol_latency_t latency = protocol_latency_of_node (&stages);
        ck_assert_uint_eq (protocol_latency_total_us (&latency), stages.answered_us);
        for (protocol_stage_t stage = 0; stage < PROTOCOL_STAGE_COUNT; stage++) {
            ck_assert_uint_le (latency.us[stage], stages.answered_us);
        }
    }
}
END_TEST

START_TEST (a_wait_at_a_node_of_0_2_0_is_not_called_apply)
{
    static const uint8_t refused[] = {0x95, 10, 0, 0, 0, 110};
    msgpack_cursor_t cursor;
    protocol_stages_t stages;
    msgpack_cursor_init (&cursor, refused, sizeof refused);
    protocol_stages_read (&cursor, &stages);
    ck_assert (msgpack_cursor_finished (&cursor));
    s_check_told (stages, "queue 0.01, quorum 0.10");
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("stages");
    tcase_add_test (tcase, each_bar_begins_where_the_one_above_ends);
    tcase_add_test (tcase, stages_that_there_were_not_are_left_out);
    tcase_add_test (tcase, a_refused_request_is_charged_to_what_it_waited_for);
    tcase_add_test (tcase, the_stages_add_up_whatever_a_node_reports);
    tcase_add_test (tcase, a_wait_at_a_node_of_0_2_0_is_not_called_apply);
    Suite *suite = suite_create ("dtctl_stages");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
