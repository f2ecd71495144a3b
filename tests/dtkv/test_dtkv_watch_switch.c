// Watches across the move of a subtree, fact by fact.

#include <check.h>
#include <stdio.h>

#include "base/dt_level.h"
#include "tests/dtkv/dtkv_watch_local.h"
#include "tests/dtkv/kv_move.h"
#include "tests/run_suite.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

static kv_move_t s_move;
static kv_fixture_t *const s_source = &s_move.source;
static kv_fixture_t *const s_target = &s_move.target;
static dtkv_watch_local_t *s_watches[2]; // Of the source and of the target.
static char s_log[1024];

static void s_setup (void)
{
    kv_move_init (&s_move, &DTKV_LIMITS_DEFAULT);
    s_source->context.index = 1000;
    kv_put (s_source, "a.k", "v", PROTOCOL_FLAG_PARENTS);
    for (int i = 0; i < 2; i++) {
        const dtkv_watches_options_t options = {.watches_max = 9, .streams_max = 9};
        s_watches[i] = dtkv_watch_local_new (&options, (i == 0 ? s_source : s_target)->store);
    }
}

static void s_teardown (void)
{
    for (int i = 0; i < 2; i++) {
        dtkv_watches_check (s_watches[i]->watches);
        dtkv_watch_local_destroy (&s_watches[i]);
    }
    kv_move_deinit (&s_move);
}

static void s_ask_for (kv_fixture_t *group, uint32_t operation, int code)
{
    const dtkv_watch_client_t client = {(const uint8_t *) "c", 1, 0};
    dt_buffer_clear (&group->reply);
    ck_assert_int_eq (dtkv_watch_local_request (s_watches[group == s_target], &client, 1, operation,
                                                group->body.data, group->body.bytes, 0,
                                                &group->reply),
                      code);
}

static void s_ask (kv_fixture_t *group, uint32_t operation)
{
    s_ask_for (group, operation, DTKV_SUCCESS);
}

typedef struct {
    const char *path;
    uint64_t after;
    uint32_t depth;
    bool resumes;
    bool reports_moves;
    uint32_t filters;
    const char *parts; // That option, in the notation of the fixture; or NULL.
    int code;          // Of the request.
} s_wanted_t;

// Add a watch in a stream of its own, and return the result.
static const char *s_watch (kv_fixture_t *group, s_wanted_t wanted)
{
    dt_buffer_t *body = &group->body;
    dt_buffer_clear (body);
    msgpack_write_nil (body);
    s_ask (group, PROTOCOL_WATCH_OPEN);
    dt_buffer_clear (body);
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, dtkv_watches_streams (s_watches[group == s_target]->watches));
    msgpack_write_array (body, 1);
    msgpack_write_array (body, 3);
    msgpack_write_uint (body, 1);
    msgpack_write_text (body, wanted.path);
    msgpack_write_map (body, wanted.parts ? 7 : 5);
    if (wanted.parts) {
        msgpack_write_uint (body, PROTOCOL_WATCH_OPTION_PIECES);
        msgpack_write_bool (body, true);
        msgpack_write_uint (body, PROTOCOL_WATCH_OPTION_PARTS);
        kv_pack (body, wanted.parts);
    }
    msgpack_write_uint (body, PROTOCOL_WATCH_OPTION_MOVES);
    msgpack_write_bool (body, wanted.reports_moves);
    msgpack_write_uint (body, PROTOCOL_WATCH_OPTION_FILTERS);
    msgpack_write_uint (body, wanted.filters);
    msgpack_write_uint (body, PROTOCOL_WATCH_OPTION_DEPTH);
    msgpack_write_uint (body, wanted.depth);
    msgpack_write_uint (body, PROTOCOL_WATCH_OPTION_AFTER_INDEX);
    msgpack_write_uint (body, wanted.after);
    msgpack_write_uint (body, PROTOCOL_WATCH_OPTION_RESUMES);
    msgpack_write_bool (body, wanted.resumes);
    s_ask_for (group, PROTOCOL_WATCH_ADD, wanted.code);
    return kv_reply (group);
}

// A push of changes is logged as "changes COUNT to INDEX;" and its stop, and one of ends as its items.
static void s_note (void *context, const dtkv_watch_client_t *client, uint64_t request_id, int code,
                    uint64_t index, const uint8_t *body, size_t bytes)
{
    kv_fixture_t *group = context;
    (void) client;
    (void) request_id;
    ck_assert_int_eq (code, 0);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body, bytes);
    msgpack_cursor_array (&cursor);
    const uint64_t kind = msgpack_cursor_uint (&cursor);
    msgpack_cursor_uint (&cursor);
    const size_t used = strlen (s_log);
    if (kind == DTKV_PUSH_ENDED) {
        const msgpack_slice_t items = msgpack_cursor_object (&cursor, 4);
        dt_buffer_clear (&group->reply);
        dt_buffer_append (&group->reply, items.data, items.bytes);
        snprintf (s_log + used, sizeof s_log - used, "%s", kv_reply (group));
    } else {
        msgpack_cursor_t items = cursor;
        snprintf (s_log + used, sizeof s_log - used, "changes %u to %d;",
                  msgpack_cursor_array (&items), (int) index);
        msgpack_cursor_skip (&cursor, 4);
        msgpack_cursor_uint (&cursor);
        if (msgpack_cursor_left (&cursor) > 0) {
            dt_buffer_clear (&group->reply);
            dt_buffer_append (&group->reply, cursor.place, msgpack_cursor_left (&cursor));
            snprintf (s_log + strlen (s_log), sizeof s_log - strlen (s_log), "%s",
                      kv_reply (group));
        }
    }
}

