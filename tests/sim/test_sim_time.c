// Deadlines of a quiet group across restarts and jumps of the wall clock, on whole nodes.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/protocol_operation.h"

enum { GROUP = 1, TTL_MS = 60000, QUIET_MS = 41000, OUTAGE_MS = 7000, LOST_MS = 4000 };

enum { DAY_MS = 86400000 };

static few_nodes_t s_world;
static uint32_t s_leader;  // Where timers are set.
static int64_t s_start_ms; // When the deadline was asked for.

static int64_t s_now_ms (void)
{
    return sim_lan_now_ns (&s_world.lan) / 1000000;
}

static void s_end_all (void (*end) (sim_node_t **))
{
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        sim_lan_end (&s_world.lan.nodes[id], end);
    }
}

static void s_start_all (void)
{
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_start (&s_world, id);
    }
}

// Node 1 leads.
static void s_setup (bool sleeps)
{
    few_nodes_init (&s_world, 1);
    s_leader = 1;
    s_end_all (sim_node_kill);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        s_world.nodes[id].sleep_after_ms = sleeps ? 1000 : 0;
    }
    s_start_all ();
    few_nodes_pass (&s_world, 2000);
    few_nodes_lead (&s_world, GROUP);
}

static void s_teardown (void)
{
    few_nodes_deinit (&s_world);
    dt_planted_bug = DT_PLANTED_NONE;
}

static void s_put_temporary (void)
{
    few_request_t request = {1, GROUP, PROTOCOL_PUT_TEMP, {0}, true};
    msgpack_write_array (&request.body, 3);
    msgpack_write_text (&request.body, "key");
    msgpack_write_text (&request.body, "");
    msgpack_write_uint (&request.body, TTL_MS);
    s_start_ms = s_now_ms ();
    ck_assert_uint_eq (few_nodes_ask (&s_world, request), DTKV_SUCCESS);
}

static const dtkv_store_t *s_store (uint32_t id)
{
    return sim_node_store (s_world.lan.nodes[id].node, GROUP);
}

// Wait until a node has removed the key, and return for how long the key has lived.
static int64_t s_lifetime_ms (uint32_t id)
{
    few_nodes_pass (&s_world, 3000);
    ck_assert_uint_eq (dtkv_store_nodes (s_store (id)), 1);
    while (dtkv_store_nodes (s_store (id)) > 0) {
        ck_assert_int_lt (s_now_ms () - s_start_ms, INT64_C (4) * TTL_MS);
        few_nodes_pass (&s_world, 50);
    }
    return s_now_ms () - s_start_ms;
}

// An outage does not count against the key, and little more than the outage is lost.
static void s_expect_late_by (uint32_t id, int64_t outage_ms)
{
    const int64_t lifetime_ms = s_lifetime_ms (id);
    ck_assert_int_ge (lifetime_ms, TTL_MS + outage_ms);
    ck_assert_int_le (lifetime_ms, TTL_MS + outage_ms + LOST_MS);
}

START_TEST (a_restart_costs_a_quiet_group_only_its_own_length)
{
    static void (*const ends[]) (sim_node_t **) = {sim_node_stop, sim_node_kill, sim_node_crash};
    s_setup (_i % 2 == 1);
    if (_i / 2 % 2 == 1) {
        few_nodes_change (&s_world, GROUP, "1", "");
    }
    s_put_temporary ();
    few_nodes_pass (&s_world, QUIET_MS);
    sim_lan_end (&s_world.lan.nodes[2], sim_node_kill); // So that node 1 cannot hand over.
    sim_lan_end (&s_world.lan.nodes[3], sim_node_kill);
    s_end_all (ends[_i / 4]);
    few_nodes_pass (&s_world, OUTAGE_MS);
    s_start_all ();
    s_expect_late_by (1, OUTAGE_MS);
}
END_TEST

