// A whole node whose state machine takes simulated time for its work. The tests check the longest step
// of the node's thread, and how long a bystander waits beside a client that causes much work.
//
// The store charges its own work by the keys and bytes that it visits (dtkv_cost.h). A few operations
// take a fixed time on top of that, in one piece. Every test fails if a step is longer than STEP_MS_MAX
// or if the bystander waits longer than WAIT_MS_MAX, unless it has planted a bug.
//
// The program is compiled with the planted bugs. None is active unless a test plants it.

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_planted.h"
#include "dtkv/node/node_acts.h"
#include "tests/run_suite.h"
#include "tests/sim/sim_node.h"
#include "tests/sim/sim_wire.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

#define MS INT64_C (1000000)

enum { HEAVY, HEAVY_TOO, BYSTANDER, CROWD, CLIENTS = CROWD + 12 };

enum { MANY = 400, SEEDS = 12, STEP_MS_MAX = 12, WAIT_MS_MAX = 50, CODES = 128 };

enum { IN_FLIGHT_MAX = 60000 };

typedef struct {
    uint64_t sent, answered;
    uint64_t codes[CODES]; // How many replies had each code.
    uint64_t last_id;      // Of the last reply that was not a refusal.
    uint64_t last_index;   // Of that reply.
} s_client_t;

typedef struct {
    dt_env_t env;
    fiber_backend_sim_t *backend;
    vfs_sim_disk_t *disk;
    sim_node_t *node;
    const dt_machine_ops_t *inner; // The functions of the store.
    dt_machine_ops_t ops;          // The same, but they take time.
    int64_t step_ns;               // The work in the current round of the dispatcher.
    int64_t longest_step_ns;
    int64_t work_ns;         // All work so far.
    int64_t longest_wait_ns; // Of the bystander.
    bool has_one_principal;  // HEAVY and HEAVY_TOO prove the same key.
    bool has_administrator;  // HEAVY is the local administrator.
    uint32_t timeout_ms;     // Of the next requests.
    dt_env_t acts_env;       // Its log only counts bytes.
    node_acts_t *acts;       // It logs the administrative acts, as in dtd.
    uint64_t logged_bytes;   // Of all acts.
    uint64_t applied;        // The number of entries.
    s_client_t clients[CLIENTS];
} s_world_t;

static s_world_t s_world;      // The machine's functions have no other way to it.
static uint64_t s_work_ms_max; // The transaction-work-max of the next world; 0: none.

// --- a machine that takes time -------------------------------------------------------------------

static void s_take_time (dt_machine_t *machine, uint64_t work_ns)
{
    (void) machine;
    fiber_backend_sim_spend (s_world.backend, (int64_t) work_ns);
    s_world.step_ns += (int64_t) work_ns;
    s_world.work_ns += (int64_t) work_ns;
}

static void s_work (uint16_t operation)
{
    const bool is_long = operation == PROTOCOL_LIST || operation == PROTOCOL_RANGE_REMOVE ||
                         operation == PROTOCOL_MKDIR;
    s_take_time (NULL, operation == PROTOCOL_REMOVE       ? 1500
                       : is_long                          ? 5 * MS
                       : operation == PROTOCOL_RANGE_LIST ? MS / 2
                                                          : 0);
}

static int s_apply (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *reply)
{
    s_work (entry->operation);
    s_world.applied++;
    return s_world.inner->apply (self, entry, reply);
}

static int s_query (const dt_machine_t *self, uint16_t operation, const uint8_t *payload,
                    size_t bytes, dt_buffer_t *reply)
{
    s_work (operation);
    return s_world.inner->query (self, operation, payload, bytes, reply);
}

static dt_machine_t *s_wrap (void *argument, dt_machine_t *machine)
{
    (void) argument;
    s_world.inner = machine->ops;
    s_world.ops = *machine->ops;
    s_world.ops.apply = s_apply;
    s_world.ops.query = s_query;
    machine->ops = &s_world.ops;
    return machine;
}

// --- the world -----------------------------------------------------------------------------------

static int64_t s_now_ns (const dt_env_t *env)
{
    (void) env;
    return fiber_backend_sim_now_ns (s_world.backend);
}

static int64_t s_wall_ms (const dt_env_t *env)
{
    return s_now_ns (env) / MS;
}

static uint64_t s_entropy (const dt_env_t *env)
{
    (void) env;
    return 42;
}

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    (void) env;
    (void) level;
    fprintf (stderr, "%s\n", line);
}

