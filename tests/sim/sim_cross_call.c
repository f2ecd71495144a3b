// How a client gets one request answered. As the libraries do, it sends a request to its starting group
// unless it expects all paths in one other group, and repeats a write there until that group has answered.

#include "dtkv/core/ops/dtkv_operation.h"
#include "tests/sim/sim_cross_internal.h"

#define MS SIM_CLUSTER_MS

enum {
    FIRST_GROUP = 1,
    FIRST_CLIENT_ID = 7000,
    REQUEST_MS = 1500,
    RETRY_WITHIN_MS = 60,
    LOST_ONE_IN = 30,
};

static void s_retry_within (sim_cross_t *self, sim_cross_client_t *client, int64_t ns)
{
    client->next_ns =
        sim_cluster_now_ns (self->cluster) + 1 + (int64_t) sim_cross_below (self, (uint64_t) ns);
}

static void s_turn_to (sim_cross_client_t *client, uint32_t group)
{
    client->sent.group = group;
    client->sent.session_id = client->sent.session_seq = client->sent.session_ack = 0;
}

static uint32_t s_route (const sim_cross_client_t *client, const sim_cross_request_t *request)
{
    const uint32_t group = client->routes[request->items->place];
    bool is_common =
        (!request->guard.operation || client->routes[request->guard.place] == group) &&
        (!request->condition.operation || client->routes[request->condition.place] == group);
    for (uint32_t i = 0; i < request->count; i++) {
        is_common &= client->routes[request->items[i].place] == group;
    }
    return is_common && group != 0 ? group : FIRST_GROUP;
}

void sim_cross_call (sim_cross_t *self, sim_cross_client_t *client,
                     const sim_cross_request_t *request)
{
    client->request = *request;
    dt_buffer_clear (&client->body);
    const uint32_t operation = sim_cross_write (self, request, &client->body);
    client->sent =
        (protocol_request_t){.operation = operation,
                             .client_id = FIRST_CLIENT_ID + (uint64_t) (client - self->clients),
                             .timeout_ms = REQUEST_MS,
                             .body = {client->body.data, client->body.bytes}};
    s_turn_to (client, request->group ? request->group : s_route (client, request));
    client->began_ns = client->next_ns = self->cluster->director_ns =
        sim_cluster_now_ns (self->cluster);
}

static bool s_needs_session (const protocol_request_t *sent)
{
    return !protocol_is_of_sessions (sent->operation) &&
           dtkv_operation_writes ((uint16_t) sent->operation, sent->body.data, sent->body.bytes);
}

// The leader, or for half of the reads any voter, which then coordinates them. NULL if there is no leader.
static const sim_cluster_node_t *s_choose_node (sim_cross_t *self, const protocol_request_t *sent)
{
    raft_status_t status;
    const raft_core_t *leader = sim_cluster_leader (self->cluster, sent->group, &status);
    if (!leader) {
        return NULL;
    }
    const raft_node_list_t *voters = &raft_core_config (leader)->config.voters;
    const bool roams = sim_cross_below (self, s_needs_session (sent) ? 20 : 2) == 0;
    return &self->cluster->nodes[(roams ? voters->ids[sim_cross_below (self, voters->count)]
                                        : status.leader) -
                                 1];
}

void sim_cross_attempt (sim_cross_t *self, sim_cross_client_t *client)
{
    protocol_request_t *sent = &client->sent;
    const sim_cluster_node_t *node = s_choose_node (self, sent);
    if (!node || !sim_cluster_node_up (node)) {
        s_retry_within (self, client, MS (RETRY_WITHIN_MS));
        return;
    }
    sim_cross_session_t *session = &client->sessions[sent->group];
    if (s_needs_session (sent) && sent->session_id == 0) {
        sent->session_id = session->id;
        sent->session_seq = sent->session_ack = ++session->seq;
    }
    sent->id = ++self->serial << 8 | SIM_CROSS_SENDER;
    sim_cluster_send (node, self->options.client, sent);
    client->next_ns = sim_cluster_now_ns (self->cluster) + MS (REQUEST_MS + RETRY_WITHIN_MS);
    if (!self->cluster->calm && sim_cross_below (self, LOST_ONE_IN) == 0) {
        s_retry_within (self, client, MS (10)); // Two attempts are then under way.
    }
}

static bool s_follow (sim_cross_t *self, sim_cross_client_t *client, const protocol_reply_t *reply)
{
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    const sim_wire_moved_t moved = sim_wire_read_moved (&cursor, self->cluster->groups_count);
    if (cursor.rc != 0) {
        return false;
    }
    for (size_t place = 0; place < SIM_CROSS_PLACES; place++) {
        const char *path = self->options.places[place];
        if (dtkv_path_is_below ((const uint8_t *) path, strlen (path), moved.mount.data,
                                moved.mount.bytes)) {
            client->routes[place] = moved.group;
        }
    }
    s_turn_to (client, moved.group ? moved.group : FIRST_GROUP);
    s_retry_within (self, client, MS (moved.group ? 10 : RETRY_WITHIN_MS));
    return true;
}

static bool s_take (sim_cross_t *self, sim_cross_client_t *client, const protocol_reply_t *reply)
{
    if (reply->code >= -DT_ERR_MALFORMED || reply->code == DTKV_SESSION_WINDOW_FULL) {
        s_retry_within (self, client, MS (RETRY_WITHIN_MS));
        return reply->code != -DT_ERR_MALFORMED && reply->code != -DT_ERR_TOO_BIG;
    }
    if (reply->code == DTKV_MOVED) {
        return s_follow (self, client, reply);
    }
    const bool is_right = reply->code != DTKV_SPANS_GROUPS && sim_cross_learn (self, client, reply);
    client->request.operation = 0;
    client->answers++;
    s_retry_within (self, client, self->mood == SIM_CROSS_BUSY ? self->pause_ns : MS (2));
    return is_right;
}

void sim_cross_take (sim_cross_t *self, const protocol_reply_t *reply)
{
    self->options.totals->ended += reply->id == self->end_id && reply->code == DTKV_SUCCESS;
    for (sim_cross_client_t *client = self->clients; client < self->clients + SIM_CROSS_CLIENTS;
         client++) {
        if (client->request.operation == 0 || client->sent.id != reply->id) {
            continue;
        }
        client->sent.id = 0;
        client->code = reply->code;
        self->cluster->director_ns = sim_cluster_now_ns (self->cluster);
        const char *name = protocol_operation_name (client->sent.operation);
        const char *text = reply->message.data ? (const char *) reply->message.data : "";
        sim_say (self, "cross client %d: %s in group %u: code %u %.*s",
                 (int) (client - self->clients), name, client->sent.group, reply->code,
                 (int) reply->message.bytes, text);
        if (!self->cluster->calm && sim_cross_below (self, LOST_ONE_IN) == 0) {
            s_retry_within (self, client, MS (REQUEST_MS) / 4);
        } else if (!s_take (self, client, reply)) {
            sim_fail (self, "group %u gives %s a wrong reply with code %u %.*s", client->sent.group,
                      name, reply->code, (int) reply->message.bytes, text);
        }
    }
}
