// Children of a directory between two names: listed, removed, looked back at.

#include <check.h>
#include <stdio.h>

#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

static const dtkv_limits_t s_limits = DTKV_LIMITS_DEFAULT;
static kv_fixture_t s_kv;

static void s_setup (void)
{
    kv_fixture_init (&s_kv, &s_limits);
    kv_mkdir (&s_kv, "d", 0);
    kv_batch_put (&s_kv, "d.a=1 d.b=2 d.ba=3 d.c=4 d.e=5", 0);
    kv_mkdir (&s_kv, "d.bb", 0);
    kv_put (&s_kv, "d.bb.b", "0", 0);
}

static void s_teardown (void)
{
    kv_fixture_deinit (&s_kv);
}

#define LISTS(body, code, reply)                                                                   \
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_RANGE_LIST, body), code);                      \
    ck_assert_str_eq (kv_reply (&s_kv), reply)

#define REMOVES(body, code, reply)                                                                 \
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_RANGE_REMOVE, body), code);                   \
    ck_assert_str_eq (kv_reply (&s_kv), reply)

START_TEST (a_range_has_its_first_name_and_not_its_last)
{
    LISTS ("['d' 'b' 'c' 8]", 0, "[[[\"b\"] [\"ba\"] [\"bb\"]] nil 3]");
    LISTS ("['d' 'b' 'bb' 0]", 0, "[[[\"b\" [0 \"2\"]] [\"ba\" [0 \"3\"]]] nil 2]");
    LISTS ("['d' nil 'b' 8]", 0, "[[[\"a\"]] nil 1]");
    LISTS ("['d' 'c' nil 8]", 0, "[[[\"c\"] [\"e\"]] nil 2]");
    LISTS ("['d' 'd' 'e' 8]", 0, "[[] nil 0]");
    LISTS ("['d' 'c' 'b' 8]", 0, "[[] nil 0]");
    LISTS ("['d' nil '' 8]", 0, "[[] nil 0]");
    LISTS ("['d' 'b.x' 'c.' 8]", 0, "[[[\"ba\"] [\"bb\"] [\"c\"]] nil 3]"); // no name has a dot
}
END_TEST

START_TEST (pages_follow_each_other_in_both_directions)
{
    LISTS ("['d' nil nil 8 2]", 0, "[[[\"a\"] [\"b\"]] \"b\\0\" 6]");
    LISTS ("['d' 'ba' nil 8 4]", 0, "[[[\"ba\"] [\"bb\"] [\"c\"] [\"e\"]] nil 4]");
    LISTS ("['d' nil nil 32776 2]", 0, "[[[\"e\"] [\"c\"]] \"c\" 6]");
    LISTS ("['d' nil 'c' 32776 9]", 0, "[[[\"bb\"] [\"ba\"] [\"b\"] [\"a\"]] nil 4]");
    LISTS ("['d' 'b' 'c' 32776 1 1]", 0, "[[[\"bb\"]] \"bb\" 3]");
    LISTS ("['d' 'b' nil 72]", 0, "[[] nil 5]");
}
END_TEST

START_TEST (what_is_no_directory_has_no_range)
{
    LISTS ("['d.a' nil nil]", DTKV_PARENT_NOT_DIR, "nil");
    LISTS ("['x' nil nil]", DTKV_NOT_FOUND, "nil");
    LISTS ("['x' nil nil 16384]", 0, "[[] nil 0]");
    REMOVES ("['d.a' nil nil]", DTKV_PARENT_NOT_DIR, "nil");
    REMOVES ("['x' nil nil]", DTKV_NOT_FOUND, "nil");
    REMOVES ("['x' nil nil 16384]", 0, "[[] nil 0]");
    LISTS ("['d' nil]", DTKV_CLIENT_REQ_ERROR, "nil");
    LISTS ("['d' 1 nil]", DTKV_CLIENT_REQ_ERROR, "nil");
    LISTS ("['d' nil nil 65536]", DTKV_CLIENT_REQ_ERROR, "nil");
}
END_TEST

