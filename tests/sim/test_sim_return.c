// A replica that returns to a node from which it was removed, and one that is discarded.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_operation.h"

enum { GUEST = FEW_GUEST };

static few_nodes_t s_world;

static void s_setup_with (uint64_t seed)
{
    few_nodes_init (&s_world, seed);
    few_nodes_found (&s_world, GUEST);
    ck_assert_uint_eq (few_nodes_call (&s_world, 1, GUEST, PROTOCOL_PUT, "a", "first"), 0);
}

static void s_setup (void)
{
    s_setup_with (1);
}

static void s_teardown (void)
{
    few_nodes_deinit (&s_world);
}

static uint32_t s_ask (uint32_t node, uint32_t operation, dt_buffer_t body)
{
    return few_nodes_ask (&s_world, (few_request_t){node, GUEST, operation, body, false});
}

static raft_status_t s_status (uint32_t node)
{
    return few_nodes_status (&s_world, node, GUEST);
}

static uint32_t s_discard (uint32_t node, uint64_t config_index)
{
    return s_ask (node, PROTOCOL_GROUP_REMOVE,
                  few_nodes_numbers (PROTOCOL_GROUP_DISCARD, config_index));
}

static uint32_t s_return (uint32_t node, const char *voters, uint64_t term)
{
    uint32_t code = s_ask (node, PROTOCOL_GROUP_ADD,
                           few_nodes_members (voters, "", PROTOCOL_GROUP_RETURN, term));
    few_nodes_pass (&s_world, 100);
    return code;
}

// Take node 3 out of the group, and remove its replica. Returns the term and vote that it had.
static raft_hard_state_t s_move_away (bool discards)
{
    few_nodes_change (&s_world, GUEST, "12", "");
    raft_hard_state_t had = s_status (3).hard_state;
    ck_assert_uint_eq (discards ? s_discard (3, s_status (1).config_index)
                                : s_ask (3, PROTOCOL_GROUP_REMOVE, (dt_buffer_t){0}),
                       0);
    return had;
}

// Node 3 becomes a voter again, and has all the data.
static void s_expect_rejoin (void)
{
    few_nodes_change (&s_world, GUEST, "12", "3");
    few_nodes_change (&s_world, GUEST, "123", "");
    ck_assert_uint_eq (s_status (3).repair_until, 0);
    ck_assert_uint_eq (few_nodes_call (&s_world, 3, GUEST, PROTOCOL_GET, "a", NULL), 0);
    ck_assert (few_nodes_replied (&s_world, "first"));
}

START_TEST (a_replica_returns_again_and_again_with_its_term_and_vote)
{
    char value[2048] = "";
    memset (value, 'v', sizeof value - 1);
    for (int round = 0; round < 4; round++) {
        raft_hard_state_t had = s_move_away (round % 2 == 1);
        for (int i = 0; round == 2 && i < 100; i++) { // It will need a snapshot.
            char path[16];
            snprintf (path, sizeof path, "k%d", i);
            ck_assert_uint_eq (few_nodes_call (&s_world, 1, GUEST, PROTOCOL_PUT, path, value), 0);
        }
        ck_assert_uint_eq (s_ask (3, PROTOCOL_GROUP_ADD, few_nodes_members ("12", "", 0, 0)),
                           -DT_ERR_DENIED);
        ck_assert_uint_eq (s_return (3, "12", 0), 0);
        ck_assert_uint_eq (s_return (3, "1", 0), 0);
        ck_assert_uint_gt (had.term, 0);
        ck_assert_uint_eq (s_status (3).hard_state.term, had.term);
        ck_assert_uint_eq (s_status (3).hard_state.vote, had.vote);
        s_expect_rejoin ();
    }
    ck_assert (!few_nodes_logged (&s_world, "3 error"));
    ck_assert (!few_nodes_logged (&s_world, "3 warn raft-7: repaired"));
    few_nodes_crash (&s_world, 2); // The quorum now needs the replica that has returned.
    ck_assert_uint_eq (few_nodes_call (&s_world, 1, GUEST, PROTOCOL_PUT, "b", "second"), 0);
}
END_TEST

