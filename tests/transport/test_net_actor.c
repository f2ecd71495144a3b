// The net actor between clients and groups that answer when the test says so.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "actors/actor_system.h"
#include "actors/fiber/fiber_backend_sim.h"
#include "actors/fiber/fiber_dispatcher.h"
#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "tests/sim/sim_port.h"
#include "transport/net/net_actor.h"
#include "transport/net/net_crowd.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

enum {
    GROUPS = 20,
    MANY = 20, // groups, next to each of which another's batches wait
    FEW = 4,
    BATCHES = 8, // a group gets in a test
    WRITE = PROTOCOL_PUT,
    READ = PROTOCOL_GET,
    UNKNOWN = 9999,
    IN_FLIGHT_MAX = 1000,
};

typedef struct {
    actor_t *actor;
    net_requests_t *batches[BATCHES]; // it got and has not answered
    int count;                        // of them
} s_group_t;

typedef struct {
    dt_env_t env;
    fiber_backend_sim_t *backend;
    fiber_dispatcher_t *dispatcher;
    actor_system_t *system;
    sim_port_t *port;
    net_t *net;
    net_common_t common;
    s_group_t groups[GROUPS];
    unsigned frames;  // of replies that clients got
    unsigned replies; // in them
    unsigned refused; // of those, the ones with a code
    unsigned told;    // of these, the ones with a text
    int code;         // the last of these
} s_world_t;

static s_world_t s_world;

static int s_check (void *argument, uint32_t operation, const uint8_t *body, size_t bytes,
                    uint16_t *kind, const char **text)
{
    (void) argument;
    (void) body;
    (void) bytes;
    (void) text;
    *kind = protocol_is (operation, PROTOCOL_KIND_WRITE) ? NET_WRITE : NET_READ;
    return operation == UNKNOWN ? DT_ERR_UNKNOWN_OPERATION : 0;
}

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    (void) argument;
    (void) client;
    s_world.frames++;
    msgpack_cursor_t cursor;
    protocol_reply_t reply;
    msgpack_cursor_init (&cursor, data, bytes);
    while (protocol_reply_next (&cursor, &reply) == 1) {
        s_world.replies++;
        s_world.refused += reply.code != 0;
        s_world.told += reply.message.bytes > 0;
        s_world.code = reply.code ? -(int) reply.code : s_world.code;
    }
}

static void s_run_group (void *argument)
{
    s_group_t *self = argument;
    actor_message_t *message;
    while (actor_receive (self->actor, &message, FIBER_FOREVER) == 0) {
        ck_assert_int_lt (self->count, BATCHES);
        self->batches[self->count++] = (net_requests_t *) message;
    }
}

static void s_turn (void)
{
    for (int i = 0; i < 10; i++) {
        fiber_dispatcher_turn (s_world.dispatcher, 0);
    }
}

static void s_setup (void)
{
    s_world = (s_world_t){0};
    dt_env_posix_init (&s_world.env, 2, DT_LOG_ERROR);
    s_world.backend = fiber_backend_sim_new (1, true);
    s_world.dispatcher = fiber_dispatcher_new (&(fiber_dispatcher_options_t){
        .name = "node",
        .backend = fiber_backend_sim_base (s_world.backend),
        .env = &s_world.env,
    });
    s_world.system = actor_system_new (&s_world.env);
    actor_host_t *host = actor_system_add_local (s_world.system, s_world.dispatcher);
    s_world.port = sim_port_new (s_on_reply, NULL);
    net_common_init (&s_world.common, &s_world.env,
                     &(net_limits_t){.in_flight_max = IN_FLIGHT_MAX});
    s_world.net = net_new (host, &(net_options_t){
                                     .name = "net",
                                     .port = sim_port_base (s_world.port),
                                     .limits = {.in_flight_max = IN_FLIGHT_MAX},
                                     .common = &s_world.common,
                                 });
    for (uint32_t i = 0; i < GROUPS; i++) {
        s_group_t *group = &s_world.groups[i];
        group->actor = actor_new (
            host, &(actor_options_t){.name = "group", .run = s_run_group, .argument = group});
        net_add_group (s_world.net, &(net_group_t){i + 1, group->actor, s_check, NULL, NULL, NULL, false});
    }
    actor_system_start (s_world.system);
    s_turn ();
}

