// Node calls between whole simulated nodes, with every placement, plain and encrypted.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "raft/group/raft_change.h"
#include "raft/node/raft_node.h"
#include "tests/run_suite.h"
#include "tests/sim/calls_world.h"
#include "transport/net/net_rpc.h"
#include "transport/protocol/protocol_catalog.h"
#include "transport/protocol/protocol_operation.h"

#define BODY(text) .body = (text), .bytes = sizeof (text) - 1

#define PUT_KEY BODY ("\x92\xa1z\xa3one")
#define GET_KEY BODY ("\x91\xa1z")

static calls_world_t s_world;
static calls_order_t s_order; // The last one of s_request and s_message.

static void s_teardown (void)
{
    calls_world_deinit (&s_world);
    dt_buffer_deinit (&s_order.reply.body);
}

static int s_call (uint32_t from, bool is_message, raft_call_t call)
{
    s_order.call = call;
    s_order.is_message = is_message;
    return calls_world_call (&s_world, from, &s_order);
}

static int s_request (uint32_t from, raft_call_t call)
{
    return s_call (from, false, call);
}

static int s_message (uint32_t from, raft_call_t call)
{
    return s_call (from, true, call);
}

static int s_ping (uint32_t from, uint32_t to)
{
    return s_request (from, (raft_call_t){.node_id = to, .operation = PROTOCOL_PING});
}

static bool s_holds (const dt_buffer_t *body, const char *text)
{
    return body->bytes > 0 && memmem (body->data, body->bytes, text, strlen (text));
}

// Write a key through whichever founder leads, and return that node.
static uint32_t s_put (uint32_t from)
{
    raft_call_t put = {.node_id = 1, .group_id = 1, .operation = PROTOCOL_PUT, PUT_KEY};
    if (s_request (from, put) == DT_ERR_NOT_LEADER) {
        put.node_id = s_order.reply.leader_id;
        s_request (from, put);
    }
    ck_assert_int_eq (s_order.rc, 0);
    ck_assert_int_ge (s_order.reply.code, 0);
    return put.node_id;
}

START_TEST (members_carry_out_each_others_requests)
{
    calls_world_init (&s_world, _i);
    uint32_t leader = s_put (1), follower = 3 - leader;
    uint64_t index = s_order.reply.index;
    ck_assert_uint_gt (index, 0);
    for (uint32_t from = 1; from <= FOUNDERS; from++) {
        const raft_call_t put = {.node_id = follower, .operation = PROTOCOL_PUT, PUT_KEY};
        ck_assert_int_eq (s_request (from, put), DT_ERR_NOT_LEADER);
        ck_assert_uint_eq (s_order.reply.leader_id, leader);
        const raft_call_t get = {.node_id = follower, .operation = PROTOCOL_GET, GET_KEY};
        ck_assert_int_eq (s_request (from, get), 0);
        ck_assert (s_holds (&s_order.reply.body, "one"));
        ck_assert_uint_ge (s_order.reply.index, index);
        ck_assert_int_eq (s_ping (from, leader), 0);
        ck_assert_uint_eq (s_order.reply.body.bytes, 0);
    }
}
END_TEST

START_TEST (bad_requests_are_refused_and_no_call_counts_as_a_client)
{
    calls_world_init (&s_world, _i);
    uint32_t leader = s_put (2);
    raft_call_t call = {.node_id = leader, .operation = PROTOCOL_WATCH_OPEN};
    ck_assert_int_eq (s_request (2, call), DT_ERR_UNKNOWN_OPERATION);
    call.operation = ECHO;
    ck_assert_int_eq (s_request (2, call), DT_ERR_UNKNOWN_OPERATION);
    call = (raft_call_t){.node_id = leader, .operation = PROTOCOL_GET, BODY ("\x93\x01")};
    ck_assert_int_eq (s_request (2, call), DT_ERR_MALFORMED);
    call = (raft_call_t){.node_id = leader, .group_id = 9, .operation = PROTOCOL_STATUS};
    ck_assert_int_lt (s_request (2, call), 0);
    call.group_id = 1;
    ck_assert_int_eq (s_request (2, call), 0);

    net_counters_t counters;
    raft_node_t *node = raft_calls_node (s_world.nodes[leader].calls);
    raft_node_counters (node, &counters);
    ck_assert_mem_eq (&counters, &(net_counters_t){0}, sizeof counters);
    ck_assert_ptr_null (raft_node_durations (node, PROTOCOL_PUT));
    ck_assert_ptr_null (raft_node_durations (node, PROTOCOL_STATUS));
}
END_TEST

