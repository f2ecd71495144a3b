#include "raft/machine/raft_watch_actor.h"

#include <stdlib.h>

#include "actors/actor_host.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/machine/raft_push_pacer.h"
#include "raft/machine/raft_stream_routes.h"
#include "raft/machine/raft_watch_messages.h"
#include "transport/protocol/msgpack_writer.h"

#define MS INT64_C (1000000)

enum {
    INTAKE_NS = 1000 * 1000,    // For how long a turn takes blocks and requests.
    SCAN_NS = 20 * 1000,        // Deadlines are scanned at most once in this time for each group.
    SMALL_REQUEST_BYTES = 2048, // A larger request is never answered before waiting blocks.
    IDLE_MS = 1000, // A feed continues for so long without streams: starting it is costly.
};

typedef struct raft_watch_group s_group_t;

// A group whose feed is running.
struct raft_watch_group {
    raft_watch_channel_t *channel; // Borrowed.
    actor_message_t *head;         // Owned: the messages that wait for the group's turn.
    actor_message_t **tail;        // Where the next one goes.
    raft_turns_t *turns;           // Owned: requests that did not fit into a slice; or NULL.
    uint64_t index;                // The index for replies, as of the last block.
    s_group_t *previous, *next;    // In the list of all groups.
    s_group_t *next_ready;         // In the queue for turns.
    bool is_ready;                 // It is in that queue.
    bool is_ending;                // As the last block said.
    bool is_stopped;               // No block has come since the feed stopped.
    uint64_t requests;             // Since the feed began.
    int64_t idle_at_ns;            // When it is reported as idle; FIBER_FOREVER after that.
    int64_t due_ns;                // When it needs a turn, even if no message comes.
};

struct raft_watch {
    actor_t *actor;              // Owned by its host.
    const dt_env_t *env;         // Borrowed.
    s_group_t *groups;           // Owned.
    size_t groups_count;         // The length of that list.
    s_group_t *ready;            // The groups that wait for a turn, oldest first.
    s_group_t **ready_tail;      // Where the next one goes.
    int64_t due_ns;              // No group is due earlier.
    int64_t scan_at_ns;          // The deadlines are not scanned before this time.
    raft_stream_routes_t routes; // Of the clients of all groups.
    net_replies_t *replies;      // Of one group, not sent yet; or NULL.
    raft_push_pacer_t pacer;     // Keeps the pushes from piling up at a net actor.
    dt_buffer_t body;            // Reused: the body of one reply.
};

static int64_t s_now_ns (const raft_watch_t *self)
{
    return self->env->now_ns (self->env);
}

// --- replies and pushes --------------------------------------------------------------------------

static void s_send_replies (raft_watch_t *self)
{
    if (self->replies) {
        self->pacer.net = self->replies->net;
        net_replies_send (&self->replies, self->actor, NULL);
    }
}

static net_replies_t *s_replies_to (raft_watch_t *self, actor_t *net)
{
    if (self->replies && self->replies->net != net) {
        s_send_replies (self);
    }
    if (!self->replies) {
        self->replies = net_replies_new ();
        self->replies->net = net;
    }
    return self->replies;
}

static void s_on_push (void *context, const uint8_t *name, size_t name_bytes, uint64_t request_id,
                       int code, uint64_t index, const uint8_t *body, size_t bytes)
{
    raft_watch_t *self = context;
    net_client_t client;
    actor_t *net = raft_stream_routes_find (&self->routes, name, name_bytes, &client);
    const net_answer_t push = {.code = code, .index = index, .body = body, .body_bytes = bytes};
    raft_stream_add_push (s_replies_to (self, net), &client, request_id, &push);
}

// Send self->body, with the code and the text that are in the message's answer.
static void s_reply (raft_watch_t *self, raft_watch_message_t *message)
{
    const net_requests_t *request = message->request;
    net_replies_t *replies = s_replies_to (self, request->net);
    net_answer_t *answer = &message->answer;
    answer->body = self->body.data;
    answer->body_bytes = self->body.bytes;
    answer->now_ns = s_now_ns (self);
    answer->passed = request->items->want_stages ? &request->passed : NULL;
    net_replies_add (replies, request, 0, answer);
    if (net_requests_are_slow (request, answer->now_ns)) {
        const net_end_t end = {0, 1, answer->code, &request->passed};
        net_replies_tell_slow (replies, request, &end, answer->now_ns);
    }
}

