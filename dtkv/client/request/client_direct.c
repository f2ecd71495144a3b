#include "dtkv/client/request/client_direct.h"

#include <signal.h>

#include "dtkv/client/request/client_io.h"
#include "dtkv/client/request/client_submit.h"

enum { WAIT_MS_MAX = 10 }; // The caller's signals are delayed for this long at most.

void client_direct_done (void *direct, const dt_result_t *result)
{
    const client_direct_t *self = direct;
    self->callback (self->user, result);
}

void client_outcome_done (void *direct, const dt_result_t *result)
{
    client_direct_done (direct, result);
}

// The link of the only lane that has something to send. -1: the I/O thread has to choose, which may
// involve connecting.
static int s_link (const dt_client_t *self)
{
    const client_lane_t *lane = self->own.lanes.dirty;
    const bool is_settled = lane && !lane->next_dirty && lane->key.at == 0 &&
                            lane->link < client_link_choices (self->loop, lane) &&
                            self->loop->links[lane->link].state == LINK_READY;
    return is_settled ? (int) lane->link : -1;
}

// Send the request and wait for its reply. True: it is complete, and nothing else has arrived.
static bool s_call (dt_client_t *self, uint32_t link, uint32_t slot)
{
    client_loop_t *loop = self->loop;
    client_wire_t *wire = loop->links[link].wire;
    const int64_t due_ms = atomic_load_explicit (&self->due_ms[slot], memory_order_relaxed);
    const int64_t end_ms =
        due_ms < loop->now_ms + WAIT_MS_MAX ? due_ms : loop->now_ms + WAIT_MS_MAX;
    bool is_complete = false;
    wire->mute (wire, true);
    const bool is_sent = client_io_send (self);
    while (is_sent && !is_complete && loop->links[link].unread_status == CLIENT_WIRE_QUIET &&
           (wire->settle (wire) || client_link_wait (loop, link, end_ms))) {
        is_complete = client_receive_own (self, link, slot);
    }
    const bool has_more = wire->settle (wire);
    wire->mute (wire, false);
    return is_complete && !has_more && loop->links[link].unread_status == CLIENT_WIRE_QUIET;
}

// Return the slot and publish the counters. False: work is left for the I/O thread.
static bool s_finish (dt_client_t *self)
{
    if (pthread_mutex_trylock (&self->lock) != 0) { // Another thread may be in a long batch.
        return false;
    }
    client_free_splice (self, &self->shared.free, &self->own.free);
    (void) client_io_exchange (self, true);
    pthread_mutex_unlock (&self->lock);
    return !self->own.lanes.dirty && !self->task.check && self->loop->active_count == 0;
}

void client_direct_submit (dt_client_t *self, uint32_t slot)
{
    client_loop_t *loop = self->loop;
    if (!client_loop_borrow (loop)) {
        client_poke (self);
        pthread_mutex_unlock (&self->lock);
        return;
    }
    // A signal handler that takes long, or a cancellation, would stop every client of the loop.
    sigset_t all, signals;
    int cancel_state;
    sigfillset (&all);
    pthread_sigmask (SIG_SETMASK, &all, &signals);
    pthread_setcancelstate (PTHREAD_CANCEL_DISABLE, &cancel_state);
    (void) client_io_exchange (self, true);
    pthread_mutex_unlock (&self->lock);

    const int link = s_link (self);
    const bool is_done = link >= 0 && s_call (self, (uint32_t) link, slot) && s_finish (self);
    // After a success no timeout is new to the I/O thread: other submitters have poked the client.
    if (!is_done) {
        client_poke (self);
    }
    client_loop_give_back (loop, is_done);
    pthread_setcancelstate (cancel_state, NULL);
    pthread_sigmask (SIG_SETMASK, &signals, NULL);
}