static const char *s_pushes (kv_fixture_t *group)
{
    uint64_t deadline_ms;
    s_log[0] = 0;
    while (dtkv_watch_local_push (s_watches[group == s_target], 0, s_note, group, &deadline_ms)) {
    }
    return s_log;
}

// The change has the index 1002, the freeze 1005 and the switch 1006. The target attaches at 1007.
static void s_change_and_move (void)
{
    kv_put (s_source, "a.k", "w", 0);
    kv_move_all (&s_move);
    kv_put (s_source, "other", "v", 0);
    kv_put (s_target, "a.k", "x", 0);
}

START_TEST (a_watch_gets_all_changes_and_continues_in_the_target)
{
    s_watch (s_source, (s_wanted_t){"a", 1001, 2, .resumes = false});
    s_change_and_move ();
    ck_assert_str_eq (s_pushes (s_source), "changes 1 to 1005;[[1 43 1005 \"a\" 2 1]]");
    ck_assert_str_eq (s_watch (s_target, (s_wanted_t){"a", 1005, 2, .resumes = true}), "[[1 0]]");
    ck_assert_str_eq (s_pushes (s_target), "changes 1 to 1008;");
}
END_TEST

START_TEST (only_a_watch_above_a_part_that_is_joined_has_a_gap)
{
    dtkv_store_tell_level (s_target->store, DT_LEVEL_CORRECTIONS);
    kv_put (s_target, "a.part.k", "v", PROTOCOL_FLAG_PARENTS);
    const s_wanted_t in_part = {"a.part", s_target->outcome.index, 2, .resumes = false};
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_MOUNT, "['a.part' 2]"), DTKV_SUCCESS);
    ck_assert_str_eq (s_watch (s_target, in_part), "[[1 0]]");
    kv_move_begin (&s_move);
    kv_put (s_target, "a.part.k", "w", 0);
    ck_assert_str_eq (s_pushes (s_target), "changes 1 to 3;");
    ck_assert_str_eq (s_watch (s_target, (s_wanted_t){"a.k", 3, 0, .resumes = false}),
                      "[[1 43 0 \"a\" 0]]");
    kv_move_freeze (&s_move);
    kv_move_switch (&s_move);
    kv_move_attach (&s_move);
    kv_put (s_target, "a.part.k", "x", 0);
    ck_assert_str_eq (s_pushes (s_target), "changes 1 to 67108865;");
    ck_assert_str_eq (s_watch (s_target, in_part), "[[1 0]]");
    ck_assert_str_eq (s_pushes (s_target), "changes 2 to 67108865;");
    ck_assert_str_eq (s_watch (s_target, (s_wanted_t){"a.k", 1005, 0, .resumes = true}), "[[1 0]]");
    ck_assert_str_eq (s_watch (s_target, (s_wanted_t){"a", 1005, 2, .resumes = true}),
                      "[[1 39 67108864]]");
    // The source gave this index out after the switch.
    ck_assert_str_eq (s_watch (s_target, (s_wanted_t){"a.k", 1100, 0, .resumes = true}),
                      "[[1 39 67108864]]");
}
END_TEST

START_TEST (a_watch_that_was_away_gets_what_it_missed_from_the_source)
{
    s_change_and_move ();
    ck_assert_str_eq (s_watch (s_source, (s_wanted_t){"a.k", 1001, 0, .resumes = false}),
                      "[[1 43 0 \"a\" 2]]");
    ck_assert_str_eq (s_watch (s_target, (s_wanted_t){"a.k", 1001, 0, .resumes = true}),
                      "[[1 39 1007]]");
    ck_assert_str_eq (s_watch (s_source, (s_wanted_t){"a.k", 1001, 0, .resumes = true}), "[[1 0]]");
    ck_assert_str_eq (s_pushes (s_source), "changes 1 to 1005;[[1 43 1005 \"a\" 2 1]]");
}
END_TEST

START_TEST (a_watch_above_the_subtree_is_told_that_it_has_missed_changes)
{
    s_watch (s_source, (s_wanted_t){"", 1001, 2, .resumes = false});
    s_change_and_move ();
    ck_assert_str_eq (s_pushes (s_source), "changes 1 to 1005;[[1 42 1005 43]]");
    ck_assert_str_eq (s_watch (s_source, (s_wanted_t){"", 1005, 2, .resumes = true}),
                      "[[1 39 1006]]");
}
END_TEST

