// The pure parts of automatic compaction: etcd's flags, and the memory of past revisions.

#include <check.h>

#include "dtkv/etcd/store/etcd_retention.h"
#include "dtkv/etcd/store/etcd_timeline.h"
#include "tests/run_suite.h"

START_TEST (a_retention_is_read_as_etcd_reads_it)
{
    static const struct {
        const char *text;
        int64_t ms; // -1: it is refused.
    } ages[] = {
        {"", 0},      {"0", 0},          {"0s", 0},      {"2", 7200000}, {"1h30m", 5400000},
        {".5s", 500}, {"1.5h", 5400000}, {"250ms", 250}, {"7ns", 1},     {"2000us", 2},
        {"1.5", -1},  {"1d", -1},        {"-1h", -1},    {"1h30", -1},   {"h", -1},
        {"1e3s", -1}, {"1 h", -1},       {"1.2.3s", -1}, {".s", -1},     {"9999999999", -1},
    };
    etcd_retention_t retention;
    for (size_t i = 0; i < sizeof ages / sizeof *ages; i++) {
        const bool is_read = etcd_retention_parse_age (&retention, ages[i].text);
        ck_assert_msg ((is_read ? retention.age_ms : -1) == ages[i].ms, "'%s'", ages[i].text);
    }
    ck_assert (etcd_retention_parse_changes (&retention, "1000"));
    ck_assert_uint_eq (retention.changes, 1000);
    ck_assert_int_eq (retention.age_ms, 0);
    ck_assert (!etcd_retention_parse_changes (&retention, "5m"));
    ck_assert (!etcd_retention_parse_changes (&retention, "99999999999999999999"));
}
END_TEST

// Each revision is the time at which it was made.
START_TEST (a_past_revision_is_old_enough_and_not_much_older)
{
    static const int64_t spans_ms[] = {1, 2000, 60000, 3600000};
    const int64_t span_ms = spans_ms[_i], start_ms = 7000, tick_ms = 500;
    etcd_timeline_t timeline = {.span_ms = span_ms};
    etcd_timeline_note (&timeline, 0, 0);
    ck_assert_uint_eq (etcd_timeline_recent_after (&timeline, start_ms), UINT64_MAX);
    for (int64_t now_ms = start_ms; now_ms < 3 * span_ms + 100 * tick_ms; now_ms += tick_ms) {
        etcd_timeline_note (&timeline, now_ms, (uint64_t) now_ms);
        const int64_t past = (int64_t) etcd_timeline_past (&timeline, now_ms);
        const int64_t recent = (int64_t) etcd_timeline_recent_after (&timeline, now_ms);
        const int64_t excess_ms = now_ms - past - span_ms;
        ck_assert_msg (now_ms - start_ms < span_ms
                           ? past == 0 && recent == start_ms
                           : excess_ms >= 0 && excess_ms <= span_ms / 60 + tick_ms &&
                                 recent == past,
                       "at %lld ms", (long long) now_ms);
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("retention");
    tcase_add_test (tcase, a_retention_is_read_as_etcd_reads_it);
    tcase_add_loop_test (tcase, a_past_revision_is_old_enough_and_not_much_older, 0, 4);
    Suite *suite = suite_create ("etcd_retention");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
