#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_refusal.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

static kv_fixture_t s_kv;
static dtkv_limits_t s_limits;

static void s_setup (void)
{
    s_limits = DTKV_LIMITS_DEFAULT;
    s_limits.key_bytes_max = 64;
    s_limits.value_bytes_max = 100;
    s_limits.depth_max = 4;
    s_limits.batch_items_max = 5;
    s_limits.reply_bytes_max = 150;
    kv_fixture_init (&s_kv, &s_limits);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

#define assert_code(call, expected) ck_assert_int_eq ((call), DTKV_##expected)
#define assert_reply(expected)      ck_assert_str_eq (kv_reply (&s_kv), (expected))

// put and get.

START_TEST (put_creates_then_replaces)
{
    assert_code (kv_put (&s_kv, "a", "1", 0), SUCCESS);
    assert_reply ("nil");
    assert_code (kv_put (&s_kv, "a", "2", 0), SUCCESS_OVERWRITE);
    assert_code (kv_get (&s_kv, "a", 0), SUCCESS);
    assert_reply ("[0 \"2\"]");
}
END_TEST

START_TEST (empty_value_is_a_value)
{
    assert_code (kv_put (&s_kv, "a", "", 0), SUCCESS);
    assert_code (kv_get (&s_kv, "a", 0), SUCCESS);
    assert_reply ("[0 \"\"]");
}
END_TEST

START_TEST (put_needs_its_parent_directory)
{
    assert_code (kv_put (&s_kv, "d.a", "1", 0), PARENT_DIR_NOT_EXISTS);
    assert_code (kv_put (&s_kv, "v", "1", 0), SUCCESS);
    assert_code (kv_put (&s_kv, "v.a", "1", 0), PARENT_NOT_DIR);
    assert_code (kv_put (&s_kv, "v.x.a", "1", PROTOCOL_FLAG_PARENTS), PARENT_NOT_DIR);
    assert_code (kv_mkdir (&s_kv, "d", 0), SUCCESS);
    assert_code (kv_put (&s_kv, "d.a", "1", 0), SUCCESS);
}
END_TEST

START_TEST (parents_creates_missing_directories)
{
    assert_code (kv_put (&s_kv, "a.b.c", "1", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_code (kv_get (&s_kv, "a.b", PROTOCOL_FLAG_META), SUCCESS);
    assert_reply ("[1 nil [1 1 1 1 5000 5000 7 0 0]]");
    assert_code (kv_mkdir (&s_kv, "a.x.y", PROTOCOL_FLAG_PARENTS), SUCCESS);
    ck_assert_uint_eq (dtkv_store_nodes (s_kv.store), 5);
}
END_TEST

START_TEST (put_refuses_root_and_directories)
{
    assert_code (kv_put (&s_kv, "", "1", 0), DIR_EXISTS);
    assert_code (kv_mkdir (&s_kv, "d", 0), SUCCESS);
    assert_code (kv_put (&s_kv, "d", "1", PROTOCOL_FLAG_PREVIOUS), DIR_EXISTS);
    assert_reply ("nil");
}
END_TEST

START_TEST (malformed_keys_are_refused)
{
    static const char *const keys[] = {".", ".a", "a.", "a..b", ".."};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        assert_code (kv_put (&s_kv, keys[i], "1", PROTOCOL_FLAG_PARENTS), INVALID_KEY);
        assert_code (kv_get (&s_kv, keys[i], 0), INVALID_KEY);
        assert_code (kv_remove (&s_kv, keys[i], 0), INVALID_KEY);
    }
}
END_TEST

START_TEST (keys_over_a_limit_are_refused)
{
    static const char longest[] =
        "0123456789012345678901234567890123456789012345678901234567890123";
    assert_code (kv_put (&s_kv, longest, "1", 0), SUCCESS);
    assert_code (
        kv_put (&s_kv, "01234567890123456789012345678901234567890123456789012345678901234", "1", 0),
        KEY_TOO_LONG);
    assert_code (kv_mkdir (&s_kv, "a.b.c.d", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_code (kv_put (&s_kv, "a.b.c.d.e", "1", 0), KEY_TOO_LONG);
}
END_TEST

START_TEST (values_over_the_limit_are_refused)
{
    char value[102];
    memset (value, 'v', sizeof value);
    value[101] = 0;
    assert_code (kv_put (&s_kv, "a", value, 0), VALUE_TOO_LONG);
    value[100] = 0;
    assert_code (kv_put (&s_kv, "a", value, 0), SUCCESS);
    assert_code (kv_put (&s_kv, "a", NULL, 0), INVALID_VALUE);
}
END_TEST

START_TEST (previous_returns_the_node_as_it_was)
{
    assert_code (kv_put (&s_kv, "a", "1", PROTOCOL_FLAG_PREVIOUS), SUCCESS);
    assert_reply ("nil");
    assert_code (kv_put (&s_kv, "a", "2", PROTOCOL_FLAG_PREVIOUS), SUCCESS_OVERWRITE);
    assert_reply ("[0 \"1\"]");
    assert_code (kv_remove (&s_kv, "a", PROTOCOL_FLAG_PREVIOUS | PROTOCOL_FLAG_META), SUCCESS);
    assert_reply ("[0 \"2\" [1 2 2 0 5000 5000 7 0 0]]");
}
END_TEST

START_TEST (metadata_tells_who_wrote_when_and_how_often)
{
    assert_code (kv_put (&s_kv, "a", "1", 0), SUCCESS);
    s_kv.context.wall_ms = 6000;
    s_kv.context.principal = 8;
    assert_code (kv_put (&s_kv, "a", "2", 0), SUCCESS_OVERWRITE);
    assert_code (kv_get (&s_kv, "a", PROTOCOL_FLAG_META), SUCCESS);
    assert_reply ("[0 \"2\" [1 2 2 0 5000 6000 8 0 0]]");
}
END_TEST

START_TEST (child_version_counts_creations_and_removals_of_direct_children_only)
{
    assert_code (kv_mkdir (&s_kv, "d", 0), SUCCESS);
    assert_code (kv_put (&s_kv, "d.a", "1", 0), SUCCESS);
    assert_code (kv_put (&s_kv, "d.a", "2", 0), SUCCESS_OVERWRITE);
    assert_code (kv_mkdir (&s_kv, "d.e", 0), SUCCESS);
    assert_code (kv_put (&s_kv, "d.e.f", "1", 0), SUCCESS);
    assert_code (kv_remove (&s_kv, "d.a", 0), SUCCESS);
    s_kv.context.principal = 9;
    assert_code (kv_get (&s_kv, "d", PROTOCOL_FLAG_META), SUCCESS);
    assert_reply ("[1 nil [1 1 1 3 5000 5000 7 0 0]]");
    assert_code (kv_get (&s_kv, "", PROTOCOL_FLAG_META), SUCCESS);
    assert_reply ("[1 nil [0 0 0 1 0 0 0 0 0]]");
}
END_TEST

// mkdir and remove.

START_TEST (mkdir_refuses_what_is_there)
{
    assert_code (kv_mkdir (&s_kv, "", 0), DIR_EXISTS);
    assert_code (kv_mkdir (&s_kv, "d", 0), SUCCESS);
    assert_code (kv_mkdir (&s_kv, "d", 0), DIR_EXISTS);
    assert_code (kv_put (&s_kv, "v", "1", 0), SUCCESS);
    assert_code (kv_mkdir (&s_kv, "v", 0), VALUE_EXISTS);
    assert_code (kv_mkdir (&s_kv, "x.y", 0), PARENT_DIR_NOT_EXISTS);
}
END_TEST

START_TEST (remove_refuses_absent_nodes_the_root_and_full_directories)
{
    assert_code (kv_remove (&s_kv, "a", 0), NOT_FOUND);
    assert_code (kv_remove (&s_kv, "", PROTOCOL_FLAG_RECURSIVE), INVALID_KEY);
    assert_code (kv_put (&s_kv, "d.a", "1", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_code (kv_remove (&s_kv, "d", 0), HAS_CHILDREN);
    assert_code (kv_remove (&s_kv, "d.a", 0), SUCCESS);
    assert_code (kv_remove (&s_kv, "d", 0), SUCCESS);
    ck_assert_uint_eq (dtkv_store_nodes (s_kv.store), 0);
}
END_TEST

START_TEST (recursive_remove_takes_the_subtree)
{
    assert_code (kv_batch_put (&s_kv, "d.a=1 d.b.c=2 dd=3", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_code (kv_remove (&s_kv, "d", PROTOCOL_FLAG_RECURSIVE), SUCCESS);
    assert_code (kv_get (&s_kv, "d.b.c", 0), NOT_FOUND);
    assert_code (kv_get (&s_kv, "dd", 0), SUCCESS);
    ck_assert_uint_eq (dtkv_store_nodes (s_kv.store), 1);
}
END_TEST

START_TEST (recursive_remove_of_too_many_nodes_is_refused)
{
    assert_code (kv_batch_put (&s_kv, "d.a=1 d.b=1 d.c=1 d.d=1", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_code (kv_put (&s_kv, "d.e", "1", 0), SUCCESS);
    assert_code (kv_remove (&s_kv, "d", PROTOCOL_FLAG_RECURSIVE), BATCH_TOO_LARGE);
    assert_code (kv_remove (&s_kv, "d.e", 0), SUCCESS);
    assert_code (kv_remove (&s_kv, "d", PROTOCOL_FLAG_RECURSIVE), SUCCESS);
}
END_TEST

// list.

START_TEST (list_is_ordered_by_bytes_of_names)
{
    assert_code (kv_batch_put (&s_kv, "b=1 a=2 a-=3 ab=4 B=5", 0), SUCCESS);
    assert_code (kv_list (&s_kv, "", PROTOCOL_FLAG_KEYS_ONLY, 0, 0, NULL), SUCCESS);
    assert_reply ("[[[\"B\"] [\"a\"] [\"a-\"] [\"ab\"] [\"b\"]] nil 5]");
}
END_TEST

// The values between the directories fill several leaves, which a list passes without a visit.
START_TEST (a_page_of_directories_ends_after_the_same_number_of_children_of_any_kind)
{
    enum { CHILDREN = 3000, DIRECTORY_EVERY = 1100 };
    const unsigned looks[] = {1, 2, 255, 256, 257, 700, 1100, CHILDREN};
    for (unsigned i = 0; i < 2 * sizeof looks / sizeof looks[0]; i++) {
        s_teardown ();
        s_limits.list_items_max = looks[i / 2];
        kv_fixture_init (&s_kv, &s_limits);
        char name[16], expected[64];
        for (unsigned child = 0; child < CHILDREN; child++) {
            snprintf (name, sizeof name, "%04u", child);
            assert_code (child % DIRECTORY_EVERY ? kv_put (&s_kv, name, "", 0)
                                                 : kv_mkdir (&s_kv, name, 0),
                         SUCCESS);
        }
        const unsigned flags = PROTOCOL_FLAG_DIRECTORIES_ONLY | PROTOCOL_FLAG_COUNT_ONLY |
                               (i % 2 ? PROTOCOL_FLAG_RECURSIVE : 0);
        for (unsigned first = 0; first < CHILDREN; first += looks[i / 2]) {
            const unsigned end = first + looks[i / 2] < CHILDREN ? first + looks[i / 2] : CHILDREN;
            unsigned directories = 0;
            for (unsigned child = first; child < end; child++) {
                directories += child % DIRECTORY_EVERY == 0;
            }
            assert_code (kv_list (&s_kv, "", flags, 0, 0, first ? name : NULL), SUCCESS);
            snprintf (name, sizeof name, "%04u", end - 1);
            if (end < CHILDREN) {
                snprintf (expected, sizeof expected, "[[] \"%s\" %u]", name, directories);
            } else {
                snprintf (expected, sizeof expected, "[[] nil %u]", directories);
            }
            assert_reply (expected);
        }
    }
}
END_TEST

START_TEST (list_shows_nodes_of_direct_children)
{
    assert_code (kv_batch_put (&s_kv, "d.a=1 d.s.x=2", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_code (kv_list (&s_kv, "d", 0, 0, 0, NULL), SUCCESS);
    assert_reply ("[[[\"a\" [0 \"1\"]] [\"s\" [1 nil]]] nil 2]");
}
END_TEST

START_TEST (recursive_list_shows_a_directory_before_its_children)
{
    assert_code (kv_batch_put (&s_kv, "d.a.x=1 d.a-=2 d.b=3", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_code (
        kv_list (&s_kv, "d", PROTOCOL_FLAG_RECURSIVE | PROTOCOL_FLAG_KEYS_ONLY, 0, 0, NULL),
        SUCCESS);
    assert_reply ("[[[\"a\"] [\"a.x\"] [\"a-\"] [\"b\"]] nil 4]");
}
END_TEST

START_TEST (list_pages_go_on_after_the_cursor_even_if_its_node_is_gone)
{
    unsigned flags = PROTOCOL_FLAG_RECURSIVE | PROTOCOL_FLAG_KEYS_ONLY;
    assert_code (kv_batch_put (&s_kv, "d.a=1 d.b.x=2 d.b.y=3 d.c=4", PROTOCOL_FLAG_PARENTS),
                 SUCCESS);
    assert_code (kv_list (&s_kv, "d", flags, 3, 0, NULL), SUCCESS);
    assert_reply ("[[[\"a\"] [\"b\"] [\"b.x\"]] \"b.x\" 3]");
    assert_code (kv_list (&s_kv, "d", flags, 3, 0, "b.x"), SUCCESS);
    assert_reply ("[[[\"b.y\"] [\"c\"]] nil 2]");
    assert_code (kv_remove (&s_kv, "d.b.x", 0), SUCCESS);
    assert_code (kv_list (&s_kv, "d", flags, 1, 0, "b.x"), SUCCESS);
    assert_reply ("[[[\"b.y\"]] \"b.y\" 1]");
    assert_code (kv_remove (&s_kv, "d.b", PROTOCOL_FLAG_RECURSIVE), SUCCESS);
    assert_code (kv_list (&s_kv, "d", flags, 3, 0, "b.x"), SUCCESS);
    assert_reply ("[[[\"c\"]] nil 1]");
}
END_TEST

START_TEST (list_page_ends_at_its_bytes_but_holds_one_item)
{
    assert_code (kv_batch_put (&s_kv, "a=1 b=2 c=3", 0), SUCCESS);
    assert_code (kv_list (&s_kv, "", 0, 0, 1, NULL), SUCCESS);
    assert_reply ("[[[\"a\" [0 \"1\"]]] \"a\" 1]");
    assert_code (kv_list (&s_kv, "", 0, 0, 19, NULL), SUCCESS); // two items of 9 bytes
    assert_reply ("[[[\"a\" [0 \"1\"]] [\"b\" [0 \"2\"]]] \"b\" 2]");
}
END_TEST

START_TEST (count_only_counts_everything)
{
    assert_code (kv_batch_put (&s_kv, "d.a=1 d.b.x=2 d.c=4", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_code (kv_list (&s_kv, "d", PROTOCOL_FLAG_COUNT_ONLY, 1, 0, NULL), SUCCESS);
    assert_reply ("[[] nil 3]");
    assert_code (
        kv_list (&s_kv, "d", PROTOCOL_FLAG_COUNT_ONLY | PROTOCOL_FLAG_RECURSIVE, 1, 0, "b"),
        SUCCESS);
    assert_reply ("[[] nil 4]");
}
END_TEST

START_TEST (list_refuses_values_absent_paths_and_bad_cursors)
{
    assert_code (kv_put (&s_kv, "v", "1", 0), SUCCESS);
    assert_code (kv_list (&s_kv, "v", 0, 0, 0, NULL), PARENT_NOT_DIR);
    assert_code (kv_list (&s_kv, "x", 0, 0, 0, NULL), NOT_FOUND);
    assert_code (kv_list (&s_kv, "", 0, 0, 0, "a.b"), INVALID_CURSOR);
    assert_code (kv_list (&s_kv, "", PROTOCOL_FLAG_RECURSIVE, 0, 0, "a..b"), INVALID_CURSOR);
    assert_code (kv_list (&s_kv, "", 0, 0, 0, ""), SUCCESS);
}
END_TEST

// Batches.

START_TEST (batch_items_have_codes_of_their_own)
{
    assert_code (kv_batch_put (&s_kv, "a=1 x.y=2 a=3 .=4", PROTOCOL_FLAG_PREVIOUS), SUCCESS);
    assert_reply ("[[0 nil] [9 nil] [3 [0 \"1\"]] [7 nil]]");
    assert_code (kv_batch_get (&s_kv, "a b", 0), SUCCESS);
    assert_reply ("[[0 [0 \"3\"]] [2 nil]]");
    assert_code (kv_batch_remove (&s_kv, "b a a", PROTOCOL_FLAG_PREVIOUS), SUCCESS);
    assert_reply ("[[2 nil] [0 [0 \"3\"]] [2 nil]]");
}
END_TEST

START_TEST (empty_batch_succeeds)
{
    assert_code (kv_batch_put (&s_kv, "", 0), SUCCESS);
    assert_reply ("[]");
}
END_TEST

START_TEST (batch_over_the_limit_is_refused_whole)
{
    assert_code (kv_batch_put (&s_kv, "a=1 b=1 c=1 d=1 e=1 f=1", 0), BATCH_TOO_LARGE);
    assert_reply ("nil");
    ck_assert_uint_eq (dtkv_store_nodes (s_kv.store), 0);
}
END_TEST

START_TEST (atomic_batch_happens_whole)
{
    assert_code (kv_put (&s_kv, "a", "0", 0), SUCCESS);
    assert_code (kv_batch_put (&s_kv, "a=1 d.b=2", PROTOCOL_FLAG_ATOMIC | PROTOCOL_FLAG_PARENTS),
                 SUCCESS);
    assert_reply ("[[3 nil] [0 nil]]");
    ck_assert_uint_eq (dtkv_store_nodes (s_kv.store), 3);
}
END_TEST

START_TEST (failed_atomic_put_leaves_no_trace)
{
    assert_code (kv_batch_put (&s_kv, "a=0 e.x=1", PROTOCOL_FLAG_PARENTS), SUCCESS);
    uint64_t digest = dtkv_store_content_digest (s_kv.store);
    assert_code (
        kv_batch_put (&s_kv, "a=longer-than-before d.b=2 e=3 z=1",
                      PROTOCOL_FLAG_ATOMIC | PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_PREVIOUS),
        DIR_EXISTS);
    assert_reply ("[[29 nil] [29 nil] [4 nil] [29 nil]]");
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), digest);
    assert_code (kv_get (&s_kv, "a", PROTOCOL_FLAG_META), SUCCESS);
    assert_reply ("[0 \"0\" [1 1 1 0 5000 5000 7 0 0]]");
}
END_TEST

START_TEST (failed_atomic_recursive_remove_leaves_no_trace)
{
    unsigned flags = PROTOCOL_FLAG_ATOMIC | PROTOCOL_FLAG_RECURSIVE;
    assert_code (kv_batch_put (&s_kv, "d.a=1 d.b.c=2 e=3", PROTOCOL_FLAG_PARENTS), SUCCESS);
    uint64_t digest = dtkv_store_content_digest (s_kv.store);
    assert_code (kv_batch_remove (&s_kv, "e d d.a", flags), NOT_FOUND);
    assert_reply ("[[29 nil] [29 nil] [2 nil]]");
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), digest);
    assert_code (kv_get (&s_kv, "d.b.c", 0), SUCCESS);
    assert_code (kv_batch_remove (&s_kv, "e d", flags), SUCCESS);
    ck_assert_uint_eq (dtkv_store_nodes (s_kv.store), 0);
}
END_TEST

START_TEST (recursive_removals_of_one_batch_are_limited_together)
{
    assert_code (kv_batch_put (&s_kv, "a.x=1 b.x=1 c.x=1", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_code (kv_batch_remove (&s_kv, "a b c", PROTOCOL_FLAG_RECURSIVE), SUCCESS);
    assert_reply ("[[0 nil] [0 nil] [30 nil]]");
}
END_TEST

START_TEST (items_that_would_make_the_reply_too_large_are_not_carried_out)
{
    char value[101];
    memset (value, 'v', sizeof value);
    value[100] = 0;
    assert_code (kv_put (&s_kv, "a", value, 0), SUCCESS);
    assert_code (kv_put (&s_kv, "b", value, 0), SUCCESS);
    assert_code (kv_batch_remove (&s_kv, "a b", PROTOCOL_FLAG_PREVIOUS), SUCCESS);
    ck_assert_ptr_nonnull (strstr (kv_reply (&s_kv), "[30 nil]"));
    assert_code (kv_get (&s_kv, "a", 0), NOT_FOUND);
    assert_code (kv_get (&s_kv, "b", 0), SUCCESS);
}
END_TEST

START_TEST (parents_of_one_request_are_limited)
{
    assert_code (kv_batch_put (&s_kv, "a.b.c.x=1 d.e.f.x=1", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_reply ("[[0 nil] [30 nil]]");
    ck_assert_uint_eq (dtkv_store_nodes (s_kv.store), 4);
}
END_TEST

// compare_and_set.

START_TEST (cas_on_absence_creates_once)
{
    assert_code (kv_cas_value (&s_kv, "a", NULL, "1", 0), SUCCESS);
    assert_code (kv_cas_value (&s_kv, "a", NULL, "2", 0), CAS_MISMATCH);
    assert_code (kv_cas_number (&s_kv, "a", DTKV_CONDITION_VERSION, 0, "2", 0), CAS_MISMATCH);
    assert_code (
        kv_cas_number (&s_kv, "d.b", DTKV_CONDITION_MODIFY_INDEX, 0, "1", PROTOCOL_FLAG_PARENTS),
        SUCCESS);
    assert_code (kv_cas_value (&s_kv, "x.b", NULL, "1", 0), PARENT_DIR_NOT_EXISTS);
}
END_TEST

START_TEST (cas_on_the_value_replaces_it)
{
    assert_code (kv_put (&s_kv, "a", "1", 0), SUCCESS);
    assert_code (kv_cas_value (&s_kv, "a", "0", "2", 0), CAS_MISMATCH);
    assert_code (kv_cas_value (&s_kv, "a", "", "2", 0), CAS_MISMATCH);
    assert_code (kv_cas_value (&s_kv, "a", "1", "2", PROTOCOL_FLAG_PREVIOUS), SUCCESS);
    assert_reply ("[0 \"1\"]");
    assert_code (kv_cas_value (&s_kv, "b", "1", "2", 0), CAS_MISMATCH);
}
END_TEST

START_TEST (cas_on_version_and_index)
{
    assert_code (kv_put (&s_kv, "a", "1", 0), SUCCESS);
    assert_code (kv_cas_number (&s_kv, "a", DTKV_CONDITION_VERSION, 2, "x", 0), CAS_MISMATCH);
    assert_code (kv_cas_number (&s_kv, "a", DTKV_CONDITION_VERSION, 1, "x", 0), SUCCESS);
    assert_code (kv_cas_number (&s_kv, "a", DTKV_CONDITION_MODIFY_INDEX, 1, "y", 0), CAS_MISMATCH);
    assert_code (kv_cas_number (&s_kv, "a", DTKV_CONDITION_MODIFY_INDEX, 3, "y", 0), SUCCESS);
}
END_TEST

START_TEST (cas_with_nil_removes)
{
    assert_code (kv_put (&s_kv, "a", "1", 0), SUCCESS);
    assert_code (kv_cas_value (&s_kv, "a", "1", NULL, 0), SUCCESS);
    assert_code (kv_get (&s_kv, "a", 0), NOT_FOUND);
    assert_code (kv_cas_value (&s_kv, "a", NULL, NULL, 0), INVALID_VALUE);
}
END_TEST

START_TEST (cas_does_not_turn_directories_into_values)
{
    assert_code (kv_put (&s_kv, "d.a", "1", PROTOCOL_FLAG_PARENTS), SUCCESS);
    assert_code (kv_cas_value (&s_kv, "d", "", "2", 0), CAS_MISMATCH);
    assert_code (kv_cas_value (&s_kv, "d", NULL, "2", 0), CAS_MISMATCH);
    assert_code (kv_cas_number (&s_kv, "d", DTKV_CONDITION_VERSION, 1, "2", 0), DIR_EXISTS);
    assert_code (
        kv_cas_number (&s_kv, "d", DTKV_CONDITION_VERSION, 1, NULL, PROTOCOL_FLAG_RECURSIVE),
        HAS_CHILDREN);
}
END_TEST

// Requests that are none.

static int s_raw (uint16_t operation, const char *bytes, size_t count)
{
    dt_buffer_clear (&s_kv.body);
    dt_buffer_append (&s_kv.body, bytes, count);
    int code = kv_apply (&s_kv, operation);
    int validated = dtkv_operation_validate (operation, bytes, count, &s_limits);
    ck_assert_int_eq (code, validated ? validated : code);
    return code;
}

START_TEST (bodies_that_are_not_of_the_form_are_refused)
{
    assert_code (s_raw (PROTOCOL_PUT, "", 0), CLIENT_REQ_ERROR);
    assert_code (s_raw (PROTOCOL_PUT, "\xc0", 1), CLIENT_REQ_ERROR);
    assert_code (s_raw (PROTOCOL_PUT,
                        "\x91\xa1"
                        "a",
                        3),
                 CLIENT_REQ_ERROR);
    assert_code (s_raw (PROTOCOL_PUT,
                        "\x92\xa1"
                        "a\xa1"
                        "b\xc0",
                        6),
                 CLIENT_REQ_ERROR); // bytes behind the body
    assert_code (s_raw (PROTOCOL_PUT,
                        "\x92\x01\xa1"
                        "b",
                        4),
                 INVALID_KEY);
    assert_code (s_raw (PROTOCOL_PUT,
                        "\x93\xa1"
                        "a\xa1"
                        "b\xcd\x40"
                        "\x00",
                        8),
                 CLIENT_REQ_ERROR); // a flag nobody knows
    assert_code (s_raw (PROTOCOL_PUT, "\xdd\xff\xff\xff\xff", 5), CLIENT_REQ_ERROR);
    assert_code (s_raw (PROTOCOL_BATCH_PUT,
                        "\x91\x91\x91\xa1"
                        "a",
                        5),
                 CLIENT_REQ_ERROR);
    ck_assert_uint_eq (dtkv_store_nodes (s_kv.store), 0);
}
END_TEST

START_TEST (trailing_elements_are_ignored_up_to_the_depth_of_the_protocol)
{
    assert_code (s_raw (PROTOCOL_PUT,
                        "\x95\xa1"
                        "a\xa1"
                        "b\x00\x81\x01\x02\xc3",
                        10),
                 SUCCESS);
    assert_code (s_raw (PROTOCOL_PUT,
                        "\x94\xa1"
                        "a\xa1"
                        "b\x00\x91\x91\x91\x91\x91\x90",
                        12),
                 SUCCESS_OVERWRITE);
    assert_code (s_raw (PROTOCOL_PUT,
                        "\x94\xa1"
                        "a\xa1"
                        "b\x00\x91\x91\x91\x91\x91\x91\x90",
                        13),
                 CLIENT_REQ_ERROR);
}
END_TEST

START_TEST (str_and_bin_name_the_same_key)
{
    assert_code (s_raw (PROTOCOL_PUT,
                        "\x92\xa1"
                        "a\xa1"
                        "b",
                        5),
                 SUCCESS);
    assert_code (kv_get (&s_kv, "a", 0), SUCCESS);
}
END_TEST

START_TEST (a_put_with_any_byte_changed_is_admitted_only_if_it_is_valid)
{
    const uint8_t put[] = {0x92, 0xc4, 3, 'a', '.', 'b', 0xa2, 'v', 'w', 0};
    dtkv_limits_t limits = s_limits;
    for (size_t at = 0; at < sizeof put * 256; at++) {
        uint8_t body[sizeof put];
        memcpy (body, put, sizeof put);
        body[at / 256] = (uint8_t) at;
        for (size_t bytes = 0; bytes <= sizeof put; bytes++) {
            for (uint32_t most = 1; most <= 2; most++) {
                limits.value_bytes_max = most;
                int admitted = dtkv_operation_admit (PROTOCOL_PUT, body, bytes, &limits);
                int validated = dtkv_operation_validate (PROTOCOL_PUT, body, bytes, &limits);
                ck_assert_int_eq (admitted == PROTOCOL_HAS_UNKNOWN ? 0 : admitted, validated);
            }
        }
    }
}
END_TEST

START_TEST (a_get_with_any_byte_changed_is_admitted_only_if_it_is_valid)
{
    const uint8_t get[] = {0x91, 0xc4, 3, 'a', '.', 'b', 0xa0};
    for (size_t at = 0; at < sizeof get * 256; at++) {
        uint8_t body[sizeof get];
        memcpy (body, get, sizeof get);
        body[at / 256] = (uint8_t) at;
        for (size_t bytes = 0; bytes <= sizeof get; bytes++) {
            int admitted = dtkv_operation_admit (PROTOCOL_GET, body, bytes, &s_limits);
            int validated = dtkv_operation_validate (PROTOCOL_GET, body, bytes, &s_limits);
            ck_assert_int_eq (admitted == PROTOCOL_HAS_UNKNOWN ? 0 : admitted, validated);
        }
    }
}
END_TEST

START_TEST (reads_and_unknown_operations_in_the_log_change_nothing)
{
    assert_code (s_raw (PROTOCOL_GET, "\x91\xa0", 2), CLIENT_REQ_ERROR);
    assert_code (s_raw (999, "\x91\xa0", 2), CLIENT_REQ_ERROR);
    assert_code (s_raw (0, "\x91\xa0", 2), CLIENT_REQ_ERROR);
    ck_assert_int_eq (dtkv_operation_validate (999, "\x91\xa0", 2, &s_limits),
                      DTKV_CLIENT_REQ_ERROR);
}
END_TEST

START_TEST (entries_without_a_command_advance_index_and_time_only)
{
    dtkv_outcome_t outcome;
    dt_entry_t entry = {.index = 9, .cluster_time_ms = 77, .type = DT_ENTRY_CONFIG};
    uint64_t content = dtkv_store_content_digest (s_kv.store);
    ck_assert_int_eq (dtkv_store_apply (s_kv.store, &entry, &s_kv.reply, &outcome), 0);
    assert_reply ("nil");
    ck_assert_uint_eq (dtkv_store_applied_index (s_kv.store), 9);
    ck_assert_uint_eq (dtkv_store_cluster_time_ms (s_kv.store), 77);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), content);
    s_kv.context.index = 9;
}
END_TEST

// Nodes overwritten since the digest was asked for last owe what they add to it.
START_TEST (digest_is_right_however_many_nodes_were_overwritten_since_it_was_asked_for)
{
    enum { KEYS = 10000 }; // more than may owe
    char path[32];
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < KEYS; i++) {
            snprintf (path, sizeof path, "key%d", i);
            ck_assert_int_eq (kv_put (&s_kv, path, round == 1 ? "before" : "behind", 0),
                              round == 0 ? DTKV_SUCCESS : DTKV_SUCCESS_OVERWRITE);
        }
    }
    dtkv_tree_check (dtkv_store_tree (s_kv.store));
    ck_assert_uint_eq (dtkv_store_digest (s_kv.store), dtkv_store_digest_recompute (s_kv.store));
}
END_TEST

START_TEST (digest_forgets_what_an_overwritten_node_owes_when_it_is_replaced_moved_or_removed)
{
    const char *paths[] = {"d.removed", "d.replaced", "d.moved", "stays"};
    kv_mkdir (&s_kv, "d", 0);
    for (int i = 0; i < 8; i++) {
        kv_put (&s_kv, paths[i % 4], i < 4 ? "old" : "new", 0);
    }
    kv_remove (&s_kv, "d.removed", 0);
    kv_put (&s_kv, "d.replaced", "so long that it needs another node, which owes nothing", 0);
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_MOVE, "['d' 'elsewhere']"), DTKV_SUCCESS);
    dtkv_tree_check (dtkv_store_tree (s_kv.store));
    kv_remove (&s_kv, "elsewhere", PROTOCOL_FLAG_RECURSIVE);
    dtkv_tree_check (dtkv_store_tree (s_kv.store));
    ck_assert_uint_eq (dtkv_store_nodes (s_kv.store), 1);
    ck_assert_uint_eq (dtkv_store_digest (s_kv.store), dtkv_store_digest_recompute (s_kv.store));
}
END_TEST

START_TEST (digest_depends_on_content_only_and_not_on_the_way)
{
    kv_fixture_t other;
    dtkv_store_options_t options = {.limits = s_limits, .hash_seed = 999};
    kv_fixture_init (&other, &s_limits);
    dtkv_store_destroy (&other.store);
    other.store = dtkv_store_new (&options);
    assert_code (kv_put (&s_kv, "a", "1", 0), SUCCESS);
    assert_code (kv_put (&other, "a", "1", 0), SUCCESS);
    ck_assert_uint_eq (dtkv_store_digest (s_kv.store), dtkv_store_digest (other.store));
    assert_code (kv_put (&other, "b", "1", 0), SUCCESS);
    ck_assert_uint_ne (dtkv_store_content_digest (s_kv.store),
                       dtkv_store_content_digest (other.store));
    kv_fixture_deinit (&other);
}
END_TEST

START_TEST (operations_are_known_and_read_or_write)
{
    ck_assert (dtkv_operation_known (PROTOCOL_BATCH_PUT));
    ck_assert (dtkv_operation_known (PROTOCOL_SESSION_OPEN));
    ck_assert (dtkv_operation_known (PROTOCOL_WATCH_ADD));
    ck_assert (!dtkv_operation_known (PROTOCOL_STATUS));
    ck_assert (!dtkv_operation_known (PROTOCOL_COMMAND));
    ck_assert (!dtkv_operation_known (7));
    ck_assert (dtkv_operation_writes (PROTOCOL_PUT, NULL, 0));
    ck_assert (!dtkv_operation_writes (PROTOCOL_LIST, NULL, 0));
    ck_assert (dtkv_operation_writes (PROTOCOL_TRANSACTION, "\xc0", 1));
}
END_TEST

START_TEST (a_refusal_names_the_limit_that_was_exceeded)
{
    static const struct {
        uint16_t operation;
        const char *body, *text;
    } cases[] = {
        {PROTOCOL_GET, "[]", "get takes [ path, flags ? ]"},
        {PROTOCOL_GET, "['a.b.c']", "the path has more names than depth_max, which is 2"},
        {PROTOCOL_GET, "['abcdefg']", "the path is longer than key_bytes_max, which is 6 bytes"},
        {PROTOCOL_PUT, "['a' '1234']", "the value is longer than value_bytes_max, which is 3 bytes"},
    };
    const dtkv_limits_t limits = {.key_bytes_max = 6, .value_bytes_max = 3, .depth_max = 2};
    char text[DTKV_REFUSAL_BYTES];
    dt_buffer_t body = {0};
    kv_pack (&body, cases[_i].body);
    const int code = dtkv_operation_admit (cases[_i].operation, body.data, body.bytes, &limits);
    const dtkv_refused_t refused = {cases[_i].operation, {body.data, body.bytes}, &limits, code};
    ck_assert_str_eq (dtkv_refusal_text (refused, text), cases[_i].text);
    dt_buffer_deinit (&body);
}
END_TEST

// The arguments in a form such as "get takes [ path, flags ? ]" that come before the first optional one.
static const char *s_skip_required (const char *form, uint32_t *count)
{
    const char *argument = strchr (form, '[') + 1;
    *count = 0;
    int depth = 1;
    for (const char *at = argument; depth > 0 && !(depth == 1 && *at == '?'); at++) {
        depth += (*at == '[') - (*at == ']');
        if (depth == 0 || (depth == 1 && *at == ',')) {
            argument = at + 1;
            ++*count;
        }
    }
    return argument;
}

START_TEST (definitions_agree_with_the_forms_of_their_rows)
{
    for (uint32_t operation = 0; operation < PROTOCOL_ROWS; operation++) {
        const dtkv_definition_t *definition = dtkv_definition (operation);
        if (definition == &dtkv_undefined) {
            continue;
        }
        const protocol_row_t *row = protocol_row (operation);
        uint32_t required;
        const char *optional = s_skip_required (row->form, &required);
        ck_assert_msg (definition->required == required, "%s", row->form);
        const bool is_peeked = row->more_flags || (definition->traits & DTKV_RECURSES);
        ck_assert_msg (!is_peeked || strncmp (optional, " flags ?", 8) == 0, "%s", row->form);
        ck_assert_msg (definition->write || definition->read || protocol_is_of_sessions (operation),
                       "%s has no handler", row->name);
    }
}
END_TEST

int main (void)
{
    const TTest *const tests[] = {
        put_creates_then_replaces,
        empty_value_is_a_value,
        put_needs_its_parent_directory,
        parents_creates_missing_directories,
        put_refuses_root_and_directories,
        malformed_keys_are_refused,
        keys_over_a_limit_are_refused,
        values_over_the_limit_are_refused,
        previous_returns_the_node_as_it_was,
        metadata_tells_who_wrote_when_and_how_often,
        child_version_counts_creations_and_removals_of_direct_children_only,
        mkdir_refuses_what_is_there,
        remove_refuses_absent_nodes_the_root_and_full_directories,
        recursive_remove_takes_the_subtree,
        recursive_remove_of_too_many_nodes_is_refused,
        list_is_ordered_by_bytes_of_names,
        a_page_of_directories_ends_after_the_same_number_of_children_of_any_kind,
        list_shows_nodes_of_direct_children,
        recursive_list_shows_a_directory_before_its_children,
        list_pages_go_on_after_the_cursor_even_if_its_node_is_gone,
        list_page_ends_at_its_bytes_but_holds_one_item,
        count_only_counts_everything,
        list_refuses_values_absent_paths_and_bad_cursors,
        batch_items_have_codes_of_their_own,
        empty_batch_succeeds,
        batch_over_the_limit_is_refused_whole,
        atomic_batch_happens_whole,
        failed_atomic_put_leaves_no_trace,
        failed_atomic_recursive_remove_leaves_no_trace,
        recursive_removals_of_one_batch_are_limited_together,
        items_that_would_make_the_reply_too_large_are_not_carried_out,
        parents_of_one_request_are_limited,
        cas_on_absence_creates_once,
        cas_on_the_value_replaces_it,
        cas_on_version_and_index,
        cas_with_nil_removes,
        cas_does_not_turn_directories_into_values,
        bodies_that_are_not_of_the_form_are_refused,
        trailing_elements_are_ignored_up_to_the_depth_of_the_protocol,
        str_and_bin_name_the_same_key,
        a_put_with_any_byte_changed_is_admitted_only_if_it_is_valid,
        a_get_with_any_byte_changed_is_admitted_only_if_it_is_valid,
        reads_and_unknown_operations_in_the_log_change_nothing,
        entries_without_a_command_advance_index_and_time_only,
        digest_depends_on_content_only_and_not_on_the_way,
        digest_is_right_however_many_nodes_were_overwritten_since_it_was_asked_for,
        digest_forgets_what_an_overwritten_node_owes_when_it_is_replaced_moved_or_removed,
        operations_are_known_and_read_or_write,
        definitions_agree_with_the_forms_of_their_rows,
    };
    Suite *suite = suite_create ("dtkv_ops");
    TCase *tcase = tcase_create ("ops");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++) {
        tcase_add_test (tcase, tests[i]);
    }
    tcase_add_loop_test (tcase, a_refusal_names_the_limit_that_was_exceeded, 0, 4);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
