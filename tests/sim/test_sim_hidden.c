// The hidden groups that hold the cluster's catalog: who sees them, and what their damage does.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "storage/node/data_dir.h"
#include "storage/node/group_steps.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"

#define HIDDEN    protocol_catalog_group (1)
#define DIRECTORY "cluster/groups/4294960001"
#define PACKED_ID "\xce\xff\xff\xe3\x81" // As msgpack writes it.

static few_nodes_t s_world;

static void s_setup (void)
{
    few_nodes_init (&s_world, 1);
}

static void s_teardown (void)
{
    few_nodes_deinit (&s_world);
}

static uint32_t s_call (uint32_t node, uint32_t operation, dt_buffer_t body)
{
    return few_nodes_ask (&s_world, (few_request_t){node, HIDDEN, operation, body, false});
}

static uint32_t s_as_client (uint32_t node, uint32_t group, uint32_t operation, dt_buffer_t body)
{
    return few_nodes_ask (&s_world, (few_request_t){node, group, operation, body, true});
}

static dt_buffer_t s_path (const char *path)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_text (&body, path);
    return body;
}

static void s_found (void)
{
    few_nodes_found (&s_world, HIDDEN);
    ck_assert_uint_eq (few_nodes_call (&s_world, 1, HIDDEN, PROTOCOL_PUT, "a", "record"), 0);
}

static void s_expect_record (uint32_t node)
{
    few_nodes_lead (&s_world, HIDDEN);
    few_nodes_pass (&s_world, 1000);
    ck_assert_uint_eq (s_call (node, PROTOCOL_GET, s_path ("a")), 0);
    ck_assert (few_nodes_replied (&s_world, "record"));
}

static void s_expect_healthy (uint32_t node)
{
    few_nodes_pass (&s_world, 2000);
    ck_assert_int_eq (sim_node_failure (s_world.lan.nodes[node].node), 0);
    ck_assert (sim_node_ready (s_world.lan.nodes[node].node));
}

static void s_expect_silence (void)
{
    ck_assert (few_nodes_logged (&s_world, "become leader")); // Group 1 does log its elections.
    ck_assert (!few_nodes_logged (&s_world, "4294960001"));
    ck_assert (!few_nodes_logged (&s_world, "catalog"));
}

static bool s_lists (uint32_t node, const char *text)
{
    ck_assert_uint_eq (
        s_call (node, PROTOCOL_GROUP_LIST, few_nodes_numbers (PROTOCOL_GROUP_LIST_CATALOG, 0)), 0);
    return few_nodes_replied (&s_world, text);
}

// What the reconciler does about a replica on node 3 that has failed or is missing.
static void s_replace_replica (void)
{
    few_nodes_change (&s_world, HIDDEN, "12", "");
    raft_status_t leader = few_nodes_status (&s_world, 1, HIDDEN);
    uint32_t code = s_call (3, PROTOCOL_GROUP_REMOVE,
                            few_nodes_numbers (PROTOCOL_GROUP_DISCARD, leader.config_index));
    ck_assert (code == 0 || code == -DT_ERR_UNKNOWN_GROUP);
    dt_buffer_t body = few_nodes_members ("12", "", PROTOCOL_GROUP_RETURN, leader.hard_state.term);
    few_nodes_isolate (&s_world, 3, true); // The leader may still be sending it entries.
    ck_assert_uint_eq (s_call (3, PROTOCOL_GROUP_ADD, body), 0);
    few_nodes_pass (&s_world, 100);
    ck_assert_uint_ge (few_nodes_status (&s_world, 3, HIDDEN).hard_state.term,
                       leader.hard_state.term);
    ck_assert_uint_ne (few_nodes_status (&s_world, 3, HIDDEN).repair_until, 0);
    few_nodes_isolate (&s_world, 3, false);
    few_nodes_change (&s_world, HIDDEN, "12", "3");
    few_nodes_change (&s_world, HIDDEN, "123", "");
    s_expect_record (3);
}

