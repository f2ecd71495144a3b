// Timers that repeat, in the store. test_cron.py compares the expressions with another implementation.

#include <check.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_calendar.h"
#include "base/dt_level.h"
#include "dtkv/core/modules/topics/dtkv_schedule_ops.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/server/zones/node_zones.h"
#include "storage/storage_bytes.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"

#define APPLY(operation, code, ...)                                                                \
    ck_assert_int_eq (s_apply (PROTOCOL_##operation, __VA_ARGS__), DTKV_##code)
#define SET(code, cron, zone)                                                                      \
    APPLY (TIMER_SET, code, "['t' 's' [['v']] nil 0 0 '%s' '%s']", cron, zone)
#define EXPECT(time, text) ck_assert_str_eq (s_news_at (time), text)

static kv_fixture_t s_kv;
static size_t s_seen_bytes;

static __attribute__ ((format (printf, 2, 3))) int s_apply (uint16_t operation, const char *format,
                                                            ...)
{
    char body[1024];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    return kv_apply_text (&s_kv, operation, body);
}

static msgpack_slice_t s_slice (const char *text)
{
    return (msgpack_slice_t){(const uint8_t *) text, strlen (text)};
}

// A time in UTC, as 2024-03-31T01:00.
static uint64_t s_ms (const char *time)
{
    char text[DT_CALENDAR_BYTES + 1];
    uint64_t ms;
    snprintf (text, sizeof text, "%.16s:00.000Z", time);
    ck_assert (dt_calendar_read (text, &ms));
    return ms;
}

static void s_restart (void)
{
    dt_buffer_t stream = {0};
    dtkv_store_check (s_kv.store);
    kv_snapshot (s_kv.store, 100, &stream);
    dtkv_store_destroy (&s_kv.store);
    ck_assert_int_eq (kv_restore (&stream, 50, &DTKV_LIMITS_DEFAULT, &s_kv.store), 0);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_CORRECTIONS);
    dt_buffer_deinit (&stream);
}

// Apply a CLOCK entry. Returns the occurrence and missed-since of each new message.
static const char *s_news_at (const char *time)
{
    static char text[TOPIC_BLOCK_BYTES];
    s_kv.context.wall_ms = s_ms (time);
    kv_clock (&s_kv, dtkv_store_cluster_time_ms (s_kv.store) + 60000);
    const topic_tail_t *tail =
        &dtkv_topics_find (dtkv_store_tree (s_kv.store)->topics, (const uint8_t *) "t", 1)->tail;
    int used = 0;
    while (s_seen_bytes < tail->used) {
        const uint8_t *message = tail->block + TOPIC_BLOCK_HEADER_BYTES + s_seen_bytes;
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, message + TOPIC_MESSAGE_HEADER_BYTES,
                             bytes_get_u32 (message));
        s_seen_bytes += TOPIC_MESSAGE_HEADER_BYTES + bytes_get_u32 (message);
        for (uint32_t i = 0, count = msgpack_cursor_array (&cursor); i < count; i++) {
            const msgpack_slice_t part = msgpack_cursor_object (&cursor, 1);
            if (i == 5 || i == 7) {
                used += snprintf (text + used, sizeof text - (size_t) used, "%s%.16s",
                                  i == 7 ? " since "
                                  : used ? ", "
                                         : "",
                                  part.data + 2);
            }
        }
    }
    text[used] = 0;
    return text;
}

static bool s_read_fixed (void *hours, const char *name, int64_t from_s, int64_t to_s,
                          dtkv_zone_t *zone)
{
    (void) name, (void) from_s, (void) to_s;
    *zone = (dtkv_zone_t){1, {{0, *(int *) hours * 3600}}};
    return true;
}

// Act as a leader for which each zone has this offset. False if it proposes nothing.
static bool s_lead (int hours)
{
    const dtkv_tree_t *tree = dtkv_store_tree (s_kv.store);
    tree->topics->zones = (dtkv_zones_t){s_read_fixed, &hours};
    dt_buffer_clear (&s_kv.body);
    dt_buffer_t warning = {0};
    dtkv_schedule_plan_zones (tree, &s_kv.body, &warning);
    ck_assert_uint_eq (warning.bytes, 0);
    tree->topics->zones = (dtkv_zones_t){0};
    const bool proposes = s_kv.body.bytes > 0;
    ck_assert (!proposes || kv_apply (&s_kv, DTKV_ZONE_SET) == DTKV_SUCCESS);
    return proposes;
}

static void s_setup (void)
{
    s_seen_bytes = 0;
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_CORRECTIONS);
    s_kv.context.wall_ms = s_ms ("2030-01-01T00:30");
    APPLY (TOPIC_SET, SUCCESS, "['t' 1 [0 0 0 1]]");
}

