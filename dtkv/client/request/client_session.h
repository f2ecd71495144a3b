// client_session - the sessions that make a retried write happen exactly once.

#ifndef CLIENT_SESSION_H
#define CLIENT_SESSION_H

#include "dtkv/client/request/client_internal.h"

// Open, renew and give up the session as time goes by. Returns when to look again.
int64_t client_session_check_due (dt_client_t *self);

void client_session_init (client_session_t *self, dt_client_t *client, uint32_t group);
void client_sessions_deinit (dt_client_t *self);

// The session of writes to a group; NULL: it has none. `need` makes one; NULL: there are too many.
client_session_t *client_session_of (dt_client_t *self, uint32_t group);
client_session_t *client_session_need (dt_client_t *self, uint32_t group);

// Writes wait for it: have it opened.
void client_session_want (client_session_t *self);

// Tell a node that the sessions are not needed any more; nobody waits for its answer.
void client_sessions_say_goodbye (dt_client_t *self);

// True if the node can take the numbers of a frame now: they lie inside the window above the
// acknowledgement. Later attempts always may; so may the frame that the window waits for.
// While writes are sent in rounds, a frame also waits for the round of its first write.
bool client_session_admits (const client_session_t *self, const client_frame_t *frame);

// How many numbers there are from the acknowledgement on; at most session_bits of the client.
static inline uint64_t client_session_span (const client_session_t *self)
{
    return atomic_load_explicit (&self->sequence, memory_order_relaxed) -
           atomic_load_explicit (&self->ack, memory_order_relaxed);
}

// A write with this number is completed: moves the acknowledgement on.
void client_session_completed (client_session_t *self, uint64_t sequence);

// Remember why no node can be used, for dt_client_open; 0: one can.
void client_note (dt_client_t *self, int code, int reason, const char *format, ...)
    __attribute__ ((format (printf, 4, 5)));

// The same for a node's refusal to open a session.
void client_note_no_session (dt_client_t *self, int code, const dt_result_t *result);

// A node says that it does not know the session `session_id`.
void client_session_lost (client_session_t *self, uint64_t session_id);

#endif // CLIENT_SESSION_H
