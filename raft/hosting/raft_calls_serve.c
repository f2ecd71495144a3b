// How the cluster actor answers other nodes and clients. Each call is a job with a fiber of its own.

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/hosting/raft_calls_internal.h"
#include "raft/hosting/raft_calls_link.h"
#include "storage/node/group_catalog.h"
#include "transport/peer/peer_protocol.h"
#include "transport/protocol/protocol_operation.h"

static const raft_calls_load_t s_limits[RAFT_CALLS_POOLS] = {
    [RAFT_CALLS_OF_TRUSTED] = {256, 4 * (size_t) RAFT_CALL_BYTES_MAX},
    [RAFT_CALLS_OF_RPC] = {1024, 4 * (size_t) RAFT_CALL_BYTES_MAX},
    [RAFT_CALLS_OF_STRANGERS] = {32, RAFT_CALL_BYTES_MAX},
    [RAFT_CALLS_OF_CLIENTS] = {64, RAFT_CALL_BYTES_MAX},
    [RAFT_CALLS_OF_COMMANDS] = {1024, 8 * (size_t) RAFT_CALL_BYTES_MAX},
};

struct raft_calls_job {
    raft_calls_job_t *next;    // In the actor's list.
    raft_calls_t *calls;       // The actor.
    fiber_t *fiber;            // Answers it.
    raft_calls_pool_t pool;    // Where it is counted.
    size_t bytes;              // What it adds to that pool.
    actor_message_t *message;  // Owned: a peer_call_t, or a client's net_requests_t.
    raft_wire_call_t call;     // Of another node. It points into the message.
    raft_call_sender_t sender; // That node.
};

// --- other nodes ---------------------------------------------------------------------------------

peer_call_t *raft_calls_new_reply (const peer_call_t *asked)
{
    peer_call_t *message = peer_call_new (asked->base.node_id, PEER_LINK_CALL_REPLY);
    message->base.is_answer = !asked->has_link;
    transport_route_copy (&message->route, &asked->route);
    return message;
}

static void s_reply (raft_calls_t *self, const peer_call_t *asked, uint64_t id,
                     raft_call_outcome_t outcome, const raft_call_reply_t *reply)
{
    peer_call_t *message = raft_calls_new_reply (asked);
    const raft_wire_reply_t head = {
        .id = id,
        .outcome = reply->is_deposed ? RAFT_CALL_DEPOSED : outcome,
        .code = reply->code,
        .reason = reply->reason,
        .index = reply->index,
        .leader_id = reply->leader_id,
        .text = {(const uint8_t *) reply->text, strlen (reply->text)},
    };
    raft_wire_reply_write (&message->base.head, &head);
    raft_calls_send (self, message, reply->body.data, reply->body.bytes);
}

// A node that has started empty trusts nobody yet, but its refusal would block the revival of a group
// that it has never had. Its list of groups is no secret from other nodes.
static bool s_has_nothing_to_revive (const raft_calls_t *self, const raft_calls_job_t *job)
{
    return !job->sender.is_trusted && !job->call.is_message &&
           job->call.call.operation == PROTOCOL_REPLICA_REVIVE && self->options->catalog &&
           !group_catalog_find (self->options->catalog, job->call.call.group_id);
}

