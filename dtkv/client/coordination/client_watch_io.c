// Requests go straight to the connection that the stream belongs to, past slots and lanes.
//
// A request's id is the stream's tag, which no two streams of a client share, and the number of the
// watch with what was sent. LIST takes the place of NONE there.

#include "dtkv/client/coordination/client_watch_io.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/coordination/client_watch_piece.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_silence.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

enum { DOUBT_FAILURES = 2 }; // After so many, the subtree may have left a remembered group.

typedef struct client_watch_stream s_stream_t;

struct client_watch_stream {
    client_watch_source_t source; // Under the watch's mutex. The rest is the I/O thread's.
    s_stream_t *next;
    uint32_t group;      // that is asked
    bool is_remembered;  // Only the cache has named that group, and the group has not answered.
    uint32_t tag;        // of the stream that a node has; 0: there is none
    client_lane_t lane;  // for the choice of a node only
    uint32_t link;       // to that node
    uint32_t link_epoch; //
};

static bool s_earlier (int64_t *due_ms, int64_t other_ms)
{
    bool earlier = other_ms < *due_ms;
    *due_ms = earlier ? other_ms : *due_ms;
    return earlier;
}

// --- requests ------------------------------------------------------------------------------------

typedef struct {
    uint32_t operation;
    uint32_t limit_ms;
} s_request_t;

static const s_request_t s_requests[] = {
    [CLIENT_WATCH_SEND_NONE] = {PROTOCOL_WATCH_REMOVE, CLIENT_WATCH_ACK_LIMIT_MS},
    [CLIENT_WATCH_SEND_OPEN] = {PROTOCOL_WATCH_OPEN, CLIENT_WATCH_OPEN_LIMIT_MS},
    [CLIENT_WATCH_SEND_ADD] = {PROTOCOL_WATCH_ADD, CLIENT_WATCH_OPEN_LIMIT_MS},
    [CLIENT_WATCH_SEND_ACK] = {PROTOCOL_WATCH_ACK, CLIENT_WATCH_ACK_LIMIT_MS},
};

// NONE stands for the end of a stream, whose answer nobody waits for.
static bool s_send (dt_client_t *client, uint32_t number, uint64_t id, uint32_t group,
                    client_watch_send_t send, uint32_t stale_ms, const dt_buffer_t *body)
{
    bool ack = send == CLIENT_WATCH_SEND_ACK;
    protocol_request_t request = {
        .id = id,
        .operation = s_requests[send].operation,
        .group = group,
        .timeout_ms = s_requests[send].limit_ms,
        .body = {body->data, body->bytes},
        .read_mode = ack || send == CLIENT_WATCH_SEND_NONE ? PROTOCOL_READ_STALE : 0,
        .max_age_ms = ack ? stale_ms : 0,
    };
    dt_buffer_t frame = {0};
    protocol_header_write_strict (&frame, client->task.client_id);
    protocol_request_write (&frame, &request);
    bool sent = client_link_say (client->loop, number, &frame);
    client->counters.frames_sent += sent;
    client->counters.bytes_sent += sent ? frame.bytes : 0;
    dt_buffer_deinit (&frame);
    return sent;
}

static void s_end_stream (dt_client_t *client, uint32_t link, uint32_t group, uint64_t stream)
{
    dt_buffer_t body = {0};
    client_watch_write_close (&body, stream);
    s_send (client, link, 0, group, CLIENT_WATCH_SEND_NONE, 0, &body);
    dt_buffer_deinit (&body);
}

// --- the I/O thread ------------------------------------------------------------------------------

static bool s_is_linked (const dt_client_t *client, const s_stream_t *stream)
{
    const client_link_t *link = &client->loop->links[stream->link];
    return link->state == LINK_READY && link->epoch == stream->link_epoch;
}

// The node's stream is not wanted any more: spare the node the rest, and turn to the next one.
static void s_leave (dt_watch_t *self, s_stream_t *stream)
{
    dt_client_t *client = self->client;
    client_watch_state_t *state = &stream->source.state;
    if (state->stream && s_is_linked (client, stream)) {
        s_end_stream (client, stream->link, stream->group, state->stream);
    }
    state->stream = 0;
    (void) dt_by_id_take (&self->by_tag, stream->tag);
    stream->tag = 0;
    stream->lane.link = (stream->link + 1) % client->loop->link_count;
}

static uint32_t *s_host (dt_client_t *client, uint32_t group)
{
    return &client->watch_hosts[group % (sizeof client->watch_hosts / sizeof *client->watch_hosts)];
}

