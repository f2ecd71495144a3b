// When an observer may be made a successor, and when it takes its place.

#include <check.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "tests/raft/one_leader.h"
#include "tests/raft/raft_print.h"
#include "tests/run_suite.h"

static const raft_change_t s_patient = {.patient = true, .auto_commit = true};

static bool s_members_are (leader_nodes_t voters, leader_nodes_t observers)
{
    const raft_config_t *config = leader_config ();
    const raft_node_list_t expected[] = {leader_list (voters), leader_list (observers)};
    return !raft_config_is_joint (config) && raft_node_list_equal (&config->voters, &expected[0]) &&
           raft_node_list_equal (&config->observers, &expected[1]);
}

static raft_node_id_t s_succeeds (raft_node_id_t id)
{
    return raft_config_node (leader_config (), id)->succeeds;
}

// A new node answers with a nearly empty log, and these voters commit the entry that records its
// data directory. While that entry is pending, it would hide a promotion that comes too early.
static void s_introduce (raft_node_id_t id, leader_nodes_t voters)
{
    leader_reply (id, (raft_append_reply_t){.match = 1});
    leader_ack (voters);
    ck_assert_uint_ne (raft_config_node (leader_config (), id)->directory_id, 0);
    ck_assert_uint_eq (leader_status ().commit, leader_status ().last);
}

// Voters 1, 2 and 3. Node 4, which has just arrived, is to take the place of node 3.
static void s_open_replacement (void)
{
    leader_open ((leader_setup_t){.voters = 123, .options.catch_up_entries = 2});
    ck_assert_int_eq (leader_prepare (124, 0, s_patient), 0);
    leader_ack (23);
    s_introduce (4, 23);
    ck_assert (s_members_are (123, 4));
    ck_assert_uint_eq (s_succeeds (4), 3);
    ck_assert_uint_eq (leader_config ()->level, DT_LEVEL_SUCCESSORS);
}

// Once node 4 answers properly, it votes in place of node 3.
static void s_finish_replacement (void)
{
    ck_assert (s_members_are (123, 4));
    leader_pass (LEADER_HEARTBEAT_MS, 24);
    ck_assert (raft_config_is_joint (leader_config ()));
    leader_ack (24);
    ck_assert (s_members_are (124, 0));
}

START_TEST (successor_that_makes_no_progress_is_not_promoted)
{
    s_open_replacement ();
    leader_pass (5000, 23);
    s_finish_replacement ();
}
END_TEST

START_TEST (successor_is_not_promoted_before_it_has_the_configuration)
{
    s_open_replacement ();
    leader_reply (4, (raft_append_reply_t){.match = leader_status ().config_index - 1});
    s_finish_replacement ();
}
END_TEST

START_TEST (node_that_has_just_left_can_be_added_again)
{
    leader_open ((leader_setup_t){.voters = 123});
    ck_assert_int_eq (leader_prepare (12, 0, s_patient), 0);
    leader_ack (23);
    leader_ack (23);
    ck_assert (s_members_are (12, 0));
    ck_assert_int_eq (leader_prepare (123, 0, s_patient), 0);
    ck_assert (s_members_are (12, 3));
}
END_TEST

START_TEST (successor_is_not_promoted_while_it_lags)
{
    s_open_replacement ();
    for (int i = 0; i < 5; i++) {
        leader_propose (0);
    }
    leader_ack (23);
    const raft_index_t last = leader_status ().last;
    leader_reply (4, (raft_append_reply_t){.match = last - 3});
    ck_assert (s_members_are (123, 4));
    leader_reply (4, (raft_append_reply_t){.match = last - 2});
    ck_assert (raft_config_is_joint (leader_config ()));
}
END_TEST

START_TEST (observer_that_lacks_a_few_large_entries_is_not_ready)
{
    leader_open ((leader_setup_t){.voters = 123, .observers = 4});
    for (int i = 0; i < 10; i++) {
        leader_step ((raft_event_t){.kind = RAFT_EVENT_PROPOSE,
                                    .propose.batch = raft_print_batch (1, 1 << 19)});
    }
    leader_ack (23);
    const raft_change_t if_ready = {.needs_ready = true, .auto_commit = true};
    ck_assert_int_eq (leader_prepare (1234, 0, _i ? s_patient : if_ready),
                      _i ? 0 : DT_ERR_NOT_CAUGHT_UP);
    ck_assert (s_members_are (123, 4));
    leader_ack (234);
    ck_assert (_i || leader_prepare (1234, 0, if_ready) == 0);
    ck_assert (raft_config_is_joint (leader_config ()));
}
END_TEST