START_TEST (node_calls_use_it_and_clients_never_see_it)
{
    ck_assert_int_eq (few_nodes_count_files (&s_world, 1, "cluster"), -1);
    int ordinary = few_nodes_count_files (&s_world, 1, "groups");
    s_found ();
    s_expect_record (2);
    ck_assert_uint_eq (s_call (2, PROTOCOL_STATUS, (dt_buffer_t){0}), 0);
    ck_assert_uint_eq (s_call (2, PROTOCOL_CONFIG_GET, (dt_buffer_t){0}), 0);
    ck_assert_uint_eq (s_call (2, PROTOCOL_GROUP_RESTART, (dt_buffer_t){0}), 0);
    ck_assert (s_lists (1, PACKED_ID "\xa5leads"));
    few_nodes_pass (&s_world, 10000); // A node that has just started calls no group unknown.
    static const uint32_t operations[] = {PROTOCOL_STATUS, PROTOCOL_CONFIG_GET,
                                          PROTOCOL_GROUP_REMOVE, PROTOCOL_GROUP_RESTART};
    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++) {
        ck_assert_uint_eq (s_as_client (1, HIDDEN, operations[i], (dt_buffer_t){0}),
                           -DT_ERR_UNKNOWN_GROUP);
    }
    ck_assert_uint_eq (s_as_client (1, HIDDEN, PROTOCOL_GET, s_path ("a")), -DT_ERR_UNKNOWN_GROUP);
    ck_assert_uint_eq (s_as_client (1, 0, PROTOCOL_GROUP_LIST, few_nodes_numbers (3, 0)), 0);
    ck_assert (!few_nodes_replied (&s_world, PACKED_ID));
    ck_assert_int_eq (few_nodes_count_files (&s_world, 1, "groups"), ordinary);
    ck_assert_int_gt (few_nodes_count_files (&s_world, 1, DIRECTORY), 0);
    for (uint32_t generation = 1; generation <= 2; generation++) {
        ck_assert_uint_eq (
            s_as_client (
                1, protocol_catalog_group (generation), PROTOCOL_GROUP_ADD,
                few_nodes_members ("123", "", PROTOCOL_GROUP_RETURN * (generation - 1), 0)),
            -DT_ERR_BAD_CHANGE);
    }
    ck_assert (few_nodes_logged (&s_world, "are reserved for the cluster's catalog"));
}
END_TEST

START_TEST (it_survives_power_cuts_and_is_silent_and_small)
{
    uint64_t before = vfs_sim_used_bytes (s_world.lan.nodes[1].disk);
    s_found ();
    s_expect_silence ();
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_crash (&s_world, id);
    }
    dt_buffer_clear (&s_world.log); // A simulated crash looks like a failed disk to the node.
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_start (&s_world, id);
    }
    s_expect_record (3);
    s_expect_silence ();
    few_nodes_pass (&s_world, 10000);
    ck_assert (few_nodes_status (&s_world, 1, HIDDEN).asleep);
    uint64_t changes = vfs_sim_counters (s_world.lan.nodes[1].disk)->changes;
    few_nodes_pass (&s_world, 10000);
    ck_assert_uint_eq (vfs_sim_counters (s_world.lan.nodes[1].disk)->changes, changes);
    ck_assert_uint_lt (vfs_sim_used_bytes (s_world.lan.nodes[1].disk) - before, 512 * 1024);
}
END_TEST

START_TEST (a_node_is_ready_while_it_has_no_quorum)
{
    ck_assert_uint_eq (s_call (1, PROTOCOL_GROUP_ADD, few_nodes_members ("123", "", 0, 0)), 0);
    few_nodes_crash (&s_world, 1);
    few_nodes_start (&s_world, 1);
    s_expect_healthy (1);
    ck_assert (s_lists (1, "starts"));
}
END_TEST

START_TEST (it_takes_writes_when_memory_is_full_and_sends_snapshots)
{
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_crash (&s_world, id);
        s_world.nodes[id].memory_max = 1;
        few_nodes_start (&s_world, id);
    }
    static char value[200 * 1024];
    memset (value, 'v', sizeof value - 1);
    few_nodes_lead (&s_world, 1);
    uint32_t code = 0;
    for (char path[] = "a"; code == 0 && path[0] < 'z'; path[0]++) {
        code = few_nodes_call (&s_world, 1, 1, PROTOCOL_PUT, path, value + 190 * 1024);
    }
    ck_assert_uint_eq (code, -DT_ERR_NO_MEMORY);
    s_found ();
    few_nodes_change (&s_world, HIDDEN, "12", "");
    for (int i = 0; i < 80; i++) {
        ck_assert_uint_eq (few_nodes_call (&s_world, 1, HIDDEN, PROTOCOL_PUT, "b", value), 0);
        ck_assert_uint_eq (few_nodes_call (&s_world, 1, HIDDEN, PROTOCOL_REMOVE, "b", NULL), 0);
    }
    ck_assert_uint_gt (few_nodes_status (&s_world, 1, HIDDEN).first, 1);
    s_replace_replica ();
}
END_TEST

START_TEST (a_damaged_replica_harms_nothing_and_is_replaced)
{
    static const char *const lost[] = {DIRECTORY "/hard_state", DIRECTORY "/log", DIRECTORY,
                                       "cluster/groups", "cluster"};
    s_found ();
    few_nodes_pass (&s_world, 2000);
    few_nodes_crash (&s_world, 3);
    few_nodes_delete (&s_world, 3, lost[_i]);
    few_nodes_start (&s_world, 3);
    s_expect_healthy (3);
    bool is_known = strcmp (lost[_i], "cluster") != 0;
    ck_assert (s_lists (3, "has failed") == is_known);
    ck_assert (few_nodes_logged (&s_world, "3 warn catalog-raft-1: this node's replica") ==
               is_known);
    ck_assert (!few_nodes_logged (&s_world, "3 error"));
    s_replace_replica ();
}
END_TEST

