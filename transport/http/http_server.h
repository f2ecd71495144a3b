// http_server - HTTP by libmicrohttpd: its threads, its limits, and requests that come whole.
//
// What a request means is its handler's business. Paths and parameters are given as they were sent,
// percent signs included (http_path.h reads them): a slash in a name must not look like one between
// names.
//
// Answers that clients have not read may take 64 MiB together. Beyond that, a long answer to a GET is
// replaced by status 503, and a stream ends instead of sending a long piece.

#ifndef HTTP_SERVER_H
#define HTTP_SERVER_H

#include <stdbool.h>

#include "base/dt_buffer.h"
#include "base/dt_env.h"
#include "transport/http/http_tls.h"

typedef struct http_server http_server_t;

typedef struct {
    const char *method; // "GET"
    const char *target; // the path, without host and parameters: "/v1/keys/a%2Fb"
    dt_buffer_t body;   // empty: there was none
    int refused;      // 413: the body was too long; 503: there were too many at the same time; then
                      // only some of it is there. 0: it is whole
    void *connection; // for the calls below
    // What is wrong with a header line, or NULL. Such a line may have been a condition, so a handler
    // that writes must refuse the request. The connection is closed after the answer.
    const char *malformed;
    size_t answer_bytes;         // The server's own: what the answer counts towards its limit.
    const http_server_t *server; // The server's own.
} http_request_t;

// Whether the client has closed its connection, or the server is stopping. A handler that waits must ask
// this from time to time.
bool http_request_is_abandoned (const http_request_t *self);

// Whether an answer of this size is within the limit on unread answers now. The server never replaces the
// answer to a write, so a handler that can undo its write should ask.
bool http_request_has_space (const http_request_t *self, size_t bytes);

// The value of a header's first line; NULL: it was not sent.
const char *http_request_header (const http_request_t *self, const char *name);

// Whether the address has a parameter, `name` or `name=value`; *value is "" without one.
bool http_request_parameter (const http_request_t *self, const char *name, const char **value);

// Append the values of all lines of a header as one text, joined by commas and ended by a NUL
// [RFC 9110 5.3]. Returns that text; NULL: the header was not sent. `list` must be empty.
const char *http_request_header_list (const http_request_t *self, const char *name,
                                      dt_buffer_t *list);

// Append the value of each occurrence of a parameter, each ended by a NUL.
void http_request_parameter_values (const http_request_t *self, const char *name,
                                    dt_buffer_t *values);

// The first parameter that is not among these names, which end with NULL; NULL: there is none.
const char *http_request_foreign (const http_request_t *self, const char *const *names);

// Append the next piece of an answer that goes on until somebody ends it; wait for it no longer than
// so many ms, it may be empty then. False: that was the last one.
typedef bool (http_stream_fn) (void *argument, uint32_t wait_ms, dt_buffer_t *piece);

typedef struct {
    int status;          // 200 ...
    const char *type;    // of the body; NULL: there is none
    dt_buffer_t headers; // further ones, by http_answer_header
    dt_buffer_t body;
    http_stream_fn *stream;              // what follows the body; NULL: nothing
    void (*stream_end) (void *argument); // runs once, after the last piece was asked for
    void *stream_argument;
} http_answer_t;

// Add a header. What is no printable ASCII in the value is left out: it could begin another one.
void http_answer_header (http_answer_t *self, const char *name, const char *value);

// Answer a request, also one for the head alone (HEAD), of which the server leaves the body out.
typedef void (http_handler_fn) (void *argument, const http_request_t *request,
                                http_answer_t *answer);

typedef struct {
    const char *what;         // in log lines
    const char *endpoint;     // as tcp_listen takes it
    bool patient;             // handlers may wait: each connection has a thread. Otherwise they run
                              // one after the other, on one
    unsigned connections_max; // more wait outside; with `patient` they are closed at once
    unsigned silence_s;       // a connection on which nothing moves is closed
    size_t head_bytes_max;    // of a request, its address included
    size_t body_bytes_max;    // of a request; of all together 16 times as many
    http_handler_fn *handler;
    void *argument;
    http_tls_t *tls; // Borrowed. With it, the server speaks only HTTPS; NULL: only HTTP.
} http_options_t;

// Listen and answer. Errors of tcp_listen, logged. env and options->argument are borrowed.
int http_server_start (http_server_t **self_p, const http_options_t *options, const dt_env_t *env);

// Where it is reached: "127.0.0.1:9333".
const char *http_server_address (const http_server_t *self);

// End all connections, and wait for the handlers that run. Accepts NULL.
void http_server_stop (http_server_t **self_p);

#endif // HTTP_SERVER_H
