// client_submit - how a request enters the client: slots, lanes and flow control.

#ifndef CLIENT_SUBMIT_H
#define CLIENT_SUBMIT_H

#include "base/dt_pause_posix.h"
#include "dtkv/client/request/client_internal.h"

// What a request is, beside its body.
typedef struct {
    uint8_t operation;
    uint8_t flags; // SLOT_WRITE, SLOT_SAFE, SLOT_INTERNAL
    const dt_call_options_t *options;
    dt_callback_t *callback;
    void *user;
    client_route_t route; // of the paths in its body (client_route_add)
} client_call_t;

// A request being written.
typedef struct {
    dt_client_t *client;
    client_side_t *side;
    client_lane_t *lane;
    const dt_call_options_t *options;
    uint8_t *start;
    const char
        *label; // NULL: none. It may be replaced before the end, within the limit for labels.
    uint64_t sequence;
    uint64_t session_id; // To be named in its options; 0: none.
    int64_t deadline_ms;
    uint32_t slot;
    uint8_t flags; // SLOT_...
    uint8_t timeout_offset;
    bool is_renewal;    // Of a lock or of jobs.
    bool sessions_here; // It gets that option.
    bool locked;        // client->lock is to be given back at the end
} client_request_t;

// Begin a request whose body takes at most body_bytes. On 0, write the body at *place and call
// client_request_end; the lock may be held meanwhile. Otherwise a code as of dt_client_..._async.
int client_request_begin (client_request_t *self, dt_client_t *client, const client_call_t *call,
                          size_t body_bytes, uint8_t **place);

// The body ends at `place`: add the options and hand the request on.
void client_request_end (client_request_t *self, const client_call_t *call, uint8_t *place);

// The lane of a key in `lanes`, created when new; NULL: too many.
client_lane_t *client_lanes_find (client_lanes_t *lanes, const client_key_t *key);
void client_lanes_deinit (client_lanes_t *lanes);

// Free the lanes of principals that were not used since the last sweep, because principals come and go.
// Shared lanes forget their routes, so sweep both sides together.
void client_lanes_sweep (client_lanes_t *lanes);

void client_free_push (dt_client_t *self, client_free_t *list, uint32_t slot);
// CLIENT_NO_SLOT: the list is empty.
uint32_t client_free_pop (dt_client_t *self, client_free_t *list);
// Move all of `from` to the front of `to`.
void client_free_splice (dt_client_t *self, client_free_t *to, client_free_t *from);

// True on the I/O thread; of a polled client, within dt_client_run.
bool client_on_io_thread (const dt_client_t *self);
// True between dt_client_batch_begin and flush, for the thread that is there.
bool client_in_batch (dt_client_t *self);
// Neither of both, nor the thread that runs a polled client, else DT_INVALID; DT_CLOSED: it is a parent process's.
int client_may_wait (dt_client_t *self);
// The running fiber, if its thread runs this polled client; otherwise NULL. It may wait for replies.
dt_pausable_t *client_on_fiber (const dt_client_t *self);

// Take the client's lock, unless this thread has it by a batch; client_exit gets what this returns.
bool client_enter (dt_client_t *self);
void client_exit (dt_client_t *self, bool entered);
// End the thread's batch before it waits for a callback, which may need the lock; `mutex`, which it
// has, is given up meanwhile. True: dt_client_batch_begin is to follow.
bool client_leave_batch (dt_client_t *self, pthread_mutex_t *mutex);

// Have the I/O thread look at the client. From any thread, with or without the lock.
void client_poke (dt_client_t *self);
// The same on the I/O thread, and at what time asks for.
void client_check_soon (dt_client_t *self);

// Put a lane that got something to send on the side's list.
static inline void client_side_mark (client_side_t *self, client_lane_t *lane)
{
    if (!lane->dirty) {
        lane->dirty = true;
        lane->next_dirty = self->lanes.dirty;
        self->lanes.dirty = lane;
    }
}

#endif // CLIENT_SUBMIT_H
