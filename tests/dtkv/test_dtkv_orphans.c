// Which sessions a store reports as those of removed principals.

#include <check.h>

#include "raft/session/dtkv_rules.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

#define KEY_A "key 00000000000000aa000000000000000000000000000000000000000000000000\n"
#define KEY_B "key 00000000000000bb000000000000000000000000000000000000000000000000\n"

enum { ALICE = 0xaa, BOB = 0xbb, TTL_MS = 10000 };

static kv_fixture_t s_source; // the group in which the rules are made

static void s_ask_as (kv_fixture_t *kv, uint64_t who)
{
    kv->context.principal = who;
    kv->context.proven = who != DTKV_ACCESS_NOBODY;
}

static void s_add (const char *path, const char *rule)
{
    ck_assert_int_eq (kv_put (&s_source, path, rule, PROTOCOL_FLAG_PARENTS), DTKV_SUCCESS);
}

static void s_remove (const char *path)
{
    ck_assert_int_eq (kv_remove (&s_source, path, 0), DTKV_SUCCESS);
}

static uint64_t s_open (kv_fixture_t *kv, uint64_t who)
{
    s_ask_as (kv, who);
    ck_assert_int_eq (kv_session (kv, PROTOCOL_SESSION_OPEN, TTL_MS), DTKV_SUCCESS);
    s_ask_as (kv, DTKV_ACCESS_LOCAL);
    return kv->outcome.index;
}

// The only orphan; 0: there is none.
static uint64_t s_orphan (const kv_fixture_t *kv)
{
    uint64_t ids[2] = {0};
    ck_assert_uint_le (dtkv_store_orphans (kv->store, ids, 2), 1);
    return ids[0];
}

// Start another group with a copy of the rules as they are now.
static void s_copy (kv_fixture_t *kv)
{
    kv_fixture_init (kv, &DTKV_LIMITS_DEFAULT);
    s_ask_as (kv, DTKV_ACCESS_LOCAL);
    dtkv_rules_write (&(dtkv_rules_writing_t){.access = dtkv_store_own_access (s_source.store),
                                              .group = 1,
                                              .index = dtkv_store_applied_index (s_source.store)},
                      &kv->body);
    ck_assert_int_eq (kv_apply (kv, DTKV_RULES_COPY), DTKV_SUCCESS);
}

static void s_begin (void)
{
    kv_fixture_init (&s_source, &DTKV_LIMITS_DEFAULT);
    s_source.context.index = 1; // a configuration, in a real log; 1 is no principal's number
    s_ask_as (&s_source, DTKV_ACCESS_LOCAL);
}

static void s_end (void)
{
    kv_fixture_deinit (&s_source);
}

START_TEST (a_principal_that_is_added_again_does_not_keep_the_old_sessions)
{
    s_add ("@access.who.alice", KEY_A "all .");
    s_add ("@access.who.bob", KEY_B "all .");
    s_open (&s_source, BOB);
    s_open (&s_source, DTKV_ACCESS_LOCAL);
    uint64_t session = s_open (&s_source, ALICE);
    ck_assert_uint_eq (s_orphan (&s_source), 0);
    s_remove ("@access.who.alice");
    ck_assert_uint_eq (s_orphan (&s_source), session);
    ck_assert_uint_eq (dtkv_store_sessions (s_source.store), 3); // as in older versions
    s_add ("@access.who.alice", KEY_A "all .");
    s_open (&s_source, ALICE);
    ck_assert_uint_eq (s_orphan (&s_source), session);
    ck_assert_int_eq (kv_session (&s_source, PROTOCOL_SESSION_CLOSE, session), DTKV_SUCCESS);
    ck_assert_uint_eq (s_orphan (&s_source), 0);
}
END_TEST

START_TEST (sessions_from_before_the_rules_are_left_alone)
{
    s_open (&s_source, DTKV_ACCESS_NOBODY);
    s_add ("@access.who.alice", KEY_A "all .");
    ck_assert_uint_eq (s_orphan (&s_source), 0);
    s_add ("@access.who.anyone", "all .");
    uint64_t session = s_open (&s_source, DTKV_ACCESS_NOBODY);
    ck_assert_uint_eq (s_orphan (&s_source), 0);
    s_remove ("@access.who.anyone");
    ck_assert_uint_eq (s_orphan (&s_source), session);
}
END_TEST

START_TEST (rules_that_the_node_heard_of_count_only_if_they_are_newer)
{
    kv_fixture_t older, group, newer;
    s_add ("@access.who.bob", KEY_B "all .");
    s_copy (&older);
    s_add ("@access.who.alice", KEY_A "all .");
    s_copy (&group);
    uint64_t session = s_open (&group, ALICE);
    s_remove ("@access.who.alice");
    s_copy (&newer);
    dtkv_store_guard_by (group.store, dtkv_store_own_access (older.store));
    ck_assert_uint_eq (s_orphan (&group), 0);
    dtkv_store_guard_by (group.store, dtkv_store_own_access (newer.store));
    ck_assert_uint_eq (s_orphan (&group), session);
    kv_fixture_deinit (&group);
    kv_fixture_deinit (&older);
    kv_fixture_deinit (&newer);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("orphans");
    tcase_add_checked_fixture (tcase, s_begin, s_end);
    tcase_add_test (tcase, a_principal_that_is_added_again_does_not_keep_the_old_sessions);
    tcase_add_test (tcase, sessions_from_before_the_rules_are_left_alone);
    tcase_add_test (tcase, rules_that_the_node_heard_of_count_only_if_they_are_newer);
    Suite *suite = suite_create ("dtkv_orphans");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
