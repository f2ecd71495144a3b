// When the feature level of a group rises, and when it must not.

#include <check.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "tests/raft/one_leader.h"
#include "tests/run_suite.h"

enum {
    OLDER = DT_LEVEL - 1,
    TOO_OLD = DT_LEVEL_MIN - 1,
    REPORT_MS = 2 * LEADER_TIMEOUT_MS, // a new leader waits this long to hear its peers
};

static uint32_t s_level (void)
{
    return leader_status ().level;
}

static int s_set_level (uint32_t level)
{
    return leader_change ((raft_change_t){.kind = RAFT_CHANGE_SET, .level = level});
}

// Neither an entry nor an operator raises the level, and the refusal names the node.
static void s_check_refused (int rc, raft_node_id_t because_of)
{
    const raft_status_t before = leader_status ();
    raft_node_id_t node = 0;
    ck_assert_int_eq (raft_core_judge_level (core, DT_LEVEL, &node), rc);
    ck_assert_uint_eq (node, because_of);
    ck_assert_int_eq (leader_propose (DT_LEVEL), rc);
    ck_assert_int_eq (s_set_level (DT_LEVEL), rc);
    ck_assert_uint_eq (leader_status ().last, before.last);
    ck_assert_uint_eq (s_level (), before.level);
}

// Each member in turn is the silent one: a voter that is first, in the middle or last among the
// peers, and an observer.
static const struct {
    raft_node_id_t id;
    leader_nodes_t others;
} s_members[] = {{2, 345}, {3, 245}, {4, 235}, {5, 234}};
enum { MEMBERS = sizeof s_members / sizeof *s_members };

START_TEST (level_does_not_rise_past_a_silent_member)
{
    leader_elect ((leader_setup_t){.voters = 1234, .observers = 5});
    leader_pass (REPORT_MS - 1, s_members[_i].others);
    s_check_refused (DT_ERR_NOT_READY, s_members[_i].id);
    leader_pass (1, s_members[_i].others);
    s_check_refused (DT_ERR_NO_QUORUM, s_members[_i].id);
    leader_pass ((int64_t) 2 * REPORT_MS, s_members[_i].others);
    s_check_refused (DT_ERR_NO_QUORUM, s_members[_i].id);
    ck_assert_uint_eq (leader_status ().level_of_members, 0);
    leader_ack (s_members[_i].id);
    ck_assert_int_eq (leader_propose (DT_LEVEL), 0);
    ck_assert_uint_eq (s_level (), DT_LEVEL);
}
END_TEST

START_TEST (level_does_not_rise_past_an_older_member)
{
    leader_elect ((leader_setup_t){.voters = 1234, .observers = 5});
    leader.levels[s_members[_i].id] = OLDER;
    leader_ack (2345);
    s_check_refused (DT_ERR_UNKNOWN_OPERATION, s_members[_i].id);
    ck_assert_uint_eq (leader_status ().level_of_members, OLDER);
    ck_assert_int_eq (leader_propose (OLDER), 0);
    ck_assert_uint_eq (s_level (), OLDER);
}
END_TEST

START_TEST (level_does_not_rise_past_a_member_that_went_back)
{
    leader_open ((leader_setup_t){.voters = 123});
    leader.levels[3] = OLDER;
    leader_ack (3);
    s_check_refused (DT_ERR_UNKNOWN_OPERATION, 3);
}
END_TEST

START_TEST (level_does_not_rise_past_an_older_leader)
{
    leader_open ((leader_setup_t){.voters = 123, .options.level = OLDER});
    ck_assert_uint_eq (raft_core_newest_level (core), DT_LEVEL);
    ck_assert_uint_eq (leader_status ().level_of_members, OLDER);
    s_check_refused (DT_ERR_UNKNOWN_OPERATION, 1);
}
END_TEST

START_TEST (node_keys_do_not_raise_the_level_past_a_silent_member)
{
    leader_elect ((leader_setup_t){.voters = 123, .options.node_key = {{1}}});
    leader_pass ((int64_t) 2 * REPORT_MS, 2);
    ck_assert_uint_eq (s_level (), DT_LEVEL_FIRST);
}
END_TEST