static void s_log_act (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    (void) env;
    (void) level;
    s_world.logged_bytes += strlen (line);
}

static void s_delay (void *context, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    (void) context;
    (void) op;
    (void) bytes;
    (void) fiber_sleep_until (fiber_now_ns () + MS / 10 + stall_ns);
}

static uint64_t s_who (uint32_t client)
{
    if (s_world.has_administrator && client == HEAVY) {
        return DTKV_ACCESS_LOCAL;
    }
    return s_world.has_one_principal && client != BYSTANDER ? 1000 : 0;
}

// A client's requests are carried out in the order in which it sent them.
static void s_on_reply (void *argument, uint32_t number, const uint8_t *data, size_t bytes)
{
    (void) argument;
    s_client_t *client = &s_world.clients[number];
    msgpack_cursor_t frame = sim_wire_cursor (data, bytes);
    for (protocol_reply_t reply; protocol_reply_next (&frame, &reply) == 1;) {
        ck_assert_uint_lt (reply.code, CODES);
        client->codes[reply.code]++;
        client->answered++;
        if (reply.index > 0) {
            ck_assert_uint_gt (reply.id, client->last_id);
            ck_assert_uint_ge (reply.index, client->last_index);
            client->last_id = reply.id;
            client->last_index = reply.index;
        }
    }
}

static void s_step (void)
{
    s_world.step_ns = 0;
    sim_node_turn (s_world.node, s_now_ns (NULL) + MS);
    if (s_world.step_ns > s_world.longest_step_ns) {
        s_world.longest_step_ns = s_world.step_ns;
    }
}

static void s_begin (int seed, unsigned bug)
{
    dt_planted_bug = bug;
    s_world = (s_world_t){
        .env = {.now_ns = s_now_ns,
                .wall_ms = s_wall_ms,
                .entropy = s_entropy,
                .log = s_log,
                .log_level = DT_LOG_ERROR},
        .backend = fiber_backend_sim_new ((uint64_t) seed, true),
    };
    s_world.disk = vfs_sim_disk_new ((uint64_t) seed, &s_world.env);
    s_world.acts_env = s_world.env;
    s_world.acts_env.log = s_log_act;
    s_world.acts_env.log_level = DT_LOG_INFO;
    s_world.acts = node_acts_new (&s_world.acts_env, NULL, NULL);
    raft_config_t alone = raft_config_sole (1);
    if (s_work_ms_max > 0) {
        group_settings_give (&alone.settings, GROUP_SETTING_TRANSACTION_WORK_MAX, s_work_ms_max);
        raft_config_raise (&alone, DT_LEVEL_TRANSACTION_WORK);
    }
    s_world.node = sim_node_start (&(sim_node_options_t){
        .env = &s_world.env,
        .backend = fiber_backend_sim_base (s_world.backend),
        .disk = s_world.disk,
        .delay = s_delay,
        .reply = s_on_reply,
        .who = s_who,
        .take_time = s_take_time,
        .placement = (sim_node_placement_t) (seed % SIM_NODE_PLACEMENTS),
        .segment_bytes = 1024 * 1024,
        .snapshot_after_bytes = 16 * 1024,
        .in_flight_max = IN_FLIGHT_MAX,
        .store = {.limits = DTKV_LIMITS_DEFAULT,
                  .history_bytes_max = 1024 * 1024,
                  .on_act = node_acts_take_entry,
                  .act_argument = s_world.acts},
        .node_id = 1,
        .bootstrap = &alone,
        // The net actor would not find the limit of a wrapped store.
        .groups = {{.group_id = 1, .wrap = s_work_ms_max > 0 ? NULL : s_wrap}},
        .groups_count = 1,
    });
    s_work_ms_max = 0;
    while (!sim_node_ready (s_world.node)) {
        s_step ();
    }
}

// Whatever a test has left waiting must be answered when the node stops.
static void s_end (void)
{
    if (dt_planted_bug == DT_PLANTED_NONE) {
        ck_assert_int_le (s_world.longest_step_ns, STEP_MS_MAX * MS);
        ck_assert_int_le (s_world.longest_wait_ns, WAIT_MS_MAX * MS);
    }
    sim_node_stop (&s_world.node);
    for (int i = 0; i < CLIENTS; i++) {
        ck_assert_uint_eq (s_world.clients[i].answered, s_world.clients[i].sent);
    }
    node_acts_destroy (&s_world.acts);
    vfs_sim_disk_destroy (&s_world.disk);
    fiber_backend_sim_destroy (&s_world.backend);
}

