// A diff of `b`, which is in group 2 and has `b.n` in group 3, is exact or refused. Group 1 decides the
// transactions.

#include <check.h>
#include <inttypes.h>
#include <stdio.h>

#include "raft/machine/raft_pacer.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { REFUSED = -1, DAY_MS = 86400000 };

static cross_world_t *s_world;
static int64_t s_now_ms;

static void s_pass (int64_t ms)
{
    s_now_ms += ms;
    for (int group = 1; group <= CROSS_GROUPS; group++) {
        s_world->groups[group].context.wall_ms = (uint64_t) s_now_ms;
        dtkv_store_tell_wall_time (s_world->groups[group].store, (uint64_t) s_now_ms);
    }
}

static uint64_t s_put (int group, const char *path)
{
    ck_assert_int_eq (kv_put (&s_world->groups[group], path, "v", 0), DTKV_SUCCESS);
    s_pass (10);
    return s_world->groups[group].outcome.index;
}

static void s_setup (void)
{
    s_world = cross_world_new ();
    s_now_ms = 0;
    s_pass (INT64_C (10) * DAY_MS);
    s_put (3, "b.n.first");
}

static void s_teardown (void)
{
    cross_world_destroy (&s_world);
}

// The number of differences in both groups, or REFUSED.
static int s_diff (uint64_t index, int margin_ms)
{
    kv_fixture_t *top = &s_world->groups[2];
    char text[64];
    snprintf (text, sizeof text, "['b' %" PRIu64 " 0 0 0 nil '' %d]", index, margin_ms);
    int code = kv_read_text (top, PROTOCOL_DIFF, text);
    if (code != 0) {
        ck_assert_int_eq (code, DTKV_COMPACTED);
        return REFUSED;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (top->reply.data, top->reply.bytes);
    dtkv_require_array (&cursor, 3);
    msgpack_cursor_t items = cursor;
    uint32_t count = msgpack_cursor_array (&items);
    msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
    ck_assert (msgpack_cursor_take_nil (&cursor));
    dtkv_require_array (&cursor, 1);
    dtkv_require_array (&cursor, 3);
    (void) msgpack_cursor_bytes (&cursor);
    ck_assert_uint_eq (msgpack_cursor_uint (&cursor), 3);
    const msgpack_slice_t ticket = msgpack_cursor_bytes (&cursor);

    dt_buffer_t body = {0}, reply = {0};
    kv_pack (&body, "['b.n' 0 0 0 0 nil nil]");
    body.bytes--;
    msgpack_write_bin (&body, ticket.data, (uint32_t) ticket.bytes);
    code = dtkv_store_read_for (s_world->groups[3].store, DTKV_ACCESS_NOBODY, PROTOCOL_DIFF,
                                body.data, body.bytes, 0, &reply);
    ck_assert (code == 0 || code == DTKV_COMPACTED);
    items = dtkv_cursor_of (reply.data, reply.bytes);
    dtkv_require_array (&items, 3);
    count += msgpack_cursor_array (&items);
    dt_buffer_deinit (&body);
    dt_buffer_deinit (&reply);
    return code ? REFUSED : (int) count;
}

static void s_decide (const char *items)
{
    char body[128];
    snprintf (body, sizeof body, "[[['a.k' 'v'] %s] %d]", items, PROTOCOL_FLAG_ATOMIC);
    cross_world_send (s_world, 1, cross_world_call (s_world, PROTOCOL_BATCH_PUT, body));
    cross_world_run (s_world, DTKV_CROSS_COMMIT);
    s_pass (10);
}

static void s_commit (void)
{
    cross_world_settle (s_world);
    s_pass (10);
}

START_TEST (an_index_between_a_vote_and_its_commit_is_refused)
{
    static const char *const items[] = {"['b.n.k' 'v']", "['b.k' 'v']",
                                        "['b.k' 'v'] ['b.n.k' 'v']"};
    const uint64_t before = s_put (2, "b.before");
    s_decide (items[_i]);
    const uint64_t between = s_put (2, "b.between");
    s_put (3, "c.beside"); // It is later than that index, but the transaction need not be.
    s_commit ();
    const uint64_t after = s_put (2, "b.after");
    ck_assert_int_eq (s_diff (between, 1), REFUSED);
    // A program that follows one group by its indexes gets the order of that group's log.
    ck_assert_int_eq (s_diff (between, 0), _i == 1 ? 2 : REFUSED);
    ck_assert_int_eq (s_diff (before, 1), _i == 2 ? 4 : 3);
    ck_assert_int_eq (s_diff (after, 1), 0);
}
END_TEST

START_TEST (a_write_of_the_same_millisecond_is_not_placed)
{
    s_put (3, "b.n.k");
    s_pass (_i - 10);
    ck_assert_int_eq (s_diff (s_put (2, "b.k"), 0), _i ? 0 : REFUSED);
}
END_TEST

// The error shows by the present time, or after a day by the group's next entry.
START_TEST (a_write_by_a_clock_that_was_ahead_is_not_placed)
{
    s_pass (DAY_MS);
    s_put (3, "b.n.ahead");
    s_pass (-DAY_MS);
    const uint64_t index = s_put (2, "b.k");
    ck_assert_int_eq (s_diff (index, 1), REFUSED);
    s_put (3, "b.n.k");
    ck_assert_int_eq (s_diff (s_put (2, "b.later"), 1), 0);
    s_pass (INT64_C (2) * DAY_MS);
    ck_assert_int_eq (s_diff (index, 1), REFUSED);
}
END_TEST

START_TEST (a_write_by_a_clock_that_was_behind_is_not_placed)
{
    const uint64_t index = s_put (2, "b.k");
    s_pass (-DAY_MS);
    s_put (3, "b.n.behind");
    s_pass (DAY_MS);
    ck_assert_int_eq (s_diff (index, 1), REFUSED);
    s_put (3, "b.n.k");
    ck_assert_int_eq (s_diff (s_put (2, "b.later"), 1), 0);
}
END_TEST

START_TEST (an_index_whose_own_time_was_wrong_is_refused)
{
    s_put (2, "b.first");
    s_pass (_i ? DAY_MS : -DAY_MS);
    const uint64_t index = s_put (2, "b.k");
    s_pass (_i ? -DAY_MS : DAY_MS);
    s_put (3, "b.n.k");
    ck_assert_int_eq (s_diff (index, 1), REFUSED);
}
END_TEST

static void s_fail_at_report (raft_pacer_t *pacer, uint64_t work_ns)
{
    (void) pacer;
    ck_abort_msg ("the diff has taken %" PRIu64 " ns of work", work_ns);
}

START_TEST (a_later_page_places_only_the_new_writes)
{
    const uint64_t index = s_put (2, "b.k");
    s_put (3, "b.n.k");
    for (int i = 0; i < 5000; i++) {
        char path[16];
        snprintf (path, sizeof path, "c.%d", i);
        s_put (3, path);
    }
    s_decide ("['b.k' 'v'] ['c.beside' 'v']");
    s_commit ();
    ck_assert_int_eq (s_diff (index, 1), 2);
    s_put (3, "b.n.later");
    raft_pacer_t pacer = {.report = s_fail_at_report};
    dtkv_store_set_pacer (s_world->groups[3].store, &pacer);
    ck_assert_int_eq (s_diff (index, 1), 3);
    dtkv_store_set_pacer (s_world->groups[3].store, NULL);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("moments");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_loop_test (tcase, an_index_between_a_vote_and_its_commit_is_refused, 0, 3);
    tcase_add_loop_test (tcase, a_write_of_the_same_millisecond_is_not_placed, 0, 2);
    tcase_add_test (tcase, a_write_by_a_clock_that_was_ahead_is_not_placed);
    tcase_add_test (tcase, a_write_by_a_clock_that_was_behind_is_not_placed);
    tcase_add_loop_test (tcase, an_index_whose_own_time_was_wrong_is_refused, 0, 2);
    tcase_add_test (tcase, a_later_page_places_only_the_new_writes);
    Suite *suite = suite_create ("dtkv_moments");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
