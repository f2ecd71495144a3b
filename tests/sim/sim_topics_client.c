// What the clients of sim_topics ask, and how they get an answer.

#include <stdio.h>

#include "base/dt_assert.h"
#include "tests/sim/sim_topics.h"

#define MS SIM_CLUSTER_MS

enum { REQUEST_MS = 700, ANSWER_MS = 1000, RETRY_MS = 100, SESSION_MS = 600000, LOST_ONE_IN = 50 };

void sim_topics_write_path (dt_buffer_t *body, uint32_t elements, const char *path)
{
    msgpack_write_array (body, elements);
    msgpack_write_text (body, path);
}

dt_buffer_t *sim_topics_write_pair (dt_buffer_t *body, uint32_t kind)
{
    msgpack_write_array (body, 2);
    msgpack_write_uint (body, kind);
    return body;
}

void sim_topics_write_messages (sim_topics_t *self, sim_topics_call_t *call, dt_buffer_t *body)
{
    call->serial = self->serial + 1;
    call->count = 1 + (uint32_t) sim_topics_below (self, 4);
    self->serial += call->count;
    dt_assert (self->serial < SIM_TOPICS_MESSAGES_MAX);
    msgpack_write_array (body, call->count);
    for (uint32_t i = 0; i < call->count; i++) {
        sim_topics_write_message (call->serial + i, body);
    }
}

void sim_topics_write_publish (sim_topics_t *self, sim_topics_call_t *call, dt_buffer_t *body)
{
    sim_topics_write_path (body, 2, sim_topics_name (call->path));
    sim_topics_write_messages (self, call, body);
}

static void s_transaction (sim_topics_t *self, sim_topics_client_t *client)
{
    enum { FALSE_CONDITION, FAILING_OPERATION, KINDS = 8, EXISTS = 0 };
    sim_topics_call_t *call = &client->call;
    dt_buffer_t *body = &client->body;
    const char *path = sim_topics_name (call->path);
    const uint64_t kind = sim_topics_below (self, KINDS);
    char consumer[32];
    snprintf (consumer, sizeof consumer, "%s.%d", path, (int) (client - self->clients));
    call->must_fail = kind <= FAILING_OPERATION;
    call->number = call->end - sim_topics_below (self, call->end / 4 + 1);
    msgpack_write_array (body, 2);
    msgpack_write_array (body, 1);
    msgpack_write_text (sim_topics_write_pair (body, EXISTS),
                        kind == FALSE_CONDITION ? "absent" : path);
    msgpack_write_array (body, 4 + (kind == FAILING_OPERATION));
    sim_topics_write_path (sim_topics_write_pair (body, PROTOCOL_TOPIC_GET), 1, path);
    sim_topics_write_publish (self, call, sim_topics_write_pair (body, PROTOCOL_PUBLISH));
    sim_topics_write_path (sim_topics_write_pair (body, PROTOCOL_POSITION_SET), 2, consumer);
    msgpack_write_uint (body, call->number);
    sim_topics_write_path (sim_topics_write_pair (body, PROTOCOL_INCREMENT), 2, "count");
    msgpack_write_uint (body, 1);
    if (kind == FAILING_OPERATION) {
        sim_topics_write_path (sim_topics_write_pair (body, PROTOCOL_REMOVE), 1, "absent");
    }
}

static void s_set (sim_topics_t *self, sim_topics_path_t path, dt_buffer_t *body)
{
    static const uint64_t lowest[] = {PROTOCOL_TOPIC_KEEP_MS_MIN, PROTOCOL_TOPIC_BYTES_MIN, 20};
    sim_topics_write_path (body, 3, sim_topics_name (path));
    msgpack_write_uint (body, PROTOCOL_TOPIC_CREATE_OR_CHANGE);
    msgpack_write_array (body, PROTOCOL_TOPIC_SETTINGS);
    for (size_t i = 0; i < PROTOCOL_TOPIC_SETTINGS; i++) {
        const bool is_limit = i < sizeof lowest / sizeof *lowest;
        const uint64_t value =
            is_limit ? lowest[i] * sim_topics_below (self, 4) : sim_topics_below (self, 4) == 0;
        const bool is_set = path != SIM_TOPICS_TRIMMED && sim_topics_below (self, 3) > 0;
        msgpack_write_uint (body, is_set ? value : 0);
    }
}

