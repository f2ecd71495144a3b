// The permissions publish and create, and queues that workers declare.

#include <check.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "raft/session/dtkv_rules.h"
#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_topic.h"

static void s_begin (void)
{
    static const permit_case_t made[] = {
        {PROTOCOL_TOPIC_SET, "['app.t' 0 []]"},
        {PROTOCOL_TOPIC_SET, "['app.f' 0 []]"},
        {PROTOCOL_QUEUE_SET, "['app.t.q' 0 []]"},
        {PROTOCOL_TIMER_SET, "['app.t' 'partitions' [['v']] 9000]"},
        {PROTOCOL_PARTITIONS_SET, "['app.b' 2]"},
        {PROTOCOL_PUT, "['app.partitions' 'secret']"},
        {PROTOCOL_MOUNT, "['m' 2]"},
    };
    permit_begin ();
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL);
    permit_ask_as (DTKV_ACCESS_LOCAL);
    for (size_t i = 0; i < sizeof made / sizeof *made; i++) {
        ck_assert_int_eq (permit_do (made[i].operation, made[i].body), DTKV_SUCCESS);
    }
}

#define WORKER "read app.t\nwrite app.t.q\nwrite app.t.new"

// NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): the columns are in the order of reading.
static const struct {
    const char *rule;
    uint16_t operation;
    const char *body;
    int code;
} s_cases[] = {
    {"publish app", PROTOCOL_GET, "['app.b.partitions']", DTKV_SUCCESS},
    {"publish app", PROTOCOL_GET, "['app.t.partitions']", DTKV_NOT_FOUND},
    {"publish app", PROTOCOL_GET, "['app.partitions']", DTKV_DENIED},
    {"publish app", PROTOCOL_GET, "['app.t.@timers.partitions']", DTKV_DENIED},
    {"publish app", PROTOCOL_GET, "['app.t.q']", DTKV_DENIED},
    {"publish app.t", PROTOCOL_GET, "['app.b.partitions']", DTKV_DENIED},
    {"write app", PROTOCOL_GET, "['app.b.partitions']", DTKV_DENIED},
    {"publish m.e", PROTOCOL_GET, "['m.e.partitions']", DTKV_MOVED},
    {"publish app", PROTOCOL_TOPIC_SET, "['app.t' 3 [1000] 1]", DTKV_SUCCESS_OVERWRITE},
    {"publish app", PROTOCOL_TOPIC_SET, "['app.t' 0 [1000]]", DTKV_DENIED},
    {"publish app", PROTOCOL_TOPIC_SET, "['app.new' 3 []]", DTKV_DENIED},
    {"all app", PROTOCOL_TOPIC_SET, "['app.t' 3 []]", DTKV_DENIED},
    {"publish m.e", PROTOCOL_TOPIC_SET, "['m.e' 3 []]", DTKV_MOVED},
    {"publish app", PROTOCOL_PARTITIONS_SET, "['app.b' 2]", DTKV_SUCCESS_OVERWRITE},
    {"publish app", PROTOCOL_PARTITIONS_SET, "['app.b' 3]", DTKV_VALUE_EXISTS},
    {"publish app", PROTOCOL_PARTITIONS_SET, "['app.b' nil]", DTKV_DENIED},
    {"publish .", PROTOCOL_PARTITIONS_SET, "['secret' 2]", DTKV_DENIED},
    {"publish app", PROTOCOL_TRANSACTION, "[[] [[PUBLISH ['app.t' [['v']]]]]]", DTKV_SUCCESS},
    {"publish app", PROTOCOL_TRANSACTION,
     "[[] [[PUBLISH ['app.t' [['v']]]] [SETTLE ['app.t.q' 1 0 0]]]]", DTKV_DENIED},
    {"create app", PROTOCOL_TOPIC_SET, "['app.x.y' 1 [] 1]", DTKV_SUCCESS},
    {"create new.x", PROTOCOL_TOPIC_SET, "['new.x.y' 1 [] 1]", DTKV_DENIED},
    {"create new.x", PROTOCOL_MKDIR, "['new.x.y' 1]", DTKV_DENIED},
    {"create m.teams.a", PROTOCOL_TOPIC_SET, "['m.teams.a.t' 1 [] 1]", DTKV_MOVED},
    {"all m.teams.a", PROTOCOL_PUT, "['m.teams.a.k' 'v' 1]", DTKV_MOVED},
    {"create app", PROTOCOL_GET, "['app.a']", DTKV_DENIED},
    {"create app", PROTOCOL_TOPIC_LIST, "['app']", DTKV_SUCCESS},
    {"create app.t", PROTOCOL_TOPIC_LIST, "['app']", DTKV_DENIED},
    {"create app", PROTOCOL_VERSIONS_SET, "['app.part' 5 0 3]", DTKV_SUCCESS},
    {"create app.part", PROTOCOL_VERSIONS_SET, "['app.part' 5 0 3]", DTKV_DENIED},
    {"create app", PROTOCOL_VERSIONS_LIST, "['app']", DTKV_SUCCESS},
    {"create app", PROTOCOL_VERSIONS_LIST, "['secret']", DTKV_DENIED},
    {"create app", PROTOCOL_LIST, "['app']", DTKV_DENIED},
    {"publish app", PROTOCOL_GET, "['@access.limits.alice']", DTKV_NOT_FOUND},
    {"publish app", PROTOCOL_GET, "['@access.limits.bob']", DTKV_DENIED},
    {"create app", PROTOCOL_GET, "['app.t.@timers.partitions']", DTKV_DENIED},
    {"create .", PROTOCOL_TOPIC_SOURCE, "['app.t' 'secret']", DTKV_DENIED},
    {"create app\nwatch secret", PROTOCOL_TOPIC_SOURCE, "['app.f' 'secret']", DTKV_SUCCESS},
    {"create .\nall .", PROTOCOL_PUT, "['@quota.app' 'keys 9' 1]", DTKV_DENIED},
    {"create .\nall .", PROTOCOL_MKDIR, "['@quota.app' 1]", DTKV_DENIED},
    {"create .\nall .", PROTOCOL_PARTITIONS_SET, "['@access.who' 1]", DTKV_DENIED},
    {"create .\nall .", PROTOCOL_UNLOCK, "['app.l' 1 2048]", DTKV_DENIED},
    {WORKER, PROTOCOL_QUEUE_SET, "['app.t.new' 4 [nil 9]]", DTKV_SUCCESS},
    {WORKER, PROTOCOL_QUEUE_SET, "['app.t.new' 3 [nil 9]]", DTKV_SUCCESS},
    {WORKER, PROTOCOL_QUEUE_SET, "['app.t.q' 4 [nil 5] 99]", DTKV_SUCCESS_OVERWRITE},
    {WORKER, PROTOCOL_QUEUE_SET, "['app.t.q' 4 [nil 9]]", DTKV_VALUE_EXISTS},
    {WORKER, PROTOCOL_QUEUE_SET, "['app.t.q' 0 [nil 9]]", DTKV_DENIED},
    {WORKER, PROTOCOL_QUEUE_SET, "['app.t.q' 2 [] 0]", DTKV_DENIED},
    {WORKER, PROTOCOL_QUEUE_SET, "['app.t.other' 4 []]", DTKV_DENIED},
    {"write app.t", PROTOCOL_QUEUE_SET, "['app.t.new' 4 []]", DTKV_DENIED},
};

