// console_frame - the messages of the simple ZeroMQ interface (docs/reference/ZEROMQ.md), as requests and
// answers of HTTP. Pure.
//
//     {"method": "PUT", "path": "keys/app/db", "options": {...}, "headers": {...}, "token": ..., "body": ...}
//     {"status": 201, "headers": {...}, "body": ...}
//
// A body is read apart from the rest, because its sender must first be known and charged for it.

#ifndef CONSOLE_FRAME_H
#define CONSOLE_FRAME_H

#include "dtkv/service/service_json.h"
#include "transport/http/http_request.h"
#include "transport/protocol/msgpack_cursor.h"

enum { CONSOLE_FRAME_HEAD_BYTES_MAX = 64 * 1024 }; // Of a request without its body.

typedef struct {
    bool is_msgpack;      // Otherwise JSON. The reply is the same.
    bool is_nested;       // The body is not a string.
    msgpack_slice_t body; // As it is in the frame; empty if there is none.
} console_frame_t;

// Read all but the body into a zeroed request, whose reader the caller frees in either case. *self points
// into `frame`, and is good for console_frame_write even after a failure.
bool console_frame_read (console_frame_t *self, msgpack_slice_t frame, http_request_t *request,
                         service_problem_t *problem);

// The most memory that console_frame_read_body takes.
size_t console_frame_cost (const console_frame_t *self);

// Fill request->body. Returns NULL, or in static words what is wrong.
const char *console_frame_read_body (const console_frame_t *self, http_request_t *request);

// Append the reply.
void console_frame_write (const console_frame_t *self, const http_answer_t *answer,
                          dt_buffer_t *out);

// If a frame is in the native protocol, append a refusal in that protocol and return true.
bool console_frame_refuse_native (msgpack_slice_t frame, dt_buffer_t *out);

#endif // CONSOLE_FRAME_H
