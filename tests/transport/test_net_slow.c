// Where the time of requests went: what is kept of the slowest, which path names one, and how
// durations of many requests travel.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "tests/run_suite.h"
#include "transport/net/net_answered.h"
#include "transport/net/net_slow.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

#define MINUTE (60 * INT64_C (1000000000))

static void s_add (net_slow_t *slow, uint64_t took_us, int64_t now_ns)
{
    net_slow_add (slow, &(protocol_slow_t){.stages = {.answered_us = took_us}}, now_ns);
}

// How long those took that are told now, the first ones.
static uint32_t s_told (const net_slow_t *slow, int64_t now_ns, uint64_t items_max, uint64_t *took,
                        uint32_t room)
{
    dt_buffer_t body = {0};
    msgpack_cursor_t cursor;
    protocol_slow_t item;
    net_slow_write (slow, now_ns, items_max, &body);
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    uint32_t count = msgpack_cursor_array (&cursor);
    for (uint32_t i = 0; i < count; i++) {
        protocol_slow_read (&cursor, &item);
        if (i < room) {
            took[i] = item.stages.answered_us;
        }
    }
    ck_assert (msgpack_cursor_finished (&cursor));
    dt_buffer_deinit (&body);
    return count;
}

START_TEST (each_minute_keeps_its_slowest)
{
    net_slow_t slow = {0};
    uint64_t took[2 * NET_SLOW_KEPT];
    ck_assert_uint_eq (s_told (&slow, MINUTE, UINT64_MAX, took, 0), 0);
    for (uint64_t i = 1; i <= 100; i++) {
        s_add (&slow, i * 7 % 101, 5 * MINUTE + (int64_t) i);
    }
    ck_assert_int_ge (net_slow_worth_ns (&slow, 5 * MINUTE + 200), 91000);
    ck_assert_int_eq (net_slow_worth_ns (&slow, 6 * MINUTE), 0);
    s_add (&slow, 1, 6 * MINUTE); // nothing slower happened in this minute
    ck_assert_uint_eq (s_told (&slow, 6 * MINUTE, UINT64_MAX, took, 11), NET_SLOW_KEPT + 1);
    for (uint64_t i = 0; i < NET_SLOW_KEPT; i++) {
        ck_assert_uint_eq (took[i], 100 - i);
    }
    ck_assert_uint_eq (took[NET_SLOW_KEPT], 1);
    ck_assert_uint_eq (s_told (&slow, 6 * MINUTE, 3, took, 3), 3);
    ck_assert_uint_eq (s_told (&slow, 65 * MINUTE, UINT64_MAX, took, 1), 1); // an hour ago
    s_add (&slow, 5, 66 * MINUTE);
    ck_assert_uint_eq (s_told (&slow, 66 * MINUTE, UINT64_MAX, took, 1), 1);
    ck_assert_uint_eq (took[0], 5);
    net_slow_deinit (&slow);
}
END_TEST

static const char *s_path_of (uint32_t operation, const char *body, size_t bytes)
{
    static char path[PROTOCOL_SLOW_PATH_BYTES + 1];
    protocol_slow_t slow = {0};
    protocol_slow_take_path (&slow, operation, (const uint8_t *) body, bytes);
    memcpy (path, slow.path, slow.path_bytes);
    path[slow.path_bytes] = 0;
    return path;
}
#define PATH_OF(operation, body) s_path_of (operation, body, sizeof (body) - 1)

START_TEST (only_paths_are_told_and_no_values)
{
    ck_assert_str_eq (PATH_OF (PROTOCOL_PUT, "\x92\xc4\x03key\xc4\x05value"), "key");
    ck_assert_str_eq (PATH_OF (PROTOCOL_BATCH_GET, "\x91\x92\xc4\x01"
                                                   "a\xc4\x01"
                                                   "b"),
                      "a");
    ck_assert_str_eq (PATH_OF (PROTOCOL_BATCH_PUT, "\x91\x91\x92\xc4\x01"
                                                   "a\xc4\x05value"),
                      "a");
    ck_assert_str_eq (PATH_OF (PROTOCOL_MOVE, "\x92\xc4\x01"
                                              "a\xc4\x01"
                                              "b"),
                      "a");
    ck_assert_str_eq (PATH_OF (PROTOCOL_GUARDED, "\x93\x91\x92\xc4\x04lock\x07\x06\x90"), "lock");
    ck_assert_str_eq (PATH_OF (PROTOCOL_COMMAND, "\x92\x01\xc4\x05value"), "");
    ck_assert_str_eq (PATH_OF (PROTOCOL_TRANSACTION, "\x92\x91\x93\x04\xc4\x01k\xc4\x05value\x90"),
                      "");
    ck_assert_str_eq (PATH_OF (PROTOCOL_BATCH_PUT, "\x91\x90"), "");
    ck_assert_str_eq (PATH_OF (PROTOCOL_PUT, "\x90"), "");
    ck_assert_str_eq (PATH_OF (PROTOCOL_PUT, ""), "");
    ck_assert_str_eq (PATH_OF (0, "\x91\xc4\x01"
                                  "a"),
                      "");
    static char longest[3 + 250] = "\x91\xc4\xfa";
    memset (longest + 3, 'x', sizeof longest - 3);
    ck_assert_uint_eq (strlen (s_path_of (PROTOCOL_GET, longest, sizeof longest)),
                       PROTOCOL_SLOW_PATH_BYTES);
}
END_TEST

START_TEST (operations_that_take_turns_are_counted_together)
{
    net_answered_t answered = {0};
    for (int i = 0; i < 3000; i++) {
        net_answered_add (&answered, 1 + i / 1000, i % 3 ? PROTOCOL_GET : PROTOCOL_LIST);
    }
    net_answered_close (&answered);
    net_answered_close (&answered);
    ck_assert_uint_eq (answered.count, 6);
    uint32_t gets = 0;
    for (uint32_t i = 0; i < answered.count; i++) {
        gets += answered.runs[i].operation == PROTOCOL_GET ? answered.runs[i].count : 0;
    }
    ck_assert_uint_eq (gets, 2000);
    net_answered_deinit (&answered);
}
END_TEST

START_TEST (a_line_of_the_log_tells_the_stages_and_no_path)
{
    dt_buffer_t text = {0};
    protocol_slow_t slow = {.operation = PROTOCOL_PUT,
                            .group = 3,
                            .path = "secret",
                            .path_bytes = 6,
                            .stages = {.taken_us = 100,
                                       .durable_us = 150100,
                                       .agreed_us = 152100,
                                       .agreed_by = 2,
                                       .answered_us = 152300}};
    net_slow_describe (&slow, &text);
    dt_buffer_append (&text, "", 1);
    ck_assert_str_eq ((char *) text.data, "put in group 3 took 152.3 ms: queue 0.1, disk 150.0, "
                                          "quorum 2.0 (node 2), apply 0.2");
    dt_buffer_deinit (&text);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("net_slow");
    tcase_add_test (tcase, each_minute_keeps_its_slowest);
    tcase_add_test (tcase, only_paths_are_told_and_no_values);
    tcase_add_test (tcase, operations_that_take_turns_are_counted_together);
    tcase_add_test (tcase, a_line_of_the_log_tells_the_stages_and_no_path);
    Suite *suite = suite_create ("net_slow");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