static void s_on_request (raft_watch_t *self, s_group_t *group, raft_watch_message_t *message)
{
    const net_request_t *item = message->request->items;
    const int64_t now_ns = s_now_ns (self);
    raft_client_name_t name;
    raft_stream_routes_name (&self->routes, message->request, item, &name);
    const raft_stream_request_t request = {
        .client = name.data,
        .client_bytes = name.bytes,
        .who = item->proven ? item->principal : 0,
        .id = item->id,
        .operation = item->operation,
        .body = item->body,
        .body_bytes = item->body_bytes,
        .now_ms = (uint64_t) (now_ns / MS),
    };
    // Blocks may have overtaken the request, and a new watch begins after the index of its reply.
    message->answer.has_digest &= message->answer.index == group->index;
    message->answer.index = group->index;
    dt_buffer_clear (&self->body);
    message->answer.code = message->ops->request (group->channel->watcher, &request, &self->body,
                                                  &message->answer.text);
    s_reply (self, message);
    group->requests++;
    group->idle_at_ns = now_ns + IDLE_MS * MS;
}

static void s_on_status (raft_watch_t *self, raft_watch_message_t *message)
{
    message->count += message->ops->status (message->channel->watcher, &message->pairs);
    dt_buffer_clear (&self->body);
    msgpack_write_map (&self->body, (uint32_t) message->count);
    dt_buffer_append (&self->body, message->pairs.data, message->pairs.bytes);
    s_reply (self, message);
}

static void s_answer (raft_watch_t *self, s_group_t *group, raft_watch_message_t *message)
{
    if (message->message.type == WATCH_STATUS) {
        s_on_status (self, message);
    } else {
        s_on_request (self, group, message);
    }
}

// --- requests that wait for their turn -----------------------------------------------------------

static raft_watch_message_t *s_message_of (raft_job_t *job)
{
    return (raft_watch_message_t *) ((uint8_t *) job - offsetof (raft_watch_message_t, job));
}

static void s_free (raft_watch_message_t *message)
{
    actor_message_t *freed = &message->message;
    actor_message_free (&freed);
}

static bool s_has_deferred (const s_group_t *group)
{
    return group->turns && !raft_turns_is_empty (group->turns);
}

// The net actor has already limited the number of requests and their bytes.
static void s_defer (s_group_t *group, raft_watch_message_t *message)
{
    if (!group->turns) {
        group->turns = raft_turns_new (&(raft_turns_options_t){INTAKE_NS, SIZE_MAX, SIZE_MAX});
    }
    message->job.deadline_ns = FIBER_FOREVER;
    const bool is_added =
        raft_turns_add (group->turns, net_client_turn (message->request->clients), &message->job);
    dt_assert (is_added);
}

static void s_answer_deferred (raft_watch_t *self, s_group_t *group, int64_t until_ns)
{
    for (int64_t now_ns = s_now_ns (self); s_has_deferred (group) && now_ns < until_ns;) {
        const int64_t start_ns = now_ns;
        raft_watch_message_t *message = s_message_of (raft_turns_next (group->turns).job);
        s_answer (self, group, message);
        now_ns = s_now_ns (self);
        raft_turns_charge (group->turns, now_ns - start_ns, true);
        s_free (message);
    }
}

// --- groups --------------------------------------------------------------------------------------

static s_group_t *s_group (raft_watch_t *self, raft_watch_channel_t *channel)
{
    if (!channel->group) {
        s_group_t *group = dt_malloc (sizeof *group);
        *group = (s_group_t){
            .channel = channel,
            .tail = &group->head,
            .next = self->groups,
            .idle_at_ns = FIBER_FOREVER,
            .due_ns = FIBER_FOREVER,
        };
        if (self->groups) {
            self->groups->previous = group;
        }
        self->groups = channel->group = group;
        self->groups_count++;
    }
    return channel->group;
}

// It does not touch the channel, which may be gone.
static void s_free_group (raft_watch_t *self, s_group_t *group)
{
    while (group->head) {
        actor_message_t *message = group->head;
        group->head = message->next;
        actor_message_free (&message);
    }
    raft_job_t *job = group->turns ? raft_turns_take_expired (group->turns, INT64_MAX) : NULL;
    while (job) {
        raft_watch_message_t *message = s_message_of (job);
        job = job->next;
        s_free (message);
    }
    raft_turns_destroy (&group->turns);
    *(group->previous ? &group->previous->next : &self->groups) = group->next;
    if (group->next) {
        group->next->previous = group->previous;
    }
    self->groups_count--;
    free (group);
}