START_TEST (its_failure_does_not_end_a_node_without_other_groups)
{
    s_found ();
    few_nodes_change (&s_world, 1, "12", "");
    ck_assert_uint_eq (few_nodes_call (&s_world, 3, 1, PROTOCOL_GROUP_REMOVE, NULL, NULL), 0);
    few_nodes_crash (&s_world, 3);
    few_nodes_delete (&s_world, 3, DIRECTORY "/hard_state");
    few_nodes_start (&s_world, 3);
    s_expect_healthy (3);
    ck_assert (s_lists (3, "has failed"));
}
END_TEST

START_TEST (a_damaged_list_is_rebuilt_with_the_removed_groups)
{
    uint32_t old = protocol_catalog_group (2);
    s_found ();
    few_nodes_found (&s_world, old);
    ck_assert_uint_eq (few_nodes_call (&s_world, 3, old, PROTOCOL_GROUP_REMOVE, NULL, NULL), 0);
    ck_assert_int_eq (few_nodes_count_files (&s_world, 3, "cluster/groups/removed-4294960002/log"),
                      0);
    few_nodes_crash (&s_world, 3);
    if (_i == 0) {
        few_nodes_delete (&s_world, 3, "cluster/groups.catalog");
    } else {
        ck_assert_int_eq (vfs_sim_rot (s_world.lan.nodes[3].disk, "cluster/groups.catalog", 40, 1),
                          0);
    }
    few_nodes_start (&s_world, 3);
    ck_assert (few_nodes_logged (&s_world, "rebuilding it"));
    s_expect_record (3);
    const few_request_t add = {3, old, PROTOCOL_GROUP_ADD, few_nodes_members ("123", "", 0, 0),
                               false};
    ck_assert_uint_eq (few_nodes_ask (&s_world, add), -DT_ERR_DENIED);
}
END_TEST

START_TEST (a_directory_that_cannot_be_used_turns_it_off)
{
    few_nodes_crash (&s_world, 3);
    // The last directory that a start lists is that of the hidden groups.
    const uint64_t *lists = &vfs_sim_counters (s_world.lan.nodes[3].disk)->ops[VFS_SIM_LIST];
    uint64_t before = *lists;
    few_nodes_start (&s_world, 3);
    uint64_t last = *lists - before;
    few_nodes_crash (&s_world, 3);
    vfs_sim_fail_at (s_world.lan.nodes[3].disk, VFS_SIM_LIST, last, DT_ERR_IO);
    few_nodes_start (&s_world, 3);
    ck_assert (few_nodes_logged (&s_world, "holds no replica of the cluster's catalog"));
    s_expect_healthy (3);
    ck_assert_uint_eq (s_call (3, PROTOCOL_GROUP_ADD, few_nodes_members ("123", "", 0, 0)),
                       -DT_ERR_DENIED);
    ck_assert (!s_lists (3, PACKED_ID));
}
END_TEST

// Give node 3 an ordinary group with the reserved id, as an earlier release would.
static void s_add_released_group (void)
{
    few_nodes_crash (&s_world, 3);
    vfs_sim_t *mount = vfs_sim_mount (s_world.lan.nodes[3].disk, "", NULL, NULL);
    vfs_t *vfs = vfs_sim_vfs (mount);
    group_catalog_t *catalog = NULL;
    const char *why = NULL;
    ck_assert_int_eq (group_catalog_load (vfs, SIM_NODE_CLUSTER_ID, 3, &catalog, &why), 0);
    ck_assert_int_eq (group_steps_begin (catalog, vfs, HIDDEN, NULL, 0), 0);
    group_catalog_destroy (&catalog);
    vfs_sim_unmount (&mount);
    s_world.nodes[3].extra_group = HIDDEN;
    few_nodes_start (&s_world, 3);
}