// Begin where the group was served last, or else at the node that was connected last. A program with
// many short watches would otherwise wait for the same frozen node each time.
static void s_aim (dt_client_t *client, s_stream_t *stream)
{
    const uint32_t host = *s_host (client, stream->group) - 1;
    const bool is_ready =
        host < client->loop->link_count && client->loop->links[host].state == LINK_READY;
    stream->lane.link = is_ready ? host : UINT32_MAX;
}

// A connected node to open a stream at.
static bool s_choose (dt_client_t *client, s_stream_t *stream)
{
    int link = client_link_for_lane (client->loop, &stream->lane);
    if (link >= 0) {
        stream->link = (uint32_t) link;
        stream->link_epoch = client->loop->links[link].epoch;
    }
    return link >= 0;
}

static bool s_send_next (dt_watch_t *self, s_stream_t *stream, client_watch_send_t send)
{
    dt_client_t *client = self->client;
    const client_watch_state_t *state = &stream->source.state;
    dt_buffer_t body = {0};
    if (send == CLIENT_WATCH_SEND_OPEN) {
        (void) dt_by_id_take (&self->by_tag, stream->tag);
        do { // The numbers come round again.
            client->watch_tags = client->watch_tags % (CLIENT_WATCH_TAGS - 1) + 1;
            stream->tag = client->task.number * CLIENT_WATCH_TAGS + client->watch_tags;
        } while (dt_by_id_find (&self->by_tag, stream->tag));
        dt_by_id_add (&self->by_tag, stream->tag, stream);
    }
    if (state->phase == CLIENT_WATCH_ADDING) {
        client_watch_events_prepare (&self->events, &stream->source);
    }
    client_watch_state_write (state, send, &body);
    uint64_t id =
        (uint64_t) stream->tag << 32 | CLIENT_ID_IS_WATCH | self->number << 2 | (send & 3);
    bool sent =
        s_send (client, stream->link, id, stream->group, send, state->options.stale_ms, &body);
    dt_buffer_deinit (&body);
    return sent;
}

// Under mutex: send what is due; without a stream to the node chosen, if there is one. False: a
// stream was left, and another node is to be chosen.
static bool s_serve (dt_watch_t *self, s_stream_t *stream, bool chosen)
{
    client_watch_state_t *state = &stream->source.state;
    int64_t now_ms = self->client->loop->now_ms;
    client_watch_send_t send;
    do {
        if (client_watch_state_is_served (state) && !s_is_linked (self->client, stream)) {
            client_watch_state_lost (state, now_ms, DT_TIMEOUT);
        }
        bool served = client_watch_state_is_served (state);
        if (!served && stream->tag) {
            s_leave (self, stream);
            return false;
        }
        if (served && now_ms >= state->answer_ms &&
            client_silence_is_backed_up (self->client, stream->link)) {
            state->answer_ms = now_ms + client_silence_step_ms (self->client);
        }
        send = client_watch_state_next (state, now_ms, served || chosen);
        if (send && !s_send_next (self, stream, send)) {
            client_watch_state_lost (state, now_ms, DT_TIMEOUT);
        }
    } while (send || (stream->tag && !client_watch_state_is_served (state)));
    return true;
}

// Have the node end a stream that is not wanted. One that is being opened has no name yet by which the
// node could be told: false then.
static bool s_give_up (dt_watch_t *self, s_stream_t *stream)
{
    const dt_client_t *client = self->client;
    const client_watch_state_t *state = &stream->source.state;
    if (state->phase == CLIENT_WATCH_OPENING && s_is_linked (client, stream) &&
        client->loop->now_ms < state->answer_ms && !client->stop) {
        return false;
    }
    if (stream->tag) {
        s_leave (self, stream);
    }
    client_watch_state_end (&stream->source.state, DT_CLOSED);
    return true;
}

// Under mutex: give each lane a stream, and drop all others.
static void s_match_streams (dt_watch_t *self)
{
    dt_client_t *client = self->client;
    client_watch_events_t *events = &self->events;
    for (s_stream_t **link = &self->streams; *link;) {
        s_stream_t *stream = *link;
        if (stream->source.lane->is_closed && s_give_up (self, stream) &&
            events->giver != &stream->source) {
            *link = stream->next;
            client_watch_source_deinit (&stream->source);
            free (stream);
        } else {
            link = &stream->next;
        }
    }
    for (client_merge_lane_t *lane = events->merge.lanes;
         lane && client_watch_events_is_open (events); lane = lane->next) {
        if (!lane->stream) {
            s_stream_t *stream = dt_zalloc (1, sizeof *stream);
            client_watch_source_init (&stream->source, events, lane,
                                      client->task.client_id ^ (uintptr_t) stream);
            stream->group = lane->group ? lane->group : self->group;
            stream->is_remembered =
                !lane->group && !events->stays && self->group != client->options.group;
            s_aim (client, stream);
            stream->next = self->streams;
            self->streams = stream;
        }
    }
    // What the client has cached may be older than what the watch learns from now on.
    self->group = events->stays ? self->group : client->options.group;
    self->generation = events->merge.generation;
}