static void s_teardown (void)
{
    s_restart ();
    kv_fixture_deinit (&s_kv);
}

START_TEST (setting_a_schedule_again_neither_skips_nor_repeats)
{
    SET (SUCCESS, "@hourly", "");
    EXPECT ("2030-01-01T00:59", "");
    s_kv.context.wall_ms = s_ms ("2030-01-01T01:00") + 1;
    SET (SUCCESS_OVERWRITE, "@hourly", "UTC");
    EXPECT ("2030-01-01T01:00", "2030-01-01T01:00");
    s_kv.context.wall_ms = s_ms ("2030-01-01T00:40"); // The clock has jumped back.
    SET (SUCCESS_OVERWRITE, "@hourly", "");
    s_restart ();
    EXPECT ("2030-01-01T01:00", "");
    s_kv.context.wall_ms = s_ms ("2030-01-01T01:30"); // Another expression starts now.
    SET (SUCCESS_OVERWRITE, "20,40 * * * *", "");
    EXPECT ("2030-01-01T01:39", "");
    APPLY (TRANSACTION, NOT_FOUND,
           "[[] [[TIMER_SET ['t' 's' [['v']] nil 0 0 '@yearly']] [REMOVE ['none']]]]");
    EXPECT ("2030-01-01T01:40", "2030-01-01T01:40");
    APPLY (TIMER_SET, INVALID_VALUE, "['t' 's' nil 1000]");
    ck_assert (dtkv_schedule_is_any (dtkv_store_tree (s_kv.store)));
    APPLY (TIMER_CANCEL, SUCCESS, "['t' 's']");
    ck_assert (!dtkv_schedule_is_any (dtkv_store_tree (s_kv.store))); // Snapshots depend on it.
    EXPECT ("2031-01-01T00:00", "");
}
END_TEST

START_TEST (after_an_outage_one_message_stands_for_the_missed_occurrences)
{
    SET (SUCCESS, "@hourly", "");
    EXPECT ("2030-01-01T01:59", "2030-01-01T01:00");
    EXPECT ("2039-05-06T07:08", "2039-05-06T07:00 since 2030-01-01T02:00");
    EXPECT ("2039-05-06T08:00", "2039-05-06T08:00");
    SET (SUCCESS_OVERWRITE, "* * * * *", "");
    EXPECT ("2039-05-06T08:02", "2039-05-06T08:01, 2039-05-06T08:02");
    EXPECT ("2039-05-06T09:00", "2039-05-06T08:59 since 2039-05-06T08:03, 2039-05-06T09:00");
}
END_TEST

// The leader notices that the clock is back.
static void s_rewind_at (const char *time)
{
    s_kv.context.wall_ms = s_ms (time);
    ck_assert_int_eq (kv_apply_text (&s_kv, DTKV_REWIND, "nil"), DTKV_SUCCESS);
    EXPECT (time, "");
    s_restart ();
}

START_TEST (a_schedule_starts_again_only_if_the_clock_is_back_by_over_three_hours)
{
    SET (SUCCESS, "@hourly", "");
    EXPECT ("2030-06-01T04:10", "2030-06-01T04:00 since 2030-01-01T01:00");
    s_rewind_at ("2030-06-01T01:00");
    EXPECT ("2030-06-01T02:00", "");
    s_rewind_at ("2030-01-01T01:10");
    EXPECT ("2030-01-01T02:00", "2030-01-01T02:00");
    s_rewind_at ("2029-01-01T00:10"); // This time the clock is wrong, and is then corrected.
    SET (SUCCESS_OVERWRITE, "@hourly", "");
    EXPECT ("2030-01-01T02:10", "");
    EXPECT ("2030-01-01T03:00", "2030-01-01T03:00");
}
END_TEST

START_TEST (a_clock_that_is_hours_behind_repeats_no_occurrence)
{
    SET (SUCCESS, "0 */6 * * *", "");
    EXPECT ("2030-01-01T06:00", "2030-01-01T06:00");
    EXPECT ("2030-01-01T12:00", "2030-01-01T12:00");
    s_rewind_at ("2030-01-01T05:00");
    EXPECT ("2030-01-01T06:00", "");
    EXPECT ("2030-01-01T12:00", "");
    EXPECT ("2030-01-01T18:00", "2030-01-01T18:00");
}
END_TEST

