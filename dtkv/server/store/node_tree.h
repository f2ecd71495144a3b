// node_tree - makes the state machines of trees, and lets raft talk to machines of both kinds.

#ifndef NODE_TREE_H
#define NODE_TREE_H

#include "raft/engine/node_store.h"

node_tree_fn node_tree_new;

#endif // NODE_TREE_H
