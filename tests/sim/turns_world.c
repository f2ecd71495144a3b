#include "tests/sim/turns_world.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "tests/sim/sim_wire.h"

turns_world_t turns_world;
uint64_t turns_work_ms_max;

// --- a machine that takes time -------------------------------------------------------------------

static void s_take_time (dt_machine_t *machine, uint64_t work_ns)
{
    (void) machine;
    fiber_backend_sim_spend (turns_world.backend, (int64_t) work_ns);
    turns_world.step_ns += (int64_t) work_ns;
    turns_world.work_ns += (int64_t) work_ns;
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
    turns_world.applied++;
    return turns_world.inner->apply (self, entry, reply);
}

static int s_query (const dt_machine_t *self, uint16_t operation, const uint8_t *payload,
                    size_t bytes, dt_buffer_t *reply)
{
    s_work (operation);
    return turns_world.inner->query (self, operation, payload, bytes, reply);
}

static dt_machine_t *s_wrap (void *argument, dt_machine_t *machine)
{
    (void) argument;
    turns_world.inner = machine->ops;
    turns_world.ops = *machine->ops;
    turns_world.ops.apply = s_apply;
    turns_world.ops.query = s_query;
    machine->ops = &turns_world.ops;
    return machine;
}

// --- the world -----------------------------------------------------------------------------------

int64_t turns_now_ns (void)
{
    return fiber_backend_sim_now_ns (turns_world.backend);
}

static int64_t s_now_ns (const dt_env_t *env)
{
    (void) env;
    return turns_now_ns ();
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
    turns_world.logged_bytes += strlen (line);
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
    if (turns_world.has_administrator && client == HEAVY) {
        return DTKV_ACCESS_LOCAL;
    }
    return turns_world.has_one_principal && client != BYSTANDER ? 1000 : 0;
}

// A client's requests are carried out in the order in which it sent them.
static void s_on_reply (void *argument, uint32_t number, const uint8_t *data, size_t bytes)
{
    (void) argument;
    turns_client_t *client = &turns_world.clients[number];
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

void turns_step (void)
{
    turns_world.step_ns = 0;
    sim_node_turn (turns_world.node, turns_now_ns () + MS);
    if (turns_world.step_ns > turns_world.longest_step_ns) {
        turns_world.longest_step_ns = turns_world.step_ns;
    }
}

void turns_begin (int seed, unsigned bug)
{
    dt_planted_bug = bug;
    turns_world = (turns_world_t){
        .env = {.now_ns = s_now_ns,
                .wall_ms = s_wall_ms,
                .entropy = s_entropy,
                .log = s_log,
                .log_level = DT_LOG_ERROR},
        .backend = fiber_backend_sim_new ((uint64_t) seed, true),
    };
    turns_world.disk = vfs_sim_disk_new ((uint64_t) seed, &turns_world.env);
    turns_world.acts_env = turns_world.env;
    turns_world.acts_env.log = s_log_act;
    turns_world.acts_env.log_level = DT_LOG_INFO;
    turns_world.acts = node_acts_new (&turns_world.acts_env, NULL, NULL);
    raft_config_t alone = raft_config_sole (1);
    if (turns_work_ms_max > 0) {
        group_settings_give (&alone.settings, GROUP_SETTING_TRANSACTION_WORK_MAX,
                             turns_work_ms_max);
        raft_config_raise (&alone, DT_LEVEL_TRANSACTION_WORK);
    }
    turns_world.node = sim_node_start (&(sim_node_options_t){
        .env = &turns_world.env,
        .backend = fiber_backend_sim_base (turns_world.backend),
        .disk = turns_world.disk,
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
                  .act_argument = turns_world.acts},
        .node_id = 1,
        .bootstrap = &alone,
        // The net actor would not find the limit of a wrapped store.
        .groups = {{.group_id = 1, .wrap = turns_work_ms_max > 0 ? NULL : s_wrap}},
        .groups_count = 1,
    });
    turns_work_ms_max = 0;
    while (!sim_node_ready (turns_world.node)) {
        turns_step ();
    }
}

void turns_end (void)
{
    if (dt_planted_bug == DT_PLANTED_NONE) {
        ck_assert_int_le (turns_world.longest_step_ns, STEP_MS_MAX * MS);
        ck_assert_int_le (turns_world.longest_wait_ns, WAIT_MS_MAX * MS);
    }
    sim_node_stop (&turns_world.node);
    for (int i = 0; i < CLIENTS; i++) {
        ck_assert_uint_eq (turns_world.clients[i].answered, turns_world.clients[i].sent);
    }
    node_acts_destroy (&turns_world.acts);
    vfs_sim_disk_destroy (&turns_world.disk);
    fiber_backend_sim_destroy (&turns_world.backend);
}

void turns_send_body (uint32_t client, uint32_t operation, dt_buffer_t *body, int count)
{
    dt_buffer_t frame = {0};
    for (int i = 0; i < count; i++) {
        protocol_request_write (&frame, &(protocol_request_t){
                                            .id = ++turns_world.clients[client].sent,
                                            .operation = operation,
                                            .timeout_ms = turns_world.timeout_ms,
                                            .body = {body->data, body->bytes},
                                        });
    }
    sim_port_push (sim_node_port (turns_world.node), client, frame.data, frame.bytes);
    dt_buffer_deinit (body);
    dt_buffer_deinit (&frame);
}

void turns_send_at (uint32_t client, uint32_t operation, const char *path, int count)
{
    const bool is_range = operation == PROTOCOL_RANGE_LIST || operation == PROTOCOL_RANGE_REMOVE;
    dt_buffer_t body = {0};
    msgpack_write_array (&body, is_range ? 3 : operation == PROTOCOL_PUT ? 2 : 1);
    msgpack_write_text (&body, path);
    for (int i = is_range ? 2 : operation == PROTOCOL_PUT; i > 0; i--) {
        msgpack_write_text (&body, i == 2 ? "a" : "z");
    }
    turns_send_body (client, operation, &body, count);
}

void turns_send (uint32_t client, uint32_t operation, int count)
{
    turns_send_at (client, operation, "key", count);
}

int64_t turns_await (uint32_t client, uint64_t replies)
{
    const int64_t begun_ns = turns_now_ns ();
    while (turns_world.clients[client].answered < replies) {
        ck_assert_int_lt (turns_now_ns () - begun_ns, 60000 * MS);
        turns_step ();
    }
    return turns_now_ns () - begun_ns;
}

int64_t turns_stand_by (void)
{
    for (int i = 0; turns_world.clients[HEAVY].answered < turns_world.clients[HEAVY].sent; i++) {
        turns_send (BYSTANDER, i % 2 ? PROTOCOL_GET : PROTOCOL_PUT, 1);
        const int64_t wait_ns = turns_await (BYSTANDER, turns_world.clients[BYSTANDER].sent);
        if (wait_ns > turns_world.longest_wait_ns) {
            turns_world.longest_wait_ns = wait_ns;
        }
        for (int steps = 0; steps < i % 7; steps++) {
            turns_step ();
        }
    }
    return turns_world.longest_wait_ns;
}
