// How long things still live, which sessions there are and what they own.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_label.h"
#include "transport/protocol/protocol_operation.h"

static kv_fixture_t s_kv;
static dtkv_limits_t s_limits;

static void s_setup (void)
{
    s_limits = DTKV_LIMITS_DEFAULT;
    s_limits.list_bytes_max = 2000;
    kv_fixture_init (&s_kv, &s_limits);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

#define assert_code(call, expected) ck_assert_int_eq ((call), DTKV_##expected)
#define assert_reply(expected)      ck_assert_str_eq (kv_reply (&s_kv), (expected))

enum { META = PROTOCOL_FLAG_META, OWNED = PROTOCOL_FLAG_OWNED };

static uint64_t s_open (uint64_t ttl_ms)
{
    s_kv.context.session_id = 0;
    assert_code (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, ttl_ms), SUCCESS);
    return s_kv.outcome.index;
}

static int s_list_sessions (uint64_t after, unsigned items_max)
{
    char body[64];
    snprintf (body, sizeof body, "[ %llu %u ]", (unsigned long long) after, items_max);
    return kv_read_text (&s_kv, PROTOCOL_SESSION_LIST, body);
}

static int s_list_nodes (uint64_t id, const char *after, unsigned items_max)
{
    char body[64];
    snprintf (body, sizeof body, "[ %llu %s %u ]", (unsigned long long) id, after, items_max);
    return kv_read_text (&s_kv, PROTOCOL_SESSION_NODES, body);
}

START_TEST (a_label_is_listed_and_counted_but_not_digested)
{
    // First the same entries without a label.
    assert_code (kv_session (&s_kv, PROTOCOL_SESSION_KEEPALIVE, s_open (2000)), SUCCESS);
    assert_code (kv_session (&s_kv, PROTOCOL_SESSION_KEEPALIVE, 1), SUCCESS);
    const uint64_t digest = dtkv_store_digest (s_kv.store), memory = dtkv_store_memory (s_kv.store);
    s_teardown ();
    s_setup ();
    const uint8_t renewal[] = {0x91, (uint8_t) s_open (2000)};
    dt_buffer_clear (&s_kv.body);
    protocol_label_append (&s_kv.body, (msgpack_slice_t){renewal, sizeof renewal},
                           (msgpack_slice_t){(const uint8_t *) "a on b", 6});
    assert_code (kv_apply (&s_kv, PROTOCOL_SESSION_KEEPALIVE), SUCCESS);
    assert_code (kv_apply_text (&s_kv, PROTOCOL_SESSION_KEEPALIVE, "[ 1 'other' ]"), SUCCESS);
    assert_code (s_list_sessions (0, 0), SUCCESS);
    assert_reply ("[[[1 2000 2000 0 0 nil \"a on b\"]] nil]");
    ck_assert_uint_eq (dtkv_store_digest (s_kv.store), digest);
    ck_assert_uint_gt (dtkv_store_memory (s_kv.store), memory);
    assert_code (kv_session (&s_kv, PROTOCOL_SESSION_CLOSE, 1), SUCCESS);
}
END_TEST

START_TEST (reads_tell_how_long_a_temporary_node_still_lives)
{
    assert_code (kv_put_temp (&s_kv, "a", "x", 500, 0), SUCCESS); // at 1000
    assert_code (kv_put (&s_kv, "b", "y", 0), SUCCESS);
    s_kv.now_ms = 1200;
    assert_code (kv_get (&s_kv, "a", META), SUCCESS);
    assert_reply ("[4 \"x\" [1 1 1 0 5000 5000 7 0 500 300]]");
    assert_code (kv_batch_get (&s_kv, "a", META), SUCCESS);
    assert_reply ("[[0 [4 \"x\" [1 1 1 0 5000 5000 7 0 500 300]]]]");
    assert_code (kv_list (&s_kv, "", META, 0, 0, NULL), SUCCESS);
    assert_reply ("[[[\"a\" [4 \"x\" [1 1 1 0 5000 5000 7 0 500 300]]] "
                  "[\"b\" [0 \"y\" [2 2 1 0 5000 5000 7 0 0]]]] nil 2]");
    s_kv.now_ms = 1600; // due, and not removed yet
    assert_code (kv_get (&s_kv, "a", META), SUCCESS);
    assert_reply ("[4 \"x\" [1 1 1 0 5000 5000 7 0 500 0]]");
}
END_TEST

