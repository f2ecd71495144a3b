// Mirrors, on a node inside the test. The typing rules are in the shared client cases.

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dtkv/client/dt_client_mirror.h"
#include "dtkv/client/dt_client_mount.h"
#include "tests/client/client_fixture.h"
#include "tests/client/node_fixture.h"
#include "tests/run_suite.h"

enum { WAIT_MS = NODE_FIXTURE_WAIT_MS, KEYS = 40 };

static dt_server_t *node;
static dt_client_t *client;
static dt_mirror_t *mirror;
static atomic_int views, torn, states[DT_MIRROR_ENDED + 1];

static void s_start (const char *setting, const char *value)
{
    node = node_fixture_start (setting, value);
    dt_client_options_t options = node_fixture_options (node);
    client = fixture_open (&options);
    views = torn = 0;
    for (int state = 0; state <= DT_MIRROR_ENDED; state++) {
        states[state] = 0;
    }
}

static void s_tear_down (void)
{
    dt_mirror_destroy (&mirror);
    dt_client_close (&client);
    node_fixture_end (&node);
}

static uint64_t s_commit (dt_txn_t **txn)
{
    dt_result_t *result;
    ck_assert_int_eq (dt_client_transaction (client, *txn, NULL, &result), DT_SUCCESS);
    uint64_t index = result->index;
    dt_result_free (&result);
    dt_txn_destroy (txn);
    return index;
}

static uint64_t s_put (const char *path, const char *value)
{
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_put (txn, dt_text (path), dt_text (value), DT_PARENTS);
    return s_commit (&txn);
}

// One write that fills all keys with the same letter.
static uint64_t s_put_all (char letter, size_t bytes)
{
    static char value[32768];
    dt_txn_t *txn = dt_txn_new ();
    memset (value, letter, bytes);
    for (int i = 0; i < KEYS; i++) {
        char path[32];
        snprintf (path, sizeof path, "shop.%d", i);
        dt_txn_put (txn, dt_text (path), dt_bytes (value, bytes), DT_PARENTS);
    }
    return s_commit (&txn);
}

// The letter of all keys, or 0 if the view is torn.
static char s_letter (const dt_view_t *view)
{
    const dt_value_t *root = dt_view_get (view, dt_text (""));
    const char *first = dt_value_bytes (dt_value_at (root, 0)).data;
    for (size_t i = 1; i < KEYS; i++) {
        if (strcmp (first, dt_value_bytes (dt_value_at (root, i)).data) != 0) {
            return 0;
        }
    }
    return *first;
}

static void s_count (void *user, dt_mirror_t *self, const dt_view_t *view,
                     const dt_mirror_status_t *status)
{
    (void) user;
    (void) self;
    views += view != NULL;
    torn += view && !s_letter (view);
    states[status->state]++;
}

static int s_open (uint64_t bytes_max)
{
    dt_mirror_options_t options = {
        .path = dt_text ("shop"), .bytes_max = bytes_max, .callback = s_count};
    ck_assert_int_eq (dt_mirror_new (&mirror, client, &options), DT_SUCCESS);
    return dt_mirror_wait (mirror, 0, WAIT_MS);
}

static char s_present_letter (void)
{
    dt_view_t *view = dt_mirror_view (mirror);
    char letter = s_letter (view);
    dt_view_release (&view);
    return letter;
}

static void s_write_and_read (size_t bytes)
{
    s_put_all ('a', bytes);
    ck_assert_int_eq (s_open (0), DT_SUCCESS);
    dt_view_t *first = dt_mirror_view (mirror);
    for (int letter = 'b'; letter <= 'd'; letter++) {
        uint64_t index = s_put_all ((char) letter, bytes);
        ck_assert_int_ne (s_present_letter (), 0);
        ck_assert_int_eq (dt_mirror_wait (mirror, index, WAIT_MS), DT_SUCCESS);
        ck_assert_int_eq (s_present_letter (), letter);
    }
    dt_mirror_destroy (&mirror);
    ck_assert_int_eq (torn, 0);
    ck_assert_int_eq (views, 4);
    ck_assert_int_eq (s_letter (first), 'a');
    dt_view_release (&first);
}

