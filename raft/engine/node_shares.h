// node_shares - keeps a node's pools, gives them the principals' limits, and reports who
// uses what (docs/operate/QUOTAS.md, "Shares").

#ifndef NODE_SHARES_H
#define NODE_SHARES_H

#include "raft/engine/node_memory.h"
#include "raft/machine/dtkv_watch_pool.h"
#include "raft/session/machine/rules_board.h"
#include "transport/client_accounts.h"
#include "transport/net/net_common.h"

typedef struct node_shares node_shares_t;

typedef struct {
    node_pools_t pools;         // Their sizes.
    uint64_t connection_bytes;  // What one connection to the client port counts as.
    dtkv_watch_pool_t *watches; // Borrowed. It must not be used after node_shares_destroy.
} node_shares_options_t;

node_shares_t *node_shares_new (const node_shares_options_t *options);

// After the node's ports have been closed. Accepts NULL.
void node_shares_destroy (node_shares_t **self_p);

client_accounts_t *node_shares_accounts (const node_shares_t *self);

// Follow the newest access rules of the board. Any thread.
void node_shares_renew (node_shares_t *self, rules_board_t *board, net_common_t *net);

// Append the reply to `usage`, as net_pools_t.write_usage. `self` is a node_shares_t.
void node_shares_write_usage (void *self, net_common_t *net, const client_account_t *only,
                              dt_buffer_t *body);

#endif // NODE_SHARES_H
