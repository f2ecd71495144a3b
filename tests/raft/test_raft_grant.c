// When a leader grants a replica a read lease, and what it owes the replica from then on. The
// replica's side is in test_raft_replica.c.

#include <check.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "tests/raft/one_leader.h"
#include "tests/run_suite.h"

enum {
    LEASE_MS = 400,
    BOUND_MS = LEASE_MS * 1010 / 1000 + 5, // the leader allows for a slow clock, and adds a guard
    LATE_MS = LEADER_HEARTBEAT_MS / 2,     // a replica may keep a write waiting for this long
};

static void s_ask (raft_node_id_t from, bool needs_round)
{
    static uint64_t sequence;
    raft_message_t *message = leader_message (from, RAFT_MESSAGE_READ);
    message->read =
        (raft_read_message_t){.sequence = ++sequence, .no_lease = needs_round, .wants_lease = true};
    leader.read_reply = (raft_read_reply_t){0};
    leader_hear (message);
}

// Whether the answer, which must have come without an error, includes a lease.
static bool s_was_granted (void)
{
    ck_assert_uint_ne (leader.read_reply.sequence, 0);
    ck_assert_int_eq (leader.read_reply.rc, 0);
    return leader.read_reply.lease_ms > 0;
}

static bool s_grants (raft_node_id_t to)
{
    s_ask (to, false);
    return s_was_granted ();
}

static bool s_all_is_committed (void)
{
    return leader_status ().commit == leader_status ().last;
}

// Nodes 3, 4 and 5 can elect another leader as soon as the leader's lease ends. That leader knows
// nothing of node 2's lease and commits writes without it.
START_TEST (replica_cut_off_with_its_leader_gets_no_lease_beyond_the_leaders)
{
    leader_open ((leader_setup_t){.voters = 12345});
    const int64_t lease_ends_ms = leader_status ().lease_until_ns / 1000000;
    ck_assert_int_gt (lease_ends_ms, leader.now_ms + BOUND_MS);
    while (leader.now_ms < lease_ends_ms) {
        ck_assert (s_grants (2) == (leader.now_ms + BOUND_MS <= lease_ends_ms));
        leader_pass (1, 2);
    }
    s_ask (2, false);
    ck_assert_uint_eq (leader.read_reply.lease_ms, 0);
}
END_TEST

START_TEST (no_lease_unless_the_setting_allows_replicas)
{
    leader_open ((leader_setup_t){.voters = 123,
                                  .options.presets = group_settings_one (
                                      GROUP_SETTING_READ_LEASE, _i ? GROUP_READ_LEASE_LEADER : 0)});
    s_ask (2, false);
    leader_ack (23);
    ck_assert (!s_was_granted ());
}
END_TEST

START_TEST (no_lease_from_a_leader_that_stops)
{
    leader_open ((leader_setup_t){.voters = 123});
    s_ask (2, true);
    leader_step ((raft_event_t){.kind = RAFT_EVENT_STOP});
    leader_ack (3);
    ck_assert_int_eq (leader.read_reply.rc, DT_ERR_STOPPING);
    s_ask (2, false);
    ck_assert_int_eq (leader.read_reply.rc, DT_ERR_STOPPING);
    ck_assert_uint_eq (leader.read_reply.lease_ms, 0);
}
END_TEST

START_TEST (no_lease_while_leadership_is_handed_over)
{
    leader_open ((leader_setup_t){.voters = 123});
    leader_propose (0);
    leader_ack (2);
    leader_transfer (3); // waits for node 3 to catch up, so the leader still has its own lease
    ck_assert (!leader.transfer_sent);
    ck_assert (!s_grants (2));
}
END_TEST

START_TEST (no_lease_while_a_configuration_is_uncommitted)
{
    leader_open ((leader_setup_t){.voters = 123});
    ck_assert_int_eq (leader_prepare (123, 4, (raft_change_t){0}), 0);
    ck_assert (!s_grants (2));
    leader_ack (23);
    ck_assert (s_grants (2));
}
END_TEST

// A sole voter that restarts leads again at once, without waiting for leases to end.
START_TEST (no_lease_from_a_sole_voter)
{
    leader_open ((leader_setup_t){.voters = 1, .observers = 2});
    ck_assert (!s_grants (2));
}
END_TEST

START_TEST (no_lease_for_a_node_that_was_removed)
{
    leader_open ((leader_setup_t){.voters = 123, .observers = 4});
    ck_assert_int_eq (leader_prepare (123, 0, (raft_change_t){0}), 0);
    leader_ack (234);
    ck_assert (!s_grants (4));
}
END_TEST

START_TEST (no_lease_for_a_node_under_repair)
{
    leader_open ((leader_setup_t){.voters = 123});
    leader_reply (2, (raft_append_reply_t){.repairing = true});
    ck_assert (!s_grants (2));
}
END_TEST