// Send one frame of equal requests, and free the body.
static void s_send_body (uint32_t client, uint32_t operation, dt_buffer_t *body, int count)
{
    dt_buffer_t frame = {0};
    for (int i = 0; i < count; i++) {
        protocol_request_write (&frame, &(protocol_request_t){
                                            .id = ++s_world.clients[client].sent,
                                            .operation = operation,
                                            .timeout_ms = s_world.timeout_ms,
                                            .body = {body->data, body->bytes},
                                        });
    }
    sim_port_push (sim_node_port (s_world.node), client, frame.data, frame.bytes);
    dt_buffer_deinit (body);
    dt_buffer_deinit (&frame);
}

static void s_send_at (uint32_t client, uint32_t operation, const char *path, int count)
{
    const bool is_range = operation == PROTOCOL_RANGE_LIST || operation == PROTOCOL_RANGE_REMOVE;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, is_range ? 3 : operation == PROTOCOL_PUT ? 2 : 1);
    msgpack_write_text (&body, path);
    for (int i = is_range ? 2 : operation == PROTOCOL_PUT; i > 0; i--) {
        msgpack_write_text (&body, i == 2 ? "a" : "z");
    }
    s_send_body (client, operation, &body, count);
}

static void s_send (uint32_t client, uint32_t operation, int count)
{
    s_send_at (client, operation, "key", count);
}

// Returns how long it took until the client had this many replies.
static int64_t s_await (uint32_t client, uint64_t replies)
{
    const int64_t begun_ns = s_now_ns (NULL);
    while (s_world.clients[client].answered < replies) {
        ck_assert_int_lt (s_now_ns (NULL) - begun_ns, 60000 * MS);
        s_step ();
    }
    return s_now_ns (NULL) - begun_ns;
}

// The bystander puts and gets in turn until the heavy client has all its replies. Returns its longest
// wait.
static int64_t s_stand_by (void)
{
    for (int i = 0; s_world.clients[HEAVY].answered < s_world.clients[HEAVY].sent; i++) {
        s_send (BYSTANDER, i % 2 ? PROTOCOL_GET : PROTOCOL_PUT, 1);
        const int64_t wait_ns = s_await (BYSTANDER, s_world.clients[BYSTANDER].sent);
        if (wait_ns > s_world.longest_wait_ns) {
            s_world.longest_wait_ns = wait_ns;
        }
        for (int steps = 0; steps < i % 7; steps++) {
            s_step ();
        }
    }
    return s_world.longest_wait_ns;
}

// --- reads ---------------------------------------------------------------------------------------

START_TEST (long_reads_of_one_client_hold_up_nobody)
{
    s_begin (_i, DT_PLANTED_NONE);
    s_send (HEAVY, PROTOCOL_LIST, MANY);
    ck_assert_int_le (s_stand_by (), WAIT_MS_MAX * MS);
    ck_assert_int_le (s_world.longest_step_ns, STEP_MS_MAX * MS);
    ck_assert_uint_eq (s_world.clients[HEAVY].last_id, MANY);
    s_end ();
}
END_TEST

START_TEST (reads_unsliced_is_found)
{
    s_begin (1, DT_PLANTED_READS_UNSLICED);
    s_send (HEAVY, PROTOCOL_LIST, MANY);
    ck_assert_int_gt (s_stand_by (), WAIT_MS_MAX * MS);
    ck_assert_int_gt (s_world.longest_step_ns, STEP_MS_MAX * MS);
    s_end ();
}
END_TEST

START_TEST (a_deferred_read_names_the_index_at_which_it_ran)
{
    s_begin (_i, DT_PLANTED_NONE);
    s_send (HEAVY, PROTOCOL_LIST, MANY);
    s_await (HEAVY, 1);
    s_send (BYSTANDER, PROTOCOL_PUT, 1);
    s_await (BYSTANDER, 1);
    ck_assert_uint_gt (s_world.clients[HEAVY].codes[DTKV_NOT_FOUND], 0);
    s_await (HEAVY, MANY);
    ck_assert_uint_lt (s_world.clients[HEAVY].codes[DTKV_NOT_FOUND], MANY / 2);
    ck_assert_uint_eq (s_world.clients[HEAVY].last_index, s_world.clients[BYSTANDER].last_index);
    s_end ();
}
END_TEST