START_TEST (a_stranger_is_answered_but_not_obeyed)
{
    calls_world_init (&s_world, _i);
    ck_assert_int_eq (s_ping (STRANGER, 1), DT_ERR_DENIED);
    const raft_call_t hello = {.node_id = 1, .operation = ECHO, BODY ("hello")};
    ck_assert_int_eq (s_message (STRANGER, hello), 0);
    ck_assert (s_holds (&s_order.reply.body, "hello"));
    const raft_call_sender_t *sender = &s_world.nodes[1].sender;
    ck_assert_uint_eq (sender->node_id, STRANGER);
    ck_assert_uint_eq (sender->directory_id,
                       raft_calls_identity (s_world.nodes[STRANGER].calls).directory_id);
    ck_assert (!sender->is_member && !sender->is_trusted && !curve_key_is_set (&sender->key));

    ck_assert_int_eq (s_message (2, hello), 0);
    ck_assert (sender->is_member && sender->is_trusted);
    const raft_call_sender_t two = raft_calls_identity (s_world.nodes[2].calls);
    ck_assert_int_eq (curve_key_compare (&sender->key, &two.key), 0);

    // Neither a link to a node nor its place in the setting `members` is a reason to trust it.
    const raft_call_node_t node =
        calls_world_describe (&s_world, STRANGER, RAFT_CALL_TRUST_IF_MEMBER);
    calls_world_list (&s_world, 1, &node);
    ck_assert_int_eq (s_ping (STRANGER, 1), DT_ERR_DENIED);
    ck_assert_int_eq (s_ping (1, STRANGER), DT_ERR_DENIED);
    ck_assert_uint_eq (s_world.nodes[1].warnings + s_world.nodes[STRANGER].warnings, 0);
}
END_TEST

START_TEST (the_list_gives_trust_and_takes_it_away)
{
    calls_world_init (&s_world, _i);
    raft_call_node_t node = calls_world_describe (&s_world, STRANGER, RAFT_CALL_TRUST_ALWAYS);
    calls_world_list (&s_world, 1, &node);
    ck_assert_int_eq (s_ping (STRANGER, 1), 0);
    node.directory_id++;
    calls_world_list (&s_world, 1, &node);
    ck_assert_int_eq (s_ping (STRANGER, 1), DT_ERR_DENIED);
    node.directory_id--;
    node.endpoint[0] = 0;
    calls_world_list (&s_world, 1, &node);
    ck_assert_int_eq (s_ping (STRANGER, 1), 0);
    ck_assert_int_eq (s_ping (1, STRANGER), DT_ERR_TIMEOUT); // There is no link to it any more.
    calls_world_list (&s_world, 1, NULL);
    ck_assert_int_eq (s_ping (STRANGER, 1), DT_ERR_DENIED);
    node = calls_world_describe (&s_world, 2, RAFT_CALL_TRUST_NEVER);
    calls_world_list (&s_world, 1, &node);
    ck_assert_int_eq (s_ping (2, 1), DT_ERR_DENIED);
    const raft_call_t get = {.node_id = 1, .operation = PROTOCOL_GET, GET_KEY};
    ck_assert_int_gt (s_request (1, get), 0); // Their group still answers: there is no such key.
}
END_TEST

START_TEST (a_joiner_obeys_a_member_as_soon_as_it_has_listed_it)
{
    calls_world_init (&s_world, _i);
    const raft_call_node_t joiner =
        calls_world_describe (&s_world, STRANGER, RAFT_CALL_TRUST_ALWAYS);
    const raft_call_node_t member = calls_world_describe (&s_world, 1, RAFT_CALL_TRUST_ALWAYS);
    calls_world_list (&s_world, STRANGER, &member);
    calls_world_list (&s_world, 1, &joiner);
    ck_assert_int_eq (s_ping (1, STRANGER), 0);
    ck_assert_int_eq (s_ping (STRANGER, 1), 0);
}
END_TEST

START_TEST (the_cluster_key_alone_is_not_enough)
{
    calls_world_init (&s_world, 1);
    raft_call_node_t node = calls_world_describe (&s_world, STRANGER, RAFT_CALL_TRUST_ALWAYS);
    node.key = (curve_key_t){{0}};
    calls_world_list (&s_world, 1, &node);
    ck_assert_int_eq (s_ping (STRANGER, 1), DT_ERR_DENIED);
    node.key = (curve_key_t){{9, 9}};
    calls_world_list (&s_world, 1, &node);
    ck_assert_int_eq (s_ping (STRANGER, 1), DT_ERR_TIMEOUT); // Its frames are refused.
}
END_TEST