// Node 2 knows the time only as a follower, and carries it through two restarts. Node 3 has no record.
START_TEST (a_follower_keeps_the_time_and_stops_it_without_a_leader)
{
    s_setup (_i == 1);
    s_put_temporary ();
    few_nodes_pass (&s_world, 200);
    few_nodes_crash (&s_world, 3);
    few_nodes_pass (&s_world, QUIET_MS);
    few_nodes_crash (&s_world, 1);
    for (int i = 0; i < 2; i++) {
        few_nodes_pass (&s_world, OUTAGE_MS);
        few_nodes_crash (&s_world, 2);
        few_nodes_start (&s_world, 2);
    }
    few_nodes_start (&s_world, 3);
    s_expect_late_by (2, INT64_C (2) * OUTAGE_MS);
}
END_TEST

START_TEST (a_candidate_that_was_away_learns_the_time_from_its_voter)
{
    s_setup (false);
    s_put_temporary ();
    few_nodes_pass (&s_world, 200);
    few_nodes_crash (&s_world, 3);
    few_nodes_pass (&s_world, QUIET_MS);
    s_end_all (sim_node_crash);
    few_nodes_start (&s_world, 2);
    few_nodes_start (&s_world, 3);
    few_nodes_pass (&s_world, 2000);
    ck_assert_int_eq (few_nodes_status (&s_world, 3, GROUP).role,
                      RAFT_LEADER); // It has the first turn.
    s_expect_late_by (3, 0);
}
END_TEST

static uint64_t s_bytes_written_in (int64_t ms)
{
    uint64_t bytes = 0;
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        bytes -= vfs_sim_counters (s_world.lan.nodes[id].disk)->bytes_written;
    }
    few_nodes_pass (&s_world, ms);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        bytes += vfs_sim_counters (s_world.lan.nodes[id].disk)->bytes_written;
    }
    return bytes;
}

START_TEST (a_sleeping_group_costs_writes_only_while_it_has_a_deadline)
{
    s_setup (true);
    few_nodes_pass (&s_world, 5000);
    ck_assert_uint_eq (s_bytes_written_in (20000), 0);
    s_put_temporary ();
    few_nodes_pass (&s_world, 5000);
    ck_assert_uint_le (s_bytes_written_in (20000), UINT64_C (4096) * 10 * FEW_NODES);
    ck_assert (few_nodes_status (&s_world, 1, GROUP).asleep);
    s_expect_late_by (1, 0);
    few_nodes_pass (&s_world, 5000);
    ck_assert_uint_eq (s_bytes_written_in (20000), 0);
}
END_TEST

START_TEST (a_node_serves_although_its_file_of_times_fails)
{
    s_setup (true);
    few_nodes_change (&s_world, GROUP, "1", "");
    s_put_temporary ();
    few_nodes_pass (&s_world, 5000);
    vfs_sim_disk_t *disk = s_world.lan.nodes[1].disk;
    vfs_sim_fail_at (disk, VFS_SIM_WRITE, 1, DT_ERR_IO);
    few_nodes_pass (&s_world, 5000);
    ck_assert (few_nodes_logged (&s_world, "cannot write the file group_times"));
    ck_assert (few_nodes_logged (&s_world, "group_times can be written again"));
    few_nodes_crash (&s_world, 1);
    ck_assert_int_eq (vfs_sim_rot (disk, "group_times", 50, 1), 0);
    ck_assert_int_eq (vfs_sim_rot (disk, "group_times", 4096 + 50, 1), 0);
    few_nodes_start (&s_world, 1);
    s_expect_late_by (1, 10000);
    ck_assert (few_nodes_logged (&s_world, "cannot read the file group_times"));
}
END_TEST

static void s_add_topic (void)
{
    few_request_t request = {s_leader, GROUP, PROTOCOL_TOPIC_SET, {0}, true};
    msgpack_write_array (&request.body, 3);
    msgpack_write_text (&request.body, "t");
    msgpack_write_uint (&request.body, 1);
    msgpack_write_array (&request.body, 0);
    ck_assert_uint_eq (few_nodes_ask (&s_world, request), DTKV_SUCCESS);
}

// The caller adds the arguments from the delay on.
static few_request_t s_begin_timer (uint32_t arguments)
{
    s_add_topic ();
    s_start_ms = s_now_ms ();
    few_request_t request = {s_leader, GROUP, PROTOCOL_TIMER_SET, {0}, true};
    msgpack_write_array (&request.body, arguments);
    msgpack_write_text (&request.body, "t");
    msgpack_write_text (&request.body, "timer");
    msgpack_write_array (&request.body, 1);
    msgpack_write_array (&request.body, 1);
    msgpack_write_text (&request.body, "due");
    return request;
}

