// A group without clients that comes to the nodes of a running cluster and leaves them again, while
// everything else goes wrong. What a node has said of it stays true: once it came it is there until
// it is to go, and once it has gone it never comes back, whoever still asks for it.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "raft/group/raft_change.h"
#include "tests/sim/sim_cluster_internal.h"
#include "transport/protocol/protocol_operation.h"

#define MS SIM_CLUSTER_MS

enum { REQUEST_MS = 5000, PAUSE_MS_MAX = 400 };

void sim_cluster_guest_init (sim_cluster_t *self)
{
    sim_cluster_guest_t *guest = &self->guest;
    guest->comes = dt_random_chance (&guest->random, 1, 2);
    dt_random_t stay;
    dt_random_init_stream (&stay, self->seed, "guest stays");
    guest->stays = dt_random_chance (&stay, 1, 2);
    guest->next_ns = guest->comes ? sim_cluster_now_ns (self) + MS (500) : INT64_MAX;
    self->options.groups[self->options.groups_count++] =
        (sim_node_group_t){.group_id = SIM_CLUSTER_GUEST_ID, .later = true};
}

static void s_ask (sim_cluster_t *self, sim_cluster_node_t *node, uint32_t operation)
{
    dt_buffer_t body = {0};
    if (operation == PROTOCOL_GROUP_ADD) {
        raft_config_t config = self->config;
        config.observers = (raft_node_list_t){0};
        raft_config_forget_strangers (&config);
        raft_change_write (&body, &config, 0, 0);
    } else {
        self->guest.told_to_go[node->id - 1] = true;
    }
    sim_wire_send (sim_node_port (node->node), SIM_CLUSTER_GUEST,
                   &(protocol_request_t){.id = operation << 8 | node->id,
                                         .operation = operation,
                                         .group = SIM_CLUSTER_GUEST_ID,
                                         .timeout_ms = REQUEST_MS,
                                         .body = {body.data, body.bytes}});
    dt_buffer_deinit (&body);
}

void sim_cluster_guest_act (sim_cluster_t *self)
{
    sim_cluster_guest_t *guest = &self->guest;
    if (self->calm || sim_cluster_now_ns (self) < guest->next_ns) {
        return;
    }
    guest->next_ns = sim_cluster_now_ns (self) + 1 +
                     (int64_t) dt_random_below (&guest->random, MS (PAUSE_MS_MAX));
    sim_cluster_node_t *node = &self->nodes[dt_random_below (&guest->random, self->nodes_count)];
    if (!sim_cluster_node_up (node)) {
        return;
    }
    guest->goes = guest->goes || (dt_random_chance (&guest->random, 1, 20) && !guest->stays);
    bool late = dt_random_chance (&guest->random, 1, 3);
    s_ask (self, node, guest->goes && !late ? PROTOCOL_GROUP_REMOVE : PROTOCOL_GROUP_ADD);
}

void sim_cluster_guest_take (sim_cluster_t *self, const uint8_t *data, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    protocol_reply_t reply;
    while (protocol_reply_next (&cursor, &reply) == 1) {
        uint32_t id = reply.id & 0xff;
        bool added = reply.id >> 8 == PROTOCOL_GROUP_ADD;
        if (reply.code != 0) {
            continue;
        }
        if (added && self->guest.gone[id - 1]) {
            sim_check_fail (self->groups[0].check, "node %u took a group back that had left it",
                            id);
        }
        self->guest.came[id - 1] = self->guest.came[id - 1] || added;
        self->guest.gone[id - 1] = self->guest.gone[id - 1] || !added;
        self->totals->guests_came += added;
        self->totals->guests_gone += !added;
    }
}

void sim_cluster_guest_look (sim_cluster_t *self, const sim_cluster_node_t *node)
{
    if (self->guest.gone[node->id - 1] && sim_cluster_node_core (node, SIM_CLUSTER_GUEST_ID)) {
        sim_check_fail (self->groups[0].check, "node %u hosts a group again that had left it",
                        node->id);
    }
}

static bool s_stays (const sim_cluster_t *self, uint32_t id)
{
    return self->guest.came[id - 1] && !self->guest.told_to_go[id - 1] && !self->nodes[id - 1].lost;
}

uint32_t sim_cluster_guest_missed (const sim_cluster_t *self)
{
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        const sim_cluster_node_t *node = &self->nodes[i];
        if (s_stays (self, node->id) && !sim_cluster_node_core (node, SIM_CLUSTER_GUEST_ID)) {
            return node->id;
        }
    }
    return 0;
}

bool sim_cluster_guest_works (const sim_cluster_t *self)
{
    const raft_node_list_t *voters = &self->config.voters;
    for (uint32_t i = 0; i < voters->count; i++) {
        if (!s_stays (self, voters->ids[i])) {
            return true; // who is left may be too few, or wait for what only the others have
        }
    }
    raft_status_t leader;
    if (!sim_cluster_leader (self, SIM_CLUSTER_GUEST_ID, &leader)) {
        return false;
    }
    for (uint32_t i = 0; i < voters->count; i++) {
        const raft_core_t *core =
            sim_cluster_node_core (&self->nodes[voters->ids[i] - 1], SIM_CLUSTER_GUEST_ID);
        raft_status_t status = {0};
        if (core) {
            raft_core_status (core, &status);
        }
        if (status.applied != leader.last) {
            return false;
        }
    }
    return true;
}
