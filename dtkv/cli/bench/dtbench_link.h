// dtbench_link - one connection without the client library, used by one thread that waits for replies.

#ifndef DTBENCH_LINK_H
#define DTBENCH_LINK_H

#include "dtkv/cli/bench/dtbench_options.h"
#include "transport/protocol/protocol_reply.h"

typedef struct {
    void *dealer;         // Owned.
    uint32_t group;       // The group of all requests.
    uint32_t timeout_ms;  // The timeout of all requests.
    uint64_t last_id;     // The id of the last request.
    uint64_t awaited_id;  // The requests up to this id have been answered.
    uint64_t session_id;  // If not 0, the next request is sent under this session,
    uint64_t session_seq; // with this number. It acknowledges all earlier ones.
    dt_buffer_t body;     // The caller writes the body of the next request here. Empty means nil.
    dt_buffer_t frame;    // The requests that have not been sent yet.
    dt_buffer_t reply;    // The body of the last reply.
} dtbench_link_t;

typedef void (dtbench_link_reply_fn) (void *argument, const protocol_reply_t *reply);

// Connect with the client key in the file `key`, which may be NULL. Ends the program on failure.
void dtbench_link_init (dtbench_link_t *self, void *context, const dtbench_options_t *options,
                        const char *key);
void dtbench_link_deinit (dtbench_link_t *self);

// Queue a request with self->body, which is then cleared.
void dtbench_link_queue (dtbench_link_t *self, uint32_t operation);

// Send the queued requests, and wait for the first reply to each. `fn` may be NULL. Returns false if
// the node stays silent for longer than the timeout, or sends something that is not a reply.
bool dtbench_link_await (dtbench_link_t *self, dtbench_link_reply_fn *fn, void *argument);

// Send one request and return the code of its reply, or that of TIMEOUT if there is none. If `body`
// is not NULL, it reads the reply's body until the next call.
uint32_t dtbench_link_call (dtbench_link_t *self, uint32_t operation, msgpack_cursor_t *body);

// Open a session or a watch stream. Returns the code of the reply, and sets *id if that is 0.
uint32_t dtbench_link_open_session (dtbench_link_t *self, uint64_t *id);
uint32_t dtbench_link_open_stream (dtbench_link_t *self, uint64_t *id);

// Queue the request that closes one.
void dtbench_link_close_session (dtbench_link_t *self, uint64_t id);
void dtbench_link_close_stream (dtbench_link_t *self, uint64_t id);

// The name of a code as it appears in a reply.
const char *dtbench_code_name (uint32_t code);

#endif // DTBENCH_LINK_H
