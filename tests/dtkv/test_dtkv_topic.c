// Topics in the store: offsets, transactions, retention, snapshots, and how other operations meet them.

#include <check.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "base/dt_random.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/ops/dtkv_level.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

#define APPLY(operation, body, code)                                                               \
    ck_assert_int_eq (kv_apply_text (&s_kv, PROTOCOL_##operation, body), DTKV_##code)

static kv_fixture_t s_kv;

static void s_setup (void)
{
    kv_fixture_init (&s_kv, &DTKV_LIMITS_DEFAULT);
    APPLY (TOPIC_SET, "['d.t' 1 [] 1]", SUCCESS);
    APPLY (POSITION_SET, "['d.t.c' 0]", SUCCESS);
    APPLY (PUT, "['k' 'v']", SUCCESS);
}

static void s_teardown (void)
{
    dtkv_store_check (s_kv.store);
    kv_fixture_deinit (&s_kv);
}

static const dtkv_topic_t *s_topic (void)
{
    return dtkv_topics_find (dtkv_store_tree (s_kv.store)->topics, (const uint8_t *) "d.t", 3);
}

static int s_publish (uint32_t count, uint32_t bytes)
{
    static const uint8_t value[1024 * 1024 + 1];
    dt_buffer_clear (&s_kv.body);
    msgpack_write_array (&s_kv.body, 2);
    msgpack_write_text (&s_kv.body, "d.t");
    msgpack_write_array (&s_kv.body, count);
    for (uint32_t i = 0; i < count; i++) {
        msgpack_write_array (&s_kv.body, 1);
        msgpack_write_bin (&s_kv.body, value, bytes);
    }
    return kv_apply (&s_kv, PROTOCOL_PUBLISH);
}

START_TEST (a_transaction_publishes_everything_or_nothing)
{
    const uint64_t before = dtkv_store_content_digest (s_kv.store);
    APPLY (TRANSACTION,
           "[[] [[PUBLISH ['d.t' [['a']]]] [POSITION_SET ['d.t.c' 1]] [POSITION_SET ['d.t.new' 1]] "
           "[REMOVE ['none']]]]",
           NOT_FOUND);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), before);
    const char *once =
        "[[[10 'd.t' 0] [11 'd.t.c' 0]] [[PUBLISH ['d.t' [['a'] ['b']]]] [PUBLISH ['d.t' "
        "[['c']]]] [POSITION_SET ['d.t.c' 3]]]]";
    APPLY (TRANSACTION, once, SUCCESS);
    ck_assert_str_eq (kv_reply (&s_kv), "[true [[0 0] [0 2] [0 nil]]]");
    APPLY (TRANSACTION, "[[[10 'd.t' 0]] [[PUBLISH ['d.t' [['a']]]]]]", SUCCESS);
    APPLY (TRANSACTION, "[[[11 'd.t.c' 0]] [[PUBLISH ['d.t' [['a']]]]]]", SUCCESS);
    APPLY (GUARDED, "[[['lock' 1]] PUBLISH ['d.t' [['a']]]]", FENCED);
    ck_assert_uint_eq (s_topic ()->end, 3);
}
END_TEST

START_TEST (a_publish_that_is_sent_again_counts_once_and_is_not_in_the_history)
{
    ck_assert_int_eq (kv_session (&s_kv, PROTOCOL_SESSION_OPEN, 60000), 0);
    s_kv.context.session_id = s_kv.outcome.index;
    const uint64_t events = dtkv_store_history (s_kv.store)->next;
    for (int i = 0; i < 2; i++) {
        s_kv.context.session_seq = 1;
        ck_assert_int_eq (s_publish (5000, 10), 0);
        ck_assert_str_eq (kv_reply (&s_kv), "0");
    }
    ck_assert_uint_eq (s_topic ()->end, 5000);
    ck_assert_uint_eq (dtkv_store_history (s_kv.store)->next, events);
}
END_TEST

