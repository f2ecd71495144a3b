// How many threads of which kind a node has.

#include <check.h>

#include "base/dt_limits.h"
#include "raft/engine/node_threads.h"
#include "raft/node/raft_lanes.h"
#include "tests/run_suite.h"
#include "transport/net/net_actor.h"

static node_threads_t s_by (node_placement_t placement, size_t processors, size_t groups)
{
    node_config_t config = {.placement = placement, .lanes = 5};
    return node_threads (&config, processors, groups);
}

START_TEST (up_to_four_processors_have_one_thread)
{
    for (size_t processors = 1; processors <= 4; processors++) {
        for (size_t groups = 0; groups <= 100; groups++) {
            node_threads_t threads = s_by (NODE_PLACEMENT_AUTO, processors, groups);
            ck_assert_uint_eq (threads.lanes, 1);
            ck_assert (!threads.spread);
        }
    }
}
END_TEST

START_TEST (with_more_one_group_is_spread_and_many_have_lanes)
{
    for (size_t processors = 5; processors <= 1000; processors++) {
        ck_assert (s_by (NODE_PLACEMENT_AUTO, processors, 1).spread);
        node_threads_t threads = s_by (NODE_PLACEMENT_AUTO, processors, 100);
        ck_assert (!threads.spread);
        ck_assert_uint_ge (threads.lanes, 2);
        ck_assert_uint_lt (threads.lanes, processors); // the network has a thread, too
        ck_assert_uint_le (threads.lanes, RAFT_LANES_MAX);
        ck_assert_uint_ge (threads.fronts, 2);
        ck_assert_uint_le (threads.fronts, NETS_MAX);
        ck_assert_uint_le (threads.lanes + threads.fronts + 1, processors + 1);
    }
    ck_assert_uint_eq (s_by (NODE_PLACEMENT_AUTO, 64, 30).lanes, 4);
    ck_assert_uint_eq (s_by (NODE_PLACEMENT_AUTO, 64, 300).lanes, 32);
}
END_TEST

START_TEST (plain_connections_need_no_thread_where_one_would_do)
{
    node_config_t config = {0};
    for (size_t processors = 1; processors <= 64; processors++) {
        node_threads_t threads = node_threads (&config, processors, 1);
        ck_assert_int_eq (threads.own, processors < 8);
        ck_assert_int_eq (threads.own, threads.clients == 1);
    }
    config.io_threads = 1;
    ck_assert (!node_threads (&config, 2, 1).own);
}
END_TEST

START_TEST (who_sets_the_placement_gets_it_on_any_machine)
{
    for (size_t processors = 1; processors <= 64; processors *= 4) {
        ck_assert_uint_eq (s_by (NODE_PLACEMENT_LANES, processors, 1).lanes, 5);
        ck_assert (!s_by (NODE_PLACEMENT_LANES, processors, 1).spread);
        ck_assert (s_by (NODE_PLACEMENT_SPREAD, processors, 100).spread);
        ck_assert_uint_eq (s_by (NODE_PLACEMENT_COMPACT, processors, 100).lanes, 1);
        ck_assert (!s_by (NODE_PLACEMENT_COMPACT, processors, 100).spread);
    }
}
END_TEST

START_TEST (lanes_share_the_open_files)
{
    ck_assert_uint_eq (node_threads_files (1), DT_OPEN_FILES_MAX);
    ck_assert_uint_eq (node_threads_files (4), DT_OPEN_FILES_MAX / 4);
    ck_assert_uint_ge (node_threads_files (RAFT_LANES_MAX), 64);
    ck_assert_uint_eq (node_threads_descriptors (&(node_threads_t){.lanes = 1, .fronts = 1}), 0);
    const node_threads_t many = {.lanes = RAFT_LANES_MAX, .fronts = NETS_MAX};
    ck_assert_uint_gt (node_threads_descriptors (&many), DT_OPEN_FILES_MAX);
}
END_TEST

START_TEST (clients_and_nodes_have_network_threads_of_their_own)
{
    for (uint32_t set = 0; set <= NODE_IO_THREADS_MAX; set++) {
        for (size_t processors = 1; processors <= 256; processors++) {
            node_config_t config = {.io_threads = set};
            node_threads_t threads = node_threads (&config, processors, 1);
            uint64_t clients = node_threads_of_clients (&threads);
            uint64_t nodes = node_threads_of_nodes (&threads);
            ck_assert_uint_eq (clients & nodes, 0);
            ck_assert_uint_eq (threads.fronts, 1);
            ck_assert_int_eq (__builtin_popcountll (clients), threads.clients);
            ck_assert_int_eq (__builtin_popcountll (nodes), threads.nodes);
            ck_assert_uint_eq ((clients | nodes) + 1, UINT64_C (1)
                                                          << (threads.clients + threads.nodes));
            ck_assert (!set || threads.clients == (int) set);
            ck_assert (set || processors > 4 || threads.clients == 1);
        }
    }
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("node_threads");
    tcase_add_test (tcase, up_to_four_processors_have_one_thread);
    tcase_add_test (tcase, with_more_one_group_is_spread_and_many_have_lanes);
    tcase_add_test (tcase, plain_connections_need_no_thread_where_one_would_do);
    tcase_add_test (tcase, who_sets_the_placement_gets_it_on_any_machine);
    tcase_add_test (tcase, lanes_share_the_open_files);
    tcase_add_test (tcase, clients_and_nodes_have_network_threads_of_their_own);
    Suite *suite = suite_create ("node_threads");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