START_TEST (removed_member_does_not_hold_the_level_back)
{
    leader_elect ((leader_setup_t){.voters = 123, .observers = 4});
    leader_ack (23);
    ck_assert_int_eq (leader_prepare (123, 0, (raft_change_t){0}), 0);
    leader_ack (23);
    ck_assert_int_eq (leader_propose (DT_LEVEL), 0);
}
END_TEST

START_TEST (level_rises_before_the_entry_that_needs_it_and_only_once)
{
    leader_open ((leader_setup_t){.voters = 123});
    const raft_index_t last = leader_status ().last;
    ck_assert_int_eq (leader_propose (DT_LEVEL), 0);
    ck_assert_uint_eq (leader_status ().config_index, last + 1);
    ck_assert_uint_eq (leader_status ().last, last + 2);
    ck_assert_int_eq (leader_propose (DT_LEVEL), 0);
    ck_assert_uint_eq (leader_status ().last, last + 3);
    leader_ack (23);
    ck_assert_int_eq (s_set_level (OLDER), 0);
    ck_assert_uint_eq (s_level (), DT_LEVEL);
}
END_TEST

START_TEST (level_does_not_rise_while_a_configuration_is_uncommitted) // [RAFT-25]
{
    leader_open ((leader_setup_t){.voters = 123});
    ck_assert_int_eq (leader_propose (OLDER), 0);
    ck_assert_int_eq (leader_propose (DT_LEVEL), DT_ERR_NOT_READY);
    leader_ack (2);
    ck_assert_int_eq (leader_propose (DT_LEVEL), 0);
}
END_TEST

START_TEST (level_does_not_rise_before_the_leader_has_committed_an_entry) // [RAFT-25]
{
    leader_elect ((leader_setup_t){.voters = 123, .options.recovered.noted = 1});
    const raft_append_reply_t behind = {.match = leader_status ().last - 1};
    leader_reply (2, behind);
    leader_reply (3, behind);
    ck_assert_uint_ge (leader_status ().commit, leader_status ().config_index);
    ck_assert_int_eq (leader_propose (DT_LEVEL), DT_ERR_NOT_READY);
    ck_assert_uint_eq (s_level (), DT_LEVEL_FIRST);
}
END_TEST

START_TEST (level_in_force_needs_no_word_from_a_silent_member)
{
    leader_elect ((leader_setup_t){.voters = 123, .level = DT_LEVEL});
    leader_ack (2);
    ck_assert_uint_gt (leader.sent[3], 0); // silence does not make it outdated
    raft_node_id_t node = 0;
    ck_assert_int_eq (raft_core_judge_level (core, DT_LEVEL, &node), 0);
    ck_assert_int_eq (leader_propose (DT_LEVEL), 0);
}
END_TEST

START_TEST (outdated_member_gets_no_entries_until_it_is_upgraded)
{
    leader_open ((leader_setup_t){.voters = 123, .level = DT_LEVEL});
    leader.levels[3] = OLDER;
    leader_ack (3);
    const raft_append_reply_t behind = {.match = leader_status ().last};
    leader_propose (DT_LEVEL);
    ck_assert_uint_eq (leader.sent[2], behind.match + 1);
    ck_assert_uint_le (leader.sent[3], behind.match);
    leader.levels[3] = DT_LEVEL;
    leader_reply (3, behind);
    ck_assert_uint_eq (leader.sent[3], behind.match + 1);
}
END_TEST

START_TEST (upgraded_group_keeps_its_level)
{
    leader_open ((leader_setup_t){.voters = 123});
    leader_propose (0);
    leader_pass ((int64_t) 2 * REPORT_MS, 23);
    ck_assert_int_eq (leader_prepare (123, 4, (raft_change_t){0}), 0);
    leader_pass (300, 234);
    ck_assert_uint_ne (raft_config_node (leader_config (), 4)->directory_id, 0);
    ck_assert_uint_eq (s_level (), DT_LEVEL_FIRST);
}
END_TEST

START_TEST (upgraded_single_node_keeps_its_level_when_it_gets_an_address)
{
    leader_open ((leader_setup_t){.voters = 1, .undescribed = true});
    ck_assert_int_eq (leader_prepare (1, _i ? 2 : 0, (raft_change_t){0}), 0);
    leader_pass ((int64_t) 2 * REPORT_MS, 2);
    ck_assert_uint_ne (raft_config_node (leader_config (), 1)->directory_id, 0);
    ck_assert_uint_eq (s_level (), DT_LEVEL_FIRST);
}
END_TEST