static void s_answer_node (raft_calls_t *self, const raft_calls_job_t *job)
{
    const raft_call_t *call = &job->call.call;
    raft_call_reply_t reply = {0};
    int rc = 0;
    // The epoch is judged in the same turn in which the call is handed on, so that a call with a
    // higher epoch cannot get in between.
    if (s_has_nothing_to_revive (self, job)) {
        raft_calls_refuse (&reply, DT_ERR_UNKNOWN_GROUP, "the receiving node has no such group");
    } else if (!raft_calls_admit (self, &job->sender, job->call.is_message, call->epoch, &reply)) {
        dt_assert (reply.code == DT_ERR_DENIED);
    } else if (job->call.is_message) {
        raft_calls_hand_over (self, &job->sender, call, &reply);
    } else {
        const raft_calls_service_t *service = &self->options->cluster;
        if (service->on_request && ((const peer_call_t *) job->message)->has_link) {
            service->on_request (service->argument, job->sender.node_id);
        }
        rc = raft_calls_carry_out (self, job->sender.node_id, call, &reply);
    }
    if (rc == 0 && job->pool == RAFT_CALLS_OF_RPC) {
        rc = raft_calls_pace (self, job->sender.node_id, &reply.body, call->deadline_ns);
    }
    if (rc == DT_ERR_CANCELLED) {
        raft_calls_refuse (&reply, DT_ERR_OUTCOME_UNKNOWN, "the receiving node is stopping");
    } else if (reply.body.bytes > RAFT_CALL_BYTES_MAX) {
        raft_calls_refuse (&reply, DT_ERR_TOO_BIG, "the reply is too large for a node call");
    }
    if (rc == 0 || rc == DT_ERR_CANCELLED) { // After a timeout, the caller has given up too.
        s_reply (self, (const peer_call_t *) job->message, job->call.id, RAFT_CALL_ANSWERED,
                 &reply);
    }
    dt_buffer_deinit (&reply.body);
}

// A network may deliver a frame twice. Strangers are left out, or they could flush the ring.
static bool s_is_duplicate (raft_calls_t *self, const raft_calls_job_t *job)
{
    if (!job->sender.is_trusted) {
        return false;
    }
    for (size_t i = 0; i < RAFT_CALLS_RECENT; i++) {
        if (self->recent[i] == job->call.id) {
            return true;
        }
    }
    self->recent[self->recent_next] = job->call.id;
    self->recent_next = (self->recent_next + 1) % RAFT_CALLS_RECENT;
    return false;
}

// --- clients -------------------------------------------------------------------------------------

static void s_reply_to_client (actor_t *actor, const net_requests_t *requests,
                               const raft_call_reply_t *reply)
{
    const net_answer_t answer = {
        .code = reply->code == DT_ERR_CANCELLED ? DT_ERR_OUTCOME_UNKNOWN : reply->code,
        .reason = reply->reason,
        .index = reply->index,
        .body = reply->body.data,
        .body_bytes = reply->body.bytes,
        .text = reply->text[0] ? reply->text : NULL,
    };
    net_replies_t *replies = net_replies_new ();
    net_replies_add (replies, requests, 0, &answer);
    net_replies_send (&replies, actor, NULL);
}

void raft_calls_answer_client (actor_t *actor, const raft_node_options_t *options,
                               raft_call_handler_fn *handler, const net_requests_t *requests)
{
    dt_assert (requests->count == 1);
    dt_buffer_t name = {0};
    if (requests->by_node != 0) {
        dt_buffer_printf (&name, "node %u", requests->by_node);
    } else if (options->guard.name) {
        options->guard.name (options->guard.argument, requests->clients[0].who, &name);
    }
    const raft_call_asked_t asked = {
        .asked_by = name.bytes > 0 ? (const char *) name.data : "",
        .group_id = requests->group_id,
        .operation = requests->items[0].operation,
        .body = requests->items[0].body,
        .bytes = requests->items[0].body_bytes,
        .deadline_ns = requests->deadline_ns,
    };
    raft_call_reply_t reply = {0};
    if (handler) {
        handler (options->cluster.argument, &asked, &reply);
    } else {
        raft_calls_refuse (&reply, DT_ERR_UNKNOWN_OPERATION,
                           "this node does not support operations on the cluster as a whole");
    }
    s_reply_to_client (actor, requests, &reply);
    dt_buffer_deinit (&reply.body);
    dt_buffer_deinit (&name);
}

// --- jobs ----------------------------------------------------------------------------------------

static void s_run_job (void *argument)
{
    raft_calls_job_t *job = argument;
    raft_calls_t *self = job->calls;
    if (job->pool == RAFT_CALLS_OF_CLIENTS) {
        raft_calls_answer_client (self->actor, self->options, self->options->cluster.on_client,
                                  (const net_requests_t *) job->message);
    } else {
        s_answer_node (self, job);
    }
    raft_calls_job_t **place = &self->jobs;
    while (*place != job) {
        place = &(*place)->next;
    }
    *place = job->next;
    self->served[job->pool].count--;
    self->served[job->pool].bytes -= job->bytes;
    actor_message_free (&job->message);
    free (job);
}

