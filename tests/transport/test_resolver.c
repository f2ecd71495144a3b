// Look-ups on threads, of names that fake_names.c knows.

#include <check.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "tests/fake_names.h"
#include "tests/live_threads.h"
#include "tests/run_suite.h"
#include "transport/resolver.h"

enum { SOON_MS = 5000 };

static dt_env_t s_env;
static resolver_t *s_resolver;
static int s_threads_before; // some sanitizers have threads of their own

static int64_t s_now_ms (void)
{
    return s_env.now_ns (&s_env) / 1000000;
}

// Wait until a look-up of the name has ended.
static void s_wait (const resolver_name_t *name)
{
    int64_t until_ms = s_now_ms () + SOON_MS;
    do {
        resolver_round (s_resolver, s_env.now_ns (&s_env));
        usleep (1000);
        ck_assert_int_lt (s_now_ms (), until_ms);
    } while (name->state != RESOLVER_RESTING);
}

static void s_setup (void)
{
    dt_env_posix_init (&s_env, STDERR_FILENO, DT_LOG_ERROR);
    fake_names_say ("quick.test 0 10.0.0.1 10.0.0.2 fe80::1%lo\n"
                    "hangs.test 60000 10.0.0.3\n"
                    "six.test 0 ::1\n"
                    "unknown.test 0\n"
                    "localhost 0\n");
    s_resolver = resolver_new (NULL, NULL);
    resolver_name_t *first = resolver_open (s_resolver, "tcp://quick.test:1");
    s_wait (first);
    resolver_close (s_resolver, &first);
    resolver_destroy (&s_resolver);
    s_threads_before = live_threads ();
    s_resolver = resolver_new (NULL, NULL);
}

static void s_teardown (void)
{
    resolver_destroy (&s_resolver);
    fake_names_say (NULL);
}

START_TEST (a_name_becomes_its_addresses)
{
    resolver_name_t *quick = resolver_open (s_resolver, "tcp://quick.test:1");
    resolver_name_t *six = resolver_open (s_resolver, "tcp://six.test:1");
    s_wait (quick);
    s_wait (six);
    ck_assert_uint_eq (quick->answer.count, 2);
    ck_assert_str_eq (quick->answer.addresses[1], "10.0.0.2");
    ck_assert_str_eq (six->answer.addresses[0], "[::1]");
    resolver_close (s_resolver, &quick);
    resolver_close (s_resolver, &six);
}
END_TEST

START_TEST (addresses_of_both_kinds_come_when_the_first_fail)
{
    resolver_name_t *quick = resolver_open (s_resolver, "tcp://quick.test:1");
    s_wait (quick);
    resolver_name_fails (quick, s_env.now_ns (&s_env));
    s_wait (quick);
    ck_assert_uint_eq (quick->answer.count, 3);
    ck_assert_str_eq (quick->answer.addresses[2], "[fe80::1%1]"); // lo is the first interface
    resolver_close (s_resolver, &quick);
}
END_TEST

START_TEST (a_name_that_nobody_knows_is_told)
{
    resolver_name_t *unknown = resolver_open (s_resolver, "tcp://unknown.test:1");
    s_wait (unknown);
    ck_assert_uint_eq (unknown->answer.count, 0);
    ck_assert_str_eq (unknown->answer.why, "Name or service not known");
    resolver_close (s_resolver, &unknown);
}
END_TEST

START_TEST (localhost_needs_no_file_of_hosts)
{
    resolver_name_t *local = resolver_open (s_resolver, "tcp://localhost:1");
    s_wait (local);
    ck_assert_uint_eq (local->answer.count, 1);
    ck_assert_str_eq (local->answer.addresses[0], "127.0.0.1");
    resolver_close (s_resolver, &local);
}
END_TEST

START_TEST (names_that_hang_hold_up_neither_others_nor_the_end)
{
    resolver_name_t *hanging[RESOLVER_LOOKUPS_MAX - 1];
    for (int i = 0; i < RESOLVER_LOOKUPS_MAX - 1; i++) {
        hanging[i] = resolver_open (s_resolver, "tcp://hangs.test:1");
    }
    resolver_name_t *quick = resolver_open (s_resolver, "tcp://quick.test:1");
    s_wait (quick);
    resolver_close (s_resolver, &quick);
    for (int i = 0; i < RESOLVER_LOOKUPS_MAX - 1; i++) {
        ck_assert_int_eq (hanging[i]->state, RESOLVER_RUNNING);
        resolver_close (s_resolver, &hanging[i]);
    }
    int64_t start_ms = s_now_ms ();
    resolver_destroy (&s_resolver);
    ck_assert_int_lt (s_now_ms () - start_ms, SOON_MS);
    ck_assert_int_eq (live_threads (), s_threads_before);
}
END_TEST

START_TEST (a_thousand_names_take_no_thousand_threads)
{
    enum { NAMES = 1000 };
    resolver_name_t *names[NAMES];
    for (int i = 0; i < NAMES; i++) {
        names[i] = resolver_open (s_resolver, "tcp://hangs.test:1");
    }
    resolver_round (s_resolver, s_env.now_ns (&s_env));
    resolver_round (s_resolver, s_env.now_ns (&s_env));
    ck_assert_int_eq (live_threads (), s_threads_before + RESOLVER_LOOKUPS_MAX);
    for (int i = 0; i < NAMES; i++) {
        resolver_close (s_resolver, &names[i]);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("resolver");
    TCase *tests = tcase_create ("resolver");
    tcase_add_checked_fixture (tests, s_setup, s_teardown);
    tcase_add_test (tests, a_name_becomes_its_addresses);
    tcase_add_test (tests, addresses_of_both_kinds_come_when_the_first_fail);
    tcase_add_test (tests, a_name_that_nobody_knows_is_told);
    tcase_add_test (tests, localhost_needs_no_file_of_hosts);
    tcase_add_test (tests, names_that_hang_hold_up_neither_others_nor_the_end);
    tcase_add_test (tests, a_thousand_names_take_no_thousand_threads);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
