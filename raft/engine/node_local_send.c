// How the application's requests reach their group.
//
// Commands that were queued together are proposed to this node as one batch. At a leader, that is all.
// Each command that was refused for want of a leader, and every other request, gets a fiber that tries
// until its deadline. A command is sent again only after a reply which says that it is not in the log.
// So none is applied twice, and no session is needed.

#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "raft/engine/node_local.h"
#include "raft/hosting/raft_call_wire.h"
#include "raft/hosting/raft_calls_actor.h"
#include "raft/hosting/raft_calls_link.h"
#include "transport/protocol/protocol_operation.h"

enum {
    BATCH_SPAN_MS = 10, // The deadlines in a batch are so close together.
    PAUSE_MS = 20,      // Between two attempts.
    PAUSED_STEP = 256,  // For so many requests that pause, each pauses that much longer.
    PING_MS = 100,      // The first ping's timeout. Each ping that times out adds as much.
};

_Static_assert (DT_REPLICA_IN_FLIGHT_MAX <= RAFT_CALL_ENTRIES_MAX, "any batch fits into a call");

bool node_local_writes (const raft_call_t *call)
{
    return call->operation == PROTOCOL_COMMAND || call->operation == PROTOCOL_CONFIG_PREPARE ||
           call->operation == PROTOCOL_TRANSFER_LEADER;
}

int node_local_unanswered (const raft_call_t *call, int rc)
{
    if (rc == DT_ERR_BUSY || rc == DT_ERR_TOO_BIG) {
        return rc; // Nothing was sent.
    }
    if (node_local_writes (call)) {
        return DT_ERR_OUTCOME_UNKNOWN;
    }
    return rc == DT_ERR_TIMEOUT ? rc : DT_ERR_STOPPING;
}

static bool s_lacks_leader (int code)
{
    return code == DT_ERR_NOT_LEADER || code == DT_ERR_NOT_READY;
}

static void s_fail (raft_call_reply_t *reply, int code)
{
    reply->code = code;
    reply->text[0] = 0;
}

// Why nothing may be sent any more, or 0.
static int s_obstacle (const node_local_t *self, const raft_call_t *call)
{
    if (self->is_stopping || fiber_cancelled (fiber_self ())) {
        return DT_ERR_STOPPING;
    }
    return fiber_now_ns () >= call->deadline_ns ? DT_ERR_TIMEOUT : 0;
}

static void s_start (fiber_fn *run, node_request_t *requests)
{
    node_local_t *self = requests->local;
    fiber_group_t *fibers = actor_group (raft_calls_actor (node_calls (self->node)));
    if (!fiber_start (fibers, "request", run, requests, NULL)) {
        for (node_request_t *request = requests; request; request = request->next) {
            s_fail (&request->reply, self->is_stopping ? DT_ERR_STOPPING : DT_ERR_BUSY);
        }
        node_local_finish (self, requests);
    }
}

// --- single requests -----------------------------------------------------------------------------

// Returns the code of the reply, which is always set.
static int s_call (node_local_t *self, const raft_call_t *call, raft_call_reply_t *reply)
{
    int rc = s_obstacle (self, call);
    if (rc == 0 && call->operation == PROTOCOL_STATUS && call->node_id != self->config->node_id) {
        // Without a link, the call would wait until its deadline.
        rc = raft_calls_find_link (node_calls (self->node), call->node_id, call->deadline_ns);
        rc = rc ? DT_ERR_TIMEOUT : 0;
    }
    if (rc == 0) {
        rc = raft_calls_request (node_calls (self->node), call, reply);
        rc = rc ? node_local_unanswered (call, rc) : 0;
    }
    if (rc != 0) {
        s_fail (reply, rc);
    }
    return reply->code;
}

// A write to a dead leader would wait until its deadline, and then have an unknown outcome. A ping finds
// that out without either. It also tells a leader that is about to stop that a write will follow.
static bool s_ping (node_request_t *request, const raft_call_t *call)
{
    const int64_t ping_ns = fiber_now_ns () + NODE_LOCAL_MS (PING_MS) * (1 + request->late_pings);
    const raft_call_t ping = {.node_id = call->node_id,
                              .group_id = call->group_id,
                              .operation = PROTOCOL_PING,
                              .deadline_ns =
                                  ping_ns < call->deadline_ns ? ping_ns : call->deadline_ns,
                              .has_own_limit = true};
    const int code = s_call (request->local, &ping, &request->reply);
    request->late_pings += code == DT_ERR_TIMEOUT;
    return code == 0;
}

typedef enum { S_FINISHED, S_AGAIN, S_AFTER_PAUSE } s_next_t;

static s_next_t s_forward (node_request_t *request)
{
    node_local_t *self = request->local;
    raft_call_t call = request->call;
    call.node_id = request->reply.leader_id;
    raft_node_t *node = raft_calls_node (node_calls (self->node));
    const uint64_t term = raft_node_group_term (node, call.group_id);
    node_route_t *route;
    while (!(route = node_route_enter (&self->routes, &call, term))) {
        // A term has one leader. Asking for it again would take a busy node's time from the writes.
        if (s_obstacle (self, &call) != 0 || raft_node_group_term (node, call.group_id) != term) {
            return S_AGAIN;
        }
    }
    // The group may have closed here meanwhile, and with it the link to its leader.
    const bool may_send =
        term != 0 && s_ping (request, &call) && raft_node_group_term (node, call.group_id) == term;
    const int code = may_send ? s_call (self, &call, &request->reply) : DT_ERR_NOT_READY;
    node_route_leave (&self->routes, route);
    const bool is_refused = s_lacks_leader (code) || code == DT_ERR_STOPPING ||
                            code == DT_ERR_BUSY || code == DT_ERR_UNKNOWN_GROUP ||
                            code == DT_ERR_DENIED;
    return is_refused ? S_AFTER_PAUSE : S_FINISHED;
}