// The requests of HEAVY take ten times as long.
START_TEST (clients_get_equal_time_and_not_equal_numbers_of_reads)
{
    s_begin (_i, DT_PLANTED_NONE);
    s_send (HEAVY, PROTOCOL_LIST, MANY);
    s_send (BYSTANDER, PROTOCOL_RANGE_LIST, 2000);
    s_await (BYSTANDER, 1000);
    ck_assert_uint_ge (s_world.clients[HEAVY].answered, 95);
    ck_assert_uint_le (s_world.clients[HEAVY].answered, 105);
    s_end ();
}
END_TEST

START_TEST (the_connections_of_a_principal_have_one_share)
{
    s_begin (_i, DT_PLANTED_NONE);
    s_world.has_one_principal = true;
    s_send (HEAVY, PROTOCOL_LIST, MANY / 2);
    s_send (HEAVY_TOO, PROTOCOL_LIST, MANY / 2);
    s_send (BYSTANDER, PROTOCOL_LIST, MANY / 2);
    s_await (BYSTANDER, 100);
    ck_assert_uint_le (s_world.clients[HEAVY].answered + s_world.clients[HEAVY_TOO].answered, 105);
    s_end ();
}
END_TEST

START_TEST (a_read_times_out_behind_reads_that_may_wait_longer)
{
    s_begin (_i, DT_PLANTED_NONE);
    s_send (HEAVY, PROTOCOL_LIST, MANY);
    s_await (HEAVY, 1);
    s_world.timeout_ms = 100;
    s_send (HEAVY, PROTOCOL_GET, 3);
    const int64_t begun_ns = s_now_ns (NULL);
    while (s_world.clients[HEAVY].codes[-DT_ERR_TIMEOUT] < 3) {
        ck_assert_int_lt (s_now_ns (NULL) - begun_ns, (100 + WAIT_MS_MAX) * MS);
        s_step ();
    }
    ck_assert_int_ge (s_now_ns (NULL) - begun_ns, 100 * MS);
    s_await (HEAVY, MANY + 3);
    ck_assert_uint_eq (s_world.clients[HEAVY].last_id, MANY);
    s_end ();
}
END_TEST

// --- entries -------------------------------------------------------------------------------------

// The node takes a mkdir for light, so all of them enter the log as one batch.
static void s_apply_a_long_batch (void)
{
    s_send (HEAVY_TOO, PROTOCOL_LIST, MANY);
    s_await (HEAVY_TOO, 1);
    s_send (HEAVY, PROTOCOL_MKDIR, MANY / 2);
    s_await (HEAVY, MANY / 2);
}

START_TEST (a_long_log_batch_shares_the_thread_and_lets_waiting_reads_run)
{
    s_begin (_i, DT_PLANTED_NONE);
    s_apply_a_long_batch ();
    ck_assert_int_le (s_world.longest_step_ns, STEP_MS_MAX * MS);
    ck_assert_uint_ge (s_world.clients[HEAVY_TOO].answered, MANY / 2 - 10);
    ck_assert_uint_le (s_world.clients[HEAVY_TOO].answered, MANY / 2 + 20);
    s_end ();
}
END_TEST

START_TEST (apply_unsliced_is_found)
{
    s_begin (1, DT_PLANTED_APPLY_UNSLICED);
    s_apply_a_long_batch ();
    ck_assert_int_gt (s_world.longest_step_ns, STEP_MS_MAX * MS);
    s_end ();
}
END_TEST

// The puts in between must not overtake the writes that are held back.
static void s_send_long_writes (void)
{
    for (int i = 0; i < 4; i++) {
        s_send (HEAVY, PROTOCOL_RANGE_REMOVE, MANY / 4);
        s_send (HEAVY, PROTOCOL_PUT, 50);
    }
}

START_TEST (long_writes_of_one_client_hold_up_nobody)
{
    s_begin (_i, DT_PLANTED_NONE);
    s_send_long_writes ();
    ck_assert_int_le (s_stand_by (), WAIT_MS_MAX * MS);
    ck_assert_int_le (s_world.longest_step_ns, STEP_MS_MAX * MS);
    ck_assert_uint_eq (s_world.clients[HEAVY].last_id, s_world.clients[HEAVY].sent);
    ck_assert_uint_eq (s_world.clients[HEAVY].codes[-DT_ERR_BUSY], 0);
    s_end ();
}
END_TEST