static void s_set_ready (raft_watch_t *self, s_group_t *group)
{
    if (!group->is_ready) {
        group->is_ready = true;
        group->next_ready = NULL;
        *self->ready_tail = group;
        self->ready_tail = &group->next_ready;
    }
}

static void s_wake_due (raft_watch_t *self)
{
    const int64_t now_ns = s_now_ns (self);
    if (now_ns < self->due_ns || now_ns < self->scan_at_ns) {
        return;
    }
    self->scan_at_ns = now_ns + (int64_t) self->groups_count * SCAN_NS;
    self->due_ns = FIBER_FOREVER;
    for (s_group_t *group = self->groups; group; group = group->next) {
        if (group->due_ns <= now_ns) {
            s_set_ready (self, group);
        } else if (group->due_ns < self->due_ns) {
            self->due_ns = group->due_ns;
        }
    }
}

// --- turns ---------------------------------------------------------------------------------------

static void s_on_block (s_group_t *group, raft_watch_message_t *message)
{
    raft_watch_channel_t *channel = group->channel;
    group->index = message->answer.index;
    group->is_stopped = false;
    group->is_ending = message->is_ending;
    channel->ops->set_led (channel->watcher, message->is_led);
    if (message->block) {
        channel->ops->take (channel->watcher, message->block);
        message->block = NULL;
        atomic_fetch_sub_explicit (&channel->queued_bytes, message->bytes, memory_order_relaxed);
    }
}

static void s_on_stop (raft_watch_t *self, s_group_t *group)
{
    const raft_watch_channel_t *channel = group->channel;
    s_answer_deferred (self, group, FIBER_FOREVER);
    channel->ops->end (channel->watcher, DT_ERR_STOPPING, s_on_push, self);
    channel->ops->release (channel->watcher);
    group->is_stopped = true;
    group->requests = 0;
}

// Handle waiting messages for a while. Returns whether WATCH_CLOSE was among them.
//
// A request that is large, or does not fit into the slice, is set aside until after the pushes, so that
// the blocks after it need not wait.
static bool s_take_messages (raft_watch_t *self, s_group_t *group)
{
    const raft_watch_channel_t *channel = group->channel;
    const int64_t until_ns = s_now_ns (self) + INTAKE_NS;
    bool is_closed = false;
    for (bool is_late = false; group->head && !channel->ops->is_busy (channel->watcher);) {
        raft_watch_message_t *message = (raft_watch_message_t *) group->head;
        const uint16_t type = message->message.type;
        if (type == WATCH_BLOCK && is_late) {
            break;
        }
        group->head = group->head->next;
        group->tail = group->head ? group->tail : &group->head;
        group->index = type == WATCH_REQUEST ? message->answer.index : group->index;
        if (type == WATCH_BLOCK) {
            s_on_block (group, message);
        } else if (type == WATCH_STOP || type == WATCH_CLOSE) {
            s_on_stop (self, group);
            is_closed = type == WATCH_CLOSE;
        } else if (is_late || s_has_deferred (group) ||
                   message->request->items->body_bytes > SMALL_REQUEST_BYTES) {
            s_defer (group, message);
            continue;
        } else {
            s_answer (self, group, message);
        }
        s_free (message);
        is_late = group->head && s_now_ns (self) >= until_ns;
    }
    return is_closed;
}

static void s_tell_machine (raft_watch_t *self, raft_watch_message_t *message)
{
    actor_answer (self->actor, message->channel->machine, &message->message);
}

// Returns when the group has to be looked at again for this.
static int64_t s_report_idle (raft_watch_t *self, s_group_t *group, int64_t now_ns)
{
    if (!group->channel->ops->is_idle (group->channel->watcher)) {
        return FIBER_FOREVER;
    }
    if (now_ns >= group->idle_at_ns) {
        raft_watch_message_t *idle = raft_watch_message_new (WATCH_IDLE, group->channel);
        idle->count = group->requests;
        s_tell_machine (self, idle);
        group->idle_at_ns = FIBER_FOREVER;
    }
    return group->idle_at_ns;
}

