// Nodes attached to a session, sessions with a client-chosen id, and forgetting.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "raft/session/dtkv_record.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

// 2^63 and 2^63 + 1.
#define ONE "9223372036854775808"
#define TWO "9223372036854775809"

static kv_fixture_t s_kv;
static dtkv_limits_t s_limits;

static void s_setup (void)
{
    s_limits = DTKV_LIMITS_DEFAULT;
    s_limits.session_nodes_max = 3;
    kv_fixture_init (&s_kv, &s_limits);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

#define assert_apply(operation, body, expected)                                                    \
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_##operation, (body)), DTKV_##expected)
#define assert_read(operation, body, expected)                                                     \
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_##operation, (body)), DTKV_##expected)
#define assert_reply(expected) ck_assert_str_eq (kv_reply (&s_kv), (expected))

// Replace the store by one restored from its snapshot, which says that version of its format.
static void s_restore (uint8_t version)
{
    dt_buffer_t stream = {0};
    dtkv_store_t *restored = NULL;
    kv_snapshot (s_kv.store, 10, &stream);
    ck_assert_uint_eq (stream.data[8], version);
    ck_assert_int_eq (kv_restore (&stream, 7, &s_limits, &restored), 0);
    ck_assert_uint_eq (dtkv_store_digest (restored), dtkv_store_digest (s_kv.store));
    dtkv_store_destroy (&s_kv.store);
    s_kv.store = restored;
    dt_buffer_deinit (&stream);
}

START_TEST (attached_node_goes_with_its_session_and_is_everybodys_until_then)
{
    assert_apply (SESSION_OPEN_AS, "[" ONE " 5000]", SUCCESS);
    assert_reply ("[" ONE " 5000]");
    assert_apply (PUT_ATTACHED, "['a' '1' " ONE "]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['b' '1' " ONE "]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['c' '1' " ONE "]", SUCCESS);
    assert_read (GET, "['a' 16]", SUCCESS);
    assert_reply ("[20 \"1\" [2 2 1 0 5000 5000 7 " ONE " 0]]");
    assert_apply (REMOVE, "['c']", SUCCESS);                // by nobody in particular
    assert_apply (PUT, "['b' '2' 256]", SUCCESS_OVERWRITE); // KEEP_TTL: the value only
    s_restore (DTKV_SNAPSHOT_ATTACHED);
    assert_apply (SESSION_CLOSE, "[" ONE "]", SUCCESS);
    assert_read (BATCH_GET, "[['a' 'b']]", SUCCESS);
    assert_reply ("[[2 nil] [2 nil]]");
    s_restore (DTKV_SNAPSHOT_OPEN); // older programs can read it again
}
END_TEST

START_TEST (an_attached_key_below_a_temporary_directory_survives_a_snapshot_and_ends_with_it)
{
    assert_apply (SESSION_OPEN_AS, "[" ONE " 5000]", SUCCESS);
    s_kv.context.session_id = strtoull (ONE, NULL, 10);
    assert_apply (MKDIR_TEMP, "['d' 0 128]", SUCCESS);
    s_kv.context.session_id = 0;
    assert_apply (PUT, "['d.e.k' '1' 1]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['d.e.k' '2' " ONE "]", SUCCESS_OVERWRITE);
    s_restore (DTKV_SNAPSHOT_ATTACHED);
    assert_apply (SESSION_CLOSE, "[" ONE "]", SUCCESS);
    ck_assert_uint_eq (dtkv_store_nodes (s_kv.store), 0);
}
END_TEST

START_TEST (put_that_attaches_to_nothing_takes_the_node_out)
{
    assert_apply (SESSION_OPEN_AS, "[" ONE " 5000]", SUCCESS);
    assert_apply (SESSION_OPEN_AS, "[" TWO " 5000]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['a' '1' " ONE "]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['b' '1' " ONE "]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['c' '1' " ONE "]", SUCCESS);
    assert_apply (PUT, "['a' '2']", SUCCESS_OVERWRITE);
    assert_apply (PUT_ATTACHED, "['b' '2' 0]", SUCCESS_OVERWRITE);
    assert_apply (PUT_ATTACHED, "['c' '2' " TWO "]", SUCCESS_OVERWRITE);
    assert_apply (SESSION_CLOSE, "[" ONE "]", SUCCESS);
    assert_read (BATCH_GET, "[['a' 'b' 'c']]", SUCCESS);
    assert_reply ("[[0 [0 \"2\"]] [0 [0 \"2\"]] [0 [20 \"2\"]]]");
    assert_apply (SESSION_CLOSE, "[" TWO "]", SUCCESS);
    assert_read (GET, "['c']", NOT_FOUND);
}
END_TEST

START_TEST (attaching_has_its_refusals)
{
    assert_apply (PUT_ATTACHED, "['a' '1' 7]", NOT_FOUND);
    assert_apply (SESSION_OPEN_AS, "[" ONE " 5000]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['a' '1' " ONE "]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['b' '1' " ONE "]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['c' '1' " ONE "]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['d' '1' " ONE "]", TOO_MANY_OWNED);
    assert_apply (PUT_ATTACHED, "['c' '2' " ONE "]", SUCCESS_OVERWRITE); // no more than before
    assert_apply (PUT_TEMP, "['t' '1' 500]", SUCCESS);
    assert_apply (REMOVE, "['c']", SUCCESS);
    assert_apply (PUT_ATTACHED, "['t' '1' " ONE "]", IS_TEMP_NODE);
    assert_apply (PUT_ATTACHED, "['t' '1' " ONE " 512]", SUCCESS_OVERWRITE); // CONVERT
    assert_apply (MKDIR_TEMP, "['e' 900]", SUCCESS);
    assert_apply (REMOVE, "['t']", SUCCESS);
    assert_apply (PUT_ATTACHED, "['e.f' '1' " ONE "]", UNDER_TEMP_DIR);
    assert_apply (PUT_ATTACHED, "['e' '1' " ONE "]", DIR_EXISTS);
}
END_TEST

START_TEST (one_transaction_attaches_to_several_sessions_or_to_none_of_them)
{
    assert_apply (SESSION_OPEN_AS, "[" ONE " 5000]", SUCCESS);
    assert_apply (SESSION_OPEN_AS, "[" TWO " 5000]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['c' '1' " ONE "]", SUCCESS);
    assert_apply (TRANSACTION,
                  "[[] [[PUT_ATTACHED ['a' '1' " ONE "]] [PUT_ATTACHED ['b' '1' " TWO
                  "]] [PUT ['c' '2']]]]",
                  SUCCESS);
    assert_reply ("[true [[0 nil] [0 nil] [3 nil]]]");
    const uint64_t digest = dtkv_store_content_digest (s_kv.store);
    assert_apply (TRANSACTION,
                  "[[] [[PUT_ATTACHED ['c' '3' " TWO "]] [PUT ['a' '3']] [REMOVE ['x']]]]",
                  NOT_FOUND);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), digest);
    assert_apply (SESSION_CLOSE, "[" ONE "]", SUCCESS);
    assert_read (BATCH_GET, "[['a' 'b' 'c']]", SUCCESS);
    assert_reply ("[[2 nil] [0 [20 \"1\"]] [0 [0 \"2\"]]]");
}
END_TEST

