// The catalog names the cluster's first group, also if its reconciler has given up its replica.

#include <check.h>

#include "dtkv/cluster/reconciler/cluster_actor_internal.h"
#include "raft/session/dtkv_result.h"
#include "tests/run_suite.h"
#include "tests/sim/few_nodes.h"
#include "transport/protocol/protocol_operation.h"

enum { SETTLE_MS = 10000 };

static few_nodes_t s_world;

static void s_ask (uint32_t node, uint32_t group, uint32_t operation, dt_buffer_t body)
{
    const few_request_t request = {node, group, operation, body, true};
    ck_assert_msg (few_nodes_ask (&s_world, request) == DTKV_SUCCESS, "%s", s_world.text);
}

START_TEST (a_reconciler_without_the_first_group_still_names_it)
{
    few_nodes_init (&s_world, 1);
    few_nodes_lead (&s_world, 1);
    few_nodes_found (&s_world, FEW_GUEST);
    few_nodes_change (&s_world, 1, "12", "");
    few_nodes_pass (&s_world, SETTLE_MS);
    s_ask (3, 1, PROTOCOL_GROUP_REMOVE, (dt_buffer_t){});
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        few_nodes_kill (&s_world, id);
        s_world.nodes[id].has_cluster_actor = true;
        few_nodes_start (&s_world, id);
    }
    few_nodes_pass (&s_world, SETTLE_MS);
    for (uint32_t id = 1; id <= FEW_NODES; id++) {
        const cluster_actor_t *actor = sim_node_cluster_actor (s_world.lan.nodes[id].node);
        ck_assert ((actor->reconciler != nullptr) == (id == 3));
        ck_assert_uint_eq (actor->copy.first_group, 1);
    }
    few_nodes_deinit (&s_world);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_first_group");
    TCase *tcase = tcase_create ("first group");
    tcase_add_test (tcase, a_reconciler_without_the_first_group_still_names_it);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
