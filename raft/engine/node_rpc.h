// node_rpc - runs the handlers of dt_rpc.h, on a thread that starts with the first of them.

#ifndef NODE_RPC_H
#define NODE_RPC_H

#include "raft/engine/dt_rpc.h"
#include "transport/net/net_common.h"

typedef struct node_rpc node_rpc_t;

// Take the calls that reach a node's client ports.
node_rpc_t *node_rpc_new (net_common_t *ports);

// As dt_rpc_register.
int node_rpc_register (node_rpc_t *self, uint16_t number, dt_rpc_fn *fn, void *argument);

// Before node_stop: refuse new calls, cancel the others, and wait for them. DT_ERR_TIMEOUT: call it again.
int node_rpc_stop (node_rpc_t *self, uint32_t timeout_ms);

// After node_stop. Accepts NULL, and nulls the pointer.
void node_rpc_destroy (node_rpc_t **self_p);

// After node_stop: free what dt_rpc_call knows about other nodes. Defined in node_rpc_call.c.
struct node_local;
void node_rpc_forget_peers (struct node_local *local);

#endif // NODE_RPC_H
