// http_server - HTTP/1.1 on one event loop, with every connection and buffer counted.
//
// A handler gets a request as soon as its head has arrived, and decides whether the body is read. It holds
// the request until it has answered, or has ended its stream, even if the client has left.
//
// A connection is a *stranger* until a handler counts it for a principal. Strangers have a bounded part of
// the port, and the oldest are closed to make space for new ones.

#ifndef HTTP_SERVER_H
#define HTTP_SERVER_H

#include "transport/http/http_loop.h"
#include "transport/http/http_request.h"
#include "transport/tcp/tcp_tls.h"

typedef struct http_server http_server_t;

// It runs on the loop's thread, so whatever it waits for, all connections wait for.
typedef void (http_handler_fn) (void *argument, http_request_t *request);

// What the pointers point to is borrowed.
typedef struct {
    const char *what;            // In log lines.
    client_accounts_t *accounts; // It has the sizes of the pools.
    unsigned strangers_min;      // Strangers may have half of the unused connections, or so many.
    unsigned silence_s;          // A connection on which nothing moves is closed.
    unsigned idle_s;             // The same between two requests of a known caller. 0: `silence_s`.
    // Write the body of a refusal that no handler makes. It has the status. NULL: the body is the text.
    void (*explain) (http_answer_t *answer, const char *text);
    size_t head_bytes_max; // Of a request, its address included.
    size_t body_bytes_max;
    http_handler_fn *handler;
    void *argument;
} http_options_t;

// DT_ERR_INVALID, logged: no file descriptor is left. env is borrowed.
int http_server_new (http_server_t **self_p, const http_options_t *options, const dt_env_t *env);

// After http_loop_start, on another thread. With `tls`, which is borrowed, the server speaks only HTTPS.
// Errors of tcp_listen are logged, and it may then be called again.
int http_server_listen (http_server_t *self, const char *endpoint, tcp_tls_t *tls);

// The server owns it.
http_loop_t *http_server_loop (const http_server_t *self);

// Where it is reached: "127.0.0.1:9333".
const char *http_server_address (const http_server_t *self);

// Abandon all requests, wait until their handlers have let go of them, and end the loop's thread.
void http_server_stop (http_server_t *self);

// After http_server_stop. Accepts NULL.
void http_server_destroy (http_server_t **self_p);

// What brings requests and takes their answers: a connection of this server, or another kind of socket.
typedef struct http_carrier {
    bool (*admit) (http_request_t *request, bool stretches);
    void (*read_body) (http_request_t *request);
    void (*answer) (http_request_t *request, http_answer_t *answer);
    bool has_streams; // Only the server's connections do.
} http_carrier_t;

// Where carriers get the memory for bodies.
http_line_t *http_server_bodies (http_server_t *self);

// --- for handlers, on the loop's thread; none of these calls on_event before it returns ----------

// Count the connection for request->owner. False: that is over its share. With `stretches`, it may be a
// little over (http_share_stretches), and is then closed after the answer.
static inline bool http_request_admit (http_request_t *self, bool stretches)
{
    return self->carrier->admit (self, stretches);
}

// Read the body, when its owner has the memory for it. HTTP_BODY follows.
static inline void http_request_read_body (http_request_t *self)
{
    self->carrier->read_body (self);
}

// Send an answer, and free what it holds. Unless it is a stream, the request must not be used any more.
// A long answer to a GET is replaced by status 503 if it is over its owner's share.
static inline void http_request_answer (http_request_t *self, http_answer_t *answer)
{
    self->carrier->answer (self, answer);
}

// Add to a stream. False: the socket has not taken all of it, and HTTP_DRAINED or HTTP_GONE follows.
bool http_request_write (http_request_t *self, const dt_buffer_t *piece);

// End a stream. The request must not be used any more.
void http_request_end (http_request_t *self);

#endif // HTTP_SERVER_H