START_TEST (a_write_that_spans_pushes_is_one_view)
{
    s_start ("history-bytes-max", "32MiB");
    s_write_and_read (32768);
}
END_TEST

START_TEST (a_mirror_that_reloads_shows_no_partial_state)
{
    s_start ("history-bytes-max", "256KiB");
    s_write_and_read (32768);
    ck_assert_int_ge (states[DT_MIRROR_LOADING], 2);
}
END_TEST

START_TEST (reads_of_a_mirror_send_no_request)
{
    dt_client_stats_t before, after;
    s_start ("groups", "1");
    s_put_all ('a', 1);
    ck_assert_int_eq (s_open (0), DT_SUCCESS);
    dt_client_stats (client, &before);
    for (int i = 0; i < 1000; i++) {
        ck_assert_int_eq (s_present_letter (), 'a');
    }
    ck_assert_int_eq (dt_client_ping (client, NULL, NULL), DT_SUCCESS);
    dt_client_stats (client, &after);
    ck_assert_uint_eq (after.submitted, before.submitted + 1);
    ck_assert_uint_lt (after.frames_sent, before.frames_sent + 100); // The watch's keepalives.

    dt_client_close (&client);
    ck_assert_int_eq (dt_mirror_wait (mirror, 0, WAIT_MS), DT_CLOSED);
    ck_assert_int_eq (s_present_letter (), 'a');
}
END_TEST

START_TEST (a_mirror_says_that_it_is_away_and_keeps_its_view)
{
    s_start ("groups", "1");
    s_put_all ('a', 1);
    ck_assert_int_eq (s_open (0), DT_SUCCESS);
    node_fixture_end (&node);
    while (states[DT_MIRROR_AWAY] == 0) {
        usleep (1000);
    }
    ck_assert_int_eq (dt_mirror_wait (mirror, 0, 1), DT_TIMEOUT);
    ck_assert_int_eq (s_present_letter (), 'a');
    node = node_fixture_start ("groups", "1");
}
END_TEST

// Group 2 has lower indexes, so a wait for one of them must not be judged by the path's group.
START_TEST (a_mirror_includes_a_mounted_subtree_and_waits_for_its_writes)
{
    s_start ("groups", "1,2");
    for (int i = 0; i < 30; i++) {
        s_put_all ('a', 1);
    }
    ck_assert_int_eq (s_open (0), DT_SUCCESS);
    ck_assert_int_eq (dt_client_mount (client, dt_text ("shop.far"), 2, NULL, NULL), DT_SUCCESS);
    ck_assert_int_eq (dt_mirror_wait (mirror, s_put_all ('b', 1), WAIT_MS), DT_SUCCESS);
    for (char text[] = "0"; *text <= '9'; ++*text) {
        if (*text == '5') {
            dt_mirror_destroy (&mirror);
            ck_assert_int_eq (s_open (0), DT_SUCCESS);
        }
        ck_assert_int_eq (dt_mirror_wait (mirror, s_put ("shop.far.k", text), WAIT_MS), DT_SUCCESS);
        dt_view_t *view = dt_mirror_view (mirror);
        ck_assert_pstr_eq (dt_value_text (dt_view_get (view, dt_text ("far.k"))), text);
        dt_view_release (&view);
    }
}
END_TEST

START_TEST (a_subtree_over_the_limit_ends_the_mirror)
{
    s_start ("groups", "1");
    s_put_all ('a', 1000);
    ck_assert_int_eq (s_open (60000), DT_SUCCESS);
    ck_assert_int_eq (dt_mirror_wait (mirror, s_put_all ('b', 1000), WAIT_MS), DT_SUCCESS);
    ck_assert_int_eq (dt_mirror_wait (mirror, s_put_all ('c', 2000), WAIT_MS), DT_TOO_BIG);
    ck_assert_int_eq (s_present_letter (), 'b');
}
END_TEST