// Node 2 still believes in the voters 1, 2 and 3, and lacks a write that 1 and 3 have committed. If
// the empty replica on node 3 voted for it, that write would be lost.
START_TEST (an_old_configuration_cannot_count_on_a_replica_that_has_returned)
{
    few_nodes_isolate (&s_world, 2, true);
    ck_assert_uint_eq (few_nodes_call (&s_world, 1, GUEST, PROTOCOL_PUT, "b", "second"), 0);
    few_nodes_change (&s_world, GUEST, "1", "");
    ck_assert_uint_eq (s_discard (3, s_status (1).config_index), 0);
    if (_i == 1) {
        few_nodes_delete (&s_world, 3, "groups/removed-7");
    }
    ck_assert_uint_eq (s_return (3, "1", _i == 1 ? s_status (1).hard_state.term : 0), 0);
    few_nodes_crash (&s_world, 3);
    few_nodes_start (&s_world, 3);
    few_nodes_isolate (&s_world, 2, false);
    few_nodes_isolate (&s_world, 1, true);
    for (int i = 0; i < 100; i++) {
        few_nodes_pass (&s_world, 100);
        ck_assert_int_ne (s_status (2).role, RAFT_LEADER);
    }
    ck_assert_uint_ne (few_nodes_status (&s_world, 2, 1).leader, 0); // They do hear each other.
}
END_TEST

START_TEST (a_replica_whose_term_is_lost_returns_only_with_the_leaders_term)
{
    (void) s_move_away (false);
    if (_i == 0) {
        few_nodes_delete (&s_world, 3, "groups/removed-7");
    }
    for (uint64_t copy = 0; _i == 1 && copy < 8; copy++) {
        ck_assert_int_eq (vfs_sim_rot (s_world.lan.nodes[3].disk, "groups/removed-7/hard_state",
                                       copy * 2048 + 20, 1),
                          0);
    }
    ck_assert_uint_eq (s_return (3, "12", 0), -DT_ERR_DENIED);
    uint64_t term = s_status (1).hard_state.term;
    ck_assert_uint_eq (s_return (3, "12", term), 0);
    ck_assert_uint_eq (s_status (3).hard_state.term, term);
    ck_assert_uint_eq (s_status (3).hard_state.vote, 3);
    s_expect_rejoin ();
}
END_TEST

START_TEST (a_replica_that_returns_with_a_higher_term_is_not_stuck)
{
    uint64_t term = s_move_away (true).term + 10;
    ck_assert_uint_eq (s_return (3, "12", term), 0);
    s_expect_rejoin ();
    ck_assert_uint_gt (s_status (1).hard_state.term, term);
}
END_TEST

START_TEST (a_return_founds_nothing_and_a_check_changes_nothing)
{
    (void) s_move_away (false);
    ck_assert_uint_eq (s_return (3, "123", 0), -DT_ERR_BAD_CHANGE);
    dt_buffer_t check =
        few_nodes_members ("12", "", PROTOCOL_GROUP_RETURN | PROTOCOL_GROUP_CHECK, 0);
    ck_assert_uint_eq (s_ask (3, PROTOCOL_GROUP_ADD, check), 0);
    ck_assert_int_eq (few_nodes_count_files (&s_world, 3, "groups/7"), -1);
    ck_assert_uint_eq (s_ask (3, PROTOCOL_GROUP_LIST, (dt_buffer_t){0}), 0);
    ck_assert (!few_nodes_replied (&s_world, "was removed"));
    ck_assert_uint_eq (
        s_ask (3, PROTOCOL_GROUP_LIST, few_nodes_numbers (PROTOCOL_GROUP_LIST_REMOVED, 0)), 0);
    ck_assert (few_nodes_replied (&s_world, "\x07\xab"
                                            "was removed"));
}
END_TEST

