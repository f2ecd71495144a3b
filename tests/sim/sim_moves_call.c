// How a client gets one request answered. As the libraries do, it repeats a write in the same group
// and with the same sequence number until that group has given an answer, and follows MOVED only then.

#include <inttypes.h>

#include "base/dt_assert.h"
#include "tests/sim/sim_moves_internal.h"

#define MS SIM_CLUSTER_MS

enum { REQUEST_MS = 700, ANSWER_WITHIN_MS = 1000, RETRY_WITHIN_MS = 60, LOST_ONE_IN = 40 };

uint64_t sim_moves_send (sim_moves_t *self, uint32_t sender, uint32_t node,
                         protocol_request_t request)
{
    request.id = ++self->serial << 8 | sender;
    request.timeout_ms = REQUEST_MS;
    sim_cluster_send (&self->cluster->nodes[node - 1], SIM_CLUSTER_DIRECTOR, &request);
    return request.id;
}

// --- sessions ------------------------------------------------------------------------------------

static uint64_t s_send_number (sim_moves_t *self, uint32_t sender, uint32_t node,
                               protocol_request_t request, uint64_t number)
{
    dt_buffer_t body = {0};
    protocol_number_write (&body, number);
    request.body = (msgpack_slice_t){body.data, body.bytes};
    uint64_t id = sim_moves_send (self, sender, node, request);
    dt_buffer_deinit (&body);
    return id;
}

void sim_moves_restart_client (sim_moves_t *self, sim_moves_client_t *client)
{
    client->id = UINT64_C (1) << 32 | ++self->serial;
    memset (client->sessions, 0, sizeof client->sessions);
    memset (client->claims, 0, sizeof client->claims);
    for (size_t i = 0; i < SIM_MOVES_TREES; i++) {
        client->routes[i] = SIM_MOVES_FIRST_GROUP;
    }
}

// At the end, the sessions that own something expire first. Their keys must go although the same
// client has sessions in other groups.
void sim_moves_keep_alive (sim_moves_t *self, sim_moves_client_t *client)
{
    client->keepalive_ns = sim_cluster_now_ns (self->cluster) + MS (self->session_ms) / 4;
    for (uint32_t group = 1; group <= self->cluster->groups_count; group++) {
        const sim_moves_session_t *session = client->sessions[group];
        if (!session) {
            continue;
        }
        bool owns = sim_moves_claims_need (client, session);
        if (self->is_ending && (owns || !sim_moves_claims_need (client, NULL))) {
            continue;
        }
        bool is_in_use = client->call.operation != 0 && client->call.group == group;
        bool closes = !owns && !is_in_use && sim_moves_chance (self, 6);
        uint32_t operation = closes ? PROTOCOL_SESSION_CLOSE : PROTOCOL_SESSION_KEEPALIVE;
        s_send_number (
            self, SIM_MOVES_NOBODY, sim_moves_leader (self, group),
            (protocol_request_t){.operation = operation, .group = group, .client_id = client->id},
            session->id);
        client->sessions[group] = closes ? NULL : client->sessions[group];
    }
}

static bool s_needs_session (const sim_moves_call_t *call)
{
    return call->tree && call->operation != PROTOCOL_GET && call->operation != PROTOCOL_TOPIC_READ;
}

static void s_on_session (sim_moves_t *self, sim_moves_client_t *client,
                          const protocol_reply_t *reply)
{
    dt_assert (self->sessions_count < SIM_MOVES_SESSIONS_MAX);
    sim_moves_session_t *session = &self->sessions[self->sessions_count++];
    *session = (sim_moves_session_t){
        .group = client->call.group, .id = sim_wire_number (reply), .index = reply->index};
    client->sessions[session->group] = session;
    client->next_ns = sim_cluster_now_ns (self->cluster);
    if (reply->code != DTKV_SUCCESS) {
        sim_fail (self, "session_open is answered with code %u", reply->code);
    }
}

// --- attempts ------------------------------------------------------------------------------------

dt_buffer_t *sim_moves_call (sim_moves_t *self, sim_moves_client_t *client, sim_moves_call_t call,
                             uint32_t words)
{
    dt_assert (client->call.operation == 0);
    call.began_ns = sim_cluster_now_ns (self->cluster);
    if (call.tree) {
        call.index = call.tree->index;
        call.group = client->routes[call.tree - self->trees];
    }
    client->call = call;
    client->next_ns = self->cluster->director_ns = call.began_ns;
    dt_buffer_clear (&client->body);
    if (words > 0) {
        msgpack_write_array (&client->body, words);
    }
    return &client->body;
}

static uint32_t s_choose_node (sim_moves_t *self, sim_moves_client_t *client)
{
    uint32_t node = client->call.node ? client->call.node : client->nodes[client->call.group];
    bool roams = client->call.operation == PROTOCOL_GET && sim_moves_chance (self, 2);
    client->nodes[client->call.group] = 0; // A reply will show that the node is alive.
    return node && !roams ? node : sim_moves_any_host (self, client->call.group);
}