START_TEST (leader_commits_its_entries_before_it_hands_over)
{
    leader_open ((leader_setup_t){.voters = 12345});
    leader_propose (0);
    leader_transfer (2);
    leader_ack (2);
    ck_assert (!leader.transfer_sent);
    leader_ack (3);
    ck_assert (leader.transfer_sent);
}
END_TEST

START_TEST (successor_is_not_promoted_while_it_is_repaired)
{
    s_open_replacement ();
    leader_reply (4, (raft_append_reply_t){.repairing = true});
    s_finish_replacement ();
}
END_TEST

START_TEST (successor_of_an_outdated_version_is_not_promoted)
{
    s_open_replacement ();
    leader.levels[4] = DT_LEVEL_SUCCESSORS - 1;
    leader_ack (4);
    leader.levels[4] = DT_LEVEL;
    s_finish_replacement ();
}
END_TEST

// Node 4 catches up while another configuration waits for its commit, and then falls silent.
START_TEST (successor_is_not_promoted_during_another_change_nor_after_it_fell_silent)
{
    s_open_replacement ();
    const raft_append_reply_t behind = {.match = leader_status ().last};
    leader_change ((raft_change_t){.kind = RAFT_CHANGE_SET, .level = DT_LEVEL});
    leader_ack (4);
    for (int ms = 0; ms < LEADER_TIMEOUT_MS; ms += LEADER_HEARTBEAT_MS) {
        leader_pass (LEADER_HEARTBEAT_MS, 0);
        leader_reply (2, behind);
        ck_assert (s_members_are (123, 4));
    }
    leader_ack (23);
    ck_assert_uint_eq (leader_status ().commit, leader_status ().last);
    s_finish_replacement ();
}
END_TEST

// The new voters would be 1, 2, 3, 4 and 6, of which only two answer.
START_TEST (successor_is_not_promoted_without_a_live_majority_of_the_new_voters)
{
    leader_open ((leader_setup_t){.voters = 12345});
    ck_assert_int_eq (leader_prepare (12346, 0, s_patient), 0);
    leader_pass (LEADER_TIMEOUT_MS, 25);
    s_introduce (6, 25);
    leader_reply (2, (raft_append_reply_t){.repairing = true});
    leader_ack (6);
    ck_assert (s_members_are (12345, 6));
    leader_ack (3);
    ck_assert (raft_config_is_joint (leader_config ()));
}
END_TEST

START_TEST (additional_voter_is_promoted_by_a_joint_configuration)
{
    leader_open ((leader_setup_t){.voters = 123, .observers = 5});
    ck_assert_int_eq (leader_prepare (1234, 5, s_patient), 0);
    leader_ack (23);
    s_introduce (4, 235); // a plain observer that has caught up is not promoted
    ck_assert (s_members_are (123, 45));
    leader_ack (4);
    ck_assert (raft_config_is_joint (leader_config ()));
    ck_assert_uint_eq (leader_config ()->voters.count, 3);
    leader_ack (234);
    ck_assert (s_members_are (1234, 5));
}
END_TEST

START_TEST (next_leader_continues_a_succession)
{
    leader_elect ((leader_setup_t){
        .voters = 123, .observers = 4, .level = DT_LEVEL, .successor = 4, .succeeds = 3});
    leader_ack (4); // the leader has not committed an entry of its term yet
    s_finish_replacement ();
}
END_TEST

START_TEST (aborted_successor_stays_an_observer)
{
    s_open_replacement ();
    ck_assert_int_eq (leader_change ((raft_change_t){.kind = RAFT_CHANGE_ABORT}), 0);
    leader_pass (300, 234);
    ck_assert (s_members_are (123, 4));
}
END_TEST

static void s_open_observer_replacement (void)
{
    leader_open ((leader_setup_t){.voters = 123, .observers = 4});
    ck_assert_int_eq (leader_prepare (123, 45, (raft_change_t){.successor = 5, .succeeds = 4}), 0);
    leader_pass (300, 234);
    ck_assert (s_members_are (123, 45));
    ck_assert_uint_eq (leader_config ()->level, DT_LEVEL_SUCCESSORS);
}

