// Each rule of the judge is broken once, by pushes made of what happened.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/core/watch/dtkv_watch.h"
#include "tests/dtkv/kv_request.h"
#include "tests/run_suite.h"
#include "tests/watch/watch_judge.h"
#include "transport/protocol/msgpack_writer.h"

static kv_fixture_t s_kv;
static watch_truth_t s_truth;
static watch_judge_t *s_judge;
static uint64_t s_seq;

// Changes 0: a=1, 1: b=1, 2: a=2, 3 and 4: c=1 d=1 in one entry, 5: b removed.
static void s_setup (void)
{
    dtkv_limits_t limits = DTKV_LIMITS_DEFAULT;
    kv_fixture_init (&s_kv, &limits);
    watch_truth_init (&s_truth);
    kv_put (&s_kv, "a", "1", 0);
    kv_put (&s_kv, "b", "1", 0);
    kv_put (&s_kv, "a", "2", 0);
    kv_batch_put (&s_kv, "c=1 d=1", 0);
    kv_remove (&s_kv, "b", 0);
    watch_truth_take (&s_truth, s_kv.store);
    ck_assert_uint_eq (s_truth.count, 6);
    s_judge = watch_judge_new (&s_truth);
    watch_judge_opened (s_judge);
    s_seq = 0;
}

static void s_teardown (void)
{
    watch_judge_destroy (&s_judge);
    watch_truth_deinit (&s_truth);
    kv_fixture_deinit (&s_kv);
}

static void s_watch (const watch_wanted_t *like, uint64_t after)
{
    watch_wanted_t wanted = *like;
    wanted.id = 1;
    wanted.depth = 2;
    watch_judge_added (s_judge, &wanted, after);
}

static uint64_t s_entry (size_t change)
{
    return s_truth.changes[change].index;
}

static void s_write_item (dt_buffer_t *items, size_t at, size_t image_of, bool previous)
{
    const watch_change_t *change = &s_truth.changes[at];
    const watch_change_t *image = &s_truth.changes[image_of];
    const watch_path_t *path = &s_truth.paths[change->path];
    bool put = change->kind == DTKV_EVENT_PUT;
    msgpack_write_array (items, previous ? 6 : put ? 5 : 4);
    msgpack_write_uint (items, 1);
    msgpack_write_uint (items, change->index);
    msgpack_write_uint (items, change->kind);
    msgpack_write_bin (items, s_truth.bytes.data + path->place, (uint32_t) path->length);
    if (put || previous) {
        dtkv_image_write (items, watch_truth_now (&s_truth, image), image->after_bytes, true, true);
    }
    if (previous) {
        dtkv_image_write (items, watch_truth_before (&s_truth, image), image->before_bytes, true,
                          true);
    }
}

static bool s_send (dtkv_push_t kind, uint64_t bookmark, const dt_buffer_t *items, uint32_t count)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 4);
    msgpack_write_uint (&body, kind);
    msgpack_write_uint (&body, ++s_seq);
    msgpack_write_array (&body, count);
    dt_buffer_append (&body, items->data, items->bytes);
    msgpack_write_uint (&body, s_truth.applied);
    bool follows = watch_judge_push (s_judge, bookmark, body.data, body.bytes);
    dt_buffer_deinit (&body);
    return follows;
}

// A push of changes, by their digits.
static void s_tell (dtkv_push_t kind, uint64_t bookmark, const char *changes)
{
    dt_buffer_t items = {0};
    for (const char *at = changes; *at; at++) {
        s_write_item (&items, (size_t) (*at - '0'), (size_t) (*at - '0'), false);
    }
    ck_assert (s_send (kind, bookmark, &items, (uint32_t) strlen (changes)));
    dt_buffer_deinit (&items);
}

static void s_expect (const char *rule)
{
    const char *failure = watch_judge_failure (s_judge);
    if (!rule) {
        ck_assert_msg (!failure, "%s", failure);
        return;
    }
    ck_assert_ptr_nonnull (failure);
    ck_assert_msg (strncmp (failure, rule, strlen (rule)) == 0, "%s", failure);
}

START_TEST (what_happened_is_fine)
{
    s_watch (&(watch_wanted_t){0}, 0);
    s_tell (DTKV_PUSH_EVENTS, s_entry (1), "01");
    s_tell (DTKV_PUSH_EVENTS_MORE, s_entry (2), "23");
    s_tell (DTKV_PUSH_EVENTS, s_entry (5), "45");
    s_tell (DTKV_PUSH_PROGRESS, s_truth.applied, "");
    s_expect (NULL);
    ck_assert_uint_eq (watch_judge_told (s_judge), 6);
}
END_TEST

START_TEST (a_change_left_out_is_not_reliable)
{
    s_watch (&(watch_wanted_t){0}, 0);
    s_tell (DTKV_PUSH_EVENTS, 0, "02");
    s_expect ("reliable");
}
END_TEST

START_TEST (a_change_that_comes_twice_is_not_unique)
{
    s_watch (&(watch_wanted_t){0}, 0);
    s_tell (DTKV_PUSH_EVENTS, 0, "0");
    s_tell (DTKV_PUSH_EVENTS, 0, "0");
    s_expect ("unique");
}
END_TEST

START_TEST (a_change_after_a_newer_one_is_not_ordered)
{
    s_watch (&(watch_wanted_t){0}, 0);
    s_tell (DTKV_PUSH_EVENTS, 0, "010");
    s_expect ("ordered");
}
END_TEST