START_TEST (a_listed_key_or_address_does_not_override_a_groups)
{
    calls_world_init (&s_world, 1);
    raft_call_node_t node = calls_world_describe (&s_world, 2, RAFT_CALL_TRUST_ALWAYS);
    node.key = (curve_key_t){{9, 9}};
    strcpy (node.endpoint, "tcp://elsewhere:9331");
    calls_world_list (&s_world, 1, &node);
    calls_world_pass (&s_world, 10000);
    ck_assert_int_eq (s_ping (2, 1), 0);
    ck_assert_int_eq (s_ping (1, 2), 0);
}
END_TEST

START_TEST (a_call_of_a_lower_epoch_does_nothing)
{
    calls_world_init (&s_world, _i);
    raft_call_t call = {.node_id = 1, .operation = ECHO, .epoch = {9, 9}};
    ck_assert_int_eq (s_message (STRANGER, call), 0); // A stranger cannot raise the epoch.
    call.epoch = (raft_call_epoch_t){2, 1};
    ck_assert_int_eq (s_message (2, call), 0);
    ck_assert_int_eq (s_message (2, call), 0);
    unsigned messages = s_world.nodes[1].messages;
    const raft_call_epoch_t lower[] = {{1, 7}, {2, 0}};
    for (uint32_t i = 0; i < 4; i++) {
        call.epoch = lower[i % 2];
        ck_assert_int_eq (s_message (1 + i / 2, call), DT_ERR_DENIED);
        ck_assert (s_order.reply.is_deposed);
    }
    ck_assert_uint_eq (s_world.nodes[1].messages, messages);
    call.operation = PROTOCOL_PING;
    ck_assert_int_eq (s_request (2, call), DT_ERR_DENIED);
    ck_assert_int_eq (s_ping (2, 1), 0); // It has no epoch.
    ck_assert (!s_order.reply.is_deposed);
}
END_TEST

START_TEST (only_calls_reach_a_hidden_group)
{
    calls_world_init (&s_world, _i);
    raft_config_t config = raft_config_sole (1);
    raft_config_describe (&config, raft_config_node (&s_world.founders, 1));
    dt_buffer_t body = {0};
    raft_change_write (&body, &config, 0, 0);
    uint32_t hidden = protocol_catalog_group (1);
    raft_call_t call = {.node_id = 1, .group_id = hidden, .operation = PROTOCOL_GROUP_ADD};
    call.body = body.data;
    call.bytes = body.bytes;
    ck_assert_int_lt (calls_world_ask (&s_world, 1, &call), 0);
    ck_assert_int_eq (s_request (2, call), 0);
    calls_world_pass (&s_world, 2000);
    call = (raft_call_t){.node_id = 1, .group_id = hidden, .operation = PROTOCOL_PUT, PUT_KEY};
    ck_assert_int_eq (s_request (2, call), 0);
    ck_assert_int_eq (calls_world_ask (&s_world, 1, &call), DT_ERR_UNKNOWN_GROUP);
    call = (raft_call_t){.node_id = 1, .group_id = hidden, .operation = PROTOCOL_GROUP_REMOVE};
    ck_assert_int_eq (s_request (2, call), 0);
    dt_buffer_deinit (&body);
}
END_TEST

// A large frame fills its connection while it is under way, and a heartbeat would be refused there.
START_TEST (large_bodies_arrive_apart_from_heartbeats)
{
    calls_world_init (&s_world, _i);
    sim_net_set_faults (
        s_world.lan.net,
        &(sim_net_faults_t){.delay_min_ns = MS (100), .capacity_bytes = RAFT_CALL_BYTES_MAX});
    uint8_t *body = dt_zalloc (RAFT_CALL_BYTES_MAX + 1, 1);
    body[RAFT_CALL_BYTES_MAX - 1] = 7;
    raft_call_t call = {.node_id = 1, .operation = ECHO, .body = body};
    call.bytes = RAFT_CALL_BYTES_MAX;
    for (uint32_t from = 2; from <= STRANGER; from++) {
        ck_assert_int_eq (s_message (from, call), 0);
        ck_assert_uint_eq (s_order.reply.body.bytes, call.bytes);
        ck_assert (memcmp (s_order.reply.body.data, body, call.bytes) == 0);
    }
    call.bytes++;
    ck_assert_int_eq (s_message (2, call), DT_ERR_TOO_BIG);
    ck_assert_uint_eq (sim_net_counters (s_world.lan.net)->control_full, 0);
    free (body);
}
END_TEST

