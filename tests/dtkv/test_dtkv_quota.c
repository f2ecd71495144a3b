// Quotas: what is refused and what is not, whose fault it is, and what the nodes below @quota say.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/ops/dtkv_level.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

static kv_fixture_t s_kv;

static void s_setup (void)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_init (&s_kv, &limits);
    dtkv_store_agree (s_kv.store, &(dtkv_agreed_t){.quotas = true});
    ck_assert_int_eq (kv_put (&s_kv, "a.b.x", "12345", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

static void s_set (const char *name, const char *text)
{
    char path[64];
    snprintf (path, sizeof path, "@quota.%s", name);
    int code = kv_put (&s_kv, path, text, PROTOCOL_FLAG_PARENTS);
    ck_assert (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE);
}

START_TEST (what_would_go_over_a_quota_is_refused_and_says_why)
{
    s_set ("a/b", "keys 2\nbytes 10");
    ck_assert_int_eq (kv_put (&s_kv, "a.b.y", "123", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "a.b.z", "", 0), DTKV_OVER_QUOTA);
    ck_assert_str_eq (dtkv_store_why (s_kv.store),
                      "the quota of a.b: 2 of 2 keys, 10 of 10 bytes are used");
    ck_assert_int_eq (kv_put (&s_kv, "a.b.y", "1234", 0), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_put (&s_kv, "a.c", "elsewhere", 0), DTKV_SUCCESS);
    ck_assert_ptr_null (dtkv_store_why (s_kv.store));
}
END_TEST

START_TEST (what_makes_nothing_larger_works_above_a_full_quota)
{
    s_set ("a", "keys 0\nbytes 0");
    ck_assert_int_eq (kv_put (&s_kv, "a.b.x", "54321", 0), DTKV_SUCCESS_OVERWRITE);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOVE, "['a.b.x' 'a.b.y']"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOVE, "['a.b.y' 'a.b.yy']"), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_remove (&s_kv, "a.b", PROTOCOL_FLAG_RECURSIVE), DTKV_SUCCESS);
    ck_assert_int_eq (kv_mkdir (&s_kv, "a.b", 0), DTKV_OVER_QUOTA);
}
END_TEST

START_TEST (the_root_of_a_full_group_takes_a_larger_quota)
{
    s_set ("/", "keys 1");
    ck_assert_int_eq (kv_put (&s_kv, "new", "", 0), DTKV_OVER_QUOTA);
    ck_assert_str_eq (dtkv_store_why (s_kv.store), "the quota of the group: 5 of 1 keys are used");
    s_set ("a", "keys 7");
    s_set ("/", "keys 1000000");
    ck_assert_int_eq (kv_put (&s_kv, "new", "", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (all_quotas_above_hold)
{
    s_set ("a", "keys 3");
    s_set ("a/b", "keys 100");
    ck_assert_int_eq (kv_put (&s_kv, "a.b.y", "", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&s_kv, "a.b.z", "", 0), DTKV_OVER_QUOTA);
}
END_TEST

START_TEST (a_subtree_brings_what_quotas_below_its_new_path_must_allow)
{
    s_set ("c/b", "keys 0");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOVE, "['a' 'c']"), DTKV_OVER_QUOTA);
    s_set ("c/b", "keys 1");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOVE, "['a' 'c']"), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_transaction_over_a_quota_does_nothing)
{
    s_set ("a/b", "keys 2");
    ck_assert_int_eq (
        kv_apply_text (&s_kv, PROTOCOL_TRANSACTION, "[[] [[6 ['a.b.y' '']] [6 ['a.b.z' '']]]]"),
        DTKV_OVER_QUOTA);
    ck_assert_str_eq (kv_reply (&s_kv), "[true [[29 nil] [46 nil]]]");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION,
                                     "[[] [[6 ['a.b.y' '']] [70 ['a.b.x']] [6 ['a.b.z' '']]]]"),
                      DTKV_SUCCESS);
}
END_TEST

START_TEST (a_lock_is_made_whole_or_not_at_all)
{
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 5000), DTKV_SUCCESS);
    s_kv.context.session_id = s_kv.outcome.index;
    s_set ("a/b", "keys 2");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_LOCK, "['a.b.l' 0 0]"), DTKV_OVER_QUOTA);
    ck_assert_int_eq (kv_get (&s_kv, "a.b.l", 0), DTKV_NOT_FOUND);
    s_set ("a/b", "keys 3");
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_LOCK, "['a.b.l' 0 0]"), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_quota_that_says_nothing_is_refused)
{
    ck_assert_int_eq (kv_put (&s_kv, "@quota.a", "keys five", PROTOCOL_FLAG_PARENTS),
                      DTKV_INVALID_VALUE);
    ck_assert_int_eq (kv_put (&s_kv, "@quota.a//b", "keys 5", PROTOCOL_FLAG_PARENTS),
                      DTKV_INVALID_VALUE);
}
END_TEST

START_TEST (quotas_hold_only_once_the_members_agreed)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_t kv;
    kv_fixture_init (&kv, &limits);
    ck_assert_int_eq (kv_put (&kv, "@quota./", "keys 0", PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&kv, "x", "", 0), DTKV_SUCCESS);
    dtkv_store_agree (kv.store, &(dtkv_agreed_t){.quotas = true});
    ck_assert_int_eq (kv_put (&kv, "y", "", 0), DTKV_OVER_QUOTA);
    dtkv_store_agree (kv.store, &(dtkv_agreed_t){0}); // a configuration of a restored group
    ck_assert_int_eq (kv_put (&kv, "y", "", 0), DTKV_OVER_QUOTA);
    kv_fixture_deinit (&kv);
}
END_TEST

