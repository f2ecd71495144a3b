// The cluster actor's main fiber, and the calls that this node makes.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "actors/actor_host.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/hosting/raft_calls_internal.h"
#include "transport/net/net_calls.h"
#include "transport/peer/peer_protocol.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

#define EARLY_RETRY_NS RAFT_CALLS_MS (20)
#define STOP_LOOK_NS   RAFT_CALLS_MS (1)

enum {
    MAILBOX_MAX = 4096,                          // Calls and replies that were not looked at yet.
    WAITING_BYTES_MAX = 4 * RAFT_CALL_BYTES_MAX, // The bodies of all calls that wait.
    CONTROL_BYTES_MAX = 16 * 1024,               // Longer bodies must not delay heartbeats.
};

struct raft_calls_waiter {
    raft_calls_waiter_t *next; // In the actor's list.
    uint64_t id;               // Of the call.
    uint32_t node_id;          // Only this node's reply counts.
    uint32_t group_id;         // Of the call.
    raft_call_reply_t *reply;  // Where the reply goes.
    fiber_condition_t *done;   // Signalled when it has come, and when the node begins to stop.
    uint32_t entries;          // Of raft_calls_propose: those that have no reply yet.
    bool is_done;              // The reply has come.
    bool is_early;             // It says that the call was not looked at.
    bool is_command;           // A stop waits for its reply.
    raft_calls_grace_t grace;
};

static void s_clear (raft_call_reply_t *reply)
{
    dt_buffer_t body = reply->body;
    dt_buffer_clear (&body);
    *reply = (raft_call_reply_t){.body = body};
}

void raft_call_set_code (raft_call_reply_t *reply, int code)
{
    reply->reason = protocol_take_reason (&code);
    reply->code = code < 0 ? code : raft_wire_code ((uint32_t) code);
}

void raft_calls_refuse (raft_call_reply_t *reply, int code, const char *text)
{
    s_clear (reply);
    raft_call_set_code (reply, code);
    snprintf (reply->text, sizeof reply->text, "%s", text);
}

// --- waiting for replies -------------------------------------------------------------------------

// Ids are random, so a reply to an earlier process matches no call, and a third node cannot guess
// one. They are never 0, which is what the empty places among the recent ids hold.
static raft_calls_waiter_t s_waiter (raft_calls_t *self, uint32_t node_id, const raft_call_t *call,
                                     raft_call_reply_t *reply)
{
    return (raft_calls_waiter_t){
        .id = (self->env->entropy (self->env) + self->made++) << 1 | 1,
        .node_id = node_id,
        .reply = reply,
        .group_id = call->group_id,
        .is_command = call->operation == PROTOCOL_COMMAND,
    };
}

// A reply that arrives together with the deadline or a cancellation is still returned.
static int s_await (raft_calls_t *self, raft_calls_waiter_t *waiter, int64_t deadline_ns)
{
    waiter->done = fiber_condition_new ("reply to a call");
    waiter->next = self->waiters;
    self->waiters = waiter;
    self->commands += waiter->is_command;
    int rc = 0;
    while (rc == 0 && !waiter->is_done) {
        rc = !self->is_stopping ? fiber_condition_wait (waiter->done, deadline_ns)
             : waiter->is_command
                 ? raft_calls_wait_in_stop (self, waiter->node_id, waiter->done, deadline_ns)
                 : DT_ERR_CANCELLED;
    }
    self->commands -= waiter->is_command;
    raft_calls_waiter_t **place = &self->waiters;
    while (*place != waiter) {
        place = &(*place)->next;
    }
    *place = waiter->next;
    fiber_condition_destroy (&waiter->done);
    return waiter->is_done ? 0 : rc;
}

bool raft_calls_awaits_command (const raft_calls_t *self, uint32_t group_id)
{
    const raft_calls_waiter_t *waiter = self->waiters;
    while (waiter && !(waiter->is_command && waiter->group_id == group_id)) {
        waiter = waiter->next;
    }
    return waiter != NULL;
}

static void s_complete (raft_calls_t *self, uint32_t node_id, const raft_wire_reply_t *got)
{
    raft_calls_waiter_t *waiter = self->waiters;
    while (waiter && (waiter->id != (got->id | 1) || waiter->node_id != node_id)) {
        waiter = waiter->next;
    }
    if (!waiter || waiter->is_done) {
        return;
    }
    if (waiter->id != got->id) {
        raft_calls_grace_on_answer (&waiter->grace, got);
        return;
    }
    raft_call_reply_t *reply = waiter->reply;
    s_clear (reply);
    reply->code = got->code;
    reply->reason = got->reason;
    reply->index = got->index;
    reply->leader_id = got->leader_id;
    reply->is_deposed = got->outcome == RAFT_CALL_DEPOSED;
    if (got->text.bytes > 0) {
        size_t room = sizeof reply->text - 1;
        memcpy (reply->text, got->text.data, got->text.bytes < room ? got->text.bytes : room);
    }
    dt_buffer_append (&reply->body, got->body.data, got->body.bytes);
    waiter->is_early = got->outcome == RAFT_CALL_EARLY;
    waiter->is_done = true;
    fiber_condition_signal_later (waiter->done);
}

