// Moments as people type them, in a zone with summer time.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_moment_posix.h"
#include "tests/run_suite.h"

#define WINTER "2027-01-06T13:30:00Z"

typedef struct {
    const char *now, *text, *expected;
    bool is_remote;
} s_case_t;

static const s_case_t s_accepted[] = {
    {WINTER, "14:02", .expected = "2027-01-06T14:02:00.000+01:00"},
    {WINTER, "9:02:30.5", .expected = "2027-01-06T09:02:30.500+01:00"},
    {WINTER, "2026-07-01 14:02", .expected = "2026-07-01T14:02:00.000+02:00"},
    {WINTER, "2027-01-06t08:02:00.123456z", .expected = "2027-01-06T09:02:00.123+01:00"},
    {WINTER, "2027-01-06T08:02:00-03:30", "2027-01-06T12:32:00.000+01:00", true},
    {WINTER, "1h20m ago", "2027-01-06T13:10:00.000+01:00", true},
    {WINTER, "2026-10-25 03:00", .expected = "2026-10-25T03:00:00.000+01:00"},
    {WINTER, "2026-10-25 01:59", .expected = "2026-10-25T01:59:00.000+02:00"},
    {"2027-01-05T23:10:00Z", "00:05", .expected = "2027-01-06T00:05:00.000+01:00"},
};

static const s_case_t s_refused[] = {
    {WINTER, "2026-10-25 02:30",
     .expected = "2026-10-25T02:30:00.000+02:00 or 2026-10-25T02:30:00.000+01:00"},
    {"2026-10-25T12:00:00Z", "02:30", .expected = "ambiguous"},
    {WINTER, "2026-03-29 02:30", .expected = "does not exist"},
    {"2027-01-05T23:10:00Z", "23:50", .expected = "write '2027-01-05 23:50:00'"},
    {WINTER, "2027-01-06T13:30:00.001Z", .expected = "in the future"},
    {WINTER, "14:02", "date and its zone", true},
    {WINTER, "2027-01-06 14:02", "date and its zone", true},
    {WINTER, "12:02Z", .expected = "date and its zone"},
    {WINTER, "2027-01-05", .expected = "time of day"},
    {WINTER, "20m", .expected = "'20m ago'"},
    {WINTER, "20 ago", .expected = "expected"},
    {WINTER, "1402", .expected = "expected"},
    {WINTER, "2:02 pm", .expected = "expected"},
    {WINTER, "2026-02-30 10:00", .expected = "expected"},
    {WINTER, "2026-02-03T10:00:00+99:00", .expected = "expected"},
    {WINTER, "2026-02-03T10:00:61Z", .expected = "expected"},
    {WINTER, "", .expected = "expected"},
    {WINTER, "99999d ago", .expected = "1970"},
};

static bool s_parse (const s_case_t *given, dt_moment_t *moment)
{
    uint64_t now_ms;
    ck_assert (dt_moment_parse_utc (given->now, &now_ms));
    return dt_moment_parse (given->text, now_ms, given->is_remote, moment);
}

START_TEST (a_time_names_one_moment)
{
    dt_moment_t moment;
    uint64_t time_ms;
    ck_assert_msg (s_parse (&s_accepted[_i], &moment), "%s", moment.text);
    ck_assert_str_eq (moment.text, s_accepted[_i].expected);
    ck_assert (dt_moment_parse_utc (moment.text, &time_ms));
    ck_assert_uint_eq (moment.time_ms, time_ms);
}
END_TEST

START_TEST (a_refusal_names_its_cause)
{
    dt_moment_t moment;
    ck_assert (!s_parse (&s_refused[_i], &moment));
    ck_assert_msg (strstr (moment.text, s_refused[_i].expected), "%s", moment.text);
}
END_TEST

int main (void)
{
    (void) setenv ("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    Suite *suite = suite_create ("moment");
    TCase *tcase = tcase_create ("parse");
    tcase_add_loop_test (tcase, a_time_names_one_moment, 0, sizeof s_accepted / sizeof *s_accepted);
    tcase_add_loop_test (tcase, a_refusal_names_its_cause, 0, sizeof s_refused / sizeof *s_refused);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
