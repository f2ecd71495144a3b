// Machines lose their disks and start again with the same settings, while others crash (docs/design/cluster.md).
//
// The machine in seat S runs node S + N * STEP. It asks the running nodes over the simulated network, as
// dtd does, and cluster_rejoin_judge decides.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_planted.h"
#include "dtkv/cluster/catalog/cluster_rejoin.h"
#include "raft/hosting/raft_seeds.h"
#include "tests/run_suite.h"
#include "tests/sim/sim_lan.h"
#include "transport/peer/peer_protocol.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum { STEP = 10, SEATS_MAX = 5, IDS = 60, ASKER = 99, SEEDS = 12, PATIENCE_S = 150, SILENT = -1 };

static sim_lan_t s_lan;
static raft_config_t s_founders, s_contacts[IDS];
static uint32_t s_seats;
static uint32_t s_ids[SEATS_MAX + 1]; // By seat. 0: the machine has an empty disk, and waits.
static uint32_t s_step;               // 0: the reconciler lets no node rejoin.
static bool s_lacks_permit;
static int s_code; // Of the last reply.

static void s_delay (void *context, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    (void) context;
    (void) op;
    (void) bytes;
    (void) fiber_sleep_until (fiber_now_ns () + 2000000 + stall_ns);
}

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    (void) argument;
    (void) client;
    msgpack_cursor_t cursor = sim_wire_cursor (data, bytes);
    protocol_reply_t reply;
    ck_assert_int_eq (protocol_reply_next (&cursor, &reply), 1);
    s_code = (int) reply.code;
}

static sim_node_t *s_node (uint32_t seat)
{
    return s_lan.nodes[s_ids[seat]].node;
}

static void s_start (uint32_t id)
{
    sim_lan_node_t *node = &s_lan.nodes[id];
    const bool joins = id > STEP;
    s_ids[id % STEP] = id;
    node->address = sim_lan_address (id % STEP);
    sim_lan_start (node, &(sim_node_options_t){
                             .delay = s_delay,
                             .reply = s_on_reply,
                             .segment_bytes = 64 * 1024,
                             .snapshot_after_bytes = 64 * 1024,
                             .in_flight_max = 1000,
                             .store = {.limits = DTKV_LIMITS_DEFAULT},
                             .election_timeout_ms = 300,
                             .bootstrap = joins ? NULL : &s_founders,
                             .contacts = joins ? &s_contacts[id] : &s_founders,
                             .net = s_lan.net,
                             .groups = {{.group_id = 1, .later = joins}},
                             .groups_count = 1,
                             .has_cluster_actor = true,
                             .service = node->address.service,
                             .rejoin_step = s_step,
                         });
}

static void s_crash (uint32_t seat)
{
    sim_lan_end (&s_lan.nodes[s_ids[seat]], sim_node_crash);
}

static void s_lose_disk (uint32_t seat)
{
    s_crash (seat);
    s_ids[seat] = 0;
}

static void s_count (cluster_rejoin_census_t *census, const transport_message_t *answer)
{
    static raft_seeds_t members;
    peer_frame_t frame;
    peer_part_t part;
    ck_assert_int_eq (peer_frame_read (&frame, answer->data, answer->bytes), 0);
    do {
        ck_assert_int_eq (peer_frame_next (&frame, &part), 1);
    } while (part.kind != PEER_LINK_SEED_ANSWER);
    if (part.bytes == 1) { // nil
        cluster_ids_add (&census->empty, frame.header.from % STEP);
        return;
    }
    msgpack_cursor_t cursor = sim_wire_cursor (part.data, part.bytes);
    census->is_taken |= msgpack_cursor_bool (&cursor);
    ck_assert (raft_seeds_read (&members, cursor.place, msgpack_cursor_left (&cursor)));
    cluster_ids_add (&census->running, frame.header.from % STEP);
    raft_config_t *contacts = &s_contacts[census->id];
    for (uint32_t i = 0; i < members.count; i++) {
        members.nodes[i].directory_id = 0;
        cluster_ids_add (&census->members, members.nodes[i].id % STEP);
        if (!census->is_taken && raft_node_list_add (&contacts->voters, members.nodes[i].id)) {
            (void) raft_config_describe (contacts, &members.nodes[i]);
        }
    }
}

static void s_ask (cluster_rejoin_census_t *census, uint32_t seat)
{
    peer_port_t *port = sim_net_open (s_lan.net, ASKER, "tcp://asker:9331");
    uint32_t id = s_ids[seat];
    ck_assert_int_eq (port->connect (port, id, sim_lan_address (seat).peer), 0);
    sim_lan_pass (&s_lan, 20);
    dt_buffer_t question = {0};
    peer_seed_write (&question, census->id, 0);
    (void) port->send (port, id, (peer_channel_t) 0, &question);
    dt_buffer_deinit (&question);
    sim_lan_pass (&s_lan, 20);
    transport_message_t answer = {0};
    (void) port->receive_refusal (port, &id, &answer);
    if (answer.data) {
        s_count (census, &answer);
        transport_message_release (&answer);
    }
    port->close (&port);
}

