// What a twin store cannot show about moving topics: waits, sessions, clocks, quotas and refusals.

#include <check.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "tests/dtkv/kv_topic_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_operation.h"

#define APPLY(group, operation, code, ...)                                                         \
    ck_assert_int_eq (s_apply (&(group), PROTOCOL_##operation, __VA_ARGS__), DTKV_##code)

static kv_group_t s_one;
static kv_group_t s_two;
static kv_topic_move_t s_move;

static __attribute__ ((format (printf, 3, 4))) int s_apply (kv_group_t *group, uint16_t operation,
                                                            const char *format, ...)
{
    char body[8192];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (body, sizeof body, format, arguments);
    va_end (arguments);
    return kv_apply_text (&group->kv, operation, body);
}

static void s_setup (void)
{
    kv_group_init (&s_one, 1);
    kv_group_init (&s_two, 2);
    s_move = (kv_topic_move_t){.source = &s_one, .target = &s_two};
    APPLY (s_one, TOPIC_SET, SUCCESS, "['a' 1 []]");
    APPLY (s_one, PUBLISH, SUCCESS, "['a' [['%5000d'] ['second']]]", 1);
}

static void s_teardown (void)
{
    kv_group_deinit (&s_one);
    kv_group_deinit (&s_two);
}

static void s_complete (void)
{
    kv_topic_move_freeze (&s_move);
    ck_assert_int_eq (kv_topic_move_step (&s_move, DTKV_STEP_SWITCH), 0);
    kv_topic_move_finish (&s_move);
}

static void s_move_all (void)
{
    kv_topic_move_begin (&s_move);
    s_complete ();
}

static const dtkv_topic_t *s_topic (const kv_group_t *group)
{
    return dtkv_topics_at (kv_group_topics (group), 0);
}

static int s_wakes (uint64_t id)
{
    size_t count;
    int wakes = 0;
    const raft_topic_change_t *changes = raft_topic_outbox_changes (&s_one.disk, &count);
    for (size_t i = 0; i < count; i++) {
        wakes += changes[i].kind == RAFT_TOPIC_WAKE && changes[i].file.topic == id;
    }
    return wakes;
}

static void s_assert_refused (kv_group_t *group, const char *body, const char *why)
{
    ck_assert_int_eq (kv_group_read (group, PROTOCOL_SUBTREE_CHECK, body), DTKV_BAD_CHANGE);
    ck_assert_ptr_nonnull (strstr (dtkv_store_why (group->kv.store), why));
}

START_TEST (the_switch_wakes_readers_and_workers)
{
    APPLY (s_one, TAKE, SUCCESS, "['a.q' 2]");
    APPLY (s_one, TAKE, SUCCESS, "['a.q' 1 9000]");
    const uint64_t token = s_one.kv.outcome.index;
    const int before = s_wakes (1);
    s_move_all ();
    ck_assert_int_eq (s_wakes (1), before + 1);
    ck_assert_int_eq (s_wakes (token), 1);
    ck_assert_int_eq (kv_group_read (&s_one, PROTOCOL_TOPIC_READ, "['a' 0 2]"), DTKV_MOVED);
    ck_assert_uint_eq (s_topic (&s_two)->queues[0]->take_count, 0);
}
END_TEST

START_TEST (a_held_job_keeps_its_token_and_the_rest_of_its_lease)
{
    APPLY (s_one, SESSION_OPEN, SUCCESS, "[60000]");
    s_one.kv.context.session_id = s_one.kv.outcome.index;
    APPLY (s_one, TAKE, SUCCESS, "['a.q' 2 0 5000]");
    const int token = (int) s_one.kv.outcome.index;
    s_one.kv.context.session_id = 0;
    kv_clock (&s_one.kv, 3000);
    kv_topic_move_begin (&s_move);
    kv_topic_move_freeze (&s_move);
    kv_clock (&s_two.kv, 100000);
    s_complete ();
    ck_assert_uint_le (dtkv_store_due_ms (s_two.kv.store), 103000);
    kv_clock (&s_two.kv, 102999);
    APPLY (s_two, SETTLE, SUCCESS, "['a.q' %d 0 0]", token);
    kv_clock (&s_two.kv, 103000);
    APPLY (s_two, SETTLE, NOT_HELD, "['a.q' %d 0 1]", token);
}
END_TEST

START_TEST (a_time_of_day_moves_as_it_is_and_only_to_a_group_that_knows_it)
{
    dtkv_store_tell_level (s_one.kv.store, DT_LEVEL_WALL_TIME);
    dtkv_store_tell_level (s_two.kv.store, DT_LEVEL_WALL_TIME - (uint32_t) _i);
    APPLY (s_one, TIMER_SET, SUCCESS, "['a' 'at' [['v']] 0 9000]");
    if (_i == 1) {
        kv_topic_move_begin (&s_move);
        ck_assert_int_eq (kv_topic_move_advance (&s_move, 100000), DTKV_CLIENT_REQ_ERROR);
        ck_assert_ptr_nonnull (strstr (dtkv_store_why (s_two.kv.store), "dtctl level raise"));
        return;
    }
    s_move_all ();
    kv_clock (&s_two.kv, 100000);
    ck_assert_uint_eq (dtkv_store_wall_due_ms (s_two.kv.store), 9000);
    s_two.kv.context.wall_ms = 9000;
    kv_clock (&s_two.kv, 100000);
    ck_assert_uint_eq (s_topic (&s_two)->end, 3);
}
END_TEST

START_TEST (messages_keep_an_age_that_is_above_that_of_the_target)
{
    APPLY (s_one, TOPIC_SET, SUCCESS_OVERWRITE, "['a' 2 [100000]]");
    kv_clock (&s_one.kv, 91000);
    s_move_all ();
    kv_group_restart (&s_two);
    if (_i == 0) {
        kv_clock (&s_two.kv, 11000);
        ck_assert_uint_eq (s_topic (&s_two)->first, 0);
        kv_clock (&s_two.kv, 12000);
    } else {
        APPLY (s_two, TOPIC_SET, SUCCESS_OVERWRITE, "['a' 2 [5000]]");
    }
    ck_assert_uint_eq (s_topic (&s_two)->first, 2);
}
END_TEST

START_TEST (two_topics_with_one_id_keep_their_own_files)
{
    APPLY (s_two, TOPIC_SET, SUCCESS, "['b' 1 []]");
    APPLY (s_two, PUBLISH, SUCCESS, "['b' [['%5000d']]]", 2);
    s_move_all ();
    ck_assert_uint_eq (s_topic (&s_two)->id, dtkv_topics_at (kv_group_topics (&s_two), 1)->id);
    ck_assert_uint_eq (kv_group_files (&s_two), 2);
}
END_TEST

START_TEST (a_hidden_topic_is_neither_listed_nor_counted_and_its_quota_follows_it)
{
    APPLY (s_one, PUT, SUCCESS, "['@quota.a' 'disk 100' %d]", PROTOCOL_FLAG_PARENTS);
    kv_topic_move_begin (&s_move);
    kv_topic_move_freeze (&s_move);
    ck_assert_int_eq (kv_topic_move_step (&s_move, DTKV_STEP_SWITCH), 0);
    for (int i = 0; i < 2; i++) {
        kv_group_t *group = i ? &s_one : &s_two;
        ck_assert_int_eq (kv_group_read (group, PROTOCOL_TOPIC_LIST, "['']"), 0);
        ck_assert_str_eq (kv_reply (&group->kv), "[[] false]");
        ck_assert_uint_eq (dtkv_store_tree (group->kv.store)->root->disk_bytes, 0);
    }
    kv_topic_move_finish (&s_move);
    APPLY (s_two, PUBLISH, OVER_QUOTA, "['a' [['v']]]");
}
END_TEST

START_TEST (a_topic_behind_a_mount_point_goes_only_with_topic_remove)
{
    kv_topic_move_begin (&s_move);
    APPLY (s_one, TOPIC_REMOVE, MOUNT_POINT, "['a']");
    s_complete ();
    APPLY (s_one, TOPIC_REMOVE, MOVED, "['a']");
    APPLY (s_two, MOUNT, IS_TOPIC, "['a' 0 %d]", PROTOCOL_FLAG_RECURSIVE);
    APPLY (s_two, TOPIC_REMOVE, SUCCESS, "['a']");
    APPLY (s_two, MOUNT, SUCCESS, "['a' 0]");
    ck_assert_uint_eq (kv_group_files (&s_two), 0);
}
END_TEST

START_TEST (a_move_splits_no_topic_and_below_level_11_no_feed)
{
    APPLY (s_one, TIMER_SET, SUCCESS, "['a' 'n' [['v']] 5000]");
    s_assert_refused (&s_one, "['a.@timers' 1 2 0]", "part of a topic");
    kv_mkdir (&s_one.kv, "s.inner", PROTOCOL_FLAG_PARENTS);
    APPLY (s_one, TOPIC_SET, SUCCESS, "['f' 1 []]");
    APPLY (s_one, TOPIC_SOURCE, SUCCESS, "['f' 's']");
    dtkv_store_tell_level (s_one.kv.store, DT_LEVEL_CORRECTIONS - 1);
    s_assert_refused (&s_one, "['f' 1 2 0]", "change feed");
    s_assert_refused (&s_one, "['s' 1 2 0]", "change feed");
    s_assert_refused (&s_one, "['s.inner' 1 2 0]", "change feed");
    s_assert_refused (&s_one, "['s.new' 2 1 0]", "change feed");
}
END_TEST

START_TEST (pages_are_bounded_count_as_publishes_and_may_be_repeated)
{
    for (int i = 0; i < 300; i++) {
        APPLY (s_one, PUBLISH, SUCCESS, "['a' [['%200d']]]", i);
    }
    APPLY (s_one, TAKE, SUCCESS, "['a.q' 300]");
    kv_topic_move_begin (&s_move);
    ck_assert_int_eq (kv_topic_move_advance (&s_move, 6000), 0);
    const dt_buffer_t *page = &s_two.kv.body;
    ck_assert (!dtkv_room_publishes (DTKV_STEP, page->data, page->bytes));
    while (s_move.progress.is_behind) {
        ck_assert_int_eq (kv_topic_move_advance (&s_move, 6000), 0);
        if (!s_move.progress.needs_read && !s_move.progress.is_empty) {
            ck_assert_uint_lt (page->bytes, 6500);
            ck_assert (dtkv_room_publishes (DTKV_STEP, page->data, page->bytes));
            ck_assert_int_eq (kv_apply (&s_two.kv, DTKV_STEP), 0);
        }
    }
    ck_assert_uint_eq (s_topic (&s_two)->end, 302);
    APPLY (s_one, TAKE, SUCCESS, "['a.q' 1]");
    ck_assert_int_eq (kv_topic_move_step (&s_move, DTKV_STEP_FREEZE), 0);
    ck_assert_int_eq (kv_topic_move_advance (&s_move, 6000), 0);
    ck_assert_uint_ne (s_move.progress.frozen_index, 0);
    ck_assert_uint_lt (page->bytes, 400);
}
END_TEST

START_TEST (publishers_that_outrun_the_copy_are_noticed)
{
    kv_topic_move_begin (&s_move);
    int steps = 0;
    do {
        APPLY (s_one, PUBLISH, SUCCESS, "['a' [['%200d']]]", steps);
        ck_assert_int_eq (kv_topic_move_advance (&s_move, 100), 0);
        ck_assert_int_lt (++steps, 1000);
    } while (s_move.progress.is_gaining);
    s_complete ();
}
END_TEST

// Each byte of the last page's records is changed in turn. The teardown checks both stores.
START_TEST (a_damaged_page_leaves_the_target_sound)
{
    size_t refused = 0;
    for (size_t at = 0, bytes = 1; at < bytes; at++) {
        APPLY (s_one, TOPIC_TRIM, SUCCESS, "['a' 1]");
        APPLY (s_one, TAKE, SUCCESS, "['a.q' 1]");
        kv_topic_move_begin (&s_move);
        ck_assert_int_eq (kv_topic_move_step (&s_move, DTKV_STEP_FREEZE), 0);
        while (!s_move.progress.needs_read) {
            ck_assert_int_eq (kv_topic_move_advance (&s_move, 6000), 0);
        }
        dt_buffer_t *page = &s_two.kv.body;
        dtkv_step_t step;
        dt_buffer_clear (page);
        ck_assert (dtkv_export_next (dtkv_store_mover (s_one.kv.store), 1, 0, 6000, page,
                                     &s_move.progress));
        ck_assert (dtkv_step_read (&step, (msgpack_slice_t){page->data, page->bytes}));
        bytes = step.appendix.bytes;
        page->data[(size_t) (step.appendix.data - page->data) + at] ^= (uint8_t) (1 << _i);
        refused += kv_apply (&s_two.kv, DTKV_STEP) != 0;
        (void) kv_topic_move_step (&s_move, DTKV_STEP_ATTACH);
        s_teardown ();
        s_setup ();
    }
    ck_assert_uint_gt (refused, 150);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_topic_move");
    TCase *tcase = tcase_create ("moves");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, the_switch_wakes_readers_and_workers);
    tcase_add_test (tcase, a_held_job_keeps_its_token_and_the_rest_of_its_lease);
    tcase_add_loop_test (tcase, a_time_of_day_moves_as_it_is_and_only_to_a_group_that_knows_it, 0,
                         2);
    tcase_add_loop_test (tcase, messages_keep_an_age_that_is_above_that_of_the_target, 0, 2);
    tcase_add_test (tcase, two_topics_with_one_id_keep_their_own_files);
    tcase_add_test (tcase, a_hidden_topic_is_neither_listed_nor_counted_and_its_quota_follows_it);
    tcase_add_test (tcase, a_topic_behind_a_mount_point_goes_only_with_topic_remove);
    tcase_add_test (tcase, a_move_splits_no_topic_and_below_level_11_no_feed);
    tcase_add_test (tcase, pages_are_bounded_count_as_publishes_and_may_be_repeated);
    tcase_add_test (tcase, publishers_that_outrun_the_copy_are_noticed);
    tcase_add_loop_test (tcase, a_damaged_page_leaves_the_target_sound, 0, 3);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