// Under mutex: when the I/O thread has to look at the watch.
static int64_t s_due (const dt_watch_t *self)
{
    int64_t due_ms = self->generation == self->events.merge.generation ? INT64_MAX : 0;
    for (const client_merge_lane_t *lane = self->events.merge.lanes; lane; lane = lane->next) {
        const client_watch_source_t *source = lane->stream;
        s_earlier (&due_ms, source ? client_watch_state_due (&source->state) : INT64_MAX);
    }
    return due_ms;
}

// Send what is due for all streams, and return when to do so again.
static int64_t s_serve_all (dt_watch_t *self)
{
    int64_t due_ms = INT64_MAX;
    pthread_mutex_lock (&self->mutex);
    s_match_streams (self);
    for (s_stream_t *stream = self->streams; stream;) {
        bool chosen = false;
        if (!stream->tag && !stream->source.lane->is_closed) {
            // Takes the client's lock, which a thread in a batch holds while it takes the mutex.
            pthread_mutex_unlock (&self->mutex);
            chosen = s_choose (self->client, stream);
            pthread_mutex_lock (&self->mutex);
        }
        if (stream->source.lane->is_closed) {
            s_earlier (&due_ms, stream->source.state.answer_ms);
        } else if (!s_serve (self, stream, chosen)) {
            continue;
        }
        stream = stream->next;
    }
    s_earlier (&due_ms, s_due (self));
    self->due_ms = due_ms;
    pthread_cond_broadcast (&self->changed);
    pthread_mutex_unlock (&self->mutex);
    return due_ms;
}

// Give one event to the callback. False: there is none, or no callback.
static bool s_tell (dt_watch_t *self)
{
    dt_watch_event_t event;
    pthread_mutex_lock (&self->mutex);
    self->telling = self->callback && !self->mute && !self->is_paused && !self->is_awaited &&
                    client_watch_take (self, &event);
    bool tells = self->telling;
    pthread_mutex_unlock (&self->mutex);
    if (tells) {
        dt_client_t *client = self->client;
        client->calling = true;
        self->callback (self->user, self, &event);
        client->calling = false;
        pthread_mutex_lock (&self->mutex);
        self->telling = false;
        pthread_cond_broadcast (&self->changed);
        pthread_mutex_unlock (&self->mutex);
    }
    return tells;
}

static void s_note_due (dt_client_t *client, int64_t due_ms)
{
    if (s_earlier (&client->watches_due_ms, due_ms)) {
        s_earlier (&client->timer_ms, due_ms);
    }
}

void client_watch_free (dt_watch_t *self)
{
    client_watch_events_deinit (&self->events);
    for (s_stream_t *stream; (stream = self->streams); free (stream)) {
        self->streams = stream->next;
        (void) dt_by_id_take (&self->by_tag, stream->tag);
        client_watch_source_deinit (&stream->source);
    }
    pthread_mutex_destroy (&self->mutex);
    pthread_cond_destroy (&self->changed);
    free (self);
}

// Free a watch that was given up, as soon as all its streams can be ended.
static void s_release (dt_watch_t *self)
{
    dt_client_t *client = self->client;
    bool waits = false;
    self->given_up = true;
    for (s_stream_t *stream = self->streams; stream; stream = stream->next) {
        if (!s_give_up (self, stream)) {
            s_note_due (client, stream->source.state.answer_ms);
            waits = true;
        }
    }
    if (waits) {
        return;
    }
    if (self->number != CLIENT_WATCH_NO_NUMBER) {
        client->watches[self->number] = NULL;
        client->watch_free = self->number < client->watch_free ? self->number : client->watch_free;
    }
    client_watch_free (self);
}

// Whether taking has left something to send, although it has given no event.
static bool s_has_taken_quietly (dt_watch_t *self)
{
    pthread_mutex_lock (&self->mutex);
    const bool has_taken =
        self->generation != self->events.merge.generation || self->events.has_kept;
    self->events.has_kept = false;
    pthread_mutex_unlock (&self->mutex);
    return has_taken;
}

