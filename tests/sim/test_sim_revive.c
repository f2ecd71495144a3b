// Revivals of a group on three whole, encrypted nodes, in situations that chance reaches too rarely.

#include <check.h>
#include <string.h>

#include "base/dt_error.h"
#include "raft/group/raft_group_internal.h"
#include "raft/group/raft_revival_wire.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_revival.h"

#define CODE(error) ((uint32_t) -(error))
#define LEAP        UINT64_C (1000000000000)

static few_nodes_t s_world;
static protocol_revived_t s_revived; // The last successful reply to group_revive.

static void s_teardown (void)
{
    few_nodes_deinit (&s_world);
}

// Node 1 leads afterwards, and all nodes have the cluster actor and the catalog.
static void s_begin (const char *voters, const char *observers)
{
    few_nodes_init (&s_world, 7);
    few_nodes_change (&s_world, 1, voters, observers);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_kill (&s_world, id);
        s_world.nodes[id].has_cluster_actor = true;
        few_nodes_start (&s_world, id);
    }
    few_nodes_pass (&s_world, 5000);
    const uint32_t leader = few_nodes_status (&s_world, 1, 1).leader;
    (void) few_nodes_ask (&s_world, (few_request_t){leader, 1, PROTOCOL_TRANSFER_LEADER,
                                                    few_nodes_numbers (1, 0), true});
    few_nodes_pass (&s_world, 500);
    ck_assert (few_nodes_status (&s_world, 1, 1).ready);
}

static uint32_t s_ask (uint32_t node, uint32_t operation, const char *path, const char *value)
{
    few_request_t request = {.node = node, .group = 1, .operation = operation, .by_client = true};
    msgpack_write_array (&request.body, value ? 2 : 1);
    msgpack_write_text (&request.body, path);
    if (value) {
        msgpack_write_text (&request.body, value);
    }
    return few_nodes_ask (&s_world, request);
}

static uint32_t s_revive (uint32_t node, protocol_revive_t wish)
{
    few_request_t request = {.node = node, .operation = PROTOCOL_GROUP_REVIVE, .by_client = true};
    wish.group = 1;
    protocol_revive_write (&wish, &request.body);
    const uint32_t code = few_nodes_ask (&s_world, request);
    ck_assert (code != 0 ||
               protocol_revived_read (&s_revived,
                                      (msgpack_slice_t){s_world.body.data, s_world.body.bytes}));
    return code;
}

static void s_lose (uint32_t first, uint32_t last)
{
    for (uint32_t id = first; id <= last; id++) {
        few_nodes_crash (&s_world, id);
    }
    few_nodes_pass (&s_world, 2000);
}

static const raft_config_t *s_config (uint32_t node)
{
    return &raft_core_config (sim_node_core (s_world.lan.nodes[node].node, 1))->config;
}

static uint64_t s_index (uint32_t node)
{
    return dtkv_store_applied_index (sim_node_store (s_world.lan.nodes[node].node, 1));
}

START_TEST (the_node_refuses_all_but_a_confirmed_revival_of_a_lost_group)
{
    s_begin ("123", "");
    ck_assert_uint_eq (s_revive (2, (protocol_revive_t){0}), CODE (DT_ERR_BAD_CHANGE));
    ck_assert_ptr_nonnull (strstr (s_world.text, "node 1 leads it"));
    s_lose (1, 2);
    few_request_t step = {
        .node = 3, .group = 1, .operation = PROTOCOL_REPLICA_REVIVE, .by_client = true};
    raft_revival_step_write (&(raft_revival_step_t){RAFT_REVIVAL_SUPERSEDE, .revival = 1},
                             &step.body);
    ck_assert_uint_eq (few_nodes_ask (&s_world, step), CODE (DT_ERR_BAD_CHANGE));

    const raft_status_t before = few_nodes_status (&s_world, 3, 1);
    ck_assert_uint_eq (s_revive (3, (protocol_revive_t){.is_dry_run = true}), 0);
    ck_assert_uint_eq (s_revived.source, 3);
    ck_assert_uint_eq (s_revived.last_index, before.last);
    ck_assert_uint_eq (s_revived.left_out.count, 2);
    ck_assert_uint_eq (
        s_revive (3, (protocol_revive_t){.source = 3, .last_index = before.last + 1}),
        CODE (DT_ERR_CHANGE_BUSY));
    ck_assert_uint_eq (few_nodes_status (&s_world, 3, 1).hard_state.term, before.hard_state.term);

    // A voter that has just started may not vote yet, but it completes a quorum.
    few_nodes_start (&s_world, 2);
    ck_assert_uint_ne (s_revive (3, (protocol_revive_t){0}), 0);
    few_nodes_pass (&s_world, 2000);
    ck_assert_uint_eq (s_ask (3, PROTOCOL_GET, "none", NULL), DTKV_NOT_FOUND);
    ck_assert_uint_eq (few_nodes_status (&s_world, 3, 1).revival, 0);
}
END_TEST