// True: a fiber has taken the job and its message. Otherwise the reply is set to the refusal.
static bool s_start (raft_calls_t *self, const raft_calls_job_t *wanted, raft_call_reply_t *refusal)
{
    if (self->is_stopping) {
        raft_calls_refuse (refusal, DT_ERR_STOPPING, "this node is stopping");
        return false;
    }
    raft_calls_load_t *load = &self->served[wanted->pool];
    const raft_calls_load_t *limit = &s_limits[wanted->pool];
    raft_calls_job_t *job = dt_memdup (wanted, sizeof *job);
    if (load->count < limit->count && load->bytes + job->bytes <= limit->bytes) {
        job->fiber = fiber_start (actor_group (self->actor), "call", s_run_job, job, NULL);
    }
    if (!job->fiber) {
        free (job);
        raft_calls_refuse (refusal, DT_ERR_BUSY,
                           "too many requests about the cluster are in progress; try again");
        return false;
    }
    job->calls = self;
    job->next = self->jobs;
    self->jobs = job;
    load->count++;
    load->bytes += job->bytes;
    return true;
}

bool raft_calls_has_job (const raft_calls_t *self, uint64_t call_id)
{
    const raft_calls_job_t *job = self->jobs;
    while (job && job->call.id != call_id) {
        job = job->next;
    }
    return job != NULL;
}

void raft_calls_on_call (raft_calls_t *self, peer_call_t *message)
{
    raft_calls_job_t job = {.message = &message->base.message};
    if (!raft_wire_call_read (&job.call, message->base.data, message->base.bytes)) {
        actor_message_free (&job.message);
        return;
    }
    job.call.call.deadline_ns = fiber_now_ns () + RAFT_CALLS_MS (job.call.timeout_ms);
    job.sender = raft_calls_judge (self, message, job.call.directory_id);
    job.pool = job.sender.is_trusted ? RAFT_CALLS_OF_TRUSTED : RAFT_CALLS_OF_STRANGERS;
    if (job.sender.is_trusted && !job.call.is_message && job.call.call.operation == PROTOCOL_RPC) {
        job.pool = RAFT_CALLS_OF_RPC;
    }
    job.bytes = job.call.call.bytes;
    uint32_t greeting = self->options->cluster.greeting_operation;
    bool is_greeting = greeting != 0 && job.call.is_message && job.call.call.operation == greeting;
    bool is_early = message->is_early && !(is_greeting && job.sender.is_trusted);
    if (job.sender.is_trusted && !job.call.is_message && !is_early) {
        raft_calls_note_request (self, &job.call.call);
        job.pool = job.call.call.operation == PROTOCOL_COMMAND ? RAFT_CALLS_OF_COMMANDS : job.pool;
    }
    raft_call_reply_t refusal = {0};
    if (job.call.is_message && job.call.call.operation == 0) {
        raft_calls_grace_on_probe (self, message, &job.call);
        actor_message_free (&job.message);
    } else if (s_is_duplicate (self, &job)) {
        actor_message_free (&job.message);
    } else if (is_early || !s_start (self, &job, &refusal)) {
        s_reply (self, message, job.call.id, is_early ? RAFT_CALL_EARLY : RAFT_CALL_ANSWERED,
                 &refusal);
        actor_message_free (&job.message);
    }
}

void raft_calls_on_client (raft_calls_t *self, net_requests_t *requests)
{
    raft_calls_job_t job = {
        .message = &requests->message,
        .pool = RAFT_CALLS_OF_CLIENTS,
        .bytes = requests->items[0].body_bytes,
    };
    raft_call_reply_t refusal = {0};
    if (!s_start (self, &job, &refusal)) {
        s_reply_to_client (self->actor, requests, &refusal);
        actor_message_free (&job.message);
    }
}

void raft_calls_cancel_jobs (raft_calls_t *self)
{
    for (raft_calls_job_t *job = self->jobs; job; job = job->next) {
        if (job->pool != RAFT_CALLS_OF_COMMANDS) {
            fiber_cancel (job->fiber);
        }
    }
}