// A client asks a group, counted from 0.
static void s_ask (uint32_t group, uint32_t operation, size_t bytes)
{
    static const uint8_t zeros[32768];
    dt_buffer_t body = {0}, frame = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_bin (&body, zeros, (uint32_t) bytes);
    protocol_request_write (&frame, &(protocol_request_t){
                                        .id = 1,
                                        .group = group + 1,
                                        .operation = operation,
                                        .body = {body.data, body.bytes},
                                    });
    sim_port_push (s_world.port, 7, frame.data, frame.bytes);
    dt_buffer_deinit (&frame);
    dt_buffer_deinit (&body);
    s_turn ();
}

static void s_send_answer (uint32_t number)
{
    s_group_t *group = &s_world.groups[number];
    ck_assert_int_gt (group->count, 0);
    net_requests_t *requests = group->batches[0];
    memmove (&group->batches[0], &group->batches[1],
             (size_t) --group->count * sizeof group->batches[0]);
    net_replies_t *replies = net_replies_new ();
    net_replies_refuse (replies, requests, 0, requests->count, DT_ERR_BUSY, NULL, NULL);
    net_requests_free (requests);
    actor_answer (group->actor, net_actor (s_world.net), &replies->message);
}

static void s_answer (uint32_t number)
{
    s_send_answer (number);
    s_turn ();
}

static void s_answer_all (void)
{
    for (uint32_t i = 0; i < GROUPS; i++) {
        while (s_world.groups[i].count > 0) {
            s_answer (i);
        }
    }
}

static uint64_t s_in_flight (void)
{
    net_counters_t counters = {0};
    net_add_counters (s_world.net, &counters);
    return counters.in_flight;
}

static void s_teardown (void)
{
    s_answer_all ();
    ck_assert_uint_eq (s_in_flight (), 0);
    fiber_dispatcher_request_stop (s_world.dispatcher);
    while (fiber_dispatcher_turn (s_world.dispatcher, FIBER_FOREVER)) {
    }
    actor_system_join (s_world.system);
    net_destroy (&s_world.net);
    net_common_deinit (&s_world.common);
    actor_system_destroy (&s_world.system);
    fiber_dispatcher_destroy (&s_world.dispatcher);
    fiber_backend_sim_destroy (&s_world.backend);
}

// So many groups, the first ones, have a write each.
static void s_keep_busy (uint32_t groups)
{
    for (uint32_t i = 0; i < groups; i++) {
        s_ask (i, WRITE, 10);
        ck_assert_int_eq (s_world.groups[i].count, 1);
    }
}

START_TEST (while_few_groups_write_nothing_waits)
{
    s_keep_busy (FEW);
    s_ask (0, WRITE, 10);
    ck_assert_int_eq (s_world.groups[0].count, 2);
}
END_TEST

START_TEST (while_many_write_a_groups_next_writes_gather_until_the_last_are_answered)
{
    s_keep_busy (MANY);
    for (int i = 0; i < 5; i++) {
        s_ask (0, WRITE, 10);
    }
    ck_assert_int_eq (s_world.groups[0].count, 1);
    ck_assert_uint_eq (s_in_flight (), MANY + 5);
    s_answer (0);
    ck_assert_int_eq (s_world.groups[0].count, 1);
    ck_assert_uint_eq (s_world.groups[0].batches[0]->count, 5);
    ck_assert_uint_eq (s_in_flight (), MANY + 4);
}
END_TEST

static void s_be_busy (void *argument)
{
    const bool *busy = argument;
    while (*busy) {
        fiber_yield ();
    }
}

START_TEST (while_the_thread_is_busy_they_also_wait_for_as_many_as_were_answered)
{
    s_keep_busy (MANY);
    for (int i = 0; i < 3; i++) {
        s_ask (0, WRITE, 10);
    }
    s_answer (0);
    ck_assert_uint_eq (s_world.groups[0].batches[0]->count, 3);
    s_ask (0, WRITE, 10);
    bool busy = true;
    fiber_start (actor_group (s_world.groups[1].actor), "busy", s_be_busy, &busy, NULL);
    s_answer (0);
    s_ask (0, WRITE, 10);
    ck_assert_int_eq (s_world.groups[0].count, 0);
    s_ask (0, WRITE, 10);
    ck_assert_int_eq (s_world.groups[0].count, 1);
    ck_assert_uint_eq (s_world.groups[0].batches[0]->count, 3);
    s_ask (0, WRITE, 10);
    s_answer (0);
    ck_assert_int_eq (s_world.groups[0].count, 0);
    busy = false;
    s_turn ();
    ck_assert_int_eq (s_world.groups[0].count, 1);
}
END_TEST

