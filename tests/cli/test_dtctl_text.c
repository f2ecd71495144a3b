#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_base64.h"
#include "base/dt_error.h"
#include "base/dt_quantity.h"
#include "base/dt_text.h"
#include "dtkv/cli/text/dtctl_msgpack.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "tests/run_suite.h"

typedef void (s_append_fn) (dt_buffer_t *out, const void *data, size_t bytes);

static void s_expect (s_append_fn *append, const char *data, size_t bytes, const char *text)
{
    dt_buffer_t out = {0};
    append (&out, data, bytes);
    dt_buffer_append (&out, "", 1);
    ck_assert_str_eq ((char *) out.data, text);
    dt_buffer_deinit (&out);
}

START_TEST (utf8_is_told_from_what_only_looks_like_it)
{
    static const char *const good[] = {"",
                                       "abc",
                                       "\xc3\xa9",
                                       "\xe2\x82\xac",
                                       "\xf0\x9f\x99\x82",
                                       "\xed\x9f\xbf",
                                       "\xf4\x8f\xbf\xbf"};
    static const char *const bad[] = {"\x80",         "\xc3",         "\xc0\xaf",
                                      "\xe0\x80\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80",
                                      "\xff",         "a\xc3(",       "\xf0\x8f\xbf\xbf"};
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        ck_assert (dt_utf8_is_valid (good[i], strlen (good[i])));
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        ck_assert (!dt_utf8_is_valid (bad[i], strlen (bad[i])));
    }
}
END_TEST

// Version 0.2.0 accepted these in the names of principals, and its logs must replay the same way.
START_TEST (the_lenient_check_accepts_surrogates_and_long_overlong_forms)
{
    ck_assert_uint_eq (dt_utf8_lenient_length ((const uint8_t *) "\xed\xa0\x80", 3), 3);
    ck_assert_uint_eq (dt_utf8_lenient_length ((const uint8_t *) "\xe0\x80\xaf", 3), 3);
    ck_assert_uint_eq (dt_utf8_lenient_length ((const uint8_t *) "\xf4\x90\x80\x80", 4), 4);
    ck_assert_uint_eq (dt_utf8_lenient_length ((const uint8_t *) "\xc0\xaf", 2), 0);
    ck_assert_uint_eq (dt_utf8_lenient_length ((const uint8_t *) "\xe2\x82\xac", 2), 0);
}
END_TEST

START_TEST (escaped_bytes_stay_on_one_line_and_cannot_steer_a_terminal)
{
    s_expect (dtctl_text_escape, "a\n\r\t\\\"", 6, "a\\n\\r\\t\\\\\"");
    s_expect (dtctl_text_escape, "\0\x1b[31m\x7f", 7, "\\x00\\x1b[31m\\x7f");
    s_expect (dtctl_text_escape, "\xc3\xa9\xff\xc2\x9b", 5, "\xc3\xa9\\xff\\xc2\\x9b");
    s_expect (dtctl_text_quote, "a\"b", 3, "\"a\\\"b\"");
}
END_TEST

START_TEST (base64_gives_the_vectors_of_its_rfc)
{
    static const char *const expected[] = {"",         "Zg==",     "Zm8=",    "Zm9v",
                                           "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
    for (size_t bytes = 0; bytes <= 6; bytes++) {
        s_expect (dt_base64_write, "foobar", bytes, expected[bytes]);
    }
}
END_TEST

START_TEST (hex_gives_two_digits_for_each_byte)
{
    s_expect (dtctl_text_hex, "\0\x0f\xa0\xff", 4, "000fa0ff");
}
END_TEST

START_TEST (json_strings_escape_what_json_wants_escaped)
{
    s_expect (dtctl_text_json, "a\"\\\n\x01\x7f\xc3\xa9", 8,
              "\"a\\\"\\\\\\u000a\\u0001\\u007f\xc3\xa9\"");
}
END_TEST

START_TEST (times_are_civil_dates_across_leap_years)
{
    static const struct {
        uint64_t time_ms;
        const char *text;
    } cases[] = {
        {0, "-"},
        {1, "1970-01-01T00:00:00.001Z"},
        {951782400000, "2000-02-29T00:00:00.000Z"},
        {951868799999, "2000-02-29T23:59:59.999Z"},
        {1709251199123, "2024-02-29T23:59:59.123Z"},
        {1735689599000, "2024-12-31T23:59:59.000Z"},
        {4107542400000, "2100-03-01T00:00:00.000Z"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        dt_buffer_t out = {0};
        dtctl_text_time (&out, cases[i].time_ms);
        dt_buffer_append (&out, "", 1);
        ck_assert_str_eq ((char *) out.data, cases[i].text);
        dt_buffer_deinit (&out);
    }
}
END_TEST

START_TEST (durations_are_in_seconds_unless_they_have_units)
{
    static const struct {
        const char *text;
        uint64_t duration_ms;
    } good[] = {{"0", 0},       {"500ms", 500},  {"5s", 5000},     {"1.5s", 1500},
                {"2m", 120000}, {"1h", 3600000}, {"1d", 86400000}, {"0.001s", 1},
                {"5", 5000},    {"0.25", 250},   {"1m30s", 90000}, {"1h0m1s500ms", 3601500}};
    static const char *const bad[] = {"",
                                      "30s1m",
                                      "1m1m",
                                      "1m30",
                                      "5.",
                                      "1.5.2",
                                      "s",
                                      "-5s",
                                      "5 s",
                                      "5S",
                                      "1.s",
                                      ".5s",
                                      "1.0000001s",
                                      "99999999999999999999s",
                                      "20000000000000000d",
                                      "1e3s",
                                      "0x5s"};
    uint64_t value;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        ck_assert_int_eq (dt_quantity_duration (good[i].text, &value), 0);
        ck_assert_uint_eq (value, good[i].duration_ms);
    }
    value = 77;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        ck_assert_msg (dt_quantity_duration (bad[i], &value) == DT_ERR_INVALID, "%s", bad[i]);
    }
    ck_assert_uint_eq (value, 77);
}
END_TEST