static void s_become (const char *lines)
{
    char rule[256];
    (void) snprintf (rule, sizeof rule, KEY ("aa") "\n%s", lines);
    permit_rules ("@access.who.alice", rule);
    permit_ask_as (ALICE);
}

START_TEST (a_narrow_permission_allows_no_more_than_its_purpose)
{
    s_become (s_cases[_i].rule);
    ck_assert_int_eq (permit_do (s_cases[_i].operation, s_cases[_i].body), s_cases[_i].code);
    ck_assert_int_eq (strstr (permit_why (), "may not") != NULL, s_cases[_i].code == DTKV_DENIED);
}
END_TEST

START_TEST (a_refusal_names_the_narrow_permission_and_each_difference)
{
    s_become (WORKER);
    ck_assert_int_eq (permit_do (PROTOCOL_PUBLISH, "['app.t' [['v']]]"), DTKV_DENIED);
    ck_assert_str_eq (permit_why (), "alice may not write app.t; needs publish on it or above, or "
                                     "write (dtctl access show alice)");
    ck_assert_int_eq (permit_do (PROTOCOL_TOPIC_SET, "['app.t' 0 [1000]]"), DTKV_DENIED);
    ck_assert_str_eq (permit_why (), "alice may not manage app.t; needs create on it or above, or "
                                     "admin (dtctl access show alice)");
    ck_assert_int_eq (permit_do (PROTOCOL_QUEUE_SET, "['app.t.q' 4 [30000 9 7]]"),
                      DTKV_VALUE_EXISTS);
    ck_assert_ptr_nonnull (
        strstr (permit_why (), ": max_attempts is 5, not 9; backoff_ms is 1000, not 7; "));
}
END_TEST

