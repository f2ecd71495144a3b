// A whole node on the simulated world, driven by hand: the shortest way through every actor.

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_env_posix.h"
#include "raft/session/machine/session_machine.h"
#include "queue_format.h"
#include "queue_machine.h"
#include "tests/run_suite.h"
#include "tests/sim/one_node.h"
#include "transport/protocol/protocol_operation.h"

START_TEST (put_then_get_returns_the_value)
{
    one_node_t world;
    one_node_init (&world);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "one"), 0);
    ck_assert_uint_eq (world.reply.index,
                       3); // after the configuration and the leader's first entry
    one_node_expect_value (&world, "a", "one");
    one_node_deinit (&world);
}
END_TEST

START_TEST (acknowledged_writes_survive_a_power_cut)
{
    one_node_t world;
    one_node_init (&world);
    char path[16], value[16];
    for (int i = 0; i < 300; i++) {
        snprintf (path, sizeof path, "k%d", i);
        snprintf (value, sizeof value, "v%d", i);
        ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, path, value), 0);
    }
    sim_node_crash (&world.node);
    one_node_start (&world);
    for (int i = 0; i < 300; i++) {
        snprintf (path, sizeof path, "k%d", i);
        snprintf (value, sizeof value, "v%d", i);
        one_node_expect_value (&world, path, value);
    }
    one_node_deinit (&world);
}
END_TEST

START_TEST (restart_from_snapshot_and_log_gives_the_same_digest)
{
    one_node_t world;
    one_node_init (&world);
    char path[16];
    char value[2000];
    memset (value, 'x', sizeof value - 1);
    value[sizeof value - 1] = 0;
    for (int i = 0; i < 200; i++) { // several snapshots' worth
        snprintf (path, sizeof path, "k%d", i % 50);
        one_node_call (&world, PROTOCOL_PUT, path, value);
    }
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_SNAPSHOT_TAKE, NULL, NULL), 0);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "after", "snapshot"), 0);
    uint64_t content = dtkv_store_content_digest (sim_node_store (world.node, 1));
    sim_node_stop (&world.node);
    one_node_start (&world);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_STATUS, NULL, NULL), 0);
    ck_assert (dtkv_store_content_digest (sim_node_store (world.node, 1)) == content);
    one_node_expect_value (&world, "after", "snapshot");
    one_node_deinit (&world);
}
END_TEST

// --- a group whose machine gives up --------------------------------------------------------------

enum { PUTS = 20 };

static bool s_gives_up;
static int (*s_apply) (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *reply);

static int s_apply_or_give_up (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *reply)
{
    return s_gives_up ? DT_MACHINE_STOP : s_apply (self, entry, reply);
}

static dt_machine_t *s_make_moody (void *argument, dt_machine_t *tree)
{
    static dt_machine_ops_t ops;
    (void) argument;
    ops = *tree->ops;
    s_apply = ops.apply;
    ops.apply = s_apply_or_give_up;
    tree->ops = &ops;
    return tree;
}

// Group 1 and the guest lead; from now on the machine of group 1 applies nothing, and the disk
// takes its time.
static void s_init_moody (one_node_t *self)
{
    one_node_init_with (self, s_make_moody);
    one_node_add_guest (self);
    self->group = 1;
    ck_assert_uint_eq (one_node_call (self, PROTOCOL_PUT, "a", "one"), 0);
    s_gives_up = true;
    self->disk_ns = 1000000;
}

static void s_deinit_moody (one_node_t *self)
{
    one_node_deinit (self);
    s_gives_up = false;
}

// Shortly after the one before it, so that they are on different parts of their way.
static void s_send_put (one_node_t *self)
{
    dt_buffer_t body = one_node_texts ("a", "two");
    one_node_send (self, PROTOCOL_PUT, &body);
    one_node_let_pass (self, 100000);
}

