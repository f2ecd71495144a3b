// net_calls - requests that reach a net actor from nodes instead of from its port.
//
// The sender has judged the calling node already. The request then takes the path of a request from
// the local administrator, with three differences: it may reach hidden groups, it is not subject to
// the limits for clients, and the counters, histograms and slow list of clients leave it out.

#ifndef NET_CALLS_H
#define NET_CALLS_H

#include "transport/net/net_messages.h"

enum { NET_DOOR_OF_CALLS = UINT8_MAX }; // In a route: no port has this door.

// It is answered by a NET_REPLIES, which may also hold the replies to other calls.
typedef struct {
    actor_message_t message; // NET_CALL
    actor_t *from;           // Gets the reply. It is the same actor for all calls.
    uint32_t node_id;        // The node that calls.
    bool is_own;             // That is this node.
    bool only_reads;         // As in raft_call_t.
    dt_buffer_t frame; // Owned: a frame of the client protocol. Only its first request counts,
                       // unless they are the entries of raft_calls_propose.
} net_call_t;

// Create an empty call, which is freed with actor_message_free.
net_call_t *net_call_new (actor_t *from, uint32_t node_id);

#endif // NET_CALLS_H