static uint32_t s_timeout_ms (int64_t deadline_ns)
{
    int64_t left_ms = (deadline_ns - fiber_now_ns ()) / RAFT_CALLS_MS (1) + 1;
    left_ms = left_ms < PROTOCOL_TIMEOUT_MS_MAX ? left_ms : PROTOCOL_TIMEOUT_MS_MAX;
    return left_ms > 0 ? (uint32_t) left_ms : 1;
}

// --- this node -----------------------------------------------------------------------------------

int raft_calls_carry_out (raft_calls_t *self, uint32_t by_node, const raft_call_t *call,
                          raft_call_reply_t *reply)
{
    raft_calls_waiter_t waiter = s_waiter (self, self->options->node_id, call, reply);
    net_call_t *message = net_call_new (self->actor, by_node);
    message->is_own = by_node == self->options->node_id;
    protocol_request_write (&message->frame, &(protocol_request_t){
                                                 .id = waiter.id,
                                                 .operation = call->operation,
                                                 .group = call->group_id,
                                                 .timeout_ms = s_timeout_ms (call->deadline_ns),
                                                 .body = {call->body, call->bytes},
                                                 .read_mode = call->read_mode,
                                             });
    actor_answer (self->actor, self->net, &message->message); // Waiters are bounded in number.
    return s_await (self, &waiter, call->deadline_ns);
}

// The ids of a batch are even, and differ only in these bits.
#define ENTRY_BITS (2 * (uint64_t) RAFT_CALL_ENTRIES_MAX - 1)

static int s_propose (raft_calls_t *self, const raft_call_t *call, raft_call_reply_t *reply)
{
    raft_calls_waiter_t waiter = s_waiter (self, self->options->node_id, call, reply);
    waiter.id *= ENTRY_BITS + 1;
    net_call_t *message = net_call_new (self->actor, self->options->node_id);
    message->is_own = true;
    message->only_reads = call->only_reads;
    protocol_request_t request = {.operation = call->operation,
                                  .group = call->group_id,
                                  .timeout_ms = s_timeout_ms (call->deadline_ns)};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, call->body, call->bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        dt_assert (waiter.entries < RAFT_CALL_ENTRIES_MAX);
        request.id = waiter.id + 2 * (uint64_t) waiter.entries++;
        request.body = msgpack_cursor_object (&cursor, 1);
        protocol_request_write (&message->frame, &request);
    }
    dt_assert (cursor.rc == 0 && waiter.entries > 0);
    s_clear (reply);
    actor_answer (self->actor, self->net, &message->message);
    return s_await (self, &waiter, call->deadline_ns);
}

static void s_complete_entry (raft_calls_t *self, protocol_reply_t *reply)
{
    raft_calls_waiter_t *waiter = self->waiters;
    while (waiter && waiter->id != (reply->id & ~ENTRY_BITS)) {
        waiter = waiter->next;
    }
    if (!waiter || waiter->is_done) {
        return;
    }
    reply->id = (reply->id & ENTRY_BITS) / 2;
    protocol_reply_write (&waiter->reply->body, reply);
    if (--waiter->entries == 0) {
        waiter->is_done = true;
        fiber_condition_signal_later (waiter->done);
    }
}

static void s_on_replies (raft_calls_t *self, const net_replies_t *replies)
{
    dt_assert (replies->count == 1);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, replies->frames[0].frame.data, replies->frames[0].frame.bytes);
    for (protocol_reply_t reply; protocol_reply_next (&cursor, &reply) == 1;) {
        if (reply.id % 2 == 0) {
            s_complete_entry (self, &reply);
            continue;
        }
        msgpack_cursor_t body;
        msgpack_cursor_init (&body, reply.body.data, reply.body.bytes);
        const raft_wire_reply_t got = {
            .id = reply.id,
            .code = raft_wire_code (reply.code),
            .reason = reply.reason,
            .index = reply.index,
            .leader_id = (uint32_t) reply.leader_node_id,
            .text = reply.message,
            .body = msgpack_cursor_take_nil (&body) ? (msgpack_slice_t){0} : reply.body,
        };
        s_complete (self, self->options->node_id, &got);
    }
}