// The other nodes count node 3 as a voter of the hidden group, and send it their entries.
START_TEST (an_ordinary_group_with_its_id_is_left_alone)
{
    for (uint32_t id = 1; id <= (_i == 0 ? 2 : 3); id++) {
        ck_assert_uint_eq (s_call (id, PROTOCOL_GROUP_ADD, few_nodes_members ("123", "", 0, 0)), 0);
    }
    s_add_released_group ();
    few_nodes_lead (&s_world, HIDDEN);
    ck_assert_uint_eq (few_nodes_call (&s_world, 1, HIDDEN, PROTOCOL_PUT, "a", "record"), 0);
    ck_assert_uint_eq (s_call (3, PROTOCOL_GROUP_ADD, few_nodes_members ("123", "", 0, 0)),
                       -DT_ERR_DENIED);
    ck_assert (few_nodes_logged (&s_world, "generation 1 of the cluster's catalog cannot run"));
    ck_assert_uint_eq (s_call (3, PROTOCOL_STATUS, (dt_buffer_t){0}), -DT_ERR_UNKNOWN_GROUP);
    ck_assert_uint_eq (s_call (3, PROTOCOL_GROUP_REMOVE, (dt_buffer_t){0}), -DT_ERR_UNKNOWN_GROUP);
    few_nodes_pass (&s_world, 3000);
    ck_assert_uint_eq (few_nodes_status (&s_world, 3, HIDDEN).last, 0);
    ck_assert_uint_eq (few_nodes_status (&s_world, 3, HIDDEN).hard_state.term, 0);
    ck_assert_uint_eq (s_as_client (3, HIDDEN, PROTOCOL_STATUS, (dt_buffer_t){0}), 0);
    ck_assert_uint_eq (s_as_client (3, HIDDEN, PROTOCOL_GROUP_RESTART, (dt_buffer_t){0}), 0);
    ck_assert_uint_eq (s_as_client (3, HIDDEN, PROTOCOL_GROUP_REMOVE, (dt_buffer_t){0}), 0);
    ck_assert_int_gt (few_nodes_count_files (&s_world, 3, "groups/removed-4294960001/log"), 0);
}
END_TEST

static uint32_t s_change_under_power_cut (uint64_t nth, uint32_t operation, dt_buffer_t body)
{
    vfs_sim_crash_at (s_world.lan.nodes[3].disk, nth);
    uint32_t code = s_call (3, operation, body);
    few_nodes_pass (&s_world, 1500); // It recovers, and is noted as SERVING.
    code = vfs_sim_stopped (s_world.lan.nodes[3].disk) ? FEW_DEAD : code;
    vfs_sim_crash_at (s_world.lan.nodes[3].disk, 0);
    few_nodes_crash (&s_world, 3);
    dt_buffer_clear (&s_world.log);
    few_nodes_start (&s_world, 3);
    s_expect_healthy (3);
    ck_assert (!few_nodes_logged (&s_world, "3 warn catalog"));
    return code;
}

START_TEST (a_power_cut_at_any_step_of_its_founding_is_taken_up)
{
    uint32_t code = FEW_DEAD;
    for (uint64_t nth = 1; code != 0; nth++) {
        few_nodes_init (&s_world, nth);
        code =
            s_change_under_power_cut (nth, PROTOCOL_GROUP_ADD, few_nodes_members ("123", "", 0, 0));
        ck_assert (code == FEW_DEAD || s_lists (3, PACKED_ID));
        s_found ();
        s_expect_record (3);
        s_teardown ();
    }
}
END_TEST

START_TEST (a_power_cut_at_any_step_of_its_removal_is_taken_up)
{
    uint32_t code = FEW_DEAD;
    for (uint64_t nth = 1; code != 0; nth++) {
        few_nodes_init (&s_world, nth);
        s_found ();
        code = s_change_under_power_cut (nth, PROTOCOL_GROUP_REMOVE, (dt_buffer_t){0});
        if (s_lists (3, PACKED_ID)) {
            ck_assert_uint_eq (code, FEW_DEAD);
            s_expect_record (3);
        } else {
            ck_assert_int_eq (
                few_nodes_count_files (&s_world, 3, "cluster/groups/removed-4294960001/log"), 0);
        }
        s_replace_replica ();
        s_teardown ();
    }
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_hidden");
    TCase *tcase = tcase_create ("hidden");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, node_calls_use_it_and_clients_never_see_it);
    tcase_add_test (tcase, it_survives_power_cuts_and_is_silent_and_small);
    tcase_add_test (tcase, a_node_is_ready_while_it_has_no_quorum);
    tcase_add_test (tcase, it_takes_writes_when_memory_is_full_and_sends_snapshots);
    tcase_add_loop_test (tcase, a_damaged_replica_harms_nothing_and_is_replaced, 0, 5);
    tcase_add_test (tcase, its_failure_does_not_end_a_node_without_other_groups);
    tcase_add_loop_test (tcase, a_damaged_list_is_rebuilt_with_the_removed_groups, 0, 2);
    tcase_add_test (tcase, a_directory_that_cannot_be_used_turns_it_off);
    tcase_add_loop_test (tcase, an_ordinary_group_with_its_id_is_left_alone, 0, 2);
    suite_add_tcase (suite, tcase);
    tcase = tcase_create ("power cuts");
    tcase_add_test (tcase, a_power_cut_at_any_step_of_its_founding_is_taken_up);
    tcase_add_test (tcase, a_power_cut_at_any_step_of_its_removal_is_taken_up);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