// Bring one watch up to date.
static void s_run (dt_watch_t *self)
{
    dt_client_t *client = self->client;
    if (self->given_up) {
        s_release (self);
        return;
    }
    bool again;
    do {
        s_note_due (client, s_serve_all (self));
        again = self->resumes;
        self->resumes = false;
        while (s_tell (self)) {
            again = true;
        }
        again = again || (self->callback && s_has_taken_quietly (self));
    } while (again);
    if (self->weigh && !self->mute) { // Only this thread destroys such a watch.
        size_t bytes = self->events.merge.gather.changes.bytes;
        for (const s_stream_t *stream = self->streams; stream; stream = stream->next) {
            const client_watch_state_t *state = &stream->source.state;
            bytes +=
                state->waiting_bytes + (state->held ? client_watch_piece_weight (state->held) : 0);
        }
        self->weigh (self->user, bytes);
    }
}

// Give a new watch its number.
static void s_join (dt_client_t *client, dt_watch_t *watch)
{
    uint32_t number = client->watch_free;
    while (number < client->watch_count && client->watches[number]) {
        number++;
    }
    if (number == client->watch_count) {
        client->watch_count = client->watch_count ? 2 * client->watch_count : 8;
        client->watches =
            dt_realloc (client->watches, client->watch_count * sizeof *client->watches);
        memset (client->watches + number, 0,
                (client->watch_count - number) * sizeof *client->watches);
    }
    client->watches[number] = watch;
    client->watch_free = number + 1;
    watch->number = number;
}

static dt_watch_t *s_take_poked (dt_client_t *client, bool *destroyed)
{
    pthread_mutex_lock (&client->lock);
    dt_watch_t *watch = client->watches_poked;
    if (watch) {
        client->watches_poked = watch->next_poked;
        watch->poked = false;
        *destroyed = watch->destroyed;
    }
    pthread_mutex_unlock (&client->lock);
    return watch;
}

void client_watches_check (dt_client_t *self)
{
    dt_watch_t *watch;
    bool destroyed;
    while ((watch = s_take_poked (self, &destroyed))) {
        if (destroyed) {
            s_release (watch);
            continue;
        }
        if (watch->number == CLIENT_WATCH_NO_NUMBER) {
            s_join (self, watch);
        }
        s_run (watch);
    }
    if (self->loop->links_changes == self->watches_links &&
        self->loop->now_ms < self->watches_due_ms) {
        return;
    }
    self->watches_links = self->loop->links_changes;
    self->watches_due_ms = CLIENT_NEVER;
    for (uint32_t i = 0; i < self->watch_count; i++) {
        if (self->watches[i]) {
            s_run (self->watches[i]);
        }
    }
}

// Turn to the group where the watched path lives, if the node says that it is another one. False:
// the reply says no such thing.
static bool s_turn (dt_watch_t *self, s_stream_t *stream, client_watch_send_t sent,
                    const dt_result_t *reply)
{
    dt_client_t *client = self->client;
    client_watch_moved_t moved;
    bool pushed = sent == CLIENT_WATCH_SEND_OPEN;
    if (self->events.stays || reply->code || (!pushed && sent != CLIENT_WATCH_SEND_ADD) ||
        !client_watch_read_moved (reply->body, pushed, &moved)) {
        return false;
    }
    if (client_watch_state_moved (&stream->source.state, client->loop->now_ms, &moved)) {
        client_route_learn (client, moved.mount, moved.group);
        s_leave (self, stream);
        // This node is connected, and hosts the group or knows who does.
        stream->lane.link = stream->link;
        stream->group = moved.group ? moved.group : client->options.group;
    }
    return true;
}

// The link to the node that a reply names as a host of the group; -1: it names no other node.
static int s_referral (dt_client_t *client, uint32_t link, const dt_result_t *reply)
{
    if (reply->code != DT_UNKNOWN_GROUP || reply->leader_address.bytes == 0) {
        return -1;
    }
    int host = client_link_of_leader (client->loop, reply->leader_node_id, reply->leader_address);
    return host == (int) link ? -1 : host;
}

