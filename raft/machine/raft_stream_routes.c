#include "raft/machine/raft_stream_routes.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

enum { NAME_TAIL = RAFT_MACHINE_CLIENT_TAIL };

void raft_stream_routes_deinit (raft_stream_routes_t *self)
{
    free (self->nets);
    *self = (raft_stream_routes_t){0};
}

void raft_stream_routes_name (raft_stream_routes_t *self, const net_requests_t *requests,
                              const net_request_t *request, raft_client_name_t *name)
{
    const net_client_t *client = &requests->clients[request->client];
    memcpy (name->data, &client->who, sizeof client->who);
    memcpy (name->data + sizeof client->who, client->route.data, client->route.bytes);
    uint8_t *tail = name->data + sizeof client->who + client->route.bytes;
    tail[0] = client->route.door;
    tail[1] = client->route.envelope_bytes;
    tail[2] = client->delimiter;
    name->bytes = sizeof client->who + client->route.bytes + NAME_TAIL;

    const size_t number = client->route.door / TRANSPORT_DOORS_MAX;
    if (number >= self->count) {
        self->nets = dt_realloc (self->nets, (number + 1) * sizeof (actor_t *));
        memset (&self->nets[self->count], 0, (number + 1 - self->count) * sizeof (actor_t *));
        self->count = number + 1;
    }
    self->nets[number] = requests->net;
}

actor_t *raft_stream_routes_find (const raft_stream_routes_t *self, const uint8_t *name,
                                  size_t name_bytes, net_client_t *client)
{
    dt_assert (name_bytes >= sizeof client->who + NAME_TAIL);
    *client = (net_client_t){.delimiter = name[name_bytes - 1]};
    client->route.door = name[name_bytes - NAME_TAIL];
    client->route.envelope_bytes = name[name_bytes - NAME_TAIL + 1];
    client->route.bytes = (uint8_t) (name_bytes - sizeof client->who - NAME_TAIL);
    memcpy (&client->who, name, sizeof client->who);
    memcpy (client->route.data, name + sizeof client->who, client->route.bytes);
    return self->nets[client->route.door / TRANSPORT_DOORS_MAX];
}

void raft_stream_add_push (net_replies_t *replies, const net_client_t *client, uint64_t request_id,
                           const net_answer_t *push)
{
    dt_buffer_t *frame = net_replies_frame (replies, client);
    const size_t before = frame->bytes;
    protocol_reply_write_plain (frame, request_id,
                                (uint32_t) (push->code < 0 ? -push->code : push->code), push->index,
                                push->body, push->body_bytes);
    replies->bytes += frame->bytes - before;
}