START_TEST (an_observer_with_the_best_log_leads_and_a_voter_rejoins)
{
    s_begin ("12", "3");
    few_nodes_crash (&s_world, 2);
    ck_assert_uint_ne (s_ask (1, PROTOCOL_PUT, "late", "only the observer has it"), 0);
    s_lose (1, 1);
    few_nodes_start (&s_world, 2);
    few_nodes_pass (&s_world, 3000);
    ck_assert_uint_eq (s_revive (2, (protocol_revive_t){0}), 0);
    ck_assert_uint_eq (s_revived.source, 3);
    ck_assert_uint_lt (s_revived.commit_index, s_revived.last_index);
    few_nodes_pass (&s_world, 3000);
    ck_assert (raft_node_list_equal (&s_config (2)->voters, &(raft_node_list_t){2, {2, 3}}));
    ck_assert_uint_eq (s_ask (2, PROTOCOL_GET, "late", NULL), 0);
    ck_assert_uint_gt (s_index (2), LEAP);
    ck_assert_uint_eq (s_index (2), s_index (3));
    ck_assert_uint_eq (s_revive (2, (protocol_revive_t){0}), CODE (DT_ERR_BAD_CHANGE));
}
END_TEST

START_TEST (a_joint_configuration_ends_with_the_revival)
{
    s_begin ("123", "");
    ck_assert_uint_eq (
        few_nodes_ask (&s_world, (few_request_t){1, 1, PROTOCOL_CONFIG_PREPARE,
                                                 few_nodes_members ("12", "3", 0, 0), true}),
        0);
    s_lose (1, 1); // Nodes 2 and 3 are a majority of the old voters only.
    ck_assert (raft_config_is_joint (s_config (2)));
    ck_assert_uint_eq (s_revive (3, (protocol_revive_t){0}), 0);
    few_nodes_pass (&s_world, 3000);
    ck_assert (!raft_config_is_joint (s_config (3)));
    ck_assert (raft_node_list_equal (&s_config (3)->voters, &(raft_node_list_t){2, {2, 3}}));
    ck_assert_uint_eq (s_ask (s_revived.source, PROTOCOL_PUT, "key", "value"), 0);
}
END_TEST

// Either the old group works again when its nodes return, or the revival is complete.
START_TEST (a_crash_leaves_the_old_group_or_the_revived_one)
{
    s_begin ("123", "");
    ck_assert_uint_eq (s_ask (1, PROTOCOL_PUT, "key", "value"), 0);
    few_nodes_pass (&s_world, 500);
    s_lose (1, 2);
    vfs_sim_crash_at (s_world.lan.nodes[3].disk, (uint64_t) _i);
    const uint32_t code = s_revive (3, (protocol_revive_t){0});
    few_nodes_crash (&s_world, 3);
    vfs_sim_crash_at (s_world.lan.nodes[3].disk, 0);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_start (&s_world, id);
    }
    few_nodes_pass (&s_world, 4000);
    const bool is_revived = few_nodes_status (&s_world, 3, 1).revival == 1;
    ck_assert (is_revived || code == FEW_DEAD);
    ck_assert (!is_revived || _i > 1);
    ck_assert_uint_eq (s_ask (3, PROTOCOL_GET, "key", NULL), 0);
    ck_assert (few_nodes_status (&s_world, 1, 1).superseded == is_revived);
    ck_assert ((s_index (3) > LEAP) == is_revived);
}
END_TEST