START_TEST (old_group_without_addresses_is_not_taken_for_a_new_one)
{
    leader_elect ((leader_setup_t){.voters = 123, .undescribed = true});
    leader_pass (REPORT_MS, 2);
    s_check_refused (DT_ERR_NO_QUORUM, 3);
}
END_TEST

START_TEST (single_founder_begins_at_its_own_level)
{
    one_core_new ((raft_core_options_t){0});
    one_core_lead ();
    ck_assert_uint_eq (s_level (), DT_LEVEL);
    ck_assert_uint_eq (leader_status ().config_index, 1);
}
END_TEST

// The leader of these tests is not the group's first one, which failed before it set the level.
START_TEST (new_group_begins_at_the_level_of_its_oldest_founder)
{
    const uint32_t oldest = (uint32_t[]){DT_LEVEL, OLDER, DT_LEVEL_FIRST}[_i];
    leader_elect ((leader_setup_t){.voters = 123, .observers = 4, .founding = true});
    leader.levels[4] = oldest;
    leader_pass (REPORT_MS, 23);
    ck_assert_uint_eq (s_level (), DT_LEVEL_FIRST);
    leader_ack (4);
    ck_assert_uint_eq (s_level (), oldest);
    leader.levels[4] = DT_LEVEL; // from now on it is an upgrade
    leader_pass (REPORT_MS, 234);
    ck_assert_uint_eq (s_level (), oldest);
}
END_TEST

START_TEST (new_group_does_not_begin_above_its_leader)
{
    leader_open ((leader_setup_t){.voters = 123, .founding = true, .options.level = OLDER});
    ck_assert_uint_eq (s_level (), OLDER);
}
END_TEST

START_TEST (new_group_does_not_begin_above_the_other_groups_of_its_node)
{
    const uint32_t beside = (uint32_t[]){DT_LEVEL_FIRST, DT_LEVEL_MIN, DT_LEVEL}[_i / 2];
    const raft_core_options_t options = {.node_level = beside};
    if (_i % 2) {
        leader_open ((leader_setup_t){.voters = 123, .founding = true, .options = options});
    } else {
        one_core_new (options);
        one_core_lead ();
    }
    ck_assert_uint_eq (s_level (), beside == DT_LEVEL ? DT_LEVEL : DT_LEVEL_MIN);
}
END_TEST

START_TEST (founder_that_is_down_from_the_start_is_left_out)
{
    leader_elect ((leader_setup_t){.voters = 123, .founding = true});
    leader_pass (REPORT_MS + 1, 2);
    ck_assert_uint_eq (s_level (), DT_LEVEL);
}
END_TEST

START_TEST (new_group_stays_awake_until_it_has_recorded_its_founders)
{
    leader_setup_t setup = {.voters = 123, .founding = true};
    group_settings_give (&setup.options.presets, GROUP_SETTING_SLEEP_AFTER, LEADER_TIMEOUT_MS);
    leader_elect (setup);
    leader_step ((raft_event_t){.kind = RAFT_EVENT_PEER_LOST, .peer_lost.node = 3});
    for (int ms = 0; ms < 10 * REPORT_MS && !leader_status ().asleep; ms += LEADER_HEARTBEAT_MS) {
        leader_pass (LEADER_HEARTBEAT_MS, 0);
        leader_reply (2, (raft_append_reply_t){.asleep = true, .applied = leader_status ().last});
    }
    ck_assert (leader_status ().asleep);
    ck_assert_uint_ne (raft_config_node (leader_config (), 2)->directory_id, 0);
}
END_TEST

START_TEST (new_group_takes_no_write_before_it_has_its_level)
{
    leader_elect (
        (leader_setup_t){.voters = 123, .founding = true, .options.level_min = DT_LEVEL_MIN});
    leader_pass (REPORT_MS - 1, 2);
    ck_assert_int_eq (leader_propose (0), DT_ERR_NOT_READY);
    leader_pass (2, 2);
    ck_assert_uint_eq (s_level (), DT_LEVEL);
    ck_assert_int_eq (leader_propose (0), 0);
}
END_TEST

