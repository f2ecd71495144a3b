// client_sync - waiting for the callback of an asynchronous call.

#ifndef CLIENT_SYNC_H
#define CLIENT_SYNC_H

#include <stdatomic.h>

#include "base/dt_pause_posix.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/client/request/client_direct.h"

// On the stack of the caller.
typedef struct {
    _Atomic (uint32_t) done;
    int code;
    dt_pausable_t *fiber;   // That waits in the place of the thread, or NULL.
    bool has_paused;        // It has paused for this reply.
    dt_result_t **result_p; // NULL: only the code is asked for
} client_waiter_t;

// Before the submission; DT_INVALID: this thread may not wait.
int client_waiter_init (client_waiter_t *self, dt_client_t *client, dt_result_t **result_p);
// The callback, with the waiter as its user.
void client_waiter_done (void *user, const dt_result_t *result);
// Wait, with what the submission returned; the result's code.
int client_waiter_wait (client_waiter_t *self, int submitted);

// The body of a synchronous call: `call` is the asynchronous one, up to its options.
#define WAIT_FOR(self, result_p, call, ...)                                                        \
    client_waiter_t waiter;                                                                        \
    client_direct_t direct = {.callback = client_waiter_done, .user = &waiter};                    \
    int rc = client_waiter_init (&waiter, self, result_p);                                         \
    return rc ? rc                                                                                 \
              : client_waiter_wait (&waiter,                                                       \
                                    call (self, __VA_ARGS__, client_direct_done, &direct))

// Like dt_client_status, but a node that does not host the group redirects the request.
int client_group_status (dt_client_t *self, const dt_call_options_t *options,
                         dt_result_t **result_p);

// The result and all it points to, in one allocation.
dt_result_t *client_result_copy (const dt_result_t *result);

// End a call that has made several requests. It consumes *last_p, which the caller gets only if it
// is the failure `code`. Both pointers may be NULL. Returns `code`.
int client_return_failure (int code, dt_result_t **last_p, dt_result_t **result_p);

// The same, but the caller also gets *last_p after a success.
int client_return_result (int code, dt_result_t **last_p, dt_result_t **result_p);

#endif // CLIENT_SYNC_H
