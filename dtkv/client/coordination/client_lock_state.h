// client_lock_state - what one lock object knows and does next: pure, time is given to it.
//
//     IDLE --acquire--> ASKING --queued--> QUEUED
//      ^                  |  ^              |  |
//      |                  |  +--its turn----+  | given up
//      |               granted                 |
//      |                  v                    v
//      |<-- refused --- HELD ---release-->  LEAVING --> IDLE
//
// A lock counts as held up to 99 % of its lease after the request that began the lease was *sent*,
// so it is over here before it is over at the cluster, with clocks that differ by 1 % in speed.
// What the cluster tells of a grant it made by itself does not begin a lease, as its time is not
// known: the lock is asked for again, which begins it anew under the same token.
//
// One request is under way at a time, but for a renewal that nobody waits for any more.

#ifndef CLIENT_LOCK_STATE_H
#define CLIENT_LOCK_STATE_H

#include <stdbool.h>
#include <stdint.h>

typedef enum {
    CLIENT_LOCK_IDLE,
    CLIENT_LOCK_ASKING,  // asks, or waits to ask again
    CLIENT_LOCK_QUEUED,  // stands in the queue
    CLIENT_LOCK_HELD,    // until lease_end_ns
    CLIENT_LOCK_LEAVING, // makes sure that nothing is left at the cluster
} client_lock_phase_t;

typedef enum {
    CLIENT_LOCK_SEND_NONE,
    CLIENT_LOCK_SEND_LOCK,
    CLIENT_LOCK_SEND_LOOK, // read the contender's node
    CLIENT_LOCK_SEND_RENEW,
    CLIENT_LOCK_SEND_UNLOCK,
} client_lock_send_t;

typedef enum {
    CLIENT_LOCK_TELL_NONE,
    CLIENT_LOCK_TELL_GRANTED,
    CLIENT_LOCK_TELL_LOST,
    CLIENT_LOCK_TELL_REFUSED,
    CLIENT_LOCK_TELL_RENEWAL_FAILING,
    CLIENT_LOCK_TELL_RELEASED, // nothing of this object is left at the cluster
} client_lock_tell_t;

typedef struct {
    client_lock_phase_t phase;
    bool renews;
    bool wanted;   // an acquire waits for its end
    bool try_only; // it does not queue
    bool maybe;    // a lock request may have been carried out
    bool claims;   // LEAVING: find out the token first
    bool followed; // QUEUED: changes of the contender's node are told, nobody needs to look
    bool blind;    // its principal may lock and not read: it asks for the lock instead of looking
    int64_t lease_ns;
    int64_t wait_end_ns;
    int64_t lease_end_ns;         // HELD
    int64_t due_ns;               // the next request of this phase
    uint64_t token;               // HELD; LEAVING: 0: not known
    client_lock_send_t in_flight; // whose answer is waited for
    uint64_t serial;              // of that request
    int64_t sent_ns;              // when it was, or before
    uint32_t failures;            // in a row
    int code;                     // why: of the last thing told
} client_lock_state_t;

// What a request gave.
typedef struct {
    int code;
    bool uncertain;
    bool holding;   // LOOK
    uint64_t token; // LOCK
} client_lock_answer_t;

void client_lock_state_init (client_lock_state_t *self, bool renews);

// Want the lock until wait_end_ns; lease_ns is of its grant. Not while it is wanted or held.
void client_lock_state_acquire (client_lock_state_t *self, int64_t lease_ns, bool try_only,
                                int64_t wait_end_ns);

// Give up what is wanted or held.
client_lock_tell_t client_lock_state_release (client_lock_state_t *self, int64_t now_ns);

// The session is gone, and all it had at the cluster.
client_lock_tell_t client_lock_state_session_lost (client_lock_state_t *self, int64_t now_ns);

// The same after the lock has moved to another group. A request that is under way there may have
// taken the lock over under another session, so it is given up or asked for again, not forgotten.
client_lock_tell_t client_lock_state_former_session_lost (client_lock_state_t *self, int64_t now_ns);

// Whether client_lock_state_changed is called, from now on and for what was missed, when the
// contender's node changes. As long as it is not, the lock looks by itself.
void client_lock_state_follow (client_lock_state_t *self, int64_t now_ns, bool followed);

// The contender's node has changed: it holds now, or is gone. Ask at once.
void client_lock_state_changed (client_lock_state_t *self, int64_t now_ns);

client_lock_tell_t client_lock_state_answer (client_lock_state_t *self, int64_t now_ns,
                                             uint64_t serial, const client_lock_answer_t *answer);

// What time asks for: something to tell, a request to send (of self->serial), or neither.
client_lock_tell_t client_lock_state_next (client_lock_state_t *self, int64_t now_ns,
                                           client_lock_send_t *send);

// When to call client_lock_state_next; INT64_MAX: not before something happens.
int64_t client_lock_state_due (const client_lock_state_t *self);

static inline bool client_lock_state_is_held (const client_lock_state_t *self, int64_t now_ns)
{
    return self->phase == CLIENT_LOCK_HELD && now_ns < self->lease_end_ns;
}

#endif // CLIENT_LOCK_STATE_H