START_TEST (window_unbounded_is_found)
{
    s_begin (1, DT_PLANTED_WINDOW_UNBOUNDED);
    s_send_long_writes ();
    ck_assert_int_gt (s_stand_by (), WAIT_MS_MAX * MS);
    s_end ();
}
END_TEST

START_TEST (writes_that_are_held_back_do_not_delay_a_stop)
{
    s_begin (_i, DT_PLANTED_NONE);
    s_send_long_writes ();
    s_await (HEAVY, 1);
    s_end ();
    ck_assert_uint_gt (s_world.clients[HEAVY].codes[-DT_ERR_STOPPING], MANY);
}
END_TEST

// All of them together would take 90 ms, and would leave nothing of in-flight-max.
START_TEST (a_flood_of_short_writes_holds_up_nobody)
{
    s_begin (_i, DT_PLANTED_NONE);
    s_send_at (HEAVY, PROTOCOL_REMOVE, "none", IN_FLIGHT_MAX);
    s_stand_by ();
    ck_assert_uint_eq (s_world.clients[BYSTANDER].codes[-DT_ERR_BUSY], 0);
    ck_assert_uint_eq (s_world.clients[HEAVY].codes[-DT_ERR_BUSY], IN_FLIGHT_MAX / 16);
    s_end ();
}
END_TEST

START_TEST (puts_that_create_many_parents_hold_up_nobody)
{
    enum { PUTS = 1200 };
    s_begin (_i, DT_PLANTED_NONE);
    for (int i = 0; i < PUTS; i++) {
        dt_buffer_t path = {0}, body = {0};
        dt_buffer_printf (&path, "%d", i);
        for (int depth = 1; depth < 128; depth++) {
            dt_buffer_printf (&path, ".a");
        }
        msgpack_write_array (&body, 3);
        msgpack_write_bin (&body, path.data, (uint32_t) path.bytes);
        msgpack_write_text (&body, "v");
        msgpack_write_uint (&body, PROTOCOL_FLAG_PARENTS);
        s_send_body (HEAVY, PROTOCOL_PUT, &body, 1);
        dt_buffer_deinit (&path);
    }
    s_stand_by ();
    ck_assert_uint_eq (s_world.clients[HEAVY].codes[DTKV_SUCCESS], PUTS);
    ck_assert_int_gt (s_world.work_ns, WAIT_MS_MAX * MS);
    s_end ();
}
END_TEST

// --- one long request ----------------------------------------------------------------------------

// The conditions compare each key with a value so long that they take LONG_MS together.
enum { KEYS = 2000, CONDITIONS = 50, VALUE_BYTES = 8000, LONG_MS = 200 };

static void s_begin_with_keys (int seed, unsigned bug)
{
    s_begin (seed, bug);
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, KEYS);
    for (int i = 0; i < KEYS; i++) {
        char path[16];
        snprintf (path, sizeof path, "big.%d", i);
        msgpack_write_array (&body, 2);
        msgpack_write_text (&body, path);
        msgpack_write_text (&body, "v");
    }
    msgpack_write_uint (&body, PROTOCOL_FLAG_PARENTS);
    s_send_body (HEAVY_TOO, PROTOCOL_BATCH_PUT, &body, 1);
    s_await (HEAVY_TOO, 1);
    ck_assert_uint_eq (s_world.clients[HEAVY_TOO].codes[DTKV_SUCCESS], 1);
    s_world.work_ns = 0;
    s_world.timeout_ms = 60000;
}

static void s_send_conditions (uint32_t client, const char *directory, uint32_t conditions,
                               bool writes, int count)
{
    static const uint8_t value[VALUE_BYTES];
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_array (&body, conditions);
    for (uint32_t i = 0; i < conditions; i++) {
        msgpack_write_array (&body, 3);
        msgpack_write_uint (&body, DTKV_IF_ALL_COMPARE);
        msgpack_write_text (&body, directory);
        msgpack_write_array (&body, 5);
        msgpack_write_uint (&body, DTKV_WHAT_VALUE);
        msgpack_write_uint (&body, DTKV_RELATION_NOT_EQUAL);
        msgpack_write_bin (&body, value, sizeof value);
        msgpack_write_nil (&body);
        msgpack_write_nil (&body);
    }
    msgpack_write_array (&body, writes);
    if (writes) {
        msgpack_write_array (&body, 2);
        msgpack_write_uint (&body, PROTOCOL_PUT);
        msgpack_write_array (&body, 2);
        msgpack_write_text (&body, "done");
        msgpack_write_text (&body, "v");
    }
    s_send_body (client, PROTOCOL_TRANSACTION, &body, count);
}