START_TEST (groups_that_are_stuck_make_no_other_wait)
{
    s_keep_busy (MANY);
    s_answer (0);
    int64_t late_ns = fiber_backend_sim_now_ns (s_world.backend) + INT64_C (1100000000);
    while (fiber_backend_sim_now_ns (s_world.backend) < late_ns) {
        fiber_dispatcher_turn (s_world.dispatcher, late_ns);
    }
    s_ask (0, WRITE, 10);
    s_ask (0, WRITE, 10);
    ck_assert_int_eq (s_world.groups[0].count, 2);
}
END_TEST

START_TEST (a_full_batch_does_not_wait)
{
    s_keep_busy (MANY);
    uint32_t count = 0;
    for (size_t bytes = 5000; bytes < NET_BATCH_FULL_BYTES; bytes += 5000, count++) {
        s_ask (0, WRITE, 5000);
    }
    ck_assert_int_eq (s_world.groups[0].count, 1);
    s_ask (0, WRITE, 5000);
    ck_assert_int_eq (s_world.groups[0].count, 2);
    ck_assert_uint_eq (s_world.groups[0].batches[1]->count, count + 1);
}
END_TEST

START_TEST (reads_do_not_wait_for_writes)
{
    s_keep_busy (MANY);
    s_ask (0, WRITE, 10);
    s_ask (0, READ, 10);
    ck_assert_int_eq (s_world.groups[0].count, 2);
    ck_assert_int_eq (s_world.groups[0].batches[1]->message.type, NET_READ);
    s_answer (0);
    ck_assert_int_eq (s_world.groups[0].count, 2); // the read, and what had waited
}
END_TEST

START_TEST (answers_of_several_groups_to_a_client_travel_together)
{
    s_keep_busy (FEW);
    for (uint32_t i = 0; i < FEW; i++) {
        s_send_answer (i);
    }
    s_turn ();
    ck_assert_uint_eq (s_world.frames, 1);
}
END_TEST

START_TEST (what_waits_for_a_group_that_is_removed_goes_with_it)
{
    s_keep_busy (MANY);
    s_ask (0, WRITE, 10);
    net_close_group (s_world.net, 1);
    ck_assert_uint_eq (net_group_in_flight (s_world.net, 1), 2);
    net_remove_group (s_world.net, 1);
    ck_assert_uint_eq (s_in_flight (), MANY - 1);
}
END_TEST

// --- what is refused here ------------------------------------------------------------------------

// A client asks a group so many things in one frame.
static void s_ask_at_once (unsigned count, uint32_t operation, uint32_t group, uint32_t timeout_ms)
{
    static const uint8_t empty = 0x90;
    dt_buffer_t frame = {0};
    for (unsigned i = 0; i < count; i++) {
        protocol_request_write (&frame, &(protocol_request_t){
                                            .id = i,
                                            .group = group,
                                            .operation = operation,
                                            .timeout_ms = timeout_ms,
                                            .body = {&empty, 1},
                                        });
    }
    sim_port_push (s_world.port, 7, frame.data, frame.bytes);
    dt_buffer_deinit (&frame);
    s_turn ();
}

static void s_change_nothing (void)
{
}

static void s_fill (void)
{
    s_ask_at_once (IN_FLIGHT_MAX, WRITE, 2, 0);
    ck_assert_uint_eq (s_in_flight (), IN_FLIGHT_MAX);
    ck_assert_uint_eq (s_world.refused, 0);
}

static void s_close (void)
{
    net_close_group (s_world.net, 1);
}

static void s_drain (void)
{
    net_drain (s_world.net);
    s_turn ();
}