void raft_calls_hand_over (raft_calls_t *self, const raft_call_sender_t *sender,
                           const raft_call_t *call, raft_call_reply_t *reply)
{
    const raft_calls_service_t *service = &self->options->cluster;
    const raft_call_asked_t asked = {
        .sender = *sender,
        .asked_by = "",
        .group_id = call->group_id,
        .operation = call->operation,
        .body = call->body,
        .bytes = call->bytes,
        .epoch = call->epoch,
        .deadline_ns = call->deadline_ns,
    };
    s_clear (reply);
    if (service->on_message) {
        service->on_message (service->argument, &asked, reply);
    } else {
        reply->code = DT_ERR_UNKNOWN_OPERATION;
    }
}

static int s_call_self (raft_calls_t *self, const raft_call_t *call, bool is_message,
                        raft_call_reply_t *reply)
{
    const raft_call_sender_t me = raft_calls_identity (self);
    if (!raft_calls_admit (self, &me, is_message, call->epoch, reply)) {
        return 0;
    }
    if (!is_message) {
        return raft_calls_carry_out (self, me.node_id, call, reply);
    }
    raft_calls_hand_over (self, &me, call, reply);
    return 0;
}

// --- other nodes ---------------------------------------------------------------------------------

peer_channel_t raft_calls_channel (size_t body_bytes)
{
    return body_bytes > CONTROL_BYTES_MAX ? PEER_BULK : PEER_CONTROL;
}

// The body is the message's second part, so a full queue drops it before it drops a heartbeat.
void raft_calls_send (raft_calls_t *self, peer_call_t *message, const void *body, size_t bytes)
{
    peer_message_t *base = &message->base;
    if (bytes > 0) {
        base->channel = raft_calls_channel (bytes);
        base->blob = dt_blob_new (bytes);
        base->data = memcpy (dt_blob_data (base->blob), body, bytes);
        base->bytes = bytes;
    }
    if (actor_send (self->actor, self->peers, &base->message) != 0) {
        peer_message_destroy (&base); // To the caller this is a lost message.
    }
}

static int s_await_other (raft_calls_t *self, raft_calls_waiter_t *waiter, const raft_call_t *call)
{
    if (call->grace_ns == 0) {
        return s_await (self, waiter, call->deadline_ns);
    }
    raft_calls_grace_begin (self, call, &waiter->grace);
    int rc;
    do {
        rc = s_await (self, waiter, fiber_now_ns () + waiter->grace.period_ns);
    } while (rc == DT_ERR_TIMEOUT && raft_calls_grace_look (self, &waiter->grace, waiter->id));
    return rc;
}

// A node verifies a new incarnation within a round trip, so an early call is soon accepted.
static int s_call_other (raft_calls_t *self, const raft_call_t *call, bool is_message,
                         raft_call_reply_t *reply)
{
    for (;;) {
        raft_calls_waiter_t waiter = s_waiter (self, call->node_id, call, reply);
        waiter.is_command &= !is_message;
        peer_call_t *message = peer_call_new (call->node_id, PEER_LINK_CALL);
        const raft_wire_call_t head = {
            .id = waiter.id,
            .directory_id = self->options->directory_id,
            .timeout_ms = s_timeout_ms (call->deadline_ns + call->grace_ns),
            .is_message = is_message,
            .call = *call,
        };
        raft_wire_call_write (&message->base.head, &head);
        raft_calls_send (self, message, call->body, call->bytes);
        int rc = s_await_other (self, &waiter, call);
        if (rc != 0 || !waiter.is_early) {
            return rc;
        }
        int64_t again_ns = fiber_now_ns () + EARLY_RETRY_NS;
        rc = again_ns < call->deadline_ns ? fiber_sleep_until (again_ns) : DT_ERR_TIMEOUT;
        if (rc != 0) {
            return rc;
        }
    }
}

typedef enum { S_REQUEST, S_MESSAGE, S_ENTRIES } s_kind_t;

static int s_call (raft_calls_t *self, const raft_call_t *call, s_kind_t kind,
                   raft_call_reply_t *reply)
{
    dt_assert (fiber_group_of (fiber_self ()) == actor_group (self->actor));
    if (self->is_stopping || fiber_cancelled (fiber_self ())) {
        return DT_ERR_CANCELLED;
    }
    if (call->bytes > RAFT_CALL_BYTES_MAX) {
        return DT_ERR_TOO_BIG;
    }
    dt_assert (self->peers || call->node_id == self->options->node_id);
    const size_t count = !call->has_own_limit;
    const size_t bytes = count * call->bytes;
    if (self->waiting.count + count > RAFT_CALLS_PENDING_MAX ||
        self->waiting.bytes + bytes > WAITING_BYTES_MAX) {
        return DT_ERR_BUSY;
    }
    self->waiting.count += count;
    self->waiting.bytes += bytes;
    const bool is_message = kind == S_MESSAGE;
    raft_call_t local = *call; // It cannot be lost.
    local.deadline_ns += call->grace_ns;
    int rc = kind == S_ENTRIES ? s_propose (self, &local, reply)
             : call->node_id == self->options->node_id
                 ? s_call_self (self, &local, is_message, reply)
                 : s_call_other (self, call, is_message, reply);
    self->waiting.count -= count;
    self->waiting.bytes -= bytes;
    return rc;
}