static void s_set_timer_for (int64_t in_ms)
{
    few_request_t request = s_begin_timer (5);
    msgpack_write_uint (&request.body, 0);
    msgpack_write_uint (&request.body, (uint64_t) (s_world.lan.epoch_ms + s_start_ms + in_ms));
    ck_assert_uint_eq (few_nodes_ask (&s_world, request), DTKV_SUCCESS);
}

static void s_expect_firing (int64_t after_ms, int64_t tolerance_ms)
{
    few_nodes_pass (&s_world, s_start_ms + after_ms - 1 - s_now_ms ());
    ck_assert_uint_ne (dtkv_store_wall_due_ms (s_store (2)), UINT64_MAX);
    few_nodes_pass (&s_world, tolerance_ms);
    ck_assert_uint_eq (dtkv_store_wall_due_ms (s_store (2)), UINT64_MAX);
}

START_TEST (a_timer_for_a_time_of_day_needs_no_writes_and_ignores_an_outage)
{
    s_setup (true);
    s_set_timer_for (TTL_MS);
    few_nodes_pass (&s_world, 5000);
    ck_assert_uint_eq (s_bytes_written_in (10000), 0);
    s_end_all (sim_node_crash);
    few_nodes_pass (&s_world, 30000);
    few_nodes_start (&s_world, 2);
    few_nodes_start (&s_world, 3);
    s_expect_firing (TTL_MS, 100);
}
END_TEST

// The group sleeps when the clocks jump forward or back.
START_TEST (a_jump_of_the_wall_clock_moves_a_timer_for_a_time_of_day)
{
    const int64_t jump_ms = _i == 0 ? 30000 : -30000;
    s_setup (true);
    s_set_timer_for (TTL_MS);
    few_nodes_pass (&s_world, 5000);
    s_world.lan.epoch_ms += jump_ms;
    s_expect_firing (TTL_MS - jump_ms, 100);
}
END_TEST

static uint64_t s_messages (void)
{
    return dtkv_topics_find (dtkv_store_tree (s_store (2))->topics, (const uint8_t *) "t", 1)->end;
}

static void s_set_schedule (const char *cron)
{
    few_request_t request = s_begin_timer (7);
    msgpack_write_nil (&request.body);
    msgpack_write_uint (&request.body, 0);
    msgpack_write_uint (&request.body, 0);
    msgpack_write_text (&request.body, cron);
    ck_assert_uint_eq (few_nodes_ask (&s_world, request), DTKV_SUCCESS);
}

// The clocks come back while the group sleeps, or while all nodes are down.
START_TEST (a_schedule_recovers_from_clocks_that_were_far_ahead)
{
    s_setup (true);
    s_set_schedule ("* * * * *");
    s_world.lan.epoch_ms += INT64_C (200) * DAY_MS;
    few_nodes_pass (&s_world, 5000);
    ck_assert_uint_gt (s_messages (), 0);
    s_world.lan.epoch_ms -= INT64_C (200) * DAY_MS;
    if (_i == 1) {
        s_end_all (sim_node_kill);
        s_start_all ();
    }
    few_nodes_pass (&s_world, 10000);
    const uint64_t before = s_messages ();
    few_nodes_pass (&s_world, 120000);
    ck_assert_uint_eq (s_messages (), before + 2);
}
END_TEST

static int64_t s_ahead_ms[FEW_NODES + 1];

static int64_t s_own_wall_ms (const dt_env_t *env)
{
    const sim_lan_node_t *node = env->context;
    return s_world.lan.epoch_ms + s_now_ms () + s_ahead_ms[node->id];
}

static void s_set_clock (uint32_t id, int64_t ahead_ms)
{
    s_ahead_ms[id] = ahead_ms;
    s_world.lan.nodes[id].env.wall_ms = s_own_wall_ms;
}

static void s_hand_over_to_node_3 (void)
{
    const few_request_t transfer = {1, GROUP, PROTOCOL_TRANSFER_LEADER, few_nodes_numbers (3, 0),
                                    false};
    ck_assert_uint_eq (few_nodes_ask (&s_world, transfer), 0);
    few_nodes_pass (&s_world, 5000);
}