START_TEST (a_node_lives_no_longer_than_the_session_that_owns_it)
{
    s_kv.context.session_id = s_open (2000);
    assert_code (kv_put_temp (&s_kv, "a", "x", 0, OWNED), SUCCESS);
    assert_code (kv_put_temp (&s_kv, "b", "x", 9000, OWNED), SUCCESS);
    assert_code (kv_put_temp (&s_kv, "c", "x", 700, OWNED), SUCCESS);
    s_kv.now_ms = 1100;
    assert_code (kv_get (&s_kv, "a", META), SUCCESS);
    assert_reply ("[4 \"x\" [2 2 1 0 5000 5000 7 1 0 1900]]");
    assert_code (kv_get (&s_kv, "b", META), SUCCESS);
    assert_reply ("[4 \"x\" [3 3 1 0 5000 5000 7 1 9000 1900]]");
    assert_code (kv_get (&s_kv, "c", META), SUCCESS);
    assert_reply ("[4 \"x\" [4 4 1 0 5000 5000 7 1 700 600]]");
}
END_TEST

// They are part of the state, which older nodes hold without it.
START_TEST (replies_to_writes_do_not_tell_it)
{
    s_kv.now_ms = 1200;
    assert_code (kv_put_temp (&s_kv, "a", "x", 500, 0), SUCCESS);
    assert_code (kv_put_temp (&s_kv, "a", "y", 500, META | PROTOCOL_FLAG_PREVIOUS),
                 SUCCESS_OVERWRITE);
    assert_reply ("[4 \"x\" [1 1 1 0 5000 5000 7 0 500]]");
    assert_code (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION,
                                "[ [ ] [ [ GET [ 'a' 16 ] ] [ PUT [ 'b' 'z' ] ] ] ]"),
                 SUCCESS);
    assert_reply ("[true [[0 [4 \"y\" [1 2 2 0 5000 5000 7 0 500]]] [0 nil]]]");
}
END_TEST

START_TEST (sessions_are_listed_in_order_page_by_page)
{
    assert_code (s_list_sessions (0, 0), SUCCESS);
    assert_reply ("[[] nil]");
    s_open (5000);
    s_open (3000);
    s_open (4000);
    s_kv.context.session_id = 2;
    assert_code (kv_put_temp (&s_kv, "a", "x", 0, OWNED), SUCCESS);
    s_kv.now_ms = 1500;
    assert_code (s_list_sessions (0, 0), SUCCESS);
    assert_reply ("[[[1 5000 4500 0] [2 3000 2500 1] [3 4000 3500 0]] nil]");
    assert_code (s_list_sessions (0, 2), SUCCESS);
    assert_reply ("[[[1 5000 4500 0] [2 3000 2500 1]] 2]");
    assert_code (kv_session (&s_kv, PROTOCOL_SESSION_CLOSE, 2), SUCCESS); // between two pages
    assert_code (s_list_sessions (2, 2), SUCCESS);
    assert_reply ("[[[3 4000 3500 0]] nil]");
}
END_TEST