START_TEST (successor_of_an_observer_gets_no_vote)
{
    s_open_observer_replacement ();
    leader_pass (300, 235);
    ck_assert (s_members_are (123, 5));
}
END_TEST

START_TEST (successor_of_a_removed_observer_gets_no_vote)
{
    s_open_observer_replacement ();
    ck_assert_int_eq (leader_prepare (123, 5, (raft_change_t){0}), 0);
    leader_pass (300, 235);
    ck_assert (s_members_are (123, 5));
}
END_TEST

START_TEST (successor_of_a_removed_voter_still_becomes_a_voter)
{
    s_open_replacement ();
    ck_assert_int_eq (leader_prepare (12, 4, (raft_change_t){.auto_commit = true}), 0);
    leader_pass (300, 2);
    ck_assert (s_members_are (12, 4));
    leader_pass (300, 24);
    ck_assert (s_members_are (124, 0));
}
END_TEST

// Each would be carried out only in part: two new voters, two that leave, a change of observers.
static const leader_nodes_t s_too_much[][2] = {{12345, 6}, {1245, 6}, {145, 6}, {14, 6}, {124, 0}};
enum { TOO_MUCH = sizeof s_too_much / sizeof *s_too_much };

START_TEST (change_that_is_more_than_one_succession_is_refused)
{
    leader_open ((leader_setup_t){.voters = 123, .observers = 6});
    ck_assert_int_eq (leader_prepare (s_too_much[_i][0], s_too_much[_i][1], s_patient),
                      DT_ERR_NOT_CAUGHT_UP);
    ck_assert (s_members_are (123, 6));
}
END_TEST

// Successors that make no sense: of itself, of a voter, and a voter as the successor.
static const raft_node_id_t s_bad_plans[][2] = {{5, 5}, {5, 3}, {3, 4}};
enum { BAD_PLANS = sizeof s_bad_plans / sizeof *s_bad_plans };

START_TEST (plan_for_observers_changes_no_vote)
{
    leader_open ((leader_setup_t){.voters = 123, .observers = 4});
    leader_prepare (
        123, 45, (raft_change_t){.successor = s_bad_plans[_i][0], .succeeds = s_bad_plans[_i][1]});
    leader_pass (300, 2345);
    ck_assert (s_members_are (123, 45));
}
END_TEST

START_TEST (succession_does_not_raise_a_level_that_is_too_low)
{
    leader_elect ((leader_setup_t){.voters = 123, .options.level_min = DT_LEVEL_MIN});
    leader.levels[2] = leader.levels[3] = DT_LEVEL_FIRST;
    leader_pass (3000, 23);
    ck_assert_int_eq (leader_prepare (124, 0, s_patient), DT_ERR_NOT_CAUGHT_UP);
    ck_assert_uint_eq (leader_status ().level, DT_LEVEL_FIRST);
}
END_TEST

START_TEST (silent_member_does_not_hinder_a_succession_once_the_level_is_in_force)
{
    leader_elect ((leader_setup_t){.voters = 123, .level = DT_LEVEL});
    leader_ack (2);
    ck_assert_int_eq (leader_prepare (1234, 0, s_patient), 0);
    ck_assert_uint_eq (s_succeeds (4), 4);
}
END_TEST

START_TEST (observer_that_has_caught_up_needs_no_succession)
{
    leader_open ((leader_setup_t){.voters = 123, .observers = 4});
    ck_assert_int_eq (leader_prepare (1234, 0, s_patient), 0);
    ck_assert (raft_config_is_joint (leader_config ()));
    ck_assert_uint_eq (leader_status ().level, DT_LEVEL_FIRST);
}
END_TEST

START_TEST (successor_of_a_voter_is_not_given_another_place)
{
    s_open_replacement ();
    ck_assert_int_eq (leader_prepare (123, 45, (raft_change_t){.successor = 4, .succeeds = 5}), 0);
    ck_assert_uint_eq (s_succeeds (4), 3);
}
END_TEST

START_TEST (silent_voter_can_be_replaced)
{
    leader_elect ((leader_setup_t){.voters = 123});
    leader_ack (2);
    ck_assert_int_eq (leader_prepare (124, 0, s_patient), 0);
    leader_ack (2);
    s_introduce (4, 2);
    s_finish_replacement ();
}
END_TEST

static void s_assert_refused (int refusal, int expected, raft_index_t last)
{
    ck_assert_int_eq (refusal, expected);
    ck_assert_uint_eq (leader_status ().last, last);
}