START_TEST (an_entry_in_two_pushes_is_not_atomic)
{
    s_watch (&(watch_wanted_t){0}, 0);
    s_tell (DTKV_PUSH_EVENTS, 0, "0123");
    s_expect ("atomic");
}
END_TEST

START_TEST (progress_before_the_change_is_no_bookmark)
{
    s_watch (&(watch_wanted_t){0}, 0);
    s_tell (DTKV_PUSH_EVENTS, s_entry (0), "0");
    s_tell (DTKV_PUSH_PROGRESS, s_entry (1), "");
    s_expect ("bookmarkable");
}
END_TEST

START_TEST (a_resumed_watch_that_repeats_is_not_resumable)
{
    s_watch (&(watch_wanted_t){0}, s_entry (1));
    s_tell (DTKV_PUSH_EVENTS, 0, "1");
    s_expect ("resumable");
}
END_TEST

START_TEST (another_node_before_is_not_the_previous_one)
{
    dt_buffer_t items = {0};
    s_watch (&(watch_wanted_t){.filters = 8}, s_entry (1));
    s_write_item (&items, 2, 2, false); // without any
    s_send (DTKV_PUSH_EVENTS, 0, &items, 1);
    s_expect ("previous");
    dt_buffer_deinit (&items);
}
END_TEST

START_TEST (an_overwrite_told_as_new_is_no_creation)
{
    dt_buffer_t items = {0};
    s_watch (&(watch_wanted_t){0}, s_entry (1));
    s_write_item (&items, 2, 0, false);
    s_send (DTKV_PUSH_EVENTS, 0, &items, 1);
    s_expect ("creation");
    dt_buffer_deinit (&items);
}
END_TEST

START_TEST (a_change_nobody_asked_for_is_filtered)
{
    s_watch (&(watch_wanted_t){.filters = 1}, 0);
    s_tell (DTKV_PUSH_EVENTS, 0, "0");
    s_expect ("filter");
}
END_TEST

START_TEST (the_latest_state_leaves_out_what_is_outdated_only)
{
    s_watch (&(watch_wanted_t){.latest = true}, 0);
    s_tell (DTKV_PUSH_EVENTS, s_entry (2), "2"); // a=1 and b=1 have passed
    s_expect (NULL);
    s_tell (DTKV_PUSH_EVENTS, s_truth.applied, "5"); // c and d have not
    s_expect ("reliable");
}
END_TEST

START_TEST (state_is_complete_or_has_a_gap)
{
    dt_buffer_t end = {0};
    msgpack_write_array (&end, 2);
    msgpack_write_uint (&end, 1);
    msgpack_write_uint (&end, s_truth.applied);
    s_watch (&(watch_wanted_t){.path = "c", .initial = true}, 0);
    s_tell (DTKV_PUSH_INITIAL, 0, "3");
    s_send (DTKV_PUSH_INITIAL_END, 0, &end, 1);
    s_expect (NULL);
    ck_assert_int_eq (watch_judge_standing (s_judge, 1), WATCH_LIVE);
    s_watch (&(watch_wanted_t){.path = "c", .initial = true}, 0);
    s_send (DTKV_PUSH_INITIAL_END, 0, &end, 1);
    s_expect ("reliable");
    dt_buffer_deinit (&end);
}
END_TEST

START_TEST (a_lost_push_is_seen_by_the_next_one)
{
    dt_buffer_t none = {0};
    s_seq++;
    ck_assert (!s_send (DTKV_PUSH_PROGRESS, 0, &none, 0));
    s_expect (NULL);
}
END_TEST

START_TEST (a_watch_goes_on_behind_the_last_whole_entry)
{
    s_watch (&(watch_wanted_t){0}, 0);
    s_tell (DTKV_PUSH_EVENTS, s_entry (0), "01");
    ck_assert_uint_eq (watch_judge_resume (s_judge, 1), s_entry (1));
    s_tell (DTKV_PUSH_EVENTS_MORE, s_entry (2), "23");
    ck_assert_uint_eq (watch_judge_resume (s_judge, 1), s_entry (2));
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("watch_judge");
    TCase *rules = tcase_create ("rules");
    tcase_add_checked_fixture (rules, s_setup, s_teardown);
    tcase_add_test (rules, what_happened_is_fine);
    tcase_add_test (rules, a_change_left_out_is_not_reliable);
    tcase_add_test (rules, a_change_that_comes_twice_is_not_unique);
    tcase_add_test (rules, a_change_after_a_newer_one_is_not_ordered);
    tcase_add_test (rules, an_entry_in_two_pushes_is_not_atomic);
    tcase_add_test (rules, progress_before_the_change_is_no_bookmark);
    tcase_add_test (rules, a_resumed_watch_that_repeats_is_not_resumable);
    tcase_add_test (rules, another_node_before_is_not_the_previous_one);
    tcase_add_test (rules, an_overwrite_told_as_new_is_no_creation);
    tcase_add_test (rules, a_change_nobody_asked_for_is_filtered);
    tcase_add_test (rules, the_latest_state_leaves_out_what_is_outdated_only);
    tcase_add_test (rules, state_is_complete_or_has_a_gap);
    tcase_add_test (rules, a_lost_push_is_seen_by_the_next_one);
    tcase_add_test (rules, a_watch_goes_on_behind_the_last_whole_entry);
    suite_add_tcase (suite, rules);
    return run_suite (suite);
}