START_TEST (a_superseded_replica_stays_stopped_and_is_a_last_resort)
{
    s_begin ("123", "");
    ck_assert_uint_eq (s_ask (1, PROTOCOL_PUT, "key", "value"), 0);
    s_lose (1, 2);
    ck_assert_uint_eq (s_revive (3, (protocol_revive_t){0}), 0);
    few_nodes_start (&s_world, 1);
    few_nodes_pass (&s_world, 3000);
    const uint64_t reached = s_index (3);
    s_lose (3, 3);
    few_nodes_crash (&s_world, 1);
    few_nodes_start (&s_world, 1);
    few_nodes_start (&s_world, 2); // It can hear of the revival only from node 1.
    few_nodes_pass (&s_world, 3000);
    for (uint32_t id = 1; id <= 2; id++) {
        ck_assert_uint_eq (s_ask (id, PROTOCOL_GET, "key", NULL), CODE (DT_ERR_NOT_LEADER));
        ck_assert_ptr_nonnull (strstr (s_world.text, "revived without"));
        ck_assert_uint_eq (
            few_nodes_ask (&s_world, (few_request_t){id, 1, PROTOCOL_STATUS, {0}, true}), 0);
    }
    ck_assert_uint_eq (s_revive (2, (protocol_revive_t){0}), 0);
    ck_assert_uint_eq (s_revived.revival, 2);
    ck_assert (s_revived.drops_commits);
    few_nodes_start (&s_world, 3);
    few_nodes_pass (&s_world, 5000);
    ck_assert_uint_eq (s_ask (2, PROTOCOL_GET, "key", NULL), 0);
    ck_assert_uint_gt (s_index (2), reached + LEAP / 2);
    ck_assert (few_nodes_status (&s_world, 3, 1).superseded);
}
END_TEST

// Node 3 cannot know how far node 2 came, so it must not write other entries in the same terms.
START_TEST (a_second_source_takes_a_later_number)
{
    s_begin ("12", "3");
    s_lose (1, 1);
    vfs_sim_crash_at (s_world.lan.nodes[2].disk, 1);
    ck_assert_uint_ne (s_revive (3, (protocol_revive_t){0}), 0);
    s_lose (2, 2);
    ck_assert_uint_eq (s_revive (3, (protocol_revive_t){0}), 0);
    ck_assert_uint_eq (s_revived.source, 3);
    ck_assert_uint_eq (s_revived.revival, 2);
    ck_assert (!s_revived.drops_commits);
    ck_assert_uint_eq (few_nodes_status (&s_world, 3, 1).revival, 2);
}
END_TEST

START_TEST (a_replica_refuses_a_malformed_step_and_the_catalog_refuses_any)
{
    few_nodes_init (&s_world, 7);
    few_request_t step = {1, protocol_catalog_group (1), PROTOCOL_REPLICA_REVIVE, {0}, false};
    few_nodes_found (&s_world, step.group);
    raft_revival_step_write (&(raft_revival_step_t){RAFT_REVIVAL_SUPERSEDE, .revival = 1},
                             &step.body);
    ck_assert_uint_eq (few_nodes_ask (&s_world, step), CODE (DT_ERR_BAD_CHANGE));
    ck_assert_uint_eq (few_nodes_call (&s_world, 1, 1, PROTOCOL_REPLICA_REVIVE, "x", NULL),
                       CODE (DT_ERR_MALFORMED));
}
END_TEST

START_TEST (a_stranger_is_heard_only_to_be_told_of_a_revival)
{
    static raft_group_t group = {.term = UINT64_C (1) << RAFT_REVIVAL_SHIFT};
    few_nodes_init (&s_world, 7); // For the teardown.
    ck_assert (raft_group_hears_stranger (&group, &(peer_message_t){.term = 5}));
    ck_assert (!raft_group_hears_stranger (
        &group, &(peer_message_t){.term = UINT64_C (1) << RAFT_REVIVAL_SHIFT}));
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("sim_revive");
    tcase_add_checked_fixture (tcase, NULL, s_teardown);
    tcase_add_test (tcase, the_node_refuses_all_but_a_confirmed_revival_of_a_lost_group);
    tcase_add_test (tcase, an_observer_with_the_best_log_leads_and_a_voter_rejoins);
    tcase_add_test (tcase, a_joint_configuration_ends_with_the_revival);
    tcase_add_loop_test (tcase, a_crash_leaves_the_old_group_or_the_revived_one, 1, 9);
    tcase_add_test (tcase, a_superseded_replica_stays_stopped_and_is_a_last_resort);
    tcase_add_test (tcase, a_second_source_takes_a_later_number);
    tcase_add_test (tcase, a_replica_refuses_a_malformed_step_and_the_catalog_refuses_any);
    tcase_add_test (tcase, a_stranger_is_heard_only_to_be_told_of_a_revival);
    Suite *suite = suite_create ("sim_revive");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
