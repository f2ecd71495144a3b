// A client's part of the I/O thread's round.

#include "dtkv/client/request/client_io.h"
#include "base/dt_assert.h"
#include "dtkv/client/request/client_complete.h"
#include "dtkv/client/request/client_session.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/request/client_word.h"

enum {
    OWN_FREE_MIN = 64, // below that many free slots other threads get those of callbacks
    SWEEP_MS = 2000,   // Longer than the pause before a retry, which needs its lane's link.
};

// Take over the frames of one shared lane.
static void s_take_lane (dt_client_t *self, client_lane_t *lane)
{
    if (!lane->route) {
        lane->route = client_lanes_find (&self->own.lanes, &lane->key);
        dt_assert (lane->route); // own lanes have room for all shared ones
    }
    client_lane_close (lane);
    for (client_frame_t *frame = lane->closed.first; frame; frame = frame->next) {
        client_frame_set_state (frame, FRAME_TAKEN);
    }
    client_lane_take (lane, &lane->route->closed);
    client_side_mark (&self->own, lane->route);
}

static void s_give_slots (dt_client_t *self, bool idle)
{
    client_side_t *shared = &self->shared;
    shared->bytes += self->own.bytes;
    self->own.bytes = 0;
    // Who cannot wait for slots is refused as soon as these run out, however many are kept here.
    if (self->waiters || self->options.nonblocking || shared->free.count < OWN_FREE_MIN) {
        client_free_splice (self, &shared->free, &self->own.free);
    }
    // Woken one by one, blocked submitters would make frames of one request.
    if (self->waiters && (idle || self->renewers || shared->free.count >= self->slot_count / 8)) {
        pthread_cond_broadcast (&self->room);
    }
}

void client_io_give_slots (dt_client_t *self)
{
    pthread_mutex_lock (&self->lock);
    s_give_slots (self, false);
    pthread_mutex_unlock (&self->lock);
}

bool client_io_exchange (dt_client_t *self, bool idle)
{
    client_side_t *shared = &self->shared;
    bool taken = shared->lanes.dirty;
    while (shared->lanes.dirty) {
        client_lane_t *lane = shared->lanes.dirty;
        shared->lanes.dirty = lane->next_dirty;
        lane->dirty = false;
        s_take_lane (self, lane);
    }
    if (self->loop->now_ms >= self->own.lanes.sweep_ms) {
        self->own.lanes.sweep_ms = self->loop->now_ms + SWEEP_MS;
        client_lanes_sweep (&shared->lanes);
        client_lanes_sweep (&self->own.lanes);
    }
    s_give_slots (self, idle);
    if (atomic_exchange (&self->locks_poked, false) || self->watches_poked) {
        self->task.check = taken = true;
    }
    int64_t due_ms = shared->due_ms < self->own.due_ms ? shared->due_ms : self->own.due_ms;
    shared->due_ms = self->own.due_ms = CLIENT_NEVER;
    self->due_ms_next = due_ms < self->due_ms_next ? due_ms : self->due_ms_next;
    self->counters.submitted = shared->submitted + self->own.submitted;
    self->stats = self->counters;
    self->stop = self->closing;
    self->has_waiters = self->waiters > 0;
    return taken;
}

// Drop frames of which all requests were taken back. False: there is nothing to send.
static bool s_holds_requests (client_lane_t *lane)
{
    client_frame_queue_t kept = {NULL, NULL};
    for (client_frame_t *frame; (frame = client_frame_queue_pop (&lane->closed));) {
        if (frame->requests == 1) {
            client_frame_release (frame);
        } else {
            client_frame_queue_push (&kept, frame);
        }
    }
    lane->closed = kept;
    return kept.first || (lane->open && lane->open->requests > 1);
}

// Send a frame; takes over its own hold. False: not now, the frame still waits.
static bool s_send_frame (dt_client_t *self, uint32_t number, client_frame_t *frame)
{
    const client_link_t *link = &self->loop->links[number];
    if (frame->key.session) {
        const client_session_t *session = client_session_of (self, frame->key.group);
        client_frame_set_session (frame, atomic_load_explicit (&session->id, memory_order_relaxed),
                                  atomic_load_explicit (&session->ack, memory_order_relaxed));
    }
    if (!link->wire->send (link->wire, frame->data, frame->bytes, frame->arena)) {
        return false;
    }
    if (client_trace_is_on (&self->trace)) {
        client_trace_note_sent (self, frame, link->node_id);
    }
    self->counters.frames_sent++;
    self->counters.bytes_sent += frame->bytes;
    frame->sent_ms = self->loop->now_ms;
    frame->link = number;
    frame->link_epoch = link->epoch;
    client_frame_set_state (frame, FRAME_SENT);
    client_frame_release (frame);
    return true;
}