START_TEST (sizes_know_binary_and_decimal_units)
{
    uint64_t value;
    ck_assert_int_eq (dt_quantity_size ("17", &value), 0);
    ck_assert_uint_eq (value, 17);
    ck_assert_int_eq (dt_quantity_size ("64KiB", &value), 0);
    ck_assert_uint_eq (value, 65536);
    ck_assert_int_eq (dt_quantity_size ("1.5MiB", &value), 0);
    ck_assert_uint_eq (value, 1572864);
    ck_assert_int_eq (dt_quantity_size ("10MB", &value), 0);
    ck_assert_uint_eq (value, 10000000);
    static const char *const gibibytes[] = {"1GiB",  "1G",     "1g",      "1Gi",
                                            "1024M", "1024Mi", "1048576k"};
    for (size_t i = 0; i < sizeof gibibytes / sizeof gibibytes[0]; i++) {
        ck_assert_int_eq (dt_quantity_size (gibibytes[i], &value), 0);
        ck_assert_uint_eq (value, 1ull << 30);
    }
    ck_assert_int_eq (dt_quantity_size ("5mib", &value), DT_ERR_INVALID);
    ck_assert_int_eq (dt_quantity_size ("18446744073709551615KiB", &value), DT_ERR_INVALID);
}
END_TEST

START_TEST (durations_are_printed_as_they_are_typed)
{
    static const struct {
        uint64_t ms;
        const char *text;
        uint64_t read_ms;
    } cases[] = {
        {0, "0ms", 0},
        {999, "999ms", 999},
        {1000, "1s", 1000},
        {29570, "29.5s", 29500},
        {60000, "1m", 60000},
        {312999, "5m12s", 312000},
        {3600000, "1h", 3600000},
        {7500000, "2h5m", 7500000},
        {273700000, "3d4h", 273600000},
        {3153600000000, "36500d", 3153600000000},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        dt_buffer_t out = {0};
        uint64_t read_ms = 0;
        dtctl_text_duration (&out, cases[i].ms);
        dt_buffer_append (&out, "", 1);
        ck_assert_str_eq ((const char *) out.data, cases[i].text);
        ck_assert_int_eq (dt_quantity_duration (cases[i].text, &read_ms), 0);
        ck_assert_uint_eq (read_ms, cases[i].read_ms);
        dt_buffer_deinit (&out);
    }
}
END_TEST

START_TEST (numbers_hold_their_maximum)
{
    uint64_t value;
    ck_assert_int_eq (dtctl_parse_number ("18446744073709551615", UINT64_MAX, &value), 0);
    ck_assert_uint_eq (value, UINT64_MAX);
    ck_assert_int_eq (dtctl_parse_number ("18446744073709551616", UINT64_MAX, &value),
                      DT_ERR_INVALID);
    ck_assert_int_eq (dtctl_parse_number ("7", 7, &value), 0);
    ck_assert_int_eq (dtctl_parse_number ("8", 7, &value), DT_ERR_INVALID);
    ck_assert_int_eq (dtctl_parse_number ("5", 0, &value), DT_ERR_INVALID);
    ck_assert_int_eq (dtctl_parse_number ("7 ", 9, &value), DT_ERR_INVALID);
}
END_TEST

