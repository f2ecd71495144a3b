// Who may read and change the access rules, quotas and limits, and which rules are refused.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_level.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_rules.h"
#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"

START_TEST (only_administrators_change_rules)
{
    permit_rules ("@access.who.alice", KEY ("aa") "\nall .");
    permit_ask_as (ALICE);
    ck_assert_int_eq (kv_put (&permit_kv, "@access.who.bob", "admin .", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_remove (&permit_kv, "@access.who", PROTOCOL_FLAG_RECURSIVE), DTKV_DENIED);
    ck_assert_int_eq (kv_get (&permit_kv, "@access.who.bob", 0), DTKV_SUCCESS);
    permit_rules ("@access.who.alice", KEY ("aa") "\nadmin .");
    ck_assert_int_eq (kv_put (&permit_kv, "@access.who.bob", "read .", 0), DTKV_SUCCESS_OVERWRITE);
    ck_assert_int_eq (kv_remove (&permit_kv, "@access", PROTOCOL_FLAG_RECURSIVE), DTKV_DENIED);
    permit_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_remove (&permit_kv, "@access", PROTOCOL_FLAG_RECURSIVE), DTKV_SUCCESS);
    permit_ask_as (DTKV_ACCESS_NOBODY);
    ck_assert_int_eq (kv_get (&permit_kv, "secret.x", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (everybody_sees_his_own_rules_and_no_others)
{
    permit_rules ("@access.roles.reader", "read app");
    permit_rules ("@access.roles.other", "read secret");
    permit_rules ("@access.who.alice", KEY ("aa") "\nrole reader\nrole missing");
    permit_ask_as (ALICE);
    ck_assert_int_eq (kv_get (&permit_kv, "@access.self", 0), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&permit_kv), "[0 \"alice\"]");
    ck_assert_int_eq (kv_get (&permit_kv, "@access.who.alice", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (&permit_kv, "@access.roles.reader", PROTOCOL_FLAG_META),
                      DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (&permit_kv, "@access.roles.missing", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (
        permit_do (PROTOCOL_BATCH_GET, "[['@access.who.alice' '@access.roles.reader']]"),
        DTKV_SUCCESS);
    static const char *const others[] = {
        "@access",
        "@access.who",
        "@access.who.bob",
        "@access.who.alic",
        "@access.roles",
        "@access.roles.other",
        "@access.roles.x",
        "@access.who.alice.x",
        "@access.who.alicea",
        "@access.self.x",
        "@access.roles.reader.x",
        "@access.copy",
    };
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        ck_assert_msg (kv_get (&permit_kv, others[i], 0) == DTKV_DENIED, "%s", others[i]);
    }
    static const permit_case_t cases[] = {
        {PROTOCOL_BATCH_GET, "[['@access.who.alice' '@access.who.bob']]"},
        {PROTOCOL_LIST, "['@access.who']"},
        {PROTOCOL_LIST, "['@access.who.alice']"},
        {PROTOCOL_GET_AT, "['@access.who.alice' 1]"},
        {PROTOCOL_DIFF, "['@access.who.alice' 1]"},
        {PROTOCOL_TRANSACTION, "[[] [[GET ['@access.who.alice']]]]"},
        {PROTOCOL_TRANSACTION, "[[[0 '@access.who.alice']] [[PUT ['app.a' 'v']]]]"},
        {PROTOCOL_PUT, "['@access.who.alice' 'admin .']"},
        {PROTOCOL_PUT, "['@access.roles.reader' 'admin .']"},
        {PROTOCOL_PUT, "['@access.self' 'bob']"},
        {PROTOCOL_REMOVE, "['@access.who.alice']"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_msg (permit_do (cases[i].operation, cases[i].body) == DTKV_DENIED, "%s",
                       cases[i].body);
    }
    permit_ask_as (LOST);
    ck_assert_int_eq (kv_get (&permit_kv, "@access.self", 0), DTKV_SUCCESS);
    ck_assert_str_eq (kv_reply (&permit_kv), "[0 \"anyone\"]");
    ck_assert_int_eq (kv_get (&permit_kv, "@access.who.anyone", 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_get (&permit_kv, "@access.who.alice", 0), DTKV_DENIED);
    permit_rules ("@access.who.anyone", "read app");
    ck_assert_int_eq (kv_get (&permit_kv, "@access.who.anyone", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_quota_is_the_administrators_of_its_path)
{
    static const char *const writers[] = {"all .", "write .", "all app\nall @quota"};
    for (size_t i = 0; i < sizeof writers / sizeof *writers; i++) {
        char rule[200];
        snprintf (rule, sizeof rule, "%s\n%s", KEY ("aa"), writers[i]);
        permit_rules ("@access.who.alice", rule);
        permit_rules ("@quota.app", "keys 5");
        permit_ask_as (ALICE);
        ck_assert_int_eq (kv_put (&permit_kv, "@quota.app", "keys 9", 0), DTKV_DENIED);
        ck_assert_str_eq (permit_why (),
                          "alice may not admin app; needs admin on it or above (dtctl access "
                          "show alice)");
        ck_assert_int_eq (kv_remove (&permit_kv, "@quota.app", 0), DTKV_DENIED);
        ck_assert_int_eq (kv_remove (&permit_kv, "@quota", PROTOCOL_FLAG_RECURSIVE), DTKV_DENIED);
        ck_assert_int_eq (permit_do (PROTOCOL_MOVE, "['@quota.app' 'app.q']"), DTKV_DENIED);
        ck_assert_int_eq (permit_do (PROTOCOL_MOVE, "['@quota' 'app.q']"), DTKV_DENIED);
        ck_assert_int_eq (permit_do (PROTOCOL_TRANSACTION, "[[] [[PUT ['@quota.app' 'keys 9']]]]"),
                          DTKV_DENIED);
        ck_assert_int_eq (kv_put (&permit_kv, "app.a", "1", 0), DTKV_SUCCESS_OVERWRITE);
    }
}
END_TEST

START_TEST (who_administers_a_path_sets_its_quotas_and_no_others)
{
    permit_rules ("@access.who.alice", KEY ("aa") "\nadmin app");
    permit_ask_as (ALICE);
    ck_assert_int_eq (kv_put (&permit_kv, "@quota.app", "keys 9", PROTOCOL_FLAG_PARENTS),
                      DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&permit_kv, "@quota.app/b", "keys 9", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&permit_kv, "@quota./", "keys 9", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_put (&permit_kv, "@quota.secret", "keys 9", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_put (&permit_kv, "@quota.app//b", "keys 9", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_mkdir (&permit_kv, "@quota.app.b", PROTOCOL_FLAG_PARENTS), DTKV_DENIED);
    ck_assert_int_eq (kv_put (&permit_kv, "@quota.app", "keys 9", PROTOCOL_FLAG_SEQUENTIAL),
                      DTKV_DENIED);
    // Reading is as it is elsewhere.
    ck_assert_int_eq (kv_get (&permit_kv, "@quota.app", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_remove (&permit_kv, "@quota.app", PROTOCOL_FLAG_PREVIOUS), DTKV_DENIED);
    ck_assert_int_eq (kv_remove (&permit_kv, "@quota.app", 0), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_wrong_rule_is_refused_with_its_line)
{
    permit_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_put (&permit_kv, "@access.who.bob", "read a\nreed b", 0),
                      DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (strncmp (permit_why (), "line 2: ", 8), 0);
    ck_assert_int_eq (kv_put (&permit_kv, "@access.who.cy", "read a\n" KEY ("aa"), 0),
                      DTKV_CLIENT_REQ_ERROR);
    ck_assert_str_eq (permit_why (), "line 2: alice already has this client key");
    ck_assert_int_eq (kv_put (&permit_kv, "@access.x", "", 0), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_put (&permit_kv, "@access.who.a b", "", 0), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_put_temp (&permit_kv, "@access.who.cy", "", 1000, 0),
                      DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (permit_do (PROTOCOL_MOVE, "['app.a' '@access.who.cy']"),
                      DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (permit_do (PROTOCOL_LOCK, "['@access.who.l' 0 0]"), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_batch_put (&permit_kv, "@access.who.c=x @access.who.d=x", 0),
                      DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_batch_put (&permit_kv, "@access.who.c= @access.who.d=", 0),
                      DTKV_CLIENT_REQ_ERROR);
    ck_assert_str_eq (permit_why (), "a request can create only one principal");
}
END_TEST

START_TEST (all_rules_together_have_a_limit)
{
    permit_ask_as (DTKV_ACCESS_LOCAL);
    char *much = malloc (600 * 1024 + 1);
    for (int at = 0; at < 600 * 1024; at += 200) {
        snprintf (much + at, 201, "read %0194d\n", at);
    }
    ck_assert_int_eq (kv_put (&permit_kv, "@access.roles.a", much, PROTOCOL_FLAG_PARENTS),
                      DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&permit_kv, "@access.roles.b", much, 0), DTKV_VALUE_TOO_LONG);
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_LARGE_RULES);
    char path[40];
    int code = DTKV_SUCCESS;
    int count = 1;
    for (; code == DTKV_SUCCESS && count < 200; count += code == DTKV_SUCCESS) {
        snprintf (path, sizeof path, "@access.roles.r%d", count);
        code = kv_put (&permit_kv, path, much, 0);
    }
    ck_assert_int_eq (code, DTKV_VALUE_TOO_LONG);
    ck_assert_int_eq (count, 64 * 1024 / 600);
    // A rule can be shortened even then.
    ck_assert_int_eq (kv_put (&permit_kv, "@access.roles.a", much + 200, 0),
                      DTKV_SUCCESS_OVERWRITE);
    free (much);
}
END_TEST

START_TEST (limits_of_principals_need_the_level_a_sound_text_and_an_administrator)
{
    static char long_text[DTKV_ACCESS_BYTES_MAX / 4];
    memset (long_text, '\n', sizeof long_text - 1);
    const char *path = "@access.limits.alice";
    permit_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (kv_mkdir (&permit_kv, "@access.limits", 0), DTKV_SUCCESS);
    ck_assert_int_eq (kv_put (&permit_kv, path, "writes 2", 0), DTKV_CLIENT_REQ_ERROR);
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL);
    ck_assert_int_eq (kv_put (&permit_kv, path, "writes 0", 0), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_put (&permit_kv, path, "writes 2\nwrites 3", 0), DTKV_CLIENT_REQ_ERROR);
    ck_assert_int_eq (kv_put (&permit_kv, path, long_text, 0), DTKV_VALUE_TOO_LONG);
    ck_assert_int_eq (kv_get (&permit_kv, path, 0), DTKV_NOT_FOUND);
    ck_assert_int_eq (kv_put (&permit_kv, path, "writes 2", 0), DTKV_SUCCESS);
    ck_assert (permit_is_denied ("all .", PROTOCOL_PUT, "['@access.limits.alice' 'writes 9']"));
    ck_assert (permit_is_denied ("all .", PROTOCOL_REMOVE, "['@access.limits.alice']"));
}
END_TEST

START_TEST (no_client_can_name_what_nodes_write_of_the_rules)
{
    ck_assert (!dtkv_operation_known (DTKV_RULES_COPY));
    ck_assert (!dtkv_operation_known (UINT16_MAX + 1 + PROTOCOL_PUT));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_permit_rules");
    TCase *tcase = tcase_create ("permit");
    tcase_add_checked_fixture (tcase, permit_begin, permit_end);
    tcase_add_test (tcase, no_client_can_name_what_nodes_write_of_the_rules);
    tcase_add_test (tcase, only_administrators_change_rules);
    tcase_add_test (tcase, everybody_sees_his_own_rules_and_no_others);
    tcase_add_test (tcase, a_quota_is_the_administrators_of_its_path);
    tcase_add_test (tcase, who_administers_a_path_sets_its_quotas_and_no_others);
    tcase_add_test (tcase, a_wrong_rule_is_refused_with_its_line);
    tcase_add_test (tcase, all_rules_together_have_a_limit);
    tcase_add_test (tcase, limits_of_principals_need_the_level_a_sound_text_and_an_administrator);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
