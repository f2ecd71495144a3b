// node_local_limits - bounds the application's requests, so that no group can shut another one out.
//
// The requests of a group whose leader is dead, hung or cut off stay until their timeouts. So the less
// of a resource is left, the less of it a group may have, and a group that has none always gets some.

#ifndef NODE_LOCAL_LIMITS_H
#define NODE_LOCAL_LIMITS_H

#include "raft/hosting/raft_calls.h"

typedef struct node_load node_load_t;

// What is in flight. A node's load starts as all zero, and heads a list of those of its busy groups.
struct node_load {
    node_load_t *next; // Owned.
    uint32_t group_id; // 0 in the node's.
    size_t counts[2];  // Reads and writes, so that waiting reads cannot shut writes out.
    size_t bytes;      // Their bodies.
};

// Count a request, unless there is too much in flight. Remove each that was added.
bool node_load_add (node_load_t *self, const raft_call_t *call, bool writes);
void node_load_remove (node_load_t *self, const raft_call_t *call, bool writes);

// The writes that this node is passing to one group's leader in one term. A list starts as NULL.
typedef struct node_route node_route_t;

// Wait in a fiber until one more write may go to the call's node and group. Returns NULL after a
// fraction of a second, because the group may have another leader by then.
node_route_t *node_route_enter (node_route_t **routes, const raft_call_t *call, uint64_t term);
void node_route_leave (node_route_t **routes, node_route_t *route);

#endif // NODE_LOCAL_LIMITS_H