START_TEST (session_with_a_client_chosen_id_is_open_once_and_numbers_no_writes)
{
    assert_apply (SESSION_OPEN_AS, "[7 5000]", CLIENT_REQ_ERROR); // the store's own may come to it
    assert_apply (SESSION_OPEN_AS, "[" ONE " 999]", INVALID_TTL);
    assert_apply (SESSION_OPEN_AS, "[" ONE " 3153600000001]", INVALID_TTL);
    assert_apply (SESSION_OPEN_AS, "[" ONE " 5000]", SUCCESS);
    assert_apply (SESSION_OPEN_AS, "[" ONE " 9000]", SESSION_EXISTS);
    s_kv.context.session_id = 1ull << 63;
    s_kv.context.session_seq = 1;
    assert_apply (PUT, "['a' '1']", SESSION_UNKNOWN);
    s_kv.context.session_seq = 0;
    assert_apply (PUT_TEMP, "['a' '1' 0 128]", SUCCESS); // OWNED
    s_kv.context.session_id = 0;
    s_kv.context.cluster_time_ms = 6000; // its time has come, and no clock entry yet
    assert_apply (SESSION_OPEN_AS, "[" ONE " 3153600000000]", SUCCESS);
    assert_read (GET, "['a']", NOT_FOUND);
    s_restore (DTKV_SNAPSHOT_ATTACHED);
    assert_read (SESSION_LIST, "[]", SUCCESS);
    assert_reply ("[[[" ONE " 3153600000000 3153600000000 0]] nil]");
}
END_TEST