START_TEST (values_convert_only_if_they_fit)
{
    int64_t integer = 7;
    double real = 0;
    bool flag = false;
    s_start ("groups", "1");
    s_put ("shop.a%2Eb", "-12");
    s_put ("shop.100%", "true");
    s_put ("shop.big", "9223372036854775808");
    s_put ("shop.huge", "1e999");
    ck_assert_int_eq (s_open (0), DT_SUCCESS);
    dt_view_t *view = dt_mirror_view (mirror);
    const dt_value_t *root = dt_view_get (view, dt_text (""));
    ck_assert (!dt_value_integer (dt_view_get (view, dt_text ("big")), &integer));
    ck_assert (!dt_value_integer (dt_view_get (view, dt_text ("big.missing")), &integer));
    ck_assert_int_eq (integer, 7);
    ck_assert (dt_value_integer (dt_value_member (root, dt_text ("a.b")), &integer));
    ck_assert_int_eq (integer, -12);
    ck_assert (dt_value_double (dt_view_get (view, dt_text ("big")), &real) && real == 0x1p63);
    ck_assert (!dt_value_double (dt_view_get (view, dt_text ("huge")), &real));
    ck_assert (dt_value_boolean (dt_value_member (root, dt_text ("100%")), &flag) && flag);
    ck_assert_ptr_null (dt_value_text (root));
    dt_view_release (&view);
}
END_TEST

static void s_count_texts (void *user, dt_mirror_t *self, const dt_view_t *view,
                           const dt_mirror_status_t *status)
{
    (void) user;
    (void) self;
    (void) status;
    torn += dt_value_type (dt_view_get (view, dt_text (""))) == DT_VALUE_TEXT;
}

static uint64_t s_put_typed (const char *value, const char *types)
{
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_put (txn, dt_text ("shop.port"), dt_text (value), DT_PARENTS);
    dt_txn_put (txn, dt_text ("shop.%types"), dt_text (types), DT_PARENTS);
    return s_commit (&txn);
}

static uint64_t s_remove (const char *path)
{
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_remove (txn, dt_text (path), DT_RECURSIVE);
    return s_commit (&txn);
}

static dt_value_type_t s_type_after (uint64_t index, const char *path)
{
    ck_assert_int_eq (dt_mirror_wait (mirror, index, WAIT_MS), DT_SUCCESS);
    dt_view_t *view = dt_mirror_view (mirror);
    dt_value_type_t type = dt_value_type (dt_view_get (view, dt_text (path)));
    dt_view_release (&view);
    return type;
}

START_TEST (a_single_key_changes_together_with_its_type)
{
    s_start ("groups", "1");
    s_put_typed ("1", "{\"number\":[\"port\"]}");
    dt_mirror_options_t options = {.path = dt_text ("shop.port"), .callback = s_count_texts};
    ck_assert_int_eq (dt_mirror_new (&mirror, client, &options), DT_SUCCESS);
    ck_assert_int_eq (s_type_after (0, ""), DT_VALUE_NUMBER);
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq (s_type_after (s_put_typed ("null", "{\"null\":[\"port\"]}"), ""),
                          DT_VALUE_NULL);
        ck_assert_int_eq (s_type_after (s_remove ("shop.port"), ""), DT_VALUE_ABSENT);
        ck_assert_int_eq (s_type_after (s_put ("shop.port.a.b", "x"), "a.b"), DT_VALUE_TEXT);
        s_remove ("shop.port");
    }
    ck_assert_int_eq (torn, 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("client_mirror");
    TCase *tcase = tcase_create ("client_mirror");
    tcase_add_checked_fixture (tcase, NULL, s_tear_down);
    tcase_add_test (tcase, a_write_that_spans_pushes_is_one_view);
    tcase_add_test (tcase, a_mirror_that_reloads_shows_no_partial_state);
    tcase_add_test (tcase, reads_of_a_mirror_send_no_request);
    tcase_add_test (tcase, a_mirror_says_that_it_is_away_and_keeps_its_view);
    tcase_add_test (tcase, a_mirror_includes_a_mounted_subtree_and_waits_for_its_writes);
    tcase_add_test (tcase, a_subtree_over_the_limit_ends_the_mirror);
    tcase_add_test (tcase, values_convert_only_if_they_fit);
    tcase_add_test (tcase, a_single_key_changes_together_with_its_type);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
