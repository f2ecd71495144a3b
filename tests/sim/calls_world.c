#include "tests/sim/calls_world.h"

#include <check.h>
#include <stdio.h>

#include "raft/hosting/raft_call_wire.h"

static void s_log (const sim_lan_node_t *node, dt_log_level_t level, const char *line)
{
    calls_world_t *self = node->lan->owner;
    if (node->node) { // A node that was killed complains about its disk while it winds down.
        self->nodes[node->id].warnings++;
        sim_lan_print (node, level, line);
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
    msgpack_cursor_t cursor = sim_wire_cursor (data, bytes);
    protocol_reply_t reply;
    ck_assert_int_eq (protocol_reply_next (&cursor, &reply), 1);
    self->client_code = raft_wire_code (reply.code);
    dt_buffer_clear (&self->client_body);
    dt_buffer_append (&self->client_body, reply.body.data, reply.body.bytes);
}

// --- nodes and time ------------------------------------------------------------------------------

void calls_world_start (calls_world_t *self, uint32_t id)
{
    calls_node_t *node = &self->nodes[id];
    const raft_calls_service_t service = {
        .argument = node, .run = s_run, .on_message = s_on_message, .on_client = s_on_client};
    sim_lan_start (&self->lan.nodes[id],
                   &(sim_node_options_t){
                       .reply = s_on_reply,
                       .reply_argument = self,
                       .placement = self->placement,
                       .segment_bytes = 64 * 1024,
                       .snapshot_after_bytes = 1024 * 1024,
                       .in_flight_max = 1000,
                       .store = {.limits = DTKV_LIMITS_DEFAULT},
                       .election_timeout_ms = 300,
                       .bootstrap = id <= FOUNDERS ? &self->founders : NULL,
                       .contacts = id <= FOUNDERS ? NULL : &self->founders,
                       .net = self->lan.net,
                       .groups = {{.group_id = 1, .later = id > FOUNDERS}},
                       .groups_count = 1,
                       .has_hidden_groups = true,
                       .cluster = node->is_old ? (raft_calls_service_t){0} : service,
                   });
    calls_world_pass (self, 1);
}

void calls_world_kill (calls_world_t *self, uint32_t id)
{
    sim_lan_end (&self->lan.nodes[id], sim_node_kill);
}

void calls_world_pass (calls_world_t *self, int64_t ms)
{
    sim_lan_pass (&self->lan, ms);
}

void calls_world_init (calls_world_t *self, int variant)
{
    *self = (calls_world_t){
        .lan = {.count = NODES, .log_level = DT_LOG_WARN, .log = s_log, .owner = self},
        .placement = (sim_node_placement_t) (variant / 2)};
    sim_lan_init (&self->lan, 1);
    dt_random_init_stream (&self->lan.random, (uint64_t) variant, "calls");
    if (variant % 2 == 1) {
        sim_net_encrypt (self->lan.net);
    }
    for (uint32_t id = 1; id <= FOUNDERS; id++) {
        sim_lan_list (&self->founders, &self->founders.voters, id);
    }
    for (uint32_t id = 1; id <= NODES; id++) {
        calls_world_start (self, id);
    }
    calls_world_pass (self, 5000);
    for (uint32_t id = 1; id <= NODES; id++) {
        ck_assert (sim_node_ready (self->lan.nodes[id].node));
    }
}

void calls_world_deinit (calls_world_t *self)
{
    for (uint32_t id = 1; id <= NODES; id++) {
        if (self->lan.nodes[id].node) {
            ck_assert_int_eq (sim_node_failure (self->lan.nodes[id].node), 0);
        }
    }
    sim_lan_deinit (&self->lan);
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
    snprintf (node.endpoint, sizeof node.endpoint, "%s", sim_lan_address (id).peer);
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
    self->client_code = NO_CODE;
    sim_wire_send (sim_node_port (self->lan.nodes[to].node), 1,
                   &(protocol_request_t){.id = 1,
                                         .operation = request->operation,
                                         .group = request->group_id,
                                         .body = {request->body, request->bytes}});
}

int calls_world_ask (calls_world_t *self, uint32_t to, const raft_call_t *request)
{
    calls_world_push (self, to, request);
    for (int i = 0; i < 2000 && self->client_code == NO_CODE; i++) {
        calls_world_pass (self, 5);
    }
    return self->client_code;
}