START_TEST (old_group_rises_to_the_minimum_on_a_quorum)
{
    leader_elect (
        (leader_setup_t){.voters = 123, .observers = 4, .options.level_min = DT_LEVEL_MIN});
    leader.levels[3] = TOO_OLD;
    leader_ack (_i ? 34 : 4);
    ck_assert_uint_eq (s_level (), DT_LEVEL_FIRST);
    ck_assert_int_eq (leader_propose (0), DT_ERR_NOT_READY);
    leader_ack (2);
    ck_assert_uint_eq (s_level (), DT_LEVEL_MIN);
    ck_assert_int_eq (leader_propose (0), 0);
    leader_pass ((int64_t) 2 * REPORT_MS, 24);
    ck_assert_uint_eq (s_level (), DT_LEVEL_MIN); // The way back to the last release stays.
}
END_TEST

START_TEST (old_majority_keeps_the_group_from_serving_and_is_named)
{
    leader_elect ((leader_setup_t){.voters = 123, .options.level_min = DT_LEVEL_MIN});
    leader.levels[3] = TOO_OLD;
    leader_pass (REPORT_MS, 3);
    raft_node_id_t node = 0;
    ck_assert_int_eq (raft_core_judge_level (core, DT_LEVEL_MIN, &node), DT_ERR_UNKNOWN_OPERATION);
    ck_assert_uint_eq (node, 3);
    ck_assert_int_eq (leader_propose (0), DT_ERR_NOT_READY);
    ck_assert_uint_eq (s_level (), DT_LEVEL_FIRST);
    leader.levels[3] = DT_LEVEL;
    leader_ack (3);
    ck_assert_uint_eq (s_level (), DT_LEVEL_MIN);
}
END_TEST

START_TEST (older_founder_counts_although_another_one_is_down)
{
    leader_elect ((leader_setup_t){.voters = 123, .founding = true});
    leader.levels[3] = OLDER;
    leader_pass (REPORT_MS, 3);
    s_check_refused (DT_ERR_UNKNOWN_OPERATION, 3);
    leader_pass (REPORT_MS, 3);
    ck_assert_uint_eq (s_level (), OLDER);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("raft_level");
    TCase *tests = tcase_create ("level");
    tcase_add_checked_fixture (tests, NULL, one_core_end);
    tcase_add_loop_test (tests, level_does_not_rise_past_a_silent_member, 0, MEMBERS);
    tcase_add_loop_test (tests, level_does_not_rise_past_an_older_member, 0, MEMBERS);
    tcase_add_test (tests, level_does_not_rise_past_a_member_that_went_back);
    tcase_add_test (tests, level_does_not_rise_past_an_older_leader);
    tcase_add_test (tests, node_keys_do_not_raise_the_level_past_a_silent_member);
    tcase_add_test (tests, removed_member_does_not_hold_the_level_back);
    tcase_add_test (tests, level_rises_before_the_entry_that_needs_it_and_only_once);
    tcase_add_test (tests, level_does_not_rise_while_a_configuration_is_uncommitted);
    tcase_add_test (tests, level_does_not_rise_before_the_leader_has_committed_an_entry);
    tcase_add_test (tests, level_in_force_needs_no_word_from_a_silent_member);
    tcase_add_test (tests, outdated_member_gets_no_entries_until_it_is_upgraded);
    tcase_add_test (tests, upgraded_group_keeps_its_level);
    tcase_add_loop_test (tests, upgraded_single_node_keeps_its_level_when_it_gets_an_address, 0, 2);
    tcase_add_test (tests, old_group_without_addresses_is_not_taken_for_a_new_one);
    tcase_add_test (tests, single_founder_begins_at_its_own_level);
    tcase_add_loop_test (tests, new_group_begins_at_the_level_of_its_oldest_founder, 0, 3);
    tcase_add_test (tests, new_group_does_not_begin_above_its_leader);
    tcase_add_loop_test (tests, new_group_does_not_begin_above_the_other_groups_of_its_node, 0, 6);
    tcase_add_test (tests, founder_that_is_down_from_the_start_is_left_out);
    tcase_add_test (tests, new_group_stays_awake_until_it_has_recorded_its_founders);
    tcase_add_test (tests, new_group_takes_no_write_before_it_has_its_level);
    tcase_add_loop_test (tests, old_group_rises_to_the_minimum_on_a_quorum, 0, 2);
    tcase_add_test (tests, old_majority_keeps_the_group_from_serving_and_is_named);
    tcase_add_test (tests, older_founder_counts_although_another_one_is_down);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
