// Who is let in by which key: tables, requests of libzmq, and what is logged of refusals.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_random.h"
#include "tests/run_suite.h"
#include "transport/security/zap_refusals.h"
#include "transport/security/zap_rules.h"

static curve_key_t s_key (uint8_t number)
{
    curve_key_t key = {{0}};
    key.bytes[number % CURVE_KEY_BYTES] = number;
    return key;
}

// --- tables --------------------------------------------------------------------------------------

START_TEST (an_empty_table_lets_nobody_in)
{
    key_table_t table = {0};
    curve_key_t key = s_key (1);
    uint64_t number = 77;
    ck_assert_int_eq (key_table_judge (&table, &key, &number), KEY_REFUSED);
    ck_assert_uint_eq (number, 77);
}
END_TEST

START_TEST (a_table_finds_what_was_put_into_it_last)
{
    dt_random_t random;
    dt_random_init_stream (&random, 4711, "keys");
    for (int program = 0; program < 50; program++) {
        uint64_t twin[256] = {0}; // 0: not there
        key_table_t table = {.others = program % 3 ? KEY_LATER : KEY_LET_IN};
        for (int step = 0; step < 300; step++) {
            uint8_t at = (uint8_t) dt_random_below (&random, 256);
            curve_key_t key = s_key (at);
            if (dt_random_below (&random, 2) == 0) {
                twin[at] = 1 + dt_random_below (&random, 1000);
                key_table_put (&table, &key, twin[at]);
            }
            uint64_t number = 0;
            key_verdict_t verdict = key_table_judge (&table, &key, &number);
            bool own = !twin[at] && table.others == KEY_LET_IN;
            uint64_t expected = own ? curve_key_number (key.bytes) : twin[at];
            // One that begins with zeros would pass for nobody, or for the administrator.
            bool passes = own && expected <= 1;
            ck_assert_int_eq (verdict, passes ? KEY_REFUSED : twin[at] ? KEY_LET_IN : table.others);
            ck_assert_uint_eq (number, expected);
        }
        key_table_deinit (&table);
    }
}
END_TEST

START_TEST (nobody_is_let_in_with_the_number_of_another_key)
{
    key_table_t table = {.others = KEY_LET_IN};
    curve_key_t alice = s_key (1);
    curve_key_t other = alice;
    uint64_t number;
    other.bytes[CURVE_KEY_BYTES - 1]++;
    key_table_put (&table, &alice, curve_key_number (alice.bytes));
    ck_assert_int_eq (key_table_judge (&table, &alice, &number), KEY_LET_IN);
    ck_assert_int_eq (key_table_judge (&table, &other, &number), KEY_REFUSED);
    key_table_deinit (&table);
}
END_TEST

START_TEST (a_keyring_knows_both_its_pairs_and_no_third)
{
    curve_keyring_t ring = {.count = 2};
    char text[CURVE_KEY_TEXT_BYTES];
    ring.pairs[0].public_key = s_key (1);
    ring.pairs[1].public_key = s_key (2);
    ring.pairs[1].secret_key = s_key (3);
    for (uint8_t i = 0; i < 5; i++) {
        curve_key_t key = s_key (i);
        ck_assert (curve_keyring_has (&ring, &key) == (i == 1 || i == 2));
    }
    ck_assert_str_eq (curve_key_text (&ring.pairs[0].public_key, text),
                      "0001000000000000000000000000000000000000000000000000000000000000");
    curve_wipe (&ring, sizeof ring);
    ck_assert_uint_eq (ring.pairs[1].secret_key.bytes[3], 0);
}
END_TEST

// --- requests ------------------------------------------------------------------------------------

#define FRAME(text) {(const uint8_t *) (text), sizeof (text) - 1}

static const char s_some_key[] = "0123456789abcdef0123456789abcdef";

static int s_read (zap_request_t *request, const char *domain, const char *address, bool curve)
{
    const zap_frame_t frames[] = {
        FRAME ("1.0"),
        FRAME ("1"),
        {(const uint8_t *) domain, strlen (domain)},
        {(const uint8_t *) address, strlen (address)},
        FRAME (""),
        {(const uint8_t *) (curve ? "CURVE" : "NULL"), curve ? 5 : 4},
        FRAME (s_some_key),
    };
    return zap_request_read (request, frames, curve ? 7 : 6);
}

START_TEST (requests_that_are_none_are_refused)
{
    static const zap_frame_t good[] = {FRAME ("1.0"),     FRAME ("1"), FRAME ("nodes"),
                                       FRAME ("1.2.3.4"), FRAME (""),  FRAME ("CURVE"),
                                       FRAME (s_some_key)};
    enum { FRAMES = sizeof good / sizeof *good };
    zap_request_t request;
    ck_assert_int_eq (zap_request_read (&request, good, FRAMES), 0);
    ck_assert (request.curve);
    ck_assert_mem_eq (request.key.bytes, s_some_key, CURVE_KEY_BYTES);
    for (size_t count = 0; count < FRAMES; count++) {
        ck_assert_int_eq (zap_request_read (&request, good, count), DT_ERR_MALFORMED);
    }
    static const struct {
        int at;
        zap_frame_t frame;
    } wrong[] = {{0, FRAME ("2.0")}, {5, FRAME ("PLAIN")}, {5, FRAME ("")}, {6, FRAME ("short")}};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        zap_frame_t frames[FRAMES];
        memcpy (frames, good, sizeof good);
        frames[wrong[i].at] = wrong[i].frame;
        ck_assert_int_eq (zap_request_read (&request, frames, FRAMES), DT_ERR_MALFORMED);
    }
}
END_TEST

