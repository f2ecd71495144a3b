// A permission shows no value that was replaced before it was granted.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>

#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_past.h"

static const dtkv_agreed_t AGREED = {
    .has_level_11 = true, .has_level_13 = true, .has_level_14 = true};

static uint64_t s_secret; // The index at which `vault.key` was the secret.

// Odd rounds of a test do everything within one millisecond.
static uint64_t s_step_ms;

static uint64_t s_put (const char *path, const char *value)
{
    permit_kv.context.wall_ms += s_step_ms;
    permit_rules (path, value);
    return permit_kv.context.index;
}

static void s_grant (const char *lines)
{
    char rule[256];
    (void) snprintf (rule, sizeof rule, KEY ("bb") "\n%s", lines);
    s_put ("@access.who.bob", rule);
}

static void s_setup (void)
{
    permit_begin ();
    s_step_ms = 1000;
    dtkv_store_agree (permit_kv.store, &AGREED);
    permit_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_mkdir (&permit_kv, "vault", 0), 0);
    ck_assert_int_eq (permit_do (PROTOCOL_VERSIONS_SET, "['vault' 100 0]"), 0);
    s_secret = s_put ("vault.key", "hunter2");
    s_put ("vault.key", "plain");
}

// How many ways of reading the past show Bob a value of `vault.key` at an index.
static int s_ways_to (const char *value, uint64_t index)
{
    static const permit_case_t reads[] = {
        {PROTOCOL_GET_AT, "['vault.key' %" PRIu64 "]"},
        {PROTOCOL_DIFF, "['vault' %" PRIu64 "]"},
        {PROTOCOL_RANGE_LIST, "['vault' nil nil 0 0 0 %" PRIu64 "]"},
        {PROTOCOL_VERSIONS_DIFF, "['vault' %" PRIu64 "]"},
        {PROTOCOL_VERSIONS_LOG, "['vault']"},
    };
    permit_ask_as (BOB);
    int ways = 0;
    for (size_t i = 0; i < 8; i++) { // The first three again, with a mark.
        char body[100];
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
        (void) snprintf (body, sizeof body, reads[i % 5].body,
                         index | (i >= 5 ? PROTOCOL_PAST_INDEX : 0));
        (void) permit_do (reads[i % 5].operation, body);
        ways += strstr (kv_reply (&permit_kv), value) != nullptr;
    }
    return ways;
}

enum { ALL_WAYS = 8 };

START_TEST (a_new_reader_sees_only_what_was_current_since_its_grant)
{
    s_step_ms = _i % 2 ? 0 : s_step_ms;
    s_put ("@access.roles.readers", "read vault");
    const uint64_t plain = permit_kv.context.index;
    s_grant (_i / 2 == 0 ? "read vault" : _i / 2 == 1 ? "all ." : "role readers");
    const uint64_t granted = permit_kv.context.index;
    s_put ("vault.key", "newer");
    ck_assert_int_eq (s_ways_to ("hunter2", s_secret), 0);
    ck_assert_int_eq (s_ways_to ("plain", plain), ALL_WAYS);
    ck_assert_int_eq (s_ways_to ("plain", granted), ALL_WAYS);
}
END_TEST

START_TEST (a_refusal_names_the_time_of_the_grant)
{
    s_grant ("read vault");
    char body[100];
    (void) snprintf (body, sizeof body, "['vault.key' %" PRIu64 "]", s_secret);
    permit_ask_as (BOB);
    ck_assert_int_eq (permit_do (PROTOCOL_GET_AT, body), DTKV_COMPACTED);
    ck_assert_ptr_nonnull (strstr (permit_why (), "--with-past"));
    ck_assert_ptr_nonnull (strstr (permit_why (), "the earliest time is 1970-01-01T00:00:08.000Z"));
}
END_TEST

static const struct {
    const char *role, *lines;
    int ways;
} GRANTS[] = {
    {nullptr, "read vault\nsince 0 read vault", ALL_WAYS},
    {nullptr, "read vault\nsince 0", ALL_WAYS},
    {nullptr, "admin vault", ALL_WAYS},
    {nullptr, "read vault\nsince 1970-01-01T00:00:00.001Z", 0}, // A client cannot choose a time.
    {nullptr, "read vault\nread app\nsince 0 read app", 0},
    {nullptr, "read vault\nlist .\nsince 0 list .", 0},
    {"read vault\nsince 0", "role readers", 0},
    {"read vault", "role readers\nsince 0 role readers", 0},
    {"read vault\nsince 0", "role readers\nsince 0 role readers", ALL_WAYS},
};

START_TEST (only_an_explicit_grant_reaches_further_back)
{
    if (GRANTS[_i].role) {
        s_put ("@access.roles.readers", GRANTS[_i].role);
    }
    s_grant (GRANTS[_i].lines);
    ck_assert_int_eq (s_ways_to ("hunter2", s_secret), GRANTS[_i].ways);
}
END_TEST

START_TEST (a_permission_keeps_its_time_until_it_is_revoked)
{
    s_grant ("read vault");
    const uint64_t index = s_put ("vault.key", "first");
    s_put ("vault.key", "second");
    s_grant ("all vault\nread app");
    ck_assert_int_eq (s_ways_to ("first", index), ALL_WAYS);
    ck_assert_int_eq (s_ways_to ("hunter2", s_secret), 0);
    s_grant ("list vault");
    s_grant ("read vault");
    ck_assert_int_eq (s_ways_to ("first", index), 0);
}
END_TEST

START_TEST (the_whole_past_ends_with_the_permission_that_has_shown_it)
{
    s_grant ("all vault");
    s_grant (_i ? "all vault\nadmin vault" : "all vault\nread vault\nsince 0 read vault");
    ck_assert_int_eq (s_ways_to ("hunter2", s_secret), ALL_WAYS);
    s_grant ("all vault");
    ck_assert_int_eq (s_ways_to ("hunter2", s_secret), 0);
}
END_TEST

START_TEST (a_principal_with_an_old_name_starts_anew)
{
    s_grant ("read vault\nsince 0");
    s_put ("@access.who.bob", nullptr);
    s_grant ("read vault");
    ck_assert_int_eq (s_ways_to ("hunter2", s_secret), 0);
}
END_TEST

START_TEST (a_permission_from_before_the_level_has_no_limit)
{
    permit_ask_as (DTKV_ACCESS_LOCAL);
    dtkv_store_agree (permit_kv.store,
                      &(dtkv_agreed_t){.has_level_11 = true, .has_level_13 = true});
    s_grant ("read vault");
    dtkv_store_agree (permit_kv.store, &AGREED);
    s_grant ("read vault\nread app");
    ck_assert_int_eq (s_ways_to ("hunter2", s_secret), ALL_WAYS);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_since");
    TCase *tcase = tcase_create ("since");
    tcase_add_checked_fixture (tcase, s_setup, permit_end);
    tcase_add_loop_test (tcase, a_new_reader_sees_only_what_was_current_since_its_grant, 0, 6);
    tcase_add_test (tcase, a_refusal_names_the_time_of_the_grant);
    tcase_add_loop_test (tcase, only_an_explicit_grant_reaches_further_back, 0,
                         sizeof GRANTS / sizeof *GRANTS);
    tcase_add_test (tcase, a_permission_keeps_its_time_until_it_is_revoked);
    tcase_add_loop_test (tcase, the_whole_past_ends_with_the_permission_that_has_shown_it, 0, 2);
    tcase_add_test (tcase, a_principal_with_an_old_name_starts_anew);
    tcase_add_test (tcase, a_permission_from_before_the_level_has_no_limit);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
