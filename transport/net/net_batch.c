#include "transport/net/net_batch.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "transport/protocol/protocol_operation.h"

enum { START = 16 }; // room a batch begins with

static void s_free_requests (actor_message_t *message)
{
    net_requests_free (message);
}

void net_batch_deinit (net_batch_t *self)
{
    if (self->requests) {
        net_requests_free (self->requests);
    }
    dt_buffer_deinit (&self->copied);
    *self = (net_batch_t){0};
}

static void s_open (net_batch_t *self, const net_batch_place_t *place,
                    const protocol_request_t *request)
{
    net_requests_t *requests = dt_zalloc (1, sizeof *requests);
    requests->message.type = place->kind;
    requests->message.free_fn = s_free_requests;
    requests->read_mode = (uint8_t) request->read_mode;
    requests->age_ms_max = request->max_age_ms;
    requests->group_id = place->group_id;
    requests->blob = place->frame ? dt_blob_ref (place->frame) : NULL;
    self->requests = requests;
    self->capacity = 0;
    self->clients_capacity = 0;
    self->timeout_ms = request->timeout_ms;
    self->bytes = 0;
}

bool net_batch_fits (const net_batch_t *self, const protocol_request_t *request,
                     const dt_blob_t *frame)
{
    const net_requests_t *requests = self->requests;
    return !requests ||
           (requests->blob == frame && requests->count < NET_REQUESTS_MAX &&
            self->bytes + request->body.bytes <= NET_REQUESTS_BYTES_MAX &&
            self->timeout_ms == request->timeout_ms && requests->read_mode == request->read_mode &&
            requests->age_ms_max == request->max_age_ms && requests->message.type != NET_ADMIN);
}

static inline uint32_t s_word (const net_terms_t *terms)
{
    uint32_t word;
    _Static_assert(sizeof word == sizeof *terms, "the terms are compared as one word");
    memcpy (&word, terms, sizeof word);
    return word;
}

static uint32_t s_client_of (net_batch_t *self, const net_client_t *client)
{
    net_requests_t *requests = self->requests;
    uint32_t count = requests->clients_count;
    if (count > 0) {
        const net_client_t *last = &requests->clients[count - 1];
        if (last->delimiter == client->delimiter && last->owner == client->owner &&
            s_word (&last->terms) == s_word (&client->terms) &&
            last->presence.cell == client->presence.cell &&
            transport_route_equal (&last->route, &client->route)) {
            return count - 1;
        }
    }
    if (count == self->clients_capacity) {
        self->clients_capacity = count ? count * 2 : 1;
        requests->clients =
            dt_realloc (requests->clients, self->clients_capacity * sizeof *requests->clients);
    }
    requests->clients[count].delimiter = client->delimiter;
    requests->clients[count].who = client->who;
    requests->clients[count].terms = client->terms;
    requests->clients[count].owner = client->owner;
    requests->clients[count].presence = client->presence;
    transport_route_copy (&requests->clients[count].route, &client->route);
    requests->clients_count++;
    return count;
}

static void s_put_bytes (net_batch_t *self, net_request_t *item, const protocol_request_t *request)
{
    net_requests_t *requests = self->requests;
    item->body_bytes = (uint32_t) request->body.bytes;
    item->trace_bytes = (uint8_t) request->trace.bytes;
    if (requests->blob) {
        item->body = request->body.data;
        item->trace_at = request->trace.data
                             ? (uint32_t) (request->trace.data - dt_blob_data (requests->blob))
                             : 0;
    } else {
        item->body = (const uint8_t *) (uintptr_t) self->copied.bytes;
        dt_buffer_append (&self->copied, request->body.data, request->body.bytes);
        item->trace_at = (uint32_t) self->copied.bytes;
        dt_buffer_append (&self->copied, request->trace.data, request->trace.bytes);
    }
    self->bytes += request->body.bytes;
}

void net_batch_add (net_batch_t *self, const net_batch_place_t *place, const net_client_t *client,
                    const protocol_request_t *request)
{
    if (!self->requests) {
        s_open (self, place, request);
    }
    net_requests_t *requests = self->requests;
    if (requests->count == self->capacity) {
        self->capacity = self->capacity ? self->capacity * 4 : START;
        requests->items = dt_realloc (requests->items, self->capacity * sizeof *requests->items);
    }
    net_request_t *item = &requests->items[requests->count++];
    item->id = request->id;
    item->proven = client->who != 0;
    // 1 is the local administrator, whom a client cannot just say to be.
    item->principal = item->proven ? client->who : request->client_id != 1 ? request->client_id : 0;
    item->client_id = request->client_id ? request->client_id : 1;
    item->session_id = request->session_id;
    item->session_seq = request->session_seq;
    item->session_ack = request->session_ack;
    item->min_index = request->min_index;
    item->tracked_id = request->want_changed;
    item->operation = (uint16_t) request->operation;
    item->read_mode = (uint8_t) request->read_mode;
    item->want_digest = request->want_digest;
    item->want_stages = request->want_stages;
    item->names_sessions = (request->sessions_here && place->kind == NET_WRITE) ||
                           request->operation == PROTOCOL_SESSION_CLOSE ||
                           request->operation == PROTOCOL_SESSION_GET ||
                           request->operation == PROTOCOL_SESSION_NODES;
    item->weight = (net_weight_t){0};
    item->client = s_client_of (self, client);
    s_put_bytes (self, item, request);
    if (request->min_index > requests->min_index) {
        requests->min_index = request->min_index;
    }
}

static void s_use_copied_bodies (net_batch_t *self)
{
    net_requests_t *requests = self->requests;
    size_t bytes;
    uint8_t *data = dt_buffer_detach (&self->copied, &bytes);
    requests->blob = dt_blob_wrap (data, bytes, free, data);
    for (uint32_t i = 0; i < requests->count; i++) {
        requests->items[i].body = data + (uintptr_t) requests->items[i].body;
    }
}

net_requests_t *net_batch_take (net_batch_t *self)
{
    dt_assert (self->requests);
    if (!self->requests->blob) {
        s_use_copied_bodies (self);
    }
    net_requests_t *requests = self->requests;
    self->requests = NULL;
    return requests;
}
