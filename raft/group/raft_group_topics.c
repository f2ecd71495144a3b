// raft_group_topics - the group actor's part in topics: it holds publishes back before the log, and
// connects the message files (raft/topic) with the other members.

#include <stdio.h>

#include "base/dt_error.h"
#include "raft/core/raft_quorum.h"
#include "raft/group/raft_group_internal.h"

static bool s_publishes (void *argument, const net_request_t *request)
{
    const raft_group_t *self = argument;
    return self->options.publishes (request->operation, request->body, request->body_bytes);
}

// A report replaces the node's previous one, or else the oldest.
static void s_note_low (raft_group_t *self, raft_node_id_t id)
{
    size_t at = 0;
    for (size_t i = 1; i < RAFT_CONFIG_NODES_MAX && self->low_nodes[at] != id; i++) {
        if (self->low_nodes[i] == id || self->low_until_ns[i] < self->low_until_ns[at]) {
            at = i;
        }
    }
    self->any_low_until_ns = self->env->now_ns (self->env) + RAFT_TOPIC_LOW_NS;
    self->low_nodes[at] = id;
    self->low_until_ns[at] = self->any_low_until_ns;
}

static bool s_is_low (const raft_group_t *self, raft_node_id_t id, int64_t now_ns)
{
    if (id == self->options.node_id) {
        return now_ns < atomic_load (&self->options.topic_gate->low_until_ns);
    }
    for (size_t i = 0; i < RAFT_CONFIG_NODES_MAX; i++) {
        if (self->low_nodes[i] == id) {
            return now_ns < self->low_until_ns[i];
        }
    }
    return false;
}

raft_node_id_t raft_group_low_disk_node (const raft_group_t *self, int64_t now_ns)
{
    const raft_node_id_t me = self->options.node_id;
    if (self->leader != me || (now_ns >= self->any_low_until_ns && !s_is_low (self, me, now_ns))) {
        return 0;
    }
    const raft_config_t *config = &raft_core_config (self->core)->config;
    raft_node_list_t roomy = {0};
    raft_node_id_t low = s_is_low (self, me, now_ns) ? me : 0;
    if (low == 0) {
        raft_node_list_add (&roomy, me);
    }
    raft_status_t status;
    raft_core_status (self->core, &status);
    raft_peer_status_t peers[RAFT_CONFIG_NODES_MAX];
    const uint32_t count = raft_core_peers (self->core, peers, RAFT_CONFIG_NODES_MAX);
    for (uint32_t i = 0; i < count && i < RAFT_CONFIG_NODES_MAX; i++) {
        const raft_peer_status_t *peer = &peers[i];
        if (!raft_config_is_voter (config, peer->id)) {
            continue;
        }
        if (s_is_low (self, peer->id, now_ns)) {
            low = low ? low : peer->id;
        } else if (peer->active || !status.ready) { // A new leader has not heard from them yet.
            raft_node_list_add (&roomy, peer->id);
        }
    }
    return raft_quorum_votes (config, &roomy, &(raft_node_list_t){0}) == RAFT_VOTE_WON ? 0 : low;
}

void raft_group_hold_publishes (raft_group_t *self, net_requests_t *requests)
{
    const raft_topic_gate_t *gate = self->options.topic_gate;
    if (!gate || self->leader != self->options.node_id) {
        return;
    }
    const raft_node_id_t low_node = raft_group_low_disk_node (self, requests->taken_ns);
    const bool is_low = low_node != 0;
    net_requests_t *publishes = is_low || raft_topic_gate_delays_publishes (gate)
                                    ? net_requests_split (requests, s_publishes, self)
                                    : NULL;
    if (publishes && is_low) {
        char text[160];
        snprintf (text, sizeof text,
                  "the disk of node %u is nearly full, so publishes are refused; trim or remove a "
                  "topic, or add disk space",
                  low_node);
        raft_group_refuse_all (self, publishes, DT_ERR_NO_SPACE, text);
    } else if (publishes) {
        raft_group_refuse_all (
            self, publishes, DT_ERR_BUSY,
            "messages arrive faster than the leader's disk can store them; try again");
    }
}

static raft_node_list_t s_others (const raft_group_t *self)
{
    raft_node_list_t others = {0};
    for (uint32_t i = 0; i < self->nodes.count; i++) {
        if (self->nodes.items[i].id != self->options.node_id) {
            others.ids[others.count++] = self->nodes.items[i].id;
        }
    }
    // The leader comes first, because it is known to be running and to have every file.
    for (uint32_t i = 1; i < others.count; i++) {
        if (others.ids[i] == self->leader) {
            others.ids[i] = others.ids[0];
            others.ids[0] = self->leader;
        }
    }
    return others;
}

void raft_group_name_others (raft_group_t *self, files_members_t *members)
{
    members->others = s_others (self);
    members->has_leader = self->core && self->leader != 0;
    // The configuration of a node without a peer endpoint lists no nodes.
    members->is_known = self->nodes.count > 0 || (self->core && raft_core_config (self->core));
    actor_answer (self->actor, self->snapshot, &members->message);
}

// Only a member may read messages or stop publishes. Blocks are taken only from the node that was asked.
void raft_group_on_files_message (raft_group_t *self, peer_message_t *peer)
{
    bool is_allowed = peer->kind == RAFT_MESSAGE_FILE_BLOCKS;
    for (uint32_t i = 0; i < self->nodes.count; i++) {
        is_allowed |= self->nodes.items[i].id == peer->node_id && !peer->stranger;
    }
    if (is_allowed && peer->kind == RAFT_MESSAGE_LOW_ON_SPACE) {
        s_note_low (self, peer->node_id);
        peer_message_destroy (&peer);
    } else if (is_allowed) {
        actor_answer (self->actor, self->snapshot, &peer->message);
    } else {
        peer_message_destroy (&peer);
    }
}

// A request for no blocks says that a backup has all files of the snapshot with this index.
static bool s_ends_backup (const net_request_t *request, uint64_t *index)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, request->body, request->body_bytes);
    (void) msgpack_cursor_array (&cursor);
    *index = msgpack_cursor_uint (&cursor);
    for (int i = 0; i < 3; i++) {
        (void) msgpack_cursor_uint (&cursor);
    }
    return msgpack_cursor_uint (&cursor) == 0 && cursor.rc == 0;
}

void raft_group_on_topic_file_read (raft_group_t *self, net_requests_t *requests)
{
    snapshot_backed_up_t backed_up = {0};
    if (s_ends_backup (requests->items, &backed_up.index)) {
        raft_group_on_backed_up (self, &backed_up);
        raft_group_answer (self, requests, 0, 0, &(dt_buffer_t){0}, NULL);
    } else if (self->options.topic_gate) {
        actor_answer (self->actor, self->snapshot, &requests->message);
    } else {
        raft_group_refuse_all (self, requests, DT_ERR_UNKNOWN_OPERATION,
                               "this group's state machine has no topics");
    }
}