static const struct {
    uint16_t operation;
    int code;
    const char *body;
} s_refusals[] = {
    {PROTOCOL_PUT, DTKV_IS_TOPIC, "['d.t' 'v']"},
    {PROTOCOL_PUT, DTKV_IS_TOPIC, "['d.t.c' '0']"},
    {PROTOCOL_PUT, DTKV_IS_TOPIC, "['d.t.new.k' 'v' 1]"},
    {PROTOCOL_PUT_ATTACHED, DTKV_IS_TOPIC, "['d.t.c' 'v' 0]"},
    {PROTOCOL_PUT_TEMP, DTKV_IS_TOPIC, "['d.t.c' 'v' 1000 512]"},
    {PROTOCOL_MKDIR, DTKV_IS_TOPIC, "['d.t']"},
    {PROTOCOL_MKDIR_TEMP, DTKV_IS_TOPIC, "['d.t' 1000 512]"},
    {PROTOCOL_MKDIR_TEMP, DTKV_IS_TOPIC, "['d' 1000 512]"},
    {PROTOCOL_COMPARE_AND_SET, DTKV_IS_TOPIC, "['d.t.c' 0 '0' nil]"},
    {PROTOCOL_INCREMENT, DTKV_IS_TOPIC, "['d.t.c' 1]"},
    {PROTOCOL_REMOVE, DTKV_IS_TOPIC, "['d.t' 4]"},
    {PROTOCOL_REMOVE, DTKV_IS_TOPIC, "['d' 4]"},
    {PROTOCOL_RANGE_REMOVE, DTKV_IS_TOPIC, "['d.t' nil nil]"},
    {PROTOCOL_MOVE, DTKV_IS_TOPIC, "['d' 'e']"},
    {PROTOCOL_MOVE, DTKV_IS_TOPIC, "['d.t.c' 'e']"},
    {PROTOCOL_MOVE, DTKV_IS_TOPIC, "['k' 'd.t.k']"},
    {PROTOCOL_MOUNT, DTKV_IS_TOPIC, "['d' 2 4]"},
    {PROTOCOL_MOUNT, DTKV_IS_TOPIC, "['d.t.m' 2]"},
    {PROTOCOL_SUBTREE_MOVE, -DT_ERR_BAD_CHANGE, "['d.t.c' 2 3 7]"},
    {PROTOCOL_TOPIC_SET, DTKV_IS_TOPIC, "['d.t' 1 [5000]]"},
    {PROTOCOL_TOPIC_SET, DTKV_IS_TOPIC, "['d.t.inner' 0 []]"},
    {PROTOCOL_TOPIC_SET, DTKV_NOT_FOUND, "['none' 2 []]"},
    {PROTOCOL_TOPIC_SET, DTKV_VALUE_EXISTS, "['k' 0 []]"},
    {PROTOCOL_TOPIC_SET, DTKV_DIR_EXISTS, "['' 0 []]"},
    {PROTOCOL_TOPIC_SET, DTKV_INVALID_KEY, "['@access' 0 []]"},
    {PROTOCOL_TOPIC_SET, DTKV_UNDER_TEMP_DIR, "['temporary.t' 0 []]"},
    {PROTOCOL_TOPIC_SET, DTKV_CLIENT_REQ_ERROR, "['d.t' 0 [999]]"},
    {PROTOCOL_TOPIC_SET, DTKV_CLIENT_REQ_ERROR, "['d.t' 0 [0 65535]]"},
    {PROTOCOL_TOPIC_SET, DTKV_CLIENT_REQ_ERROR, "['d.t' 0 [0 0 0 0 0 1]]"},
    {PROTOCOL_TOPIC_TRIM, DTKV_BEYOND_END, "['d.t' 1]"},
    {PROTOCOL_TOPIC_REMOVE, DTKV_NOT_FOUND, "['d.t' 99]"},
    {PROTOCOL_TOPIC_REMOVE, DTKV_NOT_TOPIC, "['d']"},
    {PROTOCOL_PUBLISH, DTKV_NOT_TOPIC, "['d.t.c' [['v']]]"},
    {PROTOCOL_PUBLISH, DTKV_CLIENT_REQ_ERROR, "['d.t' []]"},
    {PROTOCOL_PUBLISH, DTKV_CLIENT_REQ_ERROR, "['d.t' [['v'] [1]]]"},
    {PROTOCOL_PUBLISH, DTKV_CLIENT_REQ_ERROR, "['d.t' [['v' nil 'name']]]"},
    {PROTOCOL_PUBLISH, DTKV_CLIENT_REQ_ERROR, "['d.t' [['v' nil nil 'value']]]"},
    {PROTOCOL_POSITION_SET, DTKV_BEYOND_END, "['d.t.c' 1]"},
    {PROTOCOL_POSITION_SET, DTKV_NOT_FOUND, "['d.t.c' 0 99]"},
    {PROTOCOL_POSITION_SET, DTKV_NOT_FOUND, "['d.t.none' nil]"},
    {PROTOCOL_POSITION_SET, DTKV_NOT_TOPIC, "['k' 0]"},
    {PROTOCOL_TRANSACTION, DTKV_CLIENT_REQ_ERROR, "[[] [[TOPIC_REMOVE ['d.t']]]]"},
};