static cluster_rejoin_verdict_t s_judge (uint32_t id)
{
    ck_assert_uint_lt (id, IDS);
    cluster_rejoin_census_t census = {
        .id = id, .step = STEP, .is_founder = true, .lacks_permit = s_lacks_permit};
    for (uint32_t seat = 1; seat <= s_seats; seat++) {
        cluster_ids_add (&census.founders, seat);
        if (s_ids[seat] == 0) {
            cluster_ids_add (&census.empty, seat);
        } else {
            s_ask (&census, seat);
        }
    }
    return cluster_rejoin_judge (&census);
}

// Let each machine with an empty disk ask once, and then let time pass.
static void s_pass (int64_t ms)
{
    for (uint32_t seat = 1; seat <= s_seats; seat++) {
        for (uint32_t id = seat; s_ids[seat] == 0; id += STEP) {
            const cluster_rejoin_verdict_t verdict = s_judge (id);
            if (verdict == CLUSTER_REJOIN_WAIT) {
                break;
            }
            if (verdict != CLUSTER_REJOIN_NEXT_ID) {
                vfs_sim_disk_destroy (&s_lan.nodes[id].disk);
                s_start (id);
            }
        }
    }
    sim_lan_pass (&s_lan, ms);
}

// Put or get the only key.
static int s_request (uint32_t seat, uint32_t operation)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, operation == PROTOCOL_PUT ? 2 : 1);
    msgpack_write_text (&body, "key");
    if (operation == PROTOCOL_PUT) {
        msgpack_write_text (&body, "value");
    }
    s_code = SILENT;
    if (s_node (seat)) {
        sim_wire_send (
            sim_node_port (s_node (seat)), 1,
            &(protocol_request_t){
                .id = 1, .operation = operation, .group = 1, .body = {body.data, body.bytes}});
    }
    dt_buffer_deinit (&body);
    sim_lan_pass (&s_lan, 200);
    return s_code;
}

static const cluster_catalog_t *s_view (void)
{
    const cluster_catalog_t *view = NULL;
    for (uint32_t seat = 1; !view && seat <= s_seats; seat++) {
        view = s_node (seat) ? cluster_actor_view (sim_node_cluster_actor (s_node (seat))) : NULL;
    }
    return view;
}

static bool s_has_all_seats (const cluster_group_t *group)
{
    bool has = group && group->voters.count == s_seats && group->observers.count == 0;
    for (uint32_t seat = 1; has && seat <= s_seats; seat++) {
        has = cluster_ids_has (&group->healthy, s_ids[seat]);
    }
    return has;
}

static bool s_is_whole (void)
{
    const cluster_catalog_t *view = s_view ();
    bool is_whole =
        view && s_has_all_seats (cluster_catalog_group (view, 1)) && s_has_all_seats (&view->group);
    for (size_t i = 0; is_whole && i < view->nodes_count; i++) {
        const cluster_node_t *node = &view->nodes[i];
        is_whole = s_ids[node->id % STEP] == node->id
                       ? node->state == CLUSTER_NODE_ACTIVE
                       : node->state == CLUSTER_NODE_REMOVED || node->state == CLUSTER_NODE_NEW;
    }
    for (size_t i = 0; is_whole && i < view->plans_count; i++) {
        is_whole = cluster_plan_has_ended (&view->plans[i]);
    }
    return is_whole;
}

static bool s_heals (void)
{
    s_pass (5000); // The view may be from before the fault.
    for (int s = 0; s < PATIENCE_S && !s_is_whole (); s++) {
        s_pass (1000);
    }
    return s_is_whole ();
}

static void s_found (int seed, uint32_t seats, uint32_t step)
{
    s_lan = (sim_lan_t){.count = IDS,
                        .log_level = DT_LOG_INFO,
                        .log = getenv ("DT_VERBOSE") ? sim_lan_print : NULL,
                        .epoch_ms = INT64_C (1700000000000)};
    sim_lan_init (&s_lan, (uint64_t) seed + 1);
    sim_net_encrypt (s_lan.net);
    s_seats = seats;
    s_lacks_permit = false;
    s_step = step;
    for (uint32_t seat = 1; seat <= seats; seat++) {
        sim_lan_list (&s_founders, &s_founders.voters, seat);
    }
    ck_assert (s_heals ());
    ck_assert_int_eq (s_request (cluster_catalog_group (s_view (), 1)->leader, PROTOCOL_PUT), 0);
}

static void s_finish (void)
{
    ck_assert (s_heals ());
    for (uint32_t seat = 1; seat <= s_seats; seat++) {
        ck_assert_int_eq (s_request (seat, PROTOCOL_GET), 0);
    }
}

static void s_teardown (void)
{
    sim_lan_deinit (&s_lan);
}

