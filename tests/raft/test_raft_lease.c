// What the answers of a quorum allow a leader: to answer reads by itself, and to stay the leader.

#include <check.h>

#include "tests/raft/one_leader.h"
#include "tests/run_suite.h"

// The leader allows for a fast clock at its peers, and subtracts a guard.
enum { LEASE_MS = LEADER_TIMEOUT_MS * 990 / 1000 - 5 };

// Whether a read is answered in the step in which it arrives.
static bool s_reads (raft_read_mode_t mode)
{
    uint32_t before = leader.reads_served;
    leader_step ((raft_event_t){.kind = RAFT_EVENT_READ,
                                .read = {.mode = mode, .deadline_ns = RAFT_NEVER_NS}});
    return leader.reads_served > before;
}

static int64_t s_lease_ns (void)
{
    return leader_status ().lease_until_ns;
}

static bool s_leads (void)
{
    return leader_status ().role == RAFT_LEADER;
}

START_TEST (lease_needs_a_majority_of_the_voters)
{
    leader_elect ((leader_setup_t){.voters = 12345, .observers = 67});
    ck_assert_int_eq (s_lease_ns (), INT64_MIN);
    leader_ack (267);
    ck_assert_int_eq (s_lease_ns (), INT64_MIN);
    leader_ack (3);
    ck_assert_int_eq (s_lease_ns (), (leader.round_ms + LEASE_MS) * 1000000);
}
END_TEST

START_TEST (lease_needs_both_majorities_during_a_change)
{
    leader_open ((leader_setup_t){.voters = 123, .observers = 45});
    ck_assert_int_eq (leader_prepare (145, 0, (raft_change_t){0}), 0);
    const int64_t until_ns = s_lease_ns ();
    leader_pass (LEADER_HEARTBEAT_MS, 23);
    ck_assert_int_eq (s_lease_ns (), until_ns);
    leader_ack (4);
    ck_assert_int_gt (s_lease_ns (), until_ns);
}
END_TEST

START_TEST (lease_counts_from_the_start_of_the_confirmed_round)
{
    leader_open ((leader_setup_t){.voters = 123});
    leader_pass (LEADER_HEARTBEAT_MS, 0);
    const uint64_t round = leader.round;
    const int64_t ends_ms = leader.round_ms + LEASE_MS;
    leader_pass (350, 0);
    leader_reply (2, (raft_append_reply_t){.round = round});
    leader_pass (ends_ms - 1 - leader.now_ms, 0);
    ck_assert (s_reads (RAFT_READ_LINEARIZABLE));
    leader_pass (1, 0);
    ck_assert (s_leads ());
    ck_assert (!s_reads (RAFT_READ_LINEARIZABLE));
}
END_TEST

// The start times of rounds are kept in a ring, which fast heartbeats overwrite within one lease.
START_TEST (round_whose_start_is_forgotten_supports_no_lease)
{
    leader_open ((leader_setup_t){.voters = 123, .options.heartbeat_ms = 5});
    const int64_t until_ns = s_lease_ns ();
    for (int i = 0; i < 150; i++) {
        leader_pass (5, 0);
        ck_assert_int_le (s_lease_ns (), until_ns);
    }
}
END_TEST

START_TEST (answer_to_a_round_that_has_not_begun_confirms_nothing)
{
    leader_elect ((leader_setup_t){.voters = 123});
    leader_reply (2, (raft_append_reply_t){.round = leader.round + 1});
    ck_assert_int_eq (s_lease_ns (), INT64_MIN);
}
END_TEST

START_TEST (no_lease_if_the_setting_forbids_it)
{
    leader_open ((leader_setup_t){
        .voters = 123, .options.presets = group_settings_one (GROUP_SETTING_READ_LEASE, 0)});
    ck_assert (!s_reads (RAFT_READ_LINEARIZABLE));
}
END_TEST

START_TEST (lease_does_not_rest_on_a_clock_that_is_off) // [LEASE-5]
{
    leader_open ((leader_setup_t){.voters = 123, .options.clock_window_ms = 1000});
    leader.fast_clock[2] = true;
    leader_pass (3000, 23);
    ck_assert (!leader_status ().clocks_off);
    const int64_t until_ns = s_lease_ns ();
    leader_pass (300, 2);
    ck_assert_int_eq (s_lease_ns (), until_ns);
    leader.fast_clock[3] = true;
    leader_pass (3000, 23);
    ck_assert (leader_status ().clocks_off);
    ck_assert (!s_reads (RAFT_READ_LINEARIZABLE));
}
END_TEST

START_TEST (leader_has_no_lease_while_asleep_nor_before_a_new_round_is_confirmed)
{
    leader_open ((leader_setup_t){
        .voters = 123, .options.presets = group_settings_one (GROUP_SETTING_SLEEP_AFTER, 200)});
    const raft_append_reply_t sleeps = {.asleep = true, .applied = leader_status ().last};
    for (int i = 0; i < 50 && !leader_status ().asleep; i++) {
        leader_pass (LEADER_HEARTBEAT_MS, 0);
        leader_reply (2, sleeps);
        leader_reply (3, sleeps);
    }
    ck_assert (leader_status ().asleep);
    ck_assert_int_eq (s_lease_ns (), INT64_MIN);
    ck_assert (!s_reads (RAFT_READ_LINEARIZABLE));
    leader_ack (2);
    ck_assert_uint_eq (leader.reads_served, 1);
}
END_TEST