START_TEST (a_refused_request_leaves_the_topic_as_it_was)
{
    APPLY (MKDIR_TEMP, "['temporary' 1000]", SUCCESS);
    const uint64_t before = dtkv_store_content_digest (s_kv.store);
    ck_assert_int_eq (kv_apply_text (&s_kv, s_refusals[_i].operation, s_refusals[_i].body),
                      s_refusals[_i].code);
    ck_assert_uint_eq (dtkv_store_content_digest (s_kv.store), before);
}
END_TEST

START_TEST (the_limits_are_exact)
{
    ck_assert_int_eq (s_publish (1, 1024 * 1024), 0);
    ck_assert_int_eq (s_publish (1, 1024 * 1024 + 1), DTKV_VALUE_TOO_LONG);
    ck_assert_int_eq (s_publish (10000, 0), 0);
    ck_assert_int_eq (s_publish (10001, 0), DTKV_BATCH_TOO_LARGE);
    for (int i = 1; i < PROTOCOL_CONSUMERS_MAX; i++) {
        char body[32];
        snprintf (body, sizeof body, "['d.t.%d' 0]", i);
        APPLY (POSITION_SET, body, SUCCESS);
    }
    APPLY (POSITION_SET, "['d.t.more' 0]", OVER_QUOTA);
    APPLY (TOPIC_REMOVE, "['d.t']", SUCCESS);
    APPLY (REMOVE, "['d']", SUCCESS);
}
END_TEST

START_TEST (retention_by_size_keeps_most_of_the_limit_and_the_newest_message)
{
    APPLY (TOPIC_SET, "['d.t' 2 [nil 800000]]", SUCCESS_OVERWRITE);
    for (int i = 0; i < 300; i++) {
        ck_assert_int_eq (s_publish (10, 984), 0); // Each message counts as 1000 bytes.
        ck_assert_uint_le (s_topic ()->bytes, 800000);
        ck_assert (s_topic ()->first == 0 || s_topic ()->end - s_topic ()->first > 700);
    }
    ck_assert_int_eq (s_publish (1, 900000), 0);
    ck_assert_uint_eq (s_topic ()->first, 3000);
}
END_TEST

START_TEST (a_lower_size_limit_leaves_half_of_the_limit)
{
    ck_assert_int_eq (s_publish (1000, 984), 0);
    APPLY (TOPIC_SET, "['d.t' 2 [nil 800000]]", SUCCESS_OVERWRITE);
    ck_assert_int_eq (s_publish (399, 984), 0);
    ck_assert_uint_eq (s_topic ()->first, 0);
    ck_assert_int_eq (s_publish (1, 984), 0);
    ck_assert_uint_eq (s_topic ()->first, 1000);
}
END_TEST

START_TEST (retention_by_age_ignores_the_wall_clock)
{
    APPLY (TOPIC_SET, "['d.t' 2 [8000]]", SUCCESS_OVERWRITE);
    ck_assert_uint_eq (dtkv_store_due_ms (s_kv.store), UINT64_MAX);
    ck_assert_int_eq (s_publish (2, 10), 0);
    s_kv.context.cluster_time_ms = 5000;
    s_kv.context.wall_ms = UINT64_C (1) << 50;
    ck_assert_int_eq (s_publish (1, 10), 0);
    s_kv.context.wall_ms = 1;
    ck_assert_int_eq (s_publish (1, 10), 0);
    ck_assert_uint_ge (s_topic ()->time_ms, UINT64_C (1) << 50);
    ck_assert_uint_eq (dtkv_store_due_ms (s_kv.store), 10000);
    kv_clock (&s_kv, 9999);
    ck_assert_uint_eq (s_topic ()->first, 0);
    kv_clock (&s_kv, 10000);
    ck_assert_uint_eq (s_topic ()->first, 2);
    kv_clock (&s_kv, dtkv_store_due_ms (s_kv.store));
    ck_assert_uint_eq (s_topic ()->first, 4);
    ck_assert_uint_eq (dtkv_store_due_ms (s_kv.store), UINT64_MAX);
}
END_TEST

