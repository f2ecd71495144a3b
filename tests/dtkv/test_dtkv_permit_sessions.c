// Who may open, use and see a session.

#include <check.h>
#include <string.h>

#include "base/dt_level.h"
#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"

static uint64_t s_open_session (uint64_t who)
{
    permit_ask_as (who);
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_OPEN, 30000), DTKV_SUCCESS);
    return permit_kv.context.index;
}

START_TEST (a_session_is_its_principals_alone)
{
    uint64_t session = s_open_session (ALICE);
    permit_kv.context.session_id = session;
    permit_kv.context.session_seq = 1;
    ck_assert_int_eq (kv_put (&permit_kv, "app.s", "alice's", PROTOCOL_FLAG_PREVIOUS),
                      DTKV_SUCCESS);
    permit_ask_as (BOB);
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_KEEPALIVE, session),
                      DTKV_SESSION_UNKNOWN);
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_CLOSE, session),
                      DTKV_SESSION_UNKNOWN);
    permit_kv.context.session_id = session;
    ck_assert_int_eq (kv_put (&permit_kv, "app.b.c", "1", 0), DTKV_SESSION_UNKNOWN);
    permit_kv.context.session_seq = 1;
    ck_assert_int_eq (kv_put (&permit_kv, "app.b.c", "1", 0), DTKV_SESSION_UNKNOWN);
    ck_assert_str_eq (kv_reply (&permit_kv), "nil");
    permit_ask_as (ALICE);
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_CLOSE, session), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_refusal_is_kept_for_whoever_asks_again)
{
    uint64_t session = s_open_session (ALICE);
    permit_kv.context.session_id = session;
    permit_kv.context.session_seq = 1;
    ck_assert_int_eq (kv_put (&permit_kv, "secret.x", "1", 0), DTKV_DENIED);
    permit_rules ("@access.who.alice", KEY ("aa") "\nall .");
    ck_assert_int_eq (kv_put (&permit_kv, "secret.x", "1", 0), DTKV_DENIED);
    ck_assert (permit_kv.outcome.repeated);
}
END_TEST

START_TEST (one_principal_leaves_sessions_for_others)
{
    permit_ask_as (ALICE);
    int code = 0;
    for (int i = 0; i < 30 && !code; i++) {
        code = kv_session (&permit_kv, PROTOCOL_SESSION_OPEN, 30000);
    }
    ck_assert_int_eq (code, DTKV_TOO_MANY_SESSIONS);
    s_open_session (BOB);
    permit_ask_as (LOST);
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_OPEN, 30000), DTKV_DENIED);
}
END_TEST

START_TEST (nobody_uses_or_sees_the_session_of_somebody_else)
{
    const char *attach = "['app.s' 'v' 9223372036854775808]";
    const char *get = "[9223372036854775808]";
    permit_rules ("@access.who.bob", KEY ("bb") "\nwrite app");
    permit_ask_as (ALICE);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_OPEN_AS, "[9223372036854775808 5000]"),
                      DTKV_SUCCESS);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_GET, get), DTKV_SUCCESS);
    permit_ask_as (BOB);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_GET, get), DTKV_SESSION_UNKNOWN);
    ck_assert_int_eq (permit_do (PROTOCOL_PUT_ATTACHED, attach), DTKV_NOT_FOUND);
    permit_ask_as (ALICE);
    ck_assert_int_eq (permit_do (PROTOCOL_PUT_ATTACHED, attach), DTKV_SUCCESS);
    permit_ask_as (BOB);
    ck_assert_int_eq (kv_remove (&permit_kv, "app.s", 0), DTKV_SUCCESS); // the node is everybody's
    permit_rules ("@access.who.bob", KEY ("bb") "\noperate");
    permit_ask_as (BOB);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_GET, get), DTKV_SUCCESS);
}
END_TEST

#define LEASE "9223372036854775808"