START_TEST (strangers_cannot_crowd_out_members)
{
    calls_world_init (&s_world, _i);
    enum { FLOOD = 40 };
    static calls_order_t orders[FLOOD];
    for (int i = 0; i < FLOOD; i++) {
        orders[i] =
            (calls_order_t){.call = {.node_id = 1, .operation = SLOW_ECHO}, .is_message = true};
        calls_world_begin (&s_world, STRANGER, &orders[i]);
    }
    calls_world_pass (&s_world, 100);
    ck_assert_int_eq (s_ping (2, 1), 0);
    int answered = 0, busy = 0;
    for (int i = 0; i < FLOOD; i++) {
        int code = calls_world_finish (&s_world, &orders[i]);
        answered += code == 0;
        busy += code == DT_ERR_BUSY;
    }
    ck_assert_int_eq (answered, 32);
    ck_assert_int_eq (busy, FLOOD - 32);
}
END_TEST

START_TEST (calls_of_handlers_have_their_own_pool)
{
    calls_world_init (&s_world, _i);
    enum { POOL = 256 };
    static calls_order_t orders[POOL];
    for (int i = 0; i < POOL; i++) {
        orders[i] =
            (calls_order_t){.call = {.node_id = 1, .operation = SLOW_ECHO}, .is_message = true};
        calls_world_begin (&s_world, 2, &orders[i]);
    }
    calls_world_pass (&s_world, 100);
    const raft_call_t rpc = {
        .node_id = 1, .operation = PROTOCOL_RPC, .body = "\x92\x07\xc4\x00", .bytes = 4};
    ck_assert_int_eq (s_request (2, rpc), NET_RPC_NO_HANDLER);
    ck_assert_int_eq (s_request (STRANGER, rpc), DT_ERR_DENIED);
    for (int i = 0; i < POOL; i++) {
        ck_assert_int_eq (calls_world_finish (&s_world, &orders[i]), 0);
    }
}
END_TEST

START_TEST (a_duplicated_call_is_carried_out_once)
{
    calls_world_init (&s_world, _i);
    sim_net_set_faults (s_world.lan.net,
                        &(sim_net_faults_t){.delay_min_ns = MS (1), .duplicate_ppm = 1000000});
    ck_assert_int_eq (s_message (2, (raft_call_t){.node_id = 1, .operation = ECHO}), 0);
    calls_world_pass (&s_world, 1000);
    ck_assert_uint_eq (s_world.nodes[1].messages, 1);
}
END_TEST

START_TEST (a_reply_to_an_earlier_process_is_not_taken)
{
    calls_world_init (&s_world, _i);
    calls_order_t first = {.call = {.node_id = 1, .operation = SLOW_ECHO, BODY ("first")},
                           .is_message = true};
    calls_world_begin (&s_world, 2, &first);
    calls_world_pass (&s_world, 10);
    calls_world_kill (&s_world, 2);
    ck_assert_int_eq (calls_world_finish (&s_world, &first), DT_ERR_CANCELLED);
    calls_world_start (&s_world, 2);
    calls_world_pass (&s_world, 700);
    const raft_call_t second = {.node_id = 1, .operation = SLOW_ECHO, BODY ("second")};
    ck_assert_int_eq (s_message (2, second), 0);
    ck_assert (s_holds (&s_order.reply.body, "second"));
}
END_TEST

START_TEST (a_call_times_out_if_its_receiver_restarts_or_knows_no_calls)
{
    calls_world_init (&s_world, _i);
    s_order = (calls_order_t){.call = {.node_id = 1, .operation = SLOW_ECHO}, .is_message = true};
    calls_world_begin (&s_world, 2, &s_order);
    calls_world_pass (&s_world, 10);
    calls_world_kill (&s_world, 1);
    s_world.nodes[1].is_old = true;
    calls_world_start (&s_world, 1);
    ck_assert_int_eq (calls_world_finish (&s_world, &s_order), DT_ERR_TIMEOUT);
    unsigned warnings = s_world.nodes[1].warnings;
    ck_assert_int_eq (s_ping (2, 1), DT_ERR_TIMEOUT);
    ck_assert_int_eq (s_ping (STRANGER, 1), DT_ERR_TIMEOUT);
    ck_assert_uint_eq (s_world.nodes[1].warnings, warnings);
    const raft_call_t get = {.operation = PROTOCOL_CLUSTER_GET, BODY ("\x90")};
    ck_assert_int_eq (calls_world_ask (&s_world, 1, &get), DT_ERR_UNKNOWN_OPERATION);
}
END_TEST

