#include "dtkv/cli/bench/dtbench_link.h"

#include <errno.h>
#include <stdlib.h>
#include <zmq.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/cli/bench/dtbench_dealers.h"
#include "dtkv/client/dt_client.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

enum {
    GRACE_MS = 1000, // The node's own TIMEOUT reply gets this long to arrive.
    SESSION_TTL_MS = 600000,
    FIRST_ERROR_CODE = 64,
};

void dtbench_link_init (dtbench_link_t *self, void *context, const dtbench_options_t *options,
                        const char *key)
{
    *self = (dtbench_link_t){
        .dealer = dtbench_dealer_new (context, options->endpoint, key),
        .group = options->group,
        .timeout_ms = options->timeout_ms,
    };
}

void dtbench_link_deinit (dtbench_link_t *self)
{
    zmq_close (self->dealer);
    dt_buffer_deinit (&self->body);
    dt_buffer_deinit (&self->frame);
    dt_buffer_deinit (&self->reply);
}

void dtbench_link_queue (dtbench_link_t *self, uint32_t operation)
{
    const protocol_request_t request = {
        .id = ++self->last_id,
        .operation = operation,
        .group = self->group,
        .timeout_ms = self->timeout_ms,
        .body = {self->body.data, self->body.bytes},
        .session_id = self->session_id,
        .session_seq = self->session_seq,
        .session_ack = self->session_seq,
    };
    protocol_request_write (&self->frame, &request);
    dt_buffer_clear (&self->body);
    self->session_id = self->session_seq = 0;
}

static void s_flush (dtbench_link_t *self)
{
    while (self->frame.bytes > 0 &&
           zmq_send (self->dealer, self->frame.data, self->frame.bytes, 0) < 0) {
        dt_assert (zmq_errno () == EINTR); // The socket's queue has no limit.
    }
    dt_buffer_clear (&self->frame);
}

static bool s_receive (const dtbench_link_t *self, zmq_msg_t *message)
{
    const int timeout_ms = (int) self->timeout_ms + GRACE_MS;
    zmq_setsockopt (self->dealer, ZMQ_RCVTIMEO, &timeout_ms, sizeof timeout_ms);
    while (zmq_msg_recv (message, self->dealer, 0) < 0) {
        if (zmq_errno () != EINTR) {
            return false;
        }
    }
    return true;
}

bool dtbench_link_await (dtbench_link_t *self, dtbench_link_reply_fn *fn, void *argument)
{
    s_flush (self);
    const uint64_t first_id = self->awaited_id + 1;
    uint64_t left = self->last_id - self->awaited_id;
    bool *answered = dt_zalloc (left + 1, sizeof *answered);
    self->awaited_id = self->last_id;
    zmq_msg_t message;
    zmq_msg_init (&message);
    int rc = 0;
    while (left > 0 && rc == 0 && s_receive (self, &message)) {
        msgpack_cursor_t cursor;
        msgpack_cursor_init (&cursor, zmq_msg_data (&message), zmq_msg_size (&message));
        for (protocol_reply_t reply; (rc = protocol_reply_next (&cursor, &reply)) == 1;) {
            // Further replies to a request are the pushes of a watch stream.
            if (reply.id >= first_id && reply.id <= self->last_id &&
                !answered[reply.id - first_id]) {
                answered[reply.id - first_id] = true;
                left--;
                if (fn) {
                    fn (argument, &reply);
                }
            }
        }
    }
    zmq_msg_close (&message);
    free (answered);
    return left == 0;
}

typedef struct {
    dtbench_link_t *link;
    uint32_t code;
} s_call_t;

static void s_keep_reply (void *argument, const protocol_reply_t *reply)
{
    s_call_t *call = argument;
    if (reply->id == call->link->last_id) {
        call->code = reply->code;
        dt_buffer_append (&call->link->reply, reply->body.data, reply->body.bytes);
    }
}

uint32_t dtbench_link_call (dtbench_link_t *self, uint32_t operation, msgpack_cursor_t *body)
{
    s_call_t call = {self, -DT_ERR_TIMEOUT};
    dt_buffer_clear (&self->reply);
    dtbench_link_queue (self, operation);
    (void) dtbench_link_await (self, s_keep_reply, &call); // The code says if there was no reply.
    if (body) {
        msgpack_cursor_init (body, self->reply.data, self->reply.bytes);
    }
    return call.code;
}

uint32_t dtbench_link_open_session (dtbench_link_t *self, uint64_t *id)
{
    msgpack_write_array (&self->body, 1);
    msgpack_write_uint (&self->body, SESSION_TTL_MS);
    msgpack_cursor_t body;
    const uint32_t code = dtbench_link_call (self, PROTOCOL_SESSION_OPEN, &body);
    if (code == 0) {
        (void) msgpack_cursor_array (&body);
        *id = msgpack_cursor_uint (&body);
    }
    return code;
}

uint32_t dtbench_link_open_stream (dtbench_link_t *self, uint64_t *id)
{
    msgpack_cursor_t body;
    const uint32_t code = dtbench_link_call (self, PROTOCOL_WATCH_OPEN, &body);
    if (code == 0) {
        (void) msgpack_cursor_array (&body);
        (void) msgpack_cursor_uint (&body);
        *id = msgpack_cursor_uint (&body);
    }
    return code;
}

void dtbench_link_close_session (dtbench_link_t *self, uint64_t id)
{
    msgpack_write_array (&self->body, 1);
    msgpack_write_uint (&self->body, id);
    dtbench_link_queue (self, PROTOCOL_SESSION_CLOSE);
}

void dtbench_link_close_stream (dtbench_link_t *self, uint64_t id)
{
    msgpack_write_array (&self->body, 2);
    msgpack_write_uint (&self->body, id);
    msgpack_write_nil (&self->body);
    dtbench_link_queue (self, PROTOCOL_WATCH_REMOVE);
}

const char *dtbench_code_name (uint32_t code)
{
    return code < FIRST_ERROR_CODE ? dt_code_name ((int) code) : dt_error_name (-(int) code);
}
