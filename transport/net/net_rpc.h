// net_rpc - hands the operation rpc to the program that embeds the node.
//
// The net actor checks the permission and the body, and counts the call in the pool `waits` until it is
// answered. So calls in progress never count against the limits on other work.

#ifndef NET_RPC_H
#define NET_RPC_H

#include "transport/net/net_messages.h"

enum {
    NET_RPC_BYTES_MAX = 4 * 1024 * 1024,
    NET_RPC_STACK_BYTES = 64 * 1024, // What a call counts beside its body. The ledger states it.
    NET_RPC_NO_HANDLER = 2,          // The result code NOT_FOUND. Only calling nodes get it.
};

typedef struct net_rpc net_rpc_t;

struct net_rpc {
    // Take a batch of one request, which holds the payload. Called by any net actor, and must not wait.
    // DT_ERR_UNKNOWN_OPERATION or DT_ERR_STOPPING: it was not taken.
    int (*offer) (net_rpc_t *self, net_requests_t *request, uint16_t number,
                  msgpack_slice_t payload);
};

// Answer and free a request that was taken. Any thread, before the node is destroyed.
void net_rpc_answer (net_requests_t **request_p, const net_answer_t *answer);

#endif // NET_RPC_H
