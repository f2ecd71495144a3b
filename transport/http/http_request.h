// http_request - a request and its answer, as a handler sees them.
//
// Paths and parameters are given as they were sent, percent signs included: a slash in a name must not
// look like one between names. Any thread that works for the request may call these functions.

#ifndef HTTP_REQUEST_H
#define HTTP_REQUEST_H

#include "transport/http/http_reader.h"
#include "transport/http/http_share.h"
#include "transport/transport_port.h"

enum {
    // A head and body of this size, and so much of an answer, are part of the cost of a connection.
    HTTP_FREE_BYTES = 4096,
    HTTP_SHORT_ANSWER_BYTES = 64 * 1024, // Such an answer is never replaced for lack of memory.
};

typedef enum {
    HTTP_BODY,    // After http_request_read_body: the body is complete, or `refused` is set.
    HTTP_GONE,    // The request has been abandoned. This may come more than once.
    HTTP_DRAINED, // Everything that was written to a stream has been sent.
} http_event_t;

typedef struct {
    const struct http_carrier *carrier;
    const char *method; // "GET"
    const char *target; // The path, without host and parameters: "/v1/keys/a%2Fb".
    char peer[46];      // The caller's IP address; empty if it is not known.
    dt_buffer_t body;
    int refused; // 413: the body is too long; 503: there is no memory for it; 400: it is broken.
    // What is wrong with a header or a chunk, or NULL. A header may have been a condition, so a handler
    // that writes must refuse the request. The connection is closed after the answer.
    const char *malformed;
    http_owner_t owner; // Who pays for the body and the answer. The handler sets its account.
    uint64_t who;       // The number of the caller's client key. The handler sets it too.
    void (*on_event) (void *user, http_event_t event); // Set by a handler that answers later.
    void *user;
    bool is_doomed;           // No answer is of any use: the socket is closed, or the server stops.
    atomic_bool is_abandoned; // That, or the client has ended its side of the connection.
    transport_presence_t presence; // Of a carrier that gets no event when its client leaves.
    http_reader_t reader;
} http_request_t;

static inline bool http_request_is_abandoned (const http_request_t *self)
{
    return atomic_load (&self->is_abandoned) || transport_presence_is_gone (&self->presence);
}

// Whether an answer of this size is within the caller's share now. The server never replaces the answer
// to a write, so a handler that can undo its write should ask.
bool http_request_has_space (const http_request_t *self, size_t bytes);

// The value of a header's first line; NULL: it was not sent.
const char *http_request_header (const http_request_t *self, const char *name);

// Whether the address has a parameter, `name` or `name=value`; *value is "" without one.
bool http_request_parameter (const http_request_t *self, const char *name, const char **value);

// Whether the address has `name=` without a value, as opposed to a bare `name`.
bool http_request_is_empty (const http_request_t *self, const char *name);

// Append the values of all lines of a header as one text, joined by commas and ended by a NUL
// [RFC 9110 5.3]. Returns that text; NULL: the header was not sent. `list` must be empty.
const char *http_request_header_list (const http_request_t *self, const char *name,
                                      dt_buffer_t *list);

// Append the value of each occurrence of a parameter, each ended by a NUL.
void http_request_parameter_values (const http_request_t *self, const char *name,
                                    dt_buffer_t *values);

// The first parameter that is not among these names, which end with NULL; NULL: there is none.
const char *http_request_foreign (const http_request_t *self, const char *const *names);

// Remove the parameters that have these names. False: there were none. No other thread may use the
// request meanwhile.
bool http_request_drop (http_request_t *self, const char *const *names);

typedef struct {
    int status;          // 200 ...
    const char *type;    // Of the body; NULL: there is none.
    dt_buffer_t headers; // Further lines, from http_answer_header.
    dt_buffer_t body;
    bool is_document; // The names in its JSON are the user's.
    bool is_stream;   // The body continues with http_request_write.
    bool closes;      // The connection ends after this answer.
} http_answer_t;

// Add a header. Characters other than printable ASCII are left out, since they could begin another one.
void http_answer_header (http_answer_t *self, const char *name, const char *value);

// Free the buffers, and set everything to zero.
void http_answer_deinit (http_answer_t *self);

// Append the status line and the headers, with the empty line.
void http_answer_write_head (const http_answer_t *self, const http_reader_t *request,
                             int64_t wall_ms, dt_buffer_t *out);

#endif // HTTP_REQUEST_H