START_TEST (a_schedule_waits_while_its_topic_or_a_disk_is_full)
{
    APPLY (TOPIC_SET, SUCCESS_OVERWRITE, "['t' 0 [0 0 1 1 1]]");
    SET (SUCCESS, "@hourly", "");
    EXPECT ("2030-01-01T01:00", "2030-01-01T01:00");
    EXPECT ("2030-01-01T02:00", "");
    EXPECT ("2030-01-01T03:00", "");
    ck_assert_uint_eq (dtkv_store_tree (s_kv.store)->topics->schedule_waits, 2);
    dt_buffer_t warning = {0};
    dtkv_schedule_plan_zones (dtkv_store_tree (s_kv.store), &s_kv.body, &warning);
    ck_assert_ptr_nonnull (memmem (warning.data, warning.bytes, "t.@timers.s waits: ", 19));
    dt_buffer_deinit (&warning);
    ck_assert_uint_eq (dtkv_store_due_ms (s_kv.store),
                       dtkv_store_cluster_time_ms (s_kv.store) + 60000);
    APPLY (TOPIC_SET, SUCCESS_OVERWRITE, "['t' 0 [0 0 9 1 1]]");
    EXPECT ("2030-01-01T03:10", "2030-01-01T03:00 since 2030-01-01T02:00");
    s_kv.context.type = DT_ENTRY_CLOCK;
    s_kv.context.wall_ms = s_ms ("2030-01-01T04:00");
    dt_buffer_clear (&s_kv.body);
    kv_apply (&s_kv, RAFT_CLOCK_DISK_LOW);
    EXPECT ("2030-01-01T05:00", "2030-01-01T05:00 since 2030-01-01T04:00");
}
END_TEST

START_TEST (a_schedule_follows_the_zone_data_of_its_leader)
{
    SET (SUCCESS, "0 9 * * *", "Some/Where");
    s_restart (); // The path that was noted for the leader is lost.
    ck_assert (!s_lead (2));
    EXPECT ("2030-01-01T07:00", "");
    ck_assert (s_lead (2));
    EXPECT ("2030-01-01T07:01", "2030-01-01T07:00");
    ck_assert (s_lead (1)); // Today's nine o'clock comes again.
    EXPECT ("2030-01-01T08:00", "");
    ck_assert (!s_lead (1));
    ck_assert_uint_eq (dtkv_store_wall_due_ms (s_kv.store), s_ms ("2030-01-01T09:00"));
    EXPECT ("2030-01-02T06:00", "");
    ck_assert (s_lead (4)); // Today's nine o'clock has passed.
    EXPECT ("2030-01-02T06:01", "2030-01-02T05:00");
    SET (SUCCESS_OVERWRITE, "0 9 * * *", "Some/Where"); // No leader looks at it from here on.
    EXPECT ("2030-01-03T05:00", "2030-01-03T05:00");
}
END_TEST

static const struct {
    const char *cron, *zone, *times; // The first time is the start. All are in UTC.
} s_changes[] = {
    {"30 2 * * *", "Europe/Berlin", "2024-03-30T02:00 2024-03-31T01:00 2024-04-01T00:30"},
    {"0,30 2,3 * * *", "Europe/Berlin", "2024-03-31T00:00 2024-03-31T01:00 2024-03-31T01:30"},
    {"30 2 * * *", "Europe/Berlin", "2024-10-26T02:00 2024-10-27T00:30 2024-10-28T01:30"},
    {"30 2 * * *", "Europe/Berlin", "2024-10-27T01:10 2024-10-28T01:30"},
    {"30 * * * *", "Europe/Berlin", "2024-03-31T00:00 2024-03-31T00:30 2024-03-31T01:30"},
    {"30 * * * *", "Europe/Berlin", "2024-10-27T00:00 2024-10-27T00:30 2024-10-27T01:30"},
    {"0 6 * * MON", "America/New_York", "2021-11-01T10:00 2021-11-08T11:00 2021-11-15T11:00"},
    {"@daily", "America/Santiago", "2023-09-02T04:00 2023-09-03T04:00 2023-09-04T03:00"},
    {"15 2 * * *", "Australia/Lord_Howe", "2023-09-30T00:00 2023-09-30T15:30 2023-10-01T15:15"},
    {"0 12 * * *", "Pacific/Apia", "2011-12-29T22:00 2011-12-30T10:00 2011-12-30T22:00"},
    // The day rule of Vixie cron, and spellings that croniter reads differently.
    {"0 0 */2 * mon", "Etc/UTC", "2024-01-01T00:00 2024-01-15T00:00 2024-01-29T00:00"},
    {"0 0 29 2 */7", "Etc/UTC", "2088-03-01T00:00 2128-02-29T00:00"},
    {"0 0 ? * Saturday-SUN", "Etc/UTC", "2024-01-01T00:00 2024-01-06T00:00 2024-01-07T00:00"},
    {" 0\t0 30 2 7\n", "Etc/UTC", "2024-01-01T00:00 2024-02-04T00:00"},
};