// In the second run, its clock is corrected while it leads.
START_TEST (a_leader_whose_clock_is_ahead_goes_by_most_voters)
{
    s_setup (true);
    s_set_clock (3, DAY_MS);
    s_set_timer_for (TTL_MS);
    few_nodes_pass (&s_world, 5000);
    s_hand_over_to_node_3 ();
    s_set_clock (3, _i == 0 ? DAY_MS : 0);
    s_expect_firing (TTL_MS, 100);
    ck_assert_int_eq (few_nodes_status (&s_world, 3, GROUP).role, RAFT_LEADER);
}
END_TEST

static void s_cut_node_2_from_node_3 (bool is_cut)
{
    sim_net_cut (s_world.lan.net, 2, 3, is_cut);
    sim_net_cut (s_world.lan.net, 3, 2, is_cut);
}

// Node 3 starts with a clock that is a day ahead, and applies the timer before it reaches node 2.
static void s_restart_ahead_and_apart (void)
{
    s_setup (true);
    s_set_timer_for (TTL_MS);
    few_nodes_pass (&s_world, 1000);
    few_nodes_crash (&s_world, 3);
    s_set_clock (3, DAY_MS);
    s_cut_node_2_from_node_3 (true);
    few_nodes_start (&s_world, 3);
    few_nodes_pass (&s_world, 5000);
}

START_TEST (nodes_compare_clocks_when_they_reach_each_other)
{
    s_restart_ahead_and_apart ();
    s_cut_node_2_from_node_3 (false);
    few_nodes_pass (&s_world, 5000);
    s_hand_over_to_node_3 ();
    s_expect_firing (TTL_MS, 100);
}
END_TEST

START_TEST (a_leader_that_starts_ahead_needs_only_one_voter_to_keep_the_time)
{
    s_restart_ahead_and_apart ();
    s_hand_over_to_node_3 ();
    s_cut_node_2_from_node_3 (false);
    s_expect_firing (TTL_MS, 100);
    ck_assert (few_nodes_logged (&s_world, "2 warn clock: the wall clock of node 3 is"));
}
END_TEST

// Whether a schedule for each second keeps its pace, and its messages have the right time.
static bool s_keeps_time (void)
{
    few_nodes_pass (&s_world, 10000);
    const dtkv_topic_t *topic = dtkv_topics_at (dtkv_store_tree (s_store (2))->topics, 0);
    return llabs ((int64_t) topic->end - (s_now_ms () - s_start_ms) / 1000) <= 1 &&
           llabs ((int64_t) topic->time_ms - s_world.lan.epoch_ms - s_now_ms ()) < 1200;
}

enum { IS_BEHIND = 1, ONE_IS_DOWN = 2, JUMPS_LATER = 4, STARTS_WRONG = 8, WRONG_CLOCKS = 12 };

// The clock of node 3, which leads, is wrong by two hours for a while.
static bool s_survives_wrong_clock (int how)
{
    const int64_t wrong_ms = how & IS_BEHIND ? -7200000 : 7200000;
    s_setup (true);
    s_world.lan.epoch_ms += DAY_MS; // No clock may show a time before 1970.
    s_put_temporary ();
    few_nodes_pass (&s_world, 1000);
    if (how & STARTS_WRONG) {
        few_nodes_crash (&s_world, 3);
        s_set_clock (3, wrong_ms);
        few_nodes_start (&s_world, 3);
        few_nodes_pass (&s_world, 3000);
    }
    s_hand_over_to_node_3 ();
    if (how & ONE_IS_DOWN) {
        few_nodes_crash (&s_world, 1);
    }
    s_set_clock (3, how & JUMPS_LATER ? 0 : wrong_ms);
    s_leader = 3;
    s_set_schedule ("* * * * * *");
    s_set_clock (3, wrong_ms);
    const bool has_kept_time = s_keeps_time ();
    s_set_clock (3, 0);
    return has_kept_time && s_keeps_time ();
}

START_TEST (one_wrong_clock_is_neither_followed_nor_stored)
{
    ck_assert (s_survives_wrong_clock (_i));
}
END_TEST

