#include "tests/sim/calls_world.h"

#include <check.h>
#include <stdio.h>

#include "raft/hosting/raft_call_wire.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

static int64_t s_now (const calls_world_t *self)
{
    return fiber_backend_sim_now_ns (self->backend);
}

static int64_t s_node_now_ns (const dt_env_t *env)
{
    return sim_clock_now_ns (((calls_node_t *) env->context)->clock);
}

static int64_t s_wall_ms (const dt_env_t *env)
{
    return s_now (((calls_node_t *) env->context)->world) / MS (1);
}

static uint64_t s_entropy (const dt_env_t *env)
{
    return dt_random_below (&((calls_node_t *) env->context)->world->random, UINT64_MAX);
}

static void s_log (const dt_env_t *env, dt_log_level_t level, const char *line)
{
    (void) level;
    calls_node_t *node = env->context;
    if (node->node) { // A node that was killed complains about its disk while it winds down.
        node->warnings++;
        fprintf (stderr, "node %u: %s\n", node->id, line);
    }
}

// --- the service ---------------------------------------------------------------------------------

static void s_run (void *argument, raft_calls_t *calls)
{
    calls_node_t *node = argument;
    node->calls = calls;
    node->fibers = fiber_group_of (fiber_self ());
    ck_assert_int_eq (fiber_sleep_until (FIBER_FOREVER), DT_ERR_CANCELLED);
}

static void s_on_message (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    calls_node_t *node = argument;
    node->sender = asked->sender;
    node->messages++;
    if (asked->operation == SLOW_ECHO) {
        reply->code = fiber_sleep_until (fiber_now_ns () + MS (1000));
    }
    dt_buffer_append (&reply->body, asked->body, asked->bytes);
}

static void s_on_client (void *argument, const raft_call_asked_t *asked, raft_call_reply_t *reply)
{
    (void) argument;
    reply->code = fiber_sleep_until (fiber_now_ns () + MS (500));
    msgpack_write_text (&reply->body, asked->asked_by);
}

static void s_on_reply (void *argument, uint32_t client, const uint8_t *data, size_t bytes)
{
    (void) client;
    calls_world_t *self = argument;
    msgpack_cursor_t cursor;
    protocol_reply_t reply;
    msgpack_cursor_init (&cursor, data, bytes);
    ck_assert_int_eq (protocol_reply_next (&cursor, &reply), 1);
    self->client_code = raft_wire_code (reply.code);
    dt_buffer_clear (&self->client_body);
    dt_buffer_append (&self->client_body, reply.body.data, reply.body.bytes);
}

// --- nodes and time ------------------------------------------------------------------------------

static raft_node_info_t s_info (uint32_t id)
{
    raft_node_info_t info = {.id = id};
    snprintf (info.peer, sizeof info.peer, "tcp://node-%u:9331", id);
    snprintf (info.service, sizeof info.service, "tcp://node-%u:9332", id);
    return info;
}

void calls_world_start (calls_world_t *self, uint32_t id)
{
    calls_node_t *node = &self->nodes[id];
    const raft_node_info_t info = s_info (id);
    sim_clock_destroy (&node->clock);
    node->clock = sim_clock_new (self->backend, MS (1000) * id);
    const raft_calls_service_t service = {
        .argument = node, .run = s_run, .on_message = s_on_message, .on_client = s_on_client};
    node->node = sim_node_start (&(sim_node_options_t){
        .env = &node->env,
        .backend = sim_clock_base (node->clock),
        .disk = node->disk,
        .reply = s_on_reply,
        .reply_argument = self,
        .placement = self->placement,
        .segment_bytes = 64 * 1024,
        .snapshot_after_bytes = 1024 * 1024,
        .in_flight_max = 1000,
        .store = {.limits = DTKV_LIMITS_DEFAULT},
        .node_id = id,
        .election_timeout_ms = 300,
        .bootstrap = id <= FOUNDERS ? &self->founders : NULL,
        .contacts = id <= FOUNDERS ? NULL : &self->founders,
        .net = self->net,
        .endpoint = info.peer,
        .groups = {{.group_id = 1, .later = id > FOUNDERS}},
        .groups_count = 1,
        .has_hidden_groups = true,
        .cluster = node->is_old ? (raft_calls_service_t){0} : service,
    });
    calls_world_pass (self, 1);
}

void calls_world_kill (calls_world_t *self, uint32_t id)
{
    sim_clock_detach (self->nodes[id].clock);
    sim_node_kill (&self->nodes[id].node);
}

static int64_t s_next_ns (const calls_node_t *node)
{
    return node->node ? sim_clock_to_world (node->clock, sim_node_next_ns (node->node)) : INT64_MAX;
}

// Every node gets a first turn, because a test may have posted something to it.
void calls_world_pass (calls_world_t *self, int64_t ms)
{
    int64_t until_ns = s_now (self) + MS (ms);
    fiber_backend_t *backend = fiber_backend_sim_base (self->backend);
    for (bool is_first = true; s_now (self) < until_ns; is_first = false) {
        int64_t next_ns = until_ns;
        for (calls_node_t *node = &self->nodes[1]; node <= &self->nodes[NODES]; node++) {
            if (node->node && (is_first || s_next_ns (node) <= s_now (self))) {
                sim_node_turn (node->node, INT64_MIN);
            }
            next_ns = s_next_ns (node) < next_ns ? s_next_ns (node) : next_ns;
        }
        int64_t net_ns = fiber_backend_sim_next_ns (self->backend);
        backend->ops->wait (backend, net_ns < next_ns ? net_ns : next_ns);
    }
}