START_TEST (what_a_session_owns_is_listed_by_path_page_by_page)
{
    s_kv.context.session_id = s_open (5000);
    assert_code (kv_mkdir (&s_kv, "d", 0), SUCCESS);
    static const char *const paths[] = {"c", "a", "d.z", "e", "b", "d.a"};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        assert_code (kv_put_temp (&s_kv, paths[i], "x", 0, OWNED), SUCCESS);
    }
    assert_code (s_list_nodes (1, "nil", 0), SUCCESS);
    assert_reply ("[[\"a\" \"b\" \"c\" \"d.a\" \"d.z\" \"e\"] nil]");
    assert_code (s_list_nodes (1, "nil", 2), SUCCESS);
    assert_reply ("[[\"a\" \"b\"] \"b\"]");
    assert_code (kv_remove (&s_kv, "b", 0), SUCCESS);
    assert_code (s_list_nodes (1, "'b'", 2), SUCCESS);
    assert_reply ("[[\"c\" \"d.a\"] \"d.a\"]");
    assert_code (s_list_nodes (1, "'d.a'", 2), SUCCESS);
    assert_reply ("[[\"d.z\" \"e\"] nil]");
    assert_code (s_list_nodes (9, "nil", 0), SESSION_UNKNOWN);
    assert_code (s_list_nodes (1, "'..'", 0), INVALID_CURSOR);
}
END_TEST

// One of the short paths is met last, in whichever order the session's nodes are kept.
START_TEST (a_page_does_not_skip_a_path_that_was_too_long_for_it)
{
    const uint64_t id = s_kv.context.session_id = s_open (5000);
    char path[1501] = {0};
    assert_code (kv_put_temp (&s_kv, "y", "", 0, OWNED), SUCCESS);
    for (const char *letter = "abc"; *letter; letter++) {
        memset (path, *letter, sizeof path - 1);
        assert_code (kv_put_temp (&s_kv, path, "", 0, OWNED), SUCCESS);
    }
    assert_code (kv_put_temp (&s_kv, "z", "", 0, OWNED), SUCCESS);
    assert_code (s_list_nodes (id, "nil", 0), SUCCESS);
    ck_assert_ptr_null (strpbrk (kv_reply (&s_kv), "bcyz"));
    ck_assert_ptr_nonnull (strchr (kv_reply (&s_kv), 'a'));
}
END_TEST

START_TEST (long_paths_make_short_pages)
{
    enum { NODES = 30, NAME = 600 };
    char path[NAME + 1];
    char after[NAME + 8] = "nil";
    s_kv.context.session_id = s_open (5000);
    for (int i = 0; i < NODES; i++) {
        memset (path, 'x', NAME);
        path[0] = (char) ('a' + i * 7 % NODES); // in another order than that of paths
        path[NAME] = 0;
        assert_code (kv_put_temp (&s_kv, path, "", 0, OWNED), SUCCESS);
    }
    int found = 0;
    for (int pages = 1; strcmp (after, "") != 0; pages++) {
        char body[NAME + 32];
        snprintf (body, sizeof body, "[ 1 %s ]", after);
        assert_code (kv_read_text (&s_kv, PROTOCOL_SESSION_NODES, body), SUCCESS);
        ck_assert_uint_lt (s_kv.reply.bytes, s_limits.list_bytes_max + 2 * NAME);
        ck_assert_int_le (pages, NODES / 3);
        const char *reply = kv_reply (&s_kv);
        const char *end = strrchr (reply, ']');
        const char *close = strstr (reply, "\"] ");
        ck_assert_ptr_nonnull (close);
        for (const char *name = strchr (reply, '"'); name && name < close;
             name = strchr (name + NAME + 2, '"')) {
            ck_assert_int_eq (name[1], 'a' + found);
            found++;
        }
        bool more = end[-1] == '"';
        after[0] = 0;
        if (more) {
            snprintf (after, sizeof after, "'%.*s'", NAME, end - 1 - NAME);
        }
    }
    ck_assert_int_eq (found, NODES);
}
END_TEST

int main (void)
{
    const TTest *const tests[] = {
        reads_tell_how_long_a_temporary_node_still_lives,
        a_node_lives_no_longer_than_the_session_that_owns_it,
        replies_to_writes_do_not_tell_it,
        sessions_are_listed_in_order_page_by_page,
        what_a_session_owns_is_listed_by_path_page_by_page,
        a_page_does_not_skip_a_path_that_was_too_long_for_it,
        long_paths_make_short_pages,
        a_label_is_listed_and_counted_but_not_digested,
    };
    Suite *suite = suite_create ("dtkv_session_list");
    TCase *tcase = tcase_create ("session_list");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++) {
        tcase_add_test (tcase, tests[i]);
    }
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