static s_next_t s_attempt (node_request_t *request)
{
    node_local_t *self = request->local;
    const int code = s_call (self, &request->call, &request->reply);
    // A removed node would answer stale reads for ever.
    if (!s_lacks_leader (code) && (code != 0 || request->call.read_mode != PROTOCOL_READ_STALE)) {
        return S_FINISHED;
    }
    const raft_node_group_state_t state = raft_node_group_state (
        raft_calls_node (node_calls (self->node)), request->call.group_id, &(int){0});
    if (state == RAFT_NODE_GROUP_CLOSED || state == RAFT_NODE_GROUP_RETIRED) {
        request->reply.code = DT_ERR_UNKNOWN_GROUP;
        snprintf (request->reply.text, sizeof request->reply.text,
                  "this node is not a member of the group");
        return S_FINISHED;
    }
    if (code == 0 || request->call.operation == PROTOCOL_STATUS ||
        request->call.operation == PROTOCOL_CONFIG_GET) {
        return S_FINISHED; // A look at a group does not wait for it.
    }
    const bool forwards = node_local_writes (&request->call) && request->reply.leader_id != 0 &&
                          *self->config->replicate;
    return forwards ? s_forward (request) : S_AFTER_PAUSE;
}

// The attempts for groups without leaders must leave the thread to the others.
static void s_pause (node_local_t *self, int64_t deadline_ns)
{
    const int64_t next_ns =
        fiber_now_ns () + NODE_LOCAL_MS (PAUSE_MS) * (1 + self->paused / PAUSED_STEP);
    self->paused++;
    // An attempt at the last moment would turn a clear timeout into an unknown outcome.
    (void) fiber_sleep_until (next_ns + NODE_LOCAL_MS (PAUSE_MS) < deadline_ns ? next_ns
                                                                               : deadline_ns);
    self->paused--;
}

static void s_run_single (void *argument)
{
    node_request_t *request = argument;
    for (s_next_t next; (next = s_attempt (request)) != S_FINISHED;) {
        if (next == S_AFTER_PAUSE) {
            s_pause (request->local, request->call.deadline_ns);
        }
    }
    node_local_finish (request->local, request);
}

// --- batches -------------------------------------------------------------------------------------

// Sets the reply of each request. Some may have been answered even if the call as a whole has failed.
static void s_propose (node_local_t *self, node_request_t *const *requests, size_t count)
{
    dt_buffer_t bodies = {0};
    for (size_t i = 0; i < count; i++) {
        dt_buffer_append (&bodies, requests[i]->body.data, requests[i]->body.bytes);
    }
    raft_call_t call = requests[count - 1]->call;
    call.body = bodies.data;
    call.bytes = bodies.bytes;
    raft_call_reply_t all = {0};
    int rc = s_obstacle (self, &call);
    if (rc == 0) {
        rc = node_local_unanswered (&call,
                                    raft_calls_propose (node_calls (self->node), &call, &all));
    }
    for (size_t i = 0; i < count; i++) {
        s_fail (&requests[i]->reply, rc);
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, all.body.data, all.body.bytes);
    for (protocol_reply_t got; protocol_reply_next (&cursor, &got) == 1;) {
        dt_assert (got.id < count);
        raft_call_reply_t *reply = &requests[got.id]->reply;
        reply->code = raft_wire_code (got.code);
        reply->index = got.index;
        dt_buffer_append (&reply->body, got.body.data, got.body.bytes);
        if (got.message.data) {
            snprintf (reply->text, sizeof reply->text, "%.*s", (int) got.message.bytes,
                      (const char *) got.message.data);
        }
    }
    dt_buffer_deinit (&all.body);
    dt_buffer_deinit (&bodies);
}

static void s_run_batch (void *argument)
{
    node_request_t *requests[DT_REPLICA_IN_FLIGHT_MAX];
    size_t count = 0;
    node_local_t *self = ((node_request_t *) argument)->local;
    for (node_request_t *request = argument; request; request = request->next) {
        requests[count++] = request;
    }
    s_propose (self, requests, count);
    node_request_t *finished = NULL;
    node_request_t **end = &finished;
    for (size_t i = 0; i < count; i++) {
        requests[i]->next = NULL;
        if (s_lacks_leader (requests[i]->reply.code)) {
            s_start (s_run_single, requests[i]);
        } else {
            *end = requests[i];
            end = &requests[i]->next;
        }
    }
    node_local_finish (self, finished);
}

static bool s_may_join (const raft_call_t *first, const raft_call_t *other, size_t bytes)
{
    const int64_t later_ns = other->deadline_ns - first->deadline_ns;
    return other->operation == PROTOCOL_COMMAND && other->group_id == first->group_id &&
           later_ns > -NODE_LOCAL_MS (BATCH_SPAN_MS) && later_ns < NODE_LOCAL_MS (BATCH_SPAN_MS) &&
           bytes + other->bytes <= NET_REQUESTS_BYTES_MAX;
}

void node_local_send (node_request_t *requests)
{
    while (requests) {
        node_request_t *first = requests;
        node_request_t *last = first;
        const bool is_batch = first->call.operation == PROTOCOL_COMMAND;
        size_t bytes = first->call.bytes;
        while (is_batch && last->next && s_may_join (&first->call, &last->next->call, bytes)) {
            last = last->next;
            bytes += last->call.bytes;
        }
        requests = last->next;
        last->next = NULL;
        s_start (is_batch ? s_run_batch : s_run_single, first);
    }
}