START_TEST (strict_checking_accepts_a_session_that_is_said_not_to_be_shared)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    msgpack_write_uint (&body, UINT64_MAX);
    msgpack_write_uint (&body, 5000);
    msgpack_write_bool (&body, false);
    const dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    ck_assert_int_eq (
        dtkv_operation_admit (PROTOCOL_SESSION_OPEN_AS, body.data, body.bytes, &limits), 0);
    dt_buffer_deinit (&body);
}
END_TEST

START_TEST (sessions_are_listed_as_they_were_opened_whatever_their_ids)
{
    assert_apply (SESSION_OPEN, "[5000]", SUCCESS);
    assert_apply (SESSION_OPEN_AS, "[" TWO " 5000]", SUCCESS);
    assert_apply (SESSION_OPEN_AS, "[" ONE " 5000]", SUCCESS);
    assert_apply (SESSION_OPEN, "[5000]", SUCCESS);
    s_restore (DTKV_SNAPSHOT_ATTACHED);
    assert_read (SESSION_LIST, "[0 2]", SUCCESS);
    assert_reply ("[[[1 5000 5000 0] [" TWO " 5000 5000 0]] 2]");
    assert_read (SESSION_LIST, "[2 2]", SUCCESS);
    assert_reply ("[[[" ONE " 5000 5000 0] [4 5000 5000 0]] nil]");
}
END_TEST

START_TEST (one_call_tells_all_of_a_session)
{
    assert_apply (SESSION_OPEN_AS, "[" ONE " 5000]", SUCCESS); // at 1000
    assert_apply (PUT_ATTACHED, "['b' '1' " ONE "]", SUCCESS);
    assert_apply (PUT_ATTACHED, "['a' '1' " ONE "]", SUCCESS);
    s_kv.now_ms = 2500;
    assert_read (SESSION_GET, "[" ONE "]", SUCCESS);
    assert_reply ("[[" ONE " 5000 3500 2] [\"a\" \"b\"] nil]");
    assert_read (SESSION_GET, "[" ONE " nil 1]", SUCCESS);
    assert_reply ("[[" ONE " 5000 3500 2] [\"a\"] \"a\"]");
    assert_read (SESSION_GET, "[" TWO "]", SESSION_UNKNOWN);
}
END_TEST

START_TEST (what_is_forgotten_is_compacted_for_good)
{
    assert_apply (PUT, "['a' '1']", SUCCESS);
    assert_apply (PUT, "['a' '2']", SUCCESS_OVERWRITE);
    assert_apply (PUT, "['a' '3']", SUCCESS_OVERWRITE);
    assert_read (GET_AT, "['a' 1]", SUCCESS);
    assert_apply (FORGET, "[4]", CLIENT_REQ_ERROR); // its own index
    assert_apply (FORGET, "[2]", SUCCESS);
    assert_read (GET_AT, "['a' 1]", COMPACTED);
    assert_read (GET_AT, "['a' 2]", SUCCESS);
    assert_reply ("[0 \"2\"]");
    assert_apply (FORGET, "[2]", COMPACTED);
    s_restore (DTKV_SNAPSHOT_ATTACHED);
    assert_apply (FORGET, "[2]", COMPACTED); // a new node says the same
    assert_apply (FORGET, "[3]", SUCCESS);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_attached");
    TCase *tcase = tcase_create ("attached");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, attached_node_goes_with_its_session_and_is_everybodys_until_then);
    tcase_add_test (
        tcase, an_attached_key_below_a_temporary_directory_survives_a_snapshot_and_ends_with_it);
    tcase_add_test (tcase, put_that_attaches_to_nothing_takes_the_node_out);
    tcase_add_test (tcase, attaching_has_its_refusals);
    tcase_add_test (tcase, one_transaction_attaches_to_several_sessions_or_to_none_of_them);
    tcase_add_test (tcase, session_with_a_client_chosen_id_is_open_once_and_numbers_no_writes);
    tcase_add_test (tcase, strict_checking_accepts_a_session_that_is_said_not_to_be_shared);
    tcase_add_test (tcase, sessions_are_listed_as_they_were_opened_whatever_their_ids);
    tcase_add_test (tcase, one_call_tells_all_of_a_session);
    tcase_add_test (tcase, what_is_forgotten_is_compacted_for_good);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
