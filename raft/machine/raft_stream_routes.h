// raft_stream_routes - from the name of a stream's client (raft_machine_client.h) back to the client.

#ifndef RAFT_STREAM_ROUTES_H
#define RAFT_STREAM_ROUTES_H

#include "raft/machine/raft_machine_client.h"
#include "transport/net/net_messages.h"

typedef struct {
    size_t bytes;
    uint8_t data[sizeof (uint64_t) + TRANSPORT_ROUTE_BYTES_MAX + RAFT_MACHINE_CLIENT_TAIL];
} raft_client_name_t;

// All zero: empty.
typedef struct {
    actor_t **nets; // Owned: the net actors whose clients have been named, by their number.
    size_t count;   // The length of `nets`.
} raft_stream_routes_t;

void raft_stream_routes_deinit (raft_stream_routes_t *self);

// Name the client of a request, and remember which net actor serves it.
void raft_stream_routes_name (raft_stream_routes_t *self, const net_requests_t *requests,
                              const net_request_t *request, raft_client_name_t *name);

// Find the client that was given a name. Returns its net actor.
actor_t *raft_stream_routes_find (const raft_stream_routes_t *self, const uint8_t *name,
                                  size_t name_bytes, net_client_t *client);

// Add one more reply to the request that opened a stream. It does not count as a reply, because that
// request is not in flight any more.
void raft_stream_add_push (net_replies_t *replies, const net_client_t *client, uint64_t request_id,
                           const net_answer_t *push);

#endif // RAFT_STREAM_ROUTES_H
