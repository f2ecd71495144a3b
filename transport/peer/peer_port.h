// peer_port - where frames of other nodes come in and frames to them go out.
//
// A table of functions with a real twin (peer_port_zmq.h: one ROUTER bound to the replicate
// endpoint, two one-way DEALERs for each peer [ZMQ-1]) and a simulated one (tests/sim). None of
// them blocks or suspends. One thread uses a port, from its first call on.

#ifndef PEER_PORT_H
#define PEER_PORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/peer/peer_message.h"
#include "transport/security/plain_access.h"
#include "transport/transport_port.h"

enum { PEER_PINS_MAX = 4 * 64 }; // as many as there are links, each with several keys

// A node that is known by a key of its own.
typedef struct {
    uint32_t node_id;
    curve_key_t key;
} peer_pin_t;

typedef struct peer_port peer_port_t;

struct peer_port {
    bool closed; // only nodes of this cluster get through. Then it is worth asking who still is one

    // Borrowed. Says whether a closed port still talks to nodes without a cluster key; NULL if it
    // never does. Their frames have ZAP_PLAIN_NODE in .who.
    const plain_endpoint_t *plain;

    // Take the next frame of whatever node; transport_message_t.route is where a refusal can be
    // sent (send_refusal), .who whose key it came with (security/zap_rules.h). DT_ERR_AGAIN, DT_ERR_MALFORMED (one was dropped; call again),
    // DT_ERR_CLOSED.
    int (*receive) (peer_port_t *self, transport_message_t *message);

    // Make, or make anew, both links to a node; endpoint is copied. An existing link is closed
    // first: what it had not sent is dropped [ZMQ-8]. DT_ERR_INVALID: not an endpoint. DT_ERR_BUSY:
    // no sockets left. While the address of a host is looked up, the link is not connected.
    int (*connect) (peer_port_t *self, uint32_t node_id, const char *endpoint);

    // Like connect, for a node that shares no group with this one and so would reject its node key.
    // A new link presents only the cluster key, until that node is pinned or asks for the node key
    // (prove). NULL: use connect.
    int (*connect_outsider) (peer_port_t *self, uint32_t node_id, const char *endpoint);

    // Say now and then whether the link to a node works. True: its host has another address now
    // than the link leads to, or it may show another key, so connect anew. NULL: neither ever is.
    bool (*follow) (peer_port_t *self, uint32_t node_id, bool works);

    // Close the links to a node. None: no-op.
    void (*disconnect) (peer_port_t *self, uint32_t node_id);

    // Send one frame. On success its bytes are taken (the buffer comes back empty).
    // DT_ERR_AGAIN: not connected now, or too much is waiting. DT_ERR_NOT_FOUND: no link.
    int (*send) (peer_port_t *self, uint32_t node_id, peer_channel_t channel, dt_buffer_t *frame);

    // Whether a channel that refuses frames is connected, and only has too much waiting. May be NULL.
    bool (*is_full) (peer_port_t *self, uint32_t node_id, peer_channel_t channel);

    // Answer a frame on the connection it came by, best effort: only to say why its sender is
    // refused. Does not take the bytes.
    void (*send_refusal) (peer_port_t *self, const transport_route_t *route, const uint8_t *data,
                          size_t bytes);

    // Take a refusal that came back on a link of ours. DT_ERR_AGAIN: none. *node_id: of the link.
    int (*receive_refusal) (peer_port_t *self, uint32_t *node_id, transport_message_t *message);

    // Use other keys of the cluster, and show the first pair. Links go on as long as theirs is among
    // these. NULL: there are none.
    void (*take_keys) (peer_port_t *self, const curve_keyring_t *keys);

    // The nodes known by keys of their own, at most PEER_PINS_MAX: frames of connections that prove
    // such a key say so in .who (peer_known_who), others have 0. NULL: nobody ever has one.
    void (*pin) (peer_port_t *self, const peer_pin_t *pins, size_t count);

    // A node (0: the cluster, which others will hear of in a moment) knows this one by its own key:
    // connect with that from now on. NULL: as above.
    void (*prove) (peer_port_t *self, uint32_t node_id);

    // A node has answered on a plain link that it can encrypt. NULL: no link is ever plain by choice.
    void (*encrypt) (peer_port_t *self, uint32_t node_id);

    // This node's own pairs are these from now on, the newest first. NULL: it never has any.
    void (*take_own) (peer_port_t *self, const curve_keyring_t *own);

    // Whether all groups know this node by the newest of them: then it is shown, else the one before.
    // Links are made anew one after the other. NULL: as above.
    void (*renew) (peer_port_t *self, bool all_know);

    // Whether every pinned node that there is a link to takes frames by the newest of them, so that
    // nobody needs the one before. NULL: as above.
    bool (*renewed) (peer_port_t *self);

    // As in transport_port.h.
    void *(*poll_socket) (peer_port_t *self);
    void (*notify) (peer_port_t *self, void (*fn) (void *argument), void *argument);
    const transport_counters_t *(*counters) (peer_port_t *self);
    void (*close) (peer_port_t **self_p);
};

static inline bool peer_port_allows_plain (const peer_port_t *self)
{
    return self->plain && atomic_load (&self->plain->is_allowed);
}

#endif // PEER_PORT_H
