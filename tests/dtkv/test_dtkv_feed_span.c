// Change feeds that span groups: what the model does not reach.

#include <check.h>
#include <stdlib.h>

#include "dtkv/core/modules/topics/dtkv_tap_topic.h"
#include "tests/dtkv/feed_world.h"
#include "tests/dtkv/permit_fixture.h"
#include "tests/run_suite.h"
#include "transport/protocol/protocol_usage.h"

#define ASK(group, operation, code, ...)                                                           \
    ck_assert_int_eq (feed_world_ask (&s_world, group, PROTOCOL_##operation, __VA_ARGS__),         \
                      DTKV_##code)

// The request has to wait for the leaders once.
#define AWAIT(operation, code, ...)                                                                \
    do {                                                                                           \
        ASK (1, operation, BUSY, __VA_ARGS__);                                                     \
        feed_world_settle (&s_world);                                                              \
        ASK (1, operation, code, __VA_ARGS__);                                                     \
    } while (0)

static feed_world_t s_world;
static size_t s_seen; // The bytes of the lines that were expected before.

static void s_expect (const char *expected)
{
    dt_buffer_t lines = {0};
    feed_world_settle (&s_world);
    feed_world_read (&s_world, "t", &lines);
    ck_assert_str_eq ((const char *) lines.data + s_seen, expected);
    s_seen = lines.bytes;
    dt_buffer_deinit (&lines);
}

static void s_move (const char *path, uint32_t target)
{
    ck_assert (feed_world_begin_move (&s_world, path, target));
    feed_world_finish_move (&s_world);
    feed_world_settle (&s_world);
    feed_world_pass (&s_world, 20);
}

// The topic `t` and the source `s` are in group 1, and `s.a` is in group 2.
static void s_setup (void)
{
    feed_world_init (&s_world);
    s_seen = 0;
    ASK (1, MKDIR, SUCCESS, "['s.a' %d]", PROTOCOL_FLAG_PARENTS);
    ASK (1, TOPIC_SET, SUCCESS, "['t' 1 []]");
    ASK (1, TOPIC_SOURCE, SUCCESS, "['t' 's']");
    ck_assert_uint_eq (feed_world_taps (&s_world, 1)->count, 0);
    s_move ("s.a", 2);
}

static void s_teardown (void)
{
    feed_world_deinit (&s_world);
}

START_TEST (a_feed_gets_expiries_but_neither_failed_writes_nor_keys_beside_a_part)
{
    ck_assert_int_eq (kv_put_temp (&s_world.groups[2].kv, "s.a.k", "v", 100, 0), 0);
    ck_assert_int_ne (feed_world_ask (&s_world, 2, PROTOCOL_BATCH_PUT,
                                      "[[['s.a.x' '1'] ['s.a.x.y' '2']] %d]", PROTOCOL_FLAG_ATOMIC),
                      0);
    ASK (2, PUT, SUCCESS, "['s.beside' 'v']");
    feed_world_pass (&s_world, 200);
    s_expect ("create s.a.k v\nexpire s.a.k -\n");
}
END_TEST

START_TEST (one_client_cannot_take_all_places_with_requests_for_feeds)
{
    for (int i = 0; i < DTKV_TAPS_MAX; i++) {
        ASK (1, TOPIC_SOURCE, BUSY, "['none%d' 's']", i);
    }
    ck_assert_uint_lt (feed_world_taps (&s_world, 1)->count, DTKV_TAPS_MAX / 16);
}
END_TEST

START_TEST (a_mounted_directory_is_reported_like_any_other)
{
    ASK (3, MKDIR, SUCCESS, "['s.new' %d]", PROTOCOL_FLAG_PARENTS);
    AWAIT (MOUNT, SUCCESS, "['s.new' 3 0]");
    ASK (1, PUT, SUCCESS, "['s.new.k' '1']");
    ASK (3, MOUNT, SUCCESS, "['s.new' 0 %d]", PROTOCOL_FLAG_RECURSIVE);
    ASK (1, UNMOUNT, SUCCESS, "['s.new']");
    ASK (1, PUT, SUCCESS, "['s.new.k' '2']");
    s_expect ("create s.new -\ncreate s.new.k 1\nremove s.new.k -\ncreate s.new.k 2\n");
    ASK (1, MOUNT, IS_TOPIC, "['s.new' 3 %d]", PROTOCOL_FLAG_RECURSIVE);
}
END_TEST

START_TEST (a_part_that_is_given_up_with_its_keys_causes_a_reload)
{
    s_world.is_down[2] = s_world.is_gone[2] = _i;
    ASK (1, UNMOUNT, SUCCESS, "['s.a']");
    s_expect ("reload s -\n");
}
END_TEST

START_TEST (the_whole_source_goes_back_only_to_a_group_that_has_a_tap)
{
    ASK (1, MKDIR, SUCCESS, "['p.s' %d]", PROTOCOL_FLAG_PARENTS);
    ASK (1, TOPIC_SET, SUCCESS, "['p.t' 1 []]");
    ASK (1, TOPIC_SOURCE, SUCCESS, "['p.t' 'p.s']");
    s_move ("p", 3);
    s_move ("p.t", 4);
    ASK (3, MOUNT, IS_TOPIC, "['p.s' 0 0]"); // No other group knows that it has left.
    s_move ("p.s", 2);
    ASK (2, MOUNT, SUCCESS, "['p.s' 0 0]");
}
END_TEST

START_TEST (a_full_outbox_refuses_no_write_and_ends_in_a_reload)
{
    enum { VALUE_BYTES = 512 * 1024, KEPT = DTKV_OUTBOX_BYTES_MAX / 2 / VALUE_BYTES - 1 };
    kv_fixture_t *kv = &s_world.groups[2].kv;
    char *value = memset (calloc (VALUE_BYTES + 1, 1), 'v', VALUE_BYTES);
    ASK (2, PUT, SUCCESS, "['s.a.k' 'first']");
    s_expect ("create s.a.k first\n");
    for (int i = 0; i < KEPT + 5; i++) {
        ck_assert_int_eq (kv_put (kv, "s.a.k", value, 0), DTKV_SUCCESS_OVERWRITE);
    }
    free (value);
    ASK (2, PUT, SUCCESS_OVERWRITE, "['s.a.k' 'left-out']");
    const uint64_t bytes = feed_world_taps (&s_world, 2)->bytes;
    ck_assert_uint_eq (bytes / VALUE_BYTES, KEPT);
    ck_assert_uint_gt (dtkv_store_memory (kv->store), bytes);
    for (int i = 0; i < KEPT; i++) {
        feed_world_relay (&s_world, 2, 0, false);
    }
    s_seen += KEPT * strlen ("update s.a.k vvvvvvvvvvvvvvvvvvvv\n");
    ASK (2, PUT, SUCCESS_OVERWRITE, "['s.a.k' 'last']");
    s_expect ("reload s -\nupdate s.a.k last\n");
}
END_TEST

// Only the figures of these taps are filled in.
START_TEST (the_feeds_of_one_principal_leave_space_for_those_of_others)
{
    enum { FEEDS = 10, MIB = 1024 * 1024 };
    dtkv_tap_t feeds[FEEDS + 1] = {[FEEDS] = {.writer = 2}}, *items[FEEDS + 1];
    dtkv_taps_t taps = {.items = items};
    for (size_t i = 0; i <= FEEDS; i++) {
        items[taps.count++] = &feeds[i];
        feeds[i].bytes = dtkv_tap_bytes_max (&taps, &feeds[i]);
        taps.bytes += feeds[i].bytes;
        ck_assert_uint_gt (feeds[i].bytes, 0);
    }
    ck_assert_uint_eq (feeds[0].bytes, 32 * MIB);
    ck_assert_uint_eq (dtkv_taps_bytes_of (&taps, 0) / MIB, 47);
    ck_assert_uint_eq (dtkv_taps_bytes_of (&taps, 2) / MIB, 8);
}
END_TEST

START_TEST (a_part_does_not_move_while_its_changes_cannot_reach_the_topic)
{
    s_move ("t", 3);
    ck_assert (feed_world_begin_move (&s_world, "s.a", 1));
    ck_assert_int_eq (feed_world_advance (&s_world), DTKV_BUSY);
    feed_world_settle (&s_world);
    s_world.is_down[3] = true;
    ASK (1, PUT, SUCCESS, "['s.a.k' '1']");
    ck_assert_int_eq (feed_world_advance (&s_world), 0);
    ck_assert_int_eq (feed_world_advance (&s_world), DTKV_BUSY);
    feed_world_pass (&s_world, 1000);
    ck_assert_int_eq (feed_world_advance (&s_world), DTKV_BUSY); // It no longer pauses writes.
    s_world.is_down[3] = false;
    feed_world_finish_move (&s_world);
    ASK (1, PUT, SUCCESS_OVERWRITE, "['s.a.k' '2']");
    s_expect ("create s.a.k 1\nupdate s.a.k 2\n");
}
END_TEST

START_TEST (a_tap_whose_topic_is_gone_keeps_nothing_and_holds_no_move_back)
{
    s_move ("t", 3);
    s_world.is_down[3] = s_world.is_gone[3] = true;
    ASK (1, PUT, SUCCESS, "['s.a.k' '1']");
    s_move ("s.a", 4);
    ck_assert_uint_eq (feed_world_taps (&s_world, 2)->bytes, 0);
}
END_TEST

START_TEST (a_tap_that_hears_late_of_the_topics_new_group_adds_a_reload)
{
    s_move ("t", 3);
    ck_assert (feed_world_begin_move (&s_world, "t", 4));
    feed_world_finish_move (&s_world);
    s_world.is_down[3] = s_world.is_gone[3] = s_world.is_down[4] = true;
    ASK (1, PUT, SUCCESS, "['s.a.k' '1']");
    feed_world_settle (&s_world);
    s_world.is_down[4] = false;
    feed_world_settle (&s_world);
    ASK (1, PUT, SUCCESS_OVERWRITE, "['s.a.k' '2']");
    s_expect ("reload s -\nupdate s.a.k 2\n");
}
END_TEST

static void s_expect_part_after_reload (void)
{
    dt_buffer_t lines = {0};
    feed_world_settle (&s_world);
    feed_world_read (&s_world, "t", &lines);
    ck_assert_ptr_nonnull (strstr ((const char *) lines.data, "reload s -\n"));
    s_seen = lines.bytes;
    dt_buffer_deinit (&lines);
    ASK (1, PUT, SUCCESS_OVERWRITE, "['s.a.b.k' '2']");
    s_expect ("update s.a.b.k 2\n");
}

START_TEST (a_part_that_leaves_a_resting_tap_is_found_again)
{
    ASK (1, MKDIR, SUCCESS, "['s.a.b']");
    s_expect ("create s.a.b -\n");
    s_move ("t", 3);
    ck_assert (feed_world_begin_move (&s_world, "t", 4));
    feed_world_finish_move (&s_world);
    s_world.is_down[3] = s_world.is_gone[3] = s_world.is_down[4] = true;
    ASK (1, PUT, SUCCESS, "['s.a.b.k' '1']");
    feed_world_settle (&s_world);
    s_world.is_down[3] = s_world.is_gone[3] = false; // It stands for a new group.
    s_move (_i % 2 ? "s.a" : "s.a.b", _i < 2 ? 3 : 4);
    s_world.is_down[4] = false;
    s_expect_part_after_reload ();
}
END_TEST

static int s_steps_left;

// Group 2 lets its tap rest, and gives a part away.
static void s_lose_part (void)
{
    ASK (1, PUT, SUCCESS, "['s.a.b.k' '1']");
    feed_world_relay (&s_world, 2, 0, false);
    ck_assert (feed_world_begin_move (&s_world, "s.a.b", 4));
    feed_world_finish_move (&s_world);
}

static int s_lose_part_between_steps (feed_world_t *world, uint32_t group,
                                      const dt_buffer_t *payload, dt_buffer_t *reply)
{
    if (group == 2 && s_steps_left-- == 0) {
        world->network = NULL;
        s_lose_part ();
    }
    return feed_world_apply (world, group, payload, reply);
}

// The topic moves on to group 4 and its former group is removed. Only group 2 has not heard of that.
static void s_leave_tap_behind (void)
{
    ASK (1, MKDIR, SUCCESS, "['s.a.b']");
    ASK (1, MKDIR, SUCCESS, "['s.c']");
    s_move ("t", 3);
    s_world.is_down[2] = true;
    s_move ("t", 4);
    s_world.is_down[2] = false;
    s_world.is_down[3] = s_world.is_gone[3] = true;
}

START_TEST (a_part_that_leaves_during_the_topics_announcement_is_found_again)
{
    s_leave_tap_behind ();
    s_steps_left = 1;
    s_world.network = s_lose_part_between_steps;
    s_expect_part_after_reload ();
}
END_TEST

START_TEST (a_move_that_wakes_a_tap_finds_the_parts_that_have_left_it)
{
    s_leave_tap_behind ();
    s_lose_part ();
    ck_assert (feed_world_begin_move (&s_world, "s.c", 2));
    ck_assert_int_eq (feed_world_advance (&s_world), DTKV_BUSY);
    feed_world_relay (&s_world, 1, 0, true);
    feed_world_finish_move (&s_world);
    feed_world_relay (&s_world, 2, 0, false);
    s_world.is_down[2] = true; // The announcement does not reach it.
    s_expect_part_after_reload ();
}
END_TEST

static void s_ask_as (uint32_t group, uint64_t who)
{
    s_world.groups[group].kv.context.principal = who;
    s_world.groups[group].kv.context.proven = true;
}

// Both groups give the principal the same number, as a copy of the rules does.
static void s_allow (uint32_t group, const char *lines)
{
    s_ask_as (group, DTKV_ACCESS_LOCAL);
    ck_assert_int_le (
        kv_put (&s_world.groups[group].kv, "@access.who.alice", lines, PROTOCOL_FLAG_PARENTS),
        DTKV_SUCCESS_OVERWRITE);
}

// What group_usage shows for a principal, or with "" for all.
static uint64_t s_outbox_bytes (uint32_t group, const char *name)
{
    kv_fixture_t *kv = &s_world.groups[group].kv;
    ck_assert_int_eq (kv_read_text (kv, PROTOCOL_GROUP_USAGE, "[]"), DTKV_SUCCESS);
    msgpack_cursor_t cursor = dtkv_cursor_of (kv->reply.data, kv->reply.bytes);
    (void) msgpack_cursor_array (&cursor);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        protocol_usage_t row;
        protocol_usage_read (&cursor, &row);
        if (row.pool == PROTOCOL_POOL_OUTBOX_BYTES &&
            dtkv_bytes_compare (row.principal.data, row.principal.bytes, (const uint8_t *) name,
                                strlen (name)) == 0) {
            return row.used;
        }
    }
    return 0;
}

START_TEST (a_feed_that_is_revoked_while_it_is_set_up_begins_stopped)
{
    s_allow (1, KEY ("aa") "\nadmin t\nwatch s");
    s_ask_as (1, ALICE);
    ASK (1, TOPIC_SOURCE, BUSY, "['t' 's']");
    s_allow (1, KEY ("aa") "\nadmin t");
    feed_world_settle (&s_world);
    ck_assert (dtkv_store_tree (s_world.groups[1].kv.store)->topics->feeds.items->is_stopped);
}
END_TEST

START_TEST (a_revocation_ends_a_feed_in_whichever_group_has_it)
{
    static const char all[] = KEY ("aa") "\nadmin t\nwatch s";
    const uint32_t group = (uint32_t) _i;
    const uint64_t index = dtkv_most (dtkv_store_applied_index (s_world.groups[1].kv.store),
                                      dtkv_store_applied_index (s_world.groups[2].kv.store));
    for (uint32_t id = 1; id <= 2; id++) {
        kv_fixture_t *kv = &s_world.groups[id].kv;
        kv->context.index = index - dtkv_store_tree (kv->store)->index_offset;
        s_allow (id, all);
    }
    s_ask_as (1, ALICE);
    AWAIT (TOPIC_SOURCE, SUCCESS, "['t' 's']");
    ASK (2, PUT, SUCCESS, "['s.a.k' 'shown']");
    ck_assert_uint_eq (s_outbox_bytes (2, "alice"), feed_world_taps (&s_world, 2)->bytes);
    ck_assert_uint_gt (s_outbox_bytes (2, ""), 0);
    s_expect ("stop s -\nreload s -\ncreate s.a.k shown\n"); // It was from before the rules.
    s_allow (group, KEY ("aa") "\nadmin t");
    kv_group_restart (&s_world.groups[group]);
    ASK (2, PUT, SUCCESS_OVERWRITE, "['s.a.k' 'secret']");
    s_ask_as (1, DTKV_ACCESS_LOCAL);
    s_expect (group == 1 ? "stop s -\n" : "");
    s_allow (group, all);
    ASK (2, PUT, SUCCESS_OVERWRITE, "['s.a.k' 'again']");
    s_expect ("reload s -\nupdate s.a.k again\n");
}
END_TEST

START_TEST (a_feed_ends_after_its_last_changes_and_a_new_one_gets_no_old_ones)
{
    ASK (1, PRODUCER_REMOVE, IS_TOPIC, "['t' 'group-2']");
    ASK (1, PUT, SUCCESS, "['s.a.k' '1']");
    ASK (1, TOPIC_SOURCE, BUSY, "['t' nil]");
    s_world.is_down[2] = true;
    feed_world_settle (&s_world);
    ASK (1, TOPIC_SOURCE, BUSY, "['t' nil]");
    s_world.is_down[2] = false;
    feed_world_settle (&s_world);
    ASK (1, TOPIC_SOURCE, SUCCESS, "['t' nil]");
    ck_assert_str_eq (kv_reply (s_world.last), "1");
    ASK (1, PUT, SUCCESS_OVERWRITE, "['s.a.k' 'between']");
    AWAIT (TOPIC_SOURCE, SUCCESS, "['t' 's']");
    ASK (1, PUT, SUCCESS_OVERWRITE, "['s.a.k' '2']");
    s_expect ("create s.a.k 1\nupdate s.a.k 2\n");
    ASK (1, PUT, SUCCESS_OVERWRITE, "['s.a.k' '3']");
    ASK (1, TOPIC_REMOVE, SUCCESS, "['t']");
    feed_world_settle (&s_world);
    ck_assert_uint_eq (feed_world_taps (&s_world, 1)->count + feed_world_taps (&s_world, 2)->count,
                       0);
    AWAIT (TOPIC_SOURCE, NOT_FOUND, "['t' 's']");
}
END_TEST

// Each group is saved before or after a change has been delivered.
START_TEST (a_restore_adds_a_reload_only_if_its_groups_are_at_different_moments)
{
    static const char *const expected[] = {
        "create s.a.k 2\n", "create s.a.k 1\nreload s -\ncreate s.a.k 2\n",
        "reload s -\nupdate s.a.k 2\n", "create s.a.k 1\nupdate s.a.k 2\n"};
    dt_buffer_t saved[3] = {0};
    for (int is_after = 0; is_after <= 1; is_after++) {
        for (int id = 1; id <= 2; id++) {
            if ((_i >> (id - 1) & 1) == is_after) {
                kv_snapshot (s_world.groups[id].kv.store, 4096, &saved[id]);
            }
        }
        if (!is_after) {
            ASK (2, PUT, SUCCESS, "['s.a.k' '1']");
            feed_world_settle (&s_world);
        }
    }
    for (int id = 1; id <= 2; id++) {
        kv_group_t *group = &s_world.groups[id];
        kv_group_load (group, &saved[id]);
        dtkv_taps_restart (dtkv_store_mover (group->kv.store)->tree,
                           dtkv_store_applied_index (group->kv.store), false);
        kv_group_restart (group);
        dt_buffer_deinit (&saved[id]);
    }
    feed_world_settle (&s_world);
    ck_assert_int_le (kv_put (&s_world.groups[2].kv, "s.a.k", "2", 0), DTKV_SUCCESS_OVERWRITE);
    s_expect (expected[_i]);
}
END_TEST

START_TEST (a_revived_topic_gets_a_reload)
{
    kv_fixture_t *kv = &s_world.groups[1].kv;
    kv->context.type = DT_ENTRY_CONFIG;
    dt_buffer_clear (&kv->body);
    kv_apply (kv, PROTOCOL_GROUP_REVIVE);
    kv->context.type = DT_ENTRY_COMMAND;
    s_expect ("reload s -\n");
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("dtkv_feed_span");
    TCase *tcase = tcase_create ("feeds");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_feed_gets_expiries_but_neither_failed_writes_nor_keys_beside_a_part);
    tcase_add_test (tcase, a_mounted_directory_is_reported_like_any_other);
    tcase_add_loop_test (tcase, a_part_that_is_given_up_with_its_keys_causes_a_reload, 0, 2);
    tcase_add_test (tcase, the_whole_source_goes_back_only_to_a_group_that_has_a_tap);
    tcase_add_test (tcase, a_full_outbox_refuses_no_write_and_ends_in_a_reload);
    tcase_add_test (tcase, the_feeds_of_one_principal_leave_space_for_those_of_others);
    tcase_add_test (tcase, a_part_does_not_move_while_its_changes_cannot_reach_the_topic);
    tcase_add_test (tcase, a_feed_that_is_revoked_while_it_is_set_up_begins_stopped);
    tcase_add_loop_test (tcase, a_revocation_ends_a_feed_in_whichever_group_has_it, 1, 3);
    tcase_add_test (tcase, a_feed_ends_after_its_last_changes_and_a_new_one_gets_no_old_ones);
    tcase_add_loop_test (tcase, a_restore_adds_a_reload_only_if_its_groups_are_at_different_moments,
                         0, 4);
    tcase_add_test (tcase, a_tap_whose_topic_is_gone_keeps_nothing_and_holds_no_move_back);
    tcase_add_loop_test (tcase, a_part_that_leaves_a_resting_tap_is_found_again, 0, 4);
    tcase_add_test (tcase, a_part_that_leaves_during_the_topics_announcement_is_found_again);
    tcase_add_test (tcase, a_move_that_wakes_a_tap_finds_the_parts_that_have_left_it);
    tcase_add_test (tcase, a_tap_that_hears_late_of_the_topics_new_group_adds_a_reload);
    tcase_add_test (tcase, one_client_cannot_take_all_places_with_requests_for_feeds);
    tcase_add_test (tcase, a_revived_topic_gets_a_reload);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