int raft_calls_request (raft_calls_t *self, const raft_call_t *call, raft_call_reply_t *reply)
{
    return s_call (self, call, S_REQUEST, reply);
}

int raft_calls_message (raft_calls_t *self, const raft_call_t *call, raft_call_reply_t *reply)
{
    return s_call (self, call, S_MESSAGE, reply);
}

int raft_calls_propose (raft_calls_t *self, const raft_call_t *call, raft_call_reply_t *reply)
{
    dt_assert (call->node_id == self->options->node_id);
    dt_assert (call->operation >= PROTOCOL_ROWS || call->operation == PROTOCOL_COMMAND);
    return s_call (self, call, S_ENTRIES, reply);
}

// --- the actor -----------------------------------------------------------------------------------

static void s_on_mail (raft_calls_t *self, actor_message_t *message)
{
    if (message->type == NET_ADMIN) {
        raft_calls_on_client (self, (net_requests_t *) message);
        return;
    }
    if (message->type == NET_REPLIES) {
        s_on_replies (self, (const net_replies_t *) message);
        actor_message_free (&message);
        return;
    }
    dt_assert (message->type == PEER_MESSAGE);
    const peer_message_t *told = (const peer_message_t *) message;
    if (told->kind == PEER_LINK_CALL) {
        raft_calls_on_call (self, (peer_call_t *) message);
        return;
    }
    raft_wire_reply_t reply;
    if (raft_wire_reply_read (&reply, told->data, told->bytes)) {
        s_complete (self, told->node_id, &reply);
    }
    actor_message_free (&message);
}

static void s_run_service (void *argument)
{
    raft_calls_t *self = argument;
    self->options->cluster.run (self->options->cluster.argument, self);
    self->service = NULL;
}

static void s_cancel (void *argument)
{
    raft_calls_t *self = argument;
    self->is_stopping = true;
    if (self->service) {
        fiber_cancel (self->service);
    }
    raft_calls_cancel_jobs (self);
    for (raft_calls_waiter_t *waiter = self->waiters; waiter; waiter = waiter->next) {
        fiber_condition_signal_later (waiter->done);
    }
}

static void s_close (raft_calls_t *self)
{
    self->is_closed = true;
    s_cancel (self);
    int rc = 0;
    while ((rc == 0 || rc == DT_ERR_TIMEOUT) && raft_calls_expects_commands (self)) {
        self->only_refuses = !self->service && !self->jobs && !self->waiters;
        actor_message_t *message;
        rc = actor_receive (self->actor, &message, fiber_now_ns () + STOP_LOOK_NS);
        if (rc == 0) {
            s_on_mail (self, message);
        }
    }
}

static void s_run (void *argument)
{
    raft_calls_t *self = argument;
    if (!self->is_stopping) {
        self->service =
            fiber_start (actor_group (self->actor), "service", s_run_service, self, NULL);
        fiber_yield ();
    }
    for (;;) {
        actor_message_t *message;
        int rc = actor_receive (self->actor, &message, FIBER_FOREVER);
        if (rc == 0) {
            s_on_mail (self, message);
        } else if (rc == DT_ERR_CLOSED) {
            s_close (self);
            return;
        }
    }
}

raft_calls_t *raft_calls_new (raft_node_t *node, const raft_node_options_t *options, actor_t *net,
                              peers_t *peers)
{
    dt_assert (options->cluster.run);
    raft_calls_t *self = dt_zalloc (1, sizeof *self);
    self->env = actor_host_env (options->lanes[0].disk);
    self->node = node;
    self->options = options;
    self->net = net;
    self->peers = peers ? peers_actor (peers) : NULL;
    self->links = peers;
    self->actor = actor_new (options->lanes[0].disk, &(actor_options_t){
                                                         .name = "cluster",
                                                         .mailbox_max = MAILBOX_MAX,
                                                         .run = s_run,
                                                         .argument = self,
                                                     });
    return self;
}

void raft_calls_stop_begin (raft_calls_t *self)
{
    (void) fiber_group_post (actor_group (self->actor), s_cancel, self); // Or it has ended.
}

void raft_calls_destroy (raft_calls_t **self_p)
{
    raft_calls_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        free (self->nodes);
        free (self);
    }
}

actor_t *raft_calls_actor (raft_calls_t *self)
{
    return self->actor;
}

raft_node_t *raft_calls_node (const raft_calls_t *self)
{
    return self->node;
}