START_TEST (guards_are_read_one_by_one_and_paths_may_hold_their_marks)
{
    const char *text = "jobs=1,a=b,c=7x=22,last=18446744073709551615";
    static const char *const paths[] = {"jobs", "a=b,c=7x", "last"};
    static const uint64_t tokens[] = {1, 22, UINT64_MAX};
    dt_bytes_t path;
    uint64_t token;
    for (size_t i = 0; i < 3; i++) {
        ck_assert_int_eq (dtctl_parse_guard (&text, &path, &token), 0);
        ck_assert_uint_eq (path.bytes, strlen (paths[i]));
        ck_assert_mem_eq (path.data, paths[i], path.bytes);
        ck_assert_uint_eq (token, tokens[i]);
    }
    ck_assert_str_eq (text, "");
    static const char *const bad[] = {
        "", "jobs", "=1", "jobs=", "jobs=-1", "jobs=1x", "jobs=18446744073709551616"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        text = bad[i];
        ck_assert_msg (dtctl_parse_guard (&text, &path, &token) == DT_ERR_INVALID, "%s", bad[i]);
    }
}
END_TEST

START_TEST (msgpack_of_every_kind_becomes_json)
{
    static const struct {
        const char *data;
        size_t bytes;
        const char *json;
    } cases[] = {
        {"\xc0", 1, "null"},
        {"\xc3", 1, "true"},
        {"\x07", 1, "7"},
        {"\xff", 1, "-1"},
        {"\xd0\x80", 2, "-128"},
        {"\xd1\xff\x00", 3, "-256"},
        {"\xd3\x7f\xff\xff\xff\xff\xff\xff\xff", 9, "\"9223372036854775807\""},
        {"\xd3\x80\x00\x00\x00\x00\x00\x00\x00", 9, "\"-9223372036854775808\""},
        {"\xcf\x00\x20\x00\x00\x00\x00\x00\x00", 9, "9007199254740992"},
        {"\xcf\x00\x20\x00\x00\x00\x00\x00\x01", 9, "\"9007199254740993\""},
        {"\xd3\xff\xe0\x00\x00\x00\x00\x00\x00", 9, "-9007199254740992"},
        {"\xd3\xff\xdf\xff\xff\xff\xff\xff\xff", 9, "\"-9007199254740993\""},
        {"\xca\x3f\xc0\x00\x00", 5, "1.5"},
        {"\xcb\x3f\xf8\x00\x00\x00\x00\x00\x00", 9, "1.5"},
        {"\xcb\x7f\xf0\x00\x00\x00\x00\x00\x00", 9, "null"},
        {"\xa2hi", 3, "\"hi\""},
        {"\xc4\x01\xff", 3, "\"\\\\xff\""},
        {"\x92\x01\xa1x", 4, "[1,\"x\"]"},
        {"\x82\xa1"
         "a\x01\x02\x90",
         6, "{\"a\":1,\"2\":[]}"},
        {"\x92\x01", 2, "null"}, // cut off
        {"\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x01", 11, "[[[[[[[[[[1]]]]]]]]]]"},
        {"\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x91\x01", 12, "null"}, // deeper than a reply
        {"", 0, "null"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        s_expect (dtctl_msgpack_json, cases[i].data, cases[i].bytes, cases[i].json);
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("text");
    tcase_add_test (tcase, utf8_is_told_from_what_only_looks_like_it);
    tcase_add_test (tcase, the_lenient_check_accepts_surrogates_and_long_overlong_forms);
    tcase_add_test (tcase, escaped_bytes_stay_on_one_line_and_cannot_steer_a_terminal);
    tcase_add_test (tcase, base64_gives_the_vectors_of_its_rfc);
    tcase_add_test (tcase, hex_gives_two_digits_for_each_byte);
    tcase_add_test (tcase, json_strings_escape_what_json_wants_escaped);
    tcase_add_test (tcase, times_are_civil_dates_across_leap_years);
    tcase_add_test (tcase, durations_are_in_seconds_unless_they_have_units);
    tcase_add_test (tcase, sizes_know_binary_and_decimal_units);
    tcase_add_test (tcase, durations_are_printed_as_they_are_typed);
    tcase_add_test (tcase, numbers_hold_their_maximum);
    tcase_add_test (tcase, guards_are_read_one_by_one_and_paths_may_hold_their_marks);
    tcase_add_test (tcase, msgpack_of_every_kind_becomes_json);
    Suite *suite = suite_create ("dtctl_text");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