START_TEST (fixed_times_occur_once_when_the_clocks_change)
{
    dtkv_cron_t cron;
    dtkv_zone_t zone;
    const char *time = s_changes[_i].times;
    ck_assert_int_eq (dtkv_cron_parse (&cron, s_slice (s_changes[_i].cron), NULL), 0);
    ck_assert (dtkv_zone_look_up (&zone, &(dtkv_zones_t){.read = node_zones_read},
                                  s_slice (s_changes[_i].zone), s_ms (time)));
    for (; time[16]; time += 17) {
        ck_assert_int_eq (dtkv_cron_next (&cron, &zone, (int64_t) s_ms (time) / 1000),
                          s_ms (time + 17) / 1000);
    }
}
END_TEST

static const char *const s_refusals[][2] = {
    {"", "but has 0"},
    {"* * * *", "but has 4"},
    {"0 0 0 * * * 2030", "but has 7"},
    {"@reboot", "@hourly"},
    {"60 * * * *", "minute (0 to 59) `60` is out of range"},
    {"* * 0 * *", "day of month (1 to 31) `0` is out of range"},
    {"* * * * 8", "day of week (0 to 7) `8` is out of range"},
    {"* 99999999999 * * *", "hour (0 to 23)"},
    {"* 22-2 * * *", "runs backwards"},
    {"*/90 * * * *", "has a step"},
    {"*/0 * * * *", "has a step"},
    {"1, * * * *", "is not a value"},
    {"* * * janu *", "month (1 to 12) `janu` is not a value"},
    {"* * * * 5#3", "is not a value"},
    {"* * 15W * *", "is not a value"},
    {"0 0 30 2 *", "never comes"},
    {"0 0 31 apr,jun */2", "never comes"},
};

START_TEST (a_bad_expression_is_refused_with_its_cause)
{
    SET (INVALID_VALUE, s_refusals[_i][0], "");
    ck_assert_msg (strstr (dtkv_store_why (s_kv.store), s_refusals[_i][1]), "%s",
                   dtkv_store_why (s_kv.store));
}
END_TEST

START_TEST (a_schedule_needs_a_name_free_headers_a_known_zone_and_its_level)
{
    APPLY (TIMER_SET, CLIENT_REQ_ERROR, "['t' nil [['v']] nil 0 0 '@daily']");
    APPLY (TIMER_SET, CLIENT_REQ_ERROR, "['t' 's' [['v']] nil 5 0 '@daily']");
    APPLY (TIMER_SET, CLIENT_REQ_ERROR, "['t' 's' [['v']] nil]");
    APPLY (TIMER_SET, INVALID_VALUE, "['t' 's' [['v' nil 'occurrence' 'x']] nil 0 0 '@daily']");
    static const char *const unknown[] = {"Mars/Olympus", "Europe", "../zoneinfo/CET", "zone.tab",
                                          "localtime",    "/CET",   "leapseconds"};
    const dtkv_zones_t zones = {.read = node_zones_read};
    for (size_t i = 0; i < sizeof unknown / sizeof *unknown; i++) {
        APPLY (
            TRANSACTION, SUCCESS,
            "[[] [] [[TRANSACTION <[[] [[TIMER_SET ['t' 's' [['v']] nil 0 0 '@daily' '%s']]]]>]]]",
            unknown[i]);
        const msgpack_slice_t body = {s_kv.body.data, s_kv.body.bytes};
        ck_assert_uint_eq (dtkv_schedule_unknown_zone (&zones, PROTOCOL_TRANSACTION, body).bytes,
                           strlen (unknown[i]));
    }
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_TOPICS);
    SET (CLIENT_REQ_ERROR, "@daily", "");
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("schedule");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, setting_a_schedule_again_neither_skips_nor_repeats);
    tcase_add_test (tcase, after_an_outage_one_message_stands_for_the_missed_occurrences);
    tcase_add_test (tcase, a_schedule_starts_again_only_if_the_clock_is_back_by_over_three_hours);
    tcase_add_test (tcase, a_clock_that_is_hours_behind_repeats_no_occurrence);
    tcase_add_test (tcase, a_schedule_waits_while_its_topic_or_a_disk_is_full);
    tcase_add_test (tcase, a_schedule_follows_the_zone_data_of_its_leader);
    tcase_add_loop_test (tcase, fixed_times_occur_once_when_the_clocks_change, 0,
                         sizeof s_changes / sizeof *s_changes);
    tcase_add_loop_test (tcase, a_bad_expression_is_refused_with_its_cause, 0,
                         sizeof s_refusals / sizeof *s_refusals);
    tcase_add_test (tcase, a_schedule_needs_a_name_free_headers_a_known_zone_and_its_level);
    Suite *suite = suite_create ("dtkv_schedule");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