START_TEST (a_group_that_fails_answers_all_it_was_asked)
{
    one_node_t world;
    s_init_moody (&world);
    one_node_expect_replies (&world);
    for (int i = 0; i < PUTS; i++) {
        s_send_put (&world);
    }
    one_node_await_replies (&world, false);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_PUT, "a", "three"), 73);
    ck_assert_uint_eq (one_node_call (&world, PROTOCOL_STATUS, NULL, NULL), 137);
    s_deinit_moody (&world);
}
END_TEST

START_TEST (a_group_that_fails_while_it_replays_its_log_answers_all_it_was_asked)
{
    one_node_t world;
    s_init_moody (&world);
    sim_node_stop (&world.node);
    one_node_launch (&world);
    one_node_expect_replies (&world);
    while (sim_node_failure (world.node) == 0) {
        s_send_put (&world);
    }
    one_node_await_replies (&world, false);
    s_deinit_moody (&world);
}
END_TEST

START_TEST (after_one_group_failed_a_stop_still_answers_what_others_were_asked)
{
    one_node_t world;
    s_init_moody (&world);
    world.writes_gather = true;
    sim_node_stop (&world.node);
    one_node_launch (&world);
    while (sim_node_failure (world.node) == 0 || !sim_node_ready (world.node)) {
        sim_node_turn (world.node, INT64_MAX);
    }
    world.group = GUEST;
    one_node_expect_replies (&world);
    for (int i = 0; i < _i; i++) {
        s_send_put (&world);
    }
    ck_assert (!world.answered);
    sim_node_stop (&world.node);
    ck_assert (world.answered);
    s_gives_up = false;
    one_node_start (&world);
    one_node_deinit (&world);
}
END_TEST

// --- a state machine of an application -----------------------------------------------------------

enum { MESSAGES = 400, MESSAGE_BYTES = 300 };

static dt_machine_t *s_queue_instead (void *argument, dt_machine_t *tree)
{
    (void) argument;
    tree->ops->destroy (tree);
    return session_machine_new (queue_machine_new (NULL), "queue",
                                &(session_options_t){.limits = DTKV_LIMITS_DEFAULT});
}

// Ask the queue; returns what its answer holds.
static queue_reader_t s_ask_queue (one_node_t *self, uint16_t operation, const uint8_t *payload,
                                   size_t bytes, bool may_die)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, operation);
    msgpack_write_bin (&body, payload, bytes);
    uint32_t kind = operation < QUEUE_READ ? PROTOCOL_COMMAND : PROTOCOL_QUERY;
    uint32_t code = one_node_ask (self, kind, &body, may_die);
    // A node whose disk has gone may still say so.
    bool known = self->answered && !(may_die && code >= 64);
    queue_reader_t reader = {.wrong = !known};
    if (known) {
        ck_assert_uint_eq (code, 0);
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, self->reply.body.data, self->reply.body.bytes);
        ck_assert_uint_eq (msgpack_cursor_array (&cursor), 2);
        ck_assert_int_eq (msgpack_cursor_int (&cursor), QUEUE_OK);
        msgpack_slice_t answer = msgpack_cursor_bytes (&cursor);
        reader = (queue_reader_t){.place = answer.data, .left = answer.bytes};
    }
    return reader;
}

// Append message `number`, again and again while the power is cut; its offset.
static uint64_t s_append_surely (one_node_t *self, uint32_t number, uint64_t *chance)
{
    uint8_t payload[2 + 4 + MESSAGE_BYTES] = {1, 'q'};
    queue_put_number (payload + 2, MESSAGE_BYTES, 4);
    queue_put_number (payload + 6, number, 4);
    self->seq = number + 1;
    for (;;) {
        queue_reader_t answer = s_ask_queue (self, QUEUE_APPEND, payload, sizeof payload, true);
        if (!answer.wrong) {
            return queue_take_number (&answer, 8);
        }
        sim_node_crash (&self->node);
        one_node_start (self);
        *chance = *chance * 6364136223846793005 + 1442695040888963407;
        vfs_sim_crash_at (self->disk, 1 + (*chance >> 40) % 60);
    }
}