bool client_watches_reply (dt_client_t *self, uint32_t link, uint64_t id, const dt_result_t *reply)
{
    uint32_t number = ((uint32_t) id & ~CLIENT_ID_IS_WATCH) >> 2;
    client_watch_send_t sent = (client_watch_send_t) (id & 3);
    bool known = (id & CLIENT_ID_IS_WATCH) && number < self->watch_count && self->watches[number];
    dt_watch_t *watch = known ? self->watches[number] : NULL;
    s_stream_t *stream = watch ? dt_by_id_find (&watch->by_tag, id >> 32) : NULL;
    if (!stream || stream->link != link) {
        return false; // of a stream that was left
    }
    int host = s_referral (self, link, reply);
    if (sent == CLIENT_WATCH_SEND_ADD && reply->code == DT_SUCCESS) {
        *s_host (self, stream->group) = link + 1;
    }
    pthread_mutex_lock (&watch->mutex);
    stream->is_remembered &= reply->code != DT_SUCCESS;
    const bool is_unknown = reply->code == DT_UNKNOWN_GROUP && host < 0;
    if (stream->is_remembered && (is_unknown || stream->source.state.failures >= DOUBT_FAILURES)) {
        client_watch_state_lost (&stream->source.state, self->loop->now_ms, reply->code);
        s_leave (watch, stream);
        client_route_forget (self, stream->group);
        stream->group = self->options.group;
        stream->is_remembered = false;
    } else if (host >= 0) {
        client_watch_state_lost (&stream->source.state, self->loop->now_ms, reply->code);
        s_leave (watch, stream);
        stream->lane.link = (uint32_t) host;
    } else if (!s_turn (watch, stream, sent, reply)) {
        client_watch_events_reply (&watch->events, &stream->source, self->loop->now_ms,
                                   self->loop->link_count, sent, reply);
    }
    client_watch_events_meet (&watch->events, self->loop->cluster_id);
    pthread_mutex_unlock (&watch->mutex);
    // A run visits all streams, so replies that come together share one.
    if (watch->streams->next) {
        client_watch_poke (self, watch, false);
    } else {
        s_run (watch);
    }
    return true;
}

void client_watch_end (dt_watch_t *self, int code)
{
    pthread_mutex_lock (&self->mutex);
    client_watch_events_end (&self->events, code);
    pthread_mutex_unlock (&self->mutex);
}

static void s_close (dt_watch_t *self)
{
    pthread_mutex_lock (&self->mutex);
    for (s_stream_t *stream = self->streams; stream; stream = stream->next) {
        if (stream->tag) {
            s_leave (self, stream);
        }
    }
    client_watch_events_end (&self->events, DT_CLOSED);
    pthread_cond_broadcast (&self->changed);
    pthread_mutex_unlock (&self->mutex);
    while (s_tell (self)) {
    }
    pthread_mutex_lock (&self->mutex);
    self->client = NULL;
    pthread_mutex_unlock (&self->mutex);
}

void client_watches_close (dt_client_t *self)
{
    dt_watch_t *watch;
    bool destroyed;
    while ((watch = s_take_poked (self, &destroyed))) {
        if (destroyed) {
            s_release (watch);
        } else if (watch->number == CLIENT_WATCH_NO_NUMBER) {
            s_join (self, watch);
        }
    }
    for (uint32_t i = 0; i < self->watch_count; i++) {
        if (self->watches[i] && self->watches[i]->given_up) {
            s_release (self->watches[i]);
        } else if (self->watches[i]) {
            s_close (self->watches[i]);
        }
    }
    while ((watch = s_take_poked (self, &destroyed))) { // by its callback, just now
        if (destroyed) {
            client_watch_free (watch);
        }
    }
    free (self->watches);
    self->watches = NULL;
    self->watch_count = 0;
}

// --- any thread ----------------------------------------------------------------------------------

bool client_watch_take (dt_watch_t *self, dt_watch_event_t *event)
{
    if (!self->has_first) {
        return client_watch_events_take (&self->events, event);
    }
    self->has_first = false;
    *event = self->first;
    return true;
}

void client_watch_poke (dt_client_t *client, dt_watch_t *watch, bool destroyed)
{
    bool entered = client_enter (client);
    watch->destroyed |= destroyed;
    if (!watch->poked) {
        watch->poked = true;
        watch->next_poked = client->watches_poked;
        client->watches_poked = watch;
    }
    client_poke (client);
    client_exit (client, entered);
}

bool client_watch_hasten (dt_watch_t *self)
{
    dt_client_t *client = self->client;
    if (!client || !s_earlier (&self->due_ms, s_due (self))) {
        return false;
    }
    pthread_mutex_unlock (&self->mutex);
    client_watch_poke (client, self, false);
    pthread_mutex_lock (&self->mutex);
    return true;
}