void calls_world_init (calls_world_t *self, int variant)
{
    *self = (calls_world_t){.placement = (sim_node_placement_t) (variant / 2)};
    dt_random_init_stream (&self->random, (uint64_t) variant, "calls");
    self->backend = fiber_backend_sim_new (1, true);
    self->net = sim_net_new (self->backend, 1);
    if (variant % 2 == 1) {
        sim_net_encrypt (self->net);
    }
    for (uint32_t id = 1; id <= FOUNDERS; id++) {
        const raft_node_info_t info = s_info (id);
        raft_node_list_add (&self->founders.voters, id);
        raft_config_describe (&self->founders, &info);
    }
    for (uint32_t id = 1; id <= NODES; id++) {
        calls_node_t *node = &self->nodes[id];
        *node = (calls_node_t){.world = self, .id = id};
        node->env = (dt_env_t){.now_ns = s_node_now_ns,
                               .wall_ms = s_wall_ms,
                               .entropy = s_entropy,
                               .log = s_log,
                               .log_level = DT_LOG_WARN,
                               .context = node};
        node->disk = vfs_sim_disk_new (id, &node->env);
        calls_world_start (self, id);
    }
    calls_world_pass (self, 5000);
    for (uint32_t id = 1; id <= NODES; id++) {
        ck_assert (sim_node_ready (self->nodes[id].node));
    }
}

void calls_world_deinit (calls_world_t *self)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        if (self->nodes[id].node) {
            ck_assert_int_eq (sim_node_failure (self->nodes[id].node), 0);
            calls_world_kill (self, id);
        }
        vfs_sim_disk_destroy (&self->nodes[id].disk);
        sim_clock_destroy (&self->nodes[id].clock);
    }
    sim_net_destroy (&self->net);
    fiber_backend_sim_destroy (&self->backend);
    dt_buffer_deinit (&self->client_body);
}

// --- calls ---------------------------------------------------------------------------------------

static void s_call (void *argument)
{
    calls_order_t *order = argument;
    order->call.deadline_ns = fiber_now_ns () + MS (order->timeout_ms ? order->timeout_ms : 3000);
    order->rc = (order->is_message ? raft_calls_message : raft_calls_request) (
        order->calls, &order->call, &order->reply);
    order->is_done = true;
}

void calls_world_begin (calls_world_t *self, uint32_t from, calls_order_t *order)
{
    order->calls = self->nodes[from].calls;
    order->is_done = false;
    ck_assert (fiber_start (self->nodes[from].fibers, "order", s_call, order, NULL));
}

int calls_world_finish (calls_world_t *self, calls_order_t *order)
{
    while (!order->is_done) {
        calls_world_pass (self, 5);
    }
    return order->rc ? order->rc : order->reply.code;
}

int calls_world_call (calls_world_t *self, uint32_t from, calls_order_t *order)
{
    calls_world_begin (self, from, order);
    return calls_world_finish (self, order);
}

raft_call_node_t calls_world_describe (calls_world_t *self, uint32_t id, raft_call_trust_t trust)
{
    const raft_call_sender_t identity = raft_calls_identity (self->nodes[id].calls);
    raft_call_node_t node = {
        .node_id = id, .directory_id = identity.directory_id, .key = identity.key, .trust = trust};
    snprintf (node.endpoint, sizeof node.endpoint, "%s", s_info (id).peer);
    return node;
}

typedef struct {
    raft_calls_t *calls;
    const raft_call_node_t *node;
} s_list_t;

static void s_list (void *argument)
{
    const s_list_t *list = argument;
    raft_calls_set_nodes (list->calls, list->node, list->node ? 1 : 0);
}

void calls_world_list (calls_world_t *self, uint32_t at, const raft_call_node_t *node)
{
    s_list_t list = {self->nodes[at].calls, node};
    ck_assert (fiber_start (self->nodes[at].fibers, "list", s_list, &list, NULL));
    calls_world_pass (self, 1000);
}

void calls_world_push (calls_world_t *self, uint32_t to, const raft_call_t *request)
{
    dt_buffer_t frame = {0};
    protocol_request_write (&frame, &(protocol_request_t){.id = 1,
                                                          .operation = request->operation,
                                                          .group = request->group_id,
                                                          .body = {request->body, request->bytes}});
    self->client_code = NO_CODE;
    sim_port_push (sim_node_port (self->nodes[to].node), 1, frame.data, frame.bytes);
    dt_buffer_deinit (&frame);
}

int calls_world_ask (calls_world_t *self, uint32_t to, const raft_call_t *request)
{
    calls_world_push (self, to, request);
    for (int i = 0; i < 2000 && self->client_code == NO_CODE; i++) {
        calls_world_pass (self, 5);
    }
    return self->client_code;
}