static void s_open_session (one_node_t *self)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_uint (&body, 86400000);
    ck_assert_uint_eq (one_node_ask (self, PROTOCOL_SESSION_OPEN, &body, false), 0);
    self->session = self->reply.index;
}

START_TEST (messages_to_a_queue_are_there_once_and_in_order_over_power_cuts)
{
    one_node_t world;
    uint64_t chance = (uint64_t) _i;
    one_node_init_with (&world, s_queue_instead);
    s_ask_queue (&world, QUEUE_CREATE, (const uint8_t[18]){1, 'q'}, 18, false);
    s_open_session (&world);
    vfs_sim_crash_at (world.disk, 20);
    for (uint32_t i = 0; i < MESSAGES; i++) {
        ck_assert_uint_eq (s_append_surely (&world, i, &chance), i);
    }
    vfs_sim_crash_at (world.disk, 0);
    sim_node_crash (&world.node);
    one_node_start (&world);
    world.session = world.seq = 0;
    queue_reader_t answer =
        s_ask_queue (&world, QUEUE_READ, (const uint8_t[15]){1, 'q'}, 15, false);
    queue_take (&answer, 16);
    for (uint32_t i = 0; i < MESSAGES; i++) {
        ck_assert_uint_eq (queue_take_number (&answer, 8), i);
        queue_take (&answer, 8 + 4);
        ck_assert_uint_eq (queue_take_number (&answer, 4), i);
        queue_take (&answer, MESSAGE_BYTES - 4);
    }
    ck_assert (!answer.wrong);
    ck_assert_uint_eq (answer.left, 0);
    one_node_deinit (&world);
}
END_TEST

// A client gives the node 15/16 of its own timeout, so an answer that is this punctual reaches it.
START_TEST (query_that_waited_in_vain_is_told_so_in_time)
{
    one_node_t world;
    one_node_init_with (&world, s_queue_instead);
    s_ask_queue (&world, QUEUE_CREATE, (const uint8_t[18]){1, 'q'}, 18, false);
    const uint8_t read_and_wait[15] = {1, 'q', [14] = 1};
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, QUEUE_READ);
    msgpack_write_bin (&body, read_and_wait, sizeof read_and_wait);

    const int64_t asked_ns = world.env.now_ns (&world.env);
    ck_assert_uint_eq (one_node_ask (&world, PROTOCOL_QUERY, &body, false), 0);
    const int64_t waited_ms = (world.env.now_ns (&world.env) - asked_ns) / 1000000;
    ck_assert_int_ge (waited_ms, PROTOCOL_TIMEOUT_MS_DEFAULT);
    ck_assert_int_le (waited_ms, PROTOCOL_TIMEOUT_MS_DEFAULT + 2);

    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, world.reply.body.data, world.reply.body.bytes);
    ck_assert_uint_eq (msgpack_cursor_array (&cursor), 2);
    ck_assert_int_eq (msgpack_cursor_int (&cursor), DT_MACHINE_LATER);
    one_node_deinit (&world);
}
END_TEST

int main (void)
{
    TCase *tcase = tcase_create ("sim_node");
    tcase_add_test (tcase, put_then_get_returns_the_value);
    tcase_add_test (tcase, acknowledged_writes_survive_a_power_cut);
    tcase_add_test (tcase, restart_from_snapshot_and_log_gives_the_same_digest);
    tcase_add_test (tcase, a_group_that_fails_answers_all_it_was_asked);
    tcase_add_test (tcase, a_group_that_fails_while_it_replays_its_log_answers_all_it_was_asked);
    tcase_add_loop_test (tcase, after_one_group_failed_a_stop_still_answers_what_others_were_asked,
                         1, PUTS);
    tcase_add_loop_test (tcase, messages_to_a_queue_are_there_once_and_in_order_over_power_cuts, 0,
                         10);
    Suite *suite = suite_create ("sim_node");
    tcase_add_test (tcase, query_that_waited_in_vain_is_told_so_in_time);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