START_TEST (a_range_is_as_it_was)
{
    uint64_t then = dtkv_store_applied_index (s_kv.store);
    char body[64];
    kv_put (&s_kv, "d.a", "new", 0);
    kv_put (&s_kv, "d.aa", "new", 0);
    kv_remove (&s_kv, "d.bb", 4);
    kv_remove (&s_kv, "d.e", 0);
    const char *const expected =
        "[[[\"a\" [0 \"1\"]] [\"b\" [0 \"2\"]] [\"ba\" [0 \"3\"]] [\"bb\" [1 nil]]] \"bb\\0\" 6]";
    snprintf (body, sizeof body, "['d' nil nil 0 4 nil %u]", (unsigned) then);
    LISTS (body, 0, expected);
    kv_remove (&s_kv, "d", 4); // with all that is left
    LISTS (body, 0, expected);
    kv_put (&s_kv, "d", "a value", 0);
    LISTS (body, 0, expected);
    snprintf (body, sizeof body, "['d' 'b' nil 32776 2 nil %u]", (unsigned) then);
    LISTS (body, 0, "[[[\"e\"] [\"c\"]] \"c\" 5]");
    LISTS ("['d' nil nil 0 0 0 1]", 0, "[[] nil 0]"); // made by the first entry
    snprintf (body, sizeof body, "['d' nil nil 0 0 0 %u]", (unsigned) s_kv.context.index + 9);
    LISTS (body, DTKV_CLIENT_REQ_ERROR, "nil");
    snprintf (body, sizeof body, "[[] [[RANGE_LIST ['d' nil nil 0 0 0 %u]]]]", (unsigned) then);
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_TRANSACTION, body), DTKV_CLIENT_REQ_ERROR);
}
END_TEST

START_TEST (values_can_be_left_out_now_and_in_the_past)
{
    const unsigned then = (unsigned) dtkv_store_applied_index (s_kv.store);
    char body[64];
    kv_put (&s_kv, "d.a", "new", 0);
    kv_remove (&s_kv, "d.b", 0);
    LISTS ("['d' nil 'c' 131072]", 0,
           "[[[\"a\" [0 nil]] [\"ba\" [0 nil]] [\"bb\" [1 nil]]] nil 3]");
    snprintf (body, sizeof body, "['d' nil 'bb' 131072 0 0 %u]", then);
    LISTS (body, 0, "[[[\"a\" [0 nil]] [\"b\" [0 nil]] [\"ba\" [0 nil]]] nil 3]");
    for (const char *key = "abc"; *key; key++) {
        snprintf (body, sizeof body, "['d.%c' %u 131072]", *key, then);
        ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_GET_AT, body), 0);
        ck_assert_str_eq (kv_reply (&s_kv), "[0 nil]");
    }
    REMOVES ("['d' nil nil 131072]", DTKV_CLIENT_REQ_ERROR, "nil");
}
END_TEST

START_TEST (values_of_a_range_go_and_directories_stay)
{
    REMOVES ("['d' 'b' 'c']", 0, "[[] nil 2]");
    LISTS ("['d' nil nil 8]", 0, "[[[\"a\"] [\"bb\"] [\"c\"] [\"e\"]] nil 4]");
    REMOVES ("['d' 'b' 'c']", 0, "[[] nil 0]");
    REMOVES ("['d' 'c' nil 2]", 0, "[[[\"c\" [0 \"4\"]] [\"e\" [0 \"5\"]]] nil 2]");
    LISTS ("['d' nil nil 8]", 0, "[[[\"a\"] [\"bb\"]] nil 2]");
    dtkv_store_check (s_kv.store);
}
END_TEST

