#include <check.h>

#include "tests/raft/one_leader.h"
#include "tests/run_suite.h"

// Nodes 2 and 3 store all entries, and only `applies` applies them.
static void s_pass (int64_t ms, raft_node_id_t applies)
{
    for (; ms > 0; ms -= LEADER_HEARTBEAT_MS) {
        leader.now_ms += LEADER_HEARTBEAT_MS;
        leader_step ((raft_event_t){.kind = RAFT_EVENT_TICK});
        for (raft_node_id_t id = 2; id <= 3; id++) {
            leader_reply (
                id, (raft_append_reply_t){.applied = id == applies ? leader_status ().commit : 1});
        }
    }
}

static void s_open_stalled (leader_setup_t setup)
{
    leader_open (setup);
    raft_core_set_machine_stalled (core, true);
}

START_TEST (leader_hands_over_to_a_voter_that_applies)
{
    s_open_stalled ((leader_setup_t){.voters = 123});
    s_pass (2500, _i);
    ck_assert_uint_eq (leader_status ().transfer_to, _i);
    ck_assert (leader.transfer_sent);
}
END_TEST

START_TEST (leader_tries_again_if_that_voter_stalls_too)
{
    s_open_stalled ((leader_setup_t){.voters = 123});
    s_pass (2500, 2);
    s_pass (2700, 3);
    ck_assert_uint_eq (leader_status ().transfer_to, 3);
}
END_TEST

START_TEST (command_that_is_slow_everywhere_changes_no_leader)
{
    s_open_stalled ((leader_setup_t){.voters = 123});
    const raft_index_t last = leader_status ().last;
    s_pass (60000, 0);
    s_pass (30000, 2); // One replica is faster.
    raft_core_set_machine_stalled (core, false);
    s_pass (60000, 2);
    ck_assert (!leader.transfer_sent);
    ck_assert_int_eq (leader_status ().role, RAFT_LEADER);
    ck_assert_uint_eq (leader_status ().last, last + 1);
}
END_TEST

START_TEST (sole_voter_goes_on)
{
    s_open_stalled ((leader_setup_t){.voters = 1, .observers = 23});
    s_pass (60000, 2);
    ck_assert (!leader.transfer_sent);
    ck_assert_int_eq (leader_propose (0), 0);
}
END_TEST

static bool s_campaigns_after (int64_t ms)
{
    leader.now_ms += ms;
    one_core_step_at (leader.now_ms, (raft_event_t){.kind = RAFT_EVENT_TICK});
    const raft_effect_t *sent = one_core_find (RAFT_EFFECT_SEND);
    return sent && sent->message->kind == RAFT_MESSAGE_VOTE;
}

START_TEST (follower_campaigns_only_after_the_stall_or_if_no_other_wins)
{
    s_open_stalled ((leader_setup_t){.voters = 123});
    for (int i = 0; i < 9; i++) { // Without answers, it steps down.
        ck_assert (!s_campaigns_after (LEADER_TIMEOUT_MS));
    }
    raft_core_set_machine_stalled (core, _i);
    ck_assert (s_campaigns_after (_i ? 2 * LEADER_TIMEOUT_MS : 0));
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("stall");
    tcase_add_checked_fixture (tcase, NULL, one_core_end);
    tcase_add_loop_test (tcase, leader_hands_over_to_a_voter_that_applies, 2, 4);
    tcase_add_test (tcase, leader_tries_again_if_that_voter_stalls_too);
    tcase_add_test (tcase, command_that_is_slow_everywhere_changes_no_leader);
    tcase_add_test (tcase, sole_voter_goes_on);
    tcase_add_loop_test (tcase, follower_campaigns_only_after_the_stall_or_if_no_other_wins, 0, 2);
    Suite *suite = suite_create ("raft_machine_stall");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