// With `_i` 1, the watch is added only after the move.
START_TEST (a_watch_that_reports_moves_continues_above_the_subtree)
{
    const s_wanted_t wanted = {"", 1001, 2, .reports_moves = true};
    if (_i == 1) {
        s_change_and_move ();
    }
    ck_assert_str_eq (s_watch (s_source, wanted), "[[1 0]]");
    if (_i == 0) {
        s_change_and_move ();
    }
    ck_assert_str_eq (s_pushes (s_source), "changes 3 to 1008;");
}
END_TEST

START_TEST (no_filter_hides_a_move)
{
    enum { NO_PUTS = 1 };
    s_watch (s_source, (s_wanted_t){"", 1001, 2, .reports_moves = true, .filters = NO_PUTS});
    s_watch (s_target, (s_wanted_t){"", 0, 2, .reports_moves = true, .filters = NO_PUTS});
    s_change_and_move ();
    ck_assert_str_eq (s_pushes (s_source), "changes 1 to 1008;");
    ck_assert_str_eq (s_pushes (s_target), "changes 1 to 1008;");
}
END_TEST

START_TEST (a_watch_on_the_children_of_the_parent_sees_the_mount_point)
{
    s_watch (s_source, (s_wanted_t){"", 1001, 1, .resumes = false});
    s_change_and_move ();
    ck_assert_str_eq (s_pushes (s_source), "changes 2 to 1008;");
}
END_TEST

START_TEST (a_move_hands_a_part_over_without_an_event)
{
    s_watch (s_source, (s_wanted_t){"", 1001, 2, .parts = "[0 ['' 0 nil]]"});
    s_change_and_move ();
    ck_assert_str_eq (s_pushes (s_source), "changes 1 to 1006;[[[\"a\" 2 1006]]]");
    ck_assert_str_eq (s_watch (s_target, (s_wanted_t){"", 1006, 2, .parts = "[0 ['a' 2 1006]]"}),
                      "[[1 0 0 2 [[\"a\" 2 1006]]]]");
    kv_put (s_target, "own", "v", 0);
    ck_assert_str_eq (s_pushes (s_target), "changes 1 to 1009;changes 0 to 1009;");
}
END_TEST

START_TEST (a_part_is_awaited_until_it_is_attached)
{
    kv_move_begin (&s_move);
    kv_move_freeze (&s_move);
    kv_move_switch (&s_move);
    ck_assert_str_eq (s_watch (s_target, (s_wanted_t){"", 1005, 2, .parts = "[0 ['a' 2 1005]]"}),
                      "[[1 70]]");
}
END_TEST

START_TEST (a_stream_is_held_before_an_arrival_that_it_does_not_expect)
{
    s_change_and_move ();
    s_watch (s_target, (s_wanted_t){"", 1, 2, .parts = "[0 ['b' 2 1]]"});
    ck_assert_str_eq (s_pushes (s_target), "changes 0 to 1006;[[] \"a\" true]");
    s_watch (s_target, (s_wanted_t){"", 1006, 2, .parts = "[1007 ['b' 2 1006]]"});
    ck_assert_str_eq (s_pushes (s_target), "changes 0 to 1008;");
}
END_TEST

START_TEST (an_index_alone_does_not_resume_a_watch_above_a_mount_point)
{
    s_change_and_move ();
    ck_assert_str_eq (s_watch (s_source, (s_wanted_t){"", 1007, 2, .parts = "[0 ['' 0 nil]]"}),
                      "[[1 42]]");
}
END_TEST

START_TEST (a_watch_without_parts_ends_above_a_mount_point_and_is_refused_there)
{
    s_watch (s_source, (s_wanted_t){"", 1001, 2, .resumes = true});
    ck_assert_int_eq (kv_apply_text (s_source, PROTOCOL_MOUNT, "['far' 2]"), DTKV_SUCCESS);
    ck_assert_str_eq (s_pushes (s_source), "changes 1 to 1002;[[1 42 1002]]");
    (void) s_watch (s_source, (s_wanted_t){"", 1002, 2, .code = DTKV_CLIENT_REQ_ERROR});
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_watch_switch");
    TCase *tcase = tcase_create ("facts");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_watch_gets_all_changes_and_continues_in_the_target);
    tcase_add_test (tcase, only_a_watch_above_a_part_that_is_joined_has_a_gap);
    tcase_add_test (tcase, a_watch_that_was_away_gets_what_it_missed_from_the_source);
    tcase_add_test (tcase, a_watch_above_the_subtree_is_told_that_it_has_missed_changes);
    tcase_add_test (tcase, a_watch_on_the_children_of_the_parent_sees_the_mount_point);
    tcase_add_loop_test (tcase, a_watch_that_reports_moves_continues_above_the_subtree, 0, 2);
    tcase_add_test (tcase, no_filter_hides_a_move);
    tcase_add_test (tcase, a_move_hands_a_part_over_without_an_event);
    tcase_add_test (tcase, a_part_is_awaited_until_it_is_attached);
    tcase_add_test (tcase, a_stream_is_held_before_an_arrival_that_it_does_not_expect);
    tcase_add_test (tcase, an_index_alone_does_not_resume_a_watch_above_a_mount_point);
    tcase_add_test (tcase, a_watch_without_parts_ends_above_a_mount_point_and_is_refused_there);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