static void s_send_long_transaction (uint32_t client, bool writes)
{
    s_send_conditions (client, "big", CONDITIONS, writes, 1);
}

// The transactions have succeeded, and none of their work was done twice.
static void s_assert_work (int transactions)
{
    ck_assert_uint_eq (s_world.clients[HEAVY].codes[DTKV_SUCCESS], 1);
    ck_assert_int_ge (s_world.work_ns, transactions * LONG_MS * MS);
    ck_assert_int_le (s_world.work_ns, transactions * (LONG_MS + 10) * MS);
}

START_TEST (one_long_read_holds_up_nobody)
{
    s_begin_with_keys (_i, DT_PLANTED_NONE);
    s_send_long_transaction (HEAVY, false);
    s_stand_by ();
    s_assert_work (1);
    ck_assert_uint_gt (s_world.clients[BYSTANDER].answered, 20);
    ck_assert_uint_gt (s_world.clients[HEAVY].last_index, s_world.clients[HEAVY_TOO].last_index);
    s_end ();
}
END_TEST

START_TEST (request_unsliced_is_found)
{
    s_begin_with_keys (1, DT_PLANTED_REQUEST_UNSLICED);
    s_send_long_transaction (HEAVY, false);
    ck_assert_int_gt (s_stand_by (), WAIT_MS_MAX * MS);
    ck_assert_int_gt (s_world.longest_step_ns, STEP_MS_MAX * MS);
    s_end ();
}
END_TEST

START_TEST (a_long_read_finishes_although_what_it_reads_keeps_changing)
{
    s_begin_with_keys (_i, DT_PLANTED_NONE);
    s_send_long_transaction (HEAVY, false);
    while (s_world.clients[HEAVY].answered == 0) {
        ck_assert_int_lt (s_world.work_ns, 2 * LONG_MS * MS);
        s_send_at (HEAVY_TOO, PROTOCOL_PUT, "big.7", 1);
        s_await (HEAVY_TOO, s_world.clients[HEAVY_TOO].sent);
    }
    ck_assert_uint_eq (s_world.clients[HEAVY].codes[DTKV_SUCCESS], 1);
    ck_assert_uint_ge (s_world.clients[HEAVY_TOO].answered, 4);
    s_end ();
}
END_TEST

START_TEST (more_long_reads_than_can_be_suspended_all_finish)
{
    s_begin_with_keys (_i, DT_PLANTED_NONE);
    for (uint32_t client = CROWD; client < CLIENTS; client++) {
        s_send_long_transaction (client, false);
    }
    s_send_long_transaction (HEAVY, false);
    s_stand_by ();
    for (uint32_t client = CROWD; client < CLIENTS; client++) {
        s_await (client, 1);
        ck_assert_uint_eq (s_world.clients[client].codes[DTKV_SUCCESS], 1);
    }
    s_assert_work (CLIENTS - CROWD + 1);
    s_end ();
}
END_TEST

START_TEST (a_suspended_read_ends_at_its_timeout_or_when_the_node_stops)
{
    s_begin_with_keys (_i, DT_PLANTED_NONE);
    s_send_long_transaction (HEAVY_TOO, false);
    s_step ();
    s_world.timeout_ms = LONG_MS / 4;
    s_send_long_transaction (HEAVY, false);
    s_await (HEAVY, 1);
    ck_assert_uint_eq (s_world.clients[HEAVY].codes[-DT_ERR_TIMEOUT], 1);
    s_end ();
    ck_assert_uint_eq (s_world.clients[HEAVY_TOO].answered, 2);
}
END_TEST

// Later entries have to wait for it, but the other actors of the thread do not.
START_TEST (one_long_write_shares_the_thread)
{
    s_begin_with_keys (_i, DT_PLANTED_NONE);
    s_send_long_transaction (HEAVY, true);
    while (s_world.work_ns < 10 * MS) {
        ck_assert_uint_eq (s_world.clients[HEAVY].answered, 0);
        s_step ();
    }
    dt_buffer_t nothing = {0};
    msgpack_write_nil (&nothing);
    s_send_body (BYSTANDER, PROTOCOL_PING, &nothing, 1);
    s_world.longest_wait_ns = s_await (BYSTANDER, 1);
    ck_assert_uint_eq (s_world.clients[BYSTANDER].codes[0], 1);
    s_await (HEAVY, 1);
    s_assert_work (1);
    s_end ();
}
END_TEST