START_TEST (only_one_change_is_under_way_at_a_time)
{
    const raft_change_t forced = {.force = true};
    leader_elect ((leader_setup_t){.voters = 123, .observers = 4});
    raft_index_t last = leader_status ().last;
    s_assert_refused (leader_prepare (124, 0, forced), DT_ERR_NOT_READY, last);
    leader_ack (234);
    ck_assert_int_eq (leader_prepare (124, 0, forced), 0);
    const raft_index_t joint = last = leader_status ().last;
    const raft_change_t commit = {.kind = RAFT_CHANGE_COMMIT, .joint_index = joint};
    s_assert_refused (leader_change (commit), DT_ERR_CHANGE_BUSY, last);
    leader_ack (234);
    s_assert_refused (leader_prepare (134, 0, forced), DT_ERR_CHANGE_BUSY, last);
    s_assert_refused (leader_change ((raft_change_t){.kind = RAFT_CHANGE_SET}), DT_ERR_CHANGE_BUSY,
                      last);
    const raft_change_t other = {.kind = RAFT_CHANGE_COMMIT, .joint_index = joint - 1};
    s_assert_refused (leader_change (other), DT_ERR_BAD_CHANGE, last);
    ck_assert_int_eq (leader_change (commit), 0);
    leader_ack (24);
    ck_assert (s_members_are (124, 0));
    last = leader_status ().last;
    s_assert_refused (leader_prepare (0, 124, forced), DT_ERR_BAD_CHANGE, last);
}
END_TEST

START_TEST (leader_that_hands_over_takes_neither_writes_nor_changes)
{
    leader_open ((leader_setup_t){.voters = 123});
    leader_transfer (2);
    const raft_index_t last = leader_status ().last;
    s_assert_refused (leader_propose (0), DT_ERR_NOT_READY, last);
    s_assert_refused (leader_prepare (123, 4, (raft_change_t){0}), DT_ERR_NOT_READY, last);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_succession");
    TCase *tests = tcase_create ("succession");
    tcase_add_checked_fixture (tests, NULL, one_core_end);
    tcase_add_test (tests, successor_that_makes_no_progress_is_not_promoted);
    tcase_add_test (tests, node_that_has_just_left_can_be_added_again);
    tcase_add_test (tests, successor_is_not_promoted_before_it_has_the_configuration);
    tcase_add_test (tests, successor_is_not_promoted_while_it_lags);
    tcase_add_test (tests, successor_is_not_promoted_while_it_is_repaired);
    tcase_add_test (tests, successor_of_an_outdated_version_is_not_promoted);
    tcase_add_test (tests,
                    successor_is_not_promoted_during_another_change_nor_after_it_fell_silent);
    tcase_add_test (tests, successor_is_not_promoted_without_a_live_majority_of_the_new_voters);
    tcase_add_test (tests, additional_voter_is_promoted_by_a_joint_configuration);
    tcase_add_test (tests, next_leader_continues_a_succession);
    tcase_add_test (tests, aborted_successor_stays_an_observer);
    tcase_add_test (tests, successor_of_an_observer_gets_no_vote);
    tcase_add_test (tests, successor_of_a_removed_observer_gets_no_vote);
    tcase_add_test (tests, successor_of_a_removed_voter_still_becomes_a_voter);
    tcase_add_loop_test (tests, change_that_is_more_than_one_succession_is_refused, 0, TOO_MUCH);
    tcase_add_loop_test (tests, plan_for_observers_changes_no_vote, 0, BAD_PLANS);
    tcase_add_test (tests, succession_does_not_raise_a_level_that_is_too_low);
    tcase_add_test (tests, silent_member_does_not_hinder_a_succession_once_the_level_is_in_force);
    tcase_add_test (tests, observer_that_has_caught_up_needs_no_succession);
    tcase_add_test (tests, successor_of_a_voter_is_not_given_another_place);
    tcase_add_test (tests, silent_voter_can_be_replaced);
    tcase_add_test (tests, only_one_change_is_under_way_at_a_time);
    tcase_add_test (tests, leader_that_hands_over_takes_neither_writes_nor_changes);
    tcase_add_loop_test (tests, observer_that_lacks_a_few_large_entries_is_not_ready, 0, 2);
    tcase_add_test (tests, leader_commits_its_entries_before_it_hands_over);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
