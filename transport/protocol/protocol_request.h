// protocol_request - the requests inside a body frame, read and written.
//
//     body-frame = [ frame-header ] 1*request
//     request    = [ id, operation, group, timeout-ms, body, options ? ]
//
// Reading allocates nothing and copies nothing: slices point into the frame. What comes out has
// been checked for form only; the meaning of operation and body is the store's business.

#ifndef PROTOCOL_REQUEST_H
#define PROTOCOL_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol.h"

typedef struct {
    uint64_t id;           // chosen by the client
    uint32_t operation;    // protocol_operation_t or one this version does not know
    uint32_t group;        // 0: the node's first group
    uint32_t timeout_ms;   // 1 .. PROTOCOL_TIMEOUT_MS_MAX after reading; 0 in writing: default
    msgpack_slice_t body;  // one array or nil, well formed; empty in writing: nil
    uint64_t client_id;    // from the frame's header; not written here
    uint64_t session_id;   // 0: none
    uint64_t session_seq;  // 0: not under a session
    uint64_t session_ack;  // lowest seq whose reply has not arrived; 0: none said
    uint64_t min_index;    // reads wait for it
    uint64_t want_changed; // The id of a tracked path that the reply reports on; 0: none.
    uint32_t read_mode;    // protocol_read_mode_t
    uint32_t max_age_ms;   // a stale read: how old its state may be; 0: any age
    bool want_digest;      // the reply carries the digest of the state
    bool want_stages;      // the reply says where the time went
    bool sessions_here;    // The sessions that it names are this group's, wherever its paths live.
    msgpack_slice_t trace; // at most PROTOCOL_TRACE_BYTES_MAX bytes; data NULL: none
    msgpack_slice_t label; // See protocol_label.h. It is read, but not written.
} protocol_request_t;

// The state of reading one frame.
typedef struct {
    msgpack_cursor_t cursor;
    uint64_t client_id;      // defaults of the frame's header
    uint64_t session_id;     //
    uint64_t session_ack;    //
    msgpack_slice_t refused; // what was refused last, for protocol_explain_request
    uint32_t refusals;       // of requests
    bool empty;              // no request was read yet
    bool failed;             // what is left of the frame cannot be read
    bool session_said;       // the header names a session, 0 perhaps
    bool strict;             // the header asks for strict checking of the frame's requests
    bool header_refused;     // with it each request: what it says of them is unknown
} protocol_frame_t;

// Start reading a frame of `bytes` bytes, which must outlive every request read from it. Reads the
// header if there is one; what is wrong with it is reported by protocol_frame_next.
void protocol_frame_init (protocol_frame_t *self, const void *data, size_t bytes);

// Read the next request, header defaults and default time limit filled in.
// 1: *request is set. 0: the frame is at its end.
// DT_ERR_MALFORMED: a request is refused; request->id is its id, 0 if that could not be read; the
// other fields are not to be used. Go on: the next call gives what comes behind it, or 0 if
// self->failed, since nobody knows then where it would begin. A frame with no request in it is
// refused, too.
//
// With strict checking, two more things are refused that are otherwise ignored: a key that is
// neither a number nor the name of an option, and a session-seq on a write that has no session.
int protocol_frame_next (protocol_frame_t *self, protocol_request_t *request);

// Append a frame's header; fields that are 0 are left out.
void protocol_header_write (dt_buffer_t *buffer, uint64_t client_id, uint64_t session_id,
                            uint64_t session_ack);

// Append the header of a frame that has no session and asks for strict checking.
void protocol_header_write_strict (dt_buffer_t *buffer, uint64_t client_id);

// Append a request. Options that are 0, false or NULL are left out, and the array of options with
// them if none is left. client_id is not written: it stands in the frame's header.
void protocol_request_write (dt_buffer_t *buffer, const protocol_request_t *request);

// The same in two halves, for a caller that packs the body between them (request->body is ignored;
// exactly one msgpack array or nil must be appended). Both get the same request.
void protocol_request_open (dt_buffer_t *buffer, const protocol_request_t *request);
void protocol_request_close (dt_buffer_t *buffer, const protocol_request_t *request);

#endif // PROTOCOL_REQUEST_H
