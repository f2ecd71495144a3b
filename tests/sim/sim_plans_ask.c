// The operator's requests. Like dtctl, the operator repeats a request until it gets a final answer.
// Until the faults stop, requests and replies get lost, and some requests reach two nodes at once.

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "tests/sim/sim_plans_internal.h"
#include "transport/protocol/protocol_operation.h"

#define MS SIM_CLUSTER_MS

enum { REQUEST_MS = 3000, ATTEMPTS_MAX = 12 };

// A request's id holds the serial number of the ask, the operation and the node, a byte each for
// the last two. A reply that comes after the ask was closed can thus still be checked.
static uint64_t s_id (const sim_plans_ask_t *ask, uint32_t node_id)
{
    return ask->serial << 16 | ask->operation << 8 | node_id;
}

uint32_t sim_plans_operation_of (const protocol_reply_t *reply)
{
    return reply->id >> 8 & 0xff;
}

static bool s_mishap (sim_plans_t *self, uint64_t one_in)
{
    return !self->cluster->calm && sim_plans_chance (self, one_in);
}

void sim_plans_ask (sim_plans_t *self, const sim_plans_ask_t *ask)
{
    sim_plans_ask_t *place = self->asks;
    while (place->operation != 0) {
        place++;
        dt_assert (place < self->asks + SIM_PLANS_ASKS_MAX);
    }
    *place = *ask;
    place->serial = ++self->serials;
    place->again_ns = self->cluster->director_ns = sim_cluster_now_ns (self->cluster);
}

uint32_t sim_plans_asks_open (const sim_plans_t *self)
{
    uint32_t count = 0;
    for (size_t i = 0; i < SIM_PLANS_ASKS_MAX; i++) {
        count += self->asks[i].operation != 0;
    }
    return count;
}

static void s_close (sim_plans_t *self, sim_plans_ask_t *place, const protocol_reply_t *reply)
{
    sim_plans_ask_t ask = *place;
    *place = (sim_plans_ask_t){0};
    if (ask.group_id != 0) {
        self->groups[ask.group_id - 1].by_hand_ns = sim_cluster_now_ns (self->cluster);
        self->totals->by_hand += reply && reply->code == 0;
    }
    if (ask.done) {
        ask.done (self, &ask, reply);
    }
    dt_buffer_deinit (&ask.body);
}

static void s_send (sim_plans_t *self, const sim_plans_ask_t *ask, uint32_t node_id)
{
    if (!(sim_plans_up (self) & sim_nodes_of (node_id)) || s_mishap (self, 10)) {
        return;
    }
    sim_cluster_send (&self->cluster->nodes[node_id - 1], SIM_CLUSTER_DIRECTOR,
                      &(protocol_request_t){.id = s_id (ask, node_id),
                                            .operation = ask->operation,
                                            .group = ask->group_id,
                                            .timeout_ms = REQUEST_MS,
                                            .body = {ask->body.data, ask->body.bytes}});
}

static void s_attempt (sim_plans_t *self, sim_plans_ask_t *ask)
{
    bool is_hopeless = sim_plans_lost (self) & sim_nodes_of (ask->node_id);
    if (is_hopeless || (ask->attempts++ >= ATTEMPTS_MAX && !ask->insists)) {
        s_close (self, ask, NULL);
        return;
    }
    uint32_t chosen = ask->node_id ? ask->node_id : ask->hint;
    s_send (self, ask, chosen ? chosen : sim_plans_any (self, sim_plans_up (self)));
    if (s_mishap (self, 8)) {
        s_send (self, ask, ask->node_id ? ask->node_id : sim_plans_any (self, sim_plans_up (self)));
    }
    ask->hint = 0;
    // An impatient operator repeats a request that is still being carried out.
    int64_t wait_ms =
        s_mishap (self, 2) ? (int64_t) dt_random_below (&self->random, 500) : REQUEST_MS;
    ask->again_ns = sim_cluster_now_ns (self->cluster) + MS (wait_ms + 1);
}

int64_t sim_plans_asks_act (sim_plans_t *self)
{
    for (sim_plans_ask_t *ask = self->asks; ask < self->asks + SIM_PLANS_ASKS_MAX; ask++) {
        if (ask->operation != 0 && ask->again_ns <= sim_cluster_now_ns (self->cluster)) {
            s_attempt (self, ask);
        }
    }
    int64_t next_ns = INT64_MAX;
    for (const sim_plans_ask_t *ask = self->asks; ask < self->asks + SIM_PLANS_ASKS_MAX; ask++) {
        next_ns = ask->operation != 0 && ask->again_ns < next_ns ? ask->again_ns : next_ns;
    }
    return next_ns;
}

static bool s_is_final (const sim_plans_ask_t *ask, int code)
{
    switch (-code) {
    case 0:
    case DT_ERR_BAD_CHANGE:
    case DT_ERR_CHANGE_BUSY:
    case DT_ERR_NOT_FOUND:
        return true;
    case DT_ERR_DENIED:
    case DT_ERR_UNKNOWN_GROUP:
        return ask->node_id != 0; // Otherwise another node may do better.
    default:
        return code < -DT_ERR_MALFORMED; // A result of the store.
    }
}

static void s_check_reply (sim_plans_t *self, const protocol_reply_t *reply)
{
    uint32_t node_id = reply->id & 0xff;
    uint32_t operation = sim_plans_operation_of (reply);
    const char *name = protocol_operation_name (operation);
    sim_say (self, "request %u (%s) at node %u: code %u %.*s", (unsigned) (reply->id >> 16), name,
             node_id, reply->code, (int) reply->message.bytes,
             reply->message.data ? (const char *) reply->message.data : "");
    if (reply->code == -DT_ERR_MALFORMED || reply->code == -DT_ERR_UNKNOWN_OPERATION) {
        sim_fail (self, "node %u answers %s with code %u", node_id, name, reply->code);
    }
    bool changes_cluster = protocol_is_of_cluster (operation) && operation != PROTOCOL_CLUSTER_GET;
    if (reply->code == 0 && changes_cluster && node_id == self->stranger) {
        sim_fail (self, "%s succeeds through node %u, which is not trusted", name, node_id);
    }
    if (reply->code == 0 && operation == PROTOCOL_PLAN_SUBMIT) {
        sim_plans_see_accepted (self, reply);
    }
}

static void s_on_reply (sim_plans_t *self, sim_plans_ask_t *ask, const protocol_reply_t *reply)
{
    if (s_is_final (ask, (int) reply->code)) {
        s_close (self, ask, reply);
        return;
    }
    ask->hint = (uint32_t) reply->leader_node_id;
    ask->again_ns = sim_cluster_now_ns (self->cluster) + MS (ask->hint ? 20 : 300);
    if (ask->again_ns < self->cluster->director_ns) {
        self->cluster->director_ns = ask->again_ns;
    }
}

void sim_plans_asks_take (sim_plans_t *self, const protocol_reply_t *reply)
{
    s_check_reply (self, reply);
    for (sim_plans_ask_t *ask = self->asks; ask < self->asks + SIM_PLANS_ASKS_MAX; ask++) {
        if (ask->operation != 0 && ask->serial == reply->id >> 16 && !s_mishap (self, 5)) {
            s_on_reply (self, ask, reply);
        }
    }
}
