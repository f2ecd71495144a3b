#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_random.h"
#include "dtkv/etcd/store/etcd_key.h"
#include "tests/run_suite.h"

static int s_compare (const uint8_t *a, size_t a_bytes, const uint8_t *b, size_t b_bytes)
{
    size_t common = a_bytes < b_bytes ? a_bytes : b_bytes;
    int order = common > 0 ? memcmp (a, b, common) : 0;
    return order ? order : (a_bytes > b_bytes) - (a_bytes < b_bytes);
}

static int s_sign (int number)
{
    return (number > 0) - (number < 0);
}

// Mostly bytes that mean something to the encoding.
static size_t s_draw (dt_random_t *random, uint8_t *key)
{
    static const uint8_t special[] = {'-', '.', '/', ',', '|', '}', '~', 0x7f, 0x80, 0xff, 0, 'a'};
    size_t bytes = (size_t) dt_random_below (random, 7);
    for (size_t i = 0; i < bytes; i++) {
        key[i] = dt_random_chance (random, 9, 10)
                     ? special[dt_random_below (random, sizeof special)]
                     : (uint8_t) dt_random_below (random, 256);
    }
    return bytes;
}

START_TEST (names_are_as_the_header_shows_them)
{
    static const char *const pairs[][2] = {
        {"/app/db-1", "/app/db-1"},
        {"10.0.0.1", "10-~0-~0-~1"},
        {"a-~b", "a-}~b"},
        {"a-\xc3\xa9", "a-}\xc3\xa9"},
        {"-", "-"},
        {"--.", "---~"},
        {"", ""},
    };
    dt_buffer_t name = {0};
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        dt_buffer_clear (&name);
        etcd_key_encode (&name, pairs[i][0], strlen (pairs[i][0]));
        ck_assert_uint_eq (name.bytes, strlen (pairs[i][1]));
        ck_assert_int_eq (memcmp (name.data, pairs[i][1], name.bytes), 0);
    }
    dt_buffer_deinit (&name);
}
END_TEST

START_TEST (names_keep_keys_order_and_prefixes)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    dt_buffer_t names[2] = {0};
    dt_buffer_t back = {0};
    dt_buffer_reserve (&names[0], 1);
    dt_buffer_reserve (&names[1], 1);
    for (int turn = 0; turn < 20000; turn++) {
        uint8_t keys[2][8];
        size_t bytes[2];
        for (int i = 0; i < 2; i++) {
            bytes[i] = s_draw (&random, keys[i]);
            dt_buffer_clear (&names[i]);
            etcd_key_encode (&names[i], keys[i], bytes[i]);
            ck_assert_ptr_null (memchr (names[i].data, '.', names[i].bytes));
            dt_buffer_clear (&back);
            dt_buffer_append (&back, names[i].data, names[i].bytes);
            ck_assert (etcd_key_decode (back.data, &back.bytes));
            ck_assert_int_eq (s_compare (back.data, back.bytes, keys[i], bytes[i]), 0);
        }
        int order = s_compare (keys[0], bytes[0], keys[1], bytes[1]);
        int names_order = s_compare (names[0].data, names[0].bytes, names[1].data, names[1].bytes);
        ck_assert_int_eq (s_sign (order), s_sign (names_order));
        bool prefix = bytes[0] <= bytes[1] && memcmp (keys[0], keys[1], bytes[0]) == 0;
        bool names_prefix = names[0].bytes <= names[1].bytes &&
                            memcmp (names[0].data, names[1].data, names[0].bytes) == 0;
        ck_assert (!prefix || names_prefix);
    }
    dt_buffer_deinit (&names[0]);
    dt_buffer_deinit (&names[1]);
    dt_buffer_deinit (&back);
}
END_TEST

// Whatever is decoded is encoded to the same name: no key shows up under two.
START_TEST (a_name_that_no_key_has_is_no_key)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i + 100);
    dt_buffer_t key = {0};
    dt_buffer_t name = {0};
    int refused = 0;
    for (int turn = 0; turn < 20000; turn++) {
        uint8_t any[8];
        size_t bytes = s_draw (&random, any);
        dt_buffer_clear (&key);
        dt_buffer_clear (&name);
        dt_buffer_append (&key, any, bytes);
        if (!etcd_key_decode (key.data, &key.bytes)) {
            ck_assert_int_eq (s_compare (key.data, key.bytes, any, bytes), 0);
            refused++;
            continue;
        }
        etcd_key_encode (&name, key.data, key.bytes);
        ck_assert_int_eq (s_compare (name.data, name.bytes, any, bytes), 0);
    }
    ck_assert_int_gt (refused, 100);
    dt_buffer_deinit (&key);
    dt_buffer_deinit (&name);
}
END_TEST

START_TEST (an_end_of_a_zero_byte_is_no_end)
{
    ck_assert_int_eq (etcd_key_span ("", 0), ETCD_KEY_ONE);
    ck_assert_int_eq (etcd_key_span ("\0", 1), ETCD_KEY_TO_END);
    ck_assert_int_eq (etcd_key_span ("\0a", 2), ETCD_KEY_BOUNDS);
    ck_assert_int_eq (etcd_key_span ("b", 1), ETCD_KEY_BOUNDS);
}
END_TEST

int main (void)
{
    TCase *tests = tcase_create ("key");
    tcase_add_test (tests, names_are_as_the_header_shows_them);
    tcase_add_loop_test (tests, names_keep_keys_order_and_prefixes, 0, 4);
    tcase_add_loop_test (tests, a_name_that_no_key_has_is_no_key, 0, 4);
    tcase_add_test (tests, an_end_of_a_zero_byte_is_no_end);
    Suite *suite = suite_create ("etcd_key");
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