START_TEST (a_founder_returns_to_a_group_of_its_settings)
{
    few_nodes_change (&s_world, 1, "12", "");
    ck_assert_uint_eq (few_nodes_call (&s_world, 3, 1, PROTOCOL_GROUP_REMOVE, NULL, NULL), 0);
    dt_buffer_t body = few_nodes_members ("12", "3", PROTOCOL_GROUP_RETURN, 0);
    ck_assert_uint_eq (
        few_nodes_ask (&s_world, (few_request_t){3, 1, PROTOCOL_GROUP_ADD, body, true}), 0);
    few_nodes_crash (&s_world, 3);
    few_nodes_start (&s_world, 3);
    few_nodes_pass (&s_world, 1000);
    ck_assert_ptr_null (raft_core_config (sim_node_core (s_world.lan.nodes[3].node, 1)));
    few_nodes_change (&s_world, 1, "12", "3");
    few_nodes_change (&s_world, 1, "123", "");
    ck_assert (sim_node_ready (s_world.lan.nodes[3].node));
}
END_TEST

START_TEST (a_discard_keeps_only_the_hard_state_and_spares_a_member)
{
    ck_assert_uint_eq (s_discard (3, 0), -DT_ERR_BAD_CHANGE);
    (void) s_move_away (false);
    uint64_t without = s_status (1).config_index;
    ck_assert_int_gt (few_nodes_count_files (&s_world, 3, "groups/removed-7/log"), 0);
    ck_assert_uint_eq (s_discard (3, without), 0);
    ck_assert_int_eq (few_nodes_count_files (&s_world, 3, "groups/removed-7/log"), 0);
    ck_assert_int_le (few_nodes_count_files (&s_world, 3, "groups/removed-7/snapshots"), 0);
    ck_assert_uint_eq (s_return (3, "12", 0), 0);
    s_expect_rejoin ();
    ck_assert_uint_eq (s_discard (3, without), -DT_ERR_BAD_CHANGE); // It arrives late.
    few_nodes_crash (&s_world, 3);
    few_nodes_isolate (&s_world, 3, true);
    few_nodes_start (&s_world, 3);
    few_nodes_pass (&s_world, 1000);
    ck_assert_uint_eq (s_discard (3, without), -DT_ERR_BAD_CHANGE);
}
END_TEST

// A plan takes back a replica that it gave to a new node, whose disk has no space for the log.
START_TEST (discarding_the_last_replica_on_a_full_disk_does_not_end_the_node)
{
    (void) s_move_away (true);
    few_nodes_change (&s_world, 1, "12", "");
    ck_assert_uint_eq (few_nodes_call (&s_world, 3, 1, PROTOCOL_GROUP_REMOVE, NULL, NULL), 0);
    char value[2048] = "";
    memset (value, 'v', sizeof value - 1);
    for (int i = 0; i < 200; i++) { // Node 3 will need a snapshot, which is small.
        ck_assert_uint_eq (few_nodes_call (&s_world, 1, GUEST, PROTOCOL_PUT, "b", value), 0);
        ck_assert_uint_eq (few_nodes_call (&s_world, 1, GUEST, PROTOCOL_REMOVE, "b", NULL), 0);
    }
    ck_assert_uint_eq (s_return (3, "12", 0), 0);
    vfs_sim_disk_t *disk = s_world.lan.nodes[3].disk;
    vfs_sim_set_faults (disk,
                        &(vfs_sim_faults_t){.capacity_bytes = vfs_sim_used_bytes (disk) + 32768});
    few_nodes_change (&s_world, GUEST, "12", "3");
    few_nodes_pass (&s_world, 1000);
    ck_assert (few_nodes_logged (&s_world, "3 info raft-7: group 7: install snapshot"));
    ck_assert (!few_nodes_logged (&s_world, "3 info raft-7: group 7: snapshot installed"));
    few_nodes_change (&s_world, GUEST, "12", "");
    ck_assert_uint_eq (s_discard (3, s_status (1).config_index), 0);
    ck_assert_int_eq (sim_node_failure (s_world.lan.nodes[3].node), 0);
}
END_TEST

