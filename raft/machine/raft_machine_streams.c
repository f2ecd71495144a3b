// raft_machine_streams - between a machine's streams and the clients that opened them.
//
// If the machine has a feed, the watch actor serves its streams and this actor only passes things on.
// An application's machine serves its own, here, through the stream_* functions.

#include "base/dt_error.h"
#include "raft/machine/raft_machine_internal.h"

#define MS INT64_C (1000000)

// A forwarded request is charged here for what it will cost the watch actor, so that clients take
// turns there too.
enum { FORWARDED_NS_PER_BYTE = 32 };

static void s_send_of_stream (void *context, const uint8_t *name, size_t name_bytes,
                              uint64_t request_id, int code, uint64_t index, const uint8_t *body,
                              size_t bytes)
{
    raft_machine_host_t *self = context;
    net_client_t client;
    actor_t *net = raft_stream_routes_find (&self->routes, name, name_bytes, &client);
    const net_answer_t push = {.code = code, .index = index, .body = body, .body_bytes = bytes};
    raft_stream_add_push (raft_machine_replies_to (self, net), &client, request_id, &push);
}

static uint64_t s_now_ms (const raft_machine_host_t *self)
{
    return (uint64_t) (self->env->now_ns (self->env) / MS);
}

static raft_feed_t *s_feed (const raft_machine_host_t *self)
{
    return self->watch && self->talk.feed ? self->talk.feed (self->machine) : NULL;
}

static raft_watch_moment_t s_moment (const raft_machine_host_t *self)
{
    const dt_machine_t *machine = self->machine;
    const uint64_t offset = self->talk.index_offset ? self->talk.index_offset (machine) : 0;
    return (raft_watch_moment_t){
        .machine = machine,
        .index = machine->ops->applied (machine) + offset,
        .is_led = self->is_led,
        .is_ending = self->ending,
    };
}

int raft_machine_stream_request (raft_machine_host_t *self, const net_requests_t *requests,
                                 const net_request_t *request)
{
    raft_feed_t *feed = s_feed (self);
    if (feed) {
        if (!self->to_watch) {
            self->to_watch = raft_watch_sender_new (feed, self->actor, self->watch);
        }
        const raft_watch_moment_t moment = s_moment (self);
        raft_watch_sender_forward (self->to_watch, requests, (uint32_t) (request - requests->items),
                                   &moment);
        self->spent_ns += (int64_t) request->body_bytes * FORWARDED_NS_PER_BYTE;
        return RAFT_MACHINE_FORWARDED;
    }
    raft_client_name_t name;
    raft_stream_routes_name (&self->routes, requests, request, &name);
    return self->machine->ops->stream_request (self->machine, name.data, name.bytes, request->id,
                                               request->operation, request->body,
                                               request->body_bytes, s_now_ms (self), &self->body);
}

bool raft_machine_stream_status (raft_machine_host_t *self, machine_status_t *status)
{
    raft_watch_message_t *message =
        self->to_watch ? raft_watch_sender_status (self->to_watch) : NULL;
    if (!message) {
        const raft_feed_t *feed = s_feed (self);
        status->count += feed ? feed->ops->status (NULL, &status->pairs) : 0;
        return false;
    }
    message->request = status->requests;
    message->pairs = status->pairs;
    message->count = status->count;
    message->answer.index = status->index;
    if (status->requests->items->want_digest) {
        message->answer.has_digest = true;
        message->answer.digest = self->machine->ops->digest (self->machine);
    }
    if (status->requests->items->tracked_id != 0 && self->talk.changed) {
        message->answer.changed =
            self->talk.changed (self->machine, status->requests->items->tracked_id);
    }
    status->requests = NULL;
    status->pairs = (dt_buffer_t){0};
    actor_answer (self->actor, self->watch, &message->message);
    return true;
}

// Behind the replies, which are on their way already.
void raft_machine_push (raft_machine_host_t *self)
{
    const uint64_t now_ms = s_now_ms (self);
    uint64_t deadline_ms = UINT64_MAX;
    if (self->machine->ops->stream_push) {
        self->push_more = self->machine->ops->stream_push (self->machine, now_ms, s_send_of_stream,
                                                           self, &deadline_ms);
        raft_machine_send_replies (self);
    }
    if (self->to_watch) {
        const raft_watch_moment_t moment = s_moment (self);
        const uint32_t wait_ms = raft_watch_sender_flush (self->to_watch, &moment);
        if (wait_ms > 0 && now_ms + wait_ms < deadline_ms) {
            deadline_ms = now_ms + wait_ms;
        }
    }
    self->push_at_ns = deadline_ms == UINT64_MAX ? FIBER_FOREVER : (int64_t) deadline_ms * MS;
}

void raft_machine_tell_led (raft_machine_host_t *self, bool led)
{
    self->is_led = led;
    if (self->machine->ops->stream_led) {
        self->machine->ops->stream_led (self->machine, led);
    }
}

void raft_machine_end_streams (raft_machine_host_t *self)
{
    if (self->machine->ops->stream_end) {
        self->machine->ops->stream_end (self->machine, DT_ERR_STOPPING, s_send_of_stream, self);
        raft_machine_send_replies (self);
    }
}

void raft_machine_close_streams (raft_machine_host_t *self)
{
    raft_machine_end_streams (self);
    if (self->to_watch) {
        const raft_watch_moment_t moment = s_moment (self);
        raft_watch_sender_close (self->to_watch, &moment);
    }
}