START_TEST (no_lease_for_a_node_whose_clock_is_off)
{
    leader_open ((leader_setup_t){.voters = 123, .options.clock_window_ms = 1000});
    leader.fast_clock[2] = true;
    leader_pass (3000, 23);
    ck_assert (!s_grants (2));
    ck_assert (s_grants (3));
}
END_TEST

START_TEST (no_lease_for_a_node_whose_state_differs)
{
    leader_open ((leader_setup_t){.voters = 123});
    const raft_state_mark_t mark = {.index = leader_status ().applied, .digest = 7};
    leader_step (
        (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = mark.index, .mark = mark}});
    leader_reply (3, (raft_append_reply_t){.mark = mark});
    leader_reply (2, (raft_append_reply_t){.mark = {.index = mark.index, .digest = 8}});
    ck_assert (!s_grants (2));
    ck_assert (s_grants (3));
}
END_TEST

START_TEST (no_lease_for_a_node_of_an_outdated_version)
{
    leader_open ((leader_setup_t){.voters = 123, .level = DT_LEVEL});
    leader.levels[2] = DT_LEVEL - 1;
    leader_ack (2);
    ck_assert (!s_grants (2));
}
END_TEST

START_TEST (no_lease_for_a_node_that_is_being_probed)
{
    leader_open ((leader_setup_t){.voters = 123});
    leader_step ((raft_event_t){.kind = RAFT_EVENT_PEER_REACHED, .peer_reached = {2, true}});
    ck_assert (!s_grants (2));
}
END_TEST

START_TEST (no_lease_for_a_node_that_lacks_a_committed_entry)
{
    leader_open ((leader_setup_t){.voters = 123});
    leader_propose (0);
    leader_ack (3);
    ck_assert (!s_grants (2));
    leader_ack (2);
    ck_assert (s_grants (2));
}
END_TEST

START_TEST (lease_names_what_was_committed_while_the_question_waited) // [RL-2]
{
    leader_open ((leader_setup_t){.voters = 123});
    const uint64_t round = leader.round;
    s_ask (2, true);
    leader_propose (0);
    leader_reply (2, (raft_append_reply_t){.round = round});
    ck_assert (s_all_is_committed ());
    leader_ack (3);
    ck_assert (s_was_granted ());
    ck_assert_uint_eq (leader.read_reply.index, leader_status ().commit);
}
END_TEST

enum { VOTER, OBSERVER, REMOVED, HOLDERS };

START_TEST (writes_wait_for_a_silent_holder_until_its_lease_has_surely_ended)
{
    leader_open (_i == VOTER ? (leader_setup_t){.voters = 1234}
                             : (leader_setup_t){.voters = 123, .observers = 4});
    ck_assert (s_grants (4));
    ck_assert_uint_eq (leader.read_reply.lease_ms, LEASE_MS);
    ck_assert_int_eq (
        _i == REMOVED ? leader_prepare (123, 0, (raft_change_t){0}) : leader_propose (0), 0);
    leader_pass (BOUND_MS - 1, 23);
    ck_assert (!s_all_is_committed ());
    ck_assert_int_eq (effects.next_deadline_ns, (leader.now_ms + 1) * 1000000);
    leader_pass (1, 23);
    ck_assert (s_all_is_committed ());
}
END_TEST

START_TEST (write_waits_for_every_holder)
{
    leader_open ((leader_setup_t){.voters = 123, .observers = 45});
    ck_assert (s_grants (4));
    ck_assert (s_grants (5));
    const raft_index_t commit = leader_status ().commit;
    leader_propose (0);
    leader_ack (_i ? 4 : 5);
    leader_propose (0);
    leader_ack (23);
    ck_assert_uint_eq (leader_status ().commit, commit);
    leader_ack (45);
    ck_assert (s_all_is_committed ());
}
END_TEST

START_TEST (holder_that_is_ahead_commits_nothing_without_a_quorum)
{
    leader_open ((leader_setup_t){.voters = 12345});
    ck_assert (s_grants (2));
    leader_propose (0);
    leader_ack (2);
    ck_assert (!s_all_is_committed ());
}
END_TEST

START_TEST (lease_is_revoked_only_by_an_answer_to_the_round_that_revokes_it) // [RL-6]
{
    leader_open ((leader_setup_t){.voters = 123});
    ck_assert (s_grants (2));
    const raft_append_reply_t before = {.round = leader.round, .match = leader_status ().last};
    leader_propose (0);
    leader_ack (3);
    leader_reply (2, before);
    ck_assert (!s_all_is_committed ());
    leader_pass (LATE_MS, 3);
    ck_assert (leader.revoked[2]);
    leader_reply (2, before);
    ck_assert (!s_all_is_committed ());
    leader_reply (2, (raft_append_reply_t){.match = before.match});
    ck_assert (s_all_is_committed ());
}
END_TEST