void sim_moves_call_attempt (sim_moves_t *self, sim_moves_client_t *client)
{
    sim_moves_call_t *call = &client->call;
    uint32_t node = s_choose_node (self, client);
    const int64_t now_ns = sim_cluster_now_ns (self->cluster);
    const int64_t age_ns = now_ns - call->began_ns;
    const bool backs_off = call->is_patient && age_ns > MS (ANSWER_WITHIN_MS);
    client->next_ns = sim_cluster_node_up (&self->cluster->nodes[node - 1])
                          ? now_ns + (backs_off ? age_ns : MS (ANSWER_WITHIN_MS))
                          : sim_moves_within (self, MS (RETRY_WITHIN_MS));
    protocol_request_t request = {.operation = call->operation,
                                  .group = call->group,
                                  .client_id = client->id,
                                  .body = {client->body.data, client->body.bytes}};
    sim_moves_session_t *session = client->sessions[call->group];
    if (s_needs_session (call) && !session) {
        request.operation = PROTOCOL_SESSION_OPEN;
        call->id = s_send_number (self, client->number, node, request, self->session_ms);
        return;
    }
    if (s_needs_session (call)) {
        call->seq = call->seq ? call->seq : ++session->seq;
        request.session_id = session->id;
        request.session_seq = request.session_ack = call->seq;
    }
    if (call->claim) {
        call->claim->owners[call->group] = session;
    }
    call->id = sim_moves_send (self, client->number, node, request);
}

// --- replies -------------------------------------------------------------------------------------

static void s_follow (sim_moves_t *self, sim_moves_client_t *client, const protocol_reply_t *reply)
{
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    uint32_t group = sim_wire_read_moved (&cursor, self->cluster->groups_count).group;
    if (cursor.rc != 0) {
        sim_moves_unexpected (self, client, reply);
    }
    sim_moves_call_t *call = &client->call;
    call->group = client->routes[call->tree - self->trees] = group ? group : SIM_MOVES_FIRST_GROUP;
    call->seq = 0;
    client->next_ns = sim_moves_within (self, MS (group ? 10 : RETRY_WITHIN_MS));
    self->totals->redirects++;
}

static void s_check_index (sim_moves_t *self, const sim_moves_call_t *call, uint64_t index)
{
    if (index < call->index + s_needs_session (call)) {
        sim_fail (self,
                  "the indexes of %s go back: group %u answers %s at %" PRIu64 ", after %" PRIu64
                  " was acknowledged",
                  call->tree->path, call->group, protocol_operation_name (call->operation), index,
                  call->index);
    }
    call->tree->index = index > call->tree->index ? index : call->tree->index;
}

static void s_finish (sim_moves_t *self, sim_moves_client_t *client, const protocol_reply_t *reply)
{
    sim_moves_call_t *call = &client->call;
    bool is_orphan = reply->code == DTKV_SESSION_UNKNOWN;
    if (call->tree && !is_orphan) {
        s_check_index (self, call, reply->index);
    }
    client->next_ns =
        sim_moves_within (self, client->number == SIM_MOVES_OPERATOR ? self->operator_pause_ns
                                                                     : self->client_pause_ns);
    if (call->done) {
        call->done (self, client, is_orphan ? NULL : reply);
    }
    *call = (sim_moves_call_t){0};
    if (is_orphan) {
        sim_moves_restart_client (self, client);
    }
}

static bool s_is_final (uint32_t code)
{
    return code < -DT_ERR_MALFORMED || code == -DT_ERR_BAD_CHANGE || code == -DT_ERR_CHANGE_BUSY ||
           code == -DT_ERR_NOT_FOUND;
}

void sim_moves_call_take (sim_moves_t *self, sim_moves_client_t *client,
                          const protocol_reply_t *reply)
{
    sim_moves_call_t *call = &client->call;
    if (reply->id != call->id) {
        return;
    }
    call->id = 0;
    if (!self->cluster->calm && sim_moves_chance (self, LOST_ONE_IN)) {
        client->next_ns = sim_moves_within (self, MS (ANSWER_WITHIN_MS));
        return;
    }
    if (reply->code == -DT_ERR_MALFORMED || reply->code == -DT_ERR_TOO_BIG) {
        sim_moves_unexpected (self, client, reply);
    }
    if (!s_is_final (reply->code) && reply->code != -DT_ERR_BUSY) {
        client->nodes[call->group] = (uint32_t) reply->leader_node_id;
        client->next_ns = sim_moves_within (self, MS (reply->leader_node_id ? 5 : RETRY_WITHIN_MS));
        return;
    }
    client->nodes[call->group] = sim_moves_leader (self, call->group);
    if (reply->code == -DT_ERR_BUSY) {
        client->next_ns = sim_moves_within (self, MS (RETRY_WITHIN_MS));
    } else if (s_needs_session (call) && call->seq == 0) {
        s_on_session (self, client, reply);
    } else if (call->tree && reply->code == DTKV_MOVED) {
        s_follow (self, client, reply);
    } else {
        s_finish (self, client, reply);
    }
}