static const struct {
    void (*prepare) (void);
    uint32_t operation;
    uint32_t group;
    int code;
} s_refusals[] = {
    {s_change_nothing, WRITE, GROUPS + 1, DT_ERR_UNKNOWN_GROUP},
    {s_change_nothing, UNKNOWN, 1, DT_ERR_UNKNOWN_OPERATION},
    {s_fill, WRITE, 1, DT_ERR_BUSY},
    {s_fill, READ, 1, DT_ERR_BUSY},
    {s_close, WRITE, 1, DT_ERR_STOPPING},
    {s_close, READ, 1, DT_ERR_STOPPING},
    {s_drain, WRITE, 1, DT_ERR_STOPPING},
    {s_drain, READ, 1, DT_ERR_STOPPING},
};

START_TEST (what_cannot_be_taken_is_refused_at_once_and_reaches_no_group)
{
    s_refusals[_i].prepare ();
    size_t before = s_in_flight ();
    s_ask_at_once (3, s_refusals[_i].operation, s_refusals[_i].group, 0);
    ck_assert_uint_eq (s_world.refused, 3);
    ck_assert_int_eq (s_world.code, s_refusals[_i].code);
    ck_assert_int_eq (s_world.groups[0].count, 0);
    ck_assert_uint_eq (s_in_flight (), before);
}
END_TEST

static void s_push (uint32_t client, protocol_request_t request)
{
    dt_buffer_t frame = {0};
    request.group = 1;
    protocol_request_write (&frame, &request);
    sim_port_push (s_world.port, client, frame.data, frame.bytes);
    dt_buffer_deinit (&frame);
}

#define BODY(text) {(const uint8_t *) (text), sizeof (text) - 1}

static const struct {
    uint32_t operation;
    net_class_t of_class; // NET_CLASS_WORK: it is refused.
    msgpack_slice_t body;
} s_classes[] = {
    {PROTOCOL_TAKE_EXTEND, NET_CLASS_RENEWAL, BODY ("\x90")},
    {PROTOCOL_WATCH_ACK, NET_CLASS_RENEWAL, BODY ("\x90")},
    {PROTOCOL_SETTLE, NET_CLASS_RELEASE, BODY ("\x90")},
    {PROTOCOL_TAKE, NET_CLASS_WORK, BODY ("\x90")},
    {PROTOCOL_TAKE_READ, NET_CLASS_RENEWAL, BODY ("\x92\xa0\x01")},
    {PROTOCOL_TAKE_READ, NET_CLASS_WAIT, BODY ("\x94\xa0\x01\xc0\x01")},
    {PROTOCOL_TOPIC_READ, NET_CLASS_WAIT, BODY ("\x96\xa0\x00\x00\xc0\xc0\x01")},
    {PROTOCOL_TOPIC_READ, NET_CLASS_WORK, BODY ("\x96\xa0\x00\x00\x01\x01\xc0")},
    {PROTOCOL_BATCH_REMOVE, NET_CLASS_RELEASE, BODY ("\x91\x90")},
    {PROTOCOL_BATCH_REMOVE, NET_CLASS_WORK, BODY ("\x91\x91\xa0")},
    // A put and a settle; the same with the settle in the other branch; a guarded settle and put.
    {PROTOCOL_TRANSACTION, NET_CLASS_RELEASE, BODY ("\x92\x90\x92\x92\x06\x90\x92\xcc\x94\x90")},
    {PROTOCOL_TRANSACTION, NET_CLASS_WORK, BODY ("\x93\x90\x91\x92\x06\x90\x91\x92\xcc\x94\x90")},
    {PROTOCOL_GUARDED, NET_CLASS_RELEASE, BODY ("\x93\x90\xcc\x94\x90")},
    {PROTOCOL_GUARDED, NET_CLASS_WORK, BODY ("\x93\x90\x06\x90")},
};

START_TEST (a_full_node_admits_only_waits_and_upkeep)
{
    s_fill ();
    s_push (8, (protocol_request_t){.operation = s_classes[_i].operation, .body = s_classes[_i].body});
    s_turn ();
    const net_class_t wanted = s_classes[_i].of_class;
    ck_assert_uint_eq (s_world.refused, wanted == NET_CLASS_WORK);
    ck_assert_uint_eq (s_world.common.shares.all.amounts[wanted], wanted != NET_CLASS_WORK);
    s_answer_all ();
    ck_assert_uint_eq (s_world.common.shares.all.amounts[wanted], 0);
}
END_TEST