// The answer to the revocation would end the new lease at the leader, but not at the replica.
START_TEST (no_lease_while_a_revocation_is_unanswered)
{
    leader_open ((leader_setup_t){.voters = 123});
    ck_assert (s_grants (2));
    const uint64_t round = leader.round;
    leader_step ((raft_event_t){
        .kind = RAFT_EVENT_TRANSFER,
        .transfer = {.target = 3, .deadline_ns = (leader.now_ms + 1) * 1000000},
    });
    leader_pass (1, 3);
    ck_assert_uint_eq (leader_status ().transfer_to, 0);
    ck_assert_uint_gt (leader.round, round);
    ck_assert (!s_grants (2));
    leader_ack (2);
    ck_assert (s_grants (2));
}
END_TEST

START_TEST (replica_that_was_late_gets_no_lease_until_it_has_a_write_in_time)
{
    leader_open ((leader_setup_t){.voters = 123});
    ck_assert (s_grants (2));
    leader_propose (0);
    leader_ack (3);
    leader_pass (LATE_MS, 3);
    leader_ack (2);
    ck_assert (!s_grants (2));
    leader_propose (0);
    leader_ack (23);
    ck_assert (s_grants (2));
}
END_TEST

START_TEST (leadership_is_handed_over_when_the_last_lease_has_ended) // [RL-9]
{
    leader_open ((leader_setup_t){.voters = 12345});
    ck_assert (s_grants (_i ? 3 : 4));
    leader_pass (10, 2345);
    ck_assert (s_grants (_i ? 4 : 3));
    leader_transfer (2);
    ck_assert (leader.revoked[3] && leader.revoked[4]);
    leader_pass (BOUND_MS - 1, 25);
    ck_assert (!leader.transfer_sent);
    leader_pass (1, 25);
    ck_assert (leader.transfer_sent);
}
END_TEST

static bool s_would_vote (void)
{
    raft_message_t *message = leader_message (3, RAFT_MESSAGE_VOTE);
    message->term = LEADER_TERM + 1;
    message->vote = (raft_vote_t){.campaign_term = LEADER_TERM + 2,
                                  .last_index = leader_status ().last,
                                  .last_term = LEADER_TERM,
                                  .pre = true};
    leader_hear (message);
    return leader.vote_granted;
}

START_TEST (deposed_leader_does_not_vote_while_a_lease_lasts) // [RL-5]
{
    leader_open ((leader_setup_t){.voters = 123});
    ck_assert (s_grants (2));
    raft_message_t *message = leader_message (3, RAFT_MESSAGE_APPEND_REPLY);
    message->term = LEADER_TERM + 1;
    leader_hear (message);
    ck_assert_int_eq (leader_status ().role, RAFT_FOLLOWER);
    leader_pass (BOUND_MS - 1, 0);
    ck_assert (!s_would_vote ());
    leader_pass (1, 0);
    ck_assert (s_would_vote ());
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_grant");
    TCase *tests = tcase_create ("grant");
    tcase_add_checked_fixture (tests, NULL, one_core_end);
    tcase_add_test (tests, replica_cut_off_with_its_leader_gets_no_lease_beyond_the_leaders);
    tcase_add_loop_test (tests, no_lease_unless_the_setting_allows_replicas, 0, 2);
    tcase_add_test (tests, no_lease_from_a_leader_that_stops);
    tcase_add_test (tests, no_lease_while_leadership_is_handed_over);
    tcase_add_test (tests, no_lease_while_a_configuration_is_uncommitted);
    tcase_add_test (tests, no_lease_from_a_sole_voter);
    tcase_add_test (tests, no_lease_for_a_node_that_was_removed);
    tcase_add_test (tests, no_lease_for_a_node_under_repair);
    tcase_add_test (tests, no_lease_for_a_node_whose_clock_is_off);
    tcase_add_test (tests, no_lease_for_a_node_whose_state_differs);
    tcase_add_test (tests, no_lease_for_a_node_of_an_outdated_version);
    tcase_add_test (tests, no_lease_for_a_node_that_is_being_probed);
    tcase_add_test (tests, no_lease_for_a_node_that_lacks_a_committed_entry);
    tcase_add_test (tests, lease_names_what_was_committed_while_the_question_waited);
    tcase_add_loop_test (tests, writes_wait_for_a_silent_holder_until_its_lease_has_surely_ended, 0,
                         HOLDERS);
    tcase_add_loop_test (tests, write_waits_for_every_holder, 0, 2);
    tcase_add_test (tests, holder_that_is_ahead_commits_nothing_without_a_quorum);
    tcase_add_test (tests, lease_is_revoked_only_by_an_answer_to_the_round_that_revokes_it);
    tcase_add_test (tests, no_lease_while_a_revocation_is_unanswered);
    tcase_add_test (tests, replica_that_was_late_gets_no_lease_until_it_has_a_write_in_time);
    tcase_add_loop_test (tests, leadership_is_handed_over_when_the_last_lease_has_ended, 0, 2);
    tcase_add_test (tests, deposed_leader_does_not_vote_while_a_lease_lasts);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