START_TEST (a_range_may_have_more_than_a_batch)
{
    char path[32];
    kv_mkdir (&s_kv, "m", 0);
    for (uint32_t i = 0; i <= s_limits.batch_items_max; i++) {
        snprintf (path, sizeof path, "m.%05u", (unsigned) i);
        kv_put (&s_kv, path, "v", 0);
    }
    REMOVES ("['m' nil nil]", 0, "[[] nil 10001]");
    LISTS ("['m' nil nil 64]", 0, "[[] nil 0]");
    dtkv_store_check (s_kv.store);
}
END_TEST

START_TEST (a_million_children_are_counted_and_found)
{
    enum { CHILDREN = 1000000 };
    char text[96];
    kv_mkdir (&s_kv, "m", 0);
    for (unsigned i = 0; i < CHILDREN; i++) {
        snprintf (text, sizeof text, "m.%07u", i * 2);
        kv_put (&s_kv, text, "v", 0);
    }
    uint64_t then = dtkv_store_applied_index (s_kv.store);
    for (unsigned from = 1; from < 2 * CHILDREN; from = from * 3 + 1) {
        const unsigned next = (from + 1) / 2 * 2;
        char expected[96];
        snprintf (text, sizeof text, "['m' '%07u' nil 8 1]", from);
        snprintf (expected, sizeof expected, "[[[\"%07u\"]] \"%07u\\0\" %u]", next, next,
                  CHILDREN - next / 2);
        LISTS (text, 0, expected);
        snprintf (text, sizeof text, "m.%07u", next);
        kv_remove (&s_kv, text, 0);
        snprintf (text, sizeof text, "['m' '%07u' nil 8 1 0 %u]", from, (unsigned) then);
        LISTS (text, 0, expected);
    }
}
END_TEST

START_TEST (what_belongs_to_another_session_keeps_the_range)
{
    kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 60000);
    s_kv.context.session_id = s_kv.outcome.index;
    kv_put_temp (&s_kv, "d.c1", "mine", 1000, 128);
    uint64_t session = s_kv.context.session_id;
    s_kv.context.session_id = 0;
    REMOVES ("['d' nil nil]", DTKV_NOT_OWNER, "nil");
    LISTS ("['d' nil nil 64]", 0, "[[] nil 7]");
    s_kv.context.session_id = session;
    REMOVES ("['d' nil nil]", 0, "[[] nil 6]");
    dtkv_store_check (s_kv.store);
}
END_TEST

START_TEST (a_transaction_takes_a_removal_back)
{
    ck_assert_int_eq (
        kv_apply_text (&s_kv, PROTOCOL_TRANSACTION,
                       "[[] [[RANGE_REMOVE ['d' nil nil]] [RANGE_LIST ['d' nil nil 8]]]]"),
        0);
    ck_assert_str_eq (kv_reply (&s_kv), "[true [[0 [[] nil 5]] [0 [[[\"bb\"]] nil 1]]]]");
    kv_put (&s_kv, "d.a", "1", 0);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_TRANSACTION,
                                     "[[] [[RANGE_REMOVE ['d' nil nil]] [REMOVE ['none']]]]"),
                      DTKV_NOT_FOUND);
    LISTS ("['d' nil nil 8]", 0, "[[[\"a\"] [\"bb\"]] nil 2]");
    dtkv_store_check (s_kv.store);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("range");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_range_has_its_first_name_and_not_its_last);
    tcase_add_test (tcase, pages_follow_each_other_in_both_directions);
    tcase_add_test (tcase, what_is_no_directory_has_no_range);
    tcase_add_test (tcase, a_range_is_as_it_was);
    tcase_add_test (tcase, values_can_be_left_out_now_and_in_the_past);
    tcase_add_test (tcase, values_of_a_range_go_and_directories_stay);
    tcase_add_test (tcase, a_range_may_have_more_than_a_batch);
    tcase_add_test (tcase, a_million_children_are_counted_and_found);
    tcase_add_test (tcase, what_belongs_to_another_session_keeps_the_range);
    tcase_add_test (tcase, a_transaction_takes_a_removal_back);
    Suite *suite = suite_create ("dtkv_range");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
