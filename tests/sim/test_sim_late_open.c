// The counterexamples open_unchecked and open_unconfirmed of tests/model, with whole nodes.
//
// The step that begins a copy reaches the target after the move has ended. The subtree is empty, so the
// target's store would hide it behind a new copy.

#include <check.h>

#include "dtkv/cluster/reconciler/cluster_messages.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "raft/hosting/raft_call_wire.h"
#include "raft/session/dtkv_result.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/peer/peer_protocol.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { SOURCE = 1, TARGET = FEW_GUEST, TARGET_NODE = 3, SETTLE_MS = 5000, PATIENCE_MS = 30000 };

static few_nodes_t s_world;
static raft_wire_call_t s_wanted; // The next call of this kind to the target is detained.

static bool s_is_wanted (uint32_t to, const uint8_t *data, size_t bytes)
{
    peer_frame_t frame;
    raft_wire_call_t call;
    if (to != TARGET_NODE || peer_frame_read (&frame, data, bytes) != 0) {
        return false;
    }
    for (peer_part_t part; peer_frame_next (&frame, &part) == 1;) {
        if (part.group == 0 && part.kind == PEER_LINK_CALL &&
            raft_wire_call_read (&call, part.data, part.bytes) &&
            call.is_message == s_wanted.is_message &&
            call.call.operation == s_wanted.call.operation) {
            return true;
        }
    }
    return false;
}

static void s_ask (uint32_t node, uint32_t group, uint32_t operation, dt_buffer_t body)
{
    const few_request_t request = {node, group, operation, body, true};
    ck_assert_msg (few_nodes_ask (&s_world, request) == DTKV_SUCCESS, "%s", s_world.text);
}

static void s_hand_over (uint32_t to)
{
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        if (id != to && few_nodes_status (&s_world, id, SOURCE).ready) {
            s_ask (id, SOURCE, PROTOCOL_TRANSFER_LEADER, few_nodes_numbers (to, 0));
        }
    }
}

static const dtkv_tree_t *s_tree (uint32_t group)
{
    return dtkv_store_tree (sim_node_store (s_world.lan.nodes[TARGET_NODE].node, group));
}

static void s_setup (void)
{
    few_nodes_init (&s_world, 1);
    few_nodes_lead (&s_world, SOURCE);
    ck_assert_uint_eq (few_nodes_call (&s_world, 1, SOURCE, PROTOCOL_MKDIR, "app", NULL), 0);
    s_ask (TARGET_NODE, TARGET, PROTOCOL_GROUP_ADD, few_nodes_members ("3", "", 0, 0));
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_kill (&s_world, id);
        s_world.nodes[id].has_cluster_actor = true;
        few_nodes_start (&s_world, id);
    }
    few_nodes_pass (&s_world, SETTLE_MS);
    s_hand_over (1);
    few_nodes_pass (&s_world, SETTLE_MS);
}

static void s_teardown (void)
{
    few_nodes_deinit (&s_world);
}

static void s_move_until_detained (raft_wire_call_t wanted)
{
    s_wanted = wanted;
    sim_net_detain (s_world.lan.net, s_is_wanted);
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 4);
    msgpack_write_text (&body, "app");
    msgpack_write_uint (&body, TARGET);
    msgpack_write_uint (&body, 0); // The holder,
    msgpack_write_uint (&body, 1); // and the token.
    s_ask (1, SOURCE, PROTOCOL_SUBTREE_MOVE, body);
    for (int ms = 0; !sim_net_has_detained (s_world.lan.net); ms++) {
        ck_assert_int_lt (ms, PATIENCE_MS);
        few_nodes_pass (&s_world, 1);
    }
}

static uint64_t s_create_index (void)
{
    const dtkv_node_t *top = dtkv_tree_find (s_tree (TARGET), (const uint8_t *) "app", 3);
    ck_assert_msg (top, "the directory is gone");
    return top->create_index;
}

static void s_release_after_the_move (void)
{
    for (int ms = 0; s_tree (SOURCE)->migration->departure.phase != PROTOCOL_SUBTREE_DONE; ms++) {
        ck_assert_int_lt (ms, PATIENCE_MS);
        few_nodes_pass (&s_world, 1);
    }
    const uint64_t created = s_create_index ();
    sim_net_release (s_world.lan.net);
    few_nodes_pass (&s_world, SETTLE_MS);
    ck_assert_msg (s_create_index () == created, "the directory has been replaced");
}

START_TEST (a_late_step_does_not_hide_a_subtree_that_has_moved)
{
    s_move_until_detained (
        (raft_wire_call_t){.is_message = true, .call.operation = CLUSTER_MOVE_STEP});
    s_release_after_the_move ();
}
END_TEST

START_TEST (a_deposed_leader_does_not_hide_a_subtree_that_has_moved)
{
    s_move_until_detained ((raft_wire_call_t){.call.operation = PROTOCOL_SUBTREE_CHECK});
    s_hand_over (TARGET_NODE);
    s_release_after_the_move ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_late_open");
    TCase *tcase = tcase_create ("late open");
    tcase_add_checked_fixture (tcase, s_setup, s_teardown);
    tcase_add_test (tcase, a_late_step_does_not_hide_a_subtree_that_has_moved);
    tcase_add_test (tcase, a_deposed_leader_does_not_hide_a_subtree_that_has_moved);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
