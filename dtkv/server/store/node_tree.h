// node_tree - makes the state machines of trees, and lets raft talk to machines of both kinds.

#ifndef NODE_TREE_H
#define NODE_TREE_H

#include "dtkv/cluster/reconciler/cluster_actor.h"
#include "dtkv/core/dtkv_store.h"
#include "raft/engine/node_store.h"

node_tree_fn node_tree_new;

// The machine of a hidden group: a tree without history, audit, access rules or a limit on memory.
dt_machine_t *node_machine_new_hidden (const dt_env_t *env, uint32_t group_id);

// Have a tree report to the node's services, and share its memory for histories. Any thread.
void node_store_listen (node_store_t *self, dtkv_store_options_t *options);

// What the node knows about the cluster as a whole. All zero if it has no peer endpoint. Any thread.
cluster_summary_t node_cluster_summary (const node_t *node);

#endif // NODE_TREE_H
