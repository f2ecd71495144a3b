#include "tests/sim/one_node.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "raft/group/raft_change.h"
#include "tests/sim/sim_wire.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

static int64_t s_now_ns (const dt_env_t *env)
{
    return fiber_backend_sim_now_ns (((one_node_t *) env->context)->backend);
}

static int64_t s_wall_ms (const dt_env_t *env)
{
    return s_now_ns (env) / 1000000;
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

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    one_node_t *self = argument;
    ck_assert_uint_eq (client, 5);
    dt_buffer_clear (&self->copy);
    dt_buffer_append (&self->copy, data, bytes);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->copy.data, self->copy.bytes);
    while (cursor.place < cursor.end) {
        ck_assert_int_eq (protocol_reply_next (&cursor, &self->reply), 1);
        ck_assert_uint_ge (self->reply.id, self->first_id);
        ck_assert_uint_le (self->reply.id, self->next_id);
        self->replies++;
    }
    self->answered = self->replies == self->next_id + 1 - self->first_id;
}

static bool s_is_hung (const one_node_t *self)
{
    const char *actor = fiber_group_name (fiber_group_of (fiber_self ()));
    return self->hung && strcmp (actor, self->hung) == 0 && !vfs_sim_stopped (self->disk);
}

static void s_delay (void *context, vfs_sim_op_t op, uint64_t bytes, int64_t stall_ns)
{
    const one_node_t *self = context;
    (void) op;
    (void) bytes;
    while (s_is_hung (self)) {
        fiber_sleep_until (s_now_ns (&self->env) + 1000000);
    }
    if (self->disk_ns + stall_ns > 0) {
        fiber_sleep_until (s_now_ns (&self->env) + self->disk_ns + stall_ns);
    }
}

void one_node_launch (one_node_t *self)
{
    raft_config_t alone = raft_config_sole (1);
    self->node = sim_node_start (&(sim_node_options_t){
        .env = &self->env,
        .backend = fiber_backend_sim_base (self->backend),
        .disk = self->disk,
        .delay = s_delay,
        .delay_argument = self,
        .reply = s_on_reply,
        .reply_argument = self,
        .segment_bytes = 64 * 1024,
        .snapshot_after_bytes = 64 * 1024,
        .in_flight_max = 1000,
        .writes_gather = self->writes_gather,
        .store = {.limits = DTKV_LIMITS_DEFAULT},
        .node_id = 1,
        .bootstrap = &alone,
        .contacts = self->net ? &self->known : NULL,
        .net = self->net,
        .endpoint = "one",
        .groups = {{.group_id = 1, .wrap = self->wrap},
                   {.group_id = GUEST, .later = true},
                   {.group_id = STRANGER, .later = true}},
        .groups_count = 3,
    });
    self->group = 0;
}

void one_node_start (one_node_t *self)
{
    one_node_launch (self);
    for (int i = 0; i < 100000 && !sim_node_ready (self->node); i++) {
        ck_assert_int_eq (sim_node_failure (self->node), 0);
        sim_node_turn (self->node, INT64_MAX);
    }
    ck_assert (sim_node_ready (self->node));
}

void one_node_init_with (one_node_t *self, sim_node_wrap_fn *wrap)
{
    *self = (one_node_t){.wrap = wrap};
    self->env = (dt_env_t){.now_ns = s_now_ns,
                           .wall_ms = s_wall_ms,
                           .entropy = s_entropy,
                           .log = s_log,
                           .log_level = DT_LOG_WARN,
                           .context = self};
    self->backend = fiber_backend_sim_new (1, true);
    self->disk = vfs_sim_disk_new (1, &self->env);
    one_node_start (self);
}

void one_node_init (one_node_t *self)
{
    one_node_init_with (self, NULL);
}

void one_node_deinit (one_node_t *self)
{
    sim_node_stop (&self->node);
    vfs_sim_disk_destroy (&self->disk);
    fiber_backend_sim_destroy (&self->backend);
    dt_buffer_deinit (&self->copy);
}

void one_node_send (one_node_t *self, uint32_t operation, dt_buffer_t *body)
{
    self->answered = false;
    sim_wire_send (sim_node_port (self->node), 5, &(protocol_request_t){
                                        .id = ++self->next_id,
                                        .operation = operation,
                                        .group = self->group,
                                        .body = {body->data, body->bytes},
                                        .session_id = self->session,
                                        .session_seq = self->seq,
                                        .session_ack = self->seq,
                                    });
    dt_buffer_deinit (body);
}

void one_node_expect_replies (one_node_t *self)
{
    self->first_id = self->next_id + 1;
    self->replies = 0;
}

bool one_node_await_replies (one_node_t *self, bool may_die)
{
    bool dead = false;
    for (int i = 0; i < 10000 && !self->answered && !dead; i++) {
        sim_node_turn (self->node, s_now_ns (&self->env) + 1000000);
        dead = may_die && vfs_sim_stopped (self->disk);
    }
    ck_assert (self->answered || dead);
    return self->answered;
}

uint32_t one_node_ask (one_node_t *self, uint32_t operation, dt_buffer_t *body, bool may_die)
{
    one_node_expect_replies (self);
    one_node_send (self, operation, body);
    return one_node_await_replies (self, may_die) ? self->reply.code : 0;
}

dt_buffer_t one_node_texts (const char *path, const char *value)
{
    dt_buffer_t body = {0};
    if (path) {
        msgpack_write_array (&body, value ? 2 : 1);
        msgpack_write_text (&body, path);
        if (value) {
            msgpack_write_text (&body, value);
        }
    }
    return body;
}

uint32_t one_node_call (one_node_t *self, uint32_t operation, const char *path, const char *value)
{
    dt_buffer_t body = one_node_texts (path, value);
    return one_node_ask (self, operation, &body, false);
}

dt_buffer_t one_node_keeper_body (uint32_t operation)
{
    dt_buffer_t body = {0};
    if (operation == PROTOCOL_GROUP_ADD) {
        raft_config_t config = raft_config_sole (1);
        raft_change_write (&body, &config, 0, 0);
    }
    return body;
}

uint32_t one_node_ask_keeper (one_node_t *self, uint32_t operation, bool may_die)
{
    dt_buffer_t body = one_node_keeper_body (operation);
    self->group = GUEST;
    return one_node_ask (self, operation, &body, may_die);
}

void one_node_wait_ready (one_node_t *self)
{
    for (int i = 0; i < 100000 && !sim_node_ready (self->node); i++) {
        sim_node_turn (self->node, INT64_MAX);
    }
    ck_assert (sim_node_ready (self->node));
}

void one_node_expect_value (one_node_t *self, const char *path, const char *value)
{
    ck_assert_uint_eq (one_node_call (self, PROTOCOL_GET, path, NULL), 0);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, self->reply.body.data, self->reply.body.bytes);
    ck_assert_uint_ge (msgpack_cursor_array (&cursor), 2);
    msgpack_cursor_uint (&cursor);
    msgpack_slice_t found = msgpack_cursor_bytes (&cursor);
    ck_assert_uint_eq (found.bytes, strlen (value));
    ck_assert_mem_eq (found.data, value, found.bytes);
}

void one_node_add_guest (one_node_t *self)
{
    ck_assert_uint_eq (one_node_ask_keeper (self, PROTOCOL_GROUP_ADD, false), 0);
    one_node_wait_ready (self);
}

void one_node_let_pass (one_node_t *self, int64_t time_ns)
{
    int64_t end_ns = s_now_ns (&self->env) + time_ns;
    while (s_now_ns (&self->env) < end_ns) {
        sim_node_turn (self->node, end_ns);
    }
}