START_TEST (the_kernel_says_who_is_the_administrator)
{
    static const struct {
        const char *address;
        key_verdict_t verdict;
        uint64_t number;
    } cases[] = {
        {"localhost:0:0:17", KEY_LET_IN, ZAP_ADMINISTRATOR},
        {"localhost:1000:1000:17", KEY_LET_IN, ZAP_ADMINISTRATOR},
        {"localhost:1001:1000:17", KEY_LET_IN, 0},
        {"localhost:65534:65534:17", KEY_LET_IN, 0},
        {"localhost", KEY_REFUSED, 0},
        {"localhost:", KEY_REFUSED, 0},
        {"localhost::0:0", KEY_REFUSED, 0},
        {"localhost:0", KEY_REFUSED, 0}, // a host of this name, by TCP
        {"localhost:4294967296:0:17", KEY_REFUSED, 0},
        {"localhost:-0:0:17", KEY_REFUSED, 0},
        {"127.0.0.1", KEY_REFUSED, 0},
    };
    zap_rules_t rules = {.uid = 1000};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        zap_request_t request;
        uint64_t number = 0;
        ck_assert_int_eq (s_read (&request, "local", cases[i].address, false), 0);
        ck_assert_int_eq (zap_rules_judge (&rules, &request, &number), cases[i].verdict);
        ck_assert_uint_eq (number, cases[i].number);
    }
}
END_TEST

START_TEST (a_key_opens_the_listeners_of_its_kind_only)
{
    curve_key_t key;
    memcpy (key.bytes, s_some_key, CURVE_KEY_BYTES);
    zap_rules_t rules = {.uid = 1000};
    key_table_put (&rules.tables[ZAP_CLIENTS], &key, 42);
    static const struct {
        const char *domain;
        bool curve;
        key_verdict_t verdict;
    } cases[] = {
        {"clients", true, KEY_LET_IN}, {"clients", false, KEY_REFUSED},
        {"nodes", true, KEY_REFUSED},  {"local", true, KEY_REFUSED},
        {"", true, KEY_REFUSED},       {"global", false, KEY_REFUSED},
        {"client", true, KEY_REFUSED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        zap_request_t request;
        uint64_t number = 0;
        ck_assert_int_eq (s_read (&request, cases[i].domain, "10.0.0.1", cases[i].curve), 0);
        ck_assert_int_eq (zap_rules_judge (&rules, &request, &number), cases[i].verdict);
        ck_assert_uint_eq (number, cases[i].verdict == KEY_LET_IN ? 42 : 0);
    }
    zap_rules_deinit (&rules);
}
END_TEST

START_TEST (only_a_node_comes_in_without_a_key_and_only_if_that_is_allowed)
{
    for (int allowed = 0; allowed < 2; allowed++) {
        const zap_rules_t rules = {.plain_nodes = allowed};
        zap_request_t request;
        uint64_t number = 0;
        ck_assert_int_eq (s_read (&request, "clients", "10.0.0.1", false), 0);
        ck_assert_int_eq (zap_rules_judge (&rules, &request, &number), KEY_REFUSED);
        ck_assert_int_eq (s_read (&request, "nodes", "10.0.0.1", false), 0);
        ck_assert_int_eq (zap_rules_judge (&rules, &request, &number),
                          allowed ? KEY_LET_IN : KEY_REFUSED);
    }
}
END_TEST

// --- refusals ------------------------------------------------------------------------------------

START_TEST (a_key_that_comes_again_and_again_is_told_once_in_ten_seconds)
{
    zap_refusals_t refusals = {0};
    curve_key_t key = s_key (1);
    uint64_t untold = 0, lines = 0;
    for (int64_t ms = 0; ms < 30000; ms += 100) {
        lines += zap_refusals_tell (&refusals, &key, ms * 1000000, &untold);
    }
    ck_assert_uint_eq (lines, 3);
    ck_assert_uint_eq (untold, 99);
}
END_TEST

START_TEST (a_thousand_keys_are_eight_lines)
{
    zap_refusals_t refusals = {0};
    uint64_t untold = 0, lines = 0;
    for (int i = 0; i < 1000; i++) {
        curve_key_t key = {{(uint8_t) i, (uint8_t) (i >> 8)}};
        lines += zap_refusals_tell (&refusals, &key, i + 1, &untold);
    }
    ck_assert_uint_eq (lines, ZAP_REFUSALS_KEPT);
    curve_key_t key = s_key (9);
    ck_assert (zap_refusals_tell (&refusals, &key, INT64_C (20000000000), &untold));
    ck_assert_uint_eq (untold, 1000 - ZAP_REFUSALS_KEPT);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("security");
    TCase *tests = tcase_create ("security");
    tcase_add_test (tests, an_empty_table_lets_nobody_in);
    tcase_add_test (tests, a_table_finds_what_was_put_into_it_last);
    tcase_add_test (tests, nobody_is_let_in_with_the_number_of_another_key);
    tcase_add_test (tests, a_keyring_knows_both_its_pairs_and_no_third);
    tcase_add_test (tests, requests_that_are_none_are_refused);
    tcase_add_test (tests, the_kernel_says_who_is_the_administrator);
    tcase_add_test (tests, a_key_opens_the_listeners_of_its_kind_only);
    tcase_add_test (tests, only_a_node_comes_in_without_a_key_and_only_if_that_is_allowed);
    tcase_add_test (tests, a_key_that_comes_again_and_again_is_told_once_in_ten_seconds);
    tcase_add_test (tests, a_thousand_keys_are_eight_lines);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