START_TEST (a_shared_session_is_everybodys_but_its_keys_are_protected)
{
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL);
    permit_ask_as (ALICE);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_OPEN_AS, "[" LEASE " 5000 true]"), DTKV_SUCCESS);
    ck_assert_int_eq (permit_do (PROTOCOL_PUT_ATTACHED, "['app.hidden' 'v' " LEASE "]"),
                      DTKV_SUCCESS);
    permit_ask_as (LOST);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_KEEPALIVE, "[" LEASE "]"), DTKV_SESSION_UNKNOWN);
    permit_rules ("@access.who.bob", KEY ("bb") "\nall app.b");
    permit_ask_as (BOB);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_KEEPALIVE, "[" LEASE "]"), DTKV_SUCCESS);
    ck_assert_int_eq (permit_do (PROTOCOL_PUT_ATTACHED, "['app.b.s' 'v' " LEASE "]"), DTKV_SUCCESS);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_GET, "[" LEASE "]"), DTKV_SUCCESS);
    ck_assert_ptr_nonnull (memmem (permit_kv.reply.data, permit_kv.reply.bytes, "app.b.s", 7));
    ck_assert_ptr_null (memmem (permit_kv.reply.data, permit_kv.reply.bytes, "hidden", 6));
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_CLOSE, "[" LEASE "]"), DTKV_DENIED);
    permit_kv.context.session_id = UINT64_C (1) << 63;
    ck_assert_int_eq (kv_put (&permit_kv, "app.b.t", "v", 0), DTKV_SESSION_UNKNOWN);
    permit_ask_as (ALICE);
    ck_assert_int_eq (kv_remove (&permit_kv, "app.hidden", 0), DTKV_SUCCESS);
    permit_rules ("@access.who.alice", NULL);
    uint64_t orphan;
    ck_assert_uint_eq (dtkv_store_orphans (permit_kv.store, &orphan, 1), 0);
    permit_ask_as (BOB);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_CLOSE, "[" LEASE "]"), DTKV_SUCCESS);
    ck_assert_int_eq (kv_get (&permit_kv, "app.b.s", 0), DTKV_NOT_FOUND);
}
END_TEST

START_TEST (below_the_feature_level_no_session_is_shared)
{
    dtkv_store_tell_level (permit_kv.store, DT_LEVEL_ATTACHED);
    permit_ask_as (ALICE);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_OPEN_AS, "[" LEASE " 5000 true]"), DTKV_SUCCESS);
    permit_ask_as (BOB);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_KEEPALIVE, "[" LEASE "]"), DTKV_SESSION_UNKNOWN);
}
END_TEST

START_TEST (who_may_do_nothing_learns_no_id_of_a_session)
{
    const char *taken = "[9223372036854775808 5000]";
    permit_ask_as (ALICE);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_OPEN_AS, taken), DTKV_SUCCESS);
    permit_ask_as (LOST);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_OPEN_AS, taken), DTKV_DENIED);
    permit_kv.context.cluster_time_ms += 6000; // its time has come, and no clock entry yet
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_OPEN_AS, taken), DTKV_DENIED);
    ck_assert_uint_eq (dtkv_store_sessions (permit_kv.store), 1);
    permit_ask_as (DTKV_ACCESS_LOCAL);
    ck_assert_int_eq (permit_do (PROTOCOL_SESSION_OPEN_AS, taken), DTKV_SUCCESS);
}
END_TEST

START_TEST (a_snapshot_keeps_rules_and_owners)
{
    uint64_t session = s_open_session (ALICE);
    dt_buffer_t stream = {0};
    dtkv_store_t *store = NULL;
    kv_snapshot (permit_kv.store, 100, &stream);
    ck_assert_int_eq (kv_restore (&stream, 77, dtkv_store_limits (permit_kv.store), &store), 0);
    ck_assert_uint_eq (dtkv_store_digest (store), dtkv_store_digest (permit_kv.store));
    dtkv_store_destroy (&permit_kv.store);
    permit_kv.store = store;
    dt_buffer_deinit (&stream);
    permit_ask_as (BOB);
    ck_assert_int_eq (kv_get (&permit_kv, "secret.x", 0), DTKV_DENIED);
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_CLOSE, session),
                      DTKV_SESSION_UNKNOWN);
    permit_ask_as (ALICE);
    ck_assert_int_eq (kv_session (&permit_kv, PROTOCOL_SESSION_CLOSE, session), DTKV_SUCCESS);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_permit_sessions");
    TCase *tcase = tcase_create ("permit");
    tcase_add_checked_fixture (tcase, permit_begin, permit_end);
    tcase_add_test (tcase, nobody_uses_or_sees_the_session_of_somebody_else);
    tcase_add_test (tcase, a_shared_session_is_everybodys_but_its_keys_are_protected);
    tcase_add_test (tcase, below_the_feature_level_no_session_is_shared);
    tcase_add_test (tcase, who_may_do_nothing_learns_no_id_of_a_session);
    tcase_add_test (tcase, a_session_is_its_principals_alone);
    tcase_add_test (tcase, a_refusal_is_kept_for_whoever_asks_again);
    tcase_add_test (tcase, one_principal_leaves_sessions_for_others);
    tcase_add_test (tcase, a_snapshot_keeps_rules_and_owners);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