START_TEST (one_entry_expires_a_bounded_number_of_topics)
{
    for (int i = 0; i < 1500; i++) {
        char body[40];
        snprintf (body, sizeof body, "['t%d' 1 [1000]]", i);
        APPLY (TOPIC_SET, body, SUCCESS);
        snprintf (body, sizeof body, "['t%d' [['v']]]", i);
        APPLY (PUBLISH, body, SUCCESS);
    }
    kv_clock (&s_kv, 5000);
    ck_assert_uint_eq (dtkv_store_tree (s_kv.store)->topics->sums.messages, 500);
    ck_assert_uint_le (dtkv_store_due_ms (s_kv.store), 5000);
    kv_clock (&s_kv, 5000);
    ck_assert_uint_eq (dtkv_store_tree (s_kv.store)->topics->sums.messages, 0);
}
END_TEST

START_TEST (a_full_topic_refuses_until_its_slowest_consumer_moves)
{
    APPLY (TOPIC_SET, "['d.t' 2 [nil nil 10 1 1]]", SUCCESS_OVERWRITE);
    ck_assert_int_eq (s_publish (9, 1), 0);
    APPLY (TRANSACTION, "[[] [[PUBLISH ['d.t' [['a']]]] [PUBLISH ['d.t' [['b']]]]]]", TOPIC_FULL);
    APPLY (POSITION_SET, "['d.t.fast' 8]", SUCCESS);
    ck_assert_int_eq (s_publish (2, 1), DTKV_TOPIC_FULL);
    APPLY (POSITION_SET, "['d.t.c' 1]", SUCCESS);
    ck_assert_int_eq (s_publish (2, 1), 0);
    APPLY (POSITION_SET, "['d.t.c' nil]", SUCCESS);
    ck_assert_uint_eq (s_topic ()->first, 8);
    APPLY (POSITION_SET, "['d.t.fast' nil]", SUCCESS);
    ck_assert_uint_eq (s_topic ()->first, 8);
}
END_TEST

START_TEST (a_reader_that_was_overtaken_learns_how_much_it_missed)
{
    APPLY (TOPIC_SET, "['d.t' 2 [nil nil 10]]", SUCCESS_OVERWRITE);
    ck_assert_int_eq (s_publish (25, 1), 0);
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_TOPIC_READ, "['d.t' 0 3]"), DTKV_TRIMMED);
    ck_assert_str_eq (kv_reply (&s_kv), "[1 15 25 3 []]");
    ck_assert_ptr_nonnull (strstr (dtkv_store_why (s_kv.store), "12 missed"));
    ck_assert_int_eq (kv_read_text (&s_kv, PROTOCOL_TOPIC_READ, "['d.t' 0 26 0 0 100]"),
                      DTKV_BEYOND_END);
}
END_TEST

static const struct {
    const char *body;
    uint16_t operation;
    bool publishes;
} s_wrapped[] = {
    {"[[] [] [[PUBLISH ['d.t' [['v']]]]]]", PROTOCOL_TRANSACTION, true},
    {"[[] [[TRANSACTION <[[] [[PUBLISH ['d.t' [['v']]]]]]>]]]", PROTOCOL_TRANSACTION, true},
    {"[[['l' 1]] TRANSACTION [[] [[PUBLISH ['d.t' [['v']]]]]]]", PROTOCOL_GUARDED, true},
    {"[[['l' 1]] POSITION_SET ['d.t.c' 0]]", PROTOCOL_GUARDED, false},
};

START_TEST (the_leader_sees_topics_inside_other_requests)
{
    const uint16_t operation = s_wrapped[_i].operation;
    ck_assert_int_ne (kv_apply_text (&s_kv, operation, s_wrapped[_i].body), DTKV_CLIENT_REQ_ERROR);
    ck_assert_uint_eq (dtkv_operation_level (operation, s_kv.body.data, s_kv.body.bytes),
                       DT_LEVEL_TOPICS);
    ck_assert_int_eq (dtkv_room_publishes (operation, s_kv.body.data, s_kv.body.bytes),
                      s_wrapped[_i].publishes);
}
END_TEST