static uint32_t s_level (uint16_t operation, const char *body)
{
    // Applied or not: the fixture leaves the body behind.
    (void) kv_apply_text (&s_kv, operation, body);
    return dtkv_operation_level (operation, s_kv.body.data, s_kv.body.bytes);
}

START_TEST (who_sets_a_quota_asks_for_members_that_know_it)
{
    ck_assert_uint_eq (s_level (PROTOCOL_PUT, "['@quota.a' 'keys 1']"), DT_LEVEL_QUOTA);
    ck_assert_uint_eq (s_level (PROTOCOL_BATCH_PUT, "[[['b' ''] ['@quota.a' '']]]"),
                       DT_LEVEL_QUOTA);
    ck_assert_uint_eq (s_level (PROTOCOL_MOVE, "['b' '@quota.b']"), DT_LEVEL_QUOTA);
    ck_assert_uint_eq (s_level (PROTOCOL_TRANSACTION, "[[] [[6 ['@quota.a' '']]]]"),
                       DT_LEVEL_QUOTA);
    ck_assert_uint_eq (s_level (PROTOCOL_PUT, "['@quotas.a' 'keys 1']"), DT_LEVEL_FIRST);
    ck_assert_uint_eq (s_level (PROTOCOL_BATCH_PUT, "[[['b' '@quota.a']]]"), DT_LEVEL_FIRST);
}
END_TEST

// --- names and values ----------------------------------------------------------------------------

START_TEST (every_path_has_one_name)
{
    static const char letters[] = "a./%2F5";
    dt_random_t random;
    dt_random_init (&random, 46);
    for (int i = 0; i < 20000; i++) {
        char text[8];
        size_t bytes = dt_random_below (&random, sizeof text);
        for (size_t k = 0; k < bytes; k++) {
            text[k] = letters[dt_random_below (&random, sizeof letters - 1)];
        }
        dt_buffer_t name = {0};
        dt_buffer_t path = {0};
        // Whatever is a name, is that of the path it stands for.
        if (protocol_quota_name_read ((const uint8_t *) text, bytes, &path)) {
            protocol_quota_name_write (path.data, path.bytes, &name);
            ck_assert_uint_eq (name.bytes, bytes);
            ck_assert_mem_eq (name.data, text, bytes);
        }
        // And each path can be told.
        dtkv_path_t parsed;
        const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
        if (dtkv_path_parse (&parsed, (const uint8_t *) text, bytes, &limits) == 0) {
            dt_buffer_clear (&name);
            dt_buffer_clear (&path);
            protocol_quota_name_write ((const uint8_t *) text, bytes, &name);
            ck_assert (!memchr (name.data, '.', name.bytes));
            ck_assert (protocol_quota_name_read (name.data, name.bytes, &path));
            ck_assert_uint_eq (path.bytes, bytes);
            ck_assert (bytes == 0 || memcmp (path.data, text, bytes) == 0);
        }
        dt_buffer_deinit (&name);
        dt_buffer_deinit (&path);
    }
}
END_TEST

static bool s_reads (const char *text)
{
    protocol_quota_t quota;
    return protocol_quota_read ((const uint8_t *) text, strlen (text), &quota);
}

START_TEST (values_are_read_as_they_are_written)
{
    protocol_quota_t quota = {0};
    dt_buffer_t value = {0};
    protocol_quota_write (&(protocol_quota_t){INT64_MAX, INT64_MAX, 100, PROTOCOL_QUOTA_NONE},
                          &value);
    ck_assert_uint_le (value.bytes, PROTOCOL_QUOTA_TEXT_MAX);
    ck_assert (protocol_quota_read (value.data, value.bytes, &quota));
    ck_assert_uint_eq (quota.keys_max, INT64_MAX);
    ck_assert_uint_eq (quota.bytes_max, INT64_MAX);
    ck_assert_uint_eq (quota.warn_percent, 100);
    dt_buffer_deinit (&value);
    ck_assert (s_reads ("bytes 1"));
    ck_assert (s_reads ("warn 1\nkeys 0\n"));
    static const char *const wrong[] = {"",
                                        "warn 80",
                                        "keys",
                                        "keys ",
                                        "keys -1",
                                        "keys 1 ",
                                        "keys  1",
                                        "keys 1\n\n",
                                        "keys 1\nkeys 2",
                                        "key 1",
                                        "Keys 1",
                                        "keys 1\r",
                                        "keys 1\nwarn 0",
                                        "keys 1\nwarn 101",
                                        "keys 18446744073709551615",
                                        "keys 18446744073709551616"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        ck_assert_msg (!s_reads (wrong[i]), "%s", wrong[i]);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_quota");
    TCase *tcase = tcase_create ("quota");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, what_would_go_over_a_quota_is_refused_and_says_why);
    tcase_add_test (tcase, what_makes_nothing_larger_works_above_a_full_quota);
    tcase_add_test (tcase, the_root_of_a_full_group_takes_a_larger_quota);
    tcase_add_test (tcase, all_quotas_above_hold);
    tcase_add_test (tcase, a_subtree_brings_what_quotas_below_its_new_path_must_allow);
    tcase_add_test (tcase, a_transaction_over_a_quota_does_nothing);
    tcase_add_test (tcase, a_lock_is_made_whole_or_not_at_all);
    tcase_add_test (tcase, a_quota_that_says_nothing_is_refused);
    tcase_add_test (tcase, quotas_hold_only_once_the_members_agreed);
    tcase_add_test (tcase, who_sets_a_quota_asks_for_members_that_know_it);
    tcase_add_test (tcase, every_path_has_one_name);
    tcase_add_test (tcase, values_are_read_as_they_are_written);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