START_TEST (no_read_waits_for_the_index_of_another_client)
{
    s_push (1, (protocol_request_t){.operation = READ});
    s_push (2, (protocol_request_t){.operation = READ, .min_index = 1000});
    s_push (2, (protocol_request_t){.operation = READ, .min_index = 2000});
    s_push (3, (protocol_request_t){.operation = READ});
    s_push (4, (protocol_request_t){.operation = READ});
    s_turn ();
    ck_assert_int_eq (s_world.groups[0].count, 3);
    for (int i = 0; i < 3; i++) {
        ck_assert_uint_eq (s_world.groups[0].batches[i]->min_index, i == 1 ? 2000 : 0);
    }
}
END_TEST

START_TEST (the_index_of_another_group_makes_a_stale_read_linearizable)
{
    const uint64_t present = UINT64_C (1) << 28, others[] = {present - 1000, 57, 2 * present};
    s_push (1, (protocol_request_t){
                   .operation = READ, .read_mode = PROTOCOL_READ_STALE, .min_index = present + 5});
    s_push (1, (protocol_request_t){
                   .operation = READ, .read_mode = PROTOCOL_READ_STALE, .min_index = others[_i]});
    s_turn ();
    net_requests_t *reads = s_world.groups[0].batches[0];
    ck_assert_uint_eq (reads->count, 2);
    net_requests_replace_far_indexes (reads, present);
    ck_assert_uint_eq (reads->min_index, present + 5);
    ck_assert_uint_eq (reads->read_mode, _i == 0 ? PROTOCOL_READ_STALE : PROTOCOL_READ_LINEARIZABLE);
}
END_TEST

START_TEST (a_frame_full_of_nonsense_is_not_answered_with_a_book)
{
    s_ask_at_once (5000, UNKNOWN, 1, 0);
    ck_assert_uint_eq (s_world.refused, 5000);
    ck_assert_uint_eq (s_world.told, 4096);
    s_ask_at_once (3, UNKNOWN, 1, 0);
    ck_assert_uint_eq (s_world.told, 4099);
}
END_TEST

START_TEST (a_group_is_told_how_long_its_clients_wait)
{
    static const uint32_t times_ms[][2] = {
        {1, 1},
        {5000, 5000},
        {0, PROTOCOL_TIMEOUT_MS_DEFAULT},
        {PROTOCOL_TIMEOUT_MS_MAX, PROTOCOL_TIMEOUT_MS_MAX},
        {PROTOCOL_TIMEOUT_MS_MAX + 1, PROTOCOL_TIMEOUT_MS_MAX},
        {UINT32_MAX, PROTOCOL_TIMEOUT_MS_MAX},
    };
    for (size_t i = 0; i < sizeof times_ms / sizeof *times_ms; i++) {
        int64_t wait_ns = (int64_t) times_ms[i][1] * 1000000;
        int64_t before_ns = s_world.env.now_ns (&s_world.env);
        s_ask_at_once (1, READ, 1, times_ms[i][0]);
        int64_t after_ns = s_world.env.now_ns (&s_world.env);
        ck_assert_int_eq (s_world.groups[0].count, 1);
        int64_t deadline_ns = s_world.groups[0].batches[0]->deadline_ns;
        ck_assert_int_ge (deadline_ns, before_ns + wait_ns);
        ck_assert_int_le (deadline_ns, after_ns + wait_ns);
        s_answer (0);
    }
}
END_TEST

START_TEST (answers_of_a_group_that_was_removed_do_not_count_for_the_next_of_its_id)
{
    s_keep_busy (1);
    net_close_group (s_world.net, 1);
    net_remove_group (s_world.net, 1);
    net_add_group (s_world.net, &(net_group_t){1, s_world.groups[0].actor, s_check, NULL, NULL, NULL, false});
    s_ask (0, WRITE, 10);
    ck_assert_uint_eq (net_group_in_flight (s_world.net, 1), 1);
    s_answer (0); // the former one's
    ck_assert_uint_eq (net_group_in_flight (s_world.net, 1), 1);
    s_answer (0);
    ck_assert_uint_eq (net_group_in_flight (s_world.net, 1), 0);
}
END_TEST

