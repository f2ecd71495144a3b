// Sequential names keep rising, whatever has happened to their directory.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_level.h"
#include "tests/dtkv/kv_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

static kv_fixture_t s_kv;

static void s_setup (void)
{
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_init (&s_kv, &limits);
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_ONLY_FORWARD);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

static uint64_t s_next (void)
{
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_PUT, "['app.q.n-' 'x' 1025]"), DTKV_SUCCESS);
    return strtoull (kv_reply (&s_kv) + strlen ("\"app.q.n-"), nullptr, 10);
}

static void s_put (const char *form, uint64_t number)
{
    char path[64];
    (void) snprintf (path, sizeof path, form, number);
    ck_assert_int_eq (kv_put (&s_kv, path, "x", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
}

START_TEST (a_first_directory_counts_from_one)
{
    s_put ("other.k%" PRIu64, 1);
    s_put ("other.k%" PRIu64, 2);
    ck_assert_uint_eq (s_next (), 1);
    ck_assert_uint_eq (s_next (), 2);
}
END_TEST

START_TEST (the_counter_passes_imported_names_for_good)
{
    s_put ("app.q.n-%020" PRIu64, 500);
    s_put ("app.q.n-%020" PRIu64 "-done", 600);
    s_put ("app.q.o-%020" PRIu64, 700);
    s_put ("app.q.n-%020" PRIu64, UINT64_MAX);
    ck_assert_uint_eq (s_next (), 501);
    ck_assert_int_eq (kv_remove (&s_kv, "app.q.n-00000000000000000500", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_remove (&s_kv, "app.q.n-00000000000000000501", 0), DTKV_SUCCESS);
    ck_assert_uint_eq (s_next (), 504);
}
END_TEST

START_TEST (a_directory_that_is_made_again_repeats_no_name)
{
    uint64_t last = 0;
    for (int i = 0; i < 5; i++) {
        last = s_next ();
    }
    ck_assert_int_eq (kv_remove (&s_kv, _i ? "app" : "app.q", PROTOCOL_FLAG_RECURSIVE),
                      DTKV_SUCCESS);
    ck_assert_uint_gt (s_next (), last);
}
END_TEST

START_TEST (the_counter_leaps_with_the_index)
{
    ck_assert_uint_eq (s_next (), 1);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_RAISE_INDEX, "[3000000000000]"), DTKV_SUCCESS);
    const uint64_t first = s_next ();
    ck_assert_uint_gt (first, 2'000'000'000'000);
    ck_assert_uint_eq (s_next (), first + 1);
}
END_TEST

START_TEST (a_failed_transaction_takes_the_leap_back)
{
    s_put ("app.q.n-%020" PRIu64, 500);
    const uint64_t digest = dtkv_store_content_digest (s_kv.store);
    char body[128];
    (void) snprintf (body, sizeof body,
                     "[[] [[%d ['app.q.n-' 'x' 1024]] [%d ['no.such' 'x' 0]]] []]", PROTOCOL_PUT,
                     PROTOCOL_PUT);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, body),
                      DTKV_PARENT_DIR_NOT_EXISTS);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), digest);
}
END_TEST

START_TEST (older_logs_replay_to_the_same_names)
{
    dtkv_store_tell_level (s_kv.store, DT_LEVEL_SAFE_DEFAULTS);
    s_put ("app.q.n-%020" PRIu64, 500);
    ck_assert_uint_eq (s_next (), 2);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("sequence");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_first_directory_counts_from_one);
    tcase_add_test (tcase, the_counter_passes_imported_names_for_good);
    tcase_add_loop_test (tcase, a_directory_that_is_made_again_repeats_no_name, 0, 2);
    tcase_add_test (tcase, the_counter_leaps_with_the_index);
    tcase_add_test (tcase, a_failed_transaction_takes_the_leap_back);
    tcase_add_test (tcase, older_logs_replay_to_the_same_names);
    Suite *suite = suite_create ("dtkv_sequence");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