static void s_trim (sim_topics_t *self, const sim_topics_call_t *call, dt_buffer_t *body)
{
    const uint64_t offset =
        sim_topics_below (self, 4) ? sim_topics_below (self, call->end + 1) : call->end;
    dt_assert (call->topic);
    call->topic->trimmed = offset > call->topic->trimmed ? offset : call->topic->trimmed;
    sim_topics_write_path (body, 3, sim_topics_name (call->path));
    msgpack_write_uint (body, offset);
    msgpack_write_uint (body, call->topic->id);
}

static void s_read (sim_topics_t *self, const sim_topics_call_t *call, dt_buffer_t *body)
{
    sim_topics_write_path (body, 6, sim_topics_name (call->path));
    msgpack_write_uint (body, call->start);
    msgpack_write_uint (body, call->number);
    msgpack_write_uint (body, 1 + sim_topics_below (self, 50));
    msgpack_write_uint (body, 1 + sim_topics_below (self, 60000));
    msgpack_write_uint (body, sim_topics_below (self, 3) * 150);
}

static void s_write_body (sim_topics_t *self, sim_topics_client_t *client)
{
    sim_topics_call_t *call = &client->call;
    dt_buffer_t *body = &client->body;
    switch (call->request.operation) {
    case PROTOCOL_PUBLISH:
        sim_topics_write_publish (self, call, body);
        break;
    case PROTOCOL_TRANSACTION:
        s_transaction (self, client);
        break;
    case PROTOCOL_TOPIC_SET:
        s_set (self, call->path, body);
        break;
    case PROTOCOL_TOPIC_TRIM:
        s_trim (self, call, body);
        break;
    case PROTOCOL_TOPIC_READ:
        s_read (self, call, body);
        break;
    case PROTOCOL_INCREMENT:
        sim_topics_write_path (body, 2, "count");
        msgpack_write_uint (body, 1);
        break;
    default:
        sim_topics_write_path (body, 1, sim_topics_name (call->path));
    }
}

static bool s_is_read (const sim_topics_call_t *call)
{
    const uint32_t operation = call->request.operation;
    return operation == PROTOCOL_TOPIC_READ || operation == PROTOCOL_TOPIC_GET ||
           operation == PROTOCOL_TAKE_READ || operation == PROTOCOL_JOB_LIST;
}

dt_buffer_t *sim_topics_begin_empty (sim_topics_t *self, sim_topics_client_t *client,
                                     sim_topics_call_t call)
{
    call.topic = self->newest[call.path];
    call.end = call.topic ? call.topic->end : 0;
    call.begun_ns = sim_cluster_now_ns (self->cluster);
    call.request.group = 1;
    call.request.timeout_ms = REQUEST_MS;
    if (client->session && !s_is_read (&call)) {
        call.request.session_id = client->session;
        call.request.session_seq = call.request.session_ack = ++client->seq;
    }
    client->call = call;
    dt_buffer_clear (&client->body);
    client->next_ns = self->cluster->director_ns = call.begun_ns;
    return &client->body;
}

void sim_topics_begin (sim_topics_t *self, sim_topics_client_t *client, sim_topics_call_t call)
{
    sim_topics_begin_empty (self, client, call);
    s_write_body (self, client);
}

void sim_topics_open_session (sim_topics_t *self, sim_topics_client_t *client)
{
    const sim_topics_call_t call = {.request.operation = PROTOCOL_SESSION_OPEN};
    protocol_number_write (sim_topics_begin_empty (self, client, call),
                           client->session ? SIM_TOPICS_SHORT_SESSION_MS : SESSION_MS);
    sim_topics_use_session (client, 0);
}

void sim_topics_use_session (sim_topics_client_t *client, uint64_t session)
{
    protocol_request_t *request = &client->call.request;
    request->session_id = session;
    request->session_seq = request->session_ack = session ? ++client->short_seq : 0;
}

