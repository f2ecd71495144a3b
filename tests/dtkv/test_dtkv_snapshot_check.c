// The reader of snapshots in the mode in which it only checks.

#include <check.h>
#include <malloc.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "dtkv/core/dtkv_snapshot_check.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/session/dtkv_record.h"
#include "tests/dtkv/kv_program.h"
#include "tests/dtkv/kv_readers.h"
#include "tests/dtkv/kv_topic_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

#define APPLY(operation, ...) s_apply (PROTOCOL_##operation, __VA_ARGS__)
#define SESSION               "9223372036854775809" // One that a client may choose.

static kv_group_t s_group;
static dt_buffer_t s_stream;
static char s_why[160];
static unsigned s_pauses;

static __attribute__ ((format (printf, 2, 3))) void s_apply (uint16_t operation, const char *format,
                                                             ...)
{
    char body[256];
    va_list arguments;
    va_start (arguments, format);
    (void) vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    const int code = kv_apply_text (&s_group.kv, operation, body);
    ck_assert_msg (code <= DTKV_SUCCESS_OVERWRITE, "%s: code %d", body, code);
}

static void s_setup (void)
{
    kv_group_init (&s_group, 1);
    s_pauses = 0;
}

static void s_teardown (void)
{
    kv_group_deinit (&s_group);
    dt_buffer_deinit (&s_stream);
}

static void s_snapshot (dtkv_store_t *store)
{
    dt_buffer_clear (&s_stream);
    kv_snapshot (store, 65536, &s_stream);
}

static void s_pause (void)
{
    s_pauses++;
}

static int s_check (size_t bytes, uint64_t digest, bool passes)
{
    snapshot_check_t *check = dtkv_snapshot_check_new (1);
    check->pause = s_pause;
    check->passes_foreign = check->passes_newer = passes;
    snapshot_check_feed (check, s_stream.data, bytes);
    const int rc = snapshot_check_finish (check, digest);
    memcpy (s_why, check->why, sizeof s_why);
    snapshot_check_destroy (&check);
    return rc;
}

// So many of each kind of thing that the check lets go of.
static void s_fill (unsigned count)
{
    APPLY (SESSION_OPEN_AS, "[" SESSION " 5000]");
    APPLY (MKDIR, "['a']");
    APPLY (MKDIR, "['shop']");
    APPLY (VERSIONS_SET, "['shop' 20 0]");
    APPLY (TOPIC_SET, "['a.topic' 1 []]");
    APPLY (QUEUE_SET, "['a.topic.queue' 1 []]");
    for (unsigned i = 0; i < count; i++) {
        APPLY (MKDIR, "['a.d%u']", i);
        APPLY (PUT, "['a.d%u.key' 'value']", i);
        APPLY (PUT, "['shop.a-path-of-more-than-24-bytes-%u' 'value']", i);
        APPLY (MOVE, "['shop.a-path-of-more-than-24-bytes-%u' 'shop.renamed%u']", i, i);
        APPLY (PUT_ATTACHED, "['attached%u' '1' " SESSION "]", i);
        APPLY (TIMER_SET, "['a.topic' 'timer%u' [['message']] 100000]", i);
        APPLY (PRODUCER_OPEN, "['a.topic' 'producer%u']", i % 100);
    }
}

START_TEST (the_check_tells_good_bad_foreign_and_newer_apart)
{
    s_fill (3);
    s_snapshot (s_group.kv.store);
    const uint64_t digest = dtkv_store_digest (s_group.kv.store);
    ck_assert_int_eq (s_check (s_stream.bytes, digest, false), 0);
    ck_assert_str_eq (s_why, "");
    ck_assert_int_eq (s_check (s_stream.bytes, digest + 1, true), DT_ERR_CORRUPT);
    ck_assert_ptr_nonnull (strstr (s_why, "does not match its digest"));
    for (size_t bytes = 8; bytes < s_stream.bytes; bytes += 37) {
        ck_assert_int_eq (s_check (bytes, digest, true), DT_ERR_CORRUPT);
    }
    char place[32];
    (void) snprintf (place, sizeof place, "at byte %zu ", s_stream.bytes - DTKV_END_BYTES);
    s_stream.data[s_stream.bytes - DTKV_END_BYTES] = 99;
    ck_assert_int_eq (s_check (s_stream.bytes, digest, true), DT_ERR_CORRUPT);
    ck_assert_ptr_nonnull (strstr (s_why, place));
    s_stream.data[8] = 99; // The version.
    ck_assert_int_eq (s_check (s_stream.bytes, digest, false), DT_ERR_NEWER_FORMAT);
    ck_assert_int_eq (s_check (s_stream.bytes, digest, true), 0);
    s_stream.data[0] = 'x';
    ck_assert_int_eq (s_check (s_stream.bytes, digest, false), DT_ERR_FOREIGN);
    ck_assert_int_eq (s_check (s_stream.bytes, digest, true), 0);
}
END_TEST

static void s_expect_agreement (dtkv_store_t *store, uint64_t seed, unsigned count)
{
    s_snapshot (store);
    const unsigned accepted = kv_readers_compare_damaged (&s_stream, seed, count);
    ck_assert_uint_gt (accepted, 0);
    ck_assert_uint_lt (accepted, count);
}

START_TEST (both_modes_agree_on_random_trees_and_their_damage)
{
    const dtkv_limits_t limits = kv_program_limits ();
    kv_model_t *model = kv_model_new (&limits);
    dtkv_store_t *store = dtkv_store_new (&(dtkv_store_options_t){.limits = limits});
    kv_program_t program;
    kv_program_init (&program, (uint64_t) _i, model);
    program.with_sessions = program.with_mounts = true;
    for (int i = 0; i < 1500; i++) {
        dt_entry_t entry;
        kv_program_entry (&program, &entry);
        kv_program_apply_both (store, model, &entry);
    }
    s_expect_agreement (store, (uint64_t) _i, 300);
    kv_program_deinit (&program);
    dtkv_store_destroy (&store);
    kv_model_destroy (&model);
}
END_TEST