START_TEST (lease_lasts_no_longer_than_a_quorum_has_promised) // [LEASE-7]
{
    leader_open ((leader_setup_t){.voters = 123});
    leader_pass (2000, 23);
    leader_pass (LEADER_TIMEOUT_MS / 2, 0);
    leader_reply (2, (raft_append_reply_t){.promise_ms = 50});
    leader_reply (3, (raft_append_reply_t){.promise_ms = 50});
    leader_pass (50, 0);
    ck_assert (!s_reads (RAFT_READ_LINEARIZABLE));
    leader_reply (2, (raft_append_reply_t){.promise_ms = 500});
    leader_pass (300, 0);
    ck_assert (s_reads (RAFT_READ_LINEARIZABLE));
}
END_TEST

START_TEST (read_without_a_lease_needs_a_majority_of_the_voters)
{
    leader_open ((leader_setup_t){.voters = 12345, .observers = 6});
    ck_assert (!s_reads (RAFT_READ_INDEX));
    leader_ack (26);
    ck_assert_uint_eq (leader.reads_served, 0);
    leader_ack (3);
    ck_assert_uint_eq (leader.reads_served, 1);
}
END_TEST

START_TEST (leader_steps_down_after_a_timeout_without_a_majority) // [RAFT-8]
{
    leader_open ((leader_setup_t){.voters = 12345, .observers = 6});
    leader_pass (3000, 23);
    leader_pass (LEADER_TIMEOUT_MS - 1, 26);
    ck_assert (s_leads ());
    leader_pass (1, 26);
    ck_assert (!s_leads ());
    ck_assert_int_eq (s_lease_ns (), INT64_MIN);
}
END_TEST

START_TEST (peers_whose_disks_stall_do_not_keep_a_leader) // [LEASE-6]
{
    leader_open ((leader_setup_t){.voters = 12345}); // 3, 4 and 5 might do better
    for (int ms = 0; ms < LEADER_TIMEOUT_MS; ms += LEADER_HEARTBEAT_MS) {
        leader_reply (2, (raft_append_reply_t){.stalled = true});
        leader_pass (LEADER_HEARTBEAT_MS, 3);
    }
    ck_assert (!s_leads ());
}
END_TEST

START_TEST (leader_whose_write_hangs_steps_down) // [LEASE-6]
{
    leader_open ((leader_setup_t){.voters = 123});
    leader.disk_hangs = true;
    leader_propose (0);
    leader_pass (LEADER_TIMEOUT_MS - 1, 23);
    ck_assert (!leader.transfer_sent);
    leader_pass (1, 23);
    leader_ack (23);
    ck_assert (leader.transfer_sent);
    leader_pass (LEADER_TIMEOUT_MS, 23); // nobody takes over
    ck_assert (!s_leads ());
}
END_TEST

START_TEST (leader_that_is_told_of_a_stall_steps_down) // [LEASE-6]
{
    leader_open ((leader_setup_t){.voters = 123});
    leader_step ((raft_event_t){.kind = RAFT_EVENT_DISK_STALLED, .disk_stalled.on = true});
    leader_pass ((int64_t) 2 * LEADER_TIMEOUT_MS, 2); // 3 is silent
    ck_assert (!s_leads ());
}
END_TEST

START_TEST (idle_leader_notices_a_dead_disk) // [LEASE-6]
{
    leader_open ((leader_setup_t){.voters = 123});
    leader.disk_hangs = _i;
    leader_pass ((int64_t) 12 * LEADER_TIMEOUT_MS, 23);
    ck_assert (leader.transfer_sent == leader.disk_hangs);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_lease");
    TCase *tests = tcase_create ("lease");
    tcase_add_checked_fixture (tests, NULL, one_core_end);
    tcase_add_test (tests, lease_needs_a_majority_of_the_voters);
    tcase_add_test (tests, lease_needs_both_majorities_during_a_change);
    tcase_add_test (tests, lease_counts_from_the_start_of_the_confirmed_round);
    tcase_add_test (tests, round_whose_start_is_forgotten_supports_no_lease);
    tcase_add_test (tests, answer_to_a_round_that_has_not_begun_confirms_nothing);
    tcase_add_test (tests, no_lease_if_the_setting_forbids_it);
    tcase_add_test (tests, lease_does_not_rest_on_a_clock_that_is_off);
    tcase_add_test (tests, leader_has_no_lease_while_asleep_nor_before_a_new_round_is_confirmed);
    tcase_add_test (tests, lease_lasts_no_longer_than_a_quorum_has_promised);
    tcase_add_test (tests, read_without_a_lease_needs_a_majority_of_the_voters);
    tcase_add_test (tests, leader_steps_down_after_a_timeout_without_a_majority);
    tcase_add_test (tests, peers_whose_disks_stall_do_not_keep_a_leader);
    tcase_add_test (tests, leader_whose_write_hangs_steps_down);
    tcase_add_test (tests, leader_that_is_told_of_a_stall_steps_down);
    tcase_add_loop_test (tests, idle_leader_notices_a_dead_disk, 0, 2);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