static void s_draw_read (sim_topics_t *self, sim_topics_call_t *call)
{
    const uint64_t end = self->newest[call->path]->end;
    call->request.operation = PROTOCOL_TOPIC_READ;
    call->request.read_mode = (uint32_t) sim_topics_below (self, PROTOCOL_READ_STALE + 1);
    call->start = (protocol_start_t) sim_topics_below (self, PROTOCOL_START_TIME + 1);
    call->number = sim_topics_below (self, 3) ? sim_topics_below (self, end + 1) : end;
    if (call->start == PROTOCOL_START_TIME) {
        call->number = self->messages[sim_topics_below (self, self->serial + 1)].time_ms;
        call->number += sim_topics_below (self, 2);
    }
}

// Only a transaction tells a publisher which of the topics at a path it has reached.
static sim_topics_call_t s_draw_call (sim_topics_t *self)
{
    sim_topics_call_t call = {.path =
                                  (sim_topics_path_t) sim_topics_below (self, SIM_TOPICS_PATHS)};
    const bool is_stable = call.path != SIM_TOPICS_REMOVED;
    const uint64_t percent = sim_topics_below (self, 100);
    if (percent < 35) {
        s_draw_read (self, &call);
    } else if (percent < 92) {
        call.request.operation =
            percent < 65 && is_stable ? PROTOCOL_PUBLISH : PROTOCOL_TRANSACTION;
    } else if (percent < 94) {
        call.request.operation = PROTOCOL_TOPIC_TRIM;
    } else {
        call.request.operation =
            percent < 99 || is_stable ? PROTOCOL_TOPIC_SET : PROTOCOL_TOPIC_REMOVE;
    }
    return call;
}

void sim_topics_draw (sim_topics_t *self, sim_topics_client_t *client)
{
    if (!self->cluster->calm) {
        sim_topics_begin (self, client, s_draw_call (self));
    }
}

static const sim_cluster_node_t *s_choose_node (sim_topics_t *self, const sim_topics_call_t *call)
{
    raft_status_t status;
    uint64_t id = 1 + sim_topics_below (self, self->cluster->nodes_count);
    if (!s_is_read (call) && sim_topics_below (self, 8) > 0 &&
        sim_cluster_leader (self->cluster, 1, &status)) {
        id = status.leader;
    }
    return &self->cluster->nodes[(call->node ? call->node : id) - 1];
}

void sim_topics_act (sim_topics_t *self, sim_topics_client_t *client)
{
    protocol_request_t *request = &client->call.request;
    if (request->operation == 0) {
        self->workload.draw (self, client);
    }
    if (request->operation == 0) {
        client->next_ns = INT64_MAX;
        return;
    }
    request->body = (msgpack_slice_t){client->body.data, client->body.bytes};
    const sim_cluster_node_t *node = s_choose_node (self, &client->call);
    const uint64_t number = (uint64_t) (client - self->clients);
    const bool is_up = sim_cluster_node_up (node);
    request->id = ++self->attempts * SIM_TOPICS_CLIENTS + number;
    client->next_ns = sim_cluster_now_ns (self->cluster) + MS (is_up ? ANSWER_MS : RETRY_MS);
    request->client_id = number + 1;
    sim_cluster_send (node, SIM_CLUSTER_DIRECTOR, request);
}

void sim_topics_take (sim_topics_t *self, const protocol_reply_t *reply)
{
    sim_topics_client_t *client = &self->clients[reply->id % SIM_TOPICS_CLIENTS];
    if (reply->id != client->call.request.id) {
        return;
    }
    const bool is_final =
        reply->code <= -DT_ERR_MALFORMED && sim_topics_below (self, LOST_ONE_IN) > 0;
    const int64_t pause_ns = is_final ? self->pause_ns : MS (RETRY_MS);
    client->next_ns = sim_cluster_now_ns (self->cluster) + 1 +
                      (int64_t) sim_topics_below (self, (uint64_t) pause_ns);
    if (is_final) {
        self->workload.judge (self, client, reply);
        client->call = (sim_topics_call_t){0};
    }
}
