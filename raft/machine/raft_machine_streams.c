// raft_machine_streams - between a machine's streams and the clients that opened them.

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/machine/raft_machine_client.h"
#include "raft/machine/raft_machine_internal.h"

enum { NAME_TAIL = RAFT_MACHINE_CLIENT_TAIL };

typedef struct {
    size_t bytes;
    uint8_t data[TRANSPORT_ROUTE_BYTES_MAX + NAME_TAIL];
} s_client_name_t;

static void s_name_client (s_client_name_t *name, const net_client_t *client)
{
    memcpy (name->data, client->route.data, client->route.bytes);
    name->data[client->route.bytes] = client->route.door;
    name->data[client->route.bytes + 1] = client->route.envelope_bytes;
    name->data[client->route.bytes + 2] = client->delimiter;
    name->bytes = (size_t) client->route.bytes + NAME_TAIL;
}

static void s_send_of_stream (void *context, const uint8_t *name, size_t name_bytes,
                              uint64_t request_id, int code, uint64_t index, const uint8_t *body,
                              size_t bytes)
{
    raft_machine_host_t *self = context;
    dt_assert (name_bytes >= NAME_TAIL);
    net_client_t client = {.delimiter = name[name_bytes - 1]};
    client.route.door = name[name_bytes - NAME_TAIL];
    client.route.envelope_bytes = name[name_bytes - NAME_TAIL + 1];
    client.route.bytes = (uint8_t) (name_bytes - NAME_TAIL);
    memcpy (client.route.data, name, name_bytes - NAME_TAIL);
    net_replies_t *replies =
        raft_machine_replies_to (self, self->nets[client.route.door / TRANSPORT_DOORS_MAX]);
    // Not counted as a reply: the request was answered when the stream was opened.
    dt_buffer_t *frame = net_replies_frame (replies, &client);
    size_t before = frame->bytes;
    protocol_reply_write_plain (frame, request_id, (uint32_t) (code < 0 ? -code : code), index,
                                body, bytes);
    replies->bytes += frame->bytes - before;
}

static uint64_t s_now_ms (const raft_machine_host_t *self)
{
    return (uint64_t) (self->env->now_ns (self->env) / 1000000);
}

// A client's name contains its socket number. Record which net actor owns that socket.
static void s_note_net (raft_machine_host_t *self, uint8_t socket_number, actor_t *net)
{
    size_t number = socket_number / TRANSPORT_DOORS_MAX;
    if (number >= self->nets_count) {
        self->nets = dt_realloc (self->nets, (number + 1) * sizeof *self->nets);
        memset (&self->nets[self->nets_count], 0,
                (number + 1 - self->nets_count) * sizeof *self->nets);
        self->nets_count = number + 1;
    }
    self->nets[number] = net;
}

int raft_machine_stream_request (raft_machine_host_t *self, const net_requests_t *requests,
                                 const net_request_t *request)
{
    s_client_name_t name;
    const net_client_t *client = &requests->clients[request->client];
    s_name_client (&name, client);
    s_note_net (self, client->route.door, requests->net);
    return self->machine->ops->stream_request (self->machine, name.data, name.bytes, request->id,
                                               request->operation, request->body,
                                               request->body_bytes, s_now_ms (self), &self->body);
}

// Behind the replies, which are on their way already.
void raft_machine_push (raft_machine_host_t *self)
{
    uint64_t deadline_ms = UINT64_MAX;
    if (self->machine->ops->stream_push) {
        self->push_more = self->machine->ops->stream_push (self->machine, s_now_ms (self),
                                                           s_send_of_stream, self, &deadline_ms);
        raft_machine_send_replies (self);
    }
    self->push_at_ns =
        deadline_ms == UINT64_MAX ? FIBER_FOREVER : (int64_t) deadline_ms * INT64_C (1000000);
}

void raft_machine_tell_led (raft_machine_host_t *self, bool led)
{
    if (self->machine->ops->stream_led) {
        self->machine->ops->stream_led (self->machine, led);
    }
}

void raft_machine_end_streams (raft_machine_host_t *self)
{
    if (self->machine->ops->stream_end) {
        self->machine->ops->stream_end (self->machine, DT_ERR_STOPPING, s_send_of_stream, self);
        raft_machine_send_replies (self);
    }
}