static uint32_t s_discard_in_term (uint64_t config_index, uint64_t term)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    msgpack_write_uint (&body, PROTOCOL_GROUP_DISCARD);
    msgpack_write_uint (&body, config_index);
    msgpack_write_uint (&body, term);
    return s_ask (3, PROTOCOL_GROUP_REMOVE, body);
}

START_TEST (a_discard_disregards_a_newer_configuration_of_an_earlier_term)
{
    (void) s_move_away (true);
    uint64_t without = s_status (1).config_index;
    ck_assert_uint_eq (s_return (3, "12", 0), 0);
    few_nodes_change (&s_world, GUEST, "12", "3");
    uint64_t term = s_status (1).hard_state.term;
    ck_assert_uint_eq (s_discard_in_term (without, term), -DT_ERR_BAD_CHANGE);
    ck_assert_uint_eq (s_discard_in_term (without, term + 1), 0);
}
END_TEST

static void s_restart_after_power_cut (void)
{
    vfs_sim_crash_at (s_world.lan.nodes[3].disk, 0);
    few_nodes_crash (&s_world, 3);
    few_nodes_start (&s_world, 3);
    few_nodes_pass (&s_world, 200);
    ck_assert_int_eq (sim_node_failure (s_world.lan.nodes[3].node), 0);
}

START_TEST (a_power_cut_at_any_step_of_a_discard_or_return_loses_no_vote)
{
    bool cuts_return = _i % 2 == 0;
    uint32_t code = FEW_DEAD;
    for (uint64_t nth = 1; code != 0; nth++) {
        s_setup_with (nth * 4 + (uint64_t) _i);
        few_nodes_change (&s_world, GUEST, "12", "");
        uint64_t without = s_status (1).config_index;
        raft_hard_state_t had = s_status (3).hard_state;
        if (cuts_return) {
            ck_assert_uint_eq (s_ask (3, PROTOCOL_GROUP_REMOVE, (dt_buffer_t){0}), 0);
        }
        vfs_sim_crash_at (s_world.lan.nodes[3].disk, nth);
        code = cuts_return ? s_return (3, "12", 0) : s_discard (3, without);
        ck_assert (code == 0 || code == FEW_DEAD);
        s_restart_after_power_cut ();
        bool is_hosted = sim_node_core (s_world.lan.nodes[3].node, GUEST) != NULL;
        ck_assert (code != 0 || is_hosted == cuts_return);
        ck_assert (cuts_return || s_discard (3, without) == 0);
        ck_assert_uint_eq (s_return (3, "12", 0), 0);
        ck_assert_uint_eq (s_status (3).hard_state.term, had.term);
        ck_assert_uint_eq (s_status (3).hard_state.vote, had.vote);
        ck_assert_uint_eq (s_status (3).last, 0);
        ck_assert_uint_ne (s_status (3).repair_until, 0);
        s_expect_rejoin ();
        s_teardown ();
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_return");
    TCase *tcase = tcase_create ("return");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_replica_returns_again_and_again_with_its_term_and_vote);
    tcase_add_loop_test (tcase, an_old_configuration_cannot_count_on_a_replica_that_has_returned, 0,
                         2);
    tcase_add_loop_test (tcase, a_replica_whose_term_is_lost_returns_only_with_the_leaders_term, 0,
                         2);
    tcase_add_test (tcase, a_replica_that_returns_with_a_higher_term_is_not_stuck);
    tcase_add_test (tcase, a_return_founds_nothing_and_a_check_changes_nothing);
    tcase_add_test (tcase, a_founder_returns_to_a_group_of_its_settings);
    tcase_add_test (tcase, a_discard_keeps_only_the_hard_state_and_spares_a_member);
    tcase_add_test (tcase, discarding_the_last_replica_on_a_full_disk_does_not_end_the_node);
    tcase_add_test (tcase, a_discard_disregards_a_newer_configuration_of_an_earlier_term);
    suite_add_tcase (suite, tcase);
    tcase = tcase_create ("power cuts");
    tcase_add_loop_test (tcase, a_power_cut_at_any_step_of_a_discard_or_return_loses_no_vote, 0, 4);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