// The service takes a second, and the deadline allows 200 ms.
static void s_begin_slow_call (uint32_t from, int64_t grace_ms)
{
    s_order.call = (raft_call_t){.node_id = 1, .operation = SLOW_ECHO, .grace_ns = MS (grace_ms)};
    s_order.is_message = true;
    s_order.timeout_ms = 200;
    calls_world_begin (&s_world, from, &s_order);
}

START_TEST (a_slow_call_gets_its_grace_and_no_more)
{
    calls_world_init (&s_world, _i);
    for (uint32_t from = 2; from <= NODES; from++) {
        const unsigned before = s_world.nodes[1].messages;
        s_begin_slow_call (from, 30000);
        ck_assert_int_eq (calls_world_finish (&s_world, &s_order), 0);
        ck_assert_uint_eq (s_world.nodes[1].messages, before + 1);
        s_begin_slow_call (from, 500);
        ck_assert_int_eq (calls_world_finish (&s_world, &s_order), DT_ERR_TIMEOUT);
    }
}
END_TEST

START_TEST (a_dead_receiver_gets_no_grace)
{
    calls_world_init (&s_world, _i);
    s_begin_slow_call (2, 30000);
    calls_world_pass (&s_world, 500);
    ck_assert (!s_order.is_done);
    calls_world_kill (&s_world, 1);
    calls_world_pass (&s_world, 260);
    ck_assert (s_order.is_done);
    ck_assert_int_eq (s_order.rc, DT_ERR_TIMEOUT);
}
END_TEST

START_TEST (a_lost_call_gets_no_grace)
{
    calls_world_init (&s_world, _i);
    s_order = (calls_order_t){
        .call = {.node_id = 1, .operation = SLOW_ECHO, .grace_ns = MS (30000)}, .is_message = true};
    calls_world_begin (&s_world, 2, &s_order);
    calls_world_pass (&s_world, 10);
    calls_world_kill (&s_world, 1);
    calls_world_start (&s_world, 1);
    calls_world_pass (&s_world, 3000);
    ck_assert (s_order.is_done);
    ck_assert_int_eq (s_order.rc, DT_ERR_TIMEOUT);
}
END_TEST

START_TEST (the_service_answers_clients_later_and_while_the_node_stops)
{
    calls_world_init (&s_world, _i);
    const raft_call_t get = {.node_id = 1, .operation = PROTOCOL_CLUSTER_GET, BODY ("\x90")};
    ck_assert_int_eq (calls_world_ask (&s_world, 1, &get), 0);
    ck_assert (s_holds (&s_world.client_body, "anyone"));
    ck_assert_int_eq (s_request (2, get), 0);
    ck_assert (s_holds (&s_order.reply.body, "node 2"));

    calls_world_push (&s_world, 1, &get);
    calls_world_pass (&s_world, 100);
    sim_node_stop_begin (s_world.lan.nodes[1].node);
    calls_world_pass (&s_world, 100);
    ck_assert_int_eq (s_world.client_code, DT_ERR_OUTCOME_UNKNOWN);
    ck_assert_int_eq (s_ping (2, 1), DT_ERR_STOPPING);
}
END_TEST

int main (void)
{
    const TTest *const for_all_variants[] = {
        members_carry_out_each_others_requests,
        bad_requests_are_refused_and_no_call_counts_as_a_client,
        a_stranger_is_answered_but_not_obeyed,
        the_list_gives_trust_and_takes_it_away,
        a_joiner_obeys_a_member_as_soon_as_it_has_listed_it,
        a_call_of_a_lower_epoch_does_nothing,
        only_calls_reach_a_hidden_group,
        strangers_cannot_crowd_out_members,
        calls_of_handlers_have_their_own_pool,
        a_duplicated_call_is_carried_out_once,
        a_reply_to_an_earlier_process_is_not_taken,
        a_call_times_out_if_its_receiver_restarts_or_knows_no_calls,
        a_slow_call_gets_its_grace_and_no_more,
        a_dead_receiver_gets_no_grace,
        a_lost_call_gets_no_grace,
        the_service_answers_clients_later_and_while_the_node_stops,
    };
    TCase *tcase = tcase_create ("sim_calls");
    tcase_add_checked_fixture (tcase, NULL, s_teardown);
    for (size_t i = 0; i < sizeof for_all_variants / sizeof *for_all_variants; i++) {
        tcase_add_loop_test (tcase, for_all_variants[i], 0, VARIANTS);
    }
    tcase_add_loop_test (tcase, large_bodies_arrive_apart_from_heartbeats, 0, 1);
    tcase_add_test (tcase, the_cluster_key_alone_is_not_enough);
    tcase_add_test (tcase, a_listed_key_or_address_does_not_override_a_groups);
    Suite *suite = suite_create ("sim_calls");
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