// The first writes are fast, so without the limit many of the slow ones would enter the log together.
static void s_exceed_the_work_limit (int seed, unsigned bug)
{
    s_work_ms_max = 20;
    s_begin_with_keys (seed, bug);
    s_send_conditions (HEAVY, "none", 1, true, 100);
    s_send_conditions (HEAVY, "big", 4, true, 30);
    s_send_long_transaction (HEAVY, true);
    s_stand_by ();
}

START_TEST (with_a_work_limit_no_transaction_holds_up_anybody)
{
    s_exceed_the_work_limit (_i, DT_PLANTED_NONE);
    ck_assert_uint_eq (s_world.clients[HEAVY].codes[DTKV_SUCCESS], 130);
    ck_assert_uint_eq (s_world.clients[HEAVY].codes[DTKV_BATCH_TOO_LARGE], 1);
    s_end ();
}
END_TEST

START_TEST (work_not_summed_is_found)
{
    s_exceed_the_work_limit (1, DT_PLANTED_WORK_NOT_SUMMED);
    ck_assert_int_gt (s_world.longest_wait_ns, WAIT_MS_MAX * MS);
    s_end ();
}
END_TEST

// --- access rules --------------------------------------------------------------------------------
// These tests count what a step has done, because work that is not charged takes no simulated time.

enum { ROLES = 1000, GRANT_BYTES = 500 };

// Append a path and a value with so many grants.
static void s_write_role (dt_buffer_t *body, int number, int grants)
{
    char path[40];
    dt_buffer_t value = {0};
    snprintf (path, sizeof path, DTKV_ACCESS_PATH_ROLES ".r%d", number);
    for (int i = 0; i < grants; i++) {
        dt_buffer_printf (&value, "read %0*d\n", GRANT_BYTES, i);
    }
    msgpack_write_text (body, path);
    msgpack_write_bin (body, value.data, (uint32_t) value.bytes);
    dt_buffer_deinit (&value);
}

static void s_send_role (int number, int grants)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 3);
    s_write_role (&body, number, grants);
    msgpack_write_uint (&body, PROTOCOL_FLAG_PARENTS);
    s_send_body (HEAVY, PROTOCOL_PUT, &body, 1);
}

static void s_send_batch_of_roles (void)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, ROLES);
    for (int i = 1; i <= ROLES; i++) {
        msgpack_write_array (&body, 2);
        s_write_role (&body, i, 1);
    }
    s_send_body (HEAVY, PROTOCOL_BATCH_PUT, &body, 1);
}

static void s_begin_with_rules (int seed)
{
    s_begin (seed, DT_PLANTED_NONE);
    s_world.has_administrator = true;
    s_send_role (0, 1);
    s_await (HEAVY, 1);
}

// Wait until all requests have succeeded. Returns the most by which one step has raised a counter.
static uint64_t s_most_in_a_step (const uint64_t *counter)
{
    const s_client_t *client = &s_world.clients[HEAVY];
    uint64_t most = 0;
    while (client->answered < client->sent) {
        const uint64_t before = *counter;
        s_step ();
        most = *counter - before > most ? *counter - before : most;
    }
    ck_assert_uint_eq (client->codes[DTKV_SUCCESS], client->sent);
    return most;
}

// The node logs every grant. A step may log 100 KB, which takes about 4 ms.
START_TEST (a_large_change_of_the_rules_is_logged_in_slices)
{
    s_begin_with_rules (_i / 2);
    if (_i % 2) {
        s_send_role (1, ROLES);
    } else {
        s_send_batch_of_roles ();
    }
    ck_assert_uint_le (s_most_in_a_step (&s_world.logged_bytes), 100 * 1000);
    ck_assert_uint_gt (s_world.logged_bytes, (uint64_t) ROLES * GRANT_BYTES);
    s_end ();
}
END_TEST

// After each change, however small, the node reads all rules again.
START_TEST (small_changes_of_large_rules_share_the_thread)
{
    s_begin_with_rules (_i);
    s_send_batch_of_roles ();
    s_await (HEAVY, 2);
    for (int i = 1; i <= 30; i++) {
        s_send_role (ROLES + i, 0);
    }
    ck_assert_uint_le (s_most_in_a_step (&s_world.applied), 2);
    s_end ();
}
END_TEST