START_TEST (both_modes_agree_on_topics_versions_and_moves_and_their_damage)
{
    kv_group_t target;
    kv_group_init (&target, 2);
    kv_topic_move_t move = {.source = &s_group, .target = &target};
    s_fill (3);
    s_expect_agreement (s_group.kv.store, 1, 2000);
    kv_topic_move_begin (&move);
    s_expect_agreement (s_group.kv.store, 2, 500);
    kv_topic_move_freeze (&move);
    s_expect_agreement (target.kv.store, 3, 1000);
    ck_assert_int_eq (kv_topic_move_step (&move, DTKV_STEP_SWITCH), 0);
    s_expect_agreement (s_group.kv.store, 4, 1000);
    kv_group_deinit (&target);
}
END_TEST

START_TEST (both_modes_agree_on_contenders_and_attached_keys)
{
    uint64_t session = 0;
    for (int i = 0; i < 3; i++) {
        APPLY (SESSION_OPEN, "[60000]");
        session = s_group.kv.outcome.index;
        s_group.kv.context.session_id = session;
        APPLY (LOCK, "['b' 1 0]");                                         // Shared.
        (void) kv_apply_text (&s_group.kv, PROTOCOL_LOCK, "['c' 0 9000]"); // It may have to wait.
        (void) kv_apply_text (&s_group.kv, PROTOCOL_LOCK, "['d' 0 9000]");
        s_group.kv.context.session_id = 0;
    }
    for (int i = 0; i < 3; i++) {
        APPLY (PUT_ATTACHED, "['m%d' '1' %llu]", i, (unsigned long long) session);
    }
    APPLY (PUT, "['z' 'last']");
    s_expect_agreement (s_group.kv.store, 1, 2000);
}
END_TEST

// Such a topic has no directory of its own yet, and its children must all be consumers.
START_TEST (both_modes_agree_on_a_topic_that_is_itself_moving)
{
    kv_group_t target;
    kv_group_init (&target, 2);
    kv_topic_move_t move = {.source = &s_group, .target = &target};
    APPLY (TOPIC_SET, "['a' 1 []]");
    APPLY (TIMER_SET, "['a' 'timer' [['message']] 100000]");
    APPLY (QUEUE_SET, "['a.queue' 1 []]");
    kv_topic_move_begin (&move);
    kv_topic_move_freeze (&move);
    s_expect_agreement (target.kv.store, 1, 1000);
    // A plain key among them, which is not the last.
    dtkv_tree_t *tree = (dtkv_tree_t *) dtkv_store_tree (target.kv.store);
    dtkv_node_t *key = dtkv_node_new_value ("key", 3, "value", 5);
    key->version = 1;
    dtkv_tree_attach (tree, tree->hidden.top, (const uint8_t *) "a.key", 5, key);
    s_snapshot (target.kv.store);
    dtkv_tree_detach (tree, key, (const uint8_t *) "a.key", 5);
    dtkv_node_destroy (&key);
    ck_assert_int_eq (kv_readers_compare (s_stream.data, s_stream.bytes, 100, false),
                      DT_ERR_CORRUPT);
    kv_group_deinit (&target);
}
END_TEST

// The source of a move must exist, even if it is empty.
START_TEST (an_empty_directory_that_is_moving_is_kept)
{
    kv_group_t target;
    kv_group_init (&target, 2);
    APPLY (MKDIR, "['a']");
    APPLY (PUT, "['b' 'value']");
    kv_topic_move_begin (&(kv_topic_move_t){.source = &s_group, .target = &target});
    s_expect_agreement (s_group.kv.store, 1, 100);
    kv_group_deinit (&target);
}
END_TEST

// 0 under a sanitizer, which has a heap of its own.
static size_t s_heap_bytes (void)
{
    const struct mallinfo2 info = mallinfo2 ();
    return info.uordblks + info.hblkhd;
}

START_TEST (the_check_needs_little_memory_and_pauses)
{
    s_fill (5000);
    s_snapshot (s_group.kv.store);
    ck_assert_uint_gt (s_stream.bytes, 3000000);
    const size_t before = s_heap_bytes ();
    snapshot_check_t *check = dtkv_snapshot_check_new (1);
    for (size_t at = 0; at < s_stream.bytes; at += 50000) {
        const size_t left = s_stream.bytes - at;
        snapshot_check_feed (check, s_stream.data + at, left < 50000 ? left : 50000);
        ck_assert_uint_lt (s_heap_bytes (), before + 200000);
    }
    snapshot_check_destroy (&check);
    ck_assert_int_eq (s_check (s_stream.bytes, dtkv_store_digest (s_group.kv.store), false), 0);
    ck_assert_uint_ge (s_pauses, s_stream.bytes / 65536);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_snapshot_check");
    TCase *tcase = tcase_create ("check");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, the_check_tells_good_bad_foreign_and_newer_apart);
    tcase_add_loop_test (tcase, both_modes_agree_on_random_trees_and_their_damage, 1, 9);
    tcase_add_test (tcase, both_modes_agree_on_topics_versions_and_moves_and_their_damage);
    tcase_add_test (tcase, both_modes_agree_on_contenders_and_attached_keys);
    tcase_add_test (tcase, both_modes_agree_on_a_topic_that_is_itself_moving);
    tcase_add_test (tcase, an_empty_directory_that_is_moving_is_kept);
    tcase_add_test (tcase, the_check_needs_little_memory_and_pauses);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