// Send the frames of one lane; false: some must wait.
static bool s_send_lane (dt_client_t *self, client_lane_t *lane, bool *moved)
{
    client_session_t *session =
        lane->key.session ? client_session_of (self, lane->key.group) : NULL;
    if (session && session->state != SESSION_OPEN) {
        if (!s_holds_requests (lane)) {
            return true;
        }
        client_session_want (session);
        return false;
    }
    int link = client_link_for_lane (self->loop, lane);
    if (link < 0) {
        return false;
    }
    client_lane_close (lane);
    // Frames outside the session's window stay, in their order; others overtake them, as one of
    // those may hold the number that the window waits for.
    client_frame_queue_t waiting = {NULL, NULL};
    bool connected = true;
    for (client_frame_t *frame; (frame = client_frame_queue_pop (&lane->closed));) {
        if (frame->requests == 1) { // all of them were taken back
            client_frame_release (frame);
        } else if (!connected || (session && !client_session_admits (session, frame))) {
            client_frame_queue_push (&waiting, frame);
        } else if (s_send_frame (self, (uint32_t) link, frame)) {
            *moved = true;
        } else {
            connected = false;
            client_frame_queue_push (&waiting, frame);
        }
    }
    lane->closed = waiting;
    return !waiting.first;
}

bool client_io_send (dt_client_t *self)
{
    bool moved = false;
    client_lane_t *lane = self->own.lanes.dirty;
    self->own.lanes.dirty = NULL;
    self->sent_mark = self->own.submitted;
    while (lane) {
        client_lane_t *next = lane->next_dirty;
        lane->dirty = false;
        if (!s_send_lane (self, lane, &moved)) {
            client_side_mark (&self->own, lane);
        }
        lane = next;
    }
    return moved;
}

// What time asks for.
static void s_check_time (dt_client_t *self)
{
    int64_t now_ms = self->loop->now_ms;
    if (now_ms >= self->due_ms_next) {
        client_check_due (self);
    }
    if (now_ms >= self->task.hello_ms) {
        self->task.hello_ms = CLIENT_NEVER;
        client_links_start_all (self->loop);
    }
    if (self->task.check || now_ms >= self->timer_ms) {
        self->task.check = false;
        int64_t session_ms = client_session_check_due (self);
        int64_t objects_ms = self->object_hooks->check (self);
        self->timer_ms = objects_ms < session_ms ? objects_ms : session_ms;
    }
}

// Close it: end what is in flight, and take it out of the loop.
static void s_finish (dt_client_t *self)
{
    client_loop_t *loop = self->loop;
    client_loop_take_poked (loop); // it may still stand among them
    for (uint32_t i = 0; i < loop->link_count; i++) {
        if (loop->links[i].state == LINK_READY) {
            client_receive (loop, i, 1000);
        }
    }
    client_complete_all (self);
    self->object_hooks->close (self);
    client_sessions_say_goodbye (self);
    // Frames that never left: everything in them was completed, only their own hold is left.
    for (size_t i = 0; i < self->own.lanes.capacity; i++) {
        client_lane_t *lane = self->own.lanes.table[i];
        if (lane) {
            client_lane_close (lane);
            for (client_frame_t *frame; (frame = client_frame_queue_pop (&lane->closed));) {
                client_frame_release (frame);
            }
        }
    }
    // Its last callbacks may have poked it again, and the loop would take it for a new client.
    client_loop_take_poked (loop);
    loop->clients[self->task.number] = NULL;
    // After the store the client may be gone: only the address of the word is used from here.
    _Atomic (uint32_t) *closed = self->closed;
    client_word_set (closed);
}

int64_t client_io_due (const dt_client_t *self)
{
    int64_t due_ms = self->due_ms_next < self->timer_ms ? self->due_ms_next : self->timer_ms;
    return due_ms < self->task.hello_ms ? due_ms : self->task.hello_ms;
}

bool client_io_run (dt_client_t *self)
{
    bool idle = !self->moved;
    pthread_mutex_lock (&self->lock);
    self->moved = client_io_exchange (self, idle);
    pthread_mutex_unlock (&self->lock);
    if (self->stop) {
        s_finish (self);
        return false;
    }
    s_check_time (self);
    self->moved = client_io_send (self) || self->moved;
    // Who waits for room is told at the latest when nothing moves any more.
    return self->task.check || (self->has_waiters && !idle);
}
