// node_rules - who may do what, as the node's parts need it: the groups, the port, who is let in.

#ifndef NODE_RULES_H
#define NODE_RULES_H

#include "raft/engine/node_groups.h"
#include "raft/engine/node_ports.h"
#include "raft/engine/node_shares.h"
#include "raft/node/raft_node.h"
#include "raft/session/machine/rules_board.h"

typedef struct {
    rules_board_t *board;
    zap_server_t *judge;   // borrowed: lets clients in
    raft_node_t **node;    // borrowed: tells groups and other nodes
    node_shares_t *shares; // Borrowed: limits the principals.
} node_rules_t;

// The board of a node with these settings and groups.
rules_board_t *node_rules_new_board (const node_config_t *config, const node_groups_t *groups);

// Takes the board over. What is borrowed outlives it.
void node_rules_init (node_rules_t *self, rules_board_t *board, zap_server_t *judge,
                      raft_node_t **node, node_shares_t *shares, bool has_initial_admin);

// After the node's actors have ended.
void node_rules_deinit (node_rules_t *self);

#endif // NODE_RULES_H