static void s_push (raft_watch_t *self, s_group_t *group)
{
    raft_watch_channel_t *channel = group->channel;
    const int64_t now_ns = s_now_ns (self);
    uint64_t deadline_ms = UINT64_MAX;
    if (group->is_ending) {
        channel->ops->end (channel->watcher, DT_ERR_STOPPING, s_on_push, self);
    }
    if (channel->ops->push (channel->watcher, (uint64_t) (now_ns / MS), s_on_push, self,
                            &deadline_ms) ||
        group->head || s_has_deferred (group)) {
        s_set_ready (self, group);
    }
    void *query = channel->ops->query (channel->watcher);
    if (query) {
        raft_watch_message_t *message = raft_watch_message_new (WATCH_QUERY, channel);
        message->query = query;
        s_tell_machine (self, message);
    }
    group->due_ns = s_report_idle (self, group, now_ns);
    if (deadline_ms != UINT64_MAX && (int64_t) deadline_ms * MS < group->due_ns) {
        group->due_ns = (int64_t) deadline_ms * MS;
    }
    self->due_ns = group->due_ns < self->due_ns ? group->due_ns : self->due_ns;
}

static void s_take_turn (raft_watch_t *self)
{
    s_group_t *group = self->ready;
    raft_watch_channel_t *channel = group->channel;
    self->ready = group->next_ready;
    self->ready_tail = self->ready ? self->ready_tail : &self->ready;
    group->is_ready = false;
    const bool is_closed = s_take_messages (self, group);
    if (group->is_stopped && !group->head && !s_has_deferred (group)) {
        channel->group = NULL;
        s_free_group (self, group);
    } else {
        s_push (self, group);
        if (s_has_deferred (group) && !channel->ops->is_busy (channel->watcher)) {
            s_send_replies (self);
            s_answer_deferred (self, group, s_now_ns (self) + INTAKE_NS);
        }
    }
    s_send_replies (self);
    if (is_closed) {
        s_tell_machine (self, raft_watch_message_new (WATCH_CLOSED, channel));
    }
}

// --- the fiber -----------------------------------------------------------------------------------

static void s_on_message (raft_watch_t *self, actor_message_t *message)
{
    s_group_t *group = s_group (self, ((raft_watch_message_t *) message)->channel);
    message->next = NULL;
    *group->tail = message;
    group->tail = &message->next;
    s_set_ready (self, group);
}

static void s_run (void *argument)
{
    raft_watch_t *self = argument;
    for (;;) {
        actor_message_t *message;
        int rc;
        if (self->ready) {
            raft_push_pacer_yield (&self->pacer, self->actor);
            rc = actor_try_receive (self->actor, &message);
        } else {
            rc = actor_receive (self->actor, &message,
                                self->due_ns > self->scan_at_ns ? self->due_ns : self->scan_at_ns);
        }
        if (rc == DT_ERR_CLOSED) {
            return;
        }
        for (; rc == 0; rc = actor_try_receive (self->actor, &message)) {
            s_on_message (self, message);
        }
        s_wake_due (self);
        // Many groups with little to do share a slice.
        const int64_t until_ns = s_now_ns (self) + INTAKE_NS;
        for (size_t turns = self->groups_count; self->ready && turns > 0; turns--) {
            s_take_turn (self);
            if (self->ready && s_now_ns (self) >= until_ns) {
                break;
            }
        }
    }
}

raft_watch_t *raft_watch_new (actor_host_t *host, const char *name)
{
    raft_watch_t *self = dt_zalloc (1, sizeof *self);
    self->env = actor_host_env (host);
    self->ready_tail = &self->ready;
    self->due_ns = FIBER_FOREVER;
    self->actor =
        actor_new (host, &(actor_options_t){.name = name, .run = s_run, .argument = self});
    return self;
}

void raft_watch_destroy (raft_watch_t **self_p)
{
    raft_watch_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    for (s_group_t *group = self->groups, *next; group; group = next) {
        next = group->next;
        s_free_group (self, group);
    }
    raft_stream_routes_deinit (&self->routes);
    dt_buffer_deinit (&self->body);
    free (self);
}

actor_t *raft_watch_actor (raft_watch_t *self)
{
    return self->actor;
}