START_TEST (one_clock_believed_is_found)
{
    dt_planted_bug = DT_PLANTED_ONE_CLOCK_BELIEVED;
    ck_assert (!s_survives_wrong_clock (JUMPS_LATER | _i));
}
END_TEST

// One voter does not hold a timer back. Two do, until their clocks are corrected.
START_TEST (a_timer_waits_only_while_most_clocks_are_behind)
{
    s_setup (true);
    s_world.lan.epoch_ms += DAY_MS; // No clock may show a time before 1970.
    s_set_clock (2, -DAY_MS);
    s_set_clock (3, _i == 0 ? 0 : -DAY_MS);
    s_set_timer_for (TTL_MS);
    const int64_t held_ms = _i == 0 ? 0 : 10000;
    few_nodes_pass (&s_world, TTL_MS + held_ms - 1000);
    s_set_clock (3, 0);
    s_expect_firing (TTL_MS + held_ms - 900, 2000);
}
END_TEST

static uint64_t s_alarm_ms (void)
{
    ck_assert_uint_eq (
        few_nodes_ask (&s_world, (few_request_t){1, GROUP, PROTOCOL_STATUS, {0}, true}), 0);
    static const char name[] = "clock_jump_ms";
    const uint8_t *end = s_world.body.data + s_world.body.bytes;
    const uint8_t *at = memmem (s_world.body.data, s_world.body.bytes, name, strlen (name));
    ck_assert_ptr_nonnull (at);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, at + strlen (name), (size_t) (end - at) - strlen (name));
    return msgpack_cursor_uint (&cursor);
}

START_TEST (a_jump_of_the_wall_clock_raises_an_alarm_and_ends_no_key)
{
    s_setup (true);
    s_put_temporary ();
    s_world.lan.epoch_ms += 1000; // A leap second is no reason.
    few_nodes_pass (&s_world, 5000);
    ck_assert_uint_eq (s_alarm_ms (), 0);
    s_world.lan.epoch_ms += 3600000;
    few_nodes_pass (&s_world, 1100);
    ck_assert (
        few_nodes_logged (&s_world, "1 warn clock: the wall clock has jumped forward by 3600.0"));
    ck_assert_uint_eq ((s_alarm_ms () + 50) / 100, 36000);
    s_expect_late_by (1, 0);
    few_nodes_pass (&s_world, 540000);
    ck_assert_uint_gt (s_alarm_ms (), 0);
    few_nodes_pass (&s_world, 10000);
    ck_assert_uint_eq (s_alarm_ms (), 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_time");
    TCase *tests = tcase_create ("sim_time");
    tcase_add_checked_fixture (tests, NULL, s_teardown);
    tcase_add_loop_test (tests, a_restart_costs_a_quiet_group_only_its_own_length, 0, 12);
    tcase_add_loop_test (tests, a_follower_keeps_the_time_and_stops_it_without_a_leader, 0, 2);
    tcase_add_test (tests, a_candidate_that_was_away_learns_the_time_from_its_voter);
    tcase_add_test (tests, a_sleeping_group_costs_writes_only_while_it_has_a_deadline);
    tcase_add_test (tests, a_node_serves_although_its_file_of_times_fails);
    tcase_add_test (tests, a_timer_for_a_time_of_day_needs_no_writes_and_ignores_an_outage);
    tcase_add_loop_test (tests, a_jump_of_the_wall_clock_moves_a_timer_for_a_time_of_day, 0, 2);
    tcase_add_loop_test (tests, a_schedule_recovers_from_clocks_that_were_far_ahead, 0, 2);
    tcase_add_test (tests, a_jump_of_the_wall_clock_raises_an_alarm_and_ends_no_key);
    tcase_add_loop_test (tests, a_leader_whose_clock_is_ahead_goes_by_most_voters, 0, 2);
    tcase_add_test (tests, nodes_compare_clocks_when_they_reach_each_other);
    tcase_add_test (tests, a_leader_that_starts_ahead_needs_only_one_voter_to_keep_the_time);
    tcase_add_loop_test (tests, one_wrong_clock_is_neither_followed_nor_stored, 0, WRONG_CLOCKS);
    tcase_add_loop_test (tests, one_clock_believed_is_found, 0, 2);
    tcase_add_loop_test (tests, a_timer_waits_only_while_most_clocks_are_behind, 0, 2);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