// --- times to live -------------------------------------------------------------------------------

// Returns how many keys are left a second after a key with a long time to live, and then one with a
// short one, were written. No request arrives meanwhile.
static uint64_t s_keys_after_a_second (void)
{
    for (uint64_t ttl_ms = 60000; ttl_ms >= 100; ttl_ms /= 600) {
        dt_buffer_t body = {0};
        msgpack_write_array (&body, 3);
        msgpack_write_text (&body, ttl_ms > 100 ? "long" : "short");
        msgpack_write_text (&body, "");
        msgpack_write_uint (&body, ttl_ms);
        s_send_body (BYSTANDER, PROTOCOL_PUT_TEMP, &body, 1);
        s_await (BYSTANDER, s_world.clients[BYSTANDER].sent);
    }
    const dtkv_store_t *store = sim_node_store (s_world.node, 1);
    ck_assert_uint_eq (dtkv_store_nodes (store), 2);
    for (const int64_t end_ns = s_now_ns (NULL) + 1000 * MS; s_now_ns (NULL) < end_ns;) {
        s_step ();
    }
    return dtkv_store_nodes (store);
}

START_TEST (a_short_time_to_live_does_not_wait_for_a_longer_one)
{
    s_begin (_i, DT_PLANTED_NONE);
    ck_assert_uint_eq (s_keys_after_a_second (), 1);
    s_end ();
}
END_TEST

START_TEST (ttl_keeps_later_is_found)
{
    s_begin (1, DT_PLANTED_TTL_KEEPS_LATER);
    ck_assert_uint_eq (s_keys_after_a_second (), 2);
    s_end ();
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("sim_turns");
    TCase *tests = tcase_create ("sim_turns");
    tcase_set_timeout (tests, 30);
    tcase_add_loop_test (tests, long_reads_of_one_client_hold_up_nobody, 0, SEEDS);
    tcase_add_test (tests, reads_unsliced_is_found);
    tcase_add_loop_test (tests, a_deferred_read_names_the_index_at_which_it_ran, 0, 3);
    tcase_add_loop_test (tests, clients_get_equal_time_and_not_equal_numbers_of_reads, 0, 3);
    tcase_add_loop_test (tests, the_connections_of_a_principal_have_one_share, 0, 3);
    tcase_add_loop_test (tests, a_read_times_out_behind_reads_that_may_wait_longer, 0, 3);
    tcase_add_loop_test (tests, a_long_log_batch_shares_the_thread_and_lets_waiting_reads_run, 0,
                         3);
    tcase_add_test (tests, apply_unsliced_is_found);
    tcase_add_loop_test (tests, long_writes_of_one_client_hold_up_nobody, 0, SEEDS);
    tcase_add_test (tests, window_unbounded_is_found);
    tcase_add_loop_test (tests, writes_that_are_held_back_do_not_delay_a_stop, 0, 3);
    tcase_add_loop_test (tests, one_long_read_holds_up_nobody, 0, SEEDS);
    tcase_add_test (tests, request_unsliced_is_found);
    tcase_add_loop_test (tests, a_long_read_finishes_although_what_it_reads_keeps_changing, 0, 3);
    tcase_add_loop_test (tests, more_long_reads_than_can_be_suspended_all_finish, 0, 3);
    tcase_add_loop_test (tests, a_suspended_read_ends_at_its_timeout_or_when_the_node_stops, 0, 3);
    tcase_add_loop_test (tests, one_long_write_shares_the_thread, 0, 3);
    tcase_add_loop_test (tests, a_flood_of_short_writes_holds_up_nobody, 0, 3);
    tcase_add_loop_test (tests, puts_that_create_many_parents_hold_up_nobody, 0, 3);
    tcase_add_loop_test (tests, with_a_work_limit_no_transaction_holds_up_anybody, 0, 3);
    tcase_add_test (tests, work_not_summed_is_found);
    tcase_add_loop_test (tests, a_large_change_of_the_rules_is_logged_in_slices, 0, 6);
    tcase_add_loop_test (tests, small_changes_of_large_rules_share_the_thread, 0, 3);
    tcase_add_loop_test (tests, a_short_time_to_live_does_not_wait_for_a_longer_one, 0, 3);
    tcase_add_test (tests, ttl_keeps_later_is_found);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