static void s_change_at_random (dt_random_t *random)
{
    char body[96];
    const unsigned number =
        (unsigned) dt_random_below (random, s_topic () ? s_topic ()->end + 1 : 1);
    const uint64_t choice = s_topic () ? dt_random_below (random, 40) : 0;
    if (choice < 3) {
        snprintf (body, sizeof body, "['d.t' 0 [%u %u %u %u]]", number % 3 * 4000,
                  number % 5 * 70000, number % 7 * 50, number % 2);
        (void) kv_apply_text (&s_kv, PROTOCOL_TOPIC_SET, body);
    } else if (choice < 8) {
        snprintf (body, sizeof body, choice == 3 ? "['d.t' %u]" : "['d.t.c' %u]", number);
        ck_assert_int_eq (
            kv_apply_text (&s_kv, choice == 3 ? PROTOCOL_TOPIC_TRIM : PROTOCOL_POSITION_SET, body),
            0);
    } else if (choice == 8) {
        APPLY (TOPIC_REMOVE, "['d.t']", SUCCESS);
    } else if (choice < 14) {
        kv_clock (&s_kv, dtkv_store_cluster_time_ms (s_kv.store) + 900);
    } else {
        ck_assert_int_eq (s_publish (1 + number % 9, (uint32_t) dt_random_below (random, 3000)), 0);
    }
}

// The restored store then gets the same entries, and has to reach the same state.
START_TEST (a_snapshot_shows_the_topics_as_they_were_when_it_began)
{
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    for (int round = 0; round < 40; round++) {
        dt_random_t again = random;
        const dt_entry_t context = s_kv.context;
        dt_buffer_t stream = {0};
        dtkv_snapshot_t *snapshot = dtkv_snapshot_new (s_kv.store);
        int changes = 0;
        for (bool done = false; !done; changes++) {
            s_change_at_random (&random);
            dtkv_store_check (s_kv.store);
            dtkv_snapshot_next (snapshot, 1, &stream, &done);
        }
        dtkv_snapshot_destroy (&snapshot);
        const uint64_t digest = dtkv_store_digest (s_kv.store);
        dtkv_store_destroy (&s_kv.store);
        ck_assert_int_eq (
            kv_restore (&stream, 1 + (size_t) round * 7, &DTKV_LIMITS_DEFAULT, &s_kv.store), 0);
        for (s_kv.context = context; changes > 0; changes--) {
            s_change_at_random (&again);
        }
        ck_assert_uint_eq (dtkv_store_digest (s_kv.store), digest);
        dt_buffer_deinit (&stream);
    }
}
END_TEST

START_TEST (every_changed_byte_of_a_snapshot_is_noticed)
{
    ck_assert_int_eq (s_publish (2, 2050), 0);
    dt_buffer_t stream = {0};
    kv_snapshot (s_kv.store, 1000, &stream);
    for (size_t i = 0; i < stream.bytes; i++) {
        dtkv_store_t *store = NULL;
        stream.data[i] ^= 32;
        ck_assert_msg (kv_restore (&stream, 100, &DTKV_LIMITS_DEFAULT, &store) != 0, "byte %zu", i);
        stream.data[i] ^= 32;
    }
    dt_buffer_deinit (&stream);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("topic");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_transaction_publishes_everything_or_nothing);
    tcase_add_test (tcase, a_publish_that_is_sent_again_counts_once_and_is_not_in_the_history);
    tcase_add_loop_test (tcase, a_refused_request_leaves_the_topic_as_it_was, 0,
                         sizeof s_refusals / sizeof *s_refusals);
    tcase_add_test (tcase, the_limits_are_exact);
    tcase_add_test (tcase, retention_by_size_keeps_most_of_the_limit_and_the_newest_message);
    tcase_add_test (tcase, a_lower_size_limit_leaves_half_of_the_limit);
    tcase_add_test (tcase, retention_by_age_ignores_the_wall_clock);
    tcase_add_test (tcase, one_entry_expires_a_bounded_number_of_topics);
    tcase_add_test (tcase, a_full_topic_refuses_until_its_slowest_consumer_moves);
    tcase_add_test (tcase, a_reader_that_was_overtaken_learns_how_much_it_missed);
    tcase_add_loop_test (tcase, the_leader_sees_topics_inside_other_requests, 0,
                         sizeof s_wrapped / sizeof *s_wrapped);
    tcase_add_loop_test (tcase, a_snapshot_shows_the_topics_as_they_were_when_it_began, 1, 9);
    tcase_add_test (tcase, every_changed_byte_of_a_snapshot_is_noticed);
    Suite *suite = suite_create ("dtkv_topic");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
