// client_direct - a synchronous call that sends its request and receives its reply itself, while
// the I/O thread sleeps (docs/design/clients.md).
//
// The caller borrows the loop for one request over a working link, and for one final reply to it.
// It leaves everything else to the I/O thread, so it never runs a callback of the program.

#ifndef CLIENT_DIRECT_H
#define CLIENT_DIRECT_H

#include "dtkv/client/dt_client.h"

// The user of client_direct_done.
typedef struct {
    dt_callback_t *callback; // Runs on the submitting thread or on the I/O thread.
    void *user;
    // If set, the request ends its thread's batch, whose one other request has this user and the same
    // callback as above. The caller receives the two replies itself if they arrive together.
    const void *earlier;
    // While this is set, a write in a session that may have been executed is repeated past its timeout.
    _Atomic (bool) needs_outcome;
} client_direct_t;

// The callback that marks a request whose thread does nothing but wait for it. Submitting such a
// request may block for about 10 ms, and may complete it.
void client_direct_done (void *direct, const dt_result_t *result);

// The callback for a request that uses only `needs_outcome`. Submitting it does not block.
void client_outcome_done (void *direct, const dt_result_t *result);

// Hand on such a request, which was just written to `slot`. Releases the client's lock.
void client_direct_submit (dt_client_t *self, uint32_t slot);

#endif // CLIENT_DIRECT_H