// Answer three requests to a client that has little room: the second shortly, the others with so many bytes.
static void s_answer_without_room (uint32_t operation, uint32_t bytes, bool with_push)
{
    static const uint8_t zeros[4000];
    sim_port_limit (s_world.port, 500);
    s_ask_at_once (3, operation, 1, 1000);
    ck_assert_int_eq (s_world.groups[0].count--, 1);
    net_requests_t *requests = s_world.groups[0].batches[0];
    net_replies_t *replies = net_replies_new ();
    dt_buffer_t body = {0};
    for (uint32_t at = 0; at < requests->count; at++) {
        dt_buffer_clear (&body);
        msgpack_write_bin (&body, zeros, at == 1 ? 10 : bytes);
        net_replies_add (replies, requests, at,
                         &(net_answer_t){.body = body.data, .body_bytes = body.bytes});
    }
    if (with_push) {
        protocol_reply_write_plain (net_replies_frame (replies, requests->clients), 99, 0, 0,
                                    body.data, body.bytes);
    }
    dt_buffer_deinit (&body);
    net_requests_free (requests);
    actor_answer (s_world.groups[0].actor, net_actor (s_world.net), &replies->message);
    s_turn ();
}

START_TEST (a_client_without_room_for_long_replies_is_told_to_ask_again)
{
    static const uint32_t operations[] = {READ, WRITE, PROTOCOL_WATCH_ADD};
    bool reads = operations[_i % 3] == READ;
    s_answer_without_room (operations[_i % 3], _i < 3 ? 300 : 4000, false); // joined, or not
    ck_assert_uint_eq (s_world.replies, 3);
    ck_assert_uint_eq (s_world.refused, 2);
    ck_assert_uint_eq (s_world.told, 1);
    ck_assert_int_eq (s_world.code, reads ? DT_ERR_BUSY : DT_ERR_OUTCOME_UNKNOWN);
}
END_TEST

START_TEST (no_refusal_stands_in_for_a_push)
{
    s_answer_without_room (READ, _i == 0 ? 300 : 4000, true);
    ck_assert_uint_eq (s_world.replies, 0);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("net_actor");
    TCase *facts = tcase_create ("facts");
    tcase_add_checked_fixture (facts, s_setup, s_teardown);
    tcase_add_test (facts, while_few_groups_write_nothing_waits);
    tcase_add_test (facts,
                    while_many_write_a_groups_next_writes_gather_until_the_last_are_answered);
    tcase_add_test (facts, while_the_thread_is_busy_they_also_wait_for_as_many_as_were_answered);
    tcase_add_test (facts, groups_that_are_stuck_make_no_other_wait);
    tcase_add_test (facts, a_full_batch_does_not_wait);
    tcase_add_test (facts, reads_do_not_wait_for_writes);
    tcase_add_test (facts, answers_of_several_groups_to_a_client_travel_together);
    tcase_add_test (facts, what_waits_for_a_group_that_is_removed_goes_with_it);
    tcase_add_loop_test (facts, what_cannot_be_taken_is_refused_at_once_and_reaches_no_group, 0,
                         sizeof s_refusals / sizeof *s_refusals);
    tcase_add_loop_test (facts, a_full_node_admits_only_waits_and_upkeep, 0,
                         sizeof s_classes / sizeof *s_classes);
    tcase_add_test (facts, no_read_waits_for_the_index_of_another_client);
    tcase_add_loop_test (facts, the_index_of_another_group_makes_a_stale_read_linearizable, 0, 3);
    tcase_add_test (facts, a_frame_full_of_nonsense_is_not_answered_with_a_book);
    tcase_add_test (facts, a_group_is_told_how_long_its_clients_wait);
    tcase_add_test (facts, answers_of_a_group_that_was_removed_do_not_count_for_the_next_of_its_id);
    tcase_add_loop_test (facts, a_client_without_room_for_long_replies_is_told_to_ask_again, 0, 6);
    tcase_add_loop_test (facts, no_refusal_stands_in_for_a_push, 0, 2);
    suite_add_tcase (suite, facts);
    return run_suite (suite);
}
