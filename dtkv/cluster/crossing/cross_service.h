// cross_service - runs a node's part in transactions across groups (docs/design/sharding.md).
//
// It is a group service (group_service.h), and the node's raft_relay_t. It connects the coordinator and the
// search for orphans with the node. The order of calls is: cross_service_new, create the machines,
// cross_service_serve, raft_node_new, ..., raft_node_destroy, cross_service_destroy.

#ifndef CROSS_SERVICE_H
#define CROSS_SERVICE_H

#include "dtkv/cluster/reconciler/cluster_actor.h"

typedef struct cross_service cross_service_t;

cross_service_t *cross_service_new (const dt_env_t *env);

// Accepts NULL.
void cross_service_destroy (cross_service_t **self_p);

// Enter the service in `node->cluster` and `node->relay`. `cluster` is the node's cluster actor, or NULL if
// it has no peer endpoint.
void cross_service_serve (cross_service_t *self, cluster_actor_t *cluster,
                          raft_node_options_t *node);

// The option `on_holds` of all stores of the node. Any thread.
void cross_service_on_holds (void *self, int change);

#endif // CROSS_SERVICE_H