START_TEST (a_token_means_nothing_in_another_queue)
{
    char body[64];
    ck_assert_int_eq (permit_do (PROTOCOL_PUBLISH, "['app.t' [['v']]]"), DTKV_SUCCESS);
    ck_assert_int_eq (permit_do (PROTOCOL_TAKE, "['app.t.other' 1]"), DTKV_SUCCESS);
    const unsigned long long token = permit_kv.context.index;
    s_become (WORKER);
    (void) snprintf (body, sizeof body, "['app.t.q' %llu 0 0]", token);
    ck_assert_int_eq (permit_do (PROTOCOL_SETTLE, body), DTKV_NOT_HELD);
    (void) snprintf (body, sizeof body, "['app.t.other' %llu 0 0]", token);
    ck_assert_int_eq (permit_do (PROTOCOL_SETTLE, body), DTKV_DENIED);
    permit_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (permit_do (PROTOCOL_SETTLE, body), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_lower_level_refuses_what_is_new)
{
    dtkv_store_tell_level (permit_kv.store, 10);
    ck_assert_int_eq (
        kv_put (&permit_kv, "@access.roles.r", "read a\ncreate a", PROTOCOL_FLAG_PARENTS),
        DTKV_CLIENT_REQ_ERROR);
    ck_assert_ptr_nonnull (
        strstr (permit_why (), "line 2: the permissions publish and create need"));
    s_become (WORKER "\nall m.teams.a");
    ck_assert_int_eq (permit_do (PROTOCOL_QUEUE_SET, "['app.t.new' 3 []]"), DTKV_DENIED);
    ck_assert_int_eq (permit_do (PROTOCOL_PUT, "['m.teams.a.k' 'v' 1]"), DTKV_DENIED);
}
END_TEST

START_TEST (a_copy_gains_its_narrow_permissions_with_its_level)
{
    permit_rules ("@access.who.alice", "publish t\n" KEY ("aa") "\nwrite k");
    permit_rules ("@access.who.bob", KEY ("bb") "\ncreate t\n");
    dt_buffer_t rules = {0};
    dtkv_rules_write (&(dtkv_rules_writing_t){.access = dtkv_store_own_access (permit_kv.store),
                                              .group = 9,
                                              .index = 99},
                      &rules);
    permit_end ();
    kv_fixture_init (&permit_kv, &DTKV_LIMITS_DEFAULT);
    dt_buffer_append (&permit_kv.body, rules.data, rules.bytes);
    dt_buffer_deinit (&rules);
    ck_assert_int_eq (kv_apply (&permit_kv, DTKV_RULES_COPY), DTKV_SUCCESS);
    for (uint32_t level = 10; level <= 11; level++) {
        dtkv_store_tell_level (permit_kv.store, level);
        permit_ask_as (ALICE);
        ck_assert_int_ne (kv_put (&permit_kv, "k", "v", 0), DTKV_DENIED);
        ck_assert_int_eq (permit_do (PROTOCOL_PUBLISH, "['t' [['v']]]"),
                          level == 10 ? DTKV_DENIED : DTKV_NOT_FOUND);
        permit_ask_as (BOB);
        ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_OPEN, 30000),
                          level == 10 ? DTKV_DENIED : DTKV_SUCCESS);
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_permit_narrow");
    TCase *tcase = tcase_create ("narrow");
    tcase_add_checked_fixture (tcase, s_begin, permit_end);
    tcase_add_loop_test (tcase, a_narrow_permission_allows_no_more_than_its_purpose, 0,
                         sizeof s_cases / sizeof *s_cases);
    tcase_add_test (tcase, a_refusal_names_the_narrow_permission_and_each_difference);
    tcase_add_test (tcase, a_token_means_nothing_in_another_queue);
    tcase_add_test (tcase, a_lower_level_refuses_what_is_new);
    tcase_add_test (tcase, a_copy_gains_its_narrow_permissions_with_its_level);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