static uint32_t s_any_seat (void)
{
    return 1 + (uint32_t) dt_random_below (&s_lan.random, s_seats);
}

// Stop at some moment after the first plan has been submitted.
static void s_pass_into_plan (uint64_t within_ms)
{
    for (int ms = 0; !s_view () || s_view ()->plans_count == 0; ms += 5) {
        ck_assert_int_lt (ms, PATIENCE_S * 1000);
        s_pass (5);
    }
    s_pass ((int64_t) dt_random_below (&s_lan.random, within_ms));
}

START_TEST (two_of_five_rejoin_while_nodes_restart)
{
    s_found (_i, 5, STEP);
    const uint32_t first = s_any_seat ();
    s_lose_disk (first);
    s_lose_disk (first % 5 + 1);
    for (int i = 0; i < 5; i++) {
        s_pass ((int64_t) dt_random_below (&s_lan.random, 3000));
        const uint32_t seat = s_any_seat ();
        if (s_ids[seat] != 0) {
            s_crash (seat);
            s_start (s_ids[seat]);
        }
    }
    s_finish ();
}
END_TEST

START_TEST (the_new_disk_is_lost_during_the_plan)
{
    s_found (_i, 3, STEP);
    const uint32_t seat = s_any_seat ();
    s_lose_disk (seat);
    s_pass_into_plan (UINT64_C (1) << _i % 12);
    s_lose_disk (seat);
    s_finish ();
}
END_TEST

START_TEST (the_old_disk_returns_during_the_plan)
{
    s_found (_i, 3, STEP);
    const uint32_t seat = s_any_seat ();
    s_lose_disk (seat);
    s_pass_into_plan (UINT64_C (1) << _i % 12);
    s_crash (seat);
    s_start (seat);
    s_pass (30000);
    if (cluster_catalog_node (s_view (), seat)->state == CLUSTER_NODE_REMOVED) {
        s_lose_disk (seat); // It came too late, so the operator empties it.
    }
    s_finish ();
}
END_TEST

// In the second run, the planted bug must make the acknowledged key vanish.
START_TEST (an_emptied_majority_creates_no_cluster_beside_a_survivor)
{
    s_found (0, 3, STEP);
    dt_planted_bug = _i ? DT_PLANTED_REJOINS_AS_ITSELF : DT_PLANTED_NONE;
    s_lose_disk (1);
    s_lose_disk (2);
    s_crash (3);
    s_pass (5000);
    ck_assert_int_eq (s_request (1, PROTOCOL_GET), _i ? DTKV_NOT_FOUND : SILENT);
    if (_i == 0) {
        s_start (3);
        s_pass (5000);
        s_pass (5000);
        ck_assert_uint_eq (s_ids[1] + s_ids[2], 0);
        s_start (1); // Its volume was only not mounted.
        s_finish ();
    }
}
END_TEST

// In the second run, the nodes have kept their permits, and the acknowledged key must vanish.
START_TEST (nodes_without_volumes_and_permits_create_no_second_cluster)
{
    s_found (0, 3, STEP);
    s_lacks_permit = _i == 0;
    for (uint32_t seat = 1; seat <= 3; seat++) {
        s_lose_disk (seat);
    }
    s_pass (5000);
    s_pass (5000);
    ck_assert_int_eq (s_request (1, PROTOCOL_GET), _i ? DTKV_NOT_FOUND : SILENT);
    if (_i == 0) {
        s_start (1);
        s_start (2);
        s_finish ();
    }
}
END_TEST

START_TEST (no_node_is_replaced_unless_the_operator_has_allowed_it)
{
    s_found (0, 3, 0);
    s_lose_disk (2);
    s_pass (30000);
    ck_assert_uint_eq (cluster_catalog_node (s_view (), 2 + STEP)->state, CLUSTER_NODE_NEW);
    ck_assert_uint_eq (s_view ()->plans_count, 0);
}
END_TEST

int main (void)
{
    const char *given = getenv ("DT_TEST_SEEDS");
    const int seeds = given ? (int) strtol (given, NULL, 10) : SEEDS;
    Suite *suite = suite_create ("sim_rejoin");
    TCase *tcase = tcase_create ("lost disks");
    tcase_add_checked_fixture (tcase, NULL, s_teardown);
    tcase_add_loop_test (tcase, two_of_five_rejoin_while_nodes_restart, 0, seeds);
    tcase_add_loop_test (tcase, the_new_disk_is_lost_during_the_plan, 0, seeds);
    tcase_add_loop_test (tcase, the_old_disk_returns_during_the_plan, 0, seeds);
    tcase_add_loop_test (tcase, an_emptied_majority_creates_no_cluster_beside_a_survivor, 0, 2);
    tcase_add_loop_test (tcase, nodes_without_volumes_and_permits_create_no_second_cluster, 0, 2);
    tcase_add_test (tcase, no_node_is_replaced_unless_the_operator_has_allowed_it);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
